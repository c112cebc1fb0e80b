//! Acts on the verdicts of `judge`: counts the excuses, and reports the failures.

use super::judge::{Ending, Offence, Period, Standing, Verdict, judge};
use super::state::Judged;
use super::{NOT_READY_AGAIN, Slot};
use crate::dependencies;
use crate::endings::{self, RecentCrash};
use crate::machine::Machine;
use crate::setup::Setup;
use simulator::internal::supervisor::Restart;
use simulator::{LocalTime, NodeId, Time};
use squall_hosting::endings::{Cause, Crash, JobEnd};
use squall_hosting::incidents::Excuse;
use squall_hosting::panics::Origin;
use squall_hosting::{GRACE, is_recent};
use squall_linux::Reading;
use squall_run::verdict::{Failure, FailureKind};

/// An event of a node.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub node: NodeId,
    /// The simulator's clock of the node, which faults may step.
    pub reading: Reading,
    /// The machine's monotonic clock, on which a supervisor measures.
    pub now: LocalTime,
    /// The time of the run, which a boot does not have.
    pub true_time: Option<Time>,
}

impl Moment {
    pub(super) fn new(node: NodeId, reading: Reading, true_time: Option<Time>, setup: &Setup) -> Self {
        let since_boot = reading.local.0 + setup.head_start.get();
        Self {
            node,
            reading,
            now: LocalTime(since_boot.saturating_sub_signed(reading.stepped)),
            true_time,
        }
    }

    pub(super) fn find_period(self, machine: &Machine) -> Period {
        let time = &machine.setup.scenario.time;
        match self.true_time.and_then(|now| now.0.checked_sub(time.chaos_ns)) {
            None => Period::Faults,
            Some(since_faults) if since_faults < time.settle_ns / 2 => Period::Recovery,
            Some(_) => Period::LateRecovery,
        }
    }
}

impl Slot {
    /// Judges an ending, and counts its excuse if it has one.
    pub(super) fn judge(&self, ending: Ending<'_>, machine: &Machine, moment: Moment) -> Verdict {
        let mut record = machine.setup.record();
        let mut others_down = record.known_outages.keys().filter(|it| **it != (moment.node, self.job));
        let standing = Standing {
            state: self.state,
            life: &self.life,
            history: &self.history,
            is_supervised: self.process.is_supervised,
            is_dependency: self.process.is_dependency,
            is_upgraded: self.find_upgrade(machine).is_some(),
            follows_disk_error: self.follows_disk_error(machine, moment),
            misses_server: record.with_sockets.contains(&self.job)
                && others_down.any(|(_, job)| record.contacts.may_be_missed(*job)),
            period: moment.find_period(machine),
            now: moment.now,
        };
        let verdict = judge(&standing, ending);
        if let Verdict::Excused(excuse) = verdict {
            record.incidents.excuse(&self.process.name, excuse);
        }
        verdict
    }

    pub(super) fn follows_disk_error(&self, machine: &Machine, moment: Moment) -> bool {
        let kernel = &machine.kernel;
        self.follows_failed_call(moment.now)
            || is_recent(kernel.disk_failed_at(), moment.reading.local) && kernel.has_met_disk_error(self.job, GRACE.0)
    }

    pub(super) fn take_crash(&mut self, crash: &Crash, machine: &Machine, moment: Moment) {
        let judged = match self.judge(Ending::Crash(crash), machine, moment) {
            Verdict::Fails(_) => self.report_crash(crash, machine, moment.node),
            Verdict::Excused(Excuse::DiskError | Excuse::LostChild) => Judged::Excused,
            Verdict::Excused(Excuse::MissingTool) => Judged::Deferred(Box::new(self.describe_crash(crash, machine))),
            // No other crash can explain an exit.
            _ => return,
        };
        self.life.last_crash = Some((RecentCrash::new(crash, moment.now), judged));
    }

    fn describe_crash(&self, crash: &Crash, machine: &Machine) -> Failure {
        endings::describe_crash(crash, &self.process.name, machine.me, &machine.kernel.describe_gaps())
    }

