//! Writes the arrays and objects of a line: sorts fields, names keys, and skips the items that a bound hides.

use super::{FieldSpan, HIDDEN, LineWriter, Unwritable, Written};
use serde::ser::{self, Serialize};
use simulator_trace::{RESERVED, format_value};
use std::cmp::Ordering;

impl LineWriter {
    pub(super) fn begin_object(&mut self, is_variant: bool) -> Object<'_> {
        let start = self.out.len();
        self.out.push('{');
        Object {
            names: self.names.len(),
            entries: self.entries.len(),
            start,
            is_variant,
            keeps_order: self.items_max.is_some(),
            hidden_left: 0,
            writer: self,
        }
    }

    pub(super) fn begin_array(&mut self, is_variant: bool) -> Array<'_> {
        self.out.push('[');
        Array {
            place: 0,
            hidden: 0,
            is_variant,
            writer: self,
        }
    }

    /// Returns how many of a collection's first items are not shown. The number grows in large steps, because a
    /// reader needs the whole state again after each.
    fn count_hidden(&self, length: Option<usize>) -> usize {
        match (length, self.items_max) {
            (Some(length), Some(most)) if length > most => (length - most).next_multiple_of((most / 2).max(1)),
            _ => 0,
        }
    }

    /// Begins a list. If some items are hidden, it is an object that has the others under their positions.
    pub(super) fn begin_list(&mut self, length: Option<usize>) -> Array<'_> {
        let hidden = self.count_hidden(length);
        if hidden == 0 {
            return self.begin_array(false);
        }
        self.begin_variant(HIDDEN);
        self.number(hidden as u64);
        Array {
            place: 0,
            hidden,
            is_variant: false,
            writer: self,
        }
    }

    pub(super) fn begin_map(&mut self, length: Option<usize>) -> Object<'_> {
        let hidden = self.count_hidden(length);
        let mut map = self.begin_object(false);
        map.keeps_order = hidden > 0;
        if hidden > 0 {
            map.name(HIDDEN);
            map.written(&hidden);
            map.hidden_left = hidden;
        }
        map
    }
}

impl FieldSpan {
    #[inline(always)]
    fn compare_names(&self, other: &Self, names: &[u8]) -> Ordering {
        if self.prefix != other.prefix {
            return self.prefix.cmp(&other.prefix);
        }
        // The lengths tell a short name from one that goes on with zero bytes.
        (&names[self.rest.clone()], self.length).cmp(&(&names[other.rest.clone()], other.length))
    }
}

/// An array being written.
pub(crate) struct Array<'a> {
    writer: &'a mut LineWriter,
    /// The position of the next item, and the number of first items that are skipped.
    place: usize,
    hidden: usize,
    is_variant: bool,
}

impl Array<'_> {
    fn element<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
        if self.begin_item() {
            self.writer.value(value);
        }
        Ok(())
    }

    /// Writes what precedes the next item, and returns whether that item is shown.
    fn begin_item(&mut self) -> bool {
        let place = self.place;
        self.place += 1;
        if place < self.hidden {
            return false;
        }
        if place > 0 {
            self.writer.out.push(',');
        }
        if self.hidden > 0 {
            self.writer.out.push('"');
            self.writer.number(place as u64);
            self.writer.out.push_str("\":");
        }
        true
    }

    fn finish(self) -> Written {
        let end = match (self.is_variant, self.hidden) {
            (true, _) => "]}",
            (false, 0) => "]",
            (false, _) => "}",
        };
        self.writer.out.push_str(end);
        Ok(())
    }
}

macro_rules! array {
    ($($trait:ident::$method:ident),+) => {
        $(impl ser::$trait for Array<'_> {
            type Ok = ();
            type Error = Unwritable;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
                self.element(value)
            }

            fn end(self) -> Written {
                self.finish()
            }
        })+
    };
}

array!(
    SerializeSeq::serialize_element,
    SerializeTuple::serialize_element,
    SerializeTupleStruct::serialize_field,
    SerializeTupleVariant::serialize_field
);

/// An object being written. Its fields are sorted when it ends.
pub(crate) struct Object<'a> {
    writer: &'a mut LineWriter,
    /// The object's starting offsets in the writer's `out`, `names` and `entries`.
    start: usize,
    names: usize,
    entries: usize,
    is_variant: bool,
    /// Whether it is left unsorted: a struct in a state, which saves time, or a map whose first items are hidden, whose
    /// order tells where the shown ones begin.
    keeps_order: bool,
    /// The number of items that are yet to be skipped.
    hidden_left: usize,
}

