//! The calls that read a clock, or sleep.
//!
//! A process reads the usual clocks from a page, until it has done so too often. So a call of these means that it
//! spins, or measures its own work.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use super::process::{find_process, find_thread};
use crate::abi::{Rusage, Timespec, Timeval, Tms};
use crate::clock::Timeline;
use crate::outcome::{Outcome, Restart, SyscallError, fail, refuse};
use crate::pid::Pid;
use crate::thread::{ThreadId, Wait};
use bytemuck::Zeroable;
use rustix::io::Errno;
use std::time::Duration;

/// The unit of `times`.
const TICK: Duration = Duration::from_millis(10);

fn to_ticks(time: Duration) -> u64 {
    (time.as_nanos() / TICK.as_nanos()) as u64
}

pub(super) enum ClockId {
    Time(Timeline),
    CpuOfProcess(Pid),
    CpuOfThread(ThreadId),
}

pub(super) fn find_clock(caller: &Caller<'_>, id: i32) -> Outcome<ClockId> {
    Ok(match id {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_REALTIME_ALARM | libc::CLOCK_TAI => {
            ClockId::Time(Timeline::Wall)
        }
        // A node is never suspended, and nothing slews its clock, so all of these agree.
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_BOOTTIME
        | libc::CLOCK_BOOTTIME_ALARM => ClockId::Time(Timeline::Monotonic),
        libc::CLOCK_PROCESS_CPUTIME_ID => ClockId::CpuOfProcess(caller.pid),
        libc::CLOCK_THREAD_CPUTIME_ID => ClockId::CpuOfThread(caller.id),
        // A negative number has an ID in its upper bits, inverted, and says in the third whether that is a thread's.
        ..0 if id & 4 == 0 => {
            ClockId::CpuOfProcess(find_process(caller, caller.to_pid(!(id >> 3))).or(fail(Errno::INVAL))?)
        }
        ..0 => ClockId::CpuOfThread(find_by_low_bits(caller, !(id >> 3))?),
        _ => return fail(Errno::INVAL),
    })
}

/// The number of a clock has room for only 28 bits of a thread's ID.
fn find_by_low_bits(caller: &Caller<'_>, bits: i32) -> Outcome<ThreadId> {
    let mut threads = caller.threads().list_of(caller.pid);
    match threads.find(|(_, thread)| (thread.tid.number ^ bits) & 0x0fff_ffff == 0) {
        Some((id, _)) => Ok(id),
        None => find_thread(caller, caller.to_pid(bits)).or(fail(Errno::INVAL)),
    }
}

/// Gives the call its result, but only once the host has caught up with what the node has seen.
fn conclude(caller: &mut Caller<'_>, result: i64) -> Outcome {
    match caller.find_end_of_reading() {
        Some(until) => Err(SyscallError::Delayed { until, result }),
        None => Ok(result),
    }
}

pub(super) fn clock_gettime(caller: &mut Caller<'_>, clock: i32, result: Ptr<Timespec>) -> Outcome {
    let time = match find_clock(caller, clock)? {
        ClockId::Time(timeline) => {
            caller.prepare_clock_reading();
            caller.clock().read(timeline)
        }
        ClockId::CpuOfProcess(pid) => {
            caller.prepare_cpu_reading();
            caller.processes()[pid].cpu_time
        }
        ClockId::CpuOfThread(thread) => {
            caller.prepare_cpu_reading();
            caller.threads()[thread].cpu_time
        }
    };
    caller.store(result, time.into())?;
    conclude(caller, 0)
}

pub(super) fn clock_getres(caller: &mut Caller<'_>, clock: i32, result: Ptr<Timespec>) -> Outcome {
    find_clock(caller, clock)?;
    caller.store_unless_null(result, Duration::from_nanos(1).into())
}

/// `zone` is the minutes west of Greenwich, and the kind of summer time.
pub(super) fn gettimeofday(caller: &mut Caller<'_>, result: Ptr<Timeval>, zone: Ptr<[i32; 2]>) -> Outcome {
    // The page does not answer those who ask for the zone, so they need not be spinning.
    if zone.is_null() {
        caller.prepare_clock_reading();
    }
    caller.store_unless_null(result, caller.clock().read(Timeline::Wall).into())?;
    caller.store_unless_null(zone, [0, 0])?;
    conclude(caller, 0)
}

