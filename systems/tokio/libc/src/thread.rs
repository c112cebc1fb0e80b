//! Which kernel answers for the calling thread.

use crate::Kernel;
use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::sync::Arc;

type Current = Option<Arc<dyn Kernel>>;

thread_local! {
    // Without a destructor, using it allocates nothing and works at any time, also from within an allocator.
    static CURRENT: ManuallyDrop<Cell<Current>> = const { ManuallyDrop::new(Cell::new(None)) };
}

#[inline]
fn replace(kernel: Current) -> Current {
    CURRENT.with(|current| current.replace(kernel))
}

/// Puts back the kernel that was current, also after a panic.
struct Restore(Current);

impl Drop for Restore {
    #[inline]
    fn drop(&mut self) {
        replace(self.0.take());
    }
}

/// Calls `work`, whose calls of the C library `kernel` answers.
pub fn inside<T>(kernel: Arc<dyn Kernel>, work: impl FnOnce() -> T) -> T {
    let _restore = Restore(replace(Some(kernel)));
    work()
}

/// Calls `work`, whose calls of the C library are real.
pub fn outside<T>(work: impl FnOnce() -> T) -> T {
    let _restore = Restore(replace(None));
    work()
}

/// Lets `kernel` answer for the calling thread until [`leave_thread`].
pub fn enter_thread(kernel: Arc<dyn Kernel>) {
    replace(Some(kernel));
}

/// Makes the calls of this thread real again.
pub fn leave_thread() {
    replace(None);
}

/// Asks the thread's kernel, or returns `None` if it has none. The kernel's own calls are real.
#[allow(dead_code, reason = "not every target has callers")]
pub(crate) fn ask<T>(question: impl FnOnce(&dyn Kernel) -> T) -> Option<T> {
    let restore = Restore(replace(None));
    restore.0.as_deref().map(question)
}
