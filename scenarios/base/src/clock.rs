//! Real time on the host: elapsed time and CPU time.
//!
//! No decision in a run may depend on these measurements: they are displayed, or end a search that has a time limit.

// The lints keep real time out of runs. These measurements never reach a run.
#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "the command line measures itself"
)]

#[cfg(target_os = "linux")]
use rustix::time::{ClockId, clock_gettime};
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Ticks per second of the CPU times in `/proc`. Linux fixes this at 100 for user space.
const TICKS_PER_SECOND: u64 = 100;

/// The fields of a `stat` file with the user time of the task, and of its exited children, as proc(5) numbers them.
const OWN_TIME: usize = 14;
const CHILDREN_TIME: usize = 16;

/// The time that a run sleeps counts this many times less than the processor time that it uses.
pub const SLEEP_DISCOUNT: u32 = 10;

/// The most wall time that counts between two samples. If more has passed, the watcher itself did not run: the process
/// was suspended, or the machine was.
pub const SAMPLE_MAX: Duration = Duration::from_millis(250);

/// Measures wall time alone, and so is cheap enough to start for each run.
#[derive(Clone, Copy, Debug)]
pub struct WallWatch(Instant);

impl WallWatch {
    /// Starts measuring.
    pub fn start() -> Self {
        Self(Instant::now())
    }

    /// Wall time since the start.
    pub fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}

/// Lets other threads ask the OS about a thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThreadHandle(Option<PathBuf>);

impl ThreadHandle {
    /// Returns the calling thread's handle.
    pub fn current() -> Self {
        let task = std::fs::read_link("/proc/thread-self").ok();
        Self(task.map(|task| Path::new("/proc").join(task)))
    }

    /// Returns a handle that stands for all threads of the process with this ID.
    pub fn of_process(process: u32) -> Self {
        Self(Some(format!("/proc/{process}").into()))
    }

    /// Returns the number that the OS knows the thread by, if it tells.
    pub fn id(&self) -> Option<i32> {
        self.0.as_ref()?.file_name()?.to_str()?.parse().ok()
    }

    /// Returns the CPU time that the thread has used, if the OS tells.
    pub fn cpu(&self) -> Option<Duration> {
        read_ticks(&std::fs::read_to_string(self.0.as_ref()?.join("stat")).ok()?, OWN_TIME)
    }
}

/// Measures how long another thread has had to get on: its processor time, and a [share](SLEEP_DISCOUNT) of the time
/// that it slept. Waiting for a processor, a disk or a pipe's reader does not count, nor does being suspended. Where
/// the OS tells none of this, all time counts as sleep.
#[derive(Clone, Copy, Debug, Default)]
pub struct BusyMeter {
    last: Option<(WallWatch, Option<Duration>)>,
    busy: Duration,
}

impl BusyMeter {
    /// Says that the next sample is of another thread, whose time is added to that of the earlier ones.
    pub fn change_thread(&mut self) {
        self.last = None;
    }

    /// Returns the time since the first sample. Call this several times a second, always for the same thread.
    pub fn sample(&mut self, thread: &ThreadHandle) -> Duration {
        let cpu = thread.cpu();
        if let Some((watch, before)) = self.last.replace((WallWatch::start(), cpu)) {
            if let (Some(before), Some(now)) = (before, cpu) {
                self.busy += now.saturating_sub(before);
            }
            if thread.0.as_deref().is_none_or(is_task_asleep) {
                self.busy += watch.elapsed().min(SAMPLE_MAX) / SLEEP_DISCOUNT;
            }
        }
        self.busy
    }
}

/// Returns whether the thread with this folder in `/proc` sleeps, other than until its output is read.
fn is_task_asleep(task: &Path) -> bool {
    let read = |name| std::fs::read_to_string(task.join(name)).unwrap_or_default();
    let stat = read("stat");
    stat.rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with('S')) && !read("wchan").contains("write")
}

/// Returns whether all threads of the process with this ID sleep, or `None` if the OS does not report it.
pub fn is_asleep(process: u32) -> Option<bool> {
    let tasks = std::fs::read_dir(format!("/proc/{process}/task")).ok()?;
    Some(tasks.flatten().all(|task| is_task_asleep(&task.path())))
}

/// Measures wall time and process CPU time since its creation.
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch {
    started: Instant,
    cpu_at_start: Option<Duration>,
}

impl Stopwatch {
    /// Starts measuring.
    pub fn start() -> Self {
        Self {
            started: Instant::now(),
            cpu_at_start: cpu_time(),
        }
    }

