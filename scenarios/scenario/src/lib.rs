//! What a scenario says, and what a seed draws from it.
//!
//! This crate runs nothing and knows no system. Programs use it through the package `squall`. Each module imports only
//! those above it in this table.
//!
//! | module | owns |
//! |---|---|
//! | `syntax` | TOML with source locations, numbers with units, and errors |
//! | `spec` | a scenario as plain data, and the settings that systems declare |
//! | `keys` | the one declaration of each key; its header says how to add one |
//! | `text` | reading and writing whole files, the schema, and the generic scenarios in `catalog/*.toml` |
//! | `fitting` | changing a built-in scenario as a typed value, for the systems of system files |
//! | `mixing` | letting such a system add faults to what each seed has drawn |
//! | `source` | the form in which a capsule keeps the scenario that its run was drawn from |
//! | `budget` | the nodes whose data faults may destroy |
//! | `parameters` | the values that a seed draws from a scenario's choices |
//! | `features` | how a run differs from the plainest one |
//! | `ineffective` | faults and expectations that can have no effect |
//! | `assumptions` | what a system needs of its world |
//! | `warnings` | what a user must know before the first run of a valid scenario |
//! | `swarm` | what a seed draws from a scenario with `[swarm]` |
//! | `knobs` | which keys enable which class of faults, for `squall list faults` |
//! | `scenario` | the names that other crates use; `squall::scenario` offers some of them to users |

#![warn(unreachable_pub)]

mod assumptions;
pub mod budget;
pub mod features;
pub mod fitting;
mod ineffective;
mod keys;
pub mod knobs;
pub mod mixing;
pub mod parameters;
pub mod scenario;
mod source;
mod spec;
pub mod swarm;
mod syntax;
mod text;
mod warnings;
