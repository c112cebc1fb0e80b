//! A temporary folder in which a test runs `squall`, and what comes of such a run.

use crate::environment;
use crate::guest::Guest;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// The exit codes of `squall`.
pub(crate) mod exit {
    pub(crate) const USAGE: i32 = 2;
    pub(crate) const BAD_FILE: i32 = 3;
    pub(crate) const GONE: i32 = 97;
    pub(crate) const INCONCLUSIVE: i32 = 98;
    pub(crate) const SAFETY: i32 = 100;
    pub(crate) const PANIC: i32 = 101;
    pub(crate) const LIVENESS: i32 = 102;
    pub(crate) const NOT_DETERMINISTIC: i32 = 103;
}

/// The options that name the module of [`Lab::with_guest`].
pub(crate) const MODULE: &str = "--program node.wasm --workload echo";

/// The scenario `short.toml`: one node, no faults, and some ten requests.
const SHORT: &str = r#"
schema = "squall-scenario/1"
name = "short"
about = "A few requests."
system = { name = "program" }
cluster = { nodes = 1 }
time = { chaos = "300ms", settle = "30s" }
recovery = { firm = [] }
workload = { clients = 2, think = "50ms", timeout = "1s" }
network = { clients = "connections" }
"#;

pub(crate) struct Lab(TempDir);

impl Lab {
    pub(crate) fn new() -> Self {
        let lab = Self(tempfile::tempdir().unwrap());
        lab.write("short.toml", SHORT);
        lab
    }

    /// Returns a lab that has the guest as `node.wasm`.
    pub(crate) fn with_guest(guest: &Guest) -> Self {
        let lab = Self::new();
        lab.write("node.wasm", guest.build());
        lab
    }

    /// Adds a fault with these keys to the scenario.
    pub(crate) fn with_fault(self, keys: &str) -> Self {
        self.write("short.toml", format!("{SHORT}fault = [{{ {keys} }}]\n"));
        self
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
    }

    #[track_caller]
    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    /// Returns the command for `squall` with arguments that are quoted as in a shell.
    pub(crate) fn command(&self, arguments: &str) -> Command {
        let binary = std::env::var_os("SQUALL_BINARY");
        let binary = binary.expect("set SQUALL_BINARY to a `squall` that was built with the feature `programs`");
        let binary = std::fs::canonicalize(binary).expect("SQUALL_BINARY must be the absolute path of a file");
        let mut command = environment::command(binary);
        command
            .args(shlex::split(arguments).unwrap())
            .current_dir(self.0.path())
            .env(
                "XDG_CACHE_HOME",
                Path::new(env!("CARGO_TARGET_TMPDIR")).join("program-cache"),
            );
        command
    }

    /// Runs that command.
    pub(crate) fn squall(&self, arguments: &str) -> Ran {
        let output = self.command(arguments).output().unwrap();
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        Ran {
            code: output.status.code(),
            text: format!("{stdout}{stderr}"),
            stdout,
        }
    }

    /// Runs seed 1 of the scenario with `node.wasm`, and writes `trace.jsonl`.
    pub(crate) fn run(&self, options: &str) -> Ran {
        self.run_program(&format!("{MODULE} {options}"))
    }

    /// Does the same with options that name the program and the workload.
    pub(crate) fn run_program(&self, options: &str) -> Ran {
        self.squall(&format!(
            "run short.toml --seed 1 --format json --trace trace.jsonl {options}"
        ))
    }

    /// Returns the lines of `trace.jsonl`.
    pub(crate) fn read_trace(&self) -> Vec<Value> {
        let parse = |line| serde_json::from_str(line).unwrap();
        self.read("trace.jsonl").lines().map(parse).collect()
    }

    /// Returns the lines of standard error in `trace.jsonl`, each with the event that wrote it.
    pub(crate) fn read_logged_events(&self) -> Vec<(String, Value)> {
        let mut logged = Vec::new();
        for event in self.read_trace() {
            let lines = event["squall:log"].as_array().into_iter().flatten();
            let lines = lines.filter(|line| line["target"] == "stderr");
            logged.extend(lines.map(|line| (line["text"].as_str().unwrap().to_owned(), event.clone())));
        }
        logged
    }

    pub(crate) fn read_log(&self) -> Vec<String> {
        self.read_logged_events().into_iter().map(|(line, _)| line).collect()
    }
}

/// Runs a guest once.
pub(crate) fn run(guest: &Guest, options: &str) -> Ran {
    Lab::with_guest(guest).run(options)
}

/// Asserts that all steps of a guest have their expected results, and that it can serve clients afterwards.
#[track_caller]
pub(crate) fn assert_steps(guest: Guest) {
    run(&guest.echo(), "").passes();
}

/// A finished command. Its methods assert.
pub(crate) struct Ran {
    code: Option<i32>,
    stdout: String,
    /// Standard output, and then standard error.
    pub text: String,
}

impl Ran {
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {}", self.text))
    }

    #[track_caller]
    pub(crate) fn exits(&self, code: i32) -> &Self {
        assert_eq!(self.code, Some(code), "{}", self.summarise());
        self
    }

    /// Expects these words, wherever the lines are broken.
    #[track_caller]
    pub(crate) fn says(&self, words: &str) -> &Self {
        let text = self.text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(words), "no `{words}` in {}", self.summarise());
        self
    }

    /// Expects a run that has passed, and in which clients were served.
    #[track_caller]
    pub(crate) fn passes(&self) -> &Self {
        let run = self.exits(0).json();
        assert!(run["operations"].as_u64() > run["unknown_outcomes"].as_u64(), "{run}");
        self
    }

    /// Expects a run that has failed in this way.
    #[track_caller]
    pub(crate) fn fails(&self, code: i32, signature: &str) -> &Self {
        assert_eq!(self.json()["failure"]["signature"], signature, "{}", self.summarise());
        self.exits(code)
    }

    /// Returns the failure of a run, or else all output.
    fn summarise(&self) -> String {
        let run: Value = serde_json::from_str(&self.stdout).unwrap_or_default();
        run.get("failure").map_or_else(|| self.text.clone(), Value::to_string)
    }
}
