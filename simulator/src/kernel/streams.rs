//! The single list of a world's random streams, used to derive their keys, collect their decisions and reseed them.
//!
//! Only streams in [`StreamName`] can be created here, and [`Kernel::stream`] matches on it exhaustively, so an
//! operation on all streams cannot miss one.

use super::Kernel;
use crate::decision::{DecisionScope, DecisionSource, Topic};
use crate::id::{ClientId, NodeId};
use crate::process::Payload;
use crate::random::Stream;

/// One stream of a world.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum StreamName {
    /// Link profiles, and the fate of messages on non-plain links.
    Links,
    /// The fate of messages on temporarily impaired links.
    ImpairedLinks,
    /// Message loss, latency, reordering and duplication.
    Network,
    /// Where frames are damaged.
    Damage,
    /// Disk behaviour.
    Disk,
    /// The targets of faults that do not name a node.
    Faults,
    /// The duration of background work.
    OwnWork,
    /// Which old messages are retained and redelivered.
    Replay,
    /// Draws made by a node's process.
    Node(NodeId),
    /// Draws made by a client.
    Client(ClientId),
}

impl StreamName {
    /// The streams that belong to neither a node nor a client.
    const OF_WORLD: [Self; 8] = [
        Self::Links,
        Self::ImpairedLinks,
        Self::Network,
        Self::Damage,
        Self::Disk,
        Self::Faults,
        Self::OwnWork,
        Self::Replay,
    ];

    /// Returns the name and index from which the stream's key is derived. Changing them changes the meaning of every
    /// seed.
    fn key(self) -> (&'static str, u64) {
        match self {
            Self::Links => ("links", 0),
            Self::ImpairedLinks => ("impaired-links", 0),
            Self::Network => ("network", 0),
            Self::Damage => ("damage", 0),
            Self::Disk => ("disk", 0),
            Self::Faults => ("faults", 0),
            Self::OwnWork => ("own-work", 0),
            Self::Replay => ("replay", 0),
            Self::Node(node) => ("node", node.0.into()),
            Self::Client(client) => ("workload", client.0.into()),
        }
    }

    /// Returns the default subject of the stream's decisions.
    fn subject(self) -> (Topic, DecisionScope) {
        match self {
            Self::Links => (Topic::Link, DecisionScope::World),
            Self::ImpairedLinks => (Topic::ImpairedLoss, DecisionScope::World),
            Self::Network => (Topic::Loss, DecisionScope::World),
            Self::Damage => (Topic::Frame, DecisionScope::World),
            Self::Disk => (Topic::Sync, DecisionScope::World),
            Self::Faults => (Topic::Target, DecisionScope::World),
            Self::OwnWork => (Topic::OwnWork, DecisionScope::World),
            Self::Replay => (Topic::Replay, DecisionScope::World),
            Self::Node(node) => (Topic::Process, node.into()),
            Self::Client(client) => (Topic::Work, client.into()),
        }
    }

    /// Creates this stream for `seed`.
    pub fn drawn(self, seed: u64) -> Stream {
        let (name, index) = self.key();
        Stream::new(seed, name, index)
    }

    /// Creates this stream for `seed`, with the given source of decisions.
    pub fn of(self, seed: u64, chance: &DecisionSource) -> Stream {
        let (topic, scope) = self.subject();
        self.drawn(seed).taped(chance, topic, scope)
    }
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    /// The names of all streams of this world, in the order in which their decisions are listed.
    pub(super) fn stream_names(&self) -> impl Iterator<Item = StreamName> + use<M, Q, R> {
        let nodes = self.node_ids().map(StreamName::Node);
        let clients = (0..self.client_count()).map(|client| StreamName::Client(ClientId(client)));
        StreamName::OF_WORLD.into_iter().chain(nodes).chain(clients)
    }

    /// Returns the live stream with this name.
    pub(super) fn stream(&self, name: StreamName) -> &Stream {
        match name {
            StreamName::Links => self.network.link_stream(),
            StreamName::ImpairedLinks => self.network.impaired_stream(),
            StreamName::Network => &self.network_stream,
            StreamName::Damage => &self.damage_stream,
            StreamName::Disk => &self.disk_stream,
            StreamName::Faults => &self.fault_stream,
            StreamName::OwnWork => &self.work_stream,
            StreamName::Replay => self.memory.stream(),
            StreamName::Node(node) => &self.nodes[node.index()].stream,
            StreamName::Client(client) => &self.clients[client.index()].stream,
        }
    }

