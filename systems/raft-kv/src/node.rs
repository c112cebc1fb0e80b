//! One server of the key-value service: the driver that feeds inputs to the core and executes its outputs in order.

use super::backlog::Backlog;
use super::bugs::{ServiceBug, mutate};
use super::config::{Codec, Driving, NodeConfig};
use super::contract::{Contract, FileUse};
use super::footprint::Sizes;
use super::liberties::{self, DiskEnds, Liberties};
use super::log_file::{LogFile, Prefix, Rewritten};
use super::mutant::{Mutant, restore_core};
use super::observe::Observer;
use super::protocol::{RaftMessage, Request, Response};
use super::shared::{self, SharedCommand};
use super::sound::sound;
use super::storage::Storage;
use super::store::{Command, Store, Written};
use super::tracker::{CoreState, is_reported};
use super::{frame, traced};
use raft_core::{
    Answer, Body, Content, Input, Members, Message, NodeId, Outcome, Output, Persist, Raft, Refusal, RequestId, Role,
    Snapshot, Time,
};
use simulator::internal::trace::events::Apply;
use simulator::{ClientId, Context, DiskError, DiskImage, LocalTime, Process, SyncToken};
use squall_run::operation::{Operation, Reply};
use squall_run::situations::ServiceSignal;
use std::collections::VecDeque;
use std::hint::cold_path;
use std::sync::Arc;

/// The token of the work of taking a snapshot. The backlog numbers its work from 1.
const SNAPSHOT_WORK: u64 = 0;

/// One server of the key-value service.
#[derive(Clone, Debug)]
pub struct KvNode {
    pub(super) raft: Raft,
    pub(super) store: Store,
    /// Index of the last entry that is in `store`.
    pub(super) applied: u64,
    pub(super) storage: Storage,
    /// Requests that wait for the core's answer, oldest first.
    pub(super) pending: VecDeque<Pending>,
    next_request: u64,
    /// The replies to just-applied commands, by log index, kept until the core's answers are processed.
    pub(super) replies: Vec<(u64, Option<Reply>)>,
    /// A reusable buffer for the core's outputs. `None` while it is in use.
    outputs: Option<Vec<Output>>,
    /// Stands in for a command that will be refused. With `Arc::default()`, all threads would contend for one
    /// reference count.
    empty_payload: Arc<[u8]>,
    pub(super) observer: Observer,
    pub(super) contract: Contract,
    pub(super) mutant: Mutant,
    follower_reads: bool,
    codec: Codec,
    driving: Driving,
    /// The report of a snapshot that is being taken in the background.
    pub(super) snapshot: Option<Input>,
    /// Set if the node takes every liberty that the core's contract leaves.
    pub(super) liberties: Option<Box<Liberties>>,
    /// Work that the state machine has not finished yet.
    pub(super) backlog: Backlog,
    /// The core's state as last reported to the checkers and the trace.
    reported: CoreState,
    sizes: Sizes,
}

#[derive(Clone, Debug)]
pub(super) struct Pending {
    id: RequestId,
    pub(super) client: ClientId,
    pub(super) sequence: u64,
    pub(super) operation: Operation,
    /// The arrival time, on the node's own clock.
    since: LocalTime,
}

pub(super) type Ctx<'a> = Context<'a, KvNode>;

impl Process for KvNode {
    type Config = NodeConfig;
    type Message = RaftMessage;
    type Request = Request;
    type Response = Response;

    fn reseed(&mut self, seed: u64) {
        self.raft.reseed(seed);
    }

