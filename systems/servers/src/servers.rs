//! The processes of one node, and their supervisor: it judges each crash and exit, and restarts what may be restarted.

use crate::dependencies;
use crate::endings::{self, RecentCrash};
use crate::file::{Command, Process};
use crate::machine::{Machine, Notice, Start};
use crate::order::LOOK_EVERY;
use crate::setup::Setup;
use simulator::{Duration, Endpoint, LocalTime, NodeId};
use squall_base::names::intern;
use squall_engine::prelude::Obstacle;
use squall_engine::verdict::{Failure, FailureKind};
use squall_fs::Volume;
use squall_hosting::endings::{Cause, Crash, JobEnd, describe_exit, find_excuse};
use squall_hosting::hosted::MachineContext;
use squall_hosting::incidents::Excuse;
use squall_hosting::panics::Origin;
use squall_hosting::{GRACE, RESTART_AFTER, is_recent};
use squall_linux::{End, JobId};
use squall_net::packet::{Body, Packet};
use squall_net::sockets::LinkCopies;
use std::io;
use std::rc::Rc;

/// The pause before a restart doubles this often, for a process that keeps exiting.
const DOUBLINGS_MAX: u32 = 3;
/// A supervised process that has run for this long is out of its loop of restarts.
const STABLE_AFTER: Duration = Duration::from_millis(10_000);
/// The same for one that exits with 0. That is how a worker is recycled after some jobs.
const RECYCLED_AFTER: Duration = Duration::from_millis(2_000);
/// How long the end of a run waits for a process to get ready again.
const READY_WITHIN: Duration = Duration::from_millis(15_000);

/// A process that fails this soon after its start has never come up, even if it has seemed ready. Many bind their port
/// before they read all their options, and `ready = ""` holds from the first instant.
pub(crate) const STARTING_FOR: Duration = Duration::from_millis(30);

const NOT_READY_AGAIN: &str = "has not got ready since its last start";

pub(crate) struct Servers {
    pub machine: Machine,
    node: NodeId,
    slots: Vec<Slot>,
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
    /// After a supervised exit, when it will have run for long enough.
    stable_at: Option<LocalTime>,
    /// Its supervised exits since the faults ended, and since it last ran for that long.
    late_exits: u32,
    /// Whether it has run for that long since the faults ended. The run does not wait for that twice.
    was_stable: bool,
    /// Whether a known failure has ever ended it.
    has_known_failure: bool,
    /// Its latest crash that it may end for, and what has become of that.
    last_crash: Option<(RecentCrash, Judged)>,
    /// When it has first run since its last start.
    started_at: Option<LocalTime>,
    /// Whether it has ever been ready [some time](STARTING_FOR) after a start.
    has_come_up: bool,
    /// Whether a crash or an exit of it has failed the run.
    pub has_failed_run: bool,
    /// How it has last ended, and what it printed then.
    pub last_end: Option<(End, String)>,
}

