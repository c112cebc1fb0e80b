//! Gives a program's own allocator only the small blocks, and keeps it out of the traced copies.
//!
//! A fork finds the heaps of the other threads in any state, and an allocator may read the clock or wait for such a
//! thread. In a copy those calls are simulated, so they would let earlier runs and other jobs decide about this one.
//! The allocator of the C library is locked across a fork, and makes only calls for memory, which decide nothing.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

/// Larger blocks come from the C library. It reserves no room for them to grow, which would count against `ulimit -v`.
const SMALL_BYTES_MAX: usize = 512 << 10;

/// The stages of a process: before its first allocation, after it, and after a fork.
const NEW: u8 = 0;
const PREPARED: u8 = 1;
const COPY: u8 = 2;

static STAGE: AtomicU8 = AtomicU8::new(NEW);

/// Call this in a new template, before it allocates.
pub(crate) fn enter_copy() {
    STAGE.store(COPY, Relaxed);
}

/// A global allocator that a [`Template`](crate::Template) and its copies do not use. They free no small block, so this
/// suits only copies that soon start another program.
#[derive(Debug)]
pub struct ForkSafe<A> {
    /// The allocator of small blocks outside the copies.
    pub inner: A,
    /// Is called before the first allocation, which Rust's runtime makes before `main`. It must not allocate.
    pub prepare: fn(),
}

impl<A> ForkSafe<A> {
    /// Returns whether a new block of this size comes from the inner allocator.
    #[inline]
    fn is_for_inner(&self, size: usize) -> bool {
        size <= SMALL_BYTES_MAX && (STAGE.load(Relaxed) == PREPARED || self.prepare_unless_copy())
    }

    #[cold]
    fn prepare_unless_copy(&self) -> bool {
        if STAGE.compare_exchange(NEW, PREPARED, Relaxed, Relaxed).is_ok() {
            // The C library would reserve 64 MiB of addresses for each thread, although it now gets few requests.
            // SAFETY: It takes only numbers.
            unsafe { libc::mallopt(libc::M_ARENA_MAX, 1) };
            (self.prepare)();
        }
        STAGE.load(Relaxed) == PREPARED
    }
}

// SAFETY: A large block is the C library's. Before the fork, a small one is the inner allocator's and goes back to it.
// After the fork it may be either's, and goes back to neither.
unsafe impl<A: GlobalAlloc> GlobalAlloc for ForkSafe<A> {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: Both ask of the caller what this function does.
        unsafe {
            if self.is_for_inner(layout.size()) {
                self.inner.alloc(layout)
            } else {
                System.alloc(layout)
            }
        }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: The same.
        unsafe {
            if self.is_for_inner(layout.size()) {
                self.inner.alloc_zeroed(layout)
            } else {
                System.alloc_zeroed(layout)
            }
        }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: The size and the stage tell whose block it is.
        unsafe {
            if layout.size() > SMALL_BYTES_MAX {
                System.dealloc(block, layout);
            } else if STAGE.load(Relaxed) != COPY {
                self.inner.dealloc(block, layout);
            }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: The same.
        unsafe {
            if self.is_for_inner(layout.size().max(size)) {
                self.inner.realloc(block, layout, size)
            } else if layout.size().min(size) > SMALL_BYTES_MAX {
                System.realloc(block, layout, size)
            } else {
                move_block(self, block, layout, size)
            }
        }
    }
}

/// Does what [`GlobalAlloc::realloc`] does, with a new block.
///
/// # Safety
/// See there.
#[cold]
unsafe fn move_block(allocator: &impl GlobalAlloc, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
    // SAFETY: The caller promises that `size` is valid with this alignment. Both blocks have the bytes that are copied.
    unsafe {
        let new = allocator.alloc(Layout::from_size_align_unchecked(size, layout.align()));
        if !new.is_null() {
            new.copy_from_nonoverlapping(block, layout.size().min(size));
            allocator.dealloc(block, layout);
        }
        new
    }
}
