//! One server: the library, driven by "the loop" of its guide (call, drain, execute, arm the timer).

use super::Mutant;
use bytes::Bytes;
use quepaxa::{Action, Config, Entry, Input, Outbound, PersistId, ProposalId, Replica, Slot, Timestamp};
use serde::{Deserialize, Serialize};
use squall::decided::Decided;
use squall::kit::{self, Journal, Mistake, Options, Request, Response, Service, State, require};
use squall::prelude::*;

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
    Records(bool, Vec<Bytes>),
    Snapshot(Snapshot),
}

/// What a sync makes durable.
enum Written {
    Records(PersistId),
    Snapshot(Snapshot),
}

/// A server of the key-value service.
pub struct Server {
    mutant: Option<Mutant>,
    mistake: Option<Mistake>,
    replica: Replica,
    journal: Journal<Saved, Message, Written>,
    /// Requests wait under the library's proposal or read ID.
    pub(super) service: Service<ProposalId>,
    /// The latest durable snapshot.
    snapshot: Option<Snapshot>,
}

type Ctx<'a> = Context<'a, Server>;

impl AsRef<Decided> for Server {
    fn as_ref(&self) -> &Decided {
        self.service.decided()
    }
}

impl Process for Server {
    type Config = (Options, Option<Mutant>);
    type Message = Message;
    type Request = Request;
    type Response = Response;

