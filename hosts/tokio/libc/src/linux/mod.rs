//! The interposed functions on Linux with glibc, by subject, and what else needs `unsafe` there.

/// Defines functions of the C library. If the thread has a kernel, the body runs and may give the result. Otherwise,
/// or if the body gives `None`, the library's own function is called.
///
/// A body may rely on its arguments being what the manual page of the function demands.
macro_rules! interpose {
    ($($(#[doc = $about:literal])*
       fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty = |$kernel:pat_param| $body:expr;)*) => {$(
        $(#[doc = $about])*
        // SAFETY: This is meant to replace the library's symbol, and has its signature.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            static REAL: $crate::linux::Symbol = $crate::linux::Symbol::new(concat!(stringify!($name), "\0"));
            type Function = unsafe extern "C" fn($($type),*) -> $result;
            if let Some(Some(result)) = $crate::thread::ask(|$kernel| $body) {
                return result;
            }
            // SAFETY: The symbol is the library's function of this name, and gets our caller's arguments unchanged.
            unsafe { std::mem::transmute::<*mut libc::c_void, Function>(REAL.find())($($argument),*) }
        }
    )*};
}

mod files;
mod fork;
mod network;
mod processes;
mod random;
mod time;

pub use fork::{Child, fix_addresses, fork};
pub use random::set_hash_keys;

use crate::thread::inside;
use crate::{Escape, Kernel};
use libc::{c_char, c_int, c_long, c_void};
use std::borrow::Cow;
use std::ffi::CStr;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};

/// Returns whether this program's calls arrive here. Call it once before the first [`fork`].
#[expect(clippy::disallowed_types, clippy::disallowed_methods, reason = "it tries the clock")]
pub fn is_available() -> bool {
    static IS_AVAILABLE: LazyLock<bool> = LazyLock::new(|| {
        LazyLock::force(&random::KEYS_OFFSET);
        inside(&Frozen, std::time::SystemTime::now) == std::time::UNIX_EPOCH
    });
    *IS_AVAILABLE
}

/// Calls `work` on a new thread whose clock and random bytes are always the same.
pub fn on_frozen_thread<T: Send + 'static>(work: fn() -> T) -> Option<T> {
    let thread = std::thread::Builder::new().spawn(move || inside(&Frozen, work));
    thread.ok()?.join().ok()
}

struct Frozen;

impl Kernel for Frozen {
    fn fill_random(&self, bytes: &mut [u8]) {
        bytes.fill(random::MARKER);
    }
}

interpose! {
    /// `std` and `parking_lot` wait this way, and version 0.2 of the crate `getrandom` asks this way.
    fn syscall(number: c_long, a: *mut c_void, b: usize, c: usize, d: *mut c_void, e: usize, f: usize) -> c_long = |kernel| match number {
        // SAFETY: These are the buffer and its length.
        libc::SYS_getrandom => Some(unsafe { random::fill(kernel, a, b) } as c_long),
        // SAFETY: These are the first four arguments of `futex`.
        libc::SYS_futex => unsafe { time::futex(kernel, a.cast(), b as c_int, c as u32, d.cast()) }.map(c_long::from),
        _ => None,
    };
}

/// A function of the real library. It is no `OnceLock`, whose waiting would come back here through `syscall`.
struct Symbol {
    /// Ends in a zero byte.
    name: &'static str,
    address: AtomicPtr<c_void>,
}

impl Symbol {
    const fn new(name: &'static str) -> Self {
        Self {
            name,
            address: AtomicPtr::new(std::ptr::null_mut()),
        }
    }

    fn find(&self) -> *mut c_void {
        let mut address = self.address.load(Relaxed);
        if address.is_null() {
            // SAFETY: The name is a C string.
            address = unsafe { libc::dlsym(libc::RTLD_NEXT, self.name.as_ptr().cast()) };
            assert!(
                !address.is_null(),
                "Squall needs glibc 2.28 or later, for `{}`",
                self.name
            );
            self.address.store(address, Relaxed);
        }
        address
    }
}

/// Sets `errno`, and returns what most functions do when they fail.
fn fail(error: c_int) -> c_int {
    // SAFETY: This is the address of the calling thread's `errno`.
    unsafe { libc::__errno_location().write(error) };
    -1
}

fn refuse(kernel: &dyn Kernel, call: &'static str, escape: Escape<'_>) -> c_int {
    kernel.refuse(call, escape);
    fail(libc::EPERM)
}

/// An argument that is a C string or null. Only a caller in C's manner can make one, and it lasts for that call.
#[derive(Clone, Copy)]
#[repr(transparent)]
struct Text(*const c_char);

impl Text {
    fn read(&self) -> Option<Cow<'_, str>> {
        // SAFETY: The caller of the interposed function has passed a C string.
        (!self.0.is_null()).then(|| unsafe { CStr::from_ptr(self.0) }.to_string_lossy())
    }
}
