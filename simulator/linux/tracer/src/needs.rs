//! What tracing needs of the real machine, and the error that names the need which a machine does not meet.

use std::{fmt, io};

/// Something without which no process can be traced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// `fork`.
    Fork,
    /// `ptrace` of a child.
    Ptrace,
    /// A seccomp filter of our own.
    Seccomp,
    /// `process_vm_readv` and `process_vm_writev`.
    ProcessMemory,
    /// `memfd_create`.
    MemoryFile,
    /// A mounted `/proc`.
    Proc,
    /// The options of `prctl` that trap `rdtsc`, and that end a process with its parent.
    Prctl,
    /// `kill` and `tkill`.
    Signals,
    /// `setitimer`.
    Timer,
    /// The `ioctl` that carries [messages](crate::exchange).
    Ioctl,
    /// The ordinary calls with which a new process sets itself up.
    Setup,
}

/// A need that the machine has refused. [`Template::start`](crate::Template::start) returns it within an `io::Error`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Missing {
    /// What was refused.
    pub need: Need,
}

/// The needs that a template can report by its exit code.
const OF_TEMPLATE: [Need; 7] = [
    Need::Ptrace,
    Need::Seccomp,
    Need::Proc,
    Need::Prctl,
    Need::Timer,
    Need::Ioctl,
    Need::Setup,
];
/// Their codes begin here, above all numbers of errors.
const FIRST_CODE: i32 = 200;

/// These errors say that something is used up for now, and not that the machine forbids it.
const SHORTAGES: [i32; 6] = [
    libc::EAGAIN,
    libc::ENOMEM,
    libc::ENOSPC,
    libc::EMFILE,
    libc::ENFILE,
    libc::EFBIG,
];

impl Need {
    /// Returns the error for a failed use of this. A shortage, or an error that names its need, stays as it is.
    pub(crate) fn blame(self, error: io::Error) -> io::Error {
        match error.raw_os_error() {
            Some(number) if !SHORTAGES.contains(&number) => self.into(),
            _ => error,
        }
    }

    /// Returns a short name, such as `ptrace`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Fork => "fork",
            Self::Ptrace => "ptrace",
            Self::Seccomp => "seccomp",
            Self::ProcessMemory => "process_vm",
            Self::MemoryFile => "memfd_create",
            Self::Proc => "proc",
            Self::Prctl => "prctl",
            Self::Signals => "kill",
            Self::Timer => "setitimer",
            Self::Ioctl => "ioctl",
            Self::Setup => "setup",
        }
    }
}

impl From<Need> for io::Error {
    fn from(need: Need) -> Self {
        Self::other(Missing { need })
    }
}

impl Missing {
    /// Returns the need that an error names, if it names one.
    pub fn find_in(error: &io::Error) -> Option<Self> {
        error.get_ref()?.downcast_ref().copied()
    }

    /// Says what the user can do.
    pub fn remedy(self) -> &'static str {
        match self.need {
            Need::Ptrace => {
                "Allow it in the container's seccomp profile, as Docker's default profile does. Set \
                 `kernel.yama.ptrace_scope` to 0 or 1, and run Squall without `strace -f` or a debugger that follows \
                 forks. An emulator of x86-64 has no `ptrace`"
            }
            Need::Proc => "Mount it, as Docker does by default",
            _ => {
                "Allow that in the container's seccomp profile, as Docker's default profile does. If the kernel itself \
                 lacks it, as an emulator of x86-64 may, use a real or virtual x86-64 machine"
            }
        }
    }
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.need {
            Need::Fork => "start a process with `clone`",
            Need::Ptrace => "trace its own children with `ptrace`",
            Need::Seccomp => "install a filter with `seccomp`",
            Need::ProcessMemory => "reach the memory of its children with `process_vm_readv` and `process_vm_writev`",
            Need::MemoryFile => "make a file in memory with `memfd_create`",
            Need::Proc => "read `/proc`",
            Need::Prctl => "call `prctl` with `PR_SET_TSC` and `PR_SET_PDEATHSIG`",
            Need::Signals => "signal its children with `kill` and `tkill`",
            Need::Timer => "set a timer with `setitimer`",
            Need::Ioctl => "call `ioctl`",
            Need::Setup => "set up a child with `setpgid`, `dup3`, `mmap`, `prlimit64` and `rt_sigprocmask`",
        };
        write!(f, "this machine does not let Squall {what}")
    }
}

impl std::error::Error for Missing {}

/// Returns the exit code with which a template reports an error.
pub(crate) fn to_exit_code(error: &io::Error) -> i32 {
    let need = Missing::find_in(error).map(|missing| missing.need);
    let of_need = (FIRST_CODE..).zip(OF_TEMPLATE).find(|(_, known)| Some(*known) == need);
    of_need.map_or(error.raw_os_error().unwrap_or(libc::EINVAL), |(code, _)| code)
}

/// Returns the error that a template has reported with this exit code.
pub(crate) fn from_exit_code(code: i32) -> io::Error {
    match (FIRST_CODE..).zip(OF_TEMPLATE).find(|(known, _)| *known == code) {
        Some((_, need)) => need.into(),
        None => io::Error::from_raw_os_error(code),
    }
}
