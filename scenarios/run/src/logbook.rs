//! Reports what a node of a replicated log does, once for both properties and trace. `squall::logbook` has an example.

mod facts;
mod held;

pub use checker::properties::{ProposalOutcome, Role};

use crate::checksum::hash_bytes;
use crate::system::{NodeProgress, Reporter};
use checker::properties::{EntryMark, Fact, Observation};
use held::HeldLog;
use simulator::internal::trace::events::{
    Append, Apply, Commit, Configured, Install, Recovered, RoleChanged, Snapshot, TracedRole, Truncate, Vote, spans,
};
use simulator::trace::events::LogMark;
use simulator::{Context, NodeId, Process};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The properties that need nothing beyond a logbook's own methods, for
/// [`System::log_properties`](crate::system::System::log_properties). Most others need a [`note`](Logbook::note).
pub const PROPERTIES: &[&str] = &[
    "election-safety",
    "leader-append-only",
    "log-matching",
    "leader-completeness",
    "state-machine-safety",
    "committed-durable",
    "commit-own-term",
    "monotonic-term",
    "monotonic-commit",
    "index-order",
    "committed-immutable",
    "apply-order",
    "state-determinism",
];

/// A node's unreported observations, plus enough of its state to detect changes.
#[derive(Clone, Debug)]
pub struct Logbook {
    /// The observations that `Logbook::tell` has yet to pass to the checkers. Events for the trace do not wait here:
    /// `ctx.tell` writes them at once.
    notes: Vec<Note>,
    role: Role,
    term: u64,
    vote: Option<u32>,
    commit: u64,
    applied: u64,
    /// The in-memory log.
    log: HeldLog,
    /// The last index that the log or the snapshot on disk covers.
    durable_last: u64,
    /// The place in `notes` of a `Dropped` whose entries may still be appended again.
    dropped_note: Option<usize>,
    /// The latest term on disk. It is tracked only after `hiding_lone_wins`; with `None`, no win is hidden.
    durable_term: Option<u64>,
    /// The position in `notes` of a *hidden win*: an election that this node has won as the only voter, in a term that
    /// is not on disk yet. A crash would undo that win without trace, so the notes from there on are held back.
    hidden_from: Option<usize>,
    /// The indexes of the snapshots that have replaced the whole log, and are not durable yet.
    snapshots_replacing_log: BTreeSet<u64>,
    /// The configurations in the log and the snapshot, by index, and the active one.
    configurations: BTreeMap<u64, Members>,
    members: Members,
    /// The last entry that [`mirror`](Self::mirror) has seen.
    mirrored: u64,
}

/// The state that a node recovered from its disk.
#[derive(Clone, Debug, Default)]
pub struct RecoveredState {
    /// The persisted term.
    pub term: u64,
    /// The candidate that the node voted for in that term.
    pub vote: Option<u32>,
    /// The index and term of the last entry covered by the snapshot, or zeros if there is no snapshot.
    pub snapshot: LogMark,
    /// The entries after the snapshot.
    pub entries: Vec<EntryMark>,
    /// The highest index known to be committed. Only the trace shows it; the properties take the snapshot's index.
    pub commit: u64,
}

/// The contents of a write. Pass it to [`Logbook::durable`] once a sync covers it.
#[derive(Clone, Debug, Default)]
pub struct LogWrite {
    /// The term and vote, if the write includes them.
    pub hard: Option<(u64, Option<u32>)>,
    /// The last entry covered by a leader's snapshot that replaces the log.
    pub installed: Option<LogMark>,
    /// The entries written. They replace any existing entries at or after their indexes.
    pub entries: Vec<EntryMark>,
}

/// A cluster configuration, as lists of node IDs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The voters, or the incoming voters of a joint configuration.
    pub voters: Vec<u32>,
    /// The outgoing voters of a joint configuration.
    pub outgoing: Vec<u32>,
    /// The nodes that replicate the log without voting.
    pub learners: Vec<u32>,
}

