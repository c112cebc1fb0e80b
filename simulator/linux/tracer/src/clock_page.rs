//! The tracer's view of the page from which all its processes read the time. `vdso` and `fast_path` have their side.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The seconds and nanoseconds of the monotonic clock, those of the wall clock, the readings that are left, the
/// [`Answers`], the futex that has been woken, and room for a fast path's own use.
type Words = [AtomicU64; 11 + WAITERS_MAX];
const READINGS: usize = 4;
pub(crate) const EMPTY_EPOLL: usize = 5;
pub(crate) const EMPTY_SOCKET: usize = 6;
pub(crate) const PROCESS_ID: usize = 7;
pub(crate) const WOKEN: usize = 8;
pub(crate) const SAVED_FLAGS: usize = 9;
/// The addresses end with a zero.
pub(crate) const FUTEXES: usize = 10;

/// The most futexes among [`Answers`].
pub const WAITERS_MAX: usize = 8;

/// What [fast paths](crate::Tracee::add_fast_path) may answer. Each field is good for one call.
#[derive(Clone, Copy, Debug, Default)]
pub struct Answers {
    /// A wait of this `epoll` without a timeout returns 0.
    pub empty_epoll: Option<u32>,
    /// A `read` of this descriptor fails with `EAGAIN`.
    pub empty_socket: Option<u32>,
    /// What `getpid` returns, unless it is 0.
    pub process_id: u32,
    /// Private futexes that have a waiter, up to the first 0. A `FUTEX_WAKE` of one thread returns 1.
    pub futexes: [u64; WAITERS_MAX],
}

/// It is mapped, since a system call for each change would slow every stop.
#[derive(Debug)]
pub struct ClockPage(NonNull<Words>);

// SAFETY: It points to atomics, in a mapping that lasts as long as the value.
unsafe impl Send for ClockPage {}
// SAFETY: The same.
unsafe impl Sync for ClockPage {}

impl ClockPage {
    /// Maps the start of the file that the processes of a template share.
    pub(crate) fn map(file: &File) -> io::Result<Self> {
        let access = libc::PROT_READ | libc::PROT_WRITE;
        let anywhere = std::ptr::null_mut();
        // SAFETY: A mapping at no fixed address replaces no memory.
        let start = unsafe {
            libc::mmap(
                anywhere,
                size_of::<Words>(),
                access,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        match NonNull::new(start.cast()) {
            Some(words) if start != libc::MAP_FAILED => Ok(Self(words)),
            _ => Err(io::Error::last_os_error()),
        }
    }

    fn words(&self) -> &Words {
        // SAFETY: The page is mapped and aligned, nothing shortens its file, and any bytes are valid atomics.
        unsafe { self.0.as_ref() }
    }

    /// Shows these times.
    pub fn show(&self, monotonic: Duration, wall: Duration) {
        let times = [
            monotonic.as_secs(),
            monotonic.subsec_nanos().into(),
            wall.as_secs(),
            wall.subsec_nanos().into(),
        ];
        for (word, value) in self.words().iter().zip(times) {
            word.store(value, Relaxed);
        }
    }

    /// Allows this many readings. Each further one is a system call, so that the tracer learns of code that spins until
    /// the time changes.
    pub fn allow_readings(&self, readings: u64) {
        self.words()[READINGS].store(readings, Relaxed);
    }

    /// Gives these answers to whichever thread runs next.
    pub fn offer(&self, answers: &Answers) {
        let words = self.words();
        for (word, descriptor) in [(EMPTY_EPOLL, answers.empty_epoll), (EMPTY_SOCKET, answers.empty_socket)] {
            words[word].store(descriptor.map_or(0, |it| u64::from(it) + 1), Relaxed);
        }
        words[PROCESS_ID].store(answers.process_id.into(), Relaxed);
        for (word, address) in words[FUTEXES..].iter().zip(answers.futexes) {
            word.store(address, Relaxed);
        }
    }

    /// Withdraws the answers. Returns the futex whose waiter the caller must now wake, if the thread has used one.
    pub fn withdraw(&self) -> Option<u64> {
        let words = self.words();
        let woken = words[WOKEN].load(Relaxed);
        for word in &words[EMPTY_EPOLL..=FUTEXES] {
            word.store(0, Relaxed);
        }
        (woken != 0).then_some(woken)
    }

    /// Returns how many of the allowed readings are left. It is negative after a reading that had to make the call.
    pub fn count_readings_left(&self) -> i64 {
        self.words()[READINGS].load(Relaxed).cast_signed()
    }
}

impl Drop for ClockPage {
    fn drop(&mut self) {
        // SAFETY: This is the mapping of `map`, and no reference to it outlives the value.
        unsafe { libc::munmap(self.0.as_ptr().cast(), size_of::<Words>()) };
    }
}
