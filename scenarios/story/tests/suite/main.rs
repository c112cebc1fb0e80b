//! Tests of what is told of whole runs. Unlike unit tests, they use the optimised library.

mod explain;
mod export;
#[path = "../../src/tests.rs"]
mod fixtures;
mod timeline;
mod view;
