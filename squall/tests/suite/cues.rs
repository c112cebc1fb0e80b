//! Faults that wait for cues, which any system has.

use super::assumptions::write;
use crate::{parse_text, traced};
use simulator::TraceEvent;
use std::collections::BTreeSet;

const MILLISECOND: u64 = 1_000_000;
const LEADER_CRASH: &str = "kind = \"crash\"\ntarget = \"leader\"\nat = \"1s\"\nfor = \"600ms\"";

/// Returns the trace of a run of two seconds with these faults, which must pass.
fn trace(system: &str, faults: &[&str]) -> Vec<TraceEvent> {
    let sections = format!("[time]\nchaos = \"2s\"\n[[fault]]\n{}", faults.join("\n[[fault]]\n"));
    let report = traced(&write(system, &sections, &[]), 1);
    assert_eq!(report.failure, None);
    report.trace
}

fn list<'t>(trace: &'t [TraceEvent], kind: &str) -> Vec<&'t TraceEvent> {
    trace.iter().filter(|event| event.kind == kind).collect()
}

fn read_text<'e>(event: &'e TraceEvent, field: &str) -> &'e str {
    event
        .fields
        .get(field)
        .and_then(|value| value.as_str())
        .unwrap_or_default()
}

/// Returns a fault that does nothing but show in the trace when its cue comes.
fn mark(cue: &str) -> String {
    format!("kind = \"clock-step\"\nby = \"1ns\"\nwhen = \"{cue}\"\ntarget = \"observed\"\nlimit = 100")
}

fn list_times(trace: &[TraceEvent], cue: &str) -> Vec<u64> {
    let triggers = list(trace, "trigger").into_iter();
    triggers
        .filter(|event| read_text(event, "when") == cue)
        .map(|event| event.t)
        .collect()
}

#[test]
fn a_message_is_held_past_the_restart_of_its_sender_or_its_receiver() {
    let crash = "kind = \"crash\"\nwhen = \"message:held\"\ntarget = \"observed\"\nfor = \"100ms\"";
    for (cue, side, end) in [("sent", "out", "from"), ("incoming", "in", "to")] {
        let hold = format!(
            "kind = \"hold\"\nwhen = \"{cue}:stored\"\nlimit = 1\ntarget = \"observed\"\nside = \"{side}\"\n\
             until = \"node:restarted\"\nlinger = \"30ms\""
        );
        let trace = trace("abd-register", &[&hold, crash]);
        let ([held], [restart], [release]) = (
            &list(&trace, "hold")[..],
            &list(&trace, "restart")[..],
            &list(&trace, "release")[..],
        ) else {
            panic!("{cue}: one message is held and released, and one node restarts")
        };
        assert_eq!(read_text(held, "type"), "stored");
        assert_eq!(format!("n{}", restart.node.unwrap()), read_text(held, end));
        assert!(held.t + 100 * MILLISECOND <= restart.t);
        assert_eq!(release.t, restart.t + 30 * MILLISECOND);
        let is_it = |event: &&TraceEvent| event.cause == held.cause;
        assert_eq!(list(&trace, "deliver").into_iter().find(is_it).unwrap().t, release.t);
    }
}

#[test]
fn a_fault_lingers_no_longer_than_it_may_last() {
    let cut = "kind = \"isolate\"\nat = \"900ms\"\nfor = \"800ms\"\nuntil = \"node:restarted\"\nlinger = \"200ms\"";
    let trace = trace("abd-register", &[cut, LEADER_CRASH]);
    let mends: Vec<u64> = list(&trace, "mend").iter().map(|event| event.t).collect();
    assert_eq!(mends, [1_700 * MILLISECOND]);
}

#[test]
fn rare_messages_are_those_of_an_election_and_each_kind_has_its_own_limit() {
    let hold = "kind = \"hold\"\nwhen = \"sent:rare\"\nlimit = 1\ntarget = \"observed\"\nfor = \"20ms\"";
    let trace = trace("raft-kv", &[hold, LEADER_CRASH]);
    let held: Vec<&str> = list(&trace, "hold")
        .into_iter()
        .map(|event| read_text(event, "type"))
        .collect();
    let kinds: BTreeSet<&str> = held.iter().copied().collect();
    assert_eq!(kinds.len(), held.len(), "{held:?}");
    assert!(
        kinds.contains("request-vote") && kinds.contains("vote-reply"),
        "{held:?}"
    );
    let is_late = |event: &&TraceEvent| event.t > 500 * MILLISECOND;
    let mut late = list(&trace, "hold").into_iter().filter(is_late);
    assert!(
        late.all(|event| read_text(event, "type") != "append-accepted"),
        "{held:?}"
    );
}

