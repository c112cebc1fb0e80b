//! The calls that send signals, wait for them, and say what they do.

use super::arguments::{Flags, Ptr, Signal};
use super::caller::Caller;
use super::process::find_process;
use crate::abi::{Sigaction, Siginfo, SignalfdSiginfo, Timespec};
use crate::fd::File;
use crate::fd::table::Fd;
use crate::outcome::{Outcome, Restart, SyscallError, fail, lose_control, require};
use crate::pid::Pid;
use crate::signal::delivery::MASK_IN_CONTEXT;
use crate::signal::{Disposition, SignalSet};
use crate::thread::Wait;
use rustix::io::Errno;

const SA_RESTORER: i32 = 0x0400_0000;
/// The flags of an action that say how Linux is to build a frame.
const FOR_FRAME: u64 = (libc::SA_SIGINFO | libc::SA_ONSTACK | SA_RESTORER) as u64;

fn check_size(size: usize) -> Outcome<()> {
    require(size == size_of::<SignalSet>(), Errno::INVAL)
}

pub(super) fn rt_sigaction(
    caller: &mut Caller<'_>,
    Signal(signal): Signal,
    new: Ptr<Sigaction>,
    old: Ptr<Sigaction>,
    size: usize,
) -> Outcome {
    check_size(size)?;
    require(signal > 0, Errno::INVAL)?;
    let current = caller.process().actions.get(signal);
    if let Some(mut action) = caller.load_unless_null(new)? {
        // sigaction(2): the actions of `SIGKILL` and `SIGSTOP` can be read, but not changed.
        require(!SignalSet::UNBLOCKABLE.has(signal), Errno::INVAL)?;
        action.mask &= !SignalSet::UNBLOCKABLE.0;
        if action.has_handler() {
            // The real handler blocks nothing, since the tracer's own signals must get through.
            let real = Sigaction {
                flags: action.flags & FOR_FRAME | libc::SA_NODEFER as u64,
                mask: 0,
                ..action
            };
            let real = caller.put_in_scratch(bytemuck::bytes_of(&real))?;
            caller.inject(libc::SYS_rt_sigaction, &[signal as u64, real, 0, size as u64])?;
        }
        let actions = &mut caller.process().actions;
        *actions.get_mut(signal) = action;
        // POSIX: an action that ignores a signal drops it if it is pending, even if it is blocked.
        if actions.find_disposition(signal) == Disposition::Ignore {
            caller.discard_signals(SignalSet::of(&[signal]));
        }
    }
    caller.store_unless_null(old, current)
}

pub(super) fn rt_sigprocmask(
    caller: &mut Caller<'_>,
    how: i32,
    set: Ptr<SignalSet>,
    old: Ptr<SignalSet>,
    size: usize,
) -> Outcome {
    check_size(size)?;
    let current = caller.thread().mask;
    if let Some(set) = caller.load_unless_null(set)? {
        // sigprocmask(2): `how` counts only if there is a new set.
        let mask = match how {
            libc::SIG_BLOCK => current | set,
            libc::SIG_UNBLOCK => current - set,
            libc::SIG_SETMASK => set,
            _ => return fail(Errno::INVAL),
        };
        caller.set_mask(mask);
    }
    caller.store_unless_null(old, current)
}

/// Linux restores the registers from the frame, and we take the mask from there.
pub(super) fn rt_sigreturn(caller: &mut Caller<'_>) -> Outcome {
    // The handler has returned, so the context is at the top of the stack.
    let mask: Ptr<SignalSet> = Ptr::new(caller.thread().tracee.stack_pointer() + MASK_IN_CONTEXT);
    let restored = caller.load(mask)?;
    caller.note_return_from_handler();
    // Linux would give the real thread this mask, but the real thread must block nothing.
    caller.store(mask, SignalSet::EMPTY)?;
    caller.set_mask(restored);
    if !caller.has_signal() {
        return Err(SyscallError::Native);
    }
    // The next handler must start before any of the interrupted code runs.
    caller.thread().tracee.finish_call().map_err(lose_control)?;
    Err(SyscallError::RegistersReplaced)
}

