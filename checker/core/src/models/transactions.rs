//! Atomic transactions over several registers and lists: strict serializability. This is serializability
//! (Papadimitriou 1979) plus real-time order, or linearizability of the database as one object (Herlihy and Wing 1990,
//! section 3.3).
//!
//! [`crate::transactions`] checks weaker isolation levels.

use std::collections::BTreeMap;

use super::flow::{Flow, Token};
use super::{Kind, Sequential};
use crate::history::{Atom, History, Op, Operation, Output, OwnedValue, Value};
use crate::memory::{tree_bytes, vec_bytes};
use crate::sort;

/// A database of registers and lists. A transaction is a list of `["r", register]`, `["w", register, value]` and
/// `["append", register, item]`, and its response lists the results of its reads in order. An aborted transaction
/// changes nothing. An unwritten register reads as null or the empty list. Appending to a value that is not a list
/// starts a new list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transactions {
    /// Sorted by register.
    initial: Vec<(OwnedValue, OwnedValue)>,
}

/// The contents of a modified register.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterContents {
    /// A value that was written.
    Value(Atom),
    /// A list built by appends.
    List {
        /// Whether the items of the register's initial value precede `items`.
        after_initial: bool,
        /// The items, in order.
        items: Vec<Atom>,
    },
}

/// A step of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reads a key.
    Read(Atom),
    /// Sets a key, the first field, to a value.
    Write(Atom, Atom),
    /// Appends a value to the list of a key, the first field.
    Append(Atom, Atom),
}

/// The database's report of where a write falls in the version order. Only the isolation checker uses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hint {
    /// The value that the write replaced.
    Previous(Atom),
    /// A number that grows with each write to the register.
    Revision(i64),
}

/// Parses the steps of a transaction. Returns `None` if `value` is malformed.
pub fn accesses(history: &History, value: Atom) -> Option<Vec<Access>> {
    list(history, value)?
        .iter()
        .map(|&item| access(history, item, |_| {}))
        .collect()
}

/// Parses one step of a transaction, passing a write's hints to `hint`. Returns `None` if `item` is malformed.
pub fn access(history: &History, item: Atom, mut hint: impl FnMut(Hint)) -> Option<Access> {
    let (&name, arguments) = list(history, item)?.split_first()?;
    match (history.value(name), arguments) {
        (Value::Text("r"), &[register]) => Some(Access::Read(register)),
        (Value::Text("append"), &[register, value]) => Some(Access::Append(register, value)),
        (Value::Text("w"), &[register, value]) => Some(Access::Write(register, value)),
        (Value::Text("w"), &[register, value, hints]) => {
            for &pair in list(history, hints)? {
                let &[name, value] = list(history, pair)? else {
                    return None;
                };
                hint(match (history.value(name), value) {
                    (Value::Text("prev"), _) => Hint::Previous(value),
                    (Value::Text("revision"), Atom::Integer(revision)) => Hint::Revision(revision),
                    (Value::Text("revision"), Atom::Null) => continue,
                    _ => return None,
                });
            }
            Some(Access::Write(register, value))
        }
        _ => None,
    }
}

fn list(history: &History, atom: Atom) -> Option<&[Atom]> {
    match atom {
        Atom::List(list) => Some(history.list(list)),
        Atom::Null | Atom::Integer(_) | Atom::Text(_) | Atom::Other(_) => None,
    }
}

