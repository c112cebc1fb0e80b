//! What the service assumes. The nodes that it can lose depend on its members at the time, so `recovery` has those.

use super::limits::MAX_ENTRY_BYTES;
use simulator::NodeId;
use squall_run::system::{Assumptions, Cluster, DataLoss};
use squall_run::verdict::RECOVERS;
use squall_scenario::scenario::{Damage, FaultKind, Flip, Order, Scenario, log};

/// An upper bound on the write of a string with which a client shows that it is served again.
const STRING_COMMAND: u64 = 24;
/// An upper bound on a command for any other data type than strings.
const OBJECT_COMMAND: u64 = 96;

/// Returns the assumptions under these settings. The usual ones include the lease's bound on clocks.
pub(super) fn declare(cluster: &Cluster<'_>) -> Assumptions {
    let scenario = cluster.scenario;
    let distrusts_all = scenario.disk.distrust && scenario.budget.damage == Damage::Unlimited;
    let must_recover = scenario.expect.properties.iter().any(|name| name == RECOVERS);
    let too_small = must_recover.then(|| find_too_small_entries(cluster)).flatten();
    let entry_key = too_small.map_or_else(String::new, |node| scenario.find_path(node, &MAX_ENTRY_BYTES));
    Assumptions::usual(scenario)
        .survive(DataLoss::Rot)
        .survive(DataLoss::Misdirect)
        .survive(DataLoss::Wipe)
        // It has only its main file.
        .survive_directory_sync()
        // No checksum shows that the end of a file is missing.
        .survive_if(DataLoss::Lie, scenario.disk.distrust, "set `disk.distrust` to true")
        .require(
            !distrusts_all,
            "disk.distrust",
            "a majority trusts its disks, and here no node votes again after a restart",
            "set `budget.damage` to \"minority\", or `disk.distrust` to false",
        )
        .require(
            too_small.is_none(),
            &entry_key,
            "a short write fits into an entry",
            &format!("raise `{entry_key}` to {OBJECT_COMMAND}B or more"),
        )
        .require(
            !must_recover || !removes_members(scenario) || has_pre_vote(scenario),
            "cluster.pre_vote",
            "pre-vote is on if members are removed, since a removed node may otherwise depose every leader",
            "keep `cluster.pre_vote` on in all nodes all the time, or leave `recovers` out of `expect.properties`",
        )
        .require(
            !orders_campaigns(scenario) || has_leases_everywhere_or_nowhere(cluster),
            "cluster.lease",
            "all nodes or none have leases if campaigns are ordered, since a node without them obeys during a lease",
            "give all nodes a `lease`, or none, or order no campaign",
        )
}

fn orders_campaigns(scenario: &Scenario) -> bool {
    let mut orders = scenario.orders.iter();
    scenario.operator.is_some_and(|operator| operator.mix.campaign > 0)
        || orders.any(|scripted| matches!(scripted.order, Order::Campaign(_)))
}

fn has_leases_everywhere_or_nowhere(cluster: &Cluster<'_>) -> bool {
    let has_lease = |node| cluster.at(NodeId(node)).number_or_off(log::LEASE.name).is_some();
    (1..cluster.nodes()).all(|node| has_lease(node) == has_lease(0))
}

/// Returns a node into whose entries the commands do not fit.
fn find_too_small_entries(cluster: &Cluster<'_>) -> Option<u16> {
    let largest = match cluster.scenario.workload.model.stores_strings() {
        true => STRING_COMMAND,
        false => OBJECT_COMMAND,
    };
    (0..cluster.nodes()).find(|node| cluster.at(NodeId(*node)).number(MAX_ENTRY_BYTES.name) < largest)
}

fn removes_members(scenario: &Scenario) -> bool {
    let mut mixes = scenario.operator.iter().map(|operator| operator.mix);
    let mut orders = scenario.orders.iter();
    mixes.any(|mix| mix.change + mix.replace + mix.single > 0)
        || orders.any(|scripted| matches!(scripted.order, Order::Remove(_) | Order::Members { .. }))
}

fn has_pre_vote(scenario: &Scenario) -> bool {
    let mut kinds = scenario.faults.iter().map(|fault| fault.kind);
    scenario.log_rules().pre_vote
        && !kinds.any(|kind| matches!(kind, FaultKind::Upgrade { flips, .. } if flips.has(Flip::PreVote)))
}
