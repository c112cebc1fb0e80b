//! The replicated service on top of a log: its state, and the clients that wait for it. It knows no disk and no peer.

use super::{Mistake, Options, encode};
use crate::decided::Decided;
use crate::logbook::{Logbook, Role, digest};
use crate::operation::{Command, Operation, Reply, Store};
use crate::system::Attempt;
use checker::properties::{EntryMark, Observation};
use serde::{Deserialize, Serialize};
use simulator::{ClientId, Context, NodeId, Payload, Process};
use std::collections::BTreeMap;
use std::fmt;
use std::panic::RefUnwindSafe;

/// A request of a client or an operator.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Request {
    /// The sender's session.
    pub session: u32,
    /// The request's number in that session. A retry has the same.
    pub sequence: u64,
    /// The operation to carry out.
    pub operation: Operation,
}

impl Request {
    /// Creates the request for an attempt at an operation.
    pub fn new(operation: Operation, Attempt { session, sequence }: Attempt) -> Self {
        Self {
            session,
            sequence,
            operation,
        }
    }

    /// Returns the command to put into the log. That of an operator cannot be encoded.
    pub fn command(&self) -> Command {
        Command {
            session: self.session,
            sequence: self.sequence,
            operation: self.operation.clone(),
        }
    }
}

/// The response to a [`Request`].
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Response {
    /// The request's number in its session.
    pub sequence: u64,
    /// The result.
    pub reply: Reply,
    /// The number of entries that the node had applied.
    pub applied: u64,
}

impl Response {
    /// Creates a response.
    pub fn new(sequence: u64, reply: Reply, applied: u64) -> Self {
        Self {
            sequence,
            reply,
            applied,
        }
    }
}

impl Payload for Request {}
impl Payload for Response {}

/// The replicated state, which is the content of a snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct State {
    /// The values and the client sessions.
    pub store: Store,
    /// A hash of everything that was ever applied.
    pub hash: u64,
}

impl State {
    /// Puts a state together from its parts.
    pub fn new(store: Store, hash: u64) -> Self {
        Self { store, hash }
    }
}

/// A [`Store`] that a log drives, and the requests that wait for it. It serves every workload.
///
/// Requests wait under a key `K`. By default that is their session, which any command carries with it. If the library
/// names its proposals, by an ID or a position in the log, the key can be that name.
#[derive(Clone, Debug)]
pub struct Service<K = u32> {
    options: Options,
    state: State,
    applied: u64,
    decided: Decided,
    waiting: BTreeMap<K, (ClientId, Request)>,
    reads: BTreeMap<u64, Read>,
    next_read: u64,
}

#[derive(Clone, Debug)]
struct Read {
    client: ClientId,
    request: Request,
    /// The index that must be applied first, once the library has named it.
    index: Option<u64>,
}

struct Commands(Vec<Command>);

impl fmt::Display for Commands {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            f.write_str("an entry without a command")
        } else {
            f.write_str(&Vec::from_iter(self.0.iter().map(Command::to_string)).join(" and "))
        }
    }
}

impl<K: Ord> Service<K> {
    /// Creates the service of a node that boots, with nothing applied.
    pub fn new<P: Process>(options: &Options, ctx: &Context<'_, P>) -> Self {
        Self {
            options: *options,
            state: State::default(),
            applied: 0,
            decided: Decided::default(),
            waiting: BTreeMap::new(),
            reads: BTreeMap::new(),
            // A leader confirms the reads of all nodes, and its confirmation may arrive after a restart, so the ID of a
            // read must be unique in the run. It has 16 bits for the node, 24 for its boot, and 24 that count.
            next_read: u64::from(ctx.id().0) << 48 | u64::from(ctx.boots()) << 24,
        }
    }

    /// Returns the replicated state.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Returns the index of the last applied entry, counting from 1.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Returns the entries that [`decide`](Self::decide) has counted, for the node's `AsRef<Decided>`.
    pub fn decided(&self) -> &Decided {
        &self.decided
    }

