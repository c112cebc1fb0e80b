//! One server: the library, its disk, and connections to the others.
//!
//! The library assumes that storage writes are durable, so every message that follows a change waits until a sync
//! covers it. The library may already have counted its own write by then, but no other node can observe that.
//!
//! It also assumes ordered links, like connections. The server therefore drops a message that was overtaken, and calls
//! [`OmniPaxos::reconnected`] after a gap, as if the connection had been re-established.

use super::disk::{Change, Journal, Log, SENDS_SNAPSHOTS, Snapshot};
use super::mutants::Mutant;
use omnipaxos::messages::Message;
use omnipaxos::util::LogEntry;
use omnipaxos::{OmniPaxos, OmniPaxosConfig};
use serde::{Deserialize, Serialize};
use squall::decided::Decided;
use squall::prelude::*;
use std::collections::{BTreeMap, VecDeque};

/// An entry of the library's log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry(pub Command);

impl omnipaxos::storage::Entry for Entry {
    type Snapshot = Snapshot;
}

/// A library message with its position on a connection.
#[derive(Clone, Debug, Serialize)]
pub struct PaxosMessage {
    /// The sender's boot count.
    boot: u32,
    /// The 1-based sequence number among the messages to this receiver.
    number: u64,
    message: Message<Entry>,
}

impl Payload for PaxosMessage {
    fn kind(&self) -> &'static str {
        use omnipaxos::messages::ballot_leader_election::HeartbeatMsg;
        use omnipaxos::messages::sequence_paxos::PaxosMsg;
        match &self.message {
            Message::BLE(message) => match message.msg {
                HeartbeatMsg::Request(_) => "heartbeat",
                HeartbeatMsg::Reply(_) => "heartbeat-reply",
            },
            Message::SequencePaxos(message) => match message.msg {
                PaxosMsg::PrepareReq(_) => "prepare-request",
                PaxosMsg::Prepare(_) => "prepare",
                PaxosMsg::Promise(_) => "promise",
                PaxosMsg::AcceptSync(_) => "accept-sync",
                PaxosMsg::AcceptDecide(_) => "accept-decide",
                PaxosMsg::Accepted(_) => "accepted",
                PaxosMsg::NotAccepted(_) => "not-accepted",
                PaxosMsg::Decide(_) => "decide",
                PaxosMsg::ProposalForward(_) => "proposals",
                PaxosMsg::Compaction(_) => "compaction",
                PaxosMsg::AcceptStopSign(_) | PaxosMsg::ForwardStopSign(_) => "stop-sign",
            },
        }
    }
}

/// The message kinds that a `hold` fault can select.
pub const KINDS: [&str; 13] = [
    "heartbeat",
    "heartbeat-reply",
    "prepare-request",
    "prepare",
    "promise",
    "accept-sync",
    "accept-decide",
    "accepted",
    "not-accepted",
    "decide",
    "proposals",
    "compaction",
    "stop-sign",
];

/// A response: the sequence number, the reply, and the number of entries the server had applied.
#[derive(Clone, Debug, Serialize)]
pub struct Response(pub u64, pub Reply, pub u64);

impl Payload for Response {}

/// The configuration passed to each boot.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The library's settings.
    pub paxos: OmniPaxosConfig,
    /// How often the library is ticked.
    pub tick: Duration,
    /// The number of entries between snapshots, or 0 to disable them.
    pub snapshot_every: usize,
    /// Whether followers that are behind get snapshots: `Snapshot::use_snapshots`.
    pub sends_snapshots: bool,
    /// The planted bug to enable, if any.
    pub mutant: Option<Mutant>,
}

/// A server of the key-value service.
pub struct Server {
    config: ServerConfig,
    paxos: OmniPaxos<Entry, Log>,
    journal: Journal,
    disk: Records<Vec<Change>>,
    /// Outgoing messages, each with the sync it waits for.
    outgoing: VecDeque<(SyncToken, Message<Entry>)>,
    /// The number of messages sent to each server, and the last position received from each.
    sent: BTreeMap<u64, u64>,
    received: BTreeMap<NodeId, (u32, u64)>,
    store: Store,
    /// The number of decided entries applied to the store.
    applied: usize,
    /// The pending sequence number and waiting client of each session.
    clients: BTreeMap<u32, (u64, ClientId)>,
    decided: Decided,
}

type Ctx<'a> = Context<'a, Server>;

impl AsRef<Decided> for Server {
    fn as_ref(&self) -> &Decided {
        &self.decided
    }
}

