//! The network: which messages pass, when they arrive, and in which order.
//!
//! This module owns links and cuts, and `fate` the draws that every message makes. A link is unidirectional and FIFO,
//! except that a reordered message takes an extra delay without blocking the link. Nodes connect to nodes and clients;
//! clients connect only to nodes. Payloads and scheduling are left to `kernel`. See [`links`](LinkConfig) for per-link
//! variation and [`impairment`](Impairment) for temporary degradation.

mod condition;
mod fate;
mod impairment;
mod links;

use crate::exposure::{Exposure, FaultClass};
use crate::id::{Endpoint, NodeId};
use crate::latency::Latency;
use crate::random::{Ratio, Stream};
use crate::time::{Duration, Time};
use fate::Fate;
use impairment::{ImpairedDelivery, Impairments, Load};
use links::{LinkDelivery, Links};
use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::hint::cold_path;

pub use impairment::Impairment;
pub use links::{LinkConfig, Shape};

/// Network behaviour. Loss, duplication and reordering apply to every link, including client links unless
/// `client_connections` is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NetworkConfig {
    /// The latency between nodes. Its tail counts as the fault `delay-tail`.
    pub latency: Latency,
    /// The latency between clients and nodes, in both directions.
    pub client_latency: Latency,
    /// Whether client links behave like TCP connections: messages arrive in order and exactly once, unless a cut or
    /// crash breaks the connection. Loss, duplication, reordering, corruption, link profiles and redelivery then apply
    /// only between nodes.
    #[serde(default, skip_serializing_if = "is_off")]
    pub client_connections: bool,
    /// The probability that a message is lost.
    pub loss: Ratio,
    /// The probability that a message arrives twice.
    pub duplicate: Ratio,
    /// The second copy arrives up to this much after the first.
    pub duplicate_delay_max: Duration,
    /// The probability that a message is delayed so that later ones may overtake it.
    pub reorder: Ratio,
    /// The maximum extra delay of a reordered message.
    pub reorder_delay_max: Duration,
    /// Per-link variation, capacity limits and corruption.
    #[serde(default)]
    pub links: LinkConfig,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
fn is_off(flag: &bool) -> bool {
    !*flag
}

impl Default for NetworkConfig {
    /// A calm local network: 1 ms from anywhere to anywhere, no faults.
    fn default() -> Self {
        Self {
            latency: Latency::fixed(Duration::from_millis(1)),
            client_latency: Latency::fixed(Duration::from_millis(1)),
            client_connections: false,
            loss: Ratio::ZERO,
            duplicate: Ratio::ZERO,
            duplicate_delay_max: Duration::ZERO,
            reorder: Ratio::ZERO,
            reorder_delay_max: Duration::ZERO,
            links: LinkConfig::default(),
        }
    }
}

impl NetworkConfig {
    /// Returns this configuration without faults: plain links, and no loss, duplication, reordering or long tail.
    #[must_use]
    pub fn healed(mut self) -> Self {
        (self.loss, self.duplicate, self.reorder) = (Ratio::ZERO, Ratio::ZERO, Ratio::ZERO);
        (self.latency, self.client_latency) = (self.latency.without_tail(), self.client_latency.without_tail());
        self.links = LinkConfig::default();
        self
    }
}

/// Names a cut, a hold or an impairment, so that it can be ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CutId(pub u32);

/// Why a message did not arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DropReason {
    /// It was lost at random.
    Loss,
    /// Its link was cut when it was sent or when it would have arrived.
    Partition,
    /// Its receiver was down.
    Crash,
    /// Its link's queue was full, so it was rejected or evicted.
    Overflow,
    /// Its frame was damaged, and the receiver noticed.
    Corrupt,
}

impl DropReason {
    /// Returns the name used in traces.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Loss => "loss",
            Self::Partition => "partition",
            Self::Crash => "crash",
            Self::Overflow => "overflow",
            Self::Corrupt => "corrupt",
        }
    }
}

