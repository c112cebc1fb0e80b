//! The orders that faults give to a node's supervisor: stops, upgrades, and pauses and holds of threads.
//!
//! An order arrives between two events, so it is only noted. The node's next event, at the same instant, carries it
//! out.

use super::{Servers, Slot};
use crate::machine::Machine;
use simulator::supervisor::{Order, Restart, Shutdown, StopSignal};
use simulator::{Duration, LocalTime, Topic};
use squall_hosting::endings::{Cause, Crash};
use squall_hosting::hosted::MachineContext;
use squall_hosting::incidents::Excuse;
use squall_hosting::is_recent;
use squall_linux::{End, JobId};

/// How long a process may take to shut down. Docker gives it as long.
const GRACE_PERIOD: Duration = Duration::from_millis(10_000);

/// The exceptions with which Python reports the death of a child. A pool raises its own only at its next use.
const OF_LOST_CHILD: [&str; 3] = ["BrokenProcessPool", "CalledProcessError", "WorkerLostError"];

/// How long a stopped process stays down. With `None`, that is until the faults end.
type Downtime = Option<Duration>;

/// What faults are doing to one process.
#[derive(Clone, Default)]
pub(super) struct Stopping {
    phase: Phase,
    downtime: Downtime,
    /// The signal that one of its children is about to get.
    for_child: Option<StopSignal>,
    /// When a fault has last killed a child, since its start.
    lost_child_at: Option<LocalTime>,
    /// What it had last printed when a fault last hit it.
    earlier_tail: String,
    /// What its end counts as, once it has had a signal.
    shutdown: Option<Shutdown>,
    /// Whether the end of the run leaves it less than the usual time to shut down.
    has_short_grace: bool,
    /// Whether it has got `EIO` or seen a sync fail, since its start.
    pub has_io_error: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Running,
    Ordered(StopSignal),
    /// It has had `SIGTERM`, and is killed at this time.
    ShuttingDown(LocalTime),
    Killed,
    Down,
    /// It is down, and is started in the next event.
    Recalled,
}

impl Stopping {
    /// Returns whether a fault has stopped the process, which has not been started again.
    pub(super) fn is_in_force(&self) -> bool {
        self.phase != Phase::Running
    }

    /// Returns whether the death of a child explains an exit. A server may take any time to notice that death.
    pub(super) fn has_lost_child(&self) -> bool {
        self.lost_child_at.is_some()
    }

    /// Returns why a crash is no failure, if it only follows from a fault of this process.
    pub(super) fn find_excuse(&self, crash: &Crash, now: LocalTime) -> Option<Excuse> {
        let panic = match &crash.cause {
            Cause::Panic(panic) => Some(panic),
            _ => None,
        };
        let class = panic.and_then(|panic| panic.class.as_deref()).unwrap_or_default();
        // A worker reads from its parent, which has ended first. In a container both would have died together.
        if self.is_in_force() && crash.child.is_some() && class == "EOFError" {
            return Some(Excuse::BrokenConnection);
        }
        // A server that has only lost a thread neither stops nor restarts.
        let is_stop = crash.cause.is_deliberate() && panic.is_none_or(|panic| !panic.is_of_thread);
        let names_child = self.has_lost_child() && OF_LOST_CHILD.iter().any(|name| class.ends_with(name));
        (is_stop && (names_child || is_recent(self.lost_child_at, now))).then_some(Excuse::LostChild)
    }

    /// Returns whether the process had printed this before the fault, and so does not end for it.
    pub(super) fn had_printed(&self, message: &str) -> bool {
        self.earlier_tail.contains(message)
    }

    /// Iterates over the times that it keeps.
    pub(super) fn list_times(&mut self) -> impl Iterator<Item = &mut LocalTime> {
        let killed_at = match &mut self.phase {
            Phase::ShuttingDown(killed_at) => Some(killed_at),
            _ => None,
        };
        killed_at.into_iter().chain(&mut self.lost_child_at)
    }

    pub(super) fn find_deadline(&self) -> Option<LocalTime> {
        match self.phase {
            Phase::ShuttingDown(killed_at) => Some(killed_at),
            _ => None,
        }
    }

    /// Notes that the process has ended for a fault. Returns when it is to be started again.
    pub(super) fn note_end(&mut self, now: LocalTime) -> Option<LocalTime> {
        self.phase = Phase::Down;
        self.downtime.map(|downtime| LocalTime(now.0 + downtime.0))
    }
}

