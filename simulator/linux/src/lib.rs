//! A simulated Linux: the kernel of one node, for programs that know nothing of Squall. It is no stable interface.
//!
//! The programs are real processes, which `squall-tracer` stops at their system calls. All state is on this side, and
//! one thread of a node runs at a time, so the real machine decides nothing. The user of this crate boots a [`Kernel`],
//! gives it each event of its node, and is its [`Host`].
//!
//! Tracing covers raw calls and the C library's own locks, and needs no rebuild of a program. The kernel is safe code
//! that reads the processes' memory, and it has the same sockets and disk as the simulated Tokio. The price is two
//! switches between processes at each stop. Other ways to stop a process were not much faster.
//!
//! A call goes from the `scheduler`, which runs a thread, through `syscall::table` to a handler. The handler checks its
//! arguments, and reaches the objects of the other modules only through `syscall::caller`. It ends in an `outcome`.
//!
//! | module | what it owns |
//! |---|---|
//! | `kernel` | one boot of a node, and its events. `launcher` starts its first process |
//! | `job` | the programs that a host starts side by side, in place of one first process |
//! | `container` | the root directory and the user of a job from an image |
//! | `pid`, `process`, `exit` | the IDs of processes and their namespaces, a process with its family, and its end |
//! | `thread`, `scheduler` | what a thread waits for, who runs next, and running one until it waits |
//! | `loops`, `places` | making a thread give way in a loop without calls, and holding one at an instruction |
//! | `signal`, `timer`, `clock`, `futex` | signals, timers, clocks and futexes |
//! | `fd` | the table of descriptors, and each kind of open file |
//! | `fs` | paths, and what they lead to: the simulated disk, real files, `/proc`, mappings and locks |
//! | `syscall`, `abi` | the table of calls and their handlers, and the structures that they exchange |
//! | `rdrand` | the random numbers of the processor |
//! | `copy` | copying a kernel with its processes |
//! | `host`, `crash` | what a host is told, and which signals mean a crash |
//! | `intercept` | the calls at which a host may inject a fault |
//! | `gaps`, `report` | what a node has found missing, and what it waits for |
//! | `debugger`, `debugger_memory`, `core_file` | a process as a debugger sees it, and as a file for one |
//!
//! On other targets than Linux with glibc on x86-64, the crate is empty.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
#![warn(unreachable_pub)]

mod abi;
mod clock;
mod container;
mod copy;
mod core_file;
mod crash;
mod debugger;
mod debugger_memory;
mod exit;
mod fd;
mod fs;
mod futex;
mod gaps;
mod host;
mod intercept;
mod job;
mod kernel;
mod launcher;
mod limits;
mod loops;
mod outcome;
mod pid;
mod places;
mod process;
mod rdrand;
mod report;
mod scheduler;
mod signal;
mod syscall;
mod thread;
mod timer;

pub use clock::Reading;
pub use container::Container;
pub use crash::setbacks::Connection;
pub use crash::{Death, ProcessInfo};
pub use debugger::{Debuggee, DebuggeeId, Debugger, InputWait, ThreadView, set_debugger};
pub use debugger_memory::{DebuggeeMemory, Library};
pub use fs::image::PROVIDED_FILES;
pub use fs::mounts::Mounts;
pub use fs::observation::{Fact, Observation};
pub use fs::real::is_in_system_folder;
pub use fs::real_tree::read_real_tree;
pub use fs::sharing::SharedDisk;
pub use gaps::{Gap, Suspicion};
pub use host::{Contact, Destination, End, Host, HypercallReply, Injection, Limit, Reached};
pub use intercept::{Access, CallError, FileOperation, Interference, StreamEnd, Traffic};
pub use job::{Channel, Command, EarlyDraws, JobId, SDK_FOLDER, Tmpfs};
pub use kernel::{Boot, Identity, Kernel, MEMORY_BYTES, Rules};
pub use launcher::{Launcher, SavedMemory};
pub use loops::{BadLoop, KnownLoop, KnownLoops, Loop, LoopingThread, Remedy};
pub use pid::ProcessId;
pub use places::Races;
pub use report::WaitingThread;
pub use squall_tracer::{Memory, Missing, describe_processor, exchange, hides_processor, with_shared_traps};
pub use squall_tracer::{Observer, Point, Tracee, Traps, VECTOR_BYTES, WATCHPOINTS_MAX, Watchpoint};
pub use syscall::reference::write_reference;
