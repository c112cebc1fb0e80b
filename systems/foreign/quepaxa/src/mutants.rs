//! Planted bugs: typical mistakes in driving such a library, each made in one place in the driver.

squall::planted_bugs! {
    /// A planted bug in the driver.
    pub enum Mutant {
        SentBeforeSync = "sent-before-sync", "the messages of a `Persist` leave before its records are durable", breaks "decided-agrees";
        RecordsForgotten = "records-forgotten", "a restarted replica gets no records", breaks "decided-agrees";
        LastRecordLost = "last-record-lost", "a restarted replica gets all records but the last", breaks "decided-agrees";
        CommitsAppliedAgain = "commits-applied-again", "slots that are committed again after a restart are applied again", breaks "decided-agrees";
        EmptySlotsSkipped = "empty-slots-skipped", "slots without entries are not counted", breaks "decided-agrees";
        AnsweredAtOnce = "answered-at-once", "a write is answered when it is proposed", breaks "linearizable";
        ReadsLocally = "reads-locally", "a read is served without a read barrier", breaks "linearizable";
        SnapshotWithoutSessions = "snapshot-without-sessions", "a snapshot has the values but not the client sessions", breaks "linearizable";
        SnapshotAlwaysTaken = "snapshot-always-taken", "a peer's snapshot replaces the state though the library has refused it", breaks "decided-agrees";
        SnapshotNotWritten = "snapshot-not-written", "a peer's snapshot is installed and not written", breaks "decided-agrees";
    }
}
