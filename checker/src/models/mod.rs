//! Sequential specifications: how an object behaves for a single client.
//!
//! [`MODELS`] lists the built-in models. A model describes one object. An operation's key names its object, and each
//! object is checked independently. To write your own, implement [`Sequential`].

#[cfg(feature = "by-name")]
mod guess;

pub use checker_core::models::*;
#[cfg(feature = "by-name")]
pub use guess::{fits, guess, guess_with_initial, nearest_mismatch};
