//! The algorithms that decide a partition in nearly every simulated run. The crate `checker` chooses among them, has
//! the methods for other data types, and explains a refusal.
//!
//! | module | owns |
//! |---|---|
//! | `partition` | the operations of each key |
//! | `methods` | the fast methods for registers, and what all fast methods share |
//! | `search` | the search for an order in any model |
//! | `witness` | the verification of an order |
//! | `online` | checks of a history while it is being recorded |

pub mod methods;
pub mod online;
pub mod partition;
pub mod search;
pub mod witness;
