//! Operation generators: one script per model, each over a few contended objects.
//!
//! A script draws operations, sees the replies, and may request a follow-up, such as confirming a reserved saga. Nodes,
//! retries and timeouts are handled in [`super::client`], and correctness by the checker.

mod bank;
mod collections;
mod lists;
mod lock;
mod orders;
mod registers;
mod texts;

pub use texts::TextScript;

use crate::operation::objects::Call;
use crate::operation::{Key, Operation, Reply};
use simulator::{ClientId, Duration, Stream, Time};
use squall_scenario::scenario::Model;

/// The time and randomness available to a script.
#[derive(Debug)]
pub struct Ctx<'a> {
    now: Time,
    stream: &'a mut Stream,
}

impl<'a> Ctx<'a> {
    /// Creates a context from the true time and the client's random stream.
    pub fn new(now: Time, stream: &'a mut Stream) -> Self {
        Self { now, stream }
    }

    fn now(&self) -> Time {
        self.now
    }

    fn range(&mut self, min: u64, max: u64) -> u64 {
        self.stream.range(min, max)
    }
}

/// A source of values that are unique within a run: a client and its draw number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unique {
    client: ClientId,
    number: u32,
}

/// The first draw number reserved for the serve phase, which is the part of a run after the faults.
const SERVED: u32 = 900_000;

impl Unique {
    /// Identifies a client's `number`-th draw. `number` starts at 1 and must be below 900,000.
    pub fn new(client: ClientId, number: u32) -> Self {
        Self { client, number }
    }

    /// Identifies the `number`-th object in a client's serve phase.
    fn served(client: ClientId, number: usize) -> Self {
        Self::new(client, SERVED + number as u32)
    }

    /// Returns the value as a positive integer below 2^36.
    fn number(self) -> i64 {
        (i64::from(self.client.0) + 1) * 1_000_000 + i64::from(self.number)
    }
}

/// The operation generator of one client.
#[derive(Clone, Debug)]
pub enum Script {
    /// Strings: read, write, compare-and-set, append.
    Texts(TextScript),
    /// Counters, sets, queues, stacks, priority queues.
    Collection(collections::CollectionScript),
    /// Lists and logs.
    Lists(lists::ListScript),
    /// Transactions over registers.
    Registers(registers::RegisterScript),
    /// Transfers and sagas.
    Bank(bank::BankScript),
    /// Locks with fencing tokens.
    Lock(lock::LockScript),
    /// Purchase orders with optimistic transitions.
    Orders(orders::OrderScript),
}

/// The configuration of a script.
#[derive(Clone, Debug)]
pub struct ScriptConfig {
    /// The model that the history is checked against.
    pub model: Model,
    /// Objects `0..keys` are used; at least 1.
    pub keys: u16,
    /// For strings, the weights of read, write, compare-and-set and append. At least one must be nonzero.
    pub mix: [u32; 4],
    /// For strings, the length in bytes to which values are padded.
    pub value_bytes: usize,
    /// How long the faults last.
    pub chaos: Duration,
}

impl Script {
    /// Creates the script for a new client.
    pub fn new(settings: &ScriptConfig) -> Self {
        let keys = settings.keys;
        match settings.model {
            Model::Kv | Model::Register => Self::Texts(TextScript::new(keys, settings.mix, settings.value_bytes)),
            Model::Counter | Model::Set | Model::Queue | Model::Stack | Model::PriorityQueue => {
                Self::Collection(collections::CollectionScript::new(settings.model, keys))
            }
            Model::AppendList | Model::EventLog => {
                let is_event_log = settings.model == Model::EventLog;
                Self::Lists(lists::ListScript::new(keys, is_event_log))
            }
            Model::Transactions => Self::Registers(registers::RegisterScript::new(keys)),
            Model::Bank => Self::Bank(bank::BankScript::new(keys)),
            Model::Lock => Self::Lock(lock::LockScript::new(keys)),
            Model::Orders => Self::Orders(orders::OrderScript::new(keys, settings.chaos)),
            _ => unreachable!("the model `{}` has no script", settings.model.name()),
        }
    }

    /// Returns the maximum number of keys that a script uses, given the scenario's `keys`. For the orders model, `keys`
    /// is only the number of orders open at once.
    pub fn keys_max(model: Model, keys: u16) -> u16 {
        match model {
            Model::Orders => keys.max(orders::ORDERS_MAX as u16),
            _ => keys,
        }
    }

    /// Draws the next operation. Written values derive from `unique`, so each occurs once per run.
    pub fn draw(&mut self, unique: Unique, ctx: &mut Ctx<'_>) -> Operation {
        match self {
            Self::Texts(script) => script.draw(unique, ctx),
            Self::Collection(script) => script.draw(unique, ctx),
            Self::Lists(script) => script.draw(unique, ctx),
            Self::Registers(script) => script.draw(unique, ctx),
            Self::Bank(script) => script.draw(unique, ctx),
            Self::Lock(script) => script.draw(ctx),
            Self::Orders(script) => script.draw(ctx),
        }
    }

    /// Processes a reply and returns a follow-up operation, if any.
    pub fn answered(&mut self, operation: &Operation, reply: &Reply, ctx: &mut Ctx<'_>) -> Option<Operation> {
        match self {
            Self::Texts(script) => script.answered(operation, reply),
            Self::Collection(script) => return script.answered(operation, reply),
            Self::Lists(script) => script.answered(operation, reply),
            Self::Registers(_) => {}
            Self::Bank(script) => return script.answered(operation, reply, ctx),
            Self::Lock(script) => script.answered(operation, reply),
            Self::Orders(script) => script.answered(operation, reply),
        }
        None
    }

    /// Returns the operations that `client` runs after the faults. The objects are divided by key among all `clients`.
    pub fn share(&self, client: ClientId, clients: u16) -> Vec<Operation> {
        let own_keys = (0..self.keys()).rev().filter(|key| key % clients == client.0);
        let mut operations = Vec::new();
        for (number, key) in own_keys.enumerate() {
            let unique = Unique::served(client, number);
            // `serve` returns a few operations that show whether one object still works.
            match self {
                Self::Texts(script) => operations.extend(script.serve(key)),
                Self::Collection(script) => operations.extend(script.serve(key, unique)),
                Self::Lists(script) => operations.extend(script.serve(key, unique)),
                Self::Registers(script) => operations.extend(script.serve(key, unique)),
                Self::Bank(script) => operations.extend(script.serve(key, unique)),
                Self::Lock(script) => operations.extend(script.serve(key)),
                Self::Orders(script) => operations.extend(script.serve(key)),
            }
        }
        operations
    }

    /// Returns the number of objects that the script uses.
    fn keys(&self) -> u16 {
        match self {
            Self::Texts(script) => script.keys(),
            Self::Collection(script) => script.keys(),
            Self::Lists(script) => script.keys(),
            Self::Registers(script) => script.keys(),
            Self::Bank(script) => script.keys(),
            Self::Lock(script) => script.keys(),
            Self::Orders(script) => script.keys(),
        }
    }
}

/// Draws a key from `0..keys`.
fn key(keys: u16, ctx: &mut Ctx<'_>) -> Key {
    ctx.range(0, u64::from(keys) - 1) as Key
}

fn call(key: Key, call: Call) -> Operation {
    Operation::Call { key, call }
}
