//! The processes of one node, and their supervisor, which starts them and waits until they are ready.
//!
//! | module | what it owns |
//! |---|---|
//! | `state` | where a process stands |
//! | `judge` | the verdict on each crash and exit |
//! | `reports` | the failures and excuses that those verdicts give the run |
//! | `restarts` | when a process runs again |
//! | `stops` | the faults of single processes |
//! | `draining` | the requests that a process drops as it stops |
//! | `health` | the health checks |
//! | `strikes` | the faults that have struck their calls |

mod draining;
mod health;
mod judge;
mod reports;
mod restarts;
mod state;
mod stops;
mod strikes;

pub(crate) use judge::{Ending, find_excuse_of_client, find_excuse_of_test};

use crate::dependencies;
use crate::file::{Command, Lifecycle, Process};
use crate::machine::{Machine, Notice, Start};
use crate::order::LOOK_EVERY;
use crate::setup::Setup;
use judge::Verdict;
use reports::Moment;
use simulator::{Duration, Endpoint, LocalTime, NodeId};
use squall_base::names::intern;
use squall_fs::Volume;
use squall_hosting::GRACE;
use squall_hosting::endings::describe_exit;
use squall_hosting::hosted::MachineContext;
use squall_linux::{End, JobId, SharedDisk};
use squall_net::packet::{Body, Packet};
use squall_net::sockets::LinkCopies;
use squall_run::prelude::Obstacle;
use squall_run::verdict::Failure;
use state::{History, Life, State};
use std::io;
use std::rc::Rc;

/// How long the end of a run waits for a process to get ready again.
const READY_WITHIN: Duration = Duration::from_millis(15_000);

/// A process that fails this soon after its start has never come up, even if it has seemed ready. Many bind their port
/// before they read all their options, and `ready = ""` holds from the first instant.
pub(crate) const STARTING_FOR: Duration = Duration::from_millis(30);

const NOT_READY_AGAIN: &str = "has not got ready since its last start";

pub(crate) struct Servers {
    pub machine: Machine,
    slots: Vec<Slot>,
    /// Its latest event.
    moment: Moment,
    /// Whether a sync has failed since its last event.
    pub has_failed_sync: bool,
}

/// One `[[process]]` on this node.
#[derive(Clone)]
pub(crate) struct Slot {
    /// Also its place in the file.
    pub job: JobId,
    pub process: &'static Process,
    state: State,
    life: Life,
    history: History,
    /// Whether it has ever been ready [some time](STARTING_FOR) after a start.
    has_come_up: bool,
    /// Whether a crash or an exit of it has failed the run.
    pub has_failed_run: bool,
    /// How it has last ended, and what it printed then.
    pub last_end: Option<(End, String)>,
}

impl Servers {
    pub(crate) fn boot(setup: &Rc<Setup>, node: NodeId, start: Start) -> Result<Self, Box<Failure>> {
        let processes = setup.file.list_processes(node);
        let slots = processes.map(|(place, process)| Slot {
            job: place as JobId,
            process,
            state: State::Waiting {
                looks_at: LocalTime::ZERO,
                awaited_until: None,
            },
            life: Life::default(),
            history: History::default(),
            has_come_up: false,
            has_failed_run: false,
            last_end: None,
        });
        let mut slots: Vec<Slot> = slots.collect();
        let commands: Vec<&Command> = slots.iter().flat_map(|slot| slot.process.list_commands()).collect();
        let moment = Moment::new(node, start.reading, None, setup);
        let mut machine = Machine::boot(setup, start, &commands)?;
        for slot in &mut slots {
            slot.start_in_order(node, &mut machine);
        }
        Ok(Self {
            machine,
            slots,
            moment,
            has_failed_sync: false,
        })
    }

