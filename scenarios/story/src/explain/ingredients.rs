//! What each property is about. A property's ingredients add columns to the node table (`table`), steps to the story
//! (`evidence`), remarks (`reads`, `progress`) and detail to sentences (`phrases`).
//!
//! The properties named here are those of `checker` and the engine, which serve any replicated log. The
//! ingredients of any other follow from its witnesses.

use crate::chronicle::Chronicle;
use crate::timeline::state::ReportedState;
use serde_json::Value;
use simulator::internal::trace::events::Violated;

/// An aspect of a run that a reader needs in order to understand some failures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ingredient {
    /// What each member has acknowledged to the leader.
    Acks,
    /// When entries were applied.
    Applies,
    /// Writes in flight, and damage to disks.
    Disks,
    /// The last messages between two nodes.
    Exchange,
    /// Leases, what they rest on, and the clocks that measure them.
    Leases,
    /// Snapshots, and the preceding entry and commit index that each append carries.
    Logs,
    /// Each node's configuration, and where it came from.
    Members,
    /// What happened between a read's arrival and its answer.
    Reads,
    /// When each node last heard from a leader.
    Silence,
    /// Votes cast, and votes recovered from disk.
    Votes,
}

/// Returns the ingredients of a trace's failure. There are none if the run passed or its nodes have no Raft roles.
pub(crate) fn of_failure(timeline: &Chronicle) -> Vec<Ingredient> {
    if !timeline.failed() || !ReportedState::detect(timeline).roles {
        return Vec::new();
    }
    match timeline.violated() {
        Some(violated) if of_property(&violated.property).is_empty() => of_witnesses(timeline, &violated),
        Some(violated) => of_property(&violated.property).to_vec(),
        None => of_property(timeline.footer.verdict.split('/').next().unwrap_or_default()).to_vec(),
    }
}

/// Returns the ingredients of a system's own property, by what the nodes did in the failing step and in the steps that
/// the property names. They only decide what is shown, so a needless one costs a few lines and makes nothing false.
fn of_witnesses(timeline: &Chronicle, violated: &Violated) -> Vec<Ingredient> {
    let mut triggers = vec![violated.event];
    let violation = timeline.events.iter().rfind(|event| event.kind == "violation");
    if let Some(Value::Array(named)) = violation.and_then(|event| event.fields.value("witnesses")) {
        triggers.extend(named.iter().filter_map(|witness| witness["seq"].as_u64()));
    }
    // The fault may be that a node did nothing, which shows only in the messages that it got and sent.
    let mut found = vec![Ingredient::Exchange, Ingredient::Logs, Ingredient::Acks];
    for event in &timeline.events {
        let ingredient = match &*event.kind {
            "role" | "vote" => Ingredient::Votes,
            "configuration" => Ingredient::Members,
            "apply" => Ingredient::Applies,
            "lease" => Ingredient::Leases,
            "recovered" | "snapshot" | "install" | "compact" => Ingredient::Disks,
            _ => continue,
        };
        if event.cause().is_some_and(|cause| triggers.contains(&cause)) && !found.contains(&ingredient) {
            found.push(ingredient);
        }
    }
    found
}

/// Returns the ingredients of a property, or none if it is unknown.
pub(crate) fn of_property(name: &str) -> &'static [Ingredient] {
    use Ingredient::{Acks, Applies, Disks, Exchange, Leases, Logs, Members, Reads, Silence, Votes};
    match name {
        "election-safety" | "one-durable-vote" => &[Votes, Disks, Members],
        "elected-by-quorum" | "election-restriction" | "legal-roles" => &[Votes, Members],
        "leader-completeness" | "monotonic-term" | "fit-after-loss" => &[Votes, Logs, Disks],
        "no-disruption" => &[Silence, Members],
        "leader-append-only" | "log-matching" | "committed-immutable" | "monotonic-commit" => &[Logs, Disks],
        "state-machine-safety" | "index-order" | "panic" => &[Logs, Applies, Disks],
        "committed-durable" | "committed-acknowledged" => &[Acks, Disks, Members],
        "commit-own-term" | "quorum-overlap" | "check-quorum" | "leads-until-removed" => &[Acks, Members],
        "apply-order" | "state-determinism" | "exactly-once" | "linearizable" => &[Applies],
        "configuration-of-log" | "one-change-at-a-time" => &[Members],
        "lease-disjointness" => &[Leases, Silence, Members],
        "lease-promise" => &[Leases, Silence, Members, Votes],
        "read-freshness" => &[Reads, Leases, Applies, Members],
        "leader-progress" => &[Exchange, Acks, Logs, Disks],
        "acknowledged-durable" => &[Exchange, Logs, Disks],
        "proposal-outcome" => &[Logs, Applies],
        "bounded-catch-up" | "nothing-under-way" => &[Exchange, Logs],
        "heartbeat-pause" => &[Exchange, Silence],
        "transfer-holds-writes" | "transfer-when-caught-up" | "quiet-when-settled" => &[Acks],
        "recovers" | "progress" | "runs-on" => &[Acks, Silence, Members, Logs, Disks],
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::properties::PROPERTIES;

    #[test]
    fn every_property_has_ingredients() {
        for property in PROPERTIES {
            assert!(!of_property(property.name).is_empty(), "{}", property.name);
        }
    }
}
