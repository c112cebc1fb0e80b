//! Tests the contents of a refusal: the sentence for each kind of core, the nearest orders, the time, and the picture.

use crate::support::checks::{checked, starting_at};
use checker::history::{History, Op, Output, OwnedValue};
use checker::internal::linearizability::{PICTURE_OPERATIONS_MAX, check_history, page, picture, verify_history};
use checker::linearizability::{Refusal, Verdict, Witness, WitnessError};

fn read(lines: &[&str]) -> History {
    History::read(lines.join("\n").as_bytes()).unwrap_or_else(|error| panic!("{error}"))
}

fn refusal(model: &str, lines: &[&str]) -> (History, Refusal) {
    let history = read(lines);
    let report = checked(&history, model);
    match report.verdict {
        Verdict::NotLinearizable(refusal) => (history, *refusal),
        other => panic!("{other:?}"),
    }
}

fn says(model: &str, lines: &[&str], expected: &str) {
    let (_, refusal) = refusal(model, lines);
    assert_eq!(refusal.sentence, expected, "{refusal}");
}

#[test]
fn a_stale_read_is_told_with_both_writes() {
    let lines = [
        r#"{"client":1,"op":"write","key":"k","value":3,"call":10,"return":11}"#,
        r#"{"client":2,"op":"write","key":"k","value":4,"call":20,"return":21}"#,
        r#"{"client":7,"op":"write","key":"k","value":5,"call":22,"return":null}"#,
        r#"{"client":4,"op":"read","key":"k","output":3,"call":30,"return":31}"#,
    ];
    let expected = "`read \"k\" -> 3` by client 4 [30, 31] began after `write \"k\" 4` by client 2 [20, 21] had returned, which \
                    began after `write \"k\" 3` by client 1 [10, 11] had returned; 3 was never written again.";
    says("register", &lines, expected);
    says("cas-register", &lines, expected);
}

