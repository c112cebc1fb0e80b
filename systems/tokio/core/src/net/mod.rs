//! Tokio's `net`. [`TcpListener`], [`TcpStream`], [`UdpSocket`] and [`lookup_host`] are simulated, and the other items
//! panic in a simulation. Each method does what Tokio's of that name does.

#![expect(missing_docs, reason = "the methods are Tokio's")]

mod addresses;
mod listener;
mod stream;
pub mod tcp;
mod udp;

pub use addresses::{ToSocketAddrs, lookup_host};
pub use listener::TcpListener;
pub use stream::TcpStream;
pub use tokio::net::*;
pub use udp::UdpSocket;

use std::io::{self, Error, ErrorKind};
use std::task::{Context, Poll};

/// A socket or a file, in the world in which it was opened.
#[derive(Debug)]
pub(crate) enum Either<R, S> {
    Real(R),
    Simulated(S),
}

/// Refuses to adopt or give away what only the real machine has.
pub(crate) fn refuse<T>(what: &str) -> io::Result<T> {
    Err(Error::new(
        ErrorKind::Unsupported,
        format!("{what} cannot be simulated"),
    ))
}

/// Tries an operation whenever `poll_ready` says so, until it does not block.
fn poll_with<T>(
    context: &mut Context<'_>,
    poll_ready: impl Fn(&mut Context<'_>) -> Poll<io::Result<()>>,
    mut attempt: impl FnMut() -> io::Result<T>,
) -> Poll<io::Result<T>> {
    loop {
        std::task::ready!(poll_ready(context))?;
        match attempt() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            result => return Poll::Ready(result),
        }
    }
}

/// Declares options that a simulated socket accepts and ignores, with the value that it reports.
macro_rules! options {
    ($($get:ident, $set:ident: $type:ty = $value:expr;)*) => {$(
        pub fn $get(&self) -> io::Result<$type> {
            match &self.0 {
                Either::Real(real) => real.$get(),
                Either::Simulated(_) => Ok($value),
            }
        }

        pub fn $set(&self, value: $type) -> io::Result<()> {
            match &self.0 {
                Either::Real(real) => real.$set(value),
                Either::Simulated(_) => Ok(()),
            }
        }
    )*};
}
use options;