    fn stream_mut(&mut self, name: StreamName) -> &mut Stream {
        match name {
            StreamName::Links => self.network.link_stream_mut(),
            StreamName::ImpairedLinks => self.network.impaired_stream_mut(),
            StreamName::Network => &mut self.network_stream,
            StreamName::Damage => &mut self.damage_stream,
            StreamName::Disk => &mut self.disk_stream,
            StreamName::Faults => &mut self.fault_stream,
            StreamName::OwnWork => &mut self.work_stream,
            StreamName::Replay => self.memory.stream_mut(),
            StreamName::Node(node) => &mut self.nodes[node.index()].stream,
            StreamName::Client(client) => &mut self.clients[client.index()].stream,
        }
    }

    /// Ends the faults among the proposed decisions of the network, the disks and background work.
    pub fn heal_streams(&mut self) {
        for name in [StreamName::Network, StreamName::Disk, StreamName::OwnWork] {
            self.stream_mut(name).heal();
        }
    }

    /// Like [`reseed`](Self::reseed), but every stream keeps its tape.
    pub fn redraw(&mut self, seed: u64) {
        let seed = Stream::new(seed, "fork", u64::MAX).next_u64();
        for name in self.stream_names() {
            self.stream_mut(name).draw_from(name.drawn(seed));
        }
    }

    /// Reseeds all streams from `seed`. The new streams differ from those that a new world starts with.
    pub fn reseed(&mut self, seed: u64) {
        let seed = Stream::new(seed, "fork", u64::MAX).next_u64();
        for name in self.stream_names() {
            *self.stream_mut(name) = name.drawn(seed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::WorldConfig;
    use crate::network::LinkConfig;
    use crate::process::Never;
    use crate::random::Ratio;

    type Plain = Kernel<Never, Never, Never>;

    fn kernel(links: LinkConfig) -> Plain {
        let mut config = WorldConfig::new(7);
        config.network.links = links;
        Plain::new(&config, 2, 2, crate::trace::Recorder::new(false, 0))
    }

    fn firsts(kernel: &Plain) -> Vec<(StreamName, u64)> {
        let first = |name| (name, kernel.stream(name).clone().next_u64());
        kernel.stream_names().map(first).collect()
    }

    #[test]
    fn every_stream_is_another_under_another_seed_and_none_is_shared() {
        let slow = LinkConfig {
            slow: Ratio::from_percent(50),
            ..LinkConfig::default()
        };
        for links in [LinkConfig::default(), slow] {
            let mut kernel = kernel(links);
            let original = firsts(&kernel);
            let mut all: Vec<u64> = original.iter().map(|(_, first)| *first).collect();
            for seed in 0..3 {
                kernel.reseed(seed);
                let other = firsts(&kernel);
                for ((name, before), (_, after)) in original.iter().zip(&other) {
                    assert_ne!(before, after, "{name:?} goes on as before under seed {seed}");
                }
                kernel.reseed(seed);
                assert_eq!(other, firsts(&kernel), "a seed is one future");
                all.extend(other.iter().map(|(_, first)| *first));
            }
            let count = all.len();
            all.sort_unstable();
            all.dedup();
            assert_eq!(all.len(), count, "two streams draw the same");
        }
    }

    #[test]
    fn every_stream_that_a_world_draws_from_is_on_the_list() {
        // Every kernel field that holds a stream shows it in its `Debug` output.
        let config = WorldConfig::new(7);
        let mut kernel = Plain::new(&config, 2, 2, crate::trace::Recorder::new(false, 0));
        kernel.reseed(1);
        let kept = format!(
            "{:?}{:?}{:?}{:?}{:?}{:?}{:?}{:?}{:?}",
            kernel.network,
            kernel.network_stream,
            kernel.damage_stream,
            kernel.disk_stream,
            kernel.fault_stream,
            kernel.work_stream,
            kernel.memory,
            kernel.nodes,
            kernel.clients
        );
        assert_eq!(kept.matches("Stream {").count(), kernel.stream_names().count());
    }
}
