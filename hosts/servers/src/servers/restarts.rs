//! When a process that has ended runs again, and for how long the run then watches it.

use super::Slot;
use super::judge::{Offence, Period, Verdict};
use super::reports::Moment;
use super::state::State;
use crate::machine::Machine;
use serde_json::json;
use simulator::{Duration, LocalTime};
use squall_base::names::DISTURBANCE;
use squall_hosting::RESTART_AFTER;
use squall_hosting::hosted::MachineContext;
use squall_hosting::incidents::Excuse;

/// The pause before a restart doubles this often, for a process that keeps exiting.
const DOUBLINGS_MAX: u32 = 3;
/// A supervised process that has run for this long is out of its crash loop.
const STABLE_AFTER: Duration = Duration::from_millis(10_000);
/// How long a run goes on after it has started a stopped process. A single long outage ends with the faults, so the
/// process would otherwise hardly run on what it has found.
const WATCHED_FOR: Duration = Duration::from_millis(5_000);

impl Slot {
    /// Decides when a process that has just ended is started again.
    pub(super) fn plan_restart(&mut self, now: LocalTime) {
        if self.is_stopped() || self.life.lost_child_at.is_some() {
            let restarts_at = self.life.downtime.map(|downtime| LocalTime(now.0 + downtime.0));
            self.state = State::Stopped { restarts_at };
            return;
        }
        let follows_failed_call = self.follows_failed_call(now);
        let restarts_at = LocalTime(now.0 + self.find_pause().0);
        self.state = State::BackingOff { restarts_at };
        self.history.stable_at = self.history.stable_at.map(|at| at.max(restarts_at));
        // Long pauses after the errors of strikes would leave a run little time for other trials.
        self.history.exits += u32::from(!follows_failed_call);
    }

    /// Leaves a process down whose end has no excuse. If a fault has stopped it, the end of that fault still starts it.
    pub(super) fn give_up(&mut self) {
        self.state = if self.is_stopped() {
            State::Stopped { restarts_at: None }
        } else {
            State::Failed
        };
    }

    fn find_pause(&self) -> Duration {
        Duration(RESTART_AFTER.0 << self.history.exits.min(DOUBLINGS_MAX))
    }

    /// Counts the exit of a supervised process, and has the run wait until the process is stable.
    pub(super) fn follow_crash_loop(&mut self, verdict: Verdict, machine: &Machine, moment: Moment) {
        let is_late_exit = match verdict {
            Verdict::Supervised | Verdict::Fails(Offence::CrashLoop) => moment.find_period(machine) != Period::Faults,
            Verdict::Excused(Excuse::KnownOutage) => false,
            Verdict::Recycled => {
                self.history.late_exits = 0;
                self.history.was_stable = true;
                return;
            }
            _ => return,
        };
        // It may have been recycled during the faults, and be in a loop only now.
        self.history.was_stable &= self.history.late_exits == 0;
        self.history.late_exits += u32::from(is_late_exit);
        // The run must have the time to see it stable.
        let stable_after = STABLE_AFTER.0.min(machine.setup.scenario.time.settle_ns / 4);
        self.history.stable_at = Some(LocalTime(moment.now.0 + self.find_pause().0 + stable_after));
    }

    /// Notes that a known failure has ended the process. In a crash loop, a process may bind its port or print its
    /// `ready` line each time before it fails. So it counts as down until it has lived twice as long as this time.
    pub(super) fn note_known_ending(&mut self, now: LocalTime) {
        let age = self.life.find_age(now);
        let is_in_loop = self.history.has_known_failure && age < STABLE_AFTER;
        self.history.doubted_until = is_in_loop.then(|| LocalTime(now.0 + self.find_pause().0 + 2 * age.0));
        self.history.has_known_failure = true;
    }

    pub(super) fn restart(&mut self, now: LocalTime, machine: &mut Machine, context: &mut dyn MachineContext) {
        let name = &self.process.name;
        let version = match self.find_upgrade(machine) {
            Some(_) => ", with the command of its `upgrade`",
            None => "",
        };
        context.trace(
            "process-restarts",
            &|| json!({ DISTURBANCE: format!("restarts its process {name}{version}"), "process": self.job, "name": name }),
        );
        match context.true_time() {
            Some(time) if self.is_stopped() => {
                let watched = machine.setup.find_time_to_watch(time, WATCHED_FOR);
                self.history.watched_until = Some(LocalTime(now.0 + watched.0));
            }
            _ => machine.setup.record().incidents.restart(name),
        }
        let follows_stop = self.is_stopped();
        self.start(machine);
        self.life.follows_stop = follows_stop;
        self.life.is_restart = true;
        self.await_ready(now, machine);
    }
}
