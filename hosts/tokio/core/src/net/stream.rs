//! A TCP connection. All its work is done through a shared reference, so that its halves need nothing of their own.

use super::addresses::{ToSocketAddrs, lack_address, resolve};
use super::options::{Options, descriptor, linger_options, options};
use super::simulated::{Mode, Stream, would_block};
use super::{Either, NO_STD, NO_SYSTEM_CALLS, either};
use crate::machine::connection::Connection;
use crate::machine::own_process::poll_connection;
use crate::machine::{find_current, refuse_call};
use bytes::BufMut;
use socket2::{SockRef, Type};
use std::future::poll_fn;
use std::io::{self, ErrorKind, IoSlice, IoSliceMut};
use std::net::{Shutdown, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

#[derive(Debug)]
pub struct TcpStream(pub(super) Either<tokio::net::TcpStream, Stream>);

impl TcpStream {
    pub async fn connect<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        let addresses = resolve(address.to_target()).await?;
        let Some(machine) = find_current() else {
            return tokio::net::TcpStream::connect(&*addresses).await.map(Self::from);
        };
        let any_port = 0;
        let mut last = Err(lack_address());
        for address in addresses {
            last = Stream::connect(machine.clone(), any_port, address, Options::new(address, Type::STREAM)).await;
            if last.is_ok() {
                break;
            }
        }
        Ok(Self(Either::Simulated(last?)))
    }

    #[track_caller]
    pub fn from_std(stream: std::net::TcpStream) -> io::Result<Self> {
        if find_current().is_some() {
            let advice = "a stream of `std` uses the real network. Connect with Tokio's `TcpStream` or `TcpSocket`";
            return Err(refuse_call("TcpStream::from_std", advice));
        }
        tokio::net::TcpStream::from_std(stream).map(Self::from)
    }

    pub fn into_std(self) -> io::Result<std::net::TcpStream> {
        match self.0 {
            Either::Real(real) => real.into_std(),
            Either::Simulated(_) => Err(refuse_call("TcpStream::into_std", NO_STD)),
        }
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        either!(self.local_addr(), |stream| Ok(
            stream.with(|it| it.link.addresses[it.end])
        ))
    }

    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        either!(self.peer_addr(), |stream| stream.with(|it| it.peer_address()))
    }

    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        either!(self.take_error(), |stream| Ok(stream.with(Connection::take_error)))
    }

    options! {
        nodelay, set_nodelay: bool;
        #[cfg(any(target_os = "android", target_os = "cygwin", target_os = "fuchsia", target_os = "linux"))]
        quickack, set_quickack: bool;
        ttl, set_ttl: u32;
    }

    linger_options!();

    pub(super) fn is_write_vectored_shared(&self) -> bool {
        either!(self.is_write_vectored(), |_stream| true)
    }

    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        either!(self.ready(interest).await, |stream| stream.ready(interest).await)
    }

    pub async fn readable(&self) -> io::Result<()> {
        self.ready(Interest::READABLE).await.map(drop)
    }

    pub async fn writable(&self) -> io::Result<()> {
        self.ready(Interest::WRITABLE).await.map(drop)
    }

    pub fn poll_read_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self.poll_read_ready(context), |stream| stream
            .poll_ready(context, Interest::READABLE))
    }

    pub fn poll_write_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        either!(self.poll_write_ready(context), |stream| stream
            .poll_ready(context, Interest::WRITABLE))
    }

    pub fn try_read(&self, mut buffer: &mut [u8]) -> io::Result<usize> {
        either!(self.try_read(buffer), |stream| stream
            .try_read(buffer.len(), |bytes| buffer.put_slice(bytes)))
    }

    pub fn try_read_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
        either!(self.try_read_buf(buffer), |stream| stream
            .try_read(buffer.chunk_mut().len(), |bytes| buffer.put_slice(bytes)))
    }

    pub fn try_read_vectored(&self, buffers: &mut [IoSliceMut<'_>]) -> io::Result<usize> {
        either!(self.try_read_vectored(buffers), |stream| stream
            .try_read_vectored(buffers))
    }

    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        either!(self.try_write(bytes), |stream| stream.try_write(&[IoSlice::new(bytes)]))
    }

    pub fn try_write_vectored(&self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        either!(self.try_write_vectored(pieces), |stream| stream.try_write(pieces))
    }

    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        either!(self.peek(buffer).await, |_| {
            let mut buffer = ReadBuf::new(buffer);
            poll_fn(|context| self.poll_peek(context, &mut buffer)).await
        })
    }

    pub fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<usize>> {
        either!(self.poll_peek(context, buffer), |stream| stream.poll_read(
            context,
            buffer,
            Mode::Peek
        ))
    }

    pub fn try_io<R>(&self, interest: Interest, call: impl FnOnce() -> io::Result<R>) -> io::Result<R> {
        either!(self.try_io(interest, call), |_| Err(refuse_call(
            "TcpStream::try_io",
            NO_SYSTEM_CALLS
        )))
    }

    pub async fn async_io<R>(&self, interest: Interest, call: impl FnMut() -> io::Result<R>) -> io::Result<R> {
        either!(self.async_io(interest, call).await, |_| Err(refuse_call(
            "TcpStream::async_io",
            NO_SYSTEM_CALLS
        )))
    }
}

