//! What a driver may do, although ours does not. Each test shows one liberty of the contract in the README.

use crate::common::alone::{append, core, disk_of, from_2, replies};
use crate::common::orders::{defaults, outputs, refused, three_of_five};
use crate::common::{Cluster, MILLISECOND, snapshot_bytes};
use raft_core::{
    Body, Config, Configuration, DurableState, EntryId, Input, NodeId, Options, Outcome, Output, Raft, Refusal,
    RequestId, RequestStamp, Snapshot, Term, Time,
};

/// A chunk of a snapshot of four bytes that ends at entry 9.
fn chunk(offset: u64, bytes: &[u8]) -> Body {
    Body::InstallSnapshot {
        last: EntryId { term: 1, index: 9 },
        configuration: Box::new(three_voters()),
        offset,
        total: 4,
        chunk: bytes.into(),
        stamp: RequestStamp::default(),
    }
}

fn three_voters() -> Configuration {
    Configuration::of((1..=3).map(NodeId).collect())
}

#[test]
fn chunks_from_the_leaders_of_two_terms_are_not_joined() {
    let mut raft = core(3, 1, &[], defaults);
    replies(&mut raft, from_2(1, chunk(0, b"ab")));
    // The same node, elected again after a restart, has listed the same state in another order.
    replies(&mut raft, from_2(2, chunk(2, b"ab")));
    assert_eq!(raft.receiving(), Some((9, 0)));
    replies(&mut raft, from_2(2, chunk(0, b"cd")));
    replies(&mut raft, from_2(2, chunk(2, b"ab")));
    assert_eq!(*raft.snapshot().expect("it is complete").data, *b"cdab");
}

/// Starts a follower with the same seed and disk as always, and returns the number of the first read that it forwards.
fn number_of_first_read(round: u64, now: u64, request: u64) -> u64 {
    let mut raft = restore(disk(&[1], None));
    let heartbeat = Body::AppendEntries {
        prev: EntryId { term: 1, index: 1 },
        entries: Vec::new(),
        commit: 1,
        quiesce: false,
        stamp: RequestStamp { round, session: 1 },
    };
    raft.handle(Time(now), from_2(1, heartbeat));
    match outputs(&mut raft, Input::Read { id: RequestId(request) }).pop() {
        Some(Output::Send(raft_core::Message {
            body: Body::ReadIndex { read },
            ..
        })) => read,
        other => panic!("the read is not forwarded: {other:?}"),
    }
}

#[test]
fn a_restart_with_the_same_seed_numbers_its_reads_anew_if_anything_else_differs() {
    let before = number_of_first_read(1, 1, 1);
    assert_ne!(number_of_first_read(2, 1, 1), before, "the leader's round");
    assert_ne!(number_of_first_read(1, 2, 1), before, "the clock");
    assert_ne!(number_of_first_read(1, 1, 2), before, "the request's id");
}

#[test]
fn a_leader_that_removes_itself_answers_the_proposals_behind_that() {
    // With `hand_over_on_removal` it would refuse them.
    let mut cluster = three_of_five().with_options(Options::none());
    cluster.change(1, 1, &[2, 3], &[]);
    cluster.propose(1, 2, b"late").unwrap();
    cluster.settle();
    assert!(matches!(cluster.outcome(1), Some(Outcome::Committed { .. })));
    assert_eq!(cluster.outcome(2), Some(Outcome::Unknown));
}

#[test]
fn a_deposed_leader_that_never_hears_another_gives_its_proposals_up() {
    let mut cluster = three_of_five();
    cluster.propose(1, 1, b"lost").unwrap();
    while cluster.outcome(1).is_none() {
        assert!(cluster.node(1).now < Time(32_000 * MILLISECOND), "no answer");
        cluster.timeout(1).unwrap();
        cluster.settle_between(|_, _| false);
    }
    assert_eq!(cluster.outcome(1), Some(Outcome::Unknown));
    assert!(cluster.node(1).now > Time(30_000 * MILLISECOND), "a partition may heal");
}

#[test]
fn a_learner_that_never_gets_its_read_index_gives_the_read_up() {
    let mut cluster = three_of_five();
    cluster.change(1, 1, &[1, 2, 3], &[4]);
    cluster.beat(4);
    cluster.propose(1, 2, b"missed").unwrap();
    cluster.settle_between(|_, to| to != 4);
    cluster.read(4, 3).unwrap();
    while let Some(at) = cluster.wire.iter().position(|message| {
        let is_append = matches!(message.body, Body::AppendEntries { .. });
        message.to != NodeId(4) || !is_append
    }) {
        cluster.deliver(at).unwrap();
    }
    assert_eq!(cluster.outcome(3), None);
    cluster.timeout(4).unwrap();
    assert_eq!(cluster.outcome(3), refused(Refusal::NoAnswer));
    assert_eq!(cluster.raft(4).next_deadline(), None);
}

