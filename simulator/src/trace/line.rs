//! Serializes an event directly to a line of JSON.
//!
//! The output is compact JSON with sorted keys, identical to that of a [`serde_json::Value`]. It skips the intermediate
//! tree, which for a message carrying a snapshot is fifty times the size of the text. `serde_json` formats floats and
//! escapes. A value that fails to serialize is replaced by `{"unserialisable": why}` rather than causing an error.
//! Unlike there, any value can be the key of a map.
//!
//! A node's state is written in the same way, but [bounded](LineWriter::write_bounded).

mod collections;

use crate::id::Endpoint;
use crate::time::Time;
use collections::{Array, Object};
use core::fmt::NumBuffer;
use serde::ser::{self, Serialize};
use simulator_trace::RESERVED;
use simulator_trace::format::LINE_LIMIT;
use simulator_trace::internal::abbreviated;
use std::fmt::{self, Display};
use std::ops::Range;

/// The keys common to all events.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    pub seq: u64,
    pub t: u64,
    pub node: Option<u16>,
    pub client: Option<u16>,
    pub kind: &'static str,
    pub cause: Option<u64>,
}

impl Head {
    pub fn new(seq: u64, now: Time, at: Option<Endpoint>, kind: &'static str, cause: Option<u64>) -> Self {
        Self {
            seq,
            t: now.0,
            node: at.and_then(Endpoint::node).map(|node| node.0),
            client: at.and_then(Endpoint::client).map(|client| client.0),
            kind,
            cause,
        }
    }
}

/// Writes successive lines into a reused buffer.
#[derive(Debug, Default)]
pub(crate) struct LineWriter {
    out: String,
    /// What the field names of the open objects have beyond their [`FieldSpan::prefix`], outermost first.
    names: Vec<u8>,
    entries: Vec<FieldSpan>,
    spare: String,
    /// The JSON of the key that is being written.
    key: Vec<u8>,
    /// Where in `out` the fields of the event begin.
    fields_at: usize,
    /// The most items to write of a list or a map, if the value is bounded.
    items_max: Option<usize>,
    /// The number of values that are open.
    depth: u32,
}

/// A field of an open object.
#[derive(Clone, Debug)]
struct FieldSpan {
    /// The first eight bytes of its name, padded with zeros. They nearly always decide the order of two fields.
    prefix: u64,
    /// The length of the name, and where its further bytes are in `names`.
    length: usize,
    rest: Range<usize>,
    /// The range of `"name":value` in `out`.
    text: Range<usize>,
}

/// The buffer capacity retained between lines, in bytes.
const KEPT: usize = 1 << 20;

/// Whether a byte is escaped in a JSON string.
const NEEDS_ESCAPE: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < 256 {
        table[byte] = matches!(byte as u8, ..b' ' | b'"' | b'\\');
        byte += 1;
    }
    table
};

/// The limits of a bounded value: its size, the size of a text in it, and its depth, which readers limit too.
const BOUNDED_BYTES_MAX: usize = 64 << 10;
const BOUNDED_TEXT_MAX: usize = 200;
const BOUNDED_DEPTH_MAX: u32 = 32;

/// The first key of a list or map of which only the last items are shown. Its value is the number of the others.
pub(super) const HIDDEN: &str = "…";

/// The fields of an event, of any type. A system's crate then compiles only this for each type, and not the whole line.
pub(crate) trait EventFields {
    fn write_to(&self, writer: &mut LineWriter);
}

impl<F: Serialize> EventFields for F {
    fn write_to(&self, writer: &mut LineWriter) {
        writer.value(self);
    }
}

impl LineWriter {
    /// Returns the event's line, without a terminator.
    pub(super) fn line(&mut self, head: &Head, fields: &dyn EventFields) -> &str {
        self.begin_line(head);
        self.end_line(fields);
        if self.out.len() > LINE_LIMIT {
            self.shorten(fields);
        }
        self.last_line()
    }

