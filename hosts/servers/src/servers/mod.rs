//! The processes of one node, and their supervisor, which starts them and waits until they are ready.
//!
//! `judge` says what each crash and exit means, and `stops` carries out the faults of single processes.

mod judge;
mod stops;

use crate::dependencies;
use crate::endings::RecentCrash;
use crate::file::{Command, Process};
use crate::machine::{Machine, Notice, Start};
use crate::order::LOOK_EVERY;
use crate::setup::Setup;
use judge::Judged;
use serde_json::json;
use simulator::{Duration, Endpoint, LocalTime, NodeId};
use squall_base::names::{DISTURBANCE, intern};
use squall_engine::prelude::Obstacle;
use squall_engine::verdict::Failure;
use squall_fs::Volume;
use squall_hosting::hosted::MachineContext;
use squall_hosting::incidents::Excuse;
use squall_hosting::{GRACE, is_recent};
use squall_linux::{End, JobId};
use squall_net::packet::{Body, Packet};
use squall_net::sockets::LinkCopies;
use std::io;
use std::rc::Rc;
use stops::Stopping;

/// How long the end of a run waits for a process to get ready again.
const READY_WITHIN: Duration = Duration::from_millis(15_000);

/// How long a run goes on after it has started a stopped process. A single long outage ends with the faults, so the
/// process would otherwise hardly run on what it has found.
const WATCHED_FOR: Duration = Duration::from_millis(5_000);

/// A process that fails this soon after its start has never come up, even if it has seemed ready. Many bind their port
/// before they read all their options, and `ready = ""` holds from the first instant.
pub(crate) const STARTING_FOR: Duration = Duration::from_millis(30);

const NOT_READY_AGAIN: &str = "has not got ready since its last start";

pub(crate) struct Servers {
    pub machine: Machine,
    node: NodeId,
    slots: Vec<Slot>,
    /// The nanoseconds by which steps had moved its clock at the last event.
    stepped: i64,
    /// Whether a fault has ever stopped all its threads.
    was_suspended: bool,
    /// Whether a sync has failed since its last event.
    pub has_failed_sync: bool,
}

/// One `[[process]]` on this node.
#[derive(Clone)]
pub(crate) struct Slot {
    /// Also its place in the file.
    pub job: JobId,
    pub process: &'static Process,
    /// While its first start waits for its `after`, when it looks at those again.
    looks_at: Option<LocalTime>,
    restarts_at: Option<LocalTime>,
    /// When it was last started again after an exit.
    restarted_at: Option<LocalTime>,
    exits: u32,
    /// Whether it has been ready since its last start.
    was_ready: bool,
    /// Until when the run waits for that, after a restart. A server need not print its line twice.
    awaited_until: Option<LocalTime>,
    /// After a stop, until when the run goes on to see whether it stays up.
    watched_until: Option<LocalTime>,
    /// After a supervised exit, when it will have run for long enough.
    stable_at: Option<LocalTime>,
    /// Its supervised exits since the faults ended, and since it last ran for that long.
    late_exits: u32,
    /// Whether it has run for that long since the faults ended. The run does not wait for that twice.
    was_stable: bool,
    /// Whether a known failure has ever ended it.
    has_known_failure: bool,
    /// If a known failure keeps ending it, until when it counts as down even if it is ready.
    doubted_until: Option<LocalTime>,
    /// Its latest crash that it may end for, and what has become of that.
    last_crash: Option<(RecentCrash, Judged)>,
    /// When it has first run since its last start.
    started_at: Option<LocalTime>,
    /// Whether it has ever been ready [some time](STARTING_FOR) after a start.
    has_come_up: bool,
    /// Whether a crash or an exit of it has failed the run.
    pub has_failed_run: bool,
    stopping: Stopping,
    /// Whether it has been restarted for an I/O error.
    was_reset: bool,
    /// How it has last ended, and what it printed then.
    pub last_end: Option<(End, String)>,
}

