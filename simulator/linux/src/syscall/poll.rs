//! The calls that wait for several descriptors: `epoll`, `poll` and `select`.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use crate::abi::{EpollEvent, Pollfd, Timespec, Timeval};
use crate::fd::epoll::Epoll;
use crate::fd::table::Fd;
use crate::fd::{ERROR, File, HUNG_UP, IN, OUT, OpenFile};
use crate::outcome::{Outcome, Restart, SyscallError, fail, require};
use crate::signal::SignalSet;
use crate::thread::Wait;
use bytemuck::{Pod, Zeroable};
use rustix::io::Errno;
use std::rc::Rc;
use std::time::Duration;

type Wanted = Vec<(Rc<OpenFile>, u32)>;

/// A negative number of milliseconds means for ever.
fn to_timeout(milliseconds: i32) -> Option<Duration> {
    milliseconds.try_into().ok().map(Duration::from_millis)
}

/// Ends a call that has found `ready` descriptors, or makes it wait for those that it has `wanted`.
fn conclude(caller: &mut Caller<'_>, ready: usize, wanted: impl Into<Wanted>, timeout: Option<Duration>) -> Outcome {
    if ready > 0 {
        return Ok(ready as i64);
    }
    // A mask that the call has set may let a pending signal through, even if the call does not wait.
    let has_signal = caller.has_signal();
    if timeout == Some(Duration::ZERO) && !has_signal {
        // An event loop may poll without a timeout again and again. The other threads must run meanwhile.
        Err(SyscallError::Yielded(Ok(0)))
    } else if caller.has_timed_out(timeout) && !has_signal {
        Ok(0)
    } else {
        // signal(7): these calls are never restarted, whatever `SA_RESTART` says.
        caller.block(Wait::Events(wanted.into()), Restart::Never)
    }
}

pub(super) fn epoll_create(caller: &mut Caller<'_>, size: i32) -> Outcome {
    // epoll_create(2): the size is ignored, but must be positive.
    require(size > 0, Errno::INVAL)?;
    epoll_create1(caller, Flags(0))
}

pub(super) fn epoll_create1(caller: &mut Caller<'_>, flags: Flags<{ libc::EPOLL_CLOEXEC }>) -> Outcome {
    caller.install(File::Epoll(Epoll::default()), flags.0 | libc::O_RDWR)
}

pub(super) fn epoll_ctl(caller: &mut Caller<'_>, epoll: Fd, operation: i32, fd: Fd, event: Ptr<EpollEvent>) -> Outcome {
    // epoll_ctl(2): `EPOLL_CTL_DEL` ignores the event, which may be null.
    let wanted = if operation == libc::EPOLL_CTL_DEL {
        Zeroable::zeroed()
    } else {
        caller.load(event)?
    };
    let open = caller.file(epoll)?;
    let target = caller.any_file(fd)?;
    match &*target.file.borrow() {
        // Tokio keeps one socket for signals in a static, which may be from before the run. Nothing arrives there.
        File::Blank => return Ok(0),
        // epoll_ctl(2): the file does not support `epoll`.
        file if !file.is_pollable() => return fail(Errno::PERM),
        // epoll_ctl(2): an instance cannot watch itself, nor close a circle of instances.
        _ if target.id == open.id => return fail(Errno::INVAL),
        File::Epoll(inner) if operation == libc::EPOLL_CTL_ADD && inner.leads_to(&open) => return fail(Errno::LOOP),
        _ => {}
    }
    let File::Epoll(epoll) = &mut *open.file.borrow_mut() else {
        return fail(Errno::INVAL);
    };
    match operation {
        libc::EPOLL_CTL_ADD => epoll.add(fd, &target, wanted, &mut caller.poller())?,
        libc::EPOLL_CTL_MOD => epoll.modify(fd, &target, wanted, &mut caller.poller())?,
        libc::EPOLL_CTL_DEL => epoll.remove(fd, &target)?,
        _ => return fail(Errno::INVAL),
    }
    Ok(0)
}

