//! The fault `call`: what a program sees of each effect, what is refused, and how strikes are shrunk and told. The
//! programs are in `scripted_calls.py`.

use super::Lab;
use crate::Called;

const RUN: &str = "/usr/bin/python3 -S {here}/calls.py";

/// Describes a system whose process `api` has these arguments. `gateway` is on the other node.
fn describe(lab: &Lab, arguments: &str) {
    lab.describe(&format!(
        "cluster.nodes = 2\n\
         [[process]]\nname = 'gateway'\nnodes = ['n1']\ncommand = '{RUN} gateway'\nsituations.full = 'is full'\n\
         [[process]]\nname = 'api'\nnodes = ['n0']\ncommand = '{RUN} {arguments}'\n\
         [[test]]\nname = 'wait'\nphase = 'faults'\nrepeat = true\ncommand = 'sleep 1'\n"
    ));
}

fn new_lab(arguments: &str) -> Lab {
    let lab = Lab::new("");
    lab.write("calls.py", include_str!("scripted_calls.py"));
    describe(&lab, arguments);
    lab
}

/// Writes `script.toml`, with a fault `call` for each list of keys.
fn script(lab: &Lab, chaos: &str, faults: &[&str]) {
    let faults = Vec::from_iter(faults.iter().map(|keys| format!("{{ kind = 'call', {keys} }}")));
    let head = "schema = 'squall-scenario/1'\nname = 'script'\n";
    let text = format!("{head}time.chaos = '{chaos}'\nfault = [{}]\n", faults.join(",\n"));
    lab.write("script.toml", &text);
}

fn run_printing(lab: &Lab) -> Called {
    let called = lab.call_printing("run script.toml --seed 0 --system system.toml");
    called.assert_ends(0, &["PASS"]);
    assert!(!called.words().contains("never struck"), "{called:?}");
    called
}

#[track_caller]
fn assert_counts(called: &Called, counts: &[(&str, usize)]) {
    let words = called.words();
    for (part, count) in counts {
        assert_eq!(words.matches(part).count(), *count, "{part}\n{called:?}");
    }
}

#[test]
fn a_program_gets_each_error_of_a_file_once() {
    let lab = new_lab("files io space short many slow held");
    let faults = [
        "path = '/io', match = 'write', do = 'EIO'",
        "from = 'api', match = 'write space', do = 'ENOSPC'",
        "path = 'sh*rt', do = 'short-write'",
        "match = 'api: create many', do = 'EMFILE'",
        "path = 'slow', match = 'write', do = 'delay', for = '300ms'",
        "path = 'held', match = 'write', do = 'hold', for = '300ms'",
    ];
    script(&lab, "3s", &faults);
    let called = run_printing(&lab);
    let firsts = [
        "first io EIO soon",
        "first space ENOSPC soon",
        "first short 2 bytes soon",
        "first many EMFILE soon",
        "first slow 4 bytes late",
        "first held 4 bytes late",
    ];
    called.assert_ends(0, &firsts);
    assert_counts(&called, &[("4 bytes soon", 6)]);
}

#[test]
fn a_strike_at_a_request_is_told_as_the_step_that_makes_a_failure_inevitable() {
    let lab = new_lab("requests busy'\nsituations.refused = 'first busy 429");
    lab.write(
        "script.toml",
        "schema = 'squall-scenario/1'\nname = 'script'\ntime.chaos = '3s'\nexpect.never = ['refused']\n\
         fault = [{ kind = 'call', match = 'POST /busy', do = 429 }]\n",
    );
    lab.squall("run script.toml --seed 0 --trace t.jsonl")
        .assert_ends(100, &[]);
    let when = lab.squall("explain t.jsonl --when --futures 1 --time 1h");
    when.assert_ends(0, &["Inevitable from", "1 of 1 future", "is answered with 429"]);
}

