//! The node's log file, with one checksummed record per write of the core, and recovery of the durable state from it.
//!
//! Each record identifies its predecessor by position and checksum. So an unsynced record that an earlier incarnation
//! left past the end is never taken to continue a file that has since been overwritten. Each record also stores how
//! much of the file was known to be durable when it was written, and the node's metadata: term, vote and last index.
//!
//! **What recovery can detect.** It reads until the chain of records breaks. Without further evidence, that is the end:
//! a write that was never synced, hence never acknowledged, and safe to drop. But durable data was lost if a later
//! intact record says that this position had been durable, if a record is at the wrong offset (a misdirected write), or
//! if a later sector is unreadable. The log then ends at the break, and the node must not vote until it has regained
//! the entries that the latest intact record says it had ([`DurableState::fence`]). Term and vote come from that record
//! too. If there is no such record, the node's promises are unknown ([`DurableState::amnesia`]). This distinction is
//! from Alagappan et al., *Protocol-Aware Recovery for Consensus-Based Storage* (FAST 2018).
//!
//! **What it cannot detect.** Damage to the last record, because nothing vouches for it. So soon after its last sync,
//! an idle node appends an empty record that does ([`LogFile::vouch`]). Nor can it detect a lying disk: if the disk
//! forgets the end of the file, the file just looks shorter. The same goes for a misdirected write that lands ahead
//! and is erased by the next ones before any of them can vouch for it.
//!
//! After damage, writing continues after all existing data, so that no evidence of the loss is overwritten before the
//! record that notes the loss is durable.
//!
//! **How the file stays small.** Once a snapshot covers most of the file, a checkpoint record with the entire state is
//! appended ([`LogFile::rewrite`]). It is chained like any other record, and once it is durable, everything before it
//! is discarded. The file then begins with the checkpoint, which in itself vouches for it: if it is not intact, durable
//! data was lost. The discarded part may hold the only trace of a later, misdirected write. So before discarding, all
//! writes must be durable, as must a record that vouches for them; nothing else is written meanwhile.

mod body;
mod prefix;
pub(super) mod record;

use super::bugs::{Mutation, ServiceBug, mutate};
use super::shared;
pub(super) use prefix::Prefix;
use raft_core::{Content, DurableState, Entry, Log, Persist, Snapshot};
use record::{Body, BorrowedEntries, DecodedRecord, FileBytes, Header, Metadata, Record, RecordContent};
use simulator::DiskImage;
use std::ops::Range;
use std::sync::Arc;

/// The minimum file size for a rewrite, in bytes.
pub(super) const REWRITE_MIN: u64 = 64 << 10;
/// A file is only rewritten if it is at least this many times the size of its live commands and snapshot. So a rewrite
/// costs at most about a third of what was written before.
pub(super) const REWRITE_FACTOR: u64 = 4;

/// A position between two records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Where the next record goes.
    pub(super) end: u64,
    /// Where the last record ends.
    follows: u64,
    /// The checksum of the last record.
    checksum: u32,
    /// The node's metadata as of this position.
    pub(super) metadata: Metadata,
}

/// The writer of the file.
#[derive(Clone, Debug, Default)]
pub struct LogFile {
    /// Everything before this offset was discarded.
    start: u64,
    position: Position,
    /// Everything before this is durable.
    durable: Position,
    /// The end of the last record that held more than metadata.
    data_end: u64,
    /// The durable offset that the last record vouched for.
    vouched: u64,
    epoch: u32,
    /// Reused for the bytes of each record.
    buffer: Vec<u8>,
    /// The planted bug that is switched on.
    bug: Option<Mutation>,
}

/// The result of reading a file back.
pub struct Recovered {
    /// The writer, positioned at the end of the recovered data.
    pub file: LogFile,
    /// The state that the core restarts from.
    pub state: DurableState,
    /// Whether stray bytes followed the last record, from a torn write or from corruption.
    pub torn: bool,
    /// Whether durable data was lost. If so, call [`LogFile::vouch`] before anything else.
    pub damaged: bool,
    /// How far a rewrite of the file had progressed.
    pub rewritten: Rewritten,
}

/// The evidence of a rewrite in a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Rewritten {
    /// The file has no checkpoint record.
    #[default]
    Never,
    /// The file has a checkpoint record, but the data before it has not been discarded.
    Half,
    /// The file begins with a checkpoint record.
    Done,
}

