//! Writes and reads the two messages of steady replication without building their `prost` types.
//!
//! They are nearly all of a cluster's traffic. The bytes written are those of `schema.rs`. The reader takes only fields
//! that it knows, each once and in order, and returns `None` for all else: the general decoder then decides, and names
//! any error. An append with a configuration is left to it as well.

use crate::message::{Body, Message, RequestStamp};
use crate::types::{Content, Entry, EntryId, NodeId};
use alloc::vec::Vec;

const APPEND_ENTRIES: u8 = 8;
const APPEND_ACCEPTED: u8 = 9;
const NOOP: u8 = 3;
const COMMAND: u8 = 4;

/// The key of a field that holds a number.
const fn number_key(field: u8) -> u8 {
    field << 3
}

/// The key of a field that holds bytes or a message.
const fn bytes_key(field: u8) -> u8 {
    field << 3 | 2
}

/// Where fields go: into a buffer, or into a count of their bytes.
trait Sink {
    fn put(&mut self, bytes: &[u8]);
    fn put_head(&mut self, key: u8, value: u64);
    /// Writes a message as the field with this number.
    fn nest(&mut self, field: u8, message: &impl Fields);

    /// Writes a number, unless it is the default.
    #[inline(always)]
    fn number(&mut self, field: u8, value: u64) {
        if value != 0 {
            self.put_head(number_key(field), value);
        }
    }

    /// Writes an entry id or a stamp, unless it is the default.
    #[inline(always)]
    fn pair(&mut self, field: u8, pair: [u64; 2]) {
        if pair != [0, 0] {
            self.nest(field, &pair);
        }
    }
}

struct Length(usize);

impl Sink for Length {
    #[inline(always)]
    fn put(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }

    #[inline(always)]
    fn put_head(&mut self, _: u8, value: u64) {
        // Most numbers take one byte after the key, and need no computing.
        self.0 += if value < 0x80 {
            2
        } else {
            1 + prost::encoding::encoded_len_varint(value)
        };
    }

    #[inline(always)]
    fn nest(&mut self, field: u8, message: &impl Fields) {
        let length = message.measure();
        self.put_head(bytes_key(field), length as u64);
        self.0 += length;
    }
}

impl Sink for Vec<u8> {
    #[inline(always)]
    fn put(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }

    #[inline(always)]
    fn put_head(&mut self, key: u8, mut value: u64) {
        // Most numbers take one byte, and then the field needs only one test for room.
        if value < 0x80 {
            return self.extend_from_slice(&[key, value as u8]);
        }
        self.push(key);
        while value >= 0x80 {
            self.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.push(value as u8);
    }

    #[inline(always)]
    fn nest(&mut self, field: u8, message: &impl Fields) {
        self.put_head(bytes_key(field), message.measure() as u64);
        message.write(self);
    }
}

/// A message of the schema.
trait Fields {
    fn write(&self, sink: &mut impl Sink);

    #[inline(always)]
    fn measure(&self) -> usize {
        let mut length = Length(0);
        self.write(&mut length);
        length.0
    }
}

impl Fields for [u64; 2] {
    #[inline(always)]
    fn write(&self, sink: &mut impl Sink) {
        sink.number(1, self[0]);
        sink.number(2, self[1]);
    }
}

impl Fields for Entry {
    #[inline(always)]
    fn write(&self, sink: &mut impl Sink) {
        [self.index, self.term].write(sink);
        match &self.content {
            Content::Noop => sink.put_head(bytes_key(NOOP), 0),
            Content::Command(command) => {
                sink.put_head(bytes_key(COMMAND), command.len() as u64);
                sink.put(command);
            }
            Content::Configuration(_) => unreachable!("`Direct::new` refuses it"),
        }
    }
}

impl Fields for Body {
    fn write(&self, sink: &mut impl Sink) {
        match self {
            Self::AppendEntries {
                prev,
                entries,
                commit,
                quiesce,
                stamp,
            } => {
                sink.pair(1, [prev.term, prev.index]);
                entries.iter().for_each(|entry| sink.nest(2, entry));
                sink.number(3, *commit);
                sink.number(4, (*quiesce).into());
                sink.pair(5, [stamp.round, stamp.session]);
            }
            Self::AppendAccepted {
                match_index,
                amnesia,
                stamp,
            } => {
                sink.number(1, *match_index);
                sink.pair(2, [stamp.round, stamp.session]);
                sink.number(3, (*amnesia).into());
            }
            _ => unreachable!("`Direct::new` refuses it"),
        }
    }
}

/// A message that this module can write.
pub struct Direct<'a> {
    message: &'a Message,
    field: u8,
    body_bytes: usize,
}

