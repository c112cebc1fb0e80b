//! Detects *situations*: noteworthy states of a Raft cluster, such as a split vote, which reports count and faults can
//! wait for. `catalog` says when each counts as reached.
//!
//! The watcher keeps a view of each node, which it updates from what the node reports and what the simulator does to
//! it. All times are *true time*: the simulator's clock in nanoseconds, and not a node's, which may drift.

use super::cluster::{Connectivity, States};
use super::landmark::{ClusterShape, Landmark, Sighting, Trail};
use super::node_mask::{NodeMask, bit, first_nodes, select_nodes};
use super::view::{Lease, MemberMasks, NodeView};
use super::{ServiceSignal, Situation, Situations};
use checker::properties::{EntryMark, Observation, Role};
use simulator::NodeId;
use std::hint::cold_path;

/// The minimum number of truncated entries in a long divergence.
const LONG_DIVERGENCE: u64 = 5;
/// The window for a mass restart, in nanoseconds.
const MASS_RESTART_WINDOW: u64 = 1_000_000_000;
/// The number of terms whose candidates are remembered.
const TERMS: usize = 4;

/// Counts the situations that a run reaches. Observations do not allocate, except for crashes, new terms and
/// configurations.
#[derive(Clone, Debug)]
pub struct Watcher {
    now: u64,
    situations: Situations,
    views: Vec<NodeView>,
    founders: NodeMask,
    links: Connectivity,
    states: States,
    /// The highest index that any node knows to be committed.
    committed: u64,
    /// The leader of the latest term that had one, and that term.
    latest: Option<(usize, u64)>,
    /// The most recent elections.
    elections: [Election; TERMS],
    /// A lower bound on the next time that a lease is half spent, or `u64::MAX` if none is awaited.
    next_half: u64,
    /// The bit set of situations whose occurrences are queued for [`take`](Self::take).
    wanted: u128,
    queued: Vec<(Situation, Option<u32>)>,
    /// The bit set of situations that must not be reached at or after `forbidden_from`.
    forbidden: u128,
    forbidden_from: u64,
    /// The first forbidden situation that was reached.
    broken: Option<(Situation, Option<u32>)>,
    /// The *sightings* so far, if they are recorded: each situation, and each new *shape*, which is a coarse summary of
    /// how far the nodes disagree. A search for bugs uses them to tell which runs reach something new.
    trail: Option<Trail>,
    /// The situations that are still awaited, the next one last.
    awaited: Vec<Situation>,
    /// The time and the node of each crash, and of each change of status that left a node the primary.
    pub(crate) crashes: Vec<(u64, NodeId)>,
    pub(crate) primaries: Vec<(u64, NodeId)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Election {
    term: u64,
    candidates: NodeMask,
    is_won: bool,
}

impl Watcher {
    /// Creates a watcher for `nodes` nodes, of which the first `founders` are the initial voters.
    pub fn new(nodes: u16, founders: u16) -> Self {
        let founders = first_nodes(founders.into());
        Self {
            now: 0,
            situations: Situations::default(),
            views: vec![NodeView::new(founders); nodes.into()],
            founders,
            links: Connectivity::new(nodes.into(), |_, _| false),
            states: States::default(),
            committed: 0,
            latest: None,
            elections: [Election::default(); TERMS],
            next_half: u64::MAX,
            wanted: 0,
            queued: Vec::new(),
            forbidden: 0,
            forbidden_from: 0,
            broken: None,
            trail: None,
            awaited: Vec::new(),
            crashes: Vec::new(),
            primaries: Vec::new(),
        }
    }

    /// Sets the situations that the system can reach.
    #[must_use]
    pub fn admitting(mut self, situations: &[Situation]) -> Self {
        self.situations = Situations::of(situations.iter().copied());
        self
    }

    /// Forbids these situations starting at true time `from`, in nanoseconds. See [`broken`](Self::broken).
    pub fn forbid(&mut self, situations: impl Iterator<Item = Situation>, from: u64) {
        self.forbidden = situations.fold(0, |bits, situation| bits | situation.bit());
        self.forbidden_from = from;
    }

