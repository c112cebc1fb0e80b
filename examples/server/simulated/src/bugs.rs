//! The server's mistakes, as planted bugs.

use raft_server::Mistake;

squall::planted_bugs! {
    /// A planted bug.
    pub(crate) enum Bug {
        ReplyBeforeSync = "reply-before-sync", "a write is acknowledged while its sync is under way", breaks "linearizable";
        NoDirectorySync = "no-directory-sync", "the directory is not synced after the log file is replaced", breaks "linearizable";
        ShortRead = "short-read", "one call of `read` is taken to return the whole log file", breaks "keeps-running";
        NoReconnect = "no-reconnect", "a connection to a peer that breaks is not made again", breaks "recovers";
        CancelledCall = "cancelled-call", "a client takes the answer to a cancelled call for that of the next", breaks "linearizable";
        DroppedError = "dropped-error", "the error of a sync is ignored", breaks "recovers";
        DamageAsTorn = "damage-as-torn", "a log that ends before its mark is taken for a torn one", breaks "linearizable";
        NoIdentity = "no-identity", "a node with other founders is taken to be of this cluster", breaks "linearizable";
        HastyFounding = "hasty-founding", "nodes with empty directories found a cluster without the third", breaks "linearizable";
        SkippedField = "skipped-field", "an old version applies a command without the field that it lacks", breaks "linearizable";
    }
}

impl Bug {
    pub(crate) fn to_mistake(self) -> Option<Mistake> {
        Some(match self {
            Self::ReplyBeforeSync => Mistake::ReplyBeforeSync,
            Self::NoDirectorySync => Mistake::NoDirectorySync,
            Self::ShortRead => Mistake::ShortRead,
            Self::NoReconnect => Mistake::NoReconnect,
            Self::CancelledCall => Mistake::CancelledCall,
            Self::DroppedError => Mistake::DroppedError,
            Self::DamageAsTorn => Mistake::DamageAsTorn,
            Self::NoIdentity => Mistake::NoIdentity,
            Self::HastyFounding => Mistake::HastyFounding,
            // This one is in the machine: see `versions`.
            Self::SkippedField => return None,
        })
    }
}