    /// Writes the line of an event whose `fields` an earlier line had, as [`last_fields`](Self::last_fields) gave them.
    pub(super) fn repeat(&mut self, head: &Head, fields: &str) {
        self.begin_line(head);
        self.out.push_str(fields);
    }

    /// Returns the end of the last line, from its fields on. Returns `None` if the line was abbreviated.
    pub(super) fn last_fields(&self) -> Option<&str> {
        self.out.get(self.fields_at..)
    }

    fn begin_line(&mut self, head: &Head) {
        self.reset();
        self.out.push_str("{\"seq\":");
        self.number(head.seq);
        self.out.push_str(",\"t\":");
        self.number(head.t);
        if let Some(node) = head.node {
            self.out.push_str(",\"node\":");
            self.number(node.into());
        }
        if let Some(client) = head.client {
            self.out.push_str(",\"client\":");
            self.number(client.into());
        }
        self.out.push_str(",\"kind\":");
        self.text(head.kind);
        if let Some(cause) = head.cause {
            self.out.push_str(",\"cause\":");
            self.number(cause);
        }
        self.fields_at = self.out.len();
    }

    fn end_line(&mut self, fields: &dyn EventFields) {
        fields.write_to(self);
        self.join(self.fields_at);
        self.out.push('}');
    }

    /// Returns what was written last.
    pub(super) fn last_line(&self) -> &str {
        &self.out
    }

    /// Writes a value alone, with long texts shortened and at most the last `items_max` items of each list and map.
    /// Returns `None` if it is too large even so.
    pub(super) fn write_bounded(&mut self, value: &impl Serialize, items_max: usize) -> Option<&str> {
        self.reset();
        (self.fields_at, self.items_max) = (usize::MAX, Some(items_max));
        self.value(value);
        (self.out.len() <= BOUNDED_BYTES_MAX).then(|| self.last_line())
    }

    /// Writes a placeholder instead of a value that is beyond the bounds, and returns whether it did.
    #[inline(never)]
    fn write_placeholder(&mut self) -> bool {
        let is_beyond = self.out.len() > BOUNDED_BYTES_MAX || self.depth >= BOUNDED_DEPTH_MAX;
        if is_beyond {
            self.text("…");
        }
        is_beyond
    }

    /// Returns whether a text or byte string of this length is to be shortened.
    fn is_long(&self, bytes: usize) -> bool {
        self.items_max.is_some() && bytes > BOUNDED_TEXT_MAX
    }

    /// Writes an excerpt of `whole`, with a hash that makes a change anywhere in it visible.
    fn write_excerpt(&mut self, excerpt: &str, whole: &[u8]) {
        let hash = xxhash_rust::xxh3::xxh3_64(whole) as u32;
        self.text(&format!("({} bytes, hash {hash:08x}) {excerpt}", whole.len()));
    }

    /// Truncates the strings and lists in the message, because readers reject lines over [`LINE_LIMIT`].
    #[cold]
    fn shorten(&mut self, fields: &dyn EventFields) {
        if let Ok(short) = abbreviated(&self.out) {
            self.out = short;
        }
        // A system's own event has no message to abbreviate.
        if self.out.len() > LINE_LIMIT {
            self.out.truncate(self.fields_at);
            self.items_max = Some(32);
            self.end_line(fields);
        }
        self.fields_at = usize::MAX;
    }

    fn reset(&mut self) {
        self.out.clear();
        self.names.clear();
        if self.out.capacity() > KEPT {
            self.spare.clear();
            self.spare.shrink_to(KEPT);
            self.out.shrink_to(KEPT);
            self.names.shrink_to(KEPT);
            self.key = Vec::new();
        }
        self.entries.clear();
        (self.items_max, self.depth) = (None, 0);
    }

