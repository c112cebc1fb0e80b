//! What an entry holds, and how it is encoded so that as many versions of a machine as possible can read it.
//!
//! Entries are stored. An encoding may go by the names of variants or by their order, so neither may change.

use super::differences::{self, Kind};
use super::machine::Machine;
use super::unread::{Source, are_alike, decode_in_full, decode_request, has_default_encoding};
use crate::sessions::SessionId;
use crate::types::Payload;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Operation<C> {
    Open,
    Command(SessionId, u64, C),
    OpenAs(SessionId),
    Close(SessionId),
}

pub(super) fn decode_operation<M: Machine>(bytes: &[u8]) -> Result<Operation<M::Command>, String> {
    decode_in_full::<M, _>(bytes, M::decode, Source::Replica)
}

/// An encoded entry that this version of a machine reads in full. A driver can show it to members of other versions
/// before it [proposes](super::Request::Propose) it.
#[derive(Clone, Debug)]
pub struct Proposal {
    pub(super) payload: Payload,
}

/// Why a version of a machine cannot take a [`Proposal`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Unreadable {
    /// The reason, for people.
    pub why: String,
    /// The part that it does read, encoded again.
    known_part: Option<Vec<u8>>,
}

impl Proposal {
    /// Opens a session, whose id is `id` or else the index of the entry.
    ///
    /// A cluster that is restored from a backup uses indexes again, and so would give one client's session to another.
    /// A random id above every index avoids that, but replicas of release 99978be cannot read it.
    ///
    /// # Errors
    /// If the machine's encoding fails.
    pub fn open<M: Machine>(id: Option<SessionId>) -> Result<Self, String> {
        Self::encode::<M>(&id.map_or(Operation::Open, Operation::OpenAs))
    }

    /// Closes a session, which frees its reply. Replicas of release 99978be cannot read this.
    ///
    /// # Errors
    /// If the machine's encoding fails.
    pub fn close<M: Machine>(session: SessionId) -> Result<Self, String> {
        Self::encode::<M>(&Operation::Close(session))
    }

    /// Executes a command, as [`Request::Command`](super::Request::Command) does.
    ///
    /// # Errors
    /// If the command cannot be encoded, or its encoding does not decode.
    pub fn command<M: Machine>(session: SessionId, sequence: u64, command: &M::Command) -> Result<Self, String> {
        Self::encode::<M>(&Operation::Command(session, sequence, command))
    }

    /// The same for a command that a client has encoded. Empty fields that the client has left out stay out, so an
    /// earlier version's command can still be read by that version.
    ///
    /// # Errors
    /// Also if `body` is no command, or sets a field that the command does not have.
    pub fn encoded_command<M: Machine>(session: SessionId, sequence: u64, body: &[u8]) -> Result<Self, String> {
        let command: M::Command = decode_request::<M, _>(body)?;
        let whole = Self::command::<M>(session, sequence, &command)?;
        if whole.payload.ends_with(body) || !has_default_encoding::<M>() {
            return Ok(whole);
        }
        // In CBOR the command is the last item of the entry, and `()` is one byte.
        let mut sent = M::encode(&Operation::Command(session, sequence, ()))?;
        sent.pop();
        sent.extend_from_slice(body);
        // Any other default may come from a clock or be random, and then the leader alone must draw it.
        let added = differences::list(&whole.payload, &sent);
        let adds_only_empty = added.iter().all(|it| it.kind == Kind::Missing && it.value.is_empty());
        if adds_only_empty && differences::list(&sent, &whole.payload).is_empty() {
            return Ok(Self::read::<M>(&sent).unwrap_or(whole));
        }
        Ok(whole)
    }

    /// Makes sure that the entry decodes. Once it is committed, it is too late.
    fn encode<M: Machine>(operation: &Operation<&M::Command>) -> Result<Self, String> {
        let bytes = M::encode(operation)?;
        decode_operation::<M>(&bytes)?;
        Ok(Self { payload: bytes.into() })
    }

    /// The encoded entry.
    #[must_use]
    pub fn bytes(&self) -> &Payload {
        &self.payload
    }

    /// Takes the [`bytes`](Self::bytes) of another version's proposal.
    ///
    /// # Errors
    /// If this version cannot read them in full.
    pub fn read<M: Machine>(bytes: &[u8]) -> Result<Self, Unreadable> {
        match decode_operation::<M>(bytes) {
            Ok(_) => Ok(Self { payload: bytes.into() }),
            Err(why) => Err(Unreadable {
                why,
                known_part: rewrite::<M>(bytes),
            }),
        }
    }

    /// Returns this proposal without what another version could not read, if it means the same here without that. It
    /// does if the other version lacks only fields that have their default values.
    #[must_use]
    pub fn reduce<M: Machine>(&self, unreadable: &Unreadable) -> Option<Self> {
        let part = unreadable.known_part.as_deref()?;
        if !are_alike::<M>(&rewrite::<M>(part)?, &rewrite::<M>(&self.payload)?) {
            return None;
        }
        Self::read::<M>(part).ok()
    }
}

/// Decodes an entry, and encodes it again.
fn rewrite<M: Machine>(bytes: &[u8]) -> Option<Vec<u8>> {
    M::encode(&M::decode::<Operation<M::Command>>(bytes).ok()?).ok()
}
