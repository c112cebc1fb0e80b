//! The state machine: a map of strings, a map of other objects, and the client session table (thesis, section 6.3),
//! with an incrementally updated hash of all three.

use super::bugs::{Mutation, ServiceBug, mutate};
use super::protocol::Request;
use raft_core::sessions::{Admission, Sessions};
use serde::{Deserialize, Serialize};
use squall_run::operation::objects::{Call, CallResult, Object};
use squall_run::operation::{Key, Operation, Reply, Value};
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use twox_hash::XxHash3_64;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A command as stored in the replicated log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Command<'a> {
    session: u32,
    sequence: u64,
    #[serde(borrow)]
    update: Update<'a>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Update<'a> {
    Write { key: Key, value: &'a str },
    Cas { key: Key, from: &'a str, to: &'a str },
    Append { key: Key, value: &'a str },
    Call { key: Key, call: Cow<'a, Call> },
}

impl<'a> Command<'a> {
    /// Returns the command for a request, or `None` for reads and operator requests.
    pub fn of(request: &'a Request) -> Option<Self> {
        let update = match &request.operation {
            Operation::Write { key, value } => Update::Write { key: *key, value },
            Operation::Cas { key, from, to } => Update::Cas { key: *key, from, to },
            Operation::Append { key, value } => Update::Append { key: *key, value },
            Operation::Call { call, .. } if call.is_query() => return None,
            Operation::Call { key, call } => Update::Call {
                key: *key,
                call: Cow::Borrowed(call),
            },
            _ => return None,
        };
        Some(Self {
            session: request.session,
            sequence: request.sequence,
            update,
        })
    }

    /// The reverse of [`of`](Self::of).
    pub(super) fn into_request(self) -> Request {
        let operation = match self.update {
            Update::Write { key, value } => Operation::Write {
                key,
                value: value.into(),
            },
            Update::Cas { key, from, to } => Operation::Cas {
                key,
                from: from.into(),
                to: to.into(),
            },
            Update::Append { key, value } => Operation::Append {
                key,
                value: value.into(),
            },
            Update::Call { key, call } => Operation::Call {
                key,
                call: call.into_owned(),
            },
        };
        Request {
            session: self.session,
            sequence: self.sequence,
            operation,
        }
    }

    /// Encodes the command for the log.
    pub fn encode(&self) -> Arc<[u8]> {
        encode_shared(self)
    }

    /// Decodes a command from a log entry.
    ///
    /// # Errors
    /// If the bytes are not a command, which means that the replicated log is corrupt.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, BadCommand> {
        postcard::from_bytes(bytes).map_err(|_| BadCommand { bytes: bytes.len() })
    }
}

/// The error for a log entry that is not a valid command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BadCommand {
    bytes: usize,
}

impl fmt::Display for BadCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "a log entry of {} bytes is not a command of the key-value store",
            self.bytes
        )
    }
}

impl std::error::Error for BadCommand {}

/// The error for a snapshot that is not a valid store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BadSnapshot {
    bytes: usize,
}

impl fmt::Display for BadSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a snapshot of {} bytes is not a key-value store", self.bytes)
    }
}

impl std::error::Error for BadSnapshot {}

/// The replicated state. Equal histories of commands give equal stores and equal hashes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Store {
    values: BTreeMap<Key, HashedValue>,
    objects: BTreeMap<Key, Object>,
    sessions: Sessions<Reply>,
    /// If sessions expire: the number of each client's latest command. It outlives the session and its reply, so that
    /// a late retry is refused instead of executed again. A snapshot has it after the rest.
    #[serde(skip)]
    executed: BTreeMap<u32, u64>,
    /// The XOR of the hashes of all values, objects and sessions.
    hash: u64,
    /// The planted bug that is switched on.
    #[serde(skip)]
    bug: Option<Mutation>,
    /// The node's clock. Nothing in a replicated state machine may depend on it; only the planted bug
    /// `NondeterministicApply` does.
    #[serde(skip)]
    pub(super) mutant_clock: u64,
}

/// A value with its part of the store's hash, so that replacing it need not read it again.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
struct HashedValue {
    value: Value,
    /// `None` in a value from a snapshot.
    #[serde(skip)]
    hash: Option<u64>,
}

/// The value that one command gives its key, as far as a store has computed it. The next store can use it as it is.
#[derive(Debug, Default)]
pub(super) struct Written {
    value: Option<Value>,
    hash: Option<u64>,
    /// For an append: the key's earlier value, from which `value` was made.
    appended_to: Option<Value>,
}

