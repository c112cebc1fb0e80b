//! A waker that shows where a future waits. Safe Rust cannot notice that a waker is cloned.

use std::task::{RawWaker, RawWakerVTable, Waker};

/// Returns a waker that wakes nothing, and calls `on_clone` when it is cloned. A future does that where it waits.
pub fn make_probe(on_clone: fn()) -> Waker {
    static PROBE: RawWakerVTable = RawWakerVTable::new(clone, ignore, ignore, ignore);
    static CLONE: RawWakerVTable = RawWakerVTable::new(|data| RawWaker::new(data, &CLONE), ignore, ignore, ignore);

    fn clone(data: *const ()) -> RawWaker {
        // SAFETY: The data of a probe is the function given below.
        let on_clone = unsafe { std::mem::transmute::<*const (), fn()>(data) };
        on_clone();
        RawWaker::new(data, &CLONE)
    }

    fn ignore(_: *const ()) {}

    // SAFETY: The functions own nothing, and may be called from any thread.
    unsafe { Waker::new(on_clone as *const (), &PROBE) }
}
