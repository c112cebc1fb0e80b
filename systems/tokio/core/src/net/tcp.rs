//! The halves of a [`TcpStream`]. They dereference to it, for the methods that Tokio repeats on each.

use super::TcpStream;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

#[derive(Debug)]
pub struct ReadHalf<'a>(pub(super) &'a TcpStream);

#[derive(Debug)]
pub struct WriteHalf<'a>(pub(super) &'a TcpStream);

#[derive(Debug)]
pub struct OwnedReadHalf(pub(super) Arc<TcpStream>);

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
    pub(super) fn new(stream: Arc<TcpStream>) -> Self {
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

halves!(ReadHalf<'_>, WriteHalf<'_>, OwnedReadHalf, OwnedWriteHalf);

impl fmt::Display for ReuniteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the halves belong to different streams")
    }
}

impl std::error::Error for ReuniteError {}
