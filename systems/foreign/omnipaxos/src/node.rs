//! One server: the library, its disk, and connections to the others.
//!
//! The library assumes that storage writes are durable, so every message that follows a change waits until a sync
//! covers it. The library may already have counted its own write by then, but no other node can observe that.
//!
//! It also assumes ordered links, like connections. The server therefore drops a message that was overtaken, and calls
//! [`OmniPaxos::reconnected`] after a gap, as if the connection had been re-established.

use super::disk::{Change, Changes, Checkpoint, Log, SENDS_SNAPSHOTS};
use super::durable::Durable;
use super::members::{configuration, node_of, pid_of};
use super::message::{Body, PaxosMessage, Position};
use super::settings::{Mutant, ServerConfig};
use super::unicache::{self, CACHE_SIZE, Entry};
use super::workarounds::{self, Exchanges, Verdict};
use omnipaxos::OmniPaxos;
use squall::decided::Decided;
use squall::kit::{Journal, Request, Response, Service};
use squall::prelude::*;
use std::collections::BTreeMap;

pub(crate) type Paxos = OmniPaxos<Entry, Log>;
pub(crate) type Ctx<'a> = Context<'a, Server>;

/// A server of the key-value service.
pub struct Server {
    pub(super) config: ServerConfig,
    /// The beginning of the latest known configuration, and the library if this server is a member of it.
    pub(super) start: Checkpoint,
    pub(super) paxos: Option<Paxos>,
    pub(super) changes: Changes,
    /// Each batch carries what its sync puts on the disk, which then becomes `durable`, for the properties.
    journal: Journal<Vec<Change>, PaxosMessage, Durable>,
    pub(super) durable: Durable,
    boot: u32,
    /// The messages caused by the current input.
    queued: Vec<(NodeId, PaxosMessage)>,
    /// The number of messages sent to each server, and the last position received from each.
    sent: BTreeMap<NodeId, u64>,
    received: BTreeMap<NodeId, Position>,
    exchanges: Exchanges,
    /// The durable decided index that each peer last reported.
    pub(super) peers_decided: BTreeMap<NodeId, usize>,
    /// It counts the entries of all configurations, and `applied` those of this one.
    pub(super) service: Service,
    pub(super) applied: usize,
}

impl AsRef<Decided> for Server {
    fn as_ref(&self) -> &Decided {
        self.service.decided()
    }
}

impl Process for Server {
    type Config = ServerConfig;
    type Message = PaxosMessage;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        SENDS_SNAPSHOTS.set(config.settings.sends_snapshots);
        CACHE_SIZE.set(config.settings.unicache as usize);
        let (journal, records) = Journal::<Vec<Change>, _, _>::recover(image, &config.kit);
        let (mut log, changes) = Log::recovered(records.into_iter().flatten());
        let founding = Checkpoint {
            members: configuration(1, 0..config.kit.founders, config.settings.write_quorum),
            ..Checkpoint::default()
        };
        let start = log.beginning.take().unwrap_or(founding);
        let latest = log.checkpoint.take().unwrap_or_else(|| start.clone());
        let mut server = Self {
            config: config.clone(),
            paxos: config.instance(&start.members, log),
            start,
            changes,
            journal,
            durable: Durable::default(),
            boot: ctx.boots(),
            queued: Vec::new(),
            sent: BTreeMap::new(),
            received: BTreeMap::new(),
            exchanges: Exchanges::default(),
            peers_decided: BTreeMap::new(),
            service: Service::new(&config.kit, ctx),
            applied: 0,
        };
        server.restore(latest);
        server.durable = server.written();
        server.process_output(ctx);
        ctx.set_timer(Some(ctx.now() + config.tick()));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        let mut pause = self.config.tick();
        if let Some(paxos) = &mut self.paxos {
            paxos.tick();
            self.compact(ctx.id());
        } else {
            self.greet_members();
            pause.0 *= self.config.settings.election_ticks;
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
            heard,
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
            && let verdict = self.exchanges.screen(&message, heard, paxos, &self.config)
            && verdict != Verdict::Drop
        {
            self.peers_decided.insert(from, decided);
            unicache::unpack(&mut message);
            match verdict {
                Verdict::Reconnect => paxos.reconnected(pid_of(from)),
                _ => paxos.handle_incoming(message),
            }
        }
        self.process_output(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.journal.synced(token);
        self.release(ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        self.journal.sync_failed(token, ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        // A session has one request at a time.
        self.service.take(&request.session);
        match self.propose(&request) {
            Some(reply) => self.service.respond(client, &request, reply, ctx),
            None => self.service.proposed(request.session, client, request, ctx),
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

    /// Returns whether this server has promised a higher ballot than `other`, in the same configuration.
    pub(super) fn outranks(&self, other: &Self) -> bool {
        self.configuration() == other.configuration() && self.written().promise > other.written().promise
    }

    /// Counts the accepted, decided and applied entries of all configurations.
    pub fn progress(&self) -> NodeProgress {
        let total = |index: fn(&Paxos) -> usize| self.start.decided.0 + self.paxos.as_ref().map_or(0, index) as u64;
        NodeProgress {
            has: total(Paxos::get_accepted_idx),
            applied: self.service.applied(),
            decided: total(Paxos::get_decided_idx),
            receiving: (0, 0),
        }
    }

    pub(super) fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    /// Passes an operation to the library. Returns the reply if it does not wait for a decision.
    fn propose(&mut self, request: &Request) -> Option<Reply> {
        let Some(paxos) = &mut self.paxos else {
            let leader = self.members().next().map(|member| member.0);
            return Some(Reply::NotLeader { leader });
        };
        match &request.operation {
            Operation::Campaign => {
                paxos.try_become_leader();
                Some(Reply::Done)
            }
            order if order.changes_members() => (!self.reconfigure(request)).then_some(Reply::Refused),
            // A follower forwards the command to the leader. An error means that the log ends with a stop sign.
            _ => paxos
                .append(Entry(request.command()))
                .err()
                .map(|_| Reply::NotLeader { leader: None }),
        }
    }

    /// Executes the effects of an input: applies decided entries, writes changes, and queues messages behind the
    /// writes.
    fn process_output(&mut self, ctx: &mut Ctx<'_>) {
        // This comes first, because applying a stop sign drops the library.
        self.collect_messages();
        self.apply(ctx);
        self.write(ctx);
        let (messages, written) = (std::mem::take(&mut self.queued), self.written());
        self.journal.flush(messages, written, ctx);
        self.release(ctx);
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
        if let Body::Paxos(message) = &body {
            self.exchanges.note_sent(message, (boot, number));
        }
        let message = PaxosMessage {
            boot,
            number,
            configuration,
            decided,
            heard: self.received.get(&to).copied().unwrap_or_default(),
            body,
        };
        self.queued.push((to, message));
    }

    fn write(&mut self, ctx: &mut Ctx<'_>) {
        let mut changes = self.changes.take();
        // "The trimmed entries are lost and cannot be read or recovered", so the store must be written with the trim.
        if !self.config.settings.sends_snapshots && changes.iter().any(|change| matches!(change, Change::Trim(_))) {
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
            for change in changes {
                self.journal.append(&vec![change], ctx);
            }
        } else if !changes.is_empty() {
            self.journal.append(&changes, ctx);
        }
    }

    /// Sends the messages whose writes are now durable.
    fn release(&mut self, ctx: &mut Ctx<'_>) {
        while let Some(durable) = self.journal.release(ctx) {
            self.durable = durable;
        }
    }
}
