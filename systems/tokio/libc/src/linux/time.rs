//! Clocks, sleeps and waits.

use super::fail;
use crate::futex::Futex;
use crate::{Clock, Kernel, Waited};
use libc::{c_int, c_uint, c_void, clockid_t, time_t, timespec, timeval};
use std::cell::Cell;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

thread_local! {
    /// What the monotonic clock shows at its next reading, and only then: see [`futex`].
    static NEXT_READING: Cell<Option<Duration>> = const { Cell::new(None) };
}

interpose! {
    fn clock_gettime(id: clockid_t, time: *mut timespec) -> c_int = |kernel| {
        let now = NEXT_READING.take().unwrap_or_else(|| kernel.read_clock(to_clock(id)));
        let now = timespec { tv_sec: now.as_secs() as time_t, tv_nsec: now.subsec_nanos().into() };
        // SAFETY: The caller has room for the result there.
        unsafe { time.write(now) };
        Some(0)
    };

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
            let deadline = now.saturating_add(timeout.unwrap_or_default());
            if is_relative && kernel.read_clock(Clock::Monotonic) < deadline {
                NEXT_READING.set(Some(deadline));
            }
            Some(fail(libc::ETIMEDOUT))
        }
    }
}
