//! A change of members takes no more steps than it needs, ends with the members that were asked for, and is answered
//! then (thesis, chapter 4).

use super::words::Words;
use super::{Turn, Verdict};
use raft_core::{Configuration, Content, Index, Input, Members, NodeId, Outcome, Raft, Refusal, RequestId};
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// The voters when the latest request arrived.
    voters: BTreeSet<NodeId>,
    /// The learners then, with their match indexes.
    learners: Vec<(NodeId, Index)>,
    pending: Option<(RequestId, Members)>,
}

impl Changes {
    /// Records the members that a request finds.
    #[cold]
    pub fn asked(&mut self, raft: &Raft) {
        let active = raft.configuration().1;
        let learners = raft.peers().iter().filter(|peer| active.learners.contains(&peer.id));
        self.learners = learners.map(|peer| (peer.id, peer.match_index())).collect();
        self.voters = set(&active.voters);
    }

    /// Returns why a leader cannot change to `members` now.
    #[cold]
    pub fn obstacle(&self, turn: &Turn<'_>, Members { voters, learners }: &Members) -> Option<Refusal> {
        let before = turn.before;
        let lags = |(id, has): &(NodeId, Index)| {
            voters.contains(id) && has + turn.config.max_promotion_lag < before.last_index
        };
        let is_distinct = set(voters).union(&set(learners)).count() == voters.len() + learners.len();
        if !turn.is_of_term(before.commit) {
            Some(Refusal::NotReady)
        } else if before.joint || before.configuration_index > before.commit {
            Some(Refusal::ChangeInProgress)
        } else if self.learners.iter().any(lags) {
            Some(Refusal::NotCaughtUp)
        } else {
            (!is_distinct || !(1..=Configuration::MAX_VOTERS).contains(&voters.len())).then_some(Refusal::BadMembers)
        }
    }

    #[inline]
    pub fn check(&mut self, turn: &Turn<'_>, is_accepted: bool) -> Verdict {
        let after = turn.after;
        if let (Input::ChangeMembership { id, members }, true) = (turn.input, is_accepted) {
            require!(
                after.configuration_index > turn.before.last_index,
                "change-not-begun",
                "does not begin a valid change to {}",
                members.words()
            );
            let differing = self.voters.symmetric_difference(&set(&members.voters)).count();
            require!(
                after.joint == (differing > 1),
                "change-steps",
                "changes to {} {} a joint configuration, although the voters differ in {differing} of the nodes",
                members.words(),
                if after.joint { "through" } else { "without" }
            );
            self.pending = Some((*id, members.clone()));
        }
        check_active(turn)?;
        let is_committed = after.configuration_index <= after.commit;
        if turn.leads() && is_committed && (after.joint || !after.voter) {
            require!(
                !turn.is_of_term(after.commit),
                "change-stuck",
                "goes on leading although the committed configuration at entry {} is joint or excludes it",
                after.configuration_index
            );
        }
        let Some((id, members)) = &self.pending else {
            return Ok(());
        };
        let (outcome, active) = (turn.outcome(*id), turn.raft.configuration().1);
        let is_right = match outcome {
            None => turn.leads() && !is_committed,
            Some(Outcome::Committed { .. }) => {
                is_committed
                    && !after.joint
                    && (set(&active.voters), set(&active.learners)) == (set(&members.voters), set(&members.learners))
            }
            Some(outcome) => outcome == Outcome::Unknown && !turn.leads(),
        };
        require!(
            is_right,
            "change-outcome",
            "answers the change to {} with {}, while it has {}",
            members.words(),
            outcome.words(),
            active.words()
        );
        self.pending.take_if(|_| outcome.is_some());
        Ok(())
    }
}

/// The members come from the log: its first entry has them, and they follow every truncation and snapshot.
#[inline(always)]
fn check_active(turn: &Turn<'_>) -> Verdict {
    let after = turn.after;
    require!(
        after.last_index == 0 || after.configuration_index > 0,
        "members-not-in-log",
        "has a log without members"
    );
    if turn.has_restored() || turn.persist.is_some_and(|persist| persist.truncate.is_some()) {
        std::hint::cold_path();
        let mut entries = (after.snapshot_index + 1..=after.last_index)
            .rev()
            .map_while(|index| turn.raft.log().entry(index));
        let in_log = entries.find_map(|entry| match &entry.content {
            Content::Configuration(members) => Some(&**members),
            _ => None,
        });
        let (due, active) = (
            in_log.or(turn.raft.snapshot().map(|snapshot| &snapshot.configuration)),
            turn.raft.configuration().1,
        );
        require!(
            due == Some(active),
            "members-not-in-log",
            "acts under {}, but its log has {}",
            active.words(),
            due.words()
        );
    }
    Ok(())
}

#[cold]
fn set(nodes: &[NodeId]) -> BTreeSet<NodeId> {
    // To collect them would compile a sort as well.
    let mut set = BTreeSet::new();
    set.extend(nodes);
    set
}