impl Written {
    /// Starts with the value that `operation` itself holds, if it writes that.
    pub(super) fn by(operation: &Operation) -> Self {
        let value = match operation {
            Operation::Write { value, .. } | Operation::Cas { to: value, .. } => Some(Arc::clone(value)),
            _ => None,
        };
        Self {
            value,
            ..Self::default()
        }
    }
}

/// The result of applying a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Applied {
    /// The reply, which for a duplicate is the original one. `None` if the session has moved on and no client is
    /// waiting.
    pub reply: Option<Reply>,
    /// Whether the command took effect this time.
    pub effect: bool,
    /// Whether the client's session was open before.
    pub had_session: bool,
}

impl Store {
    /// Creates an empty store whose sessions expire when unused for more than `session_lifetime` entries.
    pub fn new(session_lifetime: Option<u64>) -> Self {
        Self {
            values: BTreeMap::new(),
            objects: BTreeMap::new(),
            sessions: Sessions::new(session_lifetime),
            executed: BTreeMap::new(),
            hash: 0,
            bug: None,
            mutant_clock: 0,
        }
    }

    /// Enables a planted bug in the store.
    pub(super) fn with_bug(self, bug: Option<Mutation>) -> Self {
        Self { bug, ..self }
    }

    /// Applies the command in the entry at `index` exactly once: a duplicate changes nothing.
    pub fn apply(&mut self, command: &Command<'_>, index: u64) -> Applied {
        self.apply_shared(command, index, None)
    }

    /// Like [`apply`](Self::apply). `written` belongs to this command, and is passed to every store that applies it.
    pub(super) fn apply_shared(&mut self, command: &Command<'_>, index: u64, written: Option<&mut Written>) -> Applied {
        let (session, sequence) = (u64::from(command.session), command.sequence);
        mutate!(self.bug, DedupeAtProposeOnly, () => return self.mutant_apply_again(command, index));
        let was_executed = self.sessions.can_expire() && self.expire_sessions(command, index);
        let admission = self.sessions.admit(session, sequence, index);
        let had_session = !matches!(admission, Admission::Unknown);
        let without_effect = |reply| Applied {
            reply,
            effect: false,
            had_session,
        };
        match admission {
            Admission::Repeated(reply) => {
                let reply = reply.clone();
                let reply = mutate!(self.bug, DedupeReturnsFresh, reply => self.mutant_fresh(&command.update, reply));
                return without_effect(Some(reply));
            }
            Admission::Stale => return without_effect(None),
            Admission::New => {}
            Admission::Unknown if was_executed => return without_effect(Some(Reply::Expired)),
            Admission::Unknown => self.sessions.open(session, index),
        }
        let reply = self.update(&command.update, written);
        if let Some((earlier, reply)) = self.sessions.latest(session) {
            self.hash ^= hash_session(command.session, earlier, reply);
        }
        self.hash ^= hash_session(command.session, sequence, &reply);
        self.sessions.record(session, sequence, reply.clone(), index);
        Applied {
            reply: Some(reply),
            effect: true,
            had_session,
        }
    }

    /// Drops the sessions that have expired at `index`. Returns whether the client's commands had got to this one.
    fn expire_sessions(&mut self, command: &Command<'_>, index: u64) -> bool {
        for (id, sequence, reply) in self.sessions.expire(index) {
            self.hash ^= hash_session(id as u32, sequence, &reply);
        }
        let latest = self.executed.entry(command.session).or_default();
        command.sequence <= std::mem::replace(latest, command.sequence.max(*latest))
    }

    /// `DedupeReturnsFresh`: a repeated compare-and-set is compared again instead of getting its first `reply`.
    fn mutant_fresh(&self, update: &Update<'_>, reply: Reply) -> Reply {
        match *update {
            Update::Cas { key, from, .. } => Reply::Swapped {
                swapped: self.peek(key) == from,
            },
            _ => reply,
        }
    }

    /// `DedupeAtProposeOnly`: a command takes effect however often it was applied before.
    fn mutant_apply_again(&mut self, command: &Command<'_>, index: u64) -> Applied {
        let session = u64::from(command.session);
        self.sessions.open(session, index);
        let reply = self.update(&command.update, None);
        if self
            .sessions
            .latest(session)
            .is_none_or(|(latest, _)| latest < command.sequence)
        {
            self.sessions.record(session, command.sequence, reply.clone(), index);
        }
        Applied {
            reply: Some(reply),
            effect: true,
            had_session: true,
        }
    }

