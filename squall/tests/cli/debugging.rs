//! What helps with debugging a node: its state in traces, backtraces, and `replay --break-at`.

use super::{CallExt, Called, command, folder, squall};
use simulator::TraceEvent;
use simulator::internal::trace::format;
use std::fs;

const SHORT: [&str; 4] = ["--set", "time.chaos=1s", "--set", "cluster.nodes=3"];
const PANIC: [&str; 3] = ["leader-isolation", "--bug", "sabotage-panic"];

/// Records seed 1 of a short scenario, and returns the trace's path and events.
fn record(test: &str) -> (String, Vec<TraceEvent>) {
    let path = folder(test).join("trace.jsonl").to_str().unwrap().to_owned();
    let ran = squall(&[&["run", "calm", "--seed", "1", "--trace", &path], &SHORT[..]].concat());
    assert_eq!(ran.code, Some(0), "{ran:?}");
    let events = format::read(&fs::read(&path).unwrap()[..]).unwrap().events;
    (path, events)
}

#[test]
fn a_trace_has_the_state_of_each_node_and_diff_does_not_count_it() {
    let (path, events) = record("debugging-state");
    let is_fresh = |event: &TraceEvent| event.state_update().is_some_and(|update| update.is_fresh);
    assert!(events.iter().all(|event| is_fresh(event) == (event.kind == "boot")));
    assert!(events.iter().zip(1..).all(|(event, seq)| event.seq == seq));
    let has_changes = |event: &&TraceEvent| event.state_update().is_some_and(|update| !update.changes.is_empty());
    let changed = events.iter().find(has_changes).unwrap();
    assert!(
        changed.state_update().unwrap().changes[0]
            .to_string()
            .starts_with("values[")
    );

    let text = fs::read_to_string(&path).unwrap();
    let other = format!("{path}.other");
    fs::write(&other, text.replace(r#""path":["values""#, r#""path":["others""#)).unwrap();
    let compared = squall(&["diff", &path, &other]);
    let note = format!("first changes otherwise in event {}:", changed.seq);
    assert!(compared.out.contains(&note) && compared.code == Some(0), "{compared:?}");

    // As an earlier release wrote it.
    let strip = |line: &str| match line.split_once(r#","squall:state":"#) {
        Some((fields, _)) => format!("{fields}}}\n"),
        None => format!("{line}\n"),
    };
    fs::write(&other, text.lines().map(strip).collect::<String>()).unwrap();
    assert!(squall(&["diff", &path, &other]).out.starts_with("SAME"));
}

#[test]
fn a_backtrace_goes_to_standard_error_and_changes_no_result() {
    let call = |backtrace: &str, args: &[&str]| -> Called {
        let mut command = command();
        command.env("RUST_BACKTRACE", backtrace).args(args).args(PANIC);
        command.call()
    };
    let run = ["run", "--seed", "1", "--format", "json"];
    let (without, with) = (call("0", &run), call("1", &run));
    assert_eq!(
        (without.code, &without.json()["failure"]),
        (Some(101), &with.json()["failure"])
    );
    assert!(!without.err.contains("backtrace"), "{without:?}");
    assert!(
        with.err.contains("raft_kv::") && !with.err.contains(": simulator::"),
        "{with:?}"
    );
    assert!(call("full", &["replay", "1"]).err.contains("squall_run::"));
    let swept = call("1", &["sweep", "--seeds", "1..3"]);
    assert_eq!(swept.err.matches("backtrace of the panic at").count(), 1, "{swept:?}");
}

#[test]
#[cfg(unix)]
fn break_at_says_what_to_do_if_it_cannot_stop() {
    let (path, events) = record("debugging-break");
    let refuse = |event: u64| {
        let called = squall(&["replay", &path, "--break-at", &event.to_string()]);
        assert_eq!((called.code, &*called.out), (Some(2), ""), "{called:?}");
        called.err.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let find = |kind: &str| events.iter().find(|event| event.kind == kind).unwrap();
    let said = refuse(find("deliver").seq);
    assert!(said.contains("gdb -ex run --args /"), "{said}");
    assert!(
        said.ends_with(&format!(" --break-at {}", find("deliver").seq)),
        "{said}"
    );
    let vote = find("vote");
    assert!(refuse(vote.seq).ends_with(&format!("use --break-at {}", vote.cause.unwrap())));
    assert!(refuse(find("response").seq).contains("no node handles this event, `response` at c"));
    assert!(refuse(1 << 40).contains(&format!("this run ends with event {}", events.len())));
}

#[test]
#[ignore = "needs gdb, and the right to trace a process"]
fn break_at_stops_in_gdb_before_the_handler() {
    let (path, events) = record("debugging-gdb");
    let event = events.iter().rfind(|event| event.kind == "deliver").unwrap().seq;
    // Type what the program says to type.
    let said = format!("{path}.said");
    let commands = [
        &format!("run replay {path} --break-at {event} 2>{said}"),
        &format!("shell grep -o 'tbreak [*]0x[0-9a-f]*' {said} >{said}.gdb"),
        &format!("source {said}.gdb"),
        "continue",
        "continue",
    ];
    let mut gdb = super::start("gdb");
    gdb.args(["-nx", "-batch", super::BINARY]);
    gdb.args(commands.into_iter().flat_map(|command| ["-ex", command]));
    let Called { out, .. } = gdb.call();
    let places = [
        "SIGTRAP",
        "hit Temporary breakpoint",
        "::on_message",
        "PASS",
        "exited normally",
    ];
    let places = places.map(|text| out.find(text));
    assert!(places[0].is_some() && places.is_sorted(), "{out}");
}