pub(super) fn time(caller: &mut Caller<'_>, result: Ptr<i64>) -> Outcome {
    caller.prepare_clock_reading();
    let seconds = caller.clock().read(Timeline::Wall).as_secs() as i64;
    caller.store_unless_null(result, seconds)?;
    conclude(caller, seconds)
}

/// A `struct timex` has 26 words. The first says what is to be changed, and the tenth begins the time.
pub(super) fn adjtimex(caller: &mut Caller<'_>, pointer: Ptr<[i64; 26]>) -> Outcome {
    const SINGLE_SHOT_READ: u32 = 0xa001;
    crate::outcome::require(
        [0, SINGLE_SHOT_READ].contains(&(caller.load(pointer)?[0] as u32)),
        Errno::PERM,
    )?;
    let now = Timeval::from(caller.clock().read(Timeline::Wall));
    let mut state = [0; 26];
    state[9..12].copy_from_slice(&[now.seconds, now.microseconds, TICK.as_micros() as i64]);
    caller.store(pointer, state)
}

pub(super) fn clock_adjtime(caller: &mut Caller<'_>, clock: i32, pointer: Ptr<[i64; 26]>) -> Outcome {
    crate::outcome::require(clock == libc::CLOCK_REALTIME, Errno::OPNOTSUPP)?;
    adjtimex(caller, pointer)
}

pub(super) fn nanosleep(caller: &mut Caller<'_>, length: Ptr<Timespec>, left: Ptr<Timespec>) -> Outcome {
    clock_nanosleep(caller, libc::CLOCK_MONOTONIC, Flags(0), length, left)
}

pub(super) fn clock_nanosleep(
    caller: &mut Caller<'_>,
    clock: i32,
    flags: Flags<{ libc::TIMER_ABSTIME }>,
    time: Ptr<Timespec>,
    left: Ptr<Timespec>,
) -> Outcome {
    let timeline = match find_clock(caller, clock)? {
        ClockId::Time(timeline) => timeline,
        // clock_nanosleep(2): a thread cannot sleep on its own CPU time.
        ClockId::CpuOfThread(_) => return fail(Errno::INVAL),
        ClockId::CpuOfProcess(_) => return refuse("computing takes no time, so no thread can wait for it"),
    };
    let time = caller.load(time)?.to_duration()?;
    let is_absolute = flags.has(libc::TIMER_ABSTIME);
    let clock = caller.clock();
    let deadline = if is_absolute {
        clock.when(timeline, time)
    } else {
        clock.after(time)
    };
    let deadline = clock.add_slack(deadline, caller.timer_slack());
    if caller.skip_missed_sleep(deadline) {
        return Ok(0);
    }
    // A sleep of zero is a way to yield.
    if caller.has_reached(Some(deadline)) {
        return Err(SyscallError::Yielded(Ok(0)));
    }
    let outcome = caller.block(Wait::Time, Restart::Never);
    // clock_nanosleep(2): the time that is left is stored only for a relative sleep that a signal has ended.
    if let (Err(SyscallError::Interrupted(_)), Some(rest), false) = (&outcome, caller.measure_time_left(), is_absolute)
    {
        caller.store_unless_null(left, rest.min(time).into())?;
    }
    outcome
}

/// All CPU time counts as the user's.
pub(super) fn to_rusage(cpu_time: Duration) -> Rusage {
    Rusage {
        user: cpu_time.into(),
        // In KiB. The true amount depends on the real machine.
        resident_max: 16 << 10,
        ..Rusage::zeroed()
    }
}

pub(super) fn getrusage(caller: &mut Caller<'_>, who: i32, result: Ptr<Rusage>) -> Outcome {
    caller.prepare_cpu_reading();
    let cpu_time = match who {
        libc::RUSAGE_SELF => caller.process().cpu_time,
        libc::RUSAGE_CHILDREN => caller.process().children_cpu_time,
        libc::RUSAGE_THREAD => caller.thread().cpu_time,
        _ => return fail(Errno::INVAL),
    };
    caller.store(result, to_rusage(cpu_time))?;
    conclude(caller, 0)
}

pub(super) fn times(caller: &mut Caller<'_>, result: Ptr<Tms>) -> Outcome {
    caller.prepare_cpu_reading();
    let process = caller.process();
    let times = Tms {
        user: to_ticks(process.cpu_time),
        children_user: to_ticks(process.children_cpu_time),
        ..Tms::zeroed()
    };
    caller.store_unless_null(result, times)?;
    let uptime = caller.clock().read(Timeline::Monotonic);
    conclude(caller, to_ticks(uptime) as i64)
}
