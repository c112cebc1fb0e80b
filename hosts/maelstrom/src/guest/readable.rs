//! Finds the real files that a node may read: its code, and what lies beside that.
//!
//! The command is the user's own, so a file that it names counts as declared. Anything else is declared by a link
//! beside the program, as it is beside a system file.

use checker::internal::sort;
use squall_base::shell;
use squall_engine::internal::real_files;
use squall_hosting::programs::{self, SEARCH_PATHS, list_entries};
use std::path::{Path, PathBuf};

/// The options of Java that are followed by a list of folders and archives.
pub(super) const CLASS_PATHS: [&str; 3] = ["-cp", "-classpath", "--class-path"];

/// The same folders as on the simulated Linux.
const SYSTEM: [&str; 9] = [
    "/usr", "/lib", "/lib32", "/lib64", "/bin", "/sbin", "/etc", "/nix", "/gnu",
];

/// What Node.js and the managers of versions look for in every folder above a script.
const FOUND_ABOVE: [&str; 5] = [
    "node_modules",
    "package.json",
    ".python-version",
    ".ruby-version",
    ".tool-versions",
];

pub(super) fn warn_of_hidden(path: &str) {
    real_files::warn_of_hidden(path, "the program");
}

/// Returns what a command may read on any kind of node, beside the system's folders. The paths are absolute.
pub(super) fn list_declared(words: &[String]) -> Vec<PathBuf> {
    let words = &expand_nested(words);
    let mut declared = Vec::new();
    for name in SEARCH_PATHS.into_iter().filter(|name| *name != "PATH") {
        if let Some(value) = std::env::var_os(name) {
            declare_list(&value.to_string_lossy(), &mut declared);
        }
    }
    for (place, word) in words.iter().enumerate() {
        if place > 0 && CLASS_PATHS.contains(&words[place - 1].as_str()) {
            declare_list(word, &mut declared);
        } else if place > 0 && words[place - 1] == "cd" {
            declare_package(Path::new(word), &mut declared);
        } else if Path::new(word).is_file() {
            declare_file(Path::new(word), &mut declared);
        } else if let Some((name, value)) = word.split_once('=') {
            // As in `env PYTHONPATH=lib …` and `--config=peers.json`.
            if SEARCH_PATHS.contains(&name) {
                declare_list(value, &mut declared);
            } else if Path::new(value).is_file() {
                declared.extend(std::path::absolute(value));
            }
        }
    }
    declared
}

/// Returns the words of a command, and then those of the commands within it.
fn expand_nested(words: &[String]) -> Vec<String> {
    let exists = |word: &str| Path::new(word).exists();
    let mut all = Vec::new();
    for word in shell::list_commands(words, &exists).concat() {
        if exists(&word) || word.split_once('=').is_some_and(|(_, value)| exists(value)) {
            all.push(word);
        } else {
            // A shell needs no space around these.
            all.extend(
                word.split([';', '&', '|'])
                    .filter(|part| !part.is_empty())
                    .map(str::to_owned),
            );
        }
    }
    all
}

/// Declares a folder that a command names, unless it holds much else.
fn declare_package(folder: &Path, declared: &mut Vec<PathBuf>) {
    if let Some(folder) = folder.canonicalize().ok().filter(|it| it.is_dir() && !is_shared(it)) {
        declare_folder(&folder, declared);
    }
}

fn declare_list(list: &str, declared: &mut Vec<PathBuf>) {
    // Java takes `lib/*` for all archives in `lib`.
    for path in list.split(':').map(|path| Path::new(path.trim_end_matches("/*"))) {
        if path.is_file() {
            declare_file(path, declared);
        } else if path.parent().is_some() {
            declared.extend(std::path::absolute(path));
        }
    }
}

/// Declares a file with all that lies beside it, and a program with its installation.
fn declare_file(file: &Path, declared: &mut Vec<PathBuf>) {
    let Ok(file) = std::path::absolute(file) else { return };
    declared.extend(list_installation(&file));
    // Python and Node.js import from beside the target of a link.
    for file in [file.clone()].into_iter().chain(file.canonicalize()) {
        if let Some(folder) = file.parent().filter(|folder| folder.parent().is_some()) {
            declare_folder(folder, declared);
        }
    }
}

fn list_installation(program: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let paths = programs::keep_out_of_home(programs::list_readable(program));
    paths
        .into_iter()
        .map(|path| squall_base::spelling::to_path(&path).into_owned())
}

