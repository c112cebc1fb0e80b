//! One thread of another process: running it to its next stop, and ending it.

use crate::clock_page::ClockPage;
use crate::dirty::Tracking;
use crate::layout::Moved;
use crate::memory::Memory;
use crate::observer::{self, DebugRegisters};
use crate::relay::Output;
use crate::spinning::{TICK, Watched};
use crate::{check, guest, processor, traps};
use libc::{c_int, c_uint, pid_t, user_regs_struct};
use std::cell::RefCell;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The length of the instruction `syscall`.
pub(crate) const SYSCALL_BYTES: u64 = 2;
/// As the number of a system call, it makes Linux skip the call and leave its result as the tracer has set it.
pub(crate) const SKIP: u64 = u64::MAX;

/// The flag by which the processor stops after each instruction.
pub(crate) const TRAP_FLAG: u16 = 0x100;
pub(crate) const ARITHMETIC_FLAGS: u64 = 0x8d5;

const FAULTS: [c_int; 5] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE, libc::SIGTRAP];
/// The ticks of the timer between two reports of [`Stop::Computing`].
const TICKS_PER_REPORT: usize = 4;

/// A system call that has not been carried out.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    /// Such as `libc::SYS_read`.
    pub number: i64,
    /// Only as many as the call takes mean anything.
    pub arguments: [u64; 6],
}

impl Call {
    /// Makes a call whose other arguments are 0.
    pub fn new(number: i64, first_arguments: &[u64]) -> Self {
        let mut arguments = [0; 6];
        arguments[..first_arguments.len()].copy_from_slice(first_arguments);
        Self { number, arguments }
    }
}

/// Why a thread no longer runs.
#[derive(Debug)]
pub enum Stop {
    /// It waits to be [answered](Tracee::answer). If it is resumed without that, Linux carries the call out, unless
    /// the call is [trapped](crate::Filter::trapped).
    Call(Call),
    /// It wants the processor's time stamp counter: see [`Tracee::answer_counter`].
    Counter,
    /// It wants a random number of the processor: see [`Tracee::answer_random`].
    Random,
    /// It is in a loop that only another thread can end. The number is the same as long as nothing in that changes.
    Spinning(u64),
    /// It has run for some real milliseconds. Where it is depends on the real machine, so it must be resumed as it is.
    Computing,
    /// It has caused this signal. Its process must be killed, or it must [handle](Tracee::handle_fault) it.
    Fault(i32),
    /// The thread or its whole process is gone.
    Ended(ExitStatus),
}

/// A thread of another process, which runs only within the methods of this type.
#[derive(Debug)]
pub struct Tracee {
    pub(crate) id: pid_t,
    pub(crate) page: Arc<ClockPage>,
    /// The registers with which the thread goes on. In a stub they are not [complete](Self::complete_registers).
    pub(crate) registers: user_regs_struct,
    pub(crate) has_changed_registers: bool,
    /// Whether its call has been answered. That changes only registers before `rip`, which cost less to set.
    pub(crate) is_answered: bool,
    /// Whether it has really stopped in the stub that has [relayed](crate::relay) its call.
    pub(crate) is_in_stub: bool,
    pub(crate) output: RefCell<Output>,
    /// Whether it was last restarted for a single step.
    pub(crate) has_stepped: bool,
    /// Whether Linux has begun a call of it, and would still carry out another in its place.
    pub(crate) is_at_call: bool,
    /// The address of an instruction `syscall` that it has used.
    pub(crate) syscall_at: u64,
    /// The lowest page to which the main stack is known to have [grown](Self::grow_stack).
    pub(crate) stack_reached: u64,
    /// How often the timer has interrupted it since it last stopped by itself.
    ticks: usize,
    /// Twice the length of the loop in which it last spun, or 0.
    pub(crate) last_round: usize,
    /// The CPU time of its process, once the thread is gone. Its ID may then be another's.
    pub(crate) ended: Option<Duration>,
    pub(crate) has_fixed_processor: bool,
    /// Whether the tracer chooses the addresses of its process.
    pub(crate) has_fixed_layout: bool,
    /// What was moved for that, when its program was started.
    pub(crate) moved: Vec<Moved>,
    pub(crate) debug_registers: DebugRegisters,
    /// The same for all threads that have the same memory.
    pub(crate) tracking: Arc<Mutex<Tracking>>,
    pub(crate) stops_at_mapping_calls: bool,
}

