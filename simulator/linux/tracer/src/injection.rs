//! Has Linux do for a stopped thread what only it can: carry out a call, start a thread or a program, or build the
//! frame of a signal's handler. None of the thread's own code runs meanwhile.

use crate::spinning::{TICK, TIMER};
use crate::tracee::{Call, SKIP, Tracee};
use crate::{check, layout, processor, vdso};
use libc::{c_int, pid_t};
use std::io;
use std::sync::Arc;

/// The size of a `siginfo_t`.
pub const SIGNAL_INFO_BYTES: usize = 128;

/// With `PTRACE_O_TRACESYSGOOD`, the signal of a stop at the beginning or the end of a call.
const CALL_STOP: c_int = libc::SIGTRAP | 0x80;
/// Linux's own results for a call that a signal has interrupted, which no program ever sees.
const RESTARTS: [i64; 2] = [-512, -513];
pub(crate) const SYSCALL: [u8; 2] = [0x0f, 0x05];

/// What has come of a call.
#[derive(Default)]
struct Done {
    result: i64,
    child: Option<Tracee>,
    has_new_program: bool,
}

impl Tracee {
    /// Has Linux carry out a call, and returns its result. A call at which the thread has stopped must then be
    /// [answered](Self::answer).
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn inject(&mut self, call: Call) -> io::Result<i64> {
        if let Some(result) = self.inject_if_tracked(call)? {
            return Ok(result);
        }
        Ok(self.make(call)?.result)
    }

