//! What each property is about. A property's ingredients add columns to the node table (`table`), steps to the story
//! (`evidence`), remarks (`reads`, `progress`) and detail to sentences (`phrases`).
//!
//! The properties named here are those of `checker` and the engine, which serve any replicated log. The
//! ingredients of any other are inferred.

use crate::chronicle::Chronicle;
use crate::timeline::state::ReportedState;
use simulator::trace::events::Violated;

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
        Some(violated) if of_property(&violated.property).is_empty() => infer(timeline, &violated),
        Some(violated) => of_property(&violated.property).to_vec(),
        None => of_property(timeline.footer.verdict.split('/').next().unwrap_or_default()).to_vec(),
    }
}

/// The beginnings of the words that speak of each group of ingredients.
const STEMS: [(&[&str], &[Ingredient]); 10] = {
    use Ingredient::{Acks, Applies, Disks, Exchange, Leases, Logs, Members, Reads, Silence, Votes};
    [
        (&["vote", "voting", "elect", "campaign", "candidate"], &[Votes, Members]),
        (&["heartbeat", "quiet", "timeout"], &[Exchange, Silence]),
        (&["append", "reject", "flight", "probe"], &[Exchange, Logs]),
        (
            &["change", "config", "member", "learner", "join", "leave"],
            &[Members, Acks],
        ),
        (&["snapshot", "compact", "install", "truncat"], &[Logs, Disks]),
        (&["sync", "disk", "durable", "restart", "persist"], &[Disks]),
        (&["appl", "session"], &[Applies]),
        (&["commit", "transfer", "quorum"], &[Acks]),
        (&["read"], &[Reads]),
        (&["lease"], &[Leases]),
    ]
};

/// Infers the ingredients of a system's own property, from the words of its violation and from what the node was
/// handling. They only decide what is shown, so a wrong one costs a few lines and makes nothing false.
fn infer(timeline: &Chronicle, violated: &Violated) -> Vec<Ingredient> {
    let handled = timeline.events.iter().rfind(|event| event.seq == violated.event);
    let trigger = handled.map(|event| event.fields.text("type").unwrap_or_else(|| event.kind.to_string()));
    let text = [
        &*violated.property,
        &violated.rule,
        &violated.message,
        &trigger.unwrap_or_default(),
    ]
    .join(" ");
    let text = text.to_lowercase();
    // "Ready" is no read, and "voters" speaks of members, not of votes.
    let words: Vec<&str> = text
        .split(|c: char| !c.is_alphabetic())
        .filter(|word| *word != "ready")
        .map(|word| if word.starts_with("voter") { "member" } else { word })
        .collect();
    let is_spoken = |stem: &&str| words.iter().any(|word| word.starts_with(stem));
    let mut found = Vec::new();
    for ingredient in STEMS
        .iter()
        .filter(|(stems, _)| stems.iter().any(is_spoken))
        .flat_map(|(_, of)| *of)
    {
        if !found.contains(ingredient) {
            found.push(*ingredient);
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
        "lease-disjointness" | "lease-promise" => &[Leases, Silence, Members],
        "read-freshness" => &[Reads, Leases, Applies, Members],
        "leader-progress" => &[Exchange, Acks, Logs, Disks],
        "acknowledged-durable" => &[Exchange, Logs, Disks],
        "proposal-outcome" => &[Logs, Applies],
        "bounded-catch-up" | "nothing-under-way" => &[Exchange, Logs],
        "heartbeat-pause" => &[Exchange, Silence],
        "transfer-holds-writes" | "transfer-when-caught-up" | "quiet-when-settled" => &[Acks],
        "recovers" | "runs-on" => &[Acks, Silence, Members, Logs, Disks],
        _ => &[],
    }
}
