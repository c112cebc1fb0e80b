//! Interning: every distinct text and list of a history is stored once, so that an operation is a small `Copy` record
//! and equal values compare as integers.
//!
//! This module holds the two tables. Values are defined in `value`.

use std::hash::BuildHasher;

use hashbrown::{HashMap, HashTable};
use rustc_hash::FxBuildHasher;

use super::value::{Atom, List, Value};

/// Identifies a string within one [`History`](super::History). Equal strings have equal IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TextId(u32);

impl TextId {
    /// The empty string, which is interned in every history.
    pub const EMPTY: TextId = TextId(0);

    #[doc(hidden)]
    #[inline]
    pub fn at(index: u32) -> Self {
        TextId(index)
    }

    /// Returns the index into the history's string table.
    #[doc(hidden)]
    #[inline]
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// Identifies a list within one [`History`](super::History). Equal lists have equal IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ListId(u32);

impl ListId {
    #[inline]
    pub(super) fn at(index: u32) -> Self {
        ListId(index)
    }

    /// Returns the index into the history's list table.
    #[inline]
    pub(super) fn index(self) -> usize {
        self.0 as usize
    }
}

/// The texts and lists of one history.
#[derive(Clone, Debug)]
pub(super) struct Interned {
    texts: Texts,
    lists: Lists,
}

impl Interned {
    #[inline]
    pub(super) fn new() -> Self {
        Interned {
            texts: Texts::new(),
            lists: Lists::default(),
        }
    }

    /// Makes room for `count` more texts of `bytes` in all, so that earlier ones are not hashed or copied again.
    #[inline]
    pub(super) fn reserve_texts(&mut self, count: usize, bytes: usize) {
        let Texts { buffer, ends, index } = &mut self.texts;
        buffer.reserve(bytes);
        index.reserve(count, |&id| hash(&buffer[span(ends, id)]));
    }

    /// Interns `value`. Returns `None` if the tables are full.
    #[inline]
    pub(super) fn intern(&mut self, value: Value<'_>) -> Option<Atom> {
        Some(match value {
            Value::Null => Atom::Null,
            Value::Integer(integer) => Atom::Integer(integer),
            Value::Text(text) => Atom::Text(self.texts.intern(text)?),
            Value::Other(text) => Atom::Other(self.texts.intern(text)?),
            Value::List(list) => {
                let items = list
                    .iter()
                    .map(|item| self.intern(item))
                    .collect::<Option<Vec<Atom>>>()?;
                Atom::List(self.lists.intern(&items)?)
            }
        })
    }

    /// Interns a list of interned items. Returns `None` if the tables are full.
    #[cfg(feature = "formats")]
    pub(super) fn intern_list(&mut self, items: &[Atom]) -> Option<Atom> {
        self.lists.intern(items).map(Atom::List)
    }

    /// Returns about how many bytes the tables hold.
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        let (texts, lists) = (&self.texts, &self.lists);
        let of_lists = size_of_val(&lists.items[..]) + 20 * lists.spans.len() + 80 * lists.growing.len();
        texts.buffer.len() + 16 * texts.ends.len() + of_lists
    }

    /// Looks up `value`. Returns `None` if it contains a string or list that is not interned.
    #[inline]
    pub(super) fn find(&self, value: Value<'_>) -> Option<Atom> {
        Some(match value {
            Value::Null => Atom::Null,
            Value::Integer(integer) => Atom::Integer(integer),
            Value::Text(text) => Atom::Text(self.texts.find(text)?),
            Value::Other(text) => Atom::Other(self.texts.find(text)?),
            Value::List(list) => {
                let items = list.iter().map(|item| self.find(item)).collect::<Option<Vec<Atom>>>()?;
                Atom::List(self.lists.find(&items)?)
            }
        })
    }

    #[inline]
    pub(super) fn value(&self, atom: Atom) -> Value<'_> {
        match atom {
            Atom::Null => Value::Null,
            Atom::Integer(integer) => Value::Integer(integer),
            Atom::Text(id) => Value::Text(self.text(id)),
            Atom::Other(id) => Value::Other(self.text(id)),
            Atom::List(id) => Value::List(List::interned(self, id)),
        }
    }

    /// Returns the number of distinct strings.
    #[inline]
    pub(super) fn texts(&self) -> usize {
        self.texts.ends.len()
    }

    #[inline]
    pub(super) fn text(&self, id: TextId) -> &str {
        self.texts.get(id)
    }

    #[inline]
    pub(super) fn list(&self, id: ListId) -> &[Atom] {
        self.lists.get(id.0)
    }
}

/// The minimum length at which lists share storage.
const SHARED_MIN: usize = 4;

/// Every distinct list of a history, stored once in one buffer.
///
/// Reads of a growing list are prefixes of each other. They share storage, so memory use is linear rather than
/// quadratic in the length of the list.
#[derive(Clone, Debug, Default)]
struct Lists {
    items: Vec<Atom>,
    /// The start and the end of each list in `items`.
    spans: Vec<(u32, u32)>,
    index: HashTable<u32>,
    /// Maps the hash of a prefix to the latest list with that prefix. A collision only prevents sharing.
    growing: HashMap<u64, Growing, FxBuildHasher>,
}

/// A list in [`Lists::items`] with spare capacity after it.
#[derive(Clone, Copy, Debug, Default)]
struct Growing {
    start: usize,
    length: usize,
    capacity: usize,
}

