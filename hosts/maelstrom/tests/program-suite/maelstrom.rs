//! Maelstrom's options and checks, and the exercises of Gossip Glomers.

use crate::lab::{Lab, Ran, exit};
use serde_json::Value;

const INCONCLUSIVE: i32 = 98;
const IDS: &str = "-w unique-ids --node-count 3 --rate 20 --time-limit 10";

fn open_lab() -> Lab {
    let lab = Lab::new();
    lab.write("node.py", include_str!("maelstrom.py"));
    lab
}

fn run(flaws: &str, options: &str) -> Ran {
    open_lab().squall(&format!(
        "run --seed 1 --format json --bin 'python3 node.py {flaws}' {options}"
    ))
}

fn read_figure(ran: &Ran, name: &str) -> u64 {
    ran.json()["figures"][name].as_u64().unwrap()
}

/// In a public store of Maelstrom, a node that floods the grid needs 56 messages for each broadcast, and has
/// stable latencies of 450 and 795 ms.
#[test]
fn flooding_a_grid_of_25_has_maelstroms_figures_and_misses_the_target() {
    let ran = run("", "glomers-3d --time-limit 5");
    ran.fails(exit::LIVENESS, "threshold/stable-median")
        .says("must be below 600.0 ms");
    assert_eq!(read_figure(&ran, "nodes"), 25);
    assert_eq!(read_figure(&ran, "server_messages") % 56, 0);
    assert!((470..560).contains(&read_figure(&ran, "operations")));
    assert!((420..490).contains(&(read_figure(&ran, "stable_median_ns") / 1_000_000)));
    assert!((740..800).contains(&(read_figure(&ran, "stable_max_ns") / 1_000_000)));
}

#[test]
fn a_tree_meets_the_target_for_messages_which_a_grid_misses() {
    run("", "glomers-3e --time-limit 4 --topology tree").passes();
    for (options, words) in [
        ("--time-limit 1", "too short"),
        ("--time-limit 4 --concurrency 1", "no client"),
    ] {
        run("", &format!("glomers-3e --topology tree --rate 10 {options}"))
            .fails(INCONCLUSIVE, "not-exercised/threshold")
            .says(words);
    }
    run("", "glomers-3e --time-limit 2").fails(exit::LIVENESS, "threshold/messages-per-op");
}

#[test]
fn a_node_that_never_retries_passes_3b_and_fails_3c() {
    run("", "glomers-3b").passes();
    run("", "glomers-3c").exits(exit::SAFETY);
    run(
        "",
        "-w broadcast --node-count 5 --time-limit 20 --rate 10 --nemesis partition",
    )
    .exits(exit::SAFETY);
}

#[test]
fn a_latency_must_be_below_its_threshold() {
    let bounded = |bound| {
        run(
            "central",
            &format!("{IDS} --latency 50 --set system.latency_max={bound}"),
        )
    };
    bounded("51ms").passes();
    bounded("50ms").fails(exit::LIVENESS, "threshold/latency-max");
}

#[test]
fn a_missed_threshold_is_saved_whole() {
    let lab = open_lab();
    let options = format!("--bin 'python3 node.py' {IDS} --set system.latency_median=1us");
    let swept = lab.squall(&format!("sweep {options} --out out"));
    assert!(!swept.exits(exit::LIVENESS).text.contains("shrunk"), "{}", swept.text);
    let shrunk = lab
        .squall(&format!(
            "shrink maelstrom --seed 0 {options} --format json -o small.json"
        ))
        .json();
    assert_eq!(shrunk["attempts"], 0);
}

#[test]
fn total_availability_is_lost_in_a_partition_only_by_a_node_that_needs_another() {
    let options = format!("{IDS} --nemesis partition");
    run("central", &options).passes();
    let options = format!("{options} --availability total");
    run("", &options).passes();
    run("central", &options)
        .fails(exit::LIVENESS, "availability/total")
        .says("did not answer within");
}

#[test]
fn a_node_that_has_hung_is_called_silent_and_not_slow() {
    run("hangs", "calm -w unique-ids")
        .exits(exit::LIVENESS)
        .says("n1 has answered no request for");
}

#[test]
fn a_share_of_requests_may_fail() {
    run("busy", &format!("{IDS} --availability 0.89")).passes();
    let ran = run("busy", &format!("{IDS} --availability 0.92"));
    ran.fails(exit::LIVENESS, "threshold/availability").says("demands 92%");
}

#[test]
fn a_request_that_a_fault_keeps_from_its_node_does_not_count() {
    for scenario in ["crashes", "pauses", "calm --set workload.late_requests=30%"] {
        let ran = run(
            "",
            &format!("{scenario} -w unique-ids --availability total --set workload.timeout=100ms"),
        );
        assert_ne!(ran.passes().json()["unknown_outcomes"], 0, "{scenario}");
    }
}

#[test]
fn what_maelstrom_rejects_fails_its_tests_and_is_a_warning_elsewhere() {
    for (flaw, words) in [("spare", "the spare field `note`"), ("source", "whose `src` is")] {
        run(flaw, IDS).fails(exit::SAFETY, "line-protocol/rejected").says(words);
        run(flaw, "calm -w unique-ids").passes().says(words);
    }
    run("spare-once", IDS).passes().says("Maelstrom rejects");
    run("spare-once", &format!("{IDS} --availability total")).fails(exit::LIVENESS, "availability/total");
    assert!(!run("", IDS).passes().text.contains("warning"));
}

