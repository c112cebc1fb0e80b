//! One server: what it holds, and what it gives to the library's [`RawNode`]: ticks, messages, syncs, and what clients
//! ask. What the library says to that is carried out in `ready`.

use super::log::{Log, Saved, mark_of, node_of};
use super::members;
use super::message::{Envelope, Request, Response};
use super::mutants::Mutant;
use raft::prelude::*;
use raft::{RawNode, ReadState, StateRole};
use serde::{Deserialize, Serialize};
use squall::logbook::{Logbook, Written};
use squall::prelude::*;
use squall::simulator::trace::events::LogMark;
use std::collections::{BTreeMap, VecDeque};

/// What a server is told at each boot.
#[derive(Clone)]
pub struct ServerConfig {
    /// The library's settings.
    pub raft: Config,
    /// The snapshot that the founders begin with; none for a server that joins later.
    pub founding: Option<Snapshot>,
    /// How often the library is ticked.
    pub tick: Duration,
    /// A snapshot is taken after so many entries, and so many are kept before it.
    pub snapshots: (u64, u64),
    /// Whether a server that may vote alone begins each of its lives in a term of its own.
    pub only_voter_begins_anew: bool,
    /// Whether the driver makes a leader that was removed follow.
    pub removed_leader_quits: bool,
    /// Whether the driver holds an election back until a received snapshot is durable.
    pub waits_for_snapshot: bool,
    /// What is wrong with the driver, to see whether that is found.
    pub mutant: Option<Mutant>,
}

/// The replicated state: what clients have, and a hash over all that was ever applied.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) store: Store,
    pub(super) hash: u64,
}

/// One server.
pub struct Server {
    pub(super) config: ServerConfig,
    pub(super) raft: RawNode<Log>,
    pub(super) state: State,
    /// The last entry that the state has.
    pub(super) applied: LogMark,
    pub(super) disk: Records<Saved>,
    /// What waits for the disk, in the order of the library's readies.
    pub(super) waiting: VecDeque<Waiting>,
    /// Who waits for the command or the order of a session, by its number.
    pub(super) clients: BTreeMap<u32, (u64, ClientId)>,
    /// Reads under way, by the context that the library got with them.
    pub(super) reads: BTreeMap<u64, Read>,
    pub(super) next_read: u64,
    pub(super) members: ConfState,
    /// The configurations of the log, by the indices of their entries and of the snapshot.
    pub(super) held: BTreeMap<u64, ConfState>,
    /// It hears no tick until this is durable.
    pub(super) begins: SyncToken,
    /// To whom a snapshot is under way, and for how many ticks.
    pub(super) snapshots: BTreeMap<u64, usize>,
    pub(crate) book: Logbook,
}

/// A `Ready` that was written.
pub(super) struct Waiting {
    pub(super) number: u64,
    pub(super) until: SyncToken,
    pub(super) messages: Vec<Message>,
    pub(super) written: Written,
}

pub(super) struct Read {
    client: ClientId,
    sequence: u64,
    key: Key,
    /// What has to be applied first, once the library has said so.
    index: Option<u64>,
}

pub(super) type Ctx<'a> = Context<'a, Server>;

