//! Stored traces, plain and compressed, in every command that reads one.

use super::{FIRST, RELEASES, SECOND, SIGNATURE, Stored, assert_trace_replays};
use serde_json::json;
use simulator::internal::trace::format::{self, Trace};
use squall_story::chronicle::Chronicle;
use squall_story::timeline::state;

fn read_trace(stored: &Stored, name: &str) -> Trace {
    let plain = stored.run(&format!("export {name} --to jsonl"), 0).out;
    format::read(plain.as_bytes()).unwrap()
}

#[test]
fn a_stored_trace_tells_the_same_story() {
    for release in RELEASES {
        let stored = Stored::copy(release);
        let (then, now) = (
            stored.read_json("json/explain.json"),
            stored.ask("explain traces/e1.jsonl", 0),
        );
        assert_eq!((&now["verdict"], &now["nodes"]), (&json!(SIGNATURE), &then["nodes"]));
        let judged = &stored.read_json("json/replay.json")["run"]["failure"];
        assert_eq!(now["violation"]["event"], judged["event"]);
        assert_eq!(now["violation"]["rule"], "vote-not-durable");
        assert_eq!(now["message"], judged["message"]);
        assert_eq!(now["remarks"].to_string().contains("squall-trace/1"), release == FIRST);
    }
}

#[test]
fn a_stored_trace_is_viewed_and_exported_whole() {
    for release in RELEASES {
        let stored = Stored::copy(release);
        let events = read_trace(&stored, "traces/pass.jsonl.zst").footer.events;
        assert_eq!(
            stored.ask("view traces/pass.jsonl.zst -o page.html", 0)["shown"],
            events
        );
        assert_eq!(stored.read("page.html").contains("squall-trace/1"), release == FIRST);
        let export = |to: &str| stored.run(&format!("export traces/pass.jsonl.zst --to {to}"), 0).out;
        assert_eq!(export("csv").lines().count() as u64, events + 1);
        // Each event has the fields that it had, and the first release had none after them.
        let (now, then) = (export("edn --key k1"), stored.read("histories/pass.edn"));
        let is_kept = |(now, then): (&str, &str)| now.starts_with(then.trim_end_matches('}'));
        assert_eq!(now.lines().count(), then.lines().count());
        assert!(now.lines().zip(then.lines()).all(is_kept), "{now}");
        assert!(export("perfetto").contains("leader"));
        let lines = stored.run("export traces/e1.jsonl --to jsonl", 0).out;
        assert_eq!(lines, stored.read("traces/e1.jsonl"));
    }
}

#[test]
fn a_stored_trace_is_compared_with_its_replay_and_with_another_run() {
    for stored in RELEASES.map(Stored::copy) {
        let is_same = assert_trace_replays(&stored, "pass");
        let compared = stored
            .call("diff traces/pass.jsonl.zst again.jsonl --format json")
            .json();
        assert!(is_same || compared["same"] != true, "{compared}");
        stored.run("run scenarios/small.toml --seed 2 --trace other.jsonl", 0);
        assert!(stored.ask("diff traces/pass.jsonl.zst other.jsonl", 103)["events"].is_array());
    }
}

/// Returns the files of the first release, and as `later.jsonl.zst` the second release's trace of the same run.
fn copy_with_later_trace() -> Stored {
    let stored = Stored::copy(FIRST);
    let later = super::frozen(SECOND).join("traces/pass.jsonl.zst");
    std::fs::copy(later, stored.0.join("later.jsonl.zst")).unwrap();
    stored
}

#[test]
fn equal_steps_without_comparable_digests_prove_nothing() {
    let stored = copy_with_later_trace();
    assert!(stored.ask("diff traces/pass.jsonl.zst later.jsonl.zst", 98)["same"].is_null());
}

/// The later trace has what the nodes really held, including what the crashed leader recovered.
#[test]
fn the_nodes_of_a_migrated_trace_are_those_of_the_later_schema() {
    let stored = copy_with_later_trace();
    let before_each_delivery = |name: &str| {
        let trace = read_trace(&stored, name);
        let timeline = Chronicle::new(&trace);
        let lives = state::list_lives(&timeline);
        let rows = (0..trace.events.len()).filter(|row| trace.events[*row].kind == "deliver");
        let nodes = rows.flat_map(|row| lives.iter().map(move |life| (life.state_at(row), life.log_at(row))));
        let with_last_term =
            |(node, log): (state::NodeState, _)| (node, Option::and_then(log, |log| state::term_at(&log, node.last)));
        nodes.map(with_last_term).collect::<Vec<_>>()
    };
    let (migrated, true_nodes) = (
        before_each_delivery("traces/pass.jsonl.zst"),
        before_each_delivery("later.jsonl.zst"),
    );
    assert!(migrated.len() > 100 && migrated.len() == true_nodes.len());
    for (migrated, true_node) in migrated.iter().zip(&true_nodes) {
        assert_eq!(migrated, true_node);
    }
}

#[test]
fn a_story_says_when_the_trace_does_not_have_what_a_node_recovered() {
    let stored = Stored::copy(FIRST);
    let events = read_trace(&stored, "traces/pass.jsonl.zst").events;
    let restart = events.iter().find(|event| event.kind == "restart").unwrap();
    let explain = |seq: u64| stored.ask(&format!("explain traces/pass.jsonl.zst --at {seq}"), 0);
    let doubt = format!("since it restarted (#{})", restart.seq);
    let node = usize::from(restart.node.unwrap());
    for (seq, is_known) in [(restart.seq, false), (events[events.len() - 1].seq, true)] {
        let explained = explain(seq);
        assert_eq!(explained["remarks"].to_string().contains(&doubt), !is_known);
        assert_eq!(explained["nodes"][node].get("term").is_some(), is_known);
    }
}
