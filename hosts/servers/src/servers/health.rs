//! The health check of a process. It runs beside the process until it passes: after each start, and once more after the
//! faults.

use super::Slot;
use crate::file::{Readiness, SECTIONS_MAX};
use crate::machine::Machine;
use simulator::{Duration, LocalTime, Time};
use squall_base::names::intern;
use squall_base::plain;
use squall_hosting::endings::{JobEnd, describe_exit};
use squall_hosting::hosted::MachineContext;
use squall_linux::{End, JobId};

/// The job of a check is that of its process plus this.
pub(super) const FIRST_JOB: JobId = SECTIONS_MAX as JobId;

/// The first check waits this long for the process to listen. Docker waits for its interval, which hides that a check
/// may pass too early: the entry script of PostgreSQL sets up with a server that has only a Unix socket.
const PORT_WITHIN: Duration = Duration::from_millis(5_000);
/// The pause after a failed check doubles up to this many times. Each check costs the start of a process.
const PAUSE: Duration = Duration::from_millis(125);
const DOUBLINGS_MAX: u32 = 3;
const TIMEOUT: Duration = Duration::from_millis(10_000);

#[derive(Clone, Default)]
pub(super) struct Health {
    step: Step,
    failures: u32,
    /// How the latest check has failed.
    pub last_failure: Option<String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Step {
    /// The check has passed, or there is none.
    #[default]
    Idle,
    /// The process has just been started. It is checked once it seems ready, or at this time.
    First(Option<LocalTime>),
    Due(LocalTime),
    Running {
        until: LocalTime,
    },
}

impl Health {
    pub(super) fn is_awaited(&self) -> bool {
        self.step != Step::Idle
    }

    pub(super) fn find_deadline(&self) -> Option<LocalTime> {
        match self.step {
            Step::Idle => None,
            Step::First(at) => at,
            Step::Due(at) | Step::Running { until: at } => Some(at),
        }
    }

    fn fail(&mut self, how: String, now: LocalTime) {
        self.step = Step::Due(LocalTime(now.0 + (PAUSE.0 << self.failures.min(DOUBLINGS_MAX))));
        self.failures += 1;
        self.last_failure = Some(how);
    }
}

impl Slot {
    fn has_health_check(&self) -> bool {
        self.life.lifecycle.is_some_and(|it| it.health.is_some())
    }

    /// Has a process that has just been started wait for its check.
    pub(super) fn await_health(&mut self, machine: &mut Machine) {
        if self.has_health_check() {
            machine.set_health(self.job, false);
            self.life.health.step = Step::First(None);
        }
    }

    /// Checks a process again when the faults end. That of a dependency is left to those who need it.
    pub(super) fn check_health_again(&mut self, machine: &Machine, now: LocalTime) {
        let is_idle = !self.life.health.is_awaited() && machine.is_running(self.job);
        if is_idle && self.has_health_check() && !self.process.is_dependency {
            self.life.health = Health {
                step: Step::Due(now),
                ..Health::default()
            };
        }
    }

    /// Starts a check that is due, and ends one that is overdue or has lost its process.
    pub(super) fn follow_health(&mut self, machine: &mut Machine, now: LocalTime, context: &mut dyn MachineContext) {
        let Some(command) = self.life.lifecycle.and_then(|it| it.health.as_ref()) else {
            return;
        };
        let job = FIRST_JOB + self.job;
        let is_over = !machine.is_running(self.job) || self.is_stopped();
        let health = &mut self.life.health;
        match health.step {
            _ if is_over => {
                if machine.is_running(job) {
                    machine.kill(job, context);
                }
                health.step = Step::Idle;
            }
            Step::First(_) if machine.seems_ready(self.job) => health.step = Step::Due(now),
            // With a pattern, the check waits for that line.
            Step::First(None) if !matches!(self.process.ready, Readiness::Prints(_)) => {
                let wait = if self.history.has_no_port { PAUSE } else { PORT_WITHIN };
                health.step = Step::First(Some(LocalTime(now.0 + wait.0)));
            }
            Step::First(Some(at)) | Step::Due(at) if at <= now => {
                let has_input = false;
                let mut command = command.fill(&machine.setup.names_on(machine.me), has_input);
                command.joins = Some(self.job);
                machine.start(job, intern(&format!("{}-health", self.process.name)), command, None);
                health.step = Step::Running {
                    until: LocalTime(now.0 + TIMEOUT.0),
                };
            }
            Step::Running { until } if until <= now => {
                machine.kill(job, context);
                health.fail(format!("has not ended within {TIMEOUT}"), now);
            }
            _ => {}
        }
    }

    pub(super) fn take_end_of_check(
        &mut self,
        ended: &JobEnd,
        machine: &mut Machine,
        now: LocalTime,
        true_time: Option<Time>,
    ) {
        if ended.end != End::Exited(0) {
            let mut how = format!("has {}", describe_exit(&ended.end));
            how.extend(
                ended
                    .output_tail
                    .lines()
                    .last()
                    .map(|it| format!(": {}", plain::line(it))),
            );
            return self.life.health.fail(how, now);
        }
        self.history.has_no_port |= !machine.seems_ready(self.job);
        machine.set_health(self.job, true);
        self.life.health = Health::default();
        let setup = &machine.setup;
        let is_after_faults = true_time.is_some_and(|now| now.0 >= setup.scenario.time.chaos_ns);
        setup.record().has_checked |= is_after_faults && !self.process.is_dependency;
    }
}