    /// Returns the first forbidden situation reached, with its node if it has one.
    pub fn broken(&self) -> Option<(Situation, Option<u32>)> {
        self.broken
    }

    /// Queues each future occurrence of `situation` for [`take`](Self::take).
    pub fn want(&mut self, situation: Situation) {
        self.wanted |= situation.bit();
    }

    /// Waits for `situations` to be reached in this order.
    pub fn wait_for(&mut self, situations: impl DoubleEndedIterator<Item = Situation>) {
        self.awaited = situations.rev().collect();
    }

    /// Returns whether a situation given to [`wait_for`](Self::wait_for) has yet to come.
    pub fn is_waiting(&self) -> bool {
        !self.awaited.is_empty()
    }

    /// Records sightings from now on.
    pub fn record_sightings(&mut self) {
        self.trail = Some(Trail::default());
    }

    /// Stops recording, and returns the sightings in order.
    pub fn take_sightings(&mut self) -> Vec<Sighting> {
        self.trail.take().map(|trail| trail.sightings).unwrap_or_default()
    }

    /// Records the cluster's shape if the event that has just ended changed it.
    #[inline]
    pub fn event_over(&mut self) {
        if let (Some(trail), Some((leader, term))) = (&mut self.trail, self.latest)
            && std::mem::take(&mut trail.is_stale)
        {
            cold_path();
            let shape = ClusterShape::of(&self.views, leader, term);
            if std::mem::replace(&mut trail.shape, shape) != shape {
                self.record_sighting(Landmark::Shape(shape));
            }
        }
    }

    /// Records a landmark for a search, if one has asked for them.
    fn record_sighting(&mut self, landmark: Landmark) {
        if let Some(trail) = &mut self.trail {
            cold_path();
            let at = simulator::Time(self.now);
            trail.sightings.push(Sighting { landmark, at });
        }
    }

    /// Notes that the shape may have changed, if `is_so` holds of the nodes.
    #[inline]
    fn mark_shape_stale_if(&mut self, is_so: impl FnOnce(&[NodeView]) -> bool) {
        if let Some(trail) = &mut self.trail {
            cold_path();
            trail.is_stale |= is_so(&self.views);
        }
    }

    /// Removes and returns the oldest queued occurrence, with its node if it has one.
    #[inline]
    pub fn take(&mut self) -> Option<(Situation, Option<u32>)> {
        (!self.queued.is_empty()).then(|| self.queued.remove(0))
    }

    /// Returns whether [`take`](Self::take) has an occurrence.
    #[inline]
    pub(crate) fn has_new_situations(&self) -> bool {
        !self.queued.is_empty()
    }

    /// Returns the counts so far.
    pub fn situations(&self) -> &Situations {
        &self.situations
    }

    /// Advances to true time `now`, in nanoseconds.
    #[inline]
    pub fn at(&mut self, now: u64) {
        self.now = now;
        if now >= self.next_half {
            self.note_half_spent_leases(now);
        }
    }

    /// Counts each lease that has passed its halfway point, once, and finds the next such time.
    #[cold]
    fn note_half_spent_leases(&mut self, now: u64) {
        self.next_half = u64::MAX;
        for node in 0..self.views.len() {
            let Some(lease) = &mut self.views[node].lease else {
                continue;
            };
            match lease.half {
                Some(half) if half <= now => {
                    lease.half = None;
                    self.reached(Situation::LeaseHalfSpent, node);
                }
                Some(half) => self.next_half = self.next_half.min(half),
                // This lease has been counted already.
                None => {}
            }
        }
    }

    /// Notes that a node has a new status, in which it believes that it leads.
    pub(crate) fn note_primary(&mut self, node: NodeId) {
        self.primaries.push((self.now, node));
    }

    /// Counts a situation that was noticed elsewhere.
    pub fn reached(&mut self, situation: Situation, node: usize) {
        self.count(situation, Some(node));
    }

    fn reached_if(&mut self, is_so: bool, situation: Situation, node: usize) {
        if is_so {
            self.reached(situation, node);
        }
    }

