//! The contract of a node: what the documentation of `raft-core` promises for each input, checked as the node runs.
//!
//! The properties of replicated logs say what must never happen, and recovery says what must happen eventually. A node
//! can satisfy both while it ignores a limit, refuses without a reason, or does its work only after a timeout. So each
//! clause here keeps its own account of the node's inputs and outputs, and demands the effect at every chance.
//!
//! A clause looks at one node, on that node's clock, so no fault excuses a breach. But it mirrors this one core, so a
//! correct change may break it: the contract is a conformance check, and a breach means that behaviour has changed. It
//! is reported only at the end of a run, so that it does not hide a violation that follows from it.
//!
//! What every correct log must do is for the properties, whose violations a run reports first. Rules that overlap with
//! those, such as `acknowledged-early`, are here for the stored capsules that check only the contract's version.
//!
//! The contract cannot find a mistake that is also in its own rules. Some situations are detected through it, and seeds
//! without conformance checks do not count those, unless the scenario names one.

/// Returns a breach of `rule` unless the condition holds. The message continues a sentence that begins with the node.
macro_rules! require {
    ($holds:expr, $rule:literal, $($message:tt)+) => {{
        let holds: bool = $holds;
        if !holds {
            return Err(super::breach($rule, format_args!($($message)+)));
        }
    }};
}

mod applying;
mod campaigns;
mod changes;
mod driver;
mod file;
mod flow;
mod leadership;
mod metadata;
mod paced;
mod proposals;
mod quiescence;
mod reads;
mod refusals;
mod replies;
mod sessions;
mod state;
#[cfg(test)]
mod tests;
mod transfers;
mod turn;
mod words;
mod writes;

pub(super) use file::FileUse;

use super::log_file::record::Metadata;
use super::node::{Ctx, KvNode};
use super::store::{Applied, Command, Store};
use super::{benefits, limits};
use driver::Driver;
use raft_core::{Config, Index, Input, Message, Outcome, Output, Raft, Status};
use squall_run::operation::{Operation, Reply};
use squall_run::situations::Sometimes;
use squall_run::system::Broken;
use std::cell::RefCell;
use std::fmt;
use std::hint::cold_path;
use turn::{Cause, Turn};

/// The situations that only the contract detects.
pub(super) const SITUATIONS: [Sometimes; 20] = [
    benefits::PRIORITY_YIELDED,
    benefits::DISRUPTION_PREVENTED,
    benefits::CANDIDATE_IGNORED,
    benefits::READS_BATCHED,
    benefits::HEARTBEAT_SAVED,
    benefits::HEARTBEAT_BACKED_OFF,
    benefits::SNAPSHOT_RESUMED,
    benefits::SERVED_FROM_TAIL,
    benefits::WRITE_RETRIED,
    benefits::ENTRIES_REGAINED,
    benefits::VOUCHED,
    benefits::COMPRESSED,
    benefits::SNAPSHOT_OVERTAKEN,
    benefits::AMNESIA,
    limits::COMMAND_TOO_LARGE,
    limits::TOO_MANY_UNAPPLIED,
    limits::MEMBERS_REFUSED,
    limits::TARGET_REFUSED,
    limits::SESSION_EXPIRED,
    limits::RETRY_AFTER_EXPIRY,
];

type Verdict<T = ()> = Result<T, Box<Broken>>;

#[cold]
#[inline(never)]
fn breach(rule: &'static str, message: fmt::Arguments<'_>) -> Box<Broken> {
    Box::new(Broken::new(rule, message.to_string()))
}

/// Checks one incarnation of a node, up to its first breach. The default checks nothing.
#[derive(Clone, Debug, Default)]
pub(super) struct Contract {
    clauses: Option<Box<Clauses>>,
    breach: Option<Box<Broken>>,
}

