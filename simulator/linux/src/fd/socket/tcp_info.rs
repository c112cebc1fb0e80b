//! `TCP_INFO`: what a program can learn of a connection's state. See tcp(7).
//!
//! The state and the counts of bytes are true. There are neither acknowledgements nor congestion control, so the
//! round-trip time and the congestion window are those of a healthy connection, and the other counters are 0.

use super::netlink::{ETHERNET_MTU, LOOPBACK_MTU};
use super::tcp::Tcp;
use squall_net::sockets::Sockets;
use std::sync::atomic::Ordering::Relaxed;

/// The size of Linux 6.1's `struct tcp_info`, and the offsets of its fields, of which `libc` knows only some.
const BYTES: usize = 232;
const RTO: usize = 8;
const SND_MSS: usize = 16;
const RCV_MSS: usize = 20;
const UNACKED: usize = 24;
const SACKED: usize = 28;
const LAST_DATA_RECV: usize = 52;
const LAST_ACK_RECV: usize = 56;
const PMTU: usize = 60;
const RTT: usize = 68;
const SND_SSTHRESH: usize = 76;
const SND_CWND: usize = 80;
const ADVMSS: usize = 84;
const RCV_SPACE: usize = 96;
const BYTES_ACKED: usize = 120;
const BYTES_RECEIVED: usize = 128;
const NOTSENT_BYTES: usize = 144;
const MIN_RTT: usize = 148;
const BYTES_SENT: usize = 200;

/// The headers of IPv4 and of TCP with timestamps.
const HEADER_BYTES: u64 = 52;
/// The size of a segment before the peer has named one (RFC 9293, section 3.7.1).
const DEFAULT_SEGMENT_BYTES: u64 = 536;

/// Returns the most bytes in one segment, which `TCP_MAXSEG` gives too.
pub(crate) fn measure_segment(tcp: &Tcp, sockets: &mut Sockets) -> u64 {
    let me = sockets.wiring.me;
    match tcp.key().map(|key| sockets.get(key)).filter(|it| !it.is_connecting) {
        // The length of an IP packet has 16 bits, which is one too few for the loopback's MTU.
        Some(connection) if connection.peer == me => LOOPBACK_MTU as u64 - 1 - HEADER_BYTES,
        Some(_) => ETHERNET_MTU as u64 - HEADER_BYTES,
        None => DEFAULT_SEGMENT_BYTES,
    }
}

pub(crate) fn encode(tcp: &Tcp, sockets: &mut Sockets) -> Vec<u8> {
    let mut info = vec![0; BYTES];
    info[0] = tcp.find_state(sockets) as u8;
    // Linux puts a listener's queue and backlog into two fields for which it has no other use.
    if let Some((waiting, backlog)) = tcp.measure_backlog(sockets) {
        put_words(&mut info, &[(UNACKED, waiting as u64), (SACKED, backlog as u64)]);
        return info;
    }
    let segment = measure_segment(tcp, sockets);
    put_words(
        &mut info,
        &[(SND_MSS, segment), (SND_CWND, 10), (SND_SSTHRESH, i32::MAX as u64)],
    );
    let now = sockets.now();
    let Some(connection) = tcp.key().map(|key| sockets.get(key)).filter(|it| !it.is_connecting) else {
        return info;
    };
    let sent = connection.measure_sent();
    let arrived = connection.measure_arrived();
    let in_flight = sent.saturating_sub(arrived);
    let silent_milliseconds = now.saturating_sub(connection.heard_at) / 1_000_000;
    put_words(
        &mut info,
        &[
            // These three are in microseconds.
            (RTO, 201_000),
            (RTT, 1_000),
            (MIN_RTT, 1_000),
            (RCV_MSS, segment),
            (ADVMSS, segment),
            (PMTU, segment + HEADER_BYTES),
            (UNACKED, in_flight.div_ceil(segment)),
            (LAST_DATA_RECV, silent_milliseconds),
            (LAST_ACK_RECV, silent_milliseconds),
            (RCV_SPACE, connection.options().receive_bytes),
            (NOTSENT_BYTES, connection.measure_unsent().saturating_sub(in_flight)),
        ],
    );
    // At the end that has connected, the SYN counts as an acknowledged byte.
    let acknowledged = arrived + u64::from(connection.end == 0);
    let received = connection.ours().received.load(Relaxed);
    for (offset, count) in [
        (BYTES_ACKED, acknowledged),
        (BYTES_RECEIVED, received),
        (BYTES_SENT, sent),
    ] {
        info[offset..][..8].copy_from_slice(&count.to_ne_bytes());
    }
    info
}

/// Writes fields of 32 bits, each given with its offset.
fn put_words(info: &mut [u8], fields: &[(usize, u64)]) {
    for (offset, value) in fields {
        info[*offset..][..4].copy_from_slice(&(*value as u32).to_ne_bytes());
    }
}
