//! Hands each packet that arrives to its socket, or answers that there is none.

use super::Sockets;
use crate::machine::Port;
use crate::machine::chance::{draw_accept_error, draw_cut};
use crate::machine::connection::Connection;
use crate::machine::packet::{Body, Link, Packet, Segment, Signal};
use serde_json::json;
use simulator::Endpoint;
use std::io::ErrorKind;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

impl Sockets {
    /// Returns whether a packet ends a connection whose latest bytes the program has not answered.
    pub fn is_hang_up(&self, packet: &Packet) -> bool {
        let Body::Tcp { link, to, signal } = &packet.body else {
            return false;
        };
        let ends = matches!(signal, Signal::Reset | Signal::Data(Segment { is_last: true, .. }));
        ends && !self.wiring.is_first_edition
            && self
                .connections
                .get(&(link.id, *to))
                .is_some_and(|it| it.is_unanswered && !it.is_dropped)
    }

    /// Hands a packet to its connection or UDP socket.
    pub fn receive(&mut self, from: Endpoint, packet: Packet, now: u64, port: &mut impl Port) {
        let (link, end, signal) = match packet.body {
            Body::Tcp { link, to, signal } => (link, to, signal),
            Body::Udp {
                from: source,
                to,
                bytes,
            } => return self.receive_datagram(from, to, (source, bytes)),
            Body::Unreachable { from, to } => return self.receive_unreachable(from, to),
        };
        let key = (link.id, end);
        let Some(connection) = self.connections.get_mut(&key).filter(|it| !it.has_failed) else {
            return self.receive_stray(from, Stray { link, end, signal }, port);
        };
        let was_connecting = connection.is_connecting;
        match signal {
            // The peer asks again, so it has not got the first answer yet.
            Signal::Connect => return self.signal(key, Signal::Accept),
            Signal::Refuse if was_connecting => return connection.fail(ErrorKind::ConnectionRefused),
            Signal::Reset => return connection.receive_reset(),
            // The answer to an earlier try, which has been overtaken.
            Signal::Refuse | Signal::Accept => {}
            Signal::Window => connection.writers.wake(),
            // Nobody will read these new bytes, and the peer must learn that.
            Signal::Data(segment)
                if connection.is_dropped
                    && segment.offset + segment.bytes.len() as u64 > link.intakes[end].received.load(Relaxed) =>
            {
                connection.fail(ErrorKind::ConnectionReset);
                return self.signal(key, Signal::Reset);
            }
            Signal::Data(segment) => {
                let len = segment.bytes.len();
                let held_until = connection.held_until;
                let cut = (len > 1)
                    .then(|| draw_cut(self.wiring.partial, port.stream()))
                    .flatten();
                if !connection.receive(segment, cut, now) {
                    port.note("waits-for-earlier-bytes", json!({ "tcp": key.0 }));
                } else if let (None, Some(at)) = (held_until, connection.held_until) {
                    port.note(
                        "partial-read",
                        json!({ "tcp": key.0, "bytes_late": connection.count_held() }),
                    );
                    self.timers.insert((at, key));
                }
            }
        }
        // Data shows as well as `Accept` does that the peer has accepted.
        if was_connecting {
            connection.is_connecting = false;
            connection.writers.wake();
        }
    }

    /// Answers a packet for a connection that this machine does not have, or no longer has.
    fn receive_stray(&mut self, from: Endpoint, Stray { link, end, signal }: Stray, port: &mut impl Port) {
        let intake = &link.intakes[end];
        let address = link.addresses[1];
        let signal = match signal {
            Signal::Reset | Signal::Refuse => return,
            Signal::Connect if !link.is_accepted.load(Relaxed) => match self.listeners.find_receiver(address) {
                // A full backlog ignores the request, and the peer tries again.
                Some(listener) if listener.queue.len() >= listener.capacity => return,
                Some(listener) => {
                    link.is_accepted.store(true, Relaxed);
                    listener.queue.push_back(((link.id, end), link.addresses[0]));
                    listener.waiting.wake();
                    if draw_accept_error(self.wiring.accept_errors, port.stream()) {
                        listener.failures += 1;
                        port.note("accept-fails", json!({ "tcp": link.id }));
                    }
                    self.connections.insert(
                        (link.id, end),
                        Connection::new(Arc::clone(&link), end, from, self.wiring.is_first_edition),
                    );
                    Signal::Accept
                }
                None => {
                    if let Some(bound) = self.listeners.list(address.port()).next() {
                        port.note("listens-only-at", json!({ "address": bound.to_string() }));
                    }
                    Signal::Refuse
                }
            },
            // A program that has closed its end needs neither a copy nor the end of the stream.
            Signal::Data(segment)
                if intake.is_closed.load(Relaxed)
                    && segment.offset + segment.bytes.len() as u64 <= intake.received.load(Relaxed) =>
            {
                intake.received.fetch_max(segment.end(), Relaxed);
                return;
            }
            Signal::Connect | Signal::Accept if intake.is_closed.load(Relaxed) => return,
            _ => Signal::Reset,
        };
        let to = 1 - end;
        self.outbox.push_back((from, Body::Tcp { link, to, signal }));
    }
}

struct Stray {
    link: Arc<Link>,
    end: usize,
    signal: Signal,
}
