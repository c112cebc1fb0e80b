//! Keeps the memory of one run for the next.
//!
//! The GNU C library returns free memory to the system beyond 128 KiB, so that each run would fault its pages in again.
//! It raises that limit to twice the size of any larger block that is freed, up to blocks of 32 MiB (`mallopt(3)`,
//! "dynamic mmap threshold"). The block here is never touched, so it takes no memory, and other allocators ignore it.

use std::sync::Once;

const BLOCK_BYTES: usize = 30 << 20;

/// Call this before each of many runs.
pub(super) fn keep_freed_memory() {
    static DONE: Once = Once::new();
    DONE.call_once(|| {
        let mut block: Vec<u8> = Vec::new();
        // Where memory is limited, the runs do without.
        _ = block.try_reserve_exact(BLOCK_BYTES);
        std::hint::black_box(&block);
    });
}
