mod causes;
mod elections;
mod files;
mod length;
mod own;
mod servers;
mod witnesses;
mod wording;

use crate::fixtures::{run_of, traced, written};
use crate::timeline::STALE;
use serde_json::Value;
use simulator::internal::trace::format::Trace;
use squall_engine::system::PlantedBug;
use squall_story::chronicle::Chronicle;
use squall_story::explain::*;

const QUESTION: Question = Question { at: None, last: 6 };

fn explained(trace: &Trace) -> Explanation {
    Chronicle::new(trace).explain(QUESTION).unwrap()
}

/// Explains a trace with a story of about `lines` lines.
fn tell_within(trace: &Trace, lines: usize) -> (Explanation, Reported) {
    Chronicle::new(trace).explain_within(QUESTION, lines).unwrap()
}

fn bug(name: &str) -> Option<&'static PlantedBug> {
    Some(raft_kv::bug(name).expect("a planted bug"))
}

/// Returns the traces of the first `most` seeds of a scenario in which a planted bug breaks `property`.
fn list_failures(scenario: &str, name: &str, property: &str, most: usize) -> Vec<Trace> {
    let breaks = |seed: &u64| {
        let failure = run_of(scenario, *seed, bug(name), false).failure;
        failure.is_some_and(|failure| failure.property == property)
    };
    let seeds = (0..60).filter(breaks).take(most);
    let traces: Vec<Trace> = seeds.map(|seed| traced(scenario, seed, bug(name)).0).collect();
    assert!(!traces.is_empty(), "{name} breaks {property} in none of the seeds");
    traces
}

/// Explains the first seed of a scenario that fails with a planted bug.
fn first_failure(scenario: &str, name: &str, property: &str) -> Explanation {
    explained(&list_failures(scenario, name, property, 1)[0])
}

#[test]
fn a_stale_read_is_told_from_both_elections() {
    let told = first_failure("leader-isolation", "L2", "read-freshness");
    let stale = told.moment.as_ref().unwrap().place.clone();
    assert_eq!(told.property.as_ref().unwrap().name, "read-freshness");
    assert!(
        told.remarks.iter().any(|remark| remark.starts_with("2 nodes lead: ")),
        "{:?}",
        told.remarks
    );
    let story = list_story(&told);
    let leaders = story
        .iter()
        .filter(|line| line.contains("becomes leader of term") && line.contains("with votes from"));
    assert!(leaders.count() >= 2, "{story:#?}");
    assert!(
        story.iter().any(|line| line.contains("the network is cut: ")),
        "{story:#?}"
    );
    assert!(
        story
            .iter()
            .any(|line| !line.starts_with(&stale) && line.contains("commits up to entry")),
        "{story:#?}"
    );
    let last = story.last().unwrap();
    assert!(
        last.starts_with(&stale) && last.contains("violates read-freshness"),
        "{last}"
    );
    let first = &told.chain.first().unwrap().text;
    assert!(first.contains("invokes: read k"), "{first}");
    assert!(told.story.is_sorted_by_key(|one| one.t), "in the order of time");
}

/// Returns each step of a story, with its place.
fn list_story(told: &Explanation) -> Vec<String> {
    let steps = told.story.iter();
    steps.map(|one| format!("{} {one}", one.place)).collect()
}

/// Renders a story with one line per step.
fn story(told: &Explanation) -> String {
    list_story(told)
        .into_iter()
        .map(|step| {
            step + "
"
        })
        .collect()
}

#[test]
fn what_decided_a_verdict_is_told_though_it_caused_nothing() {
    let told = first_failure("clogged-links", "L9", "no-disruption");
    let story = story(&told);
    let lines: Vec<&str> = story.lines().collect();
    let last = lines.last().unwrap();
    let voter = last.split(' ').next().unwrap();
    assert!(
        last.contains(": grants n") && last.ends_with(" its pre-vote and violates no-disruption"),
        "{story}"
    );
    let is_from_leader = |line: &&str| {
        let said = ["receives a heartbeat of term ", "receives append-entries of term "];
        line.starts_with(voter) && said.iter().any(|said| line.contains(said))
    };
    assert!(lines[..lines.len() - 1].iter().any(is_from_leader), "{story}");
    assert!(story.contains(" held back") && !story.contains("action="), "{story}");
}

