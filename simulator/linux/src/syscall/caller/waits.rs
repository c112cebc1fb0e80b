//! How the caller waits, wakes others, and spends time.

use super::Caller;
use crate::clock::{Deadline, KernelTime};
use crate::fd::OpenFile;
use crate::fd::table::Fd;
use crate::fs::aio::RequestId;
use crate::futex::FutexKey;
use crate::outcome::{Answer, Effect, Outcome, Restart, SyscallError, require};
use crate::signal::SignalSet;
use crate::syscall::arguments::Ptr;
use crate::thread::Wait;
use rustix::io::Errno;
use std::rc::Rc;
use std::time::Duration;

/// A thread that asks for CPU time this often without waiting is taken to spin until it has used enough.
const CPU_READINGS_MAX: u32 = 64;
/// What any other reading of CPU time takes. Two never give the same.
const CPU_READING_TIME: Duration = Duration::from_micros(1);

impl Caller<'_> {
    /// Gives the call a deadline, unless it got one before it had to wait. Returns whether that has passed.
    pub(crate) fn has_reached(&mut self, deadline: Option<Deadline>) -> bool {
        let progress = &mut self.kernel.threads.get(self.id).progress;
        // A call that is made again keeps its first deadline, or each wake-up would extend its timeout.
        progress.deadline = progress.deadline.or(deadline);
        progress.deadline.is_some_and(|it| self.kernel.clock.is_due(it))
    }

    /// The same, for a deadline that counts from the start of the call.
    pub(crate) fn has_timed_out(&mut self, timeout: Option<Duration>) -> bool {
        self.has_reached(timeout.map(|timeout| self.kernel.clock.after(timeout)))
    }

    /// Returns how much is left of the call's timeout.
    pub(crate) fn measure_time_left(&mut self) -> Option<Duration> {
        let deadline = self.thread().progress.deadline?;
        Some(self.kernel.clock.measure_left(deadline))
    }

    /// Makes the thread wait, unless it has a signal to handle.
    pub(crate) fn block<T>(&self, wait: Wait, restart: Restart) -> Outcome<T> {
        if !self.has_signal() {
            return Err(SyscallError::Blocked(wait));
        }
        Err(SyscallError::Interrupted(restart))
    }

    /// Makes the thread wait for events of a file, or fails with `EAGAIN` once `timeout` has passed.
    pub(crate) fn block_on<T>(
        &mut self,
        fd: Fd,
        open: &Rc<OpenFile>,
        events: u32,
        timeout: Option<Duration>,
    ) -> Outcome<T> {
        require(!self.has_timed_out(timeout), Errno::AGAIN)?;
        self.thread().progress.file = Some((fd, Rc::clone(open)));
        // Linux could not tell a restarted call how much of the timeout is left.
        let restart = if timeout.is_some() {
            Restart::Never
        } else {
            Restart::IfAsked
        };
        self.block(Wait::Events(vec![(Rc::clone(open), events)]), restart)
    }

    /// Gives the thread another mask of signals until the call is over, unless `mask` is null.
    pub(crate) fn use_mask(&mut self, mask: Ptr<SignalSet>, size: usize) -> Outcome<()> {
        // A call that is made again has set its mask already, and must not save that as the thread's own.
        if !mask.is_null() && self.thread().saved_mask.is_none() {
            require(size == size_of::<SignalSet>(), Errno::INVAL)?;
            let mask = self.load(mask)?;
            let thread = self.thread();
            thread.saved_mask = Some(thread.mask);
            self.kernel.set_mask(self.id, mask);
        }
        Ok(())
    }

    /// Makes the threads that wait for a lock on a file try again.
    pub(crate) fn wake_for_files(&mut self) {
        self.kernel.threads.wake_for_files();
    }

    /// Makes the threads that wait for the other end of a FIFO or a Unix socket try again.
    pub(crate) fn wake_for_peers(&mut self) {
        self.kernel.threads.wake_for_peers();
    }

    /// Makes the threads of the process that wait for a request of AIO try again.
    pub(crate) fn wake_for_aio(&mut self) {
        self.kernel.wake_for_aio(self.pid);
    }

    pub(crate) fn complete_request(&mut self, id: RequestId, result: Answer) {
        self.kernel.complete_request(id, result);
    }

    /// Completes the polls of AIO for which the caller itself has made a file ready.
    pub(crate) fn complete_polls(&mut self) {
        self.kernel.complete_polls();
    }

    pub(crate) fn find_futex(&self, address: u64, may_be_shared: bool) -> FutexKey {
        self.kernel.find_futex(self.id, address, may_be_shared)
    }

    pub(crate) fn wake_futex(&mut self, futex: FutexKey, bits: u32, most: usize) -> usize {
        self.kernel.wake_futex(futex, bits, most)
    }

    pub(crate) fn requeue_futex(&mut self, from: FutexKey, to: FutexKey, most: usize) -> usize {
        self.kernel.requeue_futex(from, to, most)
    }

    /// Fires the timers that are due, as one may be as soon as it is set.
    pub(crate) fn expire_timers(&mut self) {
        self.kernel.expire_timers();
    }

    /// Returns how long a sleep lasts at least.
    pub(crate) fn timer_slack(&self) -> Duration {
        self.kernel.timer_slack()
    }

    /// Ends a sleep at once if the thread is catching up, and has missed its end. Returns whether that is so.
    pub(crate) fn skip_missed_sleep(&mut self, end: Deadline) -> bool {
        let is_missed = self.kernel.clock.skip_to(end, &self.kernel.clock_page);
        if is_missed {
            self.effect.raise_to(Effect::Private);
        }
        is_missed
    }

    /// Takes a reading of the clock that the page has not answered.
    pub(crate) fn prepare_clock_reading(&mut self) {
        if self.thread().looping.has_slow_clock() || self.kernel.clock.nudge(&self.kernel.clock_page) {
            // The page would have answered, had we not wanted to let time pass.
            self.effect.raise_to(Effect::Private);
            self.kernel.clock.note_reading();
        } else {
            self.spin_on_clock();
        }
    }

    /// Returns when a reading of the clock is to return, if that takes time.
    pub(crate) fn find_end_of_reading(&mut self) -> Option<KernelTime> {
        match self.thread().looping.time_reading() {
            Some(length) => {
                self.kernel.charge(self.id, length);
                Some(self.kernel.clock.after(length).at)
            }
            None => self.kernel.clock.find_excessive_lead(),
        }
    }

    /// Moves the clocks for a thread that spins on them, which uses CPU time.
    fn spin_on_clock(&mut self) {
        let step = self.kernel.clock.spin(&self.kernel.clock_page);
        self.kernel.charge(self.id, step);
    }

    /// Lets the thread's CPU time move, so that a loop which waits for that ends.
    pub(crate) fn prepare_cpu_reading(&mut self) {
        self.kernel.clock.note_reading();
        if self.kernel.threads.count_cpu_reading(self.id) > CPU_READINGS_MAX {
            self.spin_on_clock();
            self.kernel.clock.publish(&self.kernel.clock_page);
        } else {
            self.kernel.charge(self.id, CPU_READING_TIME);
        }
    }
}
