//! The ways in which a system call can end.

use crate::host::End;
use crate::limits;
use crate::thread::Wait;
use std::io::{self, ErrorKind};

/// How a call ends, if not with a result at once.
pub(crate) enum Detour {
    /// It fails with this `errno`, as it would on Linux.
    Error(i32),
    /// It fails with this `errno` only because the simulation lacks something, which the text names with a remedy.
    Lacks(i32, &'static str),
    /// It cannot be simulated, and no error would be true. The run ends as unsupported.
    Refused(String),
    Wait(Wait),
    /// It would wait, but the thread has a signal to handle.
    Interrupted(Restart),
    /// It has this result, but has only looked whether something has changed. Other threads go first.
    Idle(i64),
    /// It has this result, but only at that time.
    Late(u64, i64),
    /// Linux carries it out.
    Native,
    /// It has given the thread other registers, with which that goes on.
    Replaced,
    /// The thread has ended.
    Exited,
    End(End),
}

/// Whether an interrupted call is made again after the handler of the signal: see signal(7).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Restart {
    Never,
    /// If the handler has `SA_RESTART`.
    IfAsked,
}

pub(crate) type Outcome<T = i64> = Result<T, Detour>;

pub(crate) fn fail<T>(errno: i32) -> Outcome<T> {
    Err(Detour::Error(errno))
}

/// Fails with `errno` unless `condition` holds.
pub(crate) fn require(condition: bool, errno: i32) -> Outcome<()> {
    if condition { Ok(()) } else { fail(errno) }
}

pub(crate) fn lack<T>(errno: i32, why: &'static str) -> Outcome<T> {
    Err(Detour::Lacks(errno, why))
}

/// `reason` ends with a remedy, if there is one.
pub(crate) fn refuse<T>(reason: impl Into<String>) -> Outcome<T> {
    Err(Detour::Refused(reason.into()))
}

#[expect(clippy::needless_pass_by_value, reason = "it is for `map_err`")]
pub(crate) fn lose_control(error: io::Error) -> End {
    if let Some(advice) = limits::explain(&error) {
        return limits::exceed(advice);
    }
    End::Refused("ptrace", format!("Squall has lost control of the process: {error}"))
}

impl From<End> for Detour {
    fn from(end: End) -> Self {
        Self::End(end)
    }
}

impl From<io::Error> for Detour {
    fn from(error: io::Error) -> Self {
        Self::Error(to_errno(&error))
    }
}

/// The errors of the simulated sockets have a kind, but mostly no number.
pub(crate) fn to_errno(error: &io::Error) -> i32 {
    error.raw_os_error().unwrap_or(match error.kind() {
        ErrorKind::WouldBlock => libc::EAGAIN,
        ErrorKind::AddrInUse => libc::EADDRINUSE,
        ErrorKind::AddrNotAvailable => libc::EADDRNOTAVAIL,
        ErrorKind::BrokenPipe => libc::EPIPE,
        ErrorKind::ConnectionAborted => libc::ECONNABORTED,
        ErrorKind::ConnectionRefused => libc::ECONNREFUSED,
        ErrorKind::ConnectionReset => libc::ECONNRESET,
        ErrorKind::HostUnreachable => libc::EHOSTUNREACH,
        ErrorKind::NotConnected => libc::ENOTCONN,
        ErrorKind::TimedOut => libc::ETIMEDOUT,
        _ => libc::EINVAL,
    })
}