    /// Counts a situation, and passes it on to whoever has asked with `record_sightings`, `wait_for`, `forbid` or
    /// `want`.
    fn count(&mut self, situation: Situation, node: Option<usize>) {
        self.situations.reached(situation, 1);
        self.record_sighting(Landmark::Situation(situation));
        self.awaited.pop_if(|next| *next == situation);
        if self.forbidden & situation.bit() != 0 && self.now >= self.forbidden_from {
            cold_path();
            self.broken.get_or_insert((situation, node.map(|node| node as u32)));
        }
        if self.wanted & situation.bit() != 0 {
            cold_path();
            self.queued.push((situation, node.map(|node| node as u32)));
        }
    }

    /// Updates connectivity after links were cut or healed.
    pub fn links(&mut self, links: Connectivity) {
        self.links = links;
        self.update_cluster_conditions();
    }

    /// Counts the cluster-wide conditions that have started to hold.
    fn update_cluster_conditions(&mut self) {
        self.mark_shape_stale_if(|_| true);
        // These fields are moved out for a moment, because the callback borrows all of `self`.
        let mut states = std::mem::take(&mut self.states);
        let views = std::mem::take(&mut self.views);
        let links = std::mem::take(&mut self.links);
        let members = self.latest_members(&views);
        states.update(&views, &links, members, |situation, node| self.count(situation, node));
        self.states = states;
        self.views = views;
        self.links = links;
    }

    /// Returns the latest leader's configuration.
    fn latest_members(&self, views: &[NodeView]) -> MemberMasks {
        match self.latest {
            Some((leader, _)) => views[leader].members(),
            None => MemberMasks {
                voters: self.founders,
                ..MemberMasks::default()
            },
        }
    }

    /// Returns the term that a node has last reported, or 0.
    pub(crate) fn term_of(&self, node: usize) -> u64 {
        self.views[node].term
    }

    /// Returns a node's active configuration: the founders, unless it has reported another.
    pub(crate) fn members_of(&self, node: usize) -> MemberMasks {
        self.views[node].members()
    }

    /// Returns the configuration of the latest leader.
    pub(crate) fn current_members(&self) -> MemberMasks {
        self.latest_members(&self.views)
    }

    fn latest_term(&self) -> u64 {
        self.latest.map_or(0, |(_, term)| term)
    }

    /// Records that a node was paused.
    pub fn paused(&mut self, node: usize) {
        let leads = self.views[node].leads();
        let now = self.now;
        self.reached_if(leads, Situation::LeaderPaused, node);
        let view = &mut self.views[node];
        view.paused_with_lease = leads && view.lease.is_some_and(|lease| lease.until > now);
    }

    /// Records that a paused node resumed.
    pub fn resumed(&mut self, node: usize) {
        let view = &mut self.views[node];
        let with_lease = std::mem::take(&mut view.paused_with_lease);
        if !view.leads() {
            return;
        }
        let term = view.role_term;
        let is_lease_valid = view.lease.is_some_and(|lease| lease.until > self.now);
        self.reached_if(term < self.latest_term(), Situation::PausedLeaderSuperseded, node);
        self.reached_if(with_lease && is_lease_valid, Situation::LeaseAcrossPause, node);
        self.reached_if(with_lease && !is_lease_valid, Situation::LeaseRanOutInPause, node);
    }

    /// Updates the view of `node` with a change that it reports, and counts the situations that this reaches. The end
    /// of a lease must already be converted to true time.
    #[inline(always)]
    pub fn observe(&mut self, node: u32, observation: &Observation<'_>) {
        let node = node as usize;
        match *observation {
            Observation::Booted {
                entries,
                snapshot,
                term,
                ..
            } => self.booted(node, term, snapshot, entries),
            Observation::Crashed => self.crashed(node),
            Observation::Term { term } => {
                let before = std::mem::replace(&mut self.views[node].term, term);
                // A node enters a term in memory, before its disk has it.
                self.reached_if(term > before, Situation::TermNotDurable, node);
            }
            Observation::Role { role, term } => self.role_changed(node, role, term),
            Observation::Truncated { from } => self.truncated(node, from),
            Observation::Appended(entry) => self.appended(node, entry),
            Observation::DurableAppended(entry) => self.views[node].durable = entry.index,
            Observation::Committed { index } => self.committed(node, index),
            Observation::Installed { index, term } => self.installed(node, index, term),
            Observation::DurableInstalled { index, .. } => {
                let view = &mut self.views[node];
                // The snapshot may have replaced a longer log, whose entries no longer count as durable.
                view.durable = view.durable.max(index).min(view.last);
            }
            Observation::ConfigurationAppended {
                index,
                voters,
                outgoing,
                learners,
            } => self.configuration_appended(node, index, voters, outgoing, learners),
            Observation::ConfigurationActive { index } => self.configuration_activated(node, index),
            Observation::VoteCast { candidate, .. } => {
                self.reached_if(candidate as usize != node, Situation::VoteGranted, node);
            }
            Observation::TransferReceived { .. } => self.reached(Situation::TransferReceived, node),
            Observation::LeaseHeld { until } => self.lease_held(node, until),
            Observation::LeaseDropped => {
                self.views[node].lease = None;
                self.reached(Situation::LeaseDropped, node);
            }
            Observation::SessionApplied { effect: false, .. } => self.reached(Situation::CommandRepeated, node),
            _ => {}
        }
    }