impl Process for Server {
    type Config = ServerConfig;
    type Message = PaxosMessage;
    type Request = Command;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        SENDS_SNAPSHOTS.set(config.sends_snapshots);
        let (disk, changes) = Records::<Vec<Change>>::recover(image);
        let (log, journal) = Log::recovered(changes.into_iter().flatten());
        let paxos = config.paxos.clone().build(log).expect("the settings are valid");
        let mut server = Self {
            config: config.clone(),
            paxos,
            journal,
            disk,
            outgoing: VecDeque::new(),
            sent: BTreeMap::new(),
            received: BTreeMap::new(),
            store: Store::default(),
            applied: 0,
            clients: BTreeMap::new(),
            decided: Decided::default(),
        };
        server.process_output(ctx);
        ctx.set_timer(Some(ctx.now() + config.tick));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.paxos.tick();
        self.process_output(ctx);
        ctx.set_timer(Some(ctx.now() + self.config.tick));
    }

    fn on_message(&mut self, from: NodeId, message: PaxosMessage, ctx: &mut Ctx<'_>) {
        let PaxosMessage { boot, number, message } = message;
        let last = self.received.get(&from).copied().unwrap_or_default();
        if (boot, number) <= last && !self.has(Mutant::OrderIgnored) {
            return;
        }
        let follows = last == (0, 0) || (boot, number) == (last.0, last.1 + 1);
        self.received.insert(from, (boot, number));
        if !follows {
            self.paxos.reconnected(u64::from(from.0) + 1);
        }
        self.paxos.handle_incoming(message);
        self.process_output(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        self.send(ctx);
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // The disk's contents are now unknown, so restart and recover from it.
        ctx.restart(Duration::from_millis(10));
    }

    fn on_request(&mut self, client: ClientId, command: Command, ctx: &mut Ctx<'_>) {
        if self.has(Mutant::ReadsLocally) && matches!(command.operation, Operation::Read { .. }) {
            let reply = self.store.carry_out(&command.operation);
            return ctx.respond(client, Response(command.sequence, reply, self.applied as u64));
        }
        self.clients.insert(command.session, (command.sequence, client));
        // A follower forwards the command to the leader. If it is lost, the client retries.
        self.paxos
            .append(Entry(command))
            .expect("nobody reconfigures this cluster");
        self.process_output(ctx);
    }

    fn is_primary(&self) -> bool {
        self.paxos.get_current_leader() == Some((self.paxos.get_pid(), true))
    }
}

impl Server {
    /// Returns the number of the promised ballot.
    pub fn ballot(&self) -> u64 {
        self.paxos.get_promise().n.into()
    }

    /// Returns the numbers of accepted, decided and applied entries.
    pub fn progress(&self) -> (usize, usize, usize) {
        (
            self.paxos.get_accepted_idx(),
            self.paxos.get_decided_idx(),
            self.applied,
        )
    }

    fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    /// Executes the effects of an input: applies decided entries, writes changes, and queues messages behind the
    /// writes.
    fn process_output(&mut self, ctx: &mut Ctx<'_>) {
        self.apply(ctx);
        let mut changes = std::mem::take(&mut *self.journal.borrow_mut());
        if self.has(Mutant::PromiseForgotten) {
            changes.retain(|change| !matches!(change, Change::Promise(_)));
        }
        if self.has(Mutant::RoundForgotten) {
            changes.retain(|change| !matches!(change, Change::AcceptedRound(_)));
        }
        if self.has(Mutant::NotAtomic) {
            // One record per operation, so a crash may keep only a prefix.
            changes
                .drain(..)
                .for_each(|change| self.disk.append(&vec![change], ctx));
        } else if !changes.is_empty() {
            self.disk.append(&changes, ctx);
        }
        let token = self.disk.sync(ctx);
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        self.outgoing
            .extend(messages.into_iter().map(|message| (token, message)));
        self.send(ctx);
    }

    /// Sends the messages whose writes are now durable.
    fn send(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((token, _)) = self.outgoing.front()
            && (self.disk.is_durable(*token) || self.has(Mutant::SentBeforeSync))
        {
            let (_, message) = self.outgoing.pop_front().expect("there is a first");
            let to = message.get_receiver();
            let number = self.sent.entry(to).or_default();
            *number += 1;
            let (boot, number) = (ctx.boots(), *number);
            ctx.send(NodeId(to as u16 - 1), PaxosMessage { boot, number, message });
        }
    }

    /// Applies decided entries and responds to clients.
    fn apply(&mut self, ctx: &mut Ctx<'_>) {
        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            match entry {
                LogEntry::Decided(Entry(command)) => {
                    let reply = self.store.apply(&command);
                    self.applied += 1;
                    let waits = self.clients.get(&command.session);
                    if let Some((_, client)) = waits.filter(|(sequence, _)| *sequence == command.sequence)
                        && let Some(reply) = reply
                    {
                        ctx.respond(*client, Response(command.sequence, reply, self.applied as u64));
                        self.clients.remove(&command.session);
                    }
                    self.decided.push(&digest(&command));
                }
                LogEntry::Snapshotted(entry) => {
                    // The snapshot holds the whole prefix, part of which is already applied.
                    for command in entry.snapshot.0.into_iter().skip(self.applied) {
                        self.store.apply(&command);
                        self.decided.push(&digest(&command));
                    }
                    self.applied = entry.trimmed_idx;
                }
                entry => unreachable!("what is decided is an entry or a snapshot: {entry:?}"),
            }
        }
        // Without snapshot transfer, entries must be kept for lagging followers.
        let every = self.config.snapshot_every;
        if self.config.sends_snapshots && every > 0 && self.applied >= self.paxos.get_compacted_idx() + every {
            // An error means that there is nothing to do.
            let _ = self.paxos.snapshot(Some(self.applied), true);
        }
    }
}

/// Identifies a command by its session and sequence number, which are unique together.
fn digest(command: &Command) -> [u8; 8] {
    let Command { session, sequence, .. } = command;
    (u64::from(*session) << 48 | sequence).to_le_bytes()
}
