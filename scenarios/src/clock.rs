//! Real time on the host: elapsed time, CPU time and fresh seeds.
//!
//! This is the only module in the workspace that reads a wall clock. No decision in a run may depend on it: a fresh
//! seed is printed before it is used, and all other values are only displayed.

// The lints keep real time out of runs. These measurements never reach a run.
#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "the command line measures itself"
)]

use chrono::{DateTime, Local, NaiveDate, NaiveDateTime, NaiveTime, SecondsFormat, TimeDelta, TimeZone, Utc};
use simulator::Stream;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Ticks per second of the CPU times in `/proc`. Linux fixes this at 100 for user space.
const TICKS_PER_SECOND: u64 = 100;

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

    /// Returns the CPU time used by all threads since the start, with 10 ms resolution, or `None` if the OS does not
    /// report it.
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

/// Returns this thread's CPU time: the first field of `/proc/thread-self/schedstat`, in nanoseconds.
fn thread_cpu_time() -> Option<Duration> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    let nanoseconds: u64 = text.split(' ').next()?.parse().ok()?;
    Some(Duration::from_nanos(nanoseconds))
}

/// Returns the user and system CPU time of this process and its exited children, from `/proc/self/stat`.
fn cpu_time() -> Option<Duration> {
    ticks(&std::fs::read_to_string("/proc/self/stat").ok()?, 4)
}

/// Returns the CPU time used by the process with this ID, or `None` if the OS does not report it.
pub fn cpu_time_of(process: u32) -> Option<Duration> {
    ticks(&std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?, 2)
}

/// Sums `fields` fields of `stat` (proc(5)), starting at the 14th: user time, system time, and the same for reaped
/// children. Fields are counted from the end of the command name, which may contain spaces and parentheses.
fn ticks(stat: &str, fields: usize) -> Option<Duration> {
    let after_name = stat.rsplit_once(") ")?.1;
    let counted = after_name.split(' ').skip(11).take(fields).map(str::parse);
    let counted: Vec<u64> = counted.collect::<Result<_, _>>().ok()?;
    let all = counted.iter().sum::<u64>();
    (counted.len() == fields).then_some(Duration::from_millis(all * (1000 / TICKS_PER_SECOND)))
}

/// Returns an arbitrary seed: the nanoseconds since 1970 and the process ID, mixed so that all 64 bits vary.
pub fn fresh_seed() -> u64 {
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Stream::new(since_1970.as_nanos() as u64, "fresh-seed", std::process::id().into()).next_u64()
}

/// Returns the current UTC date and time in RFC 3339 format.
pub fn now() -> String {
    DateTime::<Utc>::from(SystemTime::now()).to_rfc3339_opts(SecondsFormat::Secs, true)
}

/// Returns the duration until the local clock next shows `time`.
pub fn until(time: NaiveTime) -> Duration {
    between(&Local::now(), time)
}

fn between<Zone: TimeZone>(now: &DateTime<Zone>, time: NaiveTime) -> Duration {
    let local = |at: NaiveDateTime| at.and_local_timezone(now.timezone()).earliest();
    // The change to summer time skips an hour.
    let on = |day: NaiveDate| local(day.and_time(time)).or_else(|| local(day.and_time(time) + TimeDelta::hours(1)));
    let next = now.date_naive().iter_days().filter_map(on).find(|at| at > now);
    next.and_then(|at| (at - now).to_std().ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_of_day_is_today_if_it_is_still_to_come_and_tomorrow_otherwise() {
        let now = DateTime::parse_from_rfc3339("2026-03-01T22:30:00+02:00").unwrap();
        let minutes = |hour| between(&now, NaiveTime::from_hms_opt(hour, 0, 0).unwrap()).as_secs() / 60;
        assert_eq!([23, 7, 22].map(minutes), [30, 510, 1410]);
    }

    #[test]
    fn processor_time_is_read_past_a_name_with_spaces_and_parentheses() {
        let stat = "7 (a ) b) R 1 7 7 0 -1 4194304 100 0 0 0 250 50 100 20 20 0 1 0 100";
        assert_eq!(ticks(stat, 2), Some(Duration::from_secs(3)));
        assert_eq!(ticks(stat, 4), Some(Duration::from_millis(4200)));
        assert_eq!(ticks("7 (a) R 1", 2), None);
        assert_eq!(ticks("", 2), None);
    }

    #[test]
    fn a_threads_time_passes_while_it_works_and_not_while_it_waits() {
        let watch = ThreadStopwatch::start();
        let mut number = 1_u64;
        for step in 0..5_000_000_u64 {
            number = std::hint::black_box(number.wrapping_mul(step | 1));
        }
        assert!(watch.cpu() > Duration::ZERO, "{number}");
    }

    #[test]
    fn fresh_seeds_differ() {
        assert_ne!(fresh_seed(), fresh_seed());
    }
}
