//! Faults that hold messages back: clogged nodes, clogged links and holds on selected messages.

use super::{Planner, translate_target};
use simulator::{Endpoint, FaultAction, HoldFilter, NodeId, OneWay, Time};
use squall_scenario::scenario::{DurationRange, Side, Target};

impl Planner<'_> {
    /// Holds the selected messages of one node. Selecting all messages clogs the node.
    pub(super) fn hold(
        &mut self,
        at: Time,
        lasts: DurationRange,
        target: Target,
        side: Side,
        with_clients: bool,
        chosen: HoldFilter,
    ) {
        let id = self.new_cut_id();
        self.add(
            at,
            FaultAction::HoldAround {
                id,
                target: translate_target(target),
                one_way: one_way(side),
                with_clients,
                chosen,
            },
        );
        let until = at + self.draw_duration(lasts);
        self.add_end(until, FaultAction::Release { id });
    }

    /// Holds all messages in one direction of a random link.
    pub(super) fn clog_link(&mut self, at: Time, lasts: DurationRange) {
        let nodes = u64::from(self.draw.all_nodes());
        if nodes < 2 {
            return;
        }
        let from = self.stream.below(nodes);
        // Any node but `from`, with one draw.
        let to = (from + 1 + self.stream.below(nodes - 1)) % nodes;
        let id = self.new_cut_id();
        self.add(
            at,
            FaultAction::Hold {
                id,
                from: vec![Endpoint::Node(NodeId(from as u16))],
                to: vec![Endpoint::Node(NodeId(to as u16))],
                one_way: true,
                chosen: HoldFilter::default(),
            },
        );
        let until = at + self.draw_duration(lasts);
        self.add_end(until, FaultAction::Release { id });
    }

    /// Clogs a subset of the nodes one by one in random order, stopping at the end of the fault phase. Then releases
    /// them in a different random order.
    pub(super) fn swizzle_clog(&mut self, at: Time, lasts: DurationRange, gap: DurationRange, end: Time) {
        let mut nodes: Vec<u16> = (0..self.draw.all_nodes()).collect();
        self.stream.shuffle(&mut nodes);
        let count = self.stream.range(1, nodes.len() as u64) as usize;
        nodes.truncate(count);
        let mut clogged = Vec::with_capacity(count);
        let mut at = at;
        for node in nodes {
            if at >= end {
                break;
            }
            let id = self.new_cut_id();
            let target = simulator::Target::Node(NodeId(node));
            self.add(
                at,
                FaultAction::HoldAround {
                    id,
                    target,
                    one_way: OneWay::None,
                    with_clients: true,
                    chosen: HoldFilter::default(),
                },
            );
            clogged.push(id);
            at += self.draw_duration(gap);
        }
        at += self.draw_duration(lasts);
        self.stream.shuffle(&mut clogged);
        for id in clogged {
            self.add_end(at, FaultAction::Release { id });
            at += self.draw_duration(gap);
        }
    }
}

/// Translates a scenario's `side` into the simulator's terms.
pub(super) fn one_way(side: Side) -> OneWay {
    match side {
        Side::Both => OneWay::None,
        Side::In => OneWay::In,
        Side::Out => OneWay::Out,
    }
}