    fn report_crash(&mut self, crash: &Crash, machine: &Machine, node: NodeId) -> Judged {
        let failure = self.describe_crash(crash, machine);
        let is_mistake = !crash.cause.is_deliberate();
        if self.fail(failure.clone(), is_mistake, node, machine) {
            return Judged::Known(Box::new(failure));
        }
        let is_undefined = is_mistake && !matches!(crash.cause, Cause::Panic(_));
        machine.setup.record().has_undefined_behaviour |=
            is_undefined && crash.gap.is_none() && !self.process.is_dependency;
        Judged::Failed
    }

    pub(super) fn take_exit(&mut self, ended: &JobEnd, machine: &Machine, moment: Moment) {
        self.last_end = Some((ended.end.clone(), ended.output_tail.clone()));
        // The check of the history asks how harsh each restart was.
        let follows_disk_error = self.follows_disk_error(machine, moment);
        let restart = moment.true_time.map(|at| Restart {
            at,
            node: moment.node,
            shutdown: self.life.find_shutdown(self.state, &ended.end, follows_disk_error),
            is_of_child: false,
        });
        machine
            .setup
            .restarts
            .borrow_mut()
            .extend(restart.map(|it| (it, self.process)));

        let was_unstable = self.history.stable_at.is_some();
        let verdict = self.judge(Ending::Exit(ended), machine, moment);
        self.follow_crash_loop(verdict, machine, moment);
        if !self.report_exit(verdict, ended, machine, moment) {
            return self.give_up();
        }
        self.plan_restart(moment.now);
        if self.process.is_dependency && was_unstable && !self.is_stopped() {
            self.note_overdue("keeps exiting", &ended.output_tail, machine, moment.node);
        }
    }

    /// Reports the failure of an exit, if it is one. Returns whether the process may be started again.
    fn report_exit(&mut self, verdict: Verdict, ended: &JobEnd, machine: &Machine, moment: Moment) -> bool {
        let failure = match (verdict, &self.life.last_crash) {
            (Verdict::Fails(offence), _) => self.describe_exit(offence, ended, machine),
            (Verdict::OfLastCrash, Some((_, Judged::Known(failure) | Judged::Deferred(failure)))) => *failure.clone(),
            (Verdict::OfLastCrash, Some((_, Judged::Failed))) => return false,
            _ => return true,
        };
        let is_mistake = ended.logged.as_ref().is_some_and(|it| it.origin == Origin::Runtime);
        if !self.fail(failure.clone(), is_mistake, moment.node, machine) {
            return false;
        }
        self.note_known_ending(moment.now);
        let mut record = machine.setup.record();
        // No client and no test can miss a process that has run without a socket.
        if record.with_sockets.contains(&self.job) || !record.was_ready {
            record.known_outages.insert((moment.node, self.job), failure);
            record.known_endings.push(self.job);
        }
        true
    }

    fn describe_exit(&self, offence: Offence, ended: &JobEnd, machine: &Machine) -> Failure {
        let name = &self.process.name;
        let of_other = endings::find_other_party(ended, &format!("{name} on {}", machine.me), "stopped");
        match of_other {
            Some(failure) if offence != Offence::CaughtMistake => failure,
            _ if offence == Offence::CrashLoop => {
                endings::describe_restart_loop(ended, name, machine.me, self.history.late_exits)
            }
            _ => endings::describe_stop(ended, name, machine.me),
        }
    }

    /// Notes that the run has waited in vain for the process to get ready.
    pub(super) fn take_timeout(&self, machine: &Machine, moment: Moment) {
        self.judge(Ending::NotReadyInTime, machine, moment);
        if self.process.is_dependency && !self.is_waiting() {
            let output_tail = machine.kernel.job_tail(self.job);
            self.note_overdue(NOT_READY_AGAIN, &output_tail, machine, moment.node);
        }
    }

    /// Notes that a dependency should be back by now, but does `what` instead.
    fn note_overdue(&self, what: &str, output_tail: &str, machine: &Machine, node: NodeId) {
        let end = dependencies::describe_unready(&self.process.name, node, what, output_tail);
        machine.setup.record().dependencies.note_overdue(node, self.job, end);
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
    pub(super) fn fail(&mut self, mut failure: Failure, is_mistake: bool, node: NodeId, machine: &Machine) -> bool {
        let setup = &machine.setup;
        let is_known = !self.blame_dependency(&mut failure, is_mistake, node, machine) && setup.fail(failure);
        let mut record = setup.record();
        record.has_process_failed = true;
        self.has_failed_run |= !is_known && record.has_failed();
        is_known
    }
}
