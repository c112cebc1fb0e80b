//! The names of `--consistency-models`, which are Elle's.
//!
//! The checker does not have all of these levels. One that it lacks lies between two that it has, in Elle's hierarchy:
//! a history that breaks the weaker breaks it, and one that keeps the stronger keeps it. Any other is left undecided.

use super::describe_unknown;
use checker::transactions::Level as Isolation;

/// A level by its name, with the checker's nearest ones. They are equal if the checker has this level.
#[derive(Clone, Copy, Debug)]
pub struct Level {
    pub(super) name: &'static str,
    pub(super) weaker: Isolation,
    pub(super) stronger: Isolation,
}

impl Level {
    /// Returns whether this level is known to forbid an anomaly that the stronger one does.
    pub(super) fn forbids(&self, anomaly: &str) -> bool {
        // Strong snapshot isolation allows only cycles with two anti-dependencies in a row. These kinds have none.
        let breaks_snapshots = ["G0", "G1", "G-single", "G-nonadjacent"]
            .iter()
            .any(|kind| anomaly.starts_with(kind));
        self.weaker == self.stronger || self.name == "strong-snapshot-isolation" && breaks_snapshots
    }
}

/// Names, a level that each of them implies, and a level that implies each of them.
const BETWEEN: &[(&[&str], Isolation, Isolation)] = &[
    (
        &["strong-snapshot-isolation"],
        Isolation::StrongSessionSnapshotIsolation,
        Isolation::StrictSerializable,
    ),
    (
        &["monotonic-atomic-view"],
        Isolation::ReadCommitted,
        Isolation::ReadAtomic,
    ),
    (
        &["strong-read-committed", "strong-PL-2"],
        Isolation::StrongSessionReadCommitted,
        Isolation::StrictSerializable,
    ),
    (
        &["strong-read-uncommitted", "strong-PL-1"],
        Isolation::ReadUncommitted,
        Isolation::StrictSerializable,
    ),
    (
        &["strong-session-read-uncommitted", "strong-session-PL-1"],
        Isolation::ReadUncommitted,
        Isolation::StrongSessionReadCommitted,
    ),
    (
        &[
            "cursor-stability",
            "PL-CS",
            "monotonic-view",
            "PL-2L",
            "consistent-view",
            "PL-2+",
            "forward-consistent-view",
            "PL-FCV",
            "monotonic-snapshot-read",
            "PL-MSR",
        ],
        Isolation::ReadCommitted,
        Isolation::SnapshotIsolation,
    ),
    (&["causal-cerone"], Isolation::ReadAtomic, Isolation::Causal),
    (
        &["update-atomic", "parallel-snapshot-isolation", "prefix"],
        Isolation::ReadAtomic,
        Isolation::SnapshotIsolation,
    ),
    (
        &["update-serializable", "PL-3U", "view-serializable", "1SR"],
        Isolation::ReadCommitted,
        Isolation::Serializable,
    ),
    (
        &["session-serializable", "sequential"],
        Isolation::ReadCommitted,
        Isolation::StrongSessionSerializable,
    ),
    (
        &["linearizable"],
        Isolation::StrictSerializable,
        Isolation::StrictSerializable,
    ),
];

/// Parses names that are separated by commas.
///
/// # Errors
/// Names the first unknown level, and the known ones.
pub fn parse_list(names: &'static str) -> Result<Vec<Level>, String> {
    names.split(',').map(str::trim).map(parse).collect()
}

fn parse(name: &'static str) -> Result<Level, String> {
    if let Ok(level) = name.parse() {
        return Ok(Level {
            name,
            weaker: level,
            stronger: level,
        });
    }
    if let Some(&(_, weaker, stronger)) = BETWEEN.iter().find(|(names, ..)| names.contains(&name)) {
        return Ok(Level { name, weaker, stronger });
    }
    let known: Vec<&str> = Isolation::ALL.iter().map(|level| level.name()).collect();
    Err(describe_unknown("level of isolation", name, &known))
}
