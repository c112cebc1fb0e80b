//! Turns what a node does into observations for the checkers, in the order in which it happened within one event.
//!
//! A leader may commit and step down while it handles one message. Reported in another order, that would make a correct
//! core look broken.

mod facts;
mod marks;

use super::benefits::Benefits;
use super::heard_from_leader::heard;
use super::limits;
use super::members::{Members, node_index};
use super::store::{Applied, Command, code};
use super::tracker::Transition;
use checker::properties::{EntryMark, Fact, Observation, Role};
use marks::mark;
use raft_core::{
    Body, Configuration, Content, DurableState, Entry, EntryId, HardState, Message, Output, Persist, Raft, Refusal,
    RequestId, Snapshot, Term,
};
use squall_run::operation::{Operation, Reply};
use squall_run::situations::{ServiceSignal, Sometimes};
use squall_run::system::Reporter;
use std::hint::cold_path;

/// Most events give fewer notes than this.
const USUAL_NOTES: usize = 16;

/// The observations of one node since they were last taken.
#[derive(Clone, Debug)]
pub struct Observer {
    on: bool,
    pre_vote: bool,
    notes: Vec<Note>,
    configurations: Vec<Configured>,
    /// Signals about the disk after a restart. They are reported first.
    found: Vec<ServiceSignal>,
    /// Set at a boot; comes before `notes`.
    boot: Option<Boot>,
    /// The leaders' snapshots that were installed and whose writes are not durable yet.
    installed: Vec<EntryId>,
    /// The highest reading of the node's own clock.
    clock: u64,
    members: Members,
    benefits: Benefits,
    /// The transfer request that the node has not answered yet.
    transfer: Option<RequestId>,
    /// The proposal or change that the core is about to handle.
    proposal: Option<RequestId>,
    /// With leases: how long the node must wait for a leader that it has heard.
    promise: Option<u64>,
    pub(super) on_disk: OnDisk,
}

/// What the node's disk holds, by the writes that have completed.
#[derive(Clone, Copy, Debug)]
pub(super) struct OnDisk {
    pub hard_state: HardState,
    /// The index up to which uncommitted entries were missing at boot.
    pub fence: Option<u64>,
}

/// One observation. It owns nothing, so that a list of them is cleared at once.
#[derive(Clone, Copy, Debug)]
enum Note {
    Plain(Observation<'static>),
    Fact(Fact),
    ServiceSignal(ServiceSignal),
    Sometimes(&'static str),
    /// The configuration at this place in [`Observer::configurations`].
    Configuration(usize),
}

/// A configuration in the node's log.
#[derive(Clone, Debug)]
struct Configured {
    index: u64,
    voters: Vec<u32>,
    outgoing: Vec<u32>,
    learners: Vec<u32>,
}

impl Configured {
    fn to_observation(&self) -> Observation<'_> {
        Observation::ConfigurationAppended {
            index: self.index,
            voters: &self.voters,
            outgoing: &self.outgoing,
            learners: &self.learners,
        }
    }
}

/// The state that a node recovered at boot.
#[derive(Clone, Debug)]
struct Boot {
    term: Term,
    voted_for: Option<u32>,
    snapshot: u64,
    entries: Vec<EntryMark>,
}

impl Observer {
    /// Creates the observer of a node that boots with `state`. Unless it is `on`, it records nothing.
    pub fn new(on: bool, pre_vote: bool, state: &DurableState) -> Self {
        let snapshot = state.snapshot.as_ref().map_or(0, |snapshot| snapshot.last.index);
        // A crash may have kept a leader's snapshot, and with it the log that the snapshot replaces.
        let is_replaced = state.snapshot.as_ref().is_some_and(|snapshot| {
            let is_last = |entry: &Entry| (entry.term, entry.index) == (snapshot.last.term, snapshot.last.index);
            snapshot.last.index > state.start.index && !state.entries.iter().any(is_last)
        });
        let entries: &[Entry] = if is_replaced { &[] } else { &state.entries };
        let recovered = &entries[entries.partition_point(|entry| entry.index <= snapshot)..];
        let boot = || Boot {
            term: state.hard_state.term,
            voted_for: state.hard_state.voted_for.map(node_index),
            snapshot,
            entries: recovered.iter().map(mark).collect(),
        };
        let mut observer = Self {
            on,
            pre_vote,
            // One event may apply the whole log again, with two notes for each command.
            notes: Vec::with_capacity(if on { 2 * recovered.len() + USUAL_NOTES } else { 0 }),
            configurations: Vec::new(),
            found: Vec::new(),
            boot: on.then(boot),
            installed: Vec::new(),
            clock: 0,
            members: Members::default(),
            benefits: Benefits::default(),
            transfer: None,
            proposal: None,
            promise: None,
            on_disk: OnDisk {
                hard_state: state.hard_state,
                fence: state.fence,
            },
        };
        if let Some(snapshot) = state.snapshot.as_ref().filter(|_| on) {
            observer.configuration(snapshot.last.index, &snapshot.configuration);
        }
        recovered.iter().for_each(|entry| observer.configuration_in(entry));
        observer
    }

