//! The calls that ask about the machine, and the wishes to its scheduler. Those read back, but the seed alone decides.

use super::arguments::{Flags, Ptr};
use super::caller::{BYTES_MAX, Caller};
use super::process::{find_process, find_thread};
use crate::abi::{RELEASE, Sysinfo, Timespec, VERSION};
use crate::clock::Timeline;
use crate::outcome::{Outcome, SyscallError, fail, require};
use crate::pid::Pid;
use libc::{SCHED_BATCH, SCHED_FIFO, SCHED_IDLE, SCHED_OTHER, SCHED_RR};
use rustix::io::Errno;
use std::time::Duration;

/// For the calls that give only hints, or wishes that change nothing for the program.
pub(super) fn succeed(_: &mut Caller<'_>) -> Outcome {
    Ok(0)
}

/// For the calls that need a privilege.
pub(super) fn forbid(_: &mut Caller<'_>) -> Outcome {
    fail(Errno::PERM)
}

/// For the calls that say so if the processor or the kernel lacks a feature that programs do not depend on.
pub(super) fn decline(_: &mut Caller<'_>) -> Outcome {
    fail(Errno::NOSYS)
}

pub(super) fn getrandom(
    caller: &mut Caller<'_>,
    buffer: Ptr<u8>,
    len: usize,
    _: Flags<{ (libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE) as i32 }>,
) -> Outcome {
    let bytes = caller.draw_bytes(len.min(BYTES_MAX));
    caller.store_bytes(buffer, &bytes)
}

const FIELD_BYTES: usize = 65;

pub(super) fn uname(caller: &mut Caller<'_>, result: Ptr<[[u8; FIELD_BYTES]; 6]>) -> Outcome {
    let texts = ["Linux", caller.host_name(), RELEASE, VERSION, "x86_64", "(none)"];
    let mut fields = [[0; FIELD_BYTES]; 6];
    for (field, text) in fields.iter_mut().zip(texts) {
        // Each field keeps its final zero, however long the host's name is.
        let len = text.len().min(FIELD_BYTES - 1);
        field[..len].copy_from_slice(&text.as_bytes()[..len]);
    }
    caller.store(result, fields)
}

pub(super) fn sysinfo(caller: &mut Caller<'_>, result: Ptr<Sysinfo>) -> Outcome {
    let info = Sysinfo {
        uptime: caller.clock().read(Timeline::Monotonic).as_secs(),
        total_memory: caller.identity().memory_bytes,
        // The true amount depends on the real machine.
        free_memory: caller.identity().memory_bytes / 2,
        processes: caller.processes().list().count() as u16,
        unit: 1,
        ..bytemuck::Zeroable::zeroed()
    };
    caller.store(result, info)
}

/// Only the query is answered, which says that the addresses are as usual.
pub(super) fn personality(_: &mut Caller<'_>, persona: u32) -> Outcome {
    require([0, u32::MAX].contains(&persona), Errno::INVAL)?;
    Ok(0)
}

pub(super) fn getcpu(caller: &mut Caller<'_>, core: Ptr<u32>, node: Ptr<u32>) -> Outcome {
    caller.store_unless_null(core, 0)?;
    caller.store_unless_null(node, 0)
}

/// Linux would keep the number of the real core in the first two fields. A thread is never moved or preempted.
pub(super) fn rseq(caller: &mut Caller<'_>, area: Ptr<[u32; 2]>) -> Outcome {
    caller.store(area, [0, 0])
}

pub(super) fn sched_yield(_: &mut Caller<'_>) -> Outcome {
    Err(SyscallError::Yielded(Ok(0)))
}

/// Returns the set of all cores.
fn list_cores(caller: &Caller<'_>) -> Vec<u8> {
    let cores = usize::from(caller.identity().cores);
    let mut bits = vec![0; cores.next_multiple_of(64) / 8];
    for core in 0..cores {
        bits[core / 8] |= 1 << (core % 8);
    }
    bits
}

pub(super) fn sched_getaffinity(caller: &mut Caller<'_>, tid: Pid, room: u32, set: Ptr<u8>) -> Outcome {
    let thread = find_thread(caller, tid).or(fail(Errno::SRCH))?;
    let chosen = caller.threads()[thread].scheduling.cores.clone();
    let bits = chosen.unwrap_or_else(|| list_cores(caller));
    // sched_getaffinity(2): a buffer that is smaller than the kernel's set gives `EINVAL`.
    require(room as usize >= bits.len() && room.is_multiple_of(8), Errno::INVAL)?;
    // Unlike the function of the C library, the raw call returns the size of the set.
    caller.store_bytes(set, &bits)
}