    /// Counts the situations of a signal, which is an event that a node reports for this purpose alone.
    pub fn signal(&mut self, node: u32, signal: ServiceSignal) {
        let node = node as usize;
        match signal {
            ServiceSignal::Vote { from, term } => self.vote_arrived(node, from, term),
            ServiceSignal::StaleAppend => self.reached(Situation::StaleAppendRefused, node),
            ServiceSignal::SnapshotChunk { term } => {
                // Only the first chunk from the leader of `term` counts.
                let before = self.views[node].receiving.replace(term);
                self.reached_if(before != Some(term), Situation::SnapshotBeingSent, node);
            }
            ServiceSignal::ReadForwarded => self.reached(Situation::ReadForwarded, node),
            ServiceSignal::ReadRefused => self.read_refused(node),
            ServiceSignal::UpdateHeldUp => self.reached(Situation::UpdateHeldUp, node),
            ServiceSignal::ChangeRefused => self.reached(Situation::ChangeRefused, node),
            ServiceSignal::TransferStarted => self.reached(Situation::TransferStarted, node),
            ServiceSignal::TransferAborted => self.reached(Situation::TransferAborted, node),
            ServiceSignal::StaleCommand => self.reached(Situation::StaleCommand, node),
            ServiceSignal::TornTail => self.reached(Situation::TornTailRecovered, node),
            ServiceSignal::RewrittenLog => self.reached(Situation::RewrittenLogRecovered, node),
            ServiceSignal::RewriteCutShort => self.reached(Situation::RewriteCutShort, node),
        }
    }

    /// Counts a refused read, and detects that it was refused by a leader that a later one has superseded.
    fn read_refused(&mut self, node: usize) {
        self.reached(Situation::ReadRefused, node);
        let view = &self.views[node];
        let led_term = if view.leads() {
            Some(view.role_term)
        } else {
            // A leader refuses its waiting reads as it steps down, so one deposed at this instant counts too.
            view.deposed.filter(|(at, _)| *at == self.now).map(|(_, term)| term)
        };
        let is_superseded = led_term.is_some_and(|term| term < self.latest_term());
        self.reached_if(is_superseded, Situation::StaleLeaderRefusedRead, node);
    }

    /// Detects a vote that comes after its election, or for the second time.
    fn vote_arrived(&mut self, node: usize, from: u32, term: u64) {
        let view = &mut self.views[node];
        let is_over = view.term > term || view.role != Role::Candidate;
        let voter = bit(from as usize);
        let earlier_voters = if view.votes_term == term { view.votes_from } else { 0 };
        // Only the votes of the latest term are remembered.
        if view.votes_term <= term {
            view.votes_term = term;
            view.votes_from = earlier_voters | voter;
        }
        self.reached_if(is_over, Situation::LateVote, node);
        self.reached_if(earlier_voters & voter != 0, Situation::DuplicateVote, node);
    }

