//! End-to-end tests of the `squall` binary: its output, files and exit codes.

mod bad_input;
mod bugs;
mod campaign;
mod capsules;
mod check;
mod ci;
mod conformance;
mod debugging;
mod drills;
mod exhaust;
mod explain;
mod faults;
mod files;
mod imports;
mod interface;
mod isolate;
mod kept;
#[cfg(unix)]
mod kubernetes;
mod leases;
mod list;
mod new_system;
mod newcomer;
#[cfg(feature = "queue")]
mod queue;
mod released;
mod run;
mod shards;
mod skip;
#[cfg(target_os = "linux")]
mod stop;
mod sweep;
mod traces;
mod warnings;
#[cfg(target_os = "linux")]
mod workflows;

use serde_json::Value;
use std::path::PathBuf;
use std::process::{Command, Output};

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

fn command() -> Command {
    let mut command = Command::new(BINARY);
    for variable in ["FORMAT", "COLOR", "PROGRESS", "SEEDS", "JOBS", "OUT", "STUCK_AFTER"] {
        command.env_remove(format!("SQUALL_{variable}"));
    }
    // Give each test its own default output directory.
    let test = std::thread::current().name().unwrap_or("main").replace("::", "-");
    command.env(
        "SQUALL_OUT",
        PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("out").join(test),
    );
    // Most tests do not need shrinking.
    command.env("SQUALL_SHRINK", "off");
    command.env_remove("COLUMNS").env_remove("RUST_BACKTRACE");
    command.env_remove("CLICOLOR_FORCE").env_remove("GITHUB_STEP_SUMMARY");
    command
}

fn squall(args: &[&str]) -> Called {
    command().args(args).output().expect("the binary starts").into()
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
