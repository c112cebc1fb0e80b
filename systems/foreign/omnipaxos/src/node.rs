//! One server: the library, its disk, and connections to the others.
//!
//! The library expects what its storage has written to be durable. So whatever it says after it has changed something
//! waits until a sync has covered the change; what it has counted of itself by then, nobody else knows of.
//!
//! It expects links on which messages keep their order, as on a connection: here a message that was overtaken is
//! dropped, and one behind a gap comes with [`OmniPaxos::reconnected`], as over a connection that was broken and made
//! anew.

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

/// A message of the library's, with its place on a connection.
#[derive(Clone, Debug, Serialize)]
pub struct Envelope {
    /// Which start of the sender it is from,
    boot: u32,
    /// and its number among those to this receiver, from 1 on.
    number: u64,
    message: Message<Entry>,
}

impl Payload for Envelope {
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

/// The kinds of messages between servers, as a `hold` names them.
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

/// What a client is told: the number of its operation, the reply, and how many entries the state that answered had.
#[derive(Clone, Debug, Serialize)]
pub struct Response(pub u64, pub Reply, pub u64);

impl Payload for Response {}

/// What a server is told at each boot.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The library's settings.
    pub paxos: OmniPaxosConfig,
    /// How often the library is ticked.
    pub tick: Duration,
    /// A snapshot is taken after so many entries; 0: never.
    pub snapshot_every: usize,
    /// Whether followers that are behind get snapshots: `Snapshot::use_snapshots`.
    pub sends_snapshots: bool,
    /// What is wrong with the driver, to see whether that is found.
    pub mutant: Option<Mutant>,
}

/// One server.
pub struct Server {
    config: ServerConfig,
    paxos: OmniPaxos<Entry, Log>,
    journal: Journal,
    disk: Records<Vec<Change>>,
    /// What the library has said, and the sync that it waits for.
    outgoing: VecDeque<(SyncToken, Message<Entry>)>,
    /// How many messages went to each server, and what came last from each.
    sent: BTreeMap<u64, u64>,
    received: BTreeMap<NodeId, (u32, u64)>,
    store: Store,
    /// How many decided entries the store has.
    applied: usize,
    /// Who waits for the operation of a session, by its number.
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
    type Message = Envelope;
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
        server.carry_on(ctx);
        ctx.set_timer(Some(ctx.now() + config.tick));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.paxos.tick();
        self.carry_on(ctx);
        ctx.set_timer(Some(ctx.now() + self.config.tick));
    }

    fn on_message(&mut self, from: NodeId, envelope: Envelope, ctx: &mut Ctx<'_>) {
        let Envelope { boot, number, message } = envelope;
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
        self.carry_on(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        self.send(ctx);
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // What is on the disk is not known any more: start again from what there really is.
        ctx.restart(Duration::from_millis(10));
    }

    fn on_request(&mut self, client: ClientId, command: Command, ctx: &mut Ctx<'_>) {
        if self.has(Mutant::ReadsLocally) && matches!(command.operation, Operation::Read { .. }) {
            let reply = self.store.carry_out(&command.operation);
            return ctx.respond(client, Response(command.sequence, reply, self.applied as u64));
        }
        self.clients.insert(command.session, (command.sequence, client));
        // A follower passes it on to the leader. What is lost on the way, the client asks for again.
        self.paxos
            .append(Entry(command))
            .expect("nobody reconfigures this cluster");
        self.carry_on(ctx);
    }

    fn is_primary(&self) -> bool {
        self.paxos.get_current_leader() == Some((self.paxos.get_pid(), true))
    }
}

impl Server {
    /// The number of the ballot that it has promised.
    pub fn ballot(&self) -> u64 {
        self.paxos.get_promise().n.into()
    }

    /// How many entries it has accepted, how many it knows to be decided, and how many its state has.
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

    /// Carries out what has come of an input: writes, messages behind them, and what is decided.
    fn carry_on(&mut self, ctx: &mut Ctx<'_>) {
        self.apply(ctx);
        let mut changes = std::mem::take(&mut *self.journal.borrow_mut());
        if self.has(Mutant::PromiseForgotten) {
            changes.retain(|change| !matches!(change, Change::Promise(_)));
        }
        if self.has(Mutant::RoundForgotten) {
            changes.retain(|change| !matches!(change, Change::AcceptedRound(_)));
        }
        if self.has(Mutant::NotAtomic) {
            // One record for each operation, of which a crash may keep the first.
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

    /// Lets go of what has waited for the disk.
    fn send(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((token, _)) = self.outgoing.front()
            && (self.disk.is_durable(*token) || self.has(Mutant::SentBeforeSync))
        {
            let (_, message) = self.outgoing.pop_front().expect("there is a first");
            let to = message.get_receiver();
            let number = self.sent.entry(to).or_default();
            *number += 1;
            let (boot, number) = (ctx.boots(), *number);
            ctx.send(NodeId(to as u16 - 1), Envelope { boot, number, message });
        }
    }

    /// Applies what is decided, and answers.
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
                    // All entries up to there, of which the first have been applied.
                    for command in entry.snapshot.0.into_iter().skip(self.applied) {
                        self.store.apply(&command);
                        self.decided.push(&digest(&command));
                    }
                    self.applied = entry.trimmed_idx;
                }
                entry => unreachable!("what is decided is an entry or a snapshot: {entry:?}"),
            }
        }
        // Where snapshots are not sent, entries must be kept for those who are behind.
        let every = self.config.snapshot_every;
        if self.config.sends_snapshots && every > 0 && self.applied >= self.paxos.get_compacted_idx() + every {
            // An error says that there is nothing to do.
            let _ = self.paxos.snapshot(Some(self.applied), true);
        }
    }
}

/// What tells commands apart: no session has two operations of one number.
fn digest(command: &Command) -> [u8; 8] {
    let Command { session, sequence, .. } = command;
    (u64::from(*session) << 48 | sequence).to_le_bytes()
}
