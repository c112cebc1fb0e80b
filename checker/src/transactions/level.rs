//! The names of all isolation levels, and what each requires. `dependencies` turns the requirements into a graph.

use std::fmt;
use std::str::FromStr;

/// An isolation level. The levels are ordered as in [`ALL`](Self::ALL).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Level {
    /// No cycle of write-write dependencies between committed transactions (Adya 1999, PL-1: no G0). A read may see
    /// whatever any transaction wrote.
    ReadUncommitted,
    /// No aborted or intermediate reads, and no cycles of write-write and write-read dependencies (Adya 1999, PL-2: no
    /// G0, G1).
    ReadCommitted,
    /// Read committed, with a commit order that respects each client's order. This is Elle's level of that name.
    StrongSessionReadCommitted,
    /// Read committed as AWDIT defines it (Møldrup and Pavlogiannis 2025). The commit order respects each client's
    /// order. A transaction reads its own writes and, once it has read from another, nothing that the other overwrote.
    MonotonicReadCommitted,
    /// Read committed, and a reader that sees one write of a transaction sees them all (Bailis et al. 2014; Biswas and
    /// Enea 2019).
    ReadAtomic,
    /// Read atomic as AWDIT defines it. The commit order respects each client's order, and a transaction sees all
    /// earlier ones of its client.
    StrongSessionReadAtomic,
    /// Read atomic, and a reader that sees a transaction also sees everything it depends on through reads or session
    /// order (Biswas and Enea 2019).
    Causal,
    /// Each transaction reads from one snapshot, and transactions that write the same key do not overlap (Adya 1999,
    /// PL-SI; Cerone and Gotsman 2018, without session order).
    SnapshotIsolation,
    /// Snapshot isolation that respects each client's order.
    StrongSessionSnapshotIsolation,
    /// No G1 and no G2-item (Adya 1999, PL-2.99). Only reads by a predicate tell it from serializability, and a history
    /// has none.
    RepeatableRead,
    /// The transactions have a serial order (Papadimitriou 1979; Adya 1999, PL-3).
    Serializable,
    /// The serial order also respects each client's order.
    StrongSessionSerializable,
    /// The serial order also respects real time.
    StrictSerializable,
}

impl Level {
    /// All levels. None comes before one that it implies.
    pub const ALL: &'static [Level] = &[
        Level::ReadUncommitted,
        Level::ReadCommitted,
        Level::StrongSessionReadCommitted,
        Level::MonotonicReadCommitted,
        Level::ReadAtomic,
        Level::StrongSessionReadAtomic,
        Level::Causal,
        Level::SnapshotIsolation,
        Level::StrongSessionSnapshotIsolation,
        Level::RepeatableRead,
        Level::Serializable,
        Level::StrongSessionSerializable,
        Level::StrictSerializable,
    ];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    /// Returns the name, followed by Elle's other names for the same level.
    fn names(self) -> &'static [&'static str] {
        match self {
            Level::ReadUncommitted => &["read-uncommitted", "PL-1"],
            Level::ReadCommitted => &["read-committed", "PL-2"],
            Level::StrongSessionReadCommitted => &["strong-session-read-committed", "strong-session-PL-2"],
            Level::MonotonicReadCommitted => &["monotonic-read-committed"],
            Level::ReadAtomic => &["read-atomic"],
            Level::StrongSessionReadAtomic => &["strong-session-read-atomic"],
            Level::Causal => &["causal"],
            Level::SnapshotIsolation => &["snapshot-isolation", "PL-SI"],
            Level::StrongSessionSnapshotIsolation => &["strong-session-snapshot-isolation"],
            Level::RepeatableRead => &["repeatable-read", "PL-2.99"],
            Level::Serializable => &["serializable", "PL-3", "conflict-serializable"],
            Level::StrongSessionSerializable => &["strong-session-serializable"],
            Level::StrictSerializable => &["strict-serializable", "PL-SS", "strong-serializable"],
        }
    }

    /// Returns whether the verdict depends on which transactions returned before others were called.
    pub fn uses_real_time(self) -> bool {
        self == Level::StrictSerializable
    }

    /// Returns whether the level orders the transactions of each client. Strict serializability does so only through
    /// [real time](Self::uses_real_time).
    pub fn uses_session_order(self) -> bool {
        matches!(
            self,
            Level::StrongSessionReadCommitted
                | Level::MonotonicReadCommitted
                | Level::StrongSessionReadAtomic
                | Level::Causal
                | Level::StrongSessionSnapshotIsolation
                | Level::StrongSessionSerializable
        )
    }

    /// Returns whether a transaction reads and writes at two separate points in time.
    pub(super) fn is_snapshot(self) -> bool {
        matches!(self, Level::SnapshotIsolation | Level::StrongSessionSnapshotIsolation)
    }

    /// Returns whether a read must precede the write that overwrites its version.
    pub(super) fn has_anti_dependencies(self) -> bool {
        self >= Level::SnapshotIsolation
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The error returned for an unknown isolation level name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no isolation level is called {0:?}")]
pub struct UnknownLevel(String);

/// Accepts a level's name and Elle's other names for it, in any letter case and with or without a keyword's colon.
impl FromStr for Level {
    type Err = UnknownLevel;

    fn from_str(text: &str) -> Result<Self, UnknownLevel> {
        let name = text.strip_prefix(':').unwrap_or(text);
        let is_named = |level: &Level| level.names().iter().any(|known| known.eq_ignore_ascii_case(name));
        let level = Level::ALL.iter().copied().find(is_named);
        level.ok_or_else(|| UnknownLevel(text.to_owned()))
    }
}
