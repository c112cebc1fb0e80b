//! Holds messages just before delivery until they are released. A hold either clogs a link or selects messages.
//!
//! A released message arrives at the end of its link again, so cuts and other holds still apply to it. When many holds
//! overlap on a link, waiting messages pass from one to the next in bulk, so that the cost per message does not grow
//! with the number of holds.

use super::Kernel;
use crate::event::{Event, InFlightMessage, Message};
use crate::exposure::FaultClass;
use crate::fault::HoldFilter;
use crate::id::Endpoint;
use crate::network::CutId;
use crate::process::Payload;
use crate::step::Halt;
use crate::trace::object;
use litemap::LiteMap;
use std::collections::{BTreeSet, VecDeque};

/// With at least this many other holds on a link, an ending hold hands its messages directly to the next one instead of
/// requeueing each.
const CROWD: usize = 16;

/// The held messages of one link, each with its position in the arrival order of all held messages.
type HeldMessages<M, Q, R> = Vec<(u64, InFlightMessage<M, Q, R>)>;

/// An active hold.
#[derive(Clone, Debug)]
struct Hold<M, Q, R> {
    id: CutId,
    /// Sorted and deduplicated.
    links: Vec<u32>,
    chosen: HoldFilter,
    /// The number of matching messages so far.
    fitting: u32,
    /// The held messages, by link.
    waiting: LiteMap<u32, HeldMessages<M, Q, R>>,
}

/// For each link, the keys of the holds that can still take messages from it, in ascending order.
#[derive(Clone, Debug, Default)]
struct HoldsByLink(Vec<VecDeque<u64>>);

impl HoldsByLink {
    #[inline]
    fn get(&self, link: u32) -> Option<&VecDeque<u64>> {
        self.0.get(link as usize)
    }

    /// Adds a hold whose key is the greatest so far.
    fn add(&mut self, link: u32, place: u64) {
        let link = link as usize;
        if self.0.len() <= link {
            self.0.resize(link + 1, VecDeque::new());
        }
        self.0[link].push_back(place);
    }

    fn forget(&mut self, link: u32, place: u64) {
        let places = &mut self.0[link as usize];
        if let Ok(position) = places.binary_search(&place) {
            places.remove(position);
        }
    }
}

/// All holds of a world.
#[derive(Clone, Debug)]
pub(crate) struct Holds<M, Q, R> {
    /// Keyed by creation order.
    holds: LiteMap<u64, Hold<M, Q, R>>,
    places: LiteMap<CutId, u64>,
    on_link: HoldsByLink,
    begun: u64,
    /// The number of messages ever held, and the number held now.
    taken: u64,
    held: usize,
    /// The holds that have held at least one message.
    effective: BTreeSet<CutId>,
}

impl<M, Q, R> Default for Holds<M, Q, R> {
    fn default() -> Self {
        Self {
            holds: LiteMap::new(),
            places: LiteMap::new(),
            on_link: HoldsByLink::default(),
            begun: 0,
            taken: 0,
            held: 0,
            effective: BTreeSet::new(),
        }
    }
}

impl<M: Payload, Q: Payload, R: Payload> Holds<M, Q, R> {
    /// Returns whether no hold is active.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.holds.is_empty()
    }

    /// Returns the holds that have held at least one message.
    pub fn effective(&self) -> &BTreeSet<CutId> {
        &self.effective
    }

    /// Yields each hold with its filter and its links, which are sorted. A hold that has taken all the messages that
    /// it may is left out.
    pub fn list_unspent(&self) -> impl Iterator<Item = (CutId, &HoldFilter, &[u32])> {
        let unspent = self.holds.values().filter(|hold| {
            let HoldFilter { skip, count, .. } = hold.chosen;
            count.is_none_or(|count| hold.fitting < skip.saturating_add(count))
        });
        unspent.map(|hold| (hold.id, &hold.chosen, &hold.links[..]))
    }

    fn begin(&mut self, id: CutId, links: Vec<u32>, chosen: &HoldFilter) {
        self.begun += 1;
        let place = self.begun;
        for &link in &links {
            self.on_link.add(link, place);
        }
        self.places.insert(id, place);
        let hold = Hold {
            id,
            links,
            chosen: chosen.clone(),
            fitting: 0,
            waiting: LiteMap::new(),
        };
        self.holds.insert(place, hold);
    }

    /// Returns the hold that takes a message of this kind on this link, if any.
    fn taker(&mut self, link: u32, kind: &str) -> Option<u64> {
        let mut spent = Vec::new();
        let mut taker = None;
        for &place in self.on_link.get(link)? {
            let hold = self.holds.get_mut(&place)?;
            match hold.takes(kind) {
                Takes::It => {
                    taker = Some(place);
                    break;
                }
                Takes::NothingMore => spent.push(place),
                Takes::NotThis => {}
            }
        }
        for place in spent {
            self.on_link.forget(link, place);
        }
        taker
    }

    /// Ends a hold and returns its messages in release order, except for those handed to another hold that clogs their
    /// link.
    fn end(&mut self, id: CutId) -> Vec<InFlightMessage<M, Q, R>> {
        let Some(place) = self.places.remove(&id) else {
            return Vec::new();
        };
        let Some(mut hold) = self.holds.remove(&place) else {
            return Vec::new();
        };
        for &link in &hold.links {
            self.on_link.forget(link, place);
        }
        let mut released: Vec<(u64, InFlightMessage<M, Q, R>)> = Vec::new();
        for (link, messages) in std::mem::take(&mut hold.waiting) {
            let others = self.on_link.get(link).filter(|places| places.len() >= CROWD);
            let next = others.and_then(|places| places.front());
            match next.and_then(|place| self.holds.get_mut(place)) {
                Some(next) if next.chosen.is_all() => {
                    self.effective.insert(next.id);
                    next.waiting.entry(link).or_default().extend(messages);
                }
                _ => released.extend(messages),
            }
        }
        self.held -= released.len();
        released.sort_unstable_by_key(|(number, _)| *number);
        let mut released: Vec<_> = released.into_iter().map(|(_, in_flight)| in_flight).collect();
        if hold.chosen.reversed {
            released.reverse();
        }
        released
    }
}

