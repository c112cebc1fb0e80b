//! Planted bugs: typical mistakes in embedding this library, each made in one place in the driver.

squall::planted_bugs! {
    /// A planted bug in the driver.
    pub enum Mutant {
        FlushedBeforeSync = "flushed-before-sync", "the callback of `append` is called before the sync", breaks "committed-durable";
        VoteNotSynced = "vote-not-synced", "`save_vote` returns without a sync", breaks "one-durable-vote";
        VoteForgotten = "vote-forgotten", "the vote is kept in memory only", breaks "monotonic-term";
        TruncationNotWritten = "truncation-not-written", "truncated entries stay on disk until they are overwritten", breaks "panic";
        SnapshotNotWritten = "snapshot-not-written", "snapshots are kept in memory only, while the log is purged", breaks "index-order";
        SnapshotWithoutMembers = "snapshot-without-members", "a snapshot omits the membership", breaks "state-determinism";
        SnapshotWithoutSessions = "snapshot-without-sessions", "a snapshot omits the client sessions", breaks "state-determinism";
        ReadOnLeadersWord = "read-on-leaders-word", "a read is served if `is_leader` is true", breaks "linearizable";
        ReadBeforeApplied = "read-before-applied", "a read gets its `Linearizer` and does not await it", breaks "linearizable";
        TimeoutAsSuccess = "timeout-as-success", "an append that gets no response counts as delivered", breaks "committed-durable";
    }
}
