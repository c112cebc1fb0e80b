//! The requests that a node gets after each boot, before those of any client: `init`, and `topology` for `broadcast`.

use crate::settings::Settings;
use checker::internal::sort;
use serde_json::{Map, Value, json};
use simulator::NodeId;
use squall_hosting::workload::Service;
use std::collections::VecDeque;

/// Returns the name of the client that sends these requests, which none of the scenario's `clients` has.
pub(super) fn name_client(clients: u16) -> &'static str {
    if clients <= 100 { "c100" } else { "c1000" }
}

/// Returns the bodies of the requests for `node`, in a cluster of `count` nodes, in the order of sending.
pub(super) fn list_requests(settings: &Settings, node: NodeId, count: u16) -> VecDeque<Value> {
    let all: Vec<String> = (0..count).map(name_node).collect();
    let init = json!({ "type": "init", "msg_id": 1, "node_id": name_node(node.0), "node_ids": all });
    let mut requests = VecDeque::from([init]);
    if settings.workload.service == Service::Broadcast {
        let mut topology = Map::new();
        for member in 0..count {
            let neighbours = list_neighbours(settings, count, member);
            topology.insert(name_node(member), neighbours.into_iter().map(name_node).collect());
        }
        requests.push_back(json!({ "type": "topology", "msg_id": 2, "topology": topology }));
    }
    requests
}

fn name_node(number: u16) -> String {
    NodeId(number).to_string()
}

fn list_neighbours(settings: &Settings, count: u16, node: u16) -> Vec<u16> {
    let mut neighbours: Vec<u16> = (0..count)
        .filter(|other| are_neighbours(settings.topology, count, node, *other))
        .collect();
    // A scenario with a rate imitates Maelstrom, whose order is down, up, right, left. That shapes the spanning tree
    // that a program may build.
    if settings.topology == "grid" && settings.workload.rate.is_some() {
        sort::by_any_key(&mut neighbours, |other| {
            std::cmp::Reverse((other.abs_diff(node), *other))
        });
    }
    neighbours
}

/// Returns whether two of `count` nodes are linked. A grid is the smallest square that holds them, filled row by row,
/// and a tree is numbered level by level.
fn are_neighbours(topology: &str, count: u16, one: u16, other: u16) -> bool {
    let low = one.min(other);
    let high = one.max(other);
    if low == high {
        return false;
    }
    match topology {
        "grid" => {
            let side = (count - 1).isqrt() + 1;
            let is_below = high - low == side;
            let is_next_in_row = high - low == 1 && !high.is_multiple_of(side);
            is_below || is_next_in_row
        }
        "line" => high - low == 1,
        // With k children to a node, the parent of node n is (n - 1) / k.
        "tree" | "tree2" => (high - 1) / 2 == low,
        "tree3" => (high - 1) / 3 == low,
        "tree4" => (high - 1) / 4 == low,
        // `total` links all nodes.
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
