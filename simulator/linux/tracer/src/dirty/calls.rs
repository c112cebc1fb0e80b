//! Hides the write protection of clean pages from the system calls that Linux carries out, and from signal frames.

use super::Tracking;
use crate::tracee::{Call, SKIP, Tracee};
use crate::{SCRATCH, SIGNAL_INFO_BYTES, check, filter};
use std::io;
use std::ops::Range;

/// The size of a `stack_t`.
const STACK_BYTES: u64 = 24;
/// More than the frame of a signal takes, with the red zone and the largest set of vector registers.
const FRAME_BYTES_MAX: u64 = 32 << 10;

/// The calls that change or notice the protection: a number, and the argument, mask and value that must match.
const MAPPING_CALLS: [(i64, u32, i32, i32); 7] = [
    (libc::SYS_munmap, 0, 0, 0),
    (libc::SYS_mprotect, 0, 0, 0),
    (libc::SYS_mremap, 0, 0, 0),
    (libc::SYS_sigaltstack, 0, 0, 0),
    (libc::SYS_mmap, 3, libc::MAP_FIXED, libc::MAP_FIXED),
    (libc::SYS_madvise, 2, !0, libc::MADV_REMOVE),
    (libc::SYS_madvise, 2, !0, libc::MADV_POPULATE_WRITE),
];

fn span(start: u64, len: u64) -> Range<u64> {
    // `mremap` takes a length of 0 to mean a second mapping of the same pages.
    start..start.saturating_add(len.max(1))
}

fn is_mapping_call(call: Call) -> bool {
    MAPPING_CALLS.iter().any(|(number, argument, mask, value)| {
        *number == call.number && call.arguments[*argument as usize] as i32 & mask == *value
    })
}

impl Tracking {
    /// Returns the ranges that a mapping call acts on, as far as they touch tracked mappings.
    fn list_touched(&self, call: Call) -> Vec<Range<u64>> {
        let [address, len, new_len, flags, new_address, _] = call.arguments;
        let mut ranges = vec![span(address, len)];
        if call.number == libc::SYS_mremap && flags as i32 & libc::MREMAP_FIXED != 0 {
            ranges.push(span(new_address, new_len));
        }
        ranges.retain(|range| self.mapped.overlaps(range));
        ranges
    }

    fn carry_out(&mut self, tracee: &mut Tracee, call: Call) -> io::Result<i64> {
        for range in self.list_touched(call) {
            // `mremap` would fail for a range in several pieces, and must move the program's own protection.
            self.unprotect(tracee, &range)?;
            // This changes the file without any store.
            if call.number == libc::SYS_madvise && call.arguments[2] as i32 == libc::MADV_REMOVE {
                for (addresses, mapping) in self.writable.overlapping(&range) {
                    mapping.mark_dirty(&super::intersect(addresses, &range));
                }
            }
        }
        let result = tracee.inject(call)?;
        self.read_mappings(tracee)?;
        self.protect_clean_pages(tracee);
        Ok(result)
    }

    fn set_signal_stack(&mut self, tracee: &mut Tracee, call: Call) -> io::Result<i64> {
        let [new, old, ..] = call.arguments;
        let mut bytes = [[0; 8]; 3];
        if tracee.memory().read(new, bytes.as_flattened_mut()).is_ok() {
            let [start, _flags, len] = bytes.map(u64::from_ne_bytes);
            if self.mapped.overlaps(&span(start, len)) {
                self.signal_stacks.insert(span(start, len));
            }
        }
        self.open(tracee, &span(old, STACK_BYTES))?;
        tracee.inject(call)
    }
}

