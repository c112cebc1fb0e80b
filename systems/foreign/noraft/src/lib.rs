//! noraft 0.7 under Squall: a key-value service with sessions on a third-party Raft, which is a state machine without
//! storage, time or randomness. `node` drives the library as documented, and this file describes the system to Squall.

mod log;
mod message;
mod node;
mod observer;

use squall::{kit, kit::Options, prelude::*};

/// The adapter that describes the system to Squall.
pub struct NoraftKv;

/// Registers the system. Doing this here compiles the code that runs it once, for the binary and all tests.
pub fn register() -> squall::Registered {
    NoraftKv.into()
}

impl System for NoraftKv {
    type Process = node::Server;

    kit::defaults! {
        service(members, campaign), inspect(service), logbook(book), members(book), assumptions,
        properties("legal-roles", "configuration-of-log", "quorum-overlap", "election-restriction",
            "elected-by-quorum", "acknowledged-durable", "committed-acknowledged"),
        bugs(SentBeforeSync, TermForgotten, OwnEntriesForgotten, SnapshotNotWritten, AnsweredBeforeCommit,
            ReadOnLeadersWord, SnapshotWithoutSessions; Mutant::PLANTED),
    }

    fn name(&self) -> &'static str {
        "noraft"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on noraft 0.7"
    }

    fn scenarios(&self) -> Vec<(&'static str, &'static str)> {
        let own = [("members", include_str!("../scenarios/members.toml"))];
        [squall::scenario::FOR_ANY_SYSTEM, &own].concat()
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> (Options, Settings, Option<Mutant>) {
        (Options::of(cluster), Settings::of(cluster), Mutant::of(cluster))
    }

    fn settings(&self) -> &'static [Setting] {
        Settings::ALL
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &message::KINDS
    }
}

kit::settings! {
    pub struct Settings {
        snapshot_every: count = kit::SNAPSHOT_EVERY;
        /// messages that arrive during a sync are all handled before any action is executed, as documented
        merges_messages: flag(false);
        /// like `merges_messages`, but entries are stored before a message of a later term can replace them
        merges_safely: flag(false), drawn [false, true];
        /// entries are sent to peers before they are durable on the leader
        broadcasts_early: flag(false), drawn [false, true];
        /// a read waits until the leader has committed an entry of its own term, which `Node::heartbeat` omits
        reads_after_own_entry: flag(true);
        /// vote requests flagged by `could_be_disruptive_request_vote` are ignored
        ignores_disruption: flag(true);
        /// a non-voter ignores no vote request; otherwise one that missed its promotion never votes
        non_voters_vote: flag(true);
    }
}

squall::planted_bugs! {
    /// A mistake in driving this library in particular. The usual ones are the kit's.
    pub enum Mutant {
        AppliedWhenAppended = "applied-when-appended", "log entries are applied, committed or not", breaks "apply-order";
        CommandsByIndex = "commands-by-index", "a command is looked up by the index of its entry alone, without the term", breaks "state-machine-safety";
        AppliedAsShown = "applied-as-shown", "applying starts at the last applied entry, as in the loop that the documentation shows", breaks "apply-order";
    }
}
