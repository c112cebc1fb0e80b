//! Which kernel answers for the calling thread.

use crate::Kernel;
use std::cell::Cell;
use std::ptr::NonNull;
use std::sync::Arc;

/// It points to a kernel that a caller of [`inside`] borrows, or that `OWNED` holds.
type Current = Option<NonNull<dyn Kernel>>;

thread_local! {
    // Without a destructor, using it allocates nothing and works at any time, also from within an allocator.
    static CURRENT: Cell<Current> = const { Cell::new(None) };
    static OWNED: Owned = const { Owned(Cell::new(Vec::new())) };
}

/// The kernels that the thread has [entered](enter_thread). They live as long as it does.
struct Owned(Cell<Vec<Arc<dyn Kernel>>>);

impl Drop for Owned {
    fn drop(&mut self) {
        leave_thread();
    }
}

/// Puts back the kernel that was current, also after a panic.
struct Restore(Current);

impl Restore {
    #[inline(always)]
    fn after(kernel: Current) -> Self {
        Self(CURRENT.with(|current| current.replace(kernel)))
    }
}

impl Drop for Restore {
    #[inline(always)]
    fn drop(&mut self) {
        CURRENT.with(|current| current.set(self.0));
    }
}

/// Calls `work`, whose calls of the C library `kernel` answers.
#[inline]
pub fn inside<T>(kernel: &(dyn Kernel + 'static), work: impl FnOnce() -> T) -> T {
    let _restore = Restore::after(Some(kernel.into()));
    work()
}

/// Calls `work`, whose calls of the C library are real.
#[inline]
pub fn outside<T>(work: impl FnOnce() -> T) -> T {
    let _restore = Restore::after(None);
    work()
}

/// Lets `kernel` answer for the calling thread until [`leave_thread`].
pub fn enter_thread(kernel: Arc<dyn Kernel>) {
    let pointer = NonNull::from(&*kernel);
    OWNED.with(|owned| {
        let mut kernels = owned.0.take();
        kernels.push(kernel);
        owned.0.set(kernels);
    });
    CURRENT.set(Some(pointer));
}

/// Makes the calls of this thread real again.
pub fn leave_thread() {
    CURRENT.set(None);
}

/// Asks the thread's kernel, or returns `None` if it has none. The kernel's own calls are real.
#[allow(dead_code, reason = "not every target has callers")]
#[inline(always)]
pub(crate) fn ask<T>(question: impl FnOnce(&dyn Kernel) -> T) -> Option<T> {
    let restore = Restore::after(None);
    // SAFETY: `inside` takes its pointer back before its borrow ends, and `Owned` before it frees the kernel.
    Some(question(unsafe { restore.0?.as_ref() }))
}
