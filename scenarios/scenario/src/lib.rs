//! What a scenario says, and what a seed draws from it.
//!
//! `format` reads, validates and writes scenario files; `draw` turns a scenario and a seed into the values of one run.
//! This crate runs nothing and knows no system. Programs use it through the package `squall`.
//!
//! | module | owns |
//! |---|---|
//! | `format`, `catalog/*.toml` | the strict file format, which is `squall::scenario`; the generic scenarios |
//! | `format/setting`, `format/log`, `format/node_overrides` | a system's own settings, those common to replicated logs, and values for single nodes |
//! | `format/assumptions` | what a system needs of its world |
//! | `format/disk_model`, `format/cue`, `format/strictness` | the page cache; the moments that a fault can wait for in any system; final refusals and bounded growth |
//! | `format/fault_extras` | newer keys of a fault, kept apart because users can write the format's structs as literals |
//! | `format/pace`, `format/feasible` | how long elections and operations may take; the bounds that are therefore impossible |
//! | `format/rerated` | the rates of coverage goals for a swarm with a different share |
//! | `draw/parameters`, `draw/features` | the values that a seed draws from a scenario's choices; how a run differs from the plainest one |
//! | `draw/budget` | the nodes whose data faults may destroy |
//! | `draw/swarm` | what a seed draws from a scenario with `[swarm]`; new classes come in editions, so that old seeds keep their runs |

#![warn(unreachable_pub)]

mod draw;
#[doc(hidden)]
pub mod format;
pub mod knobs;

pub use draw::{budget, features, parameters, swarm};
#[doc(inline)]
pub use format as scenario;
