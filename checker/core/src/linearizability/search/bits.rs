//! Bit sets of in-flight operations.

use std::hash::Hash;

use crate::memory::block_bytes;

/// A set of small integers whose upper bound is fixed at construction.
pub trait Bits: Clone + Eq + Hash {
    /// The empty set of integers below `width`.
    fn empty(width: usize) -> Self;
    /// The heap size of a set of integers below `width`.
    fn heap_bytes(width: usize) -> usize;
    fn contains(&self, bit: u32) -> bool;
    fn insert(&mut self, bit: u32);
    fn remove(&mut self, bit: u32);
    fn is_subset(&self, other: &Self) -> bool;
}

impl Bits for u64 {
    fn empty(width: usize) -> Self {
        assert!(width <= 64, "64 bits hold the operations in flight");
        0
    }

    fn heap_bytes(_: usize) -> usize {
        0
    }

    fn contains(&self, bit: u32) -> bool {
        self >> bit & 1 == 1
    }

    fn insert(&mut self, bit: u32) {
        *self |= 1 << bit;
    }

    fn remove(&mut self, bit: u32) {
        *self &= !(1 << bit);
    }

    fn is_subset(&self, other: &Self) -> bool {
        self & !other == 0
    }
}

/// For histories with more than 64 operations in flight on one key.
impl Bits for Box<[u64]> {
    fn empty(width: usize) -> Self {
        vec![0; width.div_ceil(64)].into_boxed_slice()
    }

    fn heap_bytes(width: usize) -> usize {
        block_bytes(8 * width.div_ceil(64))
    }

    fn contains(&self, bit: u32) -> bool {
        self[bit as usize / 64] >> (bit % 64) & 1 == 1
    }

    fn insert(&mut self, bit: u32) {
        self[bit as usize / 64] |= 1 << (bit % 64);
    }

    fn remove(&mut self, bit: u32) {
        self[bit as usize / 64] &= !(1 << (bit % 64));
    }

    fn is_subset(&self, other: &Self) -> bool {
        self.iter().zip(other).all(|(mine, theirs)| mine & !theirs == 0)
    }
}