pub(super) fn epoll_wait(
    caller: &mut Caller<'_>,
    fd: Fd,
    events: Ptr<EpollEvent>,
    most: i32,
    milliseconds: i32,
) -> Outcome {
    wait_for_epoll(caller, fd, events, most, to_timeout(milliseconds))
}

pub(super) fn epoll_pwait(
    caller: &mut Caller<'_>,
    fd: Fd,
    events: Ptr<EpollEvent>,
    most: i32,
    milliseconds: i32,
    mask: Ptr<SignalSet>,
    mask_size: usize,
) -> Outcome {
    caller.use_mask(mask, mask_size)?;
    wait_for_epoll(caller, fd, events, most, to_timeout(milliseconds))
}

pub(super) fn epoll_pwait2(
    caller: &mut Caller<'_>,
    fd: Fd,
    events: Ptr<EpollEvent>,
    most: i32,
    timeout: Ptr<Timespec>,
    mask: Ptr<SignalSet>,
    mask_size: usize,
) -> Outcome {
    let timeout = caller.load_timeout(timeout)?;
    caller.use_mask(mask, mask_size)?;
    wait_for_epoll(caller, fd, events, most, timeout)
}

fn wait_for_epoll(
    caller: &mut Caller<'_>,
    fd: Fd,
    buffer: Ptr<EpollEvent>,
    most: i32,
    timeout: Option<Duration>,
) -> Outcome {
    let open = caller.file(fd)?;
    let (events, readable) = match &mut *open.file.borrow_mut() {
        File::Epoll(epoll) if most > 0 => {
            epoll.prune();
            epoll.report(most as usize, &mut caller.poller())
        }
        _ => return fail(Errno::INVAL),
    };
    caller.store_bytes(buffer.cast(), bytemuck::cast_slice(&events))?;
    if let Some(fd) = readable {
        caller.expect_read(fd);
    }
    caller.thread().progress.file = Some((fd, Rc::clone(&open)));
    conclude(caller, events.len(), [(open, IN)], timeout)
}

pub(super) fn poll(caller: &mut Caller<'_>, fds: Ptr<Pollfd>, count: u32, milliseconds: i32) -> Outcome {
    wait_for_list(caller, fds, count, to_timeout(milliseconds))
}

pub(super) fn ppoll(
    caller: &mut Caller<'_>,
    fds: Ptr<Pollfd>,
    count: u32,
    timeout: Ptr<Timespec>,
    mask: Ptr<SignalSet>,
    mask_size: usize,
) -> Outcome {
    let length = caller.load_timeout(timeout)?;
    caller.use_mask(mask, mask_size)?;
    let outcome = wait_for_list(caller, fds, count, length);
    store_time_left(caller, timeout, outcome)
}

fn wait_for_list(caller: &mut Caller<'_>, fds: Ptr<Pollfd>, count: u32, timeout: Option<Duration>) -> Outcome {
    // poll(2): more entries than `RLIMIT_NOFILE` give `EINVAL`.
    require(
        u64::from(count) <= caller.process().limit(libc::RLIMIT_NOFILE),
        Errno::INVAL,
    )?;
    let mut entries = caller.load_array(fds, count as usize)?;
    let mut wanted = Wanted::new();
    for entry in &mut entries {
        entry.returned = match caller.file(Fd(entry.fd)) {
            Ok(open) => {
                let events = caller.poller().find_events(&open, entry.events.into());
                wanted.push((open, entry.events.into()));
                events as u16
            }
            // poll(2): an entry with a negative descriptor is ignored.
            Err(_) if entry.fd < 0 => 0,
            // poll(2): a closed descriptor is no error of the call, but an event of its entry.
            Err(_) => libc::POLLNVAL as u16,
        };
    }
    caller.store_bytes(fds.cast(), bytemuck::cast_slice(&entries))?;
    let ready = entries.iter().filter(|entry| entry.returned != 0).count();
    conclude(caller, ready, wanted, timeout)
}

