//! A sample of old messages that the network may redeliver much later, even across elections.
//!
//! The sample is bounded. A new message replaces a random old one with probability 1/8, which keeps a mix of recent and
//! old messages. Draws come from the `replay` stream, and only while sampling is enabled.

use super::Kernel;
use crate::decision::Topic;
use crate::event::{Event, InFlightMessage, Message};
use crate::network::MessageTag;
use crate::process::Payload;
use crate::random::Stream;
use crate::trace::object;

/// A new message replaces an old one with probability 1 in this number.
const REPLACED_OF: u64 = 8;

/// The sample of old messages.
#[derive(Clone, Debug)]
pub(crate) struct Memory<M, Q, R> {
    stream: Stream,
    messages: Vec<InFlightMessage<M, Q, R>>,
}

impl<M: Payload, Q: Payload, R: Payload> Memory<M, Q, R> {
    pub fn new(stream: Stream) -> Self {
        Self {
            stream,
            messages: Vec::new(),
        }
    }

    /// Returns the stream used for sampling.
    pub fn stream(&self) -> &Stream {
        &self.stream
    }

    pub fn stream_mut(&mut self) -> &mut Stream {
        &mut self.stream
    }

    /// Offers a message for inclusion in the sample.
    pub fn offer(&mut self, message: &Message<M, Q, R>, cause: u64, order: u32, most: u32) {
        self.stream.topic(Topic::Replay);
        let is_full = self.messages.len() >= most as usize;
        if is_full && self.stream.below(REPLACED_OF) > 0 {
            return;
        }
        let in_flight = InFlightMessage {
            message: message.clone(),
            cause,
            order,
            tag: MessageTag::Replayed,
        };
        if is_full {
            let index = self.stream.below(self.messages.len() as u64) as usize;
            self.messages[index] = in_flight;
        } else {
            self.messages.push(in_flight);
        }
    }
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Whether the network remembers any message.
    pub fn remembers(&self) -> bool {
        !self.memory.messages.is_empty()
    }

    /// Resends `count` messages, drawn from the sample with replacement, using the current latency.
    pub fn replay(&mut self, count: u32) {
        for _ in 0..count {
            self.memory.stream.topic(Topic::Replay);
            let Some(in_flight) = self.memory.stream.pick(&self.memory.messages).cloned() else {
                return;
            };
            let (delay, _) = self.network.config.latency.without_tail().draw(&mut self.memory.stream);
            let (from, to) = in_flight.message.ends();
            let seq = self.next_seq();
            self.trace
                .record(seq, self.now, Some(from), "replay", Some(in_flight.cause), || {
                    object(&[("from", &from), ("to", &to)])
                });
            self.schedule(self.now + delay, Event::Message(in_flight));
        }
    }

    /// Forgets all messages.
    pub fn forget(&mut self) {
        self.memory.messages.clear();
    }
}