#[test]
fn what_a_node_loses_is_told() {
    let dropped = story(&first_failure("snapshot-catch-up", "S6", "index-order"));
    assert!(dropped.contains(" and drops its entr"), "{dropped}");
    let back = story(&first_failure("snapshot-over-tail", "S2", "monotonic-commit"));
    assert!(back.contains("moves its commit index back from entry "), "{back}");
    let failed = story(&first_failure("failing-disks", "D4", "committed-durable"));
    assert!(failed.contains("; its disk failed to write that"), "{failed}");
}

#[test]
fn the_columns_have_the_last_events_of_every_node_up_to_the_failure() {
    let told = first_failure("leader-isolation", "L2", "read-freshness");
    let columns = &told.columns;
    assert_eq!(columns.nodes, ["n0", "n1", "n2"]);
    for node in 0..3 {
        let lines: Vec<&Line> = columns.lines.iter().filter(|line| line.node == node).collect();
        assert!(lines.len() >= QUESTION.last, "{node} {lines:#?}");
    }
    assert!(
        columns.lines.last().unwrap().cell.ends_with('!'),
        "{:?}",
        columns.lines.last()
    );
    assert!(columns.lines.iter().any(|line| line.cell.starts_with('L')));
}

#[test]
fn an_impossible_answer_is_told_with_the_operations_that_it_contradicts() {
    let told = explained(&written(&STALE, "linearizable/kv"));
    assert_eq!(told.moment.as_ref().map(|one| one.seq), Some(6));
    assert!(
        told.operations.as_ref().unwrap().contains("cannot be placed"),
        "{told:#?}"
    );
    let seqs: Vec<u64> = told.story.iter().map(|one| one.seq).collect();
    assert!(seqs.contains(&3) && seqs.contains(&5) && seqs.contains(&6), "{seqs:?}");
}

#[test]
fn why_goes_back_to_the_first_cause() {
    let (trace, _) = traced("calm", 1, None);
    let timeline = Chronicle::new(&trace);
    let leader = trace.events.iter().find(|event| {
        event.kind == "role" && event.fields.get("role").and_then(|role| role.as_str()) == Some("leader")
    });
    let (chain, more) = timeline.why(leader.expect("somebody led").seq).unwrap();
    assert!(
        !more && chain.last().unwrap().text.contains("becomes leader"),
        "{chain:#?}"
    );
    let first = trace.events.iter().find(|event| event.seq == chain[0].seq).unwrap();
    assert!(first.cause.is_none(), "{chain:#?}");
    let votes = chain.iter().filter(|one| one.text.contains("request-vote")).count();
    assert_eq!(votes, 1, "a message is one hop: {chain:#?}");
    let error = timeline.why(1 << 40).unwrap_err().to_string();
    assert!(
        error.starts_with("the trace has no event 1099511627776: its events are numbered 1 to "),
        "{error}"
    );
}

#[test]
fn a_cluster_that_does_not_recover_is_told_from_the_end_of_the_faults_on() {
    let told = first_failure("leader-isolation", "E19", "recovers");
    assert!(
        told.message.as_ref().unwrap().contains("after the faults ended"),
        "{told:#?}"
    );
    assert!(told.chain.is_empty() && told.story.len() > 2, "{:#?}", told.story);
    assert!(
        told.story.iter().any(|one| one.text == "all faults end"),
        "{:#?}",
        told.story
    );
    assert!(told.remarks.contains(&"no node leads".to_owned()), "{:?}", told.remarks);
}

/// A primary fails and a backup takes over, in a protocol that has no log.
const TAKEN_OVER: [&str; 10] = [
    r#"{"seq":1,"t":0,"node":0,"kind":"boot","bytes":0}"#,
    r#"{"seq":2,"t":0,"node":1,"kind":"boot","bytes":0}"#,
    r#"{"seq":3,"t":0,"node":0,"kind":"stand","cause":1,"word":"primary","epoch":1,"primary":true}"#,
    r#"{"seq":4,"t":0,"node":1,"kind":"stand","cause":2,"word":"backup","epoch":1,"primary":false}"#,
    r#"{"seq":5,"t":10,"node":0,"kind":"send","from":"n0","to":"n1","type":"forward","message":{"forward":{"number":7,"value":"v1","note":null}}}"#,
    r#"{"seq":6,"t":20,"node":1,"kind":"deliver","cause":5,"from":"n0","to":"n1","type":"forward","message":{"forward":{"number":7,"value":"v1","note":null}}}"#,
    r#"{"seq":7,"t":30,"node":0,"kind":"crash","action":"crash"}"#,
    r#"{"seq":8,"t":40,"node":1,"kind":"timer","local":40}"#,
    r#"{"seq":9,"t":40,"node":1,"kind":"stand","cause":8,"word":"primary","epoch":2,"primary":true}"#,
    r#"{"seq":10,"t":40,"node":1,"kind":"violation","cause":8,"property":"one-primary","rule":"two","message":"two at once","event":8,"at":40,"nodes":[1],"entries":[],"operations":[]}"#,
];