    /// See [`Machine::copy`].
    pub(crate) fn copy(
        &mut self,
        setup: &Rc<Setup>,
        volume: &Volume,
        shared: &SharedDisk,
        links: &mut LinkCopies,
    ) -> io::Result<Self> {
        Ok(Self {
            machine: self.machine.copy(setup, volume, shared, links)?,
            slots: self.slots.clone(),
            moment: self.moment,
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
            .filter(|slot| !self.machine.is_ready(slot.job) || slot.is_stopped())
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
    pub(crate) fn await_ready(&mut self) {
        for slot in &mut self.slots {
            slot.await_ready(self.moment.now, &self.machine);
        }
    }

    /// Returns whether a process that a fault has stopped has yet to be started again, or may yet get ready.
    pub(crate) fn awaits_stopped_process(&self) -> bool {
        let mut slots = self.slots.iter().filter(|slot| !slot.history.has_known_failure);
        slots.any(|slot| {
            let is_starting = slot.life.follows_stop && slot.state.awaited_until().is_some();
            slot.life.stop_due.is_some() || slot.is_stopped() || is_starting
        })
    }

    /// Says why the run must go on for the sake of a process. Otherwise its last recovery would never be tested.
    pub(crate) fn find_unsettled(&self) -> Option<Obstacle> {
        self.slots.iter().find_map(|slot| {
            let history = &slot.history;
            let what = match slot.state {
                // It may never get over that.
                _ if history.has_known_failure => return None,
                State::Waiting { .. } if self.may_start(slot) => "has not been started",
                _ if slot.life.stop_due.is_some() => "has not been stopped",
                State::Stopping { .. } | State::Stopped { .. } => "has not been started again",
                _ if history.stable_at.is_some() && !history.was_stable => "keeps exiting",
                State::BackingOff { .. } if !history.was_stable => "is not ready again",
                state if state.awaited_until().is_some() => "is not ready again",
                _ if history.watched_until.is_some() => "has only just been started again",
                _ => return slot.find_ill_health(self.moment.node),
            };
            let name = &slot.process.name;
            Some(Obstacle {
                place: intern(&format!("restarts/{name}")),
                sentence: format!("{name} on {} {what}", self.moment.node),
                is_late: true,
            })
        })
    }

    fn may_start(&self, slot: &Slot) -> bool {
        let setup = &self.machine.setup;
        setup.record().order.may_start(setup.file, self.moment.node, slot.job)
    }

    /// Counts the processes that are not ready at the end of a run which passes all the same.
    pub(crate) fn excuse_unready(&self) {
        for slot in self.list_unready() {
            if let Verdict::Fails(_) = slot.judge(Ending::NotReadyAtEnd, &self.machine, self.moment) {
                let output_tail = self.find_output_tail(slot);
                let end =
                    dependencies::describe_unready(&slot.process.name, self.moment.node, NOT_READY_AGAIN, &output_tail);
                self.machine.setup.record().dependencies.lose(end);
            }
        }
    }

    pub(crate) fn find_deadline(&self) -> Option<LocalTime> {
        let mut own = self.slots.iter().filter_map(Slot::find_deadline).min();
        if self.slots.iter().any(|slot| slot.state.has_order()) {
            own = Some(self.moment.now);
        }
        let with_steps = own.map(|at| LocalTime(at.0.saturating_add_signed(self.moment.reading.stepped)));
        self.machine.find_deadline(with_steps)
    }

    pub(crate) fn advance(&mut self, packet: Option<(Endpoint, Packet)>, context: &mut dyn MachineContext) {
        let setup = &self.machine.setup;
        let moment = Moment::new(self.moment.node, context.read_clock(), context.true_time(), setup);
        self.moment = moment;
        if moment.true_time.is_some() {
            setup
                .record()
                .watches
                .plan(setup.file, &setup.scenario, context.stream());
        }
        self.restart_after_io_errors(context);
        self.carry_out_orders(context);
        for slot in &mut self.slots {
            slot.start_if_due(&mut self.machine, moment, context);
            slot.let_time_pass(&self.machine, moment);
            slot.follow_health(&mut self.machine, moment.now, context);
        }
        if let Some((Endpoint::Client(_), packet)) = &packet {
            self.machine.setup.record().coverage.datagrams += i64::from(matches!(packet.body, Body::Udp { .. }));
        }
        let notices = self.machine.advance(packet, context);
        let has_failed_sync = std::mem::take(&mut self.has_failed_sync);
        for slot in &mut self.slots {
            let kernel = &mut self.machine.kernel;
            slot.life.has_io_error |=
                kernel.take_io_error(slot.job) || has_failed_sync && kernel.has_met_disk_error(slot.job, GRACE.0);
        }
        self.note_setbacks();
        for notice in notices {
            match notice {
                // Only its exit code counts.
                Notice::Crashed(health::FIRST_JOB.., _) => {}
                Notice::Ended(job @ health::FIRST_JOB.., ended) => {
                    let slot = find_slot(&mut self.slots, job - health::FIRST_JOB);
                    slot.take_end_of_check(&ended, &mut self.machine, moment.now, moment.true_time);
                }
                Notice::Crashed(job, crash) => {
                    find_slot(&mut self.slots, job).take_crash(&crash, &self.machine, moment);
                }
                Notice::Ended(job, ended) => {
                    let slot = find_slot(&mut self.slots, job);
                    let name = &slot.process.name;
                    let how = describe_exit(&ended.end);
                    context.tell_of("process-ends", name, &format!("its process {name} has {how}"));
                    slot.judge_requests(&ended, &self.machine, moment, context.exposure());
                    self.machine.requests.forget_job(job);
                    slot.life.stop_due = None;
                    slot.take_exit(&ended, &self.machine, moment);
                }
                Notice::Reply(_) | Notice::Captured(_) => unreachable!("only a driven client replies"),
            }
        }
        self.kill_struck_processes(context);
        for slot in &mut self.slots {
            slot.follow_stop(&mut self.machine, moment.now, context);
            slot.follow_health(&mut self.machine, moment.now, context);
            slot.follow_readiness(&self.machine, moment, context);
        }
    }
}

fn find_slot(slots: &mut [Slot], job: JobId) -> &mut Slot {
    slots.iter_mut().find(|slot| slot.job == job).expect("each job has one")
}

impl Slot {
    /// Returns whether its first start still waits for its `after`.
    pub(crate) fn is_waiting(&self) -> bool {
        matches!(self.state, State::Waiting { .. })
    }

    /// Returns whether a fault has stopped it, and it has not been started again.
    pub(crate) fn is_stopped(&self) -> bool {
        self.state.is_stopped()
    }

    fn find_deadline(&self) -> Option<LocalTime> {
        let times = [
            self.state.find_next_action(),
            self.state.awaited_until(),
            self.history.find_deadline(),
            self.life.reset_at,
            self.life.stop_due,
            self.life.health.find_deadline(),
        ];
        times.into_iter().flatten().min()
    }

    fn start_if_due(&mut self, machine: &mut Machine, moment: Moment, context: &mut dyn MachineContext) {
        let now = moment.now;
        if self.state.find_next_action().is_none_or(|at| at > now) {
            return;
        }
        match &mut self.state {
            State::Waiting { looks_at, .. } => {
                *looks_at = LocalTime(now.0 + LOOK_EVERY.0);
                if self.start_in_order(moment.node, machine) {
                    context.tell("process-starts", &format!("starts its process {}", self.process.name));
                    self.await_ready(now, machine);
                }
            }
            State::Stopped { .. } | State::BackingOff { .. } => self.restart(now, machine, context),
            State::Starting { .. } | State::Ready | State::Stopping { .. } | State::Failed => {}
        }
    }

    /// Ends the waits that are over.
    fn let_time_pass(&mut self, machine: &Machine, moment: Moment) {
        let now = moment.now;
        self.life.started_at.get_or_insert(now);
        self.has_come_up |=
            machine.is_ready(self.job) && self.state.was_ready() && self.life.find_age(now) >= STARTING_FOR;
        if let Some(awaited_until) = self.state.find_wait()
            && awaited_until.take_if(|at| *at <= now).is_some()
        {
            self.take_timeout(machine, moment);
        }
        let history = &mut self.history;
        history.watched_until.take_if(|at| *at <= now);
        history.doubted_until.take_if(|at| *at <= now);
        if history.stable_at.take_if(|at| *at <= now).is_some() {
            history.was_stable |= std::mem::take(&mut history.late_exits) > 0;
        }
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
            self.start(machine);
        }
        may_start
    }

    /// Notes whether it is ready after an event, and tells the other machines.
    fn follow_readiness(&mut self, machine: &Machine, moment: Moment, context: &mut dyn MachineContext) {
        let node = moment.node;
        let is_ready = machine.is_ready(self.job);
        if is_ready && !self.state.was_ready() {
            self.state.get_ready();
            if machine.setup.is_booting() {
                context.tell("process-ready", &format!("its process {} is ready", self.process.name));
            }
        }
        let mut record = machine.setup.record();
        if is_ready && self.history.doubted_until.is_none() {
            record.known_outages.remove(&(node, self.job));
        }
        // A boot does not wait twice for a process, so nothing in it may.
        let has_come_up = self.has_come_up && machine.setup.is_booting();
        record.order.note_readiness(node, self.job, is_ready || has_come_up);
        if is_ready && self.history.stable_at.is_none() {
            record.dependencies.note_recovery(node, self.job);
        }
    }

    /// Returns how its latest health check has failed, unless one has passed since.
    pub(crate) fn find_failed_check(&self) -> Option<&str> {
        self.life.health.last_failure.as_deref()
    }

    /// Says why the run must wait for its health check.
    fn find_ill_health(&self, node: NodeId) -> Option<Obstacle> {
        let name = &self.process.name;
        let how = self.find_failed_check().unwrap_or("has not passed yet");
        (self.life.health.is_awaited() && !self.process.is_dependency).then(|| Obstacle {
            place: intern(&format!("health/{name}")),
            sentence: format!("the health check of {name} on {node} {how}"),
            is_late: true,
        })
    }

    /// Returns its second version, if its latest upgrade was no rollback.
    pub(crate) fn find_upgrade(&self, machine: &Machine) -> Option<&'static (Command, Lifecycle)> {
        self.process
            .upgrade
            .as_ref()
            .filter(|_| machine.find_version(self.job) % 2 == 1)
    }

    fn start(&mut self, machine: &mut Machine) {
        let has_input = false;
        let (command, lifecycle) = match self.find_upgrade(machine) {
            Some((command, lifecycle)) => (command, lifecycle),
            None => (&self.process.command, &self.process.lifecycle),
        };
        let command = command.fill(&machine.setup.names_on(machine.me), has_input);
        machine.start(self.job, &self.process.name, command, Some(self.process));
        self.state = State::Starting { awaited_until: None };
        self.life = Life {
            lifecycle: Some(lifecycle),
            ..Life::default()
        };
        self.await_health(machine);
    }

    fn await_ready(&mut self, now: LocalTime, machine: &Machine) {
        let patience = READY_WITHIN.0.min(machine.setup.scenario.time.settle_ns / 4);
        if let Some(awaited_until) = self.state.find_wait() {
            *awaited_until = Some(LocalTime(now.0 + patience));
        }
    }
}