/// The fate of a message, as decided when it is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sent {
    /// It arrives, unless a cut or a crash comes first.
    Passes {
        arrival: Time,
        /// The delayed arrival time, which applies while the link stays impaired.
        late: Option<Time>,
        /// The arrival time of the duplicate, if any.
        copy: Option<Time>,
        /// The message's sequence number on its link.
        order: u32,
        /// Whether its frame is damaged on the way.
        damaged: bool,
    },
    Dropped(DropReason),
}

/// How an in-flight message differs from the intact original, if at all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MessageTag {
    Plain,
    /// A second copy.
    Copy,
    /// An old message that the network delivers again.
    Replayed,
    /// Its frame is damaged.
    Damaged,
}

impl MessageTag {
    pub fn is_copy(self) -> bool {
        matches!(self, Self::Copy | Self::Replayed)
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Link {
    /// The arrival time of the latest in-order message.
    last_arrival: Time,
    /// The number of messages sent, and the sequence number of the newest to arrive. Both wrap.
    sent: u32,
    arrived: u32,
    /// The number of cuts that block the link, in total and by kind.
    cuts: u32,
    cuts_one_way: u32,
    cuts_around_primary: u32,
}

/// Determines the fault class counted when a cut blocks a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CutKind {
    pub one_way: bool,
    pub around_primary: bool,
}

#[derive(Clone, Debug)]
struct Cut {
    /// Sorted and deduplicated.
    links: Vec<u32>,
    kind: CutKind,
}

/// The links between all endpoints, and the cuts through them.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    pub config: NetworkConfig,
    nodes: u32,
    /// The links between nodes come first. These are the indexes of the first link from a client, and to one.
    first_request: u32,
    first_response: u32,
    links: Vec<Link>,
    cuts: LiteMap<CutId, Cut>,
    /// For each link, the cuts that have not yet blocked a message on it.
    fresh: Vec<Vec<CutId>>,
    /// The cuts and impairments that have affected a message.
    effective: BTreeSet<CutId>,
    /// The link profiles, created when the configuration first becomes non-plain.
    profiles: Option<Box<Links>>,
    /// The stream that links draw from once they are not plain.
    link_stream: Stream,
    impairments: Impairments,
}

impl Network {
    pub fn new(config: NetworkConfig, nodes: u16, clients: u16, link_stream: Stream, impaired_stream: Stream) -> Self {
        let (nodes, clients) = (u32::from(nodes), u32::from(clients));
        let links = (nodes * (nodes + 2 * clients)) as usize;
        let mut network = Self {
            config,
            nodes,
            first_request: nodes * nodes,
            first_response: nodes * (nodes + clients),
            links: vec![Link::default(); links],
            cuts: LiteMap::new(),
            fresh: vec![Vec::new(); links],
            effective: BTreeSet::new(),
            profiles: None,
            link_stream,
            impairments: Impairments::new(impaired_stream),
        };
        network.configure(config);
        network
    }

    /// Changes how the network behaves for messages sent from now on.
    pub fn configure(&mut self, config: NetworkConfig) {
        self.config = config;
        if self.profiles.is_none() && !config.links.is_plain() {
            let stream = self.link_stream.clone();
            self.profiles = Some(Box::new(Links::new(stream, self.links.len(), &config.links)));
        }
    }

    /// Returns the stream that links draw from, whether or not they are plain.
    pub fn link_stream(&self) -> &Stream {
        self.profiles.as_deref().map_or(&self.link_stream, Links::stream)
    }

    pub fn link_stream_mut(&mut self) -> &mut Stream {
        self.profiles
            .as_deref_mut()
            .map_or(&mut self.link_stream, Links::stream_mut)
    }

    /// Returns the stream that impaired links draw from.
    pub fn impaired_stream(&self) -> &Stream {
        &self.impairments.stream
    }

