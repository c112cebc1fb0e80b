//! The calls at which a host may inject a fault, and what it can do to them.
//!
//! The host is shown each access of a job to a file on the simulated disk or to a TCP connection, just before it has
//! its effect. An access that would fail or wait in any case is mostly left out. `syscall/caller/intercept` asks the
//! host.

use simulator::Endpoint;
use squall_net::connection::Connection;
use std::net::SocketAddr;
use std::time::Duration;

/// What a process is about to do.
#[derive(Clone, Copy, Debug)]
pub enum Access<'a> {
    /// It uses the file or the directory with this path.
    File(FileOperation<'a>, &'a str),
    /// It begins to connect to this address.
    Connect(SocketAddr),
    /// It offers these bytes to a connection that has room.
    Send(StreamEnd, &'a [u8]),
    /// It reads from a connection that has bytes for it.
    Receive(StreamEnd),
}

/// What a process does with a file or a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileOperation<'a> {
    /// It opens one that exists, and changes nothing.
    Open,
    /// It reads from a file.
    Read,
    /// It opens a new file.
    Create,
    /// It writes to a file.
    Write {
        /// The number of bytes, which is at least 1.
        len: usize,
        /// How many of them a short write would take. It is `None` if Linux never cuts this write short.
        short_len: Option<usize>,
    },
    /// It sets the length of a file, or opens it with `O_TRUNC`.
    Truncate,
    /// It calls `fallocate`.
    Allocate,
    /// It calls `fsync` or `fdatasync`.
    Sync,
    /// It gives one another name.
    Rename {
        /// The new path.
        to: &'a str,
    },
    /// It creates a hard or a symbolic link.
    Link,
    /// It removes a name.
    Remove,
    /// It creates a directory.
    MakeDirectory,
}

/// One end of a TCP connection.
#[derive(Clone, Copy, Debug)]
pub struct StreamEnd {
    /// The number of the connection, which both ends share.
    pub id: u64,
    /// The machine of the other end.
    pub peer: Endpoint,
    /// The port on which the connection was accepted.
    pub port: u16,
    /// Whether this end has accepted the connection.
    pub has_accepted: bool,
    /// Whether this end has sent nothing yet.
    pub is_unused: bool,
}

impl StreamEnd {
    pub(crate) fn of(connection: &Connection) -> Self {
        Self {
            id: connection.link.id,
            peer: connection.peer,
            port: connection.link.addresses[1].port(),
            has_accepted: connection.end == 1,
            is_unused: connection.measure_written() == 0,
        }
    }
}

/// The bytes that a process has just moved on a connection which it has accepted.
#[derive(Clone, Copy, Debug)]
pub enum Traffic<'a> {
    /// It has read them, and not only peeked.
    Read(&'a [u8]),
    /// The connection has taken them.
    Written(&'a [u8]),
}

/// What a host does to an access.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interference {
    /// The call fails, and has no effect.
    Fail(CallError),
    /// A write to a file takes only its `short_len` of bytes.
    ShortWrite,
    /// The call has its effect, and returns this much later.
    Hold(Duration),
    /// The call has its effect, and is the last access of its job: the next one ends the event, and is never made. The
    /// host kills the job once it [is struck](crate::Kernel::is_struck).
    Kill,
    /// The bytes of a send are lost, and the connection is reset at both ends.
    Reset,
    /// What arrives on the connection is readable only after this time.
    DelayInput(Duration),
    /// The peer gets these bytes and then the end of the stream. The process reads that end too, and its own bytes go
    /// nowhere.
    Answer(&'static [u8]),
}

/// An error that a host can give a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallError {
    /// `EIO`.
    Io,
    /// `ENOSPC`.
    NoSpace,
    /// `EMFILE`.
    TooManyFiles,
    /// `ECONNREFUSED`.
    Refused,
}