impl Process for Server {
    type Config = ServerConfig;
    type Message = Envelope;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (disk, saved) = Records::recover(image);
        let mut log = Log::recovered(config.founding.clone(), &saved);
        log.sends_any = config.mutant == Some(Mutant::AnySnapshotSent);
        let book = Logbook::new(log.found(), ctx);
        let (snapshot, commit) = (log.snapshot.clone(), log.hard.commit);
        let applied = mark_of(&snapshot);
        let mut raft = config.raft.clone();
        // "Applied is the last applied index. It should only be set when restarting raft."
        raft.applied = match config.mutant {
            Some(Mutant::AppliedIsCommitted) => commit,
            _ => applied.index,
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let members = snapshot.get_metadata().get_conf_state().clone();
        let entries = log.entries_behind().to_vec();
        let begins_anew =
            config.only_voter_begins_anew && ctx.boots() > 1 && members::is_ever_alone(&members, &entries, raft.id);
        if begins_anew {
            (log.hard.term, log.hard.vote) = (log.hard.term + 1, raft::INVALID_ID);
        }
        let hard = log.hard.clone();
        let raft = RawNode::new(&raft, log, &logger).expect("the settings are valid");
        let mut server = Self {
            raft,
            state: restored(&snapshot),
            applied,
            disk,
            waiting: VecDeque::new(),
            clients: BTreeMap::new(),
            reads: BTreeMap::new(),
            // No read of this start is taken for one of an earlier start or of another server.
            next_read: u64::from(ctx.id().0) << 48 | u64::from(ctx.boots()) << 24,
            members,
            held: BTreeMap::new(),
            begins: SyncToken(0),
            snapshots: BTreeMap::new(),
            book,
            config: config.clone(),
        };
        if applied.index > 0 {
            server.begin(ctx);
        }
        server.hold(&entries);
        if begins_anew {
            server.begin_anew(&hard, ctx);
        }
        server.ready(ctx);
        ctx.set_timer(Some(ctx.now() + server.config.tick));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        if self.disk.is_durable(self.begins) {
            self.draw_patience(ctx);
            let raft = &self.raft.raft;
            let campaigns = raft.promotable() && raft.election_elapsed + 1 >= raft.randomized_election_timeout();
            if !campaigns || self.may_campaign() {
                self.raft.tick();
            }
        }
        self.give_up_snapshots();
        self.ready(ctx);
        ctx.set_timer(Some(ctx.now() + self.config.tick));
    }

    fn on_message(&mut self, from: NodeId, Envelope(message): Envelope, ctx: &mut Ctx<'_>) {
        let from = u64::from(from.0) + 1;
        match message.get_msg_type() {
            // The transport's own word that a snapshot has arrived: see `send`.
            MessageType::MsgSnapStatus
                if self.snapshots.remove(&from).is_some() && !self.has(Mutant::SnapshotUnreported) =>
            {
                self.raft.report_snapshot(from, SnapshotStatus::Finish);
            }
            MessageType::MsgSnapshot => {
                let mut received = Message::default();
                received.set_msg_type(MessageType::MsgSnapStatus);
                received.to = from;
                self.send(vec![received], ctx);
            }
            MessageType::MsgTimeoutNow if !self.may_campaign() => return,
            MessageType::MsgTimeoutNow if message.term == self.raft.raft.term => {
                let term = message.term;
                self.book.note(Observation::TransferReceived { term });
            }
            _ => {}
        }
        // An error says that the message is of no use here: an answer from a node that is no member, say.
        let _ = self.raft.step(message);
        self.ready(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        self.ready(ctx);
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // What is on the disk is not known any more: start again from what there really is.
        ctx.restart(Duration::from_millis(10));
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let Request {
            session,
            sequence,
            operation,
        } = request;
        let is_taken = match operation {
            Operation::Read { key } => self.read(client, sequence, key),
            Operation::Transfer { to } => {
                self.raft.transfer_leader(u64::from(to) + 1);
                self.respond(client, sequence, Reply::Done, ctx);
                true
            }
            Operation::Campaign => {
                if self.may_campaign() {
                    let _ = self.raft.campaign();
                }
                self.respond(client, sequence, Reply::Done, ctx);
                true
            }
            order if order.changes_members() => {
                self.clients.insert(session, (sequence, client));
                if self.is_primary() && !self.change(&order, (session, sequence)) {
                    self.respond(client, sequence, Reply::Refused, ctx);
                }
                self.is_primary()
            }
            operation => {
                let is_early = self.has(Mutant::AnsweredBeforeCommit) && matches!(operation, Operation::Write { .. });
                let command = Command {
                    session,
                    sequence,
                    operation,
                };
                // A follower passes it on to the leader.
                let is_taken = self.raft.propose(Vec::new(), bytes(&command)).is_ok();
                if is_taken && is_early {
                    self.respond(client, sequence, Reply::Done, ctx);
                } else {
                    self.clients.insert(session, (sequence, client));
                }
                is_taken
            }
        };
        if !is_taken {
            let leader = node_of(self.raft.raft.leader_id).map(|node| node as u16);
            self.respond(client, sequence, Reply::NotLeader { leader }, ctx);
        }
        self.ready(ctx);
    }

    fn is_primary(&self) -> bool {
        self.raft.raft.state == StateRole::Leader
    }
}

impl Server {
    /// The library.
    pub fn raft(&self) -> &raft::Raft<Log> {
        &self.raft.raft
    }

