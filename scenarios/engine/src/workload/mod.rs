//! Your own commands as the workload, and your own `apply` as the model.
//!
//! Describe the application with [`Commands`], and return it from `System::workload` or, on Tokio, from
//! `Service::workload`. Clients then send your commands, and their history must be linearizable against your `apply`.
//! In `System::request`, [`command`] takes the command out of an operation. In `System::answer`, [`reply`] wraps yours.
//!
//! A command of `final_reads` that gets no reply fails the run. But if that command's kind has never had a reply, and
//! other kinds get one after the faults, the run is inconclusive.
//!
//! ```
//! # use squall_engine as squall;
//! use serde::{Deserialize, Serialize};
//! use squall::workload::{Call, Commands, Verdict, Workload};
//!
//! #[derive(Clone, Debug, Serialize, Deserialize)]
//! enum Command { Restock(u64), Buy, Count }
//!
//! #[derive(Clone, PartialEq, Serialize, Deserialize)]
//! enum Outcome { Stock(u64), Sold, SoldOut }
//!
//! fn apply(stock: &mut u64, command: Command) -> Outcome {
//!     match command {
//!         Command::Restock(amount) => { *stock += amount; Outcome::Stock(*stock) }
//!         Command::Buy if *stock == 0 => Outcome::SoldOut,
//!         Command::Buy => { *stock -= 1; Outcome::Sold }
//!         Command::Count => Outcome::Stock(*stock),
//!     }
//! }
//!
//! let shop = Commands::new(|| 0, apply).reads(|command| matches!(command, Command::Count));
//!
//! // A history that was recorded elsewhere: the only item was sold twice.
//! let history = [
//!     Call::new(0, 10, Command::Restock(1)).answered(20, Outcome::Stock(1)),
//!     Call::new(1, 30, Command::Buy).answered(50, Outcome::Sold),
//!     Call::new(2, 40, Command::Buy).answered(60, Outcome::Sold),
//! ];
//! assert!(matches!(shop.check(&history), Verdict::NotLinearizable(_)));
//!
//! // What `System::workload` returns, in `Some`.
//! let workload: Workload = shop.draw(|random, _past| match random.below(3) {
//!     0 => Command::Restock(random.range(1, 3)),
//!     1 => Command::Buy,
//!     _ => Command::Count,
//! });
//! ```
//!
//! A refusal by your own rules, such as `SoldOut`, is a reply like any other. [`Reply::NotLeader`] and
//! [`Reply::Refused`] say that a command was not executed at all, and [`Reply::Unknown`] that it may have been.

// A map for contributors:
//
// - `json` encodes commands and replies, and `commands` is the builder.
// - `script` is what one client does, and `past` what it remembers. `last` chooses its commands after the faults.
//   `objection` carries what a system has against a command as it was drawn.
// - `bridge` is what the run sees of all that.
// - `calls` is a history. `check` judges one: it tries a `guess` and then the checker's search, both on numbered
//   `states`. `explain` words a violation, with long values made `brief`.

mod bridge;
mod brief;
mod calls;
mod check;
mod commands;
mod explain;
mod guess;
mod json;
mod last;
mod objection;
mod past;
mod script;
mod states;
#[cfg(feature = "proptest")]
mod strategy;

pub use calls::{Call, ReadError, read_calls};
pub use check::Verdict;
pub use commands::Commands;
pub use past::Past;
#[doc(no_inline)]
pub use simulator::Stream;
pub use squall_run::system::Workload;

use serde::Serialize;
use serde::de::DeserializeOwned;
use squall_run::operation::{Operation, Reply};

/// Returns your command in `operation`, or `None` if it is something else, such as an operator's change of members.
///
/// # Panics
/// Panics if `C` is not the type of the workload's commands.
#[track_caller]
pub fn command<C: DeserializeOwned>(operation: &Operation) -> Option<C> {
    let own = operation.as_own()?;
    match json::decode(&own.json) {
        Ok(command) => Some(command),
        Err(error) => panic!(
            "`{operation}` is no `{}` ({error}): ask for the type that the workload draws",
            std::any::type_name::<C>()
        ),
    }
}

/// Returns what the function of [`Commands::objecting`] has said of the command in `operation`, if anything.
#[doc(hidden)]
pub fn objection(operation: &Operation) -> Option<String> {
    Some(objection::Objection::of(operation)?.words)
}

/// Returns the [`Reply`] that gives a client the result of its command.
///
/// # Panics
/// Panics if the `Serialize` of `R` returns an error.
#[track_caller]
pub fn reply<R: Serialize>(reply: &R) -> Reply {
    match json::encode(reply) {
        Ok(text) => Reply::Value { value: text.into() },
        Err(error) => panic!("a `{}` cannot be serialized: {error}", std::any::type_name::<R>()),
    }
}
