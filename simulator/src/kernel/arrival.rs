//! Records that a message has reached its receiver: for the links, the digest, the trace and the watchdog.

use super::Kernel;
use crate::digest::{Digester, Entry};
use crate::event::{Event, InFlightMessage, Message, party};
use crate::exposure::Exposure;
use crate::network::Network;
use crate::process::Payload;
use crate::pulse::Pulse;
use crate::queue::Queue;
use crate::time::Time;
use crate::trace::Recorder;

/// The parts of the kernel that an arrival changes. The queue is not among them, so the message may still be in it.
pub(crate) struct Arrival<'a> {
    now: Time,
    ticket: u64,
    seq: &'a mut u64,
    current: &'a mut u64,
    network: &'a mut Network,
    exposure: &'a mut Exposure,
    digester: &'a mut Digester,
    trace: &'a mut Recorder,
}

impl<M, Q, R> Kernel<M, Q, R> {
    #[inline(always)]
    pub fn split_for_arrival(&mut self) -> (&Queue<Event<M, Q, R>>, Arrival<'_>) {
        let arrival = Arrival {
            now: self.now,
            ticket: self.ticket,
            seq: &mut self.seq,
            current: &mut self.current,
            network: &mut self.network,
            exposure: &mut self.exposure,
            digester: &mut self.digester,
            trace: &mut self.trace,
        };
        (&self.queue, arrival)
    }
}

impl Arrival<'_> {
    /// Makes the arrival the current event, and returns its number.
    #[inline(always)]
    pub fn record<M: Payload, Q: Payload, R: Payload>(
        &mut self,
        in_flight: &InFlightMessage<M, Q, R>,
        pulse: &Pulse,
    ) -> u64 {
        let InFlightMessage {
            ref message,
            cause,
            order,
            tag,
        } = *in_flight;
        let (from, to) = message.ends();
        self.network.delivered(from, to, order, tag, self.exposure);
        let (entry, kind) = match message {
            Message::Peer { .. } => (Entry::Deliver, "deliver"),
            Message::Request { .. } => (Entry::Request, "request"),
            Message::Response { .. } => (Entry::Response, "response"),
        };
        let mut stamp = (self.digester).entry(entry, self.now.0, self.ticket, party(to), party(from));
        match message {
            Message::Peer { message, .. } => message.stamp(&mut stamp),
            Message::Request { request, .. } => request.stamp(&mut stamp),
            Message::Response { response, .. } => response.stamp(&mut stamp),
        }
        *self.seq += 1;
        let seq = *self.seq;
        pulse.begin_event(seq, self.now, Some(to));
        if self.trace.on {
            std::hint::cold_path();
            let fields = message.fields().of_copy(tag.is_copy());
            // The line of a copy has one more field than that of its send.
            let is_as_sent = !tag.is_copy();
            (self.trace).record_arrival(seq, self.now, to, kind, (cause, is_as_sent), &fields);
        }
        *self.current = seq;
        seq
    }
}