    pub fn impaired_stream_mut(&mut self) -> &mut Stream {
        &mut self.impairments.stream
    }

    /// Returns the index of a link, or `None` between two clients.
    #[inline(always)]
    fn link(&self, from: Endpoint, to: Endpoint) -> Option<usize> {
        let index = |first: u32, row: u16, node: NodeId| {
            Some(first as usize + usize::from(row) * self.nodes as usize + node.index())
        };
        match (from, to) {
            (Endpoint::Node(from), Endpoint::Node(to)) => index(0, from.0, to),
            (Endpoint::Client(from), Endpoint::Node(to)) => index(self.first_request, from.0, to),
            (Endpoint::Node(from), Endpoint::Client(to)) => index(self.first_response, to.0, from),
            (Endpoint::Client(_), Endpoint::Client(_)) => None,
        }
    }

    #[inline(always)]
    fn expect_link(&self, from: Endpoint, to: Endpoint) -> usize {
        self.link(from, to)
            .expect("network: clients are not joined with each other")
    }

    /// Decides the fate of a message of `size()` bytes. The draws from `stream` do not depend on the link's profile or
    /// on whether it is cut.
    #[inline(always)]
    pub fn send(
        &mut self,
        now: Time,
        (from, to): (Endpoint, Endpoint),
        size: impl Fn() -> u64,
        stream: &mut Stream,
        seen: &mut Exposure,
    ) -> Sent {
        let index = self.expect_link(from, to);
        let config = &self.config;
        let between_nodes = index < self.first_request as usize;
        let latency = if between_nodes {
            &config.latency
        } else {
            &config.client_latency
        };
        let Fate {
            lost,
            mut delay,
            in_tail,
            behind,
            twice,
        } = Fate::of_message(config, latency, (from, to), stream);
        let is_connection = !between_nodes && config.client_connections;
        let (lost, mut behind, twice) = match is_connection {
            true => (false, None, None),
            false => (lost, behind, twice),
        };
        let link = &mut self.links[index];
        if link.cuts > 0 {
            self.count_stopped(index, seen);
            return Sent::Dropped(DropReason::Partition);
        }
        if lost {
            cold_path();
            seen.add(FaultClass::Loss);
            return Sent::Dropped(DropReason::Loss);
        }
        if in_tail {
            cold_path();
            seen.add(FaultClass::DelayTail);
        }
        let order = link.sent.wrapping_add(1);
        let mut is_damaged = false;
        let is_plain = || is_connection || config.links.is_plain();
        if let Some(profiles) = self.profiles.as_deref_mut().filter(|_| !is_plain()) {
            cold_path();
            profiles.about(from, to);
            let message = (order, if config.links.bandwidth > 0 { size() } else { 0 });
            match profiles.pass(index, message, (now, &config.links), (latency, delay), seen) {
                LinkDelivery::Passes {
                    delay: in_all,
                    behind: falls_behind,
                    damaged,
                } => {
                    (delay, is_damaged) = (in_all, damaged);
                    behind = behind.or(falls_behind.then_some(Duration::ZERO));
                }
                LinkDelivery::Overflow => return Sent::Dropped(DropReason::Overflow),
            }
        }
        let impaired = if self.impairments.is_empty() {
            None
        } else {
            cold_path();
            let load = Load {
                size: size(),
                is_connection,
                room: (config.links.queue_messages, config.links.queue_bytes),
            };
            let done = (seen, &mut self.effective);
            self.impairments.pass(index as u32, (from, to), load, now, done)
        };
        let late_by = match impaired {
            Some(ImpairedDelivery::Lost) => return Sent::Dropped(DropReason::Loss),
            Some(ImpairedDelivery::Overflow) => return Sent::Dropped(DropReason::Overflow),
            Some(ImpairedDelivery::Late(by)) => Some(by),
            None => None,
        };
        let arrival = if let Some(extra) = behind {
            cold_path();
            now + delay + extra
        } else {
            link.last_arrival = link.last_arrival.max(now + delay);
            link.last_arrival
        };
        link.sent = order;
        let mut late = None;
        if let Some(by) = late_by {
            cold_path();
            let delayed = self.impairments.arrival(index as u32, arrival, by, behind.is_none());
            late = (delayed > arrival).then_some(delayed);
        }
        Sent::Passes {
            arrival,
            late,
            copy: twice.map(|extra| late.unwrap_or(arrival) + extra),
            order,
            damaged: is_damaged,
        }
    }

