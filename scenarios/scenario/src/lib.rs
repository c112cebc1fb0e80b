//! What a scenario says, and what a seed draws from it.
//!
//! `format` reads, validates and writes scenario files; `draw` turns a scenario and a seed into the values of one run.
//! This crate runs nothing and knows no system. Programs use it through the package `squall`.

#![warn(unreachable_pub)]

mod draw;
#[doc(hidden)]
pub mod format;
pub mod knobs;

pub use draw::{budget, features, parameters, swarm};
#[doc(inline)]
pub use format as scenario;
