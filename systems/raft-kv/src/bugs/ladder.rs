//! The ladder: planted bugs that are enabled only after three situations have come in order, anywhere in the cluster.
//!
//! They stand for defects that need state left behind by earlier rare events. The gates were drawn at random, so that
//! nobody could pick what a search is good at; `docs/search.md` says how.

use super::catalogue::CATALOGUE;
use super::{Mutation, Planted};
use raft_core::Bug;
use squall::system::PlantedBug;
use std::sync::LazyLock;

/// Each rung's ID, its bug and its gate.
#[rustfmt::skip]
const RUNGS: &[(&str, Bug, [&str; 3])] = &[
    ("G1", Bug::AckBeforePersist, ["lease-ran-out-in-pause", "retry-after-expiry", "change-refused"]),
    ("G2", Bug::LocalLeaderRead, ["snapshot-during-leader-change", "group-quiet", "committed-before-own-sync"]),
    ("G3", Bug::LeaderSelfAckBeforePersist, ["leader-mute", "snapshot-during-leader-change", "duplicate-vote"]),
    ("G4", Bug::CommitRegress, ["leader-reaches-one", "stale-node-rejoined", "lease-held-across-pause"]),
    ("G5", Bug::CommitPriorTerm, ["split-vote", "too-many-unapplied", "priority-yielded"]),
    ("G6", Bug::TermVoteNotPersisted, ["target-refused", "snapshot-cut-short", "transfer-succeeded"]),
    ("G7", Bug::ReadQuorumMinusOne, ["lease-held-across-pause", "priority-yielded", "update-over-limit"]),
    ("G8", Bug::SelfVoteAfterSend, ["paused-leader-superseded", "learner-promoted", "mass-restart"]),
    ("G9", Bug::AckLastIndex, ["write-retried", "stale-leader-refused-read", "leader-deaf"]),
    ("G10", Bug::ReadIndexByTermParity, ["retry-after-expiry", "leader-has-uncommitted-tail", "learner-promoted"]),
    ("G11", Bug::AckBeforePersist, ["promotion-refused", "rewrite-cut-short", "served-from-tail"]),
    ("G12", Bug::LocalLeaderRead, ["command-too-large", "window-filled", "vote-granted"]),
    ("G13", Bug::LeaderSelfAckBeforePersist, ["term-not-durable", "configuration-rolled-back", "snapshot-cut-short"]),
    ("G14", Bug::CommitRegress, ["snapshot-installed", "paused-leader-superseded", "entries-regained"]),
    ("G15", Bug::CommitPriorTerm, ["whole-cluster-down", "duplicate-vote", "stale-leader-appended"]),
    ("G16", Bug::TermVoteNotPersisted, ["stale-command", "update-held-up", "rewrite-cut-short"]),
    ("G17", Bug::ReadQuorumMinusOne, ["snapshot-resumed", "lease-ran-out-in-pause", "leader-crashed"]),
    ("G18", Bug::SelfVoteAfterSend, ["transfer-started", "snapshot-cut-short", "retry-after-expiry"]),
    ("G19", Bug::AckLastIndex, ["lease-held-across-pause", "snapshot-cut-short", "priority-yielded"]),
    ("G20", Bug::ReadIndexByTermParity, ["lease-ran-out-in-pause", "transfer-succeeded", "duplicate-vote"]),
    ("G21", Bug::AckBeforePersist, ["group-quiet", "rewrite-cut-short", "heartbeat-saved"]),
    ("G22", Bug::LocalLeaderRead, ["stale-leader-refused-read", "retry-after-expiry", "update-over-limit"]),
    ("G23", Bug::LeaderSelfAckBeforePersist, ["too-many-unapplied", "lease-held-across-pause", "term-not-durable"]),
    ("G24", Bug::CommitRegress, ["rewrite-cut-short", "transfer-started", "snapshot-during-leader-change"]),
    ("G25", Bug::CommitPriorTerm, ["too-many-unapplied", "retry-after-expiry", "transfer-started"]),
    ("G26", Bug::TermVoteNotPersisted, ["write-retried", "joint-leader-crashed", "promotion-refused"]),
    ("G27", Bug::ReadQuorumMinusOne, ["leader-deaf", "snapshot-cut-short", "leader-reaches-one"]),
    ("G28", Bug::SelfVoteAfterSend, ["snapshot-under-partition", "transfer-received", "snapshot-cut-short"]),
    ("G29", Bug::AckLastIndex, ["leader-paused", "committed-before-own-sync", "promotion-refused"]),
    ("G30", Bug::ReadIndexByTermParity, ["session-expired", "configuration-rolled-back", "promotion-refused"]),
    ("G31", Bug::AckBeforePersist, ["durable-entries-truncated", "rewrite-cut-short", "node-returned"]),
    ("G32", Bug::LocalLeaderRead, ["leader-crashed-with-tail", "stale-command", "lease-held-across-pause"]),
    ("G33", Bug::LeaderSelfAckBeforePersist, ["rewritten-log-recovered", "lease-ran-out-in-pause", "leader-crashed"]),
    ("G34", Bug::CommitRegress, ["campaigned-by-order", "transfer-succeeded", "too-many-unapplied"]),
    ("G35", Bug::CommitPriorTerm, ["rewrite-cut-short", "leader-has-uncommitted-tail", "leader-mute"]),
    ("G36", Bug::TermVoteNotPersisted, ["lease-held-across-pause", "group-quiet", "target-refused"]),
    ("G37", Bug::ReadQuorumMinusOne, ["transfer-received", "rewritten-log-recovered", "write-retried"]),
    ("G38", Bug::SelfVoteAfterSend, ["mass-restart", "group-woken", "paused-leader-superseded"]),
    ("G39", Bug::AckLastIndex, ["partial-partition", "lease-held-across-pause", "leader-mute"]),
    ("G40", Bug::ReadIndexByTermParity, ["node-returned", "rewritten-log-recovered", "leader-mute"]),
    ("G41", Bug::AckBeforePersist, ["promotion-refused", "earlier-entry-appended", "lease-ran-out-in-pause"]),
    ("G42", Bug::LocalLeaderRead, ["retry-after-expiry", "split-vote", "partial-partition"]),
    ("G43", Bug::LeaderSelfAckBeforePersist, ["transfer-succeeded", "learner-promoted", "rewrite-cut-short"]),
    ("G44", Bug::CommitRegress, ["rewritten-log-recovered", "joint-inherited", "committed-before-own-sync"]),
    ("G45", Bug::CommitPriorTerm, ["session-expired", "learner-promoted", "rewritten-log-recovered"]),
    ("G46", Bug::TermVoteNotPersisted, ["command-too-large", "entries-batched", "disruption-prevented"]),
    ("G47", Bug::ReadQuorumMinusOne, ["promotion-refused", "lease-half-spent", "transfer-received"]),
    ("G48", Bug::SelfVoteAfterSend, ["crashed-before-sync", "rewrite-cut-short", "voter-demoted"]),
    ("G49", Bug::AckLastIndex, ["snapshot-cut-short", "two-leaders", "node-returned"]),
    ("G50", Bug::ReadIndexByTermParity, ["transfer-succeeded", "joint-leader-crashed", "lease-ran-out-in-pause"]),
    ("G51", Bug::AckBeforePersist, ["transfer-aborted", "quorum-regained", "rewrite-cut-short"]),
    ("G52", Bug::LocalLeaderRead, ["long-divergence", "lease-held", "promotion-refused"]),
    ("G53", Bug::LeaderSelfAckBeforePersist, ["update-over-limit", "rewrite-cut-short", "change-refused"]),
    ("G54", Bug::CommitRegress, ["lease-ran-out-in-pause", "figure-eight", "lease-held-across-pause"]),
    ("G55", Bug::CommitPriorTerm, ["lease-held-across-pause", "stale-node-rejoined", "entries-regained"]),
    ("G56", Bug::TermVoteNotPersisted, ["transfer-aborted", "restarted-with-tail", "snapshot-cut-short"]),
    ("G57", Bug::ReadQuorumMinusOne, ["lease-dropped", "promotion-refused", "joint-leader-crashed"]),
    ("G58", Bug::SelfVoteAfterSend, ["snapshot-cut-short", "pre-vote-lost", "paused-leader-superseded"]),
    ("G59", Bug::AckLastIndex, ["group-woken", "inherited-tail-committed", "rewrite-cut-short"]),
    ("G60", Bug::ReadIndexByTermParity, ["quorum-lost", "campaigned-by-order", "rewrite-cut-short"]),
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
    let mut all = CATALOGUE.iter().chain([&TERM_PARITY]);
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
