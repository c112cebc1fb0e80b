//! Planted bugs, used to check that Squall finds them.

squall::planted_bugs! {
    /// A planted bug, which omits one step of the protocol.
    pub enum Mutant {
        JoinedForgotten = "joined-forgotten", "a node forgets which view it joined when it restarts", breaks "answered-is-kept";
        HalfAgrees = "half-agrees", "half of the witnesses count as a majority", breaks "answered-is-kept";
        EarliestViewCounts = "earliest-view-counts", "a new primary takes the state of the earliest view that it hears of, not of the latest", breaks "answered-is-kept";
        StateOfAnybody = "state-of-anybody", "a new primary takes the state of a node that was not a member of the latest view", breaks "answered-is-kept";
        ServesUnagreed = "serves-unagreed", "a primary serves before a majority has agreed to its view", breaks "answered-is-kept";
        OldViewGoesOn = "old-view-goes-on", "a backup that has joined a later view still applies the old primary's operations", breaks "answered-is-kept";
        OneCopyIsEnough = "one-copy-is-enough", "a primary answers when one disk has the operation, not all members'", breaks "answered-is-kept";
        KeptBeforeDurable = "kept-before-durable", "a backup acknowledges an operation before it is durable", breaks "answered-is-kept";
        AdoptedAgain = "adopted-again", "a late copy of the initial state overwrites the operations applied since", breaks "linearizable";
        GapIgnored = "gap-ignored", "a backup skips operations that it has not received", breaks "answered-is-kept";
        SessionsLeftBehind = "sessions-left-behind", "the state is handed over without the client sessions", breaks "linearizable";
        CarriedOutTwice = "carried-out-twice", "an operation that a client retries is applied again", breaks "linearizable";
        ReadsAlone = "reads-alone", "a primary answers reads without asking its backups", breaks "linearizable";
    }
}
