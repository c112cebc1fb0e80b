//! Tests that a system's own events, state and log records are in the story, and lead it to the cause.

use super::*;

/// A replica takes over a shorter log in a view change, which loses a write. Long afterwards it is asked for the value.
fn lost_in_a_view_change() -> Vec<String> {
    let mut lines = [
        r#"{"seq":1,"t":0,"node":0,"kind":"boot","squall:state":{"fresh":true,"whole":{"op":1,"ticks":0,"values":{},"view":0}}}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"timer","squall:state":{"changes":[{"path":["op"],"before":1,"after":2}]}}"#,
        r#"{"seq":3,"t":2,"node":0,"kind":"timer","squall:state":{"changes":[{"path":["op"],"before":2,"after":3},{"path":["values","4"],"after":"c1.1----"}]}}"#,
        r#"{"seq":4,"t":3,"node":0,"kind":"timer","squall:log":[{"level":"warn","target":"vr","text":"no primary"},{"level":"warn","target":"vr","text":"no primary"}]}"#,
        r#"{"seq":5,"t":4,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"start-view","squall:state":{"changes":[{"path":["op"],"before":3,"after":2},{"path":["values","4"],"before":"c1.1----"},{"path":["view"],"before":0,"after":1}]}}"#,
        r#"{"seq":6,"t":4,"node":0,"kind":"own:install","cause":5,"view":1}"#,
    ]
    .map(String::from)
    .to_vec();
    for tick in 0..100 {
        let (seq, after) = (10 + 2 * tick, tick + 1);
        let changes = format!(r#"{{"changes":[{{"path":["ticks"],"before":{tick},"after":{after}}}]}}"#);
        lines.push(format!(
            r#"{{"seq":{seq},"t":{seq},"node":0,"kind":"timer","squall:state":{changes}}}"#
        ));
        lines.push(format!(
            r#"{{"seq":{},"t":{seq},"node":0,"kind":"tick","cause":{seq}}}"#,
            seq + 1
        ));
    }
    lines.push(r#"{"seq":300,"t":300,"node":0,"kind":"timer"}"#.to_owned());
    lines.push(
        r#"{"seq":301,"t":300,"node":0,"kind":"violation","cause":300,"property":"kept","rule":"lost","message":"n0 lacks \"c1.1----\"","event":300,"at":300,"nodes":[0],"entries":[],"operations":[]}"#.to_owned(),
    );
    lines
}

fn trace_of(lines: &[impl AsRef<str>]) -> Trace {
    written(lines, "kept/lost")
}

#[test]
fn the_step_that_lost_the_value_is_told_with_its_event_and_its_changes() {
    let told = explained(&trace_of(&lost_in_a_view_change()));
    let story = story(&told);
    for step in [
        "n0 its timer expires; state: op 2 → 3, values[4] = \"c1.1----\"\n",
        "n0 its timer expires; log: WARN vr: no primary (2 times)\n",
        "n0 receives start-view from n1: reports install (view 1); state: op 3 → 2, values[4] removed (was \"c1.1----\"), \
         view 0 → 1\n",
        "reports tick; state: ticks 99 → 100\n",
    ] {
        assert!(story.contains(step), "{step}{story}");
    }
    assert!(told.story.len() < 10 && !story.contains("snapshot"), "{story}");
}

#[test]
fn another_moment_has_its_own_state_and_the_reports_as_data() {
    let trace = trace_of(&lost_in_a_view_change());
    let timeline = Chronicle::new(&trace);
    let report = |question| serde_json::to_value(timeline.explain_within(question, LINES).unwrap().1).unwrap();
    let reported = report(Question { at: Some(3), last: 1 });
    let values = serde_json::json!({ "name": "values", "cells": ["(4 = \"c1.1----\")", null] });
    assert_eq!(reported["state"][2], values, "{reported}");
    let reported = report(QUESTION);
    let step = |seq: u64| {
        reported["reported"]
            .as_array()
            .unwrap()
            .iter()
            .find(|step| step["seq"] == seq)
            .unwrap()
    };
    assert_eq!(
        step(5)["events"],
        serde_json::json!([{ "name": "install", "fields": { "view": 1 } }])
    );
    assert_eq!(
        step(5)["changes"][0],
        serde_json::json!({ "path": "op", "before": 3, "after": 2 })
    );
    assert_eq!(step(4)["log"][0]["text"], "no primary");
}

#[test]
fn a_restart_is_told_with_what_the_node_forgot() {
    let lines = [
        r#"{"seq":1,"t":0,"node":0,"kind":"boot","squall:state":{"fresh":true,"whole":{"log":[1],"promised":7}}}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"crash"}"#,
        r#"{"seq":3,"t":2,"node":0,"kind":"restart","cause":2,"bytes":9,"squall:state":{"fresh":true,"whole":{"log":[1],"promised":0}}}"#,
    ];
    let moment = explained(&written(&lines, "pass")).moment.unwrap();
    assert_eq!(moment.parts()[1..], ["state: since before it stopped, promised 7 → 0"]);
}

#[test]
fn a_large_and_hostile_state_is_bounded_and_stays_text() {
    let evil = "\\u001b[2J".repeat(500);
    let fields: Vec<String> = (0..30).map(|field| format!(r#""f{field}{evil}":"{evil}""#)).collect();
    let boot = format!(
        r#"{{"seq":1,"t":0,"node":0,"kind":"boot","squall:state":{{"fresh":true,"whole":{{{}}}}}}}"#,
        fields.join(",")
    );
    let trace = trace_of(&[boot]);
    let state = tell_within(&trace, LINES).1.state;
    let text = serde_json::to_string(&state).unwrap();
    assert!(
        state.len() == 12 && text.len() < 2_000 && !text.contains("\\u001b"),
        "{text}"
    );
}

#[test]
fn a_restart_that_loses_the_value_is_told_with_its_crash() {
    let lines = [
        r#"{"seq":1,"t":0,"node":0,"kind":"boot","squall:state":{"fresh":true,"whole":{"log":[]}}}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"timer","squall:state":{"changes":[{"path":["log","0"],"after":"c1.1----"}]}}"#,
        r#"{"seq":3,"t":1,"node":0,"kind":"crash","action":"crash-at-disk"}"#,
        r#"{"seq":4,"t":2,"node":0,"kind":"restart","cause":3,"bytes":0,"squall:state":{"fresh":true,"whole":{"log":[]}}}"#,
        r#"{"seq":5,"t":3,"node":0,"kind":"timer"}"#,
        r#"{"seq":6,"t":3,"node":0,"kind":"violation","cause":5,"property":"kept","rule":"lost","message":"n0 lacks \"c1.1----\"","event":5,"at":3,"nodes":[0],"entries":[],"operations":[]}"#,
    ];
    let story = story(&explained(&trace_of(&lines)));
    assert!(
        story.contains("n0 crashes at a disk operation of its last step"),
        "{story}"
    );
}