#[test]
fn a_request_is_delivered_and_answered_as_its_effect_says() {
    let lab = new_lab("requests busy down broken timeout lost unanswered slow");
    let faults = [
        "match = 'POST /busy', do = 429",
        "to = 'gateway', match = '/down', do = 503",
        "match = '/broken', do = '500'",
        "match = '/timeout', do = [504]",
        "from = 'api', match = 'POST*lost', do = 'lose-request'",
        "match = '/unanswered', do = 'lose-reply'",
        "match = '/slow', do = 'late-reply', for = '300ms'",
    ];
    script(&lab, "3s", &faults);
    let called = run_printing(&lab);
    for (name, result, deliveries) in [
        ("busy", "429 soon", 1),
        ("down", "503 soon", 1),
        ("broken", "500 soon", 2),
        ("timeout", "504 soon", 2),
        ("lost", "ECONNRESET soon", 1),
        ("unanswered", "ECONNRESET soon", 2),
        ("slow", "200 late", 2),
    ] {
        let lines = [format!("first {name} {result}"), format!("second {name} 200 soon")];
        called.assert_ends(0, &[&lines[0], &lines[1]]);
        assert_counts(&called, &[(&format!("delivered /{name}"), deliveries)]);
    }
}

#[test]
fn a_strike_lands_at_a_read_that_a_process_would_answer_itself() {
    let names = Vec::from_iter((0..24).map(|number| format!("plain{number}")));
    let lab = new_lab(&format!("requests {} busy", names.join(" ")));
    lab.compile("gateway", &[]);
    let system = lab.read("system.toml");
    lab.write(
        "system.toml",
        &system.replace(&format!("{RUN} gateway"), "{here}/gateway"),
    );
    script(&lab, "6s", &["match = 'POST /busy', do = 429"]);
    let counts = [("first busy 429", 1), ("second busy 200", 1), ("delivered /busy", 1)];
    assert_counts(&run_printing(&lab), &counts);

    let mut with_calls = crate::command();
    with_calls.env("SQUALL_CALLS", "all");
    let traced = lab.call_with(
        with_calls,
        "run script.toml --seed 0 --system system.toml --trace t.jsonl",
    );
    traced.assert_ends(0, &[]);
    // A read that has not stopped is traced with the length of its bytes.
    let stops = lab.read("t.jsonl").matches(", *, 999)").count();
    assert!((16..25).contains(&stops), "{stops} of 50 reads have stopped");
}

#[test]
fn a_continue_is_not_the_reply_that_an_effect_replaces() {
    let lab = new_lab("requests upload-broken upload-unanswered");
    let faults = ["match = 'broken', do = 500", "match = 'unanswered', do = 'lose-reply'"];
    script(&lab, "2s", &faults);
    let counts = [
        ("first upload-broken 500", 1),
        ("delivered /upload-broken", 2),
        ("first upload-unanswered ECONNRESET", 1),
        ("delivered /upload-unanswered", 2),
    ];
    assert_counts(&run_printing(&lab), &counts);
}

#[test]
fn the_name_of_a_request_can_be_written_without_the_arrow() {
    let lab = new_lab("requests orders charges");
    script(&lab, "2s", &["match = 'api -> gateway: POST /charges', do = 503"]);
    run_printing(&lab).assert_ends(0, &["first orders 200", "first charges 503"]);
}

#[test]
fn the_story_of_a_lost_reply_says_that_the_request_has_arrived() {
    let lab = new_lab("requests charges");
    script(&lab, "1s", &["match = '/charges', do = 'lose-reply'"]);
    lab.squall("run script.toml --seed 0 --trace run.jsonl");
    let story = lab.squall("explain run.jsonl");
    story.assert_ends(0, &["`POST /charges` from api to gateway has arrived, but"]);
    assert_counts(&story, &[("finds the connection closed", 0)]);
}

