//! What users see of the crates below this one. Each module lists its names, so that nothing becomes public by being
//! `pub` in its own crate. Squall's own crates import from the crate that defines an item.

pub mod decided;
pub mod kit;
pub mod logbook;
pub mod operation;
pub mod prelude;
pub mod records;
pub mod run;
pub mod scenario;
pub mod situations;
pub mod swarm;
pub mod system;
pub mod timers;
pub mod verdict;
