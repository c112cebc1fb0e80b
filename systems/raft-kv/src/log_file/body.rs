//! Reads the body of a record, which is in `postcard`'s format.
//!
//! Every restart reads all records of its file, and the derived decoder takes three times as long over the few numbers
//! that most of them hold. This one accepts exactly the same bytes, and leaves snapshots and configurations to it.

use super::record::{Metadata, Record, RecordContent, RecordEntry};
use raft_core::{EntryId, HardState, NodeId};
use serde::Deserialize;

/// Returns the record at the start of `body`, or `None` if there is none.
#[inline(always)]
pub(super) fn decode(body: &[u8]) -> Option<Record<'_>> {
    let body = &mut Cursor(body);
    Some(Record {
        metadata: Metadata {
            hard_state: HardState {
                term: body.number()?,
                voted_for: body.optional(Cursor::number)?.map(NodeId),
            },
            last: body.number()?,
            fence: body.optional(Cursor::number)?,
            amnesia: body.flag()?,
        },
        snapshot: body.optional(Cursor::derived)?,
        truncate: body.optional(Cursor::number)?,
        start: body.optional(Cursor::derived::<EntryId>)?,
        first: body.number()?,
        entries: body.entries()?,
    })
}

/// The entries of a record, which are known to be well-formed. Decoding them once more costs less than a list of them.
pub struct EncodedEntries<'a> {
    pub count: usize,
    bytes: Cursor<'a>,
}

impl<'a> Iterator for EncodedEntries<'a> {
    type Item = RecordEntry<'a>;

    #[inline(always)]
    fn next(&mut self) -> Option<RecordEntry<'a>> {
        self.count = self.count.checked_sub(1)?;
        self.bytes.entry()
    }
}

/// The unread part of a body.
struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    #[inline(always)]
    fn number(&mut self) -> Option<u64> {
        let (number, rest) = match *self.0 {
            [low @ ..0x80, ref rest @ ..] => (low.into(), rest),
            [low, high @ ..0x80, ref rest @ ..] => (u64::from(low & 0x7f) | u64::from(high) << 7, rest),
            _ => return self.derived(),
        };
        self.0 = rest;
        Some(number)
    }

    #[inline(always)]
    fn flag(&mut self) -> Option<bool> {
        let byte = *self.0.split_off_first()?;
        (byte < 2).then_some(byte == 1)
    }

    #[inline(always)]
    fn optional<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<Option<T>> {
        if self.flag()? { read(self).map(Some) } else { Some(None) }
    }

    #[inline(always)]
    fn entries(&mut self) -> Option<EncodedEntries<'a>> {
        let count = usize::try_from(self.number()?).ok()?;
        let bytes = Cursor(self.0);
        for _ in 0..count {
            self.entry()?;
        }
        Some(EncodedEntries { count, bytes })
    }

    #[inline(always)]
    fn entry(&mut self) -> Option<RecordEntry<'a>> {
        let term = self.number()?;
        let content = match self.0.first()? {
            COMMAND => {
                self.0 = &self.0[1..];
                let length = usize::try_from(self.number()?).ok()?;
                RecordContent::Command(self.0.split_off(..length)?)
            }
            _ => self.derived()?,
        };
        Some(RecordEntry { term, content })
    }

    #[inline(never)]
    fn derived<T: Deserialize<'a>>(&mut self) -> Option<T> {
        let (value, rest) = postcard::take_from_bytes(self.0).ok()?;
        self.0 = rest;
        Some(value)
    }
}

/// The tag of [`RecordContent::Command`].
const COMMAND: &u8 = &1;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log_file::record::Body;
    use proptest::prelude::*;
    use raft_core::{Configuration, Snapshot};
    use std::borrow::Cow;
    use std::sync::Arc;

    fn decode(bytes: &[u8]) -> Option<Body<Vec<RecordEntry<'_>>>> {
        let read = super::decode(bytes)?;
        Some(Body {
            metadata: read.metadata,
            snapshot: read.snapshot,
            truncate: read.truncate,
            start: read.start,
            first: read.first,
            entries: read.entries.collect(),
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn it_agrees_with_the_derived_decoder_on_whole_and_damaged_bodies(
            numbers in prop::array::uniform8((any::<u64>(), 0..64_u32).prop_map(|(number, shift)| number >> shift)),
            has in any::<[bool; 6]>(),
            contents in prop::collection::vec((0..3, 0..200_usize), 0..4),
            damage in prop::option::of((any::<prop::sample::Index>(), prop::option::of(any::<u8>()))),
        ) {
            let last = EntryId { term: numbers[0], index: numbers[1] };
            let entry = |&(kind, length)| RecordEntry {
                term: numbers[2],
                content: match kind {
                    0 => RecordContent::Noop,
                    1 => RecordContent::Command(&[7; 200][..length]),
                    _ => RecordContent::Configuration(Cow::Owned(Configuration::default())),
                },
            };
            let snapshot = Snapshot { last, configuration: Configuration::default(), data: [1, 2].into() };
            let hard_state = HardState { term: numbers[3], voted_for: has[0].then_some(NodeId(numbers[4])) };
            let record = Body {
                metadata: Metadata { hard_state, last: numbers[5], fence: has[1].then_some(numbers[6]), amnesia: has[2] },
                snapshot: has[3].then(|| Arc::new(snapshot)),
                truncate: has[4].then_some(numbers[7]),
                start: has[5].then_some(last),
                first: numbers[1],
                entries: contents.iter().map(entry).collect(),
            };
            let mut bytes = squall_run::kit::encode(&record);
            prop_assert_eq!(&bytes, &postcard::to_vec(&record).unwrap());
            prop_assert_eq!(decode(&bytes), Some(record));
            let length = bytes.len();
            match damage {
                Some((at, Some(byte))) => bytes[at.index(length.min(40))] = byte,
                Some((at, None)) => bytes.truncate(at.index(length)),
                None => bytes.push(0),
            }
            prop_assert_eq!(decode(&bytes), postcard::from_bytes(&bytes).ok());
        }
    }
}
