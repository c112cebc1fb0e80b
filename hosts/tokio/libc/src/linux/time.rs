//! Clocks, sleeps and waits.

use super::{Symbol, fail};
use crate::futex::Futex;
use crate::thread::{ask, read_clock_page};
use crate::{Clock, Kernel, Waited};
use libc::{c_int, c_uint, c_void, clockid_t, time_t, timespec, timeval};
use std::cell::Cell;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

thread_local! {
    /// What the monotonic clock shows at its next reading, and only then: see [`futex`].
    static NEXT_READING: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Unlike the functions of `interpose!`, this tries the kernel's page before it asks the kernel.
// SAFETY: This is meant to replace the library's symbol, and has its signature.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(id: clockid_t, time: *mut timespec) -> c_int {
    if id == libc::CLOCK_MONOTONIC
        && NEXT_READING.get().is_none()
        && let Some((seconds, nanoseconds)) = read_clock_page()
    {
        // SAFETY: The caller has room for the result there.
        unsafe { time.write(to_timespec(seconds, nanoseconds)) };
        return 0;
    }
    // SAFETY: These are our caller's arguments.
    unsafe { ask_for_time(id, time) }
}

/// # Safety
/// The arguments must be valid for `clock_gettime`.
#[inline(never)]
unsafe extern "C" fn ask_for_time(id: clockid_t, time: *mut timespec) -> c_int {
    static REAL: Symbol = Symbol::new("clock_gettime\0");
    type Function = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;
    let Some(now) = ask(|kernel| NEXT_READING.take().unwrap_or_else(|| kernel.read_clock(to_clock(id)))) else {
        // SAFETY: The symbol is the library's function of that name, and gets our caller's arguments unchanged.
        return unsafe { std::mem::transmute::<*mut c_void, Function>(REAL.find())(id, time) };
    };
    // SAFETY: The caller has room for the result there.
    unsafe { time.write(to_timespec(now.as_secs(), now.subsec_nanos())) };
    0
}

fn to_timespec(seconds: u64, nanoseconds: u32) -> timespec {
    timespec {
        tv_sec: seconds as time_t,
        tv_nsec: nanoseconds.into(),
    }
}

interpose! {
    fn gettimeofday(time: *mut timeval, zone: *mut c_void) -> c_int = |kernel| {
        let now = kernel.read_clock(Clock::Wall);
        let now = timeval { tv_sec: now.as_secs() as time_t, tv_usec: now.subsec_micros().into() };
        if !time.is_null() {
            // SAFETY: The caller has room for the result there.
            unsafe { time.write(now) };
        }
        Some(0)
    };

    fn time(copy: *mut time_t) -> time_t = |kernel| {
        let now = kernel.read_clock(Clock::Wall).as_secs() as time_t;
        if !copy.is_null() {
            // SAFETY: The caller has room for the result there.
            unsafe { copy.write(now) };
        }
        Some(now)
    };

    fn nanosleep(length: *const timespec, rest: *mut timespec) -> c_int = |kernel| {
        // SAFETY: The caller has passed a time.
        sleep(kernel, unsafe { read_time(length) }?)
    };

    fn clock_nanosleep(id: clockid_t, flags: c_int, time: *const timespec, rest: *mut timespec) -> c_int = |kernel| {
        // SAFETY: The caller has passed a time.
        let mut length = unsafe { read_time(time) }?;
        if flags & libc::TIMER_ABSTIME != 0 {
            length = length.saturating_sub(kernel.read_clock(to_clock(id)));
        }
        sleep(kernel, length)
    };

    fn usleep(microseconds: c_uint) -> c_int = |kernel| sleep(kernel, Duration::from_micros(microseconds.into()));

    fn sched_yield() -> c_int = |kernel| {
        kernel.yield_thread();
        None
    };
}

fn to_clock(id: clockid_t) -> Clock {
    match id {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => Clock::Wall,
        _ => Clock::Monotonic,
    }
}

/// # Safety
/// `time` must be null or readable.
unsafe fn read_time(time: *const timespec) -> Option<Duration> {
    // SAFETY: The caller promises it.
    let time = unsafe { time.as_ref() }?;
    Some(Duration::new(
        time.tv_sec.try_into().ok()?,
        time.tv_nsec.try_into().ok()?,
    ))
}

fn sleep(kernel: &dyn Kernel, length: Duration) -> Option<c_int> {
    (kernel.wait(None, Some(length)) != Waited::Declined).then_some(0)
}

/// Answers the system call `futex` if it is a wait.
///
/// # Safety
/// The arguments must be valid for that call.
#[inline]
pub(super) unsafe fn futex(
    kernel: &dyn Kernel,
    word: *mut u32,
    operation: c_int,
    expected: u32,
    time: *const timespec,
) -> Option<c_int> {
    let is_relative = match operation & !libc::FUTEX_PRIVATE_FLAG {
        libc::FUTEX_WAIT => true,
        libc::FUTEX_WAIT_BITSET => false,
        _ => return None,
    };
    // SAFETY: A wait has a word that outlives it, and a time or null.
    let (word, time) = unsafe { (AtomicU32::from_ptr(word), read_time(time)) };
    let now = kernel.read_clock(Clock::Monotonic);
    let timeout = time.map(|time| if is_relative { time } else { time.saturating_sub(now) });
    match kernel.wait(Some(&Futex::new(word, expected)), timeout) {
        Waited::Declined => None,
        Waited::Woken => Some(0),
        Waited::TimedOut => {
            // `std` gives a deadline and believes the result. `parking_lot` gives a length, ignores the result and
            // reads the clock. If the kernel has cut the wait short, it would wait again for ever.
            if is_relative {
                let deadline = now.saturating_add(timeout.unwrap_or_default());
                if kernel.read_clock(Clock::Monotonic) < deadline {
                    NEXT_READING.set(Some(deadline));
                }
            }
            Some(fail(libc::ETIMEDOUT))
        }
    }
}
