//! Tests that a story keeps to its length, and spends it on the steps that matter.

use super::*;

#[test]
fn what_repeats_without_progress_is_told_once_with_its_count() {
    let change = |field, after: u64| {
        format!(
            r#""squall:state":{{"changes":[{{"path":["{field}"],"before":{},"after":{after}}}]}}"#,
            after - 1
        )
    };
    let ack = r#""node":0,"kind":"deliver","from":"n1","type":"ack""#;
    let good = (1..=5).map(|count| format!("{ack},{}", change("decided", count)));
    let vain = (1..=1_200).map(|count| format!("{ack},{}", change("retries", count)));
    let fault = r#""node":2,"kind":"drop","from":"n1","to":"n2","type":"ack""#;
    let events = good.chain([fault, r#""kind":"heal""#].map(str::to_owned)).chain(vain);
    let lines: Vec<String> = (1..)
        .zip(events)
        .map(|(seq, event)| format!(r#"{{"seq":{seq},"t":{seq},{event}}}"#))
        .collect();
    let (told, reported) = tell_within(&written(&lines, "recovers/serve-not-served"), LINES);
    assert!(reported.story_is_abridged);
    let text = story(&told);
    assert!(
        text.contains("decided 4 → 5\nworld all faults end\n") && told.story.len() < 10,
        "{text}"
    );
    assert!(
        text.ends_with("1,200 such steps since the faults ended; state: retries 1199 → 1200\n"),
        "{text}"
    );
    assert_eq!(
        reported.leads,
        ["no step of any node has changed decided for 1.2 µs (#5)",]
    );
}

#[test]
fn a_story_is_abridged_only_if_it_omits_a_step() {
    let lines = [
        r#"{"seq":1,"t":1,"node":1,"kind":"deliver","from":"n0","to":"n1","type":"ping"}"#,
        r#"{"seq":2,"t":2,"node":0,"kind":"request","from":"c0","to":"n0","type":"read"}"#,
    ];
    assert!(tell_within(&written(&lines, "fresh/no"), 1).1.story_is_abridged);
    assert!(!tell_within(&written(&lines, "fresh/no"), LINES).1.story_is_abridged);
}

#[test]
fn a_read_that_is_answered_at_once_is_told_with_the_last_replies() {
    let lines = [
        r#"{"seq":1,"t":1,"node":0,"kind":"send","from":"n0","to":"n1","type":"probe"}"#,
        r#"{"seq":2,"t":2,"node":1,"kind":"deliver","cause":1,"from":"n0","to":"n1","type":"probe"}"#,
        r#"{"seq":3,"t":2,"node":1,"kind":"send","cause":2,"from":"n1","to":"n0","type":"yes"}"#,
        r#"{"seq":4,"t":3,"node":0,"kind":"deliver","cause":3,"from":"n1","to":"n0","type":"yes"}"#,
        r#"{"seq":5,"t":4,"node":0,"kind":"deliver","from":"n1","to":"n0","type":"ping"}"#,
        r#"{"seq":6,"t":90,"node":0,"kind":"request","from":"c0","to":"n0","type":"read"}"#,
        r#"{"seq":7,"t":90,"node":0,"kind":"send","cause":6,"from":"n0","to":"n1","type":"probe"}"#,
    ];
    let (told, _) = tell_within(&written(&lines, "fresh/no"), LINES);
    assert!(story(&told).contains("n0 receives yes from n1"), "{}", story(&told));
}