    /// Rebuilds the view of a node from what it has recovered, and detects the situations of a restart.
    /// `snapshot` is the last index that its snapshot covers, and `entries` follow that.
    #[cold]
    fn booted(&mut self, node: usize, term: u64, snapshot: u64, entries: &[EntryMark]) {
        let view = &mut self.views[node];
        // A view begins as up, and every later boot follows a crash.
        let is_restart = !view.up;
        let mut fresh = NodeView::new(self.founders);
        fresh.seen_members = view.seen_members;
        fresh.restarted = is_restart.then_some(self.now);
        fresh.term = term;
        fresh.role_term = term;
        let last = entries.last().map_or(snapshot, |entry| entry.index);
        fresh.last = last;
        fresh.durable = last;
        fresh.commit = snapshot;
        // A boot does not report the snapshot's term, so 0 stands for it.
        fresh.terms.reset(snapshot, 0);
        for entry in entries {
            fresh.terms.append(entry.index, entry.term);
        }
        *view = fresh;
        if is_restart {
            self.reached_if(last > self.committed, Situation::RestartedWithTail, node);
            let is_two_terms_behind = term + 2 <= self.latest_term();
            self.reached_if(is_two_terms_behind, Situation::StaleNodeRejoined, node);
            let recent_restarts = self
                .views
                .iter()
                .filter(|view| view.restarted.is_some_and(|at| at + MASS_RESTART_WINDOW > self.now))
                .count();
            let node_count = self.views.len();
            // Count each mass restart once, on the node that completes the majority.
            let completes_majority = node_count > 1 && recent_restarts == node_count / 2 + 1;
            self.reached_if(completes_majority, Situation::MassRestart, node);
        }
        self.update_cluster_conditions();
    }

    /// Detects what a crash has interrupted, and forgets what the node had only in memory.
    #[cold]
    fn crashed(&mut self, node: usize) {
        self.crashes.push((self.now, NodeId(node as u16)));
        let view = &self.views[node];
        let last = view.last;
        let durable = view.durable;
        let commit = view.commit;
        if view.leads() {
            self.reached(Situation::LeaderCrashed, node);
            self.reached_if(last > commit, Situation::LeaderCrashedWithTail, node);
            self.reached_if(
                self.views[node].members().is_joint(),
                Situation::JointLeaderCrashed,
                node,
            );
            self.leader_ended(node);
        }
        self.reached_if(last > durable, Situation::CrashedBeforeSync, node);
        self.reached_if(self.views[node].receiving.is_some(), Situation::SnapshotCutShort, node);
        let view = &mut self.views[node];
        view.up = false;
        view.role = Role::Follower;
        view.lease = None;
        view.receiving = None;
        // Only the durable entries are certain to survive.
        view.last = durable.min(last);
        view.terms.truncate(view.last + 1);
        self.update_cluster_conditions();
    }

    /// Detects the situations of leaving the old role, and then those of taking the new one.
    #[cold]
    fn role_changed(&mut self, node: usize, role: Role, term: u64) {
        let view = &mut self.views[node];
        let before = view.role;
        let before_term = view.role_term;
        view.role = role;
        view.role_term = term;
        view.term = term;
        match before {
            Role::Leader if role != Role::Leader => self.deposed(node, before_term),
            Role::Candidate if role != Role::Leader => {
                self.reached(Situation::ElectionLost, node);
                let stands_again = matches!(role, Role::Candidate | Role::PreCandidate);
                let was_split = self.was_split(before_term);
                self.reached_if(stands_again && was_split, Situation::SplitVote, node);
            }
            Role::PreCandidate if role == Role::Follower => self.reached(Situation::PreVoteLost, node),
            _ => {}
        }
        match role {
            Role::Leader => self.elected(node, term),
            Role::Candidate | Role::PreCandidate => self.campaigned(node, role, term),
            Role::Follower | Role::Learner => {}
        }
        // Of all roles, the cluster-wide conditions depend only on who leads.
        if role == Role::Leader || before == Role::Leader {
            self.update_cluster_conditions();
        }
    }

    /// Returns the election of `term`. A new one takes the place of the oldest.
    fn election(&mut self, term: u64) -> &mut Election {
        let position = self.elections.iter().position(|election| election.term == term);
        let slot = position.unwrap_or_else(|| {
            let oldest = (0..TERMS).min_by_key(|slot| self.elections[*slot].term).unwrap_or(0);
            self.elections[oldest] = Election {
                term,
                ..Election::default()
            };
            oldest
        });
        &mut self.elections[slot]
    }

