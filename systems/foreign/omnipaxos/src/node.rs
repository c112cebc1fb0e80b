//! One server: the library, its disk, and connections to the others.
//!
//! The library assumes that storage writes are durable, so every message that follows a change waits until a sync
//! covers it. The library may already have counted its own write by then, but no other node can observe that.
//!
//! It also assumes ordered links, like connections. The server therefore drops a message that was overtaken, and calls
//! [`OmniPaxos::reconnected`] after a gap, as if the connection had been re-established.

use super::disk::{Change, Checkpoint, Journal, Log, SENDS_SNAPSHOTS};
use super::durable::Durable;
use super::members::{node_of, pid_of};
use super::message::{Body, PaxosMessage, Request, Response};
use super::mutants::Mutant;
use super::unicache::{self, CACHE_SIZE, Entry};
use super::workarounds;
use omnipaxos::{ClusterConfig, OmniPaxos};
use squall::decided::Decided;
use squall::prelude::*;
use std::collections::{BTreeMap, VecDeque};

pub(crate) type Paxos = OmniPaxos<Entry, Log>;
pub(crate) type Ctx<'a> = Context<'a, Server>;

/// The configuration passed to each boot.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The library's settings for this server.
    pub paxos: omnipaxos::ServerConfig,
    /// The first configuration.
    pub founders: ClusterConfig,
    /// The write quorum of each configuration, or 0 for majorities.
    pub write_quorum: usize,
    /// How often the library is ticked.
    pub tick: Duration,
    /// The number of entries between compactions, or 0 to disable them.
    pub snapshot_every: usize,
    /// Whether the log is compacted by snapshots (`Snapshot::use_snapshots`) rather than trimmed.
    pub sends_snapshots: bool,
    /// Whether complete snapshots are sent in place of the library's deltas.
    pub whole_snapshots: bool,
    /// Whether a leader trims only what every member knows to be decided.
    pub trims_decided: bool,
    /// Whether the driver keeps a follower from counting a stop sign twice.
    pub stop_sign_once: bool,
    /// Whether a follower that is sent its stop sign again asks to be synchronized.
    pub answers_stop_sign: bool,
    /// Whether a leader that may adopt a snapshot ignores `PrepareReq` until it has a quorum.
    pub keeps_promises: bool,
    /// The number of sessions in the UniCache, or 0 to disable it.
    pub unicache: usize,
    /// The planted bug to enable, if any.
    pub mutant: Option<Mutant>,
}

impl ServerConfig {
    /// Starts the library, if this server is one of `members`.
    pub(super) fn instance(&self, members: &ClusterConfig, log: Log) -> Option<Paxos> {
        let build = || {
            members
                .clone()
                .build_for_server(self.paxos.clone(), log)
                .expect("the settings are valid")
        };
        members.nodes.contains(&self.paxos.pid).then(build)
    }
}

/// A server of the key-value service.
pub struct Server {
    pub(super) config: ServerConfig,
    /// The beginning of the latest known configuration, and the library if this server is a member of it.
    pub(super) start: Checkpoint,
    pub(super) paxos: Option<Paxos>,
    pub(super) journal: Journal,
    disk: Records<Vec<Change>>,
    /// For the properties: what is on the disk, and what each sync in flight will put there.
    pub(super) durable: Durable,
    syncing: VecDeque<(SyncToken, Durable)>,
    boot: u32,
    /// The messages caused by the current input.
    queued: Vec<(NodeId, PaxosMessage)>,
    /// Earlier messages, each with the sync it waits for.
    outgoing: VecDeque<(SyncToken, (NodeId, PaxosMessage))>,
    /// The number of messages sent to each server, and the last position received from each.
    sent: BTreeMap<NodeId, u64>,
    received: BTreeMap<NodeId, (u32, u64)>,
    /// The durable decided index that each peer last reported.
    pub(super) peers_decided: BTreeMap<NodeId, usize>,
    pub(super) store: Store,
    /// The number of this configuration's entries applied to the store.
    pub(super) applied: usize,
    /// The pending sequence number and waiting client of each session.
    clients: BTreeMap<u32, (u64, ClientId)>,
    /// The entries of all configurations.
    pub(super) decided: Decided,
}

impl AsRef<Decided> for Server {
    fn as_ref(&self) -> &Decided {
        &self.decided
    }
}

