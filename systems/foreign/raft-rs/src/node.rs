//! A server's state, and the inputs it feeds to the library's [`RawNode`]: ticks, messages, syncs and client requests.
//! `ready` handles the library's output.

use super::log::{FOUNDED_AT, Log, id_of, latest_snapshot, node_of, pack_snapshot};
use super::members;
use super::message::RaftMessage;
use super::ready::PendingReady;
use super::settings::{Mutant, ServerConfig};
use raft::prelude::*;
use raft::{RawNode, StateRole};
use squall::kit::{self, Change, DurableLog, Request, Response, Service};
use squall::logbook::Role;
use squall::prelude::*;
use std::collections::BTreeMap;

/// A server of the key-value service.
pub struct Server {
    pub(super) config: ServerConfig,
    pub(super) raft: RawNode<Log>,
    pub(super) log: DurableLog<Self, PendingReady>,
    pub(super) service: Service,
    /// The last applied configuration.
    pub(super) members: ConfState,
    /// The receiver of each in-flight snapshot, and its age in ticks.
    pub(super) snapshots: BTreeMap<u64, usize>,
}

pub(super) type Ctx<'a> = Context<'a, Server>;

impl Process for Server {
    type Config = ServerConfig;
    type Message = RaftMessage;
    type Request = Request;
    type Response = Response;

