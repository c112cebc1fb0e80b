//! The place of a spin loop is an input of the run, and no other seed's business.

use super::{CLIENT, Lab, SERVER};
use crate::Called;

const TIMER: &str = "a real timer has decided";
const RESTART: &str = "The run starts again";

/// Python that waits for a thread without a system call, or counts in a loop of its own.
const PYTHON: &str = "\
import threading, time
is_ready = False
def release():
    global is_ready
    time.sleep(0.05)
    is_ready = True
    time.sleep(3600)
def wait():
    polls = 0
    while not is_ready:
        polls += 1
def count():
    done = 0
    while done < 100_000:
        done += 1
threading.Thread(target=release).start()
";

/// The server polls under a mutex, a fifth of a second after its start.
fn open_lab(ready: &str, test: &str) -> Lab {
    let lab = Lab::new(&format!(
        "time.chaos = '1s'\n\
         [[process]]\nname = 'app'\ncommand = '\"{{here}}/loops\" mutex'\nready = '{ready}'\n\
         [[test]]\nname = 'check'\nphase = 'end'\ncommand = '{test}'\n"
    ));
    lab.compile("loops", &["-O2"]);
    lab
}

fn find_line<'a>(called: &'a Called, start: &str) -> &'a str {
    let mut lines = called.out.lines().map(str::trim_start);
    let line = lines.find_map(|line| line.strip_prefix(start));
    line.unwrap_or_else(|| panic!("{called:?}")).trim()
}

/// Returns the value that the line `replay` gives `system.loops`.
fn find_loops<'a>(called: &'a Called, replay: &str) -> &'a str {
    let (_, rest) = find_line(called, replay).split_once("system.loops=").unwrap();
    rest.split(' ').next().unwrap().trim_matches('\'')
}

#[track_caller]
fn assert_needs_no_timer(called: &Called) {
    assert!(
        !called.err.contains(RESTART) && !called.out.contains("timer has"),
        "{called:?}"
    );
}

#[test]
fn a_pass_names_the_timer_and_the_line_with_which_the_same_run_needs_none() {
    let lab = open_lab("ready", "true");
    let timed = lab.squall("run calm --seed 0 --stuck-after 500ms");
    let line = format!("loops = \"{}\"", find_loops(&timed, "replay"));
    timed.assert_ends(0, &[TIMER, RESTART, &line]);
    lab.write("system.toml", &format!("{}[system]\n{line}\n", lab.read("system.toml")));
    let told = lab.squall("run calm --seed 0");
    told.assert_ends(0, &[]);
    assert_needs_no_timer(&told);
    assert_eq!(find_line(&told, "digest"), find_line(&timed, "digest"));
}

#[test]
fn a_failure_names_the_timer_and_its_capsule_needs_none() {
    let lab = open_lab("ready", "false");
    let timed = lab.squall("run calm --seed 0 --stuck-after 500ms --format json");
    timed.assert_ends(100, &[TIMER, "\"spin_loops\"", "system.loops=loops+0x"]);
    let shrunk = lab.squall("shrink calm --seed 0 --stuck-after 500ms --output found.json");
    shrunk.assert_ends(0, &[]);
    let replayed = lab.squall("replay found.json --expect fail");
    replayed.assert_ends(0, &["test/check"]);
    assert_needs_no_timer(&replayed);
}

#[test]
fn the_seeds_of_one_boot_wait_once_for_its_loop_and_each_names_the_timer() {
    let lab = open_lab("done", "true");
    lab.write("system.toml", &format!("{}{SERVER}{CLIENT}", lab.read("system.toml")));
    let line = "sweep calm --seeds 0..3 -j1 --stuck-after 500ms --set system.boot=0 --system system.toml";
    let swept = lab.call_printing(line);
    swept.assert_ends(0, &[&format!("{TIMER} 3 runs")]);
    // Only a boot that the timer has ended prints the first line without the second.
    let begun = swept
        .err
        .lines()
        .filter(|line| line.contains("app") && line.ends_with(" ready"));
    assert_eq!(begun.count(), swept.err.matches("done after").count() + 1, "{swept:?}");
}

#[test]
fn a_word_that_names_no_loop_is_refused_and_one_of_another_build_does_nothing() {
    let lab = open_lab("ready", "true");
    lab.squall("run calm --seed 0 --set system.loops=main")
        .assert_ends(3, &["`main`", "names no loop"]);
    let stale = lab.squall("run calm --seed 0 --stuck-after 500ms --set system.loops=loops+0x1101/0102030405060708");
    stale.assert_ends(0, &[TIMER]);
}

#[test]
fn an_endless_loop_of_one_seed_is_not_seen_in_the_computation_of_another() {
    // Either seed counts in the same loop. The first does so for ever, and the second for a fraction of the limit.
    let lab = Lab::new(
        "time.chaos = '1s'\n\
         [[process]]\nname = 'app'\ncommand = '\"{here}/loops\" coin'\nready = 'ready'\n\
         [[test]]\nname = 'check'\nphase = 'end'\ncommand = 'true'\n",
    );
    lab.compile("loops", &["-O2"]);
    let swept = lab.squall_unsaved("sweep calm --seeds 5..7 -j1 --max-fail 0 --stuck-after 3s");
    swept.assert_ends(102, &["1 of 2 runs failed", "A real timer has decided this verdict"]);
}

/// Runs the statements, which must count without taking simulated time.
#[track_caller]
fn assert_counts_at_once(statements: &str) {
    let lab = Lab::new(
        "time.chaos = '2s'\n\
         [[process]]\nname = 'app'\ncommand = 'python3 -S -u \"{here}/app.py\"'\nready = 'ready'\n\
         [[test]]\nname = 'check'\nphase = 'end'\ncommand = 'true'\n",
    );
    let check = "print('ready', 'at once' if time.monotonic() - start < 0.2 else 'late')\ntime.sleep(3600)";
    lab.write(
        "app.py",
        &format!("{PYTHON}start = time.monotonic()\n{statements}\n{check}\n"),
    );
    let called = lab.call_printing("run calm --seed 0 --stuck-after 1s --system system.toml");
    called.assert_ends(0, &["ready at once", "/round="]);
}

#[test]
#[ignore = "needs python3"]
fn a_busy_wait_in_python_slows_no_loop_after_it() {
    assert_counts_at_once("wait(); count(); time.sleep(0.001); count()");
}

#[test]
#[ignore = "needs python3"]
fn slowly_a_busy_wait_in_python_slows_no_loop_before_it() {
    assert_counts_at_once("count(); time.sleep(0.001); wait()");
}
