//! The outputs that the driver has not fetched yet.

use crate::io::Output;
use crate::types::Index;
use alloc::vec::Vec;
use core::mem::ManuallyDrop;

/// A queue of outputs. It is a `Vec`, so that a driver can take all of them by swapping in its own.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    outputs: Vec<Output>,
    /// How many of `outputs` were fetched one by one, and are only [`PLACEHOLDER`]s now. Never all of them.
    fetched: usize,
    /// Whether `outputs` may hold an [`Output::TakeSnapshot`], whose index is filled in only when it is fetched.
    has_snapshot_request: bool,
}

/// Any output that owns nothing would do.
const PLACEHOLDER: Output = Output::TakeSnapshot { index: 0 };

impl Outbox {
    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.outputs.is_empty()
    }

    #[inline(always)]
    pub(crate) fn push(&mut self, output: Output) {
        // A plain `push` builds the output on the stack, to drop it if growing panics, and then copies it. With nothing
        // to drop, and room that the compiler can see, the output is built in its place.
        let output = ManuallyDrop::new(output);
        while self.outputs.len() == self.outputs.capacity() {
            self.grow();
        }
        self.outputs.push(ManuallyDrop::into_inner(output));
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self) {
        // A node that has just started would otherwise grow its buffer several times.
        self.outputs.reserve(8);
    }

    /// Adds an [`Output::TakeSnapshot`]. The driver may apply more entries before it gets to that output.
    pub(crate) fn request_snapshot(&mut self) {
        self.has_snapshot_request = true;
        self.push(Output::TakeSnapshot { index: 0 });
    }

    /// Takes the oldest output, when the entries up to `applied` are applied.
    #[inline]
    pub(crate) fn pop(&mut self, applied: Index) -> Option<Output> {
        let mut output = core::mem::replace(self.outputs.get_mut(self.fetched)?, PLACEHOLDER);
        if let Output::TakeSnapshot { index } = &mut output {
            *index = applied;
        }
        self.fetched += 1;
        if self.fetched == self.outputs.len() {
            // Only placeholders are left. `clear` would look at each for something to drop.
            while let Some(placeholder) = self.outputs.pop() {
                core::mem::forget(placeholder);
            }
            self.fetched = 0;
        }
        Some(output)
    }

    /// Replaces the contents of `outputs` with all that wait here, when the entries up to `applied` are applied.
    #[inline(always)]
    pub(crate) fn take_all(&mut self, outputs: &mut Vec<Output>, applied: Index) {
        if self.fetched > 0 || self.has_snapshot_request || !outputs.is_empty() {
            core::hint::cold_path();
            self.remove_placeholders();
            self.place_snapshot_request(applied);
            outputs.clear();
        }
        core::mem::swap(&mut self.outputs, outputs);
    }

    /// Moves a request for a snapshot ahead of the outputs that change the state machine. Its index is then still true
    /// when the driver gets to it, whether or not that driver applies entries as it goes.
    #[cold]
    fn place_snapshot_request(&mut self, applied: Index) {
        self.has_snapshot_request = false;
        let mut first_change = None;
        for at in 0..self.outputs.len() {
            match &mut self.outputs[at] {
                Output::Apply(_) | Output::Restore(_) => first_change = first_change.or(Some(at)),
                Output::TakeSnapshot { index } => {
                    *index = applied;
                    self.outputs[first_change.unwrap_or(at)..=at].rotate_right(1);
                }
                _ => {}
            }
        }
    }

    /// Drops the messages, and keeps all other outputs.
    pub(crate) fn drop_messages(&mut self) {
        self.remove_placeholders();
        self.outputs.retain(|output| !matches!(output, Output::Send(_)));
    }

    #[cold]
    fn remove_placeholders(&mut self) {
        self.outputs.drain(..self.fetched);
        self.fetched = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Content, Entry};
    use alloc::vec;

    fn apply(index: Index) -> Output {
        Output::Apply(Entry {
            index,
            term: 1,
            content: Content::Noop,
        })
    }

    #[test]
    fn both_ways_of_fetching_can_be_mixed() {
        let mut outbox = Outbox::default();
        (1..=3).for_each(|index| outbox.push(apply(index)));
        assert_eq!(outbox.pop(0), Some(apply(1)));
        let mut rest = vec![apply(9)];
        outbox.take_all(&mut rest, 0);
        assert_eq!(rest, [apply(2), apply(3)]);
        assert_eq!(outbox.pop(0), None);
        outbox.push(apply(4));
        assert_eq!(outbox.pop(0), Some(apply(4)));
        assert!(outbox.is_empty());
    }

    #[test]
    fn a_request_for_a_snapshot_names_what_is_applied_when_the_driver_gets_to_it() {
        let mut outbox = Outbox::default();
        outbox.push(apply(3));
        outbox.request_snapshot();
        let mut all = Vec::new();
        outbox.clone().take_all(&mut all, 2);
        assert_eq!(all, [Output::TakeSnapshot { index: 2 }, apply(3)]);
        assert_eq!(outbox.pop(2), Some(apply(3)));
        assert_eq!(outbox.pop(3), Some(Output::TakeSnapshot { index: 3 }));
    }
}
