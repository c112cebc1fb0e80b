//! This crate is empty and exists only for its test.
