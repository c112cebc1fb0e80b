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
    }
}