#[test]
fn logs_change_their_keys_and_all_of_them_are_polled_in_the_end() {
    let options = "glomers-5a --time-limit 0.5";
    run("", options).passes();
    // It loses the 16th message of a key. Were there a 17th, two messages would have one offset.
    run("loses", options).fails(exit::SAFETY, "kafka/unseen");
    run("no-list", options).fails(INCONCLUSIVE, "not-exercised/list_committed_offsets");
}

#[test]
fn a_level_that_the_checker_lacks_is_decided_by_its_neighbours_or_not_at_all() {
    let judge = |flaws, options| {
        run(
            flaws,
            &format!("glomers-6a --time-limit 0.3 --consistency-models {options}"),
        )
    };
    judge("", "strong-snapshot-isolation,monotonic-atomic-view").passes();
    judge("first-write", "read-uncommitted,monotonic-atomic-view").exits(exit::SAFETY);
    judge("", "strong-read-committed --node-count 2").fails(INCONCLUSIVE, "txn-rw-register/undecided");
}

#[test]
fn an_exercise_runs_only_on_request_and_with_few_seeds() {
    let lab = open_lab();
    let sweep = |options: &str| {
        let swept = lab
            .squall(&format!("sweep {options} --program 'python3 node.py' --format json"))
            .exits(0)
            .json();
        let describe = |row: &Value| format!("{} {}", row["name"].as_str().unwrap(), row["runs"]);
        swept["scenarios"]
            .as_array()
            .unwrap()
            .iter()
            .map(describe)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        sweep("'glomers-3[ab]' --time-limit 3"),
        ["glomers-3a 20", "glomers-3b 20"]
    );
    assert_eq!(sweep("'*l*m*' -w unique-ids --seeds 0..1"), ["calm 1"]);
    assert_eq!(sweep("-w unique-ids --seeds 0..1 --time-limit 3"), ["maelstrom 1"]);
    assert_eq!(
        sweep("-w unique-ids --seeds 0..1 --availability total"),
        ["calm 1", "partitions 1", "swarm 1"]
    );
}

#[test]
fn an_option_that_cannot_be_followed_is_answered_with_a_remedy() {
    for (options, words) in [
        ("--node-count 0", "--node-count 0: write a whole number from 1 to"),
        ("--rate -5", "--rate -5: write a whole number"),
        ("--time-limit soon", "a number of seconds"),
        ("--concurrency n", "such as 10 or 2n"),
        ("--availability 1.5", "a share from 0 to 1"),
        ("--nemesis kill", "name the scenario crashes"),
        ("--nemesis-interval 3", "add --nemesis partition"),
        ("--topology gird", "did you mean grid?"),
        ("--consistency-models serialisable", "did you mean serializable?"),
        ("--test-count 3", "--seeds"),
    ] {
        run("", &format!("-w broadcast {options}"))
            .exits(exit::USAGE)
            .says(words);
    }
    run("", "glomers-4 -w echo").says("glomers-4 has the workload g-counter");
}

#[test]
fn maelstroms_name_for_the_program_brings_its_defaults() {
    assert_eq!(run("", "-w broadcast").passes().json()["scenario"], "maelstrom");
    open_lab()
        .squall("run glomers-1")
        .exits(exit::USAGE)
        .says("name yours with --program");
}

#[test]
fn long_numbers_are_not_rounded_in_ids_or_in_services() {
    run("long", IDS).passes();
}

#[test]
fn a_failure_names_the_exception_and_the_error_that_the_node_survived() {
    let ran = run("raises", "-w unique-ids --node-count 1 --time-limit 1");
    ran.exits(exit::LIVENESS)
        .says("KeyError: 'nothing' (node.py:53)")
        .says("The last error that a client got, from n0");
}

#[test]
fn the_history_of_a_run_gets_its_verdict_from_check() {
    let lab = open_lab();
    for (flaws, options, code, words) in [
        ("", "glomers-3b", 0, "eventually consistent"),
        ("", "glomers-3c", exit::SAFETY, "diverged"),
        ("", "glomers-5a --time-limit 0.5", 0, "kafka"),
        ("loses", "glomers-5a --time-limit 0.5", exit::SAFETY, "unseen"),
        (
            "aborts",
            "glomers-6a --time-limit 0.5 --availability 0",
            0,
            "read-uncommitted",
        ),
        (
            "aborts",
            "glomers-6c --time-limit 0.5 --availability 0",
            exit::SAFETY,
            "G1a",
        ),
    ] {
        let ran = lab.squall(&format!(
            "run --seed 1 --bin 'python3 node.py {flaws}' {options} --history h.jsonl"
        ));
        let (_, command) = ran.exits(code).text.split_once(" check h.jsonl").unwrap();
        lab.squall(&format!("check h.jsonl{}", command.lines().next().unwrap()))
            .exits(code)
            .says(words);
    }
}

#[test]
fn a_javascript_node_may_poll_with_immediates() {
    let lab = Lab::new();
    let node = "
        const queue = [];
        require('readline').createInterface({ input: process.stdin })
          .on('line', (line) => queue.push(JSON.parse(line)));
        (function poll() {
          for (const { src, dest, body: { type, msg_id, echo } } of queue.splice(0)) {
            const body = { type: type + '_ok', in_reply_to: msg_id, echo };
            console.log(JSON.stringify({ src: dest, dest: src, body }));
          }
          setImmediate(poll);
        })();";
    lab.write("node.js", node);
    lab.run_program("--bin node.js -w echo").passes();
}

#[test]
fn a_store_must_wait_for_its_service_and_keep_a_zero() {
    let options = "-w lin-kv --key-count 1 --rate 100 --time-limit 4 --latency 20 --latency-dist uniform";
    run("", options).passes();
    run("hasty", options).exits(exit::SAFETY).says("linearizable");
    run("no-zero", options).exits(exit::SAFETY).says("linearizable");
}