    fn was_split(&mut self, term: u64) -> bool {
        let election = self.election(term);
        election.candidates.count_ones() > 1 && !election.is_won
    }

    /// Detects a second candidate in one term, and a candidate that the latest leader has removed.
    fn campaigned(&mut self, node: usize, role: Role, term: u64) {
        if role == Role::Candidate {
            let candidates = &mut self.election(term).candidates;
            *candidates |= bit(node);
            let is_second = candidates.count_ones() == 2;
            self.reached_if(is_second, Situation::TwoCandidates, node);
        }
        let is_left_out = self.latest.is_some() && self.latest_members(&self.views).all() & bit(node) == 0;
        self.reached_if(is_left_out, Situation::RemovedNodeCampaigned, node);
    }

    /// Detects the situations of a new leader, and remembers the uncommitted entries that it inherits.
    fn elected(&mut self, node: usize, term: u64) {
        self.reached(Situation::LeaderElected, node);
        self.election(term).is_won = true;
        let leader_count = self.views.iter().filter(|view| view.leads()).count();
        self.reached_if(leader_count > 1, Situation::TwoLeaders, node);
        self.reached_if(self.links.any_cut(), Situation::ElectedUnderPartition, node);
        if term >= self.latest_term() {
            self.latest = Some((node, term));
        }
        let view = &mut self.views[node];
        let has_uncommitted = view.last > view.commit;
        view.inherited = match view.terms.at(view.last) {
            Some(last_term) if has_uncommitted && last_term < term => Some((view.last, last_term)),
            _ => None,
        };
        let inherits = view.inherited.is_some();
        let joint = view.members().is_joint();
        self.reached_if(inherits, Situation::InheritedTail, node);
        self.reached_if(joint, Situation::JointInherited, node);
        // The election interrupts each snapshot that an earlier leader was sending.
        for receiver in 0..self.views.len() {
            let receiving = &mut self.views[receiver].receiving;
            if receiving.is_some_and(|sender_term| sender_term < term) {
                *receiving = None;
                self.reached(Situation::SnapshotDuringLeaderChange, receiver);
            }
        }
    }

    /// Detects the situations of a node that has stopped leading `term` without a crash.
    fn deposed(&mut self, node: usize, term: u64) {
        self.reached(Situation::LeaderDeposed, node);
        let members = self.views[node].members();
        self.reached_if(
            members.all_voters() & bit(node) == 0,
            Situation::LeaderRemovedItself,
            node,
        );
        self.leader_ended(node);
        let view = &mut self.views[node];
        view.lease = None;
        view.deposed = Some((self.now, term));
    }

    /// Checks whether a deposed or crashed leader left the state shown in figure 8 of the Raft paper: an entry of an
    /// earlier term is on a majority, and yet not committed.
    fn leader_ended(&mut self, node: usize) {
        let Some((index, term)) = self.views[node].inherited.take() else {
            return;
        };
        let holders = select_nodes(self.views.len(), |holder| {
            let view = &self.views[holder];
            view.last >= index && view.terms.at(index) == Some(term)
        });
        let on_majority = self.views[node].members().is_quorum(holders);
        self.reached_if(on_majority && self.committed < index, Situation::FigureEight, node);
    }

    /// Follows the removal of a node's entries from the index `from` on.
    #[cold]
    fn truncated(&mut self, node: usize, from: u64) {
        self.mark_shape_stale_if(|_| true);
        let view = &mut self.views[node];
        let removed = (view.last + 1).saturating_sub(from);
        let was_durable = view.durable >= from;
        view.last = from - 1;
        view.durable = view.durable.min(view.last);
        view.terms.truncate(from);
        // Index 0 is the founding configuration, which is in no entry.
        view.configurations
            .retain(|members| members.index < from || members.index == 0);
        self.reached(Situation::EntriesTruncated, node);
        self.reached_if(was_durable, Situation::DurableTruncated, node);
        self.reached_if(removed >= LONG_DIVERGENCE, Situation::LongDivergence, node);
    }