#[test]
fn either_side_of_a_request_can_be_killed() {
    let lab = new_lab("requests sent replied read answered");
    let faults = [
        "match = '/sent', do = 'kill', for = '1ms'",
        "match = '/replied', do = 'kill-after-reply', for = '1ms'",
        "match = '/read', do = 'kill-callee', for = '1ms'",
        "match = '/answered', do = 'kill-callee-after-reply', for = '1ms'",
    ];
    script(&lab, "3s", &faults);
    let counts = [
        ("requests starts", 3),
        ("gateway starts", 3),
        ("first sent", 0),
        ("delivered /sent", 2),
        ("first replied", 0),
        ("first read 200", 0),
        ("first answered 200", 1),
        ("200 soon", 5),
    ];
    assert_counts(&run_printing(&lab), &counts);
}

#[test]
fn a_fault_that_can_never_match_is_refused() {
    let lab = new_lab("files");
    for (keys, error) in [
        ("to = 'gateway', path = 'log'", "`fault.0.path` and `to` are both given"),
        ("to = 'gateway', do = 'EIO'", "is for files, but `to` selects requests"),
        ("path = 'log', do = 503", "is for requests, but `path` selects files"),
        ("from = 'apy'", "did you mean `api`"),
        ("to = 'gatway'", "did you mean `gateway`"),
        ("from = 'client'", "`fault.0.from` cannot be \"client\""),
        ("from = 'wait', do = 'kill'", "struck only on its way to a server"),
        (
            "from = 'wait', path = 'log'",
            "the files of tests and clients have no faults",
        ),
        ("to = 'wait', do = 'kill-callee'", "a test or a client is never killed"),
        ("match = ' '", "`fault.0.match` is empty"),
        ("do = 502", "`fault.0.do` cannot be \"502\""),
        ("wen = 'full'", "did you mean `when`?"),
        ("rate = 1", "do, for, fires, every, when"),
        ("until = 'node:restarted'", "cannot end a fault of kind \"call\""),
        ("when = 'sent:POST /sms'", "kind = \"call\" with match = \"POST /sms\""),
    ] {
        script(&lab, "1s", &[keys]);
        lab.squall("run script.toml --seed 0")
            .assert_ends(3, &["script.toml:4:", error]);
    }
}

#[test]
fn a_pattern_that_matches_nothing_is_named_with_the_nearest_calls() {
    let lab = new_lab("requests orders charges");
    script(
        &lab,
        "1s",
        &["match = '/orders', do = 503", "match = 'POST /chrages', do = 503"],
    );
    let parts = [
        "match = \"POST /chrages\"",
        "The nearest calls: `api → gateway: POST /charges`",
    ];
    let run = lab.squall("run script.toml --seed 0");
    assert_counts(
        &run,
        &[
            ("`fault.1` (call) never struck", 1),
            ("`fault.0`", 0),
            (parts[0], 1),
            (parts[1], 1),
        ],
    );
    let sweep = lab.squall_unsaved("sweep script.toml --seeds 0..1 -j1 --verify-determinism off");
    assert_ne!(sweep.code, Some(0), "{sweep:?}");
    let words = sweep.words();
    assert!(
        parts.iter().all(|part| words.contains(part)) && !words.contains("fault-0-call"),
        "{sweep:?}"
    );
}

#[test]
fn a_fault_that_never_strikes_is_reported_with_its_reason_whatever_its_rate() {
    let lab = new_lab("requests orders charges");
    let faults = [
        "match = 'POST /chrages', do = 503, fires = '1/100'",
        "match = 'POST /ordres', do = 503, fires = 'off'",
        "match = '/orders', do = 503, when = 'full'",
        "match = 'POST /charges', do = 'EIO', fires = '1/100'",
    ];
    script(&lab, "1s", &faults);
    let reasons = [
        ("The nearest calls: `api → gateway: POST /charges`", 1),
        ("The nearest calls: `api → gateway: POST /orders`", 1),
        ("when = \"full\" never fired during the faults", 1),
        (
            "POST /charges` was made, but not while it waited, or `EIO` does not suit",
            1,
        ),
    ];
    assert_counts(&lab.squall("run script.toml --seed 0"), &reasons);
    let sweep = lab.squall_unsaved("sweep script.toml --seeds 0..1 -j1 --verify-determinism off");
    assert_counts(&sweep, &reasons);
}