#[test]
fn a_new_epoch_and_then_a_new_leader_are_seen_with_a_log_and_without_one() {
    for system in ["raft-kv", "paxos"] {
        let trace = trace(system, &[&mark("epoch:new"), &mark("leader:new"), LEADER_CRASH]);
        let [epochs, leaders] = ["epoch:new", "leader:new"].map(|cue| list_times(&trace, cue));
        let first_after_crash = |times: &[u64]| times.iter().copied().find(|time| *time > 1_000 * MILLISECOND);
        let (epoch, leader) = (first_after_crash(&epochs), first_after_crash(&leaders));
        assert!(epoch.is_some() && epoch < leader, "{system}: {epochs:?} {leaders:?}");
        assert!((2..=epochs.len()).contains(&leaders.len()), "{system}: {leaders:?}");
    }
}

#[test]
fn a_node_is_damaged_only_at_its_first_start_after_the_loss() {
    let wipe = "kind = \"wipe\"\nidentity = \"old\"\ntarget = \"n1\"\nat = \"800ms\"\nfor = \"100ms\"";
    let crash = "kind = \"crash\"\ntarget = \"n1\"\nat = \"1200ms\"\nfor = \"100ms\"";
    let trace = trace(
        "raft-kv",
        &[wipe, crash, &mark("node:damaged"), &mark("node:restarted")],
    );
    assert_eq!(list_times(&trace, "node:damaged"), [900 * MILLISECOND]);
    assert_eq!(
        list_times(&trace, "node:restarted"),
        [900 * MILLISECOND, 1_300 * MILLISECOND]
    );
}

#[test]
fn a_misspelt_cue_and_a_stray_linger_are_refused() {
    for (keys, remedy) in [
        ("when = \"sent:timeout-no\"", "sent:timeout-now"),
        ("at = \"1s\"\nuntil = \"leader:now\"", "leader:new"),
        ("when = \"candidate\"", "leader:candidate"),
        ("at = \"1s\"\nlinger = \"1s\"", "write `until`"),
        ("at = \"1s\"\nuntil_on_target = true", "leave `until_on_target` out"),
    ] {
        let text =
            format!("schema = \"squall-scenario/1\"\nname = \"a\"\n[[fault]]\nkind = \"pause\"\nfor = \"1s\"\n{keys}");
        let error = parse_text("a", &text, &[]).unwrap_err().to_string();
        assert!(error.contains(remedy), "{error}");
    }
}

#[test]
fn only_a_leader_s_answer_to_a_successful_update_is_a_cue() {
    let led = trace("paxos", &[&mark("leader:answered")]);
    let cues = list_times(&led, "leader:answered");
    assert!(cues.len() > 10, "{cues:?}");
    let mut updates = list(&led, "return");
    updates.retain(|event| {
        let reply = event.fields["reply"].to_string();
        reply.contains("done") || reply.contains("true")
    });
    let times: Vec<u64> = updates.iter().map(|event| event.t).collect();
    assert_eq!(cues, times[..cues.len()]);

    let leaderless = trace("abd-register", &[&mark("leader:answered")]);
    assert!(list_times(&leaderless, "leader:answered").is_empty());
}

#[test]
fn a_candidate_is_seen_just_before_each_new_leader_and_not_while_one_leads() {
    let events = trace("paxos", &[LEADER_CRASH, &mark("leader:candidate"), &mark("leader:new")]);
    let candidates = list_times(&events, "leader:candidate");
    let leaders = list_times(&events, "leader:new");
    assert_eq!(leaders.len(), 2);
    let precedes = |candidate: u64, leader: u64| (candidate..candidate + 50 * MILLISECOND).contains(&leader);
    for leader in &leaders {
        assert!(
            candidates.iter().any(|it| precedes(*it, *leader)),
            "{candidates:?} {leaders:?}"
        );
    }
    for candidate in &candidates {
        assert!(
            leaders.iter().any(|it| precedes(*candidate, *it)),
            "{candidates:?} {leaders:?}"
        );
    }
}

#[test]
fn a_fault_can_wait_for_a_cue_on_its_own_target() {
    let crash = |node, at| format!("kind = 'crash'\ntarget = '{node}'\nat = '{at}'\nfor = '100ms'");
    let ends = [false, true].map(|is_on_target| {
        let cut = format!(
            "kind = 'isolate'\ntarget = 'n1'\nat = '100ms'\nfor = '1800ms'\nuntil = 'node:restarted'\n\
             until_on_target = {is_on_target}"
        );
        let events = trace("paxos", &[&cut, &crash("n0", "500ms"), &crash("n1", "1s")]);
        list(&events, "mend")[0].t / MILLISECOND
    });
    assert_eq!(ends, [600, 1_100]);
}
