//! Notes a process's [setbacks](crate::crash::setbacks) from the results of its calls.

use super::Caller;
use crate::outcome::{Outcome, SyscallError};
use crate::syscall::arguments::{Ptr, Text};
use rustix::io::Errno;
use squall_tracer::Call;

/// The errors of a connection that could not be made, or has broken.
const OF_CONNECTIONS: [Errno; 6] = [
    Errno::CONNABORTED,
    Errno::CONNREFUSED,
    Errno::CONNRESET,
    Errno::HOSTUNREACH,
    Errno::NETUNREACH,
    Errno::TIMEDOUT,
];

/// How a call asks for a file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lookup {
    Status,
    Open,
    Execute,
}

impl Caller<'_> {
    pub(super) fn note_setbacks(&mut self, outcome: &Outcome) {
        // A call that is passed on stops only in a trace of calls, and any call may have ended the process.
        if matches!(outcome, Err(SyscallError::Native)) || self.processes().find(self.pid).is_none() {
            return;
        }
        let Call { number, arguments } = self.call;
        match number {
            libc::SYS_stat | libc::SYS_access => self.note_lookup(Lookup::Status, Text(arguments[0]), outcome),
            libc::SYS_newfstatat | libc::SYS_statx | libc::SYS_faccessat | libc::SYS_faccessat2 => {
                self.note_lookup(Lookup::Status, Text(arguments[1]), outcome);
            }
            libc::SYS_open => self.note_lookup(Lookup::Open, Text(arguments[0]), outcome),
            libc::SYS_openat => self.note_lookup(Lookup::Open, Text(arguments[1]), outcome),
            libc::SYS_execve => self.note_lookup(Lookup::Execute, Text(arguments[0]), outcome),
            libc::SYS_write | libc::SYS_writev => {
                let is_standard_error = arguments[0] as i32 == libc::STDERR_FILENO;
                self.process().setbacks.note_write(is_standard_error);
                self.note_connection(outcome);
            }
            libc::SYS_connect => {
                self.process().setbacks.note_connect();
                self.note_connection(outcome);
            }
            libc::SYS_read
            | libc::SYS_readv
            | libc::SYS_recvfrom
            | libc::SYS_recvmsg
            | libc::SYS_sendto
            | libc::SYS_sendmsg
            | libc::SYS_getsockopt => self.note_connection(outcome),
            _ => self.process().setbacks.note_other_call(),
        }
    }

    fn note_connection(&mut self, outcome: &Outcome) {
        let Call { number, arguments } = self.call;
        let is_receiving = matches!(number, libc::SYS_recvfrom | libc::SYS_recvmsg);
        // A `connect` that does not block leaves its error in this option.
        let asks_for_error = number == libc::SYS_getsockopt
            && arguments[1] as i32 == libc::SOL_SOCKET
            && arguments[2] as i32 == libc::SO_ERROR;
        let has_failed = match outcome {
            Err(SyscallError::Failed(errno)) => OF_CONNECTIONS.contains(errno),
            Ok(0) if asks_for_error => self.load(Ptr::<i32>::new(arguments[3])).is_ok_and(|error| error != 0),
            // The peer has closed the connection.
            Ok(0) => is_receiving,
            _ => false,
        };
        let now = self.kernel.now();
        let setbacks = &mut self.process().setbacks;
        if has_failed {
            setbacks.note_connection_failure(now);
        } else if is_receiving && outcome.is_ok() {
            setbacks.note_received();
        }
    }

    fn note_lookup(&mut self, lookup: Lookup, path: Text, outcome: &Outcome) {
        // A new program has no path left to read.
        if lookup == Lookup::Execute && !matches!(outcome, Err(SyscallError::Failed(_) | SyscallError::Unsupported(..)))
        {
            return self.process().setbacks.note_new_program();
        }
        let is_absent = matches!(outcome, Err(SyscallError::Failed(Errno::NOENT)));
        if !is_absent && !self.process().setbacks.is_searching() {
            return;
        }
        let path = self.load_text(path).unwrap_or_default();
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", &path));
        let is_code = match lookup {
            // Shells and Go look at each folder of `PATH` before they start a program.
            Lookup::Status => folder.ends_with("bin"),
            Lookup::Open => name.split('.').skip(1).any(|extension| extension == "so"),
            Lookup::Execute => true,
        };
        let setbacks = &mut self.process().setbacks;
        if is_absent && is_code {
            setbacks.note_not_found(name, lookup == Lookup::Execute);
        } else if outcome.is_ok() {
            setbacks.note_found(name);
        }
    }
}
