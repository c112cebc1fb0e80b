//! The calls that set timers.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use super::time::{ClockId, find_clock};
use crate::abi::{Itimerspec, Itimerval, Sigevent, Siginfo};
use crate::clock::{Clock, Timeline};
use crate::fd::File;
use crate::fd::table::Fd;
use crate::outcome::{Outcome, fail, require};
use crate::signal::SIGNALS;
use crate::timer::{SignalTimer, Timer, Timerfd, Timers};
use bytemuck::Zeroable;
use libc::ITIMER_REAL;
use rustix::io::Errno;
use std::rc::Rc;
use std::time::Duration;

const NO_CPU_TIME: &str = "a timer of CPU time never expires, since computing takes no time";

/// Sets one of the caller's three timers of `setitimer`, and returns what was left of it, and its interval.
fn set_itimer(caller: &mut Caller<'_>, which: i32, value: Duration, interval: Duration) -> (Duration, Duration) {
    // getitimer(2): `ITIMER_REAL` counts real time, and the other two count CPU time.
    let mut timer = match which {
        ITIMER_REAL => Timer::new(Timeline::Monotonic),
        _ => Timer::of_cpu_time(),
    };
    timer.set(value, interval, false, caller.clock());
    let alarm = SignalTimer {
        timer,
        signal: Some(Siginfo {
            user: 0,
            ..Siginfo::new(libc::SIGALRM, libc::SI_KERNEL, 0)
        }),
        thread: None,
        overrun: 0,
    };
    let key = (caller.pid, Timers::ALARM - which);
    let old = caller.timers().signalling.insert(key, alarm);
    old.map(|old| old.timer.get(caller.clock())).unwrap_or_default()
}

pub(super) fn alarm(caller: &mut Caller<'_>, seconds: u32) -> Outcome {
    let (left, _) = set_itimer(caller, ITIMER_REAL, Duration::from_secs(seconds.into()), Duration::ZERO);
    // The time that was left is rounded, but never to 0, which would mean that no alarm was set.
    let rounded = (left + Duration::from_millis(500)).as_secs();
    Ok(rounded.max((!left.is_zero()).into()) as i64)
}

fn to_itimerval((value, interval): (Duration, Duration)) -> Itimerval {
    Itimerval {
        interval: interval.into(),
        value: value.into(),
    }
}

pub(super) fn setitimer(caller: &mut Caller<'_>, which: i32, new: Ptr<Itimerval>, old: Ptr<Itimerval>) -> Outcome {
    // getitimer(2): Linux takes a null value for one that disarms the timer.
    let new = caller.load_unless_null(new)?.unwrap_or(Itimerval::zeroed());
    let value = new.value.to_duration()?;
    let interval = new.interval.to_duration()?;
    require((ITIMER_REAL..=libc::ITIMER_PROF).contains(&which), Errno::INVAL)?;
    if which != ITIMER_REAL && !value.is_zero() {
        caller.note_ignored(NO_CPU_TIME);
    }
    let before = set_itimer(caller, which, value, if value.is_zero() { value } else { interval });
    caller.store_unless_null(old, to_itimerval(before))
}

pub(super) fn getitimer(caller: &mut Caller<'_>, which: i32, result: Ptr<Itimerval>) -> Outcome {
    require((ITIMER_REAL..=libc::ITIMER_PROF).contains(&which), Errno::INVAL)?;
    let key = (caller.pid, Timers::ALARM - which);
    let timer = caller.timers().signalling.get(&key).map(|it| it.timer);
    let state = timer.map(|timer| timer.get(caller.clock()));
    caller.store(result, to_itimerval(state.unwrap_or_default()))
}

pub(super) fn timer_create(caller: &mut Caller<'_>, clock: i32, event: Ptr<Sigevent>, result: Ptr<i32>) -> Outcome {
    let timer = if let ClockId::Time(timeline) = find_clock(caller, clock)? {
        Timer::new(timeline)
    } else {
        caller.note_ignored(NO_CPU_TIME);
        Timer::of_cpu_time()
    };
    let pid = caller.pid;
    let timers = &caller.timers().signalling;
    let id = (0..)
        .find(|id| !timers.contains_key(&(pid, *id)))
        .expect("memory ends before the numbers do");
    // timer_create(2): without an event, the timer sends `SIGALRM`, with its own ID as the value.
    let event = caller.load_unless_null(event)?.unwrap_or(Sigevent {
        value: id as u64,
        signal: libc::SIGALRM,
        notify: libc::SIGEV_SIGNAL,
        ..Sigevent::zeroed()
    });
    let threads = caller.threads();
    let thread = match event.notify {
        libc::SIGEV_NONE | libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => None,
        // timer_create(2): the thread must be of the caller's process.
        libc::SIGEV_THREAD_ID
            if let Some(id) = threads
                .find(caller.to_pid(event.thread))
                .filter(|id| threads[*id].pid == pid) =>
        {
            Some(id)
        }
        _ => return fail(Errno::INVAL),
    };
    let sends = event.notify != libc::SIGEV_NONE;
    require(!sends || (1..=SIGNALS).contains(&event.signal), Errno::INVAL)?;
    let info = Siginfo {
        value: event.value,
        ..Siginfo::new(event.signal, libc::SI_TIMER, id)
    };
    caller.store(result, id)?;
    let timer = SignalTimer {
        timer,
        signal: sends.then_some(info),
        thread,
        overrun: 0,
    };
    caller.timers().signalling.insert((pid, id), timer);
    Ok(0)
}

