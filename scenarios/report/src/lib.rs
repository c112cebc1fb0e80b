//! How Squall renders and keeps a result: as JSON, as text, as pages and as reports for CI.
//!
//! Nothing here parses arguments or writes to the terminal. Text is returned for a given layout, and warnings go to the
//! caller's notices. Programs use this crate through the command line of the package `squall`.
//!
//! Each result has one module. `ci` and `junit` emit the reports for CI, and `artifacts` writes a failure's folder.

#![warn(unreachable_pub)]

pub mod artifacts;
pub mod bugs;
mod calls;
pub mod campaign;
pub mod check;
pub mod ci;
pub mod counts;
pub mod cut;
pub mod diff;
pub mod expected;
pub mod explanation;
pub mod explore;
pub mod headline;
mod html;
mod incidents;
mod junit;
mod markdown;
pub mod operations;
mod outage;
pub mod pairs;
pub mod retried;
pub mod run;
pub mod schema;
mod scope;
pub mod shrink;
pub mod sweep;
pub mod unchecked;
pub mod when;
pub mod wording;
