//! One server: the library, driven by "the loop" of its guide (call, drain, execute, arm the timer).

use super::mutants::Mutant;
use bytes::Bytes;
use quepaxa::{Action, Config, Entry, Input, Outbound, PersistId, ProposalId, Replica, Slot, Timestamp};
use serde::{Deserialize, Serialize};
use squall::decided::Decided;
use squall::prelude::*;
use std::collections::{BTreeMap, VecDeque};

/// The configuration passed to each boot.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The number of servers.
    pub members: u16,
    /// The number of slots between snapshots, or 0 to disable them.
    pub snapshot_every: u64,
    /// The planted bug to enable, if any.
    pub mutant: Option<Mutant>,
}

/// A message between servers.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    /// An opaque library message.
    Library(Vec<u8>),
    /// Requests the latest snapshot.
    Fetch,
    /// The reply to `Fetch`.
    Snapshot(Snapshot),
}

/// The message kinds that a `hold` fault can select.
pub const KINDS: [&str; 3] = ["library", "fetch", "snapshot"];

impl Payload for Message {}

/// The service's state after `slots` slots, with the matching library state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Snapshot {
    slots: u64,
    hash: u64,
    store: Store,
    core_state: Vec<u8>,
}

/// A record that is written atomically.
#[derive(Debug, Serialize, Deserialize)]
enum Saved {
    /// Library records, which replace all earlier ones if the flag is set and are appended otherwise.
    Records(bool, Vec<Vec<u8>>),
    Snapshot(Snapshot),
}

/// A response: the sequence number, the reply, and the number of slots the server had applied.
#[derive(Clone, Debug, Serialize)]
pub struct Response(pub u64, pub Reply, pub u64);

impl Payload for Response {}

/// A server of the key-value service.
pub struct Server {
    config: ServerConfig,
    replica: Replica,
    disk: Records<Saved>,
    /// In-flight persists, with the messages that wait for them.
    waiting: VecDeque<(SyncToken, PersistId, Vec<Outbound>)>,
    /// The snapshot being synced, and the latest durable one.
    taken: Option<(SyncToken, Snapshot)>,
    snapshot: Option<Snapshot>,
    store: Store,
    decided: Decided,
    /// In-flight commands and their clients, by the library's proposal or read ID.
    clients: BTreeMap<ProposalId, (ClientId, Command)>,
}

type Ctx<'a> = Context<'a, Server>;

impl AsRef<Decided> for Server {
    fn as_ref(&self) -> &Decided {
        &self.decided
    }
}

