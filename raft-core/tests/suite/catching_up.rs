//! The options for followers that lag: `pace_replication` and `keep_entries_for_followers`.

use crate::common::Cluster;
use crate::common::orders::defaults;
use crate::options::led;
use raft_core::{Config, NodeId, Options, Output};

fn snapshots_at_every_entry(config: &mut Config) {
    config.snapshot_threshold = Some(1);
    config.snapshot_tail = 0;
    config.snapshot_chunk_bytes = 2;
    config.max_snapshot_chunks_inflight = 1;
}

/// Returns how many messages of a `kind` were sent to node 3 since the last call.
fn count_sent(cluster: &mut Cluster, kind: &str) -> usize {
    let is_counted = |output: &&Output| matches!(output, Output::Send(message) if message.to == NodeId(3) && message.body.name() == kind);
    let said = cluster.said.replace(Vec::new()).unwrap_or_default();
    said.iter().filter(is_counted).count()
}

/// Settles the cluster, but leaves the messages to node 3 on the wire.
fn settle_and_delay(cluster: &mut Cluster) {
    let mut delayed = std::mem::take(&mut cluster.wire);
    cluster.wire = delayed.extract_if(.., |message| message.to != NodeId(3)).collect();
    loop {
        delayed.extend(cluster.wire.extract_if(.., |message| message.to == NodeId(3)));
        match (1..=3).find(|id| !cluster.node(*id).writes.is_empty()) {
            Some(id) => cluster.persist(id).unwrap(),
            None if cluster.wire.is_empty() => break,
            None => cluster.deliver(0).unwrap(),
        }
    }
    cluster.wire = delayed;
}

/// Lets `ticks` heartbeat intervals pass, in each of which node 3 misses a command of `bytes`.
fn write_without_node_3(cluster: &mut Cluster, ticks: u64, bytes: usize) {
    for _ in 0..ticks {
        let request = cluster.asked.len() as u64 + 1;
        cluster.timeout(1).unwrap();
        cluster.propose(1, request, &vec![0; bytes]).unwrap();
        cluster.settle_between(|_, to| to != 3);
    }
}

#[test]
fn entries_that_are_only_late_are_not_sent_again() {
    for (options, is_sent_once) in [(Options::none(), false), (Options::recommended(), true)] {
        let mut cluster = led(options, defaults);
        cluster.said = Some(Vec::new());
        cluster.propose(1, 1, b"x").unwrap();
        for _ in 0..20 {
            cluster.timeout(1).unwrap();
            settle_and_delay(&mut cluster);
        }
        cluster.settle();
        assert_eq!(count_sent(&mut cluster, "append-entries") == 1, is_sent_once);
        assert_eq!(cluster.commands(3), [b"x"]);
    }
}

#[test]
fn lost_entries_are_sent_again_within_two_heartbeat_intervals_even_while_reads_send_all_heartbeats() {
    for reads in [0, 3] {
        let mut cluster = led(Options::recommended(), defaults);
        write_without_node_3(&mut cluster, 1, 1);
        for tick in 0..2 {
            for read in 0..reads {
                cluster.pass(1, 15_000_000).unwrap();
                cluster.read(1, 100 + 10 * tick + read).unwrap();
                cluster.settle();
            }
            assert_eq!(cluster.commands(3).len(), 0);
            cluster.timeout(1).unwrap();
            cluster.settle();
        }
        cluster.read(1, 200).unwrap();
        cluster.settle();
        assert_eq!(cluster.commands(3).len(), 1);
    }
}

#[test]
fn a_follower_needs_one_snapshot_however_much_is_compacted_while_it_receives_it() {
    let mut forgets = Options::recommended();
    forgets.keep_entries_for_followers = false;
    for (options, is_one_enough) in [(forgets, false), (Options::recommended(), true)] {
        let mut cluster = led(options, snapshots_at_every_entry);
        write_without_node_3(&mut cluster, 40, 100);
        cluster.said = Some(Vec::new());
        // Node 3 gets what was sent in one round only in the next, so a snapshot of ten chunks takes ten commands.
        for request in 100..160 {
            cluster.timeout(1).unwrap();
            cluster.propose(1, request, b"x").unwrap();
            settle_and_delay(&mut cluster);
            for _ in 0..cluster.wire.len() {
                cluster.deliver(0).unwrap();
            }
        }
        let said = cluster.said.take().unwrap();
        let restores = said
            .iter()
            .filter(|output| matches!(output, Output::Restore(_)))
            .count();
        assert_eq!(restores == 1, is_one_enough, "{restores}");
        assert_eq!(cluster.commands(3).len() >= 98, is_one_enough);
    }
}

#[test]
fn what_is_kept_for_a_follower_that_answers_and_stores_nothing_is_bounded() {
    let mut cluster = led(Options::recommended(), snapshots_at_every_entry);
    let mut kept_max = 0;
    for request in 1..=100 {
        cluster.timeout(1).unwrap();
        cluster.propose(1, request, &[0; 1024]).unwrap();
        while !cluster.wire.is_empty() || !cluster.node(1).writes.is_empty() || !cluster.node(2).writes.is_empty() {
            cluster.persist(1).unwrap();
            cluster.persist(2).unwrap();
            // Only heartbeats reach node 3.
            let wire = &mut cluster.wire;
            wire.retain(|message| message.to != NodeId(3) || message.body.name() == "heartbeat");
            if !wire.is_empty() {
                cluster.deliver(0).unwrap();
            }
        }
        let log = cluster.raft(1).log();
        kept_max = kept_max.max(log.last_index() - log.start().index);
    }
    assert!((60..=64).contains(&kept_max), "{kept_max} entries of 1 KiB");
}

#[test]
fn a_silent_follower_gets_no_chunks_of_each_new_snapshot_and_the_latest_when_it_returns() {
    let mut cluster = led(Options::recommended(), snapshots_at_every_entry);
    cluster.said = Some(Vec::new());
    write_without_node_3(&mut cluster, 40, 100);
    assert_eq!(count_sent(&mut cluster, "install-snapshot"), 1);
    let log = cluster.raft(1).log();
    assert_eq!(log.start().index, log.last_index(), "nothing is kept for it");
    for _ in 0..3 {
        cluster.timeout(1).unwrap();
        cluster.settle();
    }
    assert_eq!(
        count_sent(&mut cluster, "install-snapshot"),
        10,
        "the chunks of one snapshot"
    );
    assert_eq!(cluster.commands(3).len(), 40);
}
