//! Tests that a refusal tells a stale response from a loss, and what its page holds.

use crate::support::checks::checked;
use checker::history::{History, Op, Output};
use checker::internal::linearizability::{PAGE_OPERATIONS_MAX, count_keys, page};

/// Reads operations that ran one after the other, each given by the middle of its JSON line.
fn in_turn(operations: &[&str]) -> History {
    let line = |(turn, operation): (usize, &&str)| {
        let (call, returned) = (2 * turn + 1, 2 * turn + 2);
        format!("{{\"client\":1,\"key\":null,\"op\":{operation},\"call\":{call},\"return\":{returned}}}\n")
    };
    let text: String = operations.iter().enumerate().map(line).collect();
    History::read(text.as_bytes()).unwrap_or_else(|error| panic!("{error}"))
}

#[track_caller]
fn ends(model: &str, operations: &[&str], expected: &str) {
    let report = checked(&in_turn(operations), model);
    let sentence = &report.refusal().expect("not linearizable").sentence;
    assert!(sentence.ends_with(expected), "{sentence}");
}

const EMPTY: &str = r#""read","output":[]"#;
const FULL: &str = r#""read","output":[11]"#;

#[test]
fn an_element_of_a_set_is_lost_only_if_the_last_read_lacks_it() {
    let (add, remove) = (r#""add","value":11"#, r#""remove","value":11"#);
    let stale = "11 is missing from a stale read: it was added before this read began, and a later read holds it.";
    let lost = "11 is lost: it was added before this read began, nobody removed it, and the last read lacks it.";
    let open = "11 is missing: it was added before this read began, and nobody had removed it.";
    ends("set", &[add, EMPTY, FULL, FULL], stale);
    ends("set", &[add, EMPTY, FULL, remove, EMPTY], stale);
    ends("set", &[add, EMPTY, r#""contains","value":11,"ok":true"#], stale);
    ends("set", &[add, EMPTY], lost);
    ends("set", &[add, EMPTY, FULL, EMPTY], lost);
    ends("set", &[add, EMPTY, add, FULL], open);
    ends("set", &[add, EMPTY, remove, EMPTY], open);
}

#[test]
fn later_operations_tell_the_fate_of_an_append_or_an_element() {
    let (stale, lost) = ("so this is a stale read.", "so it is lost.");
    let append = r#""append","value":11"#;
    ends("append-list", &[append, EMPTY, FULL], stale);
    ends("append-list", &[append, EMPTY, EMPTY], lost);
    ends("append-list", &[append, EMPTY, append, FULL], "before it began.");
    let (append, blank) = (r#""append","value":"a""#, r#""read","output":"""#);
    ends("kv", &[append, blank, r#""read","output":"a""#], stale);
    ends("kv", &[append, blank, blank], lost);
    ends("kv", &[append, blank, r#""write","value":"""#, blank], "over it since.");
    let (put, none) = (r#""enqueue","value":1"#, r#""dequeue","output":null"#);
    ends(
        "queue",
        &[put, none, r#""dequeue","output":1"#],
        "so this answer is stale.",
    );
    ends("queue", &[put, none], "taken that element.");
}

#[test]
fn a_stale_read_says_only_what_is_true_of_its_value() {
    let (a, b) = (r#""write","value":"a""#, r#""write","value":"b""#);
    ends(
        "register",
        &[a, r#""read","output":null"#],
        "null is the initial value (a stale read).",
    );
    ends(
        "kv",
        &[a, r#""read","output":"""#],
        "\"\" is the initial value (a stale read).",
    );
    ends(
        "register",
        &[a, r#""read","output":"""#],
        "which nobody had written by 4.",
    );
    ends(
        "register",
        &[a, b, r#""read","output":"a""#],
        "was never written again.",
    );
    ends(
        "register",
        &[a, b, r#""read","output":"a""#, a],
        "was not written again by 6.",
    );
}

#[test]
fn each_register_of_a_transaction_is_a_key() {
    let write = r#""txn","value":[["w",1,1],["w",2,1],["append",3,1]],"output":[]"#;
    assert_eq!(
        count_keys(&in_turn(&[write, r#""txn","value":[["r",2]],"output":[1]"#])),
        3
    );
    assert_eq!(count_keys(&in_turn(&[EMPTY, FULL])), 1);
}

#[test]
fn a_page_of_a_long_history_holds_a_core_that_began_long_before() {
    let mut history = History::new();
    let mut run = |op, output| {
        let time = 2 * history.len() as u64;
        let id = history.invoke(1, time, op);
        history.complete(id, time + 1, output);
    };
    run(Op::write("early", 1), Output::Ok);
    (0..PAGE_OPERATIONS_MAX).for_each(|_| run(Op::write("other", 1), Output::Ok));
    run(Op::read("early"), Output::Value(checker::history::Value::Null));
    let report = checked(&history, "register");
    let drawn = page(&history, &report, "long");
    assert!(
        drawn.contains(r#",1,"write \"early\" 1",1]"#),
        "the write is drawn as part of the core"
    );
    assert_eq!(
        drawn.matches(r#""write \"other\" 1",1]"#).count(),
        PAGE_OPERATIONS_MAX - 2
    );
}