    fn boot(config: &Self::Config, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (options, mutant) = *config;
        let (journal, saved) = Journal::recover(image, &options);
        let (mut records, mut snapshot) = (Vec::new(), None);
        for saved in saved {
            match saved {
                Saved::Snapshot(taken) => snapshot = Some(taken),
                Saved::Records(replaces, new) => {
                    if replaces {
                        records.clear();
                    }
                    records.extend(new);
                }
            }
        }
        match mutant {
            Some(Mutant::RecordsForgotten) => records.clear(),
            Some(Mutant::LastRecordLost) => _ = records.pop(),
            _ => {}
        }
        let members = (0..options.founders.into()).map(quepaxa::NodeId).collect();
        // "Fresh CSPRNG output on every start."
        let seed: Vec<u8> = (0..4).flat_map(|_| ctx.random().to_le_bytes()).collect();
        let seed = seed.try_into().expect("it has 32 bytes");
        let settings = Config::new(*b"squall's cluster", quepaxa::NodeId(ctx.id().0.into()), members, seed);
        let replica = require(Replica::new(settings, records, now(ctx)), "the library cannot start");
        let mut server = Self {
            mutant,
            mistake: options.mistake,
            replica,
            journal,
            service: Service::new(&options, ctx),
            snapshot: None,
        };
        // "Restore its snapshot first", apply only the slots after it, "then tell the replica about the snapshot".
        if let Some(snapshot) = snapshot {
            server.adopt(snapshot.clone());
            server.act(ctx);
            server.install(&snapshot, ctx);
        }
        server.act(ctx);
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        require(self.replica.handle_timeout(now(ctx)), "the library refuses a timeout");
        self.act(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        match message {
            Message::Library(bytes) => {
                let input = Input::Message(bytes.into());
                require(self.replica.handle(now(ctx), input), "the library refuses a message");
            }
            Message::Fetch => {
                let snapshot = self.snapshot.clone().map(Message::Snapshot);
                snapshot.into_iter().for_each(|snapshot| ctx.send(from, snapshot));
            }
            Message::Snapshot(snapshot) => {
                // "Store it durably before executing the checkpoint `Persist`": the checkpoint follows it in the same
                // file.
                if self.install(&snapshot, ctx) || self.has(Mutant::SnapshotAlwaysTaken) {
                    if self.mistake != Some(Mistake::SnapshotNotWritten) {
                        self.journal.append(&Saved::Snapshot(snapshot.clone()), ctx);
                    }
                    self.adopt(snapshot);
                }
            }
        }
        self.act(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.journal.synced(token);
        while let Some(written) = self.journal.release(ctx) {
            let done = match written {
                Written::Records(id) => self.replica.handle(now(ctx), Input::Persisted(id)),
                Written::Snapshot(snapshot) => {
                    let (last, core_state) = (Slot(snapshot.slots - 1), snapshot.core_state.clone().into());
                    self.snapshot = Some(snapshot);
                    self.replica.compact(now(ctx), last, core_state)
                }
            };
            require(done, "the library refuses a completed write");
            self.act(ctx);
        }
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        self.journal.sync_failed(token, ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let id = match request.operation {
            Operation::Read { .. } => self.replica.read_barrier(now(ctx)),
            _ => self.replica.propose(now(ctx), kit::encode(&request.command()).into()),
        };
        let id = require(id, "the library refuses a proposal");
        self.service.proposed(id, client, request, ctx);
        self.act(ctx);
    }
}

impl Server {
    fn has(&self, mutant: Mutant) -> bool {
        self.mutant == Some(mutant)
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
                    self.journal.append(&Saved::Records(replace, records), ctx);
                    let messages = then.iter().map(address).collect();
                    self.journal.flush(messages, Written::Records(id), ctx);
                }
                Action::Send(message) => {
                    let (to, message) = address(&message);
                    ctx.send(to, message);
                }
                // "Track the next slot you expect and skip older ones."
                Action::Commit { slot, entries } => {
                    let is_new = slot.0 >= self.service.applied() || self.has(Mutant::CommitsAppliedAgain);
                    if is_new && !(entries.is_empty() && self.has(Mutant::EmptySlotsSkipped)) {
                        self.apply(&entries);
                    }
                }
                Action::Committed { id, .. } | Action::ReadReady { id, .. } => {
                    if let Some((client, request)) = self.service.take(&id) {
                        self.service.serve(client, &request, ctx);
                    }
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
        let commands: Vec<Command> = entries.iter().map(|entry| kit::decode(&entry.payload)).collect();
        for command in &commands {
            self.service.execute(command);
        }
        let content = Vec::from_iter(entries.iter().flat_map(|entry| entry.payload.to_vec()));
        self.service.decide(&content, commands);
    }

    /// Tells the library of a snapshot. Returns whether that is news to it.
    fn install(&mut self, snapshot: &Snapshot, ctx: &Ctx<'_>) -> bool {
        let (last, core_state) = (Slot(snapshot.slots - 1), snapshot.core_state.clone().into());
        let is_news = self.replica.install_snapshot(now(ctx), last, core_state);
        require(is_news, "the library refuses a snapshot")
    }

    fn adopt(&mut self, snapshot: Snapshot) {
        let state = State::new(snapshot.store.clone(), snapshot.hash);
        self.service.restore(snapshot.slots, state);
        self.snapshot = Some(snapshot);
    }

    /// Starts a snapshot if one is due: "take your state and `core_state()` at that moment, store both durably", then
    /// compact.
    fn take_snapshot(&mut self, ctx: &mut Ctx<'_>) {
        let before = self.snapshot.as_ref().map_or(0, |snapshot| snapshot.slots);
        let is_snapshot = |written: &Written| matches!(written, Written::Snapshot(_));
        if self.service.is_snapshot_due(before) && !self.journal.receipts().any(is_snapshot) {
            let State { store, hash, .. } = self.service.snapshot();
            let snapshot = Snapshot {
                slots: self.service.applied(),
                hash,
                store,
                core_state: self.replica.core_state().to_vec(),
            };
            self.journal.append(&Saved::Snapshot(snapshot.clone()), ctx);
            self.journal.flush(Vec::new(), Written::Snapshot(snapshot), ctx);
        }
    }
}

fn now(ctx: &Ctx<'_>) -> Timestamp {
    Timestamp(ctx.now().0)
}

fn address(message: &Outbound) -> (NodeId, Message) {
    (NodeId(message.to.0 as u16), Message::Library(message.bytes.to_vec()))
}
