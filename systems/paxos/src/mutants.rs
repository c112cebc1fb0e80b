//! Planted bugs, used to check that Squall finds them.

squall::planted_bugs! {
    /// A planted bug, which omits one step of the protocol.
    pub enum Mutant {
        PromiseForgotten = "promise-forgotten", "an acceptor forgets its promise when it restarts", breaks "agreement";
        PromiseBroken = "promise-broken", "an acceptor accepts in lower ballots than it has promised", breaks "agreement";
        PromiseSaysNothing = "promise-says-nothing", "a promise omits the values that the acceptor has accepted", breaks "agreement";
        AcceptedBeforeDurable = "accepted-before-durable", "an acceptor acknowledges a value before it is durable", breaks "agreement";
        HalfQuorum = "half-quorum", "half of the acceptors count as a majority", breaks "agreement";
        LowestBallotWins = "lowest-ballot-wins", "a proposer takes over the value of the lowest ballot, not of the highest", breaks "agreement";
        BallotUsedAgain = "ballot-used-again", "a proposer reuses its ballot after a restart", breaks "agreement";
        BallotsMixed = "ballots-mixed", "a value counts as chosen when a majority has accepted something, even in different ballots", breaks "agreement";
        CountedTwice = "counted-twice", "an acceptor that answers twice is counted twice", breaks "agreement";
        GapSkipped = "gap-skipped", "a learner skips a slot whose value it does not know", breaks "linearizable";
        CarriedOutTwice = "carried-out-twice", "a command that was chosen in two slots is applied twice", breaks "linearizable";
        ReadsAlone = "reads-alone", "a proposer answers reads without contacting other nodes", breaks "linearizable";
    }
}
