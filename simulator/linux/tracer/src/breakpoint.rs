//! Breakpoints in the code of a traced process, and single steps. The caller keeps the bytes that they replace.

use crate::memory::Memory;
use crate::tracee::{Stop, Tracee};
use crate::vdso;
use std::io;
use std::os::unix::fs::FileExt;

/// The instruction `int3`. A thread that runs it stops with a [`Stop::Fault`] of `SIGTRAP`.
pub const BREAKPOINT: u8 = 0xcc;

impl Tracee {
    /// Returns the address of its next instruction.
    pub fn instruction_pointer(&self) -> u64 {
        self.registers.rip
    }

    /// Moves it back to the breakpoint that it has just run.
    pub fn rewind(&mut self) {
        self.registers.rip -= 1;
        self.has_changed_registers = true;
    }

    /// Returns whether it may have read only half of the clock. No other thread may run then.
    pub fn is_reading_clock(&self) -> bool {
        self.registers.rax == vdso::CLOCK_PAGE
    }

    /// Returns whether its next instruction is a breakpoint, which must not be [stepped](Self::single_step).
    pub fn is_at_breakpoint(&self) -> bool {
        self.memory().read_byte(self.registers.rip) == Some(BREAKPOINT)
    }

    /// Runs one instruction, and returns the stop if that has caused one. The thread must not be in a call.
    ///
    /// # Errors
    /// See [`resume`](Self::resume).
    pub fn single_step(&mut self) -> io::Result<Option<Stop>> {
        match self.step()? {
            Some(status) => self.interpret(status),
            None => Ok(None),
        }
    }
}

impl Memory<'_> {
    /// Returns one byte, if the process could read it.
    pub fn read_byte(self, address: u64) -> Option<u8> {
        let mut byte = [0];
        self.read(address, &mut byte).ok().map(|()| byte[0])
    }

    /// Overwrites one byte even if it is code, and returns the byte that was there. The thread must be stopped.
    ///
    /// # Errors
    /// Fails if nothing is mapped there, or if the mapping is shared and read-only.
    pub fn patch_byte(self, address: u64, byte: u8) -> io::Result<u8> {
        // An aligned word never reaches into the next page, which may be missing.
        let start = address & !7;
        let mut word = [0; 8];
        self.read(start, &mut word)?;
        let before = std::mem::replace(&mut word[(address - start) as usize], byte);
        self.poke(start, word)?;
        Ok(before)
    }

    /// Overwrites much code at once.
    ///
    /// # Errors
    /// Fails as [`patch_byte`](Self::patch_byte) does.
    pub fn patch(self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.check_alive()?;
        let path = format!("/proc/{}/mem", self.0.id);
        let memory = std::fs::File::options().write(true).open(path);
        if memory.and_then(|it| it.write_all_at(bytes, address)).is_ok() {
            return Ok(());
        }
        // With `proc_mem.force_override=never`, only `ptrace` can write code.
        for (at, byte) in (address..).zip(bytes) {
            if *byte == BREAKPOINT {
                self.patch_byte(at, *byte)?;
            }
        }
        Ok(())
    }
}