#[test]
fn a_value_out_of_nothing_is_told() {
    let line = r#"{"client":4,"op":"read","key":null,"output":3,"call":30,"return":31}"#;
    says(
        "register",
        &[line],
        "`read -> 3` by client 4 [30, 31] found 3, which nobody had written by 31, unless that was the initial state: --initial 3.",
    );
    let txn =
        r#"{"client":4,"op":"txn","key":null,"value":[["r","a"],["r","b"]],"output":[null,3],"call":30,"return":31}"#;
    let (_, found) = refusal("transactions", &[txn]);
    assert!(
        found
            .sentence
            .ends_with(r#", unless that was the initial state: --initial '[["b",3]]'."#),
        "{found}"
    );
    // Either the register started empty, or its initial value was overwritten.
    for before in [
        r#"{"client":1,"op":"read","key":null,"output":null,"call":1,"return":2}"#,
        r#"{"client":1,"op":"write","key":null,"value":4,"call":1,"return":2}"#,
    ] {
        let (_, found) = refusal("register", &[before, line]);
        assert!(!found.to_string().contains("--initial"), "{found}");
    }
}

/// A short history always gets a core and a first impossible return, even if the method cannot provide them.
#[test]
fn what_a_method_cannot_explain_is_searched() {
    let add = r#"{"client":3,"op":"add","key":null,"value":2,"output":7,"call":11,"return":14}"#;
    let read = r#"{"client":1,"op":"read","key":null,"output":2,"call":10,"return":12}"#;
    let put = r#"{"client":1,"op":"push","key":null,"value":7,"call":1,"return":2}"#;
    let none = r#"{"client":1,"op":"pop","key":null,"output":null,"call":12,"return":14}"#;
    let taken = r#"{"client":2,"op":"pop","key":null,"output":7,"call":13,"return":15}"#;
    let other = r#"{"client":2,"op":"push","key":null,"value":8,"call":3,"return":4}"#;
    for (model, lines, stuck) in [
        ("counter", &[read, add][..], 14),
        ("stack", &[put, other, none, taken], 14),
    ] {
        let (_, refusal) = refusal(model, lines);
        assert_eq!(
            (refusal.said_by, refusal.is_first, refusal.is_core_minimal),
            (None, true, true),
            "{refusal}"
        );
        assert_eq!(refusal.stuck.returned, Some(stuck), "{refusal}");
    }
}

#[test]
fn an_item_that_only_an_aborted_transaction_appended_is_told() {
    let lines = [
        r#"{"client":1,"op":"txn","key":null,"value":[["append","l",5]],"ok":false,"call":1,"return":2}"#,
        r#"{"client":1,"op":"txn","key":null,"value":[["append","l",6]],"output":[],"call":3,"return":4}"#,
        r#"{"client":2,"op":"txn","key":null,"value":[["r","l"]],"output":[[5,6]],"call":5,"return":6}"#,
    ];
    let (_, refusal) = refusal("transactions", &lines);
    let told =
        "has 5 from an operation that failed: client 1 appended 5 to list \"l\" and was told that it failed [1, 2]";
    assert!(refusal.sentence.contains(told), "{refusal}");
}

/// The initial value is not attributed to a failed operation.
#[test]
fn a_value_of_the_start_is_not_from_an_operation_that_failed() {
    let lines = [
        r#"{"client":1,"op":"cas","key":null,"from":8,"to":5,"ok":false,"call":1,"return":2}"#,
        r#"{"client":1,"op":"write","key":null,"value":6,"call":3,"return":4}"#,
        r#"{"client":2,"op":"read","key":null,"output":5,"call":5,"return":6}"#,
    ];
    let options = starting_at(Some(OwnedValue::Integer(5)));
    let report = check_history(&read(&lines), "cas-register", &options).expect("the lines fit the model");
    let refusal = report.refusal().expect("5 was overwritten");
    assert!(!refusal.sentence.contains("failed"), "{refusal}");
}

#[test]
fn a_miss_that_should_have_been_a_hit_is_told() {
    let lines = [
        r#"{"client":1,"op":"write","key":null,"value":3,"call":10,"return":11}"#,
        r#"{"client":2,"op":"cas","key":null,"from":3,"to":4,"ok":false,"call":20,"return":21}"#,
    ];
    let expected = "`cas 3 -> 4: refused` by client 2 [20, 21] began after `write 3` by client 1 [10, 11] had returned, and \
                    nothing else was written in between, so it should have found 3.";
    says("cas-register", &lines, expected);
}

#[test]
fn a_lost_append_is_told() {
    let lines = [
        r#"{"client":1,"op":"append","key":"k","value":"a","call":10,"return":11}"#,
        r#"{"client":2,"op":"append","key":"k","value":"b","call":10,"return":11}"#,
        r#"{"client":3,"op":"read","key":"k","output":"b","call":20,"return":21}"#,
    ];
    let expected = "`read \"k\" -> \"b\"` by client 3 [20, 21] lacks the text of `append \"k\" \"a\"` by client 1 [10, 11], which \
                    had returned before it began; nothing was written over it since.";
    says("kv", &lines, expected);
}

#[test]
fn queues_tell_what_was_taken_twice_out_of_turn_or_not_at_all() {
    let one = r#"{"client":1,"op":"enqueue","key":null,"value":1,"call":10,"return":11}"#;
    let two = r#"{"client":1,"op":"enqueue","key":null,"value":2,"call":12,"return":13}"#;
    let take = |client: u32, value: &str, call: u32| {
        let end = call + 1;
        format!(r#"{{"client":{client},"op":"dequeue","key":null,"output":{value},"call":{call},"return":{end}}}"#)
    };
    says(
        "queue",
        &[one, &take(2, "1", 20), &take(3, "1", 30)],
        "`dequeue -> 1` by client 3 [30, 31] took 1, which had been put in only once, and `dequeue -> 1` by client 2 [20, 21] had taken \
         it already.",
    );
    says(
        "queue",
        &[one, two, &take(2, "2", 20)],
        "`dequeue -> 2` by client 2 [20, 21] took 2 out of turn: `enqueue 1` by client 1 [10, 11] had returned before `enqueue 2` \
         by client 1 [12, 13] began, and nobody had taken that element by 21.",
    );
    says(
        "queue",
        &[one, &take(2, "null", 20)],
        "`dequeue -> null` by client 2 [20, 21] found nothing, though `enqueue 1` by client 1 [10, 11] had returned before it \
         began, and nobody had taken that element.",
    );
    says(
        "queue",
        &[one, &take(2, "5", 20)],
        "`dequeue -> 5` by client 2 [20, 21] took 5, which nobody had put in by 21.",
    );
}

#[test]
fn stacks_and_priority_queues_tell_what_had_to_leave_before() {
    let line = |op: &str, more: &str, call: u64| {
        let returned = call + 1;
        format!(r#"{{"client":{call},"op":"{op}","key":null,{more},"call":{call},"return":{returned}}}"#)
    };
    let stack = [
        line("push", "\"value\":1", 1),
        line("push", "\"value\":2", 3),
        line("pop", "\"output\":1", 5),
    ];
    let says = |model, lines: &[String], expected| {
        says(model, &lines.iter().map(String::as_str).collect::<Vec<_>>(), expected);
    };
    says(
        "stack",
        &stack,
        "`pop -> 1` by client 5 [5, 6] took 1 from under another: `push 2` by client 3 [3, 4] began after `push 1` by client 1 [1, 2] had \
         returned, and nobody had taken that element by 6.",
    );
    let queue = [
        line("insert", "\"value\":7", 1),
        line("insert", "\"value\":3", 3),
        line("pop-min", "\"output\":7", 5),
    ];
    says(
        "priority-queue",
        &queue,
        "`pop-min -> 7` by client 5 [5, 6] took 7, though 3 is less: `insert 3` by client 3 [3, 4] had returned before it began, and nobody \
         had taken that element by 6.",
    );
}

#[test]
fn lists_tell_what_is_missing_and_who_disagrees() {
    let append = |value: u32, call: u32, end: u32| {
        format!(r#"{{"client":{value},"op":"append","key":"l","value":{value},"call":{call},"return":{end}}}"#)
    };
    let read = |client: u32, output: &str, call: u32| {
        let end = call + 1;
        format!(r#"{{"client":{client},"op":"read","key":"l","output":{output},"call":{call},"return":{end}}}"#)
    };
    says(
        "append-list",
        &[&append(1, 1, 2), &append(2, 3, 4), &read(9, "[1]", 10)],
        "`read \"l\" -> [1]` by client 9 [10, 11] lacks the item of `append \"l\" 2` by client 2 [3, 4], which had returned \
         before it began.",
    );
    says(
        "append-list",
        &[
            &append(1, 1, 5),
            &append(2, 1, 5),
            &read(8, "[1,2]", 10),
            &read(9, "[2,1]", 20),
        ],
        "`read \"l\" -> [2, 1]` by client 9 [20, 21] and `read \"l\" -> [1, 2]` by client 8 [10, 11] disagree about the item at \
         position 0, and items never move.",
    );
}

#[test]
fn an_operation_of_unknown_outcome_in_the_core_is_spoken_of() {
    // Whether or not the addition of 2 took effect, the two reads contradict each other.
    let lines = [
        r#"{"client":1,"op":"add","key":"c","value":2,"call":1,"return":null}"#,
        r#"{"client":2,"op":"read","key":"c","output":2,"call":10,"return":11}"#,
        r#"{"client":3,"op":"read","key":"c","output":0,"call":20,"return":21}"#,
    ];
    let (_, refusal) = refusal("counter", &lines);
    assert!(
        refusal
            .sentence
            .ends_with(" That is so even if the timed-out `add \"c\" 2` of client 1 took effect."),
        "{refusal}"
    );
    assert!(refusal.to_string().contains("[1, …]"), "{refusal}");
}

#[test]
fn the_moment_and_the_nearest_orders_are_told_within_the_width() {
    let lines = [
        r#"{"client":1,"op":"add","key":"c","value":2,"call":1,"return":9}"#,
        r#"{"client":2,"op":"add","key":"c","value":3,"call":1,"return":30}"#,
        r#"{"client":3,"op":"read","key":"c","output":7,"call":20,"return":21}"#,
    ];
    let (_, refusal) = refusal("counter", &lines);
    // Calls at 1, 1 and 20, returns at 9 and 21; the return at 30 comes later.
    assert_eq!((refusal.event, refusal.events), (5, 6));
    let states: Vec<&str> = refusal.attempts.iter().map(|attempt| attempt.state.as_str()).collect();
    assert_eq!(states, refusal.states);
    assert!(states.contains(&"2"), "{refusal}");
    let text = refusal.text(60);
    assert!(
        text.contains("after `add \"c\" 2` the key holds 2: `read \"c\" -> 7` cannot"),
        "{text}"
    );
    assert!(text.contains("it became impossible at 21, with event 5 of 6"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 60), "{text}");
}

#[test]
fn a_picture_is_bounded_and_escaped() {
    let mut lines: Vec<String> = (0..300)
        .map(|index| {
            let (call, end) = (2 * index, 2 * index + 1);
            format!(r#"{{"client":{index},"op":"write","key":"<&\">","value":"<b>{index}</b>","call":{call},"return":{end}}}"#)
        })
        .collect();
    lines.push(r#"{"client":1,"op":"read","key":"<&\">","output":"<b>3</b>","call":900,"return":901}"#.to_owned());
    let (history, refusal) = refusal("register", &lines.iter().map(String::as_str).collect::<Vec<_>>());
    let svg = picture(&history, &refusal);
    assert!(svg.starts_with("<svg ") && svg.ends_with("</svg>\n"));
    assert!(!svg.contains("<b>") && svg.contains("&lt;b&gt;3&lt;/b&gt;"), "{svg}");
    assert!(svg.contains("cannot be placed") && svg.matches("<title>").count() <= PICTURE_OPERATIONS_MAX);
    assert!(svg.len() < 40_000, "{} bytes", svg.len());
}

#[test]
fn a_witness_from_a_file_is_verified_and_a_false_one_refused() {
    let history = read(&[
        r#"{"client":1,"op":"write","key":"k","value":1,"call":1,"return":2}"#,
        r#"{"client":1,"op":"read","key":"k","output":1,"call":3,"return":4}"#,
        r#"{"client":2,"op":"read","key":"k","output":null,"call":1,"return":4}"#,
    ]);
    let id = |index: usize| history.id(index).expect("three operations");
    let verify = |orders: Vec<Vec<usize>>| {
        let orders = orders.into_iter().map(|order| order.into_iter().map(id).collect());
        verify_history(&history, "register", None, &Witness::from_orders(orders)).expect("a known model")
    };
    assert_eq!(verify(vec![vec![2, 0, 1]]), Ok(()));
    assert_eq!(verify(vec![vec![0, 2, 1]]), Err(WitnessError::Refused { id: id(2) }));
    assert_eq!(verify(vec![vec![2, 0]]), Err(WitnessError::Missing { id: id(1) }));
    // Each order starts from the initial state, so a key split over two orders would lose its writes.
    assert_eq!(
        verify(vec![vec![0, 1], vec![2]]),
        Err(WitnessError::Misplaced { id: id(2) })
    );
    assert!(history.id(3).is_none());
}

#[test]
fn what_was_done_to_the_system_stands_beside_the_core_and_as_bands_in_the_picture() {
    let text = "{:process :nemesis :type :info :f :start-early :value nil}
{:process :nemesis :type :info :f :stop-early :value nil}
{:process 0 :type :invoke :f :write :value 1}
{:process :nemesis :type :info :f :start-<cut> :value nil}
{:process 0 :type :ok :f :write :value 1}
{:process 1 :type :invoke :f :read :value nil}
{:process :nemesis :type :info :f :stop-<cut> :value nil}
{:process 1 :type :ok :f :read :value 2}
{:process :nemesis :type :info :f :late :value nil}
";
    let history = History::read(text.as_bytes()).expect("valid");
    let report = checked(&history, "register");
    let refusal = report.refusal().expect("nobody wrote 2");
    let said = refusal.text(100);
    assert!(said.contains("\nmeanwhile: start-<cut> [4, 7]\n"), "{said}");
    let svg = picture(&history, refusal);
    assert_eq!(svg.matches("class=\"disturbance\"").count(), 1, "{svg}");
    assert!(svg.contains("start-&lt;cut&gt; [4, 7]"), "{svg}");
}

/// Two keys alternate over more operations than one replay batch holds. The state and the latest call must carry over
/// between batches.
#[test]
fn a_long_witness_is_verified_key_by_key() {
    let mut history = History::new();
    for time in 0..6000u64 {
        let key = if time % 2 == 0 { "a" } else { "b" };
        let op = if time % 4 < 2 {
            Op::write(key, time as i64)
        } else {
            Op::read(key)
        };
        let id = history.invoke(0, 2 * time, op);
        let output = if time % 4 < 2 {
            Output::Ok
        } else {
            Output::value(time as i64 - 2)
        };
        history.complete(id, 2 * time + 1, output);
    }
    let id = |index: usize| history.id(index).expect("there are as many");
    let verify = |change: &dyn Fn(&mut [Vec<usize>; 2])| {
        let mut orders = [0, 1].map(|first| (first..6000).step_by(2).collect::<Vec<usize>>());
        change(&mut orders);
        let orders = orders.map(|order| order.into_iter().map(id).collect());
        verify_history(&history, "register", None, &Witness::from_orders(orders)).expect("a known model")
    };
    assert_eq!(verify(&|_| {}), Ok(()));
    assert_eq!(verify(&|[one, other]| std::mem::swap(one, other)), Ok(()));
    for place in [1023, 1024, 2047, 2999] {
        let refused = id(2 * place + 1);
        let early = id(2 * place - 1);
        assert_eq!(
            verify(&|[_, order]| order.swap(place - 1, place)),
            // A read placed before its write is rejected by the model; a write placed before an earlier read violates
            // real time.
            Err(if place % 2 == 0 {
                WitnessError::Late { id: early }
            } else {
                WitnessError::Refused { id: refused }
            }),
            "{place}"
        );
        assert_eq!(
            verify(&|[one, _]| {
                one.remove(place);
            }),
            Err(if place % 2 == 0 {
                WitnessError::Refused { id: id(2 * place + 2) }
            } else {
                WitnessError::Missing { id: id(2 * place) }
            }),
            "{place}"
        );
        let move_over = |orders: &mut [Vec<usize>; 2]| orders[0].insert(place, orders[1][place]);
        assert_eq!(
            verify(&move_over),
            Err(WitnessError::Misplaced { id: refused }),
            "{place}"
        );
        let twice = |orders: &mut [Vec<usize>; 2]| orders[1].insert(place, orders[1][place]);
        assert_eq!(verify(&twice), Err(WitnessError::Misplaced { id: refused }), "{place}");
    }
}

/// Two simultaneous compare-and-sets, each of which is ruled out by the other's response.
#[test]
fn a_core_of_two_compare_and_sets_is_minimal() {
    let lines = [
        r#"{"client":0,"op":"write","key":"k","value":2,"call":10,"return":null}"#,
        r#"{"client":1,"op":"cas","key":"k","from":0,"to":2,"ok":false,"call":0,"return":0}"#,
        r#"{"client":2,"op":"cas","key":"k","from":2,"to":0,"ok":true,"call":0,"return":0}"#,
    ];
    let (_, refusal) = refusal("cas-register", &lines);
    assert!(refusal.is_core_minimal && refusal.core.len() == 2, "{refusal}");
}

#[test]
fn sets_tell_what_is_lost_and_what_is_back() {
    let set = |lines: &[(&str, &str, u64, u64)]| {
        let mut text = String::new();
        for (client, (op, more, call, returned)) in lines.iter().enumerate() {
            text += &format!(
                "{{\"client\":{client},\"op\":\"{op}\",\"key\":\"s\",{more},\"call\":{call},\"return\":{returned}}}\n"
            );
        }
        let history = History::read(text.as_bytes()).expect("valid");
        let report = checked(&history, "set");
        let refusal = report.refusal().expect("not linearizable").sentence.clone();
        let drawn = page(&history, &report, "a <set>");
        assert!(
            drawn.contains("a \\u003cset>") && drawn.ends_with("</html>\n"),
            "{drawn}"
        );
        refusal
    };
    let both = [
        ("add", "\"value\":1", 1, 2),
        ("add", "\"value\":2", 3, 4),
        ("remove", "\"value\":2", 5, 6),
    ];
    let lost = set(&[&both[..], &[("read", "\"output\":[]", 7, 8)]].concat());
    assert!(
        lost.contains("1 is lost: it was added before this read began"),
        "{lost}"
    );
    let back = set(&[&both[..], &[("read", "\"output\":[1,2]", 7, 8)]].concat());
    assert!(back.contains("2 is back: it was removed before"), "{back}");
    let strange = set(&[&both[..], &[("read", "\"output\":[1,7]", 7, 8)]].concat());
    assert!(strange.contains("7 is there, and nobody had added it"), "{strange}");
    let twice = set(&[&both[..], &[("read", "\"output\":[1,1]", 7, 8)]].concat());
    assert!(
        twice.contains("1 is listed more than once, and a set has each element once"),
        "{twice}"
    );
    let contains = set(&[&both[..], &[("contains", "\"value\":2,\"ok\":true", 7, 8)]].concat());
    assert!(
        contains.ends_with("cannot be right: 2 was removed before it began, after all that had added it."),
        "{contains}"
    );
    let lacks = set(&[&both[..], &[("contains", "\"value\":1,\"ok\":false", 7, 8)]].concat());
    assert!(
        lacks.ends_with("cannot be right: 1 was added before it began, and nobody had removed it."),
        "{lacks}"
    );
}

/// A removal may take effect just before an addition that changes nothing by itself, and that has returned first.
#[test]
fn an_addition_that_returns_first_makes_good_a_removal() {
    let text = r#"{"client":0,"op":"add","key":null,"value":1,"call":1,"return":2}
{"client":1,"op":"add","key":null,"value":1,"call":3,"return":5}
{"client":2,"op":"remove","key":null,"value":1,"call":4,"return":8}
{"client":3,"op":"read","key":null,"output":[1],"call":9,"return":10}
"#;
    let history = History::read(text.as_bytes()).expect("valid");
    let report = checked(&history, "set");
    assert!(report.is_linearizable(), "{report}");
}
