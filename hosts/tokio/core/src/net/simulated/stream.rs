//! The handle of one end of a connection.

use super::{Mode, select_flags, spend_budget, to_tokio};
use crate::machine::connection::Connection;
use crate::machine::packet::Signal;
use crate::machine::readiness::Readiness;
use crate::machine::sockets::Key;
use crate::machine::{Machine, State};
use crate::net::options::Options;
use serde_json::json;
use std::future::poll_fn;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::task::{Context, Poll};
use tokio::io::{Interest, ReadBuf, Ready};

#[derive(Debug)]
pub(in crate::net) struct Stream {
    machine: Machine,
    key: Key,
    pub options: Box<Options>,
}

impl Stream {
    pub fn new(machine: Machine, key: Key, options: Options) -> Self {
        Self {
            machine,
            key,
            options: Box::new(options),
        }
    }

    /// Connects from `port`, or from any port if that is 0.
    pub async fn connect(machine: Machine, port: u16, to: SocketAddr, options: Options) -> io::Result<Self> {
        let key = machine.lock().sockets.connect(port, to)?;
        let stream = Self::new(machine, key, options);
        match poll_fn(|context| stream.with(|connection| connection.poll_connected(context.waker()))).await {
            // The program probably expects something on the real machine, such as a database, or another node.
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused && to.ip().is_loopback() => {
                let why = format!("connection refused: {to} is this simulated machine, and nothing listens there");
                Err(io::Error::new(error.kind(), why))
            }
            connected => connected.map(|()| stream),
        }
    }

    pub fn with<T>(&self, act: impl FnOnce(&mut Connection) -> T) -> T {
        act(self.machine.lock().sockets.get(self.key))
    }

    /// Like Tokio's `ready`, this spends no budget.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        Ok(poll_fn(|context| self.poll_flags(context, interest)).await)
    }

    pub fn poll_ready(&self, context: &mut Context<'_>, interest: Interest) -> Poll<io::Result<()>> {
        spend_budget(context, |context| self.poll_flags(context, interest)).map(|_| Ok(()))
    }

    /// Returns the readiness that `interest` asks for, or makes the task wait for it.
    fn poll_flags(&self, context: &Context<'_>, interest: Interest) -> Poll<Ready> {
        let state = &mut *self.machine.lock();
        let wanted = select_flags(interest);
        let flags = to_tokio(state.sockets.get(self.key).readiness(wanted) & wanted);
        if !flags.is_empty() {
            return Poll::Ready(flags);
        }
        if interest.is_readable() || interest.is_error() {
            state.sockets.get(self.key).readers.add(context.waker());
            self.machine.note_blocked_read();
        }
        if interest.is_writable() {
            // Unlike `get`, `touch` has a retry timer set, in case the peer's notice of room is lost.
            state.sockets.touch(self.key).wait_for_room(context.waker());
        }
        Poll::Pending
    }

    /// Passes up to `most` bytes to `take`, in pieces, and returns their number.
    pub fn try_read(&self, most: usize, take: impl FnMut(&[u8])) -> io::Result<usize> {
        let sockets = &mut self.machine.lock().sockets;
        let connection = sockets.get(self.key);
        let len = connection.peek(most, take)?;
        if connection.consume(len) {
            sockets.signal(self.key, Signal::Window);
        }
        Ok(len)
    }

    pub fn try_read_vectored(&self, buffers: &mut [IoSliceMut<'_>]) -> io::Result<usize> {
        let most = buffers.iter().map(|buffer| buffer.len()).sum();
        // Linux answers an empty `readv` without a look at the socket.
        if most == 0
            && self
                .with(|it| to_tokio(it.readiness(Readiness::READABLE)))
                .is_readable()
        {
            return Ok(0);
        }
        let mut places = buffers.iter_mut().flat_map(|buffer| buffer.iter_mut());
        self.try_read(most, |bytes| {
            for (byte, place) in bytes.iter().zip(&mut places) {
                *place = *byte;
            }
        })
    }

    /// Copies what has arrived to `buffer` and returns its length, or makes the task wait for bytes.
    #[inline]
    pub fn poll_read(
        &self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
        mode: Mode,
    ) -> Poll<io::Result<usize>> {
        spend_budget(context, |context| {
            let state = &mut *self.machine.lock();
            let connection = state.sockets.get(self.key);
            if !connection.is_readable() {
                connection.seems_readable = false;
                connection.readers.add(context.waker());
                self.machine.note_blocked_read();
                return Poll::Pending;
            }
            let len = connection.peek(buffer.remaining(), |bytes| buffer.put_slice(bytes))?;
            // Tokio concludes from a short read that nothing is left.
            if mode == Mode::Take && buffer.remaining() > 0 {
                connection.seems_readable = false;
            }
            if mode == Mode::Take && connection.consume(len) {
                // The peer waits to write, and there is room now.
                state.sockets.signal(self.key, Signal::Window);
            }
            Poll::Ready(Ok(len))
        })
    }

    pub fn try_write(&self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.follow_options();
        self.write(&mut self.machine.lock(), pieces)
    }

    #[inline]
    pub fn poll_write(&self, context: &mut Context<'_>, pieces: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        self.follow_options();
        spend_budget(context, |context| {
            let state = &mut *self.machine.lock();
            let connection = state.sockets.touch(self.key);
            if !connection.is_writable() {
                connection.wait_for_room(context.waker());
                return Poll::Pending;
            }
            Poll::Ready(self.write(state, pieces))
        })
    }

    /// Tells the connection what the program may have set through the descriptor.
    #[inline]
    fn follow_options(&self) {
        if self.options.take_change() {
            std::hint::cold_path();
            let timeout = self.options.read_effects().user_timeout;
            self.with(|connection| connection.user_timeout = timeout);
        }
    }

    /// Writes as much of `pieces` as there is room for, unless the seed cuts the write shorter.
    #[inline]
    fn write(&self, state: &mut State, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        let offered = pieces.iter().map(|piece| piece.len()).sum();
        // Linux answers an empty `writev` without a look at the socket. A single piece stands for a plain write.
        if offered == 0 && pieces.len() != 1 {
            return Ok(0);
        }
        let kept = state.cuts.shorten(offered);
        let len = state.sockets.touch(self.key).write(pieces, kept)?;
        if kept < offered {
            std::hint::cold_path();
            let fields = json!({ "tcp": self.key.id(), "bytes": len, "of": offered });
            state.notes.push(("partial-write", fields));
        }
        Ok(len)
    }

    pub fn shut_down(&self) {
        self.machine.lock().sockets.touch(self.key).shut();
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        let is_abrupt = self.options.read_effects().resets_on_close;
        self.machine.lock().sockets.close(self.key, is_abrupt);
    }
}