impl Process for Server {
    type Config = ServerConfig;
    type Message = PaxosMessage;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        SENDS_SNAPSHOTS.set(config.sends_snapshots);
        CACHE_SIZE.set(config.unicache);
        let (disk, changes) = Records::<Vec<Change>>::recover(image);
        let (mut log, journal) = Log::recovered(changes.into_iter().flatten());
        let founding = Checkpoint {
            members: config.founders.clone(),
            ..Checkpoint::default()
        };
        let start = log.beginning.take().unwrap_or(founding);
        let latest = log.checkpoint.take().unwrap_or_else(|| start.clone());
        let mut server = Self {
            config: config.clone(),
            paxos: config.instance(&start.members, log),
            start,
            journal,
            disk,
            durable: Durable::default(),
            syncing: VecDeque::new(),
            boot: ctx.boots(),
            queued: Vec::new(),
            outgoing: VecDeque::new(),
            sent: BTreeMap::new(),
            received: BTreeMap::new(),
            peers_decided: BTreeMap::new(),
            store: Store::default(),
            applied: 0,
            clients: BTreeMap::new(),
            decided: Decided::default(),
        };
        server.restore(latest);
        server.durable = server.written();
        server.process_output(ctx);
        ctx.set_timer(Some(ctx.now() + config.tick));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        let mut pause = self.config.tick;
        if let Some(paxos) = &mut self.paxos {
            paxos.tick();
            self.compact(ctx.id());
        } else {
            self.greet_members();
            pause.0 *= self.config.paxos.election_tick_timeout;
        }
        self.process_output(ctx);
        ctx.set_timer(Some(ctx.now() + pause));
    }

    fn on_message(&mut self, from: NodeId, message: PaxosMessage, ctx: &mut Ctx<'_>) {
        let PaxosMessage {
            boot,
            number,
            configuration,
            decided,
            body,
        } = message;
        let last = self.received.get(&from).copied().unwrap_or_default();
        if (boot, number) <= last && !self.has(Mutant::OrderIgnored) {
            return;
        }
        let follows = last == (0, 0) || (boot, number) == (last.0, last.1 + 1);
        self.received.insert(from, (boot, number));
        let is_member = self.members().any(|member| member == from);
        if let Some(paxos) = self.paxos.as_mut().filter(|_| is_member && !follows) {
            paxos.reconnected(pid_of(from));
        }
        let is_mixed = self.has(Mutant::ConfigurationsMixed) && is_member && configuration < self.configuration();
        if configuration != self.configuration() && !(is_mixed && matches!(body, Body::Paxos(_))) {
            self.collect_messages();
            self.reconcile(from, configuration, body);
        } else if let (Some(paxos), Body::Paxos(mut message)) = (&mut self.paxos, body)
            && !workarounds::is_obsolete(&message, paxos)
            && !workarounds::withdraws_promise(&message, paxos, &self.config)
        {
            self.peers_decided.insert(from, decided);
            unicache::unpack(&mut message);
            match workarounds::is_stranded(&message, paxos, &self.config) {
                true => paxos.reconnected(pid_of(from)),
                false => paxos.handle_incoming(message),
            }
        }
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

    fn on_request(&mut self, client: ClientId, Request(session, sequence, operation): Request, ctx: &mut Ctx<'_>) {
        self.clients.insert(session, (sequence, client));
        if let Some(reply) = self.propose((session, sequence), operation) {
            self.respond((session, sequence), reply, ctx);
        }
        self.process_output(ctx);
    }

    fn is_primary(&self) -> bool {
        self.paxos.as_ref().and_then(Paxos::get_current_leader) == Some((self.config.paxos.pid, true))
    }
}

impl Server {
    /// Returns the number of the promised ballot.
    pub fn ballot(&self) -> u64 {
        self.paxos.as_ref().map_or(0, |paxos| paxos.get_promise().n.into())
    }

    /// Counts the accepted, decided and applied entries of all configurations.
    pub fn progress(&self) -> NodeProgress {
        let total = |index: fn(&Paxos) -> usize| self.start.decided.0 + self.paxos.as_ref().map_or(0, index) as u64;
        NodeProgress {
            has: total(Paxos::get_accepted_idx),
            applied: self.decided.len(),
            decided: total(Paxos::get_decided_idx),
            receiving: (0, 0),
        }
    }

