//! The calls that start a thread or a process. Linux makes the real one, which then waits for its turn.

use super::arguments::Ptr;
use super::caller::Caller;
use super::trapped::NAMESPACES;
use crate::abi::CloneArgs;
use crate::clock::Timeline;
use crate::limits;
use crate::outcome::{Outcome, SyscallError, decode_answer, fail, lose_control, refuse, require, unsupported};
use crate::pid::Pid;
use crate::scheduler::THREADS_MAX;
use crate::signal::SIGNALS;
use crate::thread::{ThreadId, Wait};
use bytemuck::Zeroable;
use libc::{CLONE_FILES, CLONE_FS, CLONE_SETTLS, CLONE_SIGHAND, CLONE_THREAD, CLONE_VFORK, CLONE_VM};
use rustix::io::Errno;
use squall_tracer::Call;
use std::rc::Rc;

/// Threads share all of these, and processes at most the first.
const SHARING: i32 = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD;
const CLONE_CLEAR_SIGHAND: u64 = 1 << 32;

pub(super) fn fork(caller: &mut Caller<'_>) -> Outcome {
    clone(caller, libc::SIGCHLD as u32, Ptr::NULL, Ptr::NULL, Ptr::NULL, Ptr::NULL)
}

pub(super) fn vfork(caller: &mut Caller<'_>) -> Outcome {
    let flags = CLONE_VM | CLONE_VFORK | libc::SIGCHLD;
    clone(caller, flags as u32, Ptr::NULL, Ptr::NULL, Ptr::NULL, Ptr::NULL)
}

pub(super) fn clone(
    caller: &mut Caller<'_>,
    flags: u32,
    stack: Ptr<u8>,
    parent_tid: Ptr<Pid>,
    child_tid: Ptr<Pid>,
    tls: Ptr<u8>,
) -> Outcome {
    let request = CloneArgs {
        // clone(2): the low byte of the flags is the signal that the parent gets when the child ends.
        flags: u64::from(flags & !(libc::CSIGNAL as u32)),
        exit_signal: u64::from(flags & libc::CSIGNAL as u32),
        stack: stack.0,
        parent_tid: parent_tid.0,
        child_tid: child_tid.0,
        tls: tls.0,
        ..CloneArgs::zeroed()
    };
    start(caller, &request)
}

pub(super) fn clone3(caller: &mut Caller<'_>, request: Ptr<CloneArgs>, size: usize) -> Outcome {
    require(size >= size_of::<CloneArgs>(), Errno::INVAL)?;
    let request = caller.load(request)?;
    start(caller, &request)
}

fn start(caller: &mut Caller<'_>, request: &CloneArgs) -> Outcome {
    let flags = request.flags as i32;
    let is_thread = flags & CLONE_THREAD != 0;
    require(request.exit_signal <= SIGNALS as u64, Errno::INVAL)?;
    // clone(2): namespaces need a privilege, so programs expect `EPERM`. The higher flags begin with
    // `CLONE_INTO_CGROUP`.
    if flags & NAMESPACES != 0 || request.flags >> 33 != 0 {
        return unsupported(
            Errno::PERM,
            "there are no namespaces or control groups. Turn the program's sandbox off",
        );
    } else if flags & libc::CLONE_PIDFD != 0 {
        return unsupported(Errno::INVAL, super::table::NO_PIDFD);
    } else if flags & libc::CLONE_UNTRACED != 0 {
        // The sanitizers start a helper so, which then stops all threads with `ptrace`.
        return refuse(super::table::NO_TRACING);
    } else if ![SHARING, CLONE_VM, 0].contains(&(flags & SHARING)) || flags & libc::CLONE_PARENT != 0 {
        return refuse("only threads, and children as `fork` and `vfork` make them, are simulated");
    } else if caller.threads().count() >= THREADS_MAX {
        return unsupported(Errno::AGAIN, "a node can have 4,096 threads and processes");
    }
    // All real processes are children of the run's, which waits for them. Their family is only in our books, and so
    // is the wait of `vfork`: Linux would not let us run the child before the parent's call has ended.
    let family = if is_thread {
        0
    } else {
        libc::CLONE_PARENT | libc::SIGCHLD
    };
    let real_flags = flags & (SHARING | CLONE_SETTLS) | family;
    // `clone3` gives the lowest address of a stack and its size, but `clone` takes the top.
    let stack = request.stack.wrapping_add(request.stack_size);
    let call = Call::new(libc::SYS_clone, &[real_flags as u64, stack, 0, 0, request.tls]);
    let tracee = match caller.thread().tracee.spawn(call).map_err(lose_control)? {
        Ok(tracee) => tracee,
        // Only bad flags are the program's fault. Any other error comes from a limit of the real machine.
        Err(result) if decode_answer(result) == Err(Errno::INVAL) => return fail(Errno::INVAL),
        Err(result) => {
            let error = std::io::Error::from_raw_os_error(-result as i32);
            return Err(limits::exceed(limits::explain(&error).unwrap_or(limits::PROCESSES)).into());
        }
    };
    let id = caller.add_thread(tracee, is_thread);
    let tid = set_up_thread(caller, id, request);
    if is_thread {
        return Ok(tid.number.into());
    }
    let now = caller.clock().read(Timeline::Monotonic);
    let parent = caller.pid;
    let parent_thread = caller.id;
    let processes = caller.processes_mut();
    let space = if flags & CLONE_VM == 0 {
        processes.make_address_space(Some(parent))
    } else {
        Rc::clone(&processes[parent].space)
    };
    let mut child = processes[parent].fork(tid, id, request.exit_signal as i32, space, now);
    if request.flags & CLONE_CLEAR_SIGHAND != 0 {
        child.actions.reset();
    }
    child.parent_thread = Some(parent_thread);
    child.vfork_parent = (flags & CLONE_VFORK != 0).then_some(parent_thread);
    let waits = child.vfork_parent.is_some();
    caller.add_process(child);
    // vfork(2): the parent waits until the child starts a program or ends.
    if waits {
        Err(SyscallError::Blocked(Wait::Vfork))
    } else {
        Ok(tid.number.into())
    }
}

/// Gives a new thread what it inherits, and tells both sides its ID, which is returned.
fn set_up_thread(caller: &mut Caller<'_>, id: ThreadId, request: &CloneArgs) -> Pid {
    let flags = request.flags as i32;
    let mask = caller.thread().mask;
    let scheduling = caller.thread().scheduling.clone();
    let thread = caller.thread_by_id(id);
    let tid = thread.tid;
    // pthread_create(3): a new thread inherits the mask and the affinity, but no pending signal.
    thread.mask = mask;
    thread.scheduling = scheduling;
    if flags & libc::CLONE_CHILD_CLEARTID != 0 {
        thread.exit_word = request.child_tid;
    }
    // Linux ignores a bad address here too.
    if flags & libc::CLONE_CHILD_SETTID != 0 {
        _ = thread
            .tracee
            .memory()
            .write(request.child_tid, &tid.number.to_ne_bytes());
    }
    if flags & libc::CLONE_PARENT_SETTID != 0 {
        _ = caller.store(Ptr::new(request.parent_tid), tid.number);
    }
    tid
}
