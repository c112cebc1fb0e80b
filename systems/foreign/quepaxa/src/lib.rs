//! quepaxa 0.5 under Squall: a key-value service with sessions on a replicated log without elections. `node` drives the
//! library as its guide describes, and this file describes the system to Squall.

mod node;

use squall::kit::{self, Options};
use squall::prelude::*;

/// The adapter that describes the system to Squall.
#[derive(Clone, Copy, Debug)]
pub struct QuepaxaKv;

/// Registers the system. Doing this here compiles the code that runs it once, for the binary and all tests.
pub fn register() -> squall::Registered {
    QuepaxaKv.into()
}

impl System for QuepaxaKv {
    type Process = node::Server;

    kit::defaults! {
        service,
        inspect(service),
        decided,
        assumptions,
        bugs(
            SentBeforeSync, SnapshotNotWritten,
            AnsweredBeforeCommit = "answered-at-once",
            ReadOnLeadersWord = "reads-locally",
            SnapshotWithoutSessions;
            Mutant::PLANTED
        ),
    }

    fn name(&self) -> &'static str {
        "quepaxa"
    }

    fn about(&self) -> &'static str {
        "a key-value service with sessions on quepaxa 0.5"
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> (Options, Option<Mutant>) {
        (Options::of(cluster), Mutant::of(cluster))
    }

    fn settings(&self) -> &'static [Setting] {
        &[kit::SNAPSHOT_EVERY]
    }

    fn message_kinds(&self) -> &'static [&'static str] {
        &["library", "fetch", "snapshot"]
    }
}

squall::planted_bugs! {
    /// A mistake in driving this library in particular. The usual ones are planted in the kit.
    pub enum Mutant {
        RecordsForgotten = "records-forgotten", "a restarted replica gets no records", breaks "decided-agrees";
        LastRecordLost = "last-record-lost", "a restarted replica gets all records but the last", breaks "decided-agrees";
        CommitsAppliedAgain = "commits-applied-again", "slots that are committed again after a restart are applied again", breaks "decided-agrees";
        EmptySlotsSkipped = "empty-slots-skipped", "slots without entries are not counted", breaks "decided-agrees";
        SnapshotAlwaysTaken = "snapshot-always-taken", "a peer's snapshot replaces the state though the library has refused it", breaks "decided-agrees";
    }
}
