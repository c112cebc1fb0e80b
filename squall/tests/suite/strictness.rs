//! The keys that ask more of a system: final refusals, a wipe that is announced once, and bounds on growth.

use super::assumptions::write;
use crate::traced;
use raft_kv::RaftKv;
use simulator::{NodeId, Step, StepKind};
use squall::run::{RunOptions, run};
use squall::scenario::{Scenario, parse};
use squall::verdict::Failure;
use squall_run::run::{Probe, RunRequest};
use squall_run::system::StateMachine;
use squall_run::workloads::WorldOf;

const FINAL: &str = "[time]\nchaos = \"1s\"\n[network]\nclients = \"connections\"\n\
                     [workload]\nrefusals = \"final\"\nsticky = true\nmix = { write = 1 }\nthink = \"100ms..300ms\"";

fn find_failure(scenario: &Scenario, seeds: u64) -> Option<Failure> {
    (0..seeds).find_map(|seed| run(scenario, seed, RunOptions::default()).failure)
}

#[test]
fn a_refused_operation_is_given_up_and_left_out_of_the_history() {
    for system in ["raft-kv", "paxos"] {
        let report = traced(&write(system, FINAL, &[]), 0);
        assert_eq!(report.failure, None);
        let returns = report.trace.iter().filter(|event| event.kind == "return");
        let (refused, others): (Vec<_>, Vec<_>) =
            returns.partition(|event| event.fields.get("reply").unwrap().get("not-leader").is_some());
        assert!(!refused.is_empty(), "{system}");
        assert_eq!(report.history.len(), others.len(), "{system}");
    }
}

#[test]
fn a_refused_operation_that_takes_effect_is_a_failure() {
    // A late copy of a refused request does that, which is why a file cannot ask for this.
    let mut scenario = write(
        "raft-kv",
        FINAL,
        &[("network.duplicate", "100%"), ("network.duplicate_delay", "300ms")],
    );
    scenario.network.client_connections = false;
    let error = parse("again", &scenario.to_toml(), &[], &scenario.known).unwrap_err();
    assert!(error.to_string().contains("set `network.clients`"), "{error}");
    let failure = find_failure(&scenario, 30).unwrap();
    assert_eq!(failure.signature, "refusals/took-effect", "{failure}");
}

#[test]
fn a_wipe_that_is_announced_once_is_announced_until_the_node_has_synced() {
    let crash = |at| format!("[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\nat = \"{at}\"\nfor = \"50ms\"\n");
    let sections = format!(
        "[time]\nchaos = \"1500ms\"\n[disk]\nsync = \"10ms\"\n\
         [[fault]]\nkind = \"wipe\"\nidentity = \"old\"\ntarget = \"n1\"\nat = \"700ms\"\nfor = \"100ms\"\n{}{}",
        crash("805ms"),
        crash("1200ms")
    );
    for (notice, expected) in [("every-boot", [true; 3]), ("once", [true, true, false])] {
        let mut said = Vec::new();
        let look = |world: &WorldOf<StateMachine<RaftKv>>, step: &Step| {
            if step.kind == StepKind::Restarted {
                said.push(world.is_wiped(NodeId(1)));
                assert!(world.process(NodeId(1)).unwrap().raft().status().amnesia);
            }
        };
        let probe = Probe::new::<RaftKv>(look);
        let scenario = write("raft-kv", &sections, &[("disk.wipe_notice", notice)]);
        assert_eq!(
            RunRequest::new(&scenario, 0, RunOptions::default())
                .with_probe(probe)
                .execute()
                .failure,
            None
        );
        assert_eq!(said, expected, "{notice}");
    }
}

#[test]
fn a_log_and_a_disk_must_shrink_to_their_bounds_and_get_the_time_for_it() {
    let sections = "[time]\nchaos = \"1s\"\n[disk]\nsync = \"30ms\"\n[cluster]\nsnapshot_threshold = 2\n\
                    snapshot_tail = 0\n[workload]\nmix = { write = 1 }\n[expect]\nbounded = true";
    // With the options off, this seed ends while a snapshot is being written.
    let set = [
        ("workload.value_bytes", "8KiB"),
        ("system.core_options", "false"),
        ("system.flow_control", "false"),
    ];
    let mut scenario = write("raft-kv", sections, &set);
    assert_eq!(find_failure(&scenario, 6), None);
    // With no time at all, a snapshot that is still being written is one too few.
    scenario.time.settle_ns = 0;
    let failure = find_failure(&scenario, 6).unwrap();
    assert_eq!(failure.signature, "bounded/log", "{failure}");
}
