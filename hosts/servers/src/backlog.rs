//! The order in which a server reads its connections after a pause. It is made of decisions whose neutral value is no
//! delay, so shrinking removes those that do not matter.

use simulator::{Endpoint, LocalTime, Stream, Topic};
use squall_base::text::span;
use squall_hosting::hosted::MachineContext;
use squall_net::packet::{Body, Packet};
use std::collections::BTreeMap;

/// A node whose timer is this many nanoseconds overdue has been paused.
const OVERDUE: u64 = 1_000_000;

/// After half of the pauses, the connections are only put in another order. All are then read within this many
/// nanoseconds, before any answer to the first can arrive.
const AT_ONCE: u64 = 1_000;

/// The packets that have piled up while a node was paused.
///
/// The simulator delivers them in the order of their arrival. A real process finds all its connections readable at
/// once, and its threads get to them in any order. So each connection is late by a time of its own.
#[derive(Default)]
pub(crate) struct Backlog {
    /// When the node was to run next.
    due: Option<LocalTime>,
    resumed_at: Option<LocalTime>,
    /// The nanoseconds within which it gets to all connections, once that has been drawn for this pause.
    spread: Option<u64>,
    /// By the IDs of the connections.
    late_until: BTreeMap<u64, LocalTime>,
    /// Each with when it is read, in the order of arrival.
    held: Vec<(LocalTime, Endpoint, Packet)>,
}

impl Backlog {
    /// Begins an event. Returns its packet unless that must wait, for up to `longest` nanoseconds.
    pub(crate) fn admit(
        &mut self,
        packet: Option<(Endpoint, Packet)>,
        longest: u64,
        context: &mut dyn MachineContext,
    ) -> Option<(Endpoint, Packet)> {
        let now = context.read_clock().local;
        if self.due.is_some_and(|due| now.0 > due.0 + OVERDUE) {
            self.resumed_at = Some(now);
            self.late_until.clear();
            self.spread = None;
        }
        let (from, packet) = packet?;
        let Body::Tcp { link, .. } = &packet.body else {
            return Some((from, packet));
        };
        if self.resumed_at == Some(now) && !self.late_until.contains_key(&link.id) {
            let draw_spread = |stream: &mut Stream| if stream.below(2) == 0 { longest } else { AT_ONCE };
            let stream = context.stream();
            let spread = *self
                .spread
                .get_or_insert_with(|| stream.on(Topic::Process, draw_spread));
            let delay = stream.on(Topic::Process, |stream| stream.range(0, spread));
            self.late_until.insert(link.id, LocalTime(now.0 + delay));
            if delay > 0 {
                let words = format!("gets to its connection with {from} only {} later", span(delay.into()));
                context.tell("connection-late", &words);
            }
        }
        match self.late_until.get(&link.id) {
            Some(until) if *until > now => {
                self.held.push((*until, from, packet));
                None
            }
            _ => Some((from, packet)),
        }
    }

    /// Returns the next packet that has waited long enough.
    pub(crate) fn release(&mut self, now: LocalTime) -> Option<(Endpoint, Packet)> {
        let place = self.held.iter().position(|(until, ..)| *until <= now)?;
        let (_, from, packet) = self.held.remove(place);
        Some((from, packet))
    }

    /// Ends an event. Returns when the node runs next, given when its programs would.
    pub(crate) fn plan(&mut self, deadline: Option<LocalTime>) -> Option<LocalTime> {
        self.due = self.held.iter().map(|(until, ..)| *until).chain(deadline).min();
        self.due
    }
}