/// What the traits of I/O need. Tokio's own implementations want a stream that is not shared.
impl TcpStream {
    pub(super) fn poll_read_shared(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match &self.0 {
            Either::Real(real) => poll_connection(real, true, || Self::poll_read_real(real, context, buffer)),
            Either::Simulated(stream) => stream.poll_read(context, buffer, Mode::Take).map_ok(drop),
        }
    }

    #[inline(never)]
    fn poll_read_real(
        real: &tokio::net::TcpStream,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            ready!(real.poll_read_ready(context))?;
            let result = try_read_real(real, buffer);
            if !would_block(&result) {
                return Poll::Ready(result);
            }
        }
    }

    pub(super) fn poll_write_shared(
        &self,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &self.0 {
            Either::Real(real) => poll_connection(real, false, || Self::poll_write_real(real, context, pieces)),
            Either::Simulated(stream) => stream.poll_write(context, pieces),
        }
    }

    #[inline(never)]
    fn poll_write_real(
        real: &tokio::net::TcpStream,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        loop {
            ready!(real.poll_write_ready(context))?;
            let result = match pieces {
                // Unlike a vectored write, this never raises `SIGPIPE`.
                [bytes] => real.try_write(bytes),
                _ => real.try_write_vectored(pieces),
            };
            if !would_block(&result) {
                return Poll::Ready(result);
            }
        }
    }

    pub(super) fn shut_down(&self) -> io::Result<()> {
        match &self.0 {
            Either::Real(real) => match SockRef::from(real).shutdown(Shutdown::Write) {
                // The peer has reset the connection, which Tokio counts as shut down.
                Err(error) if error.kind() == ErrorKind::NotConnected => Ok(()),
                result => result,
            },
            Either::Simulated(stream) => {
                stream.shut_down();
                Ok(())
            }
        }
    }
}

/// Reads as Tokio's `poll_read` does, which concludes from a short read that the socket is no longer readable.
fn try_read_real(real: &tokio::net::TcpStream, buffer: &mut ReadBuf<'_>) -> io::Result<()> {
    let mut is_drained = false;
    let result = real.try_io(Interest::READABLE, || {
        let len = real.try_read_buf(buffer)?;
        is_drained = cfg!(target_os = "linux") && len > 0 && buffer.remaining() > 0;
        // This error makes Tokio clear the flag, unless more has arrived since `try_io` began.
        if is_drained {
            Err(ErrorKind::WouldBlock.into())
        } else {
            Ok(())
        }
    });
    if is_drained { Ok(()) } else { result }
}

descriptor!(TcpStream);

impl From<tokio::net::TcpStream> for TcpStream {
    fn from(real: tokio::net::TcpStream) -> Self {
        Self(Either::Real(real))
    }
}

impl TryFrom<std::net::TcpStream> for TcpStream {
    type Error = io::Error;

    fn try_from(socket: std::net::TcpStream) -> io::Result<Self> {
        Self::from_std(socket)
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
                <Self as AsRef<TcpStream>>::as_ref(&self).poll_write_shared(context, &[IoSlice::new(bytes)])
            }

            fn poll_write_vectored(
                self: Pin<&mut Self>,
                context: &mut Context<'_>,
                pieces: &[IoSlice<'_>],
            ) -> Poll<io::Result<usize>> {
                <Self as AsRef<TcpStream>>::as_ref(&self).poll_write_shared(context, pieces)
            }

            fn is_write_vectored(&self) -> bool {
                <Self as AsRef<TcpStream>>::as_ref(self).is_write_vectored_shared()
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

pub(super) use stream_io;

stream_io!(read: TcpStream; write: TcpStream);
