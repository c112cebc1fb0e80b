//! Brings a cluster up before the first event of its run: all processes get ready, and the tests of `setup` pass.
//!
//! How long that takes depends on the servers, but a scenario's faults have fixed times. So the boot has a world of its
//! own. The machines then move to the run's world as they are, and their clocks stay ahead of the run's by the time
//! that has passed. One number decides the whole boot, `system.boot`. So shrinking a run does not disturb its start,
//! and many runs can share one. Whatever else the boot reads of the scenario must be in [`cache::Key`].
//!
//! | module | what it owns |
//! |---|---|
//! | `world` | the simulator's world of the boot |
//! | `failure` | why a boot has failed, and the advice for that |
//! | [`progress`] | the process that a boot waits for, for other threads |
//! | [`cache`] | copies of booted clusters |
//!
//! A wrong option never causes an invalid address, a sanitizer's report, a false assertion or a line of `expect.never`,
//! so those are ordinary failures even in a boot. So are a failed test of `setup`, and a panic in a process that stays
//! ready.

pub(crate) mod cache;
mod failure;
pub(crate) mod progress;
mod world;

use crate::client_machine::ClientMachine;
use crate::machine::{Machine, Start};
use crate::servers::{STARTING_FOR, Servers, Slot};
use crate::setup::Setup;
use failure::FailedBoot;
use simulator::internal::pulse::Pulse;
use simulator::{Client as _, ClientId, Duration, LocalTime, NodeId, Time, TraceEvent};
use squall_fs::Volume;
use squall_hosting::hosted::BootReport;
use squall_linux::Reading;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Setting;
use std::rc::Rc;
use world::{BootWorld, BootingClient, Machines, START_SPREAD};

/// How long to wait for an instant at which no packet is on its way. After that TCP must send those again.
const QUIET_WITHIN: Duration = Duration::from_millis(100);
/// Servers that keep each other this busy would take hours of real time to reach the limit of simulated time.
const EVENTS_MAX: u64 = 2_000_000;

/// The machines of a cluster, during its boot or at the end of it.
#[derive(Default)]
pub(crate) struct Booted {
    pub nodes: Vec<Servers>,
    /// They boot once the servers are ready, or at once if a test has `after`. The first has the tests.
    pub clients: Vec<ClientMachine>,
}

impl Booted {
    fn list_machines(&self) -> impl Iterator<Item = &Machine> {
        let of_clients = self.clients.iter().map(|client| &client.machine);
        self.nodes.iter().map(|node| &node.machine).chain(of_clients)
    }
}

struct Boot<'a> {
    setup: &'a Rc<Setup>,
    seed: u64,
    machines: Machines,
    world: BootWorld,
    trace: Option<&'a mut dyn FnMut(TraceEvent)>,
}

/// Boots a node on each volume. `offsets` has what the clock of each shows when the run begins.
///
/// Whatever fails is left in the run's record, and ends the run at its first event.
pub(crate) fn boot(
    setup: &Rc<Setup>,
    volumes: &[Volume],
    offsets: &[LocalTime],
    trace: Option<&mut dyn FnMut(TraceEvent)>,
) -> (Booted, BootReport) {
    let seed = setup.cluster_at(NodeId(0).into()).number(Setting::BOOT.name);
    setup.lend_volumes(volumes, &setup.shared_disk);
    let machines = Machines::default();
    let clients = setup.file.count_warm_clients();
    let mut boot = Boot {
        setup,
        seed,
        world: world::create(&machines, seed, offsets, clients, trace.is_some()),
        machines,
        // The cast shortens the closure's lifetime to that of the other borrows.
        trace: trace.map(|trace| trace as &mut dyn FnMut(TraceEvent)),
    };
    let ready = boot.start_nodes(volumes, offsets).and_then(|()| boot.await_servers());
    if Pulse::of_this_thread().is_abandoned() {
        // The trace of a run that was cut off is kept, and must not blame a process that was only not ready yet.
        let message = "the run was stopped in its boot".to_owned();
        setup
            .record()
            .halt(Failure::new(FailureKind::Inconclusive, "run", "unfinished", message));
    } else if let Err(failed) = ready {
        // An offset is the only fault that a boot can have. If it is the cause, whatever has failed is a finding.
        let has_offsets = offsets.iter().any(|offset| *offset != LocalTime::ZERO);
        if !has_offsets || try_without_faults(setup).is_some() {
            setup.record().halt_alone(failed.describe(setup.file));
        } else if !boot.has_failed() {
            setup.record().halt(failed.blame_clocks());
        }
    } else if !boot.has_failed()
        && let Err(failure) = boot.set_up()
    {
        setup.record().halt(*failure);
    }
    boot.finish(offsets)
}