impl Servers {
    /// See [`Supervisor::list_victims`](simulator::supervisor::Supervisor::list_victims).
    pub(crate) fn list_victims(&self, order: &Order) -> Vec<&'static str> {
        let victims = self.slots.iter().filter(|slot| slot.is_hit_by(order, &self.machine));
        victims.map(|slot| slot.process.name.as_str()).collect()
    }

    pub(crate) fn has_stopped_process(&self) -> bool {
        self.slots.iter().any(|slot| slot.stopping.is_in_force())
    }

    pub(crate) fn lacks_own_process(&self) -> bool {
        let mut own = self.slots.iter().filter(|slot| !slot.process.is_dependency);
        own.any(|slot| slot.stopping.is_in_force())
    }

    pub(crate) fn has_starting_process(&self) -> bool {
        self.slots.iter().any(|slot| slot.awaited_until.is_some())
    }

    pub(crate) fn take_order(&mut self, order: Order) {
        let is_hit = |slot: &&mut Slot| slot.is_hit_by(&order, &self.machine);
        match order {
            Order::Stop(stop) if stop.is_of_child => {
                for slot in self.slots.iter_mut().filter(is_hit) {
                    slot.stopping.for_child = Some(stop.signal);
                    slot.stopping.downtime = stop.restart_after;
                }
            }
            Order::Stop(stop) => {
                for slot in self.slots.iter_mut().filter(is_hit) {
                    slot.stopping.phase = Phase::Ordered(stop.signal);
                    slot.stopping.downtime = stop.restart_after;
                }
            }
            Order::Upgrade { version, restart_after } => {
                for slot in self.slots.iter_mut().filter(is_hit) {
                    slot.stopping.phase = Phase::Ordered(StopSignal::Term);
                    slot.stopping.downtime = Some(restart_after);
                }
                self.machine.version = version;
            }
            Order::HoldThread(hold) => {
                // The end of the faults releases the thread.
                let length = hold
                    .resume_after
                    .map_or(self.machine.setup.scenario.time.chaos_ns, |it| it.0);
                if self
                    .machine
                    .kernel
                    .hold_last_thread(std::time::Duration::from_nanos(length))
                {
                    self.machine.setup.record().incidents.inject("hold-thread");
                }
            }
            Order::Restart | Order::Heal => {
                for stopping in self.slots.iter_mut().map(|slot| &mut slot.stopping) {
                    stopping.downtime = Some(Duration::ZERO);
                    if stopping.phase == Phase::Down {
                        stopping.phase = Phase::Recalled;
                    }
                }
                if order == Order::Heal {
                    self.machine.kernel.release_holds();
                }
            }
            Order::Suspend => {
                self.was_suspended = true;
                self.machine.kernel.suspend(true);
            }
            Order::Resume => self.machine.kernel.suspend(false),
        }
    }

    /// Sends the signals that are due.
    pub(super) fn carry_out_orders(&mut self, now: LocalTime, context: &mut dyn MachineContext) {
        self.signal_one_child(now, context);
        let machine = &mut self.machine;
        for slot in &mut self.slots {
            let name = &slot.process.name;
            let mut record = machine.setup.record();
            slot.stopping.phase = match slot.stopping.phase {
                Phase::Ordered(StopSignal::Term) => {
                    record.incidents.inject("sigterm");
                    machine.kernel.terminate_job(slot.job);
                    slot.stopping.earlier_tail = machine.kernel.job_tail(slot.job);
                    let grace_period = find_grace_period(machine, context);
                    slot.stopping.shutdown = Some(Shutdown::Gentle);
                    slot.stopping.has_short_grace = grace_period < GRACE_PERIOD;
                    Phase::ShuttingDown(LocalTime(now.0 + grace_period.0))
                }
                Phase::Ordered(StopSignal::Kill) => {
                    record.incidents.inject("sigkill");
                    slot.stopping.shutdown = Some(Shutdown::Kill);
                    machine.kernel.doom_job(slot.job);
                    Phase::Killed
                }
                // It has crashed in its shutdown, and the run goes on although that is not excused.
                Phase::ShuttingDown(_) if !machine.is_running(slot.job) => Phase::Down,
                Phase::ShuttingDown(killed_at) if killed_at <= now => {
                    record.incidents.excuse(name, Excuse::SlowShutdown);
                    let words = format!("kills its process {name}, which has not ended in time after SIGTERM");
                    context.tell("process-killed", &words);
                    let is_cut_short = slot.stopping.has_short_grace || self.was_suspended;
                    slot.stopping.shutdown = Some(if is_cut_short {
                        Shutdown::Kill
                    } else {
                        Shutdown::Overdue
                    });
                    machine.kernel.doom_job(slot.job);
                    Phase::Killed
                }
                Phase::Recalled => {
                    slot.restarts_at = Some(now);
                    Phase::Down
                }
                phase => phase,
            };
        }
    }

    /// Once the faults are over, restarts each process that has had an I/O error, as an operator would. It may have
    /// stayed read-only until then. A lack of space is no such error.
    pub(super) fn restart_after_io_errors(&mut self, context: &mut dyn MachineContext) {
        let chaos = self.machine.setup.scenario.time.chaos_ns;
        if context.true_time().is_none_or(|now| now.0 < chaos) {
            return;
        }
        for slot in &mut self.slots {
            let is_running = self.machine.is_running(slot.job) && !slot.stopping.is_in_force();
            // An unreadable sector gives an error after each start.
            if is_running && slot.stopping.has_io_error && !std::mem::replace(&mut slot.was_reset, true) {
                let words = format!("kills its process {}, which has had an I/O error", slot.process.name);
                context.tell("process-killed", &words);
                slot.stopping.phase = Phase::Ordered(StopSignal::Kill);
                slot.stopping.downtime = Some(Duration::ZERO);
            }
        }
    }

    /// Notes how a process has ended, for the check of the history.
    pub(super) fn note_restart(&self, job: JobId, end: &End, follows_disk_error: bool, context: &dyn MachineContext) {
        let slot = self
            .slots
            .iter()
            .find(|slot| slot.job == job)
            .expect("each job has one");
        let shutdown = match slot.stopping.shutdown {
            // A failed sync loses writes from the page cache.
            _ if slot.stopping.has_io_error => Shutdown::PowerCut,
            // It had no room for what it was to save.
            _ if follows_disk_error => Shutdown::Kill,
            Some(shutdown) => shutdown,
            None if *end == End::Exited(0) => Shutdown::Gentle,
            None => Shutdown::Kill,
        };
        let restart = context.true_time().map(|at| Restart {
            at,
            node: self.node,
            shutdown,
            is_of_child: false,
        });
        self.machine.setup.restarts.borrow_mut().extend(restart);
    }

    /// Draws one among the children of all processes that an order has named.
    fn signal_one_child(&mut self, now: LocalTime, context: &mut dyn MachineContext) {
        let mut children = Vec::new();
        for (place, slot) in self.slots.iter_mut().enumerate() {
            if let Some(signal) = slot.stopping.for_child.take() {
                let own = self.machine.kernel.list_children(slot.job).into_iter();
                children.extend(own.map(|(id, name)| (place, signal, id, name)));
            }
        }
        if children.is_empty() {
            return;
        }
        let count = children.len() as u64;
        let drawn = context.stream().on(Topic::Process, |stream| stream.below(count));
        let (place, signal, id, child) = &children[drawn as usize];
        let slot = &mut self.slots[*place];
        slot.stopping.lost_child_at = Some(now);
        slot.stopping.earlier_tail = self.machine.kernel.job_tail(slot.job);
        let name = match signal {
            StopSignal::Term => "SIGTERM",
            StopSignal::Kill => "SIGKILL",
        };
        self.machine.kernel.signal_child(*id, *signal);
        let restart = context.true_time().map(|at| Restart {
            at,
            node: self.node,
            shutdown: match signal {
                StopSignal::Term => Shutdown::Gentle,
                StopSignal::Kill => Shutdown::Kill,
            },
            is_of_child: true,
        });
        self.machine.setup.restarts.borrow_mut().extend(restart);
        self.machine.setup.record().incidents.inject("child-killed");
        let parent = &slot.process.name;
        context.tell(
            "process-killed",
            &format!("the child \"{child}\" of {parent} gets {name}"),
        );
    }
}

