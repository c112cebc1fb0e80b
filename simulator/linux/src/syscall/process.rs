//! The calls about a process itself: its end, its IDs, its group, its limits and its options.

use super::arguments::{Ptr, Text};
use super::caller::Caller;
use super::memory_limits;
use crate::abi::Rlimit;
use squall_base::spelling;

use crate::outcome::{Outcome, SyscallError, fail, require, unsupported};
use crate::pid::Pid;
use crate::process::Family;
use crate::signal::SIGNALS;
use crate::thread::ThreadId;
use rustix::io::Errno;

const NAME_BYTES: usize = 16;

pub(super) fn exit(caller: &mut Caller<'_>, code: i32) -> Outcome {
    caller.exit_thread(code)
}

pub(super) fn exit_group(caller: &mut Caller<'_>, code: i32) -> Outcome {
    caller.exit_process(code)
}

/// Returns the thread with an ID, of which 0 is the caller's.
pub(super) fn find_thread(caller: &Caller<'_>, tid: Pid) -> Outcome<ThreadId> {
    require(tid.number >= 0, Errno::INVAL)?;
    let found = if tid.number == 0 {
        Some(caller.id)
    } else {
        caller.threads().find(tid)
    };
    found.map_or(fail(Errno::SRCH), Ok)
}

/// Returns the process that has a thread with this ID.
pub(super) fn find_process(caller: &Caller<'_>, tid: Pid) -> Outcome<Pid> {
    let thread = find_thread(caller, tid).or(fail(Errno::SRCH))?;
    Ok(caller.threads()[thread].pid)
}

/// The same for its family, which a zombie has too.
fn find_family(caller: &Caller<'_>, pid: Pid) -> Outcome<Family> {
    let pid = find_process(caller, pid).unwrap_or(pid);
    caller.processes().find_family(pid).map_or(fail(Errno::SRCH), Ok)
}

pub(super) fn getpid(caller: &mut Caller<'_>) -> Outcome {
    Ok(caller.pid.number.into())
}

pub(super) fn gettid(caller: &mut Caller<'_>) -> Outcome {
    Ok(caller.thread().tid.number.into())
}

pub(super) fn getppid(caller: &mut Caller<'_>) -> Outcome {
    let parent = caller.process().family.parent;
    Ok(caller.show_pid(parent).into())
}

pub(super) fn getpgrp(caller: &mut Caller<'_>) -> Outcome {
    getpgid(caller, caller.to_pid(0))
}

pub(super) fn getpgid(caller: &mut Caller<'_>, pid: Pid) -> Outcome {
    Ok(find_family(caller, pid)?.group.number.into())
}

pub(super) fn getsid(caller: &mut Caller<'_>, pid: Pid) -> Outcome {
    Ok(find_family(caller, pid)?.session.number.into())
}

pub(super) fn setpgid(caller: &mut Caller<'_>, pid: Pid, group: Pid) -> Outcome {
    require(group.number >= 0, Errno::INVAL)?;
    let family = find_family(caller, pid)?;
    // setpgid(2): 0 means the caller, and as a group the process's own ID.
    let pid = if pid.number == 0 { caller.pid } else { pid };
    let group = if group.number == 0 { pid } else { group };
    let session = caller.process().family.session;
    let processes = caller.processes();
    // setpgid(2): a process can move only itself or a child, within its session, and never the leader of a session.
    require(pid == caller.pid || family.parent == caller.pid, Errno::SRCH)?;
    require(family.session == session && family.session != pid, Errno::PERM)?;
    // setpgid(2): a child that has called `execve` cannot be moved any more.
    require(
        pid == caller.pid || processes.find(pid).is_none_or(|child| !child.has_executed),
        Errno::ACCESS,
    )?;
    let exists = processes
        .list_families()
        .any(|(_, it)| it.group == group && it.session == session);
    require(group == pid || exists, Errno::PERM)?;
    // The child may be a zombie, whose group no longer matters.
    if processes.find(pid).is_some() {
        caller.processes_mut().get(pid).family.group = group;
    }
    Ok(0)
}

