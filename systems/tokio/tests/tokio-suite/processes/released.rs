//! Runs that release 99978be made of hosts with processes of their own. They show that a change of the tracer, the
//! kernel or the sockets has changed no run. The files never change.

// Neither a formatter nor a new lint may change a frozen file.
#[rustfmt::skip]
#[allow(warnings, reason = "the file is frozen")]
#[path = "../../../../../squall/tests/released/99978be/tokio/registers.rs"]
mod registers;

use crate::released::frozen;
use registers::Registers;
use squall_engine::capsule::Capsule;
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

/// Each line of the file has a scenario, a seed and the digest of its run.
fn assert_same_digests(name: &str, system: Registered) {
    let digests = read(&format!("{name}.digests.txt"));
    assert_eq!(digests.lines().count(), 16);
    for line in digests.lines() {
        let [file, seed, digest] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("`{line}` does not have three words");
        };
        let scenario = scenario::parse(file, &read(file), &[], &system.info().known).unwrap();
        let report = guarded(&scenario, seed.parse().unwrap(), RunOptions::default());
        assert_eq!(report.digest.to_string(), digest, "{name}: seed {seed} of {file}");
    }
}

fn assert_capsules_replay(name: &str) {
    let lost_write = Some("linearizable/register");
    for (kind, signature) in [("pass", None), ("whole", lost_write), ("shrunk", lost_write)] {
        let file = format!("{name}-{kind}.capsule.json");
        let capsule = Capsule::parse(&file, &read(&file)).unwrap();
        let report = capsule.run(RunOptions::default());
        assert_eq!(report.digest.to_string(), capsule.outcome.digest, "{file}");
        assert_eq!(
            report.failure.map(|failure| failure.signature).as_deref(),
            signature,
            "{file}"
        );
    }
}

fn assert_same_runs(name: &str, binary: Option<Binary>) {
    let correct = sim::register(Registers {
        binary: binary.clone(),
        syncs: true,
    });
    sim::register(Registers { binary, syncs: false });
    assert_same_digests(name, correct);
    assert_capsules_replay(name);
}

#[test]
fn a_closure_with_threads_and_files_has_its_released_runs() {
    assert_same_runs("closure", None);
}

#[test]
fn a_binary_has_its_released_runs() {
    let folder = tempfile::tempdir().unwrap();
    assert_same_runs("binary", Some(compile(folder.path())));
}
