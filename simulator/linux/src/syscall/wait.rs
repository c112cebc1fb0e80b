//! The calls that wait for a child.

use super::arguments::{Flags, Ptr};
use super::caller::Caller;
use super::time::to_rusage;
use crate::abi::{Rusage, Siginfo};
use crate::outcome::{Outcome, Restart, SyscallError, fail, require, unsupported};
use crate::pid::Pid;
use crate::process::Family;
use crate::signal::CONTINUED;
use crate::thread::Wait;
use libc::{WCONTINUED, WEXITED, WNOHANG, WNOWAIT, WSTOPPED};
use rustix::io::Errno;
use std::time::Duration;

const COMMON: i32 = WNOHANG | WSTOPPED | WCONTINUED | libc::__WALL | libc::__WCLONE | libc::__WNOTHREAD;

#[derive(Clone, Copy)]
enum Children {
    All,
    One(Pid),
    OfGroup(Pid),
}

/// What has happened to a child.
struct Change {
    pid: Pid,
    user: u32,
    status: i32,
    cpu_time: Duration,
}

pub(super) fn wait4(
    caller: &mut Caller<'_>,
    pid: Pid,
    status: Ptr<i32>,
    options: Flags<COMMON>,
    usage: Ptr<Rusage>,
) -> Outcome {
    // wait(2): -1 is any child, 0 is the caller's group, and a lower number is that group.
    let children = match pid.number {
        -1 => Children::All,
        0 => Children::OfGroup(caller.process().family.group),
        ..0 => Children::OfGroup(caller.to_pid(pid.number.saturating_neg())),
        _ => Children::One(pid),
    };
    let change = find_change(caller, children, options.0 | WEXITED)?;
    caller.store_unless_null(status, change.status)?;
    caller.store_unless_null(usage, to_rusage(change.cpu_time))?;
    Ok(change.pid.number.into())
}

pub(super) fn waitid(
    caller: &mut Caller<'_>,
    kind: u32,
    id: Pid,
    info: Ptr<Siginfo>,
    options: Flags<{ COMMON | WEXITED | WNOWAIT }>,
    usage: Ptr<Rusage>,
) -> Outcome {
    // wait(2): `waitid` must ask for at least one kind of change.
    require(options.has(WEXITED | WSTOPPED | WCONTINUED), Errno::INVAL)?;
    let children = match kind {
        libc::P_ALL => Children::All,
        libc::P_PID if id.number > 0 => Children::One(id),
        libc::P_PGID if id.number == 0 => Children::OfGroup(caller.process().family.group),
        libc::P_PGID => Children::OfGroup(id),
        libc::P_PIDFD => return unsupported(Errno::INVAL, super::table::NO_PIDFD),
        _ => return fail(Errno::INVAL),
    };
    // If nothing has happened, the program tells that by the zeros.
    caller.store_unless_null(info, bytemuck::Zeroable::zeroed())?;
    let change = find_change(caller, children, options.0)?;
    caller.store_unless_null(info, Siginfo::of_child(change.pid, change.user, change.status))?;
    caller.store_unless_null(usage, to_rusage(change.cpu_time))
}

/// Takes the first change among the children that `options` asks for, or waits for one.
fn find_change(caller: &mut Caller<'_>, children: Children, options: i32) -> Outcome<Change> {
    let parent = caller.pid;
    let has = |option: i32| options & option != 0;
    let is_meant = |pid: Pid, family: Family| {
        // wait(2): a child that sends another signal than `SIGCHLD` at its end is a "clone" child, and needs `__WCLONE`
        // or `__WALL`.
        let is_of_kind = has(libc::__WALL) || has(libc::__WCLONE) == (family.exit_signal != libc::SIGCHLD);
        let is_selected = match children {
            Children::All => true,
            Children::One(one) => pid == one,
            Children::OfGroup(group) => family.group == group,
        };
        family.parent == parent && is_of_kind && is_selected
    };
    let processes = caller.processes_mut();
    if let Some(place) = processes
        .zombies
        .iter()
        .position(|it| has(WEXITED) && is_meant(it.pid, it.family))
    {
        let zombie = &processes.zombies[place];
        let change = Change {
            pid: zombie.pid,
            user: zombie.user,
            status: zombie.status,
            cpu_time: zombie.cpu_time,
        };
        // wait(2): `WNOWAIT` leaves the child to be waited for again.
        if !has(WNOWAIT) {
            processes.zombies.remove(place);
            // times(2): a child's time counts for its parent only once that has waited for it.
            processes.get(parent).children_cpu_time += change.cpu_time;
        }
        return Ok(change);
    }
    let mut has_child = false;
    for child in processes.list_mut().filter(|it| is_meant(it.pid, it.family)) {
        has_child = true;
        let is_wanted = |status: &i32| has(if *status == CONTINUED { WCONTINUED } else { WSTOPPED });
        if let Some(status) = child.unreported.filter(is_wanted) {
            child.unreported.take_if(|_| !has(WNOWAIT));
            return Ok(Change {
                pid: child.pid,
                user: child.credentials.user.real,
                status,
                cpu_time: child.cpu_time,
            });
        }
    }
    // wait(2): without any such child, even `WNOHANG` gives `ECHILD`.
    require(has_child, Errno::CHILD)?;
    if has(WNOHANG) {
        return Err(SyscallError::Yielded(Ok(0)));
    }
    caller.block(Wait::Child, Restart::IfAsked)
}
