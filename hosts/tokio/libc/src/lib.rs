//! Functions of the C library, defined again so that a simulated process gets simulated answers.
//!
//! The linker prefers a program's own definitions to those of a shared library, so `std` and every dependency call
//! these. On a thread that is [`inside`] a [`Kernel`] they ask that kernel. Anywhere else they call the real function.
//!
//! Only this crate and `squall-tracer` have `unsafe` code. It translates between C and Rust and decides nothing: the
//! answers are in `squall-tokio-sim`. It is no security boundary, since a raw system call gets past it.

#![warn(missing_docs, unreachable_pub, clippy::undocumented_unsafe_blocks)]
#![deny(unsafe_op_in_unsafe_fn)]

mod clock_page;
mod futex;
mod probe;
mod raw;
mod thread;

cfg_select! {
    // On these targets a variadic function gets its integers in the same registers as any other, which `open` and
    // `syscall` rely on. In a static program the definitions would collide with the library's.
    all(
        target_os = "linux",
        target_env = "gnu",
        target_pointer_width = "64",
        any(target_arch = "x86_64", target_arch = "aarch64"),
        not(target_feature = "crt-static"),
        not(miri)
    ) => {
        use linux as system;
        mod linux;
    }
    _ => {
        use elsewhere as system;
        mod elsewhere;
    }
}

pub use clock_page::ClockPage;
pub use futex::{Futex, SharedFutex};
pub use probe::make_probe;
pub use system::{Child, fix_addresses, fork, is_available, on_frozen_thread, set_hash_keys};
pub use thread::{enter_thread, inside, leave_thread, outside};

use std::ffi::CString;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// The operating system of a simulated process. Its methods run [`outside`], and abort the program if they panic.
///
/// The defaults are those of a machine on which time stands still and nothing exists.
pub trait Kernel {
    /// Returns the time since the clock's origin.
    fn read_clock(&self, _clock: Clock) -> Duration {
        Duration::ZERO
    }

    /// Returns a page that answers for the monotonic clock. The kernel must keep it up to date.
    fn clock_page(&self) -> Option<&ClockPage> {
        None
    }

    /// Returns what the process learns about itself. Without it the ID is a constant, and the rest is real.
    fn identity(&self) -> Option<&Identity> {
        None
    }

    /// Returns the content of a file in which the system describes itself, such as `/etc/hostname`, if it is simulated.
    fn read_system_file(&self, _path: &str) -> Option<String> {
        None
    }

    /// Fills `bytes` with what the process takes for random.
    fn fill_random(&self, bytes: &mut [u8]);

    /// Suspends the thread until `futex` has changed or `timeout` has passed.
    fn wait(&self, _futex: Option<&Futex<'_>>, _timeout: Option<Duration>) -> Waited {
        Waited::Declined
    }

    /// Lets other threads of the process run.
    fn yield_thread(&self) {}

    /// Returns whether the thread that is about to start will enter this kernel. Any other is refused.
    fn expects_thread(&self) -> bool {
        false
    }

    /// Returns the address of a host.
    fn look_up(&self, _name: &str) -> Option<IpAddr> {
        None
    }

    /// Remembers the address to which the process believes that a socket is bound. The real one stays unbound.
    fn set_address(&self, _socket: i32, _address: Option<SocketAddr>) {}

    /// Returns that address.
    fn find_address(&self, _socket: i32) -> Option<SocketAddr> {
        None
    }

    /// Returns whether the path is one on the simulated disk, of which the real one would say something else.
    fn has_file(&self, _path: &str) -> bool {
        false
    }

    /// Notes that the function `call` was not carried out, and fails with `EPERM`.
    fn refuse(&self, _call: &'static str, _escape: Escape<'_>) {}
}

/// What a process can learn about itself and its machine.
#[derive(Debug)]
pub struct Identity {
    /// The result of `getpid`.
    pub process_id: u32,
    /// Linux allows 64 bytes.
    pub host_name: CString,
    /// They are numbered from 0.
    pub cores: u16,
}

/// A clock of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// Counts from 1970, and may jump.
    Wall,
    /// Never goes back.
    Monotonic,
}

/// How a wait has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waited {
    /// The futex has changed.
    Woken,
    /// The thread is to believe that the timeout has passed, whether or not the clock has moved.
    TimedOut,
    /// Nothing in the simulation can end the wait, so the thread is to wait for real.
    Declined,
}

/// How a call would have left the simulation.
#[derive(Clone, Copy, Debug)]
pub enum Escape<'a> {
    /// By using a real socket, towards this address if it names one of the Internet.
    Socket(Option<SocketAddr>),
    /// By asking a real name server.
    Lookup,
    /// By starting a thread.
    Thread,
    /// By waiting for real I/O in an event loop of its own.
    EventLoop,
    /// By starting a program.
    Process,
    /// By changing the real file with this path.
    Write(&'a str),
    /// By looking on the real disk for a path of the simulated one.
    Read(&'a str),
}