    pub(super) fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    /// Passes an operation to the library. Returns the reply if it does not wait for a decision.
    fn propose(&mut self, (session, sequence): (u32, u64), operation: Operation) -> Option<Reply> {
        let mutant = self.config.mutant;
        let Some(paxos) = &mut self.paxos else {
            return Some(Reply::NotLeader {
                leader: self.members().next().map(|member| member.0),
            });
        };
        match operation {
            Operation::Campaign => {
                paxos.try_become_leader();
                Some(Reply::Done)
            }
            Operation::Read { .. } if mutant == Some(Mutant::ReadsLocally) => Some(self.store.carry_out(&operation)),
            order if order.changes_members() => {
                (!self.reconfigure(&order, (session, sequence))).then_some(Reply::Refused)
            }
            operation => {
                let is_early = mutant == Some(Mutant::AnsweredAtOnce) && matches!(operation, Operation::Write { .. });
                // A follower forwards the command to the leader. If it is lost, the client retries.
                match paxos.append(Entry(Command {
                    session,
                    sequence,
                    operation,
                })) {
                    Ok(()) => is_early.then_some(Reply::Done),
                    // The log ends with a stop sign.
                    Err(_) => Some(Reply::NotLeader { leader: None }),
                }
            }
        }
    }

    /// Responds to a request, if its client waits at this server.
    pub(super) fn respond(&mut self, (session, sequence): (u32, u64), reply: Reply, ctx: &mut Ctx<'_>) {
        if let Some((_, client)) = self.clients.get(&session).filter(|(waits, _)| *waits == sequence) {
            ctx.respond(*client, Response(sequence, reply, self.decided.len()));
            self.clients.remove(&session);
        }
    }

    /// Executes the effects of an input: applies decided entries, writes changes, and queues messages behind the
    /// writes.
    fn process_output(&mut self, ctx: &mut Ctx<'_>) {
        // This comes first, because applying a stop sign drops the library.
        self.collect_messages();
        self.apply(ctx);
        self.write(ctx);
        let token = self.disk.sync(ctx);
        self.syncing.push_back((token, self.written()));
        self.outgoing
            .extend(self.queued.drain(..).map(|message| (token, message)));
        self.send(ctx);
    }

    fn written(&self) -> Durable {
        let ballot = self.paxos.as_ref().map(Paxos::get_promise).unwrap_or_default();
        Durable {
            promise: (self.configuration(), ballot),
            entries: self.progress().has,
        }
    }

    fn collect_messages(&mut self) {
        let Some(paxos) = &mut self.paxos else { return };
        let mut messages = Vec::new();
        paxos.take_outgoing_messages(&mut messages);
        for message in &mut messages {
            workarounds::correct(message, paxos, &self.config);
        }
        for message in messages {
            let to = node_of(message.get_receiver());
            assert!(
                self.members().any(|member| member == to),
                "a message for {to}, which is no member"
            );
            self.queue(to, Body::Paxos(message));
        }
    }

    pub(super) fn queue(&mut self, to: NodeId, body: Body) {
        let (boot, configuration, decided) = (self.boot, self.configuration(), self.applied);
        let number = *self.sent.entry(to).and_modify(|number| *number += 1).or_insert(1);
        self.queued.push((
            to,
            PaxosMessage {
                boot,
                number,
                configuration,
                decided,
                body,
            },
        ));
    }

    fn write(&mut self, ctx: &mut Ctx<'_>) {
        let mut changes = self.journal.take();
        // "The trimmed entries are lost and cannot be read or recovered", so the store must be written with the trim.
        if !self.config.sends_snapshots && changes.iter().any(|change| matches!(change, Change::Trim(_))) {
            changes.push(Change::Checkpoint(self.checkpoint()));
        }
        changes.retain(|change| match change {
            Change::Promise(_) => !self.has(Mutant::PromiseForgotten),
            Change::AcceptedRound(_) => !self.has(Mutant::RoundForgotten),
            Change::AppendOnPrefix(..) => !self.has(Mutant::SyncForgotten),
            Change::Checkpoint(_) => !self.has(Mutant::TrimmedWithoutState),
            Change::Begin(_) => !self.has(Mutant::StartForgotten),
            _ => true,
        });
        if self.has(Mutant::NotAtomic) {
            // One record per operation, so a crash may keep only a prefix.
            changes
                .drain(..)
                .for_each(|change| self.disk.append(&vec![change], ctx));
        } else if !changes.is_empty() {
            self.disk.append(&changes, ctx);
        }
    }

    /// Sends the messages whose writes are now durable.
    fn send(&mut self, ctx: &mut Ctx<'_>) {
        while let Some((_, state)) = self.syncing.pop_front_if(|(token, _)| self.disk.is_durable(*token)) {
            self.durable = state;
        }
        while let Some((token, _)) = self.outgoing.front()
            && (self.disk.is_durable(*token) || self.has(Mutant::SentBeforeSync))
        {
            let (_, (to, message)) = self.outgoing.pop_front().expect("there is a first");
            ctx.send(to, message);
        }
    }
}