    /// Index of the last entry that the state has.
    pub fn applied(&self) -> u64 {
        self.applied.index
    }

    /// Its members, as far as it has applied them, as the library has them.
    pub fn members(&self) -> &ConfState {
        &self.members
    }

    pub(super) fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    pub(super) fn respond(&self, client: ClientId, sequence: u64, reply: Reply, ctx: &mut Ctx<'_>) {
        let applied = self.applied.index;
        ctx.respond(
            client,
            Response {
                sequence,
                reply,
                applied,
            },
        );
    }

    /// The library panics if it campaigns while it takes entries for unapplied that a snapshot has replaced.
    fn may_campaign(&self) -> bool {
        let log = &self.raft.raft.raft_log;
        !self.config.waits_for_snapshot || log.applied + 1 >= log.first_index()
    }

    /// Draws how long this server waits for a leader, whenever it begins to wait anew. The library draws that from the
    /// thread's generator, which the machine has seeded: what it drew is never looked at, as this comes before each
    /// tick.
    fn draw_patience(&mut self, ctx: &mut Ctx<'_>) {
        if self.raft.raft.election_elapsed == 0 {
            let (min, max) = (
                self.config.raft.min_election_tick(),
                self.config.raft.max_election_tick(),
            );
            let patience = min + ctx.random() as usize % (max - min);
            self.raft.raft.set_randomized_election_timeout(patience);
        }
    }

    /// Asks the library from where on this read may be served. `false` if nobody is there to say so.
    fn read(&mut self, client: ClientId, sequence: u64, key: Key) -> bool {
        self.reads.retain(|_, read| read.client != client);
        if self.raft.raft.leader_id == raft::INVALID_ID {
            return false;
        }
        let read = self.next_read;
        self.next_read += 1;
        let is_trusted = self.is_primary() && self.has(Mutant::ReadOnLeadersWord);
        let index = is_trusted.then_some(0);
        self.reads.insert(
            read,
            Read {
                client,
                sequence,
                key,
                index,
            },
        );
        self.book.note(Observation::ReadAsked { read });
        self.raft.read_index(read.to_le_bytes().to_vec());
        true
    }

    pub(super) fn hear_of_reads(&mut self, states: Vec<ReadState>, ctx: &mut Ctx<'_>) {
        for state in states {
            let context = state.request_ctx.try_into().expect("as it was given");
            if let Some(read) = self.reads.get_mut(&u64::from_le_bytes(context)) {
                read.index = Some(match self.config.mutant {
                    Some(Mutant::ReadBeforeApplied) => 0,
                    _ => state.index,
                });
            }
        }
        self.serve_reads(ctx);
    }

    /// "Once the application advances further than the read index", a read may be served.
    pub(super) fn serve_reads(&mut self, ctx: &mut Ctx<'_>) {
        let applied = self.applied.index;
        let due = |_: &u64, read: &mut Read| read.index.is_some_and(|index| index <= applied);
        let due: Vec<(u64, Read)> = self.reads.extract_if(.., due).collect();
        for (read, of) in due {
            self.book.note(Observation::ReadServed { read, index: applied });
            let value = self.state.store.text(of.key);
            self.respond(of.client, of.sequence, Reply::Value { value }, ctx);
        }
    }

    /// Proposes other members. `false` if a change is under way, or there is nothing to change.
    fn change(&mut self, order: &Operation, by: (u32, u64)) -> bool {
        let changes = members::changes(&self.members, order);
        if self.raft.raft.has_pending_conf() || !self.members.voters_outgoing.is_empty() || changes.is_empty() {
            return false;
        }
        let mut change = ConfChangeV2::default();
        change.set_changes(changes.into());
        change.set_context(bytes(&by).into());
        self.raft.propose_conf_change(Vec::new(), change).is_ok()
    }
}

pub(super) fn restored(snapshot: &Snapshot) -> State {
    match snapshot.data.is_empty() {
        true => State::default(),
        false => postcard::from_bytes(&snapshot.data).expect("a server of this service took it"),
    }
}

pub(super) fn bytes(value: &impl Serialize) -> Vec<u8> {
    postcard::to_allocvec(value).expect("texts and numbers can be encoded")
}