impl Recovered {
    /// Assumes that the file may have lost its end, and with it the term and vote. The node has amnesia from now on.
    pub fn distrust(&mut self) {
        self.damaged |= !self.state.amnesia;
        self.state.amnesia = true;
        self.file.position.metadata.amnesia = true;
        self.file.durable = self.file.position;
    }
}

impl LogFile {
    /// Encodes a write, and returns its offset and bytes. Returns `None` for a barrier.
    pub fn append(&mut self, persist: &Persist) -> Option<(u64, &[u8])> {
        let log_untouched = persist.truncate.is_none() && persist.start.is_none() && persist.entries.is_empty();
        if log_untouched && persist.hard_state.is_none() && persist.snapshot.is_none() {
            return None;
        }
        let mut metadata = self.position.metadata;
        metadata.hard_state = persist.hard_state.unwrap_or(metadata.hard_state);
        if let Some(from) = persist.truncate {
            metadata.last = metadata.last.min(from - 1);
        }
        metadata.last = metadata.last.max(persist.start.map_or(0, |start| start.index));
        metadata.last = persist.entries.last().map_or(metadata.last, |entry| entry.index);
        self.position.metadata = metadata;
        let offset = self.put(&Body::of(persist, metadata), false);
        self.data_end = self.position.end;
        Some((offset, &self.buffer))
    }

    /// Encodes a record with only the metadata and the durable offset, and returns its offset and bytes.
    pub fn vouch(&mut self) -> (u64, &[u8]) {
        let offset = self.put(&Body::empty(self.position.metadata), false);
        (offset, &self.buffer)
    }

    /// Returns whether the file is large enough to be rewritten.
    pub fn is_large(&self) -> bool {
        self.position.end - self.start >= REWRITE_MIN
    }

    /// Encodes a checkpoint record that supersedes all earlier ones, and returns its offset and bytes. It holds the
    /// metadata, `snapshot` and `log`, which must reflect all records so far. Returns `None` if too little space would
    /// be freed.
    pub fn rewrite(&mut self, snapshot: Option<&Snapshot>, log: &Log) -> Option<(u64, &[u8])> {
        let entries = log.from(log.start().index + 1);
        let left = entries.map(|entry| entry.content.size() as u64).sum::<u64>()
            + snapshot.map_or(0, |snapshot| snapshot.data.len() as u64);
        if !self.is_large() || (self.position.end - self.start) / REWRITE_FACTOR < left {
            return None;
        }
        let entries: Vec<Entry> = log.from(log.start().index + 1).cloned().collect();
        let offset = self.put(
            &Body::whole(snapshot, log.start(), &entries, self.position.metadata),
            true,
        );
        self.data_end = self.position.end;
        Some((offset, &self.buffer))
    }

    /// Discards everything before the checkpoint record at `offset`.
    ///
    /// # Panics
    ///
    /// If any record is not durable, or no durable record vouches for the last one with data.
    pub fn discard_before(&mut self, offset: u64) {
        assert!(
            self.durable.end == self.position.end && !self.wants_vouching(),
            "the discarded data may hold the only trace of a misdirected write"
        );
        self.start = offset;
    }

    /// Returns whether everything is durable but no record vouches for the last one with data.
    pub fn wants_vouching(&self) -> bool {
        self.durable.end == self.position.end && self.vouched < self.data_end
    }

    /// Appends a record and returns its offset. Its bytes are left in `buffer`.
    fn put(&mut self, record: &Body<BorrowedEntries<'_>>, whole: bool) -> u64 {
        let header = Header {
            offset: self.position.end,
            follows: self.position.follows,
            chain: self.position.checksum,
            epoch: self.epoch,
            durable: self.durable.end,
            whole,
        };
        self.position.checksum = record.encode(&header, &mut self.buffer);
        mutate!(self.bug, CodecLenWrap, () => record::mutant_wrap_length(&mut self.buffer));
        self.position.end += self.buffer.len() as u64;
        self.position.follows = self.position.end;
        self.vouched = header.durable;
        header.offset
    }

    /// Returns the position of the next record.
    pub fn position(&self) -> Position {
        self.position
    }

    /// Marks all records before `position` as durable.
    pub fn synced(&mut self, position: Position) {
        self.durable = position;
    }

    /// Rewinds to the end of the durable data. Anything written after it is in doubt and must be written again.
    pub fn rewind(&mut self) {
        self.position = self.durable;
        self.data_end = self.data_end.min(self.position.end);
        self.epoch += 1;
    }