    /// Follows a new entry in a node's memory.
    fn appended(&mut self, node: usize, entry: EntryMark) {
        // The shape depends on the terms in which logs end, so only the first entry of a term counts.
        self.mark_shape_stale_if(|views| views[node].terms.at(entry.index) != Some(entry.term));
        let latest_term = self.latest_term();
        let view = &mut self.views[node];
        let previous_last = std::mem::replace(&mut view.last, entry.index);
        view.terms.append(entry.index, entry.term);
        // A stretch of unsynced or uncommitted entries is counted once, at its first entry.
        let was_all_durable = view.durable == previous_last;
        let was_all_committed = view.commit == previous_last;
        let leads = view.leads();
        let term = view.term;
        let role_term = view.role_term;
        self.reached_if(was_all_durable, Situation::BetweenAppendAndSync, node);
        self.reached_if(leads && was_all_committed, Situation::TailUncommitted, node);
        self.reached_if(leads && role_term < latest_term, Situation::StaleLeaderAppended, node);
        self.reached_if(!leads && entry.term < term, Situation::EarlierEntryAppended, node);
    }

    fn committed(&mut self, node: usize, index: u64) {
        self.mark_shape_stale_if(|views| views[node].terms.at(index) != views[node].terms.at(views[node].commit));
        self.committed = self.committed.max(index);
        let view = &mut self.views[node];
        view.commit = index;
        let leads = view.leads();
        let ahead = index > view.durable;
        let inherited = view.inherited.take_if(|(last, _)| *last <= index).is_some();
        self.reached_if(leads && ahead, Situation::CommittedBeforeOwnSync, node);
        self.reached_if(leads && inherited, Situation::InheritedTailCommitted, node);
    }

    /// Follows the installation of a leader's snapshot, whose last entry has this `index` and `term`.
    #[cold]
    fn installed(&mut self, node: usize, index: u64, term: u64) {
        self.committed = self.committed.max(index);
        let view = &mut self.views[node];
        let had_uncommitted = view.last > view.commit;
        // The node keeps its log only if that contains the snapshot's last entry (Raft paper, section 7).
        if view.last < index || view.terms.at(index) != Some(term) {
            view.last = index;
            view.terms.reset(index, term);
        }
        view.commit = index;
        view.receiving = None;
        self.reached(Situation::SnapshotInstalled, node);
        self.reached_if(had_uncommitted, Situation::SnapshotReplacedTail, node);
        self.reached_if(self.links.any_cut(), Situation::SnapshotUnderPartition, node);
    }

    /// Follows a new configuration in a node's log. A change of members is counted once, at the leader.
    #[cold]
    fn configuration_appended(&mut self, node: usize, index: u64, voters: &[u32], outgoing: &[u32], learners: &[u32]) {
        let view = &mut self.views[node];
        let ever_members = view.seen_members;
        let (before, members) = view.add_configuration(index, voters, outgoing, learners);
        let leads = view.leads();
        self.reached_if(members.is_joint(), Situation::JointConfiguration, node);
        if leads {
            let promoted = before.learners & members.voters;
            self.reached_if(promoted != 0, Situation::LearnerPromoted, node);
            let demoted = before.all_voters() & members.learners;
            self.reached_if(demoted != 0, Situation::VoterDemoted, node);
            let returned = members.all() & !before.all() & ever_members;
            self.reached_if(returned != 0, Situation::NodeReturned, node);
        }
    }

    #[cold]
    fn configuration_activated(&mut self, node: usize, index: u64) {
        let before = std::mem::replace(&mut self.views[node].active, index);
        self.reached_if(index < before, Situation::ConfigurationRolledBack, node);
        self.update_cluster_conditions();
    }

    /// Follows a lease that lasts until the true time `until`. A renewal does not count as a new one.
    fn lease_held(&mut self, node: usize, until: u64) {
        let half = self.now + until.saturating_sub(self.now) / 2;
        let lease = Lease {
            until,
            half: Some(half),
        };
        let before = self.views[node].lease.replace(lease);
        self.next_half = self.next_half.min(half);
        let is_new = before.is_none_or(|lease| lease.until <= self.now);
        self.reached_if(is_new, Situation::LeaseHeld, node);
    }
}
