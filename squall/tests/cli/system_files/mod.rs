//! Servers from a system file, and nodes with `--native`. Most tests run `store.c`, and so need only a C compiler.

mod accounts;
mod after;
mod assertions;
mod basis;
mod blame;
mod boots;
mod braces;
mod budget;
mod builtin_clients;
mod calls;
mod claims;
mod compose;
mod compose_keys;
mod confinement;
mod containers;
mod crashes;
mod debugger;
mod definite_errors;
mod dependencies;
mod directory;
mod dumps;
mod effects;
mod excuses;
mod exec;
mod ext4;
mod failed_boots;
mod failpoints;
mod failures;
mod fixtures;
mod follow_ups;
mod images;
mod isolation;
mod kinds;
mod known;
mod known_loops;
mod lifecycles;
mod limits;
mod linux_files;
mod loops;
mod mapped_files;
mod mistakes;
mod names;
mod native;
mod nudges;
mod orders;
mod overrides;
mod packages;
mod panics;
mod portable;
mod preloads;
mod process_one;
mod processes;
mod races;
mod requests;
mod scripted_calls;
mod services;
mod sharing;
mod shrinking;
mod stops;
mod stories;
mod survivors;
mod test_programs;
mod two_files;
mod volumes;
mod what_if;

use crate::{CallExt, Called, command, folder, test_name, unsaved_command};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

const HEAD: &str = "schema = \"squall-system/1\"\nname = \"store\"\n";
const SERVER: &str = "[[process]]\nname = \"store\"\ncommand = \"{here}/store serve sync\"\n";
/// The system's claims, and a client that tests them.
const CLIENT: &str = "[system]\nworkload = \"g-set\"\ndurable = true\n[client]\ncommand = \"{here}/store client\"\n";

static STORE: LazyLock<PathBuf> = LazyLock::new(|| {
    let store = folder("system-files-store").join("store");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/system_files/store.c");
    let built = Command::new("cc")
        .args(["-pthread", "-o"])
        .args([&store, &source])
        .status();
    assert!(built.expect("Rust links with `cc`, so it is there").success());
    store
});

/// A folder with `system.toml` and the program `store`.
struct Lab(PathBuf);

impl Lab {
    /// `text` is the system file after its schema and its name.
    fn new(text: &str) -> Self {
        let test = test_name();
        // Printed commands must quote such a path.
        let lab = Self(folder(&test).join("it's a lab"));
        fs::create_dir(&lab.0).unwrap();
        fs::hard_link(&*STORE, lab.0.join("store")).unwrap();
        lab.describe(text);
        lab
    }

    fn describe(&self, text: &str) {
        self.write("system.toml", &format!("{HEAD}{text}"));
    }

    /// Builds `NAME.c` of the tests' folder into the program `NAME`.
    fn compile(&self, name: &str, flags: &[&str]) {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/cli/system_files/{name}.c"));
        let mut cc = Command::new("cc");
        cc.args(flags)
            .args(["-pthread", "-o"])
            .args([self.0.join(name), source]);
        assert!(cc.status().unwrap().success());
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap()
    }

    /// Calls Squall in this folder with the words of `line`, and nothing else.
    fn call(&self, line: &str) -> Called {
        self.call_with(command(), line)
    }

    /// Like [`Self::squall`], for a sweep whose failures' files the test never opens.
    fn squall_unsaved(&self, line: &str) -> Called {
        self.call_with(unsaved_command(), &format!("{line} --system system.toml"))
    }

    /// Like [`Self::call`], and Squall prints the lines of all processes.
    fn call_printing(&self, line: &str) -> Called {
        let mut squall = command();
        squall.env("SQUALL_PRINT", "all");
        self.call_with(squall, line)
    }

    fn call_with(&self, mut squall: Command, line: &str) -> Called {
        squall.current_dir(&self.0).env("SQUALL_OUT", self.0.join("out"));
        squall.args(line.split(' ')).call()
    }

    /// Calls Squall with the words of `line` and the system file.
    fn squall(&self, line: &str) -> Called {
        self.call(&format!("{line} --system system.toml"))
    }

    fn run_calm(&self) -> Called {
        self.squall("run calm --seed 0")
    }
}
