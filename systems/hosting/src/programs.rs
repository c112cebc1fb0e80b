//! Finds a program on the real machine, and the folders that it must be able to read on a simulated one.

use squall_base::plain;
use squall_engine::system::binding;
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

/// Returns the absolute path of a program, as a shell finds it.
pub fn locate(name: &str) -> Option<PathBuf> {
    let found = if name.contains('/') {
        Some(PathBuf::from(name)).filter(|path| path.is_file())
    } else {
        let own = std::env::var_os("PATH").unwrap_or_default();
        let folders = std::env::split_paths(&own).chain(std::env::split_paths(SYSTEM_PATH));
        let mut found = folders
            .map(|folder| folder.join(name))
            .filter(|path| is_executable(path));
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
/// environment of Python and most archives have. If it is a link, the same for where that leads.
pub fn list_readable(program: &Path) -> Vec<String> {
    let mut paths = vec![program.to_owned()];
    for file in [program.to_owned()].into_iter().chain(program.canonicalize()) {
        let bin = file
            .parent()
            .filter(|bin| bin.ends_with("bin") || bin.ends_with("sbin"));
        // The root has such folders too, but also everything else.
        let prefix = bin.and_then(Path::parent).filter(|prefix| prefix.parent().is_some());
        paths.extend(prefix.filter(|prefix| prefix.join("lib").is_dir()).map(Path::to_owned));
    }
    paths.iter().map(|path| path.to_string_lossy().into_owned()).collect()
}

/// Returns the real folders and files in the value of one of the [`SEARCH_PATHS`].
pub fn list_searched(value: &str) -> Vec<String> {
    // Java takes `lib/*` for all archives in `lib`.
    let paths = value.split(':').map(|path| path.trim_end_matches("/*"));
    let real = paths.filter(|path| path.starts_with('/') && *path != "/" && Path::new(path).exists());
    real.map(str::to_owned).collect()
}

/// Returns the variables that a program has unless it is given others.
pub fn list_usual_variables(program: &Path) -> Vec<(String, String)> {
    let own = program.parent().map(Path::to_string_lossy);
    let own = own.filter(|own| SYSTEM_PATH.split(':').all(|folder| folder != own) && own.ends_with("bin"));
    let path = own.map_or_else(|| SYSTEM_PATH.to_owned(), |own| format!("{own}:{SYSTEM_PATH}"));
    vec![("HOME".to_owned(), "/".to_owned()), ("PATH".to_owned(), path)]
}
