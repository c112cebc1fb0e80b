//! Histories: the invocations and responses that a system's clients observed, with their times.
//!
//! A history stores operations and their values, and is independent of the model it is checked against. With the
//! feature `formats`, [`jsonl`], [`edn`] and [`jepsen`] implement the file formats, and [`History::read`] detects which
//! one to use.

pub use checker_core::history::*;
