//! Brings a cluster up before the first event of its run: all processes get ready, and the tests of `setup` pass.
//!
//! How long that takes depends on the servers and the seed, but a scenario's faults have fixed times. So it happens in
//! a small world of its own, with a steady network and no fault. The machines then move to the simulator as they are,
//! and their clocks stay ahead of the run's by the time that has passed. One number decides all of it, `system.boot`.
//! So shrinking a run does not disturb its start, and many runs can [share](crate::boots) one. Whatever else it reads
//! of the scenario must be in [`Key`](crate::boots::Key).

use crate::boots::Booted;
use crate::client_machine::ClientMachine;
use crate::file::Readiness;
use crate::machine::{Port, Start};
use crate::servers::Servers;
use crate::setup::Setup;
use crate::test_programs::Stage;
use serde_json::Value;
use simulator::trace::LogLevel;
use simulator::{ClientId, Duration, Endpoint, LocalTime, NodeId, Stream, Time};
use squall_engine::account::NOT_EXERCISED;
use squall_engine::scenario::Setting;
use squall_engine::verdict::{Failure, FailureKind};
use squall_fs::Volume;
use squall_hosting::add_lines;
use squall_hosting::endings::quote_output_tail;
use squall_linux::Reading;
use squall_net::packet::Packet;
use std::collections::VecDeque;
use std::rc::Rc;

/// The bounds of the time that each packet takes, in nanoseconds.
const LATENCY: (u64, u64) = (200_000, 1_000_000);
/// Real servers never start in the same instant, in which each would find all others in the same state.
const START_SPREAD: Duration = Duration::from_millis(30);
/// How long to wait for an instant at which no packet is on its way. After that TCP must send those again.
const QUIET_WITHIN: Duration = Duration::from_millis(100);
/// Servers that keep each other this busy would take hours of real time to reach the limit of simulated time.
const EVENTS_MAX: u64 = 2_000_000;

pub(crate) struct WarmUp {
    setup: Rc<Setup>,
    nodes: Vec<Servers>,
    /// They boot once the servers are ready. The first has the tests.
    clients: Vec<ClientMachine>,
    /// What each node's clock shows when the run begins.
    offsets: Vec<LocalTime>,
    /// When each node's processes begin, unless a packet reaches it sooner.
    starts: Vec<Time>,
    seed: u64,
    events: u64,
    world: World,
}

struct World {
    now: Time,
    latency: Duration,
    /// Each with its time of arrival, its sender and its receiver.
    in_flight: VecDeque<(Time, Endpoint, Endpoint, Packet)>,
    stream: Stream,
    /// The machine whose event it is, and how far its clock is ahead.
    current: (Endpoint, LocalTime),
}

impl WarmUp {
    /// Boots a node on each volume.
    pub(crate) fn begin(setup: &Rc<Setup>, volumes: &[Volume], offsets: &[LocalTime]) -> Result<Self, Box<Failure>> {
        let seed = setup.cluster_at(NodeId(0).into()).number(Setting::BOOT.name);
        let mut nodes = Vec::new();
        for (node, (volume, offset)) in (0..).map(NodeId).zip(volumes.iter().zip(offsets)) {
            let start = Start {
                me: node.into(),
                boots: 1,
                reading: Reading {
                    local: *offset,
                    stepped: 0,
                },
                seed,
                volume: volume.clone(),
                is_new: true,
            };
            nodes.push(Servers::boot(setup, node, start)?);
        }
        let mut stream = Stream::new(seed, "warm-up", 0);
        Ok(Self {
            setup: Rc::clone(setup),
            nodes,
            clients: Vec::new(),
            offsets: offsets.to_vec(),
            starts: offsets.iter().map(|_| Time(stream.range(0, START_SPREAD.0))).collect(),
            seed,
            events: 0,
            world: World {
                now: Time::ZERO,
                latency: Duration(stream.range(LATENCY.0, LATENCY.1)),
                in_flight: VecDeque::new(),
                stream,
                current: (NodeId(0).into(), LocalTime::ZERO),
            },
        })
    }

    fn find_patience(&self) -> Duration {
        Duration(self.setup.scenario.time.settle_ns)
    }

