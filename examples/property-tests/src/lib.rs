//! A crate that tests a replicated store with Squall. See `tests/store.rs` and `tests/rolling-isolation.toml`.
