//! Links that are worse than usual for a while: they lose messages, add to their latency, and carry less.
//!
//! Owns which links are impaired by what, and what that does to each message. All of it draws from the stream
//! `impaired-links`, and only on links that are impaired. A message that is late is kept by `kernel`, so that it comes
//! as on any other link once its link is sound again: nothing of an impairment outlasts it.

use super::CutId;
use crate::decision::{Topic, Whom};
use crate::exposure::{Exposure, FaultClass};
use crate::id::Endpoint;
use crate::latency::Latency;
use crate::random::{Ratio, Stream};
use crate::time::{Duration, Time};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// By what links are worse than usual. The default is nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Impairment {
    /// How likely a message is lost, beside what the network loses. A connection loses nothing.
    pub loss: Ratio,
    /// What is added to the latency of each message.
    pub latency: Latency,
    /// Bytes per second that each direction of a link carries; 0 for no bound. Messages wait for their turn in a queue
    /// as long as that of [`LinkConfig`](super::LinkConfig); one that finds it full is dropped, except on a connection.
    pub bandwidth: u64,
}

/// What becomes of a message on an impaired link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Passage {
    /// It arrives later by so much.
    Late(Duration),
    Lost,
    Overflow,
}

/// What a message is to the link that carries it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub size: u64,
    pub is_connection: bool,
    /// How many messages, and how many bytes, may wait.
    pub room: (u32, u64),
}

/// Messages that wait for their turn: when each is through, and its size. Oldest first.
#[derive(Clone, Debug, Default)]
struct Turns {
    waiting: VecDeque<(Time, u64)>,
    bytes: u64,
}

#[derive(Clone, Debug, Default)]
struct Impaired {
    by: BTreeMap<CutId, (Impairment, Turns)>,
    /// When the latest message that holds its place in the link arrives.
    last_arrival: Time,
}

/// All impaired links.
#[derive(Clone, Debug)]
pub(super) struct Impairments {
    pub stream: Stream,
    /// By the numbers of the links; each is impaired by something.
    links: BTreeMap<u32, Impaired>,
    names: BTreeSet<CutId>,
}

impl Impairments {
    pub fn new(stream: Stream) -> Self {
        Self {
            stream,
            links: BTreeMap::new(),
            names: BTreeSet::new(),
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    pub fn has(&self, id: CutId) -> bool {
        self.names.contains(&id)
    }

    pub fn begin(&mut self, id: CutId, links: &[u32], by: Impairment) {
        self.names.insert(id);
        for link in links {
            let impaired = self.links.entry(*link).or_default();
            impaired.by.insert(id, (by, Turns::default()));
        }
    }

    /// Ends an impairment. Gives the links that are sound again.
    pub fn end(&mut self, id: CutId) -> Vec<u32> {
        self.names.remove(&id);
        let ended =
            |(_, impaired): &mut (&u32, &mut Impaired)| impaired.by.remove(&id).is_some() && impaired.by.is_empty();
        let sound: Vec<u32> = self
            .links
            .iter_mut()
            .filter_map(|mut entry| ended(&mut entry).then_some(*entry.0))
            .collect();
        sound.iter().for_each(|link| drop(self.links.remove(link)));
        sound
    }

    /// Ends all impairments. Gives the links that are sound again.
    pub fn end_all(&mut self) -> Vec<u32> {
        self.names.clear();
        std::mem::take(&mut self.links).into_keys().collect()
    }

    /// What becomes of a message that is sent along a link; nothing where the link is sound. Whatever impairs it is
    /// noted in `effective` if it did something.
    pub fn pass(
        &mut self,
        link: u32,
        (from, to): (Endpoint, Endpoint),
        load: Load,
        now: Time,
        (seen, effective): (&mut Exposure, &mut BTreeSet<CutId>),
    ) -> Option<Passage> {
        let Self { stream, links, .. } = self;
        let impaired = links.get_mut(&link)?;
        let mut late = Duration::ZERO;
        for (&id, (by, turns)) in &mut impaired.by {
            stream.about(Topic::ImpairedLoss, Whom::Link(from, to));
            if !by.loss.is_zero() && !load.is_connection && stream.chance(by.loss) {
                effective.insert(id);
                seen.add(FaultClass::ImpairedLink);
                seen.add(FaultClass::Loss);
                return Some(Passage::Lost);
            }
            stream.topic(Topic::ImpairedDelay);
            let mut adds = if by.latency == Latency::default() {
                Duration::ZERO
            } else {
                by.latency.draw(stream).0
            };
            if by.bandwidth > 0 {
                match turns.take(now, load, by.bandwidth, seen) {
                    Some(waits) => adds = adds + waits,
                    None => {
                        effective.insert(id);
                        seen.add(FaultClass::ImpairedLink);
                        return Some(Passage::Overflow);
                    }
                }
            }
            if adds > Duration::ZERO {
                effective.insert(id);
            }
            late = late + adds;
        }
        if late > Duration::ZERO {
            seen.add(FaultClass::ImpairedLink);
        }
        Some(Passage::Late(late))
    }

    /// When a message arrives on an impaired link that would arrive at `arrival` if it were `late` by nothing. One that
    /// keeps its place comes after all that were sent before it.
    pub fn arrival(&mut self, link: u32, arrival: Time, late: Duration, keeps_its_place: bool) -> Time {
        let arrival = arrival + late;
        match self.links.get_mut(&link) {
            Some(impaired) if keeps_its_place => {
                impaired.last_arrival = impaired.last_arrival.max(arrival);
                impaired.last_arrival
            }
            _ => arrival,
        }
    }
}

impl Turns {
    /// How long a message waits and takes to get onto its link; `None` when there is no room for it.
    fn take(&mut self, now: Time, load: Load, bandwidth: u64, seen: &mut Exposure) -> Option<Duration> {
        while let Some((_, bytes)) = self.waiting.pop_front_if(|(through, _)| *through <= now) {
            self.bytes -= bytes;
        }
        let (messages, bytes) = load.room;
        let is_full = self.waiting.len() >= messages as usize || self.bytes.saturating_add(load.size) > bytes;
        // A message goes onto an idle link whatever its size.
        if is_full && !self.waiting.is_empty() && !load.is_connection {
            seen.add(FaultClass::Overflow);
            return None;
        }
        let free_at = self.waiting.back().map_or(now, |(through, _)| *through);
        if free_at > now {
            seen.add(FaultClass::Bandwidth);
        }
        let takes = u128::from(load.size) * 1_000_000_000 / u128::from(bandwidth);
        let through = Time(free_at.0.saturating_add(u64::try_from(takes).unwrap_or(u64::MAX)));
        self.waiting.push_back((through, load.size));
        self.bytes += load.size;
        Some(through.since(now))
    }
}
