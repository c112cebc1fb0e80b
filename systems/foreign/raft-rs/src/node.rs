//! A server's state, and the inputs it feeds to the library's [`RawNode`]: ticks, messages, syncs and client requests.
//! `ready` handles the library's output.

use super::log::{Log, Saved, mark_of, node_of};
use super::members;
use super::message::{RaftMessage, Request, Response};
use super::mutants::Mutant;
use raft::prelude::*;
use raft::{RawNode, ReadState, StateRole};
use serde::{Deserialize, Serialize};
use squall::logbook::{LogWrite, Logbook};
use squall::prelude::*;
use squall::simulator::trace::events::LogMark;
use std::collections::{BTreeMap, VecDeque};

/// The configuration passed to each boot.
#[derive(Clone)]
pub struct ServerConfig {
    /// The library's settings.
    pub raft: Config,
    /// The snapshot that the founders begin with; none for a server that joins later.
    pub founding: Option<Snapshot>,
    /// How often the library is ticked.
    pub tick: Duration,
    /// The number of entries between snapshots, and the number retained before each snapshot.
    pub snapshots: (u64, u64),
    /// Whether a server that may be the sole voter enters a new term at each restart.
    pub only_voter_begins_anew: bool,
    /// Whether the driver makes a removed leader step down.
    pub removed_leader_quits: bool,
    /// Whether the driver holds an election back until a received snapshot is durable.
    pub waits_for_snapshot: bool,
    /// Whether the driver refuses a campaign at a server that is no voter.
    pub only_voters_campaign: bool,
    /// Whether a refused pre-vote of a lower term may advance the commit index.
    pub heeds_old_refusals: bool,
    /// Whether a leader steps down once another server is the sole voter.
    pub demoted_leader_quits: bool,
    /// Whether the driver holds a sole voter's election back until its entries are durable.
    pub waits_for_entries: bool,
    /// Whether a `Ready` is synced only if its `must_sync` says so.
    pub skips_syncs: bool,
    /// The planted bug to enable, if any.
    pub mutant: Option<Mutant>,
}

/// The replicated state: the store, and a hash of everything ever applied.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) store: Store,
    pub(super) hash: u64,
}

/// A server of the key-value service.
pub struct Server {
    pub(super) config: ServerConfig,
    pub(super) raft: RawNode<Log>,
    pub(super) state: State,
    /// The last applied entry.
    pub(super) applied: LogMark,
    pub(super) disk: Records<Saved>,
    /// The readies waiting for a sync, in order.
    pub(super) waiting: VecDeque<PendingReady>,
    /// The pending sequence number and waiting client of each session.
    pub(super) clients: BTreeMap<u32, (u64, ClientId)>,
    /// In-flight reads, keyed by the context passed to the library.
    pub(super) reads: BTreeMap<u64, Read>,
    pub(super) next_read: u64,
    pub(super) members: ConfState,
    /// The configurations in the log and the snapshot, by index.
    pub(super) held: BTreeMap<u64, ConfState>,
    /// The library is not ticked until this sync completes.
    pub(super) begins: SyncToken,
    /// The receiver of each in-flight snapshot, and its age in ticks.
    pub(super) snapshots: BTreeMap<u64, usize>,
    pub(crate) book: Logbook,
}

/// A `Ready` that was written.
pub(super) struct PendingReady {
    pub(super) number: u64,
    pub(super) until: SyncToken,
    pub(super) messages: Vec<Message>,
    pub(super) written: LogWrite,
}

pub(super) struct Read {
    client: ClientId,
    sequence: u64,
    key: Key,
    /// The read index, once the library has provided it.
    index: Option<u64>,
}

pub(super) type Ctx<'a> = Context<'a, Server>;

impl Process for Server {
    type Config = ServerConfig;
    type Message = RaftMessage;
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
        let entries = log.retained_entries().to_vec();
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
            // Read IDs must be unique across boots and servers.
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
            server.begin_new_term(&hard, ctx);
        }
        server.ready(ctx);
        ctx.set_timer(Some(ctx.now() + server.config.tick));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        if self.disk.is_durable(self.begins) {
            self.draw_election_timeout(ctx);
            let raft = &self.raft.raft;
            let campaigns = raft.promotable() && raft.election_elapsed + 1 >= raft.randomized_election_timeout();
            if !campaigns || self.may_campaign() {
                self.raft.tick();
            }
        }
        self.expire_snapshots();
        self.ready(ctx);
        ctx.set_timer(Some(ctx.now() + self.config.tick));
    }

    fn on_message(&mut self, from: NodeId, RaftMessage(mut message): RaftMessage, ctx: &mut Ctx<'_>) {
        let from = u64::from(from.0) + 1;
        match message.get_msg_type() {
            // The transport's acknowledgement of a snapshot: see `send`.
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
            // raft-rs-6: the library drops a refusal of a lower term, and the commit index that it carries.
            MessageType::MsgRequestPreVoteResponse
                if self.config.heeds_old_refusals
                    && message.reject
                    && message.commit > self.raft().raft_log.committed =>
            {
                message.term = message.term.max(self.raft().term);
            }
            MessageType::MsgTimeoutNow if !self.may_campaign() => return,
            MessageType::MsgTimeoutNow if message.term == self.raft.raft.term => {
                let term = message.term;
                self.book.note(Observation::TransferReceived { term });
            }
            _ => {}
        }
        // An error means that the message is irrelevant, such as a response from a non-member.
        let _ = self.raft.step(message);
        self.ready(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        self.ready(ctx);
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // The disk's contents are now unknown, so restart and recover from it.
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
                if self.may_campaign() && (self.raft().promotable() || !self.config.only_voters_campaign) {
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
                // A follower forwards the proposal to the leader.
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
    /// Returns the library's Raft state.
    pub fn raft(&self) -> &raft::Raft<Log> {
        &self.raft.raft
    }

    /// Returns the index of the last applied entry.
    pub fn applied(&self) -> u64 {
        self.applied.index
    }

    /// Returns the last applied configuration.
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

    /// The library panics if it campaigns while entries that a snapshot replaced still count as unapplied, or if it
    /// wins by its own vote while entries are not durable.
    fn may_campaign(&self) -> bool {
        let log = &self.raft.raft.raft_log;
        let mut voters = self.members.voters.iter().chain(&self.members.voters_outgoing);
        let wins_at_once = !self.is_primary() && voters.all(|voter| *voter == self.raft().id);
        let is_writing = self.waiting.iter().any(|pending| !pending.written.entries.is_empty());
        (!self.config.waits_for_snapshot || log.applied + 1 >= log.first_index())
            && !(self.config.waits_for_entries && wins_at_once && is_writing)
    }

    /// Draws a deterministic election timeout whenever the election timer restarts. The library draws its own from the
    /// OS-seeded thread generator, but that value is never used, because this runs before each tick.
    fn draw_election_timeout(&mut self, ctx: &mut Ctx<'_>) {
        if self.raft.raft.election_elapsed == 0 {
            let (min, max) = (
                self.config.raft.min_election_tick(),
                self.config.raft.max_election_tick(),
            );
            let timeout = min + ctx.random() as usize % (max - min);
            self.raft.raft.set_randomized_election_timeout(timeout);
        }
    }

    /// Requests a read index from the library. Returns `false` if no leader is known.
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

    pub(super) fn handle_read_states(&mut self, states: Vec<ReadState>, ctx: &mut Ctx<'_>) {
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

    /// Proposes a membership change. Returns `false` if one is in progress or there is nothing to change.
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
