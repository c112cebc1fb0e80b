//! Checks a body before it is decoded, copying none of it. This makes decoding safe and its errors useful: `prost`
//! reports neither where a body is malformed nor how much memory it needs, and two bytes on the wire can become a
//! hundred-byte entry in memory. After this check, decoding cannot fail, and cannot allocate more than was counted. Any
//! number of unknown fields is skipped. Groups, which proto3 removed, are rejected.

use super::error::WireError;
use alloc::boxed::Box;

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
    let mut items = max_items;
    message(
        Cursor {
            rest: body,
            end: body.len(),
        },
        shape,
        &mut items,
    )
    .map_err(|flaw| match *flaw {
        Flaw::Malformed(body_at, reason) => WireError::Malformed { body_at, reason },
        Flaw::TooManyItems(body_at) => WireError::TooManyItems {
            body_at,
            max: max_items,
        },
    })
}

/// What is wrong, and where in the body.
enum Flaw {
    Malformed(usize, &'static str),
    TooManyItems(usize),
}

/// The box keeps a result in registers.
type Checked<T = ()> = Result<T, Box<Flaw>>;

/// Checks a message that may hold `items` more items. The recursion is as deep as the shapes are, which is four levels.
fn message(mut body: Cursor<'_>, shape: &'static Shape, items: &mut usize) -> Checked {
    while !body.rest.is_empty() {
        let field = body;
        let key = body.varint()?;
        let number = key >> 3;
        if !(1..1 << 29).contains(&number) {
            return Err(field.malformed("a field number out of range"));
        }
        match (key & 7, shape.0.get(number as usize - 1)) {
            (0, None | Some(Number)) => _ = body.varint()?,
            (0, Some(Numbers)) => {
                body.item(items)?;
                body.varint()?;
            }
            (1, None) => body.skip(8)?,
            (5, None) => body.skip(4)?,
            (2, known) => {
                let mut inner = body.delimited()?;
                match known {
                    None | Some(Bytes) => {}
                    Some(Message(shape)) => message(inner, shape, items)?,
                    Some(Messages(shape)) => {
                        inner.item(items)?;
                        message(inner, shape, items)?;
                    }
                    Some(Numbers) => {
                        while !inner.rest.is_empty() {
                            inner.item(items)?;
                            inner.varint()?;
                        }
                    }
                    Some(Number) => return Err(field.malformed("bytes where the schema has a number")),
                }
            }
            (3 | 4, _) => return Err(field.malformed("a group, which this schema does not use")),
            (6 | 7, _) => return Err(field.malformed("a wire type that does not exist")),
            _ => return Err(field.malformed("a number of a type that the schema does not have there")),
        }
    }
    Ok(())
}

/// The unread part of a message or a field.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    rest: &'a [u8],
    /// Where `rest` ends in the body.
    end: usize,
}

impl Cursor<'_> {
    fn at(self) -> usize {
        self.end - self.rest.len()
    }

    #[inline(always)]
    fn malformed(self, reason: &'static str) -> Box<Flaw> {
        core::hint::cold_path();
        Box::new(Flaw::Malformed(self.at(), reason))
    }

    /// Takes one of the `items` that are left.
    #[inline(always)]
    fn item(self, items: &mut usize) -> Checked {
        *items = items.checked_sub(1).ok_or_else(|| Flaw::TooManyItems(self.at()))?;
        Ok(())
    }

    #[inline(always)]
    fn varint(&mut self) -> Checked<u64> {
        if let [byte @ ..0x80, rest @ ..] = self.rest {
            self.rest = rest;
            return Ok((*byte).into());
        }
        let mut value = 0;
        for (nth, byte) in self.rest.iter().enumerate() {
            if nth == 9 && *byte > 1 {
                return Err(self.malformed("a number of more than 64 bits"));
            }
            value |= u64::from(byte & 0x7f) << (7 * nth);
            if byte & 0x80 == 0 {
                self.rest = &self.rest[nth + 1..];
                return Ok(value);
            }
        }
        Err(self.malformed("a number that does not end"))
    }

    /// Reads a length, and splits off that many bytes.
    #[inline(always)]
    fn delimited(&mut self) -> Checked<Self> {
        let before = *self;
        let length = usize::try_from(self.varint()?).ok();
        let Some((inner, rest)) = length.and_then(|length| self.rest.split_at_checked(length)) else {
            return Err(before.malformed("a length that goes beyond the end"));
        };
        self.rest = rest;
        Ok(Self {
            rest: inner,
            end: self.at(),
        })
    }

    #[inline(always)]
    fn skip(&mut self, bytes: usize) -> Checked {
        let rest = self.rest.get(bytes..);
        self.rest = rest.ok_or_else(|| self.malformed("a number that does not end"))?;
        Ok(())
    }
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
