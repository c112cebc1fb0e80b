//! Cluster membership (thesis, chapter 4) as plain data: quorums, transitions between sets of members, and the active
//! configuration of a log.

use crate::bugs::Planted;
use crate::quorum::{self, Vote};
use crate::types::{Content, Entry, Index, NodeId};
use alloc::vec::Vec;

/// The members that an operator asks for.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Members {
    /// The members that vote and form quorums.
    pub voters: Vec<NodeId>,
    /// The members that receive the log without a vote.
    pub learners: Vec<NodeId>,
}

/// The active membership. During a change from one set of voters to another, decisions need both sets (joint consensus;
/// thesis, section 4.3).
#[derive(Clone, PartialEq, Eq, Debug, Default, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Configuration {
    /// The voters; in a joint configuration, those of the new set.
    pub voters: Vec<NodeId>,
    /// The voters of the old set in a joint configuration; empty otherwise.
    pub outgoing: Vec<NodeId>,
    /// The members that receive the log without a vote.
    pub learners: Vec<NodeId>,
    /// Voters of the old set that become learners when the joint configuration is left. Until then they still vote.
    pub learners_next: Vec<NodeId>,
}

impl Configuration {
    /// The maximum number of voters in one set.
    pub const MAX_VOTERS: usize = 64;

    /// Creates a configuration with only these `voters`.
    #[must_use]
    pub fn of(voters: Vec<NodeId>) -> Self {
        Self {
            voters,
            ..Self::default()
        }
    }

    /// Returns whether decisions need two sets of voters.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the node votes in either set.
    #[must_use]
    #[inline]
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    /// Returns all members, without duplicates.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + '_ {
        let lists = [&self.voters, &self.outgoing, &self.learners, &self.learners_next];
        let earlier = move |at: usize, id: &NodeId| lists[..at].iter().any(|list| list.contains(id));
        (0..4).flat_map(move |at| lists[at].iter().copied().filter(move |id| !earlier(at, id)))
    }

    /// Whether the node is a member.
    #[must_use]
    pub fn contains(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.learners.contains(&id) || self.learners_next.contains(&id)
    }

    /// Returns the next configuration on the way to `members`. The change takes one step if at most one voter is added
    /// or removed (thesis, section 4.1), and goes through a joint configuration otherwise. Returns `None` if `members`
    /// has no voters, more than [`Self::MAX_VOTERS`], or a duplicate node.
    #[must_use]
    pub fn towards(&self, members: &Members) -> Option<Self> {
        assert!(!self.is_joint(), "one change at a time");
        let Members { voters, learners } = members;
        let all: Vec<NodeId> = voters.iter().chain(learners).copied().collect();
        let distinct = all.iter().enumerate().all(|(at, id)| !all[..at].contains(id));
        if voters.is_empty() || voters.len() > Self::MAX_VOTERS || !distinct {
            return None;
        }
        let gone = self.voters.iter().filter(|id| !voters.contains(id)).count();
        let come = voters.iter().filter(|id| !self.voters.contains(id)).count();
        if gone + come <= 1 {
            return Some(Self {
                voters: voters.clone(),
                learners: learners.clone(),
                ..Self::default()
            });
        }
        let (learners_next, learners) = learners.iter().partition(|id| self.voters.contains(id));
        Some(Self {
            voters: voters.clone(),
            outgoing: self.voters.clone(),
            learners,
            learners_next,
        })
    }

    /// Returns the configuration that follows this joint one.
    #[must_use]
    pub fn left(&self) -> Self {
        let learners = self.learners.iter().chain(&self.learners_next).copied().collect();
        Self {
            voters: self.voters.clone(),
            learners,
            ..Self::default()
        }
    }

    /// Returns the sets of voters that each need their own majority: one, or two while joint.
    pub(crate) fn voter_sets(&self) -> impl Iterator<Item = &[NodeId]> {
        let outgoing = self.is_joint().then_some(&self.outgoing[..]);
        core::iter::once(&self.voters[..]).chain(outgoing)
    }

    /// Returns the largest value reached by a majority of each set of voters, given each node's `value`. Returns 0 if
    /// there are no voters.
    #[must_use]
    #[inline(always)]
    pub fn reached(&self, value: impl Fn(NodeId) -> u64) -> u64 {
        let reached = reached_in(&self.voters, &value);
        if self.is_joint() {
            core::hint::cold_path();
            return reached.min(reached_in(&self.outgoing, &value));
        }
        reached
    }

    /// Returns the state of an election, given the nodes that have `granted` and `refused` their votes. Winning takes a
    /// majority of each set of voters.
    #[must_use]
    pub fn tally(&self, granted: &[NodeId], refused: &[NodeId]) -> Vote {
        let tally_in = |voters: &[NodeId]| {
            let count = |list: &[NodeId]| list.iter().filter(|id| voters.contains(id)).count();
            let quorum = quorum::majority(voters.len());
            // Most votes come while too few have been cast to decide, even if all of them count.
            if quorum::tally(voters.len(), quorum, granted.len(), refused.len()) == Vote::Pending {
                return Vote::Pending;
            }
            quorum::tally(voters.len(), quorum, count(granted), count(refused))
        };
        self.voter_sets().map(tally_in).fold(Vote::Won, Vote::and)
    }
}

