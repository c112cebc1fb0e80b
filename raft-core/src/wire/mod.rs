//! The wire codec: [`Message`], [`Entry`], [`Snapshot`] and [`HardState`] as Protocol Buffers in checksummed frames.
//! The core does not depend on it, so a driver may use another codec.
//!
//! ```
//! use raft_core::wire::{Decoder, Encoder, Limits};
//! use raft_core::{Body, Message, NodeId};
//!
//! let message = Message { from: NodeId(1), to: NodeId(2), term: 7, body: Body::TimeoutNow };
//! let mut stream = Vec::new();
//! Encoder::new(Limits::default()).encode(&message, &mut stream)?;
//!
//! let mut decoder = Decoder::new(Limits::default());
//! for piece in stream.chunks(5) {
//!     decoder.push(piece); // as they come from a socket
//! }
//! assert_eq!(decoder.next(), Some(Ok(message)));
//! assert_eq!(decoder.next(), None);
//! # Ok::<(), raft_core::wire::WireError>(())
//! ```
//!
//! # A frame
//!
//! | bytes | content |
//! |---|---|
//! | 0 | version of the format: 1 |
//! | 1 | compression of the body: 0 none, 1 LZ4 (block format), 2 Zstandard |
//! | 2 | kind: 1 message, 2 entry, 3 snapshot, 4 hard state |
//! | 3 | 0 |
//! | 4..8 | length of the body, little endian |
//! | 8..12 | CRC-32C of the body, little endian |
//! | 12..16 | CRC-32C of bytes 0..12, little endian |
//! | 16.. | the body: a message of `raft.proto`; when compressed, its plain length (4 bytes, little endian) and the compressed bytes |
//!
//! The header has its own checksum, so that a corrupt length is noticed immediately, not after waiting for gigabytes
//! that never come. CRC-32C detects every error of up to three bits in bodies up to [`Limits::BODY_BYTES_CEILING`], and
//! every burst of up to 32 bits. It misses one in 2^32 other errors. It protects against accidents, not against an
//! adversary.
//! # Unknown fields
//!
//! A decoder skips fields that are not in its schema, so they are lost when the value is re-encoded. A [`Frame`] keeps
//! them: it can be forwarded verbatim ([`Frame::bytes`]), whether or not it has been decoded. A message of unknown
//! *kind* is rejected ([`WireError::Missing`]) and the stream continues.
//!
//! # Bounds
//!
//! Every input yields either a value or a [`WireError`]. Decoding a frame allocates at most the received body, the
//! uncompressed body and the bytes of its commands (each at most [`Limits::max_body_bytes`]), plus less than 1 KiB for
//! each of at most [`Limits::max_items`] entries and node ids. Both limits are checked before allocating. Zstandard
//! also has its own working memory, whose size does not depend on the frame.
//! # Measurements
//!
#![doc = include_str!("measured.md")]

mod compression;
mod convert;
mod decoder;
mod direct;
mod encoder;
mod error;
mod frame;
mod scan;
mod schema;

pub use compression::Compression;
pub use decoder::Decoder;
pub use encoder::Encoder;
pub use error::WireError;
pub use frame::{Frame, Kind};

use crate::message::Message;
use crate::types::{Entry, HardState, Snapshot};

/// The version of the frame format.
pub const VERSION: u8 = 1;

/// The size limits of a frame. Both sides of a connection should use the same limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum size of a body in bytes, both compressed and decompressed. Capped at [`Limits::BODY_BYTES_CEILING`].
    pub max_body_bytes: usize,
    /// The maximum number of entries and node ids in one body.
    pub max_items: usize,
}

impl Limits {
    /// The cap on `max_body_bytes`: 256 MiB minus 1 KiB. In longer bodies, CRC-32C may miss a three-bit error.
    pub const BODY_BYTES_CEILING: usize = (256 << 20) - 1024;

    pub(crate) fn body_bytes_bound(&self) -> usize {
        self.max_body_bytes.min(Self::BODY_BYTES_CEILING)
    }
}

/// 32 MiB, which is twice the default [`crate::Config::max_entry_bytes`], and 65,536 items.
impl Default for Limits {
    fn default() -> Self {
        Self {
            max_body_bytes: 32 << 20,
            max_items: 1 << 16,
        }
    }
}

/// The types that can be encoded. No other type can implement this trait.
pub trait Wire: convert::Coded {}

impl Wire for Message {}
impl Wire for Entry {}
impl Wire for Snapshot {}
impl Wire for HardState {}
