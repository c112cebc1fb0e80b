//! Shows the host the [accesses](crate::intercept) of jobs, and carries out what it wants done to them.

use super::Caller;
use crate::fd::socket::tcp::Tcp;
use crate::fs::Node;
use crate::fs::path::Place;
use crate::fs::regular::Content;
use crate::intercept::{Access, CallError, FileOperation, Interference, StreamEnd, Traffic};
use crate::outcome::{Outcome, SyscallError, fail};
use crate::thread::Wait;
use rustix::io::Errno;
use std::net::SocketAddr;
use std::sync::Arc;

/// The folders whose files are on no disk, even where the simulation keeps them on one.
const DISKLESS: [&str; 3] = ["/dev/", "/proc/", "/sys/"];

impl Caller<'_> {
    fn intercept(&mut self, access: Access<'_>) -> Outcome<Option<Interference>> {
        let Some(job) = self.process().job else {
            return Ok(None);
        };
        if self.kernel.is_struck(job) {
            self.host.note_prevented(job, access);
            self.kernel.events.cut_short();
            // The job is killed before anything could end this wait.
            return Err(SyscallError::Blocked(Wait::Peer));
        }
        let Some(interference) = self.host.intercept(job, access) else {
            return Ok(None);
        };
        self.thread().progress.interference = Some(interference);
        match interference {
            Interference::Fail(CallError::Io) => fail(Errno::IO),
            Interference::Fail(CallError::NoSpace) => fail(Errno::NOSPC),
            Interference::Fail(CallError::TooManyFiles) => fail(Errno::MFILE),
            Interference::Fail(CallError::Refused) => fail(Errno::CONNREFUSED),
            _ => Ok(Some(interference)),
        }
    }

    /// Comes before an operation on something that is on the simulated disk.
    pub(crate) fn intercept_file(&mut self, operation: FileOperation<'_>, path: &str) -> Outcome<Option<Interference>> {
        if DISKLESS.iter().any(|folder| path.starts_with(folder)) {
            return Ok(None);
        }
        self.intercept(Access::File(operation, path))
    }

    /// Comes before an operation on a regular file, wherever its content is.
    pub(crate) fn intercept_content(
        &mut self,
        operation: FileOperation<'_>,
        content: &Content,
        path: &str,
    ) -> Outcome<Option<Interference>> {
        match content {
            Content::Disk(_) => self.intercept_file(operation, path),
            Content::Real(_) | Content::Memory(_) | Content::Text(_) => Ok(None),
        }
    }

    /// Comes before the creation of a name. Programs often try that only to learn that the name exists.
    pub(crate) fn intercept_new_name(&mut self, operation: FileOperation<'_>, place: &Place) -> Outcome<()> {
        if matches!(self.vfs().find_on_disk(place), Ok(None)) {
            self.intercept_file(operation, &place.absolute)?;
        }
        Ok(())
    }

    /// Comes before an `open`.
    pub(crate) fn intercept_open(&mut self, place: &Place, flags: i32) -> Outcome<()> {
        const EXCLUSIVE: i32 = libc::O_CREAT | libc::O_EXCL;
        if self.process().job.is_none() || flags & libc::O_PATH != 0 {
            return Ok(());
        }
        let operation = match self.vfs().find_on_disk(place) {
            Ok(None) if flags & libc::O_CREAT != 0 => FileOperation::Create,
            Ok(Some(found)) if flags & EXCLUSIVE != EXCLUSIVE => match found.node {
                Node::File(_) if flags & libc::O_TRUNC != 0 => FileOperation::Truncate,
                // An image's programs and libraries are no data, just as installed ones are not.
                node if self.vfs().is_of_image(&node) => return Ok(()),
                _ => FileOperation::Open,
            },
            _ => return Ok(()),
        };
        self.intercept_file(operation, &place.absolute).map(drop)
    }

    pub(crate) fn intercept_connect(&mut self, to: SocketAddr) -> Outcome<()> {
        self.intercept(Access::Connect(to)).map(drop)
    }

    /// Comes before a send. Returns whether the bytes are gone, although the call is to succeed.
    pub(crate) fn intercept_send(&mut self, tcp: &mut Tcp, bytes: &[u8]) -> Outcome<bool> {
        // The host has seen the rest of a partial send already.
        let Some(key) = tcp.key().filter(|_| !tcp.is_bypassed() && !tcp.is_mid_send) else {
            return Ok(tcp.is_bypassed());
        };
        let connection = self.network().sockets.get(key);
        let is_open = !(connection.is_connecting || connection.has_failed || connection.is_shut());
        if !is_open || connection.measure_room() == 0 || bytes.is_empty() {
            return Ok(false);
        }
        let end = StreamEnd::of(connection);
        let interference = self.intercept(Access::Send(end, bytes))?;
        let now = self.clock().now();
        let sockets = &mut self.network().sockets;
        match interference {
            Some(Interference::Reset) => sockets.reset(key),
            Some(Interference::Answer(answer)) => tcp.bypass(answer, sockets),
            Some(Interference::DelayInput(length)) => {
                sockets.hold_input(key, (now + length).as_nanos());
                return Ok(false);
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Comes after bytes were moved on a connection.
    pub(crate) fn report_traffic(&mut self, tcp: &Tcp, traffic: Traffic<'_>) {
        let (Some(job), Some(key)) = (self.process().job, tcp.key()) else {
            return;
        };
        let connection = self.network().sockets.get(key);
        if StreamEnd::of(connection).has_accepted && !tcp.is_bypassed() {
            let link = Arc::clone(&connection.link);
            if self.host.note_traffic(job, &link, traffic) {
                self.kernel.events.cut_short();
            }
        }
    }

    /// Comes before a read from a connection.
    pub(crate) fn intercept_receive(&mut self, tcp: &mut Tcp) -> Outcome<()> {
        let Some(key) = tcp.key().filter(|_| !tcp.is_bypassed()) else {
            return Ok(());
        };
        let connection = self.network().sockets.get(key);
        if connection.measure_readable() == 0 {
            return Ok(());
        }
        let end = StreamEnd::of(connection);
        if let Some(Interference::Answer(answer)) = self.intercept(Access::Receive(end))? {
            tcp.bypass(answer, &mut self.network().sockets);
        }
        Ok(())
    }
}