impl Members {
    /// Returns whether `counts` holds for a majority of the voters, and of the outgoing voters if there are any.
    pub fn has_quorum(&self, counts: impl Fn(u32) -> bool) -> bool {
        let has_majority = |voters: &[u32]| 2 * voters.iter().filter(|voter| counts(**voter)).count() > voters.len();
        has_majority(&self.voters) && (self.outgoing.is_empty() || has_majority(&self.outgoing))
    }
}

/// Hashes an entry's `content` for [`EntryMark`]; `sort` identifies the kind of entry. This is also suitable for
/// chaining a state machine's hash over the applied entries.
pub fn digest(content: &[u8], sort: u64) -> u64 {
    hash_bytes(content, sort)
}

#[derive(Clone, Debug)]
enum Note {
    Plain(Observation<'static>),
    Fact(Fact),
    Booted(RecoveredState),
    Configuration(u64, Members),
    /// The entries after an installed snapshot, which the checkers keep unless they are told of a truncation.
    Dropped(VecDeque<EntryMark>),
}

impl Logbook {
    /// Creates the logbook of a node that has just booted with the given recovered state.
    pub fn new<P: Process>(found: RecoveredState, ctx: &mut Context<'_, P>) -> Self {
        let log = HeldLog {
            start: found.snapshot,
            entries: found.entries.clone(),
        };
        let RecoveredState {
            term,
            vote,
            snapshot,
            commit,
            ..
        } = found;
        ctx.tell(|| Recovered {
            term,
            vote: vote.map(u64::from),
            snapshot,
            log: log.to_trace(),
            commit,
            applied: snapshot.index,
        });
        Self {
            notes: vec![Note::Booted(found), Note::Fact(Fact::Started { clock: ctx.now().0 })],
            role: Role::Follower,
            term,
            vote,
            commit: snapshot.index,
            applied: snapshot.index,
            durable_last: log.last(),
            log,
            dropped_note: None,
            durable_term: None,
            hidden_from: None,
            snapshots_replacing_log: BTreeSet::new(),
            configurations: BTreeMap::new(),
            members: Members::default(),
            mirrored: 0,
        }
        .with_founders(ctx.nodes().len() as u16)
    }

    /// Takes the first `count` nodes for the members, until a configuration is reported.
    pub(crate) fn with_founders(mut self, count: u16) -> Self {
        self.members.voters = (0..count.into()).collect();
        self
    }

    /// Makes the win of a sole voter count only once its term is durable, it commits, or it is revealed.
    #[doc(hidden)]
    #[must_use]
    pub fn hiding_lone_wins(mut self) -> Self {
        self.durable_term = Some(self.term);
        self
    }

    /// Records that other nodes could learn of this node's leadership now. A [durable log](crate::kit::DurableLog)
    /// otherwise reports a sole voter's win only with its durable term, its first commit or its first message.
    pub fn reveal_win(&mut self) {
        self.hidden_from = None;
    }

    pub(crate) fn is_sole_voter(&self, node: NodeId) -> bool {
        self.members.has_quorum(|voter| voter == u32::from(node.0))
    }

    /// Returns the node's current role.
    pub fn role(&self) -> Role {
        self.role
    }

    /// Returns the node's current term.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// Returns the node's last index, commit index and applied index.
    pub fn progress(&self) -> NodeProgress {
        NodeProgress {
            has: self.log.last(),
            applied: self.applied,
            decided: self.commit.max(self.applied),
            receiving: (0, 0),
        }
    }

    /// Returns the index of the last entry that is durable.
    pub fn durable_index(&self) -> u64 {
        self.durable_last
    }

    /// Returns the active configuration. Until one is reported, all nodes are voters, or with a
    /// [durable log](crate::kit::DurableLog) the founders.
    pub fn members(&self) -> &Members {
        &self.members
    }

    /// Returns the configurations that the node [holds](Self::holds), by index.
    pub fn configurations(&self) -> &BTreeMap<u64, Members> {
        &self.configurations
    }

    /// Returns the index of the last of those configurations, or 0 if there is none.
    pub fn configuration_index(&self) -> u64 {
        self.configurations.keys().next_back().map_or(0, |index| *index)
    }