impl<'a> Direct<'a> {
    /// Returns `None` for the other messages.
    pub fn new(message: &'a Message) -> Option<Self> {
        let is_plain = |entry: &Entry| !matches!(entry.content, Content::Configuration(_));
        let field = match &message.body {
            Body::AppendEntries { entries, .. } if entries.iter().all(is_plain) => APPEND_ENTRIES,
            Body::AppendAccepted { .. } => APPEND_ACCEPTED,
            _ => return None,
        };
        Some(Self {
            message,
            field,
            body_bytes: message.body.measure(),
        })
    }

    /// Returns the number of bytes that [`encode`](Self::encode) appends.
    pub fn encoded_len(&self) -> usize {
        let mut length = Length(self.body_bytes);
        self.write_head(&mut length);
        length.0
    }

    pub fn encode(&self, out: &mut Vec<u8>) {
        self.write_head(out);
        self.message.body.write(out);
    }

    #[inline(always)]
    fn write_head(&self, sink: &mut impl Sink) {
        sink.number(1, self.message.from.0);
        sink.number(2, self.message.to.0);
        sink.number(3, self.message.term);
        sink.put_head(bytes_key(self.field), self.body_bytes as u64);
    }
}

/// Reads a message with at most `max_items` entries.
pub fn decode(body: &[u8], max_items: usize) -> Option<Message> {
    let mut outer = Cursor(body);
    let (from, to, term) = (NodeId(outer.number(1)?), NodeId(outer.number(2)?), outer.number(3)?);
    let is_append = outer.0.first() == Some(&bytes_key(APPEND_ENTRIES));
    let mut inner = outer.nested(if is_append { APPEND_ENTRIES } else { APPEND_ACCEPTED })?;
    let to_stamp = |[round, session]: [u64; 2]| RequestStamp { round, session };
    let body = if is_append {
        Body::AppendEntries {
            prev: inner.pair(1).map(|[term, index]| EntryId { term, index })?,
            entries: inner.entries(max_items)?,
            commit: inner.number(3)?,
            quiesce: inner.number(4)? != 0,
            stamp: to_stamp(inner.pair(5)?),
        }
    } else {
        Body::AppendAccepted {
            match_index: inner.number(1)?,
            stamp: to_stamp(inner.pair(2)?),
            amnesia: inner.number(3)? != 0,
        }
    };
    (inner.0.is_empty() && outer.0.is_empty()).then_some(Message { from, to, term, body })
}

/// The unread fields of a message.
#[derive(Clone, Copy)]
struct Cursor<'a>(&'a [u8]);

