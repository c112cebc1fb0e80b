//! Spares the events of a thread that polls with short sleeps, as Go's monitor does every 20 µs.
//!
//! While no other thread of its node runs, such a thread finds nothing new. So it may *oversleep*: it is woken at the
//! node's next event, or after a millisecond at the latest. It then *catches up*. Its clocks show the time at which it
//! should have woken, and each sleep that ends before the present returns at once. So a loop makes as many rounds as it
//! would have made.
//!
//! The thread must not learn of the event that has woken it while its clocks show an earlier time. So its other calls
//! are made in the present, and the first that is not private ends the catching up. That call is late by what was left.
//! Linux allows that too: a sleep may last longer than was asked (nanosleep(2)).

use crate::clock::KernelTime;
use crate::host::Host;
use crate::kernel::Kernel;
use crate::outcome::{Effect, Outcome, SyscallError};
use crate::syscall;
use crate::thread::{ThreadId, Wait};
use squall_tracer::Call;
use std::time::Duration;

const OVERSLEEP_MAX: Duration = Duration::from_millis(1);
/// A thread oversleeps by at most this many times as long as it has polled, so that a short wait stays short.
const OVERSLEEP_FACTOR: u32 = 2;

/// These learn nothing but the time, and so are made at the time that the thread sees.
const CALLS_OF_CLOCKS: [i64; 5] = [
    libc::SYS_clock_gettime,
    libc::SYS_clock_nanosleep,
    libc::SYS_gettimeofday,
    libc::SYS_nanosleep,
    libc::SYS_time,
];

#[derive(Clone, Copy, Default)]
pub(super) struct ShortSleeps {
    /// Since when the thread has made no call but sleeps of at most the timer slack.
    since: Option<KernelTime>,
    /// How late it may be woken from its current sleep.
    pub oversleep: Duration,
}

impl Kernel {
    /// Like [`syscall::dispatch`], for a thread that may be catching up.
    pub(super) fn dispatch_at_its_time(&mut self, id: ThreadId, call: Call, host: &mut dyn Host) -> (Outcome, Effect) {
        let seen = self.clock.seen();
        let leaves_past = self.clock.is_set_back() && !CALLS_OF_CLOCKS.contains(&call.number);
        if leaves_past {
            self.clock.return_to_present(&self.clock_page);
        }
        let (outcome, effect) = syscall::dispatch(self, id, call, host);
        if effect != Effect::Private && self.threads.has(id) {
            self.note_for_short_sleeps(id, &outcome);
            self.clock.return_to_present(&self.clock_page);
        } else if leaves_past {
            // A line of a log must not change the run.
            self.clock.set_back(seen, OVERSLEEP_MAX, &self.clock_page);
        }
        (outcome, effect)
    }

    /// Notes a call that is not private.
    fn note_for_short_sleeps(&mut self, id: ThreadId, outcome: &Outcome) {
        let slack = self.timer_slack();
        let seen = self.clock.seen();
        let thread = self.threads.get(id);
        let is_short = matches!(outcome, Err(SyscallError::Blocked(Wait::Time)))
            && thread.progress.deadline.is_some_and(|it| it.at <= seen + slack);
        let sleeps = &mut thread.schedule.short_sleeps;
        if !is_short || slack > OVERSLEEP_MAX {
            *sleeps = ShortSleeps::default();
            return;
        }
        let polled = seen.since(*sleeps.since.get_or_insert(seen));
        sleeps.oversleep = OVERSLEEP_MAX.min(polled * OVERSLEEP_FACTOR);
    }

    /// Sets the clocks back for a thread whose turn begins, if it has overslept.
    pub(super) fn begin_catching_up(&mut self, id: ThreadId) {
        let thread = self.threads.get(id);
        let oversleep = std::mem::take(&mut thread.schedule.short_sleeps.oversleep);
        let Some(deadline) = thread.progress.deadline.filter(|_| !oversleep.is_zero()) else {
            return;
        };
        // A handler must not see a time before its signal was sent, and a private call can unblock that signal.
        if (thread.pending.to_set() | self.processes[thread.pid].pending.to_set()).is_empty() {
            self.clock.set_back(deadline.at, oversleep, &self.clock_page);
        } else {
            thread.schedule.short_sleeps.since = None;
        }
    }

    /// Lets the fast path of a thread that is about to run answer its missed sleeps. Returns how many it may.
    pub(super) fn offer_missed_sleeps(&mut self) -> u64 {
        let missed = self.clock.now().since(self.clock.seen()).as_nanos() as u64;
        match missed.checked_div(self.rules.timer_slack) {
            None | Some(0) => 0,
            Some(count) => {
                let readings = self.clock.count_free_readings();
                self.clock_page.offer_sleeps(count, self.rules.timer_slack, readings)
            }
        }
    }

    /// Lets the time pass for which the thread has slept without a stop.
    pub(super) fn withdraw_missed_sleeps(&mut self, offered: u64) {
        if offered > 0 {
            // A program can write to the page, so the number there may be any.
            let used = offered.saturating_sub(self.clock_page.withdraw_sleeps());
            self.clock.advance(Duration::from_nanos(used * self.rules.timer_slack));
        }
    }
}