    fn boot(config: &NodeConfig, disk: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        // The first boot of the first node begins a run.
        if ctx.id().0 == 0 && ctx.boots() == 1 {
            shared::forget();
            Prefix::forget_all();
        }
        let bug = config.bug;
        // A killed predecessor may have left records in the page cache, which the core would take for durable.
        let disk = &mutate!(bug, CacheTakenForDurable | FailedWriteReadBack | DirectoryNotSynced,
            disk.synced() => super::mutant::disk::open_log(bug, disk, ctx));
        let image = mutate!(bug, AmnesiacRejoin, *disk => DiskImage::new(&[]));
        let mut recovered = Prefix::with_known(ctx.id(), |known| LogFile::recover_with(&image, bug, known));
        let is_distrusted = config.distrust && ctx.boots() > 1 || ctx.wiped() || ctx.has_silent_loss();
        let file_use = FileUse::new(disk.start()..disk.len(), &recovered, is_distrusted, ctx.now());
        if is_distrusted {
            recovered.distrust();
        }
        let storage = Storage::new(&recovered, file_use, ctx);
        let (mut raft, codec) = config.in_version(ctx.version());
        let random = ctx.random();
        raft.seed = if config.liberties { raft.id.0 } else { random };
        let mut observer = Observer::new(config.observe, raft.pre_vote, &recovered.state);
        let snapshot = recovered.state.snapshot.as_ref();
        let applied = snapshot.map_or(0, |snapshot| snapshot.last.index);
        let store = snapshot.map(|snapshot| sound(Store::decode(&snapshot.data), "what a node of this service wrote"));
        let fence = recovered.state.fence;
        let disk_ends = DiskEnds::of(&recovered.state);
        let raft = restore_core(raft, recovered.state, now(ctx), bug);
        let raft = sound(raft, "the configuration was checked with the scenario").with_options(config.options);
        let raft = if config.liberties { raft } else { raft.with_fresh_seed() };
        let has_completed_write = liberties::has_completed_write(&raft, &disk_ends);
        observer.clock(now(ctx).0);
        found(&mut observer, recovered.torn, recovered.rewritten);
        observer.booted(&raft);
        traced::booted(&raft, applied, ctx);
        let reported = CoreState::of(&raft);
        // Keep request ids distinct from those of other nodes and earlier incarnations.
        let next_request = random;
        // The contract's accounts begin with a core that has nothing to write.
        let has_contract = config.contract && !has_completed_write;
        let contract = || Contract::new(&raft, ctx.now().0, fence, config.session_lifetime);
        let mut node = Self {
            contract: has_contract.then(contract).unwrap_or_default(),
            mutant: Mutant::new(bug, raft.term()),
            sizes: Sizes::new(&raft, disk, recovered.file.position().end),
            raft,
            store: store
                .unwrap_or_else(|| Store::new(config.session_lifetime))
                .with_bug(bug),
            applied,
            storage,
            pending: VecDeque::new(),
            next_request,
            replies: Vec::new(),
            outputs: None,
            empty_payload: [].into(),
            observer,
            follower_reads: config.follower_reads,
            codec,
            driving: config.driving,
            snapshot: None,
            liberties: config.liberties.then(Box::default),
            backlog: Backlog::default(),
            reported,
        };
        mutate!(bug, DirectoryNotSynced, () => node.mutant_write_manifest(ctx));
        if has_completed_write {
            node.complete_write(ctx);
        }
        node.set_timer(ctx);
        Contract::audit(&mut node, ctx);
        node
    }