fn find_timer<'a>(caller: &'a mut Caller<'_>, id: i32) -> Outcome<&'a mut SignalTimer> {
    let pid = caller.pid;
    // The timers of `setitimer` are in the same table, but have no ID that a program could name.
    let found = caller
        .timers()
        .signalling
        .get_mut(&(pid, id))
        .filter(|_| id > Timers::ALARM);
    found.map_or(fail(Errno::INVAL), Ok)
}

fn describe(timer: &Timer, clock: &Clock) -> Itimerspec {
    let (value, interval) = timer.get(clock);
    Itimerspec {
        interval: interval.into(),
        value: value.into(),
    }
}

/// Sets a timer, and returns how it was.
fn set(timer: &mut Timer, new: Itimerspec, is_absolute: bool, clock: &Clock) -> Outcome<Itimerspec> {
    let old = describe(timer, clock);
    timer.set(
        new.value.to_duration()?,
        new.interval.to_duration()?,
        is_absolute,
        clock,
    );
    Ok(old)
}

pub(super) fn timer_settime(
    caller: &mut Caller<'_>,
    id: i32,
    flags: Flags<{ libc::TIMER_ABSTIME }>,
    new: Ptr<Itimerspec>,
    old: Ptr<Itimerspec>,
) -> Outcome {
    let new = caller.load(new)?;
    let mut timer = find_timer(caller, id)?.timer;
    let before = set(&mut timer, new, flags.has(libc::TIMER_ABSTIME), caller.clock())?;
    find_timer(caller, id)?.timer = timer;
    // A time in the past is due at once.
    caller.expire_timers();
    caller.store_unless_null(old, before)
}

pub(super) fn timer_gettime(caller: &mut Caller<'_>, id: i32, result: Ptr<Itimerspec>) -> Outcome {
    let timer = find_timer(caller, id)?.timer;
    caller.store(result, describe(&timer, caller.clock()))
}

pub(super) fn timer_getoverrun(caller: &mut Caller<'_>, id: i32) -> Outcome {
    Ok(find_timer(caller, id)?.overrun.into())
}

pub(super) fn timer_delete(caller: &mut Caller<'_>, id: i32) -> Outcome {
    find_timer(caller, id)?;
    let key = (caller.pid, id);
    caller.timers().signalling.remove(&key);
    Ok(0)
}

pub(super) fn timerfd_create(
    caller: &mut Caller<'_>,
    clock: i32,
    flags: Flags<{ libc::TFD_CLOEXEC | libc::TFD_NONBLOCK }>,
) -> Outcome {
    let timeline = match clock {
        libc::CLOCK_REALTIME => Timeline::Wall,
        libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME => Timeline::Monotonic,
        _ => return fail(Errno::INVAL),
    };
    let timerfd = Timerfd {
        timer: Timer::new(timeline),
        expirations: 0,
    };
    let open = caller.open(File::Timerfd(timerfd), flags.0 | libc::O_RDWR);
    caller.timers().timerfds.push(Rc::downgrade(&open));
    caller.install_from(0, open, flags.has(libc::TFD_CLOEXEC))
}

pub(super) fn timerfd_settime(
    caller: &mut Caller<'_>,
    fd: Fd,
    flags: Flags<{ libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET }>,
    new: Ptr<Itimerspec>,
    old: Ptr<Itimerspec>,
) -> Outcome {
    let new = caller.load(new)?;
    if flags.has(libc::TFD_TIMER_CANCEL_ON_SET) {
        caller.note_ignored("a step of the clock moves a timer, and never cancels it");
    }
    let before = match &mut *caller.file(fd)?.file.borrow_mut() {
        File::Timerfd(timerfd) => {
            let before = set(
                &mut timerfd.timer,
                new,
                flags.has(libc::TFD_TIMER_ABSTIME),
                caller.clock(),
            )?;
            // timerfd_create(2): a read counts the expirations since the timer was last set.
            timerfd.expirations = 0;
            before
        }
        _ => return fail(Errno::INVAL),
    };
    caller.expire_timers();
    caller.store_unless_null(old, before)
}

pub(super) fn timerfd_gettime(caller: &mut Caller<'_>, fd: Fd, result: Ptr<Itimerspec>) -> Outcome {
    match &*caller.file(fd)?.file.borrow() {
        File::Timerfd(timerfd) => caller.store(result, describe(&timerfd.timer, caller.clock())),
        _ => fail(Errno::INVAL),
    }
}