/// Boots another cluster like that of `setup`, with exact clocks, and returns the failed boot if there is one.
pub(crate) fn try_without_faults(setup: &Setup) -> Option<Failure> {
    // The run starts again anyway, and this boot would only wait for the timer once more.
    if crate::loops::find_cause_of_restart().is_some() {
        return None;
    }
    let trial = Rc::new(setup.renew());
    let nodes = setup.file.nodes.into();
    let volumes: Vec<Volume> = std::iter::repeat_with(Volume::default).take(nodes).collect();
    drop(boot(&trial, &volumes, &vec![LocalTime::ZERO; nodes], None));
    trial.release_processor();
    trial.record().halt.take().filter(Failure::is_failed_boot)
}

impl Boot<'_> {
    fn has_failed(&self) -> bool {
        self.setup.record().has_failed()
    }

    fn find_patience(&self) -> Duration {
        Duration(self.setup.scenario.time.settle_ns)
    }

    fn start_nodes(&mut self, volumes: &[Volume], offsets: &[LocalTime]) -> Result<(), FailedBoot> {
        for (node, (volume, offset)) in (0..).map(NodeId).zip(volumes.iter().zip(offsets)) {
            let start = Start {
                me: node.into(),
                boots: 1,
                reading: Reading {
                    local: *offset,
                    stepped: 0,
                },
                seed: self.seed,
                version: 0,
                volume: volume.clone(),
                is_new: true,
            };
            let servers =
                Servers::boot(self.setup, node, start).map_err(|failure| FailedBoot::without_process(*failure))?;
            self.machines.borrow_mut().nodes.push(servers);
        }
        Ok(())
    }

    /// Runs the nodes until all processes are ready, or until one has a bug that is reported as in any run.
    fn await_servers(&mut self) -> Result<(), FailedBoot> {
        // A process that is ready at once has not come up before this.
        self.run_until(Time::ZERO + START_SPREAD + STARTING_FOR, |_| false);
        let file = self.setup.file;
        if !self.has_failed() && file.tests.iter().any(|test| test.has_own_order) {
            self.start_tests()
                .map_err(|failure| FailedBoot::without_process(*failure))?;
        }
        let waited = self.follow_order();
        if self.have_all_come_up() && file.processes.iter().any(|process| !process.after.is_empty()) {
            // The last process has only just been started, and may yet fail at once.
            self.run_until(self.world.now() + STARTING_FOR, |_| false);
            self.run_until(self.world.now() + self.find_patience(), Self::have_all_come_up);
        }
        match failure::find(file, &self.machines.borrow().nodes, &self.setup.record(), waited) {
            Some(failed) => Err(failed),
            None => Ok(()),
        }
    }

    /// Runs until all processes are ready or something fails. Each step of the order renews the patience, so that no
    /// process pays for the time of those before it. Returns the time since the last step.
    fn follow_order(&mut self) -> Duration {
        let mut since = Time::ZERO;
        loop {
            let steps = self.count_steps();
            self.run_until(since + self.find_patience(), |boot| {
                boot.have_all_come_up() || boot.count_steps() > steps
            });
            let is_late = self.count_steps() == steps && !self.has_failed() && !Pulse::of_this_thread().is_abandoned();
            if is_late && self.is_held_up_by_test() {
                // If that failure is known, the processes that have waited for the test now start.
                world::time_out_setup(&mut self.world);
            }
            if self.count_steps() == steps || self.has_failed() {
                return Duration(self.world.now().0 - since.0);
            }
            since = self.world.now();
        }
    }

    fn count_steps(&self) -> usize {
        let record = self.setup.record();
        record.order.count_steps() + record.tests.len()
    }

    fn have_all_come_up(&self) -> bool {
        let nodes = &self.machines.borrow().nodes;
        nodes.iter().all(|node| node.list_awaited().next().is_none())
    }

    /// Returns whether some processes have not been started, although all others are ready.
    fn is_held_up_by_test(&self) -> bool {
        let Booted { nodes, clients } = &*self.machines.borrow();
        let mut awaited = nodes.iter().flat_map(Servers::list_awaited).peekable();
        !clients.is_empty() && awaited.peek().is_some() && awaited.all(Slot::is_waiting)
    }

    /// Boots the machines of the clients unless they are up, and lets the tests begin whose turn it is.
    fn start_tests(&mut self) -> Result<(), Box<Failure>> {
        let booted = self.machines.borrow().clients.len();
        for id in self.world.clients().skip(booted) {
            let client = ClientMachine::boot(self.setup, id, self.seed, self.world.now())?;
            self.machines.borrow_mut().clients.push(client);
        }
        if self.setup.file.count_warm_clients() > 0 {
            self.wake(ClientId(0));
        }
        Ok(())
    }

    /// Runs the rest of the tests of the phase `setup`, and then starts the clients and preloads the tests.
    fn set_up(&mut self) -> Result<(), Box<Failure>> {
        self.setup.record().order.has_all_come_up = true;
        self.start_tests()?;
        self.run_until(self.world.now() + self.find_patience(), Self::is_set_up);
        if self.has_failed() {
            return Ok(());
        } else if !self.is_set_up() {
            world::time_out_setup(&mut self.world);
            return Ok(());
        }
        // An interpreter takes longer to start than to make all its requests.
        for id in self.world.clients() {
            let mut machines = self.machines.borrow_mut();
            let ClientMachine { driven, machine, .. } = &mut machines.clients[id.index()];
            if let Some(driven) = driven {
                driven.start(machine);
                drop(machines);
                self.wake(id);
            }
        }
        self.preload_tests();
        Ok(())
    }

    fn preload_tests(&mut self) {
        let mut machines = self.machines.borrow_mut();
        if let Some(ClientMachine { tests, machine, .. }) = machines.clients.first_mut()
            && tests.preload(machine)
        {
            drop(machines);
            self.wake(ClientId(0));
        }
    }

    fn is_set_up(&self) -> bool {
        let clients = &self.machines.borrow().clients;
        clients.first().is_none_or(|client| client.tests.is_setup_over())
    }

    /// Makes the machines fit for the run's world.
    fn finish(mut self, offsets: &[LocalTime]) -> (Booted, BootReport) {
        self.run_until(self.world.now() + QUIET_WITHIN, Self::is_quiet);
        self.pass_on_trace();
        let mut booted = self.machines.take();
        for (node, offset) in booted.nodes.iter_mut().zip(offsets) {
            node.machine.settle(*offset);
        }
        let took = Duration(self.world.now().0);
        // It also tells the run from the boot, so it must not be 0.
        self.setup.head_start.set(took.0 + 1);
        let mut record = self.setup.record();
        record.was_ready = true;
        record.is_set_up = true;
        progress::show(None);
        let report = BootReport {
            events: self.world.last_event(),
            took: (!record.has_failed()).then_some(took),
            outcomes: std::mem::take(&mut record.outcomes_of_boot),
        };
        (booted, report)
    }

    /// Returns whether no packet is on its way, no test is loading, and no machine waits for a sync. Such a machine
    /// cannot be copied.
    fn is_quiet(&self) -> bool {
        let machines = self.machines.borrow();
        let mut kernels = machines.list_machines().map(|machine| &machine.kernel);
        self.world.kinds_in_flight().next().is_none() && !kernels.any(|it| it.is_syncing() || it.is_preloading())
    }

    fn run_until(&mut self, limit: Time, is_done: impl Fn(&Self) -> bool) {
        let pulse = Pulse::of_this_thread();
        // Nobody waits for a run that a signal or `--time` has cut off.
        while !is_done(self) && !self.has_failed() && self.world.steps() < EVENTS_MAX && !pulse.is_abandoned() {
            progress::show(Some(self.name_awaited()));
            if self.world.step_until(limit).is_none() {
                return;
            }
            self.pass_on_trace();
        }
    }

    fn wake(&mut self, client: ClientId) {
        self.world.wake_client(client, BootingClient::on_timer);
        self.pass_on_trace();
    }

    /// The events leave at once, so that a boot which never ends has a trace too, and a long one needs no memory.
    fn pass_on_trace(&mut self) {
        if let Some(trace) = &mut self.trace {
            for event in self.world.take_trace() {
                trace(event);
            }
        }
    }

    fn name_awaited(&self) -> progress::Awaited {
        let Booted { nodes, clients } = &*self.machines.borrow();
        for node in nodes {
            if let Some(slot) = node.list_awaited().find(|slot| !slot.is_waiting()) {
                return progress::Awaited::Process(&slot.process.name, node.machine.me);
            }
        }
        let test = clients.first().and_then(|client| client.tests.list_running().next());
        test.map_or(progress::Awaited::Start, progress::Awaited::Test)
    }
}