impl Lists {
    /// Interns `items`. Returns `None` if all lists together would exceed 2^32 items.
    #[inline]
    fn intern(&mut self, items: &[Atom]) -> Option<ListId> {
        if let Some(known) = self.find(items) {
            return Some(known);
        }
        let id = u32::try_from(self.spans.len()).ok()?;
        u32::try_from(self.items.len() + 2 * items.len()).ok()?;
        let start = self.store(items);
        self.spans.push((start as u32, (start + items.len()) as u32));
        self.index.insert_unique(FxBuildHasher.hash_one(items), id, |&id| {
            let (start, end) = self.spans[id as usize];
            FxBuildHasher.hash_one(&self.items[start as usize..end as usize])
        });
        Some(ListId(id))
    }

    /// Finds or allocates storage for `items`, and returns its start.
    #[inline]
    fn store(&mut self, items: &[Atom]) -> usize {
        let (start, length) = (self.items.len(), items.len());
        // Lists of lists are transactions and maps, which do not grow.
        if length < SHARED_MIN || matches!(items[0], Atom::List(_)) {
            self.items.extend_from_slice(items);
            return start;
        }
        let known = self
            .growing
            .entry(FxBuildHasher.hash_one(&items[..SHARED_MIN]))
            .or_default();
        let room = &mut self.items[known.start..][..known.capacity];
        let common = known.length.min(length);
        let agrees = common > 0 && room[..common] == items[..common];
        if agrees && length <= known.capacity {
            room[common..length].copy_from_slice(&items[common..]);
            known.length = known.length.max(length);
            return known.start;
        }
        let capacity = if agrees {
            length + length / 2 + SHARED_MIN / 2
        } else {
            length
        };
        *known = Growing {
            start,
            length,
            capacity,
        };
        self.items.extend_from_slice(items);
        self.items.resize(start + capacity, Atom::Null);
        start
    }

    #[inline]
    fn find(&self, items: &[Atom]) -> Option<ListId> {
        self.index
            .find(FxBuildHasher.hash_one(items), |&id| self.get(id) == items)
            .map(|&id| ListId(id))
    }

    #[inline]
    fn get(&self, id: u32) -> &[Atom] {
        let (start, end) = self.spans[id as usize];
        &self.items[start as usize..end as usize]
    }
}

/// Every distinct text of a history, stored once in one buffer.
#[derive(Clone, Debug)]
struct Texts {
    buffer: String,
    /// End of each text in `buffer`; its start is the end of the one before.
    ends: Vec<u32>,
    index: HashTable<u32>,
}

impl Texts {
    #[inline]
    fn new() -> Self {
        let mut texts = Texts {
            buffer: String::new(),
            ends: Vec::new(),
            index: HashTable::new(),
        };
        let empty = texts.intern("").expect("the empty text fits");
        assert_eq!(empty, TextId::EMPTY, "the empty text is the first");
        texts
    }

    /// Interns `text`. Returns `None` if all strings together would exceed 4 GiB.
    #[inline]
    fn intern(&mut self, text: &str) -> Option<TextId> {
        let hash = hash(text);
        let Texts { buffer, ends, index } = self;
        if let Some(&known) = index.find(hash, |&id| buffer[span(ends, id)] == *text) {
            return Some(TextId(known));
        }
        let end = u32::try_from(buffer.len() + text.len()).ok()?;
        let id = u32::try_from(ends.len()).ok()?;
        buffer.push_str(text);
        ends.push(end);
        index.insert_unique(hash, id, |&id| self::hash(&buffer[span(ends, id)]));
        Some(TextId(id))
    }

    #[inline]
    fn find(&self, text: &str) -> Option<TextId> {
        self.index
            .find(hash(text), |&id| self.buffer[span(&self.ends, id)] == *text)
            .map(|&id| TextId(id))
    }

    #[inline]
    fn get(&self, id: TextId) -> &str {
        &self.buffer[span(&self.ends, id.0)]
    }
}

#[inline]
fn hash(text: &str) -> u64 {
    FxBuildHasher.hash_one(text)
}

/// Returns the range of item `id`, given the end offsets of consecutive items.
#[inline]
fn span(ends: &[u32], id: u32) -> std::ops::Range<usize> {
    let start = if id == 0 { 0 } else { ends[id as usize - 1] };
    start as usize..ends[id as usize] as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn the_reads_of_a_growing_list_take_linear_memory() {
        let (mut lists, items) = (Lists::default(), Vec::from_iter((0..1_000).map(Atom::Integer)));
        (0..items.len()).for_each(|length| _ = lists.intern(&items[..length]));
        assert!(lists.items.len() < 5_000, "{}", lists.items.len());
    }

    proptest! {
        #[test]
        fn no_list_changes_when_others_share_its_items(shapes in prop::collection::vec((0..20_i64, 0..40_i64), 1..60)) {
            let list = |(length, odd)| Vec::from_iter((0..length).map(|at| Atom::Integer(if at == odd { -1 } else { at })));
            let mut lists = Lists::default();
            let ids: Vec<ListId> = shapes.iter().map(|&shape| lists.intern(&list(shape)).unwrap()).collect();
            for (id, shape) in ids.into_iter().zip(shapes) {
                prop_assert_eq!(lists.get(id.0), list(shape));
            }
        }
    }
}
