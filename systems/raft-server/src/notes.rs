//! What peers tell each other beside Raft. Like a message, a note may be lost.
//!
//! After the greeting, a connection carries sections: a byte for the kind, the length in four bytes, and then
//! either frames of Raft or one note in postcard.

use raft_core::replica::Unreadable;
use raft_core::{Index, Term};
use serde::{Deserialize, Serialize};
use std::io;

pub(crate) const FRAMES: u8 = 0;
pub(crate) const NOTE: u8 = 1;
/// Has room for the largest entry.
pub(crate) const NOTE_BYTES_MAX: usize = 2 << 20;

/// A server skips a note that it does not know, so add new ones at the end.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Note {
    /// A leader asks a member of another version whether it could read an entry.
    CanRead { question: u64, entry: Vec<u8> },
    /// The answer.
    Read { question: u64, failure: Option<Unreadable> },
    /// A damaged follower does not vote until its leader's log, and so its own, has this entry.
    Fenced(Index),
    /// A leader reminds a follower of an entry that it has acknowledged, and now seems to lack.
    Acknowledged(Term, Index),
}

/// Appends a section with what `fill` appends.
pub(crate) fn add_section(
    bytes: &mut Vec<u8>,
    kind: u8,
    fill: impl FnOnce(&mut Vec<u8>) -> io::Result<()>,
) -> io::Result<()> {
    bytes.extend([kind, 0, 0, 0, 0]);
    let begin = bytes.len();
    fill(bytes)?;
    let len = u32::try_from(bytes.len() - begin).map_err(io::Error::other)?;
    bytes[begin - 4..begin].copy_from_slice(&len.to_le_bytes());
    Ok(())
}
