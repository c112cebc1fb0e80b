//! A program that a host runs as it ships: [`Binary`].

use super::error::Error;
use super::message::{Message, is_guest, tell};
use serde_json::Value;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
use squall_linux::is_in_system_folder;
use squall_scenario::scenario::NamedChoices;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

/// Beginnings of the variables by which Cargo tells a test about its own package. Some build scripts run again if these
/// change, which would compile their crates anew after each ordinary build.
const OF_THIS_PACKAGE: [&str; 4] = ["CARGO_MANIFEST_", "CARGO_PKG_", "CARGO_BIN_", "OUT_DIR"];

/// In a host's own process, the choices that fill a binary's placeholders.
static CHOICES: OnceLock<NamedChoices> = OnceLock::new();

/// Sets the choices for the binary that this process may become.
pub(super) fn adopt_choices(choices: NamedChoices) {
    CHOICES.get_or_init(|| choices);
}

/// An executable with its arguments, variables and files. It needs no change, and none of Squall's code.
///
/// ```ignore
/// let server = Binary::cargo_build("..", ["--bin", "my-server"]);
/// Sim::new()
///     .binary("a", server.clone().args(["--config", "node.toml"]).file("node.toml", "id = 1"))
///     .binary("b", server.args(["--config", "node.toml"]).file("node.toml", "id = 2"))
/// ```
///
/// It gets only the variables that are given here, and `HOME=/`. Its working directory is the root of its own disk.
///
/// After `Sim::set("system.choices", "batch=64,1,4")`, each seed draws one of these values. It replaces `{batch}` in
/// the arguments, the values of variables and the text files of all binaries.
#[derive(Clone, Debug)]
#[must_use = "give it to `Sim::binary`, or call `exec`"]
#[non_exhaustive]
pub struct Binary {
    path: PathBuf,
    arguments: Vec<OsString>,
    variables: Vec<(OsString, OsString)>,
    files: Vec<(PathBuf, Vec<u8>)>,
    declared: Vec<PathBuf>,
}

impl Binary {
    /// Takes an executable that exists. A relative path starts at the folder of the simulation's `Cargo.toml`.
    pub fn at(path: impl AsRef<Path>) -> Self {
        Self {
            path: locate(path.as_ref()),
            arguments: Vec::new(),
            variables: vec![("HOME".into(), "/".into())],
            files: Vec::new(),
            declared: Vec::new(),
        }
    }

    /// Runs `cargo build` with these arguments in a crate's folder, and takes the executable. A relative folder starts
    /// at that of the simulation's `Cargo.toml`. Call it before the simulation, not in a host.
    ///
    /// # Panics
    /// Panics if the build fails, or unless it yields exactly one executable.
    #[track_caller]
    pub fn cargo_build(folder: impl AsRef<Path>, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        let folder = locate(folder.as_ref());
        assert!(
            folder.is_dir(),
            "there is no folder {}: name that of your crate",
            folder.display()
        );
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.args(["build", "--quiet", "--message-format=json-render-diagnostics"]);
        cargo.args(arguments).current_dir(&folder).stdin(Stdio::null());
        match build(&mut cargo) {
            Ok(path) => Self::at(path),
            Err(why) => panic!("`cargo build` in {} {why}", folder.display()),
        }
    }

    /// Adds an argument.
    pub fn arg(self, argument: impl AsRef<OsStr>) -> Self {
        self.args([argument])
    }

    /// Adds arguments.
    pub fn args(mut self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.arguments
            .extend(arguments.into_iter().map(|argument| argument.as_ref().to_owned()));
        self
    }

