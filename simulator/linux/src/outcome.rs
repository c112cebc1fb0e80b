//! The ways in which a system call can end, and what it means for the schedule.

use crate::clock::KernelTime;
use crate::host::End;
use crate::limits;
use crate::thread::Wait;
use rustix::io::Errno;
use std::io::{self, ErrorKind};

/// What the thread gets back from a call: a value, or an error number.
pub(crate) type Answer = Result<i64, Errno>;

/// Returns an answer as the register `rax` carries it: see syscall(2).
pub(crate) fn encode_answer(answer: Answer) -> i64 {
    answer.unwrap_or_else(|errno| -i64::from(errno.raw_os_error()))
}

/// Reads the result of a call that the real kernel has carried out.
pub(crate) fn decode_answer(register: i64) -> Answer {
    match register {
        -4_095..0 => Err(Errno::from_raw_os_error(-register as i32)),
        value => Ok(value),
    }
}

/// Why a handler has no value for its thread now. Not each of these is a failure, but each ends the handler by `?`.
pub(crate) enum SyscallError {
    /// The call fails as it would on Linux.
    Failed(Errno),
    /// The call fails only because the simulation lacks something. The text names the gap, with a remedy.
    Unsupported(Errno, &'static str),
    /// The call cannot be simulated, and no error would be true. The run ends as unsupported.
    Refused(String),
    /// The thread must wait.
    Blocked(Wait),
    /// The thread would wait, but has a signal to handle.
    Interrupted(Restart),
    /// The call has only polled, and found nothing. Other threads run before the caller gets this answer.
    Yielded(Answer),
    /// The call succeeds, but returns later.
    Delayed { until: KernelTime, result: i64 },
    /// The real kernel carries the call out.
    Native,
    /// The handler has replaced the registers, as `execve` and `rt_sigreturn` do. Write no return value.
    RegistersReplaced,
    /// The thread has ended.
    Exited,
    /// The node cannot go on.
    End(End),
}

/// What a call means for the schedule. The table gives each call one, and what the call then touches can only raise it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    /// The call counts towards the budget of its event, and no more.
    Counted,
    /// The call concerns only its caller, and how many such calls there are may depend on the real machine. So it takes
    /// no time and uses up no decision.
    Private,
    /// Another thread could notice the call, so it matters who runs next.
    SeenByOthers,
    /// The call writes to a log. That counts as private: a debug log must not change the run that it is to explain.
    Printing,
}

impl Effect {
    pub(crate) fn raise_to(&mut self, other: Self) {
        *self = other.max(*self);
    }
}

/// Whether an interrupted call is made again after the handler of the signal: see signal(7).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Restart {
    Never,
    /// If the handler has `SA_RESTART`.
    IfAsked,
}

pub(crate) type Outcome<T = i64> = Result<T, SyscallError>;

pub(crate) fn fail<T>(errno: Errno) -> Outcome<T> {
    Err(SyscallError::Failed(errno))
}

/// Fails with `errno` unless `condition` holds.
pub(crate) fn require(condition: bool, errno: Errno) -> Outcome<()> {
    if condition { Ok(()) } else { fail(errno) }
}

pub(crate) fn unsupported<T>(errno: Errno, why: &'static str) -> Outcome<T> {
    Err(SyscallError::Unsupported(errno, why))
}

/// `reason` ends with a remedy, if there is one.
pub(crate) fn refuse<T>(reason: impl Into<String>) -> Outcome<T> {
    Err(SyscallError::Refused(reason.into()))
}

#[expect(clippy::needless_pass_by_value, reason = "it is for `map_err`")]
pub(crate) fn lose_control(error: io::Error) -> End {
    if let Some(advice) = limits::explain(&error) {
        return limits::exceed(advice);
    }
    End::Refused("ptrace", format!("Squall has lost control of the process: {error}"))
}

impl From<End> for SyscallError {
    fn from(end: End) -> Self {
        Self::End(end)
    }
}

impl From<io::Error> for SyscallError {
    fn from(error: io::Error) -> Self {
        Self::Failed(to_errno(&error))
    }
}

/// The errors of the simulated sockets have a kind, but mostly no number.
pub(crate) fn to_errno(error: &io::Error) -> Errno {
    Errno::from_io_error(error).unwrap_or(match error.kind() {
        ErrorKind::WouldBlock => Errno::AGAIN,
        ErrorKind::AddrInUse => Errno::ADDRINUSE,
        ErrorKind::AddrNotAvailable => Errno::ADDRNOTAVAIL,
        ErrorKind::BrokenPipe => Errno::PIPE,
        ErrorKind::ConnectionAborted => Errno::CONNABORTED,
        ErrorKind::ConnectionRefused => Errno::CONNREFUSED,
        ErrorKind::ConnectionReset => Errno::CONNRESET,
        ErrorKind::HostUnreachable => Errno::HOSTUNREACH,
        ErrorKind::NotConnected => Errno::NOTCONN,
        ErrorKind::TimedOut => Errno::TIMEDOUT,
        _ => Errno::INVAL,
    })
}