    /// Executes a command of the log, unless it is a duplicate, and returns its reply as [`Store::apply`] does. Count
    /// the entry afterwards, with [`advance`](Self::advance) or [`decide`](Self::decide).
    pub fn execute(&mut self, command: &Command) -> Option<Reply> {
        self.state.store.apply(command)
    }

    /// Counts an entry of a Raft log as applied, and reports it. All nodes must agree on its `outcome`.
    pub fn advance<P: Process>(
        &mut self,
        entry: EntryMark,
        outcome: &impl Serialize,
        book: &mut Logbook,
        ctx: &mut Context<'_, P>,
    ) {
        self.applied = entry.index;
        self.state.hash = digest(&encode(outcome), self.state.hash ^ entry.index);
        book.applied(entry, self.state.hash, ctx);
    }

    /// Counts the next entry of a log without a logbook as applied. `decided-agrees` compares the nodes' `content`,
    /// and a failure names the entry by the `commands` in it.
    pub fn decide(&mut self, content: &[u8], commands: Vec<Command>) {
        self.decide_named(content, Commands(commands));
    }

    /// Like [`decide`](Self::decide), for an entry that a failure calls `name`, such as a change of members.
    pub fn decide_named(&mut self, content: &[u8], name: impl fmt::Display + Send + Sync + RefUnwindSafe + 'static) {
        self.decided.push_named(content, name);
        self.applied = self.decided.len();
        self.state.hash = self.decided.hash();
    }

    /// Returns whether enough entries were applied since the snapshot that covers those up to `last`.
    pub fn is_snapshot_due(&self, last: u64) -> bool {
        self.options.snapshot_every > 0 && self.applied >= last + self.options.snapshot_every
    }

    /// Returns the state to put into a snapshot.
    pub fn snapshot(&self) -> State {
        let mut state = self.state.clone();
        if self.makes(Mistake::SnapshotWithoutSessions) {
            state.store.forget_sessions();
        }
        state
    }

    /// Replaces the state with that of a snapshot that covers the entries up to `applied`.
    pub fn restore(&mut self, applied: u64, state: State) {
        // If it is the node's own state, keep the entries that were just decided, which are not checked yet.
        if (applied, state.hash) != (self.decided.len(), self.decided.hash()) {
            self.decided.install(applied, state.hash);
        }
        self.applied = applied;
        self.state = state;
    }

