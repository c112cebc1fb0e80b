//! One simulated server: it feeds a replica its inputs, and carries out its outputs.

use crate::blame::raise_panic;
use crate::checks::agreement::Deed;
use crate::checks::audit::{Audit, Invariant};
use crate::checks::encoding::check_reply;
use crate::disk::{self, Writes};
use crate::machine::Simulated;
use crate::message::RaftMessage;
use crate::protocol::{Request, Response};
use crate::report::{Report, in_world, mark};
use raft_core::replica::{self, Output, Replica, decode_command};
use raft_core::{Config, DurableState, Entry, Index, Message, Options, Persist, Raft, RequestId, Role, Time, WriteId};
use squall::checker::properties::Observation;
use squall::kit::{self, Journal};
use squall::logbook::LogWrite;
use squall::operation::Reply;
use squall::simulator::{ClientId, Context, DiskError, DiskImage, LocalTime, NodeId, Process, SyncToken};
use squall::system::Watched;
use squall::workload;
use squall_run::panics::caught;
use std::collections::BTreeMap;
use std::sync::Arc;

/// What a node boots with.
#[derive(Clone)]
pub(crate) struct NodeConfig<M> {
    /// The core's settings. The seed is drawn at each boot.
    pub raft: Config,
    pub options: Options,
    pub follower_reads: bool,
    pub clients: u16,
    pub invariants: Vec<Arc<Invariant<M>>>,
    pub writes: Writes,
}

pub(crate) struct Node<M: Simulated> {
    pub replica: Replica<M>,
    pub report: Report,
    pub audit: Audit<M>,
    /// What the machine has done in the latest event that has reached the replica.
    pub deeds: Watched<Vec<Deed<M>>>,
    /// The clients' commands that have taken effect and are not reported yet, with their entries.
    pub effects: Vec<((u32, u64), Index)>,
    /// The numbers of the writes, and what waits for their sync.
    journal: Journal<usize, RaftMessage, Unsynced>,
    writes: Writes,
    waiting: BTreeMap<RequestId, Waiting<M>>,
    next_request: u64,
    follower_reads: bool,
}

/// What is left to do once a write is durable.
struct Unsynced {
    id: WriteId,
    written: LogWrite,
    then: Vec<Message>,
}

/// A request that the replica has not answered.
struct Waiting<M: Simulated> {
    client: ClientId,
    request: Request,
    query: Option<M::Query>,
}

impl<M: Simulated> Process for Node<M> {
    type Config = NodeConfig<M>;
    type Message = RaftMessage;
    type Request = Request;
    type Response = Response;

    fn boot(config: &NodeConfig<M>, image: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let mut audit = Audit::new(config.invariants.clone());
        // Real replicas start from `Default` and not from a snapshot of it, so the two must be the same.
        audit.check(&M::default(), None);
        let mut durable = DurableState::default();
        if !config.raft.members.voters.is_empty() {
            // If that fails, the audit has found it too, and the run ends after this event.
            durable = disk::found::<M>(config.raft.members.voters.clone(), config.clients).unwrap_or_default();
        }
        let (journal, numbers) = Journal::recover(image, &kit::Options::default());
        config.writes.replay(&numbers, &mut durable);

        let seed = ctx.random();
        let restore = |durable| {
            let mut settings = config.raft.clone();
            settings.seed = seed;
            let raft = Raft::restore(settings, durable, now(ctx)).expect("the scenario's settings suit the core");
            Replica::new(raft.with_options(config.options))
        };
        let replica = restore(durable).unwrap_or_else(|error| {
            audit.note_undecodable(error.to_string());
            restore(DurableState::default()).expect("there is no snapshot to decode")
        });
        let mut node = Self {
            report: Report::new(replica.raft(), ctx),
            replica,
            audit,
            deeds: Watched::default(),
            effects: Vec::new(),
            journal,
            writes: config.writes.clone(),
            waiting: BTreeMap::new(),
            // The checkers tell reads apart by their ids, also those of other nodes and earlier boots.
            next_request: u64::from(ctx.id().0) << 48 | u64::from(ctx.boots()) << 32,
            follower_reads: config.follower_reads,
        };
        node.carry_out(ctx);
        node
    }

    fn reseed(&mut self, seed: u64) {
        self.replica.reseed(seed);
    }

