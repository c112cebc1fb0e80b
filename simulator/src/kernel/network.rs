//! The kernel's send path, which schedules a message's delivery or drops it.

use super::Kernel;
use crate::decision::{DecisionScope, Topic};
use crate::digest::Entry;
use crate::event::{Event, InFlightMessage, Message, party};
use crate::exposure::FaultClass;
use crate::id::{ClientId, NodeId};
use crate::network::{DropReason, MessageTag, Sent};
use crate::process::Payload;
use crate::step::Departure;
use crate::time::{Duration, Time};
use crate::trace::object;
use std::hint::cold_path;

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    #[inline]
    pub fn send_message(&mut self, from: NodeId, to: NodeId, message: M) {
        assert!(
            to.index() < self.nodes.len(),
            "process: {from} sends to {to}, which does not exist"
        );
        if let Some(traffic) = &mut self.traffic {
            cold_path();
            traffic.recipients.extend((!message.is_from_transport()).then_some(to));
        }
        self.transmit(Message::Peer { from, to, message }, Duration::ZERO);
    }

    #[inline]
    pub fn send_request(&mut self, from: ClientId, to: NodeId, request: Q, stall: Duration) {
        assert!(
            to.index() < self.nodes.len(),
            "client: {from} sends to {to}, which does not exist"
        );
        self.transmit_with_client(Message::Request { from, to, request }, stall);
    }

    #[inline]
    pub fn send_response(&mut self, from: NodeId, to: ClientId, response: R) {
        assert!(
            to.index() < self.clients.len(),
            "process: {from} responds to {to}, which does not exist"
        );
        self.transmit_with_client(Message::Response { from, to, response }, Duration::ZERO);
    }

    /// Requests and responses share one copy of `transmit`, to spare the instruction cache.
    #[inline(never)]
    fn transmit_with_client(&mut self, message: Message<M, Q, R>, stall: Duration) {
        self.transmit(message, stall);
    }

    /// `stall` delays this message alone: the link does not know of it, so later messages pass.
    #[inline(always)]
    fn transmit(&mut self, message: Message<M, Q, R>, stall: Duration) {
        if self.fired_crash.is_some() {
            cold_path();
            return;
        }
        let (from, to) = message.ends();
        let cause = self.note(Some(from), "send", || message.fields());
        let Self {
            network,
            network_stream,
            exposure,
            ..
        } = self;
        match network.send(self.now, (from, to), || message.size(), network_stream, exposure) {
            Sent::Dropped(reason) => {
                self.drop_message(&message, cause, reason);
            }
            Sent::Passes {
                mut arrival,
                mut late,
                copy,
                order,
                damaged,
            } => {
                if stall != Duration::ZERO {
                    cold_path();
                    self.exposure.add(FaultClass::DelayTail);
                    self.exposure.late_requests += 1;
                    arrival += stall;
                    late = late.map(|late| late + stall);
                }
                if let (Some(departures), Message::Peer { from, to, message }) = (&mut self.departures, &message) {
                    cold_path();
                    let (from, to, kind) = (*from, *to, message.kind());
                    departures.push(Departure { from, to, kind });
                }
                let memory = self.network.config.links.memory;
                if memory > 0 && !self.network.is_connection(from, to) {
                    cold_path();
                    self.memory.offer(&message, cause, order, memory);
                }
                let tag = if damaged {
                    MessageTag::Damaged
                } else {
                    MessageTag::Plain
                };
                let in_flight = move || InFlightMessage {
                    message,
                    cause,
                    order,
                    tag,
                };
                match (late, copy) {
                    (None, None) => self.schedule_with(arrival, || Event::Message(in_flight())),
                    _ => self.schedule_late_or_twice(in_flight(), arrival, late, copy),
                }
            }
        }
    }

    #[cold]
    fn schedule_late_or_twice(
        &mut self,
        in_flight: InFlightMessage<M, Q, R>,
        arrival: Time,
        late: Option<Time>,
        copy: Option<Time>,
    ) {
        let copy = copy.map(|at| (at, in_flight.clone()));
        match late {
            None => self.schedule(arrival, Event::Message(in_flight)),
            Some(late) => self.delay(in_flight, arrival, late),
        }
        if let Some((at, mut copy)) = copy {
            let (from, to) = copy.message.ends();
            self.note_caused(Some(from), "duplicate", Some(copy.cause), || {
                object(&[("from", &from), ("to", &to)])
            });
            copy.tag = MessageTag::Copy;
            self.schedule(at, Event::Message(copy));
        }
    }

    /// Decodes a corrupted frame. Returns the decoded message, or the original as `Err` if the receiver detects the
    /// corruption.
    #[cold]
    pub fn read_damaged(
        &mut self,
        in_flight: InFlightMessage<M, Q, R>,
    ) -> Result<InFlightMessage<M, Q, R>, InFlightMessage<M, Q, R>> {
        let (from, to) = in_flight.message.ends();
        self.damage_stream.about(Topic::Frame, DecisionScope::Link(from, to));
        match in_flight.message.clone().damaged(&mut self.damage_stream) {
            None => {
                self.exposure.add(FaultClass::Corrupt);
                Err(in_flight)
            }
            Some(message) => {
                self.exposure.add_undetected();
                Ok(InFlightMessage {
                    message,
                    tag: MessageTag::Plain,
                    ..in_flight
                })
            }
        }
    }

    /// Records that a message was dropped, and returns the trace number.
    #[cold]
    pub fn drop_message(&mut self, message: &Message<M, Q, R>, cause: u64, reason: DropReason) -> u64 {
        let (from, to) = message.ends();
        let mut stamp = self
            .digester
            .entry(Entry::Drop, self.now.0, self.ticket, party(to), party(from));
        stamp.u8(reason as u8);
        let seq = self.next_seq();
        self.trace.record(seq, self.now, Some(to), "drop", Some(cause), || {
            message.drop_fields(reason)
        });
        seq
    }
}