impl Servers {
    pub(crate) fn boot(setup: &Rc<Setup>, node: NodeId, start: Start) -> Result<Self, Box<Failure>> {
        let processes = setup.file.list_processes(node);
        let slots = processes.map(|(place, process)| Slot {
            job: place as JobId,
            process,
            looks_at: Some(LocalTime::ZERO),
            restarts_at: None,
            restarted_at: None,
            exits: 0,
            was_ready: false,
            awaited_until: None,
            watched_until: None,
            stable_at: None,
            late_exits: 0,
            was_stable: false,
            has_known_failure: false,
            doubted_until: None,
            last_crash: None,
            started_at: None,
            has_come_up: false,
            has_failed_run: false,
            stopping: Stopping::default(),
            was_reset: false,
            last_end: None,
        });
        let mut slots: Vec<Slot> = slots.collect();
        let commands: Vec<&Command> = slots.iter().flat_map(|slot| slot.process.list_commands()).collect();
        let stepped = start.reading.stepped;
        let mut machine = Machine::boot(setup, start, &commands)?;
        for slot in &mut slots {
            slot.start_in_order(node, &mut machine);
        }
        Ok(Self {
            machine,
            node,
            slots,
            stepped,
            was_suspended: false,
            has_failed_sync: false,
        })
    }

    /// See [`Machine::copy`].
    pub(crate) fn copy(&mut self, setup: &Rc<Setup>, volume: &Volume, links: &mut LinkCopies) -> io::Result<Self> {
        Ok(Self {
            machine: self.machine.copy(setup, volume, links)?,
            node: self.node,
            slots: self.slots.clone(),
            stepped: self.stepped,
            was_suspended: self.was_suspended,
            has_failed_sync: self.has_failed_sync,
        })
    }

    /// Returns the first process that is not ready.
    pub(crate) fn find_unready(&self) -> Option<&Slot> {
        self.list_unready().next()
    }

    fn list_unready(&self) -> impl Iterator<Item = &Slot> {
        // A process that is shutting down has been ready, but is about to go.
        self.slots
            .iter()
            .filter(|slot| !self.machine.is_ready(slot.job) || slot.stopping.is_in_force())
    }

    /// Returns the processes that a boot waits for. What becomes of one that has come up is a matter for the run.
    pub(crate) fn list_awaited(&self) -> impl Iterator<Item = &Slot> {
        self.list_unready().filter(|slot| !slot.has_come_up)
    }

    /// Returns whether the run has failed for a process that had come up, or that is ready in spite of its crash.
    pub(crate) fn has_failed_after_start(&self) -> bool {
        let mut failed = self.slots.iter().filter(|slot| slot.has_failed_run);
        failed.any(|slot| slot.has_come_up || self.machine.is_ready(slot.job))
    }

    /// Returns the name and the last lines of each process.
    pub(crate) fn list_output_tails(&self) -> impl Iterator<Item = (&str, String)> {
        self.slots
            .iter()
            .map(|slot| (slot.process.name.as_str(), self.find_output_tail(slot)))
    }

    pub(crate) fn find_output_tail(&self, slot: &Slot) -> String {
        match &slot.last_end {
            Some((_, words)) if !self.machine.is_running(slot.job) => words.clone(),
            _ => self.machine.kernel.job_tail(slot.job),
        }
    }

    /// Has the end of the run wait for its processes, which have just been started after a crash.
    pub(crate) fn await_ready(&mut self, context: &mut dyn MachineContext) {
        let now = self.machine.now(context);
        for slot in &mut self.slots {
            slot.await_ready(now, &self.machine);
        }
    }

    /// Says why the run must go on for the sake of a process. Otherwise its last recovery would never be tested.
    pub(crate) fn find_unsettled(&self) -> Option<Obstacle> {
        self.slots.iter().find_map(|slot| {
            let what = if slot.has_known_failure {
                // It may never get over that.
                return None;
            } else if slot.is_waiting() && self.may_start(slot) {
                "has not been started"
            } else if slot.stopping.is_in_force() {
                "has not been started again"
            } else if slot.stable_at.is_some() && !slot.was_stable {
                "keeps exiting"
            } else if slot.awaited_until.is_some() || slot.restarts_at.is_some() && !slot.was_stable {
                "is not ready again"
            } else if slot.watched_until.is_some() {
                "has only just been started again"
            } else {
                return None;
            };
            let name = &slot.process.name;
            Some(Obstacle {
                place: intern(&format!("restarts/{name}")),
                sentence: format!("{name} on {} {what}", self.node),
                is_late: true,
            })
        })
    }

    fn may_start(&self, slot: &Slot) -> bool {
        let setup = &self.machine.setup;
        setup.record().order.may_start(setup.file, self.node, slot.job)
    }