/// A hold's decision about a message on one of its links.
enum Takes {
    It,
    NotThis,
    /// The hold takes neither this message nor any later one.
    NothingMore,
}

impl<M: Payload, Q: Payload, R: Payload> Hold<M, Q, R> {
    fn is_about(&self, kind: &str) -> bool {
        self.chosen.kind.as_ref().is_none_or(|chosen| chosen == kind)
    }

    /// Decides whether to take a message on one of this hold's links, and counts it if its kind matches.
    fn takes(&mut self, kind: &str) -> Takes {
        if !self.is_about(kind) {
            return Takes::NotThis;
        }
        let end = self
            .chosen
            .count
            .map_or(u32::MAX, |count| self.chosen.skip.saturating_add(count));
        let number = self.fitting;
        self.fitting = self.fitting.saturating_add(1);
        if number >= end {
            Takes::NothingMore
        } else if number < self.chosen.skip {
            Takes::NotThis
        } else {
            Takes::It
        }
    }
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// Starts holding messages from each of `from` to each of `to`. An existing hold with this ID is released first.
    pub fn hold(&mut self, id: CutId, from: &[Endpoint], to: &[Endpoint], one_way: bool, chosen: &HoldFilter) {
        self.release(id);
        let links = self.network.links_between(from, to, one_way);
        self.holds.begin(id, links, chosen);
    }

    /// Returns whether a hold with this ID is active.
    pub fn has_hold(&self, id: CutId) -> bool {
        self.holds.places.contains_key(&id)
    }

    /// Ends a hold. Its messages arrive now, in order or reversed, unless another hold clogs their link.
    pub fn release(&mut self, id: CutId) {
        for in_flight in self.holds.end(id) {
            self.schedule(self.now, Event::Message(in_flight));
        }
    }

    /// Ends all holds.
    pub fn release_all(&mut self) {
        let mut all: Vec<CutId> = self.holds.holds.values().map(|hold| hold.id).collect();
        for id in all.drain(..) {
            self.release(id);
        }
    }

    /// Returns whether [`try_hold`](Self::try_hold) could hold or count a message. Most holds are about other links or
    /// other kinds.
    #[inline(never)]
    pub fn may_hold(&self, message: &Message<M, Q, R>) -> bool {
        let (from, to) = message.ends();
        let places = self.holds.on_link.get(self.network.link_number(from, to));
        let Some(places) = places.filter(|places| !places.is_empty()) else {
            return false;
        };
        let kind = message.kind();
        let is_about_kind = |place| self.holds.holds.get(place).is_some_and(|hold| hold.is_about(kind));
        places.iter().any(is_about_kind)
    }

    /// Passes an arriving message to the first hold that takes it. Returns the message as `Err` if none does.
    #[cold]
    pub fn try_hold(&mut self, in_flight: InFlightMessage<M, Q, R>) -> Result<(), InFlightMessage<M, Q, R>> {
        let (from, to) = in_flight.message.ends();
        let link = self.network.link_number(from, to);
        let kind = in_flight.message.kind();
        let Some(place) = self.holds.taker(link, kind) else {
            return Err(in_flight);
        };
        let seq = self.next_seq();
        let Self { holds, exposure, .. } = self;
        let hold = holds.holds.get_mut(&place).expect("holds: the one that takes is there");
        exposure.add(if hold.chosen.is_all() {
            FaultClass::Clog
        } else {
            FaultClass::Hold
        });
        holds.effective.insert(hold.id);
        let (id, cause) = (hold.id, in_flight.cause);
        holds.taken += 1;
        holds.held += 1;
        hold.waiting.entry(link).or_default().push((holds.taken, in_flight));
        self.trace.record(seq, self.now, Some(to), "hold", Some(cause), || {
            object(&[("from", &from), ("to", &to), ("type", &kind), ("id", &id)])
        });
        let held = self.holds.held;
        if !self.queue.has_room_for(held) && self.halt.is_none() {
            self.halt = Some(Halt::QueueFull {
                at: self.now,
                queued: self.queue.len() + held,
            });
        }
        Ok(())
    }
}
