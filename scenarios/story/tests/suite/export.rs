use crate::fixtures::{REMARKED, traced, written};
use crate::timeline::STALE;
use checker::history::History;
use checker::internal::linearizability::check_history;
use checker::linearizability::Options;
use serde_json::Value;
use simulator::internal::trace::format::{self, Trace};
use squall_story::chronicle::Chronicle;
use squall_story::export::edn::EdnWriter;
use squall_story::export::{ExportError, csv, mermaid, perfetto, shiviz};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

fn capture(write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) -> String {
    let mut out = Vec::new();
    write(&mut out).unwrap();
    String::from_utf8(out).unwrap()
}

fn exported(trace: &Trace, write: fn(&Chronicle, &mut dyn Write) -> io::Result<()>) -> String {
    capture(|out| write(&Chronicle::new(trace), out))
}

fn to_jsonl(trace: &Trace) -> String {
    capture(|out| format::write(out, &trace.header, &trace.events, &trace.footer))
}

fn to_csv(trace: &Trace) -> String {
    capture(|out| {
        csv::head(out)?;
        trace.events.iter().try_for_each(|event| csv::line(event, out))
    })
}

fn to_edn(trace: &Trace, key: Option<&str>) -> Result<String, ExportError> {
    let mut out = Vec::new();
    let mut writer = EdnWriter::new(key, &mut out)?;
    for event in &trace.events {
        writer.push(event.clone())?;
    }
    writer.finish()?;
    Ok(String::from_utf8(out).unwrap())
}

/// Converts microseconds with three decimals to nanoseconds.
fn nanos(value: &Value) -> u64 {
    let text = value.to_string();
    let (whole, part) = text.split_once('.').unwrap_or((&text, "0"));
    whole.parse::<u64>().unwrap() * 1_000 + format!("{part:0<3}").parse::<u64>().unwrap()
}

