use super::*;
use crate::tests::{REMARKED, traced, written};

fn assert_restored(trace: &Trace) {
    let chronicle = Chronicle::new(trace);
    assert_eq!(chronicle.events.len(), trace.events.len());
    for (row, event) in chronicle.rows_in_file().zip(&trace.events) {
        let (packed, restored) = (&chronicle.events[row], chronicle.events[row].restore());
        assert_eq!((&restored, restored.fields.line()), (event, event.fields.line()));
        assert_eq!(packed.fields.unpack().texts(), event.fields.texts());
        assert_eq!(packed.state_update(), event.state_update());
        assert_eq!(packed.log_records(), event.log_records());
    }
}

#[test]
fn the_events_of_a_run_are_restored_exactly() {
    assert_restored(&traced("storm", 3, None).0);
    assert_restored(&written(&REMARKED, "pass"));
}

#[test]
fn events_that_squall_would_not_write_are_restored_exactly() {
    let lines = [
        r#"{"kind":"send","node":1,"seq":9,"t":50,"to":"n0","cause":2}"#,
        r#"{"seq": 2, "t": 7, "kind": "timer", "squall\u003alog": []}"#,
        r#"{"seq":3,"t":7,"node":0,"client":1,"kind":"a \"b\"","cause":3}"#,
        r#"{"seq":4,"t":7,"kind":"heal","cause":77 ,"a":1}"#,
        r#"{"seq":18446744073709551615,"t":8,"kind":"heal","cause":2,"é":[]}"#,
        r#"{"seq":5,"t":9,"node":0,"kind":"append","cause":4,"last":1}"#,
        r#"{"seq":6,"t":9,"node":0,"kind":"vote","cause":5}"#,
    ];
    let mut trace = written(&lines, "pass");
    trace.events[5].fields.insert("terms".to_owned(), 7.into());
    trace.events[6].kind = "no-vote-yet".into();
    assert_restored(&trace);
}

#[test]
fn a_cause_is_found_across_gaps_in_the_numbers() {
    let line = |(seq, cause): (u64, u64)| format!(r#"{{"seq":{seq},"t":0,"kind":"timer","cause":{cause}}}"#);
    let lines = [(3, 1), (4, 3), (8, 4), (9, 3), (10, 7), (11, 12), (12, 12)].map(line);
    let chronicle = Chronicle::new(&written(&lines, "pass"));
    let causes: Vec<Option<Row>> = (0..lines.len()).map(|row| chronicle.cause(row)).collect();
    assert_eq!(causes, [None, Some(0), Some(1), Some(0), None, None, None]);
}
