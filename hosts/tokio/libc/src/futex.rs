//! The word on which a thread waits. All locks, channels and condition variables of Rust end in one.
//!
//! Whoever wakes a thread changes the word first. So a kernel can look at the word, and need not hear of wake-ups.

use std::cell::OnceCell;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A word, and the value that a thread waits for it to leave.
pub struct Futex<'a> {
    word: &'a AtomicU32,
    expected: u32,
    shared: OnceCell<SharedFutex>,
}

/// A view of a [`Futex`] for another thread. It counts as changed once the wait is over.
#[derive(Clone, Debug)]
pub struct SharedFutex {
    address: Arc<Mutex<Option<usize>>>,
    expected: u32,
}

impl<'a> Futex<'a> {
    #[allow(dead_code, reason = "not every target has callers")]
    pub(crate) fn new(word: &'a AtomicU32, expected: u32) -> Self {
        Self {
            word,
            expected,
            shared: OnceCell::new(),
        }
    }

    /// Returns whether the wait is over.
    pub fn has_changed(&self) -> bool {
        self.word.load(SeqCst) != self.expected
    }

    /// Returns a view that borrows nothing.
    pub fn share(&self) -> SharedFutex {
        let shared = self.shared.get_or_init(|| SharedFutex {
            address: Arc::new(Mutex::new(Some(self.word.as_ptr().expose_provenance()))),
            expected: self.expected,
        });
        shared.clone()
    }
}

impl Drop for Futex<'_> {
    #[inline]
    fn drop(&mut self) {
        if let Some(shared) = self.shared.get() {
            *shared.lock() = None;
        }
    }
}

impl SharedFutex {
    fn lock(&self) -> MutexGuard<'_, Option<usize>> {
        self.address.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the wait is over.
    pub fn has_changed(&self) -> bool {
        let guard = self.lock();
        let Some(address) = *guard else { return true };
        // SAFETY: The `Futex` that borrows the word clears the address under this lock when it is dropped. Other
        // crates only ever get a reference to it, so they cannot leak it.
        let word = unsafe { AtomicU32::from_ptr(std::ptr::with_exposed_provenance_mut(address)) };
        word.load(SeqCst) != self.expected
    }
}
