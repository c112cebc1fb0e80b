//! What each property is about. A property's ingredients add columns to the node table (`table`), steps to the story
//! (`evidence`), remarks (`reads`, `progress`) and detail to sentences (`phrases`).
//!
//! The properties named here are those of `checker` and the engine, which serve any replicated log.

use crate::timeline::Timeline;
use crate::timeline::state::ReportedState;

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
pub(crate) fn of_failure(timeline: &Timeline<'_>) -> &'static [Ingredient] {
    if !timeline.failed() || !ReportedState::of(timeline).roles {
        return &[];
    }
    match timeline.violated() {
        Some(violated) => of_property(&violated.property),
        None => of_property(timeline.trace.footer.verdict.split('/').next().unwrap_or_default()),
    }
}

/// Returns the ingredients of a property, or none if it is unknown.
pub(crate) fn of_property(name: &str) -> &'static [Ingredient] {
    use Ingredient::{Acks, Applies, Disks, Exchange, Leases, Logs, Members, Reads, Silence, Votes};
    match name {
        "election-safety" | "one-durable-vote" => &[Votes, Disks, Members],
        "elected-by-quorum" | "election-restriction" | "legal-roles" => &[Votes, Members],
        "leader-completeness" | "monotonic-term" => &[Votes, Logs, Disks],
        "no-disruption" => &[Silence, Members],
        "leader-append-only" | "log-matching" | "committed-immutable" | "monotonic-commit" => &[Logs, Disks],
        "state-machine-safety" | "index-order" | "panic" => &[Logs, Applies, Disks],
        "committed-durable" => &[Acks, Disks, Members],
        "commit-own-term" | "quorum-overlap" | "check-quorum" | "leads-until-removed" => &[Acks, Members],
        "apply-order" | "state-determinism" | "exactly-once" | "linearizable" => &[Applies],
        "configuration-of-log" | "one-change-at-a-time" => &[Members],
        "lease-disjointness" => &[Leases, Silence, Members],
        "read-freshness" => &[Reads, Leases, Applies, Members],
        "leader-progress" => &[Exchange, Acks, Logs, Disks],
        "bounded-catch-up" | "nothing-under-way" => &[Exchange, Logs],
        "heartbeat-pause" => &[Exchange, Silence],
        "transfer-holds-writes" | "transfer-when-caught-up" | "quiet-when-settled" => &[Acks],
        "recovers" | "runs-on" => &[Acks, Silence, Members, Logs, Disks],
        _ => &[],
    }
}

/// Properties for which it matters only that a leader was elected, not how.
pub(super) const UNRELATED_TO_ELECTIONS: [&str; 14] = [
    "apply-order",
    "bounded-catch-up",
    "check-quorum",
    "committed-durable",
    "committed-immutable",
    "configuration-of-log",
    "exactly-once",
    "index-order",
    "leader-progress",
    "leads-until-removed",
    "log-matching",
    "one-change-at-a-time",
    "state-determinism",
    "transfer-holds-writes",
];

/// Returns whether the story of a property follows the election of its leader. That of an unknown property does.
pub(super) fn needs_elections(name: &str) -> bool {
    !UNRELATED_TO_ELECTIONS.contains(&name)
}