#[test]
fn a_word_that_lags_behind_a_leadership_does_not_name_the_leader() {
    let mut lines = TAKEN_OVER.map(str::to_owned);
    lines[2] = lines[2].replace(r#""word":"primary""#, r#""word":"backup""#);
    let told = explained(&written(&lines, "one-primary/two"));
    assert_eq!(told.remarks[0], "primary is n1 (epoch 2)");
}

#[test]
fn a_system_that_is_no_log_is_told_in_its_own_words() {
    let told = explained(&written(&TAKEN_OVER, "one-primary/two"));
    assert_eq!(
        told.remarks,
        ["primary is n1 (epoch 2)", "n0 is down, for the last 10 ns"]
    );
    let nodes = serde_json::to_value(&told.nodes).unwrap();
    assert_eq!(
        nodes,
        serde_json::json!([
            { "node": "n0", "stand": "crashed", "paused": false },
            { "node": "n1", "stand": "primary", "paused": false, "epoch": 2 },
        ])
    );
    let story = list_story(&told);
    assert!(
        story.contains(&"n1 its timer expires: is now primary, epoch 2 and violates one-primary".to_owned()),
        "{story:#?}"
    );
    assert_eq!(
        told.columns.legend,
        [
            "x crashed   b backup   P primary; the number is the epoch",
            "^ state   o start   ! failure   * anything else"
        ]
    );
    let cells: Vec<&str> = told.columns.lines.iter().map(|line| line.cell.as_str()).collect();
    assert_eq!(cells, ["P1^o", "b1^o", "x*", "P2!^"]);
    let (why, _) = Chronicle::new(&written(&TAKEN_OVER, "x")).why(6).unwrap();
    assert_eq!(
        why.last().unwrap().text,
        "receives forward (number 7, value v1) from n0, sent 10 ns earlier"
    );
}

#[test]
fn of_nodes_that_say_nothing_of_themselves_only_that_they_run_is_told() {
    let lines = TAKEN_OVER.into_iter().filter(|line| !line.contains("stand"));
    let told = explained(&written(&lines.collect::<Vec<_>>(), "one-primary/two"));
    assert_eq!(told.remarks, ["n0 is down, for the last 10 ns"]);
    assert_eq!(told.nodes[1].stand, "up");
    assert_eq!(told.columns.legend[0], "u up   x crashed");
    let whole = serde_json::to_string(&(&told.nodes, &told.story, &told.remarks, &told.columns)).unwrap();
    for word in ["term", "follower", "leads", "vote", "commit", "epoch"] {
        assert!(!whole.contains(word), "{word}: {whole}");
    }
}

#[test]
fn words_that_begin_alike_have_cells_that_do_not() {
    let lines = [
        r#"{"seq":1,"t":0,"node":0,"kind":"boot","bytes":0}"#,
        r#"{"seq":2,"t":0,"node":1,"kind":"boot","bytes":0}"#,
        r#"{"seq":3,"t":1,"node":0,"kind":"stand","cause":1,"word":"acceptor","epoch":0,"primary":false}"#,
        r#"{"seq":4,"t":1,"node":1,"kind":"stand","cause":2,"word":"active","epoch":0,"primary":false}"#,
        r#"{"seq":5,"t":2,"node":1,"kind":"stand","cause":2,"word":"xenial","epoch":0,"primary":false}"#,
    ];
    let told = explained(&written(&lines, "pass"));
    assert_eq!(told.columns.legend[0], "u up   acc acceptor   act active   xe xenial");
}

#[test]
fn hostile_and_empty_traces_are_explained_all_the_same() {
    let told = explained(&written::<&str>(&[], "x"));
    assert!(told.moment.is_none() && told.columns.lines.is_empty());
    let evil = "\u{1b}[2J\u{7}\r".repeat(100);
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"role","role":"EVIL","term":"EVIL"}"#,
        r#"{"seq":2,"t":18446744073709551615,"node":65535,"kind":"EVIL","cause":1,"EVIL":"EVIL"}"#,
        r#"{"seq":3,"t":2,"node":0,"kind":"deliver","cause":1,"from":"EVIL","type":"EVIL","message":{"body":{"entries":[{"index":"EVIL"}]}}}"#,
        r#"{"seq":4,"t":3,"client":0,"kind":"invoke","operation":{"op":"EVIL","key":"EVIL"}}"#,
        r#"{"seq":5,"t":4,"client":0,"kind":"return","reply":{"value":{"value":"EVIL"}}}"#,
        r#"{"seq":6,"t":5,"node":1,"kind":"violation","property":"EVIL","message":"EVIL node 99999999999999999999 entry 0"}"#,
    ];
    let escaped = serde_json::to_string(&evil).unwrap();
    let lines: Vec<String> = lines
        .iter()
        .map(|line| line.replace("EVIL", escaped.trim_matches('"')))
        .collect();
    let trace = written(&lines, &evil);
    let told = explained(&trace);
    let whole = format!("{}", serde_json::to_value(&told).unwrap());
    assert!(
        !whole.contains("\\u001b") && !whole.contains("\\u0007") && !whole.contains("\\r"),
        "{whole}"
    );
    for seq in 1..=6 {
        let question = Question { at: Some(seq), last: 3 };
        Chronicle::new(&trace).explain(question).unwrap();
        Chronicle::new(&trace).why(seq).unwrap();
    }
}