    /// Records an observation that the logbook cannot derive, such as a read, an outgoing vote or a session command.
    pub fn note(&mut self, observation: Observation<'static>) {
        let is_read = matches!(
            observation,
            Observation::ReadAsked { .. } | Observation::ReadServed { .. }
        );
        match &mut self.hidden_from {
            // A read must be judged when it happens, so it goes ahead of the notes that are held back. That is not done
            // while `dropped_note` is set, because an insertion could shift the note that it points to.
            Some(hidden_from) if is_read && self.dropped_note.is_none() => {
                self.notes.insert(*hidden_from, Note::Plain(observation));
                *hidden_from += 1;
            }
            _ => self.notes.push(Note::Plain(observation)),
        }
    }

    /// Records the node's current role and term, and its vote in that term.
    pub fn set_role<P: Process>(&mut self, role: Role, term: u64, vote: Option<u32>, ctx: &mut Context<'_, P>) {
        let is_new_term = term != self.term;
        if is_new_term {
            self.note(Observation::Term { term });
        }
        if is_new_term || role != self.role {
            let wins_before_term_is_durable =
                role == Role::Leader && self.durable_term.is_some_and(|durable| durable < term);
            if wins_before_term_is_durable && self.is_sole_voter(ctx.id()) {
                // Nobody else knows of this win, and a crash would undo it. So its report waits.
                self.hidden_from.get_or_insert(self.notes.len());
            }
            self.note(Observation::Role { role, term });
            let traced = match role {
                Role::Follower | Role::Learner => TracedRole::Follower,
                Role::PreCandidate => TracedRole::PreCandidate,
                Role::Candidate => TracedRole::Candidate,
                Role::Leader => TracedRole::Leader,
            };
            ctx.tell(|| RoleChanged { role: traced, term });
        }
        // A vote for the same candidate in a new term is a new vote.
        if vote.is_some() && (vote != self.vote || is_new_term) {
            let candidate = vote.map(u64::from);
            ctx.tell(|| Vote { term, candidate });
        }
        self.role = role;
        self.term = term;
        self.vote = vote;
    }

    /// Records the role, term and vote, in place of [`set_role`](Self::set_role), for a library without pre-votes. The
    /// property `legal-roles` expects a node to be pre-candidate and candidate before it leads, so this reports those
    /// two roles first when an election begins.
    pub fn set_role_without_pre_vote<P: Process>(
        &mut self,
        role: Role,
        term: u64,
        vote: Option<u32>,
        ctx: &mut Context<'_, P>,
    ) {
        let begins_election =
            matches!(role, Role::Candidate | Role::Leader) && (self.role == Role::Follower || self.term != term);
        if begins_election {
            // A pre-candidate has not raised its term yet.
            self.note(Observation::Role {
                role: Role::PreCandidate,
                term: self.term,
            });
            self.set_role(Role::Candidate, term, vote, ctx);
        }
        self.set_role(role, term, vote, ctx);
    }

    /// Records that the in-memory log was truncated to end at `last`. Does nothing if it was not longer.
    pub fn truncated<P: Process>(&mut self, last: u64, ctx: &mut Context<'_, P>) {
        let was = self.log.last();
        if last < was {
            self.note(Observation::Truncated { from: last + 1 });
            ctx.tell(|| Truncate { last, was });
            let kept = last.saturating_sub(self.log.start.index);
            self.log.entries.truncate(kept as usize);
            self.configurations.split_off(&(last + 1));
        }
    }