    /// Sets a variable of its environment.
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        self.variables
            .push((name.as_ref().to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Puts a file, such as its configuration, on the host's disk with its folders. That happens before each start, so
    /// the program finds it whole whatever a crash has done, and its own changes to it are undone. A script or an
    /// executable can be run.
    pub fn file(mut self, path: impl AsRef<Path>, contents: impl Into<Vec<u8>>) -> Self {
        self.files.push((path.as_ref().to_owned(), contents.into()));
        self
    }

    /// Lets it read a real file, or a real folder with all that is in it, such as its libraries or its scripts. It has
    /// them at the same path. A relative one starts at the folder of the simulation's `Cargo.toml`.
    ///
    /// It can always read its executable, and the system's folders such as `/usr`. It never changes a real file.
    pub fn reading(mut self, path: impl AsRef<Path>) -> Self {
        self.declared.push(locate(path.as_ref()));
        self
    }

    /// Replaces the calling host's process by this program. Call it in `Service::serve`, or in the closure of a host.
    ///
    /// # Errors
    /// It returns only if the program cannot be started. The host must have a process of its own.
    pub fn exec(&self) -> Result<(), Error> {
        if !is_guest() {
            let advice = "a binary needs a process of its own. Use `Sim::binary`, or return `true` from \
                          `Service::has_own_processes`. That needs Linux with glibc on x86-64";
            return Err(crate::machine::refuse_call("exec", advice).into());
        }
        for path in self.declared.iter().chain([&self.path]) {
            tell(&Message::Reads(path.to_string_lossy().into_owned()));
        }
        // The node sees these now, so it can find out itself whether they exist.
        if let Some(advice) = self.declared.iter().find_map(|path| check_declared(path).err()) {
            tell(&Message::Unreadable(advice));
        }
        for (path, contents) in &self.files {
            let contents = str::from_utf8(contents).map_or_else(|_| contents.clone(), |text| fill(text).into_bytes());
            put_file(path, &contents).map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        }
        let mut command = Command::new(&self.path);
        command
            .args(self.arguments.iter().map(|argument| fill_word(argument)))
            .env_clear()
            .envs(self.variables.iter().map(|(name, value)| (name, fill_word(value))));
        let error = replace_process(&mut command, self.choose_name());
        // That is no finding about the program, so it ends the run without a verdict.
        tell(&Message::Refused {
            call: "exec".to_owned(),
            advice: format!(
                "cannot start {}: {error}. Check the path of the `Binary`",
                self.path.display()
            ),
        });
        Err(error.into())
    }

    /// Returns its first argument. Some programs find their other files by that.
    fn choose_name(&self) -> &OsStr {
        let is_declared = self.declared.iter().any(|folder| self.path.starts_with(folder));
        if is_declared || is_in_system_folder(&self.path.to_string_lossy()) {
            return self.path.as_os_str();
        }
        // A program may print its name, and the folder of one that has just been built differs between machines.
        self.path.file_name().unwrap_or_default()
    }

    /// Returns the texts that may have placeholders.
    pub(super) fn list_texts(&self) -> impl Iterator<Item = &str> {
        let words = self
            .arguments
            .iter()
            .chain(self.variables.iter().map(|(_, value)| value));
        let files = self
            .files
            .iter()
            .filter_map(|(_, contents)| str::from_utf8(contents).ok());
        words.filter_map(|word| word.to_str()).chain(files)
    }
}

#[cfg(not(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64")))]
fn is_in_system_folder(_: &str) -> bool {
    false
}

fn fill(text: &str) -> String {
    CHOICES
        .get()
        .map_or_else(|| text.to_owned(), |choices| choices.fill(text))
}

fn fill_word(word: &OsStr) -> OsString {
    word.to_str().map_or_else(|| word.to_owned(), |text| fill(text).into())
}

#[cfg(unix)]
fn replace_process(command: &mut Command, name: &OsStr) -> io::Error {
    use std::os::unix::process::CommandExt;
    command.arg0(name).exec()
}

#[cfg(not(unix))]
fn replace_process(_: &mut Command, _: &OsStr) -> io::Error {
    io::ErrorKind::Unsupported.into()
}

/// Says what to do if a path that was declared as readable does not exist, or cannot be shown.
pub(super) fn check_declared(path: &Path) -> Result<(), String> {
    if ["/proc", "/sys", "/dev", "/run"]
        .iter()
        .any(|top| path.starts_with(top))
    {
        return Err(format!(
            "{} shows the real machine, so no host can read it. Give the host its own with `Binary::file`",
            path.display()
        ));
    }
    match std::fs::metadata(path) {
        Ok(_) => Ok(()),
        Err(error) => Err(format!(
            "cannot read {}: {error}. Check the path that `reading` was given",
            path.display()
        )),
    }
}

pub(super) fn locate(path: &Path) -> PathBuf {
    // Cargo sets it for `cargo test` and `cargo run`. Without Cargo, the working directory takes its place.
    let path = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default()).join(path);
    std::path::absolute(&path).unwrap_or(path)
}

/// Runs Cargo, and returns the executable or what has gone wrong.
fn build(cargo: &mut Command) -> Result<PathBuf, String> {
    for (name, _) in std::env::vars_os() {
        if OF_THIS_PACKAGE
            .iter()
            .any(|start| name.to_string_lossy().starts_with(start))
        {
            cargo.env_remove(name);
        }
    }
    let output = cargo.output().map_err(|error| format!("cannot start: {error}"))?;
    if !output.status.success() {
        return Err(format!("has failed:\n{}", String::from_utf8_lossy(&output.stderr)));
    }
    let messages = serde_json::Deserializer::from_slice(&output.stdout)
        .into_iter::<Value>()
        .flatten();
    let executables: Vec<PathBuf> = messages
        .filter_map(|message| message["executable"].as_str().map(Into::into))
        .collect();
    match <[PathBuf; 1]>::try_from(executables) {
        Ok([path]) => Ok(path),
        Err(all) => Err(format!(
            "has built {} executables: name one, as with `--bin NAME`",
            all.len()
        )),
    }
}

/// Writes a file in the node's process. It is not synced, so that a start takes no time.
///
/// Only the node's user gets access, which satisfies programs that guard their keys or their data.
fn put_file(path: &Path, contents: &[u8]) -> io::Result<()> {
    let mut file = File::options();
    file.write(true).create(true).truncate(true);
    #[cfg(unix)]
    {
        use std::os::unix::fs::OpenOptionsExt;
        let is_program = contents.starts_with(b"#!") || contents.starts_with(b"\x7fELF");
        file.mode(if is_program { 0o700 } else { 0o600 });
    }
    if let Some(folder) = path.parent().filter(|folder| folder.file_name().is_some()) {
        // An operator has made these long ago. The program must not lose its own files in them for want of a sync.
        tell(&Message::Adopts(folder.to_string_lossy().into_owned()));
    }
    // The program may have made the old file read-only, or a link.
    _ = std::fs::remove_file(path);
    file.open(path)?.write_all(contents)
}
