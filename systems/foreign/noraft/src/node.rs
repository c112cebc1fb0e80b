//! A server that drives the library with the loop from its documentation: handle the input, execute the actions in
//! order, and continue once the writes are durable.

use super::log::{Commands, Configuration, Entries, mark, position};
use super::members;
use super::message::{Message, Request, Response};
use super::mutants::Mutant;
use super::observer::Observer;
use noraft::{Action, ClusterConfig, Log, LogEntries, LogEntry, LogIndex, LogPosition, Node, Term};
use serde::{Deserialize, Serialize};
use squall::logbook::{LogWrite, digest};
use squall::prelude::*;
use squall::simulator::trace::events::LogMark;
use std::collections::{BTreeMap, VecDeque};

/// The configuration passed to each boot.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The founders, for the server that creates the cluster.
    pub creates: Option<Vec<noraft::NodeId>>,
    /// The interval between a leader's heartbeats.
    pub heartbeat: Duration,
    /// The minimum and maximum election timeout, in nanoseconds.
    pub election: (u64, u64),
    /// The number of entries between snapshots, or 0 to disable them.
    pub snapshot_every: u64,
    /// Whether messages that arrive during a sync are handled as a batch, and their actions executed together.
    pub merges_messages: bool,
    /// Whether entries are sent to peers before they are durable locally.
    pub broadcasts_early: bool,
    /// A read waits until an entry of the leader's own term is committed.
    pub reads_after_own_entry: bool,
    /// Whether to ignore vote requests flagged by `could_be_disruptive_request_vote`.
    pub ignores_disruption: bool,
    /// Whether a server that takes itself for a non-voter handles such requests anyway.
    pub non_voters_vote: bool,
    /// The planted bug to enable, if any.
    pub mutant: Option<Mutant>,
}

/// The state and configuration as of a log entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Snapshot {
    pub(super) last: LogMark,
    pub(super) members: Configuration,
    store: Store,
    hash: u64,
}

/// A record that is written atomically.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Saved {
    /// Term and vote.
    hard: Option<(u64, Option<u64>)>,
    snapshot: Option<Snapshot>,
    /// Entries that replace everything after their previous position.
    entries: Option<Entries>,
}

enum Input {
    Timeout,
    Message(NodeId, Message),
    Request(ClientId, Request),
}

/// A read that waits for a quorum to acknowledge a heartbeat.
struct Read {
    client: ClientId,
    sequence: u64,
    key: Key,
    round: u64,
}

/// A server of the key-value service.
pub struct Server {
    config: ServerConfig,
    pub(super) raft: Node,
    disk: Records<Saved>,
    /// The writes of the last actions, and the sync that must complete before the next input is handled.
    written: LogWrite,
    until: SyncToken,
    inbox: VecDeque<Input>,
    outbox: Vec<(NodeId, Message)>,
    commands: Commands,
    /// The last applied index, the state, and a hash of everything ever applied.
    pub(super) applied: u64,
    store: Store,
    hash: u64,
    snapshot: Snapshot,
    /// The client waiting for each entry.
    clients: BTreeMap<LogPosition, (ClientId, u64)>,
    reads: Vec<Read>,
    /// Heartbeat numbers: the last one sent, the last one each peer acknowledged, and the last one each peer sent.
    round: u64,
    answered: BTreeMap<noraft::NodeId, u64>,
    heard: BTreeMap<NodeId, u64>,
    pub(super) told: Observer,
}

type Ctx<'a> = Context<'a, Server>;

