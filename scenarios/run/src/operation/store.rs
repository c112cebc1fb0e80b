//! A ready-made state machine for custom systems to replicate. It applies each client operation once.
//!
//! It holds the string map, the other [objects](super::objects), and each session's latest sequence number and reply.
//! It uses no clock or randomness, so replicas that apply the same commands in the same order have the same state.

mod compact;
mod tagged;

use super::objects::Object;
use super::{Key, Operation, Reply, Value};
use serde::{Deserialize, Serialize};
use simulator::Payload;
use std::collections::BTreeMap;

/// A client operation tagged with its session, in the form that nodes replicate and persist.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename = "command")]
pub struct Command {
    /// The session of the client that issued the operation.
    pub session: u32,
    /// The operation's sequence number within the session.
    pub sequence: u64,
    /// The client operation to apply; never an operator command.
    #[serde(with = "compact")]
    pub operation: Operation,
}

impl Payload for Command {}

impl Command {
    /// Wraps a client operation. Returns `None` for an operator command.
    pub fn new(session: u32, sequence: u64, operation: Operation) -> Option<Self> {
        (!operation.is_order()).then_some(Self {
            session,
            sequence,
            operation,
        })
    }
}

/// The replicated state machine. It supports every [model](crate::scenario::Model).
///
/// ```
/// # extern crate squall_run as squall;
/// use squall::operation::{Command, Operation, Reply, Store};
///
/// let ask = |session, operation| Command { session, sequence: 1, operation };
/// let append = ask(7, Operation::Append { key: 1, value: "a".into() });
/// let mut store = Store::default();
/// assert_eq!(store.apply(&append), Some(Reply::Done));
/// assert_eq!(store.apply(&append), Some(Reply::Done), "a duplicate is answered but not applied");
/// assert_eq!(store.apply(&ask(8, Operation::Read { key: 1 })), Some(Reply::Value { value: "a".into() }));
/// ```
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Store {
    texts: BTreeMap<Key, Value>,
    objects: BTreeMap<Key, Object>,
    sessions: BTreeMap<u32, (u64, Reply)>,
}

impl Store {
    /// Applies a command and returns its reply. A duplicate gets the cached reply and is not applied again. Returns
    /// `None` if the session has moved on to a later operation, in which case no client is waiting.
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

    /// Applies an operation without deduplication. Operator commands are refused.
    pub fn carry_out(&mut self, operation: &Operation) -> Reply {
        match operation {
            Operation::Read { key } => Reply::Value { value: self.text(*key) },
            Operation::Write { key, value } => {
                self.texts.insert(*key, value.clone());
                Reply::Done
            }
            Operation::Cas { key, from, to } => {
                let swapped = self.peek(*key) == &**from;
                if swapped {
                    self.texts.insert(*key, to.clone());
                }
                Reply::Swapped { swapped }
            }
            Operation::Append { key, value } => {
                let longer = [self.peek(*key), value].concat();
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

    /// Returns the string stored at `key`, or the empty string if the key is absent.
    pub fn text(&self, key: Key) -> Value {
        self.texts.get(&key).cloned().unwrap_or_default()
    }

    /// Borrows the string that [`text`](Self::text) returns.
    fn peek(&self, key: Key) -> &str {
        self.texts.get(&key).map_or("", |text| text)
    }

    /// Clears the session table, as happens in a protocol that transfers only its data.
    pub fn forget_sessions(&mut self) {
        self.sessions.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::super::objects::{Call, CounterCall};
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
        let read: Command = postcard::from_bytes(&postcard::to_vec(&add).unwrap()).unwrap();
        assert_eq!(read, add);
        let read: Command = serde_json::from_str(&serde_json::to_string(&add).unwrap()).unwrap();
        assert_eq!(read, add);
        let mut store = Store::default();
        store.apply(&command(3, 1, cas("", "a")));
        assert!(matches!(store.apply(&add), Some(Reply::Answer { .. })));
        let read: Store = postcard::from_bytes(&postcard::to_vec(&store).unwrap()).unwrap();
        assert_eq!(read, store);
    }

    #[test]
    fn an_operators_order_is_refused() {
        let mut store = Store::default();
        assert_eq!(store.apply(&command(1, 1, Operation::Campaign)), Some(Reply::Refused));
        assert!(postcard::to_vec(&command(1, 1, Operation::Campaign)).is_err());
    }
}
