//! All machines of one run. The engine's nodes and clients only refer to them, since they exist before the first event.

use crate::boots::{self, Booted, Key};
use crate::client_machine::ClientMachine;
use crate::file::File;
use crate::machine::Machine;
use crate::servers::Servers;
use crate::setup::Setup;
use crate::warm_up::WarmUp;
use simulator::pulse::{Pulse, Stage};
use simulator::{ClientId, Endpoint, LocalTime, Time};
use squall_engine::panics;
use squall_engine::prelude::Cluster;
use squall_engine::verdict::Failure;
use squall_fs::Volume;
use std::cell::RefCell;
use std::rc::Rc;

pub(crate) struct Run {
    /// `None` while a node is down, or a client has not been used.
    pub nodes: Vec<RefCell<Option<Servers>>>,
    pub clients: Vec<RefCell<Option<ClientMachine>>>,
    pub volumes: Vec<Volume>,
    pub setup: Rc<Setup>,
    /// What the clock of each node showed at its first boot.
    offsets: RefCell<Vec<LocalTime>>,
}

impl Run {
    pub(crate) fn new(file: &'static File, names: &'static [(String, Endpoint)], cluster: &Cluster<'_>) -> Self {
        Self {
            nodes: (0..cluster.nodes()).map(|_| RefCell::default()).collect(),
            clients: (0..cluster.clients()).map(|_| RefCell::default()).collect(),
            volumes: (0..cluster.nodes()).map(|_| Volume::default()).collect(),
            setup: Rc::new(Setup::new(file, names, cluster)),
            offsets: RefCell::default(),
        }
    }

    /// Notes the first boot of the next node, and returns whether that was the last.
    pub(crate) fn note_first_boot(&self, now: LocalTime) -> bool {
        let mut offsets = self.offsets.borrow_mut();
        offsets.push(now);
        offsets.len() == self.nodes.len()
    }

    /// Brings the cluster up. If that fails, the first event says so. `seed` decides nothing before that event.
    pub(crate) fn warm_up(&self, seed: u64) {
        // All this is one step to the watchdog. Each kernel finds out by itself if a process is stuck.
        let pulse = Pulse::of_this_thread();
        pulse.enter(Stage::Concluding);
        match self.find_or_boot() {
            Ok(cluster) => self.take_over(cluster, seed),
            Err(failure) => self.setup.record().halt(*failure),
        }
        pulse.enter(Stage::Handling);
    }

    fn find_or_boot(&self) -> Result<Booted, Box<Failure>> {
        let offsets = self.offsets.borrow();
        let key = Key::new(&self.setup, &offsets);
        if let Some(copy) = boots::find(&key, &self.setup, &self.volumes) {
            return Ok(copy);
        }
        let mut warm_up = WarmUp::begin(&self.setup, &self.volumes, &offsets)?;
        match warm_up.get_ready() {
            // That is a finding, and says more.
            _ if self.setup.record().has_failed() => {}
            Err((_, failure)) => return Err(failure),
            Ok(()) => warm_up.set_up()?,
        }
        let mut cluster = warm_up.finish();
        boots::keep(key, &mut cluster, &self.setup);
        Ok(cluster)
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

    /// Prepares a run whose nodes boot for the first time under its faults.
    pub(crate) fn skip_warm_up(&self) {
        self.setup.head_start.set(1);
        if self.setup.file.tests.is_empty() || self.clients[0].borrow().is_some() {
            return;
        }
        match ClientMachine::boot(&self.setup, ClientId(0), 0, Time::ZERO) {
            Ok(mut client) => {
                client.machine.expose();
                self.clients[0].replace(Some(client));
            }
            Err(failure) => self.setup.record().halt(*failure),
        }
    }

    /// Notes when a cluster without a warm-up has come as far as one would have taken it.
    pub(crate) fn follow_first_boot(&self, are_servers_ready: bool) {
        let of_tests = self.clients[0].borrow();
        let mut record = self.setup.record();
        record.was_ready |= are_servers_ready;
        record.is_set_up |= record.was_ready && of_tests.as_ref().is_none_or(|it| it.tests.is_setup_over());
    }

    /// Returns whether all nodes are up, with all their processes ready. Do not call it in the event of a node.
    pub(crate) fn are_servers_ready(&self) -> bool {
        let is_ready = |servers: &Servers| servers.find_unready().is_none();
        self.nodes
            .iter()
            .all(|node| node.borrow().as_ref().is_some_and(is_ready))
    }

    /// Returns whether a machine is in the middle of an event.
    pub(crate) fn is_busy(&self) -> bool {
        self.nodes.iter().any(|node| node.try_borrow().is_err())
            || self.clients.iter().any(|client| client.try_borrow().is_err())
    }

    pub(crate) fn visit_machines(&self, mut visit: impl FnMut(&Machine)) {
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

    /// Ends the run if it cannot go on. Call it in an event.
    pub(crate) fn stop_if_halted(&self) {
        let halt = self.setup.record().take_halt(&self.setup.scenario);
        if let Some(mut failure) = halt {
            crate::secrets::mask_failure(&mut failure);
            panics::raise(failure);
        }
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.setup.release_processor();
    }
}
