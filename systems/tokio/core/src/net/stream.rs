//! A TCP connection. All its work is done through a shared reference, so that its halves need nothing of their own.

use super::addresses::{ToSocketAddrs, lack_address, resolve};
use super::tcp::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, WriteHalf};
use super::{Either, options, poll_with, refuse};
use crate::machine::connection::Connection;
use crate::machine::packet::Signal;
use crate::machine::sockets::Key;
use crate::machine::{Machine, find_current};
use serde_json::json;
use std::future::poll_fn;
use std::io;
use std::net::{Shutdown, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

#[derive(Debug)]
pub struct TcpStream(Either<tokio::net::TcpStream, Stream>);

#[derive(Debug)]
struct Stream {
    machine: Machine,
    key: Key,
}

impl Stream {
    fn with<T>(&self, act: impl FnOnce(&mut Connection) -> T) -> T {
        act(self.machine.lock().sockets.get(self.key))
    }

    fn read(&self, most: usize, take: impl FnMut(&[u8])) -> io::Result<usize> {
        let sockets = &mut self.machine.lock().sockets;
        let connection = sockets.get(self.key);
        let len = connection.peek(most, take)?;
        if connection.consume(len) {
            sockets.signal(self.key, Signal::Window);
        }
        Ok(len)
    }

    fn write(&self, bytes: &[u8]) -> io::Result<usize> {
        let state = &mut *self.machine.lock();
        let kept = state.cuts.shorten(bytes.len());
        let len = state.sockets.touch(self.key).write(&bytes[..kept])?;
        if kept < bytes.len() {
            let fields = json!({ "tcp": self.key.0, "bytes": len, "of": bytes.len() });
            state.notes.push(("partial-write", fields));
        }
        Ok(len)
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.machine.lock().sockets.close(self.key);
    }
}

impl TcpStream {
    pub async fn connect<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        let addresses = resolve(address.to_target()).await?;
        let Some(machine) = find_current() else {
            return tokio::net::TcpStream::connect(&*addresses).await.map(Self::from);
        };
        let mut last = Err(lack_address());
        for address in addresses {
            last = Self::connect_once(machine.clone(), address).await;
            if last.is_ok() {
                break;
            }
        }
        last
    }

    async fn connect_once(machine: Machine, address: SocketAddr) -> io::Result<Self> {
        let key = machine.lock().sockets.connect(address)?;
        let stream = Stream { machine, key };
        let poll = |connection: &mut Connection, context: &mut Context<'_>| match connection.error {
            _ if !connection.is_connecting => Poll::Ready(Ok(())),
            Some(error) => Poll::Ready(Err(error)),
            None => {
                connection.writers.add(context.waker());
                Poll::Pending
            }
        };
        poll_fn(|context| stream.with(|connection| poll(connection, context))).await?;
        Ok(Self(Either::Simulated(stream)))
    }

    pub(super) fn adopt(machine: Machine, key: Key) -> Self {
        Self(Either::Simulated(Stream { machine, key }))
    }

    pub fn from_std(stream: std::net::TcpStream) -> io::Result<Self> {
        match find_current() {
            None => tokio::net::TcpStream::from_std(stream).map(Self::from),
            Some(_) => refuse("a socket of `std`"),
        }
    }

    pub fn into_std(self) -> io::Result<std::net::TcpStream> {
        match self.0 {
            Either::Real(real) => real.into_std(),
            Either::Simulated(_) => refuse("a socket of `std`"),
        }
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Real(real) => real.local_addr(),
            Either::Simulated(stream) => Ok(stream.with(|it| it.link.addresses[it.end])),
        }
    }

    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Either::Real(real) => real.peer_addr(),
            Either::Simulated(stream) => Ok(stream.with(|it| it.link.addresses[1 - it.end])),
        }
    }

    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        match &self.0 {
            Either::Real(real) => real.take_error(),
            Either::Simulated(stream) => Ok(stream.with(|it| it.error.map(io::Error::from))),
        }
    }

    options! {
        nodelay, set_nodelay: bool = true;
        ttl, set_ttl: u32 = 64;
    }

    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        (ReadHalf(self), WriteHalf(self))
    }

    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        let shared = Arc::new(self);
        (OwnedReadHalf(Arc::clone(&shared)), OwnedWriteHalf::new(shared))
    }

    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        if let Either::Real(real) = &self.0 {
            return real.ready(interest).await;
        }
        poll_fn(|context| {
            let mut ready = Ready::EMPTY;
            if interest.is_readable() && self.poll_read_ready(context).is_ready() {
                ready |= Ready::READABLE;
            }
            if interest.is_writable() && self.poll_write_ready(context).is_ready() {
                ready |= Ready::WRITABLE;
            }
            if ready.is_empty() {
                Poll::Pending
            } else {
                Poll::Ready(Ok(ready))
            }
        })
        .await
    }

    pub async fn readable(&self) -> io::Result<()> {
        self.ready(Interest::READABLE).await.map(drop)
    }

    pub async fn writable(&self) -> io::Result<()> {
        self.ready(Interest::WRITABLE).await.map(drop)
    }

    pub fn poll_read_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &self.0 {
            Either::Real(real) => real.poll_read_ready(context),
            Either::Simulated(stream) => {
                let polled = stream.with(|connection| {
                    if connection.is_readable() {
                        return Poll::Ready(Ok(()));
                    }
                    connection.readers.add(context.waker());
                    Poll::Pending
                });
                if polled.is_pending() {
                    stream.machine.lock().blocked_reads += 1;
                }
                polled
            }
        }
    }

    pub fn poll_write_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Stream { machine, key } = match &self.0 {
            Either::Real(real) => return real.poll_write_ready(context),
            Either::Simulated(stream) => stream,
        };
        let sockets = &mut machine.lock().sockets;
        if sockets.get(*key).is_writable() {
            return Poll::Ready(Ok(()));
        }
        sockets.touch(*key).writers.add(context.waker());
        Poll::Pending
    }

    pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Either::Real(real) => real.try_read(buffer),
            Either::Simulated(stream) => {
                let mut buffer = ReadBuf::new(buffer);
                stream.read(buffer.remaining(), |bytes| buffer.put_slice(bytes))
            }
        }
    }

    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Either::Real(real) => real.try_write(bytes),
            Either::Simulated(stream) => stream.write(bytes),
        }
    }

    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut buffer = ReadBuf::new(buffer);
        poll_fn(|context| self.poll_peek(context, &mut buffer)).await
    }

    pub fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<usize>> {
        match &self.0 {
            Either::Real(real) => real.poll_peek(context, buffer),
            Either::Simulated(stream) => {
                let peek = || stream.with(|it| it.peek(buffer.remaining(), |bytes| buffer.put_slice(bytes)));
                poll_with(context, |context| self.poll_read_ready(context), peek)
            }
        }
    }

    pub(super) fn poll_read_shared(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let read = || match &self.0 {
            Either::Real(real) => real
                .try_read(buffer.initialize_unfilled())
                .map(|len| buffer.advance(len)),
            Either::Simulated(stream) => stream
                .read(buffer.remaining(), |bytes| buffer.put_slice(bytes))
                .map(drop),
        };
        poll_with(context, |context| self.poll_read_ready(context), read)
    }

    pub(super) fn poll_write_shared(&self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        poll_with(
            context,
            |context| self.poll_write_ready(context),
            || self.try_write(bytes),
        )
    }

    pub(super) fn shut_down(&self) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => socket2::SockRef::from(real).shutdown(Shutdown::Write),
            Either::Simulated(Stream { machine, key }) => {
                machine.lock().sockets.touch(*key).shut();
                Ok(())
            }
        }
    }
}

impl From<tokio::net::TcpStream> for TcpStream {
    fn from(real: tokio::net::TcpStream) -> Self {
        Self(Either::Real(real))
    }
}

impl AsRef<Self> for TcpStream {
    fn as_ref(&self) -> &Self {
        self
    }
}

/// Implements the traits of I/O for a type that refers to a stream.
macro_rules! stream_io {
    (read: $($reader:ty),*; write: $($writer:ty),*) => {
        $(impl AsyncRead for $reader {
            fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
                <Self as AsRef<TcpStream>>::as_ref(&self).poll_read_shared(context, buffer)
            }
        })*

        $(impl AsyncWrite for $writer {
            fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
                <Self as AsRef<TcpStream>>::as_ref(&self).poll_write_shared(context, bytes)
            }

            fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                Poll::Ready(Ok(()))
            }

            fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                Poll::Ready(<Self as AsRef<TcpStream>>::as_ref(&self).shut_down())
            }
        })*
    };
}

stream_io!(read: TcpStream, ReadHalf<'_>, OwnedReadHalf; write: TcpStream, WriteHalf<'_>, OwnedWriteHalf);
