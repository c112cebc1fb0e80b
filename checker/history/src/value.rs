//! Keys and values in three representations: borrowed ([`Value`]), interned in a history ([`Atom`]) and owned
//! ([`OwnedValue`]).
//!
//! This module defines how values are displayed and compared; `interned` stores them. Their meaning, such as whether a
//! missing key is an empty string, is up to the models.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};

use super::interned::{Interned, ListId, TextId};

/// The maximum number of characters of a string shown in a report. Longer strings are truncated and their length is
/// stated.
pub const SHOWN_CHARS_MAX: usize = 60;

/// The maximum number of list items shown in a report. The rest are only counted.
pub const SHOWN_ITEMS_MAX: usize = 16;

/// The maximum nesting depth of lists in a value read from a file or the command line.
pub const LIST_DEPTH_MAX: usize = 8;

/// A borrowed key or value: null, a 64-bit integer, a string, a list, or an opaque value that only supports equality.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value<'a> {
    /// No value: an unset register, or the only key of a history without keys.
    Null,
    /// An integer.
    Integer(i64),
    /// A string.
    Text(&'a str),
    /// The source text of a value of any other type: `true`, `1.5`, an integer beyond 64 bits.
    Other(&'a str),
    /// A list of values.
    List(List<'a>),
}

/// A borrowed list, independent of how its items are stored: `Value::from(&[Value::from(1), Value::Null][..])`.
#[derive(Clone, Copy)]
pub struct List<'a>(Items<'a>);

#[derive(Clone, Copy)]
enum Items<'a> {
    Values(&'a [Value<'a>]),
    Owned(&'a [OwnedValue]),
    Interned(&'a Interned, &'a [Atom]),
}

impl<'a> List<'a> {
    #[inline]
    pub(super) fn interned(interned: &'a Interned, id: ListId) -> Self {
        List(Items::Interned(interned, interned.list(id)))
    }

    /// Returns the number of items.
    #[inline]
    pub fn len(&self) -> usize {
        match self.0 {
            Items::Values(values) => values.len(),
            Items::Owned(values) => values.len(),
            Items::Interned(_, atoms) => atoms.len(),
        }
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the item at `index`, or `None` if it is out of bounds.
    #[inline]
    pub fn get(&self, index: usize) -> Option<Value<'a>> {
        match self.0 {
            Items::Values(values) => values.get(index).copied(),
            Items::Owned(values) => values.get(index).map(OwnedValue::as_value),
            Items::Interned(interned, atoms) => atoms.get(index).map(|&atom| interned.value(atom)),
        }
    }

    /// Iterates over the items in order.
    pub fn iter(self) -> impl Iterator<Item = Value<'a>> {
        (0..self.len()).map(move |index| self.get(index).expect("within the length"))
    }
}

impl fmt::Debug for List<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl PartialEq for List<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl Eq for List<'_> {}

impl PartialOrd for List<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for List<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

impl Hash for List<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        self.iter().for_each(|value| value.hash(state));
    }
}

impl<'a> From<&'a [Value<'a>]> for Value<'a> {
    fn from(items: &'a [Value<'a>]) -> Self {
        Value::List(List(Items::Values(items)))
    }
}

impl<'a, const N: usize> From<&'a [Value<'a>; N]> for Value<'a> {
    fn from(items: &'a [Value<'a>; N]) -> Self {
        Value::from(&items[..])
    }
}

impl<'a> From<&'a str> for Value<'a> {
    #[inline]
    fn from(text: &'a str) -> Self {
        Value::Text(text)
    }
}

impl<'a> From<&'a String> for Value<'a> {
    #[inline]
    fn from(text: &'a String) -> Self {
        Value::Text(text)
    }
}

impl From<i64> for Value<'_> {
    #[inline]
    fn from(integer: i64) -> Self {
        Value::Integer(integer)
    }
}

impl<'a, T: Into<Value<'a>>> From<Option<T>> for Value<'a> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Value::Null, Into::into)
    }
}

impl fmt::Display for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("null"),
            Value::Integer(integer) => write!(f, "{integer}"),
            Value::Text(text) => match text.char_indices().nth(SHOWN_CHARS_MAX) {
                None => write!(f, "{text:?}"),
                Some((cut, _)) => write!(f, "{:?}… ({} bytes)", &text[..cut], text.len()),
            },
            Value::Other(text) => match text.char_indices().nth(SHOWN_CHARS_MAX) {
                None => f.write_str(text),
                Some((cut, _)) => write!(f, "{}… ({} bytes)", &text[..cut], text.len()),
            },
            Value::List(list) => {
                f.write_str("[")?;
                for (index, item) in list.iter().take(SHOWN_ITEMS_MAX).enumerate() {
                    let separator = if index == 0 { "" } else { ", " };
                    write!(f, "{separator}{item}")?;
                }
                match list.len().checked_sub(SHOWN_ITEMS_MAX) {
                    None | Some(0) => f.write_str("]"),
                    Some(more) => write!(f, ", … and {more} more]"),
                }
            }
        }
    }
}

/// An owned value, such as the initial value of a register.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub enum OwnedValue {
    /// No value.
    #[default]
    Null,
    /// An integer.
    Integer(i64),
    /// A string.
    Text(String),
    /// The source text of a value of any other type.
    Other(String),
    /// A list of values.
    List(Vec<OwnedValue>),
}

impl OwnedValue {
    /// Borrows the value.
    #[inline]
    pub fn as_value(&self) -> Value<'_> {
        match self {
            OwnedValue::Null => Value::Null,
            OwnedValue::Integer(integer) => Value::Integer(*integer),
            OwnedValue::Text(text) => Value::Text(text),
            OwnedValue::Other(text) => Value::Other(text),
            OwnedValue::List(items) => Value::List(List(Items::Owned(items))),
        }
    }
}

impl From<Value<'_>> for OwnedValue {
    fn from(value: Value<'_>) -> Self {
        match value {
            Value::Null => OwnedValue::Null,
            Value::Integer(integer) => OwnedValue::Integer(integer),
            Value::Text(text) => OwnedValue::Text(text.to_owned()),
            Value::Other(text) => OwnedValue::Other(text.to_owned()),
            Value::List(list) => OwnedValue::List(list.iter().map(OwnedValue::from).collect()),
        }
    }
}

impl fmt::Display for OwnedValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_value().fmt(f)
    }
}

/// An interned key or value. Within a history, equal atoms are equal values. Atoms of different histories cannot be
/// compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Atom {
    /// No value.
    Null,
    /// An integer.
    Integer(i64),
    /// An interned string.
    Text(TextId),
    /// The interned source text of a value of any other type.
    Other(TextId),
    /// An interned list.
    List(ListId),
}
