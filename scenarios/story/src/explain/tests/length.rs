//! Tests that a story keeps to its length, and spends it on the steps that matter.

use super::*;

fn tell_within(lines: &[String], verdict: &str, length: usize) -> (Explanation, Reported) {
    let trace = written(&lines.iter().map(String::as_str).collect::<Vec<_>>(), verdict);
    explain_within(&Timeline::new(&trace), QUESTION, length).unwrap()
}

/// Two nodes have different commands at index 2. n1 hears two logs, takes the earlier, and decides long afterwards.
fn overwritten_in_a_view_change() -> Vec<String> {
    let entry = |session| format!(r#"{{"sequence":7,"session":{session}}}"#);
    let (wrong, right) = (entry(1), entry(0));
    let put = |entry: &str| format!(r#""squall:state":{{"changes":[{{"path":["log","2"],"after":{entry}}}]}}"#);
    let boot = r#""kind":"boot","squall:state":{"fresh":true,"whole":{"log":[0,0]}}"#;
    let vote = |log: &str| format!(r#""to":"n1","type":"vote","message":{{"log":{log}}}"#);
    let (first, second) = (vote(&format!("[0,0,{wrong}]")), vote(&format!("[0,0,0,{wrong}]")));
    let replace = r#""squall:state":{"changes":[{"path":["log","2","session"],"before":0,"after":1}]}"#;
    let mut events = vec![
        format!(r#""node":0,{boot}"#),
        format!(r#""node":1,{boot}"#),
        format!(
            r#""node":0,"kind":"request","from":"c1","message":{wrong},{}"#,
            put(&wrong)
        ),
        format!(
            r#""node":1,"kind":"request","from":"c0","message":{right},{}"#,
            put(&right)
        ),
        format!(r#""node":0,"kind":"send",{first}"#),
        format!(r#""node":1,"kind":"deliver","cause":5,"from":"n0",{first}"#),
        format!(r#""node":1,"kind":"deliver","from":"n0",{second},{replace}"#),
    ];
    // A long chain of messages that all read differently leads to the failure.
    for hop in 0..50 {
        let (node, kind, cause) = (hop % 2, "x".repeat(hop + 1), events.len());
        let cause = if hop == 0 { 0 } else { cause };
        events.push(format!(
            r#""node":{node},"kind":"deliver","cause":{cause},"from":"n{}","type":"{kind}""#,
            1 - node
        ));
    }
    let last = events.len();
    events.push(format!(
        r#""node":1,"kind":"violation","cause":{last},"property":"agree","rule":"no","event":{last},"at":{last},"nodes":[1],"entries":[],"operations":[],"message":"n1 decides command 7 of session 1 at index 2, not command 7 of session 0""#
    ));
    (1..)
        .zip(events)
        .map(|(seq, event)| format!(r#"{{"seq":{seq},"t":{seq},{event}}}"#))
        .collect()
}

#[test]
fn the_way_of_a_disputed_entry_is_told_first_and_kept_when_room_is_short() {
    let (told, reported) = tell_within(&overwritten_in_a_view_change(), "agree/no", 20);
    assert_eq!(
        reported.leads,
        [
            "command 7 of session 1: n0 gets it from c1 and puts it in log[2] (#3); n1 gets it from n0 (#6); \
             n1 gets it from n0 and puts it in log[2] (#7)",
            "command 7 of session 0: n1 gets it from c0 and puts it in log[2] (#4); n1 drops it from log[2] (#7)"
        ]
    );
    let steps: Vec<u64> = told.story.iter().map(|one| one.seq).collect();
    assert!(
        steps.starts_with(&[3, 4, 6, 7]) && steps.ends_with(&[57]) && steps.len() < 12,
        "{steps:?}"
    );
    let (whole, _) = tell_within(&overwritten_in_a_view_change(), "agree/no", 1_000);
    assert_eq!(
        (whole.story_left_out, whole.story.len()),
        (0, steps.len() + told.story_left_out)
    );
}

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
    let (told, reported) = tell_within(&lines, "recovers/serve-not-served", LINES);
    assert_eq!(
        story(&told),
        "n0 receives ack from n1; state: decided 4 → 5\nworld all faults end\n\
         n0 receives ack from n1; 1,200 such steps since the faults ended; state: retries 1199 → 1200\n"
    );
    assert_eq!(
        reported.leads,
        [
            "no step of any node has changed decided for 1.2 µs (#5)",
            "what still changes: retries"
        ]
    );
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
    let (told, reported) = tell_within(&lines.map(String::from), "fresh/no", LINES);
    let lead = "n0 sends probe in #6; its last replies to an earlier one came from n1 87 ns before (#4)";
    assert_eq!(reported.leads, [lead]);
    assert!(story(&told).contains("n0 receives yes from n1"), "{}", story(&told));
}