pub(super) fn sched_setaffinity(caller: &mut Caller<'_>, tid: Pid, len: u32, set: Ptr<u8>) -> Outcome {
    let thread = find_thread(caller, tid).or(fail(Errno::SRCH))?;
    let mut bits = list_cores(caller);
    let wanted = caller.load_bytes(set, len.min(1_024) as usize)?;
    require(wanted.iter().any(|byte| *byte != 0), Errno::INVAL)?;
    for (index, byte) in bits.iter_mut().enumerate() {
        *byte &= wanted.get(index).unwrap_or(&0);
    }
    // A configuration may name only cores of a larger machine. That is no fault of the program, so the thread stays.
    if bits.iter().any(|byte| *byte != 0) {
        caller.thread_by_id(thread).scheduling.cores = Some(bits);
    }
    Ok(0)
}

pub(super) fn sched_getscheduler(caller: &mut Caller<'_>, tid: Pid) -> Outcome {
    Ok(caller.threads()[find_thread(caller, tid)?].scheduling.policy.into())
}

pub(super) fn sched_setscheduler(caller: &mut Caller<'_>, tid: Pid, policy: i32, priority: Ptr<i32>) -> Outcome {
    let thread = find_thread(caller, tid)?;
    let policy = policy & !libc::SCHED_RESET_ON_FORK;
    let range = sched_get_priority_min(caller, policy)?..=sched_get_priority_max(caller, policy)?;
    require(!priority.is_null(), Errno::INVAL)?;
    let priority = caller.load(priority)?;
    // sched(7): real-time policies have priorities from 1 to 99, and all others only 0.
    require(range.contains(&priority.into()), Errno::INVAL)?;
    caller.thread_by_id(thread).scheduling.policy = policy;
    caller.thread_by_id(thread).scheduling.priority = priority;
    Ok(0)
}

pub(super) fn sched_getparam(caller: &mut Caller<'_>, tid: Pid, priority: Ptr<i32>) -> Outcome {
    caller.store(
        priority,
        caller.threads()[find_thread(caller, tid)?].scheduling.priority,
    )
}

pub(super) fn sched_setparam(caller: &mut Caller<'_>, tid: Pid, priority: Ptr<i32>) -> Outcome {
    let policy = sched_getscheduler(caller, tid)? as i32;
    sched_setscheduler(caller, tid, policy, priority)
}

pub(super) fn sched_get_priority_min(caller: &mut Caller<'_>, policy: i32) -> Outcome {
    Ok(sched_get_priority_max(caller, policy)?.min(1))
}

pub(super) fn sched_get_priority_max(_: &mut Caller<'_>, policy: i32) -> Outcome {
    match policy {
        SCHED_FIFO | SCHED_RR => Ok(99),
        SCHED_OTHER | SCHED_BATCH | SCHED_IDLE => Ok(0),
        _ => fail(Errno::INVAL),
    }
}

pub(super) fn sched_rr_get_interval(caller: &mut Caller<'_>, tid: Pid, interval: Ptr<Timespec>) -> Outcome {
    find_thread(caller, tid)?;
    caller.store(interval, Duration::from_millis(4).into())
}

/// Returns the process that `getpriority` and `setpriority` mean. A group or a user stands for the caller.
fn find_target(caller: &Caller<'_>, which: u32, who: Pid) -> Outcome<Pid> {
    match which {
        libc::PRIO_PROCESS => find_process(caller, who),
        libc::PRIO_PGRP | libc::PRIO_USER => Ok(caller.pid),
        _ => fail(Errno::INVAL),
    }
}

pub(super) fn getpriority(caller: &mut Caller<'_>, which: u32, who: Pid) -> Outcome {
    // The result must not be negative, so the C library gets it turned round.
    Ok((20 - caller.processes()[find_target(caller, which, who)?].nice).into())
}

pub(super) fn setpriority(caller: &mut Caller<'_>, which: u32, who: Pid, nice: i32) -> Outcome {
    let pid = find_target(caller, which, who)?;
    // setpriority(2): a value outside the range is clamped silently.
    caller.processes_mut().get(pid).nice = nice.clamp(-20, 19);
    Ok(0)
}