    /// Records what a restarted node found on its disk.
    pub(super) fn found(&mut self, signal: ServiceSignal) {
        if self.on {
            self.found.push(signal);
        }
    }

    /// Observes the core right after it was restored.
    pub(super) fn booted(&mut self, raft: &Raft) {
        self.benefits.booted(raft);
        self.on_disk.hard_state = raft.hard_state();
        self.on_disk.fence.take_if(|fence| *fence <= raft.commit_index());
        self.started(raft.config());
        let (index, _) = raft.configuration();
        if index > 0 {
            self.note(Observation::ConfigurationActive { index });
        }
        // A correct core starts from exactly what the disk holds. The checkers must see it if this one does not.
        let Some(Boot { term, snapshot, .. }) = self.boot else {
            return;
        };
        if raft.term() != term {
            self.note(Observation::Term { term: raft.term() });
        }
        if raft.role() != raft_core::Role::Follower {
            self.note(Observation::Role {
                role: role(raft.role()),
                term: raft.term(),
            });
        }
        if raft.commit_index() != snapshot {
            self.note(Observation::Committed {
                index: raft.commit_index(),
            });
        }
    }

    /// Reports all pending observations in order, and clears them. Lease times are on the node's own clock.
    ///
    /// # Errors
    /// The first error of `tell`; the rest is then forgotten too.
    #[inline]
    pub fn tell<T: Reporter>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        if self.is_empty() { Ok(()) } else { self.tell_all(tell) }
    }