    /// Merges the value at `start` into the event. An object is flattened, null is dropped, and anything else becomes
    /// the field `value`.
    fn join(&mut self, start: usize) {
        match &self.out.as_bytes()[start..] {
            b"null" | b"{}" => self.out.truncate(start),
            [b'{', ..] => {
                self.out.replace_range(start..=start, ",");
                self.out.pop();
            }
            _ => self.out.insert_str(start, ",\"value\":"),
        }
    }

    /// Writes a rare kind of number, or a string that needs escaping, using `serde_json`.
    fn plain<T: Serialize + ?Sized>(&mut self, value: &T) {
        let json = serde_json::to_string(value).expect("a number or a text is written into memory");
        self.out.push_str(&json);
    }

    fn number(&mut self, number: u64) {
        match u8::try_from(number) {
            Ok(byte) => self.byte(byte),
            Err(_) => self.out.push_str(number.format_into(&mut NumBuffer::new())),
        }
    }

    /// Writes a quoted string, with a fast path for strings that need no escaping.
    fn text(&mut self, text: &str) {
        if text.bytes().any(|byte| NEEDS_ESCAPE[usize::from(byte)]) {
            return self.plain(text);
        }
        self.out.push('"');
        self.out.push_str(text);
        self.out.push('"');
    }

    /// Writes a byte as a number. Long lines consist mostly of these.
    #[inline]
    fn byte(&mut self, byte: u8) {
        if byte >= 100 {
            self.out.push(char::from(b'0' + byte / 100));
        }
        if byte >= 10 {
            self.out.push(char::from(b'0' + byte / 10 % 10));
        }
        self.out.push(char::from(b'0' + byte % 10));
    }

    /// Writes a value, or the reason it cannot be serialized.
    fn value<T: Serialize + ?Sized>(&mut self, value: &T) {
        if self.items_max.is_some() && self.write_placeholder() {
            return;
        }
        let (start, names, entries) = (self.out.len(), self.names.len(), self.entries.len());
        self.depth += 1;
        let written = value.serialize(&mut *self);
        self.depth -= 1;
        if let Err(error) = written {
            self.out.truncate(start);
            self.names.truncate(names);
            self.entries.truncate(entries);
            self.out.push_str("{\"unserialisable\":");
            self.plain(&error.0);
            self.out.push('}');
        }
    }

    fn begin_variant(&mut self, variant: &str) {
        // An outermost variant becomes a field of the event.
        let is_reserved = self.out.len() == self.fields_at && RESERVED.contains(&variant);
        self.out.push('{');
        match is_reserved {
            true => self.text(&format!("{variant}_")),
            false => self.text(variant),
        }
        self.out.push(':');
    }
}

/// A serialization error.
#[derive(Debug)]
pub(crate) struct Unwritable(String);

impl Display for Unwritable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Unwritable {}

impl ser::Error for Unwritable {
    fn custom<T: Display>(message: T) -> Self {
        Self(message.to_string())
    }
}

type Written = Result<(), Unwritable>;

macro_rules! widened {
    ($($method:ident: $type:ty => $wide:ident),+) => {
        $(fn $method(self, value: $type) -> Written {
            self.$wide(value.into())
        })+
    };
}

impl<'a> ser::Serializer for &'a mut LineWriter {
    type Ok = ();
    type Error = Unwritable;
    type SerializeSeq = Array<'a>;
    type SerializeTuple = Array<'a>;
    type SerializeTupleStruct = Array<'a>;
    type SerializeTupleVariant = Array<'a>;
    type SerializeMap = Object<'a>;
    type SerializeStruct = Object<'a>;
    type SerializeStructVariant = Object<'a>;

    widened!(
        serialize_i8: i8 => serialize_i64, serialize_i16: i16 => serialize_i64, serialize_i32: i32 => serialize_i64,
        serialize_u16: u16 => serialize_u64, serialize_u32: u32 => serialize_u64, serialize_f32: f32 => serialize_f64
    );

