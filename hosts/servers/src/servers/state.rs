//! Where one process stands between its starts and its ends, and what its supervisor remembers of it.
//!
//! ```text
//! the first start           Waiting → Starting → Ready
//! a fault stops it          Starting or Ready → Stopping → Stopped → Starting
//! it ends by itself         Starting or Ready → BackingOff → Starting
//! its end has no excuse     Starting or Ready → Failed
//! ```
//!
//! All times are on the node's monotonic clock, which faults do not step.

use super::health::Health;
use crate::endings::RecentCrash;
use crate::file::Lifecycle;
use simulator::internal::supervisor::{Shutdown, StopSignal};
use simulator::{Duration, LocalTime};
use squall_linux::End;
use squall_run::verdict::Failure;

/// The state of a process.
///
/// After a restart, the run waits for a process to get ready, but only until `awaited_until`. A server need not print
/// its `ready` line twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Its first start waits for its `after`, which the supervisor next checks at `looks_at`.
    Waiting {
        looks_at: LocalTime,
        awaited_until: Option<LocalTime>,
    },
    Starting {
        awaited_until: Option<LocalTime>,
    },
    Ready,
    /// A fault is ending it. Until it has ended, it may still get ready.
    Stopping {
        step: Step,
        was_ready: bool,
        awaited_until: Option<LocalTime>,
    },
    /// A fault has ended it. Without `restarts_at`, it stays down until the faults end.
    Stopped {
        restarts_at: Option<LocalTime>,
    },
    /// It has ended by itself.
    BackingOff {
        restarts_at: LocalTime,
    },
    /// It has ended without an excuse, and stays down. If it is a dependency or unchecked, the run goes on.
    Failed,
}

/// How far a stop has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The signal is sent in the node's next event.
    Ordered(StopSignal),
    /// The process has had its stop signal. Its grace period is short if the end of the run leaves no more time.
    Terminated { killed_at: LocalTime, is_grace_short: bool },
    /// The process has had `SIGKILL`, and its end counts as this.
    Killed(Shutdown),
}

impl State {
    /// Returns whether a fault has stopped the process, which has not been started again.
    pub(super) fn is_stopped(self) -> bool {
        matches!(self, Self::Stopping { .. } | Self::Stopped { .. })
    }

    /// Returns whether the node's next event is to send the process a signal.
    pub(super) fn has_order(self) -> bool {
        matches!(
            self,
            Self::Stopping {
                step: Step::Ordered(_),
                ..
            }
        )
    }

    /// Returns whether the process runs, and has been ready since its start.
    pub(super) fn was_ready(self) -> bool {
        matches!(self, Self::Ready | Self::Stopping { was_ready: true, .. })
    }

    pub(super) fn awaited_until(mut self) -> Option<LocalTime> {
        *self.find_wait()?
    }

    /// Returns the place of `awaited_until`, in a state that has one.
    pub(super) fn find_wait(&mut self) -> Option<&mut Option<LocalTime>> {
        match self {
            Self::Waiting { awaited_until, .. }
            | Self::Starting { awaited_until }
            | Self::Stopping { awaited_until, .. } => Some(awaited_until),
            Self::Ready | Self::Stopped { .. } | Self::BackingOff { .. } | Self::Failed => None,
        }
    }

    /// Returns when the supervisor next acts on the process: checks its `after`, kills it or starts it.
    pub(super) fn find_next_action(self) -> Option<LocalTime> {
        match self {
            Self::Waiting { looks_at, .. } => Some(looks_at),
            Self::Stopping {
                step: Step::Terminated { killed_at, .. },
                ..
            } => Some(killed_at),
            Self::Stopped { restarts_at } => restarts_at,
            Self::BackingOff { restarts_at } => Some(restarts_at),
            Self::Starting { .. } | Self::Ready | Self::Stopping { .. } | Self::Failed => None,
        }
    }

    pub(super) fn get_ready(&mut self) {
        *self = match *self {
            Self::Stopping { step, .. } => Self::Stopping {
                step,
                was_ready: true,
                awaited_until: None,
            },
            _ => Self::Ready,
        };
    }

    /// Begins a stop, or takes its next step.
    pub(super) fn stop(&mut self, step: Step) {
        *self = Self::Stopping {
            step,
            was_ready: self.was_ready(),
            awaited_until: self.awaited_until(),
        };
    }
}

