//! The states of TCP (RFC 9293, section 3.3.2), and the options that a connection keeps after its socket is closed.

/// The default size of the receive buffer.
pub const RECEIVE_BYTES: u64 = 256 << 10;

/// A state of TCP, with the number that Linux gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum State {
    Established = 1,
    SynSent = 2,
    FinWait1 = 4,
    FinWait2 = 5,
    TimeWait = 6,
    Close = 7,
    CloseWait = 8,
    LastAck = 9,
    Listen = 10,
    Closing = 11,
}

/// The options of a connection's socket. An incoming connection inherits those of its listener.
#[derive(Clone, Copy, Debug)]
pub struct StreamOptions {
    /// Whether the socket is of IPv6, even if its addresses are of IPv4.
    pub is_ipv6: bool,
    /// `SO_REUSEADDR` and `SO_REUSEPORT`, which decide who else may bind the connection's port.
    pub reuses_address: bool,
    pub reuses_port: bool,
    /// The most bytes that wait at this end for room in the peer's receive buffer.
    pub send_bytes: u64,
    /// The most bytes that may be unread at this end, or on their way to it.
    pub receive_bytes: u64,
}

impl Default for StreamOptions {
    fn default() -> Self {
        Self {
            is_ipv6: false,
            reuses_address: false,
            reuses_port: false,
            send_bytes: 0,
            receive_bytes: RECEIVE_BYTES,
        }
    }
}
