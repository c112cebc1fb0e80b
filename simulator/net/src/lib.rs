//! TCP and UDP over the simulator's links. The simulated Linux and the simulated Tokio both have their sockets here.
//!
//! It does no I/O: a host hands each [`packet`] that arrives to its machine's [`sockets`], and gives them an
//! [`Environment`] through which they send. `connection` is one end of a TCP stream, `addresses` says who has which
//! address, and `chance` draws the faults that belong to streams.
//!
//! It does not use turmoil-net's TCP, which would fill stories with segments and acknowledgements, counts ticks instead
//! of time, and cannot reset a node.
//!
//! A lost packet is retransmitted after 20 ms or three latencies, and that timeout doubles up to 120 s or `time.chaos`.
//!
//! On the simulated Linux, these options have their effect: timeouts, keep-alive, `TCP_USER_TIMEOUT`, a linger of zero,
//! buffer sizes, `IPV6_V6ONLY`, `SO_REUSEADDR`, `SO_REUSEPORT`, `SO_PASSCRED` and `IP_PKTINFO`. Others are only stored.

#![expect(missing_docs, reason = "only Squall's own hosts use it")]

pub mod addresses;
pub mod chance;
pub mod connection;
pub mod packet;
pub mod readiness;
pub mod sockets;
pub mod state;

use packet::Packet;
use serde_json::Value;
use simulator::{Endpoint, Stream};

/// What sockets need of the simulator: the links, the trace and the random decisions of a node or of a client.
pub trait Environment {
    fn send(&mut self, to: Endpoint, packet: Packet);
    fn note(&mut self, kind: &'static str, fields: Value);
    fn stream(&mut self) -> &mut Stream;
}
