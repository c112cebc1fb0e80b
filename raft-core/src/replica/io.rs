//! What a replica is asked, and what it gives its driver.

use super::machine::Machine;
use super::proposal::Proposal;
use crate::configuration::Members;
use crate::io::{Persist, Refusal};
use crate::message::Message;
use crate::sessions::SessionId;
use crate::types::{Entry, Index, NodeId, Payload, RequestId, Snapshot};
use alloc::string::String;
use alloc::sync::Arc;
use core::fmt;

/// What a client or an operator asks. Each request gets one [`Response`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Request<M: Machine> {
    /// Opens a session. A client does so at each start, and never makes up an id.
    Open,
    /// Executes a command once, however often it is sent. A session has one command under way at a time.
    Command {
        /// What [`Response::Opened`] has given.
        session: SessionId,
        /// At least 1, and greater than that of the session's previous command. A retry has the same number.
        sequence: u64,
        /// The command.
        command: M::Command,
    },
    /// Reads the machine, linearizably, at any member.
    Query(M::Query),
    /// Waits until the machine may be read linearizably, for a driver that runs the query itself.
    Read,
    /// Proposes an entry that is encoded already.
    Propose(Proposal),
    /// Replaces the members.
    Members(Members),
    /// Hands the leadership to this voter.
    Transfer(NodeId),
}

/// How a request ended. `R` is the machine's reply.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Response<R> {
    /// The new session. Its id is the one that was asked for, or else the index of the entry that opened it.
    Opened(SessionId),
    /// The machine's reply to a command or a query.
    #[non_exhaustive]
    Reply {
        /// The reply.
        reply: R,
        /// The last entry that the machine had applied. A repeated command took effect at an earlier one.
        index: Index,
    },
    /// [`super::Replica::machine`] may be read, until the next poll.
    Readable,
    /// The members have changed, a transfer has begun a new term, or a session is closed.
    Done,
    /// The core has refused this try, which has no effect. `TooLarge`, `BadMembers` and `BadTarget` are final.
    Refused(Refusal),
    /// The command cannot be encoded, or its encoding does not decode, for this reason. It has no effect.
    BadCommand(String),
    /// The request may or may not take effect. Send it again, a command under the same number.
    Unknown,
    /// The session has expired, or was never opened. This try has no effect, but an earlier one may have had.
    Expired,
    /// The session has gone on to a later command. This try has no effect, but an earlier one may have had.
    Superseded,
}

/// An action for the driver, or news that it may ignore.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Output<R> {
    /// Send this message now. It may get lost.
    Send(Message),
    /// Make this durable, as for [`crate::Output::Persist`], and report it to [`super::Replica::persisted`].
    Persist(Persist),
    /// Answer the client that made this request.
    Respond(RequestId, Response<R>),
    /// News: an entry has been applied. The machine is as that entry left it, until the next poll.
    #[non_exhaustive]
    Applied {
        /// The entry. [`super::decode_command`] gives its command.
        entry: Entry,
        /// The reply, if the machine has executed a command. It executes none for a retry or an expired session.
        reply: Option<R>,
    },
    /// News: a snapshot has been taken. The machine is unchanged until the next poll.
    #[non_exhaustive]
    SnapshotTaken {
        /// The last entry that it covers.
        index: Index,
        /// Its bytes, for [`super::decode_snapshot`].
        data: Payload,
    },
    /// News: a leader's snapshot has replaced the machine.
    Restored(Arc<Snapshot>),
    /// News: a leader has sent what this version of the machine cannot read in full. The replica does not acknowledge
    /// it, and so stays behind until it is upgraded or another leader replaces the entry.
    Unreadable(Error),
}

/// Why a replica cannot go on. To skip what it cannot read would let it differ from the replicas that can.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The entry at this index does not decode in full, for this reason.
    Entry(Index, String),
    /// The snapshot that ends at this index does not decode in full, for this reason.
    Snapshot(Index, String),
    /// The machine at this index cannot be encoded, or its encoding does not decode, for this reason.
    State(Index, String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let remedy = "run a version of the machine that reads it";
        match self {
            Self::Entry(index, why) => write!(f, "entry {index} does not decode ({why}): {remedy}"),
            Self::Snapshot(index, why) => write!(f, "the snapshot at entry {index} does not decode ({why}): {remedy}"),
            Self::State(index, why) => write!(
                f,
                "the machine at entry {index} makes no snapshot that decodes ({why}): mend its `Serialize` or \
                 `Deserialize`; the log is kept"
            ),
        }
    }
}

impl core::error::Error for Error {}
