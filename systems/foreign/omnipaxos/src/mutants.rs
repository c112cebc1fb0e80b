//! Planted bugs: typical mistakes in driving such a library, each made in one place in the driver.

squall::planted_bugs! {
    /// A planted bug in the driver.
    pub enum Mutant {
        SentBeforeSync = "sent-before-sync", "messages are sent before the state they depend on is durable", breaks "decided-agrees";
        NotAtomic = "not-atomic", "a crash may keep only a prefix of an atomic batch", breaks "decided-agrees";
        PromiseForgotten = "promise-forgotten", "the ballot that was promised is not written", breaks "decided-agrees";
        RoundForgotten = "round-forgotten", "the ballot in which entries were accepted is not written", breaks "decided-agrees";
        OrderIgnored = "order-ignored", "messages are handled in arrival order, including duplicates", breaks "decided-agrees";
        ReadsLocally = "reads-locally", "a read is served from whatever the node has", breaks "linearizable";
        SyncForgotten = "sync-forgotten", "entries that replace the end of the log are not written", breaks "decided-agrees";
        AnsweredAtOnce = "answered-at-once", "a write is answered when it is proposed", breaks "linearizable";
        AppliedWhenAccepted = "applied-when-accepted", "entries are applied whether or not they are decided", breaks "decided-held";
        TrimmedWithoutState = "trimmed-without-state", "the log is trimmed, and the state that it led to is not written", breaks "panic";
        ConfigurationsMixed = "configurations-mixed", "messages of an earlier configuration reach the new instance", breaks "decided-agrees";
        StartForgotten = "start-forgotten", "the beginning of a new configuration is not written", breaks "decided-agrees";
        StartWithoutSessions = "start-without-sessions", "a new configuration gets the values but not the client sessions", breaks "linearizable";
    }
}