    /// Wall time since the start.
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns the CPU time used by all threads since the start, or `None` if the OS does not report it. Child
    /// processes count once they have exited, in steps of 10 ms.
    pub fn cpu(&self) -> Option<Duration> {
        cpu_time()?.checked_sub(self.cpu_at_start?)
    }
}

/// Measures the CPU time of one thread. Falls back to wall time if the OS does not report CPU time.
#[derive(Clone, Copy, Debug)]
pub struct ThreadStopwatch {
    started: Instant,
    cpu_at_start: Option<Duration>,
}

impl ThreadStopwatch {
    /// Starts measuring the calling thread.
    pub fn start() -> Self {
        Self {
            started: Instant::now(),
            cpu_at_start: thread_cpu_time(),
        }
    }

    /// Returns the thread's CPU time since the start. Must be called on the thread that started the stopwatch.
    pub fn cpu(&self) -> Duration {
        let measured = || thread_cpu_time()?.checked_sub(self.cpu_at_start?);
        measured().unwrap_or_else(|| self.started.elapsed())
    }
}

thread_local! {
    static DELEGATED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Counts CPU time as the calling thread's, because another thread or process has used it while this one waited.
pub fn add_delegated_time(cpu: Duration) {
    DELEGATED.set(DELEGATED.get() + cpu);
}

static CHILD_NANOS: AtomicU64 = AtomicU64::new(0);

/// Counts the CPU time of a child that the OS does not add to ours, because it lives on or has another parent.
pub fn add_child_time(cpu: Duration) {
    CHILD_NANOS.fetch_add(cpu.as_nanos() as u64, Ordering::Relaxed);
    add_delegated_time(cpu);
}

/// Returns this thread's CPU time.
fn thread_cpu_time() -> Option<Duration> {
    let own: Option<Duration> = cfg_select! {
        target_os = "linux" => clock_gettime(ClockId::ThreadCPUTime).try_into().ok(),
        _ => None,
    };
    Some(own? + DELEGATED.get())
}

/// Returns the CPU time of this process and its exited children.
fn cpu_time() -> Option<Duration> {
    // `/proc` has this too, but in ticks, and a short sweep begins and ends within one.
    let own: Option<Duration> = cfg_select! {
        target_os = "linux" => clock_gettime(ClockId::ProcessCPUTime).try_into().ok(),
        _ => None,
    };
    let exited = read_ticks(&std::fs::read_to_string("/proc/self/stat").ok()?, CHILDREN_TIME)?;
    Some(own? + exited + Duration::from_nanos(CHILD_NANOS.load(Ordering::Relaxed)))
}

/// Returns the CPU time used by the process with this ID, or `None` if the OS does not report it.
pub fn cpu_time_of(process: u32) -> Option<Duration> {
    ThreadHandle::of_process(process).cpu()
}

/// Sums the user time in `field` of `stat` and the system time after it.
fn read_ticks(stat: &str, field: usize) -> Option<Duration> {
    // The second field is the command's name, which may contain spaces and parentheses.
    let mut fields = stat.rsplit_once(") ")?.1.split(' ').skip(field - 3);
    let mut next = || fields.next()?.parse::<u64>().ok();
    Some(Duration::from_millis((next()? + next()?) * (1000 / TICKS_PER_SECOND)))
}

/// Returns an arbitrary seed, made of the time and the process ID. It must be printed before it is used.
pub fn fresh_seed() -> u64 {
    /// An odd number without a pattern. To multiply by it spreads the low bits, which vary most, over all others.
    const MIXER: u64 = 0x9e37_79b9_7f4a_7c15;
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    (since_1970.as_nanos() as u64 ^ (u64::from(std::process::id()) << 40)).wrapping_mul(MIXER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_read_past_a_name_with_spaces_and_parentheses() {
        let stat = "7 (a ) b) R 1 7 7 0 -1 4194304 100 0 0 0 250 50 100 20 20 0 1 0 100";
        assert_eq!(read_ticks(stat, OWN_TIME), Some(Duration::from_secs(3)));
        assert_eq!(read_ticks(stat, CHILDREN_TIME), Some(Duration::from_millis(1200)));
        assert_eq!(read_ticks("7 (a) R 1", OWN_TIME), None);
        assert_eq!(read_ticks("", OWN_TIME), None);
    }

    #[test]
    fn fresh_seeds_differ() {
        assert_ne!(fresh_seed(), fresh_seed());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn work_far_shorter_than_a_tick_has_a_time() {
        for _ in 0..20 {
            let (process, thread) = (Stopwatch::start(), ThreadStopwatch::start());
            let work = (0..100_000_u64).map(std::hint::black_box).sum::<u64>();
            assert!(thread.cpu() > Duration::ZERO, "{work}");
            assert!(process.cpu() > Some(Duration::ZERO));
        }
    }
}
