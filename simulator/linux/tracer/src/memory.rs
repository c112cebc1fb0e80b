//! Reads and writes the memory of a traced process.

use crate::check;
use crate::clock_page::DISCARD_ADDRESS;
use crate::tracee::Tracee;
use libc::{c_void, iovec};
use std::io;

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
        let copy = || unsafe { libc::process_vm_readv(self.0.id, &raw const ours, 1, &raw const theirs, 1, 0) };
        self.copy_all(address, ours.iov_len, copy)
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
        let copy = || unsafe { libc::process_vm_writev(self.0.id, &raw const ours, 1, &raw const theirs, 1, 0) };
        self.copy_all(address, ours.iov_len, copy)
    }

    /// `copy` copies from or to `address`, and returns the number of bytes.
    fn copy_all(self, address: u64, len: usize, copy: impl Fn() -> isize) -> io::Result<()> {
        let mut copied = copy();
        if copied < 0 {
            // The process's own call would make its stack grow down to the address. Since Linux 6.4, `process_vm_readv`
            // and `process_vm_writev` do not, but a debugger's read still does.
            // SAFETY: It takes only numbers, and the C library returns the word.
            unsafe { libc::ptrace(libc::PTRACE_PEEKDATA, self.0.id, address, 0) };
            copied = copy();
        }
        check(copied as i64)?;
        // process_vm_readv(2): a range that runs into a bad page gives a short count, and no error.
        if copied.unsigned_abs() < len {
            return Err(io::Error::from_raw_os_error(libc::EFAULT));
        }
        Ok(())
    }

    /// Overwrites eight bytes even if they are code, as a debugger does. The thread must be stopped.
    pub(crate) fn poke(self, address: u64, word: [u8; 8]) -> io::Result<()> {
        // SAFETY: It takes only numbers, and changes the memory of another process.
        check(unsafe { libc::ptrace(libc::PTRACE_POKETEXT, self.0.id, address, u64::from_ne_bytes(word)) })
    }
}

fn span(start: *mut c_void, len: usize) -> iovec {
    iovec {
        iov_base: start,
        iov_len: len,
    }
}