    /// Carries out a `clone`. Returns the new thread, which has not run yet, or else the call's result.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn spawn(&mut self, call: Call) -> io::Result<Result<Tracee, i64>> {
        let own = self.read_call();
        let done = self.make(call)?;
        let Some(mut child) = done.child else {
            return Ok(Err(done.result));
        };
        // The child must find the registers as its parent had them, and not with our arguments.
        child.set_arguments(own.arguments);
        child.answer(0);
        child.inherit_tracking(self, call.arguments[0] & libc::CLONE_VM as u64 != 0)?;
        // A new process inherits no timer.
        if call.arguments[0] & libc::CLONE_THREAD as u64 == 0 {
            child
                .memory()
                .write(vdso::SCRATCH, TIMER.map(u64::to_ne_bytes).as_flattened())?;
            child.inject(Call::new(
                libc::SYS_setitimer,
                &[libc::ITIMER_VIRTUAL as u64, vdso::SCRATCH],
            ))?;
        }
        Ok(Ok(child))
    }

    /// Carries out an `execve` for the only thread of a process. If the result is 0, the thread stands before the first
    /// instruction of the new program.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn exec(&mut self, call: Call) -> io::Result<i64> {
        let done = self.make(call)?;
        if done.has_new_program {
            self.tracking = Arc::default();
            // The program has made no call yet, so one is written over its first instruction for a moment.
            let entry = self.registers.rip;
            let mut own = [0; 8];
            self.memory().read(entry, &mut own)?;
            let mut changed = own;
            changed[..SYSCALL.len()].copy_from_slice(&SYSCALL);
            self.memory().poke(entry, changed)?;
            self.syscall_at = entry;
            // `execve` has removed the page of the clocks, ended the trapping of `cpuid`, and mapped a fresh vDSO.
            self.inject(vdso::MAP_CLOCK_PAGE)?;
            self.inject(processor::HIDE)?;
            self.moved.clear();
            if layout::chooses_addresses() {
                self.fix_layout()?;
            }
            self.memory().poke(self.registers.rip, own)?;
            self.last_round = 0;
            self.stack_reached = u64::MAX;
            vdso::redirect(self)?;
        }
        Ok(done.result)
    }

    /// Lets Linux carry out the thread's own call, and stops the thread right after it.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn finish_call(&mut self) -> io::Result<()> {
        self.run_to_call_stop(&mut Done::default())?;
        self.load_registers()
    }

    fn make(&mut self, call: Call) -> io::Result<Done> {
        let call = self.choose_address(call)?;
        self.leave_stub();
        let own = self.registers;
        let mut done = Done::default();
        loop {
            self.set_arguments(call.arguments);
            // A thread that has stopped at a call makes ours in its place. Any other must first go to an instruction
            // `syscall`.
            if self.is_at_call {
                self.registers.orig_rax = call.number as u64;
            } else {
                self.answer(call.number);
                self.registers.rip = self.syscall_at;
                self.run_to_call_stop(&mut done)?;
            }
            self.run_to_call_stop(&mut done)?;
            self.load_registers()?;
            done.result = self.registers.rax as i64;
            // A tick of the timer has come in between.
            if !RESTARTS.contains(&done.result) {
                break;
            }
        }
        // After `execve`, the old registers mean nothing.
        if !done.has_new_program {
            self.registers = own;
        }
        self.registers.orig_rax = SKIP;
        self.has_changed_registers = true;
        Ok(done)
    }

    /// Runs the thread to the next beginning or end of a call, and notes what happens on the way.
    fn run_to_call_stop(&mut self, done: &mut Done) -> io::Result<()> {
        loop {
            let status = self.run(libc::PTRACE_SYSCALL, 0)?;
            self.check_alive()?;
            match status >> 16 {
                libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK => done.child = Some(self.adopt_child()?),
                libc::PTRACE_EVENT_EXEC => done.has_new_program = true,
                0 if libc::WSTOPSIG(status) == CALL_STOP => return Ok(()),
                // Without this check, the thread would fault at the same instruction for ever.
                0 if [libc::SIGSEGV, libc::SIGILL, libc::SIGBUS].contains(&libc::WSTOPSIG(status)) => {
                    return Err(io::Error::other("the code with which it made its last call is gone"));
                }
                _ => {}
            }
        }
    }

    fn adopt_child(&mut self) -> io::Result<Tracee> {
        let mut id = 0_u64;
        // SAFETY: The request writes one number.
        check(unsafe { libc::ptrace(libc::PTRACE_GETEVENTMSG, self.id, 0_usize, &raw mut id) })?;
        let mut child = Self::new(id as pid_t, Arc::clone(&self.page));
        // ptrace(2): a child that is traced from its start begins with a stop.
        child.wait()?;
        child.load_registers()?;
        child.syscall_at = self.syscall_at;
        child.moved.clone_from(&self.moved);
        child.has_fixed_layout = self.has_fixed_layout;
        child.has_fixed_processor = self.has_fixed_processor;
        Ok(child)
    }

    /// Stops the thread before the first instruction of its real handler of `signal`. Its call must have been answered.
    ///
    /// Returns `false` if its stack has no room for the frame. Its process must then be killed.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn handle_signal(&mut self, signal: i32, info: &[u8; SIGNAL_INFO_BYTES]) -> io::Result<bool> {
        self.stop_at_signal(info)?;
        self.handle_fault(signal)
    }

    /// Brings the thread to a stop for a signal with this `info`. Pending signals are dropped, and no code runs.
    pub(crate) fn stop_at_signal(&mut self, info: &[u8; SIGNAL_INFO_BYTES]) -> io::Result<()> {
        self.check_alive()?;
        // A tracer can only exchange a signal that is on its way. Sending the real one could have effects of its own.
        // SAFETY: It takes only numbers. The ID is still that of our tracee.
        check(unsafe { libc::syscall(libc::SYS_tkill, self.id, TICK) })?;
        // ptrace(2): only at a signal-delivery-stop can the tracer put another signal in place of the one that has
        // come.
        while self.run(libc::PTRACE_CONT, 0)? >> 8 != TICK {}
        // SAFETY: The request reads one `siginfo_t`.
        check(unsafe { libc::ptrace(libc::PTRACE_SETSIGINFO, self.id, 0_usize, info.as_ptr()) })
    }

    /// Like [`handle_signal`](Self::handle_signal), for the signal of a [`Stop::Fault`](crate::Stop::Fault).
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn handle_fault(&mut self, signal: i32) -> io::Result<bool> {
        self.open_signal_stacks()?;
        // For a single step, Linux counts the building of the frame as one.
        let status = self.run(libc::PTRACE_SINGLESTEP, signal)?;
        self.check_alive()?;
        self.load_registers()?;
        Ok(libc::WSTOPSIG(status) == libc::SIGTRAP)
    }
}
