//! Planted bugs: typical mistakes in driving such a library, each made in one place in the driver.

squall::planted_bugs! {
    /// A planted bug in the driver.
    pub enum Mutant {
        SentBeforeSync = "sent-before-sync", "messages are sent, and entries count, before the writes are durable", breaks "committed-durable";
        ReadyOutOfOrder = "ready-out-of-order", "a `Ready` that needs no sync overtakes one before it that does", breaks "committed-durable";
        VoteForgotten = "vote-forgotten", "the term is written and the vote is not", breaks "one-durable-vote";
        AppliedIsCommitted = "applied-is-committed", "a restarted server claims to have applied all committed entries, but has only its snapshot", breaks "apply-order";
        EmptyEntriesSkipped = "empty-entries-skipped", "entries without data are skipped, as in the loop that the documentation shows: a joint configuration is never left", breaks "recovers";
        AnsweredBeforeCommit = "answered-before-commit", "a write is answered when it is proposed", breaks "linearizable";
        ReadBeforeApplied = "read-before-applied", "a read is served before its read index is applied", breaks "linearizable";
        SnapshotWithoutSessions = "snapshot-without-sessions", "a snapshot has the values but not the client sessions", breaks "linearizable";
        SnapshotOfFounders = "snapshot-of-founders", "a snapshot lists the founding members", breaks "panic";
        SnapshotNotWritten = "snapshot-not-written", "a leader's snapshot is installed and not written", breaks "committed-immutable";
        ReadOnLeadersWord = "read-on-leaders-word", "a leader serves reads itself, without asking a quorum", breaks "linearizable";
        AnySnapshotSent = "any-snapshot-sent", "the last snapshot is sent to any node that needs one, even if it does not list that node", breaks "recovers";
        SnapshotUnreported = "snapshot-unreported", "the library is not told the outcome of a snapshot that it sent", breaks "recovers";
    }
}