#[derive(Clone, Debug)]
struct Clauses {
    config: Config,
    /// The highest reading of the node's clock.
    now: u64,
    /// The core's status after the last turn.
    status: Status,
    cause: Cause,
    /// When the node last heard from a leader, or may have.
    leader_heard: Option<u64>,
    /// The situations reached, and how many of them were reported.
    reached: RefCell<Vec<Sometimes>>,
    reported: usize,
    duties: driver::Duties,
    recorded: metadata::Recorded,
    state: state::State,
    applying: applying::Applying,
    campaigns: campaigns::Campaigns,
    changes: changes::Changes,
    leadership: leadership::Leadership,
    proposals: proposals::Proposals,
    quiescence: quiescence::Quiescence,
    reads: reads::Reads,
    refusals: refusals::Refusals,
    replies: replies::Replies,
    sessions: sessions::Sessions,
    transfers: transfers::Transfers,
    writes: writes::Writes,
}

impl Contract {
    /// Starts checking a core that was restored at `now`, having lost its entries up to `fence`.
    pub(super) fn new(raft: &Raft, now: u64, fence: Option<Index>, session_lifetime: Option<u64>) -> Self {
        let (config, status) = (raft.config().clone(), raft.status());
        let mut duties = driver::Duties::default();
        duties.deadline = raft.next_deadline().map(|deadline| deadline.0);
        let clauses = Clauses {
            now,
            status,
            cause: Cause::of(&Input::Timeout),
            // A promise outlives a restart, and the node cannot know when it made its last one.
            leader_heard: (config.check_quorum && status.term > 0).then_some(now),
            reached: RefCell::new(status.amnesia.then_some(benefits::AMNESIA).into_iter().collect()),
            reported: 0,
            duties,
            recorded: metadata::Recorded::default(),
            state: state::State::default(),
            applying: applying::Applying::new(&status),
            campaigns: campaigns::Campaigns::new(&config, now),
            changes: changes::Changes::default(),
            leadership: leadership::Leadership::default(),
            proposals: proposals::Proposals::default(),
            quiescence: quiescence::Quiescence::default(),
            reads: reads::Reads::default(),
            refusals: refusals::Refusals::default(),
            replies: replies::Replies::default(),
            sessions: sessions::Sessions::new(session_lifetime),
            transfers: transfers::Transfers::default(),
            writes: writes::Writes::new(raft, fence),
            config,
        };
        Self {
            clauses: Some(Box::new(clauses)),
            breach: None,
        }
    }

    /// Returns whether the contract is checked in this run.
    #[inline(always)]
    pub(super) fn is_on(&self) -> bool {
        self.clauses.is_some()
    }

    /// Records the input that the core is about to handle.
    #[inline(always)]
    pub(super) fn given(&mut self, now: u64, input: &Input, raft: &Raft) {
        if let Some(clauses) = &mut self.clauses {
            cold_path();
            clauses.given(now, input, raft);
        }
    }

    /// Checks the core's reaction to that input, and reports the situations that it reached for the first time.
    #[inline(always)]
    pub(super) fn handled(&mut self, raft: &Raft, outputs: &[Output], report: impl FnMut(Sometimes)) {
        let Some(clauses) = &mut self.clauses else { return };
        cold_path();
        let verdict = clauses.check(raft, outputs);
        let reached = clauses.reached.get_mut();
        reached[clauses.reported..].iter().copied().for_each(report);
        clauses.reported = reached.len();
        self.conclude(verdict);
    }

    /// Checks how the state machine dealt with the command at `index`.
    pub(super) fn executed(&mut self, index: Index, command: &Command<'_>, applied: &Applied, store: &Store) {
        let Some(clauses) = &mut self.clauses else { return };
        cold_path();
        let verdict = clauses
            .sessions
            .check(index, command.operation().0, applied, &clauses.reached);
        let verdict = verdict.and_then(|()| match store.mutant_neglects_hash() {
            true => Ok(()),
            false => clauses.state.check(index, applied, store),
        });
        self.conclude(verdict);
    }

    /// Checks the reply that the driver has made of the core's answer.
    pub(super) fn responded(&mut self, operation: &Operation, outcome: Outcome, reply: &Reply) {
        let Some(clauses) = &mut self.clauses else { return };
        cold_path();
        let verdict = clauses.duties.responded(operation, outcome, reply);
        self.conclude(verdict);
    }

    /// Records that `message` took a frame of `bytes`.
    pub(super) fn encoded(&self, message: &Message, bytes: usize) {
        if let Some(clauses) = &self.clauses
            && super::frame::size(message) >= 1_024.max(2 * bytes as u64)
        {
            turn::reach(&clauses.reached, benefits::COMPRESSED);
        }
    }

