//! Whole searches, of a small election and of random systems.

mod elections;
mod reductions;
