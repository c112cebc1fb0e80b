//! All machines of one run, as a hosted cluster. The engine's nodes and clients pass each event on to it.

use crate::backlog::Backlog;
use crate::boot::cache::{self, Key};
use crate::boot::{self, Booted};
use crate::client_machine::ClientMachine;
use crate::dump::{self, Dumped};
use crate::file::File;
use crate::machine::{Machine, Start};
use crate::scenarios::mix;
use crate::servers::Servers;
use crate::settings::has_first_boot_faults;
use crate::setup::Setup;
use crate::test_programs::Stage;
use crate::{console, loops, secrets, shown, verdict, visit};
use simulator::internal::fault;
use simulator::internal::supervisor::{Order, Restart, StopSignal};
use simulator::{Domain, Endpoint, Exposure, FaultClass, Topic};
use squall_fs::{FileError, Volume};
use squall_hosting::hosted::{
    Arrival, BootReport, BootRequest, Call, HostedCluster, MachineContext, Mask, NodeStart, PausedWorld,
};
use squall_hosting::network::Network;
use squall_run::prelude::*;
use squall_run::run::activity::Activity;
use squall_run::system::caller::Outcome;
use squall_run::verdict::Failure;
use std::cell::RefCell;
use std::rc::Rc;

/// The nanoseconds by which a node may be late to read a connection after a pause.
const LATE_READ_MAX: u64 = 50_000_000;

pub(crate) struct Run {
    /// `None` while a node is down, or a client has not been used.
    nodes: Vec<RefCell<Option<Servers>>>,
    clients: Vec<RefCell<Option<ClientMachine>>>,
    backlogs: Vec<RefCell<Backlog>>,
    volumes: Vec<Volume>,
    setup: Rc<Setup>,
}

impl Run {
    pub(crate) fn new(file: &'static File, names: &'static [(String, Endpoint)], cluster: &Cluster<'_>) -> Self {
        secrets::restore_sent(secrets::SentCredentials::default());
        visit::begin(file);
        Self {
            nodes: (0..cluster.nodes()).map(|_| RefCell::default()).collect(),
            clients: (0..cluster.clients()).map(|_| RefCell::default()).collect(),
            backlogs: (0..cluster.nodes()).map(|_| RefCell::default()).collect(),
            volumes: (0..cluster.nodes()).map(|_| Volume::default()).collect(),
            setup: Rc::new(Setup::new(file, names, cluster)),
        }
    }

    fn take_over(&self, cluster: Booted, seed: u64) {
        for (place, mut servers) in self.nodes.iter().zip(cluster.nodes) {
            servers.machine.expose();
            servers.machine.reseed(seed);
            place.replace(Some(servers));
        }
        for (place, mut client) in self.clients.iter().zip(cluster.clients) {
            client.machine.expose();
            client.machine.reseed(seed);
            place.replace(Some(client));
        }
    }

    /// Boots the machine of a client that the cluster's boot has not had.
    fn start_client(&self, id: ClientId, seed: u64, now: Time) {
        match ClientMachine::boot(&self.setup, id, seed, now) {
            Ok(mut client) => {
                client.machine.expose();
                self.clients[id.index()].replace(Some(client));
            }
            Err(failure) => self.setup.record().halt(*failure),
        }
    }

    /// Notes when a cluster that starts under faults has come as far as a boot would have taken it.
    fn follow_first_start(&self, are_servers_ready: bool) {
        let of_tests = self.clients[0].borrow();
        let mut record = self.setup.record();
        record.was_ready |= are_servers_ready;
        record.is_set_up |= record.was_ready && of_tests.as_ref().is_none_or(|it| it.tests.is_setup_over());
    }

    /// Judges the threads that are still in a loop when the cluster has recovered.
    fn examine_loops(&self) {
        for node in &self.nodes {
            let Some(Servers { machine, .. }) = &*node.borrow() else {
                continue;
            };
            let mut record = self.setup.record();
            record.looping.extend(loops::list_lasting(&machine.kernel));
            if let Some(failure) = loops::find_unanswered(&machine.kernel, machine.me)
                && !record
                    .incidents
                    .admit(&failure, &self.setup.scenario.expect.known_failures)
            {
                record.doubt = Some(failure);
            }
        }
    }