pub(super) fn setsid(caller: &mut Caller<'_>) -> Outcome {
    let pid = caller.pid;
    // setsid(2): the call fails if any process is in a group that has the caller's ID.
    require(
        caller.processes().list_families().all(|(_, it)| it.group != pid),
        Errno::PERM,
    )?;
    let family = &mut caller.process().family;
    family.group = pid;
    family.session = pid;
    Ok(pid.number.into())
}

/// `header` is the version of the call and a process. Each of `sets` is the effective, permitted and inheritable one.
pub(super) fn capget(caller: &mut Caller<'_>, header: Ptr<[u32; 2]>, sets: Ptr<[u32; 3]>) -> Outcome {
    const VERSIONS: [u32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];
    let [version, pid] = caller.load(header)?;
    if !VERSIONS.contains(&version) {
        // capget(2): a program asks for the kernel's version by giving an unknown one.
        caller.store(header, [VERSIONS[2], pid])?;
        return require(sets.is_null(), Errno::INVAL).map(|()| 0);
    } else if !sets.is_null() {
        find_process(caller, caller.to_pid(pid as i32))?;
        // capget(2): the first version has 32 capabilities, and the later ones 64, in two sets.
        for index in 0..if version == VERSIONS[0] { 1 } else { 2 } {
            caller.store(sets.at(index), [0; 3])?;
        }
    }
    Ok(0)
}

pub(super) fn capset(caller: &mut Caller<'_>, _header: Ptr<[u32; 2]>, sets: Ptr<[u32; 3]>) -> Outcome {
    // Capabilities mean nothing in a container, so `setpriv` may arrange them as it likes.
    require(
        caller.load(sets)? == [0; 3] || caller.process().root.is_some(),
        Errno::PERM,
    )?;
    Ok(0)
}

pub(super) fn getrlimit(caller: &mut Caller<'_>, resource: u32, limit: Ptr<Rlimit>) -> Outcome {
    prlimit64(caller, caller.to_pid(0), resource, Ptr::NULL, limit)
}

pub(super) fn setrlimit(caller: &mut Caller<'_>, resource: u32, limit: Ptr<Rlimit>) -> Outcome {
    prlimit64(caller, caller.to_pid(0), resource, limit, Ptr::NULL)
}

pub(super) fn prlimit64(
    caller: &mut Caller<'_>,
    pid: Pid,
    resource: u32,
    new: Ptr<Rlimit>,
    old: Ptr<Rlimit>,
) -> Outcome {
    let pid = find_process(caller, pid)?;
    let Some(current) = caller.processes()[pid].limits.get(resource as usize).copied() else {
        return fail(Errno::INVAL);
    };
    if let Some(limit) = caller.load_unless_null(new)? {
        require(limit.soft <= limit.hard, Errno::INVAL)?;
        // getrlimit(2): raising a hard limit needs a privilege.
        require(limit.hard <= current.hard, Errno::PERM)?;
        caller.processes_mut().get(pid).limits[resource as usize] = limit;
        match resource {
            libc::RLIMIT_STACK if pid == caller.pid => resize_stack(caller, limit.soft)?,
            libc::RLIMIT_AS | libc::RLIMIT_DATA => memory_limits::enforce(caller, pid)?,
            libc::RLIMIT_CPU | libc::RLIMIT_NPROC if limit.soft < current.soft => {
                caller.note_ignored("limits on CPU time and processes read back, but do not hold");
            }
            _ => {}
        }
    }
    caller.store_unless_null(old, current)
}