    /// Returns whether lost entries were still missing at the last check.
    pub fn is_fenced(&self) -> bool {
        self.position.metadata.fence.is_some()
    }

    /// Records that all lost entries have been recovered.
    pub fn lift_fence(&mut self) {
        self.position.metadata.fence = None;
    }

    /// Reads a file back. All of `image` must be durable: see [`DiskImage::synced`].
    pub fn recover(image: &DiskImage<'_>) -> Recovered {
        Self::recover_with(image, None, &mut None)
    }

    /// Like [`recover`](Self::recover), with a planted bug in the reader and the writer. Records that are in the
    /// `known` prefix are not read again, and what was read becomes the known prefix.
    pub(super) fn recover_with(image: &DiskImage<'_>, bug: Option<Mutation>, known: &mut Option<Prefix>) -> Recovered {
        let saved = image.save();
        let prefix = known.take().filter(|prefix| prefix.is_start_of(&saved, bug));
        let start = prefix.as_ref().map_or(image.start(), Prefix::end);
        let contents = image.read(start, usize::MAX);
        let bytes = FileBytes {
            start,
            bytes: &contents,
        };
        let (mut reader, mut state, mut rewritten) = match prefix {
            Some(prefix) => prefix.resume(bytes),
            None => (Reader::new(bytes, bug), DurableState::default(), Rewritten::Never),
        };
        let mut follows_on = true;
        loop {
            let position = reader.position;
            let Some(read) = &mut reader.next() else { break };
            if read.header.whole {
                rewritten = match read.header.offset {
                    offset if offset == image.start() => Rewritten::Done,
                    _ => Rewritten::Half,
                };
                state = DurableState::default();
            }
            if replay(&mut state, &mut read.record).is_none() {
                (reader.position, follows_on) = (position, false);
                break;
            }
        }
        *known = Prefix::new(saved, &reader, &state, rewritten, follows_on);
        let position = reader.position;
        let torn = bytes
            .from(position.end)
            .is_some_and(|rest| rest.iter().any(|byte| *byte != 0));
        let unreadable = image.unreadable().any(|sector| sector.end > position.end);
        let loss = reader.loss(unreadable);
        let loss = mutate!(bug, MidLogCorruptionTruncates, loss => None);
        let loss = mutate!(bug, DamagedHeadStartsAfresh, loss => loss.filter(|_| !reader.at_start));
        let mut file = Self {
            start: image.start(),
            position,
            // A torn record that lacks only zeros becomes whole if the file grows past it, and must then look old.
            epoch: record::claimed_epochs(bytes, position.end).fold(reader.epoch_max, u32::max) + 1,
            data_end: position.end,
            bug,
            ..Self::default()
        };
        if let Some(loss) = &loss {
            file.position.end = bytes.end();
            file.position.metadata = *loss;
            (state.hard_state, state.fence, state.amnesia) = (loss.hard_state, loss.fence, loss.amnesia);
        }
        file.durable = file.position;
        Recovered {
            file,
            state,
            torn,
            damaged: loss.is_some(),
            rewritten,
        }
    }
}

/// Follows the records of a file from one to the next.
struct Reader<'a> {
    bytes: FileBytes<'a>,
    /// Whether no record was read yet.
    at_start: bool,
    bug: Option<Mutation>,
    position: Position,
    epoch: u32,
    epoch_max: u32,
    /// The damaged ranges that earlier incarnations skipped.
    holes: Vec<Range<u64>>,
}

impl<'a> Reader<'a> {
    fn new(bytes: FileBytes<'a>, bug: Option<Mutation>) -> Self {
        Self {
            bytes,
            at_start: true,
            bug,
            position: Position {
                end: bytes.start,
                follows: bytes.start,
                ..Position::default()
            },
            epoch: 0,
            epoch_max: 0,
            holes: Vec::new(),
        }
    }

