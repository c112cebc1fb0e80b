//! Accounts for the memory of a check against a limit in bytes.
//!
//! No allocator is asked. The method that is running reports the size of what it holds, computed from lengths and
//! capacities, so a history gets the same verdict on every run. Only one method runs at a time, so a report replaces
//! the one before it. The functions here compute those sizes.

use std::cell::Cell;
use std::hash::{Hash, Hasher};

/// How often the room is halved at most.
const HALVINGS_MAX: u32 = 6;

/// The limit of one check.
pub struct Memory {
    max: u64,
    /// The part of `max` that is set aside for the tables with an entry per operation.
    reserved: Cell<u64>,
    /// How often a method was refused. Each time halves the room, because a check may run hundreds of searches, and
    /// each would take seconds to fill all of it.
    refusals: Cell<u32>,
}

impl Memory {
    pub fn new(max: u64) -> Self {
        Memory {
            max,
            reserved: Cell::new(0),
            refusals: Cell::new(0),
        }
    }

    /// Sets `bytes` aside for the rest of the check, unless more already are. Returns whether they fit.
    pub fn reserve(&self, bytes: u64) -> bool {
        if bytes > self.max {
            return self.refuse();
        }
        self.reserved.set(self.reserved.get().max(bytes));
        true
    }

    /// Returns whether the running method may hold `bytes`. If not, it must give up.
    pub fn allows(&self, bytes: usize) -> bool {
        let room = (self.max - self.reserved.get()) >> self.refusals.get().min(HALVINGS_MAX);
        bytes as u64 <= room || self.refuse()
    }

    /// Returns whether anything was refused.
    pub fn has_run_out(&self) -> bool {
        self.refusals.get() > 0
    }

    fn refuse(&self) -> bool {
        self.refusals.set(self.refusals.get().saturating_add(1));
        false
    }
}

/// Returns the size of a heap block of `bytes`, with a typical allocator's header and rounding.
pub fn block_bytes(bytes: usize) -> usize {
    if bytes == 0 {
        0
    } else {
        (bytes + 8).next_multiple_of(16).max(32)
    }
}

/// Returns the heap size of a vector, without the heap behind its items.
pub fn vec_bytes<T>(items: &Vec<T>) -> usize {
    block_bytes(items.capacity() * size_of::<T>())
}

/// Like [`vec_bytes`], for a vector that is still growing.
pub fn growing_bytes<T>(items: &Vec<T>) -> usize {
    with_doubling(vec_bytes(items), items.len(), items.capacity())
}

/// Returns the size of a growing hash table with entries of type `T`.
pub fn table_bytes<T>(len: usize, capacity: usize) -> usize {
    // A table is at most seven eighths full, and has a control byte for each entry.
    with_doubling(capacity * 8 / 7 * (size_of::<T>() + 1), len, capacity)
}

/// A table that is almost full is about to double, and the old and the new one exist together while it does.
fn with_doubling(bytes: usize, len: usize, capacity: usize) -> usize {
    if len >= capacity - capacity / 16 {
        3 * bytes
    } else {
        bytes
    }
}

/// Returns the heap size of a B-tree with `len` entries of type `T`.
pub fn tree_bytes<T>(len: usize) -> usize {
    // A node has room for eleven entries. Ascending insertions leave six in each and one in its parent, and about every
    // seventh node has twelve pointers more.
    len.div_ceil(6) * block_bytes(16 + 11 * size_of::<T>() + 12 * 8 / 7)
}

/// Estimates the heap behind a value of any type as twice the bytes that it hashes, which allows for spare capacity.
pub fn estimate_heap_bytes<T: Hash>(value: &T) -> usize {
    struct Length(usize);
    impl Hasher for Length {
        fn write(&mut self, bytes: &[u8]) {
            self.0 += bytes.len();
        }

        fn finish(&self) -> u64 {
            self.0 as u64
        }
    }
    if !std::mem::needs_drop::<T>() {
        return 0;
    }
    let mut length = Length(0);
    value.hash(&mut length);
    block_bytes(2 * length.0)
}

#[cfg(test)]
mod tests {
    use super::{Memory, estimate_heap_bytes, growing_bytes};

    #[test]
    fn each_refusal_halves_what_is_not_reserved() {
        let memory = Memory::new(1000);
        assert!(memory.reserve(200) && memory.allows(800) && !memory.has_run_out());
        assert!(!memory.allows(801) && memory.has_run_out());
        assert!(memory.allows(400) && !memory.allows(401) && memory.allows(200));
    }

    #[test]
    fn a_full_vector_counts_with_its_successor_and_a_plain_state_has_no_heap() {
        let mut items: Vec<u64> = Vec::with_capacity(1024);
        let empty = growing_bytes(&items);
        items.resize(1024, 0);
        assert!(empty >= 8192 && growing_bytes(&items) == 3 * empty);
        assert!(estimate_heap_bytes(&items) >= 8192);
        assert_eq!(estimate_heap_bytes(&(1u64, 2u64)), 0);
    }
}
