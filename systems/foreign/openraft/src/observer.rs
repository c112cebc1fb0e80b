//! Reports to the checkers and the trace what the library asks of its storage.
//!
//! The properties count entries from 1 and allow one leader in a term. openraft counts from 0 and orders leaders by
//! term and then by node. So indices are reported one higher, and term 3 of n2 as term 302.

use crate::host::{Host, Io};
use crate::log::{Record, Stored};
use crate::machine::State;
use crate::node::Ctx;
use crate::types::{Entry, LogId, Membership, Types, Vote};
use openraft::{EntryPayload, LogIdOptionExt};
use squall::kit::{LogMark, encode};
use squall::logbook::{Logbook, Members, RecoveredState, Role, digest};
use squall::prelude::*;

pub(crate) fn term(leader: &openraft::alias::LeaderIdOf<Types>) -> u64 {
    leader.term * 100 + u64::from(leader.node_id)
}

fn position(id: Option<LogId>) -> LogMark {
    LogMark {
        index: id.next_index(),
        term: id.map_or(0, |id| term(&id.leader_id)),
    }
}

fn mark(entry: &Entry) -> EntryMark {
    let LogMark { index, term } = position(Some(entry.log_id));
    let digest = digest(&encode(&entry.payload), 0);
    EntryMark { index, term, digest }
}

fn members(membership: &Membership) -> Members {
    let sets = membership.get_joint_config().iter().rev();
    let mut sets = sets.map(|set| set.iter().copied().map(u32::from).collect());
    Members {
        voters: sets.next().unwrap_or_default(),
        outgoing: sets.next().unwrap_or_default(),
        learners: membership.learner_ids().map(u32::from).collect(),
    }
}

fn configuration(entry: &Entry) -> Option<(u64, Members)> {
    let EntryPayload::Membership(membership) = &entry.payload else {
        return None;
    };
    Some((entry.log_id.index + 1, members(membership)))
}

/// Returns the configurations in the snapshot and in the entries that are not purged.
pub(crate) fn list_configurations(stored: &Stored) -> Vec<Members> {
    let in_log = stored
        .entries
        .values()
        .filter_map(|entry| Some(configuration(entry)?.1));
    in_log.chain([members(stored.snapshot.members.membership())]).collect()
}

/// Returns the entries after the snapshot.
fn tail(stored: &Stored) -> impl DoubleEndedIterator<Item = &Entry> {
    stored
        .entries
        .range(stored.snapshot.applied.next_index()..)
        .map(|(_, entry)| entry)
}

/// Reports what a server has recovered from its disk.
pub(crate) fn booted(host: &Host, ctx: &mut Ctx<'_>) -> Logbook {
    let stored = host.stored.borrow();
    let commit = stored.committed.max(stored.snapshot.applied).next_index();
    let found = RecoveredState {
        term: stored.vote.map_or(0, |vote| term(&vote.leader_id)),
        vote: stored.vote.map(|vote| vote.leader_id.node_id.into()),
        snapshot: position(stored.snapshot.applied),
        entries: tail(&stored).map(mark).collect(),
        commit,
    };
    let mut book = Logbook::new(found, ctx);
    book.committed(commit, ctx);
    members_in_force(host);
    if let Some(vote) = stored
        .vote
        .filter(|vote| vote.committed && host.config.restores_leader())
    {
        voted(vote, &mut book, ctx);
    }
    book
}

fn voted(vote: Vote, book: &mut Logbook, ctx: &mut Ctx<'_>) {
    let node = vote.leader_id.node_id;
    let role = match (node == ctx.id().0, vote.committed) {
        (true, true) => Role::Leader,
        (true, false) => Role::Candidate,
        (false, _) => Role::Follower,
    };
    book.set_role(role, term(&vote.leader_id), Some(node.into()), ctx);
}

/// Reports a change in memory, and notes what to report when it is durable.
pub(crate) fn written(record: &Record, io: &mut Io, ctx: &mut Ctx<'_>) {
    let Io { book, unsynced, .. } = io;
    match record {
        Record::Vote(vote) => {
            voted(*vote, book, ctx);
            let (term, voted_for) = (book.term(), Some(vote.leader_id.node_id.into()));
            unsynced.push(Observation::DurableHardState { term, voted_for });
        }
        Record::Append(entries) => {
            let marks: Vec<_> = entries.iter().map(mark).collect();
            book.appended(&marks, ctx);
            unsynced.extend(marks.into_iter().map(Observation::DurableAppended));
            for (index, members) in entries.iter().filter_map(configuration) {
                book.configured(index, &members, ctx);
            }
        }
        Record::Truncate(from) => {
            book.truncated(*from, ctx);
            unsynced.push(Observation::DurableTruncated { from: from + 1 });
        }
        Record::Committed(last) => book.committed(last.next_index().max(io.final_commit), ctx),
        Record::Purge(_) | Record::Snapshot(_) => {}
    }
}