    fn on_message(&mut self, _: NodeId, message: RaftMessage, ctx: &mut Context<'_, Self>) {
        self.replica.receive(now(ctx), message.0);
        self.carry_out(ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.replica.timeout(now(ctx));
        self.carry_out(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.journal.synced(token);
        let mut latest = None;
        while let Some(Unsynced { id, written, then }) = self.journal.release(ctx) {
            self.report.book.durable(written);
            for message in then {
                self.send(message, ctx);
            }
            latest = Some(id);
        }
        if let Some(id) = latest {
            self.replica.persisted(now(ctx), id);
            self.carry_out(ctx);
        }
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Context<'_, Self>) {
        self.journal.sync_failed(token, ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Context<'_, Self>) {
        let Some(asked) = request.translate::<M>(self.replica.raft()) else {
            self.reply(client, &request, Reply::Done, ctx);
            self.replica.campaign(now(ctx));
            return self.carry_out(ctx);
        };
        // The request has been encoded on its way here, so only its client could tell whether that has changed it.
        if let Some(how) = workload::objection(&request.operation) {
            let is_query = matches!(asked, replica::Request::Query(_));
            self.audit.note_changed(if is_query { "query" } else { "command" }, how);
        }
        let id = RequestId(self.next_request);
        self.next_request += 1;
        let mut query = None;
        if let replica::Request::Query(asked) = &asked {
            let raft = self.replica.raft();
            // A quiet group must see every request, or it would not notice that its leader is gone.
            if !(self.follower_reads || self.is_primary() || raft.is_quiet()) {
                let leader = raft.status().leader.map(|leader| in_world(leader).0);
                return self.reply(client, &request, Reply::NotLeader { leader }, ctx);
            }
            self.report.book.note(Observation::ReadAsked { read: id.0 });
            query = Some(asked.clone());
        }
        self.waiting.insert(id, Waiting { client, request, query });
        self.replica.request(now(ctx), id, asked);
        self.carry_out(ctx);
    }

    fn is_primary(&self) -> bool {
        self.replica.raft().role() == Role::Leader
    }
}

impl<M: Simulated> Node<M> {
    /// Carries out all outputs of the one input that an event has given the replica.
    fn carry_out(&mut self, ctx: &mut Context<'_, Self>) {
        if !self.deeds.is_empty() {
            self.deeds.clear();
        }
        // Some leader applies each entry first, so its audit is enough. It may have stepped down in this very input.
        let is_audited = self.is_primary() || self.report.book.role() == squall::logbook::Role::Leader;
        self.report.follow(self.replica.raft(), ctx);
        while let Some(output) = self.poll(now(ctx)) {
            match output {
                Output::Send(message) => self.send(message, ctx),
                Output::Persist(write) => self.write(write, ctx),
                Output::Respond(id, response) => self.respond(id, response, ctx),
                Output::Applied { entry, reply, .. } => {
                    if is_audited && reply.is_some() {
                        self.audit.check(self.replica.machine(), Some(&entry));
                    }
                    self.note_applied(entry, reply, ctx);
                }
                Output::SnapshotTaken { index, data, .. } => {
                    self.audit.check_snapshot(self.replica.machine(), index, &data);
                    self.report.snapshot_taken(self.replica.raft(), index, ctx);
                }
                _ => {}
            }
            // A poll may give the core an input of its own.
            self.report.follow(self.replica.raft(), ctx);
        }
        ctx.set_timer(self.replica.next_deadline().map(|deadline| LocalTime(deadline.0)));
    }

    fn poll(&mut self, now: Time) -> Option<Output<M::Reply>> {
        match caught(|| self.replica.poll_output(now)) {
            Ok(Ok(output)) => output,
            Ok(Err(error)) => {
                self.audit.note_undecodable(error.to_string());
                None
            }
            Err(failure) => {
                let queries = self.waiting.values().filter_map(|waiting| waiting.query.as_ref());
                raise_panic(*failure, &self.replica, queries)
            }
        }
    }

    fn send(&mut self, message: Message, ctx: &mut Context<'_, Self>) {
        self.report.sent(&message);
        ctx.send(in_world(message.to), RaftMessage(message));
    }

    fn write(&mut self, mut write: Persist, ctx: &mut Context<'_, Self>) {
        let unsynced = Unsynced {
            id: write.id,
            written: self.report.describe_write(&write),
            then: std::mem::take(&mut write.then),
        };
        self.journal.append(&self.writes.keep(write), ctx);
        self.journal.flush(Vec::new(), unsynced, ctx);
    }

    fn note_applied(&mut self, entry: Entry, reply: Option<M::Reply>, ctx: &mut Context<'_, Self>) {
        // States are compared by value, so they have no hash.
        self.report.book.applied(mark(&entry), 0, ctx);
        if reply.is_some()
            && let Ok(Some((session, sequence, _))) = decode_command::<M>(&entry)
        {
            let session = u32::try_from(session).expect("a session has its client's number");
            self.report.book.note(Observation::SessionApplied {
                session,
                sequence,
                effect: true,
                reply: 0,
            });
            self.effects.push(((session, sequence), entry.index));
        }
        self.deeds.push(Deed::Applied(entry, reply));
    }

    fn respond(&mut self, id: RequestId, response: replica::Response<M::Reply>, ctx: &mut Context<'_, Self>) {
        let waiting = self.waiting.remove(&id).expect("the replica answers a request once");
        if let (Some(query), replica::Response::Reply { index, .. }) = (waiting.query, &response) {
            let index = *index;
            self.report.book.note(Observation::ReadServed { read: id.0, index });
            self.deeds.push(Deed::Answered(query));
        }
        if let replica::Response::Reply { reply, .. } = &response
            && let Some(how) = check_reply::<M>(reply)
        {
            self.audit.note_changed("reply", how);
        }
        let reply = waiting.request.read_response(response);
        self.reply(waiting.client, &waiting.request, reply, ctx);
    }

    fn reply(&self, client: ClientId, request: &Request, reply: Reply, ctx: &mut Context<'_, Self>) {
        let response = Response {
            sequence: request.sequence,
            reply,
            applied: self.replica.applied(),
        };
        ctx.respond(client, response);
    }
}

fn now<P: Process>(ctx: &Context<'_, P>) -> Time {
    Time(ctx.now().0)
}
