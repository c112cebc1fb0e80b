//! Hands each packet that arrives to its socket, or answers that there is none.
//!
//! The two ends of a connection share a `Link`, whose arrays have index 0 for the end that has connected and 1 for the
//! one that accepts.

use super::{Key, Sockets};
use crate::Environment;
use crate::chance::{draw_accept_error, draw_cut};
use crate::connection::Connection;
use crate::packet::{Body, Link, Packet, Segment, Signal};
use serde_json::json;
use simulator::Endpoint;
use std::cmp::Reverse;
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
        ends && self
            .connections
            .get(Key::of(link, *to))
            .is_some_and(|it| it.is_unanswered && !it.is_dropped)
    }

    /// Hands a packet to its connection or UDP socket.
    pub fn receive(&mut self, from: Endpoint, packet: Packet, now: u64, env: &mut impl Environment) {
        let (link, end, signal) = match packet.body {
            Body::Tcp { link, to, signal } => (link, to, signal),
            Body::Udp {
                from: source,
                to,
                bytes,
            } => return self.receive_datagram(from, to, (source, bytes)),
            Body::Unreachable { from, to } => return self.receive_unreachable(from, to),
        };
        // `link` is what the two ends of a connection share, and `end` says which of them the packet is for.
        let key = Key::of(&link, end);
        let Some(connection) = self.connections.get_mut(key).filter(|it| !it.has_failed) else {
            return self.receive_stray(from, Stray { link, end, signal }, now, env);
        };
        let was_connecting = connection.is_connecting;
        connection.heard_at = now;
        if let Some(probing) = &mut connection.probing {
            probing.unanswered = 0;
        }
        match signal {
            Signal::Probe => return self.signal(key, Signal::Alive),
            // The peer asks again, so it has not got the first answer yet.
            Signal::Connect => return self.signal(key, Signal::Accept),
            Signal::Refuse if was_connecting => return connection.fail(ErrorKind::ConnectionRefused),
            Signal::Reset => return connection.receive_reset(),
            // An `Accept` ends the connecting below. Once connected, either is a stale answer to an earlier try.
            // That the peer is alive has been noted above.
            Signal::Refuse | Signal::Accept | Signal::Alive => {}
            // The peer has read some bytes, so there is room to write again.
            Signal::Window => {
                connection.writers.wake();
                if connection.is_window_full() {
                    self.touched.push(key);
                }
            }
            // The program has closed its socket, and these bytes are no repeat of earlier ones. Nobody will read them,
            // and the peer must learn that.
            Signal::Data(segment)
                if connection.refuses_input()
                    && segment.offset + segment.bytes.len() as u64 > link.intakes[end].received.load(Relaxed) =>
            {
                connection.fail(ErrorKind::ConnectionReset);
                return self.signal(key, Signal::Reset);
            }
            Signal::Data(segment) => {
                let was_holding = connection.held_until.is_some();
                // A cut holds back the last bytes for a moment, so that a read gets only part. One byte has no parts.
                let cut = (segment.bytes.len() > 1)
                    .then(|| draw_cut(self.wiring.partial, env.stream()))
                    .flatten();
                let is_in_order = connection.receive(segment, cut, now);
                if !is_in_order {
                    env.note("waits-for-earlier-bytes", json!({ "tcp": key.id() }));
                } else if !was_holding && let Some(at) = connection.held_until {
                    // The cut has taken effect, and a timer must release the held bytes.
                    self.wiring.cuts_made.fetch_add(1, Relaxed);
                    env.note(
                        "partial-read",
                        json!({ "tcp": key.id(), "bytes_late": connection.count_held() }),
                    );
                    self.timers.push(Reverse((at, key)));
                }
            }
        }
        // Any packet that gets here shows that the peer has accepted, even if its `Accept` was lost.
        if was_connecting {
            connection.is_connecting = false;
            connection.writers.wake();
        }
    }

    /// Answers a packet for a connection that this machine does not have, or no longer has.
    #[cold]
    fn receive_stray(&mut self, from: Endpoint, stray: Stray, now: u64, env: &mut impl Environment) {
        let Stray { link, end, signal } = stray;
        let intake = &link.intakes[end];
        let [source, address] = link.addresses;
        let answer = match signal {
            // The peer has given the connection up too. An answer could go back and forth for ever.
            Signal::Reset => return self.lingering.remove(&link, end),
            Signal::Refuse => return,
            // A new connection, and no duplicate of a request that was accepted before.
            Signal::Connect if !link.is_accepted.load(Relaxed) => match self.listeners.find_receiver(source, address) {
                // A full backlog ignores the request, and the peer tries again.
                Some(listener) if listener.queue.len() >= listener.capacity => return,
                Some(listener) => {
                    link.is_accepted.store(true, Relaxed);
                    let mut connection = Connection::new(Arc::clone(&link), end, from);
                    connection.set_options(listener.options);
                    connection.heard_at = now;
                    let key = self.connections.insert(connection);
                    listener.queue.push_back((key, source));
                    listener.waiting.wake();
                    if draw_accept_error(self.wiring.accept_errors, env.stream()) {
                        listener.failures += 1;
                        env.note("accept-fails", json!({ "tcp": link.id }));
                    }
                    Signal::Accept
                }
                None => {
                    // A hint for a server that has the right port at the wrong address, such as the loopback one.
                    if let Some(bound) = self.listeners.list(address.port()).next() {
                        env.note("listens-only-at", json!({ "address": bound.to_string() }));
                    }
                    Signal::Refuse
                }
            },
            // After a clean close, repeated bytes and the end of the peer's stream are no error. They count as
            // received, so that the peer stops sending them.
            Signal::Data(segment)
                if intake.is_closed.load(Relaxed)
                    && segment.offset + segment.bytes.len() as u64 <= intake.received.load(Relaxed) =>
            {
                intake.received.fetch_max(segment.end(), Relaxed);
                if segment.is_last {
                    self.lingering.receive_end(&link, end, now);
                }
                return;
            }
            // A late packet for a connection that was closed cleanly, which needs no answer.
            Signal::Connect | Signal::Accept | Signal::Alive if intake.is_closed.load(Relaxed) => return,
            Signal::Probe if self.lingering.has(&link, end, now) => Signal::Alive,
            _ => {
                self.lingering.remove(&link, end);
                Signal::Reset
            }
        };
        let to = 1 - end;
        self.outbox.push_back((
            from,
            Body::Tcp {
                link,
                to,
                signal: answer,
            },
        ));
    }
}

/// A TCP packet for an `end` of a connection that is unknown here, or has failed.
struct Stray {
    link: Arc<Link>,
    end: usize,
    signal: Signal,
}