    fn on_message(&mut self, _from: simulator::NodeId, message: RaftMessage, ctx: &mut Ctx<'_>) {
        // The core would drop it, which would look like a loss in the network.
        assert!(
            message.0.to.0 == u64::from(ctx.id().0),
            "a message reaches the node that it is for: this one is for {}",
            message.0.to
        );
        self.observer.clock(now(ctx).0);
        self.observer.received(&message.0, &self.raft);
        self.input(Input::Message(message.0), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.storage.wake(ctx);
        if self.raft.next_deadline().is_some_and(|deadline| deadline <= now(ctx)) {
            self.input(Input::Timeout, ctx);
        } else {
            self.set_timer(ctx);
        }
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        if mutate!(self.mutant.bug, DirectoryNotSynced, false => self.mutant_takes_sync(token, ctx)) {
            return;
        }
        let Some(synced) = self.storage.synced(token) else {
            return;
        };
        while let Some(persist) = &mut self.storage.pop_durable(synced) {
            match &mut self.liberties {
                None => self.observer.durable(persist),
                Some(liberties) => {
                    cold_path();
                    if let Some(whole) = liberties.completed_by(persist) {
                        self.observer.durable(&whole);
                    }
                }
            }
            for message in &mut persist.then {
                self.send(message, ctx);
            }
        }
        self.storage.settle(|| self.raft.status().fenced, ctx);
        if self.liberties.is_some() && self.skips_report(ctx) {
            return self.set_timer(ctx);
        }
        self.input(Input::Persisted(synced.id), ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Ctx<'_>) {
        if mutate!(self.mutant.bug, DirectoryNotSynced, false => self.mutant_takes_failure(ctx)) {
            return;
        }
        if let Some(id) = self.storage.failed(token, error, ctx) {
            self.input(Input::WriteFailed(id), ctx);
        }
    }

    fn on_worked(&mut self, token: u64, ctx: &mut Ctx<'_>) {
        if let Some(taken) = self.snapshot.take_if(|_| token == SNAPSHOT_WORK) {
            self.input(taken, ctx);
        } else if let Some(applied) = self.catch_up(token, ctx) {
            self.input(Input::Applied(applied), ctx);
        }
    }

    fn on_request(&mut self, from: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        mutate!(self.mutant.bug, AckOnAppend | CasAtPropose | DedupeAtProposeOnly,
            self.request(from, request, ctx) => self.mutant_request(from, request, ctx));
    }

    fn is_primary(&self) -> bool {
        self.raft.role() == Role::Leader
    }
}

impl KvNode {
    /// Handles a request from a client or an operator.
    pub(super) fn request(&mut self, from: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let id = RequestId(self.next_request);
        self.next_request = self.next_request.wrapping_add(1);
        let sequence = request.sequence;
        if !self.serves(&request.operation) {
            let leader = self.raft.leader().map(node_number);
            return self.respond(from, sequence, Reply::NotLeader { leader }, ctx);
        }
        // The core does not answer an order to campaign.
        let is_answered = matches!(request.operation, Operation::Campaign);
        if is_answered {
            cold_path();
            self.respond(from, sequence, Reply::Done, ctx);
        }
        self.give_request(id, &request, ctx);
        if !is_answered {
            self.pending.push_back(Pending {
                id,
                client: from,
                sequence,
                operation: request.operation,
                since: ctx.now(),
            });
        }
        self.execute_outputs(ctx);
    }

    fn respond(&self, client: ClientId, sequence: u64, reply: Reply, ctx: &mut Ctx<'_>) {
        let response = Response {
            sequence,
            reply,
            applied: self.applied,
        };
        ctx.respond(client, response);
    }
}

impl KvNode {
    /// Returns how long the oldest pending request has waited for the core, in nanoseconds; 0 if there is none.
    pub(super) fn longest_wait(&self) -> u64 {
        let oldest = self.pending.front();
        oldest.map_or(0, |oldest| self.observer.latest_clock().saturating_sub(oldest.since.0))
    }

    /// Returns whether a request waits, although neither a timer nor the state machine will ever call the core again.
    pub(super) fn has_stranded_request(&self) -> bool {
        !self.pending.is_empty() && self.backlog.is_empty() && self.raft.next_deadline().is_none()
    }

    /// Returns how large the node's settings allow its log and file to be.
    pub(super) fn footprint(&self) -> squall_run::system::Footprint {
        let is_prompt = self.driving == Driving::Inline && self.liberties.is_none();
        self.sizes
            .promise(&self.raft, is_prompt, self.storage.file.position().end)
    }

    /// Returns the node's Raft core.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns the node's state machine.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Returns the last index that the state machine has applied or restored from a snapshot.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Returns the observer that reports to the checkers.
    pub fn observer(&mut self) -> &mut Observer {
        &mut self.observer
    }

    /// Returns whether this node passes a request on to its core.
    #[inline(always)]
    fn serves(&self, operation: &Operation) -> bool {
        let is_read = match operation {
            Operation::Read { .. } => true,
            Operation::Call { call, .. } => call.is_query(),
            _ => false,
        };
        // A quiet group must see every request, even one that would be turned away. Otherwise it would not notice that
        // its leader is gone.
        !is_read || self.follower_reads || self.is_primary() || self.raft.is_quiet()
    }

    /// Passes a request to the core.
    #[inline(always)]
    fn give_request(&mut self, id: RequestId, request: &Request, ctx: &mut Ctx<'_>) {
        if let Some(command) = Command::of(request) {
            // Any node but the leader refuses a proposal without reading it, so a long command is not copied for that.
            let payload = if self.is_primary() {
                command.encode()
            } else {
                Arc::clone(&self.empty_payload)
            };
            self.observer.proposal_asked(id);
            self.give(Input::Propose { id, payload }, ctx);
        } else if matches!(request.operation, Operation::Read { .. } | Operation::Call { .. }) {
            self.observer.read_asked(id);
            self.give(Input::Read { id }, ctx);
        } else {
            self.give_order(id, &request.operation, ctx);
        }
    }

    /// Passes an operator's request to the core.
    #[cold]
    fn give_order(&mut self, id: RequestId, operation: &Operation, ctx: &mut Ctx<'_>) {
        let ids = |list: &[u16]| list.iter().map(|id| NodeId(u64::from(*id))).collect();
        let input = match operation {
            Operation::Change { voters, learners } => {
                let members = Members {
                    voters: ids(voters),
                    learners: ids(learners),
                };
                Input::ChangeMembership { id, members }
            }
            Operation::Join { node, learner } => self.one_member(id, *node, Some(*learner)),
            Operation::Leave { node } => self.one_member(id, *node, None),
            Operation::Transfer { to } => Input::Transfer {
                id,
                to: NodeId(u64::from(*to)),
            },
            _ => Input::Campaign,
        };
        match input {
            Input::ChangeMembership { .. } => self.observer.proposal_asked(id),
            Input::Campaign => self.observer.campaign_asked(),
            _ if self.is_primary() => self.observer.transfer_asked(id),
            _ => {}
        }
        self.give(input, ctx);
    }

    /// Builds a membership change from this node's configuration that makes `node` a voter or a learner, or removes it.
    #[cold]
    fn one_member(&self, id: RequestId, node: u16, learner: Option<bool>) -> Input {
        let node = NodeId(u64::from(node));
        let now = self.raft.configuration().1;
        let others = |list: &[NodeId]| list.iter().copied().filter(|member| *member != node).collect();
        let mut members = Members {
            voters: others(&now.voters),
            learners: others(&now.learners),
        };
        match learner {
            Some(true) => members.learners.push(node),
            Some(false) => members.voters.push(node),
            None => {}
        }
        Input::ChangeMembership { id, members }
    }

    /// Passes one input to the core and executes all resulting outputs.
    #[inline(always)]
    fn input(&mut self, input: Input, ctx: &mut Ctx<'_>) {
        self.give(input, ctx);
        self.execute_outputs(ctx);
    }

    /// Passes the first input of an event to the core. Only the rare branch borrows it, so it is built where the core
    /// reads it, and not copied.
    #[inline(always)]
    fn give(&mut self, input: Input, ctx: &mut Ctx<'_>) {
        if self.mutant.bug.is_some() || self.contract.is_on() {
            return self.give_with_extras(input, ctx);
        }
        self.observer.clock(now(ctx).0);
        self.raft.handle(now(ctx), input);
    }

    #[cold]
    #[inline(never)]
    fn give_with_extras(&mut self, input: Input, ctx: &mut Ctx<'_>) {
        if self.mutant.bug.is_some() {
            self.mutant_begin(ctx);
        }
        self.observer.clock(now(ctx).0);
        self.handle(input, ctx);
    }

    /// Executes all outputs of the core, and those of the inputs that they lead to.
    #[inline(never)]
    fn execute_outputs(&mut self, ctx: &mut Ctx<'_>) {
        let mut snapshot_due = false;
        let mut outputs = self.outputs.take().unwrap_or_default();
        loop {
            match self.driving {
                Driving::Inline => self.raft.poll_outputs(&mut outputs),
                Driving::Background => outputs.extend(std::iter::from_fn(|| self.raft.poll_output())),
            }
            self.report_turn(&outputs, ctx);
            let mut applied = None;
            let is_late = !self.backlog.is_empty() || ctx.work_takes_time();
            // Many inputs have no output, such as most replies and the report of what was applied.
            if outputs.is_empty() && !is_late && !snapshot_due {
                break;
            }
            // Outputs are large, so they are executed where they lie.
            for output in &mut outputs {
                match output {
                    Output::Send(message) => self.send(message, ctx),
                    Output::Answer(answer) if !is_late => self.answer(*answer, ctx),
                    Output::TakeSnapshot { .. } if self.liberties.is_none() => snapshot_due = true,
                    _ => applied = self.execute_output(output, is_late, ctx).or(applied),
                }
            }
            // What is left of them owns nothing. `clear` would look at each for something to drop.
            while let Some(spent) = outputs.pop() {
                std::mem::forget(spent);
            }
            if is_late {
                cold_path();
                self.backlog.close(ctx);
            }
            if let Some(index) = applied {
                self.handle(Input::Applied(index), ctx);
            } else if std::mem::take(&mut snapshot_due) {
                cold_path();
                let taken = self.take_snapshot();
                if self.driving == Driving::Background {
                    self.deliver_snapshot_later(taken, ctx);
                    break;
                }
                self.handle(taken, ctx);
            } else {
                break;
            }
        }
        // An assignment would call the destructor of what it replaces, for every input.
        self.outputs.get_or_insert(outputs);
        if self.liberties.is_some() {
            self.take_snapshot_freely(ctx);
        }
        if !self.replies.is_empty() {
            self.replies.clear();
        }
        // The planted bug delays writes of entries that are in the core's log, so a new file would have them twice.
        let is_rewrite_due = mutate!(self.mutant.bug, LeaderSendsBeforePersist,
            self.storage.is_rewrite_due() => self.mutant_is_rewrite_due(ctx));
        if is_rewrite_due && !self.raft.has_failed() {
            self.storage.rewrite(self.raft.snapshot(), self.raft.log(), ctx);
        }
        self.observer.acted(&mut self.raft);
        self.set_timer(ctx);
        Contract::audit(self, ctx);
    }

    /// Executes an output, and leaves one that owns nothing in its place. Returns the index up to which the state
    /// machine has got by that. If it `is_late`, the state machine takes its time.
    #[inline(never)]
    fn execute_output(&mut self, output: &mut Output, is_late: bool, ctx: &mut Ctx<'_>) -> Option<u64> {
        const SPENT: Output = Output::TakeSnapshot { index: 0 };
        if is_late && matches!(output, Output::Apply(_) | Output::Answer(_)) && self.waits(output) {
            cold_path();
            let applied = mutate!(self.mutant.bug, AppliedBeforeApply, None => Self::mutant_applied(output));
            self.backlog.push(std::mem::replace(output, SPENT));
            return applied;
        }
        match std::mem::replace(output, SPENT) {
            Output::Persist(persist) => {
                if persist.snapshot.is_some() || persist.start.is_some() {
                    cold_path();
                    self.sizes.note_compaction(&self.raft, self.storage.file.position().end);
                }
                mutate!(self.mutant.bug, TornTermVote | CompactLosesHardState | LeaderSendsBeforePersist,
                    self.write(persist, ctx) => self.mutant_write(persist, ctx));
            }
            Output::Apply(entry) => return Some(self.apply(&entry, ctx)),
            Output::Restore(snapshot) => {
                self.give_up_backlog(ctx);
                return Some(self.restore(&snapshot));
            }
            Output::TakeSnapshot { index } => self.snapshot_asked_freely(index, ctx),
            Output::Answer(answer) => self.answer(answer, ctx),
            Output::Send(_) => unreachable!("the caller sends messages"),
        }
        None
    }

    /// Shows what the core has just done to the checkers, the contract and the trace.
    #[inline(always)]
    fn report_turn(&mut self, outputs: &[Output], ctx: &mut Ctx<'_>) {
        // Most turns only send or answer.
        if self.reported.is_current(&self.raft) && !outputs.iter().any(is_reported) {
            self.observer.handled_without_change(&self.raft, outputs);
        } else {
            self.report_change(outputs, ctx);
        }
        self.contract
            .handled(&self.raft, outputs, |reached| self.observer.sometimes(reached));
    }

    #[inline(never)]
    fn report_change(&mut self, outputs: &[Output], ctx: &mut Ctx<'_>) {
        let transition = self.reported.advance(&self.raft);
        self.observer.handled(&transition, &self.raft, outputs);
        traced::handled(&transition, &self.raft, outputs, ctx);
    }

    /// Takes a snapshot of the state machine, and returns the input that reports it.
    #[cold]
    fn take_snapshot(&self) -> Input {
        let (index, data) = (self.raft.applied_index(), self.store.encode());
        Input::SnapshotTaken { index, data }
    }

    /// Gives the core a snapshot after a piece of work.
    pub(super) fn deliver_snapshot_later(&mut self, taken: Input, ctx: &mut Ctx<'_>) {
        self.snapshot = Some(taken);
        ctx.work(SNAPSHOT_WORK);
    }

    /// Starts a write of the core.
    #[inline(always)]
    pub(super) fn write(&mut self, persist: Persist, ctx: &mut Ctx<'_>) {
        if self.liberties.is_some() {
            self.write_freely(persist, ctx);
        } else {
            self.storage.write(persist, ctx);
        }
    }

    #[inline(never)]
    fn handle(&mut self, input: Input, ctx: &Ctx<'_>) {
        self.contract.given(ctx.now().0, &input, &self.raft);
        self.raft.handle(now(ctx), input);
    }

    #[inline(always)]
    fn set_timer(&self, ctx: &mut Ctx<'_>) {
        let earliest = match (self.raft.next_deadline().map(local), self.storage.wakes()) {
            (Some(core), Some(storage)) => Some(core.min(storage)),
            (core, storage) => core.or(storage),
        };
        ctx.set_timer(earliest);
    }

    /// Sends a message, and leaves one that owns nothing in its place.
    #[inline(never)]
    fn send(&mut self, message: &mut Message, ctx: &mut Ctx<'_>) {
        self.observer.sent(message);
        if self.codec != Codec::Off {
            cold_path();
            self.pass_through_codec(message);
        }
        let to = simulator::NodeId(u16::try_from(message.to.0).expect("nodes are numbered from 0 by the world"));
        let body = std::mem::replace(&mut message.body, Body::TimeoutNow);
        ctx.send(to, RaftMessage(Message { body, ..*message }));
    }

    /// Replaces a message with what the receiver decodes from its frame.
    #[inline(never)]
    fn pass_through_codec(&self, message: &mut Message) {
        let (decoded, bytes) = frame::round_trip(message, self.codec);
        self.contract.encoded(message, bytes);
        // The original shares its commands with the sender's log, and so with all other nodes.
        if decoded != *message {
            *message = decoded;
        }
    }

    /// Applies a committed entry and returns its index.
    #[inline(never)]
    pub(super) fn apply(&mut self, entry: &raft_core::Entry, ctx: &mut Ctx<'_>) -> u64 {
        self.applied = entry.index;
        if let Content::Command(bytes) = &entry.content {
            if let Some(shared) = SharedCommand::of(entry.index, bytes) {
                let decoded = shared.decode();
                self.execute(entry, &decoded.command(), Some(&mut decoded.written.borrow_mut()), ctx);
            } else {
                let command = sound(Command::decode(bytes), shared::PROPOSED_HERE);
                self.execute(entry, &command, None, ctx);
            }
        } else {
            self.observer.applied(entry, self.store.hash());
        }
        let (index, term) = (entry.index, entry.term);
        ctx.tell(|| Apply { index, term });
        index
    }

    /// Gives the store the `command` that is in `entry`, and keeps the reply if a client may be waiting for it.
    fn execute(
        &mut self,
        entry: &raft_core::Entry,
        command: &Command<'_>,
        written: Option<&mut Written>,
        ctx: &Ctx<'_>,
    ) {
        self.store.mutant_clock = ctx.now().0;
        let applied = self.store.apply_shared(command, entry.index, written);
        self.observer.applied(entry, self.store.hash());
        self.observer.command(command, &applied);
        self.contract.executed(entry.index, command, &applied, &self.store);
        if !self.pending.is_empty() {
            self.replies.push((entry.index, applied.reply));
        }
    }

    /// Restores the state machine from a snapshot and returns its index.
    #[cold]
    fn restore(&mut self, snapshot: &Snapshot) -> u64 {
        let store = sound(Store::decode(&snapshot.data), "what a node of this service sent");
        self.store = store.with_bug(self.mutant.bug);
        let index = snapshot.last.index;
        self.applied = index;
        index
    }

    #[inline(always)]
    fn take_pending(&mut self, id: RequestId) -> Option<Pending> {
        // Many requests are refused at once, and the others are mostly answered in order.
        if self.pending.back()?.id == id {
            return self.pending.pop_back();
        }
        let place = self.pending.iter().position(|pending| pending.id == id)?;
        self.pending.remove(place)
    }

    fn take_reply(&mut self, index: u64) -> Option<Reply> {
        let at = self.replies.iter().rposition(|(applied, _)| *applied == index);
        self.replies.swap_remove(at.expect("applied just before")).1
    }

    #[inline(never)]
    pub(super) fn answer(&mut self, answer: Answer, ctx: &mut Ctx<'_>) {
        let pending = self
            .take_pending(answer.id)
            .expect("the core answers each request once");
        if let Outcome::Refused(refusal) = &answer.outcome {
            self.observer.refused(&pending.operation, refusal);
        }
        let reply = match answer.outcome {
            Outcome::Committed { .. } if pending.operation.changes_members() => Reply::Done,
            Outcome::Committed { index, .. } => match self.take_reply(index) {
                Some(reply) => reply,
                None => return, // the session has moved on: no client is waiting
            },
            Outcome::Readable { index } => match pending.operation {
                Operation::Read { key } => {
                    self.observer.read_served(answer.id, index);
                    Reply::Value {
                        value: self.store.get(key),
                    }
                }
                Operation::Call { key, ref call } => {
                    self.observer.read_served(answer.id, index);
                    Reply::Answer {
                        answer: self.store.query(key, call),
                    }
                }
                _ => unreachable!("the core calls readable only what was given to it as a read"),
            },
            Outcome::Transferred => Reply::Done,
            Outcome::Refused(Refusal::NotLeader { leader }) => Reply::NotLeader {
                leader: leader.map(node_number),
            },
            Outcome::Refused(_) => match &pending.operation {
                Operation::Transfer { .. } => Reply::Refused,
                operation if operation.changes_members() => Reply::Refused,
                _ => Reply::NotLeader { leader: None }, // ask again, here or elsewhere
            },
            Outcome::Unknown => Reply::Unknown,
        };
        self.observer.answered(answer, &reply);
        self.contract.responded(&pending.operation, answer.outcome, &reply);
        self.respond(pending.client, pending.sequence, reply, ctx);
    }
}

/// Reports what a restarting node found in its file.
fn found(observer: &mut Observer, torn: bool, rewritten: Rewritten) {
    if torn {
        observer.found(ServiceSignal::TornTail);
    }
    match rewritten {
        Rewritten::Never => {}
        Rewritten::Half => observer.found(ServiceSignal::RewriteCutShort),
        Rewritten::Done => observer.found(ServiceSignal::RewrittenLog),
    }
}

fn now(ctx: &Ctx<'_>) -> Time {
    Time(ctx.now().0)
}

fn local(time: Time) -> LocalTime {
    LocalTime(time.0)
}

fn node_number(id: NodeId) -> u16 {
    u16::try_from(id.0).expect("nodes are numbered from 0 by the world")
}
