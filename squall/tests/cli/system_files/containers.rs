//! Squall within a container: under a seccomp filter like Docker's default profile, and without capabilities.

use super::{CLIENT, Lab, SERVER};
use crate::{BINARY, Called, start, write_program};

/// The numbers of calls on x86-64.
const NOTHING: i64 = -1;
const IOCTL: i64 = 16;
const SETITIMER: i64 = 38;
const PTRACE: i64 = 101;
const PROCESS_VM_WRITEV: i64 = 311;
const SECCOMP: i64 = 317;
const MEMFD_CREATE: i64 = 319;

const NATIVE: &str = "calm --program ./node --native -w echo";

fn open_lab(text: &str) -> Lab {
    let lab = Lab::new(text);
    lab.compile("profile", &[]);
    write_program(&lab.0.join("node"), "#!/bin/sh\nexec \"${0%/*}/store\" echo\n");
    lab
}

/// Calls Squall under the profile, which also refuses the call with the number `refused`.
fn call_confined(lab: &Lab, refused: i64, line: &str) -> Called {
    let mut profile = start(lab.0.join("profile"));
    profile.arg(refused.to_string()).arg(BINARY);
    profile.env("SQUALL_PRINT", "all").env("SQUALL_ARTIFACTS", "off");
    lab.call_with(profile, line)
}

fn find_digest(called: &Called) -> &str {
    called.out.lines().find(|line| line.starts_with("digest")).unwrap()
}

#[track_caller]
fn assert_keeps_digest(lab: &Lab, line: &str, parts: &[&str]) {
    let confined = call_confined(lab, NOTHING, line);
    confined.assert_ends(0, parts);
    assert_eq!(find_digest(&confined), find_digest(&lab.call(line)));
}

#[test]
fn a_system_file_keeps_its_digest() {
    let lab = open_lab(&format!("{SERVER}{CLIENT}"));
    assert_keeps_digest(&lab, "run crashes --seed 1 --system system.toml", &["PASS"]);
}

#[test]
fn a_native_node_keeps_its_digest() {
    assert_keeps_digest(&open_lab(""), &format!("run {NATIVE} --seed 0"), &["PASS"]);
}

fn open_lab_of_probes() -> Lab {
    let lab = open_lab(
        "[[process]]\nname = 'app'\ncommand = '\"{here}/probes\"'\nready = 'ready'\n\
         [[test]]\nname = 'wait'\nphase = 'end'\ncommand = 'true'\n",
    );
    lab.compile("probes", &[]);
    lab
}

#[test]
fn a_program_has_the_same_addresses_in_each_run_although_aslr_stays_on() {
    let lab = open_lab_of_probes();
    let [first, second] = [(); 2].map(|()| {
        let called = call_confined(&lab, NOTHING, "run calm --seed 0 --system system.toml");
        let lines = called.err.lines().filter(|line| line.contains("addresses: "));
        lines.map(str::to_owned).collect::<Vec<_>>()
    });
    assert_eq!(first.len(), 2, "{first:?}");
    assert_eq!(first, second);
}

#[test]
fn a_call_that_the_profile_refuses_gets_the_simulated_answer() {
    let lab = open_lab_of_probes();
    // The profile would answer `EPERM`, which is 1, and `ENOSYS` for `clone3`.
    let answers = [
        "io_uring_setup: error 38",
        "get_mempolicy: error 38",
        "keyctl: error 38",
        "unshare: error 38",
        "personality: error 22",
        "socket: error 97",
        "clone3: error 22",
        "an unused number: error 38",
    ];
    assert_keeps_digest(&lab, "run calm --seed 0 --system system.toml", &answers);
}

#[test]
fn what_the_machine_refuses_is_named_and_no_server_is_blamed() {
    let lab = open_lab(&format!("{SERVER}{CLIENT}"));
    for (number, name) in [
        (PTRACE, "`ptrace`"),
        (SECCOMP, "`seccomp`"),
        (PROCESS_VM_WRITEV, "`process_vm_writev`"),
        (MEMFD_CREATE, "`memfd_create`"),
        (SETITIMER, "`setitimer`"),
        (IOCTL, "`ioctl`"),
    ] {
        let called = call_confined(&lab, number, "run calm --seed 0 --system system.toml");
        called.assert_ends(3, &["this machine does not let Squall", name, "seccomp profile"]);
    }
}

#[test]
fn a_sweep_on_such_a_machine_ends_at_its_first_run() {
    let lab = open_lab(&format!("{SERVER}{CLIENT}"));
    for line in ["sweep --system system.toml".to_owned(), format!("sweep {NATIVE}")] {
        call_confined(&lab, PTRACE, &line).assert_ends(3, &["boot/machine/ptrace", "after 1 run"]);
    }
    let called = call_confined(&lab, PTRACE, &format!("run {NATIVE} --seed 0"));
    called.assert_ends(3, &["`ptrace`"]);
}
