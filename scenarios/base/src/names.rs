//! The names that a run writes into its trace and that the tools reading a trace recognise.
//!
//! Those tools cannot see the engine, so both sides take the names from here.

use std::sync::OnceLock;

/// The property that a client's view of the store is linearizable.
pub const LINEARIZABLE: &str = "linearizable";

/// The property that the cluster recovers once the faults end.
pub const RECOVERS: &str = "recovers";

/// The property that no situation of `[expect] never` is reached.
pub const MUST_NOT_HAPPEN: &str = "must-not-happen";

/// Looks up the description of a planted bug by its id.
pub type BugLookup = fn(&str) -> Option<&'static str>;

static BUG_LOOKUP: OnceLock<BugLookup> = OnceLock::new();

/// Sets where [`describe_bug`] looks. The engine calls this when a system is registered; the first call wins.
pub fn set_bug_lookup(lookup: BugLookup) {
    BUG_LOOKUP.get_or_init(|| lookup);
}

/// Returns the description of a planted bug, if a system of this program has it. A trace records only the id.
pub fn describe_bug(id: &str) -> Option<&'static str> {
    BUG_LOOKUP.get().and_then(|lookup| lookup(id))
}