    fn boot(config: &ServerConfig, image: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let (founders, is_founder) = (members::founders(&config.kit), ctx.id().0 < config.kit.founders);
        let founding = is_founder.then(|| pack_snapshot(FOUNDED_AT.0, FOUNDED_AT.1, founders, None));
        let (mut log, mut memory) = DurableLog::recover(image, founding, &config.kit, ctx);
        let (snapshot, hard, held) = (latest_snapshot(&memory), memory.hard(), members::list(&memory));
        // raft-rs-1: a sole voter leads and sends entries before its vote is durable, so after a crash it could win the
        // same term again with different entries.
        let is_alone = |members: &ConfState| members.voters == [config.raft.id] && members.voters_outgoing.is_empty();
        if config.settings.only_voter_begins_anew && ctx.boots() > 1 && held.values().any(is_alone) {
            let change = Change::new(
                Some(kit::HardState::new(hard.term + 1, None, hard.commit)),
                None,
                Vec::new(),
            );
            memory.apply(&change);
            log.book.set_role(Role::Follower, hard.term + 1, None, ctx);
            log.stage(change, ctx);
            log.flush(Vec::new(), PendingReady::default(), ctx);
        }
        let mut raft = config.raft.clone();
        // "Applied is the last applied index. It should only be set when restarting raft."
        raft.applied = match config.mutant {
            Some(Mutant::AppliedIsCommitted) => hard.commit,
            _ => memory.covered().index,
        };
        let storage = Log {
            memory,
            is_newer_wanted: false.into(),
            sends_any: config.mutant == Some(Mutant::AnySnapshotSent),
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut server = Self {
            config: config.clone(),
            raft: kit::require(RawNode::new(&raft, storage, &logger), "the library cannot start"),
            log,
            service: Service::new(&config.kit, ctx),
            members: ConfState::default(),
            snapshots: BTreeMap::new(),
        };
        if !snapshot.is_empty() {
            server.restore(&snapshot, ctx);
        }
        server.report_configurations(server.service.applied() + 1);
        server.ready(ctx);
        ctx.set_timer(Some(ctx.now() + config.tick));
        server
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.tick(ctx);
        self.expire_snapshots();
        self.ready(ctx);
        ctx.set_timer(Some(ctx.now() + self.config.tick));
    }

    fn on_message(&mut self, from: NodeId, RaftMessage(mut message): RaftMessage, ctx: &mut Ctx<'_>) {
        let (raft, changes) = (&self.raft.raft, self.log.book.configurations());
        let commits_change = |index| changes.range(raft.raft_log.committed + 1..).any(|(at, _)| *at <= index);
        match message.get_msg_type() {
            // The transport acknowledges a snapshot, so that its sender can tell the library.
            MessageType::MsgSnapshot => {
                let mut received = Message::default();
                (received.msg_type, received.to) = (MessageType::MsgSnapStatus, id_of(from));
                ctx.send(from, RaftMessage(received));
            }
            MessageType::MsgSnapStatus
                if self.snapshots.remove(&id_of(from)).is_some() && !self.has(Mutant::SnapshotUnreported) =>
            {
                self.raft.report_snapshot(id_of(from), SnapshotStatus::Finish);
            }
            // raft-rs-6: the library drops a refusal of a lower term, even if it tells of a committed change.
            MessageType::MsgRequestPreVoteResponse
                if self.config.settings.heeds_old_refusals && message.reject && commits_change(message.commit) =>
            {
                message.term = message.term.max(raft.term);
            }
            MessageType::MsgTimeoutNow if !self.may_campaign() => return,
            MessageType::MsgTimeoutNow if message.term == raft.term => {
                self.log.book.note(Observation::TransferReceived { term: raft.term });
            }
            _ => {}
        }
        // An error means that the message is irrelevant, such as a response from a non-member.
        let _ = self.raft.step(message);
        self.ready(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        self.log.synced(token);
        self.ready(ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Ctx<'_>) {
        self.log.sync_failed(token, ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Ctx<'_>) {
        let (leader, session) = (node_of(self.raft.raft.leader_id), request.session);
        match &request.operation {
            Operation::Read { .. } if leader.is_none() => self.service.refuse(client, &request, None, ctx),
            Operation::Read { .. } => {
                let read = self.service.read(client, request, &mut self.log.book);
                self.raft.read_index(read.to_le_bytes().to_vec());
            }
            Operation::Transfer { to } => {
                self.raft.transfer_leader(id_of(NodeId(*to)));
                self.service.respond(client, &request, Reply::Done, ctx);
            }
            Operation::Campaign => {
                if self.may_campaign() && (self.raft.raft.promotable() || !self.config.settings.only_voters_campaign) {
                    let _ = self.raft.campaign();
                }
                self.service.respond(client, &request, Reply::Done, ctx);
            }
            order if order.changes_members() => {
                if !self.is_primary() {
                    self.service.refuse(client, &request, leader, ctx);
                } else if !self.change_members(&request) {
                    self.service.respond(client, &request, Reply::Refused, ctx);
                }
                self.service.wait(session, client, request);
            }
            // A follower forwards the proposal to the leader.
            _ if self.raft.propose(Vec::new(), kit::encode(&request.command())).is_ok() => {
                self.service.proposed(session, client, request, ctx);
            }
            _ => {
                self.service.refuse(client, &request, leader, ctx);
                // An earlier attempt may yet be committed.
                self.service.wait(session, client, request);
            }
        }
        self.ready(ctx);
    }

    fn is_primary(&self) -> bool {
        self.raft.raft.state == StateRole::Leader
    }
}

impl Server {
    pub(super) fn has(&self, mutant: Mutant) -> bool {
        self.config.mutant == Some(mutant)
    }

    fn tick(&mut self, ctx: &mut Ctx<'_>) {
        let (raft, config) = (&mut self.raft.raft, &self.config.raft);
        // The library has drawn a timeout from an OS-seeded generator. Replace it before it is used.
        if raft.election_elapsed == 0 {
            let (min, max) = (config.election_tick, config.max_election_tick);
            raft.set_randomized_election_timeout(min + ctx.random() as usize % (max - min));
        }
        let campaigns = raft.promotable() && raft.election_elapsed + 1 >= raft.randomized_election_timeout();
        if !campaigns || self.may_campaign() {
            self.raft.tick();
        }
    }

    /// The library panics if it campaigns while entries that a snapshot replaced still count as unapplied, or if it
    /// wins by its own vote while entries are not durable. A new term that `boot` has entered must be durable too.
    fn may_campaign(&self) -> bool {
        let (log, settings) = (&self.raft.raft.raft_log, &self.config.settings);
        let mut voters = self.members.voters.iter().chain(&self.members.voters_outgoing);
        let wins_at_once = !self.is_primary() && voters.all(|voter| *voter == self.raft.raft.id);
        let is_writing = self.log.receipts().any(|pending| pending.has_entries);
        (!settings.waits_for_snapshot || log.applied + 1 >= log.first_index())
            && !(settings.waits_for_entries && wins_at_once && is_writing)
            && self.log.receipts().all(|pending| pending.number > 0)
    }

    /// Reports snapshots as failed if they are unacknowledged after two election timeouts.
    fn expire_snapshots(&mut self) {
        if !self.has(Mutant::SnapshotUnreported) {
            self.snapshots.values_mut().for_each(|ticks| *ticks += 1);
            let timeout = 2 * self.config.raft.election_tick;
            let lost = self.snapshots.extract_if(.., |_, ticks| *ticks > timeout);
            lost.for_each(|(to, _)| self.raft.report_snapshot(to, SnapshotStatus::Failure));
        }
    }

    /// Proposes a membership change. Returns `false` if one is in progress or there is nothing to change.
    fn change_members(&mut self, request: &Request) -> bool {
        let changes = members::changes(&self.members, &request.operation);
        if self.raft.raft.has_pending_conf() || !self.members.voters_outgoing.is_empty() || changes.is_empty() {
            return false;
        }
        let mut change = ConfChangeV2::default();
        change.set_changes(changes.into());
        change.set_context(kit::encode(&(request.session, request.sequence)).into());
        self.raft.propose_conf_change(Vec::new(), change).is_ok()
    }
}
