//! The encoding of one record: a self-contained header and a body.
//!
//! This module defines the layout and checksum, and scans for records at unknown offsets. The parent module decides how
//! records are chained.

use super::body::EncodedEntries;
use raft_core::{Configuration, Content, Entry, EntryId, HardState, Index, Persist, Snapshot};
use serde::{Deserialize, Serialize, Serializer};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// The maximum size of a record's body, in bytes.
const BODY_BYTES_MAX: usize = 64 << 20;
/// `magic | length | checksum | chain | epoch: u32 LE each | offset | follows | durable: u64 LE each`.
const HEADER_BYTES: usize = 44;
/// Most records are shorter than this, apart from their snapshot.
const USUAL_BYTES: usize = 512;
/// The checksum covers everything after it.
const CHECKED_FROM: usize = 12;
/// A larger epoch in an unverified header is garbage, and would leave too few epochs for the future.
const PLAUSIBLE_EPOCHS: Range<u32> = 0..1 << 31;
const MAGIC: [u8; 4] = *b"SqL1";
/// The magic of a checkpoint record, which supersedes all earlier ones.
const MAGIC_WHOLE: [u8; 4] = *b"SqLW";

/// The node's metadata at the time a record was written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Metadata {
    /// Term and vote.
    pub hard_state: HardState,
    /// The last index of the log.
    pub last: Index,
    /// Entries up to this index were lost and have not all been recovered.
    pub fence: Option<Index>,
    /// Whether term and vote may have been forgotten.
    pub amnesia: bool,
}

/// A record's position and its links to earlier records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The offset at which the record belongs.
    pub offset: u64,
    /// Where the record before it ends: at `offset`, unless damage lies between them.
    pub follows: u64,
    /// The checksum of the record before it.
    pub chain: u32,
    /// The incarnation number of the writer.
    pub epoch: u32,
    /// Everything before this offset was durable when the record was written.
    pub durable: u64,
    /// Whether this is a checkpoint record, which supersedes all earlier ones.
    pub whole: bool,
}

/// The remaining part of a file: its bytes from `start` on.
#[derive(Clone, Copy)]
pub struct FileBytes<'a> {
    pub start: u64,
    pub bytes: &'a [u8],
}

impl<'a> FileBytes<'a> {
    /// One past the last byte.
    pub fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    /// Returns the bytes from `position` on, or `None` if it is out of range.
    pub fn from(&self, position: u64) -> Option<&'a [u8]> {
        self.bytes
            .get(usize::try_from(position.checked_sub(self.start)?).ok()?..)
    }
}

/// The body of a record. One that is read borrows its entries from the file, and one that is written from the core.
#[derive(Serialize)]
#[cfg_attr(test, derive(Deserialize, Debug, PartialEq))]
pub struct Body<Entries> {
    pub metadata: Metadata,
    pub snapshot: Option<Arc<Snapshot>>,
    pub truncate: Option<Index>,
    pub start: Option<EntryId>,
    /// Index of the first of `entries`; 0 if there are none.
    pub first: Index,
    pub entries: Entries,
}

/// A body that has been read.
pub type Record<'a> = Body<EncodedEntries<'a>>;

/// Encoded as a list of [`RecordEntry`], without building one.
pub struct BorrowedEntries<'a>(&'a [Entry]);

