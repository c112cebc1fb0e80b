//! Planted bugs: typical mistakes in driving such a library, each made in one place in the driver.

squall::planted_bugs! {
    /// A planted bug in the driver.
    pub enum Mutant {
        SentBeforeSync = "sent-before-sync", "messages are sent before the state they depend on is durable", breaks "committed-durable";
        TermForgotten = "term-forgotten", "term and vote are not written", breaks "monotonic-term";
        OwnEntriesForgotten = "own-entries-forgotten", "a leader sends its entries and does not write them", breaks "committed-immutable";
        AppliedWhenAppended = "applied-when-appended", "log entries are applied, committed or not", breaks "apply-order";
        CommandsByIndex = "commands-by-index", "a command is looked up by the index of its entry alone, without the term", breaks "state-machine-safety";
        AppliedAsShown = "applied-as-shown", "applying starts at the last applied entry, as in the loop that the documentation shows", breaks "apply-order";
        AnsweredBeforeCommit = "answered-before-commit", "a write is answered when it is proposed", breaks "linearizable";
        ReadOnLeadersWord = "read-on-leaders-word", "a leader serves reads without hearing from a quorum", breaks "linearizable";
        SnapshotWithoutSessions = "snapshot-without-sessions", "a snapshot has the values but not the client sessions", breaks "state-determinism";
        SnapshotNotWritten = "snapshot-not-written", "a leader's snapshot is installed and not written", breaks "committed-immutable";
    }
}