/// Linux itself grows the main thread's stack, up to the real limit.
fn resize_stack(caller: &mut Caller<'_>, soft: u64) -> Outcome<()> {
    let resource = libc::RLIMIT_STACK.into();
    let scratch = caller.put_in_scratch(&[])?;
    caller.inject(libc::SYS_getrlimit, &[resource, scratch])?;
    let Rlimit { hard, .. } = caller.load(Ptr::new(scratch))?;
    let soft = soft.min(hard);
    caller.store(Ptr::new(scratch), Rlimit { soft, hard })?;
    caller.inject(libc::SYS_setrlimit, &[resource, scratch]).map(drop)
}

pub(super) fn prctl(caller: &mut Caller<'_>, option: i32, argument: Ptr<u8>) -> Outcome {
    match option {
        libc::PR_SET_NAME => {
            // A longer name is cut.
            let name = caller.load_string(Text(argument.0), NAME_BYTES, Errno::TOOBIG);
            let name = name.or_else(|_| caller.load_bytes(argument, NAME_BYTES - 1))?;
            caller.thread().name = spelling::to_text(&name);
            Ok(0)
        }
        libc::PR_GET_NAME => {
            let mut name = spelling::to_bytes(&caller.thread().name);
            name.truncate(NAME_BYTES - 1);
            name.resize(NAME_BYTES, 0);
            caller.store_bytes(argument, &name).map(|_| 0)
        }
        libc::PR_SET_PDEATHSIG => {
            require(argument.0 <= SIGNALS as u64, Errno::INVAL)?;
            caller.process().death_signal = argument.0 as i32;
            Ok(0)
        }
        libc::PR_GET_PDEATHSIG => caller.store(argument.cast(), caller.processes()[caller.pid].death_signal),
        libc::PR_SET_CHILD_SUBREAPER => {
            caller.process().is_subreaper = !argument.is_null();
            Ok(0)
        }
        libc::PR_GET_CHILD_SUBREAPER => {
            caller.store(argument.cast(), i32::from(caller.processes()[caller.pid].is_subreaper))
        }
        libc::PR_GET_DUMPABLE => Ok(1),
        // prctl(2): the default is 50 microseconds.
        libc::PR_GET_TIMERSLACK => Ok(50_000),
        // The following options concern debuggers, privileges that the user lacks anyway, or only speed.
        libc::PR_SET_DUMPABLE
        | libc::PR_SET_PTRACER
        | libc::PR_SET_NO_NEW_PRIVS
        | libc::PR_GET_NO_NEW_PRIVS
        | libc::PR_SET_KEEPCAPS
        | libc::PR_GET_KEEPCAPS
        | libc::PR_GET_SECCOMP
        | libc::PR_GET_SECUREBITS
        | libc::PR_CAP_AMBIENT
        | libc::PR_SET_TIMERSLACK
        | libc::PR_SET_THP_DISABLE
        | libc::PR_GET_THP_DISABLE
        | libc::PR_SET_VMA => Ok(0),
        libc::PR_CAPBSET_DROP | libc::PR_SET_SECUREBITS if caller.process().root.is_some() => Ok(0),
        // Programs count up until this fails.
        libc::PR_CAPBSET_READ => require(argument.0 <= 40, Errno::INVAL).map(|()| 1),
        _ if (1..=libc::PR_SCHED_CORE).contains(&option) => unsupported(
            Errno::INVAL,
            "of its options, only those about names, parents and hints are simulated",
        ),
        _ => fail(Errno::INVAL),
    }
}

pub(super) fn arch_prctl(caller: &mut Caller<'_>, option: i32, result: Ptr<u64>) -> Outcome {
    // The bases of two segments, and which large registers the process may use. Others would undo the tracer's work.
    match option {
        0x1001 | 0x1002 | 0x1023 => Err(SyscallError::Native),
        // These store a word, which Linux cannot do in a clean page of a mapped file: that is write-protected.
        0x1003 | 0x1004 | 0x1021 | 0x1022 => {
            let scratch = caller.put_in_scratch(&[])?;
            caller.inject(libc::SYS_arch_prctl, &[option as u64, scratch])?;
            caller.store(result, caller.load(Ptr::new(scratch))?)
        }
        _ => fail(Errno::INVAL),
    }
}
