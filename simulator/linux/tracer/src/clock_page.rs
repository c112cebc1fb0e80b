//! The tracer's view of the page from which all its processes read the time. `vdso` and `fast_path` have their side.

use crate::tracee::Call;
use crate::vdso::{CLOCK_PAGE, SCRATCH};
use libc::pid_t;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicI32, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// The seconds and nanoseconds of the monotonic clock, those of the wall clock, the readings that are left, the
/// [`Answers`], the [`Relayed`] call, and room for a fast path's own use.
type Words = [AtomicU64; BUFFER + BUFFER_BYTES_MAX / 8];
const _: () = assert!(size_of::<Words>() as u64 <= SCRATCH - CLOCK_PAGE);
pub(crate) const NANOSECONDS: [usize; 2] = [1, 3];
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
pub(crate) const SLEEPS: usize = 15;
pub(crate) const SLEEP_NANOSECONDS: usize = 16;
pub(crate) const NUDGES: usize = 17;
/// The addresses end with a zero. When a waiter is woken, the number of wakes that were left goes into the
/// [`MARK`] of its address, which then matches no call.
pub(crate) const FUTEXES: usize = 18;
pub(crate) const INPUT_BYTES: usize = FUTEXES + WAITERS_MAX + 1;
pub(crate) const INPUT: usize = INPUT_BYTES + 1;
/// A stub relays only calls whose numbers are below this, and whose bits are set in the words that follow.
pub(crate) const RELAYABLE_END: usize = INPUT + INPUT_BYTES_MAX / 8;
pub(crate) const RELAYABLE: usize = RELAYABLE_END + 1;
/// The address behind the `syscall` whose call has been relayed, or 0.
pub(crate) const NEXT: usize = RELAYABLE + NUMBERS / 64;
/// Its number, its arguments and the stack pointer.
pub(crate) const CALL: usize = NEXT + 1;
pub(crate) const RESULT: usize = CALL + 8;
/// The copies of its operands: the word of a futex, and a buffer. Each has its address and its length before it.
/// When the thread goes on, the buffer has what the stub is to store.
pub(crate) const WORD: usize = RESULT + 3;
pub(crate) const BUFFER: usize = WORD + 3;

/// All numbers of calls are below this.
pub(crate) const NUMBERS: usize = 512;
pub(crate) const BUFFER_BYTES_MAX: usize = 1_536;

/// The bits that are clear in the address of each futex.
pub(crate) const MARK: u64 = 3;

/// The most bytes for [`ClockPage::offer_input`].
pub const INPUT_BYTES_MAX: usize = 2_048;
/// The buffer for a `read` of those bytes that the thread has made already. What the tracer writes there is dropped.
pub const DISCARD_ADDRESS: u64 = CLOCK_PAGE + 8 * INPUT as u64;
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

/// A call that a stub has [relayed](crate::relay).
pub(crate) struct Relayed {
    pub call: Call,
    pub stack: u64,
    /// The address behind the program's own `syscall`.
    pub next: u64,
}

/// How far a [nudge](ClockPage::offer_nudges) moves the clocks.
pub const NUDGE_NANOSECONDS: u64 = 1_000;
/// The readings between two nudges. With the nudge they are an odd number, so that it falls within a measurement.
pub const READINGS_PER_NUDGE: u64 = 6;