    fn change_machines(&self, change: &mut dyn FnMut(&mut Machine)) {
        for node in &self.nodes {
            if let Some(servers) = &mut *node.borrow_mut() {
                change(&mut servers.machine);
            }
        }
        for client in &self.clients {
            if let Some(client) = &mut *client.borrow_mut() {
                change(&mut client.machine);
            }
        }
    }

    /// Returns whether all nodes are up, with all their processes ready. Do not call it in the event of a node.
    fn are_servers_ready(&self) -> bool {
        let is_ready = |servers: &Servers| servers.find_unready().is_none();
        self.nodes
            .iter()
            .all(|node| node.borrow().as_ref().is_some_and(is_ready))
    }
}

impl Dumped for Run {
    fn setup(&self) -> &Setup {
        &self.setup
    }

    fn volumes(&self) -> &[Volume] {
        &self.volumes
    }

    fn is_busy(&self) -> bool {
        self.nodes.iter().any(|node| node.try_borrow().is_err())
            || self.clients.iter().any(|client| client.try_borrow().is_err())
    }

    fn visit_machines(&self, visit: &mut dyn FnMut(&Machine)) {
        for node in &self.nodes {
            if let Some(servers) = &*node.borrow() {
                visit(&servers.machine);
            }
        }
        for client in &self.clients {
            if let Some(client) = &*client.borrow() {
                visit(&client.machine);
            }
        }
    }
}

impl HostedCluster for Run {
    const MASK: Mask = shown::text;

    fn network(&self) -> &Network {
        &self.setup.network
    }

    fn volume(&self, node: NodeId) -> &Volume {
        &self.volumes[node.index()]
    }

    fn starts_under_faults(&self) -> bool {
        has_first_boot_faults(&self.setup.scenario)
    }

    fn boot(&self, request: BootRequest<'_>) -> BootReport {
        let mut key = Key::new(&self.setup, request.offsets);
        while let Some(found) = cache::recall_loop(&key)
            && loops::adopt(found)
        {
            key = Key::new(&self.setup, request.offsets);
        }
        // A copy has no events to trace.
        let copy = request
            .trace
            .is_none()
            .then(|| cache::find(&key, &self.setup, &self.volumes));
        let (cluster, report) = copy.flatten().unwrap_or_else(|| {
            let (mut cluster, report) = boot::boot(&self.setup, &self.volumes, request.offsets, request.trace);
            match loops::find_cause_of_restart() {
                Some(found) => cache::remember_loop(key, found),
                None => cache::keep(key, &mut cluster, report.clone(), &self.setup),
            }
            (cluster, report)
        });
        self.take_over(cluster, request.seed);
        dump::write_if_due(self);
        report
    }

    fn start_node(&self, node: NodeId, start: NodeStart, context: &mut dyn MachineContext) {
        if self.setup.is_booting() {
            // The cluster starts under faults, and this is its first node. The tests must wait on their machine.
            self.setup.head_start.set(1);
            self.setup.lend_volumes(&self.volumes, &self.setup.shared_disk);
            if !self.setup.file.tests.is_empty() {
                // Its random bytes must differ from the node's, and between seeds.
                self.start_client(ClientId(0), !start.seed, Time::ZERO);
            }
        }
        let start = Start {
            me: node.into(),
            boots: start.boots,
            reading: context.read_clock(),
            seed: start.seed,
            version: start.version,
            volume: self.volume(node).clone(),
            is_new: start.is_new,
        };
        match Servers::boot(&self.setup, node, start) {
            Ok(mut servers) => {
                servers.machine.expose();
                servers.await_ready();
                self.nodes[node.index()].replace(Some(servers));
            }
            Err(failure) => self.setup.record().halt(*failure),
        }
    }

    fn run_node(&self, node: NodeId, arrival: Option<Arrival>, context: &mut dyn MachineContext) -> Option<LocalTime> {
        dump::write_if_due(self);
        let mut servers = self.nodes[node.index()].borrow_mut();
        let mut backlog = self.backlogs[node.index()].borrow_mut();
        // A late read is no fault, so it must stay well below the servers' timeouts.
        let longest = LATE_READ_MAX.min(self.setup.scenario.cluster.election.min_ns / 8);
        let running = servers.as_mut()?;
        let arrival = backlog.admit(arrival, longest, context);
        running.advance(arrival.or_else(|| backlog.release(context.read_clock().local)), context);
        let deadline = backlog.plan(running.find_deadline());
        drop(servers);
        dump::write_if_due(self);
        deadline
    }