#[test]
fn twenty_strikes_shrink_to_one_that_outlives_a_change_of_timing() {
    let lab = new_lab("rewrite 0.1 in-place");
    let noise = "path = 'journal', do = 'hold', for = '20ms', every = '300ms'";
    script(
        &lab,
        "20s",
        &[noise, "match = 'truncate state', do = 'kill', at = '7s'"],
    );
    let found = lab.squall("run script.toml --seed 0 --capsule found.json");
    found.assert_ends(101, &["the state is empty"]);
    assert!(lab.read("found.json").matches("\"do\"").count() > 20);

    lab.squall("shrink found.json -j1 --attempts 4 -o small.json")
        .assert_ends(0, &[]);
    assert_eq!(lab.read("small.json").matches("\"do\"").count(), 1);
    // It now hits the first truncation, half a second into the run.
    let replayed = lab.squall("replay small.json --trace small.jsonl");
    replayed.assert_ends(0, &["every event is the same"]);
    let story = lab.squall("explain small.jsonl").words();
    let lead = "api (n0): its process api is killed after it has truncated state, and before it writes to it";
    assert!(story.contains(lead) && !story.contains("signal 9"), "{story}");
    assert!(story.split(' ').all(|word| !word.starts_with("7.")), "{story}");

    describe(&lab, "rewrite 0.31 in-place");
    assert!(lab.squall("replay small.json").words().contains("the state is empty"));
    describe(&lab, "rewrite 0.1 safely");
    assert!(lab.squall("replay small.json").words().contains("PASS"));
}

#[test]
fn a_power_cut_is_told_once_and_a_kill_at_a_disk_operation_names_it() {
    let lab = new_lab("rewrite 0.1 in-place");
    script(&lab, "2s", &["match = 'truncate state', do = 'power-cut'"]);
    // A scripted power cut is one even where other crashes only kill.
    lab.squall("run script.toml --seed 0 --set disk.kill=100% --trace cut.jsonl");
    let story = lab.squall("explain cut.jsonl");
    let cut = "(n0) loses its power after its process api has truncated state, and before it writes to it";
    assert_counts(&story, &[(cut, 1), ("crashes", 0), ("is killed", 0)]);

    let kills = "schema = 'squall-scenario/1'\nname = 'kills'\ntime.chaos = '5s'\ndisk.kill = '100%'\n\
                 fault = [{ kind = 'crash-at-disk', target = 'n0', every = '50ms', for = '1ms' }]\n";
    lab.write("kills.toml", kills);
    describe(&lab, "rewrite 0 in-place");
    let found = lab.squall("run kills.toml --seed 0 --trace kill.jsonl");
    found.assert_ends(101, &["the state is empty"]);
    let story = lab.squall("explain kill.jsonl").words();
    assert!(
        story.contains("is killed after it has truncated state") && !story.contains("keeps its power"),
        "{story}"
    );
    assert!(
        story.contains("faults may be harmless, since this run is not shrunk"),
        "{story}"
    );
}

#[test]
fn a_key_for_requests_beside_a_call_on_a_file_is_named_with_its_remedy() {
    let lab = new_lab("files io");
    let faults = [
        "to = 'api', match = 'write io', do = 'kill'",
        "match = 'write io', do = 503",
        "from = 'api', match = 'write io', do = 'hold'",
    ];
    script(&lab, "2s", &faults);
    let warnings = [
        ("`to` selects requests, but `api: write io", 1),
        ("Write from = \"api\" instead", 1),
        ("`do` is 503, which is for requests", 1),
        ("Write one of kill, ", 1),
        ("does not suit that call", 0),
        ("The nearest calls", 0),
    ];
    assert_counts(&lab.squall("run script.toml --seed 0"), &warnings);
    let sweep = lab.squall_unsaved("sweep script.toml --seeds 0..1 -j1 --verify-determinism off");
    assert_counts(&sweep, &warnings);
}