    /// Returns whether [`arrive`](Self::arrive) is certain to let any message on this link pass.
    #[inline(always)]
    pub fn is_open(&self, from: Endpoint, to: Endpoint) -> bool {
        self.links[self.expect_link(from, to)].cuts == 0 && !self.profiles.as_deref().is_some_and(Links::has_dropped)
    }

    /// Checks a message at the end of its link. Returns a reason to drop it if the link is now cut or its queue evicted
    /// the message.
    #[inline]
    pub fn arrive(
        &mut self,
        from: Endpoint,
        to: Endpoint,
        order: u32,
        tag: MessageTag,
        seen: &mut Exposure,
    ) -> Option<DropReason> {
        let index = self.expect_link(from, to);
        if self.links[index].cuts > 0 {
            self.count_stopped(index, seen);
            return Some(DropReason::Partition);
        }
        let profiles = self.profiles.as_deref_mut().filter(|_| !tag.is_copy());
        let dropped = profiles.is_some_and(|profiles| profiles.was_dropped(index, order));
        dropped.then_some(DropReason::Overflow)
    }

    /// Records a delivery, and counts it if the message is a duplicate or out of order.
    #[inline(always)]
    pub fn delivered(&mut self, from: Endpoint, to: Endpoint, order: u32, tag: MessageTag, seen: &mut Exposure) {
        let index = self.expect_link(from, to);
        let link = &mut self.links[index];
        if tag == MessageTag::Copy {
            cold_path();
            seen.add(FaultClass::Duplicate);
        } else if tag == MessageTag::Replayed {
            cold_path();
            seen.add(FaultClass::Replay);
        } else if order.wrapping_sub(link.arrived) > u32::MAX / 2 {
            cold_path();
            seen.add(FaultClass::Reorder);
        } else {
            link.arrived = order;
            return;
        }
        if matches!(from, Endpoint::Client(_)) {
            if tag.is_copy() {
                seen.duplicated_requests += 1;
            } else {
                seen.late_requests += 1;
            }
        }
    }

    /// Blocks the links from each of `from` to each of `to`, and back unless the cut is one-way. An existing cut with
    /// this ID is healed first.
    pub fn cut(&mut self, id: CutId, from: &[Endpoint], to: &[Endpoint], kind: CutKind) {
        self.mend(id);
        let links = self.links_between(from, to, kind.one_way);
        for &index in &links {
            let link = &mut self.links[index as usize];
            link.cuts += 1;
            link.cuts_one_way += u32::from(kind.one_way);
            link.cuts_around_primary += u32::from(kind.around_primary);
            self.fresh[index as usize].push(id);
        }
        self.cuts.insert(id, Cut { links, kind });
    }

    /// Returns the links from each of `from` to each of `to`, and back unless `one_way`, sorted and deduplicated.
    pub fn links_between(&self, from: &[Endpoint], to: &[Endpoint], one_way: bool) -> Vec<u32> {
        let mut links = Vec::with_capacity(2 * from.len() * to.len());
        for (&from, &to) in from.iter().flat_map(|from| to.iter().map(move |to| (from, to))) {
            if from == to {
                continue;
            }
            links.extend(self.link(from, to).map(|index| index as u32));
            if !one_way {
                links.extend(self.link(to, from).map(|index| index as u32));
            }
        }
        links.sort_unstable();
        links.dedup();
        links
    }

