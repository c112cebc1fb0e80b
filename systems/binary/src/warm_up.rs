//! Brings a cluster up before the first event of its run: all processes get ready, and the tests of `setup` pass.
//!
//! How long that takes depends on the servers and the seed, but a scenario's faults have fixed times. So it happens in
//! a small world of its own, with a steady network and no fault. The machines then move to the simulator as they are,
//! and their clocks stay ahead of the run's by the time that has passed. One number decides all of it, so shrinking a
//! run does not disturb its start.

use crate::client_machine::ClientMachine;
use crate::file::{Phase, Readiness};
use crate::machine::{Port, Start};
use crate::servers::Servers;
use crate::setup::Setup;
use crate::test_programs::Stage;
use serde_json::Value;
use simulator::{ClientId, Duration, Endpoint, LocalTime, NodeId, Stream, Time};
use squall_engine::account::NOT_EXERCISED;
use squall_engine::verdict::{Failure, FailureKind};
use squall_files::Volume;
use squall_hosting::add_lines;
use squall_hosting::linux::quote_last_words;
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
    pub nodes: Vec<Servers>,
    /// The machine of the tests, once the servers are ready.
    pub client: Option<ClientMachine>,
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
    pub(crate) fn begin(
        setup: &Rc<Setup>,
        volumes: &[Volume],
        offsets: &[LocalTime],
        seed: u64,
    ) -> Result<Self, Box<Failure>> {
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
            client: None,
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
        let mut details = quote_last_words(&node.find_last_words(slot));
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

    /// Runs the tests of the phase `setup`, one after the other.
    pub(crate) fn set_up(&mut self) -> Result<(), Box<Failure>> {
        if self.setup.file.tests.is_empty() {
            return Ok(());
        }
        let id = ClientId(0);
        self.client = Some(ClientMachine::boot(&self.setup, id, self.seed, self.world.now)?);
        self.advance(id.into(), None);
        let is_over = |it: &Self| {
            let unfinished = it.client.as_ref().and_then(|client| client.tests.find_unfinished());
            unfinished.is_none_or(|test| test.phase != Phase::Setup)
        };
        let patience = self.find_patience();
        self.run_until(self.world.now + patience, is_over);
        if !is_over(self)
            && !self.setup.record().has_failed()
            && let Some(client) = &mut self.client
        {
            client
                .tests
                .time_out(&client.machine, &format!("within {patience} (`time.settle`)"));
        }
        Ok(())
    }

    /// Makes the machines fit for the simulator.
    pub(crate) fn finish(&mut self) {
        self.run_until(self.world.now + QUIET_WITHIN, |it| it.world.in_flight.is_empty());
        for (node, offset) in self.nodes.iter_mut().zip(&self.offsets) {
            node.machine.settle(*offset);
            node.machine.expose();
        }
        // It also tells the run from the warm-up, so it must not be 0.
        self.setup.head_start.set(self.world.now.0 + 1);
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
        let of_client = self.client.as_ref().and_then(|client| {
            let at = client.machine.find_deadline(None)?;
            Some((Time(at.0), client.machine.me))
        });
        of_nodes.chain(of_client).min()
    }

    fn advance(&mut self, machine: Endpoint, packet: Option<(Endpoint, Packet)>) {
        match (machine, &mut self.client) {
            (Endpoint::Node(node), _) => {
                self.world.current = (machine, self.offsets[node.index()]);
                self.starts[node.index()] = Time::ZERO;
                self.nodes[node.index()].advance(packet, &mut self.world);
            }
            (Endpoint::Client(ClientId(0)), Some(client)) => {
                self.world.current = (machine, LocalTime::ZERO);
                client.advance(packet, Stage::WarmUp, &mut self.world);
            }
            // That machine is not up yet.
            (Endpoint::Client(_), _) => {}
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

    fn send(&mut self, to: Endpoint, packet: Packet) {
        let (from, _) = self.current;
        self.in_flight.push_back((self.now + self.latency, from, to, packet));
    }

    fn trace(&mut self, _: &'static str, _: &dyn Fn() -> Value) {}

    fn log(&mut self, _: &str, _: &str) {}

    fn stream(&mut self) -> &mut Stream {
        &mut self.stream
    }
}