    /// Runs the nodes until all processes are ready. Otherwise returns the place in the file of one that is not, with
    /// what is known of the reason. A process that has failed is in the run's record too.
    pub(crate) fn get_ready(&mut self) -> Result<(), (usize, Box<Failure>)> {
        let is_ready = |it: &Self| it.nodes.iter().all(|node| node.find_unready().is_none());
        // A process that is ready at once has not run yet.
        self.run_until(Time::ZERO + START_SPREAD, |_| false);
        self.run_until(Time::ZERO + self.find_patience(), is_ready);
        // A process that has ended may be why the others are not ready.
        let unready = self.nodes.iter().filter_map(|node| Some((node, node.find_unready()?)));
        let Some((node, slot)) = unready.min_by_key(|(_, slot)| slot.last_end.is_none()) else {
            return Ok(());
        };
        let why = match (&slot.last_end, &slot.process.ready) {
            (Some((how, _)), _) => format!("it has {how}"),
            (None, Readiness::Prints(_)) => {
                format!("no line of it matched `ready` within {}", Duration(self.world.now.0))
            }
            (None, _) => format!("it listened on no TCP port within {}", Duration(self.world.now.0)),
        };
        let (name, at) = (&slot.process.name, node.machine.me);
        let message = format!("{name} on {at} did not get ready, although there was no fault: {why}");
        let mut details = quote_output_tail(&node.find_output_tail(slot));
        add_lines(
            &mut details,
            "What may have troubled it",
            &node.machine.kernel.describe_gaps(),
        );
        let failure = Failure {
            details,
            ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, "not-ready", message)
        };
        Err((slot.job.into(), Box::new(failure)))
    }

    /// Runs the tests of the phase `setup`, one after the other, and then starts the clients.
    pub(crate) fn set_up(&mut self) -> Result<(), Box<Failure>> {
        for id in (0..self.setup.file.count_warm_clients()).map(ClientId) {
            let client = ClientMachine::boot(&self.setup, id, self.seed, self.world.now)?;
            self.clients.push(client);
        }
        self.advance(ClientId(0).into(), None);
        let is_over = |it: &Self| it.clients.first().is_none_or(|client| client.tests.is_setup_over());
        let patience = self.find_patience();
        self.run_until(self.world.now + patience, is_over);
        if self.setup.record().has_failed() {
            return Ok(());
        } else if !is_over(self) {
            let ClientMachine { tests, machine, .. } = &mut self.clients[0];
            tests.time_out(machine, &format!("within {patience} (`time.settle`)"), &mut self.world);
            return Ok(());
        }
        // An interpreter takes longer to start than to make all its requests.
        for place in 0..self.clients.len() {
            let ClientMachine { driven, machine, .. } = &mut self.clients[place];
            if let Some(driven) = driven {
                driven.start(machine);
                let client = machine.me;
                self.advance(client, None);
            }
        }
        Ok(())
    }

    /// Makes the machines fit for the simulator.
    pub(crate) fn finish(mut self) -> Booted {
        self.run_until(self.world.now + QUIET_WITHIN, Self::is_quiet);
        for (node, offset) in self.nodes.iter_mut().zip(&self.offsets) {
            node.machine.settle(*offset);
        }
        let mut record = self.setup.record();
        record.was_ready = true;
        record.is_set_up = true;
        // It also tells the run from the warm-up, so it must not be 0.
        self.setup.head_start.set(self.world.now.0 + 1);
        Booted {
            nodes: self.nodes,
            clients: self.clients,
        }
    }

    /// Returns whether no packet is on its way, and no sync. A machine that waits for one cannot be copied.
    fn is_quiet(&self) -> bool {
        let of_clients = self.clients.iter().map(|client| &client.machine);
        let mut machines = self.nodes.iter().map(|node| &node.machine).chain(of_clients);
        self.world.in_flight.is_empty() && !machines.any(|machine| machine.kernel.is_syncing())
    }

    fn run_until(&mut self, limit: Time, is_done: impl Fn(&Self) -> bool) {
        while !is_done(self) && !self.setup.record().has_failed() && self.events < EVENTS_MAX {
            let arrival = self.world.in_flight.front().map(|(at, ..)| *at);
            let timer = self.find_next_timer();
            let next = arrival.into_iter().chain(timer.map(|(at, _)| at)).min();
            let Some(next) = next.filter(|next| *next <= limit) else {
                self.world.now = limit;
                return;
            };
            self.world.now = self.world.now.max(next);
            self.events += 1;
            if let Some((_, from, to, packet)) = self.world.in_flight.pop_front_if(|(at, ..)| *at == next) {
                self.advance(to, Some((from, packet)));
            } else if let Some((_, machine)) = timer {
                self.advance(machine, None);
            }
        }
    }

    fn find_next_timer(&self) -> Option<(Time, Endpoint)> {
        let of_nodes = self.nodes.iter().zip(&self.offsets).filter_map(|(node, offset)| {
            let at = node.find_deadline()?.0.saturating_sub(offset.0);
            Some((
                Time(at).max(self.starts[node.machine.me.node()?.index()]),
                node.machine.me,
            ))
        });
        let of_clients = self.clients.iter().filter_map(|client| {
            let at = client.machine.find_deadline(None)?;
            Some((Time(at.0), client.machine.me))
        });
        of_nodes.chain(of_clients).min()
    }

    fn advance(&mut self, machine: Endpoint, packet: Option<(Endpoint, Packet)>) {
        match machine {
            Endpoint::Node(node) => {
                self.world.current = (machine, self.offsets[node.index()]);
                self.starts[node.index()] = Time::ZERO;
                self.nodes[node.index()].advance(packet, &mut self.world);
            }
            Endpoint::Client(client) => {
                self.world.current = (machine, LocalTime::ZERO);
                // That machine may not be up yet.
                if let Some(client) = self.clients.get_mut(client.index()) {
                    client.advance(packet, Stage::WarmUp, &mut self.world);
                }
            }
        }
    }
}

impl Port for World {
    fn read_clock(&mut self) -> Reading {
        let (_, offset) = self.current;
        Reading {
            local: LocalTime(offset.0 + self.now.0),
            stepped: 0,
        }
    }

    fn true_time(&self) -> Option<Time> {
        None
    }

    fn send(&mut self, to: Endpoint, packet: Packet) {
        let (from, _) = self.current;
        self.in_flight.push_back((self.now + self.latency, from, to, packet));
    }

    fn trace(&mut self, _: &'static str, _: &dyn Fn() -> Value) {}

    fn is_traced(&self) -> bool {
        false
    }

    fn log(&mut self, _: LogLevel, _: &str, _: &str) {}

    fn stream(&mut self) -> &mut Stream {
        &mut self.stream
    }
}
