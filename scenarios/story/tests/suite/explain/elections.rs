//! Tests that a story about two leaders shows the election of each.

use super::*;

#[test]
fn a_short_story_has_the_election_of_each_node_that_leads() {
    for trace in list_failures("leader-isolation", "L2", "read-freshness", 2) {
        let (told, _) = tell_within(&trace, 14);
        let leaders: Vec<_> = told.nodes.iter().filter(|node| node.stand == "leader").collect();
        assert!(leaders.len() >= 2, "{:?}", told.remarks);
        for leader in leaders {
            let election = format!("becomes leader of term {} ", leader.elected.as_ref().unwrap().term);
            let is_election = |one: &Sentence| one.place == leader.node && one.text.contains(&election);
            assert!(told.story.iter().any(is_election), "{}", story(&told));
        }
        assert!(story(&told).contains("the network is cut"), "{}", story(&told));
    }
}

/// Writes a run in which n0 wins and commits, and then n1 wins and fails. By then n0 has stepped down.
fn write_succession() -> Trace {
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"yes"}"#,
        r#"{"seq":2,"t":1,"node":0,"kind":"role","cause":1,"role":"leader","term":1}"#,
        r#"{"seq":3,"t":2,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"first"}"#,
        r#"{"seq":4,"t":3,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"second"}"#,
        r#"{"seq":5,"t":4,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"no"}"#,
        r#"{"seq":6,"t":4,"node":0,"kind":"role","cause":5,"role":"follower","term":2}"#,
        r#"{"seq":7,"t":5,"node":1,"kind":"deliver","from":"n0","to":"n1","type":"yes"}"#,
        r#"{"seq":8,"t":5,"node":1,"kind":"role","cause":7,"role":"leader","term":2}"#,
        r#"{"seq":9,"t":6,"node":1,"kind":"deliver","from":"n0","to":"n1","type":"last"}"#,
        r#"{"seq":10,"t":6,"node":1,"kind":"violation","cause":9,"property":"p","rule":"r","message":"m","event":9,"nodes":[],"entries":[],"operations":[],"witnesses":[{"seq":3,"about":"a"},{"seq":4,"about":"b"}]}"#,
    ];
    written(&lines, "p/r")
}

#[test]
fn the_election_of_a_witness_that_no_longer_leads_is_told_if_both_fit() {
    let trace = write_succession();
    let list_steps = |lines| -> Vec<u64> { tell_within(&trace, lines).0.story.iter().map(|one| one.seq).collect() };
    assert_eq!(list_steps(3), [1, 7, 9]);
    assert_eq!(list_steps(4), [1, 4, 7, 9]);
    // With room for only one, the witnesses come first.
    assert_eq!(list_steps(2), [4, 9]);
}
