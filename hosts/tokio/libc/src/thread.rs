//! Which kernel answers for the calling thread.

use crate::Kernel;
use crate::clock_page::ClockPage;
use std::cell::Cell;
use std::ptr::NonNull;
use std::sync::Arc;

/// It points to a kernel that a caller of [`inside`] borrows, or that `OWNED` holds, and to that kernel's page.
#[derive(Clone, Copy)]
struct Current {
    kernel: Option<NonNull<dyn Kernel>>,
    clock_page: Option<NonNull<ClockPage>>,
}

impl Current {
    const REAL: Self = Self {
        kernel: None,
        clock_page: None,
    };

    #[inline(always)]
    fn of(kernel: &(dyn Kernel + 'static)) -> Self {
        Self {
            kernel: Some(kernel.into()),
            clock_page: kernel.clock_page().map(NonNull::from),
        }
    }
}

thread_local! {
    // Without a destructor, using it allocates nothing and works at any time, also from within an allocator.
    static CURRENT: Cell<Current> = const { Cell::new(Current::REAL) };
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
    let _restore = Restore::after(Current::of(kernel));
    work()
}

/// Calls `work`, whose calls of the C library are real.
#[inline]
pub fn outside<T>(work: impl FnOnce() -> T) -> T {
    let _restore = Restore::after(Current::REAL);
    work()
}

/// Lets `kernel` answer for the calling thread until [`leave_thread`].
pub fn enter_thread(kernel: Arc<dyn Kernel>) {
    let current = Current::of(&*kernel);
    OWNED.with(|owned| {
        let mut kernels = owned.0.take();
        kernels.push(kernel);
        owned.0.set(kernels);
    });
    CURRENT.set(current);
}

/// Makes the calls of this thread real again.
pub fn leave_thread() {
    CURRENT.set(Current::REAL);
}

/// Asks the thread's kernel, or returns `None` if it has none. The kernel's own calls are real.
#[allow(dead_code, reason = "not every target has callers")]
#[inline(always)]
pub(crate) fn ask<T>(question: impl FnOnce(&dyn Kernel) -> T) -> Option<T> {
    let restore = Restore::after(Current::REAL);
    // SAFETY: `inside` takes its pointer back before its borrow ends, and `Owned` before it frees the kernel.
    Some(question(unsafe { restore.0.kernel?.as_ref() }))
}

/// Reads the page of the thread's kernel, if there is one.
#[allow(dead_code, reason = "not every target has callers")]
#[inline(always)]
pub(crate) fn read_clock_page() -> Option<(u64, u32)> {
    let page = CURRENT.get().clock_page?;
    // SAFETY: The page is borrowed from the kernel, which is alive and shared for the reason given in `ask`.
    unsafe { page.as_ref() }.read()
}