    /// Compares a library's log with the one reported so far, and records the difference. This is for a library that
    /// does not say how it has changed its log, and in which a configuration is active as soon as it is appended.
    ///
    /// The log ends at `last`. `entry_at` returns an entry with the configuration in it, or `None` if it is compacted.
    /// Report a leader's snapshot before, as [installed](Self::installed) and [configured](Self::configured).
    pub fn mirror<P: Process>(
        &mut self,
        last: u64,
        entry_at: impl Fn(u64) -> Option<(EntryMark, Option<Members>)>,
        ctx: &mut Context<'_, P>,
    ) {
        let start = self.log.start.index;
        let active_before = self.configuration_index();
        let kept = self.find_last_common_index(last, &entry_at);
        self.truncated(kept, ctx);
        // The entries after `kept` are new. The first call also reads those that were recovered at boot, because their
        // configurations have not been reported.
        let first = self.mirrored.clamp(start, kept) + 1;
        self.mirrored = last;
        let mut entries = Vec::new();
        let mut configurations = Vec::new();
        for (entry, members) in (first..=last).filter_map(&entry_at) {
            if entry.index > kept {
                entries.push(entry);
            }
            if let Some(members) = members {
                configurations.push((entry.index, members));
            }
        }
        self.appended(&entries, ctx);
        // If the truncation has removed the active configuration and no new one follows, the one before it is active
        // again.
        if self.configuration_index() != active_before && configurations.is_empty() {
            let previous = self.configurations.values().next_back().cloned();
            self.acts_under(self.configuration_index(), &previous.unwrap_or_default(), ctx);
        }
        for (index, members) in configurations {
            self.configured(index, &members, ctx);
        }
    }

    /// Returns the last index at which the reported log agrees with a library's, which is given as for `mirror`.
    fn find_last_common_index(
        &self,
        last: u64,
        entry_at: &impl Fn(u64) -> Option<(EntryMark, Option<Members>)>,
    ) -> u64 {
        let start = self.log.start.index;
        let mut in_both_logs = start + 1..=last.min(self.log.last());
        let last_common = in_both_logs.rfind(|index| match entry_at(*index) {
            Some((entry, _)) => entry.term == self.log.entries[(index - start) as usize - 1].term,
            // The library has compacted this entry, so it was committed and cannot have changed.
            None => true,
        });
        last_common.unwrap_or(start)
    }

    /// Records that the in-memory log now ends with these consecutive entries.
    ///
    /// # Panics
    /// Panics if an index is 0.
    #[track_caller]
    pub fn appended<P: Process>(&mut self, entries: &[EntryMark], ctx: &mut Context<'_, P>) {
        let Some(first) = entries.first().map(|entry| entry.index) else {
            return;
        };
        assert!(first > 0, "entries count from 1: add 1 to the indexes of this library");
        self.truncated(first - 1, ctx);
        for entry in entries {
            // If a snapshot has just dropped this very entry, the checkers hear of neither the drop nor the append.
            if !self.undo_drop(entry) {
                self.note(Observation::Appended(*entry));
            }
            self.log.entries.push(*entry);
        }
        ctx.tell(|| Append {
            last: first - 1 + entries.len() as u64,
            was: first - 1,
            terms: spans(first, entries.iter().map(|entry| entry.term)),
        });
    }

    /// Takes `entry` off the list of those that a snapshot has just dropped, and returns whether it was the next there.
    /// After any other entry, the rest of the list stays dropped.
    fn undo_drop(&mut self, entry: &EntryMark) -> bool {
        let is_back = match self.dropped_note.map(|at| &mut self.notes[at]) {
            Some(Note::Dropped(tail)) => tail.pop_front_if(|next| next == entry).is_some(),
            _ => false,
        };
        self.dropped_note = self.dropped_note.filter(|_| is_back);
        is_back
    }

    /// Records that one atomic write makes the log end with `entries`. Unlike [`appended`](Self::appended), it does not
    /// report those that the node already holds as truncated and appended again.
    #[track_caller]
    pub(crate) fn rewritten<P: Process>(&mut self, entries: &[EntryMark], ctx: &mut Context<'_, P>) {
        let is_held = |entry: &&EntryMark| self.log.get(entry.index) == Some(entry);
        let (held, new) = entries.split_at(entries.iter().take_while(is_held).count());
        if let Some(last) = held.last() {
            self.truncated(last.index, ctx);
        }
        self.appended(new, ctx);
    }

