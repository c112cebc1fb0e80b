//! Strings: reads, writes, compare-and-sets and appends.

use super::{Ctx, Unique, key};
use crate::operation::{Key, Operation, Reply, Value};

/// Generates operations on strings.
#[derive(Clone, Debug)]
pub struct TextScript {
    mix: [u32; 4],
    /// The minimum length of a written value.
    value_bytes: usize,
    /// The latest padded value. The next one changes only its beginning, since the padding may be long.
    padded: String,
    /// Reused to spell the part of each value that is unique.
    name: String,
    /// The last value seen for each key, so that compare-and-sets often succeed.
    seen: Vec<Value>,
}

impl TextScript {
    pub(super) fn new(keys: u16, mix: [u32; 4], value_bytes: usize) -> Self {
        Self {
            mix,
            value_bytes,
            padded: "-".repeat(value_bytes),
            name: String::new(),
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
                value: self.spell_padded(unique),
            }
        } else if draw < read + write + cas {
            Operation::Cas {
                key,
                from: self.seen[usize::from(key)].clone(),
                to: self.spell_padded(unique),
            }
        } else {
            Operation::Append {
                key,
                // The `+` separates the appended parts, which are not padded.
                value: self.spell_name(unique, "+").into(),
            }
        }
    }

    /// Returns a text that occurs once in a run, such as `c2.17` for the 17th draw of client 2.
    fn spell_name(&mut self, unique: Unique, prefix: &str) -> &str {
        let name = &mut self.name;
        name.clear();
        name.extend([prefix, "c", itoa::Buffer::new().format(unique.client.0), "."]);
        name.push_str(itoa::Buffer::new().format(unique.number));
        name
    }

    /// Returns such a text, padded with dashes to the length of a value.
    fn spell_padded(&mut self, unique: Unique) -> Value {
        if self.spell_name(unique, "").len() >= self.value_bytes {
            return self.name.as_str().into();
        }
        // The name must cover all of the previous one.
        let previous = self.padded.bytes().take_while(|byte| *byte != b'-').count();
        while self.name.len() < previous {
            self.name.push('-');
        }
        self.padded.replace_range(..self.name.len(), &self.name);
        self.padded.as_str().into()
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

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::ClientId;

    #[test]
    fn a_value_keeps_nothing_of_the_one_before() {
        let mut script = TextScript::new(1, [1; 4], 8);
        let spell = |number| script.spell_padded(Unique::new(ClientId(2), number)).to_string();
        assert_eq!(
            [1_234, 5, 123_456, 67].map(spell),
            ["c2.1234-", "c2.5----", "c2.123456", "c2.67---"]
        );
    }
}
