//! The requests that a node gets after each boot, before those of any client: `init`, and `topology` for `broadcast`.

use crate::settings::Settings;
use crate::workload::Service;
use serde_json::{Map, Value, json};
use simulator::NodeId;
use std::collections::VecDeque;

/// The client that sends them. A scenario has fewer clients, so the name is free.
pub(super) const CLIENT: &str = "c100";

/// Returns the bodies, in order.
pub(super) fn list_requests(settings: &Settings, node: NodeId, count: u16) -> VecDeque<Value> {
    let name = |node: u16| NodeId(node).to_string();
    let all: Vec<String> = (0..count).map(name).collect();
    let init = json!({ "type": "init", "msg_id": 1, "node_id": name(node.0), "node_ids": all });
    let mut requests = VecDeque::from([init]);
    if settings.service == Service::Broadcast {
        let neighbours =
            |one: u16| (0..count).filter(move |other| are_neighbours(settings.topology, count, one, *other));
        let topology = (0..count).map(|node| (name(node), neighbours(node).map(name).collect()));
        let topology: Map<String, Value> = topology.collect();
        requests.push_back(json!({ "type": "topology", "msg_id": 2, "topology": topology }));
    }
    requests
}

fn are_neighbours(topology: &str, count: u16, one: u16, other: u16) -> bool {
    let (low, high) = (one.min(other), one.max(other));
    let side = (count - 1).isqrt() + 1;
    let is_parent = |children: u16| (high - 1) / children == low;
    low != high
        && match topology {
            "grid" => high - low == side || high - low == 1 && high % side != 0,
            "line" => high - low == 1,
            "tree2" => is_parent(2),
            "tree3" => is_parent(3),
            "tree4" => is_parent(4),
            _ => true,
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topology_has_its_shape() {
        let edges = |topology| {
            let pairs = (0..5).flat_map(|high| (0..high).map(move |low| (low, high)));
            let edges = pairs.filter(|(low, high)| are_neighbours(topology, 5, *high, *low));
            edges
                .map(|(low, high)| format!("{low}{high}"))
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(edges("grid"), "01 12 03 14 34");
        assert_eq!(edges("line"), "01 12 23 34");
        assert_eq!(edges("tree2"), "01 02 13 14");
        assert_eq!(edges("total").len(), 29);
    }
}
