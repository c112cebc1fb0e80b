//! Copies a stopped process with all its threads.
//!
//! `fork` copies the memory, the filter and the trapping of instructions, but only one thread. So the copy starts the
//! others anew, and each gets the registers and the alternate stack of its original. All else that belongs to a thread,
//! such as its mask of signals or its ID, is only in the tracer's books.
//!
//! Shared mappings stay shared between the original and the copy. That is for the caller to deal with.

use crate::tracee::{Call, SKIP, Stop, Tracee};
use crate::{affinity, check, vdso};
use libc::c_int;
use std::io;

/// The set of registers that has the vectors, and whatever else the processor has been given since.
const NT_X86_XSTATE: usize = 0x202;
const XSTATE_BYTES_MAX: usize = 16 << 10;
/// The size of a `stack_t`, whose flags begin at its ninth byte.
const STACK_BYTES: usize = 24;

const THREAD: c_int = libc::CLONE_VM | libc::CLONE_FS | libc::CLONE_FILES | libc::CLONE_SIGHAND | libc::CLONE_THREAD;

/// The ranges of a process that `fork` would leave out or wipe. They hold until any of its threads runs.
#[derive(Clone, Debug)]
pub struct ForkAdvice(Vec<Advised>);

impl ForkAdvice {
    /// Asks Linux, since `madvise` is not traced.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn read(thread: &Tracee) -> io::Result<Self> {
        list_advised(thread.id).map(Self)
    }
}

#[derive(Clone, Debug)]
struct Advised {
    start: u64,
    len: u64,
    /// The advice that says so, and the one that takes that back.
    advice: [c_int; 2],
}

/// What an injected call changes in a thread, and must be restored afterwards.
#[derive(Clone, Copy)]
pub(crate) struct ThreadState {
    registers: libc::user_regs_struct,
    /// Whether it has stopped at a call that Linux would still carry out.
    is_at_open_call: bool,
    syscall_at: u64,
}

/// Copies the process that has these threads, of which the first is its leader. The originals can go on as before.
///
/// # Errors
/// Fails if the system refuses another process or thread, or if no thread has stopped at a call.
pub fn copy_process(threads: &mut [&mut Tracee], advice: &ForkAdvice) -> io::Result<Vec<Tracee>> {
    // A thread's own address may be of code that is gone.
    let at_call = threads.iter().find(|thread| thread.is_at_call);
    let syscall_at = at_call
        .ok_or_else(|| io::Error::other("no thread is at a call"))?
        .syscall_at;
    let mut copies = Vec::new();
    for thread in threads {
        let state = thread.save_state();
        thread.syscall_at = syscall_at;
        let copied = thread.copy_into(&mut copies, state, advice);
        if let Err(error) = thread.restore_state(state).and(copied) {
            if let [first, others @ ..] = &mut copies[..] {
                first.kill(others.iter_mut());
            }
            return Err(error);
        }
    }
    Ok(copies)
}

impl Tracee {
    /// Adds a copy of this thread to `copies`. The first is a new process, and the others are threads of that.
    fn copy_into(&mut self, copies: &mut Vec<Tracee>, state: ThreadState, advice: &ForkAdvice) -> io::Result<()> {
        let is_leader = copies.is_empty();
        let copy = match copies.first_mut() {
            Some(leader) => {
                let own = leader.save_state();
                leader.syscall_at = self.syscall_at;
                let copy = leader.start(THREAD)?;
                // The leader cannot fail to stop where it has stopped before.
                _ = leader.restore_state(own);
                copy
            }
            None => self.fork(advice)?,
        };
        let copy = copies.push_mut(copy);
        // A fork has the alternate stack already, and may be running on it.
        if !is_leader {
            copy.set_alternate_stack(self.read_alternate_stack()?)?;
        }
        copy.last_round = self.last_round;
        // The extended registers come last, once the copy has made all calls of ours.
        copy.restore_state(state)?;
        let mut extended = vec![0; XSTATE_BYTES_MAX];
        let len = self.move_extended_registers(libc::PTRACE_GETREGSET, &mut extended)?;
        copy.move_extended_registers(libc::PTRACE_SETREGSET, &mut extended[..len])?;
        Ok(())
    }

    fn fork(&mut self, ForkAdvice(advised): &ForkAdvice) -> io::Result<Tracee> {
        // The copy inherits the processor.
        affinity::bring_here(self.id);
        // A library of cryptography has a page wiped, to notice a fork. It must not notice this one.
        for range in advised {
            self.advise(range, range.advice[1])?;
        }
        let mut copy = self.start(libc::CLONE_PARENT | libc::SIGCHLD);
        for range in advised {
            self.advise(range, range.advice[0])?;
            if let Ok(copy) = &mut copy {
                copy.advise(range, range.advice[0])?;
            }
        }
        copy
    }

