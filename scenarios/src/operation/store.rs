//! A state machine that carries out what clients ask for, each operation once: what a replicated system of one's own
//! can replicate.
//!
//! Owns the map of texts, the other [objects](super::objects), and for each session the number and the reply of its
//! latest operation. It reads no clock and draws no number, so replicas that apply the same commands in the same order
//! hold the same.

use super::objects::{Call, Object};
use super::{Key, Operation, Reply, Value};
use serde::{Deserialize, Serialize};
use simulator::Payload;
use std::collections::BTreeMap;

/// An operation of a client's session, as it travels between nodes and stands on their disks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename = "command")]
pub struct Command {
    /// Whose it is.
    pub session: u32,
    /// Its number within the session.
    pub sequence: u64,
    /// What is to be done: an operation of a client, no operator's order.
    #[serde(with = "compact")]
    pub operation: Operation,
}

impl Payload for Command {}

impl Command {
    /// The command for an operation of a client; `None` for an operator's order.
    pub fn new(session: u32, sequence: u64, operation: Operation) -> Option<Self> {
        (!operation.is_order()).then_some(Self {
            session,
            sequence,
            operation,
        })
    }
}

/// An operation in encodings that do not say of themselves what they hold, such as that of
/// [`Records`](crate::records::Records): there is no way back to an [`Operation`], whose JSON names it within its
/// fields.
mod compact {
    use super::{Call, Key, Operation, Value};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    enum Compact {
        Read(Key),
        Write(Key, Value),
        Cas(Key, Value, Value),
        Append(Key, Value),
        Call(Key, Call),
    }

    pub(super) fn serialize<S: Serializer>(operation: &Operation, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return operation.serialize(serializer);
        }
        let compact = match operation.clone() {
            Operation::Read { key } => Compact::Read(key),
            Operation::Write { key, value } => Compact::Write(key, value),
            Operation::Cas { key, from, to } => Compact::Cas(key, from, to),
            Operation::Append { key, value } => Compact::Append(key, value),
            Operation::Call { key, call } => Compact::Call(key, call),
            order => {
                return Err(serde::ser::Error::custom(format!(
                    "{order:?} is no operation of a client"
                )));
            }
        };
        compact.serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Operation, D::Error> {
        if deserializer.is_human_readable() {
            return Operation::deserialize(deserializer);
        }
        Ok(match Compact::deserialize(deserializer)? {
            Compact::Read(key) => Operation::Read { key },
            Compact::Write(key, value) => Operation::Write { key, value },
            Compact::Cas(key, from, to) => Operation::Cas { key, from, to },
            Compact::Append(key, value) => Operation::Append { key, value },
            Compact::Call(key, call) => Operation::Call { key, call },
        })
    }
}

/// The state. It serves every [model](crate::scenario::Model).
///
/// ```
/// use squall::operation::{Command, Operation, Reply, Store};
///
/// let ask = |session, operation| Command { session, sequence: 1, operation };
/// let append = ask(7, Operation::Append { key: 1, value: "a".into() });
/// let mut store = Store::default();
/// assert_eq!(store.apply(&append), Some(Reply::Done));
/// assert_eq!(store.apply(&append), Some(Reply::Done), "answered again, and not carried out again");
/// assert_eq!(store.apply(&ask(8, Operation::Read { key: 1 })), Some(Reply::Value { value: "a".into() }));
/// ```
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Store {
    texts: BTreeMap<Key, Value>,
    objects: BTreeMap<Key, Object>,
    sessions: BTreeMap<u32, (u64, Reply)>,
}

impl Store {
    /// Carries a command out, unless it was before: then this is the reply that it got. `None` if its session has gone
    /// on to a later operation, so that nobody waits for a reply.
    pub fn apply(&mut self, command: &Command) -> Option<Reply> {
        if let Some((latest, reply)) = self.sessions.get(&command.session) {
            match command.sequence.cmp(latest) {
                std::cmp::Ordering::Less => return None,
                std::cmp::Ordering::Equal => return Some(reply.clone()),
                std::cmp::Ordering::Greater => {}
            }
        }
        let reply = self.carry_out(&command.operation);
        self.sessions.insert(command.session, (command.sequence, reply.clone()));
        Some(reply)
    }