    /// The number of the link from one endpoint to another, as in [`Network::links_between`].
    #[inline]
    pub fn link_number(&self, from: Endpoint, to: Endpoint) -> u32 {
        self.expect_link(from, to) as u32
    }

    /// Unblocks the links of a cut. Returns false if no cut has this ID.
    pub fn mend(&mut self, id: CutId) -> bool {
        let Some(cut) = self.cuts.remove(&id) else { return false };
        for index in cut.links {
            let link = &mut self.links[index as usize];
            link.cuts = link
                .cuts
                .checked_sub(1)
                .expect("network: a link has fewer cuts than the cuts through it");
            link.cuts_one_way -= u32::from(cut.kind.one_way);
            link.cuts_around_primary -= u32::from(cut.kind.around_primary);
            let fresh = &mut self.fresh[index as usize];
            if let Some(position) = fresh.iter().position(|other| *other == id) {
                fresh.swap_remove(position);
            }
        }
        true
    }

    /// Whether messages from one endpoint to the other go over a connection.
    pub fn is_connection(&self, from: Endpoint, to: Endpoint) -> bool {
        let is_client = |end| matches!(end, Endpoint::Client(_));
        self.config.client_connections && (is_client(from) || is_client(to))
    }

    /// Impairs `links`, numbered as in [`Network::links_between`]. The caller must first end any impairment with this
    /// ID.
    pub fn impair(&mut self, id: CutId, links: &[u32], by: Impairment) {
        self.impairments.begin(id, links, by);
    }

    /// Returns whether an impairment with this ID is active.
    pub fn has_impairment(&self, id: CutId) -> bool {
        self.impairments.has(id)
    }

    /// Ends one impairment, or all if `id` is `None`. Returns the links that are healthy again.
    pub fn restore(&mut self, id: Option<CutId>) -> Vec<u32> {
        match id {
            Some(id) => self.impairments.end(id),
            None => self.impairments.end_all(),
        }
    }

    /// Returns whether a cut with this ID is active.
    pub fn has_cut(&self, id: CutId) -> bool {
        self.cuts.contains_key(&id)
    }

    /// Returns the cuts and impairments that have affected a message.
    pub fn effective(&self) -> &BTreeSet<CutId> {
        &self.effective
    }

    /// Heals all cuts and ends all faults.
    pub fn heal(&mut self) {
        while let Some((&id, _)) = self.cuts.last() {
            self.mend(id);
        }
        self.config = self.config.healed();
        if let Some(profiles) = &mut self.profiles {
            profiles.clear();
            // Messages still in flight on a slow or congested link must not delay those sent from now on.
            // Connections have no profile that could slow them, and must stay in order.
            let with_profile = if self.config.client_connections {
                self.first_request as usize
            } else {
                self.links.len()
            };
            for link in &mut self.links[..with_profile] {
                link.last_arrival = Time::ZERO;
            }
        }
    }

    /// Returns when the last message arrives that holds up its link.
    pub fn busy_until(&self) -> Option<Time> {
        self.links.iter().map(|link| link.last_arrival).max()
    }

    /// Returns whether a cut currently blocks messages from `from` to `to`.
    #[inline]
    pub fn is_cut(&self, from: Endpoint, to: Endpoint) -> bool {
        self.link(from, to).is_none_or(|index| self.links[index].cuts > 0)
    }

    /// Counts a blocked message once for each cut through the link.
    #[cold]
    fn count_stopped(&mut self, index: usize, seen: &mut Exposure) {
        let link = &self.links[index];
        let both_ways = link.cuts - link.cuts_one_way;
        seen.add_many(FaultClass::OneWayPartition, link.cuts_one_way);
        seen.add_many(FaultClass::Partition, both_ways);
        seen.add_many(FaultClass::IsolatePrimary, link.cuts_around_primary);
        while let Some(id) = self.fresh[index].pop() {
            self.effective.insert(id);
        }
    }
}

#[cfg(test)]
mod tests;
