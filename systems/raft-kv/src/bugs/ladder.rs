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
    ("G61", Bug::AckBeforePersist, ["paused-leader-superseded", "long-divergence", "retry-after-expiry"]),
    ("G62", Bug::LocalLeaderRead, ["rewrite-cut-short", "leader-reaches-one", "joint-configuration"]),
    ("G63", Bug::LeaderSelfAckBeforePersist, ["group-quiet", "elected-under-partition", "lease-ran-out-in-pause"]),
    ("G64", Bug::CommitRegress, ["configuration-rolled-back", "duplicate-vote", "leader-paused"]),
    ("G65", Bug::CommitPriorTerm, ["retry-after-expiry", "transfer-succeeded", "rewritten-log-recovered"]),
    ("G66", Bug::TermVoteNotPersisted, ["joint-leader-crashed", "stale-leader-appended", "campaigned-by-order"]),
    ("G67", Bug::ReadQuorumMinusOne, ["rewrite-cut-short", "transfer-started", "leader-isolated"]),
    ("G68", Bug::SelfVoteAfterSend, ["long-divergence", "joint-leader-crashed", "write-retried"]),
    ("G69", Bug::AckLastIndex, ["entries-regained", "lease-held-across-pause", "transfer-started"]),
    ("G70", Bug::ReadIndexByTermParity, ["durable-entries-truncated", "group-woken", "update-held-up"]),
    ("G71", Bug::AckBeforePersist, ["entries-regained", "rewrite-cut-short", "window-filled"]),
    ("G72", Bug::LocalLeaderRead, ["snapshot-installed", "rewrite-cut-short", "group-quiet"]),
    ("G73", Bug::LeaderSelfAckBeforePersist, ["lease-held-across-pause", "joint-leader-crashed", "stale-append-refused"]),
    ("G74", Bug::CommitRegress, ["stale-node-rejoined", "transfer-succeeded", "paused-leader-superseded"]),
    ("G75", Bug::CommitPriorTerm, ["two-leaders", "promotion-refused", "snapshot-cut-short"]),
    ("G76", Bug::TermVoteNotPersisted, ["too-many-unapplied", "priority-yielded", "two-leaders"]),
    ("G77", Bug::ReadQuorumMinusOne, ["whole-cluster-down", "learner-promoted", "snapshot-cut-short"]),
    ("G78", Bug::SelfVoteAfterSend, ["heartbeat-saved", "members-refused", "update-held-up"]),
    ("G79", Bug::AckLastIndex, ["snapshot-cut-short", "learner-promoted", "served-from-tail"]),
    ("G80", Bug::ReadIndexByTermParity, ["group-quiet", "leader-deaf", "torn-tail-recovered"]),
    ("G81", Bug::AckBeforePersist, ["too-many-unapplied", "read-by-lease", "stale-leader-refused-read"]),
    ("G82", Bug::LocalLeaderRead, ["paused-leader-superseded", "quorum-regained", "duplicate-vote"]),
    ("G83", Bug::LeaderSelfAckBeforePersist, ["joint-under-partition", "rewritten-log-recovered", "transfer-succeeded"]),
    ("G84", Bug::CommitRegress, ["removed-node-campaigned", "duplicate-vote", "retry-after-expiry"]),
    ("G85", Bug::CommitPriorTerm, ["snapshot-replaced-tail", "group-woken", "leader-deaf"]),
    ("G86", Bug::TermVoteNotPersisted, ["lease-held-across-pause", "quorum-lost", "transfer-received"]),
    ("G87", Bug::ReadQuorumMinusOne, ["transfer-aborted", "snapshot-installed", "figure-eight"]),
    ("G88", Bug::SelfVoteAfterSend, ["entries-regained", "read-forwarded", "joint-inherited"]),
    ("G89", Bug::AckLastIndex, ["configuration-rolled-back", "leader-crashed-with-tail", "too-many-unapplied"]),
    ("G90", Bug::ReadIndexByTermParity, ["snapshot-resumed", "paused-leader-superseded", "partial-partition"]),
    ("G91", Bug::AckBeforePersist, ["stale-leader-appended", "group-woken", "entries-regained"]),
    ("G92", Bug::LocalLeaderRead, ["group-quiet", "configuration-rolled-back", "lease-dropped"]),
    ("G93", Bug::LeaderSelfAckBeforePersist, ["rewritten-log-recovered", "transfer-received", "snapshot-cut-short"]),
    ("G94", Bug::CommitRegress, ["split-vote", "retry-after-expiry", "crashed-before-sync"]),
    ("G95", Bug::CommitPriorTerm, ["quorum-regained", "two-leaders", "rewrite-cut-short"]),
    ("G96", Bug::TermVoteNotPersisted, ["paused-leader-superseded", "long-divergence", "leader-reaches-one"]),
    ("G97", Bug::ReadQuorumMinusOne, ["lease-held-across-pause", "update-over-limit", "joint-configuration"]),
    ("G98", Bug::SelfVoteAfterSend, ["leader-crashed", "transfer-aborted", "joint-leader-crashed"]),
    ("G99", Bug::AckLastIndex, ["transfer-aborted", "promotion-refused", "rewritten-log-recovered"]),
    ("G100", Bug::ReadIndexByTermParity, ["paused-leader-superseded", "joint-inherited", "priority-yielded"]),
    ("G101", Bug::AckBeforePersist, ["whole-cluster-down", "snapshot-resumed", "paused-leader-superseded"]),
    ("G102", Bug::LocalLeaderRead, ["snapshot-cut-short", "voter-demoted", "two-leaders"]),
    ("G103", Bug::LeaderSelfAckBeforePersist, ["rewrite-cut-short", "paused-leader-superseded", "served-from-tail"]),
    ("G104", Bug::CommitRegress, ["members-refused", "duplicate-vote", "stale-leader-refused-read"]),
    ("G105", Bug::CommitPriorTerm, ["group-woken", "rewrite-cut-short", "entries-batched"]),
    ("G106", Bug::TermVoteNotPersisted, ["voter-demoted", "snapshot-resumed", "paused-leader-superseded"]),
    ("G107", Bug::ReadQuorumMinusOne, ["rewritten-log-recovered", "leader-mute", "read-by-follower"]),
    ("G108", Bug::SelfVoteAfterSend, ["too-many-unapplied", "lease-half-spent", "long-divergence"]),
    ("G109", Bug::AckLastIndex, ["session-expired", "lease-held-across-pause", "joint-configuration"]),
    ("G110", Bug::ReadIndexByTermParity, ["group-woken", "snapshot-during-leader-change", "lease-dropped"]),
    ("G111", Bug::AckBeforePersist, ["retry-after-expiry", "leader-reaches-one", "disruption-prevented"]),
    ("G112", Bug::LocalLeaderRead, ["transfer-aborted", "snapshot-during-leader-change", "read-by-lease"]),
    ("G113", Bug::LeaderSelfAckBeforePersist, ["promotion-refused", "stale-node-rejoined", "lease-half-spent"]),
    ("G114", Bug::CommitRegress, ["promotion-refused", "figure-eight", "update-held-up"]),
    ("G115", Bug::CommitPriorTerm, ["configuration-rolled-back", "rewritten-log-recovered", "leader-removed-itself"]),
    ("G116", Bug::TermVoteNotPersisted, ["leader-deaf", "stale-node-rejoined", "rewrite-cut-short"]),
    ("G117", Bug::ReadQuorumMinusOne, ["retry-after-expiry", "crashed-before-sync", "stale-leader-appended"]),
    ("G118", Bug::SelfVoteAfterSend, ["leader-mute", "too-many-unapplied", "quorum-lost"]),
    ("G119", Bug::AckLastIndex, ["promotion-refused", "lease-half-spent", "lease-ran-out-in-pause"]),
    ("G120", Bug::ReadIndexByTermParity, ["read-by-lease", "promotion-refused", "reads-batched"]),
    ("G121", Bug::AckBeforePersist, ["rewrite-cut-short", "elected-under-partition", "joint-under-partition"]),
    ("G122", Bug::LocalLeaderRead, ["snapshot-under-partition", "served-from-tail", "paused-leader-superseded"]),
    ("G123", Bug::LeaderSelfAckBeforePersist, ["joint-inherited", "group-woken", "figure-eight"]),
    ("G124", Bug::CommitRegress, ["heartbeat-saved", "entries-regained", "lease-ran-out-in-pause"]),
    ("G125", Bug::CommitPriorTerm, ["read-by-lease", "joint-leader-crashed", "rewrite-cut-short"]),
    ("G126", Bug::TermVoteNotPersisted, ["transfer-aborted", "paused-leader-superseded", "snapshot-replaced-tail"]),
    ("G127", Bug::ReadQuorumMinusOne, ["leader-crashed", "snapshot-under-partition", "too-many-unapplied"]),
    ("G128", Bug::SelfVoteAfterSend, ["long-divergence", "voter-demoted", "write-retried"]),
    ("G129", Bug::AckLastIndex, ["snapshot-under-partition", "campaigned-by-order", "learner-promoted"]),
    ("G130", Bug::ReadIndexByTermParity, ["rewrite-cut-short", "group-quiet", "pre-vote-lost"]),
    ("G131", Bug::AckBeforePersist, ["durable-entries-truncated", "too-many-unapplied", "lease-ran-out-in-pause"]),
    ("G132", Bug::LocalLeaderRead, ["split-vote", "rewrite-cut-short", "transfer-succeeded"]),
    ("G133", Bug::LeaderSelfAckBeforePersist, ["snapshot-installed", "lease-held-across-pause", "stale-append-refused"]),
    ("G134", Bug::CommitRegress, ["leader-reaches-one", "too-many-unapplied", "quorum-regained"]),
    ("G135", Bug::CommitPriorTerm, ["stale-command", "rewritten-log-recovered", "group-woken"]),
    ("G136", Bug::TermVoteNotPersisted, ["transfer-aborted", "paused-leader-superseded", "snapshot-installed"]),
    ("G137", Bug::ReadQuorumMinusOne, ["retry-after-expiry", "partial-partition", "removed-node-campaigned"]),
    ("G138", Bug::SelfVoteAfterSend, ["mass-restart", "lease-held-across-pause", "leader-reaches-one"]),
    ("G139", Bug::AckLastIndex, ["voter-demoted", "stale-leader-refused-read", "priority-yielded"]),
    ("G140", Bug::ReadIndexByTermParity, ["transfer-received", "snapshot-cut-short", "committed-before-own-sync"]),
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