    /// Carries an operation out, whoever asks and however often. An operator's order is refused.
    pub fn carry_out(&mut self, operation: &Operation) -> Reply {
        match operation {
            Operation::Read { key } => Reply::Value { value: self.text(*key) },
            Operation::Write { key, value } => {
                self.texts.insert(*key, value.clone());
                Reply::Done
            }
            Operation::Cas { key, from, to } => {
                let swapped = self.text(*key) == *from;
                if swapped {
                    self.texts.insert(*key, to.clone());
                }
                Reply::Swapped { swapped }
            }
            Operation::Append { key, value } => {
                let longer = [&*self.text(*key), value].concat();
                self.texts.insert(*key, longer.into());
                Reply::Done
            }
            Operation::Call { key, call } => {
                let object = self.objects.entry(*key).or_insert_with(|| Object::new(call));
                let answer = object.apply(call);
                Reply::Answer { answer }
            }
            _ => Reply::Refused,
        }
    }

    /// The text of a key; empty if it has none.
    pub fn text(&self, key: Key) -> Value {
        self.texts.get(&key).cloned().unwrap_or_default()
    }

    /// Forgets what was answered to whom, as a protocol does that hands over its data alone.
    pub fn forget_sessions(&mut self) {
        self.sessions.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::super::objects::CounterCall;
    use super::*;

    fn command(session: u32, sequence: u64, operation: Operation) -> Command {
        Command {
            session,
            sequence,
            operation,
        }
    }

    fn cas(from: &str, to: &str) -> Operation {
        Operation::Cas {
            key: 1,
            from: from.into(),
            to: to.into(),
        }
    }

    #[test]
    fn a_repeated_command_gets_the_reply_that_it_got_and_an_abandoned_one_none() {
        let mut store = Store::default();
        let swapped = |swapped| Some(Reply::Swapped { swapped });
        assert_eq!(store.apply(&command(1, 1, cas("", "a"))), swapped(true));
        assert_eq!(store.apply(&command(2, 1, cas("a", "b"))), swapped(true));
        let before = store.clone();
        assert_eq!(store.apply(&command(1, 1, cas("", "a"))), swapped(true));
        assert_eq!(store, before);
        assert_eq!(store.apply(&command(1, 2, cas("a", "c"))), swapped(false));
        assert_eq!(store.apply(&command(1, 1, cas("", "a"))), None);
        store.forget_sessions();
        assert_eq!(store.apply(&command(1, 1, cas("", "a"))), swapped(false));
    }

    #[test]
    fn commands_and_stores_are_read_back_from_the_encoding_of_records() {
        let add = Call::Counter(CounterCall::Add(3));
        let add = command(1, 1, Operation::Call { key: 2, call: add });
        let read: Command = postcard::from_bytes(&postcard::to_allocvec(&add).unwrap()).unwrap();
        assert_eq!(read, add);
        let read: Command = serde_json::from_str(&serde_json::to_string(&add).unwrap()).unwrap();
        assert_eq!(read, add);
        let mut store = Store::default();
        store.apply(&command(3, 1, cas("", "a")));
        assert!(matches!(store.apply(&add), Some(Reply::Answer { .. })));
        let read: Store = postcard::from_bytes(&postcard::to_allocvec(&store).unwrap()).unwrap();
        assert_eq!(read, store);
    }

    #[test]
    fn an_operators_order_is_refused() {
        let mut store = Store::default();
        assert_eq!(store.apply(&command(1, 1, Operation::Campaign)), Some(Reply::Refused));
        assert!(postcard::to_allocvec(&command(1, 1, Operation::Campaign)).is_err());
    }
}
