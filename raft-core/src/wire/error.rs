//! The errors of the wire codec. Each says what is wrong, where, and what to do about it.

use super::frame::Kind;

/// An encoding or decoding error.
///
/// `at` is the position of the frame: bytes since the start of the stream that a [`super::Decoder`] reads, or of the
/// slice. `body_at` is a position inside the frame's body, after decompression.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WireError {
    /// The bytes end inside a frame.
    #[error("frame at byte {at}: got {have} of at least {needed} bytes; wait for the rest, or close the stream")]
    Truncated {
        /// The position of the frame.
        at: u64,
        /// The minimum number of bytes that the frame is known to need.
        needed: usize,
        /// The number of bytes available.
        have: usize,
    },
    /// The frame has a different format version, or the bytes are not a frame at all.
    #[error(
        "frame at byte {at}: version {found}, but this codec reads version {}; is the peer on a different release?",
        super::VERSION
    )]
    Version {
        /// The position of the frame.
        at: u64,
        /// The version byte of the header.
        found: u8,
    },
    /// The header was corrupted in transit, so the position of the next frame is unknown.
    #[error("frame at byte {at}: the header does not match its checksum; close the connection and reconnect")]
    HeaderChecksum {
        /// The position of the frame.
        at: u64,
    },
    /// The header is intact, but holds a value that this version does not know.
    #[error(
        "frame at byte {at}: unknown flags {flags:#04x}, kind {kind} or reserved byte {reserved}; is the peer on a later release?"
    )]
    UnknownHeader {
        /// The position of the frame.
        at: u64,
        /// The flags byte of the header.
        flags: u8,
        /// The kind byte of the header.
        kind: u8,
        /// The byte that is 0 in this version.
        reserved: u8,
    },
    /// The body, compressed or not, is longer than [`super::Limits::max_body_bytes`].
    #[error(
        "frame at byte {at}: a body of {bytes} bytes exceeds the limit of {max}; raise max_body_bytes on both sides"
    )]
    TooLarge {
        /// The position of the frame; 0 when encoding.
        at: u64,
        /// The length of the body in bytes.
        bytes: u64,
        /// The limit in bytes.
        max: usize,
    },
    /// The body was corrupted in transit. The next frame can still be found.
    #[error("frame at byte {at}: the body does not match its checksum; the frame is lost, the next ones are not")]
    BodyChecksum {
        /// The position of the frame.
        at: u64,
    },
    /// The body is compressed with a method that this build does not contain.
    #[error("the body is compressed with {method}; build raft-core with the feature {feature}")]
    NotBuilt {
        /// The name of the method.
        method: &'static str,
        /// The cargo feature that adds it.
        feature: &'static str,
    },
    /// The body does not decompress to its declared length, or compression failed.
    #[error("{method}: {reason}")]
    Compression {
        /// The name of the method.
        method: &'static str,
        /// A description of the problem.
        reason: &'static str,
    },
    /// The frame holds a different kind of value than the caller asked for.
    #[error("the frame holds {}, but {} was expected", found.describe(), wanted.describe())]
    WrongKind {
        /// The kind that the caller asked for.
        wanted: Kind,
        /// The kind that the frame holds.
        found: Kind,
    },
    /// The body is not a Protocol Buffers message of this schema.
    #[error("body byte {body_at}: {reason}")]
    Malformed {
        /// The position of the error in the body.
        body_at: usize,
        /// A description of the problem.
        reason: &'static str,
    },
    /// The body has more entries and node ids than [`super::Limits::max_items`].
    #[error("body byte {body_at}: more than {max} entries and node ids; raise max_items on both sides")]
    TooManyItems {
        /// The position of the first item over the limit; 0 when encoding.
        body_at: usize,
        /// The maximum number of items.
        max: usize,
    },
    /// A field that the value needs is absent, or is of a kind that only a later release knows.
    #[error("{field} is missing, or of a kind that this release does not know")]
    Missing {
        /// The field, as `message.field` of the schema.
        field: &'static str,
    },
    /// A set of voters is larger than [`crate::Configuration::MAX_VOTERS`].
    #[error(
        "a configuration with {found} voters in one set; the maximum is {}",
        crate::Configuration::MAX_VOTERS
    )]
    TooManyVoters {
        /// The number of voters.
        found: usize,
    },
}

impl WireError {
    /// Whether the rest of the stream is lost, because the position of the next frame is not known. After any other
    /// error, a [`super::Decoder`] continues with the next frame.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        match self {
            Self::Truncated { .. }
            | Self::Version { .. }
            | Self::HeaderChecksum { .. }
            | Self::UnknownHeader { .. }
            | Self::TooLarge { .. } => true,
            Self::BodyChecksum { .. }
            | Self::NotBuilt { .. }
            | Self::Compression { .. }
            | Self::WrongKind { .. }
            | Self::Malformed { .. }
            | Self::TooManyItems { .. }
            | Self::Missing { .. }
            | Self::TooManyVoters { .. } => false,
        }
    }
}

impl Kind {
    fn describe(self) -> &'static str {
        match self {
            Self::Message => "a message",
            Self::Entry => "an entry",
            Self::Snapshot => "a snapshot",
            Self::HardState => "a term and vote",
        }
    }
}