    fn end_sync(&self, node: NodeId, token: SyncToken, result: Result<(), FileError>, now: LocalTime) {
        if let Some(servers) = &mut *self.nodes[node.index()].borrow_mut() {
            servers.has_failed_sync |= result.is_err();
            servers.machine.end_sync(token, result, now);
        }
    }

    fn crash_node(&self, node: NodeId) {
        self.backlogs[node.index()].take();
        self.setup.record().order.note_crash(node);
        if let Some(servers) = self.nodes[node.index()].take() {
            visit::note_crash(&servers.machine);
            self.setup.record().crashed_nodes.insert(node);
            for (_, process) in self.setup.file.list_processes(node) {
                self.setup.count_hit(process, "crash");
            }
            servers.machine.note_code_files();
            self.network().crash(node, servers.machine.kernel.sockets());
            self.network().forget_absent_clients(node, self.clients.len());
        }
    }

    fn list_victims(&self, node: NodeId, order: &Order) -> Vec<&'static str> {
        let servers = self.nodes[node.index()].borrow();
        let victims = servers.as_ref().map(|it| it.list_victims(order)).unwrap_or_default();
        if victims.is_empty() && matches!(order, Order::HoldThread(_)) {
            self.setup.record().watches.note_missed_hold();
        }
        victims
    }

    fn has_stopped_process(&self, node: NodeId) -> bool {
        let servers = self.nodes[node.index()].borrow();
        servers.as_ref().is_some_and(Servers::has_stopped_process)
    }

    fn lacks_own_process(&self, node: NodeId) -> bool {
        let servers = self.nodes[node.index()].borrow();
        servers.as_ref().is_some_and(Servers::lacks_own_process)
    }

    fn has_fixture(&self, node: NodeId) -> bool {
        self.setup.file.find_fixture(node).is_some()
    }

    fn find_signal(&self, node: NodeId, order: &Order) -> Option<StopSignal> {
        self.nodes[node.index()].borrow().as_ref()?.find_signal(order)
    }

    fn note_fault(&self, node: NodeId, fault: &'static fault::Description) {
        // A crash is counted once it happens, which may be never. Every clock drifts a little.
        if fault.is_end || fault.takes_node_down || fault.evidence.contains(&FaultClass::ClockDrift) {
            return;
        }
        for (_, process) in self.setup.file.list_processes(node) {
            if fault.domain == Domain::Network || !process.is_fixture {
                self.setup.count_hit(process, fault.name);
            }
        }
    }

    fn list_restarts(&self) -> Vec<Restart> {
        let restarts = self.setup.restarts.borrow();
        let lossy = restarts.iter().filter(|(_, process)| !process.is_dependency);
        lossy.map(|(restart, _)| *restart).collect()
    }

    fn awaits_stopped_process(&self) -> bool {
        let mut nodes = self.nodes.iter();
        nodes.any(|node| node.borrow().as_ref().is_some_and(Servers::awaits_stopped_process))
    }

    fn has_starting_process(&self, node: NodeId) -> bool {
        let servers = self.nodes[node.index()].borrow();
        servers.as_ref().is_some_and(Servers::has_starting_process)
    }

    fn take_order(&self, node: NodeId, order: Order) {
        if let Some(servers) = &mut *self.nodes[node.index()].borrow_mut() {
            servers.take_order(order);
        }
    }

    fn is_leader(&self, node: NodeId) -> Option<bool> {
        self.nodes[node.index()].borrow().as_ref()?.machine.seen.is_leader
    }

    fn take_situations(&self, node: NodeId) -> Vec<&'static str> {
        match &mut *self.nodes[node.index()].borrow_mut() {
            Some(servers) => std::mem::take(&mut servers.machine.seen.situations),
            None => Vec::new(),
        }
    }

    fn stalled_until(&self, node: NodeId) -> Option<LocalTime> {
        let servers = self.nodes[node.index()].borrow();
        let machine = &servers.as_ref()?.machine;
        Some(machine.to_simulator_time(machine.kernel.stalled_until()?))
    }

    fn call(&self, client: ClientId, call: Call, context: &mut dyn MachineContext) {
        let now = context.true_time().expect("operations begin after the boot");
        if self.clients[client.index()].borrow().is_none() {
            let seed = context.stream().on(Topic::Process, Stream::next_u64);
            self.start_client(client, seed, now);
        }
        if let Some(ClientMachine {
            machine,
            driven: Some(driven),
            ..
        }) = &mut *self.clients[client.index()].borrow_mut()
        {
            driven.call(machine, call.node, call.body, call.sequence, now);
        }
    }

    fn run_client(&self, client: ClientId, arrival: Option<Arrival>, context: &mut dyn MachineContext) {
        let are_servers_ready = self.are_servers_ready();
        self.follow_first_start(are_servers_ready);
        let stage = Stage::Run {
            now: context.true_time().expect("the boot has a world of its own"),
            are_servers_ready,
        };
        if let Some(machine) = &mut *self.clients[client.index()].borrow_mut() {
            machine.advance(arrival, stage, context);
        }
        dump::write_if_due(self);
    }

    fn client_deadline(&self, client: ClientId) -> Option<Time> {
        self.clients[client.index()].borrow().as_ref()?.find_deadline()
    }

    fn take_outcome(&self, client: ClientId, now: Time) -> Option<Outcome> {
        let mut machine = self.clients[client.index()].borrow_mut();
        machine.as_mut()?.driven.as_mut()?.take_outcome(now)
    }

    fn find_lasting_error(&self, client: ClientId) -> Option<String> {
        let machine = self.clients[client.index()].borrow();
        machine.as_ref()?.driven.as_ref()?.find_lasting_error()
    }

    fn show_world(&self, world: &mut dyn PausedWorld) -> Result<(), Box<Failure>> {
        visit::pass_boundary(world, &|change| self.change_machines(change))
    }

    fn take_halt(&self) -> Option<Failure> {
        let mut failure = self.setup.record().take_halt(&self.setup.scenario)?;
        // A dump that was asked for at this very event would otherwise never be written.
        dump::write_if_due(self);
        shown::failure(&mut failure);
        (!console::absorb(&failure)).then_some(failure)
    }

    fn take_violation(&self, property: &str) -> Option<Failure> {
        self.setup.record().broken.remove(property)
    }

    fn find_obstacle(&self) -> Option<Obstacle> {
        for node in &self.nodes {
            if let Some(obstacle) = node.borrow().as_ref().and_then(Servers::find_unsettled) {
                return Some(obstacle);
            }
        }
        let client = self.clients[0].borrow();
        let client = client.as_ref()?;
        let sentence = match client.tests.find_unfinished() {
            Some(test) => format!("the test {} has not ended", test.name),
            None => client
                .lingers_until
                .map(|_| "the last test has only just ended".to_owned())?,
        };
        Some(Obstacle {
            place: "test",
            sentence,
            is_late: true,
        })
    }

    fn find_doubt(&self) -> Option<Failure> {
        // Each property asks, but the excuses are counted once.
        if !std::mem::replace(&mut self.setup.record().is_at_rest, true) {
            for node in &self.nodes {
                node.borrow().iter().for_each(Servers::excuse_unready);
            }
            self.examine_loops();
        }
        self.visit_machines(&mut Machine::note_code_files);
        verdict::find_doubt(&self.setup, self.are_servers_ready())
    }

    fn explain(&self, node: NodeId, failure: &mut Failure) -> bool {
        let is_whole = verdict::reconsider(&self.setup, failure);
        if !is_whole {
            let servers = self.nodes[node.index()].borrow();
            verdict::add_evidence(node, servers.as_ref(), self.volume(node), failure);
        }
        shown::failure(failure);
        is_whole
    }

    fn count_activity(&self, faults: &Exposure, counts: &mut Activity) {
        visit::end(&|change| self.change_machines(change));
        self.visit_machines(&mut Machine::note_code_files);
        let record = self.setup.record();
        record.watches.count(self.setup.file, &self.setup.scenario, counts);
        record.count(counts);
        record.written_volumes.count(faults, counts);
        self.setup.calls().count(counts);
        if record.is_at_rest {
            mix::count(&self.setup.scenario, counts);
        }
        record
            .coverage
            .count(self.setup.file, &self.setup.scenario, faults, counts);
        record
            .reach_of_holds
            .count(self.setup.file, &self.setup.scenario, counts);
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.setup.release_processor();
    }
}
