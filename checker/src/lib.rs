//! Checks recorded histories against sequential models, and replicated logs against their safety properties.
//!
//! The two halves are independent, and neither depends on the observed system or on how it was run:
//!
//! | module | contents |
//! |---|---|
//! | [`history`] | client invocations and responses with their times; JSON Lines and Jepsen's EDN |
//! | [`models`] | sequential specifications: registers, maps, collections, banks, locks, logs |
//! | [`linearizability`] | whether a history is linearizable in a model, with a proof either way |
//! | [`eventual`] | whether sets and counters converge, reported as [`findings`] |
//! | [`transactions`] | whether transactions meet an isolation level, and which anomalies they show |
//! | [`properties`] | safety properties of replicated logs, checked online over plain observations |
//!
//! # Checking a history
//!
//! ```
//! use checker::history::{History, Op, Output};
//! use checker::linearizability::{Options, check};
//! use checker::models::KeyValue;
//!
//! let mut history = History::new();
//! let write = history.invoke(1, 10, Op::write("x", "a"));
//! history.complete(write, 20, Output::Ok);
//! history.invoke(2, 15, Op::append("x", "b")); // no answer: it may have happened, and may yet
//! let read = history.invoke(1, 30, Op::read("x"));
//! history.complete(read, 40, Output::value("ab"));
//! assert!(check(&history, &KeyValue, &Options::default())?.is_linearizable());
//!
//! // The append was seen; now it is gone.
//! let stale = history.invoke(3, 50, Op::read("x"));
//! history.complete(stale, 60, Output::value("a"));
//! let report = check(&history, &KeyValue, &Options::default())?;
//! let refusal = report.refusal().expect("not linearizable");
//! assert_eq!(refusal.stuck.id, stale);
//! println!("{report}");
//! # Ok::<(), checker::models::ModelMismatch>(())
//! ```
//!
//! # Features
//!
//! All are on by default. Without them the crate checks a history in memory against a model that is given as a type,
//! which is what a simulation needs.
//!
//! | feature | adds |
//! |---|---|
//! | `formats` | history files: [`History::read`](history::History::read), `history::{jsonl, edn, jepsen}`, and parsing of values |
//! | `pictures` | a refusal or an anomaly as SVG, and a history as a web page |
//! | `by-name` | [`check_history`](linearizability::check_history) and its kin, which take a model's name, and the guessing of models |
//! | `consistency` | the modules [`eventual`] and [`findings`], and the checks of weaker levels, of `kafka` and of `effects` |
//!
//! # The models
//!
//! | model | operations | initial state | responses |
//! |---|---|---|---|
//! | `register` | read, write | null, or the initial value | |
//! | `cas-register` | read, write, cas | as `register` | a refused cas: the value was not `from` |
//! | `kv` | read, write, append, cas, delete | `""`; null means the same | values are strings |
//! | `counter` | add, read | 0 | an add may return the total |
//! | `set` | add, remove, contains, read | empty | add and remove may report whether they changed it |
//! | `append-list` | append, read | empty | a read lists every item |
//! | `event-log` | append, fetch, read | empty | append: the offset; fetch: all records from an offset |
//! | `queue`, `stack`, `priority-queue` | enqueue, dequeue; push, pop; insert, pop-min | empty | null if empty |
//! | `bank` | read, transfer, reserve, confirm, cancel | the initial balances | refused: no funds, or no such saga |
//! | `bank-overdraft` | as `bank` | the initial balances | refused: there is no such account or saga |
//! | `lock` | acquire, release, guard | free | a token 1, 2, 3, …, or null while it is held |
//! | `mutex` | acquire, release | free | refused: already held, or not held |
//! | `semaphore` | acquire, release | the initial permits | refused: none is free, or all are |
//! | `orders` | transition, read | null, or the initial state | refused: wrong state, or not in the table |
//! | `transactions` | txn | all registers null, or as given | the values read, or refused: nothing happened |
//! | `unique-ids` | generate | no identifiers issued | the identifier |
//! | `versioned-register` | read, write, cas | version 0 of null | a read: the version and the value |
//!
//! To write your own model, implement the five short functions of [`models::Sequential`]. For speed, implement
//! [`models::Model`] with a compact form.

// What nearly every simulated run executes is in `checker-core`, so that a development profile can optimise that crate
// and leave this one.

mod brute;
#[cfg(feature = "consistency")]
mod consistency;
#[cfg(feature = "consistency")]
mod effects;
#[cfg(feature = "consistency")]
pub mod eventual;
#[cfg(feature = "consistency")]
pub mod findings;
pub mod history;
#[cfg(feature = "consistency")]
mod kafka;
pub mod linearizability;
pub mod models;
#[cfg(feature = "recorded")]
mod recorded;
mod text;
pub mod transactions;
mod unwritten;

#[doc(inline)]
pub use checker_core::properties;
use checker_core::sort;

/// For Squall's own crates. No stable interface.
#[doc(hidden)]
pub mod internal {
    pub use checker_core::{HISTORY_SOURCE, SOURCE as CORE_SOURCE, history, sort};

    pub mod brute {
        pub use crate::brute::*;
    }

    #[cfg(feature = "consistency")]
    pub mod consistency {
        pub use crate::consistency::*;
    }

    #[cfg(feature = "consistency")]
    pub mod effects {
        pub use crate::effects::*;
    }

    #[cfg(feature = "consistency")]
    pub mod duplicates {
        pub use crate::eventual::duplicates::*;
    }

    #[cfg(feature = "consistency")]
    pub mod kafka {
        pub use crate::kafka::*;
    }

    #[cfg(feature = "recorded")]
    pub mod recorded {
        pub use crate::recorded::*;
    }

    pub mod unwritten {
        pub use crate::unwritten::*;
    }

    pub mod linearizability {
        pub use crate::linearizability::{internal::*, *};
    }

    pub mod models {
        #[cfg(feature = "by-name")]
        pub use crate::models::guess::{fits, guess, guess_with_initial, nearest_mismatch};
        pub use checker_core::models::*;
    }

    pub mod transactions {
        #[cfg(feature = "pictures")]
        pub use crate::transactions::picture::picture;
        pub use crate::transactions::*;
    }

    /// The path of this file, from which the engine tells a panic in this crate from one in the code under test.
    pub const SOURCE: &str = file!();
}