    fn start(&mut self, flags: c_int) -> io::Result<Tracee> {
        let started = self.spawn(Call::new(libc::SYS_clone, &[flags as u64]))?;
        started.map_err(|result| io::Error::from_raw_os_error(-result as i32))
    }

    fn advise(&mut self, range: &Advised, advice: c_int) -> io::Result<()> {
        self.demand(Call::new(libc::SYS_madvise, &[range.start, range.len, advice as u64]))
    }

    fn read_alternate_stack(&mut self) -> io::Result<[u8; STACK_BYTES]> {
        self.demand(Call::new(libc::SYS_sigaltstack, &[0, vdso::SCRATCH]))?;
        let mut stack = [0; STACK_BYTES];
        self.memory().read(vdso::SCRATCH, &mut stack)?;
        Ok(stack)
    }

    fn set_alternate_stack(&mut self, mut stack: [u8; STACK_BYTES]) -> io::Result<()> {
        if stack[8] & libc::SS_DISABLE as u8 != 0 {
            return Ok(());
        }
        // Linux tells by the stack pointer whether a thread is on it.
        stack[8] &= !(libc::SS_ONSTACK as u8);
        self.memory().write(vdso::SCRATCH, &stack)?;
        self.demand(Call::new(libc::SYS_sigaltstack, &[vdso::SCRATCH]))
    }

    /// Makes a call that must succeed.
    pub(crate) fn demand(&mut self, call: Call) -> io::Result<()> {
        match self.inject(call)? {
            0.. => Ok(()),
            result => Err(io::Error::from_raw_os_error(-result as i32)),
        }
    }

    pub(crate) fn save_state(&self) -> ThreadState {
        ThreadState {
            registers: self.complete_registers(),
            is_at_open_call: self.is_at_call && self.registers.orig_rax != SKIP,
            syscall_at: self.syscall_at,
        }
    }

    pub(crate) fn restore_state(&mut self, state: ThreadState) -> io::Result<()> {
        self.registers = state.registers;
        self.is_in_stub = false;
        if state.is_at_open_call {
            // The thread makes its call once more, and the filter stops it there again.
            self.restart(state.registers.orig_rax as i64);
            let stop = self.resume()?;
            if !matches!(stop, Stop::Call(_)) {
                return Err(io::Error::other(format!(
                    "it has stopped while it was copied: {stop:?}"
                )));
            }
            self.registers = state.registers;
        } else {
            // The thread has no open call, so Linux must neither carry one out nor restart one.
            self.registers.orig_rax = SKIP;
        }
        self.has_changed_registers = true;
        self.syscall_at = state.syscall_at;
        Ok(())
    }

    /// Reads or writes the extended registers, and returns how many bytes they have.
    fn move_extended_registers(&self, request: libc::c_uint, bytes: &mut [u8]) -> io::Result<usize> {
        let mut span = libc::iovec {
            iov_base: bytes.as_mut_ptr().cast(),
            iov_len: bytes.len(),
        };
        // SAFETY: The request reads or writes no more than `bytes`, and changes the length in `span`.
        check(unsafe { libc::ptrace(request, self.id, NT_X86_XSTATE, &raw mut span) })?;
        Ok(span.iov_len)
    }
}

fn list_advised(process: libc::pid_t) -> io::Result<Vec<Advised>> {
    const FLAGS: [(&str, [c_int; 2]); 2] = [
        ("dc", [libc::MADV_DONTFORK, libc::MADV_DOFORK]),
        ("wf", [libc::MADV_WIPEONFORK, libc::MADV_KEEPONFORK]),
    ];
    let text = std::fs::read(format!("/proc/{process}/smaps"))?;
    let mut advised = Vec::new();
    let mut range = 0..0;
    // Each mapping begins with a line that has its addresses, and ends with one that has its flags.
    for line in String::from_utf8_lossy(&text).lines() {
        if let Some(flags) = line.strip_prefix("VmFlags:") {
            for (_, advice) in FLAGS.iter().filter(|(flag, _)| flags.contains(flag)) {
                advised.push(Advised {
                    start: range.start,
                    len: range.end - range.start,
                    advice: *advice,
                });
            }
        } else if let Some(addresses) = parse_addresses(line) {
            range = addresses;
        }
    }
    Ok(advised)
}

pub(crate) fn parse_addresses(line: &str) -> Option<std::ops::Range<u64>> {
    let (start, end) = line.split_once(' ')?.0.split_once('-')?;
    Some(u64::from_str_radix(start, 16).ok()?..u64::from_str_radix(end, 16).ok()?)
}
