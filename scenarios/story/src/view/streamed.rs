//! Writes a page's long lists without holding them in memory.

use serde::{Serialize, Serializer};
use std::cell::Cell;

/// Serializes an iterator as a list, once, without collecting it.
pub(super) struct Streamed<I>(Cell<Option<I>>);

pub(super) fn stream<I: Iterator<Item: Serialize>>(items: I) -> Streamed<I> {
    Streamed(Cell::new(Some(items)))
}

impl<I: Iterator<Item: Serialize>> Serialize for Streamed<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.take().expect("story: a stream is serialized once"))
    }
}