    /// Returns the index of the snapshot that the node booted from or installed last.
    pub(crate) fn start(&self) -> u64 {
        self.log.start.index
    }

    /// Records that a leader's snapshot replaced the state and the entire log.
    ///
    /// Entries that followed the snapshot count as kept if they are [appended](Self::appended) again in the same event.
    /// Losing a committed one breaks `committed-immutable`, since a leader may have counted this copy.
    pub fn installed<P: Process>(&mut self, last: LogMark, ctx: &mut Context<'_, P>) {
        self.commit = last.index;
        self.configurations.clear();
        self.snapshots_replacing_log.insert(last.index);
        self.installed_before(last, Vec::new(), ctx);
    }

    /// Records that a leader's snapshot replaced the state, and that the log keeps entries of these `terms` after it.
    pub fn installed_before<P: Process>(&mut self, last: LogMark, terms: Vec<u64>, ctx: &mut Context<'_, P>) {
        let LogMark { index, term } = last;
        self.note(Observation::Installed { term, index });
        let dropped = self.log.install(last, terms);
        self.dropped_note = Some(self.notes.len());
        self.notes.push(Note::Dropped(dropped));
        self.applied = index;
        let log = self.log.to_trace();
        ctx.tell(|| Install { index, term, log });
    }

    /// Records that the node took a snapshot of its own state, `bytes` in size.
    pub fn snapshot<P: Process>(&mut self, last: LogMark, bytes: u64, ctx: &mut Context<'_, P>) {
        let LogMark { index, term } = last;
        ctx.tell(|| Snapshot { index, term, bytes });
    }

    /// Forgets the configurations that were replaced at or before `index`, where the node has compacted its log. Until
    /// then they limit the nodes that a run [may take away](crate::kit::can_lose).
    pub fn compacted(&mut self, index: u64) {
        if let Some((&latest, _)) = self.configurations.range(..=index).next_back() {
            self.configurations = self.configurations.split_off(&latest);
        }
    }

    /// Records the node's current commit index. It may be 0 while only the snapshot is known to be committed.
    pub fn committed<P: Process>(&mut self, index: u64, ctx: &mut Context<'_, P>) {
        if index != self.commit && (index > 0 || self.commit > self.start()) {
            let was = std::mem::replace(&mut self.commit, index);
            self.reveal_win();
            self.note(Observation::Committed { index });
            ctx.tell(|| Commit { index, was });
        }
    }

    /// Like [`committed`](Self::committed), for a library that takes its writes for durable when its storage returns.
    /// As a sole voter it commits before the simulated sync completes, so this records only what is durable.
    ///
    /// Returns the recorded index, up to which entries may be applied. Call it again after each sync.
    pub fn commit_synced<P: Process>(&mut self, mut index: u64, ctx: &mut Context<'_, P>) -> u64 {
        if self.role == Role::Leader && index > self.durable_last {
            // The entries of earlier terms are committed only with one of the leader's own.
            let own = self.log.get(self.durable_last).filter(|last| last.term == self.term);
            index = own.map_or(0, |last| last.index).max(self.commit);
        }
        self.committed(index, ctx);
        self.commit
    }

    /// Records that the state machine applied `entry`, with the hash of the resulting state.
    pub fn applied<P: Process>(&mut self, entry: EntryMark, state_hash: u64, ctx: &mut Context<'_, P>) {
        self.note(Observation::Applied { entry, state_hash });
        let EntryMark { index, term, .. } = entry;
        self.applied = index;
        ctx.tell(|| Apply { index, term });
    }

    /// Records that the in-memory entry at `index`, or the snapshot at the start of the log, contains a configuration.
    /// Call this right after recording that entry or snapshot.
    pub fn holds(&mut self, index: u64, members: &Members) {
        self.notes.push(Note::Configuration(index, members.clone()));
        self.configurations.insert(index, members.clone());
    }