    /// Returns the reply to a session's operation, if it is the session's latest.
    pub(super) fn answered(&self, session: u32, sequence: u64) -> Option<Reply> {
        let (latest, reply) = self.sessions.latest(u64::from(session))?;
        (latest == sequence).then(|| reply.clone())
    }

    fn update(&mut self, update: &Update<'_>, written: Option<&mut Written>) -> Reply {
        match *update {
            Update::Write { key, value } => {
                self.set(key, written, |_| value.into());
                Reply::Done
            }
            Update::Cas { key, from, to } => {
                let swapped = mutate!(self.bug, CasAtPropose, self.peek(key) == from => true);
                if swapped {
                    self.set(key, written, |_| to.into());
                }
                Reply::Swapped { swapped }
            }
            Update::Append { key, value } => {
                mutate!(self.bug, NondeterministicApply,
                    self.append(key, value, written) => self.mutant_append(key, value));
                Reply::Done
            }
            Update::Call { key, ref call } => Reply::Answer {
                answer: self.call(key, call),
            },
        }
    }

    fn append(&mut self, key: Key, suffix: &str, mut written: Option<&mut Written>) {
        if let Some(written) = &mut written {
            let before = self.values.get(&key).map(|hashed| &hashed.value);
            // A store that has diverged from the others must get a result of its own.
            if written.appended_to.as_ref() != before {
                **written = Written {
                    appended_to: before.cloned(),
                    ..Written::default()
                };
            }
        }
        self.set(key, written, |store| [store.peek(key), suffix].concat().into());
    }

    /// `NondeterministicApply`: the result of an append depends on the node's clock.
    fn mutant_append(&mut self, key: Key, suffix: &str) {
        let appended = format!("{}{suffix}{}", self.peek(key), self.mutant_clock / 1_000_000 % 10);
        self.set(key, None, |_| appended.into());
    }

    /// Gives `key` the value in `written`. If there is none yet, `make` returns it.
    fn set(&mut self, key: Key, written: Option<&mut Written>, make: impl FnOnce(&Self) -> Value) {
        let (hash, value) = if let Some(written) = written {
            let value = written.value.get_or_insert_with(|| make(self));
            let hash = *written.hash.get_or_insert_with(|| hash_value(key, value));
            (hash, Arc::clone(value))
        } else {
            let value = make(self);
            (hash_value(key, &value), value)
        };
        self.hash ^= hash;
        let hashed = HashedValue {
            value,
            hash: Some(hash),
        };
        if let Some(earlier) = self.values.insert(key, hashed) {
            self.hash ^= earlier.hash.unwrap_or_else(|| hash_value(key, &earlier.value));
        }
    }

    fn call(&mut self, key: Key, call: &Call) -> CallResult {
        let seed = object_seed(key);
        if let Some(object) = self.objects.get(&key) {
            self.hash ^= object.hash(seed);
        }
        let object = self.objects.entry(key).or_insert_with(|| Object::new(call));
        let answer = object.apply(call);
        self.hash ^= object.hash(seed);
        answer
    }

    /// Returns an object's answer to a read-only call.
    pub fn query(&self, key: Key, call: &Call) -> CallResult {
        match self.objects.get(&key) {
            Some(object) => object.query(call),
            None => Object::new(call).query(call),
        }
    }

    /// The value of a key; empty if it has none.
    pub fn get(&self, key: Key) -> Value {
        self.values
            .get(&key)
            .map(|hashed| hashed.value.clone())
            .unwrap_or_default()
    }

    /// Borrows the value of a key, which is empty if it has none.
    fn peek(&self, key: Key) -> &str {
        self.values.get(&key).map_or("", |hashed| &hashed.value)
    }

    /// Encodes the whole store, including sessions, for a snapshot.
    pub fn encode(&self) -> Arc<[u8]> {
        mutate!(self.bug, SnapshotWithoutSessions, () => return self.mutant_without_sessions().encode());
        if self.sessions.can_expire() {
            encode_shared(&(self, &self.executed))
        } else {
            encode_shared(self)
        }
    }

