//! Planted bugs, used to check that Squall finds them.

squall::planted_bugs! {
    /// A planted bug, which omits one step of the protocol.
    pub enum Mutant {
        ReadWithoutWriteBack = "read-without-write-back", "a read returns its value without writing it back", breaks "linearizable";
        WriteWithoutQuery = "write-without-query", "a write skips the query and derives its tag locally", breaks "linearizable";
        HalfQuorum = "half-quorum", "half of the replicas count as a majority", breaks "linearizable";
        StoredBeforeSync = "stored-before-sync", "a replica acknowledges a value before it is durable", breaks "linearizable";
        OlderOverwrites = "older-overwrites", "a replica stores the last value to arrive, even an older one", breaks "tags-grow";
        TagsRepeated = "tags-repeated", "two writes of one node may have the same tag", breaks "linearizable";
        VolatileIsKept = "volatile-is-kept", "a read ends after one round although the value is not yet durable on the replicas that replied", breaks "linearizable";
    }
}
