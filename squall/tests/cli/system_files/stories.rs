//! What a failure of real servers is shrunk to and told as, and what their lines do to a run.

use super::failures::{FAILURE, lose_a_write};
use super::processes::{TEST, script};
use super::{CLIENT, Lab, SERVER, assert_ends};
use crate::running::Running;
use rustix::process::Signal;

/// A server that hangs after a restart.
const HANGS: &str = "[ ! -e started ] || exec sleep 999; touch started; sync; exec \"{here}/store\" serve sync";

#[test]
fn a_few_attempts_leave_the_lost_write_alone_and_its_story_leads_with_it() {
    let lab = lose_a_write("--shrink off");
    let shrunk = lab.squall(&format!("shrink {FAILURE} --attempts 8 -j1 -o small.json"));
    assert_eq!(shrunk.code, Some(0), "{shrunk:?}");
    let capsule: serde_json::Value = serde_json::from_str(&lab.read("small.json")).unwrap();
    assert!(capsule.to_string().matches("\"element\"").count() <= 3, "{capsule}");
    let story = lab.squall("explain small.json");
    assert_ends(
        &story,
        0,
        &["loses what it wrote to log during", "restarts from its files"],
    );
}

#[test]
fn a_story_has_the_rare_warning_and_the_last_lines_and_not_those_of_the_start() {
    let lines = "echo WARN no configuration; echo up; sleep 1; for n in $(seq 300); do echo tick $n; sleep 0.01; \
                 [ $n != 100 ] || echo 12:00:01 WARN lease 0123456789abcdef0123 is held twice; done; echo over; sleep 999";
    let text = script(lines).replace("ready = ''", "ready = 'up'");
    let lab = Lab::new(&format!("time.chaos = '5s'\n{text}{}", TEST.replace("true", "false")));
    assert_ends(&lab.squall("run calm --seed 0 --trace trace.jsonl"), 100, &[]);
    let story = lab.call("explain trace.jsonl");
    let parts = [
        "n0 app: WARN lease 012345… is held twice",
        "The last lines of each node",
        "n0 app: over",
    ];
    assert_ends(&story, 0, &parts);
    assert!(
        !story.out.contains("no configuration") && story.out.matches("tick").count() <= 2,
        "{story:?}"
    );
}

#[test]
fn printing_more_changes_nothing_but_the_log() {
    let lab = Lab::new("");
    let run = |count: u32| {
        let text = script("while sleep 0.1; do n=0; while [ $n -lt $LINES ]; do echo busy; n=$((n+1)); done; done");
        lab.describe(&format!("{CLIENT}{SERVER}{text}env.LINES = '{count}'\n"));
        let run = "run crashes --seed 0 --set workload.operations=5 --set system.task_delays=50% --format json";
        lab.squall(run).json()
    };
    let (quiet, verbose) = (run(0), run(9));
    assert_eq!(quiet["verdict"], "pass");
    assert_eq!(quiet["digest"], verbose["digest"]);
}

#[test]
fn a_replay_that_has_become_another_run_offers_the_retry() {
    let lab = lose_a_write("--shrink off");
    lab.describe(&format!("{CLIENT}{SERVER}"));
    let replayed = lab.squall(&format!("replay {FAILURE}"));
    assert_ends(
        &replayed,
        97,
        &["does not show that the failure is gone", "sweep --failed --out"],
    );
}

#[test]
fn a_deadline_of_the_user_holds() {
    let text = format!("{CLIENT}{}", script(HANGS).replace("ready = ''\n", ""));
    let lab = Lab::new(&text);
    let run = "run crashes --seed 0 --set workload.operations=3 --set time.chaos=5s";
    let find_end = |options: &str| {
        let run = lab.squall(&format!("{run}{options} --format json"));
        assert_eq!(run.code, Some(102), "{run:?}");
        run.json()["end_ns"].as_u64().unwrap() / 1_000_000_000
    };
    assert!(find_end("") > 50);
    let given = find_end(" --set time.settle=8s");
    assert!(given <= 5 + 10 + 8, "{given}");
    lab.describe(&format!("time.settle = '8s'\n{text}"));
    assert_eq!(find_end(""), given);
}

#[test]
fn a_sweep_begins_with_each_kind_of_fault() {
    let lab = Lab::new(&format!(
        "{CLIENT}{SERVER}[cluster]\nnodes = 3\n[workload]\noperations = 1\n"
    ));
    let swept = lab
        .squall_unsaved("sweep --runs 10 --verify-determinism off --format json")
        .json();
    let ran = swept["scenarios"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["runs"] == 1);
    let ran: Vec<&str> = ran.map(|scenario| scenario["name"].as_str().unwrap()).collect();
    for name in ["crashes", "power-loss", "partitions", "pauses"] {
        assert!(ran.contains(&name), "{ran:?}");
    }
}

#[test]
fn a_summary_counts_partial_reads() {
    let lab = Lab::new(&format!("{CLIENT}{SERVER}"));
    let run = lab.squall("run calm --seed 0 --set workload.operations=10 --set system.partial_io=30%");
    let faults = run.out.lines().find(|line| line.starts_with("faults"));
    assert!(faults.unwrap().contains("partial-io"), "{run:?}");
}

#[test]
fn an_interrupted_run_keeps_its_trace() {
    let lab = Lab::new(&format!("{}{TEST}", script("while sleep 0.01; do echo tick; done")));
    let [file, trace] = ["system.toml", "trace.jsonl"].map(|name| lab.0.join(name).display().to_string());
    let args = [
        "run",
        "calm",
        "--set",
        "time.chaos=1h",
        "--system",
        &file,
        "--trace",
        &trace,
    ];
    let run = Running::start(&args).wait_for_work(300).stop(Signal::INT);
    assert_eq!(run.code, Some(130), "{run:?}");
    assert!(lab.read("trace.jsonl").contains("tick"));
}
