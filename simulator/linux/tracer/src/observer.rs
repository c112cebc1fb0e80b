//! The breakpoints, watchpoints and single steps of a debugger, of which the tracer's user notices nothing.
//!
//! A *point* is a thread that stands before an instruction, and is about to run it. At the points that an [`Observer`]
//! asks for, it is called from within [`Tracee::resume`] or [`Tracee::single_step`]. Those return the same stops as
//! without it. Its breakpoints are in memory only while the thread runs, so no other code sees them, and no child
//! inherits them. A thread that stands before somebody else's breakpoint is not at a point until that is gone. An
//! instruction that a fast path has moved to its stub is no point at its old address.

use crate::breakpoint::BREAKPOINT;
use crate::check;
use crate::spinning::TICK;
use crate::tracee::Tracee;
use libc::c_int;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;

/// The processor has this many debug registers for addresses.
pub const WATCHPOINTS_MAX: usize = 4;
/// The size of what `fxsave` stores: the registers of x87 and SSE.
pub const VECTOR_BYTES: usize = 512;

/// The debug registers that say which watchpoint has fired, and which are on.
const STATUS: usize = 6;
const CONTROL: usize = 7;
/// A thread that keeps pausing uses too little CPU time for the timer. So this many pauses count as a tick, and a spin
/// loop with a breakpoint in it is still found.
const PAUSES_PER_TICK: u32 = 16;

/// Bytes at whose access a thread pauses, after the instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Watchpoint {
    /// A multiple of the length.
    pub address: u64,
    /// 1, 2, 4 or 8.
    pub len: u8,
    /// Whether reads count as well as writes. The processor cannot watch for reads alone.
    pub sees_reads: bool,
}

/// Where a thread is to pause.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traps {
    /// The addresses of instructions. Nothing need be mapped there.
    pub breakpoints: BTreeSet<u64>,
    /// Only the first [`WATCHPOINTS_MAX`] count.
    pub watchpoints: Vec<Watchpoint>,
    /// Whether it pauses at every point.
    pub steps: bool,
}

/// How a thread has come to a pause.
#[derive(Debug)]
pub struct Point {
    /// Whether it has run no instruction since [`observe`] was called.
    pub is_first: bool,
    /// The watchpoints that its last instruction has set off.
    pub fired: Vec<Watchpoint>,
}

/// A debugger, as the tracer sees it.
pub trait Observer {
    /// Returns where the running thread is to pause. Only a pause may change that.
    fn traps(&self) -> Rc<Traps>;

    /// Looks at a thread, for as long as it likes.
    fn pause(&self, tracee: &Tracee, point: Point);
}

/// The debug registers of one thread.
#[derive(Debug, Default)]
pub(crate) struct DebugRegisters {
    armed: Vec<Watchpoint>,
    /// Those that have fired since the thread's last point.
    fired: Vec<Watchpoint>,
}

thread_local! {
    static OBSERVER: RefCell<Option<Rc<dyn Observer>>> = const { RefCell::new(None) };
    static IS_FIRST: Cell<bool> = const { Cell::new(false) };
    static HAS_PAUSED: Cell<bool> = const { Cell::new(false) };
}

/// Calls `run`, which resumes or steps one thread. Once a thread has had a watchpoint, it must always run like this.
pub fn observe<T>(observer: Rc<dyn Observer>, run: impl FnOnce() -> T) -> T {
    struct Scope;

    impl Drop for Scope {
        fn drop(&mut self) {
            OBSERVER.take();
            HAS_PAUSED.set(false);
        }
    }

    OBSERVER.set(Some(observer));
    IS_FIRST.set(true);
    let _scope = Scope;
    run()
}

/// Returns whether the running thread has paused since the last call.
pub(crate) fn take_has_paused() -> bool {
    HAS_PAUSED.take()
}

/// Returns the registers of x87 and SSE of the stopped thread with this [real ID](Tracee::id), as `fxsave` stores them.
///
/// # Errors
/// Fails unless the calling thread traces it.
pub fn read_vector_registers(thread: u32) -> io::Result<[u8; VECTOR_BYTES]> {
    const { assert!(size_of::<libc::user_fpregs_struct>() == VECTOR_BYTES) };
    let mut bytes = [0; VECTOR_BYTES];
    // SAFETY: The request writes one `user_fpregs_struct`, which has that size.
    check(unsafe { libc::ptrace(libc::PTRACE_GETFPREGS, thread, 0_usize, bytes.as_mut_ptr()) })?;
    Ok(bytes)
}

impl Tracee {
    /// Lets the thread run its code, and returns the status of its first stop that is not the observer's.
    pub(crate) fn run_code(&mut self) -> io::Result<c_int> {
        let observer = OBSERVER.with_borrow(Clone::clone);
        // A watchpoint would fire where a stub copies an operand, which the program itself does not read.
        self.page.set_relaying(observer.is_none());
        let Some(observer) = observer else {
            self.return_through_stub();
            return self.run(libc::PTRACE_CONT, 0);
        };
        self.leave_stub();
        // At a call, the registers lack its result, and a step would end before any instruction.
        if self.is_at_call && *observer.traps() != Traps::default() {
            self.finish_call()?;
        }
        let mut pauses = 0;
        while pauses < PAUSES_PER_TICK {
            let traps = observer.traps();
            let stop = if !self.is_wanted(&traps) {
                self.run_to_trap(&traps)?
            } else if self.is_at_breakpoint() {
                // It is somebody else's, and stops the thread at once.
                Some(self.run(libc::PTRACE_CONT, 0)?)
            } else {
                pauses += 1;
                self.step()?
            };
            if let Some(status) = stop {
                return Ok(status);
            }
        }
        Ok(libc::W_STOPCODE(TICK))
    }

