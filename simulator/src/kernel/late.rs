//! Messages delayed by an impaired link. Each arrives after its delay, or earlier if the link is restored.

use super::Kernel;
use crate::event::{Event, InFlightMessage};
use crate::id::Endpoint;
use crate::network::{CutId, Impairment};
use crate::process::Payload;
use crate::time::Time;
use litemap::LiteMap;
use std::collections::VecDeque;

/// A delayed message.
#[derive(Clone, Debug)]
struct LateMessage<M, Q, R> {
    /// Its position in the order in which all delayed messages were sent.
    number: u64,
    /// When it would have arrived on a healthy link.
    arrival: Time,
    in_flight: InFlightMessage<M, Q, R>,
}

/// The messages currently delayed by impairments.
#[derive(Clone, Debug)]
pub(crate) struct LateMessages<M, Q, R> {
    /// The messages of each link, sorted by number.
    waiting: LiteMap<u32, VecDeque<LateMessage<M, Q, R>>>,
    sent: u64,
}

impl<M, Q, R> Default for LateMessages<M, Q, R> {
    fn default() -> Self {
        Self {
            waiting: LiteMap::new(),
            sent: 0,
        }
    }
}

impl<M, Q, R> LateMessages<M, Q, R> {
    /// Removes and returns a message, unless it has already arrived.
    pub fn take(&mut self, link: u32, number: u64) -> Option<InFlightMessage<M, Q, R>> {
        let of_link = self.waiting.get_mut(&link)?;
        // It is near the front, since the messages of a link arrive roughly in order. So removing it is cheap.
        let place = of_link.binary_search_by_key(&number, |late| late.number).ok()?;
        of_link.remove(place).map(|late| late.in_flight)
    }

    /// Iterates over the delayed messages.
    pub fn iter(&self) -> impl Iterator<Item = &InFlightMessage<M, Q, R>> {
        self.waiting.values().flatten().map(|late| &late.in_flight)
    }
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Delays a message until `late`. On a healthy link it would arrive at `arrival`.
    #[cold]
    pub fn delay(&mut self, in_flight: InFlightMessage<M, Q, R>, arrival: Time, late: Time) {
        let (from, to) = in_flight.message.ends();
        let link = self.network.link_number(from, to);
        self.late.sent += 1;
        let number = self.late.sent;
        let message = LateMessage {
            number,
            arrival,
            in_flight,
        };
        self.late.waiting.entry(link).or_default().push_back(message);
        self.schedule(late, Event::LateMessage { link, number });
    }

    /// Impairs the links from each of `from` to each of `to`, and back unless `one_way`. An existing impairment with
    /// this ID is ended first.
    pub fn impair(&mut self, id: CutId, (from, to, one_way): (&[Endpoint], &[Endpoint], bool), by: Impairment) {
        self.restore(Some(id));
        let links = self.network.links_between(from, to, one_way);
        self.network.impair(id, &links, by);
    }

    /// Ends one impairment, or all if `id` is `None`. Delayed messages on restored links arrive in order, as on a
    /// healthy link.
    pub fn restore(&mut self, id: Option<CutId>) {
        for link in self.network.restore(id) {
            for late in self.late.waiting.remove(&link).unwrap_or_default() {
                self.schedule(late.arrival.max(self.now), Event::Message(late.in_flight));
            }
        }
    }
}