impl Serialize for BorrowedEntries<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(RecordEntry::of))
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(Deserialize, Debug, PartialEq))]
pub struct RecordEntry<'a> {
    pub term: u64,
    #[serde(borrow)]
    pub content: RecordContent<'a>,
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug, PartialEq))]
pub enum RecordContent<'a> {
    Noop,
    Command(#[serde(serialize_with = "as_bytes")] &'a [u8]),
    Configuration(Cow<'a, Configuration>),
}

/// Serializes in bulk. A sequence of numbers would produce the same bytes, one at a time.
fn as_bytes<S: Serializer>(bytes: &&[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

/// A successfully decoded record.
pub struct DecodedRecord<'a> {
    pub header: Header,
    pub record: Record<'a>,
    pub checksum: u32,
    /// The length in bytes, including the header.
    pub length: u64,
}

impl<'a> Body<BorrowedEntries<'a>> {
    /// Creates a record that holds only metadata.
    pub fn empty(metadata: Metadata) -> Self {
        Self {
            metadata,
            snapshot: None,
            truncate: None,
            start: None,
            first: 0,
            entries: BorrowedEntries(&[]),
        }
    }

    /// The record of a write.
    pub fn of(persist: &'a Persist, metadata: Metadata) -> Self {
        Self {
            metadata,
            snapshot: persist.snapshot.clone(),
            truncate: persist.truncate,
            start: persist.start,
            first: persist.entries.first().map_or(0, |entry| entry.index),
            entries: BorrowedEntries(&persist.entries),
        }
    }

    /// Creates a checkpoint record with the entire state: a log of `entries` that follow `start`.
    pub fn whole(snapshot: Option<&Snapshot>, start: EntryId, entries: &'a [Entry], metadata: Metadata) -> Self {
        Self {
            snapshot: snapshot.cloned().map(Arc::new),
            start: Some(start),
            first: start.index + 1,
            entries: BorrowedEntries(entries),
            ..Self::empty(metadata)
        }
    }

    /// Encodes the record into `buffer`, replacing its contents, and returns the checksum.
    pub fn encode(&self, header: &Header, buffer: &mut Vec<u8>) -> u32 {
        buffer.clear();
        // A buffer that grew just for the snapshot would be copied whole to add the fields after it.
        let snapshot_bytes = self.snapshot.as_ref().map_or(0, |snapshot| snapshot.data.len());
        buffer.reserve(snapshot_bytes + USUAL_BYTES);
        buffer.resize(HEADER_BYTES, 0);
        let mut bytes = std::mem::take(buffer);
        squall_run::kit::encode_into(self, &mut bytes);
        let body = bytes.len() - HEADER_BYTES;
        assert!(
            body <= BODY_BYTES_MAX,
            "a write of {body} bytes is beyond the limit of the log file"
        );
        bytes[..4].copy_from_slice(if header.whole { &MAGIC_WHOLE } else { &MAGIC });
        bytes[4..8].copy_from_slice(&(body as u32).to_le_bytes());
        bytes[12..16].copy_from_slice(&header.chain.to_le_bytes());
        bytes[16..20].copy_from_slice(&header.epoch.to_le_bytes());
        bytes[20..28].copy_from_slice(&header.offset.to_le_bytes());
        bytes[28..36].copy_from_slice(&header.follows.to_le_bytes());
        bytes[36..44].copy_from_slice(&header.durable.to_le_bytes());
        let checksum = crc32c::crc32c(&bytes[CHECKED_FROM..]);
        bytes[8..CHECKED_FROM].copy_from_slice(&checksum.to_le_bytes());
        *buffer = bytes;
        checksum
    }
}

impl<'a> RecordEntry<'a> {
    fn of(entry: &'a Entry) -> Self {
        let content = match &entry.content {
            Content::Noop => RecordContent::Noop,
            Content::Command(command) => RecordContent::Command(command),
            Content::Configuration(configuration) => RecordContent::Configuration(Cow::Borrowed(configuration)),
        };
        Self {
            term: entry.term,
            content,
        }
    }
}

/// Returns the complete, intact record that starts at `position`, if any, whether or not it belongs there.
#[inline(always)]
pub fn read(file: FileBytes<'_>, position: u64) -> Option<DecodedRecord<'_>> {
    Framed::at(file, position).filter(Framed::is_intact)?.decode()
}

/// The planted bug `ChecksumSkipped`: like [`read`], but accepts a corrupt record.
pub fn mutant_read(file: FileBytes<'_>, position: u64) -> Option<DecodedRecord<'_>> {
    Framed::at(file, position)?.decode()
}

/// The planted bug `CodecLenWrap`: the length in a header loses its upper half.
pub fn mutant_wrap_length(record: &mut [u8]) {
    record[6..8].fill(0);
}

/// Bytes that look like a record but have not been verified.
struct Framed<'a> {
    header: &'a [u8; HEADER_BYTES],
    body: &'a [u8],
    checksum: u32,
}

impl<'a> Framed<'a> {
    #[inline(always)]
    fn at(file: FileBytes<'a>, position: u64) -> Option<Self> {
        let bytes = file.from(position)?;
        let (header, rest) = bytes.split_first_chunk::<HEADER_BYTES>()?;
        let length = word(header, 4) as usize;
        let has_magic = header[..4] == MAGIC_WHOLE || header[..4] == MAGIC;
        if !has_magic {
            return None;
        }
        let body = rest.get(..length)?;
        let checksum = crc32c::crc32c(&bytes[CHECKED_FROM..HEADER_BYTES + length]);
        Some(Self { header, body, checksum })
    }

    fn is_intact(&self) -> bool {
        self.checksum == word(self.header, 8)
    }

    #[inline(always)]
    fn decode(self) -> Option<DecodedRecord<'a>> {
        let Self { header, body, checksum } = self;
        Some(DecodedRecord {
            header: Header {
                chain: word(header, 12),
                epoch: word(header, 16),
                offset: long(header, 20),
                follows: long(header, 28),
                durable: long(header, 36),
                whole: header[..4] == MAGIC_WHOLE,
            },
            record: super::body::decode(body)?,
            checksum,
            length: (HEADER_BYTES + body.len()) as u64,
        })
    }
}

#[inline(always)]
fn word(header: &[u8], at: usize) -> u32 {
    u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]])
}

#[inline(always)]
fn long(header: &[u8], at: usize) -> u64 {
    u64::from(word(header, at)) | u64::from(word(header, at + 4)) << 32
}

/// Returns every record that starts in `range`, with its position, even where none is expected.
pub fn find(file: FileBytes<'_>, range: Range<u64>) -> impl Iterator<Item = (u64, DecodedRecord<'_>)> {
    magics(file, range).filter_map(move |position| Some((position, read(file, position)?)))
}

/// Returns the epoch in every header from `start` on, even if the rest of its record is missing or damaged.
pub fn claimed_epochs(file: FileBytes<'_>, start: u64) -> impl Iterator<Item = u32> {
    let epoch = move |position| Some(word(file.from(position)?.get(..20)?, 16));
    magics(file, start..u64::MAX)
        .filter_map(epoch)
        .filter(|epoch| PLAUSIBLE_EPOCHS.contains(epoch))
}

fn magics(file: FileBytes<'_>, range: Range<u64>) -> impl Iterator<Item = u64> {
    let range = range.start.max(file.start)..range.end;
    let bytes = file.from(range.start).unwrap_or_default();
    let count =
        usize::try_from(range.end.saturating_sub(range.start)).map_or(bytes.len(), |count| count.min(bytes.len()));
    memchr::memchr_iter(MAGIC[0], &bytes[..count])
        .filter(move |at| bytes[*at..].starts_with(&MAGIC) || bytes[*at..].starts_with(&MAGIC_WHOLE))
        .map(move |at| range.start + at as u64)
}