#[test]
fn what_a_system_calls_its_nodes_is_exported_and_nothing_of_logs() {
    let lines = [
        r#"{"seq":1,"t":0,"node":0,"kind":"boot"}"#,
        r#"{"seq":2,"t":5,"node":0,"kind":"send","cause":1,"from":"n0","to":"n1","type":"forward","message":{}}"#,
        r#"{"seq":3,"t":9,"node":1,"kind":"deliver","cause":2,"from":"n0","to":"n1","type":"forward","message":{}}"#,
        r#"{"seq":4,"t":12,"node":0,"kind":"stand","cause":1,"word":"primary","epoch":3,"primary":true}"#,
        r#"{"seq":5,"t":50,"node":0,"kind":"crash","action":"crash"}"#,
    ];
    let trace = written(&lines, "pass");
    let perfetto = exported(&trace, perfetto::write);
    assert!(
        perfetto.contains(r#""name":"primary E3""#) && perfetto.contains(r#""name":"stand""#),
        "{perfetto}"
    );
    assert!(perfetto.contains(r#""name":"epoch""#), "a counter: {perfetto}");
    let mermaid = exported(&trace, mermaid::write);
    assert!(
        !perfetto.contains("term") && !perfetto.contains("commit") && !mermaid.contains("term"),
        "{perfetto}\n{mermaid}"
    );
    assert!(mermaid.contains("Note over n0: crashes"), "{mermaid}");
}

#[test]
fn perfetto_slices_do_not_overlap_and_every_arrow_binds_to_two_of_them() {
    let (trace, _) = traced("storm", 1, None);
    let document: Value = serde_json::from_str(&exported(&trace, perfetto::write)).unwrap();
    let events = document["traceEvents"].as_array().unwrap();
    let named: BTreeSet<u64> = events
        .iter()
        .filter(|event| event["name"] == "process_name")
        .map(|event| event["pid"].as_u64().unwrap())
        .collect();
    let mut slices: BTreeMap<(u64, u64), BTreeMap<u64, u64>> = BTreeMap::new();
    let mut open: BTreeMap<(String, String), i64> = BTreeMap::new();
    for event in events.iter().filter(|event| event["ph"] != "M") {
        assert!(named.contains(&event["pid"].as_u64().unwrap()), "{event}");
        let thread = (event["pid"].as_u64().unwrap(), event["tid"].as_u64().unwrap());
        let at = nanos(&event["ts"]);
        match event["ph"].as_str().unwrap() {
            "X" => {
                let end = at + nanos(&event["dur"]);
                assert!(end > at, "{event}");
                assert_eq!(slices.entry(thread).or_default().insert(at, end), None, "{event}");
            }
            phase @ ("b" | "e") => {
                let id = (event["cat"].to_string(), event["id"].to_string());
                *open.entry(id).or_default() += if phase == "b" { 1 } else { -1 };
            }
            "s" | "f" | "C" | "i" => {}
            other => panic!("{other}: {event}"),
        }
    }
    assert!(open.values().all(|count| *count == 0));
    for (thread, slices) in &slices {
        let overlap = slices
            .iter()
            .zip(slices.iter().skip(1))
            .find(|((_, end), (next, _))| end > next);
        assert_eq!(overlap, None, "{thread:?}");
    }
    let mut flows: BTreeMap<u64, Vec<(&str, u64)>> = BTreeMap::new();
    for event in events.iter().filter(|event| event["ph"] == "s" || event["ph"] == "f") {
        let thread = (event["pid"].as_u64().unwrap(), event["tid"].as_u64().unwrap());
        let at = nanos(&event["ts"]);
        let slice = slices[&thread].range(..=at).next_back();
        assert!(slice.is_some_and(|(_, end)| at < *end), "{event}");
        flows
            .entry(event["id"].as_u64().unwrap())
            .or_default()
            .push((event["ph"].as_str().unwrap(), at));
    }
    let delivered = trace.events.iter().filter(|event| event.kind == "deliver").count();
    assert!(flows.len() >= delivered && delivered > 0, "{} arrows", flows.len());
    for ends in flows.values() {
        assert!(matches!(&ends[..], [("s", from), ("f", to)] if from < to), "{ends:?}");
    }
}

#[test]
fn shiviz_clocks_count_their_own_events_and_an_arrival_has_seen_its_send() {
    let (trace, _) = traced("storm", 1, None);
    let text = exported(&trace, shiviz::write);
    let mut lines = text.lines();
    let pattern = r"(?<host>\S+) (?<clock>\{[^}]*\}) (?<event>.*)";
    assert_eq!((lines.next(), lines.next()), (Some(pattern), Some("")));
    let mut own: BTreeMap<String, u64> = BTreeMap::new();
    let mut clocks: BTreeMap<u64, BTreeMap<String, u64>> = BTreeMap::new();
    for line in lines {
        let (host, rest) = line.split_once(' ').unwrap();
        let (clock, event) = rest.split_once("} ").unwrap();
        let clock: BTreeMap<String, u64> = serde_json::from_str(&format!("{clock}}}")).unwrap();
        let count = own.entry(host.to_owned()).or_default();
        *count += 1;
        assert_eq!(clock[host], *count, "{line}");
        let seq = event
            .split('#')
            .nth(1)
            .unwrap()
            .split(' ')
            .next()
            .unwrap()
            .parse()
            .unwrap();
        clocks.insert(seq, clock);
    }
    let mut arrivals = 0;
    for event in trace.events.iter().filter(|event| event.kind == "deliver") {
        let (sent, arrived) = (&clocks[&event.cause.unwrap()], &clocks[&event.seq]);
        assert!(sent.iter().all(|(host, count)| arrived[host] >= *count), "{event:?}");
        arrivals += 1;
    }
    assert!(arrivals > 50, "{arrivals}");
}

/// Splits a line into cells per RFC 4180.
fn cells(line: &str) -> Vec<String> {
    let (mut cells, mut is_quoted) = (vec![String::new()], false);
    let mut characters = line.chars().peekable();
    while let Some(c) = characters.next() {
        let cell = cells.last_mut().unwrap();
        match c {
            '"' if is_quoted && characters.peek() == Some(&'"') => cell.push(characters.next().unwrap()),
            '"' => is_quoted = !is_quoted,
            ',' if !is_quoted => cells.push(String::new()),
            c => cell.push(c),
        }
    }
    assert!(!is_quoted, "{line}");
    cells
}

#[test]
fn no_text_in_a_csv_is_a_formula() {
    let line = r#"{"seq":1,"t":0,"kind":"=1+1","type":" @A1","from":"-2+3","to":"a;+b\t=c","note":"x;=1;y"}"#;
    let text = to_csv(&written(&[line], "pass"));
    let row = cells(text.lines().nth(1).unwrap());
    assert_eq!(row[3..8], ["'=1+1", "", "' @A1", "'-2+3", "a;'+b\t'=c"]);
    assert_eq!(row[8], r#"{"note":"x\u003b=1;y"}"#);
}

#[test]
fn csv_has_a_line_for_each_event_and_nothing_is_lost() {
    let (trace, _) = traced("storm", 1, None);
    let text = to_csv(&trace);
    let mut lines = text.split_terminator("\r\n").map(cells);
    let head = lines.next().unwrap();
    assert_eq!(head.last().map(String::as_str), Some("detail"));
    let mut count = 0;
    for (line, event) in lines.zip(&trace.events) {
        assert_eq!(line.len(), head.len(), "{line:?}");
        assert_eq!((&line[0], &line[3]), (&event.seq.to_string(), &event.kind.to_string()));
        let mut fields: serde_json::Map<String, Value> = match &*line[8] {
            "" => serde_json::Map::new(),
            detail => serde_json::from_str(detail).unwrap(),
        };
        for (name, cell) in [("type", 5), ("from", 6), ("to", 7)] {
            // A cut's sides are lists, which are JSON in a cell.
            let value = serde_json::from_str(&line[cell]).ok().filter(Value::is_array);
            let text = (!line[cell].is_empty()).then(|| Value::from(&*line[cell]));
            fields.extend(value.or(text).map(|value| (name.to_owned(), value)));
        }
        assert_eq!(fields.remove("squall:state").is_some(), event.state_update().is_some());
        assert_eq!(fields, event.fields.to_map());
        count += 1;
    }
    assert_eq!(count, trace.events.len());
}

#[test]
fn jsonl_is_the_trace() {
    let (trace, _) = traced("calm", 1, None);
    let text = to_jsonl(&trace);
    assert_eq!(format::read(text.as_bytes()).unwrap(), trace);
}

#[test]
fn mermaid_tells_the_story_among_those_who_take_part() {
    let (mut trace, _) = traced("leader-isolation", 1, raft_kv::bug("L2").ok());
    trace.header.scenario = "x\nn0->>n1: forged".to_owned();
    let text = exported(&trace, mermaid::write);
    let mut lines = text.lines();
    assert!(lines.next().unwrap().starts_with("%% x n0-#gt;#gt;n1: forged seed "));
    assert_eq!(lines.next(), Some("sequenceDiagram"));
    let (mut taking_part, mut messages) = (BTreeSet::new(), 0);
    for line in lines.map(str::trim) {
        if let Some(name) = line
            .strip_prefix("participant ")
            .or_else(|| line.strip_prefix("actor "))
        {
            taking_part.insert(name);
        } else if let Some(note) = line.strip_prefix("Note over ") {
            let mut over = note.split(':').next().unwrap().split(',');
            assert!(over.all(|name| taking_part.contains(name)), "{line}");
        } else {
            let (ends, sort) = line.split_once(": ").unwrap();
            let (from, to) = ends.split_once("->>").or_else(|| ends.split_once("-x")).unwrap();
            assert!(
                taking_part.contains(from) && taking_part.contains(to) && !sort.is_empty(),
                "{line}"
            );
            messages += 1;
        }
    }
    assert!(messages > 3 && text.contains(": VIOLATION read-freshness"), "{text}");
    assert!(text.contains("the network is cut"), "{text}");
}

/// Returns whether a history is linearizable, and its number of operations.
fn judged(history: &History) -> (bool, usize) {
    let report = check_history(history, "kv", &Options::default()).unwrap();
    (report.is_linearizable(), report.operations)
}

#[test]
fn edn_is_read_back_with_the_same_verdict() {
    let read = |text: &str| judged(&History::read(text.as_bytes()).unwrap_or_else(|error| panic!("{error}\n{text}")));
    let stale = to_edn(&written(&STALE, "linearizable/kv"), None).unwrap();
    assert_eq!(read(&stale), (false, 3), "{stale}");
    assert!(
        stale.contains(":value \"a\", :time 10, :index 0}") && stale.contains(":index 5}"),
        "{stale}"
    );
    let fresh: Vec<String> = STALE
        .iter()
        .map(|line| line.replace(r#"{"value":"a"}"#, r#"{"value":"b"}"#))
        .collect();
    let fresh = written(&fresh, "pass");
    assert_eq!(read(&to_edn(&fresh, Some("k1")).unwrap()), (true, 3));
    let (trace, report) = traced("calm", 1, None);
    let whole = report.history;
    assert!(judged(&whole).0);
    let keys: BTreeSet<String> = whole
        .operations()
        .map(|operation| whole.value(operation.op.key()).to_string())
        .collect();
    for key in &keys {
        let text = to_edn(&trace, Some(key.trim_matches('"'))).unwrap();
        let (is_linearizable, operations) = read(&text);
        assert!(is_linearizable && operations > 5, "{key} {operations}");
    }
}

#[test]
fn a_history_of_several_keys_asks_which() {
    let (trace, _) = traced("calm", 1, None);
    let error = |key| to_edn(&trace, key).unwrap_err().to_string();
    assert!(
        error(None).contains("choose it with --key, one of k0"),
        "{}",
        error(None)
    );
    assert!(error(Some("zebra")).starts_with("the history has no key `zebra`; it has k0"));
    let none = to_edn(&written::<&str>(&[], "pass"), None).unwrap_err().to_string();
    assert!(none.starts_with("the trace has no client operations"), "{none}");
}

#[test]
fn own_events_changes_of_state_and_log_records_are_exported() {
    let trace = written(&REMARKED, "pass");
    for (all, texts) in [
        (
            exported(&trace, perfetto::write),
            [r#""cat":"event","name":"crash""#, "view: 0 → 1", "WARN vr: late"],
        ),
        (
            exported(&trace, shiviz::write),
            ["crash type=7", "view: 0 → 1", "WARN vr: late"],
        ),
        (to_csv(&trace), ["own:crash", r#"""path"":[""view""]"#, "late"]),
        (to_jsonl(&trace), ["own:crash", r#""path":["view"]"#, "late"]),
    ] {
        assert!(texts.iter().all(|text| all.contains(text)), "{all}");
    }
}
