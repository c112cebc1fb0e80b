//! Clusters of up to 64 nodes run, replay and shrink.

use crate::{load_body, load_builtin, shrink_within};
use squall_engine::internal::capsule::Capsule;
use squall_engine::operation::Operation;
use squall_engine::run::{RunOptions, run};
use squall_engine::scenario::Scenario;
use squall_run::recovery::keeps_majority;

fn resized(name: &str, nodes: u16, clients: u16) -> Scenario {
    let (nodes, clients) = (nodes.to_string(), clients.to_string());
    load_builtin(name, &[("cluster.nodes", &nodes), ("workload.clients", &clients)])
}

#[test]
fn faults_name_the_last_of_64_nodes_and_the_capsule_replays() {
    let scenario = load_body(
        "large",
        "cluster.nodes = 64
        time.chaos = '1s'
        workload = { clients = 256, keys = 64, operations = 1 }
        fault = [
            { kind = 'partition', at = '400ms', for = '100ms', split = 'n0 n1 n40 | n40 n63' },
            { kind = 'impair', at = '500ms', for = '100ms', between = 'n62 n63', loss = '50%' },
            { kind = 'cut-links', at = '600ms', for = '100ms', links = ['n63>n32'] },
            { kind = 'isolate', at = '700ms', for = '100ms', target = 'n63', keeps = 31 },
            { kind = 'wipe', at = '800ms', for = '100ms', target = 'n63', identity = 'old' },
        ]",
    );
    let capsule = Capsule::of_seed("large", &scenario, 0, None).unwrap();
    assert_eq!(capsule.signature(), None);
    assert!(capsule.run_plan.damageable.contains(63));
    assert_eq!(capsule.run_plan.damageable.iter().count(), 31);
    // The partition is four cuts between sets, not one for each of its 242 links.
    assert_eq!(capsule.size().faults, 8);
    let stored = Capsule::parse("stored", &capsule.to_json()).unwrap();
    assert_eq!(
        stored.run(RunOptions::default()).digest.to_string(),
        capsule.outcome.digest
    );
}

#[test]
fn a_swarm_keeps_a_large_size() {
    for pairwise in [false, true] {
        let body = format!("cluster.nodes = 12\ntime.chaos = '1s'\nswarm.pairwise = {pairwise}");
        let scenario = load_body("large", &body);
        for seed in 0..3 {
            let capsule = Capsule::of_seed("large", &scenario, seed, None).unwrap();
            assert_eq!(capsule.scenario.cluster.nodes.options(), [12]);
        }
    }
}

#[test]
fn a_swarm_changes_the_members_of_a_cluster_without_room_for_spares() {
    // This seed also draws an upgrade, which must then leave pre-vote alone.
    assert_eq!(run(&resized("pairwise", 64, 2), 3, RunOptions::default()).failure, None);
}

#[test]
fn one_sticky_client_finds_the_leader_among_25() {
    let scenario = load_body(
        "large",
        "cluster.nodes = 25\ntime.chaos = '2s'\nworkload = { clients = 1, sticky = true }",
    );
    for seed in 0..3 {
        let size = Capsule::of_seed("large", &scenario, seed, None).unwrap().size();
        assert!(size.operations > 10, "seed {seed}: {size:?}");
    }
}

#[test]
fn a_failure_at_25_nodes_shrinks_to_few_within_few_attempts() {
    let bug = raft_kv::bug("E3").unwrap();
    let capsule = Capsule::of_seed("calm", &resized("calm", 25, 50), 0, Some(bug)).unwrap();
    let shrunk = shrink_within(&capsule, 1, 10).unwrap();
    assert_eq!(shrunk.capsule.signature(), capsule.signature());
    assert!(
        shrunk.after.nodes <= 3 && shrunk.after.clients <= 4,
        "{:?}",
        shrunk.after
    );
}

#[test]
fn a_majority_is_judged_without_trying_every_order_of_commands() {
    let voters = Vec::from_iter(0..63);
    let mut commands = Vec::from_iter((0..40).map(|node| Operation::Leave { node }));
    // At worst n40 to n62 remain, of which 11 may be gone.
    assert!(keeps_majority(&voters, &commands, &|node| node >= 52));
    assert!(!keeps_majority(&voters, &commands, &|node| node >= 51));
    commands.push(Operation::Join {
        node: 63,
        learner: false,
    });
    assert!(!keeps_majority(&voters, &commands, &|node| node >= 52));
}