    fn tell_all<T: Reporter>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        if self.boot.is_some() {
            self.tell_boot(tell)?;
        }
        let told = self.notes.iter().try_for_each(|note| match note {
            Note::Plain(observation) => tell.observation(observation),
            Note::Fact(fact) => tell.fact(fact),
            Note::ServiceSignal(signal) => {
                tell.signal(*signal);
                Ok(())
            }
            Note::Sometimes(name) => {
                tell.sometimes(name);
                Ok(())
            }
            Note::Configuration(place) => tell.observation(&self.configurations[*place].to_observation()),
        });
        self.configurations.clear();
        self.notes.clear();
        told
    }

    #[cold]
    fn tell_boot<T: Reporter>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        self.found.drain(..).for_each(|signal| tell.signal(signal));
        if let Some(Boot {
            term,
            voted_for,
            snapshot,
            entries,
        }) = self.boot.take()
        {
            tell.observation(&Observation::Booted {
                term,
                voted_for,
                snapshot,
                entries: &entries,
            })?;
        }
        Ok(())
    }

    /// Whether anything waits to be taken.
    pub fn is_empty(&self) -> bool {
        self.notes.is_empty() && self.boot.is_none()
    }

    #[inline(always)]
    fn note(&mut self, observation: Observation<'static>) {
        if self.on {
            self.notes.push(Note::Plain(observation));
        }
    }

    /// Records a signal, which matters to situations but not to properties.
    pub(super) fn signal(&mut self, signal: ServiceSignal) {
        if self.on {
            self.notes.push(Note::ServiceSignal(signal));
        }
    }

    /// Records that a situation was reached.
    pub(super) fn sometimes(&mut self, sometimes: Sometimes) {
        if self.on {
            self.notes.push(Note::Sometimes(sometimes.name));
        }
    }

    #[cold]
    fn configuration(&mut self, index: u64, configuration: &Configuration) {
        if self.on {
            let ids = |list: &[raft_core::NodeId]| list.iter().copied().map(node_index).collect();
            let mut learners: Vec<u32> = ids(&configuration.learners);
            // Old voters that are to become learners vote until then.
            let next: Vec<u32> = ids(&configuration.learners_next);
            learners.extend(next.into_iter().filter(|_| !configuration.is_joint()));
            let (voters, outgoing) = (ids(&configuration.voters), ids(&configuration.outgoing));
            self.notes.push(Note::Configuration(self.configurations.len()));
            self.configurations.push(Configured {
                index,
                voters,
                outgoing,
                learners,
            });
        }
    }

    fn configuration_in(&mut self, entry: &Entry) {
        if let Content::Configuration(configuration) = &entry.content {
            self.configuration(entry.index, configuration);
        }
    }

    /// Records the time that the core is about to be given.
    pub(super) fn clock(&mut self, clock: u64) {
        self.clock = self.clock.max(clock);
    }

    /// Returns the highest reading of the node's clock.
    pub(super) fn latest_clock(&self) -> u64 {
        self.clock
    }

    /// A message has arrived, and the core will get it next.
    pub(super) fn received(&mut self, message: &Message, raft: &Raft) {
        let is_over = message.term < raft.term();
        match message.body {
            Body::TimeoutNow if !is_over => self.note(Observation::TransferReceived { term: message.term }),
            Body::VoteReply { granted: true } => self.signal(ServiceSignal::Vote {
                from: node_index(message.from),
                term: message.term,
            }),
            Body::AppendEntries { .. } | Body::InstallSnapshot { .. } if is_over => {
                self.signal(ServiceSignal::StaleAppend);
            }
            Body::InstallSnapshot { last, .. } if last.index > raft.commit_index() => {
                self.signal(ServiceSignal::SnapshotChunk { term: message.term });
            }
            _ => {}
        }
        if self.on {
            if !is_over {
                self.benefits.received(message);
            }
            if let Some(heard) = heard(message, raft, self.clock) {
                self.note(heard);
                if let Observation::LeaderHeard { term, .. } = heard {
                    self.promised(term);
                }
            }
            self.members.received(message, raft, self.clock);
        }
    }

    /// Observes an operator's command to campaign.
    pub(super) fn campaign_asked(&mut self) {
        self.benefits.campaign_asked();
    }

    /// Observes that a leader receives the transfer request `id`.
    pub(super) fn transfer_asked(&mut self, id: RequestId) {
        self.signal(ServiceSignal::TransferStarted);
        // A second request is refused and changes nothing.
        if self.on && self.transfer.is_none() {
            self.transfer = Some(id);
            self.note(Observation::TransferBegun);
        }
    }

    /// Observes the core after all outputs of an input were executed.
    #[inline(always)]
    pub(super) fn acted(&mut self, raft: &mut Raft) {
        if self.on {
            let (members, notes) = (&mut self.members, &mut self.notes);
            members.acted(raft, self.clock, |observation| notes.push(Note::Plain(observation)));
        }
    }

    /// Observes an input after which the core only sends or answers.
    #[inline(always)]
    pub(super) fn handled_without_change(&mut self, raft: &Raft, outputs: &[Output]) {
        if self.on {
            self.note_benefits(raft, outputs, raft.role());
            self.proposal = None;
            self.transfer_answered(outputs);
        }
    }

    #[inline(always)]
    fn note_benefits(&mut self, raft: &Raft, outputs: &[Output], role_before: raft_core::Role) {
        self.benefits.handled(raft, outputs, role_before, |sometimes| {
            cold_path();
            self.notes.push(Note::Sometimes(sometimes.name));
        });
    }

    /// Observes one input's effects in the algorithm's order: role and term, log, commit index, lease.
    pub(super) fn handled(&mut self, transition: &Transition, raft: &Raft, outputs: &[Output]) {
        if !self.on {
            return;
        }
        let Transition { before, after } = transition;
        self.note_benefits(raft, outputs, before.role);
        let role_changed = transition.changes_role_or_term();
        // A leader that steps down within its term does so last, so the other effects are still a leader's.
        let acted_as_leader = before.role == raft_core::Role::Leader && !transition.changes_term();
        if role_changed && !acted_as_leader {
            self.role_changed(transition, raft, outputs);
        }
        self.transfer_answered(outputs);
        let proposal = self.proposal.take().filter(|_| before.role == raft_core::Role::Leader);
        let (mut commit, mut configuration_replaced) = (before.commit, false);
        for output in outputs {
            match output {
                Output::Restore(snapshot) => {
                    self.restored(snapshot);
                    (commit, configuration_replaced) = (snapshot.last.index, true);
                }
                Output::Persist(persist) => {
                    self.log_changed(persist);
                    self.proposed(proposal, persist);
                    configuration_replaced |= persist.entries.iter().any(|entry| entry.index == before.configuration);
                }
                Output::Send(message) if matches!(message.body, Body::TimeoutNow) => {
                    let (term, member) = (message.term, node_index(message.to));
                    self.note(Observation::TransferOrdered { term, member });
                }
                _ => {}
            }
        }
        if after.commit != commit {
            self.note(Observation::Committed { index: after.commit });
        }
        // A different configuration may have taken the index of the active one.
        if after.configuration != before.configuration || configuration_replaced {
            cold_path();
            self.note(Observation::ConfigurationActive {
                index: after.configuration,
            });
        }
        if role_changed && acted_as_leader {
            cold_path();
            let lost = self.members.lost(self.clock, raft.config().election_timeout_max);
            let lost = lost.map(|member| Note::Plain(Observation::MemberLost { member }));
            self.notes.extend(lost);
            self.role_changed(transition, raft, outputs);
        }
        if after.lease_until != before.lease_until {
            let held = after.lease_until.map(|until| Observation::LeaseHeld { until });
            self.note(held.unwrap_or(Observation::LeaseDropped));
        }
    }

    fn transfer_answered(&mut self, outputs: &[Output]) {
        let Some(transfer) = self.transfer else { return };
        cold_path();
        let answers = |output: &Output| matches!(output, Output::Answer(answer) if answer.id == transfer);
        if outputs.iter().any(answers) {
            self.transfer = None;
            self.note(Observation::TransferEnded);
        }
    }

    #[cold]
    fn role_changed(&mut self, transition: &Transition, raft: &Raft, outputs: &[Output]) {
        let term = raft.term();
        // A node whose own pre-vote decides passes from follower to candidate within one event.
        let asks = |output: &Output| {
            matches!(
                output,
                Output::Send(Message {
                    body: Body::PreVote { .. },
                    ..
                })
            )
        };
        let alone = raft.configuration().1.voters.len() == 1;
        let passed_pre_vote = self.pre_vote
            && raft.role() == raft_core::Role::Candidate
            && transition.before.role != raft_core::Role::PreCandidate
            && (alone || outputs.iter().any(asks));
        if passed_pre_vote {
            self.note(Observation::Role {
                role: Role::PreCandidate,
                term: transition.before.hard_state.term,
            });
        }
        if transition.changes_term() {
            self.note(Observation::Term { term });
        }
        self.note(Observation::Role {
            role: role(raft.role()),
            term,
        });
    }

    #[cold]
    fn restored(&mut self, snapshot: &Snapshot) {
        let EntryId { term, index } = snapshot.last;
        self.installed.push(snapshot.last);
        self.note(Observation::Installed { term, index });
        self.configuration(index, &snapshot.configuration);
    }

    /// Observes the changes to the in-memory log that `persist` is about to make durable.
    fn log_changed(&mut self, persist: &Persist) {
        // Entries that a snapshot replaces are covered by `Observation::Installed`.
        if let Some(from) = persist.truncate.filter(|_| self.installs(persist).is_none()) {
            self.note(Observation::Truncated { from });
        }
        for entry in &persist.entries {
            self.note(Observation::Appended(mark(entry)));
            self.configuration_in(entry);
        }
    }

    /// The leader's snapshot that this write holds, if it holds one.
    fn installs(&self, persist: &Persist) -> Option<EntryId> {
        persist
            .snapshot
            .as_ref()
            .map(|snapshot| snapshot.last)
            .filter(|last| self.installed.contains(last))
    }

    /// Observes an outgoing message. A vote counts as cast when it leaves the node.
    #[inline(always)]
    pub(super) fn sent(&mut self, message: &Message) {
        if let Some(batched) = self.benefits.sent(message) {
            self.sometimes(batched);
        }
        let candidate = match message.body {
            Body::VoteReply { granted: true } => message.to,
            Body::RequestVote { .. } => message.from,
            Body::ReadIndex { .. } => return self.signal(ServiceSignal::ReadForwarded),
            Body::PreVoteReply { granted: true } => {
                let (term, clock) = (message.term, self.clock);
                return self.note(Observation::PreVoteGranted { term, clock });
            }
            Body::AppendEntries { quiesce: true, .. } => {
                let (term, member) = (message.term, node_index(message.to));
                self.note(Observation::QuietOrdered { term, member });
                return self.members.sent(message, self.clock);
            }
            Body::AppendAccepted { .. } => return self.acknowledged(message),
            _ => return self.members.sent(message, self.clock),
        };
        self.note(Observation::VoteCast {
            term: message.term,
            candidate: node_index(candidate),
        });
        self.voted(message.term);
    }

    /// A write is durable.
    pub(super) fn durable(&mut self, persist: &Persist) {
        self.on_disk.hard_state = persist.hard_state.unwrap_or(self.on_disk.hard_state);
        if !self.on {
            return;
        }
        if let Some(hard_state) = persist.hard_state {
            let voted_for = hard_state.voted_for.map(node_index);
            self.note(Observation::DurableHardState {
                term: hard_state.term,
                voted_for,
            });
        }
        match (self.installs(persist), persist.truncate) {
            (Some(EntryId { term, index }), _) => {
                self.installed.retain(|last| last.index > index);
                self.note(Observation::DurableInstalled { term, index });
            }
            (None, Some(from)) => self.note(Observation::DurableTruncated { from }),
            (None, None) => {}
        }
        for entry in &persist.entries {
            self.note(Observation::DurableAppended(mark(entry)));
        }
    }

    /// The state machine has applied an entry.
    pub(super) fn applied(&mut self, entry: &Entry, state_hash: u64) {
        if self.on {
            let entry = mark(entry);
            self.note(Observation::Applied { entry, state_hash });
        }
    }

    /// The state machine has dealt with a command of a session.
    pub(super) fn command(&mut self, command: &Command<'_>, applied: &Applied) {
        if let Some(reply) = applied.reply.as_ref().filter(|reply| !matches!(reply, Reply::Expired)) {
            let ((session, sequence), reply) = (command.operation(), code(reply));
            self.note(Observation::SessionApplied {
                session,
                sequence,
                effect: applied.effect,
                reply,
            });
        } else {
            self.signal(ServiceSignal::StaleCommand);
        }
    }

    /// A request is refused.
    pub(super) fn refused(&mut self, operation: &Operation, refusal: &Refusal) {
        match (operation, refusal) {
            (Operation::Read { .. }, _) => self.signal(ServiceSignal::ReadRefused),
            (Operation::Call { call, .. }, _) if call.is_query() => self.signal(ServiceSignal::ReadRefused),
            (Operation::Transfer { .. }, Refusal::TransferTimedOut) => self.signal(ServiceSignal::TransferAborted),
            (operation, refusal) if operation.changes_members() => {
                self.signal(ServiceSignal::ChangeRefused);
                if *refusal == Refusal::NotCaughtUp {
                    self.sometimes(limits::PROMOTION_REFUSED);
                }
            }
            (_, Refusal::Transferring) => self.signal(ServiceSignal::UpdateHeldUp),
            (_, Refusal::TooManyUncommitted | Refusal::TooManyUnapplied) => self.sometimes(limits::UPDATE_OVER_LIMIT),
            _ => {}
        }
    }

    /// A client's read is given to the core.
    pub(super) fn read_asked(&mut self, id: RequestId) {
        self.benefits.read_asked(id);
        self.note(Observation::ReadAsked { read: id.0 });
    }

    /// A client's read is answered from the state machine.
    pub(super) fn read_served(&mut self, id: RequestId, index: u64) {
        self.note(Observation::ReadServed { read: id.0, index });
    }
}

fn role(role: raft_core::Role) -> Role {
    match role {
        raft_core::Role::Follower => Role::Follower,
        raft_core::Role::PreCandidate => Role::PreCandidate,
        raft_core::Role::Candidate => Role::Candidate,
        raft_core::Role::Leader => Role::Leader,
    }
}

#[cfg(test)]
mod tests;
