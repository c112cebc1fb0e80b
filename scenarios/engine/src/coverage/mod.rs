//! What runs reached, and whether that is what their scenario expects.

pub mod expectation;
pub mod pairs;
pub mod tally;