impl Object<'_> {
    fn name(&mut self, name: &str) {
        let writer = &mut *self.writer;
        if writer.entries.len() > self.entries {
            writer.out.push(',');
        }
        let (head, rest) = name.as_bytes().split_at(name.len().min(8));
        let prefix = head.iter().fold(0, |prefix, byte| prefix << 8 | u64::from(*byte));
        let names = writer.names.len();
        if !rest.is_empty() {
            writer.names.extend_from_slice(rest);
        }
        writer.entries.push(FieldSpan {
            prefix: prefix.unbounded_shl(8 * (8 - head.len() as u32)),
            length: name.len(),
            rest: names..writer.names.len(),
            text: writer.out.len()..writer.out.len(),
        });
        // Top-level fields share an object with the reserved keys, and `node` must not become another field `node_`.
        if self.start == writer.fields_at && (name.ends_with('_') || RESERVED.contains(&name)) {
            let free = self.find_free_name(name);
            self.writer.text(&free);
        } else {
            writer.text(name);
        }
        self.writer.out.push(':');
    }

    #[cold]
    fn find_free_name(&self, name: &str) -> String {
        let LineWriter { entries, out, .. } = &*self.writer;
        let is_taken = |name: &str| {
            let quoted = format!("\"{name}\"");
            let mut earlier = entries[self.entries..].iter();
            RESERVED.contains(&name) || earlier.any(|it| out[it.text.clone()].starts_with(&quoted))
        };
        let may_clash = RESERVED.contains(&name.trim_end_matches('_'));
        let mut free = name.to_owned();
        while may_clash && is_taken(&free) {
            free.push('_');
        }
        free
    }

    fn written<T: Serialize + ?Sized>(&mut self, value: &T) {
        let index = self.writer.entries.len() - 1;
        self.writer.value(value);
        self.writer.entries[index].text.end = self.writer.out.len();
    }

    fn finish(self) -> Written {
        let writer = self.writer;
        let names = &writer.names;
        let is_before = |one: &FieldSpan, other: &FieldSpan| one.compare_names(other, names).is_lt();
        let entries = &mut writer.entries[self.entries..];
        if !self.keeps_order && !entries.is_sorted_by(is_before) {
            entries.sort_by(|one, other| one.compare_names(other, names));
            writer.spare.clear();
            writer.spare.push_str(&writer.out[self.start..]);
            writer.out.truncate(self.start + 1);
            for (index, entry) in entries.iter().enumerate() {
                // If a name is repeated, the last field wins.
                let is_last = entries.get(index + 1).is_none_or(|next| is_before(entry, next));
                if is_last {
                    if writer.out.len() > self.start + 1 {
                        writer.out.push(',');
                    }
                    let text = entry.text.start - self.start..entry.text.end - self.start;
                    writer.out.push_str(&writer.spare[text]);
                }
            }
        }
        writer.entries.truncate(self.entries);
        writer.names.truncate(self.names);
        writer.out.push('}');
        if self.is_variant {
            writer.out.push('}');
        }
        Ok(())
    }
}

impl ser::SerializeStruct for Object<'_> {
    type Ok = ();
    type Error = Unwritable;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Written {
        self.name(name);
        self.written(value);
        Ok(())
    }

    fn end(self) -> Written {
        self.finish()
    }
}

impl ser::SerializeStructVariant for Object<'_> {
    type Ok = ();
    type Error = Unwritable;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Written {
        self.name(name);
        self.written(value);
        Ok(())
    }

    fn end(self) -> Written {
        self.finish()
    }
}

impl ser::SerializeMap for Object<'_> {
    type Ok = ();
    type Error = Unwritable;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Written {
        if self.hidden_left > 0 {
            return Ok(());
        }
        let mut text = std::mem::take(&mut self.writer.key);
        text.clear();
        let is_written = serde_json::to_writer(&mut text, key).is_ok();
        let is_plain = |inner: &[u8]| is_written && !inner.contains(&b'\\');
        match &text[..] {
            [b'"', inner @ .., b'"'] if is_plain(inner) => {
                self.name(std::str::from_utf8(inner).expect("JSON is text"));
            }
            [b'0'..=b'9' | b'-', ..] if is_written => self.name(std::str::from_utf8(&text).expect("JSON is text")),
            _ => match serde_json::to_value(key).map_err(ser::Error::custom)? {
                serde_json::Value::String(name) => self.name(&name),
                // Keys that were cut could become equal.
                other => self.name(&format_value(&other, usize::MAX)),
            },
        }
        self.writer.key = text;
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
        match self.hidden_left {
            0 => self.written(value),
            _ => self.hidden_left -= 1,
        }
        Ok(())
    }

    fn serialize_entry<K: Serialize + ?Sized, V: Serialize + ?Sized>(&mut self, key: &K, value: &V) -> Written {
        self.serialize_key(key)?;
        self.serialize_value(value)
    }

    fn end(self) -> Written {
        self.finish()
    }
}
