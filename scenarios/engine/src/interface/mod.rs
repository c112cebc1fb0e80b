//! What a system under test implements or calls.

pub mod decided;
pub mod kit;
pub mod logbook;
pub mod operation;
pub mod records;
pub mod situations;
pub mod system;
pub mod timers;
pub mod verdict;
