//! What has gone wrong in a run without failing it. Reports count each of these, so that no pass hides one.
//!
//! `docs/reference/verdicts.md` lists every [`Excuse`] with its reason.

use squall_run::run::activity::{Activity, Counter, KNOWN_OUTAGE, count_known};
use squall_run::verdict::Failure;

/// Why something bad is no failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// A program has chosen to stop, just after an error of its disk.
    DiskError,
    /// A program has chosen to stop, after a fault has killed one of its children.
    LostChild,
    /// A process has not ended within the grace period of a stop, and was killed.
    SlowShutdown,
    /// A broken connection has ended only the thread or the child that served it.
    BrokenConnection,
    /// A script has found nobody listening yet, and something will try again.
    FailedConnection,
    /// A child has not found a module or a program, and the command has gone on without.
    MissingTool,
    /// A parent has ended its child with a signal that otherwise means a crash.
    EndedByParent,
    /// A server has not said that it is ready since its last start.
    NotReadyAgain,
    /// The second command of a process has not said so in time.
    UpgradeNotReady,
    /// A driven client has exited.
    ClientExit,
    /// A driven client has not answered, and was killed.
    ClientSilent,
    /// A test, a supervised process or the recovery has failed while a known failure kept a server down.
    KnownOutage,
}

impl Excuse {
    /// Returns the words that follow the name of a process.
    fn describe(self) -> &'static str {
        match self {
            Self::DiskError => "stopped or panicked after a disk error",
            Self::LostChild => "stopped or panicked after a fault killed its child",
            Self::SlowShutdown => "did not end after its stop signal, and was killed",
            Self::BrokenConnection => "lost a thread or a child to a broken connection or pipe",
            Self::FailedConnection => "ended at a failed connection",
            Self::MissingTool => "had a child that missed a module or a program",
            Self::EndedByParent => "aborted a child",
            Self::NotReadyAgain => "was not ready again at the end",
            Self::UpgradeNotReady => "did not get ready in time with the command of its `upgrade`",
            Self::ClientExit => "exited",
            Self::ClientSilent => "was silent, and was restarted",
            Self::KnownOutage => KNOWN_OUTAGE,
        }
    }
}

/// The excuses, restarts and known failures of one run.
#[derive(Clone, Debug, Default)]
pub struct Incidents(Activity);

impl Incidents {
    /// Counts that `name` was excused.
    pub fn excuse(&mut self, name: &str, excuse: Excuse) {
        Counter::Excused.add(&mut self.0, &format!("{name} {}", excuse.describe()), 1);
        if matches!(excuse, Excuse::KnownOutage) {
            Counter::KnownOutage.add(&mut self.0, name, 1);
        }
    }

    /// Counts that a supervisor starts `name` again.
    pub fn restart(&mut self, name: &str) {
        Counter::Restarted.add(&mut self.0, name, 1);
    }

    /// Counts a fault that the host has carried out.
    pub fn inject(&mut self, fault: &str) {
        Counter::Injected.add(&mut self.0, fault, 1);
    }

    /// Counts a fault that has hit the process `service`.
    pub fn hit(&mut self, service: &str, fault: &str) {
        Counter::ServiceHit.add(&mut self.0, &format!("{service} {fault}"), 1);
    }

    /// Counts the requests that `name` has left unanswered at its stop signal.
    pub fn drop_requests(&mut self, name: &str, count: u64) {
        Counter::Dropped.add(&mut self.0, name, count);
    }

    /// Counts a failure if it is among the `known` ones, and returns whether it is.
    pub fn admit(&mut self, failure: &Failure, known: &[String]) -> bool {
        let is_known = failure.is_among(known);
        if is_known {
            count_known(&mut self.0, &failure.signature);
        }
        is_known
    }

    /// Adds all to the activity of the run.
    pub fn count(&self, counts: &mut Activity) {
        counts.merge(&self.0);
    }
}
