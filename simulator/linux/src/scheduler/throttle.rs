//! Makes time pass on a node whose threads keep making calls. Computing takes no time, so they would stop the clock.

use crate::clock::KernelTime;
use crate::kernel::Kernel;
use crate::thread::ThreadId;
use std::time::Duration;

/// After this many calls in one event, a node is taken to be busy for a while.
pub(super) const CALLS_MAX: u64 = 20_000;
pub(super) const BUSY_TIME: Duration = Duration::from_millis(1);
/// A thread that is that busy this often in a row probably loops for ever, and its run would take hours. From then on
/// it makes this many times fewer calls, and each pause is this many times longer.
const OVERRUNS_MAX: u32 = 16;
const THROTTLE: u32 = 32;
/// A loop may also wait in each round, as one does that sends requests to its own node. So a node that keeps being busy
/// is slowed too: first to about the speed of a real machine, and then like such a thread.
const MILD_FROM: u32 = 3;
const MILD_THROTTLE: u32 = 8;
const FULL_FROM: u32 = 128;
/// A node that has not been busy for this long is out of its loop.
const CALM_AFTER: Duration = Duration::from_millis(100);

/// How often in a row a node has been busy.
#[derive(Clone, Copy, Default)]
pub(super) struct Overruns {
    count: u32,
    last_at: Option<KernelTime>,
}

impl Overruns {
    fn count_at(self, now: KernelTime) -> u32 {
        let is_recent = self.last_at.is_some_and(|at| now.since(at) < CALM_AFTER);
        if is_recent { self.count } else { 0 }
    }

    fn note(&mut self, now: KernelTime) {
        // Each thread that runs in the same instant is paused for the same overrun.
        self.count = self.count_at(now).saturating_add(u32::from(self.last_at != Some(now)));
        self.last_at = Some(now);
    }
}

impl Kernel {
    /// Returns until when a thread must pause, if its node has made too many calls in this event.
    pub(super) fn find_throttle(&mut self, id: ThreadId) -> Option<KernelTime> {
        let now = self.clock.now();
        let factor = match self.threads.overruns.count_at(now) {
            _ if self.threads[id].schedule.overruns >= OVERRUNS_MAX => THROTTLE,
            ..MILD_FROM => 1,
            MILD_FROM..FULL_FROM => MILD_THROTTLE,
            FULL_FROM.. => THROTTLE,
        };
        if self.threads.calls <= CALLS_MAX / u64::from(factor) {
            return None;
        }
        self.threads.overruns.note(now);
        // A thread that only works through much input is to be slowed no sooner for the milder throttle.
        let weight = u32::from(factor != MILD_THROTTLE);
        let overruns = &mut self.threads.get(id).schedule.overruns;
        *overruns = overruns.saturating_add(weight);
        Some(now + BUSY_TIME * factor)
    }
}
