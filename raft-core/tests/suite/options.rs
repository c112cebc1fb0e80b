//! Each of the [`Options`], beside what a node does without it. Those for followers that lag are in `catching_up`.

use crate::common::alone::{core, from_2};
use crate::common::orders::{defaults, outputs, refused};
use crate::common::{Cluster, MILLISECOND, snapshot_bytes};
use raft_core::{
    Body, Config, Configuration, DurableState, EntryId, NodeId, Options, Outcome, Output, Raft, Refusal, RequestStamp,
    Role, Time,
};

/// Three nodes with the `options`, led by node 1.
pub fn led(options: Options, configure: fn(&mut Config)) -> Cluster {
    let mut cluster = Cluster::new(3, 1, configure).with_options(options);
    cluster.elect(1);
    cluster.beat(2);
    cluster
}

#[test]
fn a_node_has_the_recommended_options_unless_it_is_given_others() {
    let config = Config::new(NodeId(1), vec![NodeId(1)], 0);
    let raft = Raft::restore(config, DurableState::default(), Time(0)).unwrap();
    assert_eq!(raft.options(), Options::recommended());
}

#[test]
fn followers_learn_of_a_commit_at_once() {
    for (options, applied) in [(Options::none(), 0), (Options::recommended(), 1)] {
        let mut cluster = led(options, defaults);
        cluster.propose(1, 1, b"x").unwrap();
        cluster.settle();
        assert_eq!([2, 3].map(|id| cluster.commands(id).len()), [applied; 2]);
    }
}

#[test]
fn the_pause_between_two_messages_to_a_follower_is_below_two_heartbeat_intervals() {
    let mut longest = 0;
    for phase in 0..50 {
        let mut cluster = led(Options::none(), defaults);
        cluster.pass(1, phase * MILLISECOND).unwrap();
        cluster.propose(1, 1, b"x").unwrap();
        cluster.settle();
        let last_sent = cluster.node(1).now;
        while cluster.wire.is_empty() {
            cluster.timeout(1).unwrap();
        }
        longest = longest.max(cluster.node(1).now.0 - last_sent.0);
    }
    assert_eq!(longest / MILLISECOND, 87, "one and three quarters of 50 ms");
}

#[test]
fn a_dead_follower_gets_one_window_of_chunks_and_the_rest_when_it_returns() {
    let mut sparing = Options::none();
    sparing.resend_chunks_sparingly = true;
    for (options, windows) in [(Options::none(), 30..40), (sparing, 1..2)] {
        let mut cluster = led(options, |config| {
            config.snapshot_threshold = Some(1);
            config.snapshot_tail = 0;
        });
        cluster.said = Some(Vec::new());
        cluster.propose(1, 1, b"x").unwrap();
        for _ in 0..100 {
            cluster.timeout(1).unwrap();
            cluster.settle_between(|_, to| to != 3);
        }
        let said = cluster.said.take().unwrap();
        let chunks = said.iter().filter(|output| match output {
            Output::Send(message) => message.to == NodeId(3) && message.body.name() == "install-snapshot",
            _ => false,
        });
        let chunks = chunks.count();
        assert!(windows.contains(&chunks), "{chunks} with {options:?}");
        for _ in 0..5 {
            cluster.timeout(1).unwrap();
            cluster.settle();
        }
        assert_eq!(cluster.commands(3), [b"x"]);
    }
}

#[test]
fn a_snapshot_whose_last_entry_is_in_the_log_is_not_restored() {
    let skips = Options::recommended();
    for (options, term, is_restored) in [(Options::none(), 1, true), (skips, 1, false), (skips, 2, true)] {
        let mut raft = core(3, 2, &[1, 1, 1], defaults).with_options(options);
        let snapshot = Body::InstallSnapshot {
            last: EntryId { term, index: 2 },
            configuration: Box::new(Configuration::of((1..=3).map(NodeId).collect())),
            offset: 0,
            total: 20,
            chunk: snapshot_bytes(2),
            stamp: RequestStamp::default(),
        };
        let outputs = outputs(&mut raft, from_2(2, snapshot));
        let restores = outputs.iter().any(|output| matches!(output, Output::Restore(_)));
        assert_eq!((restores, raft.commit_index()), (is_restored, 2));
    }
}

#[test]
fn a_leader_that_removes_itself_hands_over_without_a_timeout() {
    for (options, has_successor) in [(Options::none(), false), (Options::recommended(), true)] {
        let mut cluster = led(options, defaults);
        cluster.change(1, 1, &[2, 3], &[]);
        cluster.propose(1, 2, b"late").unwrap();
        cluster.settle();
        assert!(matches!(cluster.outcome(1), Some(Outcome::Committed { .. })));
        assert_ne!(cluster.role(1), Role::Leader);
        assert_eq!(cluster.leader().is_some(), has_successor);
        assert_eq!(cluster.outcome(2) == refused(Refusal::Transferring), has_successor);
    }
}