/// What has become of a crash.
#[derive(Clone)]
enum Judged {
    Failed,
    Known(Box<Failure>),
    AfterDiskError,
    /// It ends the run like this only if the process ends for it.
    Deferred(Box<Failure>),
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
            stable_at: None,
            late_exits: 0,
            was_stable: false,
            has_known_failure: false,
            last_crash: None,
            started_at: None,
            has_come_up: false,
            has_failed_run: false,
            last_end: None,
        });
        let mut slots: Vec<Slot> = slots.collect();
        let commands: Vec<&Command> = slots.iter().flat_map(|slot| slot.process.list_commands()).collect();
        let mut machine = Machine::boot(setup, start, &commands)?;
        for slot in &mut slots {
            slot.start_in_order(node, &mut machine);
        }
        Ok(Self { machine, node, slots })
    }

    /// See [`Machine::copy`].
    pub(crate) fn copy(&mut self, setup: &Rc<Setup>, volume: &Volume, links: &mut LinkCopies) -> io::Result<Self> {
        Ok(Self {
            machine: self.machine.copy(setup, volume, links)?,
            node: self.node,
            slots: self.slots.clone(),
        })
    }

    /// Returns the first process that is not ready.
    pub(crate) fn find_unready(&self) -> Option<&Slot> {
        self.list_unready().next()
    }

    fn list_unready(&self) -> impl Iterator<Item = &Slot> {
        self.slots.iter().filter(|slot| !self.machine.is_ready(slot.job))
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
            } else if slot.stable_at.is_some() && !slot.was_stable {
                "keeps exiting"
            } else if slot.awaited_until.is_some() || slot.restarts_at.is_some() && !slot.was_stable {
                "is not ready again"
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
            [slot.looks_at, slot.restarts_at, slot.awaited_until, slot.stable_at]
                .into_iter()
                .flatten()
                .min()
        });
        self.machine.find_deadline(own.min())
    }

    pub(crate) fn advance(&mut self, packet: Option<(Endpoint, Packet)>, context: &mut dyn MachineContext) {
        let now = self.machine.now(context);
        for slot in &mut self.slots {
            if slot.looks_at.is_some_and(|at| at <= now) {
                slot.looks_at = Some(LocalTime(now.0 + LOOK_EVERY.0));
                if slot.start_in_order(self.node, &mut self.machine) {
                    context.tell("process-starts", &format!("starts its process {}", slot.process.name));
                    slot.await_ready(now, &self.machine);
                }
            }
            if slot.restarts_at.take_if(|at| *at <= now).is_some() {
                context.tell(
                    "process-restarts",
                    &format!("restarts its process {}", slot.process.name),
                );
                self.machine.setup.record().incidents.restart(&slot.process.name);
                slot.restarted_at = Some(now);
                slot.start(&mut self.machine);
                slot.await_ready(now, &self.machine);
            }
            let started_at = *slot.started_at.get_or_insert(now);
            slot.has_come_up |=
                self.machine.is_ready(slot.job) && slot.was_ready && now.0 >= started_at.0 + STARTING_FOR.0;
            let is_overdue = slot.awaited_until.take_if(|at| *at <= now).is_some() && !slot.is_waiting();
            if is_overdue && slot.process.is_dependency {
                let end = slot.describe_unready(self.node, NOT_READY_AGAIN, &self.machine.kernel.job_tail(slot.job));
                let mut record = self.machine.setup.record();
                record.dependencies.note_overdue(self.node, slot.job, end);
            }
            if slot.stable_at.take_if(|at| *at <= now).is_some() {
                slot.was_stable |= std::mem::take(&mut slot.late_exits) > 0;
            }
        }
        if let Some((Endpoint::Client(_), packet)) = &packet {
            self.machine.setup.record().coverage.datagrams += i64::from(matches!(packet.body, Body::Udp { .. }));
        }
        let notices = self.machine.advance(packet, context);
        let has_disk_failed = is_recent(self.machine.kernel.disk_failed_at(), context.read_clock().local);
        for notice in notices {
            let follows_disk_error =
                |job: JobId| has_disk_failed && self.machine.kernel.has_met_disk_error(job, GRACE.0);
            match notice {
                Notice::Crashed(job, crash) => self.judge_crash(job, &crash, follows_disk_error(job), now),
                Notice::Ended(job, ended) => self.judge_end(job, &ended, follows_disk_error(job), context),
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
                self.machine.setup.record().known_outages.remove(&(self.node, slot.job));
            }
            slot.publish_readiness(self.node, &self.machine);
        }
    }

    fn judge_crash(&mut self, job: JobId, crash: &Crash, follows_disk_error: bool, now: LocalTime) {
        let slot = find_slot(&mut self.slots, job);
        let name = &slot.process.name;
        if slot
            .last_crash
            .as_ref()
            .is_some_and(|(last, _)| last.is_repeated_by(crash, now))
        {
            return;
        }
        // An entry script waits for another server like this, and so does a program that relies on its supervisor.
        let is_tried_again = !slot.was_ready && (crash.child.is_some() || slot.process.is_supervised);
        let of_connection =
            (is_tried_again && endings::is_failed_connection(crash)).then_some(Excuse::FailedConnection);
        let setup = &self.machine.setup;
        if let Some(excuse) = find_excuse(crash, follows_disk_error).or(of_connection) {
            setup.record().incidents.excuse(name, excuse);
            if excuse == Excuse::DiskError {
                slot.last_crash = Some((RecentCrash::new(crash, now), Judged::AfterDiskError));
            }
            return;
        }
        let gaps = self.machine.kernel.describe_gaps();
        let failure = endings::describe_crash(crash, name, self.node.into(), &gaps);
        if endings::may_be_probe(crash) {
            setup.record().incidents.excuse(name, Excuse::MissingTool);
            slot.last_crash = Some((RecentCrash::new(crash, now), Judged::Deferred(Box::new(failure))));
            return;
        }
        let is_undefined = !crash.cause.is_deliberate() && !matches!(crash.cause, Cause::Panic(_));
        let is_mistake = is_undefined || matches!(&crash.cause, Cause::Panic(panic) if panic.origin == Origin::Runtime);
        let is_known = slot.fail(failure.clone(), is_mistake, self.node, &self.machine);
        setup.record().has_undefined_behaviour |=
            is_undefined && !is_known && crash.gap.is_none() && !slot.process.is_dependency;
        let judged = if is_known {
            Judged::Known(Box::new(failure))
        } else {
            Judged::Failed
        };
        slot.last_crash = Some((RecentCrash::new(crash, now), judged));
    }

    fn judge_end(&mut self, job: JobId, ended: &JobEnd, follows_disk_error: bool, context: &mut dyn MachineContext) {
        let now = self.machine.now(context);
        let slot = find_slot(&mut self.slots, job);
        let name = slot.process.name.as_str();
        let how = describe_exit(&ended.end);
        context.tell("process-ends", &format!("its process {name} has {how}"));
        slot.last_end = Some((ended.end.clone(), ended.output_tail.clone()));
        let setup = &self.machine.setup;
        let who = format!("{name} on {}", self.node);
        let has_just_exited = slot.stable_at.is_some();
        let failure = match slot.find_cause(ended, now) {
            Some(Judged::Failed) => return,
            Some(Judged::Known(failure) | Judged::Deferred(failure)) => Some(Failure::clone(failure)),
            Some(Judged::AfterDiskError) => None,
            // A handler at the top of a program catches its mistakes too.
            None if follows_disk_error && ended.logged.as_ref().is_some_and(|it| it.origin == Origin::Runtime) => {
                Some(endings::describe_stop(ended, name, self.node.into()))
            }
            None if follows_disk_error => {
                setup.record().incidents.excuse(name, Excuse::DiskError);
                None
            }
            None if slot.process.is_supervised => slot.supervise(ended, &self.machine, context),
            None => {
                let of_other = endings::find_other_party(ended, &who, "stopped");
                Some(of_other.unwrap_or_else(|| endings::describe_stop(ended, name, self.node.into())))
            }
        };
        if let Some(failure) = failure {
            let is_mistake = ended.logged.as_ref().is_some_and(|it| it.origin == Origin::Runtime);
            if !slot.fail(failure.clone(), is_mistake, self.node, &self.machine) {
                return;
            }
            slot.has_known_failure = true;
            let mut record = setup.record();
            // No client and no test can miss a process that has run without a socket.
            if record.with_sockets.contains(&job) || !record.was_ready {
                record.known_outages.insert((self.node, job), failure);
                record.known_endings += 1;
            }
        }
        let restarts_at = LocalTime(now.0 + slot.find_pause().0);
        slot.restarts_at = Some(restarts_at);
        slot.awaited_until = None;
        slot.stable_at = slot.stable_at.map(|at| at.max(restarts_at));
        slot.exits += 1;
        if slot.process.is_dependency && has_just_exited {
            let end = slot.describe_unready(self.node, "keeps exiting", &ended.output_tail);
            setup.record().dependencies.note_overdue(self.node, job, end);
        }
    }
}

