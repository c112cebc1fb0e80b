//! Keeps a program's own allocator out of its traced copies.
//!
//! A fork finds the heaps of the other threads in any state, and an allocator may read the clock or wait for such a
//! thread. In a copy those calls are simulated, so they would let earlier runs and other jobs decide about this one.
//! The allocator of the C library is locked across a fork, and makes only calls for memory, which decide nothing.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

/// The stages of a process: before its first allocation, after it, and after a fork.
const NEW: u8 = 0;
const PREPARED: u8 = 1;
const COPY: u8 = 2;

static STAGE: AtomicU8 = AtomicU8::new(NEW);

/// Call this in a new template, before it allocates.
pub(crate) fn enter_copy() {
    STAGE.store(COPY, Relaxed);
}

/// A global allocator that a [`Template`](crate::Template) and its copies do not use. They free no memory, so this
/// suits only copies that soon start another program.
#[derive(Debug)]
pub struct ForkSafe<A> {
    /// The allocator outside the copies.
    pub inner: A,
    /// Is called before the first allocation, which Rust's runtime makes before `main`. It must not allocate.
    pub prepare: fn(),
}

impl<A> ForkSafe<A> {
    /// Returns whether a new block must come from the C library.
    #[inline]
    fn is_in_copy(&self) -> bool {
        STAGE.load(Relaxed) != PREPARED && self.prepare_unless_copy()
    }

    #[cold]
    fn prepare_unless_copy(&self) -> bool {
        if STAGE.compare_exchange(NEW, PREPARED, Relaxed, Relaxed).is_ok() {
            (self.prepare)();
        }
        STAGE.load(Relaxed) == COPY
    }
}

// SAFETY: Each block comes from one of two allocators. Before the fork all are the inner one's and go back to it, and
// after the fork none goes back to either.
unsafe impl<A: GlobalAlloc> GlobalAlloc for ForkSafe<A> {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: Both ask of the caller what this function does.
        unsafe {
            if self.is_in_copy() {
                System.alloc(layout)
            } else {
                self.inner.alloc(layout)
            }
        }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: The same.
        unsafe {
            if self.is_in_copy() {
                System.alloc_zeroed(layout)
            } else {
                self.inner.alloc_zeroed(layout)
            }
        }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if STAGE.load(Relaxed) != COPY {
            // SAFETY: The block is the inner allocator's.
            unsafe { self.inner.dealloc(block, layout) }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: Outside a copy, the block is the inner allocator's.
        unsafe {
            if self.is_in_copy() {
                copy_block(block, layout, size)
            } else {
                self.inner.realloc(block, layout, size)
            }
        }
    }
}

/// # Safety
/// As for [`GlobalAlloc::realloc`], but the block may be any allocator's.
#[cold]
unsafe fn copy_block(block: *const u8, layout: Layout, size: usize) -> *mut u8 {
    // SAFETY: The caller promises that `size` is valid with this alignment. Both blocks have the bytes that are copied.
    unsafe {
        let new = System.alloc(Layout::from_size_align_unchecked(size, layout.align()));
        if !new.is_null() {
            new.copy_from_nonoverlapping(block, layout.size().min(size));
        }
        new
    }
}