    /// Checks the driver after it has booted, or executed all outputs.
    #[inline(always)]
    pub(super) fn audit(node: &mut KvNode, ctx: &Ctx<'_>) {
        if node.contract.clauses.is_some() {
            cold_path();
            Self::audit_driver(node, ctx);
        }
    }

    #[inline(never)]
    fn audit_driver(node: &mut KvNode, ctx: &Ctx<'_>) {
        let driver = Driver {
            applied: node.applied(),
            pending: node.pending.len(),
            replies: node.replies.len(),
            has_backlog: !node.backlog.is_empty(),
            pieces: node.backlog.started,
            is_slow: ctx.work_takes_time(),
            timer: ctx.timer(),
        };
        let metadata = node.storage.file.position().metadata;
        node.contract
            .acted(&node.raft, driver, &metadata, &mut node.storage.contract);
    }

    fn acted(&mut self, raft: &Raft, driver: Driver, metadata: &Metadata, file: &mut FileUse) {
        let Some(clauses) = &mut self.clauses else { return };
        let verdict = clauses
            .check_driver(driver, metadata, file)
            .and_then(|()| file.check(raft));
        self.conclude(verdict);
    }

    /// Returns the first breach.
    pub(super) fn breach(&self) -> Option<&Broken> {
        self.breach.as_deref()
    }

    #[inline(always)]
    fn conclude(&mut self, verdict: Verdict) {
        if let Err(breach) = verdict {
            self.give_up(breach);
        }
    }

    /// After a breach, the accounts no longer describe the node.
    #[cold]
    fn give_up(&mut self, breach: Box<Broken>) {
        (self.clauses, self.breach) = (None, Some(breach));
    }
}

impl Clauses {
    #[inline(never)]
    fn given(&mut self, now: u64, input: &Input, raft: &Raft) {
        self.now = self.now.max(now);
        self.cause = Cause::of(input);
        if let Input::ChangeMembership { .. } = input {
            self.changes.asked(raft);
        }
    }

    fn check_driver(&mut self, driver: Driver, metadata: &Metadata, file: &FileUse) -> Verdict {
        self.duties
            .check(driver, self.applying.handed_out, self.status.applied)?;
        let written = self.writes.latest().filter(|(id, _)| Some(*id) == file.written);
        self.recorded
            .check(metadata, &self.status, written.map(|(_, last)| last))
    }

    #[inline(never)]
    fn check(&mut self, raft: &Raft, outputs: &[Output]) -> Verdict {
        let after = raft.status();
        let turn = &Turn {
            config: &self.config,
            now: self.now,
            input: &self.cause.input,
            entries: self.cause.entries,
            before: &self.status,
            after: &after,
            raft,
            outputs,
            persist: turn::persist(outputs),
            kind: turn::Kind::of(&self.cause.input, &self.status, outputs),
            deadline: raft.next_deadline().map(|deadline| deadline.0),
            leader_heard: self.leader_heard,
            reached: &self.reached,
        };
        self.writes.check(turn)?;
        self.applying.check(turn)?;
        self.replies.check(turn, &self.writes)?;
        let is_accepted = self.refusals.check(turn, &self.transfers, &self.changes)?;
        self.leadership.check(turn)?;
        self.proposals.check(turn, is_accepted, self.applying.handed_out)?;
        self.changes.check(turn, is_accepted)?;
        self.transfers.check(turn, is_accepted, &self.leadership)?;
        self.reads.check(turn, is_accepted, &self.leadership, &self.transfers)?;
        self.quiescence.check(turn, &self.leadership, &self.transfers)?;
        self.campaigns.check(turn, &self.writes)?;
        if turn.has_restored() {
            self.sessions.forget();
            self.state = state::State::default();
        }
        if turn.hears_leader() {
            self.leader_heard = Some(self.now);
        }
        self.duties.add(turn.request().is_some(), turn.answers());
        self.duties.deadline = turn.deadline;
        self.recorded.must_lift_fence |= matches!(turn.input, Input::Persisted(_)) && !turn.before.fenced;
        self.status = after;
        Ok(())
    }
}
