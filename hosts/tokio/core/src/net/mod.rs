//! Tokio's `net`. TCP, UDP and [`lookup_host`] are simulated. Unix sockets are Tokio's own, and cannot be used in a
//! simulation. Each method does what Tokio's of that name does.

#![expect(missing_docs, reason = "the methods are Tokio's")]

mod addresses;
mod listener;
mod options;
mod simulated;
mod socket;
mod stream;
pub mod tcp;
mod udp;

pub use addresses::{ToSocketAddrs, lookup_host};
pub use listener::TcpListener;
pub use socket::TcpSocket;
pub use stream::TcpStream;
pub use tokio::net::*;
pub use udp::UdpSocket;

const NO_STD: &str =
    "a socket of `std` uses the real network. Keep Tokio's socket, and set options with `socket2::SockRef`";
const NO_SYSTEM_CALLS: &str = "a simulated socket's descriptor carries no data. Use the socket's own methods";
const NO_GROUPS: &str = "the simulated network has no broadcast or multicast. Send to each peer's address";

/// A socket or a file, in the world in which it was opened.
#[derive(Clone, Debug)]
pub(crate) enum Either<R, S> {
    Real(R),
    Simulated(S),
}

/// Makes the call on Tokio's socket if this one is real, and otherwise evaluates the expression after it.
macro_rules! either {
    ($this:ident.$method:ident($($argument:expr),*) $(.$wait:tt)?, |$socket:pat_param| $simulated:expr) => {
        match &$this.0 {
            Either::Real(real) => real.$method($($argument),*)$(.$wait)?,
            Either::Simulated($socket) => $simulated,
        }
    };
}
use either;
