//! The replicated state: the machine and its sessions (thesis, section 6.3). Owns the layout of snapshots.
//!
//! They are stored. An encoding may go by the names of fields or by their order, so neither may change.

use super::cbor;
use super::io::{Error, Response};
use super::machine::Machine;
use super::proposal::{Operation, decode_operation};
use super::unread::{Source, decode_in_full};
use crate::sessions::{Admission, SessionId, Sessions};
use crate::types::{Content, Entry, Index, Payload};
use alloc::collections::BinaryHeap;
use alloc::string::String;
use core::cmp::Reverse;
use serde::{Deserialize, Serialize};

/// What a snapshot holds.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub(super) struct State<M: Machine> {
    pub(super) machine: M,
    pub(super) sessions: Sessions<M::Reply>,
    /// Every open session, with an entry at or before its last use, the earliest first. A command does not update it.
    #[serde(skip)]
    uses: BinaryHeap<Reverse<(Index, SessionId)>>,
}

/// What applying an entry has done.
pub(super) struct Effect<R> {
    pub(super) response: Response<R>,
    /// The reply, if the machine has executed a command.
    pub(super) executed: Option<R>,
}

impl<M: Machine> State<M> {
    pub(super) fn new() -> Self {
        Self {
            machine: M::default(),
            sessions: Sessions::new(Some(M::SESSION_LIFETIME)),
            uses: BinaryHeap::new(),
        }
    }

    pub(super) fn encode(&self, index: Index) -> Result<Payload, Error> {
        let bytes = M::encode(self).map_err(|why| Error::State(index, why))?;
        Ok(bytes.into())
    }

    /// Makes sure that a new snapshot decodes. Once it has replaced the log, it is too late.
    pub(super) fn check(index: Index, snapshot: &[u8]) -> Result<(), Error> {
        let decoded = decode_in_full::<M, _>(snapshot, Self::decode_known_part, Source::Replica);
        decoded.map(drop).map_err(|why| Error::State(index, why))
    }

    pub(super) fn decode(index: Index, snapshot: &[u8]) -> Result<Self, Error> {
        decode_in_full::<M, _>(snapshot, Self::decode_known_part, Source::Replica)
            .map_err(|why| Error::Snapshot(index, why))
    }

    /// Decodes a snapshot without looking for parts that are dropped.
    pub(super) fn decode_known_part(snapshot: &[u8]) -> Result<Self, String> {
        let mut state: Self = match M::decode(snapshot) {
            // Only the default encoding says this.
            Err(why) if why == cbor::TOO_DEEP => cbor::decode_deep(snapshot)?,
            decoded => decoded?,
        };
        let null = M::encode(&None::<M::Reply>)?;
        state.sessions.restore_null_responses(|| M::decode(&null).ok());
        state.uses = state.sessions.last_uses().map(Reverse).collect();
        Ok(state)
    }

    pub(super) fn apply(&mut self, index: Index, operation: Operation<M::Command>) -> Effect<M::Reply> {
        let mut executed = None;
        let response = match operation {
            Operation::Open => self.open(index, index),
            Operation::OpenAs(session) => self.open(session, index),
            Operation::Close(session) => {
                self.sessions.close(session);
                Response::Done
            }
            Operation::Command(session, sequence, command) => match self.sessions.admit(session, sequence, index) {
                Admission::New => {
                    let reply = self.machine.apply(command);
                    self.sessions.record(session, sequence, reply.clone(), index);
                    executed = Some(reply.clone());
                    Response::Reply { reply, index }
                }
                Admission::Repeated(reply) => {
                    let reply = reply.clone();
                    Response::Reply { reply, index }
                }
                Admission::Stale => Response::Superseded,
                Admission::Unknown => Response::Expired,
            },
        };
        Effect { response, executed }
    }

    fn open(&mut self, session: SessionId, index: Index) -> Response<M::Reply> {
        // The table grows only here, so this bounds it.
        self.expire_sessions(index);
        if self.sessions.last_use(session).is_some() {
            // Another client has this id. The next try draws a new one.
            return Response::Unknown;
        }
        self.sessions.open(session, index);
        self.uses.push(Reverse((index, session)));
        Response::Opened(session)
    }

    /// Does what [`Sessions::expire`] does, without looking at the sessions that are too young.
    fn expire_sessions(&mut self, index: Index) {
        let oldest_kept = index.saturating_sub(self.sessions.lifetime().unwrap_or(u64::MAX));
        while let Some(&Reverse((used, session))) = self.uses.peek()
            && used < oldest_kept
        {
            self.uses.pop();
            match self.sessions.last_use(session) {
                Some(used) if used >= oldest_kept => self.uses.push(Reverse((used, session))),
                _ => self.sessions.close(session),
            }
        }
    }
}

pub(super) fn decode_entry<M: Machine>(entry: &Entry) -> Result<Option<Operation<M::Command>>, Error> {
    let Content::Command(bytes) = &entry.content else {
        return Ok(None);
    };
    let operation = decode_operation::<M>(bytes).map_err(|why| Error::Entry(entry.index, why))?;
    Ok(Some(operation))
}

/// The same, but faster, for an entry that is known to decode in full.
pub(super) fn decode_checked_entry<M: Machine>(entry: &Entry) -> Result<Option<Operation<M::Command>>, Error> {
    let Content::Command(bytes) = &entry.content else {
        return Ok(None);
    };
    M::decode(bytes).map(Some).map_err(|why| Error::Entry(entry.index, why))
}

/// Returns the session, the sequence number and the command in an entry, if it has a command of the machine.
///
/// # Errors
/// If the entry does not decode in full.
pub fn decode_command<M: Machine>(entry: &Entry) -> Result<Option<(SessionId, u64, M::Command)>, Error> {
    Ok(match decode_entry::<M>(entry)? {
        Some(Operation::Command(session, sequence, command)) => Some((session, sequence, command)),
        _ => None,
    })
}

/// Returns the machine and the sessions in the bytes of a snapshot that ends at `index`.
///
/// # Errors
/// If the bytes do not decode in full.
pub fn decode_snapshot<M: Machine>(index: Index, data: &[u8]) -> Result<(M, Sessions<M::Reply>), Error> {
    State::decode(index, data).map(|state| (state.machine, state.sessions))
}
