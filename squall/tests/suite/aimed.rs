//! Requests that are aimed at leaders (`workload.aimed`).

use super::assumptions::write;
use crate::traced;
use simulator::{DecisionSource, TraceEvent};
use squall::run::{RunOptions, run};
use squall::scenario::Scenario;
use squall_run::run::RunRequest;

const MILLISECOND: u64 = 1_000_000;

/// Each leader is cut off after 200 ms. By themselves, the clients would send nothing during the faults.
const CHASE: &str = "\
[cluster]
nodes = 3
[time]
chaos = '12s'
[workload]
clients = 24
think = '60s'
aimed = '50ms'
[[fault]]
kind = 'isolate'
when = 'leader:new'
target = 'observed'
limit = 100
after = '200ms'
for = '3s'
exclusive = true
";

fn chase(set: &[(&str, &str)]) -> Scenario {
    write("paxos", CHASE, set)
}

/// Returns the events of the fault phase.
fn trace(scenario: &Scenario) -> Vec<TraceEvent> {
    let mut report = traced(scenario, 0);
    assert_eq!(report.failure, None);
    report.trace.retain(|event| event.t < scenario.time.chaos_ns);
    report.trace
}

/// Returns the number of the node or client of an event.
fn number(event: &TraceEvent) -> u64 {
    event.node.or(event.client).unwrap().into()
}

#[test]
fn requests_go_to_the_new_leader_and_to_the_one_that_is_cut_off() {
    let events = trace(&chase(&[]));
    let cuts: Vec<_> = events.iter().filter(|event| event.kind == "cut").collect();
    let (mut before_cut, mut after_cut, mut at_former) = (0, 0, 0);
    for pair in cuts.windows(2) {
        let (former, cut) = (pair[0], pair[1]);
        let reign = cut.t - 200 * MILLISECOND..cut.t + 51 * MILLISECOND;
        for call in events.iter().filter(|it| it.kind == "invoke" && reign.contains(&it.t)) {
            let home = number(call) % 3;
            if home != number(cut) {
                assert_eq!(home, number(former), "{call:?}");
                assert_eq!(call.fields["operation"]["op"], "read");
                at_former += 1;
            } else if call.t < cut.t {
                before_cut += 1;
            } else {
                after_cut += 1;
            }
        }
    }
    assert!(
        before_cut > cuts.len() && after_cut > cuts.len() && at_former > 0,
        "{before_cut} {after_cut} {at_former} in {} reigns",
        cuts.len()
    );

    let unaimed = trace(&chase(&[("workload.aimed", "0s")]));
    assert!(unaimed.iter().all(|event| event.kind != "invoke"));
}

#[test]
fn a_workload_without_reads_gets_none() {
    let mut calls = trace(&chase(&[("workload.mix.write", "1")]));
    calls.retain(|event| event.kind == "invoke");
    assert!(calls.len() > 20);
    assert!(calls.iter().all(|call| call.fields["operation"]["op"] != "read"));
}

/// Returns when and where each event happens. A replay has no triggers, but only the faults that they have set off.
fn outline(trace: &[TraceEvent]) -> Vec<String> {
    let events = trace.iter().filter(|event| event.kind != "trigger");
    events
        .map(|it| format!("{} {} {:?} {:?}", it.t, it.kind, it.node, it.client))
        .collect()
}

#[test]
fn a_replay_equals_the_run_even_if_many_events_share_an_instant() {
    let crowded = [
        ("network.latency", "1ms"),
        ("network.client_latency", "0ms"),
        ("disk.sync", "1ms"),
        ("workload.think", "200ms"),
        ("workload.aimed", "1ns"),
        ("time.chaos", "2s"),
    ];
    // A trace of Paxos inspects its whole log at each event, so the busy runs are short.
    for set in [&[("time.chaos", "5s")][..], &crowded, &[("workload.operations", "2")]] {
        let scenario = chase(set);
        for seed in 0..3 {
            let options = RunOptions {
                run_plan: true,
                trace: true,
                ..RunOptions::default()
            };
            let first = run(&scenario, seed, options);
            let plan = first.run_plan.unwrap();
            assert!(plan.operations() > 20);
            let decisions = DecisionSource::Given(plan.decisions.clone());
            let replay = RunRequest::new(&scenario, seed, options)
                .with_plan(&plan, &decisions)
                .execute();
            assert!(
                outline(&replay.trace) == outline(&first.trace),
                "seed {seed} with {set:?}"
            );
        }
    }
}