impl Process for Server {
    type Config = ServerConfig;
    type Message = Message;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (disk, saved) = Records::<Saved>::recover(image);
        let (is_new, mut commands, mut snapshot) = (saved.is_empty(), Commands::new(), Snapshot::default());
        let (mut hard, mut log) = (
            (0, None),
            Log::new(ClusterConfig::new(), LogEntries::new(LogPosition::ZERO)),
        );
        for saved in saved {
            hard = saved.hard.unwrap_or(hard);
            if let Some(taken) = saved.snapshot {
                let last = position(taken.last);
                let behind = log.entries().since(last).unwrap_or(LogEntries::new(last));
                log = Log::new(taken.members.unpack(), behind);
                snapshot = taken;
            }
            if let Some(entries) = saved.entries {
                log.append_suffix(&entries.unpack(&mut commands));
            }
        }
        let (id, (term, vote)) = (noraft::NodeId::new(ctx.id().0.into()), hard);
        let told = Observer::new(term, &log, &commands, ctx);
        let mut raft = match is_new {
            true => Node::start(id),
            false => Node::restart(id, Term::new(term), vote.map(noraft::NodeId::new), log),
        };
        if let Some(founders) = config.creates.as_ref().filter(|_| is_new) {
            raft.create_cluster(founders);
        }
        let mut server = Self {
            config: config.clone(),
            raft,
            disk,
            written: LogWrite::default(),
            until: SyncToken(0),
            inbox: VecDeque::new(),
            outbox: Vec::new(),
            commands,
            applied: snapshot.last.index,
            store: snapshot.store.clone(),
            hash: snapshot.hash,
            snapshot,
            clients: BTreeMap::new(),
            reads: Vec::new(),
            // This keeps a late reply from an earlier boot from matching a new heartbeat.
            round: u64::from(ctx.boots()) << 32,
            answered: BTreeMap::new(),
            heard: BTreeMap::new(),
            told,
        };
        server.tell(ctx);
        server.act(None, ctx);
        server.work(ctx);
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.take(Input::Timeout, ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx<'_>) {
        self.take(Input::Message(from, message), ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        self.take(Input::Request(client, request), ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.disk.synced(token);
        self.work(ctx);
    }

    fn on_sync_failed(&mut self, _: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        // The disk's contents are now unknown, so restart and recover from it.
        ctx.restart(Duration::from_millis(10));
    }

    fn is_primary(&self) -> bool {
        self.raft.role().is_leader()
    }
}

impl Server {
    fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    fn take(&mut self, input: Input, ctx: &mut Ctx<'_>) {
        self.inbox.push_back(input);
        self.work(ctx);
    }

    /// Handles queued inputs, unless the writes of earlier inputs are still syncing.
    fn work(&mut self, ctx: &mut Ctx<'_>) {
        while self.disk.is_durable(self.until) {
            self.finish(ctx);
            let Some(input) = self.inbox.pop_front() else { return };
            let mut installed = self.handle(input, ctx);
            // Commands that are proposed one after the other share their actions: "pipelining".
            // A sole voter's commands count once they are durable, which must be before its members change.
            let is_alone = self.raft.config().voters.len() == 1;
            while let Some(next) = self.inbox.pop_front_if(|next| match next {
                Input::Request(_, request) => !(is_alone && request.2.changes_members()),
                _ => self.config.merges_messages,
            }) {
                installed = self.handle(next, ctx).or(installed);
            }
            self.act(installed, ctx);
        }
    }

    /// Passes an input to the library. Returns the leader's snapshot if the input installed one.
    fn handle(&mut self, input: Input, ctx: &mut Ctx<'_>) -> Option<Snapshot> {
        let mut installed = None;
        match input {
            Input::Timeout => self.raft.handle_election_timeout(),
            Input::Request(client, request) => self.request(client, request, ctx),
            Input::Message(from, message) => {
                let id = noraft::NodeId::new(from.0.into());
                let unpacked = message.unpack(id, &mut self.commands);
                let filters = !self.config.non_voters_vote || members::votes(self.raft.config(), self.raft.id());
                if self.config.ignores_disruption && filters && self.raft.could_be_disruptive_request_vote(&unpacked) {
                    return None;
                }
                self.raft
                    .handle_message(&unpacked)
                    .expect("\"this cannot happen in a valid Raft execution\"");
                match message {
                    Message::Append { round, .. } => _ = self.heard.insert(from, round),
                    Message::Appended { term, round, .. } if term == self.raft.current_term().get() => {
                        let last = self.answered.entry(id).or_default();
                        *last = round.max(*last);
                    }
                    Message::Snapshot { snapshot, .. } => installed = self.install(&snapshot),
                    _ => {}
                }
            }
        }
        if let Some(snapshot) = &installed {
            self.told.installed(snapshot, ctx);
        }
        self.tell(ctx);
        installed
    }

    /// Installs a leader's snapshot if the log lacks its last entry and the library accepts it.
    fn install(&mut self, snapshot: &Snapshot) -> Option<Snapshot> {
        let last = position(snapshot.last);
        let is_new = !self.raft.log().entries().contains(last)
            && self.raft.handle_snapshot_installed(last, snapshot.members.unpack());
        is_new.then(|| {
            (self.applied, self.store, self.hash) = (snapshot.last.index, snapshot.store.clone(), snapshot.hash);
            self.snapshot = snapshot.clone();
            self.snapshot.clone()
        })
    }

    fn tell(&mut self, ctx: &mut Ctx<'_>) {
        // A sole voter leads before its term is durable. Nobody can see that, so `finish` reports it.
        if !(self.is_primary() && self.raft.actions().save_current_term) {
            self.told.tell(&self.raft, &self.commands, ctx);
        }
    }

    fn request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let Request(session, sequence, operation) = request;
        if operation == Operation::Campaign {
            self.raft.handle_election_timeout();
            return self.respond(client, sequence, Reply::Done, ctx);
        }
        if !self.is_primary() {
            let leader = self.raft.voted_for().map(|node| node.get() as u16);
            return self.respond(client, sequence, Reply::NotLeader { leader }, ctx);
        }
        let is_write = matches!(operation, Operation::Write { .. });
        let position = match operation {
            Operation::Read { key } => {
                self.raft.heartbeat();
                self.round += 1;
                let round = if self.has(Mutant::ReadOnLeadersWord) {
                    0
                } else {
                    self.round
                };
                return self.reads.push(Read {
                    client,
                    sequence,
                    key,
                    round,
                });
            }
            order if order.changes_members() => match members::after(self.raft.config(), &order) {
                Some(config) => self.raft.propose_config(config),
                None => return self.respond(client, sequence, Reply::Refused, ctx),
            },
            operation => {
                let position = self.raft.propose_command();
                self.commands.insert(
                    position,
                    Command {
                        session,
                        sequence,
                        operation,
                    },
                );
                position
            }
        };
        if self.has(Mutant::AnsweredBeforeCommit) && is_write {
            return self.respond(client, sequence, Reply::Done, ctx);
        }
        self.clients.insert(position, (client, sequence));
    }

    fn respond(&self, client: ClientId, sequence: u64, reply: Reply, ctx: &mut Ctx<'_>) {
        ctx.respond(client, Response(sequence, reply, self.applied));
    }

    /// Executes the actions in the library's order: writes first, then sends.
    fn act(&mut self, installed: Option<Snapshot>, ctx: &mut Ctx<'_>) {
        let mut saved = Saved {
            snapshot: installed.filter(|_| !self.has(Mutant::SnapshotNotWritten)),
            ..Saved::default()
        };
        self.written.installed = saved.snapshot.as_ref().map(|snapshot| snapshot.last);
        for action in std::mem::take(self.raft.actions_mut()) {
            match action {
                Action::SetElectionTimeout => {
                    let (min, max) = self.config.election;
                    let timeout = match self.is_primary() {
                        true => self.config.heartbeat,
                        false => Duration(min + ctx.random() % (max - min + 1)),
                    };
                    // "An existing timeout is cancelled when a new one is set."
                    self.inbox.retain(|input| !matches!(input, Input::Timeout));
                    ctx.set_timer(Some(ctx.now() + timeout));
                }
                Action::SaveCurrentTerm | Action::SaveVotedFor => {
                    let term = self.raft.current_term().get();
                    if !self.has(Mutant::TermForgotten) {
                        saved.hard = Some((term, self.raft.voted_for().map(|node| node.get())));
                    }
                    self.written.hard = Some((term, None));
                }
                Action::AppendLogEntries(entries) => {
                    let entries = Entries::of(&entries, &self.commands);
                    self.written.entries = entries.marks();
                    saved.entries =
                        Some(entries).filter(|_| !self.is_primary() || !self.has(Mutant::OwnEntriesForgotten));
                }
                Action::BroadcastMessage(message) => {
                    let message = Message::pack(&message, (self.round, 0), &self.commands);
                    // "Integrations may pipeline outbound messages earlier", but are then responsible for exposing
                    // non-durable state.
                    let is_safe = matches!(message, Message::Append { commit, .. } if commit <= self.applied);
                    let is_early = self.config.broadcasts_early && is_safe && saved.hard.is_none();
                    for peer in self.raft.peers().map(|peer| NodeId(peer.get() as u16)) {
                        match is_early {
                            true => ctx.send(peer, message.clone()),
                            false => self.outbox.push((peer, message.clone())),
                        }
                    }
                }
                Action::SendMessage(to, message) => {
                    let to = NodeId(to.get() as u16);
                    let heard = self.heard.get(&to).copied().unwrap_or_default();
                    self.outbox
                        .push((to, Message::pack(&message, (self.round, heard), &self.commands)));
                }
                Action::InstallSnapshot(to) => {
                    let (term, snapshot) = (self.raft.current_term().get(), self.snapshot.clone().into());
                    self.outbox
                        .push((NodeId(to.get() as u16), Message::Snapshot { term, snapshot }));
                }
            }
        }
        if saved != Saved::default() {
            self.disk.append(&saved, ctx);
            self.until = self.disk.sync(ctx);
        }
        if self.has(Mutant::SentBeforeSync) {
            self.outbox.drain(..).for_each(|(to, message)| ctx.send(to, message));
        }
    }

    /// Sends messages and applies committed entries, now that the writes are durable.
    fn finish(&mut self, ctx: &mut Ctx<'_>) {
        if self.is_primary() && self.written.hard.is_some() {
            self.tell(ctx);
        }
        self.told.durable(std::mem::take(&mut self.written));
        self.outbox.drain(..).for_each(|(to, message)| ctx.send(to, message));
        let commit = self.raft.commit_index().get();
        self.told.book.committed(commit, ctx);
        let end = match self.has(Mutant::AppliedWhenAppended) {
            true => self.raft.log().last_position().index.get(),
            false => commit,
        };
        let first = self.applied + u64::from(!self.has(Mutant::AppliedAsShown));
        (first..=end).for_each(|index| self.apply(index, ctx));
        let (raft, mut rejected) = (&self.raft, Vec::new());
        self.clients.retain(|at, client| {
            let is_rejected = raft.get_commit_status(*at).is_rejected();
            rejected.extend(is_rejected.then_some(*client));
            !is_rejected
        });
        for (client, sequence) in rejected {
            self.respond(client, sequence, Reply::NotLeader { leader: None }, ctx);
        }
        self.serve_reads(ctx);
        if self.config.snapshot_every > 0 && self.applied >= self.snapshot.last.index + self.config.snapshot_every {
            self.take_snapshot(ctx);
        }
    }

    fn apply(&mut self, index: u64, ctx: &mut Ctx<'_>) {
        let entries = self.raft.log().entries();
        let at = LogIndex::new(index);
        let (Some(term), Some(entry)) = (entries.get_term(at), entries.get_entry(at)) else {
            return;
        };
        let (at, before) = (
            LogPosition::new(term, at),
            LogPosition::new(term, LogIndex::new(index - 1)),
        );
        let reply = match entry {
            LogEntry::Command => {
                let same = |place: &LogPosition| match self.has(Mutant::CommandsByIndex) {
                    true => place.index == at.index,
                    false => *place == at,
                };
                let command = self.commands.iter().find(|(place, _)| same(place));
                self.store.apply(command.expect("it came with the entry").1)
            }
            _ => Some(Reply::Done),
        };
        let entry = Entries::of(&LogEntries::from_iter(before, [entry]), &self.commands);
        self.applied = index;
        self.hash = digest(
            &postcard::to_allocvec(&reply).expect("it can be encoded"),
            self.hash ^ index,
        );
        self.told.book.applied(entry.marks()[0], self.hash, ctx);
        if let Some((client, sequence)) = self.clients.remove(&at)
            && let Some(reply) = reply
        {
            self.respond(client, sequence, reply, ctx);
        }
    }

    /// Serves reads by the four steps in `Node::heartbeat`: send a numbered heartbeat, await a quorum of replies, and
    /// run the query.
    fn serve_reads(&mut self, ctx: &mut Ctx<'_>) {
        let (raft, answered) = (&self.raft, &self.answered);
        let has_own_entry = raft.log().entries().get_term(raft.commit_index()) == Some(raft.current_term());
        let is_heard = |round: u64| {
            let has_heard =
                |node: &&noraft::NodeId| **node == raft.id() || answered.get(node).is_some_and(|last| *last >= round);
            let voters = [&raft.config().voters, &raft.config().new_voters];
            voters
                .iter()
                .all(|voters| voters.is_empty() || 2 * voters.iter().filter(has_heard).count() > voters.len())
        };
        let leads = raft.role().is_leader();
        let is_due = |read: &mut Read| {
            !leads || read.round == 0 || is_heard(read.round) && (has_own_entry || !self.config.reads_after_own_entry)
        };
        for read in self.reads.extract_if(.., is_due).collect::<Vec<_>>() {
            let reply = match leads {
                true => Reply::Value {
                    value: self.store.text(read.key),
                },
                false => Reply::NotLeader { leader: None },
            };
            self.respond(read.client, read.sequence, reply, ctx);
        }
    }

    fn take_snapshot(&mut self, ctx: &mut Ctx<'_>) {
        let (at, members) = self
            .raft
            .log()
            .get_position_and_config(LogIndex::new(self.applied))
            .expect("it is in the log");
        let members = members.clone();
        let mut store = self.store.clone();
        if self.has(Mutant::SnapshotWithoutSessions) {
            store.forget_sessions();
        }
        self.snapshot = Snapshot {
            last: mark(at),
            members: Configuration::of(&members),
            store,
            hash: self.hash,
        };
        assert!(
            self.raft.handle_snapshot_installed(at, members),
            "what is applied is committed"
        );
        self.commands.retain(|place, _| place.index > at.index);
        self.told.book.snapshot(mark(at), 0, ctx);
        let saved = Saved {
            snapshot: Some(self.snapshot.clone()),
            ..Saved::default()
        };
        self.disk.append(&saved, ctx);
    }
}
