//! Tests that stories are English, whatever the shape of a system's messages.

use super::*;

/// Returns the sentence of a trace's last step.
fn last_step(lines: &[&str]) -> String {
    explained(&written(lines, "pass")).moment.unwrap().to_string()
}

#[test]
fn a_message_of_any_shape_is_readable() {
    for (kind, message, words) in [
        ("message", "null", "a message"),
        (
            "message",
            r#"[1,"c1.1----",null]"#,
            r#"a message (1, "c1.1----", none)"#,
        ),
        ("message", "7", "a message (7)"),
        ("message", r#""Ping""#, "Ping"),
        (
            "start-view",
            r#"{"StartView":{"view":2,"log":[]}}"#,
            "start-view (view 2, log empty)",
        ),
        ("copy", r#"{"copy":[1,2]}"#, "copy (1, 2)"),
        (
            "prepare",
            r#"{"view":2,"operation":{"op":"read","key":4}}"#,
            "prepare (view 2, operation read k4)",
        ),
        ("lease", r#"{"until":18446744073709551615}"#, "lease (until max)"),
    ] {
        let line = format!(
            r#"{{"seq":1,"t":1,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"{kind}","message":{message}}}"#
        );
        assert_eq!(last_step(&[&line]), format!("receives {words} from n1"));
    }
}

#[test]
fn a_request_without_names_is_told_by_its_operation_and_a_response_without_content_by_itself() {
    let lines = [
        r#"{"seq":1,"t":1,"client":1,"kind":"invoke","process":1,"operation":{"op":"read","key":1}}"#,
        r#"{"seq":2,"t":1,"client":1,"kind":"send","cause":1,"from":"c1","to":"n0","type":"request","message":[2,1,null]}"#,
        r#"{"seq":3,"t":2,"node":0,"kind":"request","cause":2,"from":"c1","to":"n0","type":"request","message":[2,1,null]}"#,
        r#"{"seq":4,"t":2,"node":0,"kind":"send","cause":3,"from":"n0","to":"c1","type":"response","message":null}"#,
    ];
    assert_eq!(
        last_step(&lines),
        "receives a request from c1: read k1, as (2, 1, none), sent 1 ns earlier: answers c1"
    );
}

#[test]
fn commands_calls_and_endless_times_are_english() {
    for (fields, words) in [
        (
            r#""kind":"order","operation":{"op":"change","voters":[0,3],"learners":[]}"#,
            "requests: change to the voters n0 n3 and no learners",
        ),
        (
            r#""kind":"order","operation":{"op":"join","node":3,"learner":true}"#,
            "requests: add n3 as a learner",
        ),
        (
            r#""kind":"invoke","operation":{"op":"call","key":1,"call":{"queue":{"enqueue":3}}}"#,
            "invokes: enqueue 3 on queue k1",
        ),
        (
            r#""kind":"return","reply":{"answer":{"answer":{"value":{"list":[{"number":1},{"number":2}]}}}}"#,
            "gets the result: [1, 2]",
        ),
        (
            r#""kind":"lease","until":18446744073709551615"#,
            "has a lease without end",
        ),
        (
            r#""kind":"disk","fault":{"stall":{"lasts":18446744073709551615}}"#,
            "its disk stalls from now on",
        ),
    ] {
        assert_eq!(last_step(&[&format!(r#"{{"seq":1,"t":1,"node":0,{fields}}}"#)]), words);
    }
}

#[test]
fn changes_in_one_item_or_collection_are_one_clause() {
    for (changes, words) in [
        (
            r#"{"path":["records","records"],"before":1,"after":2}"#,
            "records 1 → 2",
        ),
        (
            r#"{"path":["log","4","op"],"before":5,"after":6},{"path":["log","4","view"],"before":1,"after":2}"#,
            "log[4] (op 5 → 6, view 1 → 2)",
        ),
        (
            r#"{"path":["seen","0","0"],"before":5,"after":6},{"path":["seen","0","1"],"before":"done","after":{"swapped":{"swapped":false}}}"#,
            "seen[0] (5 → 6, done → not swapped)",
        ),
        (
            r#"{"path":["acked","0"],"before":5},{"path":["acked","2"],"before":5}"#,
            "acked[0, 2] removed",
        ),
    ] {
        let line = format!(r#"{{"seq":1,"t":1,"node":0,"kind":"timer","squall:state":{{"changes":[{changes}]}}}}"#);
        assert_eq!(last_step(&[&line]), format!("its timer expires; state: {words}"));
    }
}

#[test]
fn a_status_that_repeats_the_role_is_not_told_and_one_byte_is_singular() {
    let after = |word: &str| {
        last_step(&[
            r#"{"seq":1,"t":1,"node":0,"kind":"restart","bytes":1}"#,
            r#"{"seq":2,"t":1,"node":0,"kind":"role","cause":1,"role":"leader","term":1}"#,
            &format!(r#"{{"seq":3,"t":1,"node":0,"kind":"stand","cause":1,"word":"{word}","epoch":1,"primary":true}}"#),
        ])
    };
    assert_eq!(
        after("leader"),
        "restarts from the 1 byte on its disk: becomes leader of term 1"
    );
    assert!(after("draining").ends_with("and is now draining, epoch 1"));
}