    /// Lets a request wait under `key`, now that the library has taken it.
    pub fn proposed<P>(&mut self, key: K, client: ClientId, request: Request, ctx: &mut Context<'_, P>)
    where
        P: Process<Response = Response>,
    {
        // The first two arms are bugs that are planted on purpose: they answer without waiting for the log.
        match (self.options.mistake, &request.operation) {
            (Some(Mistake::AnsweredBeforeCommit), Operation::Write { .. }) => {
                self.respond(client, &request, Reply::Done, ctx);
            }
            (Some(Mistake::ReadOnLeadersWord), Operation::Read { .. }) => self.serve(client, &request, ctx),
            _ => self.wait(key, client, request),
        }
    }

    /// Lets a request wait under `key`, in place of any other, whether or not the library has taken it.
    pub fn wait(&mut self, key: K, client: ClientId, request: Request) {
        self.waiting.insert(key, (client, request));
    }

    /// Removes and returns the request that waits under `key`.
    pub fn take(&mut self, key: &K) -> Option<(ClientId, Request)> {
        self.waiting.remove(key)
    }

    /// Removes and returns the waiting requests whose keys `is_over` accepts, in the order of their keys.
    pub fn take_if(&mut self, mut is_over: impl FnMut(&K) -> bool) -> Vec<(ClientId, Request)> {
        let taken = self.waiting.extract_if(.., |key, _| is_over(key));
        taken.map(|(_, waiting)| waiting).collect()
    }

    /// Sends a reply to a client.
    pub fn respond<P>(&self, client: ClientId, request: &Request, reply: Reply, ctx: &mut Context<'_, P>)
    where
        P: Process<Response = Response>,
    {
        ctx.respond(client, Response::new(request.sequence, reply, self.applied));
    }

    /// Replies from the state: to a read with the current value, and to an applied command with its result.
    pub fn serve<P>(&mut self, client: ClientId, request: &Request, ctx: &mut Context<'_, P>)
    where
        P: Process<Response = Response>,
    {
        let reply = match request.operation {
            Operation::Read { .. } => Some(self.state.store.carry_out(&request.operation)),
            // The store takes the command for a duplicate, and returns the reply that it has kept.
            _ => self.execute(&request.command()),
        };
        if let Some(reply) = reply {
            self.respond(client, request, reply, ctx);
        }
    }

    /// Tells a client that its request has no effect, and that it should ask `leader` or any other node.
    pub fn refuse<P>(&mut self, client: ClientId, request: &Request, leader: Option<NodeId>, ctx: &mut Context<'_, P>)
    where
        P: Process<Response = Response>,
    {
        if matches!(request.operation, Operation::Read { .. }) {
            self.reads.retain(|_, read| read.client != client);
        }
        let leader = leader.map(|node| node.0);
        self.respond(client, request, Reply::NotLeader { leader }, ctx);
    }

    /// Begins a read that bypasses the log, in place of the client's earlier one. Returns an ID that is unique in the
    /// run, under which to ask the library for a read index. The property `read-freshness` checks such reads.
    pub fn read(&mut self, client: ClientId, request: Request, book: &mut Logbook) -> u64 {
        let read = self.next_read;
        self.next_read += 1;
        // With this planted bug the read needs no confirmation, since index 0 is always applied.
        let index = (self.makes(Mistake::ReadOnLeadersWord) && book.role() == Role::Leader).then_some(0);
        self.reads.retain(|_, read| read.client != client);
        self.reads.insert(read, Read { client, request, index });
        book.note(Observation::ReadAsked { read });
        read
    }

    /// Records the library's answer that `read` may be served once the entry at `index` is applied.
    pub fn confirm_read(&mut self, read: u64, index: u64) {
        let index = if self.makes(Mistake::ReadBeforeApplied) {
            0
        } else {
            index
        };
        self.reads.entry(read).and_modify(|read| read.index = Some(index));
    }

    /// Serves the confirmed reads whose index is applied. Call this after confirming reads and after applying entries.
    pub fn serve_reads<P: Process<Response = Response>>(&mut self, book: &mut Logbook, ctx: &mut Context<'_, P>) {
        let index = self.applied;
        let is_due = |_: &u64, read: &mut Read| read.index.is_some_and(|needed| needed <= index);
        for (read, due) in self.reads.extract_if(.., is_due).collect::<Vec<_>>() {
            book.note(Observation::ReadServed { read, index });
            self.serve(due.client, &due.request, ctx);
        }
    }

    fn makes(&self, mistake: Mistake) -> bool {
        self.options.mistake == Some(mistake)
    }
}

/// For requests that wait under their session.
impl Service {
    /// Applies a committed entry of a Raft log: executes its command if it has one, reports it, and answers its client.
    pub fn apply<P>(&mut self, entry: EntryMark, command: Option<Command>, book: &mut Logbook, ctx: &mut Context<'_, P>)
    where
        P: Process<Response = Response>,
    {
        let reply = command.as_ref().and_then(|command| self.execute(command));
        self.advance(entry, &reply, book, ctx);
        if let Some((Command { session, sequence, .. }, reply)) = command.zip(reply) {
            self.answer(Attempt { session, sequence }, reply, ctx);
        }
    }

    /// Sends a reply, if the request waits at this node.
    pub fn answer<P: Process<Response = Response>>(&mut self, to: Attempt, reply: Reply, ctx: &mut Context<'_, P>) {
        let is_meant = |(_, request): &(ClientId, Request)| request.sequence == to.sequence;
        if self.waiting.get(&to.session).is_some_and(is_meant)
            && let Some((client, request)) = self.take(&to.session)
        {
            self.respond(client, &request, reply, ctx);
        }
    }
}