    /// Like [`encode`](Self::encode), but the list of values begins at the one numbered `first`, and wraps around.
    pub(super) fn encode_rotated(&self, first: u64) -> Arc<[u8]> {
        mutate!(self.bug, SnapshotWithoutSessions, () => return self.encode());
        let mut values: Vec<(&Key, &HashedValue)> = self.values.iter().collect();
        let first = first.checked_rem(values.len() as u64).unwrap_or(0);
        values.rotate_left(first as usize);
        // In postcard a list of pairs is a map, and a tuple is a struct.
        let store = (values, &self.objects, &self.sessions, self.hash);
        if self.sessions.can_expire() {
            encode_shared(&(store, &self.executed))
        } else {
            encode_shared(&store)
        }
    }

    /// `SnapshotWithoutSessions`: returns a copy of the store without its sessions.
    fn mutant_without_sessions(&self) -> Self {
        Self {
            sessions: Sessions::new(None),
            bug: None,
            ..self.clone()
        }
    }

    /// Decodes a store from a snapshot.
    ///
    /// # Errors
    /// If the bytes are not a valid store.
    pub fn decode(bytes: &[u8]) -> Result<Self, BadSnapshot> {
        let bad = |_| BadSnapshot { bytes: bytes.len() };
        let (mut store, rest): (Self, _) = postcard::take_from_bytes(bytes).map_err(bad)?;
        if store.sessions.can_expire() {
            store.executed = postcard::from_bytes(rest).map_err(bad)?;
        }
        Ok(store)
    }

    /// Returns the contents in human-readable form, keyed by name.
    pub fn describe(&self) -> BTreeMap<String, String> {
        let values = self
            .values
            .iter()
            .map(|(key, HashedValue { value, .. })| (format!("k{key}"), format!("{value:?}")));
        let json = |object: &Object| serde_json::to_string(object).unwrap_or_default();
        let objects = self
            .objects
            .iter()
            .map(|(key, object)| (format!("object k{key}"), json(object)));
        let sessions = self
            .sessions
            .iter()
            .map(|(session, sequence, _)| (format!("session {session}"), format!("its operation {sequence}")));
        values.chain(objects).chain(sessions).collect()
    }

    /// Returns what a trace shows of the store. Unlike [`describe`](Self::describe), it copies no value. Of the
    /// sessions it has only the names, since their content changes with every command.
    pub(crate) fn inspect(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Shown<V, O> {
            values: V,
            objects: O,
            sessions: Vec<u64>,
        }
        Shown {
            sessions: self.sessions.iter().map(|(id, ..)| id).collect(),
            values: &self.values,
            objects: &self.objects,
        }
    }

    /// Returns the hash of all values, objects and sessions.
    pub fn hash(&self) -> u64 {
        self.hash
    }

    /// Computes the hash afresh.
    pub(super) fn rehash(&self) -> u64 {
        let values = self.hashed_values().map(|(_, _, hash)| hash);
        let objects = self.objects.iter().map(|(key, object)| object.hash(object_seed(*key)));
        let sessions = self.hashed_sessions().map(|(_, hash)| hash);
        values.chain(objects).chain(sessions).fold(0, |all, part| all ^ part)
    }

    /// Returns each key with its value and their hash.
    pub(super) fn hashed_values(&self) -> impl Iterator<Item = (Key, &Value, u64)> {
        self.values
            .iter()
            .map(|(key, HashedValue { value, .. })| (*key, value, hash_value(*key, value)))
    }

    /// Returns the latest reply and the hash of each session.
    pub(super) fn hashed_sessions(&self) -> impl Iterator<Item = (&Reply, u64)> {
        self.sessions
            .iter()
            .map(|(id, sequence, reply)| (reply, hash_session(id as u32, sequence, reply)))
    }

    /// Returns whether the planted bug changes sessions without their hash. It must be found by its harm, not by that.
    pub(super) fn mutant_neglects_hash(&self) -> bool {
        mutate!(self.bug, DedupeAtProposeOnly | SnapshotWithoutSessions, false => true)
    }
}

/// Encodes a value with one allocation, of its exact size.
fn encode_shared(value: &impl Serialize) -> Arc<[u8]> {
    thread_local! {
        static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    }
    BUFFER.with_borrow_mut(|buffer| {
        buffer.clear();
        squall_run::kit::encode_into(value, buffer);
        Arc::from(&buffer[..])
    })
}

fn object_seed(key: Key) -> u64 {
    u64::from(key) + (1 << 32)
}

/// A known weakness: XXH3 hardly mixes its seed into short inputs, so two keys with similar values may have one hash.
fn hash_value(key: Key, value: &str) -> u64 {
    XxHash3_64::oneshot_with_seed(u64::from(key) + 1, value.as_bytes())
}

