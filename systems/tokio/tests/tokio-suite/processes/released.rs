//! Runs that release 99978be made of hosts with processes of their own. The files never change.
//!
//! Today's runs may differ from those. The seeds must still pass, and the capsules must open and lead to the same bug.

// Neither a formatter nor a new lint may change a frozen file.
#[rustfmt::skip]
#[allow(warnings, reason = "the file is frozen")]
#[path = "../../../../../squall/tests/released/99978be/tokio/registers.rs"]
mod registers;

use crate::released::{assert_retry_finds_bug, frozen, replay};
use registers::Registers;
use squall_engine::run::{RunOptions, guarded};
use squall_engine::{Registered, scenario};
use squall_tokio::sim::{self, Binary};
use std::fs;
use std::path::Path;
use std::process::Command;

fn read(name: &str) -> String {
    fs::read_to_string(frozen(&format!("99978be/tokio/{name}"))).unwrap()
}

/// Compiles `registers.c` with the compiler that Rust links with.
fn compile(folder: &Path) -> Binary {
    let program = folder.join("registers");
    let output = Command::new("cc")
        .args(["-ffreestanding", "-fno-stack-protector", "-nostdlib", "-static", "-o"])
        .args([&program, &frozen("99978be/tokio/registers.c")])
        .output()
        .expect("this test needs `cc`");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Binary::at(program)
}

/// Each line of the file has a scenario, a seed and the digest that its run had.
fn assert_seeds_pass(name: &str, system: Registered) {
    let digests = read(&format!("{name}.digests.txt"));
    assert_eq!(digests.lines().count(), 16);
    for line in digests.lines() {
        let [file, seed, _] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("`{line}` does not have three words");
        };
        let scenario = scenario::parse(file, &read(file), &[], &system.info().known).unwrap();
        let report = guarded(&scenario, seed.parse().unwrap(), RunOptions::default());
        assert_eq!(report.failure, None, "{name}: seed {seed} of {file}");
    }
}

fn assert_capsules_are_retried(name: &str) {
    let locate = |kind: &str| format!("99978be/tokio/{name}-{kind}.capsule.json");
    assert_eq!(replay(&locate("pass")).failure, None);
    for kind in ["whole", "shrunk"] {
        replay(&locate(kind));
        assert_retry_finds_bug(&locate(kind));
    }
}

fn assert_same_verdicts(name: &str, binary: Option<Binary>) {
    let correct = sim::register(Registers {
        binary: binary.clone(),
        syncs: true,
    });
    sim::register(Registers { binary, syncs: false });
    assert_seeds_pass(name, correct);
    assert_capsules_are_retried(name);
}

#[test]
fn a_closure_with_threads_and_files_has_its_released_verdicts() {
    assert_same_verdicts("closure", None);
}

#[test]
fn a_binary_has_its_released_verdicts() {
    let folder = tempfile::tempdir().unwrap();
    assert_same_verdicts("binary", Some(compile(folder.path())));
}