/// Tells the program how much of its timeout is left, once its call is over.
fn store_time_left<T: Pod + From<Duration>>(caller: &mut Caller<'_>, timeout: Ptr<T>, outcome: Outcome) -> Outcome {
    if let Some(left) = caller
        .measure_time_left()
        .filter(|_| !matches!(outcome, Err(SyscallError::Blocked(_))))
    {
        // The program may keep its timeout in memory that cannot be written.
        _ = caller.store(timeout, left.into());
    }
    outcome
}

pub(super) fn select(
    caller: &mut Caller<'_>,
    count: i32,
    read: Ptr<u64>,
    write: Ptr<u64>,
    urgent: Ptr<u64>,
    timeout: Ptr<Timeval>,
) -> Outcome {
    let length = caller.load_unless_null(timeout)?.map(|time| {
        // This call takes any number of microseconds.
        let seconds = time.seconds.saturating_add(time.microseconds / 1_000_000);
        let microseconds = time.microseconds % 1_000_000;
        Timeval { seconds, microseconds }.to_duration()
    });
    let outcome = wait_for_sets(caller, count, [read, write, urgent], length.transpose()?);
    store_time_left(caller, timeout, outcome)
}

/// `mask` leads to the address and the size of the mask.
pub(super) fn pselect6(
    caller: &mut Caller<'_>,
    count: i32,
    read: Ptr<u64>,
    write: Ptr<u64>,
    urgent: Ptr<u64>,
    timeout: Ptr<Timespec>,
    mask: Ptr<[u64; 2]>,
) -> Outcome {
    let length = caller.load_timeout(timeout)?;
    if let Some([address, size]) = caller.load_unless_null(mask)? {
        caller.use_mask(Ptr::new(address), size as usize)?;
    }
    let outcome = wait_for_sets(caller, count, [read, write, urgent], length);
    store_time_left(caller, timeout, outcome)
}

fn wait_for_sets(caller: &mut Caller<'_>, count: i32, sets: [Ptr<u64>; 3], timeout: Option<Duration>) -> Outcome {
    require(count >= 0, Errno::INVAL)?;
    // Linux looks no further than its table of descriptors reaches, and programs pass their limit for `count`.
    let highest = caller.process().descriptors.list().last().map_or(0, |(fd, _)| fd.0);
    let count = (count as usize).min((highest as usize + 1).next_power_of_two().max(64));
    let mut wanted = Wanted::new();
    let mut results = Vec::new();
    let mut ready = 0;
    // No descriptor ever has urgent data.
    // select(2): an error makes a descriptor both readable and writable, and a hang-up makes it readable.
    let events_of_sets = [IN | HUNG_UP | ERROR, OUT | ERROR, 0];
    for (set, events) in sets.into_iter().zip(events_of_sets).filter(|(set, _)| !set.is_null()) {
        let asked = caller.load_array(set, count.div_ceil(64))?;
        let mut found = vec![0_u64; asked.len()];
        for number in (0..count).filter(|number| asked[number / 64] >> (number % 64) & 1 == 1) {
            let open = caller.file(Fd(number as i32))?;
            match caller.poller().find_events(&open, events) {
                0 if events != 0 => wanted.push((open, events)),
                present if present & events != 0 => {
                    found[number / 64] |= 1 << (number % 64);
                    ready += 1;
                }
                // A hang-up that does not count for this set would end the wait at once, again and again.
                _ => {}
            }
        }
        results.push((set, found));
    }
    let outcome = conclude(caller, ready, wanted, timeout);
    // A call that waits is made again, and then needs its sets as they were.
    if matches!(outcome, Ok(_) | Err(SyscallError::Yielded(_))) {
        for (set, found) in results {
            caller.store_bytes(set.cast(), bytemuck::cast_slice(&found))?;
        }
    }
    outcome
}