fn hash_session(id: u32, sequence: u64, reply: &Reply) -> u64 {
    let mut bytes = [0; 20];
    bytes[..4].copy_from_slice(&id.to_le_bytes());
    bytes[4..12].copy_from_slice(&sequence.to_le_bytes());
    bytes[12..].copy_from_slice(&code(reply).to_le_bytes());
    xxh3_64_with_seed(&bytes, 0)
}

/// Returns a numeric code for a command's reply.
pub fn code(reply: &Reply) -> u64 {
    match reply {
        Reply::Swapped { swapped } => 1 + u64::from(*swapped),
        Reply::Answer { answer } => answer.code(),
        _ => 0,
    }
}

impl Command<'_> {
    /// The session and the number of the operation.
    pub fn operation(&self) -> (u32, u64) {
        (self.session, self.sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(session: u32, sequence: u64, operation: Operation) -> Request {
        Request {
            session,
            sequence,
            operation,
        }
    }

    fn append(value: &str) -> Operation {
        Operation::Append {
            key: 1,
            value: value.into(),
        }
    }

    fn apply(store: &mut Store, request: &Request) -> Option<Reply> {
        let bytes = Command::of(request).expect("an update").encode();
        store
            .apply(&Command::decode(&bytes).expect("what was encoded"), 1)
            .reply
    }

    #[test]
    fn a_repeated_command_takes_effect_once_and_gets_the_first_reply() {
        let mut store = Store::new(None);
        let cas = Operation::Cas {
            key: 1,
            from: "".into(),
            to: "a".into(),
        };
        assert_eq!(
            apply(&mut store, &request(1, 1, cas.clone())),
            Some(Reply::Swapped { swapped: true })
        );
        assert_eq!(apply(&mut store, &request(2, 1, append("b"))), Some(Reply::Done));
        let hash = store.hash();
        assert_eq!(
            apply(&mut store, &request(1, 1, cas)),
            Some(Reply::Swapped { swapped: true })
        );
        assert_eq!(apply(&mut store, &request(2, 1, append("b"))), Some(Reply::Done));
        assert_eq!((&*store.get(1), store.hash()), ("ab", hash));
    }

    #[test]
    fn the_hash_forgets_a_replaced_value_even_one_from_a_snapshot() {
        let mut store = Store::new(None);
        apply(&mut store, &request(1, 1, append("a")));
        let restored = Store::decode(&store.encode()).unwrap();
        for mut store in [store, restored] {
            apply(&mut store, &request(1, 2, append("b")));
            assert_eq!(store.hash(), store.rehash());
        }
    }

    #[test]
    fn a_command_that_the_session_has_left_behind_is_ignored() {
        let mut store = Store::new(None);
        apply(&mut store, &request(1, 2, append("b")));
        assert_eq!(apply(&mut store, &request(1, 1, append("a"))), None);
        assert_eq!(&*store.get(1), "b");
    }

    #[test]
    fn a_retry_after_its_session_has_expired_is_refused_even_after_a_snapshot() {
        let at = |store: &mut Store, sequence, index| {
            store
                .apply(&Command::of(&request(1, sequence, append("a"))).unwrap(), index)
                .reply
        };
        let mut store = Store::new(Some(2));
        assert_eq!(
            [at(&mut store, 1, 1), at(&mut store, 1, 3)],
            [Some(Reply::Done), Some(Reply::Done)]
        );
        let mut store = Store::decode(&store.encode()).unwrap();
        assert_eq!(
            [at(&mut store, 1, 6), at(&mut store, 2, 7)],
            [Some(Reply::Expired), Some(Reply::Done)]
        );
        assert_eq!(&*store.get(1), "aa");
    }

    #[test]
    fn the_hash_is_a_function_of_the_state() {
        let (mut one, mut other) = (Store::new(None), Store::new(None));
        apply(&mut one, &request(1, 1, append("x")));
        apply(&mut one, &request(2, 1, append("")));
        apply(&mut other, &request(2, 1, append("")));
        assert_ne!(one.hash(), other.hash());
        apply(&mut other, &request(1, 1, append("x")));
        assert_eq!(one.hash(), other.hash());
    }

    #[test]
    fn bytes_that_are_no_command_are_refused() {
        assert!(Command::decode(&[0xff; 3]).is_err());
    }
}