    fn serialize_bool(self, value: bool) -> Written {
        self.out.push_str(if value { "true" } else { "false" });
        Ok(())
    }

    fn serialize_u64(self, value: u64) -> Written {
        self.number(value);
        Ok(())
    }

    fn serialize_i64(self, value: i64) -> Written {
        if value < 0 {
            self.out.push('-');
        }
        self.serialize_u64(value.unsigned_abs())
    }

    fn serialize_f64(self, value: f64) -> Written {
        self.plain(&value);
        Ok(())
    }

    fn serialize_char(self, value: char) -> Written {
        self.text(value.encode_utf8(&mut [0; 4]));
        Ok(())
    }

    fn serialize_u8(self, value: u8) -> Written {
        self.byte(value);
        Ok(())
    }

    fn serialize_str(self, value: &str) -> Written {
        if self.is_long(value.len()) {
            let (start, end) = (
                value.floor_char_boundary(80),
                value.ceil_char_boundary(value.len() - 80),
            );
            self.write_excerpt(&format!("{}…{}", &value[..start], &value[end..]), value.as_bytes());
        } else {
            self.text(value);
        }
        Ok(())
    }

    /// Few readers of JSON keep a number beyond 64 bits, so it becomes a text.
    fn serialize_u128(self, value: u128) -> Written {
        match u64::try_from(value) {
            Ok(small) => self.serialize_u64(small),
            Err(_) => self.collect_str(&value),
        }
    }

    fn serialize_i128(self, value: i128) -> Written {
        match i64::try_from(value) {
            Ok(small) => self.serialize_i64(small),
            Err(_) => self.collect_str(&value),
        }
    }

    fn serialize_bytes(self, value: &[u8]) -> Written {
        if self.is_long(value.len()) {
            self.write_excerpt(&format!("{}…", value[..32].escape_ascii()), value);
            return Ok(());
        }
        self.out.push('[');
        for (place, byte) in value.iter().enumerate() {
            if place > 0 {
                self.out.push(',');
            }
            self.byte(*byte);
        }
        self.out.push(']');
        Ok(())
    }

    fn serialize_none(self) -> Written {
        self.serialize_unit()
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Written {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Written {
        self.out.push_str("null");
        Ok(())
    }

    fn serialize_unit_struct(self, _name: &'static str) -> Written {
        self.serialize_unit()
    }

    fn serialize_unit_variant(self, _name: &'static str, _index: u32, variant: &'static str) -> Written {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _name: &'static str, value: &T) -> Written {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        _index: u32,
        variant: &'static str,
        value: &T,
    ) -> Written {
        self.begin_variant(variant);
        self.value(value);
        self.out.push('}');
        Ok(())
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Array<'a>, Unwritable> {
        Ok(self.begin_list(length))
    }

    fn serialize_tuple(self, _length: usize) -> Result<Array<'a>, Unwritable> {
        Ok(self.begin_array(false))
    }

    fn serialize_tuple_struct(self, _name: &'static str, _length: usize) -> Result<Array<'a>, Unwritable> {
        Ok(self.begin_array(false))
    }

    fn serialize_tuple_variant(
        self,
        _name: &'static str,
        _index: u32,
        variant: &'static str,
        _length: usize,
    ) -> Result<Array<'a>, Unwritable> {
        self.begin_variant(variant);
        Ok(self.begin_array(true))
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Object<'a>, Unwritable> {
        Ok(self.begin_map(length))
    }

    fn serialize_struct(self, _name: &'static str, _length: usize) -> Result<Object<'a>, Unwritable> {
        Ok(self.begin_object(false))
    }

    fn serialize_struct_variant(
        self,
        _name: &'static str,
        _index: u32,
        variant: &'static str,
        _length: usize,
    ) -> Result<Object<'a>, Unwritable> {
        self.begin_variant(variant);
        Ok(self.begin_object(true))
    }
}

#[cfg(test)]
mod tests;
