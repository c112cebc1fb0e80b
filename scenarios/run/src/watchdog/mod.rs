//! Watches runs from another thread: where each one is, whether it still makes progress, and how to go on without it.
//!
//! A thread cannot be ended from outside. Runs are therefore made by a [`WorkerPool`], whose threads own their inputs
//! and can be left behind. A run that is left ends at its next event, if it has one, and its result is never used. A
//! run whose result is used is not touched, so the watchdog changes no digest.
//!
//! `progress` has what one thread shows of its run, and `pool` the threads. This module has the limit and the wording.
//! A loop that also exhausts the memory or the stack is left to `--isolate`.
//!
//! Time does not count while the process is suspended, waits for a processor or checks the history. Outside Linux, the
//! limit is ten times `--stuck-after` in wall time, not counting suspension.

mod pool;
mod progress;
#[cfg(test)]
mod tests;

pub(crate) use pool::count_most_threads;
pub use pool::{Cut, PoolEvent, PoolOptions, Unfinished, Worker, WorkerPool, watch};
pub use progress::{RunUnderWay, WatchedRun, is_abandoned, left_behind, under_way};

use crate::verdict::{Failure, FailureKind};
use serde::{Deserialize, Serialize};
use simulator::Endpoint;
use simulator::internal::pulse::{Beat, Stage};
use squall_scenario::scenario::{Scenario, Setting, SettingValue};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub use squall_base::names::PROCESS;

/// The rule of the property [`PROCESS`] for a run that does not end.
pub const TIMEOUT: &str = "timeout";
/// Ends the message of a failure that [`limit`] has caused.
pub const DECIDED_BY_TIMER: &str = "A real timer has decided this verdict";
/// `system.loops`, with which a run needs no timer to find its spin loops.
pub const LOOPS: Setting = Setting::text(
    "loops",
    "the places of the programs' spin loops, as a report prints them. Without them, a real timer must find each loop",
);
/// The default of [`limit`]. An event takes microseconds, even in an unoptimised build.
pub const LIMIT_DEFAULT: Duration = Duration::from_secs(10);
/// A run that has stood still this long when time runs out may well be stuck, so the whole is no pass.
const SUSPECT: Duration = Duration::from_secs(1);

static LIMIT_MS: AtomicU64 = AtomicU64::new(LIMIT_DEFAULT.as_millis() as u64);

/// Returns the processor time after which a run that stays in one event is stuck.
pub fn limit() -> Duration {
    Duration::from_millis(LIMIT_MS.load(Ordering::Relaxed))
}

/// Makes the spin loops that the timer has found an input of the scenario's runs.
pub fn set_loops(scenario: &mut Scenario, loops: &str) {
    scenario.set(&LOOPS, SettingValue::Word(squall_base::names::intern(loops)));
}

/// Sets the [`limit`] for the whole process.
pub fn set_limit(limit: Duration) {
    let millis = u64::try_from(limit.as_millis()).unwrap_or(u64::MAX);
    LIMIT_MS.store(millis.max(1), Ordering::Relaxed);
}

/// How far a run has come.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Position {
    /// Its latest event.
    pub beat: Beat,
    /// How long it has been there, as [`BusyMeter`](squall_base::clock::BusyMeter) counts.
    pub still: Duration,
    /// What its cluster waits for, if it is still booting. The event and its time are then those of the boot.
    #[serde(default)]
    pub awaited: Option<Awaited>,
}

/// A phrase such as `etcd on n1`. It is interned, so that a position can be copied.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Awaited(&'static str);

impl<'de> Deserialize<'de> for Awaited {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|phrase| Self(squall_base::names::intern(&phrase)))
    }
}

impl Position {
    /// Returns the latest event, as numbered in the trace.
    pub fn event(&self) -> Option<u64> {
        Some(self.beat.event).filter(|event| *event > 0 && self.awaited.is_none())
    }

    /// Returns the node of the latest event.
    pub fn node(&self) -> Option<u32> {
        self.beat.at.and_then(Endpoint::node).map(|node| node.0.into())
    }

    /// Returns whether the run has stood still for long enough that it may be stuck.
    pub fn is_suspect(&self) -> bool {
        self.still >= SUSPECT
    }

    /// Returns the failure of a run that is stuck here for `limit`.
    pub fn to_failure(&self, limit: Duration) -> Failure {
        let culprit = match (self.beat.stage, self.beat.at) {
            (Stage::Handling, Some(Endpoint::Node(_))) => "the node's code",
            (Stage::Handling, Some(Endpoint::Client(_))) => "the client's code, or the system's `request` or `answer`,",
            (Stage::Checking, _) => "a property, or a method of the system that looks at nodes,",
            _ => "a method of the system",
        };
        let message = format!(
            "the run made no progress for {limit:?} of processor time, {}: {culprit} may loop or wait for ever. If it \
             is only slow, raise the limit (--stuck-after, SQUALL_STUCK_AFTER). {DECIDED_BY_TIMER}",
            self.describe_place()
        );
        self.locate(Failure::new(FailureKind::Liveness, PROCESS, TIMEOUT, message))
    }

    /// Adds the event, its time and its node to a failure.
    pub fn locate(&self, failure: Failure) -> Failure {
        Failure {
            event: self.event(),
            time: self.event().map(|_| self.beat.time.0),
            node: self.node(),
            nodes: self.node().into_iter().collect(),
            ..failure
        }
    }

    fn describe_place(&self) -> String {
        if let Some(Awaited(awaited)) = self.awaited {
            let time = simulator::Duration::from_millis(self.beat.time.0 / 1_000_000);
            return format!("in its boot (boot+{time}), waiting for {awaited}");
        }
        let Some(event) = self.event() else {
            return "before its first event".to_owned();
        };
        let at = self.beat.at.map_or_else(String::new, |at| format!(" on {at}"));
        let event = format!("event {event}{at} (t={})", simulator::Duration(self.beat.time.0));
        match self.beat.stage {
            Stage::Preparing | Stage::Handling => format!("in {event}"),
            Stage::Checking => format!("in the checks after {event}"),
            Stage::Concluding => format!("in the check of its history after {event}"),
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe_place())?;
        if self.is_suspect() {
            write!(f, ", without progress for {} s", self.still.as_secs())?;
        } else if self.beat.is_stalled {
            f.write_str(", while the cluster is stalled")?;
        }
        Ok(())
    }
}