    /// Records that the configuration in the entry or snapshot at `index` is now active.
    pub fn acts_under<P: Process>(&mut self, index: u64, members: &Members, ctx: &mut Context<'_, P>) {
        self.note(Observation::ConfigurationActive { index });
        self.members = members.clone();
        let ids = |nodes: &[u32]| nodes.iter().copied().map(u64::from).collect();
        ctx.tell(|| Configured {
            index,
            voters: ids(&members.voters),
            outgoing: ids(&members.outgoing),
            learners: ids(&members.learners),
        });
    }

    /// Records that the node [holds](Self::holds) a configuration, and [acts under it](Self::acts_under) at once.
    pub fn configured<P: Process>(&mut self, index: u64, members: &Members, ctx: &mut Context<'_, P>) {
        self.holds(index, members);
        self.acts_under(index, members, ctx);
    }

    /// Records that a sync has covered this write and all earlier ones, so that it now survives a crash.
    pub fn durable(&mut self, written: LogWrite) {
        if let Some((term, voted_for)) = written.hard {
            self.note_durable_term_and_vote(term, voted_for);
        }
        if let Some(snapshot) = written.installed {
            self.note_durable_snapshot(snapshot);
        }
        for entry in written.entries {
            // Overwriting an entry on disk discards it and all after it.
            if entry.index <= self.durable_last {
                self.note(Observation::DurableTruncated { from: entry.index });
            }
            self.durable_last = entry.index;
            self.note(Observation::DurableAppended(entry));
        }
    }

    fn note_durable_term_and_vote(&mut self, term: u64, voted_for: Option<u32>) {
        // A cluster's only voter can win an election before the new term is on disk. If it crashes then, it may rightly
        // win the same term again. So a logbook can hide such a win from the checkers until the term is on disk.
        let hides_wins = self.durable_term.is_some();
        if hides_wins {
            self.durable_term = Some(term);
        }
        // The node may have moved on to a later term while this write was waiting for its sync.
        let is_current_term_durable = term >= self.term;
        if is_current_term_durable {
            self.reveal_win();
        }
        self.note(Observation::DurableHardState { term, voted_for });
    }

    /// Records that a leader's snapshot, which covers the entries up to `last`, has reached the disk.
    fn note_durable_snapshot(&mut self, last: LogMark) {
        let LogMark { index, term } = last;
        self.note(Observation::DurableInstalled { term, index });
        let replaces_whole_log = self.snapshots_replacing_log.remove(&index);
        if self.durable_last <= index {
            // The snapshot covers all that was on disk.
            self.durable_last = index;
        } else if replaces_whole_log {
            // The entries after the snapshot are gone too. The checkers assume that they stay, unless told otherwise.
            self.durable_last = index;
            self.note(Observation::DurableTruncated { from: index + 1 });
        }
    }

    /// Reports all pending observations in order and clears them.
    ///
    /// # Errors
    /// Returns the reporter's first error. The remaining observations are discarded.
    pub fn tell<T: Reporter>(&mut self, tell: &mut T) -> Result<(), T::Stop> {
        // The event is over, so the entries that a snapshot has dropped in it can no longer come back.
        self.dropped_note = None;
        let due = match &mut self.hidden_from {
            // The notes from there on are held back. Once the earlier ones are drained, they begin at position 0.
            Some(hidden_from) => std::mem::replace(hidden_from, 0),
            None => self.notes.len(),
        };
        self.notes.drain(..due).try_for_each(|note| match &note {
            Note::Plain(observation) => tell.observation(observation),
            Note::Dropped(tail) => match tail.front() {
                Some(first) => tell.observation(&Observation::Truncated { from: first.index }),
                // The snapshot dropped nothing, or all of it was appended again.
                None => Ok(()),
            },
            Note::Fact(fact) => tell.fact(fact),
            Note::Booted(found) => tell.observation(&Observation::Booted {
                term: found.term,
                voted_for: found.vote,
                snapshot: found.snapshot.index,
                entries: &found.entries,
            }),
            Note::Configuration(index, members) => tell.observation(&Observation::ConfigurationAppended {
                index: *index,
                voters: &members.voters,
                outgoing: &members.outgoing,
                learners: &members.learners,
            }),
        })
    }
}
