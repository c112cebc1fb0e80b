//! Network faults: partitions, isolated nodes and one-way links.

use super::shape::Topology;
use super::{Planner, translate_target};
use simulator::{ClientId, CutId, Endpoint, FaultAction, HoldFilter, NodeId, OneWay, Time};
use squall_scenario::scenario::{Direction, DurationRange, FaultKind, NamedLinks, Split, Target};

impl Planner<'_> {
    /// Plans one injection of a network fault at the time `at`. The fault phase lasts until `end`.
    pub(super) fn network(&mut self, at: Time, kind: &FaultKind, end: Time) {
        match *kind {
            FaultKind::Partition {
                lasts,
                split,
                clients,
                is_around_observed,
            } => {
                let around = self.observed.filter(|_| is_around_observed);
                self.partition(at, lasts, split, clients, around);
            }
            FaultKind::CutClients { lasts } => self.cut_clients(at, lasts),
            FaultKind::CutLinks { links, lasts } => self.cut_links(at, lasts, &links),
            FaultKind::Isolate {
                target,
                lasts,
                clients,
                keeps,
            } => self.isolate(at, lasts, target, OneWay::None, clients, keeps),
            FaultKind::OneWay {
                target,
                direction,
                lasts,
                clients,
            } => {
                // Drawn even if `direction` decides, so that changing that key shifts no later draw.
                let inwards = self.stream.below(2) == 0;
                let one_way = match direction {
                    Direction::Out => OneWay::Out,
                    Direction::Any if !inwards => OneWay::Out,
                    Direction::In | Direction::Any => OneWay::In,
                };
                let peers_kept = 0;
                self.isolate(at, lasts, target, one_way, clients, peers_kept);
            }
            FaultKind::Impair { links, by, lasts } => self.impair(at, lasts, &links, &by),
            FaultKind::Clog {
                target,
                side,
                lasts,
                clients,
            } => self.hold(at, lasts, target, side, clients, HoldFilter::default()),
            FaultKind::ClogLink { lasts } => self.clog_link(at, lasts),
            FaultKind::SwizzleClog { lasts, gap } => self.swizzle_clog(at, lasts, gap, end),
            FaultKind::Hold {
                target,
                side,
                message,
                skip,
                count,
                lasts,
                reversed,
            } => {
                let chosen = HoldFilter {
                    kind: message.map(str::to_owned),
                    skip,
                    count: Some(count),
                    reversed,
                };
                let with_clients = false;
                self.hold(at, lasts, target, side, with_clients, chosen);
            }
            FaultKind::ReplayOld { messages } => self.add(at, FaultAction::Replay { count: messages }),
            _ => unreachable!("nemesis: {} is not a network fault", kind.name()),
        }
    }

    /// Splits the nodes as `split` says. With `clients`, each client joins a random side and reaches only that.
    /// The node `around` is in the smaller group.
    fn partition(&mut self, at: Time, lasts: DurationRange, split: Split, clients: bool, around: Option<u32>) {
        let nodes = self.draw.all_nodes();
        if nodes < 2 {
            return;
        }
        let mut order: Vec<u16> = (0..nodes).collect();
        self.stream.shuffle(&mut order);
        if let Some(place) = order.iter().position(|node| Some(u32::from(*node)) == around) {
            // In the splits that allow this key, the first group is never the larger one.
            order.swap(0, place);
        }
        let first_group_size = match split {
            Split::Random => self.stream.range(1, u64::from(nodes) - 1),
            Split::Minority => self.stream.range(1, (u64::from(nodes - 1) / 2).max(1)),
            // The other splits have fixed sizes, and ignore this one.
            _ => 0,
        };
        // `apart` has the pairs of groups to separate, and `sides` the groups that a client can join.
        let Topology { apart, sides } = Topology::new(split, &order, first_group_size as usize);
        let mut cuts: Vec<_> = apart
            .iter()
            .map(|(one, other)| (endpoints(one), endpoints(other)))
            .collect();
        if clients {
            for client in 0..self.draw.clients {
                let side = &sides[self.stream.below(sides.len() as u64) as usize];
                let lost: Vec<u16> = (0..nodes).filter(|node| !side.contains(node)).collect();
                cuts.push((vec![Endpoint::Client(ClientId(client))], endpoints(&lost)));
            }
        }
        let until = at + self.draw_duration(lasts);
        for (from, to) in cuts {
            self.cut(at, until, from, to);
        }
    }

    /// Cuts some of the clients off from some of the nodes.
    fn cut_clients(&mut self, at: Time, lasts: DurationRange) {
        let clients = self.draw_subset(self.draw.clients);
        let nodes = self.draw_subset(self.draw.all_nodes());
        let clients = clients.into_iter().map(|client| Endpoint::Client(ClientId(client)));
        let until = at + self.draw_duration(lasts);
        self.cut(at, until, clients.collect(), endpoints(&nodes));
    }

    /// Draws at least one of the numbers below `count`.
    fn draw_subset(&mut self, count: u16) -> Vec<u16> {
        let mut all: Vec<u16> = (0..count).collect();
        self.stream.shuffle(&mut all);
        all.truncate(self.stream.range(1, u64::from(count)) as usize);
        all
    }

    /// Cuts each link separately, so that shrinking can drop some of the cuts. They all heal together.
    fn cut_links(&mut self, at: Time, lasts: DurationRange, links: &NamedLinks) {
        let until = at + self.draw_duration(lasts);
        for (from, to, one_way) in links.links() {
            let id = self.new_cut_id();
            self.add(
                at,
                FaultAction::Cut {
                    id,
                    from: endpoints(&[from]),
                    to: endpoints(&[to]),
                    one_way,
                },
            );
            self.add_end(until, FaultAction::Mend { id });
        }
    }

    /// Cuts all links between two groups, in both directions, from `at` to `until`.
    fn cut(&mut self, at: Time, until: Time, from: Vec<Endpoint>, to: Vec<Endpoint>) {
        let id = self.new_cut_id();
        self.add(
            at,
            FaultAction::Cut {
                id,
                from,
                to,
                one_way: false,
            },
        );
        self.add_end(until, FaultAction::Mend { id });
    }

    /// Cuts a node off from all but `keeps` of its peers. The world picks the node when the fault fires.
    fn isolate(
        &mut self,
        at: Time,
        lasts: DurationRange,
        target: Target,
        one_way: OneWay,
        with_clients: bool,
        keeps: u32,
    ) {
        let id = self.new_cut_id();
        self.add(
            at,
            FaultAction::Isolate {
                id,
                target: translate_target(target),
                one_way,
                with_clients,
                keeps: u16::try_from(keeps).expect("bounded by the scenario format"),
            },
        );
        self.mend(at, lasts, id);
    }

    pub(super) fn mend(&mut self, at: Time, lasts: DurationRange, id: CutId) {
        let until = at + self.draw_duration(lasts);
        self.add_end(until, FaultAction::Mend { id });
    }

    pub(super) fn new_cut_id(&mut self) -> CutId {
        self.next_cut += 1;
        CutId(self.next_cut)
    }
}

pub(super) fn endpoints(nodes: &[u16]) -> Vec<Endpoint> {
    nodes.iter().map(|id| Endpoint::Node(NodeId(*id))).collect()
}
