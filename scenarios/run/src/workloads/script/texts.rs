//! Strings: reads, writes, compare-and-sets and appends.

use super::{Ctx, Unique, key};
use crate::operation::{Key, Operation, Reply, Value};

/// Generates operations on strings.
#[derive(Clone, Debug)]
pub struct TextScript {
    mix: [u32; 4],
    /// As many dashes as the minimum length of a written value.
    padding: String,
    /// Reused to spell each value.
    buffer: String,
    /// The last value seen for each key, so that compare-and-sets often succeed.
    seen: Vec<Value>,
}

impl TextScript {
    pub(super) fn new(keys: u16, mix: [u32; 4], value_bytes: usize) -> Self {
        Self {
            mix,
            padding: "-".repeat(value_bytes),
            buffer: String::new(),
            seen: vec![Value::from(""); usize::from(keys)],
        }
    }

    pub(super) fn keys(&self) -> u16 {
        self.seen.len() as u16
    }

    /// Draws an operation on a random key, by the weights of `mix`.
    pub(super) fn draw(&mut self, unique: Unique, ctx: &mut Ctx<'_>) -> Operation {
        let [read, write, cas, append] = self.mix;
        let key = key(self.keys(), ctx);
        let total = u64::from(read) + u64::from(write) + u64::from(cas) + u64::from(append);
        let draw = ctx.range(0, total - 1) as u32;

        if draw < read {
            Operation::Read { key }
        } else if draw < read + write {
            Operation::Write {
                key,
                value: self.spell_value(unique, "", self.padding.len()),
            }
        } else if draw < read + write + cas {
            Operation::Cas {
                key,
                from: self.seen[usize::from(key)].clone(),
                to: self.spell_value(unique, "", self.padding.len()),
            }
        } else {
            Operation::Append {
                key,
                // The `+` separates the appended parts, which are not padded.
                value: self.spell_value(unique, "+", 0),
            }
        }
    }

    /// Returns a value that occurs once in a run, such as `c2.17` for the 17th draw of client 2, padded to `bytes`.
    fn spell_value(&mut self, unique: Unique, prefix: &str, bytes: usize) -> Value {
        let text = &mut self.buffer;
        text.clear();
        text.extend([prefix, "c", itoa::Buffer::new().format(unique.client.0), "."]);
        text.push_str(itoa::Buffer::new().format(unique.number));
        text.push_str(&self.padding[..bytes.saturating_sub(text.len())]);
        Value::from(text.as_str())
    }

    /// Remembers the value that a key was last seen to have.
    pub(super) fn answered(&mut self, operation: &Operation, reply: &Reply) {
        if let (Reply::Value { value }, Operation::Read { key }) | (Reply::Done, Operation::Write { key, value }) =
            (reply, operation)
        {
            self.seen[usize::from(*key)] = value.clone();
        }
    }

    /// Reads the value left by the faults, overwrites it, and reads it back.
    pub(super) fn serve(&self, key: Key) -> [Operation; 3] {
        let value = format!("served-{key}").into();
        [
            Operation::Read { key },
            Operation::Write { key, value },
            Operation::Read { key },
        ]
    }
}
