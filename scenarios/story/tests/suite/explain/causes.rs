//! Tests that a story has the step at which a node went wrong, also where that step is not on the causal chain.

use super::*;

#[test]
fn the_story_leads_to_what_the_node_did_wrong() {
    for (scenario, bug, property, facts) in [
        ("calm", "F3", "contract", &["sends a heartbeat of term"][..]),
        (
            "clogged-links",
            "E10",
            "contract",
            &["receives a granted pre-vote-reply"],
        ),
        (
            "tight-limits",
            "M3",
            "contract",
            &["has committed nothing in its own term"],
        ),
        (
            "leader-isolation",
            "R15",
            "bounded-catch-up",
            &["receives append-rejected"],
        ),
        (
            "stale-node",
            "S10",
            "committed-immutable",
            &[" and discards its entries up to "],
        ),
        (
            "stale-node",
            "X2",
            "state-determinism",
            &[
                "'s state rests on a snapshot",
                " took it in #",
                "differs from the one at the snapshot in #",
            ],
        ),
        ("calm", "L1", "contract", &["becomes leader of term"]),
    ] {
        let told = first_failure(scenario, bug, property);
        let text = told.remarks.join("\n") + &story(&told);
        for fact in facts {
            assert!(text.contains(fact), "{bug}: {fact}\n{text}");
        }
    }
}

#[test]
fn the_other_replies_of_a_quorum_and_a_write_that_a_crash_undid_are_told() {
    let lines = [
        r#"{"seq":1,"t":1,"node":1,"kind":"timer"}"#,
        r#"{"seq":2,"t":1,"node":1,"kind":"write","cause":1,"len":9}"#,
        r#"{"seq":3,"t":2,"node":1,"kind":"crash"}"#,
        r#"{"seq":4,"t":2,"node":1,"kind":"lost","cause":3,"write":2,"len":9}"#,
        r#"{"seq":5,"t":3,"node":1,"kind":"restart","cause":3,"bytes":0}"#,
        r#"{"seq":6,"t":4,"node":0,"kind":"timer"}"#,
        r#"{"seq":7,"t":4,"node":0,"kind":"send","cause":6,"from":"n0","to":"n1","type":"ask"}"#,
        r#"{"seq":8,"t":4,"node":0,"kind":"send","cause":6,"from":"n0","to":"n2","type":"ask"}"#,
        r#"{"seq":9,"t":5,"node":2,"kind":"deliver","cause":8,"from":"n0","to":"n2","type":"ask"}"#,
        r#"{"seq":10,"t":5,"node":2,"kind":"send","cause":9,"from":"n2","to":"n0","type":"have","message":{"have":7}}"#,
        r#"{"seq":11,"t":6,"node":0,"kind":"deliver","cause":10,"from":"n2","to":"n0","type":"have","message":{"have":7}}"#,
        r#"{"seq":12,"t":7,"node":0,"kind":"deliver","from":"n2","to":"n0","type":"ping"}"#,
        r#"{"seq":13,"t":8,"node":1,"kind":"deliver","cause":7,"from":"n0","to":"n1","type":"ask"}"#,
        r#"{"seq":14,"t":8,"node":1,"kind":"send","cause":13,"from":"n1","to":"n0","type":"have","message":{"have":0}}"#,
        r#"{"seq":15,"t":9,"node":0,"kind":"request","from":"c0","to":"n0","type":"request"}"#,
        r#"{"seq":16,"t":9,"node":0,"kind":"deliver","cause":14,"from":"n1","to":"n0","type":"have","message":{"have":0}}"#,
    ];
    let story = story(&explained(&written(&lines, "pass")));
    assert!(story.contains("n0 receives have (7) from n2"), "{story}");
    assert!(
        story.contains("n1 its timer expires; the crash #3 loses what it wrote here"),
        "{story}"
    );
}
