//! The files that searches read and write. Every output appears whole or not at all, and every input has a limit.

pub mod draft;
pub mod failures;
pub mod files;
pub mod header;
pub mod history;
pub mod journal;
pub mod last_part;
pub mod ledger;
pub mod previous;
pub mod recording;
pub mod rerun;
pub mod trace;
pub mod trials;