impl Transactions {
    /// Creates a database from a list `[[register, value], …]`.
    ///
    /// # Errors
    ///
    /// When `initial` is malformed or names a register twice.
    pub fn new(initial: &OwnedValue) -> Result<Self, &'static str> {
        const WHAT: &str = "the registers of a database are a list [[register, value], …], each register once";
        let OwnedValue::List(pairs) = initial else {
            return if *initial == OwnedValue::Null {
                Ok(Self::default())
            } else {
                Err(WHAT)
            };
        };
        let mut registers = Vec::with_capacity(pairs.len());
        for pair in pairs {
            let OwnedValue::List(pair) = pair else { return Err(WHAT) };
            let [register, value] = &pair[..] else { return Err(WHAT) };
            registers.push((register.clone(), value.clone()));
        }
        sort::by(&mut registers, &Ord::cmp);
        if registers.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err(WHAT);
        }
        Ok(Transactions { initial: registers })
    }

    fn initially(&self, history: &History, register: Atom) -> Value<'_> {
        if self.initial.is_empty() {
            return Value::Null;
        }
        let register = OwnedValue::from(history.value(register));
        let place = self.initial.binary_search_by(|(other, _)| other.cmp(&register));
        place.map_or(Value::Null, |place| self.initial[place].1.as_value())
    }

    /// Whether a read of `register` that finds `held` may return `read`.
    fn may_read(&self, history: &History, register: Atom, held: Option<&RegisterContents>, read: Atom) -> bool {
        let is_empty = |value: Value<'_>| match value {
            Value::Null => true,
            Value::List(items) => items.is_empty(),
            Value::Integer(_) | Value::Text(_) | Value::Other(_) => false,
        };
        let read_value = history.value(read);
        match held {
            Some(&RegisterContents::Value(value)) => {
                value == read || is_empty(history.value(value)) && is_empty(read_value)
            }
            None => {
                let initial = self.initially(history, register);
                initial == read_value || is_empty(initial) && is_empty(read_value)
            }
            Some(RegisterContents::List { after_initial, items }) => {
                let Atom::List(list) = read else { return false };
                let list = history.list(list);
                let before = match self.initially(history, register) {
                    Value::List(initial) if *after_initial => initial.len(),
                    _ => 0,
                };
                list.len() == before + items.len()
                    && list[before..] == **items
                    && list[..before]
                        .iter()
                        .enumerate()
                        .all(|(place, &item)| match self.initially(history, register) {
                            Value::List(initial) => initial.get(place) == Some(history.value(item)),
                            _ => false,
                        })
            }
        }
    }
}

impl Sequential for Transactions {
    /// The registers that were changed.
    type State = BTreeMap<Atom, RegisterContents>;

