//! Hosts that start other processes.

use super::*;
use crate::lab::{assert_has, try_sim};
use squall_tokio::sim::Binary;
use std::fs;
use std::process::{Command, Stdio};

/// Returns the failure of a host that is this shell script.
pub(super) fn fail_with_script(script: &str) -> String {
    let binary = Binary::at("/bin/sh").arg("/start").file("start", script);
    try_sim(Sim::new().seeds(1).binary("a", binary).client("c", wait_a_second)).unwrap_err()
}

#[test]
fn a_child_of_a_closure_is_on_the_same_machine() {
    let sim = expect("a says hello\n", || {
        fs::write("greeting", "hello")?;
        let script = "echo $(uname -n) says $(cat greeting)";
        let output = Command::new("/bin/sh").args(["-c", script]).output()?;
        Ok(String::from_utf8(output.stdout)?)
    });
    try_sim(sim.seeds(3)).unwrap();
}

#[test]
fn the_crash_of_a_child_fails_but_its_exit_code_and_a_kill_do_not() {
    let failure = fail_with_script("sh -c 'kill -SEGV $$'; sleep 100");
    assert_has(&failure, &["keeps-running/dies", "the child", "invalid address"]);
    let failure = fail_with_script("false; sleep 100 & kill $!; wait $!; echo its code is $?; exit 3");
    assert_has(&failure, &["exited with code 3", "its code is 143"]);
}

#[test]
fn a_server_that_goes_into_the_background_is_told_not_to() {
    let failure = fail_with_script("sleep 100 & sleep 0.1");
    assert_has(&failure, &["keeps-running/stops", "end with it: sleep", "foreground"]);
}

#[test]
fn a_panic_of_go_has_its_message_and_its_place() {
    let failure = fail_with_script(
        r"printf 'panic: nil map\n\ngoroutine 1 [running]:\nmain.deep(...)\n\t/src/probe/main.go:28 +0x2c\n' >&2
        exit 2",
    );
    assert_has(&failure, &["panic/probe/main.go:28", "nil map"]);
}

#[test]
#[ignore = "the next test runs it"]
fn run_until_killed() {
    let server = Binary::at("/bin/sleep").arg("infinity");
    let sim = Sim::new().seeds(1 << 40).binary("a", server);
    sim.client("c", async || {
        for _ in 0..1_000 {
            sleep(Duration::from_millis(1)).await;
        }
        Ok(())
    })
    .run();
}

/// Returns the processes below one, at any depth.
fn list_descendants(pid: u32) -> Vec<u32> {
    let mut found = Vec::new();
    for entry in fs::read_dir("/proc").unwrap().flatten() {
        let status = fs::read_to_string(entry.path().join("status")).unwrap_or_default();
        if status.contains(&format!("\nPPid:\t{pid}\n"))
            && let Ok(child) = entry.file_name().to_string_lossy().parse()
        {
            found.push(child);
            found.extend(list_descendants(child));
        }
    }
    found
}

/// Its limit only ends a test that has failed.
fn wait_until(mut holds: impl FnMut() -> bool) -> bool {
    (0..12_000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        holds()
    })
}

#[test]
fn no_process_outlives_a_test_that_is_killed() {
    let mut test = Command::new(std::env::current_exe().unwrap())
        .args(["processes::children::run_until_killed", "--exact", "--ignored"])
        .env_remove("SQUALL_TEST_CHILD")
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let mut below = Vec::new();
    // Those are the test's own copy, the run, the template of its hosts, and a host.
    let has_started = wait_until(|| {
        below = list_descendants(test.id());
        below.len() >= 4
    });
    test.kill().unwrap();
    test.wait().unwrap();
    // A zombie has no executable.
    let is_alive = |pid: &u32| fs::read_link(format!("/proc/{pid}/exe")).is_ok();
    assert!(has_started && wait_until(|| !below.iter().any(is_alive)), "{below:?}");
}
