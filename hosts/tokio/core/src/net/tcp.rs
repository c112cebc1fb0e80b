//! The halves of a [`TcpStream`]. Each passes its calls on to the stream, and also dereferences to it.

use super::stream::{TcpStream, stream_io};
use bytes::BufMut;
use std::fmt;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

#[derive(Debug)]
pub struct ReadHalf<'a>(&'a TcpStream);

#[derive(Debug)]
pub struct WriteHalf<'a>(&'a TcpStream);

#[derive(Debug)]
pub struct OwnedReadHalf(Arc<TcpStream>);

/// Dropping it ends the stream in its direction.
#[derive(Debug)]
pub struct OwnedWriteHalf(Arc<TcpStream>, bool);

#[derive(Debug)]
pub struct ReuniteError(pub OwnedReadHalf, pub OwnedWriteHalf);

impl OwnedReadHalf {
    pub fn reunite(self, other: OwnedWriteHalf) -> Result<TcpStream, ReuniteError> {
        if !Arc::ptr_eq(&self.0, &other.0) {
            return Err(ReuniteError(self, other));
        }
        other.forget();
        Ok(Arc::into_inner(self.0).expect("a stream has two halves"))
    }
}

impl OwnedWriteHalf {
    fn new(stream: Arc<TcpStream>) -> Self {
        Self(stream, true)
    }

    pub fn reunite(self, other: OwnedReadHalf) -> Result<TcpStream, ReuniteError> {
        other.reunite(self)
    }

    pub fn forget(mut self) {
        self.1 = false;
    }
}

impl Drop for OwnedWriteHalf {
    fn drop(&mut self) {
        if self.1 {
            _ = self.0.shut_down();
        }
    }
}

macro_rules! halves {
    ($($half:ty),*) => {$(
        impl $half {
            pub fn local_addr(&self) -> io::Result<SocketAddr> {
                self.0.local_addr()
            }

            pub fn peer_addr(&self) -> io::Result<SocketAddr> {
                self.0.peer_addr()
            }

            pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
                self.0.ready(interest).await
            }
        }

        impl Deref for $half {
            type Target = TcpStream;

            fn deref(&self) -> &TcpStream {
                &self.0
            }
        }

        impl AsRef<TcpStream> for $half {
            fn as_ref(&self) -> &TcpStream {
                self
            }
        }
    )*};
}

macro_rules! read_halves {
    ($($half:ty),*) => {$(
        impl $half {
            pub async fn readable(&self) -> io::Result<()> {
                self.0.readable().await
            }

            pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
                self.0.peek(buffer).await
            }

            pub fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<usize>> {
                self.0.poll_peek(context, buffer)
            }

            pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
                self.0.try_read(buffer)
            }

            pub fn try_read_buf<B: BufMut>(&self, buffer: &mut B) -> io::Result<usize> {
                self.0.try_read_buf(buffer)
            }

            pub fn try_read_vectored(&self, buffers: &mut [IoSliceMut<'_>]) -> io::Result<usize> {
                self.0.try_read_vectored(buffers)
            }
        }
    )*};
}

macro_rules! write_halves {
    ($($half:ty),*) => {$(
        impl $half {
            pub async fn writable(&self) -> io::Result<()> {
                self.0.writable().await
            }

            pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
                self.0.try_write(bytes)
            }

            pub fn try_write_vectored(&self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
                self.0.try_write_vectored(pieces)
            }
        }
    )*};
}

read_halves!(ReadHalf<'_>, OwnedReadHalf);
write_halves!(WriteHalf<'_>, OwnedWriteHalf);
halves!(ReadHalf<'_>, WriteHalf<'_>, OwnedReadHalf, OwnedWriteHalf);

impl fmt::Display for ReuniteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the halves belong to different streams")
    }
}

impl std::error::Error for ReuniteError {}

impl TcpStream {
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        (ReadHalf(self), WriteHalf(self))
    }

    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        let shared = Arc::new(self);
        (OwnedReadHalf(Arc::clone(&shared)), OwnedWriteHalf::new(shared))
    }
}

stream_io!(read: ReadHalf<'_>, OwnedReadHalf; write: WriteHalf<'_>, OwnedWriteHalf);
