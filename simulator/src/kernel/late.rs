//! Messages that an impaired link made late: each arrives at its time, or as soon as its link is sound again.

use super::Kernel;
use crate::event::{Event, Transit};
use crate::id::Endpoint;
use crate::network::{CutId, Impairment};
use crate::process::Payload;
use crate::time::Time;
use std::collections::BTreeMap;

/// By link and in the order in which they were sent: when each would have arrived on a sound link, and what it is.
type Waiting<M, Q, R> = BTreeMap<(u32, u64), (Time, Transit<M, Q, R>)>;

/// Messages that are late.
#[derive(Clone, Debug)]
pub(crate) struct Late<M, Q, R> {
    waiting: Waiting<M, Q, R>,
    sent: u64,
}

impl<M, Q, R> Default for Late<M, Q, R> {
    fn default() -> Self {
        Self {
            waiting: BTreeMap::new(),
            sent: 0,
        }
    }
}

impl<M, Q, R> Late<M, Q, R> {
    /// The message of this number, unless it has arrived sooner.
    pub fn take(&mut self, link: u32, number: u64) -> Option<Transit<M, Q, R>> {
        self.waiting.remove(&(link, number)).map(|(_, transit)| transit)
    }

    /// What is on its way.
    pub fn iter(&self) -> impl Iterator<Item = &Transit<M, Q, R>> {
        self.waiting.values().map(|(_, transit)| transit)
    }
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Lets a message arrive late that would arrive at `arrival` on a sound link.
    #[cold]
    pub fn delay(&mut self, transit: Transit<M, Q, R>, arrival: Time, late: Time) {
        let (from, to) = transit.parcel.ends();
        let link = self.network.link_number(from, to);
        self.late.sent += 1;
        let number = self.late.sent;
        self.late.waiting.insert((link, number), (arrival, transit));
        self.schedule(late, Event::Late { link, number });
    }

    /// Impairs the links from each of the first to each of the second, and back unless one way is meant. What has this
    /// name already is ended first.
    pub fn impair(&mut self, id: CutId, (from, to, one_way): (&[Endpoint], &[Endpoint], bool), by: Impairment) {
        self.restore(Some(id));
        let links = self.network.links_between(from, to, one_way);
        self.network.impair(id, &links, by);
    }

    /// Ends an impairment, or all of them. What is late on links that are sound again arrives as on any other link, in
    /// order.
    pub fn restore(&mut self, id: Option<CutId>) {
        for link in self.network.restore(id) {
            let numbers = (link, 0)..=(link, u64::MAX);
            let waiting: Vec<_> = self.late.waiting.extract_if(numbers, |_, _| true).collect();
            for (_, (arrival, transit)) in waiting {
                self.schedule(arrival.max(self.now), Event::Arrival(transit));
            }
        }
    }
}