    /// Counts the processes that are not ready at the end of a run which passes all the same.
    pub(crate) fn excuse_unready(&self) {
        let mut record = self.machine.setup.record();
        for slot in self.list_unready() {
            // A process that is known to fail, or is recycled all the time, may just be between two starts.
            if slot.has_known_failure || slot.was_stable {
                continue;
            }
            if slot.process.is_dependency && !slot.is_waiting() {
                let end = slot.describe_unready(self.node, NOT_READY_AGAIN, &self.find_output_tail(slot));
                record.dependencies.lose(end);
            } else {
                record.incidents.excuse(&slot.process.name, Excuse::NotReadyAgain);
            }
        }
    }

    pub(crate) fn find_deadline(&self) -> Option<LocalTime> {
        let own = self.slots.iter().filter_map(|slot| {
            [
                slot.looks_at,
                slot.restarts_at,
                slot.awaited_until,
                slot.watched_until,
                slot.stable_at,
                slot.doubted_until,
                slot.stopping.find_deadline(),
            ]
            .into_iter()
            .flatten()
            .min()
        });
        self.machine.find_deadline(own.min())
    }

    /// Moves all times along with a step of the clock. A supervisor measures on the monotonic clock, which has none.
    fn follow_clock_steps(&mut self, stepped: i64) {
        let step = stepped - std::mem::replace(&mut self.stepped, stepped);
        if step == 0 {
            return;
        }
        for slot in &mut self.slots {
            let own = [
                &mut slot.looks_at,
                &mut slot.restarts_at,
                &mut slot.restarted_at,
                &mut slot.awaited_until,
                &mut slot.watched_until,
                &mut slot.stable_at,
                &mut slot.doubted_until,
                &mut slot.started_at,
            ];
            for time in own.into_iter().flatten().chain(slot.stopping.list_times()) {
                time.0 = time.0.saturating_add_signed(step);
            }
        }
    }

    pub(crate) fn advance(&mut self, packet: Option<(Endpoint, Packet)>, context: &mut dyn MachineContext) {
        let now = self.machine.now(context);
        self.follow_clock_steps(context.read_clock().stepped);
        if context.true_time().is_some() {
            let setup = &self.machine.setup;
            setup
                .record()
                .watches
                .plan(setup.file, &setup.scenario, context.stream());
        }
        self.restart_after_io_errors(context);
        self.carry_out_orders(now, context);
        for slot in &mut self.slots {
            if slot.looks_at.is_some_and(|at| at <= now) {
                slot.looks_at = Some(LocalTime(now.0 + LOOK_EVERY.0));
                if slot.start_in_order(self.node, &mut self.machine) {
                    context.tell("process-starts", &format!("starts its process {}", slot.process.name));
                    slot.await_ready(now, &self.machine);
                }
            }
            if slot.restarts_at.take_if(|at| *at <= now).is_some() {
                slot.restart(&mut self.machine, context);
            }
            let started_at = *slot.started_at.get_or_insert(now);
            slot.has_come_up |=
                self.machine.is_ready(slot.job) && slot.was_ready && now.0 >= started_at.0 + STARTING_FOR.0;
            let is_overdue = slot.awaited_until.take_if(|at| *at <= now).is_some() && !slot.is_waiting();
            if is_overdue && slot.find_upgrade(&self.machine).is_some() {
                // A rollback may come before the end of the run, which would then see nothing amiss.
                let mut record = self.machine.setup.record();
                record.incidents.excuse(&slot.process.name, Excuse::UpgradeNotReady);
            }
            if is_overdue && slot.process.is_dependency {
                let end = slot.describe_unready(self.node, NOT_READY_AGAIN, &self.machine.kernel.job_tail(slot.job));
                let mut record = self.machine.setup.record();
                record.dependencies.note_overdue(self.node, slot.job, end);
            }
            slot.watched_until.take_if(|at| *at <= now);
            if slot.stable_at.take_if(|at| *at <= now).is_some() {
                slot.was_stable |= std::mem::take(&mut slot.late_exits) > 0;
            }
        }
        if let Some((Endpoint::Client(_), packet)) = &packet {
            self.machine.setup.record().coverage.datagrams += i64::from(matches!(packet.body, Body::Udp { .. }));
        }
        let notices = self.machine.advance(packet, context);
        let has_disk_failed = is_recent(self.machine.kernel.disk_failed_at(), context.read_clock().local);
        let has_failed_sync = std::mem::take(&mut self.has_failed_sync);
        for slot in &mut self.slots {
            let kernel = &mut self.machine.kernel;
            slot.stopping.has_io_error |=
                kernel.take_io_error(slot.job) || has_failed_sync && kernel.has_met_disk_error(slot.job, GRACE.0);
        }
        for notice in notices {
            let follows_disk_error =
                |job: JobId| has_disk_failed && self.machine.kernel.has_met_disk_error(job, GRACE.0);
            match notice {
                Notice::Crashed(job, crash) => self.judge_crash(job, &crash, follows_disk_error(job), now),
                Notice::Ended(job, ended) => {
                    self.note_restart(job, &ended.end, follows_disk_error(job), context);
                    self.judge_end(job, &ended, follows_disk_error(job), context);
                }
                Notice::Reply(_) => unreachable!("only a driven client replies"),
            }
        }
        for slot in &mut self.slots {
            if !slot.was_ready && self.machine.is_ready(slot.job) {
                slot.was_ready = true;
                slot.awaited_until = None;
                if self.machine.setup.is_booting() {
                    context.tell("process-ready", &format!("its process {} is ready", slot.process.name));
                }
            }
            slot.doubted_until.take_if(|at| *at <= now);
            if slot.doubted_until.is_none() && self.machine.is_ready(slot.job) {
                self.machine.setup.record().known_outages.remove(&(self.node, slot.job));
            }
            slot.publish_readiness(self.node, &self.machine);
        }
    }
}

