//! Checks a body before it is decoded, without allocating. This makes decoding safe and its errors useful: `prost`
//! reports neither where a body is malformed nor how much memory it needs, and two bytes on the wire can become a
//! hundred-byte entry in memory. After this check, decoding cannot fail, and cannot allocate more than was counted. Any
//! number of unknown fields is skipped. Groups, which proto3 removed, are rejected.

use super::error::WireError;

/// The known fields of a message type.
///
/// The fields are listed in the order of their numbers, which start at 1 and have no gaps.
pub struct Shape(&'static [Field]);

/// The type of a field.
enum Field {
    /// A number or a boolean.
    Number,
    /// Bytes that are not checked any further.
    Bytes,
    /// Another message.
    Message(&'static Shape),
    /// A list of messages, each of which counts as an item.
    Messages(&'static Shape),
    /// A list of numbers, packed or not, each of which counts as an item.
    Numbers,
}

use Field::{Bytes, Message, Messages, Number, Numbers};

static NOTHING: Shape = Shape(&[]);
/// The shape of entry ids and of stamps.
static PAIR: Shape = Shape(&[Number, Number]);
static CONFIGURATION: Shape = Shape(&[Numbers, Numbers, Numbers, Numbers]);
static PRE_VOTE: Shape = Shape(&[Message(&PAIR)]);
static REQUEST_VOTE: Shape = Shape(&[Message(&PAIR), Number]);
static FLAG: Shape = Shape(&[Number]);
static APPEND_ENTRIES: Shape = Shape(&[Message(&PAIR), Messages(&ENTRY), Number, Number, Message(&PAIR)]);
static APPEND_ACCEPTED: Shape = Shape(&[Number, Message(&PAIR), Number]);
static APPEND_REJECTED: Shape = Shape(&[Number, Message(&PAIR), Number, Message(&PAIR)]);
static INSTALL_SNAPSHOT: Shape = Shape(&[
    Message(&PAIR),
    Message(&CONFIGURATION),
    Number,
    Number,
    Bytes,
    Message(&PAIR),
]);
static SNAPSHOT_PROGRESS: Shape = Shape(&[Message(&PAIR), Number, Message(&PAIR)]);

pub static MESSAGE: Shape = Shape(&[
    Number,
    Number,
    Number,
    Message(&PRE_VOTE),
    Message(&FLAG),
    Message(&REQUEST_VOTE),
    Message(&FLAG),
    Message(&APPEND_ENTRIES),
    Message(&APPEND_ACCEPTED),
    Message(&APPEND_REJECTED),
    Message(&INSTALL_SNAPSHOT),
    Message(&SNAPSHOT_PROGRESS),
    Message(&NOTHING),
    Message(&FLAG),
    Message(&PAIR),
]);
pub static ENTRY: Shape = Shape(&[Number, Number, Message(&NOTHING), Bytes, Message(&CONFIGURATION)]);
pub static SNAPSHOT: Shape = Shape(&[Message(&PAIR), Message(&CONFIGURATION), Bytes]);
pub static HARD_STATE: Shape = Shape(&[Number, Number]);

/// Checks that `body` is a message of this shape with at most `max_items` entries and node ids.
pub fn check(body: &[u8], shape: &'static Shape, max_items: usize) -> Result<(), WireError> {
    let mut scan = Scan {
        body,
        at: 0,
        items: 0,
        max_items,
    };
    scan.message(shape, body.len())
}

struct Scan<'a> {
    body: &'a [u8],
    at: usize,
    items: usize,
    max_items: usize,
}

impl Scan<'_> {
    /// Checks a message up to `end`. The recursion is as deep as the shapes are, which is four levels.
    fn message(&mut self, shape: &'static Shape, end: usize) -> Result<(), WireError> {
        while self.at < end {
            let start = self.at;
            let key = self.varint(end)?;
            let number = u32::try_from(key >> 3)
                .ok()
                .filter(|number| (1..1 << 29).contains(number));
            let Some(number) = number else {
                return Err(malformed(start, "a field number out of range"));
            };
            let known = shape.0.get(number as usize - 1);
            match (key & 7, known) {
                (0, None | Some(Number)) => self.varint(end).map(drop)?,
                (0, Some(Numbers)) => {
                    self.item()?;
                    self.varint(end)?;
                }
                (1, None) => self.skip(8, end)?,
                (5, None) => self.skip(4, end)?,
                (2, field) => {
                    let end = self.length(end)?;
                    match field {
                        None | Some(Bytes) => self.at = end,
                        Some(Message(shape)) => self.message(shape, end)?,
                        Some(Messages(shape)) => {
                            self.item()?;
                            self.message(shape, end)?;
                        }
                        Some(Numbers) => {
                            while self.at < end {
                                self.item()?;
                                self.varint(end)?;
                            }
                        }
                        Some(Number) => return Err(malformed(start, "bytes where the schema has a number")),
                    }
                }
                (3 | 4, _) => return Err(malformed(start, "a group, which this schema does not use")),
                (6 | 7, _) => return Err(malformed(start, "a wire type that does not exist")),
                _ => {
                    return Err(malformed(
                        start,
                        "a number of a type that the schema does not have there",
                    ));
                }
            }
        }
        Ok(())
    }

    fn item(&mut self) -> Result<(), WireError> {
        self.items += 1;
        if self.items > self.max_items {
            return Err(WireError::TooManyItems {
                body_at: self.at,
                max: self.max_items,
            });
        }
        Ok(())
    }

    #[inline(always)]
    fn varint(&mut self, end: usize) -> Result<u64, WireError> {
        if let Some(&byte @ ..0x80) = self.body[..end].get(self.at) {
            self.at += 1;
            return Ok(byte.into());
        }
        self.long_varint(end)
    }

    fn long_varint(&mut self, end: usize) -> Result<u64, WireError> {
        let start = self.at;
        let mut value = 0;
        for (nth, byte) in self.body[start..end].iter().take(10).enumerate() {
            if nth == 9 && *byte > 1 {
                return Err(malformed(start, "a number of more than 64 bits"));
            }
            value |= u64::from(byte & 0x7f) << (7 * nth);
            if byte & 0x80 == 0 {
                self.at = start + nth + 1;
                return Ok(value);
            }
        }
        Err(malformed(start, "a number that does not end"))
    }

    /// Reads the length of a field, and returns where the field ends.
    fn length(&mut self, end: usize) -> Result<usize, WireError> {
        let start = self.at;
        let length = self.varint(end)?;
        let left = end - self.at;
        match usize::try_from(length) {
            Ok(length) if length <= left => Ok(self.at + length),
            _ => Err(malformed(start, "a length that goes beyond the end")),
        }
    }

    fn skip(&mut self, bytes: usize, end: usize) -> Result<(), WireError> {
        if end - self.at < bytes {
            return Err(malformed(self.at, "a number that does not end"));
        }
        self.at += bytes;
        Ok(())
    }
}

fn malformed(body_at: usize, reason: &'static str) -> WireError {
    WireError::Malformed { body_at, reason }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::schema;
    use prost::Message as _;

    /// Fails when the schema gains a field and its shape does not.
    #[test]
    fn the_shapes_have_exactly_the_fields_of_the_schema() {
        const VARINT: u8 = 0;
        const BYTES: u8 = 2;
        for (kind, field) in (1..16).flat_map(|kind| (1..16).map(move |field| (kind, field))) {
            for wire_type in [VARINT, BYTES] {
                let body = [kind << 3 | BYTES, 2, field << 3 | wire_type, 0];
                let decodes = schema::Message::decode(&body[..]).is_ok();
                assert_eq!(
                    check(&body, &MESSAGE, 8).is_ok(),
                    decodes,
                    "field {field} of kind {kind}"
                );
            }
        }
    }
}