/// Returns the configuration that the log ends with, and its index.
fn latest_members(stored: &Stored) -> Option<(u64, Members)> {
    let State {
        applied,
        members: of_snapshot,
        ..
    } = &stored.snapshot;
    let of_snapshot = || applied.map(|last| (last.index + 1, members(of_snapshot.membership())));
    tail(stored).rev().find_map(configuration).or_else(of_snapshot)
}

/// Reports the configuration that the log now ends with. Commits are checked against it, not against the library's.
pub(crate) fn members_in_force(host: &Host) {
    if let Some((index, members)) = latest_members(&host.stored.borrow()) {
        host.effect(move |io, ctx| io.book.acts_under(index, &members, ctx));
    }
}

/// Notes that the library is told that `node` has stored the entries up to `last`.
pub(crate) fn acknowledged(host: &Host, node: u16, last: Option<LogId>) {
    if let Some(last) = last {
        let mut acknowledged = host.acknowledged.borrow_mut();
        let known = acknowledged.entry(node).or_insert(last);
        *known = last.max(*known);
    }
}

/// Reports a leader's final commit, before its vote is replaced.
///
/// A leader that handles an acknowledgement and a higher vote together commits and steps down. It saves that commit
/// only later, as a follower, and its metrics are late too. So the commit is worked out here: the last entry of the
/// leader's own that a quorum has acknowledged. The checkers hold it against the disks like any other.
pub(crate) fn leaves_vote(host: &Host) {
    let (stored, acknowledged) = (host.stored.borrow(), host.acknowledged.borrow());
    let led = stored
        .vote
        .filter(|vote| vote.committed && vote.leader_id.node_id == host.id);
    let (Some(vote), Some((_, members))) = (led, latest_members(&stored)) else {
        return;
    };
    let is_held = |last: &LogId| members.has_quorum(|node| acknowledged.get(&(node as u16)) >= Some(last));
    let own = acknowledged.values().filter(|last| last.leader_id == vote.leader_id);
    let committed = own.copied().filter(is_held).max();
    if committed > stored.committed {
        host.effect(move |io, ctx| {
            io.final_commit = committed.next_index();
            io.book.committed(io.final_commit, ctx);
        });
    }
}

pub(crate) fn vote_cast(host: &Host, vote: Vote) {
    let (term, candidate) = (term(&vote.leader_id), vote.leader_id.node_id.into());
    host.effect(move |io, _| io.book.note(Observation::VoteCast { term, candidate }));
}

/// Reports the response to an append of the leader `vote`, which says that the log is stored up to `last`.
pub(crate) fn answered_append(host: &Host, vote: Vote, last: Option<LogId>) {
    let (leader, term) = (NodeId(vote.leader_id.node_id), term(&vote.leader_id));
    host.effect(move |io, _| io.book.acknowledged(leader, term, last.next_index()));
}

pub(crate) fn applied(host: &Host, entry: &Entry) {
    let (entry, state) = (mark(entry), digest(&encode(&*host.state.borrow()), 0));
    host.effect(move |io, ctx| io.book.applied(entry, state, ctx));
}

pub(crate) fn built(host: &Host, snapshot: &State) {
    let (last, size) = (position(snapshot.applied), encode(snapshot).len() as u64);
    host.effect(move |io, ctx| io.book.snapshot(last, size, ctx));
}

/// Reports that the stored snapshot is a leader's, and has replaced the state.
pub(crate) fn installed(host: &Host) {
    let stored = host.stored.borrow();
    let kept: Vec<_> = tail(&stored).map(|entry| term(&entry.log_id.leader_id)).collect();
    let last @ LogMark { index, term } = position(stored.snapshot.applied);
    host.effect(move |io, ctx| {
        if kept.is_empty() {
            io.book.installed(last, ctx);
        } else {
            io.book.installed_before(last, kept, ctx);
        }
        io.unsynced.push(Observation::DurableInstalled { term, index });
    });
    members_in_force(host);
}
