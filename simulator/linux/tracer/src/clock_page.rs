//! The tracer's view of the page from which all its processes read the time. `vdso` and `fast_path` have their side.

use crate::vdso::CLOCK_PAGE;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The seconds and nanoseconds of the monotonic clock, those of the wall clock, the readings that are left, the
/// [`Answers`], and room for a fast path's own use.
type Words = [AtomicU64; INPUT + INPUT_BYTES_MAX / 8];
pub(crate) const READINGS: usize = 4;
/// The flags, `rsi` and `rdi`.
pub(crate) const SAVED: usize = 5;
pub(crate) const EMPTY_EPOLL: usize = 8;
pub(crate) const POLLS: usize = 9;
pub(crate) const EMPTY_STREAM: usize = 10;
pub(crate) const READY_STREAM: usize = 11;
pub(crate) const PROCESS_ID: usize = 12;
pub(crate) const RENEWED_READINGS: usize = 13;
pub(crate) const WAKES: usize = 14;
/// The addresses end with a zero. When a waiter is woken, the number of wakes that were left goes into the
/// [`MARK`] of its address, which then matches no call.
pub(crate) const FUTEXES: usize = 15;
pub(crate) const INPUT_BYTES: usize = FUTEXES + WAITERS_MAX + 1;
pub(crate) const INPUT: usize = INPUT_BYTES + 1;

/// The bits that are clear in the address of each futex.
pub(crate) const MARK: u64 = 3;

/// The most bytes for [`ClockPage::offer_input`].
pub const INPUT_BYTES_MAX: usize = 2_048;
/// Where each process has those bytes.
pub const INPUT_ADDRESS: u64 = CLOCK_PAGE + 8 * INPUT as u64;
/// The most futexes among [`Answers`].
pub const WAITERS_MAX: usize = 8;

/// What [fast paths](crate::Tracee::add_fast_path) may answer. Each answer is good for one call, unless it has a count.
#[derive(Clone, Copy, Debug, Default)]
pub struct Answers {
    /// A wait of this `epoll` without a timeout returns 0, once `ready_stream` has no input.
    pub empty_epoll: u32,
    /// For how many waits that holds.
    pub polls: u32,
    /// A `read` of this descriptor returns [the input](ClockPage::offer_input), if it has room for all of that.
    pub ready_stream: Option<u32>,
    /// A `read` of this descriptor fails with `EAGAIN`, once it has no input.
    pub empty_stream: Option<u32>,
    /// What `getpid` returns, unless it is 0.
    pub process_id: u32,
    /// The private futex of each of some waiters, up to the first 0. A `FUTEX_WAKE` of one thread returns 1.
    pub futexes: [u64; WAITERS_MAX],
    /// How many of those may be woken, which is at most 3.
    pub wakes: u32,
    /// After each answer, at least this many [readings](ClockPage::allow_readings) are allowed.
    pub readings: u32,
}

impl Answers {
    /// Returns the futex of the next waiter that a thread has woken before its answers were withdrawn.
    pub fn take_woken(&mut self) -> Option<u64> {
        let woken = self.futexes.iter_mut().filter(|it| **it & MARK != 0);
        // No process has an address as high as the one that is left.
        let first = woken.max_by_key(|it| **it & MARK)?;
        Some(std::mem::replace(first, !MARK) & !MARK)
    }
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
        for (word, descriptor) in [
            (EMPTY_EPOLL, Some(answers.empty_epoll)),
            (READY_STREAM, answers.ready_stream),
            (EMPTY_STREAM, answers.empty_stream),
        ] {
            words[word].store(descriptor.map_or(0, |it| u64::from(it) + 1), Relaxed);
        }
        words[PROCESS_ID].store(answers.process_id.into(), Relaxed);
        words[POLLS].store(answers.polls.into(), Relaxed);
        words[RENEWED_READINGS].store(answers.readings.into(), Relaxed);
        words[WAKES].store(answers.wakes.into(), Relaxed);
        for (word, address) in words[FUTEXES..].iter().zip(answers.futexes) {
            word.store(address, Relaxed);
        }
    }

    /// Sets the bytes for [`Answers::ready_stream`].
    ///
    /// # Panics
    /// Panics if they are more than [`INPUT_BYTES_MAX`].
    pub fn offer_input(&self, bytes: &[u8]) {
        let words = self.words();
        words[INPUT_BYTES].store(bytes.len() as u64, Relaxed);
        for (index, part) in bytes.chunks(8).enumerate() {
            let mut word = [0; 8];
            word[..part.len()].copy_from_slice(part);
            words[INPUT + index].store(u64::from_ne_bytes(word), Relaxed);
        }
    }

    /// Withdraws the answers, and returns those that are left. The caller must [wake](Answers::take_woken) the waiters.
    pub fn withdraw(&self) -> Answers {
        let words = self.words();
        // One thread runs at a time, so this can do without `swap`, which is slow.
        let take = |word: usize| {
            let value = words[word].load(Relaxed);
            words[word].store(0, Relaxed);
            value
        };
        let take_descriptor = |word: usize| (take(word) as u32).checked_sub(1);
        Answers {
            polls: take(POLLS) as u32,
            ready_stream: take_descriptor(READY_STREAM),
            empty_stream: take_descriptor(EMPTY_STREAM),
            process_id: take(PROCESS_ID) as u32,
            futexes: std::array::from_fn(|index| take(FUTEXES + index)),
            wakes: take(WAKES) as u32,
            ..Answers::default()
        }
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
