//! What all importers share on the way from a record to an operation.
//!
//! `naming` says what a name means, and `record` holds the fields by their meaning. `builder` makes the history, with
//! `clients` and `times`. `unknown`, `failure` and `outliers` watch the fields that have no meaning, and `nearest`
//! suggests one.

mod builder;
mod clients;
mod failure;
mod naming;
mod nearest;
mod outliers;
mod record;
mod times;
mod unknown;

pub(super) use builder::Builder;
pub(super) use clients::Client;
pub(super) use failure::{is_failure, reports_failure};
pub(super) use naming::{Dialect, Function, Naming, Role};
pub(super) use record::{Problem, Record, Spelling, is_zero, shorten, word};
pub(super) use times::{Moment, Scale};
pub(super) use unknown::{Step, Usage};
