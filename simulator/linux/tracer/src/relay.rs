//! Lets the stub of a [fast path](Tracee::add_fast_path) relay a call that it cannot answer, through the shared page.
//!
//! A plain stop costs the tracer a system call to read the registers, one to set the result, and one for each operand
//! in memory. So the stub copies the call and its small operands to the page, and stops the thread with a harmless call
//! of its own. When the thread goes on, the stub takes the result from the page, with a small output on its stack.
//!
//! Nobody else can tell. The thread seems to stand at the program's own `syscall`, and is really moved there before
//! anything else than a plain answer is done to it.

use crate::clock_page::Relayed;
use crate::layout::PAGE_BYTES;
use crate::tracee::{TRAP_FLAG, Tracee};
use libc::user_regs_struct;
use std::io;

/// The call that a stub makes. Linux carries it out when the thread goes on.
pub(crate) const HARMLESS_CALL: i64 = libc::SYS_getppid;

/// A stub copies this much of a path, or the rest of its page.
pub const PATH_BYTES: u64 = 256;
const OUTPUT_BYTES_MAX: usize = 256;

/// What a call has stored, and its stub is yet to put into the thread's memory.
#[derive(Debug, Default)]
pub(crate) struct Output {
    address: u64,
    bytes: Vec<u8>,
}

impl Tracee {
    /// Like [`Memory::write`](crate::Memory::write), for the output of the thread's own call. That may be left to its
    /// stub, so the caller must [flush](Self::flush_output) it before it lets another thread run.
    ///
    /// # Errors
    /// See there.
    pub fn write_output(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        // The call must learn now whether the store fails. The top of a stack is the one page that is surely writable.
        let rest_of_page = self.registers.rsp..=self.registers.rsp | (PAGE_BYTES - 1);
        let is_on_stack = rest_of_page.contains(&address) && bytes.len() as u64 <= PAGE_BYTES - address % PAGE_BYTES;
        if !self.is_in_stub || !is_on_stack || bytes.len() > OUTPUT_BYTES_MAX {
            return self.memory().write(address, bytes);
        }
        self.flush_output();
        let output = &mut *self.output.borrow_mut();
        output.address = address;
        output.bytes.extend_from_slice(bytes);
        Ok(())
    }

    /// Stores the output that its stub would have stored.
    #[inline]
    pub fn flush_output(&self) {
        if !self.output.borrow().bytes.is_empty() {
            let Output { address, bytes } = self.output.take();
            // This fails only if the thread has no stack, or is gone.
            _ = self.memory().write(address, &bytes);
        }
    }

    /// The same, if the output lies among `len` bytes from `address`. A call may read its path again after it.
    pub(crate) fn flush_output_in(&self, address: u64, len: usize) {
        let output = self.output.borrow();
        let end = output.address + output.bytes.len() as u64;
        if address < end && output.address < address.saturating_add(len as u64) {
            drop(output);
            self.flush_output();
        }
    }

    /// Takes the call from the page, if the thread's stop is that of a stub. Returns whether it is.
    pub(crate) fn take_relayed_call(&mut self) -> bool {
        let Some(Relayed { call, stack, next }) = self.page.take_relayed(self.id) else {
            return false;
        };
        let it = &mut self.registers;
        [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9] = call.arguments;
        it.orig_rax = call.number as u64;
        it.rax = -i64::from(libc::ENOSYS) as u64;
        it.rsp = stack;
        it.rip = next;
        // The instruction `syscall` leaves the next address there.
        it.rcx = next;
        self.is_in_stub = true;
        // A single step has left its flag in `r11`, which the stub would not clear.
        if self.has_stepped {
            self.leave_stub();
        }
        true
    }

    /// Returns all its registers. Of a thread in a stub, only those that the page has had are known without asking.
    pub(crate) fn complete_registers(&self) -> user_regs_struct {
        let known = self.registers;
        // The request fails only if somebody has killed the thread, which its next stop reports.
        let Some(real) = self.is_in_stub.then(|| self.fetch_registers().ok()).flatten() else {
            return known;
        };
        user_regs_struct {
            rdi: known.rdi,
            rsi: known.rsi,
            rdx: known.rdx,
            r10: known.r10,
            r8: known.r8,
            r9: known.r9,
            orig_rax: known.orig_rax,
            rax: known.rax,
            rsp: known.rsp,
            rip: known.rip,
            rcx: known.rcx,
            // The thread may have come to its stop in single steps.
            r11: real.r11 & !u64::from(TRAP_FLAG),
            eflags: real.eflags & !u64::from(TRAP_FLAG),
            ..real
        }
    }

    /// Moves a thread that is in a stub to the place where it seems to stand.
    pub(crate) fn leave_stub(&mut self) {
        if self.is_in_stub {
            self.registers = self.complete_registers();
            self.has_changed_registers = true;
            self.is_in_stub = false;
        }
    }

    /// Hands its answer to a thread that is in a stub and about to run its own code, if nothing else has changed.
    pub(crate) fn return_through_stub(&mut self) {
        if self.is_in_stub && self.is_answered && !self.has_changed_registers {
            let Output { address, bytes } = self.output.get_mut();
            self.page.set_result(self.registers.rax, *address, bytes);
            bytes.clear();
            self.is_in_stub = false;
            self.is_answered = false;
        }
    }
}
