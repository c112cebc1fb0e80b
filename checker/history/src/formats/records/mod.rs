//! What all importers share on the way from a record to an operation.
//!
//! `naming` says what a name means, and `record` holds the fields by their meaning. `builder` makes the history, with
//! `clients` and `times`. `unknown` keeps the fields that have no meaning, `tone` says what their values are like,
//! and `nearest` suggests a name.

mod builder;
mod clients;
mod naming;
mod nearest;
mod record;
mod times;
mod tone;
mod unknown;

pub(super) use builder::Builder;
pub(super) use clients::Client;
pub use naming::{Dialect, Function, Naming, Role, stem};
pub(super) use record::{Problem, Spelling};
pub use record::{Record, is_zero, shorten, word};
pub use times::Moment;
pub(super) use times::Scale;
pub use tone::{LIFETIMES, Tone, identify, is_circumstance, is_outcome, separate_words};
pub(super) use unknown::{Step, Usage};
