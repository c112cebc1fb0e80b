//! raft-rs 0.7 on a plain binary heap, with no checks, faults or digest: the baseline that `squall-bench` compares its
//! unchecked workloads with. Timing and load are those of `../src/bare.rs`; a tick is 10 ms.

#![forbid(unsafe_code)]

use protobuf::Message as _;
use raft::prelude::{Config, Entry, Message, RawNode};
use raft::{StateRole, storage::MemStorage};
use rand::{Rng, SeedableRng, rngs::SmallRng};
use rustix::time::{ClockId, clock_gettime};
use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::process::ExitCode;

const MILLISECOND: u64 = 1_000_000;
const TICK: u64 = 10 * MILLISECOND;

/// A message for a node, or its tick. Earlier events compare as greater.
struct Event {
    at: u64,
    node: usize,
    message: Option<Box<Message>>,
}

impl Ord for Event {
    fn cmp(&self, other: &Self) -> Ordering {
        other.at.cmp(&self.at)
    }
}

impl PartialOrd for Event {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Event {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at
    }
}

impl Eq for Event {}

struct Network {
    now: u64,
    events: BinaryHeap<Event>,
    latencies: SmallRng,
    encodes: bool,
}

impl Network {
    fn send(&mut self, messages: Vec<Message>) {
        for mut message in messages {
            if self.encodes {
                let bytes = message.write_to_bytes().expect("a message can be encoded");
                message = Message::parse_from_bytes(&bytes).expect("the bytes are intact");
            }
            let at = self.now + self.latencies.gen_range(MILLISECOND..=10 * MILLISECOND);
            self.events.push(Event {
                at,
                node: message.to as usize - 1,
                message: Some(Box::new(message)),
            });
        }
    }
}

struct Node {
    core: RawNode<MemStorage>,
    proposed: u64,
    applied: u64,
}

impl Node {
    fn new(id: u64, nodes: u64) -> Self {
        let config = Config {
            election_tick: 15,
            heartbeat_tick: 5,
            max_size_per_msg: 1 << 20,
            ..Config::new(id)
        };
        let storage = MemStorage::new_with_conf_state((1..=nodes, []));
        let core = RawNode::new(&config, storage, &slog::Logger::root(slog::Discard, slog::o!()));
        Self {
            core: core.expect("a valid configuration"),
            proposed: 0,
            applied: 0,
        }
    }

    /// Executes the core's outputs and, on the leader, keeps `outstanding` proposals in flight.
    fn work(&mut self, outstanding: u64, network: &mut Network) {
        let commands = |entries: &[Entry]| entries.iter().filter(|entry| !entry.data.is_empty()).count() as u64;
        while self.core.has_ready() {
            let mut ready = self.core.ready();
            self.core
                .store()
                .wl()
                .append(ready.entries())
                .expect("entries follow the log");
            network.send(ready.take_messages());
            network.send(ready.take_persisted_messages());
            self.applied += commands(ready.committed_entries());
            let mut rest = self.core.advance(ready);
            network.send(rest.take_messages());
            self.applied += commands(rest.committed_entries());
            self.core.advance_apply();
            while self.core.raft.state == StateRole::Leader && self.proposed < self.applied + outstanding {
                self.core
                    .propose(Vec::new(), vec![7; 64])
                    .expect("a leader accepts proposals");
                self.proposed += 1;
            }
        }
    }
}

/// Runs a cluster and returns its counts as the members of a JSON object.
fn run(size: u64, outstanding: u64, encodes: bool, seconds: u64) -> String {
    let mut nodes: Vec<Node> = (1..=size).map(|id| Node::new(id, size)).collect();
    let tick = |node, at| Event {
        at,
        node,
        message: None,
    };
    let events = (0..nodes.len())
        .map(|node| tick(node, node as u64 * MILLISECOND))
        .collect();
    let mut network = Network {
        now: 0,
        events,
        latencies: SmallRng::seed_from_u64(1),
        encodes,
    };
    let mut messages = 0;
    while network.now < seconds * 1_000 * MILLISECOND {
        let Event { at, node, message } = network.events.pop().expect("nodes keep ticking");
        network.now = at;
        if let Some(message) = message {
            messages += 1;
            nodes[node].core.step(*message).expect("a message from a member");
        } else {
            nodes[node].core.tick();
            network.events.push(tick(node, at + TICK));
        }
        nodes[node].work(outstanding, &mut network);
    }
    let commits = nodes.iter().map(|node| node.applied).max().unwrap_or(0);
    format!(r#""simulated seconds": {seconds}, "messages": {messages}, "commits": {commits}"#)
}

fn main() -> ExitCode {
    let argument = |number| std::env::args().nth(number).unwrap_or_default();
    let ("once", Ok(scale)) = (&*argument(1), argument(3).parse::<u64>()) else {
        eprintln!("usage: raft-rs-peer once WORKLOAD SCALE");
        return ExitCode::from(2);
    };
    let counts = match &*argument(2) {
        "idle3" => run(3, 0, false, 500 * scale),
        "idle5" => run(5, 0, false, 250 * scale),
        "unbatched" => run(3, 64, false, 2 * scale),
        // The peer has no checked runs, so each of its messages stands against one of their events.
        "storm" | "full" | "swarm" | "register" => run(3, 64, false, 2 * scale).replace("messages", "events"),
        "encoded" => run(3, 64, true, scale),
        _ => String::new(),
    };
    let cpu = clock_gettime(ClockId::ProcessCPUTime);
    println!(
        r#"{{"cpu_ns": {}, "counts": {{{counts}}}}}"#,
        cpu.tv_sec * 1_000_000_000 + cpu.tv_nsec
    );
    ExitCode::SUCCESS
}
