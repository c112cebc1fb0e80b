//! No node and no worker outlives Squall, not even one that spins.

use crate::guest::Guest;
use crate::lab::Lab;
use crate::lockstep::write_node;
use crate::wrapped;
use rustix::process::{Pid, Signal, kill_process};
use std::process::Stdio;
use std::time::Duration;

const JAVASCRIPT: &str = r#"
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, dest, body } = JSON.parse(line);
  if (body.type !== "init") for (;;) {}
  console.log(JSON.stringify({ src: dest, dest: src, body: { type: "init_ok", in_reply_to: body.msg_id } }));
});
"#;

/// A process that has used this many hundredths of a second has long since started, and spins.
const SPINNING_TICKS: u64 = 70;

/// Returns the live processes that work in the lab's folder, each with its processor time in ticks.
fn list_processes(lab: &Lab) -> Vec<(Pid, u64)> {
    let folder = lab.path(".").canonicalize().unwrap();
    let describe = |entry: std::fs::DirEntry| {
        let id = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
        entry.path().join("cwd").read_link().ok().filter(|cwd| *cwd == folder)?;
        let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
        // `utime` is the twelfth field after the name.
        let ticks = stat.rsplit_once(") ")?.1.split(' ').nth(11)?.parse().ok()?;
        Some((id, ticks))
    };
    let entries = std::fs::read_dir("/proc").unwrap();
    entries.flatten().filter_map(describe).collect()
}

/// Returns whether the condition comes to hold. The limit of a minute only keeps a failing test from hanging.
#[expect(clippy::disallowed_methods, reason = "these are real processes")]
fn comes_true(condition: impl Fn() -> bool) -> bool {
    (0..3000).any(|_| {
        std::thread::sleep(Duration::from_millis(20));
        condition()
    })
}

#[track_caller]
fn assert_none_is_left(lab: &Lab, options: &str, signal: Signal) {
    let mut command = lab.command(&format!(
        "sweep short.toml --workload echo --seeds 0..1 --stuck-after 1h --out out {options}"
    ));
    let mut squall = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let own = Pid::from_child(&squall);
    let is_spinning = |(id, ticks): &(Pid, u64)| *id != own && *ticks >= SPINNING_TICKS;
    let has_spun = comes_true(|| list_processes(lab).iter().any(is_spinning));
    kill_process(own, signal).unwrap();
    // A sweep gives its runs a grace period, which only a further Ctrl-C cuts short.
    let _ = comes_true(|| kill_process(own, Signal::INT).is_err() || !list_processes(lab).iter().any(|it| it.0 == own));
    squall.wait().unwrap();
    let is_clean = comes_true(|| list_processes(lab).is_empty());
    for (id, _) in list_processes(lab) {
        let _ = kill_process(id, Signal::KILL);
    }
    assert!(has_spun, "{options}: the node never spun");
    assert!(is_clean, "{options}: a process is left after {signal:?}");
}

#[test]
fn a_javascript_node_ends_with_squall() {
    let lab = Lab::new();
    lab.write("node.js", JAVASCRIPT);
    assert_none_is_left(&lab, "--program 'node node.js'", Signal::INT);
    assert_none_is_left(&lab, "--program 'node node.js'", Signal::KILL);
}

#[test]
fn a_python_node_ends_with_squall() {
    // This loop is in native code, where no handler of a signal would run.
    let lab = wrapped::write_node("serve(lambda: sum(iter(int, 1)))");
    assert_none_is_left(&lab, "--program 'python3 node.py'", Signal::INT);
    assert_none_is_left(&lab, "--program 'python3 node.py' --isolate", Signal::KILL);
}

#[test]
fn an_isolated_worker_ends_with_squall() {
    let lab = Lab::with_guest(&Guest::new().forever(|guest| guest));
    let options = "--program node.wasm --isolate --run-time 1h --set system.work=1000000";
    assert_none_is_left(&lab, options, Signal::KILL);
}

#[test]
fn the_worker_that_saves_a_failure_ends_with_squall() {
    // The node fails in the sweep, and spins in that worker.
    let lab = write_node("echo) grep -q keep /proc/$PPID/cmdline || exit; while :; do :; done");
    for signal in [Signal::INT, Signal::KILL] {
        assert_none_is_left(&lab, "--program 'sh node.sh'", signal);
    }
}

#[test]
fn a_lock_step_node_and_its_children_end_with_squall() {
    let lab = write_node("echo) (while :; do :; done)");
    assert_none_is_left(&lab, "--program 'sh node.sh'", Signal::KILL);
    assert_none_is_left(&lab, "--program 'sh node.sh' --isolate", Signal::KILL);
}

#[test]
fn an_idle_node_may_end_in_its_own_way() {
    let lab = write_node("none) ");
    lab.write("node.sh", lab.read("node.sh") + "echo tidy >ended");
    lab.run_program("--program 'sh node.sh' --workload echo --unconfined")
        .passes();
    assert!(comes_true(|| list_processes(&lab).is_empty()));
    assert_eq!(lab.read("ended"), "tidy\n");
}
