//! The outputs that the driver has not fetched yet.

use crate::io::Output;
use alloc::vec::Vec;
use core::mem::ManuallyDrop;

/// A queue of outputs. It is a `Vec`, so that a driver can take all of them by swapping in its own.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox {
    outputs: Vec<Output>,
    /// How many of `outputs` were fetched one by one, and are only [`PLACEHOLDER`]s now. Never all of them.
    fetched: usize,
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
        self.outputs.reserve(1);
    }

    /// Takes the oldest output.
    #[inline]
    pub(crate) fn pop(&mut self) -> Option<Output> {
        let output = core::mem::replace(self.outputs.get_mut(self.fetched)?, PLACEHOLDER);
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

    /// Replaces the contents of `outputs` with all that wait here.
    #[inline(always)]
    pub(crate) fn take_all(&mut self, outputs: &mut Vec<Output>) {
        if self.fetched > 0 || !outputs.is_empty() {
            core::hint::cold_path();
            self.remove_placeholders();
            outputs.clear();
        }
        core::mem::swap(&mut self.outputs, outputs);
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
    use alloc::vec;

    #[test]
    fn both_ways_of_fetching_can_be_mixed() {
        let output = |index| Output::TakeSnapshot { index };
        let mut outbox = Outbox::default();
        (1..=3).for_each(|index| outbox.push(output(index)));
        assert_eq!(outbox.pop(), Some(output(1)));
        let mut rest = vec![output(9)];
        outbox.take_all(&mut rest);
        assert_eq!(rest, [output(2), output(3)]);
        assert_eq!(outbox.pop(), None);
        outbox.push(output(4));
        assert_eq!(outbox.pop(), Some(output(4)));
        assert!(outbox.is_empty());
    }
}
