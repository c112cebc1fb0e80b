//! Records in the trace every change that a core makes to its term, vote, log and configuration.
//!
//! A boot records the recovered state in full, and each input records what it changed. A reader therefore knows the
//! node's state at every event without guessing.

use super::node::Ctx;
use super::tracker::Transition;
use raft_core::{Configuration, EntryId, HardState, Index, Log, Output, Raft, Role};
use simulator::internal::trace::events::{
    Append, Commit, Compact, Configured, Install, Lease, Recovered, RetainedLog, RoleChanged, Snapshot, TracedRole,
    Truncate, Vote, spans,
};
use simulator::trace::events::LogMark;
use std::hint::cold_path;

/// Records the state that a core has started with.
pub(super) fn booted(raft: &Raft, applied: Index, ctx: &mut Ctx<'_>) {
    let HardState { term, voted_for } = raft.hard_state();
    ctx.tell(|| Recovered {
        term,
        vote: voted_for.map(|candidate| candidate.0),
        snapshot: snapshot(raft),
        log: retained(raft.log()),
        commit: raft.commit_index(),
        applied,
    });
    // Readers assume that a node boots as a follower.
    if raft.role() != Role::Follower {
        let role = traced_role(raft.role());
        ctx.tell(|| RoleChanged { role, term });
    }
    configured(raft, ctx);
}

/// Records the changes of one input, before its `outputs` are executed.
pub(super) fn handled(transition: &Transition, raft: &Raft, outputs: &[Output], ctx: &mut Ctx<'_>) {
    let Transition { before, after } = transition;
    let HardState { term, voted_for } = after.hard_state;
    if transition.changes_role_or_term() {
        cold_path();
        let role = traced_role(after.role);
        ctx.tell(|| RoleChanged { role, term });
    }
    let is_entered = transition.changes_term();
    // Readers assume that a new term clears the vote.
    if (voted_for != before.hard_state.voted_for || is_entered) && (voted_for.is_some() || !is_entered) {
        cold_path();
        let candidate = voted_for.map(|candidate| candidate.0);
        ctx.tell(|| Vote { term, candidate });
    }
    let rolled_back = log_changed(transition, raft, outputs, ctx);
    if after.commit != before.commit {
        let (index, was) = (after.commit, before.commit);
        ctx.tell(|| Commit { index, was });
    }
    if after.configuration != before.configuration || rolled_back.is_some_and(|from| from <= after.configuration) {
        configured(raft, ctx);
    }
    if after.lease_until != before.lease_until {
        let until = after.lease_until;
        ctx.tell(|| Lease { until });
    }
}

/// Records the changes to the in-memory log. Returns the first entry that was replaced, if any.
fn log_changed(transition: &Transition, raft: &Raft, outputs: &[Output], ctx: &mut Ctx<'_>) -> Option<Index> {
    let Transition { before, after } = transition;
    let restored = outputs.iter().rev().find_map(|output| match output {
        Output::Restore(snapshot) => Some(snapshot.last),
        _ => None,
    });
    if let Some(EntryId { term, index }) = restored {
        cold_path();
        let log = raft.log();
        ctx.tell(|| Install {
            index,
            term,
            log: retained(log),
        });
        return Some(0);
    }
    let (mut last, mut replaced) = (before.last_index, None);
    for output in outputs {
        let Output::Persist(persist) = output else { continue };
        if let Some(from) = persist.truncate.filter(|from| *from <= last) {
            cold_path();
            let was = std::mem::replace(&mut last, from - 1);
            ctx.tell(|| Truncate { last: from - 1, was });
            replaced = Some(replaced.map_or(from, |earlier: Index| earlier.min(from)));
        }
        if let (Some(first), Some(end)) = (persist.entries.first(), persist.entries.last()) {
            let was = std::mem::replace(&mut last, end.index);
            ctx.tell(|| Append {
                last: end.index,
                was,
                terms: spans(first.index, persist.entries.iter().map(|entry| entry.term)),
            });
        }
    }
    if after.snapshot != before.snapshot {
        let bytes = raft.snapshot().map_or(0, |snapshot| snapshot.data.len() as u64);
        let LogMark { index, term } = snapshot(raft);
        ctx.tell(|| Snapshot { index, term, bytes });
    }
    if after.start != before.start {
        let EntryId { index, term } = raft.log().start();
        ctx.tell(|| Compact { index, term });
    }
    replaced
}

#[cold]
fn configured(raft: &Raft, ctx: &mut Ctx<'_>) {
    let (index, configuration) = raft.configuration();
    ctx.tell(|| {
        let ids = |list: &[raft_core::NodeId]| list.iter().map(|id| id.0).collect();
        let Configuration {
            voters,
            outgoing,
            learners,
            learners_next,
        } = configuration;
        // Voters that are to become learners vote until then, and are among the outgoing ones.
        let learners = learners
            .iter()
            .chain(learners_next.iter().filter(|_| outgoing.is_empty()));
        Configured {
            index,
            voters: ids(voters),
            outgoing: ids(outgoing),
            learners: learners.map(|id| id.0).collect(),
        }
    });
}

fn snapshot(raft: &Raft) -> LogMark {
    let last = raft.snapshot().map_or_else(EntryId::default, |snapshot| snapshot.last);
    mark(last)
}

fn mark(EntryId { term, index }: EntryId) -> LogMark {
    LogMark { index, term }
}

fn retained(log: &Log) -> RetainedLog {
    RetainedLog::new(
        mark(log.start()),
        log.from(log.start().index + 1).map(|entry| entry.term),
    )
}

fn traced_role(role: Role) -> TracedRole {
    match role {
        Role::Follower => TracedRole::Follower,
        Role::PreCandidate => TracedRole::PreCandidate,
        Role::Candidate => TracedRole::Candidate,
        Role::Leader => TracedRole::Leader,
    }
}