/// Declares a folder of code, where its links lead, and the packages that its scripts can import.
fn declare_folder(folder: &Path, declared: &mut Vec<PathBuf>) {
    if SYSTEM.iter().any(|system| folder.starts_with(system)) && folder.ends_with("bin") {
        return;
    }
    declared.push(folder.to_owned());
    // Anybody can put a link into `/tmp`, and those in a home folder were not made for a node.
    if !is_shared(folder) {
        declare_links(folder, declared);
    }
    for above in folder.ancestors() {
        let found = FOUND_ABOVE.iter().map(|name| above.join(name));
        declared.extend(found.filter(|path| path.exists()));
        // Workspaces and `npm link` put links there, some in the folder of a scope.
        let packages = above.join("node_modules");
        declare_links(&packages, declared);
        for scope in list_entries(&packages).iter().filter(|path| starts_with(path, b'@')) {
            declare_links(scope, declared);
        }
    }
}

fn declare_links(folder: &Path, declared: &mut Vec<PathBuf>) {
    declared.extend(programs::list_links(folder).into_iter().map(|(_, target)| target));
}

fn starts_with(path: &Path, first: u8) -> bool {
    path.file_name()
        .is_some_and(|name| name.as_encoded_bytes().starts_with(&[first]))
}

/// Returns whether a folder holds much that has nothing to do with a project that lies in it.
fn is_shared(folder: &Path) -> bool {
    folder.parent().is_none() || folder == Path::new("/tmp") || programs::holds_home(folder)
}

/// Returns the folder below which `pip install --user` puts packages, if there is one.
pub(super) fn find_user_base() -> Option<PathBuf> {
    let base = std::env::home_dir()?.join(".local");
    base.join("lib").is_dir().then_some(base)
}

/// A right on a path without links, and on all below it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grant {
    Contents(PathBuf),
    /// Only the listings of folders.
    Names(PathBuf),
}

/// What a node that runs as a real process may read.
pub(super) struct Readable {
    pub paths: Vec<Grant>,
}

impl Readable {
    /// Returns whether the contents of a path without links are readable.
    pub(super) fn has(&self, path: &Path) -> bool {
        let covers = |grant: &Grant| matches!(grant, Grant::Contents(above) if path.starts_with(above));
        self.paths.iter().any(covers)
    }
}

/// Unlike a node on the simulated Linux, this kind works in the user's folder and finds programs on the user's `PATH`.
pub(super) fn for_process(words: &[String]) -> Readable {
    let mut declared = list_declared(words);
    let words = &expand_nested(words);
    declared.extend(SYSTEM.map(PathBuf::from));
    declared.extend(find_user_base().map(|base| base.join("lib")));
    if let Ok(current) = std::env::current_dir() {
        // `python3 -m` imports from there, wherever it is.
        if !is_shared(&current) || words.iter().any(|word| word == "-m") {
            declare_folder(&current, &mut declared);
        }
    }
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    for folder in std::env::split_paths(&search_path).filter(|it| it.is_absolute() && !is_shared(it)) {
        // A script may start any program there. Those that matter are often links into an installation elsewhere.
        let named = words.iter().map(String::as_str).filter(|word| !word.contains('/'));
        for name in named.chain(["python3", "node"]) {
            let program = folder.join(name);
            if programs::is_executable(&program) {
                declared.extend(list_installation(&program));
            }
        }
        let installation = programs::find_installation(&folder).map(|it| it.to_string_lossy().into_owned());
        let code = programs::keep_out_of_home(Vec::from_iter(installation));
        declared.extend(code.into_iter().map(PathBuf::from));
        // The shims of pyenv and rbenv run the versions beside them.
        if folder.ends_with("shims") {
            declared.extend(folder.parent().filter(|it| !is_shared(it)).map(Path::to_owned));
        }
        declared.push(folder);
    }
    // A folder among the arguments may be a package with a `__main__.py` or an `index.js`.
    for word in words {
        declare_package(Path::new(word), &mut declared);
    }
    let mut paths = Vec::new();
    for path in declared.iter().filter_map(|path| path.canonicalize().ok()) {
        grant(path, &mut paths);
    }
    sort::ascending(&mut paths);
    paths.dedup();
    Readable { paths }
}

/// Grants a path, but not the names with a dot in the home folder, where keys and tokens are kept. Landlock has no rule
/// that forbids, so a folder that holds those is granted entry by entry.
fn grant(path: PathBuf, grants: &mut Vec<Grant>) {
    if !programs::holds_home(&path) {
        grants.push(Grant::Contents(path));
        return;
    }
    let is_home = programs::find_home().as_ref() == Some(&path);
    for entry in list_entries(&path) {
        if !(entry.is_symlink() || is_home && starts_with(&entry, b'.')) {
            grant(entry, grants);
        }
    }
    grants.push(Grant::Names(path));
}