pub(super) fn rt_sigpending(caller: &mut Caller<'_>, result: Ptr<SignalSet>, size: usize) -> Outcome {
    check_size(size)?;
    let pending = caller.thread().pending.to_set() | caller.process().pending.to_set();
    // sigpending(2): only the signals that wait because they are blocked are shown.
    let blocked = pending & caller.thread().mask;
    caller.store(result, blocked)
}

pub(super) fn pause(caller: &mut Caller<'_>) -> Outcome {
    // pause(2): no signal is awaited, so only a handler or the end of the process ends the call.
    caller.block(Wait::Signal(SignalSet::EMPTY), Restart::Never)
}

pub(super) fn rt_sigsuspend(caller: &mut Caller<'_>, mask: Ptr<SignalSet>, size: usize) -> Outcome {
    caller.use_mask(mask, size)?;
    pause(caller)
}

pub(super) fn rt_sigtimedwait(
    caller: &mut Caller<'_>,
    set: Ptr<SignalSet>,
    info: Ptr<Siginfo>,
    timeout: Ptr<Timespec>,
    size: usize,
) -> Outcome {
    check_size(size)?;
    let wanted = caller.load(set)? - SignalSet::UNBLOCKABLE;
    let timeout = caller.load_timeout(timeout)?;
    if let Some(taken) = caller.dequeue_signal(wanted) {
        caller.store_unless_null(info, taken)?;
        return Ok(taken.signal.into());
    } else if caller.has_timed_out(timeout) {
        // sigtimedwait(2): a timeout gives `EAGAIN`, and not `ETIMEDOUT`.
        return Err(SyscallError::Yielded(Err(Errno::AGAIN)));
    }
    caller.block(Wait::Signal(wanted), Restart::Never)
}

pub(super) fn kill(caller: &mut Caller<'_>, target: Pid, Signal(signal): Signal) -> Outcome {
    if target.leads_container() && caller.signal_init(signal) {
        return Ok(0);
    }
    let own = caller.pid;
    let own_group = caller.process().family.group;
    // The ID of a thread stands for its process.
    let one = find_process(caller, target).unwrap_or(target);
    let processes = caller.processes().list_families();
    let processes = processes.filter(|(pid, _)| pid.namespace == own.namespace);
    // kill(2): 0 is the caller's group, -1 is all but the caller and process 1, and a lower number is that group.
    let meant = processes.filter(|(pid, family)| match target.number {
        0 => family.group == own_group,
        -1 => *pid != own && !pid.leads_container(),
        ..0 => family.group.number == target.number.saturating_neg(),
        _ => *pid == one,
    });
    let meant: Vec<Pid> = meant.map(|(pid, _)| pid).collect();
    // The node's init belongs to root.
    require(target != Pid::INIT, Errno::PERM)?;
    require(!meant.is_empty(), Errno::SRCH)?;
    // The signal 0 only asks whether there is such a process.
    for pid in meant.into_iter().filter(|_| signal != 0) {
        if pid == own && target.number <= 0 {
            caller.note_signal_to_own_group(signal);
        }
        caller.signal_process(pid, caller.describe_signal(signal, libc::SI_USER));
    }
    Ok(0)
}

pub(super) fn tkill(caller: &mut Caller<'_>, tid: Pid, signal: Signal) -> Outcome {
    require(tid.number > 0, Errno::INVAL)?;
    let pid = find_process(caller, tid)?;
    tgkill(caller, pid, tid, signal)
}

pub(super) fn tgkill(caller: &mut Caller<'_>, pid: Pid, tid: Pid, Signal(signal): Signal) -> Outcome {
    let info = caller.describe_signal(signal, libc::SI_TKILL);
    send_to_thread(caller, pid, tid, info)
}