impl Tracee {
    pub(crate) fn new(id: pid_t, page: Arc<ClockPage>) -> Self {
        Self {
            id,
            page,
            // SAFETY: They are only numbers.
            registers: unsafe { std::mem::zeroed() },
            has_changed_registers: false,
            is_answered: false,
            is_in_stub: false,
            output: RefCell::default(),
            has_stepped: false,
            is_at_call: false,
            syscall_at: 0,
            stack_reached: u64::MAX,
            ticks: 0,
            last_round: 0,
            ended: None,
            has_fixed_processor: false,
            has_fixed_layout: false,
            moved: Vec::new(),
            debug_registers: DebugRegisters::default(),
            tracking: Arc::default(),
            stops_at_mapping_calls: false,
        }
    }

    /// Returns the real ID of the thread. That of the first is also the ID of its process.
    pub fn id(&self) -> u32 {
        self.id.unsigned_abs()
    }

    /// Returns the memory of its process.
    pub fn memory(&self) -> Memory<'_> {
        Memory(self)
    }

    /// Returns its general registers, in the order that a core file has.
    pub fn list_registers(&self) -> [u64; 27] {
        // SAFETY: The structure consists of this many such numbers.
        unsafe { std::mem::transmute::<user_regs_struct, [u64; 27]>(self.complete_registers()) }
    }

    /// Returns the address of the top of its stack.
    pub fn stack_pointer(&self) -> u64 {
        self.registers.rsp
    }

    /// Moves the top of its stack.
    pub fn set_stack_pointer(&mut self, address: u64) {
        self.registers.rsp = address;
        self.has_changed_registers = true;
    }

    /// Gives the thread's call this result, without carrying it out.
    pub fn answer(&mut self, result: i64) {
        self.registers.orig_rax = SKIP;
        self.registers.rax = result as u64;
        self.is_answered = true;
    }

    /// Has the thread make its call, which has this number, once more when it goes on.
    pub fn restart(&mut self, number: i64) {
        self.answer(number);
        self.registers.rip -= SYSCALL_BYTES;
        self.has_changed_registers = true;
    }

    pub(crate) fn set_arguments(&mut self, arguments: [u64; 6]) {
        let it = &mut self.registers;
        [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9] = arguments;
        self.has_changed_registers = true;
    }

    pub(crate) fn read_call(&self) -> Call {
        let it = &self.registers;
        Call {
            number: it.orig_rax as i64,
            arguments: [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9],
        }
    }

    /// Lets the thread run until it stops again.
    ///
    /// # Errors
    /// Fails if the system does not let us trace it.
    pub fn resume(&mut self) -> io::Result<Stop> {
        self.finish_mapping_call()?;
        loop {
            let mut status = self.run_code()?;
            // The signal of the timer is never delivered: the next restart of the thread drops it.
            if libc::WIFSTOPPED(status) && status >> 8 == TICK {
                self.ticks += 1;
                match self.watch(self.ticks)? {
                    Watched::Spins(kind) => {
                        self.ticks = 0;
                        return Ok(Stop::Spinning(kind));
                    }
                    // The CPU time that pauses cost must not make a computation look endless.
                    Watched::Works if observer::take_has_paused() => continue,
                    Watched::Works if self.ticks.is_multiple_of(TICKS_PER_REPORT) => return Ok(Stop::Computing),
                    Watched::Works => continue,
                    Watched::Stopped(other) => status = other,
                }
            }
            if let Some(stop) = self.interpret(status)? {
                self.ticks = 0;
                return Ok(stop);
            }
        }
    }

    /// Returns `None` if the thread is simply to go on.
    pub(crate) fn interpret(&mut self, status: c_int) -> io::Result<Option<Stop>> {
        if !libc::WIFSTOPPED(status) {
            return Ok(Some(Stop::Ended(ExitStatus::from_raw(status))));
        }
        let signal = libc::WSTOPSIG(status);
        // The upper bits name the event of `ptrace`, and are 0 for a signal.
        match status >> 16 {
            libc::PTRACE_EVENT_SECCOMP => {
                if !self.take_relayed_call() {
                    self.load_registers()?;
                }
                self.is_at_call = true;
                // The instruction pointer is already behind the instruction `syscall`.
                self.syscall_at = self.registers.rip - SYSCALL_BYTES;
                Ok(Some(Stop::Call(guest::decode(self.read_call()))))
            }
            0 if signal == libc::SIGSYS && self.is_trapped_call()? => {
                self.load_registers()?;
                self.syscall_at = self.registers.rip - SYSCALL_BYTES;
                let call = self.read_call();
                // Linux has skipped the call already. The next restart of the thread drops the signal.
                self.answer(-i64::from(libc::ENOSYS));
                Ok(Some(Stop::Call(call)))
            }
            0 if FAULTS.contains(&signal) => {
                self.load_registers()?;
                if signal != libc::SIGTRAP && self.abandon_copy() {
                    return Ok(None);
                }
                if signal == libc::SIGILL && processor::decode_random(self).is_some() {
                    return Ok(Some(Stop::Random));
                }
                // The instructions that would show the real processor are made to fault.
                Ok(match processor::decode(self).filter(|_| signal == libc::SIGSEGV) {
                    Some(processor::Instruction::Counter { .. }) => Some(Stop::Counter),
                    Some(processor::Instruction::Identify) => {
                        self.answer_identity();
                        None
                    }
                    None => Some(Stop::Fault(signal)),
                })
            }
            // Any other signal comes from the real machine, and is dropped.
            _ => Ok(None),
        }
    }

    /// Returns whether the `SIGSYS` at which the thread has stopped comes from a filter.
    fn is_trapped_call(&self) -> io::Result<bool> {
        const SYS_SECCOMP: c_int = 1;
        // SAFETY: It has only numbers, and the request writes one.
        unsafe {
            let mut info: libc::siginfo_t = std::mem::zeroed();
            check(libc::ptrace(libc::PTRACE_GETSIGINFO, self.id, 0_usize, &raw mut info))?;
            Ok(info.si_code == SYS_SECCOMP)
        }
    }

    /// Ends a thread that is not the first of its process.
    ///
    /// # Errors
    /// See [`resume`](Self::resume).
    pub fn end_thread(&mut self) -> io::Result<()> {
        // The thread skips its own call, if it has stopped at one, and then calls `exit`.
        self.answer(libc::SYS_exit);
        self.registers.rip = self.syscall_at;
        self.has_changed_registers = true;
        while !matches!(self.resume()?, Stop::Ended(_)) {}
        Ok(())
    }

    /// Kills the process whose first thread this is, and waits until it is gone. Returns the CPU time that it has used.
    pub fn kill<'a>(&mut self, others: impl Iterator<Item = &'a mut Self>) -> Duration {
        if self.ended.is_none() {
            // SAFETY: It takes only numbers. The ID is still that of our child, since only this type waits for it.
            unsafe { libc::kill(self.id, libc::SIGKILL) };
        }
        // Linux reports the end of the first thread only after that of all others.
        for other in others {
            while other.ended.is_none() && other.wait().is_ok() {}
        }
        self.wait_for_end();
        self.ended.unwrap_or_default()
    }

    /// Restarts the thread with a request of `ptrace`, and returns the status with which it next stops.
    pub(crate) fn run(&mut self, request: c_uint, signal: c_int) -> io::Result<c_int> {
        let mut status = self.run_once(request, signal)?;
        while status >> 8 == libc::SIGSEGV && libc::WIFSTOPPED(status) && self.take_protection_fault()? {
            status = self.run_once(request, 0)?;
        }
        Ok(status)
    }

    fn run_once(&mut self, request: c_uint, signal: c_int) -> io::Result<c_int> {
        self.check_alive()?;
        self.leave_stub();
        self.flush_output();
        self.page.forget_operands();
        self.is_at_call = false;
        self.has_stepped = request == libc::PTRACE_SINGLESTEP;
        traps::set();
        // The requests fail only if somebody has killed the thread, which `wait` then reports.
        // SAFETY: The first two requests read no more than a set of registers, and the third takes only numbers.
        unsafe {
            let is_answered = std::mem::take(&mut self.is_answered);
            if std::mem::take(&mut self.has_changed_registers) {
                libc::ptrace(libc::PTRACE_SETREGS, self.id, 0_usize, &raw const self.registers);
            } else if is_answered {
                let first = libc::iovec {
                    iov_base: (&raw mut self.registers).cast(),
                    iov_len: std::mem::offset_of!(user_regs_struct, rip),
                };
                let general = libc::NT_PRSTATUS as usize;
                libc::ptrace(libc::PTRACE_SETREGSET, self.id, general, &raw const first);
            }
            libc::ptrace(request, self.id, 0_usize, signal as usize);
        }
        self.wait()
    }

    /// Fails once its ID may belong to somebody else.
    pub(crate) fn check_alive(&self) -> io::Result<()> {
        match self.ended {
            Some(_) => Err(io::Error::from_raw_os_error(libc::ESRCH)),
            None => Ok(()),
        }
    }

    pub(crate) fn fetch_registers(&self) -> io::Result<user_regs_struct> {
        self.check_alive()?;
        let mut registers = self.registers;
        // SAFETY: The request writes a set of registers.
        check(unsafe { libc::ptrace(libc::PTRACE_GETREGS, self.id, 0_usize, &raw mut registers) })?;
        Ok(registers)
    }

    pub(crate) fn load_registers(&mut self) -> io::Result<()> {
        self.registers = self.fetch_registers()?;
        // After a single step over `popf`, Linux takes the flag for the program's own, and would leave it set.
        if self.registers.eflags & u64::from(TRAP_FLAG) != 0 {
            self.registers.eflags &= !u64::from(TRAP_FLAG);
            self.has_changed_registers = true;
        }
        // `syscall` saves the next address in `rcx` and the flags in `r11`, with that of a single step among them.
        let is_after_call = self.registers.orig_rax != SKIP && self.registers.rcx == self.registers.rip;
        if is_after_call && self.registers.r11 & u64::from(TRAP_FLAG) != 0 {
            self.registers.r11 &= !u64::from(TRAP_FLAG);
            self.has_changed_registers = true;
        }
        Ok(())
    }

    pub(crate) fn wait(&mut self) -> io::Result<c_int> {
        self.wait_with(None)
    }

    /// Waits for a thread that has been killed, and notes the CPU time of its process. Asking for that at every stop
    /// would have Linux add it up over all threads.
    fn wait_for_end(&mut self) {
        // SAFETY: It has only numbers.
        let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
        while self.ended.is_none() && self.wait_with(Some(&mut usage)).is_ok() {}
        let times = [usage.ru_utime, usage.ru_stime];
        let microseconds: i64 = times.iter().map(|time| time.tv_sec * 1_000_000 + time.tv_usec).sum();
        self.ended = Some(Duration::from_micros(microseconds.unsigned_abs()));
    }

    fn wait_with(&mut self, usage: Option<&mut libc::rusage>) -> io::Result<c_int> {
        let usage = usage.map_or(std::ptr::null_mut(), std::ptr::from_mut);
        let mut status: c_int = 0;
        // The C library's function would also be a point of cancellation, which has a cost at each stop.
        // SAFETY: `wait4` writes the status, and the usage unless that is null. Both are borrowed for this function.
        while unsafe { libc::syscall(libc::SYS_wait4, self.id, &raw mut status, libc::__WALL, usage) } == -1 {
            let error = io::Error::last_os_error();
            if error.kind() != io::ErrorKind::Interrupted {
                // Somebody else has waited for it.
                self.ended = Some(Duration::ZERO);
                return Err(error);
            }
        }
        if !libc::WIFSTOPPED(status) {
            self.ended = Some(Duration::ZERO);
            // It may have been killed in a stub, and another thread's stop must not pass for its call.
            self.page.drop_relayed();
        }
        Ok(status)
    }
}
