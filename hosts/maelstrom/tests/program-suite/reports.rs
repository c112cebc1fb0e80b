//! What a node tells `squall` reaches the trace and the story, and its log is held to the properties of a log.

use crate::guest::Guest;
use crate::lab::{Lab, exit, run};
use serde_json::{Value, json};

const POWER_LOSS: &str = r#"kind = "power-loss", at = "100ms", for = "10ms""#;

fn report(bodies: &[Value]) -> Guest {
    bodies
        .iter()
        .fold(Guest::new(), |guest, body| guest.send("squall", body))
}

/// Returns the reports of a lone node that wins term 1 and appends an entry, and then `more`.
fn lead(more: &[Value]) -> Guest {
    let start = [
        json!({ "type": "role", "role": "candidate", "term": 1, "vote": "n0" }),
        json!({ "type": "role", "role": "leader", "term": 1, "vote": "n0" }),
        json!({ "type": "append", "entries": [{ "index": 1, "term": 1, "data": "x" }], "sync": 1 }),
    ];
    report(&[&start, more].concat()).echo()
}

fn commit_and_apply(data: &str) -> [Value; 3] {
    [
        json!({ "type": "synced", "sync": 1 }),
        json!({ "type": "commit", "index": 1 }),
        json!({ "type": "apply", "index": 1, "term": 1, "data": data }),
    ]
}

#[test]
fn the_story_shows_roles_events_and_changes_of_state() {
    let guest = report(&[json!({ "type": "state", "state": { "ballot": 1 } })])
        .serve()
        .serve()
        .send("squall", &json!({ "type": "role", "role": "proposer" }))
        .send("squall", &json!({ "type": "event", "name": "promised", "ballot": 41 }))
        .send("squall", &json!({ "type": "state", "state": { "ballot": 42 } }))
        .serve();
    let lab = Lab::with_guest(&guest.trap());
    lab.run("").exits(exit::PANIC);
    lab.squall("explain trace.jsonl")
        .exits(0)
        .says("proposer")
        .says("promised (ballot 41)")
        .says("ballot 1 → 42");
}

#[test]
fn a_true_log_passes() {
    assert_eq!(run(&lead(&commit_and_apply("x")), "").passes().json()["committed"], 1);
}

#[test]
fn committing_an_entry_that_is_not_durable_is_found() {
    run(&lead(&commit_and_apply("x")[1..]), "").fails(exit::SAFETY, "committed-durable/too-few-copies");
}

#[test]
fn applying_another_entry_than_the_committed_one_is_found() {
    run(&lead(&commit_and_apply("y")), "").fails(exit::SAFETY, "state-machine-safety/applied-another-entry");
}

#[test]
fn two_leaders_of_one_term_are_found() {
    let guest = report(&[json!({ "type": "role", "role": "leader", "term": 1 })]);
    run(&guest.echo(), "--set cluster.nodes=3").fails(exit::SAFETY, "election-safety/second-leader");
}

#[test]
fn a_log_that_is_lost_in_a_restart_is_found() {
    let guest = report(&[
        json!({ "type": "recovered" }),
        json!({ "type": "role", "role": "follower", "term": 3 }),
    ]);
    Lab::with_guest(&guest.echo())
        .with_fault(POWER_LOSS)
        .run("")
        .fails(exit::SAFETY, "monotonic-term/term-lost-at-restart");
}

#[test]
fn after_a_restart_a_node_must_say_what_it_has_recovered() {
    let ran = Lab::with_guest(&lead(&[])).with_fault(POWER_LOSS).run("");
    ran.fails(exit::SAFETY, "line-protocol/unfit-report")
        .says("must be `recovered`");
}

#[test]
fn a_report_that_no_log_can_have_is_unfit() {
    let cases = [
        (
            json!({ "type": "append", "entries": [{ "index": 3, "term": 1 }] }),
            "from 1 to 2",
        ),
        (
            json!({ "type": "apply", "index": 0, "term": 1 }),
            "an index lies between 1 and",
        ),
        (json!({ "type": "commit", "index": u64::MAX }), "an index is at most"),
        (
            json!({ "type": "members", "index": 1, "voters": ["n7"] }),
            "a node that does not exist",
        ),
        (json!({ "type": "recovered" }), "must be the first report"),
    ];
    for (body, why) in cases {
        run(&lead(&[body]), "")
            .fails(exit::SAFETY, "line-protocol/unfit-report")
            .says(why);
    }
}