/// A disk in term 1 with entries of `terms`, and perhaps a snapshot that ends at `last`.
fn disk(terms: &[Term], last: Option<EntryId>) -> DurableState {
    DurableState {
        snapshot: last.map(|last| Snapshot {
            last,
            configuration: three_voters(),
            data: snapshot_bytes(last.index),
        }),
        ..disk_of(1, terms)
    }
}

fn restore(disk: DurableState) -> Raft {
    Raft::restore(Config::new(NodeId(1), three_voters().voters, 1), disk, Time(0)).unwrap()
}

#[test]
fn a_snapshot_that_was_written_without_its_cut_of_the_log_replaces_that_log() {
    let last = EntryId { term: 2, index: 3 };
    for (terms, truncate) in [(&[][..], None), (&[1], Some(1)), (&[1, 1, 1, 1], Some(1))] {
        let mut raft = restore(disk(terms, Some(last)));
        assert_eq!((raft.log().start(), raft.log().last()), (last, last));
        let Some(Output::Persist(write)) = raft.poll_output() else {
            panic!("the write is not completed");
        };
        assert_eq!((write.truncate, write.start), (truncate, Some(last)));
        assert_eq!(write.hard_state.map(|hard_state| hard_state.term), Some(2));
    }
}

#[test]
fn a_snapshot_whose_last_entry_is_in_the_log_leaves_it_alone() {
    let mut raft = restore(disk(&[1, 1, 1], Some(EntryId { term: 1, index: 2 })));
    assert_eq!((raft.log().start().index, raft.log().last_index()), (0, 3));
    assert_eq!(raft.poll_output(), None);
}

#[test]
fn entries_that_were_written_before_their_term_give_the_node_that_term_and_no_vote_in_it() {
    let mut raft = restore(disk(&[1, 2], None));
    let last = raft.log().last();
    let request = Body::RequestVote { last, transfer: true };
    let refusal = Body::VoteReply { granted: false };
    assert_eq!(replies(&mut raft, from_2(2, request)), [(2, refusal)]);
}

#[test]
fn compacted_entries_may_stay_on_the_disk() {
    let start = EntryId { term: 1, index: 2 };
    let raft = restore(DurableState {
        start,
        ..disk(&[1, 1, 1], Some(start))
    });
    assert_eq!((raft.log().start(), raft.log().last_index()), (start, 3));
}

#[test]
fn a_request_for_a_snapshot_names_all_that_the_driver_has_applied() {
    let mut raft = core(2, 1, &[], |config| config.snapshot_threshold = Some(2));
    raft.handle(Time(1), from_2(1, append((0, 0), &[1; 5], 5)));
    let mut requests = Vec::new();
    while let Some(output) = raft.poll_output() {
        match output {
            Output::Apply(entry) => raft.handle(Time(1), Input::Applied(entry.index)),
            Output::TakeSnapshot { index } => requests.push(index),
            _ => {}
        }
    }
    assert_eq!(requests, [5]);
}

#[test]
fn a_snapshot_may_be_reported_before_its_entries_are() {
    let mut raft = core(2, 1, &[], defaults);
    outputs(&mut raft, from_2(1, append((0, 0), &[1; 5], 5)));
    let data = snapshot_bytes(4);
    outputs(&mut raft, Input::SnapshotTaken { index: 4, data });
    assert_eq!((raft.status().snapshot_index, raft.status().applied), (4, 4));
}

#[test]
fn a_state_machine_that_is_ahead_after_a_restart_is_asked_again_once_the_core_has_caught_up() {
    let mut raft = core(2, 1, &[], |config| config.snapshot_threshold = Some(1));
    outputs(&mut raft, from_2(1, append((0, 0), &[1; 2], 2)));
    let request = |index| [Output::TakeSnapshot { index }];
    assert_eq!(outputs(&mut raft, Input::Applied(1)), request(1));
    let data = snapshot_bytes(3);
    outputs(&mut raft, Input::SnapshotTaken { index: 3, data });
    assert_eq!(raft.snapshot(), None);
    assert_eq!(outputs(&mut raft, Input::Applied(2)), []);
    outputs(&mut raft, from_2(1, append((2, 1), &[1], 3)));
    assert_eq!(outputs(&mut raft, Input::Applied(3)), request(3));
}

#[test]
fn the_largest_limits_mean_no_limit() {
    let mut cluster = Cluster::founded_by(2, 3, 1, |config| {
        config.snapshot_threshold = Some(1);
        config.snapshot_tail = 0;
        config.snapshot_chunk_bytes = usize::MAX;
        config.max_snapshot_chunks_inflight = usize::MAX;
        config.max_promotion_lag = u64::MAX;
    });
    cluster.elect(1);
    cluster.change(1, 1, &[1, 2], &[3]);
    cluster.beat(8);
    cluster.change(1, 2, &[1, 2, 3], &[]);
    cluster.beat(8);
    assert!(matches!(cluster.outcome(2), Some(Outcome::Committed { .. })));
}
