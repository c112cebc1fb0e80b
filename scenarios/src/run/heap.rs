//! Lets a run reuse the memory of the run before it.
//!
//! glibc returns the free top of its heap to the kernel, so the next run would fault in the same pages again. But when
//! a block that had its own mapping is freed, glibc keeps up to twice that size from then on (`M_MMAP_THRESHOLD` in
//! mallopt(3)). Other allocators are not affected.

use std::sync::Once;

/// Half of the memory to keep for each thread. The block is never touched, so it takes none itself.
const BLOCK_BYTES: usize = 8 << 20;

/// Asks the allocator to keep what a run frees.
pub(super) fn keep_between_runs() {
    static ASKED: Once = Once::new();
    ASKED.call_once(|| drop(std::hint::black_box(Vec::<u8>::with_capacity(BLOCK_BYTES))));
}
