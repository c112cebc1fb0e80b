//! Threads, child processes, and what a process knows of itself.

use super::{Text, refuse};
use crate::{Escape, Kernel};
use libc::{c_char, c_int, c_void, pid_t};

/// The ID of every simulated process. Linux gives out none above 2^22, so a signal to it reaches nobody.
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

    fn getpid() -> pid_t = |_| Some(PROCESS_ID);

    /// An HTTP client would look for the real machine's proxy in the simulated network.
    fn getenv(name: Text) -> *mut c_char = |_| {
        let name = name.read()?;
        let is_proxy = ["http_proxy", "https_proxy", "all_proxy"].iter().any(|proxy| name.eq_ignore_ascii_case(proxy));
        is_proxy.then_some(std::ptr::null_mut())
    };
}

/// `posix_spawn` returns its error instead of setting `errno`.
fn refuse_spawn(kernel: &dyn Kernel) -> c_int {
    kernel.refuse("posix_spawn", Escape::Process);
    libc::EPERM
}
