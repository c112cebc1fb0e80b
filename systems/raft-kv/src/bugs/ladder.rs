//! The ladder: planted bugs that are enabled only after three situations have come in order, anywhere in the cluster.
//!
//! They stand for defects that need state left behind by earlier rare events. The gates were drawn at random, so that
//! nobody could pick what a search is good at; `scenarios/search/measurements.md` says how.

use super::catalogue::CATALOGUE;
use super::{Mutation, Planted};
use raft_core::Bug;
use squall_run::system::PlantedBug;
use std::sync::LazyLock;

/// Each rung's ID, its bug and its gate. The missing IDs belonged to candidates that were too easy, or never found.
#[rustfmt::skip]
const RUNGS: &[(&str, Bug, [&str; 3])] = &[
    ("G2", Bug::LocalLeaderRead, ["snapshot-during-leader-change", "group-quiet", "committed-before-own-sync"]),
    ("G4", Bug::ReadIndexByTermParity, ["retry-after-expiry", "leader-has-uncommitted-tail", "learner-promoted"]),
    ("G6", Bug::ReadQuorumMinusOne, ["snapshot-resumed", "lease-ran-out-in-pause", "leader-crashed"]),
    ("G7", Bug::SelfVoteAfterSend, ["transfer-started", "snapshot-cut-short", "retry-after-expiry"]),
    ("G9", Bug::ReadIndexByTermParity, ["lease-ran-out-in-pause", "transfer-succeeded", "duplicate-vote"]),
    ("G10", Bug::LocalLeaderRead, ["stale-leader-refused-read", "retry-after-expiry", "update-over-limit"]),
    ("G12", Bug::ReadQuorumMinusOne, ["leader-deaf", "snapshot-cut-short", "leader-reaches-one"]),
    ("G13", Bug::ReadIndexByTermParity, ["session-expired", "configuration-rolled-back", "promotion-refused"]),
    ("G16", Bug::TermVoteNotPersisted, ["lease-held-across-pause", "group-quiet", "target-refused"]),
    ("G20", Bug::TermVoteNotPersisted, ["command-too-large", "entries-batched", "disruption-prevented"]),
    ("G21", Bug::ReadQuorumMinusOne, ["promotion-refused", "lease-half-spent", "transfer-received"]),
    ("G22", Bug::ReadIndexByTermParity, ["transfer-succeeded", "joint-leader-crashed", "lease-ran-out-in-pause"]),
    ("G23", Bug::LocalLeaderRead, ["long-divergence", "lease-held", "promotion-refused"]),
    ("G24", Bug::ReadQuorumMinusOne, ["lease-dropped", "promotion-refused", "joint-leader-crashed"]),
    ("G25", Bug::ReadIndexByTermParity, ["quorum-lost", "campaigned-by-order", "rewrite-cut-short"]),
    ("G27", Bug::LocalLeaderRead, ["rewrite-cut-short", "leader-reaches-one", "joint-configuration"]),
    ("G28", Bug::ReadQuorumMinusOne, ["rewrite-cut-short", "transfer-started", "leader-isolated"]),
    ("G29", Bug::AckLastIndex, ["entries-regained", "lease-held-across-pause", "transfer-started"]),
    ("G30", Bug::ReadIndexByTermParity, ["durable-entries-truncated", "group-woken", "update-held-up"]),
    ("G36", Bug::ReadIndexByTermParity, ["durable-entries-truncated", "promotion-refused", "campaigned-by-order"]),
    ("G39", Bug::ReadIndexByTermParity, ["lease-ran-out-in-pause", "rewritten-log-recovered", "transfer-started"]),
    ("G40", Bug::LocalLeaderRead, ["lease-half-spent", "duplicate-vote", "snapshot-during-leader-change"]),
    ("G41", Bug::ReadQuorumMinusOne, ["leader-reaches-one", "quorum-lost", "group-quiet"]),
    ("G45", Bug::ReadQuorumMinusOne, ["entries-batched", "priority-yielded", "rewritten-log-recovered"]),
    ("G46", Bug::SelfVoteAfterSend, ["rewrite-cut-short", "long-divergence", "session-expired"]),
    ("G47", Bug::ReadIndexByTermParity, ["node-returned", "snapshot-resumed", "retry-after-expiry"]),
    ("G49", Bug::ReadIndexByTermParity, ["entries-regained", "configuration-rolled-back", "session-expired"]),
];

/// The one bug of the ladder that is not in the catalogue.
const TERM_PARITY: Planted = Planted {
    id: "L14",
    name: "ReadIndexByTermParity",
    about: "a leader compares only the parity of terms before it confirms reads, which are stale two terms later",
    origin: "",
    breaks: Some("read-freshness"),
    exposed_by: "two elections without a commit between them",
    masked_by: "",
    mutation: Mutation::Core(Bug::ReadIndexByTermParity),
};

/// Returns the rungs as the harness sees them.
pub fn rungs() -> &'static [PlantedBug] {
    static ALL: LazyLock<Vec<PlantedBug>> = LazyLock::new(|| RUNGS.iter().map(describe).collect());
    &ALL
}

fn describe((id, bug, after): &'static (&str, Bug, [&str; 3])) -> PlantedBug {
    let mut all = CATALOGUE.iter().copied().flatten().chain([&TERM_PARITY]);
    let planted = all
        .find(|planted| planted.mutation == Mutation::Core(*bug))
        .expect("every bug of the core is described");
    PlantedBug {
        id,
        name: format!("{}-{id}", planted.name).leak(),
        about: format!("after {}: {}", after.join(", then "), planted.about).leak(),
        after,
        ..planted.describe()
    }
}

/// Returns the core's bug behind a rung.
pub fn core_bug(rung: &PlantedBug) -> Bug {
    RUNGS
        .iter()
        .find(|(id, ..)| *id == rung.id)
        .expect("a gated bug is on the ladder")
        .1
}
