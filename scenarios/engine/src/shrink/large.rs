//! Removes many nodes or clients at once. One by one, a large cluster would take dozens of the most costly attempts,
//! and each would have to keep the failure.
//!
//! The functions return smaller copies of a capsule, which is a failing run as data. Its scenario has fixed sizes, so
//! `Parameters::new` may take any seed. *Founders* are the initial members; *spares* have higher ids and may join
//! later.

use super::change::{Edit, edits_of, without_clients, without_nodes};
use super::remix::destroys;
use crate::capsule::Capsule;
use simulator::{NodeId, Target};
use squall_run::setup::Parameters;
use squall_scenario::scenario::Damage;

/// Up to these numbers, founders and clients are only removed one by one.
const FEW_NODES: u16 = 7;
const FEW_CLIENTS: u16 = 12;

/// Returns the capsule at several smaller sizes, in ascending order. Each comes once with the nodes that seem to
/// matter, and once with the first nodes, which keep their names and so their roles.
pub(super) fn far_fewer_nodes(capsule: &Capsule) -> Vec<Edit> {
    let founders = Parameters::new(&capsule.scenario, 0).nodes;
    if founders <= FEW_NODES {
        return Vec::new();
    }
    let capsule = with_least_damageable(capsule);
    let shape = capsule.scenario.system_shape();
    let suspects = list_suspects(&capsule);
    let mut candidates = Vec::new();
    let mut previous_size = 0;
    for wanted in [3, 5, FEW_NODES, founders / 2, founders * 3 / 4] {
        // Round up to a size that the system supports, and skip it unless it is larger than the one before.
        let supported = (wanted..founders).find(|size| shape.supports((*size).into()));
        let Some(size) = supported.filter(|size| *size > previous_size) else {
            continue;
        };
        previous_size = size;
        let mut choices = vec![choose_gone(&capsule, size, &suspects), choose_gone(&capsule, size, &[])];
        choices.dedup();
        candidates.extend(choices.iter().filter_map(|gone| without_nodes(&capsule, gone)));
    }
    edits_of(candidates)
}

/// Marks only those nodes as `damageable` whose disks a fault can hit. Usually just a minority may have that mark, so
/// a needless one would keep its node out of a small cluster.
fn with_least_damageable(capsule: &Capsule) -> Capsule {
    let may_be_damaged = |node: &NodeId| {
        capsule.run_plan.faults.iter().any(|fault| {
            destroys(&fault.action) && !matches!(fault.action.target(), Some(Target::Node(other)) if other != *node)
        })
    };
    let mut least = capsule.clone();
    least.run_plan.damageable = capsule.run_plan.damageable.iter().filter(may_be_damaged).collect();
    least
}

/// Lists the nodes that the verdict names, and then the targets of faults, the latest first.
fn list_suspects(capsule: &Capsule) -> Vec<u16> {
    let mut suspects = Vec::new();
    if let Some(judged) = &capsule.outcome.judged {
        suspects.extend(judged.nodes.iter().map(|node| *node as u16));
    }
    for fault in capsule.run_plan.faults.iter().rev() {
        if let Some(Target::Node(node)) = fault.action.target() {
            suspects.push(node.0);
        }
    }
    suspects
}

/// Returns the founders to remove so that `size` are left. It keeps the `preferred` ones first, and no more that may
/// lose their data than the smaller cluster can bear.
fn choose_gone(capsule: &Capsule, size: u16, preferred: &[u16]) -> Vec<u16> {
    let scenario = &capsule.scenario;
    let founders = Parameters::new(scenario, 0).nodes;
    let damageable = capsule.run_plan.damageable;
    let bearable = if scenario.budget.damage == Damage::Minority {
        (scenario.fewest_voters(size.into()) as usize - 1) / 2
    } else {
        usize::MAX
    };
    // No spare is removed, so those that may lose their data count from the start.
    let mut damaged = damageable.iter().filter(|node| node.0 >= founders).count();
    // Begin with all founders gone, and bring them back one by one. A node that comes up twice is not found again.
    let mut gone: Vec<u16> = (0..founders).collect();
    for node in preferred.iter().copied().chain(0..founders) {
        let needs_more = gone.len() > usize::from(founders - size);
        let is_bearable = damaged < bearable || !damageable.contains(node);
        if needs_more
            && is_bearable
            && let Ok(place) = gone.binary_search(&node)
        {
            gone.remove(place);
            damaged += usize::from(damageable.contains(node));
        }
    }
    gone
}

/// Keeps only four clients, or removes a half or a quarter of them.
pub(super) fn far_fewer_clients(capsule: &Capsule) -> Vec<Edit> {
    let all = Parameters::new(&capsule.scenario, 0).clients;
    if all <= FEW_CLIENTS {
        return Vec::new();
    }
    let mut candidates = Vec::from_iter(without_clients(capsule, &Vec::from_iter(4..all)));
    for parts in [2, 4] {
        // The last part comes first, since its removal renumbers no other client.
        for part in (0..parts).rev() {
            let gone = Vec::from_iter(all * part / parts..all * (part + 1) / parts);
            candidates.extend(without_clients(capsule, &gone));
        }
    }
    edits_of(candidates)
}
