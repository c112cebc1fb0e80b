//! The driver's planted bugs, kept separate from the correct code. The bugs of the state machine and the log file are
//! in their own modules.

pub(super) mod disk;

use super::bugs::{Mutation, ServiceBug, mutate};
use super::node::{Ctx, KvNode};
use super::protocol::{Request, Response};
use raft_core::{Config, ConfigError, DurableState, HardState, Index, Output, Persist, Raft, Term, Time};
use simulator::{ClientId, Process, SyncToken};
use squall_run::operation::{Operation, Reply};

/// A node's planted bug, and the extra state that it needs.
#[derive(Clone, Debug)]
pub(super) struct Mutant {
    pub(super) bug: Option<Mutation>,
    /// `LeaderSendsBeforePersist`: a write that is delayed until the next event.
    delayed: Option<Persist>,
    /// `TornTermVote`: the term of the last write that held one.
    written_term: Term,
    /// `DirectoryNotSynced`: the syncs that have completed before that of the manifest, until it has.
    before_manifest: Option<Vec<SyncToken>>,
}

impl Mutant {
    /// Creates the state for a node that starts in `term`.
    pub(super) fn new(bug: Option<Mutation>, term: Term) -> Self {
        Self {
            bug,
            delayed: None,
            written_term: term,
            before_manifest: None,
        }
    }
}

/// Starts a core, with the planted bug if it is a core bug.
#[cfg(feature = "bugs")]
pub(super) fn restore_core(
    config: Config,
    state: DurableState,
    now: Time,
    bug: Option<Mutation>,
) -> Result<Raft, ConfigError> {
    let bug = match bug {
        Some(Mutation::Core(bug)) => Some(bug),
        _ => None,
    };
    Raft::restore_with_bug(config, state, now, bug)
}

/// Starts a core. There are no planted bugs in this build.
#[cfg(not(feature = "bugs"))]
pub(super) fn restore_core(
    config: Config,
    state: DurableState,
    now: Time,
    _: Option<Mutation>,
) -> Result<Raft, ConfigError> {
    Raft::restore(config, state, now)
}

impl KvNode {
    /// Runs at the start of each event, if a bug is planted. A sabotaging node harms its process if it leads in term 3
    /// or later.
    #[cold]
    #[inline(never)]
    pub(super) fn mutant_begin(&mut self, ctx: &mut Ctx<'_>) {
        self.mutant_write_delayed(ctx);
        #[cfg(feature = "bugs")]
        if let Some(Mutation::Process(harm)) = self.mutant.bug
            && self.is_primary()
            && self.raft.term() >= 3
        {
            harm.inflict();
        }
    }

    /// Handles a request on a node that answers some requests too early.
    pub(super) fn mutant_request(&mut self, from: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let sequence = request.sequence;
        let reply = self.mutant_answer_unasked(&request).or_else(|| {
            self.request(from, request, ctx);
            self.mutant_answer_appended(from, sequence)
        });
        if let Some(reply) = reply {
            let applied = self.applied;
            let response = Response {
                sequence,
                reply,
                applied,
            };
            ctx.respond(from, response);
        }
    }

    /// Returns a reply that bypasses the log. `DedupeAtProposeOnly`: for a command that this node knows was already
    /// applied. `CasAtPropose`: for a compare-and-set whose condition fails in the leader's state. If it holds, the
    /// state machine does not check it again.
    fn mutant_answer_unasked(&self, request: &Request) -> Option<Reply> {
        let repeated = || self.store.answered(request.session, request.sequence);
        let failed_cas = || match &request.operation {
            Operation::Cas { key, from, .. } if self.is_primary() && self.store.get(*key) != *from => {
                Some(Reply::Swapped { swapped: false })
            }
            _ => None,
        };
        mutate!(self.mutant.bug, DedupeAtProposeOnly, None => repeated())
            .or_else(|| mutate!(self.mutant.bug, CasAtPropose, None => failed_cas()))
    }

    /// `AckOnAppend`: an update is reported as done as soon as this node, as leader, has appended it. The client
    /// ignores the second answer.
    fn mutant_answer_appended(&self, from: ClientId, sequence: u64) -> Option<Reply> {
        let is_it = |pending: &&super::node::Pending| (pending.client, pending.sequence) == (from, sequence);
        let pending = mutate!(self.mutant.bug, AckOnAppend, None => self.pending.iter().rfind(is_it))?;
        match &pending.operation {
            Operation::Write { .. } | Operation::Append { .. } => Some(Reply::Done),
            Operation::Cas { key, from, .. } => Some(Reply::Swapped {
                swapped: self.store.get(*key) == *from,
            }),
            _ => None,
        }
    }

    /// `AppliedBeforeApply`: the index of an entry that still waits for the state machine.
    pub(super) fn mutant_applied(output: &Output) -> Option<Index> {
        match output {
            Output::Apply(entry) => Some(entry.index),
            _ => None,
        }
    }

    /// Handles a write on a node that alters or delays its writes.
    pub(super) fn mutant_write(&mut self, mut persist: Persist, ctx: &mut Ctx<'_>) {
        self.mutant_write_delayed(ctx); // Writes stay in their order.
        let last_term = self.raft.log().last().term;
        mutate!(self.mutant.bug, CompactLosesHardState, () => if persist.start.is_some() {
            persist.hard_state = Some(HardState { term: last_term, voted_for: None });
        });
        mutate!(self.mutant.bug, TornTermVote, () => self.mutant_write_vote(&persist, ctx));
        let has_entries_only = persist.hard_state.is_none() && persist.then.is_empty();
        // A leader without followers has no messages to send first, and no event would end the delay.
        let may_wait = has_entries_only && !self.raft.peers().is_empty();
        if mutate!(self.mutant.bug, LeaderSendsBeforePersist, false => may_wait) {
            self.mutant.delayed = Some(persist);
        } else {
            self.write(persist, ctx);
        }
    }

    /// `TornTermVote`: a vote is written before the term in which it was cast, so a crash may keep one without the
    /// other.
    fn mutant_write_vote(&mut self, persist: &Persist, ctx: &mut Ctx<'_>) {
        let Some(HardState { term, voted_for }) = persist.hard_state else {
            return;
        };
        let earlier = std::mem::replace(&mut self.mutant.written_term, term);
        if voted_for.is_some() && earlier > 0 && earlier < term {
            let vote = Persist {
                id: persist.id,
                hard_state: Some(HardState {
                    term: earlier,
                    voted_for,
                }),
                snapshot: None,
                truncate: None,
                start: None,
                entries: Vec::new(),
                then: Vec::new(),
            };
            self.storage.mutant_write_unsynced(&vote, ctx);
        }
    }

    /// `LeaderSendsBeforePersist`: returns whether the file is to be rewritten. If so, a delayed write starts first.
    pub(super) fn mutant_is_rewrite_due(&mut self, ctx: &mut Ctx<'_>) -> bool {
        if self.storage.is_rewrite_due() {
            self.mutant_write_delayed(ctx);
        }
        self.storage.is_rewrite_due()
    }

    /// `LeaderSendsBeforePersist`: starts the write that an earlier event delayed.
    fn mutant_write_delayed(&mut self, ctx: &mut Ctx<'_>) {
        if let Some(persist) = self.mutant.delayed.take() {
            self.write(persist, ctx);
        }
    }
}
