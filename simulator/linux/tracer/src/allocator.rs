//! Keeps a program's own allocator out of its traced copies.
//!
//! A fork finds the heaps of the other threads in any state, and an allocator may read the clock or wait for such a
//! thread. In a copy those calls are simulated, so they would let earlier runs and other jobs decide about this one.
//! The allocator of the C library is locked across a fork, and makes only calls for memory, which decide nothing.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

static IS_COPY: AtomicBool = AtomicBool::new(false);

/// Call this in a new template, before it allocates.
pub(crate) fn enter_copy() {
    IS_COPY.store(true, Relaxed);
}

/// A global allocator that a [`Template`](crate::Template) and its copies do not use. They free no memory, so this
/// suits only copies that soon start another program.
#[derive(Debug)]
pub struct ForkSafe<A>(pub A);

// SAFETY: Each block comes from one of two allocators. Before the fork all are the inner one's and go back to it, and
// after the fork none goes back to either.
unsafe impl<A: GlobalAlloc> GlobalAlloc for ForkSafe<A> {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: Both ask of the caller what this function does.
        unsafe {
            if IS_COPY.load(Relaxed) {
                System.alloc(layout)
            } else {
                self.0.alloc(layout)
            }
        }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: The same.
        unsafe {
            if IS_COPY.load(Relaxed) {
                System.alloc_zeroed(layout)
            } else {
                self.0.alloc_zeroed(layout)
            }
        }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if !IS_COPY.load(Relaxed) {
            // SAFETY: The block is the inner allocator's.
            unsafe { self.0.dealloc(block, layout) }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: Outside a copy, the block is the inner allocator's.
        unsafe {
            if IS_COPY.load(Relaxed) {
                copy_block(block, layout, size)
            } else {
                self.0.realloc(block, layout, size)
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
