//! Timers: those that send a signal, and those behind a `timerfd`.

use crate::abi::Siginfo;
use crate::clock::{Clock, Deadline, KernelTime, Timeline};
use crate::copy::Copier;
use crate::fd::{File, OpenFile};
use crate::kernel::Kernel;
use crate::pid::Pid;
use crate::thread::ThreadId;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

/// When something happens, once or again and again.
#[derive(Clone, Copy)]
pub(crate) struct Timer {
    pub timeline: Timeline,
    /// `None` while it is disarmed.
    due: Option<Deadline>,
    interval: Duration,
    /// For a timer of CPU time, what is left of it. Computing takes no time, so that stays as it was set.
    cpu_time_left: Option<Duration>,
}

impl Timer {
    pub(crate) fn new(timeline: Timeline) -> Self {
        Self {
            timeline,
            due: None,
            interval: Duration::ZERO,
            cpu_time_left: None,
        }
    }

    pub(crate) fn of_cpu_time() -> Self {
        Self {
            cpu_time_left: Some(Duration::ZERO),
            ..Self::new(Timeline::Monotonic)
        }
    }

    /// Arms it, or disarms it if `value` is zero.
    pub(crate) fn set(&mut self, value: Duration, interval: Duration, is_absolute: bool, clock: &Clock) {
        self.interval = interval;
        if let Some(left) = &mut self.cpu_time_left {
            *left = value;
            return;
        }
        let due = if is_absolute {
            clock.when(self.timeline, value)
        } else {
            clock.after(value)
        };
        // timer_settime(2): a value of zero disarms the timer, whether or not the time is absolute.
        self.due = (!value.is_zero()).then_some(due);
    }

    /// Returns the time that is left, which is zero only if it is disarmed, and the interval.
    pub(crate) fn get(&self, clock: &Clock) -> (Duration, Duration) {
        let left = self
            .due
            .map(|due| clock.measure_left(due).max(Duration::from_micros(1)));
        (left.or(self.cpu_time_left).unwrap_or_default(), self.interval)
    }

    /// Returns how often it has expired since the last call.
    fn take_expirations(&mut self, now: KernelTime) -> u64 {
        let Some(due) = self.due.as_mut().filter(|due| due.at <= now) else {
            return 0;
        };
        let interval = u64::try_from(self.interval.as_nanos()).unwrap_or(u64::MAX);
        // An interval of zero means that the timer expires once.
        let Some(missed) = (now.as_nanos() - due.at.as_nanos()).checked_div(interval) else {
            self.due = None;
            return 1;
        };
        // The next expiration stays on the timer's own grid, however late this one is noticed.
        due.at = due.at + Duration::from_nanos((missed + 1).saturating_mul(interval));
        missed + 1
    }

    fn follow_step(&mut self, step: i64) {
        if let Some(due) = &mut self.due {
            due.follow_step(step);
        }
    }
}

/// A timer of `timer_create`, or one of `alarm` and `setitimer`.
#[derive(Clone)]
pub(crate) struct SignalTimer {
    pub timer: Timer,
    /// What it sends, if anything.
    pub signal: Option<Siginfo>,
    /// The thread to which it sends, if not to the process.
    pub thread: Option<ThreadId>,
    /// How many more expirations its last signal stands for.
    pub overrun: u32,
}

/// What a `timerfd` stands for.
#[derive(Clone)]
pub(crate) struct Timerfd {
    pub timer: Timer,
    /// Since it was last read or set.
    pub expirations: u64,
}

#[derive(Default)]
pub(crate) struct Timers {
    /// By their process, and their ID in that.
    pub signalling: BTreeMap<(Pid, i32), SignalTimer>,
    pub timerfds: Vec<Weak<OpenFile>>,
}

impl Timers {
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        Self {
            signalling: self.signalling.clone(),
            timerfds: copier.copy_files(&self.timerfds),
        }
    }

    /// The ID of the timer of `alarm`. The other two of `setitimer` lie below, and those of `timer_create` above.
    pub(crate) const ALARM: i32 = -1;

    pub(crate) fn deadline(&self) -> Option<KernelTime> {
        let signalling = self.signalling.values().filter(|it| it.signal.is_some());
        let mut deadlines: Vec<Deadline> = signalling.filter_map(|it| it.timer.due).collect();
        // Nobody can be waiting for one that is readable already, so it may catch up later.
        self.visit_timerfds(|_, timerfd| deadlines.extend(timerfd.timer.due.filter(|_| timerfd.expirations == 0)));
        deadlines.iter().map(|deadline| deadline.at).min()
    }

    pub(crate) fn follow_step(&mut self, step: i64) {
        for signalling in self.signalling.values_mut() {
            signalling.timer.follow_step(step);
        }
        self.visit_timerfds(|_, timerfd| timerfd.timer.follow_step(step));
    }

    pub(crate) fn remove_all(&mut self, pid: Pid) {
        self.signalling.retain(|(owner, _), _| *owner != pid);
    }

    fn visit_timerfds(&self, mut visit: impl FnMut(&Rc<OpenFile>, &mut Timerfd)) {
        for open in self.timerfds.iter().filter_map(Weak::upgrade) {
            if let File::Timerfd(timerfd) = &mut *open.file.borrow_mut() {
                visit(&open, timerfd);
            }
        }
    }
}

impl Kernel {
    pub(crate) fn expire_timers(&mut self) {
        let now = self.clock.now();
        self.timers.timerfds.retain(|timerfd| timerfd.strong_count() > 0);
        self.timers.visit_timerfds(|open, timerfd| {
            let expirations = timerfd.timer.take_expirations(now);
            if expirations > 0 {
                timerfd.expirations += expirations;
                open.changes.note();
            }
        });
        let mut expired = Vec::new();
        for (key, signalling) in &mut self.timers.signalling {
            let expirations = signalling.timer.take_expirations(now);
            if let Some(info) = signalling.signal.filter(|_| expirations > 0) {
                expired.push((*key, signalling.thread, info, expirations as u32));
            }
        }
        for (key, thread, info, expirations) in expired {
            self.send_timer_signal(key, thread, info, expirations);
        }
    }

    fn send_timer_signal(&mut self, key: (Pid, i32), thread: Option<ThreadId>, mut info: Siginfo, expirations: u32) {
        let (pid, id) = key;
        let pending = match thread {
            // The thread of `SIGEV_THREAD_ID` may have ended, and then nobody gets the signal.
            Some(thread) if !self.threads.has(thread) => return,
            Some(thread) => &mut self.threads.get(thread).pending,
            None => &mut self.processes.get(pid).pending,
        };
        let signalling = self.timers.signalling.get_mut(&key).expect("it has just expired");
        // A timer has at most one signal on its way. Further expirations are counted in that.
        if let Some(queued) = pending.find_of_timer(id) {
            queued.user = queued.user.saturating_add(expirations);
            signalling.overrun = queued.user;
            return;
        }
        // timer_getoverrun(2): the count leaves out the expiration that has sent the signal. `alarm` has no such count.
        if id != Timers::ALARM {
            signalling.overrun = expirations.saturating_sub(1);
            info.user = signalling.overrun;
        }
        match thread {
            Some(thread) => self.signal_thread(thread, info),
            None => self.signal_process(pid, info),
        }
    }
}
