//! The seccomp filter, which hands a process's system calls to its tracer.
//!
//! A container has a filter too, and seccomp(2) takes the stricter of the two answers. An error outranks
//! `SECCOMP_RET_TRACE`, so the program would get the container's `EPERM` in place of the tracer's answer, and the run
//! would differ from that on another machine. `SECCOMP_RET_TRAP` outranks an error, and Linux carries out no trapped
//! call either. So the calls that a container may refuse are trapped, on every machine.

use crate::check;
use libc::{sock_filter, sock_fprog};
use std::io;
use std::ops::RangeInclusive;

/// A call that Linux may carry out without a stop, if one of its arguments has certain bits.
#[derive(Clone, Copy, Debug)]
pub struct Untraced {
    /// Such as `libc::SYS_brk`.
    pub number: i64,
    /// Which argument decides, counted from 0.
    pub argument: u32,
    /// The bits of its lower half that count. With none, the call never stops.
    pub mask: u32,
    /// What those bits must be.
    pub value: u32,
}

/// The calls that get another treatment than the usual stop.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// These cause no stop.
    pub untraced: Vec<Untraced>,
    /// The calls with these numbers stop a thread even if another filter refuses them. They must be
    /// [answered](crate::Tracee::answer), and cannot be injected.
    pub trapped: Vec<RangeInclusive<u32>>,
    /// The same holds for a `clone` with any of these flags.
    pub trapped_clone_flags: u32,
}

impl Filter {
    /// Returns whether a call with this number gets the usual stop, whatever its arguments are.
    pub(crate) fn always_traces(&self, number: i64) -> bool {
        number != libc::SYS_clone
            && self.untraced.iter().all(|call| call.number != number)
            && self.trapped.iter().all(|numbers| !numbers.contains(&(number as u32)))
    }
}

/// Where the fields of `seccomp_data` lie.
pub(crate) const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
pub(crate) const ARGUMENTS: u32 = 16;

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

/// Installs the filter for the calling thread and all that it starts. It cannot be removed.
pub(crate) fn install(filter: &Filter) -> io::Result<()> {
    // The calls of 32-bit code have other numbers, so the tracer would misread them.
    let mut program = vec![
        load(ARCHITECTURE),
        branch(libc::BPF_JEQ, AUDIT_ARCH_X86_64, 1, 0),
        decide(libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32),
        load(NUMBER),
    ];
    for call in &filter.untraced {
        // Another call skips the five instructions that follow, with its number still loaded.
        program.extend([
            branch(libc::BPF_JEQ, call.number as u32, 0, 5),
            load(ARGUMENTS + 8 * call.argument),
            instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, call.mask),
            branch(libc::BPF_JEQ, call.value, 0, 1),
            decide(libc::SECCOMP_RET_ALLOW),
            decide(libc::SECCOMP_RET_TRACE),
        ]);
    }
    for numbers in &filter.trapped {
        program.extend([
            branch(libc::BPF_JGE, *numbers.start(), 0, 2),
            branch(libc::BPF_JGT, *numbers.end(), 1, 0),
            decide(libc::SECCOMP_RET_TRAP),
        ]);
    }
    program.extend([
        branch(libc::BPF_JEQ, libc::SYS_clone as u32, 0, 3),
        load(ARGUMENTS),
        branch(libc::BPF_JSET, filter.trapped_clone_flags, 0, 1),
        decide(libc::SECCOMP_RET_TRAP),
        decide(libc::SECCOMP_RET_TRACE),
    ]);
    let whole = sock_fprog {
        len: program.len() as u16,
        filter: program.as_mut_ptr(),
    };
    // Without this flag, some kernels slow the process down to guard it against speculation.
    let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: The first takes only numbers, and the second copies the program.
    unsafe {
        check(libc::prctl(
            libc::PR_SET_NO_NEW_PRIVS,
            1_usize,
            0_usize,
            0_usize,
            0_usize,
        ))?;
        check(libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            flags,
            &raw const whole,
        ))
    }
}

pub(crate) fn load(field: u32) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, field)
}

pub(crate) fn decide(action: u32) -> sock_filter {
    instruction(libc::BPF_RET | libc::BPF_K, action)
}

/// Compares what was loaded with `value`, and skips as many instructions as the outcome says.
pub(crate) fn branch(test: u32, value: u32, if_true: u8, if_false: u8) -> sock_filter {
    sock_filter {
        jt: if_true,
        jf: if_false,
        ..instruction(libc::BPF_JMP | test | libc::BPF_K, value)
    }
}

pub(crate) fn instruction(code: u32, value: u32) -> sock_filter {
    sock_filter {
        code: code as u16,
        jt: 0,
        jf: 0,
        k: value,
    }
}