impl Slot {
    /// Returns whether its first start still waits for its `after`.
    pub(crate) fn is_waiting(&self) -> bool {
        self.looks_at.is_some()
    }

    /// Starts it unless it must wait, and returns whether it has.
    fn start_in_order(&mut self, node: NodeId, machine: &mut Machine) -> bool {
        let may_start = machine
            .setup
            .record()
            .order
            .may_start(machine.setup.file, node, self.job);
        if may_start {
            machine.setup.record().order.note_start(node, self.job);
            self.looks_at = None;
            self.start(machine);
        }
        may_start
    }

    /// Tells the other machines whether it is ready.
    fn publish_readiness(&self, node: NodeId, machine: &Machine) {
        let is_ready = machine.is_ready(self.job);
        let mut record = machine.setup.record();
        // A boot does not wait twice for a process, so nothing in it may.
        let has_come_up = self.has_come_up && machine.setup.is_booting();
        record.order.note_readiness(node, self.job, is_ready || has_come_up);
        if is_ready && self.stable_at.is_none() {
            record.dependencies.note_recovery(node, self.job);
        }
    }

    fn describe_unready(&self, node: NodeId, what: &str, output_tail: &str) -> Failure {
        dependencies::describe_unready(&self.process.name, node, what, output_tail)
    }

    fn restart(&mut self, machine: &mut Machine, context: &mut dyn MachineContext) {
        let name = &self.process.name;
        let version = match self.find_upgrade(machine) {
            Some(_) => ", with the command of its `upgrade`",
            None => "",
        };
        context.trace("process-restarts", &|| {
            let words = format!("restarts its process {name}{version}");
            json!({ DISTURBANCE: words, "process": self.job, "name": name })
        });
        let now = machine.now(context);
        match context.true_time() {
            Some(time) if self.stopping.is_in_force() => {
                let watched = machine.setup.find_time_to_watch(time, WATCHED_FOR);
                self.watched_until = Some(LocalTime(now.0 + watched.0));
            }
            _ => machine.setup.record().incidents.restart(name),
        }
        self.restarted_at = Some(now);
        self.start(machine);
        self.await_ready(now, machine);
    }

    /// Returns its second command, if the latest upgrade of its node was no rollback.
    pub(crate) fn find_upgrade(&self, machine: &Machine) -> Option<&'static Command> {
        self.process.upgrade.as_ref().filter(|_| machine.version % 2 == 1)
    }

    fn start(&mut self, machine: &mut Machine) {
        let has_input = false;
        let command = self
            .find_upgrade(machine)
            .unwrap_or(&self.process.command)
            .fill(&machine.setup.names_on(machine.me), has_input);
        machine.start(self.job, &self.process.name, command, Some(self.process));
        self.was_ready = false;
        self.started_at = None;
        self.last_crash = None;
        self.stopping = Stopping::default();
    }

    fn await_ready(&mut self, now: LocalTime, machine: &Machine) {
        let patience = READY_WITHIN.0.min(machine.setup.scenario.time.settle_ns / 4);
        self.awaited_until = Some(LocalTime(now.0 + patience));
    }
}
