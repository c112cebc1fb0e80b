//! `raft-core` in the bare simulator. Election timeouts are 150 to 300 ms, heartbeats 50 ms apart, latencies 1 to 10
//! ms, and writes durable immediately. Nothing is checked, but the run's digest is computed as always.

use crate::workloads::{Sample, timed};
use raft_core::wire::{Decoder, Encoder, Limits};
use raft_core::{Config, DurableState, Input, NodeId, Outcome, Output, Raft, RequestId, Time};
use raft_kv::internal::RaftMessage;
use simulator::{
    ClientId, Context, DiskImage, Duration, Latency, LocalTime, Never, Process, StepKind, SyncToken, World, WorldConfig,
};
use std::sync::Arc;

/// A bare core: writes are durable immediately and applying is a no-op.
struct Bare {
    raft: Raft,
    /// The number of proposals that the leader keeps in flight.
    outstanding: u64,
    payload: Arc<[u8]>,
    in_flight: u64,
    committed: u64,
    codec: Option<Codec>,
}

/// Both ends of a connection.
struct Codec {
    encoder: Encoder,
    decoder: Decoder,
    frame: Vec<u8>,
}

impl Codec {
    fn new() -> Self {
        Self {
            encoder: Encoder::new(Limits::default()),
            decoder: Decoder::new(Limits::default()),
            frame: Vec::new(),
        }
    }

    fn round_trip(&mut self, message: &raft_core::Message) -> raft_core::Message {
        self.frame.clear();
        self.encoder
            .encode(message, &mut self.frame)
            .expect("the message fits into a frame");
        self.decoder.push(&self.frame);
        self.decoder
            .next()
            .expect("the frame is whole")
            .expect("the frame is intact")
    }
}

#[derive(Clone)]
struct BareConfig {
    nodes: u64,
    outstanding: u64,
    entries_per_append: usize,
    encodes: bool,
}

type Ctx<'a> = Context<'a, Bare>;

impl Process for Bare {
    type Config = BareConfig;
    type Message = RaftMessage;
    type Request = Never;
    type Response = Never;

    fn boot(config: &BareConfig, _disk: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let voters = (0..config.nodes).map(NodeId).collect();
        let mut settings = Config::new(NodeId(ctx.id().0.into()), voters, ctx.random());
        settings.max_entries_per_append = config.entries_per_append;
        settings.max_inflight = 256;
        let raft = Raft::restore(settings, DurableState::default(), Time(ctx.now().0)).expect("a valid configuration");
        ctx.set_timer(raft.next_deadline().map(|at| LocalTime(at.0)));
        let outstanding = config.outstanding;
        Self {
            raft,
            outstanding,
            payload: [7; 64].as_slice().into(),
            in_flight: 0,
            committed: 0,
            codec: config.encodes.then(Codec::new),
        }
    }

    fn on_message(&mut self, _from: simulator::NodeId, message: RaftMessage, ctx: &mut Ctx<'_>) {
        self.input(Input::Message(message.0), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.input(Input::Timeout, ctx);
    }

    fn on_sync(&mut self, _token: SyncToken, _ctx: &mut Ctx<'_>) {}

    fn on_request(&mut self, _from: ClientId, request: Never, _ctx: &mut Ctx<'_>) {
        match request {}
    }
}

impl Bare {
    fn input(&mut self, input: Input, ctx: &mut Ctx<'_>) {
        let now = Time(ctx.now().0);
        self.raft.handle(now, input);
        loop {
            let mut applied = None;
            let mut persisted = None;
            while let Some(output) = self.raft.poll_output() {
                match output {
                    Output::Send(message) => self.send(message, ctx),
                    Output::Persist(write) => {
                        write.then.into_iter().for_each(|message| self.send(message, ctx));
                        persisted = Some(write.id);
                    }
                    Output::Apply(entry) => applied = Some(entry.index),
                    Output::Restore(_) | Output::TakeSnapshot { .. } => unreachable!("snapshots are off"),
                    Output::Answer(answer) => {
                        self.in_flight -= 1;
                        self.committed += u64::from(matches!(answer.outcome, Outcome::Committed { .. }));
                    }
                }
            }
            match (persisted, applied) {
                (None, None) if !self.propose(now) => break,
                _ => {}
            }
            persisted
                .into_iter()
                .for_each(|id| self.raft.handle(now, Input::Persisted(id)));
            applied
                .into_iter()
                .for_each(|index| self.raft.handle(now, Input::Applied(index)));
        }
        ctx.set_timer(self.raft.next_deadline().map(|at| LocalTime(at.0)));
    }

    /// Tops up the in-flight proposals. Returns whether it made any.
    fn propose(&mut self, now: Time) -> bool {
        let leads = self.raft.role() == raft_core::Role::Leader;
        let missing = if leads { self.outstanding - self.in_flight } else { 0 };
        for _ in 0..missing {
            self.in_flight += 1;
            self.raft.handle(
                now,
                Input::Propose {
                    id: RequestId(0),
                    payload: self.payload.clone(),
                },
            );
        }
        missing > 0
    }

    fn send(&mut self, mut message: raft_core::Message, ctx: &mut Ctx<'_>) {
        if let Some(codec) = &mut self.codec {
            message = codec.round_trip(&message);
        }
        ctx.send(simulator::NodeId(message.to.0 as u16), RaftMessage(message));
    }
}

/// Runs a cluster for `time`, and returns the numbers of messages delivered and of entries committed.
fn run(node: &BareConfig, time: Duration) -> (u64, u64) {
    let mut config = WorldConfig::new(1);
    config.network.latency = Latency::uniform(Duration::from_millis(1), Duration::from_millis(10));
    let mut world = World::<Bare>::new(config, vec![node.clone(); node.nodes as usize], Vec::new());
    let mut delivered = 0;
    while let Some(step) = world.step_until(simulator::Time(time.0)) {
        delivered += u64::from(matches!(step.kind, StepKind::Delivered { .. }));
    }
    let nodes = world.nodes().filter_map(|id| world.process(id));
    (delivered, nodes.map(|bare| bare.committed).sum())
}

/// Runs only elections and heartbeats.
pub fn idle(nodes: u64, seconds: u64) -> Sample {
    let config = BareConfig {
        nodes,
        outstanding: 0,
        entries_per_append: 64,
        encodes: false,
    };
    timed(|| {
        run(&config, Duration::from_secs(seconds));
        [("simulated seconds", seconds)]
    })
}

/// Keeps 64 proposals of 64 bytes outstanding at the leader of three nodes. With `encodes`, every message passes
/// through the wire codec.
pub fn replication(entries_per_append: usize, encodes: bool, seconds: u64) -> Sample {
    let config = BareConfig {
        nodes: 3,
        outstanding: 64,
        entries_per_append,
        encodes,
    };
    timed(|| {
        let (messages, commits) = run(&config, Duration::from_secs(seconds));
        [("messages", messages), ("commits", commits)]
    })
}
