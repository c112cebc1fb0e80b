//! End-to-end tests of the `squall` binary: its output, files and exit codes.

mod ambiguities;
mod bad_input;
mod budget;
mod bugs;
mod campaign;
mod capsules;
mod check;
mod ci;
mod conformance;
mod debugging;
#[cfg(unix)]
mod demo;
#[cfg(target_os = "linux")]
mod drills;
mod drivers;
mod exhaust;
mod explain;
mod faults;
mod files;
mod findings;
mod imports;
mod interface;
mod isolate;
#[cfg(target_os = "linux")]
mod kept;
#[cfg(unix)]
mod kubernetes;
mod leases;
mod list;
#[cfg(target_os = "linux")]
mod memory;
mod names;
mod new_system;
#[cfg(unix)]
mod new_tokio;
mod newcomer;
mod nil_reads;
mod originals;
mod outages;
#[cfg(feature = "queue")]
mod queue;
mod released;
mod replacing;
mod run;
#[cfg(target_os = "linux")]
mod running;
mod shapes;
mod shards;
mod skip;
mod stated;
#[cfg(target_os = "linux")]
mod stop;
mod sweep;
#[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
mod system_files;
mod traces;
#[cfg(target_os = "linux")]
mod unsaid;
#[cfg(target_os = "linux")]
mod unused;
mod variants;
mod verdicts;
mod warnings;
mod without;
#[cfg(target_os = "linux")]
mod workflows;

use serde_json::Value;
use squall_test_support::environment;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// The result of running the binary.
#[derive(Debug)]
struct Called {
    code: Option<i32>,
    out: String,
    err: String,
}

impl Called {
    fn json(&self) -> Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}\n{self:?}"))
    }

    /// Returns all that was printed, on one line, so that a test does not depend on where lines were wrapped.
    fn words(&self) -> String {
        let words: Vec<&str> = self.out.split_whitespace().chain(self.err.split_whitespace()).collect();
        words.join(" ")
    }

    /// Asserts the exit code, and that all of `parts` were printed, however the lines were wrapped.
    #[track_caller]
    fn assert_ends(&self, code: i32, parts: &[&str]) {
        let printed = format!("{}\n{}", self.out, self.err);
        assert_eq!(self.code, Some(code), "{printed}");
        let words = self.words();
        for part in parts {
            assert!(words.contains(part), "no `{part}` in:\n{printed}");
        }
    }

    /// Asserts the exit code, and that standard output has all of `parts`, exactly as they are written.
    #[track_caller]
    fn assert_out(&self, code: i32, parts: &[&str]) {
        assert_eq!(self.code, Some(code), "{self:?}");
        assert_contains(&self.out, parts);
    }

    /// Like [`Self::assert_out`], for standard error.
    #[track_caller]
    fn assert_err(&self, code: i32, parts: &[&str]) {
        assert_eq!(self.code, Some(code), "{self:?}");
        assert_contains(&self.err, parts);
    }
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}

trait CallExt {
    /// Runs the command to its end.
    fn call(&mut self) -> Called;
}

impl CallExt for Command {
    #[track_caller]
    fn call(&mut self) -> Called {
        self.output().expect("the program starts").into()
    }
}

impl From<Output> for Called {
    fn from(output: Output) -> Self {
        let text = |bytes| String::from_utf8(bytes).expect("the binary writes UTF-8");
        let called = Self {
            code: output.status.code(),
            out: text(output.stdout),
            err: text(output.stderr),
        };
        assert!(
            !called.err.contains("panicked at"),
            "a panic of the tool itself: {}",
            called.err
        );
        called
    }
}

const BINARY: &str = env!("CARGO_BIN_EXE_squall");

/// Returns the name of this test, in a form that can name a folder.
fn test_name() -> String {
    std::thread::current().name().unwrap_or("main").replace("::", "-")
}

/// Returns a command for the binary, or for a program that starts it, with the [`environment`] of all tests.
fn start(program: impl AsRef<OsStr>) -> Command {
    let mut command = environment::command(program);
    // Give each test its own default output directory.
    let test = test_name();
    command.env(
        "SQUALL_OUT",
        PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("out").join(test),
    );
    // Most tests do not need shrinking.
    command.env("SQUALL_SHRINK", "off");
    command
}

fn command() -> Command {
    start(BINARY)
}

fn squall(args: &[&str]) -> Called {
    command().args(args).call()
}

/// Runs the binary in a folder, with the words of `line`.
fn squall_in(folder: &Path, line: &str) -> Called {
    command().current_dir(folder).args(line.split(' ')).call()
}

/// Returns a command that writes no trace, story or page of the failures that it finds.
fn unsaved_command() -> Command {
    let mut command = command();
    command.env("SQUALL_ARTIFACTS", "off");
    command
}

/// Like [`squall`], for a sweep whose failures' files the test never opens. They cost far more than the runs.
fn squall_unsaved(args: &[&str]) -> Called {
    unsaved_command().args(args).call()
}

/// Runs a command line that the binary has printed, as a shell reads it.
fn run_printed(line: &str) -> Called {
    let bin = Path::new(BINARY).parent().expect("the binary is in a folder");
    let mut shell = start("sh");
    shell.args(["-c", r#"PATH="$0:$PATH"; eval "$1""#]).arg(bin).arg(line);
    shell.call()
}

/// Returns an output whose reader has already gone away.
fn closed_pipe() -> Stdio {
    let (reader, writer) = std::io::pipe().expect("a pipe can be made");
    drop(reader);
    writer.into()
}

/// Writes an executable script.
#[cfg(unix)]
fn write_program(path: &Path, script: &str) {
    // A child writes it. If this process did, another test's new child could inherit the open file for a moment, and
    // Linux refuses to execute a file that anybody has open for writing.
    let mut shell = start("sh");
    shell.args(["-c", r#"printf %s "$1" >"$0" && chmod 755 "$0""#]);
    let status = shell.arg(path).arg(script).status().expect("there is a shell");
    assert!(status.success(), "{} cannot be written", path.display());
}

fn read_json(path: impl AsRef<Path>) -> Value {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Creates an empty directory for this test.
fn folder(test: &str) -> PathBuf {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("cli").join(test);
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).expect("the target folder can be written");
    path
}

/// Writes a file in this test's directory.
fn file(test: &str, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = folder(test).join(name);
    std::fs::write(&path, content).expect("the target folder can be written");
    path.to_str().expect("a path in UTF-8").to_owned()
}
