//! A copy of this process for one run, whose changes to statics end with it.
//!
//! Some hashers take their seed from addresses, so these are the same in each copy too, as far as that is possible.

use libc::{c_int, c_void, pid_t};
use std::io;
use std::mem::MaybeUninit;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

/// Where the stack of a run lies, unless something else is there.
const STACK_ADDRESS: usize = 0x20_0000_0000;
const STACK_BYTES: usize = 8 << 20;
const GUARD_BYTES: usize = 64 << 10;

/// The exit code of a child that could not start its work.
const NOT_STARTED: c_int = 71;

type Work<'a> = &'a (dyn Fn() + Sync);

/// A forked process.
#[derive(Debug)]
#[must_use = "call `end`"]
pub struct Child(pid_t);

/// Forks. The child calls `work` on a new thread and exits when that returns. Meanwhile it calls `watch` again and
/// again. It runs no destructors of its parent's values, and dies with the calling thread.
///
/// The parent's other threads do not exist in the child. glibc keeps its allocator usable, but a lock of Rust that
/// one of them held stays locked. The caller must notice a child that waits for ever, and fork again.
///
/// In the child, glibc gives the stacks of those threads to new ones. The closures are `'static` so that they cannot
/// borrow from there, as they could on a scoped thread.
///
/// # Errors
/// Fails if the system refuses another process.
pub fn fork(work: impl Fn() + Sync + 'static, watch: impl Fn() + 'static) -> io::Result<Child> {
    let work: Work<'_> = &work;
    let watch: &dyn Fn() = &watch;
    let parent = std::process::id();
    // SAFETY: The child sees all other threads stopped for ever at some instant. Safe code must bear any thread being
    // that slow, so this can block it but not break it. It never returns to a caller that may borrow their stacks.
    match unsafe { libc::fork() } {
        -1 => Err(io::Error::last_os_error()),
        0 => run_child(parent, &work, &watch),
        child => Ok(Child(child)),
    }
}

/// It is `extern`, so that a panic aborts instead of unwinding into the parent's code.
extern "C" fn run_child(parent: u32, work: &Work<'_>, watch: &&dyn Fn()) -> ! {
    // SAFETY: These take only numbers.
    unsafe {
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        // No signal comes for a parent that has died before that call.
        if libc::getppid().unsigned_abs() != parent {
            libc::_exit(NOT_STARTED);
        }
        // A terminal signals the whole group, but the parent decides what becomes of a run.
        for signal in [libc::SIGINT, libc::SIGTERM, libc::SIGHUP] {
            libc::signal(signal, libc::SIG_IGN);
        }
    }
    // SAFETY: The stack is a new mapping that only the new thread uses, with a guard below it. `work` outlives that
    // thread, because this function never returns.
    unsafe {
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_STACK;
        let wanted = std::ptr::without_provenance_mut(STACK_ADDRESS);
        let stack = libc::mmap(wanted, STACK_BYTES, libc::PROT_READ | libc::PROT_WRITE, flags, -1, 0);
        let mut options = MaybeUninit::uninit();
        let mut thread = MaybeUninit::uninit();
        let argument = std::ptr::from_ref(work).cast_mut().cast();
        let is_started = stack != libc::MAP_FAILED
            && libc::mprotect(stack, GUARD_BYTES, libc::PROT_NONE) == 0
            && libc::pthread_attr_init(options.as_mut_ptr()) == 0
            && libc::pthread_attr_setstack(options.as_mut_ptr(), stack, STACK_BYTES) == 0
            && libc::pthread_create(thread.as_mut_ptr(), options.as_ptr(), run_work, argument) == 0;
        if !is_started {
            libc::_exit(NOT_STARTED);
        }
    }
    loop {
        watch();
    }
}

extern "C" fn run_work(work: *mut c_void) -> *mut c_void {
    // SAFETY: `run_child` has passed this pointer. `_exit` leaves alone the buffers that belong to the parent.
    unsafe {
        (*work.cast::<Work<'_>>())();
        libc::_exit(0)
    }
}

impl Child {
    /// Returns the ID of the process.
    pub fn id(&self) -> u32 {
        self.0.unsigned_abs()
    }

    /// Kills the process unless it has ended. Returns how it ended, and the CPU time that it used.
    pub fn end(self) -> (ExitStatus, Duration) {
        let mut status = 0;
        // SAFETY: The ID is still our child's, since only this waits for it. All zeros are a valid `rusage`.
        let usage = unsafe {
            let mut usage: libc::rusage = std::mem::zeroed();
            libc::kill(self.0, libc::SIGKILL);
            while libc::wait4(self.0, &raw mut status, 0, &raw mut usage) == -1
                && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
            {}
            usage
        };
        let times = [usage.ru_utime, usage.ru_stime];
        let microseconds: i64 = times.iter().map(|time| time.tv_sec * 1_000_000 + time.tv_usec).sum();
        (
            ExitStatus::from_raw(status),
            Duration::from_micros(microseconds.unsigned_abs()),
        )
    }
}

/// Turns off the randomisation of addresses in the programs that this thread starts. Returns whether that has changed
/// anything: it may be off already, and many containers forbid it.
pub fn fix_addresses() -> bool {
    const QUERY: libc::c_ulong = 0xffff_ffff;
    // SAFETY: It takes only a number.
    unsafe {
        let before = libc::personality(QUERY);
        let after = before | libc::ADDR_NO_RANDOMIZE;
        before != -1 && after != before && libc::personality(after as libc::c_ulong) != -1
    }
}