    fn is_wanted(&self, traps: &Traps) -> bool {
        traps.steps || traps.breakpoints.contains(&self.registers.rip) || !self.debug_registers.fired.is_empty()
    }

    /// Shows the observer a thread that is about to take a single step, if it has asked for this point.
    pub(crate) fn pause_if_wanted(&mut self) -> io::Result<()> {
        let Some(observer) = OBSERVER.with_borrow(Clone::clone) else {
            return Ok(());
        };
        let is_first = IS_FIRST.take();
        if self.is_wanted(&observer.traps()) {
            let fired = std::mem::take(&mut self.debug_registers.fired);
            HAS_PAUSED.set(true);
            observer.pause(self, Point { is_first, fired });
        }
        self.arm(&observer.traps().watchpoints)
    }

    /// Runs the thread at full speed. Returns `None` if one of the `traps` has stopped it.
    fn run_to_trap(&mut self, traps: &Traps) -> io::Result<Option<c_int>> {
        self.arm(&traps.watchpoints)?;
        // Which breakpoints an observer has must not decide which point is the first.
        if IS_FIRST.get() && !self.is_at_breakpoint() {
            IS_FIRST.set(false);
        }
        // All are checked before any is planted, since a breakpoint on the first byte of a jump would hide that jump.
        let mut addresses = Vec::from_iter(&traps.breakpoints);
        addresses.retain(|address| !self.is_within_jump(**address));
        let plant = |address: &u64| Some((*address, self.memory().patch_byte(*address, BREAKPOINT).ok()?));
        let planted: Vec<(u64, u8)> = addresses.into_iter().filter_map(plant).collect();
        let status = self.run(libc::PTRACE_CONT, 0)?;
        if !libc::WIFSTOPPED(status) {
            return Ok(Some(status));
        }
        for (address, byte) in &planted {
            // `munmap` does not stop a thread, so the code may be gone.
            if self.memory().read_byte(*address) == Some(BREAKPOINT) {
                self.memory().patch_byte(*address, *byte)?;
            }
        }
        self.load_registers()?;
        if status >> 8 != libc::SIGTRAP {
            return Ok(Some(status));
        }
        if self.note_fired()? {
            return Ok(None);
        }
        if planted.iter().any(|(address, _)| address + 1 == self.registers.rip) {
            self.rewind();
            return Ok(None);
        }
        Ok(Some(status))
    }

    /// Asks a thread that has got a `SIGTRAP` whether watchpoints have fired.
    pub(crate) fn note_fired(&mut self) -> io::Result<bool> {
        if self.debug_registers.armed.is_empty() {
            return Ok(false);
        }
        // SAFETY: The request takes only numbers, and the C library returns the word.
        let status = unsafe { libc::ptrace(libc::PTRACE_PEEKUSER, self.id, locate(STATUS), 0_usize) };
        check(status)?;
        // A breakpoint would leave the bits as they are.
        self.set_debug_register(STATUS, 0)?;
        let DebugRegisters { armed, fired } = &mut self.debug_registers;
        let has_fired = |(index, _): &(usize, &Watchpoint)| status >> index & 1 == 1;
        *fired = armed.iter().enumerate().filter(has_fired).map(|(_, it)| *it).collect();
        Ok(!fired.is_empty())
    }

    /// Sets the debug registers, as the Intel SDM describes them in volume 3, "Debug Control Register (DR7)".
    fn arm(&mut self, watchpoints: &[Watchpoint]) -> io::Result<()> {
        let watchpoints = &watchpoints[..watchpoints.len().min(WATCHPOINTS_MAX)];
        if self.debug_registers.armed == watchpoints {
            return Ok(());
        }
        // Linux checks each address against the length that its register has at that moment.
        self.set_debug_register(CONTROL, 0)?;
        let mut control = 0;
        for (index, watchpoint) in watchpoints.iter().enumerate() {
            self.set_debug_register(index, watchpoint.address)?;
            let access = if watchpoint.sees_reads { 0b11 } else { 0b01 };
            let len = [0b00, 0b01, 0b11, 0b10][watchpoint.len.ilog2() as usize];
            control |= 1 << (2 * index) | (access | len << 2) << (16 + 4 * index);
        }
        self.set_debug_register(CONTROL, control)?;
        self.debug_registers.armed = watchpoints.to_vec();
        Ok(())
    }

    fn set_debug_register(&self, index: usize, value: u64) -> io::Result<()> {
        // SAFETY: The request takes only numbers, and changes a register of another process.
        check(unsafe { libc::ptrace(libc::PTRACE_POKEUSER, self.id, locate(index), value) })
    }
}

/// Returns the offset by which `ptrace` knows a debug register.
fn locate(index: usize) -> usize {
    std::mem::offset_of!(libc::user, u_debugreg) + index * size_of::<u64>()
}