#[test]
fn in_what_two_states_differ_is_told() {
    let told = (0..20).filter_map(|seed| run_of("calm", seed, bug("A6"), false).failure);
    let told: Vec<String> = told.map(|failure| failure.message).collect();
    let differs = |message: &&String| message.contains(" They differ: k") && message.contains(" on n");
    assert!(told.iter().any(|message| differs(&message)), "{told:?}");
}

/// Returns the cells of an ingredient's column.
fn column<'e>(told: &'e Explanation, name: &str) -> Vec<&'e str> {
    let found = told.ingredients.iter().find(|column| column.name == name);
    let cells = &found.unwrap_or_else(|| panic!("{name}: {:?}", told.ingredients)).cells;
    cells.iter().map(|cell| cell.as_deref().unwrap_or("")).collect()
}

#[test]
fn the_decisive_fact_is_in_the_remarks_or_the_story() {
    for (scenario, bug, property, fact) in [
        ("gusts", "L2", "read-freshness", "it sent no heartbeat"),
        (
            "lease-wide-drift",
            "L7",
            "lease-disjointness",
            "ends 150.0 ms after the send",
        ),
        ("transfer-cut", "E2", "one-durable-vote", ", its vote for n"),
        ("crash-at-disk", "N3", "log-matching", "has a torn write"),
        ("leader-isolation", "R15", "bounded-catch-up", ", hinting at T"),
        ("snapshot-catch-up", "S13", "recovers", "receives install-snapshot"),
        ("gusts", "E12", "recovers", "receives a granted pre-vote-reply"),
        ("follower-reads", "L13", "recovers", "sends read-index to "),
    ] {
        let told = first_failure(scenario, bug, property);
        let text = told.remarks.join("\n") + &story(&told);
        assert!(text.contains(fact), "{bug}: {fact}\n{text}");
    }
}

#[test]
fn why_nobody_is_elected_shows_in_what_repeats() {
    for (scenario, bug, fact) in [
        ("follower-reads", "E19", ": not the leader"),
        ("tight-limits", "M12", "refuse"),
        ("gusts", "E16", "refuses n"),
    ] {
        let story = story(&first_failure(scenario, bug, "recovers"));
        assert!(
            story
                .lines()
                .any(|line| line.contains(fact) && line.contains(" such steps ")),
            "{bug}: {story}"
        );
    }
}

