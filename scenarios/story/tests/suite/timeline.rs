use crate::fixtures::{REMARKED, traced, written};
use serde_json::Value;
use squall_story::chronicle::Chronicle;
use squall_story::timeline::operations::{self, OperationStatus, RefusalRole};
use squall_story::timeline::*;

/// Two clients; the second reads a value that the first has already overwritten.
pub(crate) const STALE: [&str; 8] = [
    r#"{"seq":1,"t":10,"client":0,"kind":"invoke","process":0,"operation":{"op":"write","key":1,"value":"a"}}"#,
    r#"{"seq":2,"t":20,"client":0,"kind":"return","process":0,"reply":"done"}"#,
    r#"{"seq":3,"t":30,"client":0,"kind":"invoke","process":0,"operation":{"op":"write","key":1,"value":"b"}}"#,
    r#"{"seq":4,"t":40,"client":0,"kind":"return","process":0,"reply":"done"}"#,
    r#"{"seq":5,"t":50,"client":1,"kind":"invoke","process":1,"operation":{"op":"read","key":1}}"#,
    r#"{"seq":6,"t":60,"client":1,"kind":"return","process":1,"reply":{"value":{"value":"a"}}}"#,
    r#"{"seq":7,"t":60,"kind":"history","model":"kv","verdict":"not-linearizable","operations":3,"objects":1,"orders":[[1,3]],"stuck":5,"core":[3,5],"context":[1],"sentence":"It read what was overwritten.","details":"The read cannot be placed."}"#,
    r#"{"seq":8,"t":60,"kind":"violation","cause":6,"property":"linearizable","rule":"kv","message":"what the clients saw has no linearization","event":6,"at":60,"nodes":[],"entries":[],"operations":[5,3]}"#,
];

#[test]
fn the_schema_of_traces_describes_all_that_runs_tell() {
    let schema = simulator::internal::trace::json_schema();
    let kinds = schema["$defs"]["event"]["allOf"].as_array().unwrap();
    let said = |kind: &str| {
        kinds
            .iter()
            .find(|one| one["if"]["properties"]["kind"]["const"] == kind)
            .map(|one| &one["then"])
    };
    // Fault events carry their action in its own format.
    let of_faults = [
        "crash",
        "pause",
        "clock",
        "cut",
        "hold-links",
        "impair-links",
        "network",
        "disk",
        "settings",
        "skip",
    ];
    // Only raft-kv emits these, and no tool reads them.
    let own = ["rewrite"];
    let mut seen = std::collections::BTreeSet::new();
    let gusts = (0..30).map(|seed| ("gusts", seed));
    for (scenario, seed) in [("storm", 3), ("failing-disks", 3)].into_iter().chain(gusts) {
        let (trace, _) = traced(scenario, seed, None);
        for event in &trace.events {
            let Some(said) = said(&event.kind) else {
                assert!(own.contains(&&*event.kind), "{event:?}");
                continue;
            };
            seen.insert(event.kind.to_string());
            let fields = event.fields.to_map();
            let required = said["required"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str);
            assert!(required.into_iter().all(|name| fields.contains_key(name)), "{event:?}");
            let is_said = |name: &String| said["properties"].get(name).is_some() || of_faults.contains(&&*event.kind);
            assert!(fields.keys().all(is_said), "{event:?}\n{said:#}");
        }
    }
    assert!(seen.len() > 25, "{seen:?}");
}

#[test]
fn linearization_points_lie_within_their_operations_and_ascend_within_a_key() {
    let (trace, _) = traced("storm", 5, None);
    let timeline = Chronicle::new(&trace);
    let found = operations::list_operations(&timeline);
    assert!(
        found.verdict.ends_with("linearizable") && found.refusal.is_none(),
        "{found:?}"
    );
    let time = |row: Row| trace.events[row].t;
    for operation in &found.list {
        let answered = operation.outcome == OperationStatus::Answered && trace.events[operation.call].kind == "invoke";
        assert!(operation.point.is_some() || !answered, "{operation:?}");
        if let Some((_, point)) = operation.point {
            let until = operation.returned.filter(|_| answered).map_or(u64::MAX, time);
            assert!((time(operation.call)..=until).contains(&point), "{operation:?}");
        }
    }
}

#[test]
fn the_first_operation_that_cannot_be_placed_is_marked() {
    let trace = written(&STALE, "linearizable/kv");
    let found = operations::list_operations(&Chronicle::new(&trace));
    let parts: Vec<RefusalRole> = found.list.iter().map(|operation| operation.part).collect();
    assert_eq!(
        parts,
        [RefusalRole::Context, RefusalRole::Core, RefusalRole::Stuck],
        "as the run said"
    );
    assert!(
        found.verdict.ends_with("not linearizable") && found.refusal.is_some(),
        "{found:?}"
    );
}

