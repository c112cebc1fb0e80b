//! The names that a run writes into its trace and that the tools reading a trace recognise.
//!
//! Those tools cannot see the engine, so both sides take the names from here.

use std::collections::BTreeSet;
use std::sync::{OnceLock, PoisonError, RwLock};

/// The property that a client's view of the store is linearizable.
pub const LINEARIZABLE: &str = "linearizable";

/// The property that the cluster recovers once the faults end.
pub const RECOVERS: &str = "recovers";

/// The property that writes succeed while a healthy, connected majority exists.
pub const PROGRESS: &str = "progress";

/// The property that a follower catches up under load, if its link can carry that load.
pub const CATCH_UP: &str = "catch-up";

/// The property that no situation of `[expect] never` is reached.
pub const MUST_NOT_HAPPEN: &str = "must-not-happen";

/// The property that a node in another process or sandbox writes only what its protocol allows.
pub const LINE_PROTOCOL: &str = "line-protocol";

/// The property that a figure of a whole run, such as its messages for each operation, keeps within a bound.
pub const THRESHOLD: &str = "threshold";

/// The property that a run neither takes down its process nor has to be given up.
pub const PROCESS: &str = "process";

/// The property that no sanitizer reports an error in a real program.
pub const SANITIZER: &str = "sanitizer";

/// What stands in place of a property if a cluster has not come up before its run.
pub const BOOT: &str = "boot";

/// The kind of event that holds one event of a cluster's boot.
pub const BOOT_EVENT: &str = "squall:boot-event";

/// The kind of event that follows those of a boot which has succeeded.
pub const BOOTED: &str = "squall:booted";

/// What stands in place of a property if the code under test has done something that cannot be simulated.
pub const UNSUPPORTED: &str = "unsupported";

/// The text field with which a host, such as that of Tokio, says in an event of its own how it has disturbed a process.
/// A field `nanoseconds` may say for how long.
pub const DISTURBANCE: &str = "disturbance";

/// The kind of event with which a host tells of a strike at a call. It has the fields `call`, `do` and `name`.
pub const CALL_STRUCK: &str = "call-struck";

/// The event in which a real server enters the function of a situation. Its fields are `process` and `function`.
pub const FUNCTION_ENTERED: &str = "function-entered";

/// What the breach of a conformance check is called.
pub const BEHAVIOUR_CHANGED: &str = "behaviour changed";

/// What the engine's registry of systems answers for those who cannot depend on it.
#[derive(Clone, Copy, Debug)]
pub struct SystemLookup {
    /// Answers [`is_conformance`].
    pub is_conformance: fn(&str) -> bool,
    /// Answers [`describe_bug`].
    pub describe_bug: fn(&str) -> Option<&'static str>,
}

static LOOKUP: OnceLock<SystemLookup> = OnceLock::new();

/// Connects this module to the registry. The engine calls this when a system is registered; the first call wins.
pub fn set_lookup(lookup: SystemLookup) {
    LOOKUP.get_or_init(|| lookup);
}

/// Returns whether this program knows the property as a conformance check. Failures and traces record only its name,
/// so those that were stored before it was marked are told apart too.
pub fn is_conformance(property: &str) -> bool {
    LOOKUP.get().is_some_and(|lookup| (lookup.is_conformance)(property))
}

/// Returns the description of a planted bug, if a system of this program has it. A trace records only the id.
pub fn describe_bug(id: &str) -> Option<&'static str> {
    (LOOKUP.get()?.describe_bug)(id)
}

/// Returns a copy of `name` that lives as long as the process. Each distinct name is stored once, and never freed.
pub fn intern(name: &str) -> &'static str {
    static NAMES: RwLock<BTreeSet<&'static str>> = RwLock::new(BTreeSet::new());
    let mut names = NAMES.write().unwrap_or_else(PoisonError::into_inner);
    names.get(name).copied().unwrap_or_else(|| {
        let name = &*Box::leak(name.into());
        names.insert(name);
        name
    })
}

/// How the schema of a system file begins.
pub const SERVERS_SCHEMA: &str = "squall-system/";

/// Strips what differs between machines from a path in Cargo's registry or in the standard library.
pub fn portable_path(file: &str) -> &str {
    let after = |marker: &str| file.split_once(marker)?.1.split_once('/').map(|(_, rest)| rest);
    after("/registry/src/").or_else(|| after("/rustc/")).unwrap_or(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_the_same_on_every_machine() {
        assert_eq!(
            portable_path("/home/me/.cargo/registry/src/index.crates.io-1/toml-1.0/src/a.rs"),
            "toml-1.0/src/a.rs"
        );
        assert_eq!(
            portable_path("/rustc/abc/library/core/src/a.rs"),
            "library/core/src/a.rs"
        );
        assert_eq!(portable_path("raft-core/src/raft.rs"), "raft-core/src/raft.rs");
    }
}