#[test]
fn a_clock_drifts_until_the_faults_end() {
    let lines = [
        r#"{"seq":1,"t":0,"node":0,"kind":"role","role":"leader","term":1}"#,
        r#"{"seq":2,"t":0,"node":0,"kind":"clock","action":"clock-drift","ppm":100000}"#,
        r#"{"seq":3,"t":0,"node":0,"kind":"timer","local":5000000000}"#,
        r#"{"seq":4,"t":1000000000,"node":0,"kind":"lease","until":7000000000}"#,
        r#"{"seq":5,"t":1000000001,"kind":"heal"}"#,
    ];
    let drifting = explained(&written(&lines[..4], "lease-disjointness/two-leases"));
    assert_eq!(column(&drifting, "lease until"), ["7.000 s", ""]);
    assert_eq!(column(&drifting, "own clock"), ["6.100 s", ""]);
    assert_eq!(column(&drifting, "clock rate"), ["10.00 % fast", "exact"]);
    let healed = explained(&written(&lines, "lease-disjointness/two-leases"));
    assert_eq!(column(&healed, "clock rate"), ["exact", "exact"]);
}

#[test]
fn a_write_awaits_its_own_sync_and_a_lie_does_not_make_it_durable() {
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"timer"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"vote","cause":1,"candidate":0,"term":1}"#,
        r#"{"seq":3,"t":1,"node":0,"kind":"sync-start","cause":1}"#,
        r#"{"seq":4,"t":2,"node":0,"kind":"timer"}"#,
        r#"{"seq":5,"t":2,"node":0,"kind":"append","cause":4,"was":0,"last":2,"terms":[[1,2]]}"#,
        r#"{"seq":6,"t":2,"node":0,"kind":"sync-start","cause":4}"#,
        r#"{"seq":7,"t":3,"node":0,"kind":"sync-lies","cause":3}"#,
        r#"{"seq":8,"t":3,"node":0,"kind":"sync","cause":3}"#,
    ];
    let after = |count: usize| explained(&written(&lines[..count], "committed-durable/too-few-copies"));
    assert_eq!(column(&after(6), "awaiting sync"), ["vote, entries 1–2", ""]);
    assert_eq!(column(&after(8), "awaiting sync"), ["entries 1–2", ""]);
    assert!(story(&after(8)).contains("; its disk falsely reports that as durable"));
}

#[test]
fn equal_members_from_different_entries_are_not_given_one_origin() {
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"role","role":"follower","term":1}"#,
        r#"{"seq":2,"t":1,"node":1,"kind":"role","role":"follower","term":1}"#,
        r#"{"seq":3,"t":2,"node":0,"kind":"configuration","index":3,"voters":[0],"outgoing":[],"learners":[1]}"#,
        r#"{"seq":4,"t":2,"node":1,"kind":"configuration","index":4,"voters":[0],"outgoing":[],"learners":[1]}"#,
    ];
    let told = explained(&written(&lines, "configuration-of-log/snapshot-differs"));
    assert_eq!(
        told.remarks[1],
        "n0 and n1 use the same members: voters n0, learners n1"
    );
    assert_eq!(column(&told, "sees itself as"), ["voter", "learner"]);
}

#[test]
fn a_step_is_not_durable_before_the_last_of_its_syncs() {
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"timer"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"sync-start","cause":1}"#,
        r#"{"seq":3,"t":1,"node":0,"kind":"sync-start","cause":1}"#,
        r#"{"seq":4,"t":5,"node":0,"kind":"sync","cause":2}"#,
        r#"{"seq":5,"t":9,"node":0,"kind":"sync","cause":3}"#,
    ];
    let after = |count: usize| story(&explained(&written(&lines[..count], "pass")));
    assert_eq!(
        after(4),
        "n0 its timer expires; what it wrote here is not durable yet\n"
    );
    assert_eq!(after(5), "n0 its timer expires; durable 8 ns later\n");
}

#[test]
fn the_writes_that_a_crash_loses_are_counted_in_one_clause() {
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"crash"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"lost","cause":1,"len":70}"#,
        r#"{"seq":3,"t":1,"node":0,"kind":"torn","cause":1,"len":9,"survived":4}"#,
        r#"{"seq":4,"t":1,"node":0,"kind":"lost","cause":1,"len":30}"#,
    ];
    let story = story(&explained(&written(&lines, "pass")));
    let told = "crashes: loses 2 unsynced writes (100 bytes) and has a torn write: 4 of 9 bytes survive";
    assert!(story.contains(told), "{story}");
}
