//! The kernel's send path, which schedules a message's delivery or drops it.

use super::Kernel;
use crate::decision::{DecisionScope, Topic};
use crate::digest::Entry;
use crate::event::{Event, InFlightMessage, Message, party};
use crate::exposure::FaultClass;
use crate::id::{ClientId, NodeId};
use crate::network::{DropReason, MessageTag, Sent};
use crate::process::Payload;
use crate::queue::Reserved;
use crate::step::Departure;
use crate::time::{Duration, Time};
use crate::trace::object;
use std::hint::cold_path;
use std::mem::ManuallyDrop;

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    #[inline]
    pub fn send_message(&mut self, from: NodeId, to: NodeId, message: M) {
        let message = ManuallyDrop::new(message);
        assert!(
            to.index() < self.nodes.len(),
            "process: {from} sends to {to}, which does not exist"
        );
        self.send(message, |message| Message::Peer { from, to, message }, Duration::ZERO);
    }

    #[inline]
    pub fn send_request(&mut self, from: ClientId, to: NodeId, request: Q, stall: Duration) {
        let request = ManuallyDrop::new(request);
        assert!(
            to.index() < self.nodes.len(),
            "client: {from} sends to {to}, which does not exist"
        );
        self.send(request, |request| Message::Request { from, to, request }, stall);
    }

    #[inline]
    pub fn send_response(&mut self, from: NodeId, to: ClientId, response: R) {
        let response = ManuallyDrop::new(response);
        assert!(
            to.index() < self.clients.len(),
            "process: {from} responds to {to}, which does not exist"
        );
        self.send(
            response,
            |response| Message::Response { from, to, response },
            Duration::ZERO,
        );
    }

    /// Moves a message into the queue before its fate is known, so that it is copied only once. If it were borrowed
    /// first, or had to be dropped in a panic, the compiler would copy it at each step of its way.
    #[inline(always)]
    fn send<T>(&mut self, payload: ManuallyDrop<T>, address: impl FnOnce(T) -> Message<M, Q, R>, stall: Duration) {
        let Some(slot) = self.queue.reserve() else {
            self.halt_for_full_queue();
            return drop(ManuallyDrop::into_inner(payload));
        };
        self.queue.fill(&slot, || {
            Event::Message(InFlightMessage {
                message: address(ManuallyDrop::into_inner(payload)),
                cause: 0,
                order: 0,
                tag: MessageTag::Plain,
            })
        });
        self.transmit(slot, stall);
    }

    /// Decides the fate of the message in `slot`. `stall` delays this message alone: the link does not know of it, so
    /// later messages pass.
    #[inline(never)]
    fn transmit(&mut self, slot: Reserved, stall: Duration) {
        let sender_event = self.cause();
        let Event::Message(in_flight) = self.queue.get_reserved(&slot) else {
            unreachable!("it was just put there")
        };
        let message = &in_flight.message;
        if let (Some(traffic), Message::Peer { to, message, .. }) = (&mut self.traffic, message) {
            cold_path();
            traffic.recipients.extend((!message.is_from_transport()).then_some(*to));
        }
        if self.fired_crash.is_some() {
            cold_path();
            self.take_back(slot);
            return;
        }
        let (from, to) = message.ends();
        self.seq += 1;
        let cause = self.seq;
        if self.trace.on {
            cold_path();
            (self.trace).record_send(cause, self.now, from, sender_event, &message.fields());
        }
        let (stream, exposure) = (&mut self.network_stream, &mut self.exposure);
        let size = || message.size();
        match self.network.send(self.now, (from, to), size, stream, exposure) {
            Sent::Dropped(reason) => self.drop_at_once(slot, cause, reason),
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
                if let (Some(departures), Message::Peer { from, to, message }) = (&mut self.departures, message) {
                    cold_path();
                    let (from, to, kind) = (*from, *to, message.kind());
                    departures.push(Departure { from, to, kind });
                }
                let memory = self.network.config.links.memory;
                if memory > 0 && !self.network.is_connection(from, to) {
                    cold_path();
                    self.memory.offer(message, cause, order, memory);
                }
                in_flight.cause = cause;
                in_flight.order = order;
                if damaged {
                    in_flight.tag = MessageTag::Damaged;
                }
                match (late, copy) {
                    (None, None) => self.queue.commit(slot, arrival),
                    _ => self.schedule_late_or_twice(slot, arrival, late, copy),
                }
            }
        }
    }

    /// Takes a message that was not scheduled out of the queue again.
    #[cold]
    fn take_back(&mut self, slot: Reserved) -> InFlightMessage<M, Q, R> {
        let Event::Message(in_flight) = self.queue.cancel(slot) else {
            unreachable!("only messages reserve a slot")
        };
        in_flight
    }

    #[cold]
    fn drop_at_once(&mut self, slot: Reserved, cause: u64, reason: DropReason) {
        let in_flight = self.take_back(slot);
        self.drop_message(&in_flight.message, cause, reason);
    }

    #[cold]
    fn schedule_late_or_twice(&mut self, slot: Reserved, arrival: Time, late: Option<Time>, copy: Option<Time>) {
        let in_flight = self.take_back(slot);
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
                self.trace.forget_send(in_flight.cause);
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
