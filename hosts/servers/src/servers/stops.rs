//! The orders that faults give to a node's supervisor: stops, upgrades, and pauses and holds of threads.
//!
//! An order arrives between two events, so it is only noted. The node's next event, at the same instant, carries it
//! out.

use super::judge::Ending;
use super::state::{State, Step};
use super::{Servers, Slot};
use crate::file::{GRACE_PERIOD, Lifecycle, Phase};
use crate::machine::Machine;
use simulator::internal::supervisor::{Order, Restart, Shutdown, StopSignal};
use simulator::{Duration, LocalTime, Time, Topic};
use squall_hosting::hosted::MachineContext;

/// How long the stop signal of a rollout waits for a request.
const REQUEST_WITHIN: Duration = Duration::from_millis(1_000);

impl Servers {
    /// See [`Supervisor::list_victims`](simulator::internal::supervisor::Supervisor::list_victims).
    pub(crate) fn list_victims(&self, order: &Order) -> Vec<&'static str> {
        let victims = self.slots.iter().filter(|slot| slot.is_hit_by(order, &self.machine));
        victims.map(|slot| slot.process.name.as_str()).collect()
    }

    /// See [`Supervisor::find_signal`](simulator::internal::supervisor::Supervisor::find_signal).
    pub(crate) fn find_signal(&self, order: &Order) -> Option<StopSignal> {
        let signal = match order {
            Order::Stop(stop) if stop.is_of_child => return Some(stop.signal),
            Order::Stop(stop) => stop.signal,
            _ => StopSignal::Term,
        };
        let victims = self.slots.iter().filter(|slot| slot.is_hit_by(order, &self.machine));
        let mut signals = victims.map(|slot| slot.translate(signal));
        signals.next().filter(|first| signals.all(|other| other == *first))
    }

    pub(crate) fn has_stopped_process(&self) -> bool {
        self.slots.iter().any(Slot::is_ordered_to_stop)
    }

    pub(crate) fn lacks_own_process(&self) -> bool {
        let mut own = self.slots.iter().filter(|slot| !slot.process.is_dependency);
        own.any(Slot::is_ordered_to_stop)
    }

    pub(crate) fn has_starting_process(&self) -> bool {
        self.slots.iter().any(|slot| slot.state.awaited_until().is_some())
    }

    pub(crate) fn take_order(&mut self, order: Order) {
        let is_hit = |slot: &&mut Slot| slot.is_hit_by(&order, &self.machine);
        match order {
            Order::Stop(stop) if stop.is_of_child => {
                for slot in self.slots.iter_mut().filter(is_hit) {
                    slot.life.for_child = Some(stop.signal);
                    slot.life.downtime = stop.restart_after;
                }
            }
            Order::Stop(stop) => {
                for slot in self.slots.iter_mut().filter(is_hit) {
                    // The node's last event may have been a while ago, so the next one sets the time.
                    slot.life.stop_due = stop.awaits_request.then_some(LocalTime::ZERO);
                    if !stop.awaits_request {
                        slot.state.stop(Step::Ordered(stop.signal));
                    }
                    slot.life.downtime = stop.restart_after;
                }
            }
            Order::Upgrade {
                process,
                version,
                restart_after,
            } => {
                for slot in self.slots.iter_mut().filter(is_hit) {
                    slot.state.stop(Step::Ordered(StopSignal::Term));
                    slot.life.downtime = Some(restart_after);
                }
                match process {
                    Some(job) => {
                        let mut containers = self.machine.setup.containers.borrow_mut();
                        containers.note_upgrade(self.machine.me, job, version);
                    }
                    None => self.machine.version = version,
                }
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
                for slot in &mut self.slots {
                    slot.life.downtime = Some(Duration::ZERO);
                    if order == Order::Heal {
                        slot.life.stop_due = slot.life.stop_due.map(|_| self.moment.now);
                        slot.check_health_again(&self.machine, self.moment.now);
                    }
                    if let State::Stopped { restarts_at } = &mut slot.state {
                        // That time has passed, so the next event starts it.
                        *restarts_at = Some(self.moment.now);
                    }
                }
                if order == Order::Heal {
                    self.machine.kernel.release_holds();
                }
            }
            Order::Suspend => {
                for slot in &mut self.slots {
                    slot.life.was_suspended |= slot.is_ordered_to_stop();
                }
                self.machine.kernel.suspend(true);
            }
            Order::Resume => self.machine.kernel.suspend(false),
        }
    }

    /// Sends the signals that are due.
    pub(super) fn carry_out_orders(&mut self, context: &mut dyn MachineContext) {
        let now = self.moment.now;
        self.signal_one_child(now, context);
        let machine = &mut self.machine;
        for slot in &mut self.slots {
            slot.follow_stop(machine, now, context);
            let State::Stopping { step, .. } = slot.state else {
                continue;
            };
            let next = match step {
                Step::Ordered(signal) if slot.translate(signal) == StopSignal::Kill => {
                    slot.count_signal(StopSignal::Kill, machine);
                    machine.kernel.doom_job(slot.job);
                    Step::Killed(Shutdown::Kill)
                }
                Step::Ordered(signal) => {
                    let signal = slot.translate(signal);
                    slot.count_signal(signal, machine);
                    machine
                        .setup
                        .record()
                        .coverage
                        .drains
                        .entry(&slot.process.name)
                        .or_default();
                    machine.terminate(slot.job, signal);
                    slot.life.signalled = Some((signal, now));
                    slot.life.earlier_tail = machine.kernel.job_tail(slot.job);
                    let own = slot.lifecycle().stop_grace;
                    let grace_period = own.min(find_time_to_stop(machine, context));
                    Step::Terminated {
                        killed_at: LocalTime(now.0 + grace_period.0),
                        is_grace_short: grace_period < own,
                    }
                }
                Step::Terminated {
                    killed_at,
                    is_grace_short,
                } if killed_at <= now => {
                    slot.judge(Ending::Unresponsive, machine, self.moment);
                    let name = &slot.process.name;
                    let (signal, _) = slot.life.signalled.unwrap_or_default();
                    let words = format!("kills its process {name}, which has not ended in time after SIG{signal}");
                    context.tell("process-killed", &words);
                    machine.kernel.doom_job(slot.job);
                    let is_cut_short = is_grace_short || slot.life.was_suspended;
                    Step::Killed(if is_cut_short {
                        Shutdown::Kill
                    } else {
                        Shutdown::Overdue
                    })
                }
                Step::Terminated { .. } | Step::Killed(_) => continue,
            };
            slot.state.stop(next);
        }
    }

    /// Once the faults are over, restarts each process that has had an I/O error, as an operator would. It may have
    /// stayed read-only until then. A lack of space is no such error.
    pub(super) fn restart_after_io_errors(&mut self, context: &mut dyn MachineContext) {
        let chaos = self.machine.setup.scenario.time.chaos_ns;
        if context.true_time().is_none_or(|now| now.0 < chaos) {
            return;
        }
        let now = self.moment.now;
        let patience = find_patience(&self.machine);
        for slot in &mut self.slots {
            let is_running = self.machine.is_running(slot.job) && !slot.is_stopped();
            if std::mem::take(&mut slot.life.has_failed_change) {
                slot.life.reset_at = Some(LocalTime(now.0 + patience.0));
            }
            let is_due = slot.life.reset_at.take_if(|at| *at <= now).is_some() || slot.life.has_io_error;
            // An unreadable sector gives an error after each start.
            if is_running && is_due && !std::mem::replace(&mut slot.history.was_reset, true) {
                let words = format!("kills its process {}, which has had an I/O error", slot.process.name);
                context.tell("process-killed", &words);
                slot.state.stop(Step::Ordered(StopSignal::Kill));
                slot.life.downtime = Some(Duration::ZERO);
            }
        }
    }

    /// Draws one among the children of all processes that an order has named.
    fn signal_one_child(&mut self, now: LocalTime, context: &mut dyn MachineContext) {
        let mut children = Vec::new();
        for (place, slot) in self.slots.iter_mut().enumerate() {
            if let Some(signal) = slot.life.for_child.take() {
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
        slot.life.lost_child_at = Some(now);
        slot.life.earlier_tail = self.machine.kernel.job_tail(slot.job);
        self.machine.kernel.signal_child(*id, signal.number().into());
        self.machine.setup.count_hit(slot.process, "child-killed");
        let restart = context.true_time().map(|at| Restart {
            at,
            node: self.moment.node,
            shutdown: match signal {
                StopSignal::Term | StopSignal::Other(_) => Shutdown::Gentle,
                StopSignal::Kill => Shutdown::Kill,
            },
            is_of_child: true,
        });
        self.machine
            .setup
            .restarts
            .borrow_mut()
            .extend(restart.map(|it| (it, slot.process)));
        self.machine.setup.record().incidents.inject("child-killed");
        let parent = &slot.process.name;
        context.tell(
            "process-killed",
            &format!("the child \"{child}\" of {parent} gets SIG{signal}"),
        );
    }
}

/// Returns how long after the faults a process is left alone whose single change has failed with `EIO`. A restart would
/// cure whatever that error has broken in its memory, so a server that still serves gets none. But a test of `end`
/// would not wait for a server that has turned read-only.
fn find_patience(machine: &Machine) -> Duration {
    let setup = &machine.setup;
    if setup.file.tests.iter().any(|test| test.phase == Phase::End) {
        return Duration::ZERO;
    }
    setup.find_time_to_watch(Time(setup.scenario.time.chaos_ns), GRACE_PERIOD)
}

/// Returns the longest that the run can give a process to shut down. A short `time.settle` must still leave the time
/// for its recovery.
fn find_time_to_stop(machine: &Machine, context: &dyn MachineContext) -> Duration {
    let time = &machine.setup.scenario.time;
    let now = context.true_time().expect("a boot has no faults");
    Duration(time.chaos_ns.saturating_sub(now.0) + time.settle_ns / 4)
}

impl Slot {
    fn lifecycle(&self) -> &'static Lifecycle {
        self.life.lifecycle.unwrap_or(&self.process.lifecycle)
    }

    /// Returns the signal that it gets for that of an order.
    fn translate(&self, signal: StopSignal) -> StopSignal {
        match signal {
            StopSignal::Term => self.lifecycle().stop_signal,
            other => other,
        }
    }

    fn count_signal(&self, signal: StopSignal, machine: &Machine) {
        let name = format!("sig{signal}").to_ascii_lowercase();
        machine.setup.record().incidents.inject(&name);
        machine.setup.count_hit(self.process, &name);
    }

    fn is_ordered_to_stop(&self) -> bool {
        self.is_stopped() || self.life.stop_due.is_some()
    }

    /// Begins a stop that has waited for a request, once there is one or the time is up.
    pub(super) fn follow_stop(&mut self, machine: &mut Machine, now: LocalTime, context: &mut dyn MachineContext) {
        let Some(due) = &mut self.life.stop_due else { return };
        if *due == LocalTime::ZERO {
            *due = LocalTime(now.0 + REQUEST_WITHIN.0);
        }
        // Another fault may have come in between.
        if self.state.is_stopped() {
            self.life.stop_due = None;
        } else if *due <= now || machine.await_request(self.job) {
            self.life.stop_due = None;
            let signal = self.lifecycle().stop_signal;
            context.tell(
                "process-signalled",
                &format!("its process {} now gets SIG{signal}", self.process.name),
            );
            self.state.stop(Step::Ordered(StopSignal::Term));
        }
    }

    fn is_hit_by(&self, order: &Order, machine: &Machine) -> bool {
        if self.process.is_fixture || !machine.is_running(self.job) {
            return false;
        }
        match order {
            // A process that is shutting down has threads too.
            Order::HoldThread(hold) => {
                machine.seen.last_job == Some(self.job) && hold.process.is_none_or(|it| it == self.job)
            }
            _ if self.is_stopped() => false,
            Order::Stop(stop) if stop.process.is_some_and(|process| process != self.job) => false,
            // Nothing tells whether a dependency has got over that, and its application would be blamed.
            Order::Stop(stop) if stop.is_of_child && stop.process.is_none() && self.process.is_dependency => false,
            // Before a server is ready, its children are the steps of an entry script, which nobody takes twice.
            Order::Stop(stop) if stop.is_of_child => {
                machine.is_ready(self.job) && !machine.kernel.list_children(self.job).is_empty()
            }
            Order::Stop(_) => true,
            Order::Upgrade { process, .. } => self.process.upgrade.is_some() && process.is_none_or(|it| it == self.job),
            Order::Restart | Order::Heal | Order::Suspend | Order::Resume => false,
        }
    }
}
