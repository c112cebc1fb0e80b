//! Random histories for tests and benchmarks, the same for the same seed on every machine.
//!
//! `draws` provides randomness. `oracle` executes operations for each data type (a third implementation, besides the
//! models and their compact forms). `small` generates many tiny histories, `long` one large history that is
//! linearizable by construction or has one stale response, and `appends` a history of list-append transactions. `same`
//! wraps a model so that only the general search can check it. `laws` checks a refusal against every order (`orders`)
//! and its sentence word for word (`claims`). `lagging` generates sequentially consistent histories of registers.
//! `text` reads and writes histories, and `checks` has the usual ways to check them.

pub mod appends;
pub mod checks;
pub mod claims;
pub mod draws;
pub mod lagging;
pub mod laws;
pub mod long;
pub mod oracle;
pub mod orders;
pub mod same;
pub mod small;
pub mod text;
