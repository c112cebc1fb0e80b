//! `RLIMIT_AS` and `RLIMIT_DATA`. Linux maps the memory of a process, so Linux enforces them too, as soft limits of the
//! real process. Children and the copies of a snapshot inherit those.
//!
//! A program maps the same in each run of a seed, so it meets a limit at the same call. A process that has not started
//! a program is a copy of Squall, whose size depends on earlier runs. Its limits hold only from its `execve` on.

use super::caller::Caller;
use crate::abi::{PAGE_BYTES, Siginfo};
use crate::outcome::{Outcome, lose_control};
use crate::pid::Pid;
use crate::process::Process;
use rustix::process::{Resource, Rlimit, getrlimit, prlimit};

/// Gives the real process the limits that the simulated one has.
pub(super) fn enforce(caller: &mut Caller<'_>, pid: Pid) -> Outcome<()> {
    let process = &caller.processes()[pid];
    if process.program.content.is_none() {
        caller.note_ignored("a limit on memory holds only for a program that is started after it");
        return Ok(());
    }
    let address_space = process.limit(libc::RLIMIT_AS);
    let data = find_data_limit(process);
    set_real_limits(caller, pid, address_space, data)
}

/// Takes the limits from the caller's real process, until [`restore`].
pub(super) fn lift(caller: &mut Caller<'_>) -> Outcome<()> {
    if !is_limited(caller.process()) {
        return Ok(());
    }
    set_real_limits(caller, caller.pid, libc::RLIM_INFINITY, libc::RLIM_INFINITY)
}

pub(super) fn restore(caller: &mut Caller<'_>) -> Outcome<()> {
    if !is_limited(caller.process()) {
        return Ok(());
    }
    enforce(caller, caller.pid)
}

/// Ends a new program that is too large for its limits. Linux finds that out when the old program is gone, and so has
/// no way to return an error.
pub(super) fn check_new_program(caller: &mut Caller<'_>) {
    if is_exceeded_by(caller, 0) {
        let leader = caller.process().leader;
        // Linux forces this signal even on process 1.
        caller.process().is_unkillable = false;
        caller.signal_thread(leader, Siginfo::new(libc::SIGSEGV, libc::SI_KERNEL, 0));
    }
}

/// Returns whether the process's own limits have no room for `more` bytes of data.
pub(super) fn is_exceeded_by(caller: &mut Caller<'_>, more: u64) -> bool {
    if !is_limited(caller.process()) {
        return false;
    }
    let leader = caller.process().leader;
    let status = format!("/proc/{}/status", caller.thread_by_id(leader).tracee.id());
    let status = std::fs::read_to_string(status).unwrap_or_default();
    let process = caller.process();
    let limits = [
        ("VmSize:", process.limit(libc::RLIMIT_AS)),
        ("VmData:", find_data_limit(process)),
    ];
    limits.into_iter().any(|(field, limit)| {
        let wanted = read_bytes(&status, field).saturating_add(more);
        limit != libc::RLIM_INFINITY && wanted.div_ceil(PAGE_BYTES) > limit / PAGE_BYTES
    })
}

/// Reads a line such as `VmSize:    2616 kB`.
fn read_bytes(status: &str, field: &str) -> u64 {
    let value = status.lines().find_map(|line| line.strip_prefix(field));
    let kibibytes = value.and_then(|value| value.trim().trim_end_matches(" kB").parse::<u64>().ok());
    kibibytes.unwrap_or(0) << 10
}

fn is_limited(process: &Process) -> bool {
    process.limit(libc::RLIMIT_AS) != libc::RLIM_INFINITY || process.limit(libc::RLIMIT_DATA) != libc::RLIM_INFINITY
}

fn find_data_limit(process: &Process) -> u64 {
    let limit = process.limits[libc::RLIMIT_DATA as usize];
    // `may_expand_vm` goes by the hard limit if the soft one is 0, and the real process has another hard limit.
    if limit.soft == 0 { limit.hard.max(1) } else { limit.soft }
}

fn set_real_limits(caller: &mut Caller<'_>, pid: Pid, address_space: u64, data: u64) -> Outcome<()> {
    let leader = caller.processes()[pid].leader;
    let real = rustix::process::Pid::from_raw(caller.thread_by_id(leader).tracee.id().cast_signed());
    for (resource, soft) in [(Resource::As, address_space), (Resource::Data, data)] {
        // The real process has Squall's hard limit, which stays so that the soft one can be lifted.
        let maximum = getrlimit(resource).maximum;
        let current = Some(soft.min(maximum.unwrap_or(libc::RLIM_INFINITY)));
        prlimit(real, resource, Rlimit { current, maximum }).map_err(|errno| lose_control(errno.into()))?;
    }
    Ok(())
}