    fn name(&self) -> &'static str {
        "transactions"
    }

    fn initial(&self) -> Self::State {
        BTreeMap::new()
    }

    fn mismatch(&self, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> Option<&'static str> {
        let Op::Txn { value, .. } = op else {
            return Some("a database of registers has txn");
        };
        let is_read = |&item| Some(usize::from(matches!(access(history, item, |_| {})?, Access::Read(_))));
        let Some(reads) = list(history, value).and_then(|items| items.iter().map(is_read).sum::<Option<usize>>())
        else {
            return Some(
                "a transaction is a list of [\"r\", register], [\"w\", register, value] and [\"append\", register, item]; \
                 a write may end with {\"prev\": value} or {\"revision\": integer}",
            );
        };
        match output {
            Some(Output::Value(Atom::List(read))) if history.list(read).len() == reads => None,
            Some(Output::Done(false)) | None => None,
            Some(_) => Some("the answer lists one value for each read of the transaction, or is `\"ok\":false`"),
        }
    }

    fn apply(&self, state: &mut Self::State, history: &History, op: Op<Atom>, output: Option<Output<Atom>>) -> bool {
        let Op::Txn { value, .. } = op else { return false };
        let mut read = match output {
            Some(Output::Value(Atom::List(list))) => Some(history.list(list).iter()),
            Some(Output::Done(false)) => return true,
            _ => None,
        };
        for access in accesses(history, value).unwrap_or_default() {
            match access {
                Access::Read(register) => {
                    let held = state.get(&register);
                    let is_right =
                        |read: Option<&Atom>| read.is_some_and(|&read| self.may_read(history, register, held, read));
                    if read.as_mut().is_some_and(|read| !is_right(read.next())) {
                        return false;
                    }
                }
                Access::Write(register, Atom::Null) if self.initial.is_empty() => {
                    state.remove(&register);
                }
                Access::Write(register, value) => {
                    state.insert(register, RegisterContents::Value(value));
                }
                Access::Append(register, item) => {
                    let held = state.entry(register).or_insert(RegisterContents::List {
                        after_initial: true,
                        items: Vec::new(),
                    });
                    if let RegisterContents::Value(value) = *held {
                        *held = RegisterContents::List {
                            after_initial: false,
                            items: match value {
                                Atom::List(list) => history.list(list).to_vec(),
                                Atom::Null | Atom::Integer(_) | Atom::Text(_) | Atom::Other(_) => Vec::new(),
                            },
                        };
                    }
                    if let RegisterContents::List { items, .. } = held {
                        items.push(item);
                    }
                }
            }
        }
        true
    }

    fn kind(&self) -> Kind {
        Kind::Transactions
    }

    fn registers(&self) -> Vec<(OwnedValue, OwnedValue)> {
        self.initial.clone()
    }

    fn heap_bytes(&self, state: &Self::State) -> usize {
        let items = state.values().map(|held| match held {
            RegisterContents::Value(_) => 0,
            RegisterContents::List { items, .. } => vec_bytes(items),
        });
        tree_bytes::<(Atom, RegisterContents)>(state.len()) + items.sum::<usize>()
    }

    fn flows<'h>(&self, history: &'h History, operation: &Operation, flows: &mut Vec<Flow<'h>>) {
        let (Op::Txn { value, .. }, false) = (operation.op, operation.output == Some(Output::Done(false))) else {
            return;
        };
        let mut read = match operation.output {
            Some(Output::Value(answer)) => list(history, answer).unwrap_or_default().iter(),
            _ => [].iter(),
        };
        for &step in list(history, value).unwrap_or_default() {
            let (register, given) = match access(history, step, |_| {}) {
                Some(Access::Read(register)) => {
                    // An initial value would be a gift that no operation makes.
                    let is_counted =
                        |&&seen: &&Atom| seen != Atom::Null && self.initially(history, register) == Value::Null;
                    flows.extend(read.next().filter(is_counted).map(|&seen| match list(history, seen) {
                        Some(items) => Flow::ShowsEach(register, items),
                        None => Flow::Shows(Token::Value(register, seen), 1),
                    }));
                    continue;
                }
                Some(Access::Write(register, Atom::List(items))) => {
                    let gives = |&item: &Atom| Flow::Gives(Token::Value(register, item), 1);
                    flows.extend(history.list(items).iter().map(gives));
                    continue;
                }
                Some(Access::Write(register, given) | Access::Append(register, given)) => (register, given),
                None => continue,
            };
            flows.push(Flow::Gives(Token::Value(register, given), 1));
        }
    }

    fn show(&self, state: &Self::State, history: &History) -> String {
        let shown = |register: Atom, held: &RegisterContents| match held {
            RegisterContents::Value(value) => history.value(*value).to_string(),
            RegisterContents::List { after_initial, items } => {
                let mut all: Vec<Value<'_>> = match self.initially(history, register) {
                    Value::List(initial) if *after_initial => initial.iter().collect(),
                    _ => Vec::new(),
                };
                all.extend(items.iter().map(|&item| history.value(item)));
                Value::from(&all[..]).to_string()
            }
        };
        let changed = |register: &OwnedValue| state.keys().any(|&one| history.value(one) == register.as_value());
        let begun = self.initial.iter().filter(|(register, _)| !changed(register));
        let begun = begun.map(|(register, value)| (register.to_string(), value.to_string()));
        let now = state
            .iter()
            .map(|(&register, held)| (history.value(register).to_string(), shown(register, held)));
        let mut registers: Vec<(String, String)> = begun.chain(now).collect();
        sort::by(&mut registers, &Ord::cmp);
        super::joined(
            registers
                .into_iter()
                .map(|(register, held)| format!("{register} = {held}")),
        )
    }
}