fn find_slot(slots: &mut [Slot], job: JobId) -> &mut Slot {
    slots.iter_mut().find(|slot| slot.job == job).expect("each job has one")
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

    /// Returns whether a failure of this process is none of the application, and notes what it then means for the run.
    /// If it `is_mistake` of the program, such as an invalid address, no missing dependency explains it.
    fn blame_dependency(&self, failure: &mut Failure, is_mistake: bool, node: NodeId, machine: &Machine) -> bool {
        let setup = &machine.setup;
        let mut record = setup.record();
        if failure.kind == FailureKind::Inconclusive || failure.is_known(&setup.scenario) {
            false
        } else if !self.process.is_dependency {
            !is_mistake && record.with_sockets.contains(&self.job) && record.dependencies.take_blame().is_some()
        } else if setup.is_booting() {
            // A boot ends at once. Before the process has come up, it is a failed boot as for any other.
            if self.has_come_up || machine.is_ready(self.job) {
                *failure = dependencies::describe_failure(&self.process.name, node, failure);
            }
            false
        } else {
            let end = dependencies::describe_failure(&self.process.name, node, failure);
            record.dependencies.lose(end);
            true
        }
    }

    /// As [`Setup::fail`], for a crash or an exit of this process.
    fn fail(&mut self, mut failure: Failure, is_mistake: bool, node: NodeId, machine: &Machine) -> bool {
        let setup = &machine.setup;
        let is_known = !self.blame_dependency(&mut failure, is_mistake, node, machine) && setup.fail(failure);
        let mut record = setup.record();
        record.has_process_failed = true;
        self.has_failed_run |= !is_known && record.has_failed();
        is_known
    }

    fn start(&mut self, machine: &mut Machine) {
        let has_input = false;
        let command = self
            .process
            .command
            .fill(&machine.setup.names_on(machine.me), has_input);
        machine.start(self.job, &self.process.name, command, Some(self.process));
        self.was_ready = false;
        self.started_at = None;
        self.last_crash = None;
    }

    /// Returns what has become of the crash for which the process has ended, if it has for one.
    fn find_cause(&self, ended: &JobEnd, now: LocalTime) -> Option<&Judged> {
        let (crash, judged) = self.last_crash.as_ref()?;
        let has_done_without = matches!(judged, Judged::Deferred(_)) && !crash.is_last_word_of(ended);
        (crash.explains(ended, now) && !has_done_without).then_some(judged)
    }

    fn await_ready(&mut self, now: LocalTime, machine: &Machine) {
        let patience = READY_WITHIN.0.min(machine.setup.scenario.time.settle_ns / 4);
        self.awaited_until = Some(LocalTime(now.0 + patience));
    }

    fn find_pause(&self) -> Duration {
        Duration(RESTART_AFTER.0 << self.exits.min(DOUBLINGS_MAX))
    }

    /// Notes an exit that a supervisor deals with. Returns a failure if the process has been in a loop for too long.
    fn supervise(&mut self, ended: &JobEnd, machine: &Machine, context: &mut dyn MachineContext) -> Option<Failure> {
        let time = &machine.setup.scenario.time;
        let now = machine.now(context);
        let has_worked = self.restarted_at.is_some_and(|at| now.0 >= at.0 + RECYCLED_AFTER.0);
        if ended.end == End::Exited(0) && has_worked {
            self.late_exits = 0;
            self.was_stable = true;
            return None;
        }
        // It may have been recycled during the faults, and be in a loop only now.
        self.was_stable &= self.late_exits == 0;
        // The run must have the time to see it stable.
        let stable_after = STABLE_AFTER.0.min(time.settle_ns / 4);
        self.stable_at = Some(LocalTime(now.0 + self.find_pause().0 + stable_after));
        let since_faults = context.true_time()?.0.checked_sub(time.chaos_ns)?;
        self.late_exits += 1;
        // Until then it may only be waiting for another process, which takes its time to recover.
        if self.late_exits < 2 || since_faults < time.settle_ns / 2 {
            return None;
        }
        let name = &self.process.name;
        let of_other = endings::find_other_party(ended, &format!("{name} on {}", machine.me), "stopped");
        Some(of_other.unwrap_or_else(|| endings::describe_restart_loop(ended, name, machine.me, self.late_exits)))
    }
}