/// What has happened to a process since its last start.
#[derive(Clone, Default)]
pub(super) struct Life {
    /// When it has first run.
    pub started_at: Option<LocalTime>,
    /// Whether its supervisor has started it before.
    pub is_restart: bool,
    /// Whether a fault had stopped it before this start.
    pub follows_stop: bool,
    /// Its latest crash that it may end for, and what has become of that.
    pub last_crash: Option<(RecentCrash, Judged)>,
    /// How long it stays down if a fault ends it. With `None`, that is until the faults end.
    pub downtime: Option<Duration>,
    /// That of the version which runs.
    pub lifecycle: Option<&'static Lifecycle>,
    pub health: Health,
    /// While its stop signal waits for a request, the time at which it is sent all the same.
    pub stop_due: Option<LocalTime>,
    /// The signal that has asked it to shut down, and when.
    pub signalled: Option<(StopSignal, LocalTime)>,
    /// Whether a fault has stopped all its threads since it was told to stop.
    pub was_suspended: bool,
    /// The signal that one of its children is about to get.
    pub for_child: Option<StopSignal>,
    /// When a fault has last killed one of its children.
    pub lost_child_at: Option<LocalTime>,
    /// What it had last printed when a fault last hit it.
    pub earlier_tail: String,
    /// Whether it has got `EIO` or seen a sync fail.
    pub has_io_error: bool,
    /// Until when it may exit for an error that a strike has given it at a call on a file. That damages nothing.
    pub may_exit_until: Option<LocalTime>,
    /// The worst of those errors.
    pub struck_error: Option<StruckError>,
    /// Whether one of those was an `EIO` at a change.
    pub has_failed_change: bool,
    /// When it is restarted for that, unless the run is over by then.
    pub reset_at: Option<LocalTime>,
}

/// An error that a strike has given a process, the mildest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum StruckError {
    ShortWrite,
    Failure,
    FailureInShutdown,
}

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

impl Life {
    pub(super) fn find_age(&self, now: LocalTime) -> Duration {
        Duration(now.0.saturating_sub(self.started_at.unwrap_or(now).0))
    }

    /// Returns how harsh the end of the process was. That decides which writes it may have lost.
    pub(super) fn find_shutdown(&self, state: State, end: &End, follows_disk_error: bool) -> Shutdown {
        // A process that exits with 0 claims to have written the rest.
        let has_made_good = self.struck_error == Some(StruckError::ShortWrite) && *end == End::Exited(0);
        match state {
            // A failed sync loses writes from the page cache.
            _ if self.has_io_error => Shutdown::PowerCut,
            // It had no room for what it was to save.
            _ if follows_disk_error && !has_made_good => Shutdown::Kill,
            // The rest of a shutdown may take any time.
            _ if self.struck_error == Some(StruckError::FailureInShutdown) => Shutdown::Kill,
            State::Stopping {
                step: Step::Killed(shutdown),
                ..
            } => shutdown,
            State::Stopping { .. } => Shutdown::Gentle,
            _ if *end == End::Exited(0) => Shutdown::Gentle,
            _ => Shutdown::Kill,
        }
    }
}

/// What the ends of a process have shown, and what the run still waits to see of it. This outlasts its restarts.
#[derive(Clone, Default)]
pub(super) struct History {
    /// How often it has ended by itself.
    pub exits: u32,
    /// Its supervised exits since the faults ended, and since it was last stable.
    pub late_exits: u32,
    /// Whether it has been stable since the faults ended. The run does not wait for that twice.
    pub was_stable: bool,
    /// Whether a known failure has ever ended it.
    pub has_known_failure: bool,
    /// Whether its health check has passed although it listened on no port.
    pub has_no_port: bool,
    /// Whether it has been restarted for an I/O error.
    pub was_reset: bool,
    /// After a supervised exit, when it will have run for long enough to be stable.
    pub stable_at: Option<LocalTime>,
    /// After a stop, until when the run goes on to see whether it stays up.
    pub watched_until: Option<LocalTime>,
    /// If a known failure keeps ending it, until when it counts as down even if it is ready.
    pub doubted_until: Option<LocalTime>,
}

impl History {
    pub(super) fn find_deadline(&self) -> Option<LocalTime> {
        let times = [self.stable_at, self.watched_until, self.doubted_until];
        times.into_iter().flatten().min()
    }
}
