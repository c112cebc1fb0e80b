//! Finds a program on the real machine, and the folders that it must be able to read on a simulated one.

use squall_base::{plain, spelling};
use squall_run::binding;
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

/// Where a simulated process looks for programs. Debian keeps servers in `sbin`, which a user's own `PATH` may lack.
const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The variables whose values list the folders of a program's code.
pub const SEARCH_PATHS: [&str; 7] = [
    "CLASSPATH",
    "GEM_PATH",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PERL5LIB",
    "PYTHONPATH",
];

/// The folders in which an installation keeps its code.
const OF_CODE: [&str; 6] = ["bin", "sbin", "lib", "lib64", "libexec", "share"];

/// Returns the absolute path of a program, as a shell finds it.
pub fn locate(name: &str) -> Option<PathBuf> {
    let found = if name.contains('/') {
        Some(spelling::to_path(name).into_owned()).filter(|path| path.is_file())
    } else {
        let mut found = search(name);
        match found.next() {
            Some(shim) if is_shim(&shim) => {
                let other = found.find(|path| !is_shim(path))?;
                binding::warn_once(&plain::line(&format!(
                    "{} is a shim, which needs your own variables, so Squall runs {}. For another, write its whole path",
                    shim.display(),
                    other.display()
                )));
                Some(other)
            }
            first => first,
        }
    };
    std::path::absolute(found?).ok()
}

fn search(name: &str) -> impl Iterator<Item = PathBuf> {
    let own = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&own).chain(std::env::split_paths(SYSTEM_PATH));
    let paths: Vec<PathBuf> = folders.map(|folder| folder.join(name)).collect();
    paths.into_iter().filter(|path| is_executable(path))
}

/// Returns whether a shell would run a shim for this name.
pub fn finds_shim(name: &str) -> bool {
    search(name).next().is_some_and(|path| is_shim(&path))
}

/// Returns whether a program only chooses among versions, as those of pyenv, rbenv, asdf and mise do.
fn is_shim(path: &Path) -> bool {
    path.parent().is_some_and(|folder| folder.ends_with("shims"))
}

/// Returns whether a path leads to a file that somebody may execute.
pub fn is_executable(path: &Path) -> bool {
    let Ok(metadata) = path.metadata() else { return false };
    cfg_select! {
        unix => metadata.is_file() && std::os::unix::fs::MetadataExt::mode(&metadata) & 0o111 != 0,
        _ => metadata.is_file(),
    }
}

/// Returns a program, and the installation that it is a part of: a folder with `bin` and `lib`, as conda, a virtual
/// environment of Python and most archives have. If it is a link, the same for where that leads, and if it is a
/// script, for the interpreter that it names.
pub fn list_readable(program: &Path) -> Vec<String> {
    let mut paths = Vec::new();
    for program in [program.to_owned()].into_iter().chain(find_interpreter(program)) {
        paths.push(program.clone());
        for file in [program.clone()].into_iter().chain(program.canonicalize()) {
            if let Some(prefix) = file.parent().and_then(find_installation) {
                paths.extend(list_borrowed(prefix));
                paths.push(prefix.to_owned());
            }
        }
    }
    paths.iter().map(spelling::of_path).collect()
}

/// Returns the folder above a `bin` that lies beside a `lib`.
pub fn find_installation(bin: &Path) -> Option<&Path> {
    // The root has such folders too, but also everything else.
    let prefix = bin.parent().filter(|prefix| prefix.parent().is_some())?;
    ((bin.ends_with("bin") || bin.ends_with("sbin")) && prefix.join("lib").is_dir()).then_some(prefix)
}

/// Returns the path after the `#!` of a script.
fn find_interpreter(script: &Path) -> Option<PathBuf> {
    // A pipe or a device might never end.
    let file = fs::File::open(Some(script).filter(|path| path.is_file())?).ok()?;
    let mut line = String::new();
    BufReader::new(file.take(256)).read_line(&mut line).ok()?;
    let path = Path::new(line.strip_prefix("#!")?.split_whitespace().next()?);
    (path.is_absolute() && is_executable(path)).then(|| path.to_owned())
}

/// Returns the code that a virtual environment of Python has elsewhere: the installation that it was made from, and the
/// projects that `pip install -e` has added.
fn list_borrowed(prefix: &Path) -> Vec<PathBuf> {
    let Ok(configuration) = fs::read_to_string(prefix.join("pyvenv.cfg")) else {
        return Vec::new();
    };
    let base = configuration.lines().find_map(|line| line.strip_prefix("home = "));
    let base = base.and_then(|bin| find_installation(Path::new(bin)));
    let mut paths = Vec::from_iter(base.map(Path::to_owned));
    for version in list_entries(&prefix.join("lib")) {
        for file in list_entries(&version.join("site-packages")) {
            if file.extension().is_some_and(|it| it == "pth") {
                let text = fs::read_to_string(file).unwrap_or_default();
                let folders = text.lines().map(PathBuf::from);
                paths.extend(folders.filter(|it| it.is_absolute() && it.parent().is_some()));
            }
        }
    }
    paths
}

/// Returns the paths in a folder, in the order of their names.
pub fn list_entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// Returns the links in a folder, in the order of their names, each with where it ends.
pub fn list_links(folder: &Path) -> Vec<(PathBuf, PathBuf)> {
    let links = list_entries(folder).into_iter().filter(|path| path.is_symlink());
    links
        .filter_map(|link| Some((link.clone(), link.canonicalize().ok()?)))
        .collect()
}

/// Returns the user's home folder, without links.
pub fn find_home() -> Option<PathBuf> {
    std::env::home_dir()?.canonicalize().ok()
}

/// Returns whether a folder is the user's home folder, or one above it.
pub fn holds_home(folder: &Path) -> bool {
    find_home().is_some_and(|home| folder.canonicalize().is_ok_and(|it| home.starts_with(it)))
}

/// Keeps only the folders of code of an installation that holds the user's home folder. So it is with `~/.local`, whose
/// `share` has the data of all the user's applications.
pub fn keep_out_of_home(readable: Vec<String>) -> Vec<String> {
    let mut kept = Vec::new();
    for path in readable {
        let is_local = Path::new(&path).ends_with(".local");
        if is_local || holds_home(&spelling::to_path(&path)) {
            let names = OF_CODE.iter().filter(|name| !is_local || **name != "share");
            kept.extend(names.map(|name| format!("{path}/{name}")));
        } else {
            kept.push(path);
        }
    }
    kept
}

/// Returns the real folders and files in the value of one of the [`SEARCH_PATHS`].
pub fn list_searched(value: &str) -> Vec<String> {
    // Java takes `lib/*` for all archives in `lib`.
    let paths = value.split(':').map(|path| path.trim_end_matches("/*"));
    let real = paths.filter(|path| path.starts_with('/') && *path != "/" && spelling::to_path(path).exists());
    real.map(str::to_owned).collect()
}

/// Returns the variables that a program has unless it is given others.
pub fn list_usual_variables(program: &Path) -> Vec<(String, String)> {
    let own = program.parent().map(Path::to_string_lossy);
    let own = own.filter(|own| SYSTEM_PATH.split(':').all(|folder| folder != own) && own.ends_with("bin"));
    let path = own.map_or_else(|| SYSTEM_PATH.to_owned(), |own| format!("{own}:{SYSTEM_PATH}"));
    vec![("HOME".to_owned(), "/".to_owned()), ("PATH".to_owned(), path)]
}