impl Tracee {
    /// Makes the thread, and all that it starts, stop at the calls that concern [tracked](Self::track) mappings, even
    /// if they are [untraced](crate::Filter::untraced). The thread can go on as before.
    ///
    /// # Errors
    /// Fails if the thread is gone, or if the system refuses another filter.
    pub fn stop_at_mapping_calls(&mut self) -> io::Result<()> {
        if self.stops_at_mapping_calls {
            return Ok(());
        }
        let mut program = Vec::new();
        for (number, argument, mask, value) in MAPPING_CALLS {
            program.extend([
                filter::load(filter::NUMBER),
                filter::branch(libc::BPF_JEQ, number as u32, 0, 4),
                filter::load(filter::ARGUMENTS + 8 * argument),
                filter::instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, mask as u32),
                filter::branch(libc::BPF_JEQ, value as u32, 0, 1),
                filter::decide(libc::SECCOMP_RET_TRACE),
            ]);
        }
        // seccomp(2): of all filters, the strictest answer holds.
        program.push(filter::decide(libc::SECCOMP_RET_ALLOW));
        // A `sock_fprog` has the number of instructions and their address. They follow it.
        let mut bytes = [program.len() as u64, SCRATCH + 16].map(u64::to_ne_bytes).concat();
        for it in program {
            bytes.extend([&it.code.to_ne_bytes()[..], &[it.jt, it.jf], &it.k.to_ne_bytes()].concat());
        }
        self.memory().write(SCRATCH, &bytes)?;
        // `seccomp` could do this for all threads at once, but it is a trapped call.
        let arguments = [libc::PR_SET_SECCOMP as u64, libc::SECCOMP_MODE_FILTER.into(), SCRATCH];
        self.change_tracking(|_, tracee| tracee.demand(Call::new(libc::SYS_prctl, &arguments)))?;
        self.stops_at_mapping_calls = true;
        Ok(())
    }

    /// Must be called for a call that is left to Linux. If the call concerns a tracked mapping, this carries it out.
    ///
    /// # Errors
    /// Fails if the thread is gone.
    pub fn pass_on_call(&mut self) -> io::Result<()> {
        if self.is_at_call
            && self.registers.orig_rax != SKIP
            && let Some(result) = self.inject_if_tracked(self.read_call())?
        {
            self.answer(result);
        }
        Ok(())
    }

    /// Returns `None`, and does nothing, unless the call concerns a tracked mapping.
    pub(crate) fn inject_if_tracked(&mut self, call: Call) -> io::Result<Option<i64>> {
        if !self.stops_at_mapping_calls || !is_mapping_call(call) || self.tracking().files.is_empty() {
            return Ok(None);
        }
        let carry_out = match call.number {
            libc::SYS_sigaltstack => Tracking::set_signal_stack,
            _ if self.tracking().list_touched(call).is_empty() => return Ok(None),
            _ => Tracking::carry_out,
        };
        // As after any injection, the thread's own call is not carried out.
        self.registers.orig_rax = SKIP;
        self.change_tracking(|tracking, tracee| carry_out(tracking, tracee, call))
            .map(Some)
    }

    /// Makes the pages writable in which Linux may build the frame of the signal at which the thread has stopped.
    pub(crate) fn open_signal_stacks(&mut self) -> io::Result<()> {
        let top = self.stack_pointer();
        let mut stacks = Vec::from_iter(self.tracking().signal_stacks.iter().cloned());
        stacks.push(top.saturating_sub(FRAME_BYTES_MAX)..top);
        stacks.retain(|stack| !self.list_protected(stack).is_empty());
        if stacks.is_empty() {
            return Ok(());
        }
        let mut info = [0_u8; SIGNAL_INFO_BYTES];
        // SAFETY: The request writes one `siginfo_t`.
        check(unsafe { libc::ptrace(libc::PTRACE_GETSIGINFO, self.id, 0_usize, info.as_mut_ptr()) })?;
        self.change_tracking(|tracking, tracee| stacks.iter().try_for_each(|stack| tracking.open(tracee, stack)))?;
        // The injected calls have dropped the signal.
        self.stop_at_signal(&info)
    }
}
