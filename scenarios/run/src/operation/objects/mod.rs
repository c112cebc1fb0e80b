//! Replicated objects other than strings: counters, sets, lists, queues, a bank with sagas, locks, orders, logs and
//! transactional registers.
//!
//! Each file defines one type's calls, state and transitions. These objects belong to the *system under test* and share
//! no code with their specifications in `checker::models`. No object reads a clock or uses randomness, so the state is
//! a function of the log and is the same on every replica (thesis, section 6.3).

mod bank;
mod collections;
mod counter;
mod datum;
mod list;
mod lock;
mod order;
mod registers;

pub use bank::{ACCOUNTS, BankCall, OPENING_BALANCE};
pub use collections::{PriorityQueueCall, QueueCall, SetCall, StackCall};
pub use counter::CounterCall;
pub use datum::{CallResult, Datum};
pub use list::{ListCall, LogCall};
pub use lock::LockCall;
pub use order::{OrderCall, OrderState};
pub use registers::{RegistersCall, RegistersStep};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The state machine of one object type.
trait ObjectState {
    /// The operations that the object supports.
    type Call;

    /// Applies the next call in log order.
    fn apply(&mut self, call: &Self::Call) -> CallResult;
}

macro_rules! objects {
    ($($(#[doc = $about:literal])* $variant:ident($state:ty, $call:ty),)*) => {
        /// An object. Its first call determines its type.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Object {
            $($(#[doc = $about])* $variant($state),)*
        }

        /// An operation on an object, tagged with the object's type.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Call {
            $($(#[doc = $about])* $variant($call),)*
        }

        impl Object {
            /// Creates an object of the type that `call` targets, in its initial state.
            pub fn new(call: &Call) -> Self {
                match call {
                    $(Call::$variant(_) => Self::$variant(<$state>::default()),)*
                }
            }

            /// Applies the next call in log order. A call for a different object type is refused.
            pub fn apply(&mut self, call: &Call) -> CallResult {
                match (self, call) {
                    $((Self::$variant(state), Call::$variant(call)) => state.apply(call),)*
                    _ => CallResult::Done(false),
                }
            }
        }

        impl Call {
            /// Returns whether the call is read-only and therefore needs no log entry.
            pub fn is_query(&self) -> bool {
                match self {
                    $(Self::$variant(call) => call.is_query(),)*
                }
            }

            /// Returns the call's name in traces.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Self::$variant(call) => call.name(),)*
                }
            }
        }
    };
}

objects! {
    /// An integer counter.
    Counter(counter::Counter, CounterCall),
    /// A set of numbers.
    Set(collections::Set, SetCall),
    /// A first-in-first-out queue.
    Queue(collections::Queue, QueueCall),
    /// A last-in-first-out stack.
    Stack(collections::Stack, StackCall),
    /// A queue that returns its smallest element first.
    PriorityQueue(collections::PriorityQueue, PriorityQueueCall),
    /// An append-only list.
    List(list::List, ListCall),
    /// A log of records with offsets.
    Log(list::Log, LogCall),
    /// Transactional registers.
    Registers(registers::Registers, RegistersCall),
    /// Accounts, transfers and sagas.
    Bank(bank::Bank, BankCall),
    /// A lock with fencing tokens, and the resource that it protects.
    Lock(lock::Lock, LockCall),
    /// An order that moves through a table of legal transitions.
    Order(order::Order, OrderCall),
}

impl Object {
    /// Evaluates a read-only call without changing the object.
    pub fn query(&self, call: &Call) -> CallResult {
        assert!(
            call.is_query(),
            "a call that changes an object needs a place in the log"
        );
        self.clone().apply(call)
    }

    /// Returns a hash of the whole state, seeded with `seed`.
    pub fn hash(&self, seed: u64) -> u64 {
        let mut bytes = Vec::with_capacity(1_000);
        postcard::to_extend(self, &mut bytes).expect("an object of numbers can be encoded");
        xxh3_64_with_seed(&bytes, seed)
    }
}

#[cfg(test)]
mod tests;