    /// Returns the record that continues the chain: the adjacent one, or one after damage that an earlier incarnation
    /// found.
    #[inline(always)]
    fn next(&mut self) -> Option<DecodedRecord<'a>> {
        let end = self.position.end;
        let mut next = mutate!(self.bug, ChecksumSkipped,
            record::read(self.bytes, end) => record::mutant_read(self.bytes, end));
        if !next
            .as_ref()
            .is_some_and(|read| self.is_continued_by(&read.header, end))
        {
            next = self.skip_damage();
        }
        // A record is large, so it is only borrowed here.
        let read = next.as_ref()?;
        let end = read.header.offset + read.length;
        self.at_start = false;
        self.epoch = read.header.epoch;
        self.position = Position {
            end,
            follows: end,
            checksum: read.checksum,
            metadata: read.record.metadata,
        };
        next
    }

    /// Returns whether the record that was found `at` an offset belongs there, and continues the chain.
    #[inline(always)]
    fn is_continued_by(&self, header: &Header, at: u64) -> bool {
        let Position { end, checksum, .. } = self.position;
        let begins = self.at_start && header.whole && at == end;
        let follows = header.follows == end && header.chain == checksum && header.epoch >= self.epoch;
        header.offset == at && (begins || follows)
    }

    /// Searches the rest of the file for the record that continues the chain, and notes the hole before it.
    #[cold]
    fn skip_damage(&mut self) -> Option<DecodedRecord<'a>> {
        let end = self.position.end;
        let mut found = record::find(self.bytes, end..u64::MAX);
        let (at, read) = found.find(|(at, read)| self.is_continued_by(&read.header, *at))?;
        if at > end {
            self.holes.push(end..at);
        }
        Some(read)
    }

    /// Returns the node's metadata if durable data was lost, and `None` otherwise.
    fn loss(&mut self, unreadable: bool) -> Option<Metadata> {
        let end = self.position.end;
        let holes = self.holes.iter().cloned().chain(std::iter::once(end..u64::MAX));
        let found = holes
            .flat_map(|range| record::find(self.bytes, range))
            .collect::<Vec<_>>();
        self.epoch_max = found
            .iter()
            .map(|(_, read)| read.header.epoch)
            .fold(self.epoch, u32::max);
        let recent = || found.iter().filter(|(_, read)| read.header.epoch >= self.epoch);
        // The record chains to a different predecessor than the one found here, so the one found here is stale.
        let contradicts = |header: Header| {
            let follows = header.follows == end && header.durable == end;
            follows && !self.at_start && header.chain != self.position.checksum
        };
        let tells = |(at, read): &(u64, DecodedRecord<'_>)| {
            read.header.durable > end || read.header.offset != *at || contradicts(read.header)
        };
        // A file's first record was durable before the data preceding it was discarded.
        let begins_with_nothing = self.at_start && self.bytes.start > 0;
        if !unreadable && !begins_with_nothing && !recent().any(tells) {
            return None;
        }
        // An older, intact record may sit where the lost first record should be. So only trust the metadata of records
        // written after that first record was durable.
        let is_later = |read: &DecodedRecord<'_>| !begins_with_nothing || read.header.durable > end;
        let beyond = recent().filter(|(_, read)| read.header.offset >= end && is_later(read));
        let latest = beyond.max_by_key(|(_, read)| (read.header.epoch, read.header.offset));
        let metadata = latest.map(|(_, read)| read.record.metadata);
        Some(metadata.map_or(
            Metadata {
                amnesia: true,
                ..self.position.metadata
            },
            |metadata| Metadata {
                fence: metadata.fence.max(Some(metadata.last)),
                ..metadata
            },
        ))
    }
}

/// Moves what a record holds into `state`. Returns `None` if the record does not follow on from it.
#[inline(always)]
fn replay(state: &mut DurableState, record: &mut Record<'_>) -> Option<()> {
    let Metadata {
        hard_state,
        fence,
        amnesia,
        ..
    } = record.metadata;
    (state.hard_state, state.fence, state.amnesia) = (hard_state, fence, amnesia);
    if record.snapshot.is_some() {
        state.snapshot = record.snapshot.take().map(Arc::unwrap_or_clone);
    }
    if let Some(from) = record.truncate {
        let kept = from.checked_sub(state.start.index + 1)?;
        state.entries.truncate(usize::try_from(kept).ok()?);
    }
    if let Some(start) = record.start {
        state.entries.retain(|entry| entry.index > start.index);
        state.start = start;
    }
    let next = state.start.index + state.entries.len() as u64 + 1;
    if record.entries.count > 0 && record.first != next {
        return None;
    }
    for (entry, index) in (&mut record.entries).zip(record.first..) {
        let content = match entry.content {
            RecordContent::Noop => Content::Noop,
            RecordContent::Command(command) => Content::Command(shared::intern(index, command)),
            RecordContent::Configuration(configuration) => Content::Configuration(Box::new(configuration.into_owned())),
        };
        state.entries.push(Entry {
            index,
            term: entry.term,
            content,
        });
    }
    Some(())
}

#[cfg(test)]
mod tests;
