//! What the crash or the end of a process means: a failure, an excuse, or only a restart.

use super::{Servers, Slot};
use crate::dependencies;
use crate::endings::{self, RecentCrash};
use crate::machine::Machine;
use simulator::{Duration, LocalTime, NodeId};
use squall_engine::verdict::{Failure, FailureKind};
use squall_hosting::RESTART_AFTER;
use squall_hosting::endings::{Cause, Crash, JobEnd, describe_exit, find_excuse};
use squall_hosting::hosted::MachineContext;
use squall_hosting::incidents::Excuse;
use squall_hosting::panics::{Origin, Panic};
use squall_linux::{End, JobId};

/// The pause before a restart doubles this often, for a process that keeps exiting.
const DOUBLINGS_MAX: u32 = 3;
/// A supervised process that has run for this long is out of its loop of restarts.
const STABLE_AFTER: Duration = Duration::from_millis(10_000);
/// The same for one that exits with 0. That is how a worker is recycled after some jobs.
const RECYCLED_AFTER: Duration = Duration::from_millis(2_000);

/// What has become of a crash.
#[derive(Clone)]
pub(super) enum Judged {
    Failed,
    Known(Box<Failure>),
    /// It is a fair answer to an error of the disk, or to the death of a child.
    Excused,
    /// It ends the run like this only if the process ends for it.
    Deferred(Box<Failure>),
}

impl Servers {
    pub(super) fn judge_crash(&mut self, job: JobId, crash: &Crash, follows_disk_error: bool, now: LocalTime) {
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
        let of_connection = (is_tried_again && crash.is_failed_connection()).then_some(Excuse::FailedConnection);
        let setup = &self.machine.setup;
        let of_stop = slot.stopping.find_excuse(crash, now);
        if let Some(excuse) = find_excuse(crash, follows_disk_error).or(of_connection).or(of_stop) {
            setup.record().incidents.excuse(name, excuse);
            if matches!(excuse, Excuse::DiskError | Excuse::LostChild) {
                slot.last_crash = Some((RecentCrash::new(crash, now), Judged::Excused));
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

    pub(super) fn judge_end(
        &mut self,
        job: JobId,
        ended: &JobEnd,
        follows_disk_error: bool,
        context: &mut dyn MachineContext,
    ) {
        let now = self.machine.now(context);
        let slot = find_slot(&mut self.slots, job);
        let name = slot.process.name.as_str();
        let how = describe_exit(&ended.end);
        context.tell_of("process-ends", name, &format!("its process {name} has {how}"));
        slot.last_end = Some((ended.end.clone(), ended.output_tail.clone()));
        let setup = &self.machine.setup;
        let who = format!("{name} on {}", self.node);
        let has_just_exited = slot.stable_at.is_some();
        let is_for_fault = slot.stopping.is_in_force() || slot.stopping.has_lost_child();
        let is_new_mistake = |it: &Panic| it.origin == Origin::Runtime && !slot.stopping.had_printed(&it.message);
        let failure = match slot.find_cause(ended, now) {
            Some(Judged::Failed) => return,
            Some(Judged::Known(failure) | Judged::Deferred(failure)) => Some(Failure::clone(failure)),
            Some(Judged::Excused) => None,
            // A handler at the top of a program catches its mistakes too.
            None if (follows_disk_error || is_for_fault) && ended.logged.as_ref().is_some_and(is_new_mistake) => {
                Some(endings::describe_stop(ended, name, self.node.into()))
            }
            None if slot.stopping.is_in_force() => None,
            None if slot.stopping.has_lost_child() => {
                setup.record().incidents.excuse(name, Excuse::LostChild);
                None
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
            slot.note_known_ending(now);
            let mut record = setup.record();
            // No client and no test can miss a process that has run without a socket.
            if record.with_sockets.contains(&job) || !record.was_ready {
                record.known_outages.insert((self.node, job), failure);
                record.known_endings.push(job);
            }
        }
        if is_for_fault {
            slot.restarts_at = slot.stopping.note_end(now);
            slot.awaited_until = None;
            return;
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

    /// Returns what has become of the crash for which the process has ended, if it has for one.
    fn find_cause(&self, ended: &JobEnd, now: LocalTime) -> Option<&Judged> {
        let (crash, judged) = self.last_crash.as_ref()?;
        let has_done_without = matches!(judged, Judged::Deferred(_)) && !crash.is_last_word_of(ended);
        (crash.explains(ended, now) && !has_done_without).then_some(judged)
    }

    /// Notes that a known failure has ended the process. In a crash loop, a process may bind its port or print its
    /// `ready` line each time before it fails. So it counts as down until it has lived twice as long as this time.
    fn note_known_ending(&mut self, now: LocalTime) {
        let life = now.0.saturating_sub(self.started_at.unwrap_or(now).0);
        let is_in_loop = self.has_known_failure && life < STABLE_AFTER.0;
        self.doubted_until = is_in_loop.then(|| LocalTime(now.0 + self.find_pause().0 + 2 * life));
        self.has_known_failure = true;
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
        let mut record = machine.setup.record();
        let is_other = |(node, job): &(NodeId, JobId)| machine.me.node() != Some(*node) || *job != self.job;
        let mut outages = record.known_outages.keys();
        let misses_other = outages.any(|down| is_other(down) && record.contacts.may_be_missed(down.1));
        if misses_other && record.with_sockets.contains(&self.job) {
            // It may exit only because it cannot reach the server that a known failure keeps down.
            record.incidents.excuse(&self.process.name, Excuse::KnownOutage);
            return None;
        }
        drop(record);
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