fn send_to_thread(caller: &mut Caller<'_>, pid: Pid, tid: Pid, info: Siginfo) -> Outcome {
    require(pid.number > 0 && tid.number > 0, Errno::INVAL)?;
    let threads = caller.threads();
    // tgkill(2): the thread must be of that process.
    let Some(thread) = threads.find(tid).filter(|thread| threads[*thread].pid == pid) else {
        return fail(Errno::SRCH);
    };
    require(!threads[thread].pending.is_full(), Errno::AGAIN)?;
    if info.signal != 0 {
        caller.signal_thread(thread, info);
    }
    Ok(0)
}

pub(super) fn rt_sigqueueinfo(
    caller: &mut Caller<'_>,
    pid: Pid,
    Signal(signal): Signal,
    info: Ptr<Siginfo>,
) -> Outcome {
    let info = Siginfo {
        signal,
        ..caller.load(info)?
    };
    require(pid.number > 0, Errno::SRCH)?;
    let pid = find_process(caller, pid)?;
    require(!caller.processes()[pid].pending.is_full(), Errno::AGAIN)?;
    if signal != 0 {
        caller.signal_process(pid, info);
    }
    Ok(0)
}

pub(super) fn rt_tgsigqueueinfo(
    caller: &mut Caller<'_>,
    pid: Pid,
    tid: Pid,
    Signal(signal): Signal,
    info: Ptr<Siginfo>,
) -> Outcome {
    let info = Siginfo {
        signal,
        ..caller.load(info)?
    };
    send_to_thread(caller, pid, tid, info)
}

pub(super) fn signalfd(caller: &mut Caller<'_>, fd: Fd, set: Ptr<SignalSet>, size: usize) -> Outcome {
    signalfd4(caller, fd, set, size, Flags(0))
}

pub(super) fn signalfd4(
    caller: &mut Caller<'_>,
    fd: Fd,
    set: Ptr<SignalSet>,
    size: usize,
    flags: Flags<{ libc::SFD_CLOEXEC | libc::SFD_NONBLOCK }>,
) -> Outcome {
    check_size(size)?;
    let wanted = caller.load(set)? - SignalSet::UNBLOCKABLE;
    // signalfd(2): -1 asks for a new descriptor. Any other replaces the set of an existing one.
    if fd.0 == -1 {
        return caller.install(File::Signalfd(wanted), flags.0 | libc::O_RDWR);
    }
    match &mut *caller.file(fd)?.file.borrow_mut() {
        File::Signalfd(signals) => *signals = wanted,
        _ => return fail(Errno::INVAL),
    }
    Ok(fd.0.into())
}

/// Takes as many of these signals as there is room for.
pub(super) fn read_signalfd(caller: &mut Caller<'_>, wanted: SignalSet, room: usize) -> Outcome<Vec<u8>> {
    let most = room / size_of::<SignalfdSiginfo>();
    // signalfd(2): the buffer must have room for one record.
    require(most > 0, Errno::INVAL)?;
    let taken = std::iter::from_fn(|| caller.dequeue_signal(wanted));
    let records: Vec<SignalfdSiginfo> = taken.take(most).map(to_record).collect();
    require(!records.is_empty(), Errno::AGAIN)?;
    Ok(bytemuck::cast_slice(&records).to_vec())
}

fn to_record(info: Siginfo) -> SignalfdSiginfo {
    let mut record = SignalfdSiginfo {
        signal: info.signal,
        errno: info.errno,
        code: info.code,
        ..bytemuck::Zeroable::zeroed()
    };
    if info.code == libc::SI_TIMER {
        record.timer = info.pid;
        record.overrun = info.user;
    } else {
        record.pid = info.pid;
        record.user = info.user;
    }
    // Only a signal from a child has a positive code.
    if info.code > 0 {
        record.status = info.value as i32;
    } else {
        record.int = info.value as i32;
        record.pointer = info.value;
    }
    record
}