impl Cursor<'_> {
    /// Passes `key` if it comes next.
    #[inline(always)]
    fn skip(&mut self, key: u8) -> bool {
        self.0.strip_prefix(&[key]).map(|rest| self.0 = rest).is_some()
    }

    #[inline(always)]
    fn varint(&mut self) -> Option<u64> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = *self.0.split_off_first()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return (shift < 63 || byte < 2).then_some(value);
            }
        }
        None
    }

    /// Reads a number, which is 0 if its field does not come next.
    #[inline(always)]
    fn number(&mut self, field: u8) -> Option<u64> {
        if self.skip(number_key(field)) {
            self.varint()
        } else {
            Some(0)
        }
    }

    /// Reads the bytes of a field that must come next.
    #[inline(always)]
    fn nested(&mut self, field: u8) -> Option<Self> {
        let length = self.skip(bytes_key(field)).then(|| self.varint())??;
        self.0.split_off(..usize::try_from(length).ok()?).map(Self)
    }

    #[inline(always)]
    fn pair(&mut self, field: u8) -> Option<[u64; 2]> {
        if self.0.first() != Some(&bytes_key(field)) {
            return Some([0, 0]);
        }
        let mut inner = self.nested(field)?;
        let pair = [inner.number(1)?, inner.number(2)?];
        inner.0.is_empty().then_some(pair)
    }

    fn entries(&mut self, max_items: usize) -> Option<Vec<Entry>> {
        // They are counted first, since the limit must hold before anything is allocated.
        let mut ahead = *self;
        let count = core::iter::from_fn(|| ahead.nested(2)).count();
        let mut entries = Vec::with_capacity(Some(count).filter(|count| *count <= max_items)?);
        for _ in 0..count {
            let mut entry = self.nested(2)?;
            let (index, term) = (entry.number(1)?, entry.number(2)?);
            let content = match entry.0 {
                [key, 0] if *key == bytes_key(NOOP) => Content::Noop,
                _ => Content::Command(entry.nested(COMMAND).filter(|_| entry.0.is_empty())?.0.into()),
            };
            entries.push(Entry { index, term, content });
        }
        Some(entries)
    }
}

#[cfg(test)]
mod tests {
    use super::super::convert::Coded;
    use super::super::{scan, schema};
    use super::*;
    use alloc::vec;
    use proptest::prelude::*;
    use prost::Message as _;

    fn decode_in_general(bytes: &[u8]) -> Option<Message> {
        scan::check(bytes, Message::shape(), 3).ok()?;
        Message::from_schema(schema::Message::decode(bytes).ok()?).ok()
    }

    fn message() -> impl Strategy<Value = Message> {
        let number = (any::<u64>(), 0..90_u32).prop_map(|(number, shift)| number.checked_shr(shift).unwrap_or(0));
        let lengths = prop::collection::vec(prop::option::of(0..200_usize), 0..4);
        (prop::array::uniform9(number), any::<[bool; 2]>(), lengths).prop_map(|(numbers, flags, lengths)| {
            let [from, to, term, prev_term, prev_index, index, commit, round, session] = numbers;
            let entry = |length: Option<usize>| Entry {
                index,
                term,
                content: length.map_or(Content::Noop, |length| Content::Command(vec![8; length].into())),
            };
            let stamp = RequestStamp { round, session };
            let body = match flags {
                [true, quiesce] => Body::AppendEntries {
                    prev: EntryId {
                        term: prev_term,
                        index: prev_index,
                    },
                    entries: lengths.into_iter().map(entry).collect(),
                    commit,
                    quiesce,
                    stamp,
                },
                [false, amnesia] => Body::AppendAccepted {
                    match_index: index,
                    amnesia,
                    stamp,
                },
            };
            Message {
                from: NodeId(from),
                to: NodeId(to),
                term,
                body,
            }
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_000))]

        #[test]
        fn it_writes_the_bytes_of_the_schema_and_reads_nothing_otherwise_than_the_general_decoder(
            message in message(),
            damage in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..3),
        ) {
            let (direct, mut bytes) = (Direct::new(&message).unwrap(), Vec::new());
            direct.encode(&mut bytes);
            prop_assert_eq!((&bytes, direct.encoded_len()), (&message.to_schema().encode_to_vec(), bytes.len()));
            prop_assert_eq!(decode(&bytes, 3), Some(message.clone()));
            prop_assert_eq!(decode(&bytes, 1).is_some(), message.items() <= 1);
            for (at, byte) in damage {
                let at = at.index(bytes.len().min(60));
                bytes[at] = byte;
                if let Some(read) = decode(&bytes, 3) {
                    prop_assert_eq!(Some(read), decode_in_general(&bytes));
                }
            }
        }
    }
}
