//! Faults find a system's leader, and follow its pace.

use super::systems::Kind;
use super::turns::find_plan;
use super::{HEAD, load, register, signatures, sweep};
use squall::run::{RunOptions, guarded};
use squall::scenario::parse;
use squall::simulator::{Endpoint, FaultAction, NodeId, Target};

#[test]
fn faults_find_a_leader_that_reports_no_role() {
    let fault = "[[fault]]\nkind = \"isolate\"\ntarget = \"leader\"\nevery = \"4s\"\nfor = \"3500ms\"";
    let text = format!("{HEAD}[cluster]\nnodes = 5\n[network]\ninfer_leader = true\n{fault}");
    let scenario = parse("mine", &text, &[], &register(Kind::Elects).known).unwrap();
    let mut faults = find_plan(&scenario, 0).faults;
    faults.retain(|fault| matches!(fault.action, FaultAction::Isolate { .. }));
    let hit: Vec<_> = faults.iter().filter_map(|fault| fault.action.target()).collect();
    // Of the nodes that are not cut off, the lowest has the shortest timeout.
    assert_eq!(hit, [0, 1, 0, 1].map(|node| Target::Node(NodeId(node))));
}

#[test]
fn the_swarm_follows_the_timeouts_that_a_system_really_has() {
    let [slow, without_leader] = [Kind::Elects, Kind::Cache].map(|kind| {
        let swarm = load(kind, "swarm", &[("swarm.turnover", "100%")]);
        squall::swarm::resolve(&swarm, 0).unwrap().time.chaos_ns
    });
    assert!(slow >= 10 * without_leader, "{slow} and {without_leader}");
}

const AROUND: &str = "[cluster]\nnodes = 5\n[network]\ninfer_leader = true\n\
                      [[fault]]\nkind = \"partition\"\nfor = \"1s\"\naround_observed = true\n";

#[test]
fn a_partition_can_leave_the_leader_with_a_minority() {
    let text = format!("{HEAD}{AROUND}split = \"even\"\nwhen = \"leader:new\"");
    let scenario = parse("mine", &text, &[], &register(Kind::Elects).known).unwrap();
    assert!(scenario.to_toml().contains("around_observed = true"));
    for seed in 0..10 {
        let faults = find_plan(&scenario, seed).faults;
        let FaultAction::Cut { from, to, .. } = &faults[0].action else {
            panic!("{faults:?}");
        };
        assert_eq!((from.len(), to.len()), (2, 3));
        assert!(from.contains(&Endpoint::Node(NodeId(0))), "seed {seed}: {from:?}");
    }
}

#[test]
fn a_partition_without_an_observed_node_or_a_smaller_group_is_refused() {
    for keys in [
        "split = \"even\"\nat = \"1s\"",
        "split = \"ring\"\nwhen = \"leader:new\"",
    ] {
        let text = format!("{HEAD}{AROUND}{keys}");
        let error = parse("mine", &text, &[], &register(Kind::Elects).known).unwrap_err();
        assert!(error.to_string().contains("needs an observed node"), "{error}");
    }
}

#[test]
fn one_turn_through_the_themes_has_a_long_outage() {
    let swarm = load(Kind::GivesUp, "swarm", &[("swarm.turnover", "100%")]);
    assert_eq!(signatures(&sweep(swarm, 18)), ["recovers/converge-lonely"]);
}

#[test]
fn a_longer_pause_after_refusals_saves_events() {
    let [usual, paused] = ["0ms", "200ms"].map(|pause| {
        let scenario = load(Kind::RefusesCas, "calm", &[("workload.retry_pause", pause)]);
        guarded(&scenario, 0, RunOptions::default()).events
    });
    assert!(3 * paused < usual, "{paused} and {usual}");
}

#[test]
fn the_swarm_aims_requests_only_if_it_has_seen_leaders() {
    let aims = [Kind::Elects, Kind::Cache].map(|kind| {
        let swarm = load(kind, "swarm", &[("swarm.turnover", "100%")]);
        squall::swarm::resolve(&swarm, 0).unwrap().workload.is_aimed()
    });
    assert_eq!(aims, [true, false]);
}
