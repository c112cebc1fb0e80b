//! One server: it gives each input to the library, and carries out what the library is then ready to do.

use crate::storage::{Stored, node_of, pack};
use protobuf::Message as _;
use raft::{StateRole, prelude::*};
use squall::kit::{self, Change, DurableLog, Options, Request, Response, Service, Storable};
use squall::{logbook::Role, prelude::*};

const TICK: Duration = Duration::from_millis(10);

#[derive(Clone, serde::Serialize)]
pub struct Packet(pub Vec<u8>);

impl Payload for Packet {}

pub struct Server {
    options: Options,
    raft: RawNode<Stored>,
    /// Each batch carries the number of its `Ready`.
    pub log: DurableLog<Self, u64>,
    pub service: Service,
}

impl Process for Server {
    type Config = Options;
    type Message = Packet;
    type Request = Request;
    type Response = Response;

    fn boot(options: &Options, image: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let (log, memory) = DurableLog::recover(image, None, options, ctx);
        let members = ConfState::from((1..=options.founders.into(), []));
        let config = Config {
            heartbeat_tick: ticks(options.heartbeat),
            election_tick: ticks(options.election_min),
            max_election_tick: ticks(options.election_max) + 1,
            ..Config::new(u64::from(ctx.id().0) + 1)
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        ctx.set_timer(Some(ctx.now() + TICK));
        Self {
            options: *options,
            raft: RawNode::new(&config, Stored { log: memory, members }, &logger).unwrap(),
            log,
            service: Service::new(options, ctx),
        }
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        // The library draws its timeouts from the machine's generator, so replace each before it is used.
        if self.raft.raft.election_elapsed == 0 {
            let timeout = ticks(self.options.draw_election_timeout(ctx));
            self.raft.raft.set_randomized_election_timeout(timeout);
        }
        self.raft.tick();
        self.process_output(ctx);
        ctx.set_timer(Some(ctx.now() + TICK));
    }

    fn on_message(&mut self, _: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        _ = self.raft.step(Message::parse_from_bytes(&packet.0).unwrap());
        self.process_output(ctx);
    }

    fn on_request(&mut self, client: ClientId, request: Request, ctx: &mut Context<'_, Self>) {
        let leader = node_of(self.raft.raft.leader_id);
        if leader.is_some() && matches!(request.operation, Operation::Read { .. }) {
            let read = self.service.read(client, request, &mut self.log.book);
            self.raft.read_index(kit::encode(&read));
        } else if self.raft.propose(Vec::new(), kit::encode(&request.command())).is_ok() {
            self.service.proposed(request.session, client, request, ctx);
        } else {
            self.service.refuse(client, &request, leader, ctx);
        }
        self.process_output(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.log.synced(token);
        self.process_output(ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Context<'_, Self>) {
        self.log.sync_failed(token, ctx);
    }

    fn is_primary(&self) -> bool {
        self.raft.raft.state == StateRole::Leader
    }
}

impl Server {
    fn process_output(&mut self, ctx: &mut Context<'_, Self>) {
        loop {
            while let Some(number) = self.log.release(ctx) {
                self.raft.on_persist_ready(number);
            }
            if !self.raft.has_ready() {
                break;
            }
            self.process_ready(ctx);
        }
        self.raft.advance_apply_to(self.service.applied());
    }

    fn process_ready(&mut self, ctx: &mut Context<'_, Self>) {
        let (mut ready, raft) = (self.raft.ready(), &self.raft.raft);
        let hard = kit::HardState::new(raft.term, node_of(raft.vote), raft.raft_log.committed);
        let role = match raft.state {
            StateRole::Leader => Role::Leader,
            StateRole::Candidate => Role::Candidate,
            _ => Role::Follower,
        };
        let vote = hard.vote.map(|node| node.0.into());
        self.log.book.set_role(role, hard.term, vote, ctx);
        let entries = ready.entries().iter().map(pack).collect();
        let change = Change::new(ready.hs().map(|_| hard), None, entries);
        self.raft.mut_store().log.apply(&change);
        self.log.stage(change, ctx);
        self.log.book.committed(hard.commit, ctx);
        for entry in ready.take_committed_entries() {
            let command = (!entry.data.is_empty()).then(|| kit::decode(&entry.data));
            let mark = Self::mark(&pack(&entry));
            self.service.apply(mark, command, &mut self.log.book, ctx);
        }
        for read in ready.take_read_states() {
            self.service.confirm_read(kit::decode(&read.request_ctx), read.index);
        }
        self.service.serve_reads(&mut self.log.book, ctx);
        // Everything waits for the sync. The library would let a leader send earlier.
        let messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
        let address = |message: &Message| Some((node_of(message.to)?, Packet(pack(message))));
        let packets = messages.iter().filter_map(address).collect();
        self.log.flush(packets, ready.number(), ctx);
        self.raft.advance_append_async(ready);
    }
}

fn ticks(time: Duration) -> usize {
    time.0.div_ceil(TICK.0) as usize
}
