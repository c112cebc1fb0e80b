//! The simulator's world in which a cluster boots: a steady network, exact clocks and no fault.
//!
//! It owns the queue of events, the time and the trace. The machines belong to the boot, which hands them to the run.

use super::Booted;
use crate::order::LOOK_EVERY;
use crate::shown;
use crate::test_programs::Stage;
use simulator::{
    Client, ClientContext, ClientId, Context, DiskImage, Duration, Latency, LocalTime, NodeId, Process, Stream, Time,
    World, WorldConfig,
};
use squall_hosting::hosted::{Arrival, ClientMachineContext, NodeMachineContext};
use squall_net::packet::Packet;
use std::cell::RefCell;
use std::rc::Rc;

/// The bounds of the time that each packet takes, in nanoseconds.
const LATENCY: (u64, u64) = (200_000, 1_000_000);
/// Real servers never start in the same instant, in which each would find all others in the same state.
pub(super) const START_SPREAD: Duration = Duration::from_millis(30);

pub(super) type BootWorld = World<BootingNode, BootingClient>;
pub(super) type Machines = Rc<RefCell<Booted>>;

/// Returns a world with a node for each of `offsets`, which say how far its clock is ahead.
pub(super) fn create(
    machines: &Machines,
    seed: u64,
    offsets: &[LocalTime],
    clients: u16,
    is_traced: bool,
) -> BootWorld {
    let mut stream = Stream::new(seed, "boot", 0);
    let to_node = |offset: &LocalTime| BootingNode {
        machines: Rc::clone(machines),
        offset: *offset,
        start: LocalTime(stream.range(0, START_SPREAD.0)),
        clients: clients.into(),
    };
    let nodes = offsets.iter().map(to_node).collect();
    let mut config = WorldConfig::new(seed);
    config.network.latency = Latency::fixed(Duration(stream.range(LATENCY.0, LATENCY.1)));
    config.network.client_latency = config.network.latency;
    config.trace = is_traced;
    let clients = (0..clients).map(|_| BootingClient(Rc::clone(machines)));
    World::new(config, nodes, clients.collect())
}

#[derive(Clone)]
pub(super) struct BootingNode {
    machines: Machines,
    offset: LocalTime,
    /// When its processes begin, unless a packet reaches it sooner.
    start: LocalTime,
    clients: usize,
}

impl BootingNode {
    fn run(&self, arrival: Option<Arrival>, ctx: &mut Context<'_, Self>) {
        let servers = &mut self.machines.borrow_mut().nodes[ctx.id().index()];
        let mut context = NodeMachineContext {
            ctx,
            clients: self.clients,
            mask: shown::text,
            boot_offset: Some(self.offset),
        };
        servers.advance(arrival, &mut context);
        let deadline = servers.find_deadline();
        ctx.set_timer(deadline.map(|at| LocalTime(at.0.saturating_sub(self.offset.0))));
    }
}

impl Process for BootingNode {
    type Config = Self;
    type Message = Packet;
    type Request = Packet;
    type Response = Packet;

    fn boot(node: &Self, _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Some(node.start));
        node.clone()
    }

    fn on_message(&mut self, from: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        self.run(Some((from.into(), packet)), ctx);
    }

    fn on_request(&mut self, from: ClientId, packet: Packet, ctx: &mut Context<'_, Self>) {
        self.run(Some((from.into(), packet)), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.run(None, ctx);
    }
}

pub(super) struct BootingClient(Machines);

impl BootingClient {
    fn run(&self, arrival: Option<Arrival>, ctx: &mut ClientContext<'_, Self>) {
        let mut machines = self.0.borrow_mut();
        // The clients' machines boot only once they are needed.
        let Some(client) = machines.clients.get_mut(ctx.id().index()) else {
            return;
        };
        let mut context = ClientMachineContext {
            ctx,
            stalls: None,
            mask: shown::text,
        };
        let had_failed = client.machine.setup.record().has_failed();
        client.advance(arrival, Stage::Boot, &mut context);
        let mut record = client.machine.setup.record();
        record.order.has_test_failed |= !had_failed && record.has_failed();
        // A test with `after` may wait for a process.
        let is_waiting = !record.order.has_all_come_up && !client.tests.is_setup_over();
        let own = client.machine.find_deadline(None).map(|at| Time(at.0));
        let look = is_waiting.then(|| ctx.now() + LOOK_EVERY);
        ctx.set_timer(own.into_iter().chain(look).min());
    }
}

impl Client for BootingClient {
    type Request = Packet;
    type Response = Packet;

    fn on_start(&mut self, _: &mut ClientContext<'_, Self>) {}

    fn on_response(&mut self, from: NodeId, packet: Packet, ctx: &mut ClientContext<'_, Self>) {
        self.run(Some((from.into(), packet)), ctx);
    }

    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>) {
        self.run(None, ctx);
    }
}

/// Ends the tests of `setup` that are still running, as an event of the first client.
pub(super) fn time_out_setup(world: &mut BootWorld) {
    world.wake_client(ClientId(0), |client, ctx| {
        let client = &mut client.0.borrow_mut().clients[0];
        let patience = Duration(client.machine.setup.scenario.time.settle_ns);
        let mut context = ClientMachineContext {
            ctx,
            stalls: None,
            mask: shown::text,
        };
        let when = format!("within {patience} (`time.settle`)");
        client.tests.time_out(&mut client.machine, &when, &mut context);
        let mut record = client.machine.setup.record();
        record.order.has_test_failed = record.has_failed();
    });
}