/// It is mapped, since a system call for each change would slow every stop.
#[derive(Debug)]
pub struct ClockPage {
    words: NonNull<Words>,
    /// The thread for whose memory the copies of operands still hold, or 0.
    operands_of: AtomicI32,
}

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
            Some(words) if start != libc::MAP_FAILED => Ok(Self {
                words,
                operands_of: AtomicI32::new(0),
            }),
            _ => Err(io::Error::last_os_error()),
        }
    }

    fn words(&self) -> &Words {
        // SAFETY: The page is mapped and aligned, nothing shortens its file, and any bytes are valid atomics.
        unsafe { self.words.as_ref() }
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
        self.put_bytes(INPUT, bytes);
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

    /// Lets up to `count` calls of `nanosleep` for at most `nanoseconds` return at once. Each moves both clocks by that
    /// much, and renews [the readings](Answers::readings). Returns how many may.
    pub fn offer_sleeps(&self, count: u64, nanoseconds: u64, readings: u32) -> u64 {
        let words = self.words();
        let count = count.min(self.measure_rest_of_second() / nanoseconds);
        words[SLEEPS].store(count, Relaxed);
        words[SLEEP_NANOSECONDS].store(nanoseconds, Relaxed);
        words[RENEWED_READINGS].store(readings.into(), Relaxed);
        count
    }

    /// Withdraws those sleeps, and returns how many are left.
    pub fn withdraw_sleeps(&self) -> u64 {
        self.words()[SLEEPS].swap(0, Relaxed)
    }

    /// Lets `clock_gettime` go on up to `count` times when its readings are used up. Each such *nudge* moves both
    /// clocks, and allows more readings. Returns how many it may make.
    #[inline]
    pub fn offer_nudges(&self, count: u64) -> u64 {
        let count = count.min(self.measure_rest_of_second() / NUDGE_NANOSECONDS);
        self.words()[NUDGES].store(count, Relaxed);
        count
    }

    /// Withdraws those nudges, and returns how many are left.
    #[inline]
    pub fn withdraw_nudges(&self) -> u64 {
        let left = self.words()[NUDGES].load(Relaxed);
        self.words()[NUDGES].store(0, Relaxed);
        left
    }

    /// Returns the nanoseconds that a stub may add to the clocks. It does not carry into the seconds.
    #[inline]
    fn measure_rest_of_second(&self) -> u64 {
        let [monotonic, wall] = NANOSECONDS.map(|word| self.words()[word].load(Relaxed));
        999_999_999_u64.saturating_sub(monotonic.max(wall))
    }

    /// Returns how many of the allowed readings are left. It is negative after a reading that had to make the call.
    pub fn count_readings_left(&self) -> i64 {
        self.words()[READINGS].load(Relaxed).cast_signed()
    }

    pub(crate) fn allow_relaying(&self, number: usize) {
        self.words()[RELAYABLE + number / 64].fetch_or(1 << (number % 64), Relaxed);
    }

    pub(crate) fn set_relaying(&self, is_on: bool) {
        self.words()[RELAYABLE_END].store(if is_on { NUMBERS as u64 } else { 0 }, Relaxed);
    }

    /// Takes the call that a stub has left for the stop of this thread.
    pub(crate) fn take_relayed(&self, thread: pid_t) -> Option<Relayed> {
        let words = self.words();
        let next = words[NEXT].load(Relaxed);
        if next == 0 {
            return None;
        }
        self.drop_relayed();
        self.operands_of.store(thread, Relaxed);
        let [number, arguments @ .., stack]: [u64; 8] = std::array::from_fn(|index| words[CALL + index].load(Relaxed));
        let call = Call {
            number: number.cast_signed(),
            arguments,
        };
        Some(Relayed { call, stack, next })
    }

    pub(crate) fn drop_relayed(&self) {
        self.words()[NEXT].store(0, Relaxed);
    }

    /// Sets what a stub returns, and what it stores at `address` before that, for the thread that runs next.
    pub(crate) fn set_result(&self, result: u64, address: u64, bytes: &[u8]) {
        let words = self.words();
        words[RESULT].store(result, Relaxed);
        words[BUFFER - 2].store(address, Relaxed);
        self.put_bytes(BUFFER, bytes);
    }

    /// Puts bytes at a word, and their number before it.
    fn put_bytes(&self, start: usize, bytes: &[u8]) {
        let words = self.words();
        words[start - 1].store(bytes.len() as u64, Relaxed);
        for (index, part) in bytes.chunks(8).enumerate() {
            let mut word = [0; 8];
            word[..part.len()].copy_from_slice(part);
            words[start + index].store(u64::from_ne_bytes(word), Relaxed);
        }
    }

    /// Fills `bytes` from the copy of an operand of the thread's call, if one begins at `address` and has enough.
    pub(crate) fn read_operand(&self, thread: pid_t, address: u64, bytes: &mut [u8]) -> bool {
        if self.operands_of.load(Relaxed) != thread || bytes.len() > BUFFER_BYTES_MAX {
            return false;
        }
        let words = self.words();
        let has_bytes = |start: &usize| {
            words[start - 2].load(Relaxed) == address && words[start - 1].load(Relaxed) >= bytes.len() as u64
        };
        let Some(start) = [WORD, BUFFER].into_iter().find(has_bytes) else {
            return false;
        };
        for (part, word) in bytes.chunks_mut(8).zip(&words[start..]) {
            part.copy_from_slice(&word.load(Relaxed).to_ne_bytes()[..part.len()]);
        }
        true
    }

    /// Has a thread's [memory](crate::Tracee::memory) read from its process again, and no longer from the copies that a
    /// stub has made of the operands of its call. Call this before those can change. Running any thread does it too.
    pub fn forget_operands(&self) {
        self.operands_of.store(0, Relaxed);
    }
}

impl Drop for ClockPage {
    fn drop(&mut self) {
        // SAFETY: This is the mapping of `map`, and no reference to it outlives the value.
        unsafe { libc::munmap(self.words.as_ptr().cast(), size_of::<Words>()) };
    }
}
