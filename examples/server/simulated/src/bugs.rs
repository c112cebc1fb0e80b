//! The server's mistakes, as planted bugs.

use kv_server::Mistake;

squall::planted_bugs! {
    /// A planted bug.
    pub(crate) enum Bug {
        ReplyBeforeSync = "reply-before-sync", "a write is acknowledged while its sync is under way", breaks "linearizable";
        NoDirectorySync = "no-directory-sync", "the directory is not synced after the log file is replaced", breaks "linearizable";
        ShortRead = "short-read", "one call of `read` is taken to return the whole log file", breaks "keeps-running";
        NoReconnect = "no-reconnect", "a connection to a peer that breaks is not made again", breaks "recovers";
        CancelledCall = "cancelled-call", "a client takes the answer to a cancelled call for that of the next", breaks "linearizable";
        DroppedError = "dropped-error", "the error of a sync is ignored", breaks "keeps-running";
    }
}

impl Bug {
    pub(crate) fn to_mistake(self) -> Mistake {
        match self {
            Self::ReplyBeforeSync => Mistake::ReplyBeforeSync,
            Self::NoDirectorySync => Mistake::NoDirectorySync,
            Self::ShortRead => Mistake::ShortRead,
            Self::NoReconnect => Mistake::NoReconnect,
            Self::CancelledCall => Mistake::CancelledCall,
            Self::DroppedError => Mistake::DroppedError,
        }
    }
}
