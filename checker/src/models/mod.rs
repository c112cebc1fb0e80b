//! Sequential specifications: how an object behaves for a single client.
//!
//! A model describes one object. An operation's key names its object, and each object is checked independently. To
//! write your own model, implement [`Sequential`].

#[cfg(feature = "by-name")]
pub(crate) mod guess;

pub use checker_core::models::{
    Accounts, Action, AppendList, Bank, CasRegister, Collection, Compiled, Counter, Entry, KeyValue, Kind, Lock, Model,
    ModelMismatch, Mutex, Register, Sequential, Set, Specification,
};