impl Process for Server {
    type Config = ServerConfig;
    type Message = Message;
    type Request = Command;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (disk, saved) = Records::recover(image);
        let (mut records, mut snapshot) = (Vec::new(), None);
        for saved in saved {
            match saved {
                Saved::Snapshot(taken) => snapshot = Some(taken),
                Saved::Records(replaces, new) => {
                    if replaces {
                        records.clear();
                    }
                    records.extend(new.into_iter().map(Bytes::from));
                }
            }
        }
        match config.mutant {
            Some(Mutant::RecordsForgotten) => records.clear(),
            Some(Mutant::LastRecordLost) => _ = records.pop(),
            _ => {}
        }
        let members = (0..config.members.into()).map(quepaxa::NodeId).collect();
        // "Fresh CSPRNG output on every start."
        let seed: Vec<u8> = (0..4).flat_map(|_| ctx.random().to_le_bytes()).collect();
        let seed = seed.try_into().expect("it has 32 bytes");
        let settings = Config::new(*b"squall's cluster", quepaxa::NodeId(ctx.id().0.into()), members, seed);
        let replica = Replica::new(settings, records, now(ctx)).expect("the settings and the records are sound");
        let mut server = Self {
            config: config.clone(),
            replica,
            disk,
            waiting: VecDeque::new(),
            taken: None,
            snapshot: None,
            store: Store::default(),
            decided: Decided::default(),
            clients: BTreeMap::new(),
        };
        // "Restore its snapshot first", apply only the slots after it, "then tell the replica about the snapshot".
        if let Some(snapshot) = snapshot {
            server.adopt(snapshot.clone());
            server.act(ctx);
            let (last, core_state) = (Slot(snapshot.slots - 1), snapshot.core_state.into());
            server
                .replica
                .install_snapshot(now(ctx), last, core_state)
                .expect("it is its own");
        }
        server.act(ctx);
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.replica.handle_timeout(now(ctx)).expect("all actions were taken");
        self.act(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        match message {
            Message::Library(bytes) => {
                let input = Input::Message(bytes.into());
                self.replica.handle(now(ctx), input).expect("all actions were taken");
            }
            Message::Fetch => {
                let snapshot = self.snapshot.clone().map(Message::Snapshot);
                snapshot.into_iter().for_each(|snapshot| ctx.send(from, snapshot));
            }
            Message::Snapshot(snapshot) => {
                let (last, core_state) = (Slot(snapshot.slots - 1), snapshot.core_state.clone().into());
                let is_news = self
                    .replica
                    .install_snapshot(now(ctx), last, core_state)
                    .expect("a peer took it");
                // "Store it durably before executing the checkpoint `Persist`": the checkpoint follows it in the same
                // file.
                if is_news || self.has(Mutant::SnapshotAlwaysTaken) {
                    if !self.has(Mutant::SnapshotNotWritten) {
                        self.disk.append(&Saved::Snapshot(snapshot.clone()), ctx);
                    }
                    self.adopt(snapshot);
                }
            }
        }
        self.act(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        while let Some((_, id, then)) = self.waiting.pop_front_if(|(until, ..)| self.disk.is_durable(*until)) {
            then.into_iter().for_each(|message| send(message, ctx));
            self.replica
                .handle(now(ctx), Input::Persisted(id))
                .expect("it was issued and not reported");
            self.act(ctx);
        }
        if let Some((_, snapshot)) = self.taken.take_if(|(until, _)| self.disk.is_durable(*until)) {
            let (last, core_state) = (Slot(snapshot.slots - 1), snapshot.core_state.clone().into());
            self.replica
                .compact(now(ctx), last, core_state)
                .expect("it was taken then");
            self.snapshot = Some(snapshot);
            self.act(ctx);
        }
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // "Restart the process to recover."
        ctx.restart(Duration::from_millis(10));
    }

    fn on_request(&mut self, client: ClientId, command: Command, ctx: &mut Ctx<'_>) {
        let id = match command.operation {
            Operation::Read { .. } if self.has(Mutant::ReadsLocally) => return self.respond(client, &command, ctx),
            Operation::Read { .. } => self.replica.read_barrier(now(ctx)),
            _ => {
                let payload = postcard::to_allocvec(&command).expect("texts and numbers can be encoded");
                self.replica.propose(now(ctx), payload.into())
            }
        };
        let id = id.expect("there are fewer clients than it takes proposals");
        if self.has(Mutant::AnsweredAtOnce) && matches!(command.operation, Operation::Write { .. }) {
            let slots = self.decided.len();
            ctx.respond(client, Response(command.sequence, Reply::Done, slots));
        } else {
            self.clients.insert(id, (client, command));
        }
        self.act(ctx);
    }
}

impl Server {
    fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    /// Drains the library's actions and executes them in order.
    fn act(&mut self, ctx: &mut Ctx<'_>) {
        let mut actions = Vec::new();
        self.replica.poll_actions(&mut actions);
        for action in actions {
            match action {
                Action::Persist {
                    id,
                    records,
                    then,
                    replace,
                } => {
                    let records = records.iter().map(|record| record.to_vec()).collect();
                    self.disk.append(&Saved::Records(replace, records), ctx);
                    let is_early = self.has(Mutant::SentBeforeSync);
                    let (now, later) = then.into_iter().partition(|_| is_early);
                    Vec::into_iter(now).for_each(|message| send(message, ctx));
                    self.waiting.push_back((self.disk.sync(ctx), id, later));
                }
                Action::Send(message) => send(message, ctx),
                // "Track the next slot you expect and skip older ones."
                Action::Commit { slot, entries } => {
                    let is_new = slot.0 >= self.decided.len() || self.has(Mutant::CommitsAppliedAgain);
                    if is_new && !(entries.is_empty() && self.has(Mutant::EmptySlotsSkipped)) {
                        self.apply(&entries);
                    }
                }
                Action::Committed { id, .. } | Action::ReadReady { id, .. } => {
                    let asked = self.clients.remove(&id);
                    asked
                        .into_iter()
                        .for_each(|(client, command)| self.respond(client, &command, ctx));
                }
                Action::SnapshotNeeded { peer, .. } => ctx.send(NodeId(peer.0 as u16), Message::Fetch),
                _ => {}
            }
        }
        self.take_snapshot(ctx);
        let deadline = self.replica.next_deadline();
        ctx.set_timer(deadline.map(|deadline| LocalTime(deadline.0)));
    }

    fn apply(&mut self, entries: &[Entry]) {
        let mut content = Vec::new();
        for entry in entries {
            let command = postcard::from_bytes(&entry.payload).expect("a server of this service proposed it");
            self.store.apply(&command);
            content.extend(&entry.payload);
        }
        self.decided.push(&content);
    }

    /// Responds from the current state, either to a read or to an applied command whose reply is cached.
    fn respond(&mut self, client: ClientId, command: &Command, ctx: &mut Ctx<'_>) {
        let reply = match command.operation {
            Operation::Read { .. } => Some(self.store.carry_out(&command.operation)),
            _ => self.store.apply(command),
        };
        let slots = self.decided.len();
        reply
            .into_iter()
            .for_each(|reply| ctx.respond(client, Response(command.sequence, reply, slots)));
    }

    fn adopt(&mut self, snapshot: Snapshot) {
        self.decided.install(snapshot.slots, snapshot.hash);
        self.store = snapshot.store.clone();
        self.snapshot = Some(snapshot);
    }

    /// Starts a snapshot if one is due: "take your state and `core_state()` at that moment, store both durably", then
    /// compact.
    fn take_snapshot(&mut self, ctx: &mut Ctx<'_>) {
        let (every, slots) = (self.config.snapshot_every, self.decided.len());
        let before = self.snapshot.as_ref().map_or(0, |snapshot| snapshot.slots);
        if every == 0 || slots < before + every || self.taken.is_some() {
            return;
        }
        let (hash, mut store) = (self.decided.hash(), self.store.clone());
        if self.has(Mutant::SnapshotWithoutSessions) {
            store.forget_sessions();
        }
        let core_state = self.replica.core_state().to_vec();
        let snapshot = Snapshot {
            slots,
            hash,
            store,
            core_state,
        };
        self.disk.append(&Saved::Snapshot(snapshot.clone()), ctx);
        self.taken = Some((self.disk.sync(ctx), snapshot));
    }
}

fn now(ctx: &Ctx<'_>) -> Timestamp {
    Timestamp(ctx.now().0)
}

fn send(message: Outbound, ctx: &mut Ctx<'_>) {
    ctx.send(NodeId(message.to.0 as u16), Message::Library(message.bytes.to_vec()));
}
