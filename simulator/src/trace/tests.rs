//! What the recorder writes is read back.

use super::{Recorder, TraceEvent};
use crate::id::{ClientId, NodeId};
use crate::time::Time;
use serde::Serialize;
use serde_json::{Value, json};
use simulator_trace::events::{Append, LogMark, Recovered, RetainedLog, Truncate, TypedEvent, spans};
use simulator_trace::internal::choose_kind;
use std::collections::BTreeMap;

#[test]
fn fields_cannot_shadow_the_keys_of_an_event() {
    let mut recorder = Recorder::new(true, 10);
    recorder.record(
        1,
        Time(5),
        Some(ClientId(3).into()),
        "invoke",
        None,
        || json!({"seq": "mine", "key": "x"}),
    );
    let line = serde_json::to_string(&recorder.take()[0]).unwrap();
    assert_eq!(
        line,
        r#"{"seq":1,"t":5,"client":3,"kind":"invoke","key":"x","seq_":"mine"}"#
    );
}

#[test]
fn a_recorder_that_is_off_calls_nobody_and_one_that_is_full_counts() {
    let mut recorder = Recorder::new(false, 1);
    recorder.record(1, Time(0), None, "a", None, || -> Value { panic!("called while off") });
    recorder.switch(true);
    recorder.record(2, Time(0), None, "b", None, || json!(7));
    recorder.record(3, Time(0), None, "c", None, || Value::Null);
    assert_eq!(recorder.left_out, 1);
    let events = recorder.take();
    assert_eq!((events.len(), &events[0].fields["value"]), (1, &json!(7)));
}

fn told<M: TypedEvent>(event: &M) -> TraceEvent {
    let mut recorder = Recorder::new(true, 1);
    let at = Some(NodeId(2).into());
    recorder.record(7, Time(5), at, M::KIND, None, || event);
    let line = serde_json::to_string(&recorder.take()[0]).unwrap();
    serde_json::from_str(&line).unwrap()
}

#[test]
fn what_is_told_is_read_back_from_a_line_of_a_trace() {
    let append = Append {
        last: 7,
        was: 4,
        terms: spans(5, [2, 2, 3]),
    };
    assert_eq!(append.terms, [(2, 6), (3, 7)]);
    let event = told(&append);
    assert_eq!(Append::read(&event), Some(append));
    assert_eq!(Truncate::read(&event), None, "it is of another kind");
    let recovered = Recovered {
        term: 3,
        vote: None,
        snapshot: LogMark { index: 9, term: 1 },
        log: RetainedLog::new(LogMark { index: 5, term: 1 }, [1, 1, 1, 1, 3]),
        commit: 9,
        applied: 9,
    };
    assert_eq!(
        (recovered.log.last(), &recovered.log.terms[..]),
        (10, &[(1, 9), (3, 10)][..])
    );
    assert_eq!(Recovered::read(&told(&recovered)), Some(recovered));
}

fn record(name: &'static str, fields: impl Serialize) -> TraceEvent {
    let mut recorder = Recorder::new(true, 1);
    recorder.record(7, Time(5), None, choose_kind(name), None, || fields);
    TraceEvent::of_line(recorder.take()[0].fields.line().unwrap()).unwrap()
}

#[test]
fn fields_of_any_name_and_shape_are_kept() {
    #[derive(Serialize)]
    #[serde(rename_all = "lowercase")]
    enum Subject {
        Node(u8),
    }
    let shown = |event: TraceEvent| event.to_own().unwrap().to_string();
    let fields = json!({ "node": 1, "node_": 2, "kind": "x", "squall:log": 3 });
    assert_eq!(shown(record("a", fields)), r#"a kind="x" node=1 node__=2 squall:log=3"#);
    assert_eq!(shown(record("a", Subject::Node(4))), "a node=4");
    assert_eq!(shown(record("crash", (1, "\u{1b}"))), r#"crash [1, "\u{1b}"]"#);
    assert_eq!(shown(record("a\nb", BTreeMap::from([((1, 2), 3)]))), r"a\nb [1, 2]=3");
}
