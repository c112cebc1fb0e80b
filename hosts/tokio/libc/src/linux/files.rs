//! The real file system, and standard input. A process may read real files, as for its certificates, but not change
//! them. Those that describe the system are the kernel's, and standard input is empty.

use super::{Symbol, Text, fail, refuse};
use crate::{Escape, Kernel};
use libc::{STDIN_FILENO, c_char, c_int, c_uint, c_void};
use std::fs::File;
use std::os::fd::{FromRawFd, IntoRawFd};
use std::os::unix::fs::FileExt;

/// Writing to these leaves nothing behind.
const HARMLESS: [&str; 3] = ["/dev/null", "/dev/stdout", "/dev/stderr"];

/// As `interpose!`, for the variadic functions that open a file.
macro_rules! interpose_open {
    ($($name:ident($($base:ident)?)),*) => {$(
        // SAFETY: This is meant to replace the library's symbol, and has its signature.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($base: c_int,)? path: *const c_char, flags: c_int, mut rest: ...) -> c_int {
            static REAL: Symbol = Symbol::new(concat!(stringify!($name), "\0"));
            type Function = unsafe extern "C" fn($($base: c_int,)? *const c_char, c_int, ...) -> c_int;
            if let Some(Some(result)) = crate::thread::ask(|kernel| check_open(kernel, Text(path), flags)) {
                return result;
            }
            let has_mode = flags & libc::O_CREAT != 0 || flags & libc::O_TMPFILE == libc::O_TMPFILE;
            // SAFETY: open(2) demands a mode with these flags.
            let mode: c_uint = if has_mode { unsafe { rest.next_arg() } } else { 0 };
            // SAFETY: The symbol is the library's function of this name, and gets our caller's arguments unchanged.
            unsafe { std::mem::transmute::<*mut c_void, Function>(REAL.find())($($base,)? path, flags, mode) }
        }
    )*};
}

interpose_open!(open(), open64(), openat(base), openat64(base));

interpose! {
    fn fopen(path: Text, mode: Text) -> *mut c_void = |kernel| check_fopen(kernel, path, mode);
    fn fopen64(path: Text, mode: Text) -> *mut c_void = |kernel| check_fopen(kernel, path, mode);

    fn read(file: c_int, bytes: *mut c_void, size: usize) -> isize = |_| (file == STDIN_FILENO).then_some(0);
    fn readv(file: c_int, parts: *const c_void, count: c_int) -> isize = |_| (file == STDIN_FILENO).then_some(0);
    fn isatty(file: c_int) -> c_int = |_| (file == STDIN_FILENO).then(|| {
        fail(libc::ENOTTY);
        0
    });

    fn statx(base: c_int, path: Text, flags: c_int, mask: c_uint, found: *mut c_void) -> c_int =
        |kernel| look(kernel, "stat", path);
    fn opendir(path: Text) -> *mut c_void = |kernel| look(kernel, "opendir", path).map(|_| std::ptr::null_mut());

    fn mkdir(path: Text, mode: c_uint) -> c_int = |kernel| write(kernel, "mkdir", path);
    fn mkdirat(base: c_int, path: Text, mode: c_uint) -> c_int = |kernel| write(kernel, "mkdirat", path);
    fn rmdir(path: Text) -> c_int = |kernel| write(kernel, "rmdir", path);
    fn unlink(path: Text) -> c_int = |kernel| write(kernel, "unlink", path);
    fn unlinkat(base: c_int, path: Text, flags: c_int) -> c_int = |kernel| write(kernel, "unlinkat", path);
    fn rename(path: Text, to: Text) -> c_int = |kernel| write(kernel, "rename", path);
    fn renameat(base: c_int, path: Text, to_base: c_int, to: Text) -> c_int = |kernel| write(kernel, "renameat", path);
    fn renameat2(base: c_int, path: Text, to_base: c_int, to: Text, flags: c_uint) -> c_int =
        |kernel| write(kernel, "renameat2", path);
    fn link(from: Text, path: Text) -> c_int = |kernel| write(kernel, "link", path);
    fn linkat(from_base: c_int, from: Text, base: c_int, path: Text, flags: c_int) -> c_int =
        |kernel| write(kernel, "linkat", path);
    fn symlink(target: Text, path: Text) -> c_int = |kernel| write(kernel, "symlink", path);
    fn chmod(path: Text, mode: c_uint) -> c_int = |kernel| write(kernel, "chmod", path);
    fn chown(path: Text, user: c_uint, group: c_uint) -> c_int = |kernel| write(kernel, "chown", path);
    fn truncate(path: Text, len: i64) -> c_int = |kernel| write(kernel, "truncate", path);
    fn creat(path: Text, mode: c_uint) -> c_int = |kernel| write(kernel, "creat", path);
}

fn check_open(kernel: &dyn Kernel, path: Text, flags: c_int) -> Option<c_int> {
    if flags & (libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC) == 0 {
        look(kernel, "open", path).or_else(|| Some(open_text(&kernel.read_system_file(&path.read()?)?)))
    } else if HARMLESS.contains(&&*path.read()?) {
        None
    } else {
        write(kernel, "open", path)
    }
}

fn check_fopen(kernel: &dyn Kernel, path: Text, mode: Text) -> Option<*mut c_void> {
    let writes = mode.read()?.contains(['w', 'a', '+']);
    let file = check_open(kernel, path, if writes { libc::O_WRONLY } else { libc::O_RDONLY })?;
    if file < 0 {
        return Some(std::ptr::null_mut());
    }
    // SAFETY: The mode is a C string, and the stream takes over a descriptor that nobody else has.
    Some(unsafe { libc::fdopen(file, mode.0) }.cast())
}

/// Returns the descriptor of a file in memory that holds `text`, or -1 with `errno` set.
fn open_text(text: &str) -> c_int {
    // SAFETY: The name is a C string.
    let descriptor = unsafe { libc::memfd_create(c"squall".as_ptr(), libc::MFD_CLOEXEC) };
    if descriptor < 0 {
        return descriptor;
    }
    // SAFETY: It is open, and nobody else has it.
    let file = unsafe { File::from_raw_fd(descriptor) };
    match file.write_all_at(text.as_bytes(), 0) {
        Ok(()) => file.into_raw_fd(),
        Err(error) => fail(error.raw_os_error().unwrap_or(libc::EIO)),
    }
}

fn write(kernel: &dyn Kernel, call: &'static str, path: Text) -> Option<c_int> {
    Some(refuse(kernel, call, Escape::Write(&path.read()?)))
}

fn look(kernel: &dyn Kernel, call: &'static str, path: Text) -> Option<c_int> {
    let path = path.read()?;
    kernel
        .has_file(&path)
        .then(|| refuse(kernel, call, Escape::Read(&path)))
}
