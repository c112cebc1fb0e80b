//! Reads and writes the memory of a traced process.

use crate::check;
use crate::clock_page::DISCARD_ADDRESS;
use crate::layout::{MAPPINGS_END, PAGE_BYTES};
use crate::tracee::{Call, Tracee};
use libc::{c_void, iovec};
use std::io;

/// A function may use this much below the stack pointer.
const RED_ZONE_BYTES: u64 = 128;

/// The memory of another process, as one of its threads sees it. Once that thread is gone, nothing can be reached.
#[derive(Clone, Copy, Debug)]
pub struct Memory<'a>(pub(crate) &'a Tracee);

impl Memory<'_> {
    /// Fills `bytes` from `address`.
    ///
    /// # Errors
    /// Fails unless the process could read all of them.
    pub fn read(self, address: u64, bytes: &mut [u8]) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        self.0.check_alive()?;
        self.0.flush_output_in(address, bytes.len());
        if self.0.page.read_operand(self.0.id, address, bytes) {
            return Ok(());
        }
        let ours = span(bytes.as_mut_ptr().cast(), bytes.len());
        let theirs = span(std::ptr::without_provenance_mut(address as usize), bytes.len());
        // SAFETY: It writes only to `bytes`, and Linux checks the other address.
        let copied = unsafe { libc::process_vm_readv(self.0.id, &raw const ours, 1, &raw const theirs, 1, 0) };
        expect_all(copied, bytes.len())
    }

    /// Copies `bytes` to `address`.
    ///
    /// # Errors
    /// Fails unless the process could write all of them.
    pub fn write(self, mut address: u64, mut bytes: &[u8]) -> io::Result<()> {
        self.0.flush_output();
        let end = address.saturating_add(bytes.len() as u64);
        for (protected, mapping) in self.0.list_protected(&(address..end)) {
            let (before, rest) = bytes.split_at((protected.start - address) as usize);
            let (within, after) = rest.split_at((protected.end - protected.start) as usize);
            self.write_unprotected(address, before)?;
            mapping.write(&protected, within)?;
            address = protected.end;
            bytes = after;
        }
        self.write_unprotected(address, bytes)
    }

    fn write_unprotected(self, address: u64, bytes: &[u8]) -> io::Result<()> {
        if bytes.is_empty() || address == DISCARD_ADDRESS {
            return Ok(());
        }
        self.0.check_alive()?;
        let ours = span(bytes.as_ptr().cast_mut().cast(), bytes.len());
        let theirs = span(std::ptr::without_provenance_mut(address as usize), bytes.len());
        // SAFETY: It only reads `bytes`, and changes the memory of another process.
        let copied = unsafe { libc::process_vm_writev(self.0.id, &raw const ours, 1, &raw const theirs, 1, 0) };
        expect_all(copied, bytes.len())
    }

    /// Overwrites eight bytes even if they are code, as a debugger does. The thread must be stopped.
    pub(crate) fn poke(self, address: u64, word: [u8; 8]) -> io::Result<()> {
        // SAFETY: It takes only numbers, and changes the memory of another process.
        check(unsafe { libc::ptrace(libc::PTRACE_POKETEXT, self.0.id, address, u64::from_ne_bytes(word)) })
    }
}

impl Tracee {
    /// Makes the main stack grow as far as the operands of the thread's call may lie, within the process's own limit.
    ///
    /// The real call would do that as it used them, but [`Memory`] fails on such a page. A debugger's read would go by
    /// the tracer's limit, so the thread must touch the page itself.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    #[inline]
    pub fn grow_stack(&mut self) -> io::Result<()> {
        let lowest = self.registers.rsp.saturating_sub(RED_ZONE_BYTES) & !(PAGE_BYTES - 1);
        // All other stacks lie among the mappings, and do not grow.
        if !(MAPPINGS_END..self.stack_reached).contains(&lowest) {
            return Ok(());
        }
        self.stack_reached = lowest;
        if self.memory().read(lowest, &mut [0]).is_ok() {
            return Ok(());
        }
        let state = self.save_state();
        // Linux reads the action before it refuses the signal.
        self.inject(Call::new(libc::SYS_rt_sigaction, &[libc::SIGKILL as u64, lowest, 0, 8]))?;
        self.restore_state(state)
    }
}

fn span(start: *mut c_void, len: usize) -> iovec {
    iovec {
        iov_base: start,
        iov_len: len,
    }
}

fn expect_all(copied: isize, len: usize) -> io::Result<()> {
    check(copied as i64)?;
    // process_vm_readv(2): a range that runs into a bad page gives a short count, and no error.
    if copied.unsigned_abs() < len {
        return Err(io::Error::from_raw_os_error(libc::EFAULT));
    }
    Ok(())
}
