//! Threads, child processes, and what a process knows of itself.

use super::{Text, fail, refuse};
use crate::{Escape, Kernel};
use libc::{c_char, c_int, c_long, c_void, pid_t, utsname};
use std::ffi::{CStr, CString};
use std::sync::atomic::{AtomicPtr, Ordering};

/// The ID of a process without an identity. Linux gives out none above 2^22, so a signal to it reaches nobody.
const PROCESS_ID: pid_t = 5_000_000;

/// An argument that is only passed on.
type Opaque = *mut c_void;

interpose! {
    fn pthread_create(thread: Opaque, options: Opaque, start: Opaque, argument: Opaque) -> c_int = |kernel| {
        if kernel.expects_thread() {
            return None;
        }
        kernel.refuse("pthread_create", Escape::Thread);
        Some(libc::EPERM)
    };

    fn posix_spawn(id: Opaque, path: Text, files: Opaque, options: Opaque, words: Opaque, variables: Opaque) -> c_int =
        |kernel| Some(refuse_spawn(kernel));

    fn posix_spawnp(id: Opaque, name: Text, files: Opaque, options: Opaque, words: Opaque, variables: Opaque) -> c_int =
        |kernel| Some(refuse_spawn(kernel));

    fn fork() -> pid_t = |kernel| Some(refuse(kernel, "fork", Escape::Process));

    fn execvp(name: Text, words: Opaque) -> c_int = |kernel| Some(refuse(kernel, "exec", Escape::Process));

    fn system(command: Text) -> c_int = |kernel| Some(refuse(kernel, "system", Escape::Process));

    fn getpid() -> pid_t = |kernel| Some(kernel.identity().map_or(PROCESS_ID, |own| own.process_id as pid_t));

    fn gethostname(buffer: *mut c_char, room: usize) -> c_int = |kernel| {
        let name = kernel.identity()?.host_name.as_bytes_with_nul();
        // SAFETY: The caller has that much room there.
        unsafe { buffer.copy_from(name.as_ptr().cast(), name.len().min(room)) };
        Some(if name.len() <= room { 0 } else { fail(libc::ENAMETOOLONG) })
    };

    fn uname(found: *mut utsname) -> c_int = |kernel| {
        let name = kernel.identity()?.host_name.as_bytes();
        let mut system = describe_real_system();
        system.nodename.fill(0);
        // The last byte stays zero.
        let room = system.nodename.len() - 1;
        for (place, byte) in system.nodename[..room].iter_mut().zip(name) {
            *place = *byte as c_char;
        }
        // SAFETY: The caller has room for the result there.
        unsafe { found.write(system) };
        Some(0)
    };

    fn sysconf(name: c_int) -> c_long = |kernel| match name {
        libc::_SC_NPROCESSORS_CONF | libc::_SC_NPROCESSORS_ONLN => Some(kernel.identity()?.cores.into()),
        _ => None,
    };

    /// C++ asks this way.
    fn get_nprocs() -> c_int = |kernel| Some(kernel.identity()?.cores.into());

    fn sched_getaffinity(process: pid_t, room: usize, mask: *mut u8) -> c_int = |kernel| {
        let cores = usize::from(kernel.identity()?.cores);
        if room < cores.div_ceil(8) {
            return Some(fail(libc::EINVAL));
        }
        for index in 0..room {
            let bits = cores.saturating_sub(8 * index).min(8);
            // SAFETY: The caller has `room` bytes there.
            unsafe { mask.add(index).write(((1_u16 << bits) - 1) as u8) };
        }
        Some(0)
    };

    /// The real machine may lack the core, and the thread is that of all nodes.
    fn sched_setaffinity(process: pid_t, room: usize, mask: Opaque) -> c_int = |kernel| kernel.identity().map(|_| 0);

    fn getenv(variable: Text) -> *mut c_char = |kernel| {
        let name = variable.read()?;
        if name == "HOSTNAME" && !has_set_host_name() {
            return Some(keep_for_ever(&kernel.identity()?.host_name).as_ptr().cast_mut());
        }
        // An HTTP client would look for the real machine's proxy in the simulated network.
        let is_proxy = ["http_proxy", "https_proxy", "all_proxy"].iter().any(|proxy| name.eq_ignore_ascii_case(proxy));
        is_proxy.then_some(std::ptr::null_mut())
    };
}

/// Returns a copy of `text` that is never freed, since a caller of `getenv` may keep the result after its kernel has
/// gone. A text is copied only once, however many runs ask for it.
fn keep_for_ever(text: &CStr) -> &'static CStr {
    struct Kept {
        text: CString,
        next: AtomicPtr<Kept>,
    }
    // A list without a lock, which another thread might hold at the instant of a fork.
    static FIRST: AtomicPtr<Kept> = AtomicPtr::new(std::ptr::null_mut());
    let mut link = &FIRST;
    // SAFETY: Each link is null or points to a complete `Kept` that is leaked, and is only shared from then on.
    while let Some(kept) = unsafe { link.load(Ordering::Acquire).as_ref() } {
        if *kept.text == *text {
            return &kept.text;
        }
        link = &kept.next;
    }
    let kept: &'static Kept = Box::leak(Box::new(Kept {
        text: text.to_owned(),
        next: AtomicPtr::default(),
    }));
    // This may replace what another thread has just added. That stays valid, and is merely copied again.
    link.store(std::ptr::from_ref(kept).cast_mut(), Ordering::Release);
    &kept.text
}

/// Must be called outside the kernel, as from a body.
fn describe_real_system() -> utsname {
    // SAFETY: All zeros are a valid `utsname`, and the call has room for one.
    unsafe {
        let mut system = std::mem::zeroed();
        uname(&raw mut system);
        system
    }
}

/// Returns whether somebody has chosen a value for `HOSTNAME`. Containers and shells set it to the real name.
fn has_set_host_name() -> bool {
    // SAFETY: `getenv` takes a C string and gives one or null, and `uname` ends the name with a zero.
    unsafe {
        let value = getenv(Text(c"HOSTNAME".as_ptr()));
        !value.is_null() && CStr::from_ptr(value) != CStr::from_ptr(describe_real_system().nodename.as_ptr())
    }
}

/// `posix_spawn` returns its error instead of setting `errno`.
fn refuse_spawn(kernel: &dyn Kernel) -> c_int {
    kernel.refuse("posix_spawn", Escape::Process);
    libc::EPERM
}
