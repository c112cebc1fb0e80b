//! Runs another process under `ptrace`, so that the caller can answer its system calls. It decides nothing.
//!
//! A seccomp `filter` stops a thread at every call that could see or change the real machine. Linux enforces that, so
//! it holds for C libraries and raw system calls too.
//!
//! | module | what it owns |
//! |---|---|
//! | `template`, `confinement` | the process of which all others of a run are copies, and what cuts it off |
//! | `needs` | what the real machine must allow, and the error if it does not |
//! | `tracee`, `memory` | one stopped thread, and the memory of its process |
//! | `injection` | what Linux is made to do for a thread: calls, new threads, programs and frames of signals |
//! | `vdso`, `clock_page`, `processor` | the clocks and the facts of the processor, which a program reads without a call |
//! | `fast_path`, `relay` | the calls that a process answers itself, and those that it passes on through a shared page |
//! | `call_site` | the code that can be patched for those two, and the addresses of their stubs |
//! | `layout` | the addresses of a program, where ASLR cannot be turned off |
//! | `fixed_processor` | the processor that is the same on all machines |
//! | `spinning` | stopping a thread that waits without any call |
//! | `breakpoint` | changing code, and single steps |
//! | `observer` | the breakpoints, watchpoints and steps of a debugger |
//! | `copy` | copying a stopped process with its threads |
//! | `dirty` | finding the pages that are stored to in shared mappings |
//! | `affinity`, `traps` | cheap switches between the tracer and its threads |
//! | `guest`, `allocator` | what the code in a copy can do, and where it gets its memory |
//!
//! All of it must be used from one thread, as `ptrace` demands. On other targets than Linux on x86-64 it is empty.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
#![warn(missing_docs, unreachable_pub, clippy::undocumented_unsafe_blocks)]
#![deny(unsafe_op_in_unsafe_fn)]

mod affinity;
mod allocator;
mod breakpoint;
mod call_site;
mod clock_page;
mod confinement;
mod copy;
mod dirty;
mod fast_path;
mod filter;
mod fixed_processor;
mod guest;
mod injection;
mod layout;
mod memory;
mod needs;
mod observer;
mod processor;
mod relay;
mod spinning;
mod template;
mod tracee;
mod traps;
mod vdso;

pub use allocator::ForkSafe;
pub use breakpoint::BREAKPOINT;
pub use clock_page::{
    Answers, ClockPage, DISCARD_ADDRESS, INPUT_BYTES_MAX, NUDGE_NANOSECONDS, READINGS_PER_NUDGE, WAITERS_MAX,
};
pub use copy::{ForkAdvice, copy_process};
pub use dirty::{TrackedFile, TrackedMapping};
pub use fast_path::Patch;
pub use filter::{Filter, Untraced};
pub use fixed_processor::{PROCESSOR_VECTOR, describe_processor};
pub use guest::{MESSAGE, exchange};
pub use injection::SIGNAL_INFO_BYTES;
pub use layout::chooses_addresses;
pub use memory::Memory;
pub use needs::{Missing, Need};
pub use observer::{Observer, Point, Traps, VECTOR_BYTES, WATCHPOINTS_MAX, Watchpoint, observe, read_vector_registers};
pub use processor::hides_processor;
pub use relay::PATH_BYTES;
pub use template::{Copy, Template};
pub use tracee::{Call, Stop, Tracee};
pub use traps::with_shared_traps;
pub use vdso::{MAPPED_BYTES, SCRATCH, SCRATCH_BYTES};

use std::io;

/// The real descriptor at which each traced process has the file with the [`ClockPage`].
pub const SHARED_FILE: i32 = 255;

/// Turns the result of a function of the C library into an error, if it is -1.
fn check(result: impl Into<i64>) -> io::Result<()> {
    if result.into() == -1 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}