#[test]
fn every_copy_of_a_message_has_one_end() {
    let (trace, _) = traced("storm", 1, None);
    let timeline = Chronicle::new(&trace);
    let passages = timeline.passages();
    let ends = trace
        .events
        .iter()
        .filter(|event| matches!(&*event.kind, "deliver" | "request" | "response" | "drop"));
    assert_eq!(
        passages.iter().filter(|passage| passage.ended.is_some()).count(),
        ends.count()
    );
    let lost = trace.events.iter().filter(|event| event.kind == "drop").count();
    assert!(lost > 0);
    assert_eq!(passages.iter().filter(|passage| passage.lost).count(), lost);
    for passage in &passages {
        let end = passage.ended.map(|row| &trace.events[row]);
        assert!(end.is_none_or(|end| end.t >= trace.events[passage.sent].t));
    }
}

#[test]
fn a_fault_lasts_from_its_event_to_the_one_that_ends_it() {
    let trace = written(
        &[
            r#"{"seq":1,"t":10,"node":0,"kind":"crash","action":"crash"}"#,
            r#"{"seq":2,"t":12,"kind":"cut","id":7,"from":["n0"],"to":["n1","c0"],"one_way":true}"#,
            r#"{"seq":3,"t":15,"node":1,"kind":"pause"}"#,
            r#"{"seq":4,"t":20,"node":0,"kind":"restart","cause":1}"#,
            r#"{"seq":5,"t":30,"kind":"heal"}"#,
        ],
        "pass",
    );
    let timeline = Chronicle::new(&trace);
    let bands: Vec<_> = faults::list_bands(&timeline)
        .into_iter()
        .map(|band| (band.label, band.from, band.to, band.lanes))
        .collect();
    assert_eq!(
        bands,
        [
            ("n0 crash".to_owned(), 10, 20, vec![0]),
            ("n0 ⇥ n1 +1 client".to_owned(), 12, 30, vec![0]),
            ("n1 pause".to_owned(), 15, 100, vec![1]),
        ]
    );
}

#[test]
fn a_trace_that_makes_no_sense_is_read_all_the_same() {
    let trace = written(
        &[
            r#"{"seq":9,"t":18446744073709551615,"node":65535,"kind":"role","role":7,"term":"x","cause":9}"#,
            r#"{"seq":9,"t":3,"client":9,"kind":"return","reply":{"value":5}}"#,
            r#"{"seq":2,"t":3,"node":0,"kind":"append","last":18446744073709551615,"term":18446744073709551615,"was":0}"#,
            r#"{"seq":3,"t":3,"node":0,"kind":"truncate","last":0}"#,
            r#"{"seq":4,"t":3,"node":0,"kind":"deliver","cause":2,"from":5,"to":[],"message":{"body":{"entries":[{"index":0,"term":0},{}],"prev":{"term":1,"index":0}}}}"#,
            r#"{"seq":5,"t":4,"kind":"cut","id":-1,"from":"n0","to":[1,"x"]}"#,
            r#"{"seq":6,"t":5,"client":0,"kind":"invoke","operation":[[]]}"#,
            r#"{"seq":7,"t":6,"client":0,"kind":"invoke","process":0,"operation":{"op":"read","key":0}}"#,
            r#"{"seq":8,"t":7,"client":0,"kind":"return","reply":"done"}"#,
            r#"{"seq":10,"t":8,"kind":"violation"}"#,
        ],
        "x",
    );
    let timeline = Chronicle::new(&trace);
    assert_eq!(
        timeline.between(8, u64::MAX).last().map(|last| last.t),
        Some(u64::MAX),
        "in the order of time"
    );
    state::list_lives(&timeline);
    faults::list_bands(&timeline);
    assert!(operations::list_operations(&timeline).refusal.is_none());
    timeline.passages();
    squall_story::view::page(&trace, squall_story::view::SIZE_MAX);
}

#[test]
fn a_shown_state_is_followed_until_a_crash_and_afresh_after_it() {
    let trace = written(&REMARKED, "pass");
    let timeline = Chronicle::new(&trace);
    let states = [0, 2, 3, 4, 5].map(|row| timeline.state_at(0, row));
    let expected = r#"[{"log":[],"view":0},{"log":[],"view":1},{"log":[4],"view":1},null,{"view":1}]"#;
    assert_eq!(serde_json::to_string(&states).unwrap(), expected);
    assert_eq!(timeline.state_at(1, 3), None);
}

#[test]
fn a_users_own_command_and_reply_keep_their_words() {
    let lines = [
        r#"{"seq":1,"t":10,"client":0,"kind":"invoke","process":0,"operation":{"op":"Find","value":{"order":7}}}"#,
        r#"{"seq":2,"t":20,"client":0,"kind":"return","process":0,"reply":{"own-reply":"unknown"}}"#,
    ];
    let found = operations::list_operations(&Chronicle::new(&written(&lines, "linearizable/commands")));
    let operation = &found.list[0];
    assert_eq!((&*operation.asked, &*operation.answer), ("Find (order 7)", "unknown"));
    assert_eq!(operation.outcome, OperationStatus::Answered);
}