/// Returns how long a process may take to shut down from now on. A short `time.settle` must still leave the time for
/// its recovery.
fn find_grace_period(machine: &Machine, context: &dyn MachineContext) -> Duration {
    let time = &machine.setup.scenario.time;
    let now = context.true_time().expect("a boot has no faults");
    GRACE_PERIOD.min(Duration(time.chaos_ns.saturating_sub(now.0) + time.settle_ns / 4))
}

impl Slot {
    pub(crate) fn is_stopped(&self) -> bool {
        self.stopping.is_in_force()
    }

    fn is_hit_by(&self, order: &Order, machine: &Machine) -> bool {
        if !machine.is_running(self.job) {
            return false;
        }
        match order {
            // A process that is shutting down has threads too.
            Order::HoldThread(_) => machine.seen.last_job == Some(self.job),
            _ if self.stopping.is_in_force() => false,
            Order::Stop(stop) if stop.process.is_some_and(|process| process != self.job) => false,
            // Nothing tells whether a dependency has got over that, and its application would be blamed.
            Order::Stop(stop) if stop.is_of_child && stop.process.is_none() && self.process.is_dependency => false,
            // Before a server is ready, its children are the steps of an entry script, which nobody takes twice.
            Order::Stop(stop) if stop.is_of_child => {
                machine.is_ready(self.job) && !machine.kernel.list_children(self.job).is_empty()
            }
            Order::Stop(_) => true,
            Order::Upgrade { .. } => self.process.upgrade.is_some(),
            Order::Restart | Order::Heal | Order::Suspend | Order::Resume => false,
        }
    }
}