/// Returns the largest `value` that a majority of `voters` reaches.
#[inline]
fn reached_in(voters: &[NodeId], value: &impl Fn(NodeId) -> u64) -> u64 {
    let quorum = quorum::majority(voters.len());
    // With a known length the sort is unrolled and stays in registers. A leader does this for nearly every reply.
    match *voters {
        [a, b, c] => quorum::reached(&mut [value(a), value(b), value(c)], quorum),
        [a, b, c, d, e] => quorum::reached(&mut [value(a), value(b), value(c), value(d), value(e)], quorum),
        _ => {
            // A small cluster does not pay for clearing the room that the largest needs.
            let room: &mut [u64] = if voters.len() <= 8 {
                &mut [0; 8]
            } else {
                &mut [0; Configuration::MAX_VOTERS]
            };
            let values = &mut room[..voters.len()];
            values.iter_mut().zip(voters).for_each(|(slot, id)| *slot = value(*id));
            quorum::reached(values, quorum)
        }
    }
}

/// Creates a non-joint configuration with these members.
impl From<Members> for Configuration {
    fn from(Members { voters, learners }: Members) -> Self {
        Self {
            voters,
            learners,
            ..Self::default()
        }
    }
}

/// The configurations in a log, oldest first. The last one is active from the moment it is appended, committed or not
/// (thesis, section 4.1), until its entry is removed.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Configurations {
    /// Each configuration with the index of its entry. Never empty: the first is the initial one or a snapshot's.
    history: Vec<(Index, Configuration)>,
    /// The node whose log this is.
    own: NodeId,
    /// The entry from which on that node votes in no configuration, or `Index::MAX` if it votes in the active one.
    /// It follows from `history`, and is kept because it is needed after every input.
    vote_ends_at: Index,
    planted: Planted,
}

impl Configurations {
    pub(crate) fn new(own: NodeId, index: Index, first: Configuration, planted: Planted) -> Self {
        let history = alloc::vec![(index, first)];
        let mut configurations = Self {
            history,
            own,
            vote_ends_at: 0,
            planted,
        };
        configurations.find_end_of_vote();
        configurations
    }

    /// Returns the active configuration. This is the single source of truth for it.
    #[inline(always)]
    pub(crate) fn active(&self) -> &Configuration {
        &self.history.last().expect("there is always one").1
    }

    /// The index of the entry that holds the active configuration.
    #[inline(always)]
    pub(crate) fn active_index(&self) -> Index {
        self.history.last().expect("there is always one").0
    }

    /// Returns the configuration that was active as of the entry at `index`, which must not be compacted.
    pub(crate) fn as_of(&self, index: Index) -> &Configuration {
        let at = self.history.partition_point(|(from, _)| *from <= index);
        &self.history[at.saturating_sub(1)].1
    }

    /// Whether the node votes in a configuration that may still decide: the one active as of `commit`, or any after it.
    #[inline(always)]
    pub(crate) fn may_be_voter(&self, commit: Index) -> bool {
        commit < self.vote_ends_at
    }

    /// Updates `vote_ends_at` after a change of `history`.
    #[cold]
    fn find_end_of_vote(&mut self) {
        let last_with_vote = self.history.iter().rposition(|(_, members)| members.is_voter(self.own));
        self.vote_ends_at = match last_with_vote {
            Some(last) => self.history.get(last + 1).map_or(Index::MAX, |(index, _)| *index),
            None => 0,
        };
    }

    /// Records the configurations among newly appended entries.
    #[inline(always)]
    pub(crate) fn append_all<'e>(&mut self, entries: impl Iterator<Item = &'e Entry>) {
        for entry in entries {
            if let Content::Configuration(configuration) = &entry.content {
                assert!(
                    entry.index > self.active_index(),
                    "configurations are appended in order"
                );
                self.history.push((entry.index, (**configuration).clone()));
                self.find_end_of_vote();
            }
        }
    }

    /// Records that the log was truncated at `from`.
    pub(crate) fn truncated(&mut self, from: Index) {
        let kept = self.history.partition_point(|(index, _)| *index < from).max(1);
        mutate!(self, ConfigNotRolledBack, self.history.truncate(kept) => ());
        self.find_end_of_vote();
    }

    /// Records that a snapshot with this configuration has replaced the log up to `index`. Later entries stay.
    pub(crate) fn restored(&mut self, index: Index, configuration: Configuration) {
        self.history
            .retain(|(at, _)| mutate!(self, JoinerAcceptsOlderConfig, *at > index => false));
        self.history.insert(0, (index, configuration));
        self.find_end_of_vote();
    }
}
