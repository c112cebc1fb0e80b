//! Writes the log to standard error, unless the program has a logger of its own.

use chrono::{DateTime, SecondsFormat};
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::UNIX_EPOCH;

static HAS_TIMES: AtomicBool = AtomicBool::new(false);

pub(super) fn install() {
    _ = log::set_logger(&StandardError).map(|()| log::set_max_level(log::LevelFilter::Info));
}

/// Begins each line with the time in UTC. A server's lines are read later, and a client's at once.
pub(super) fn add_times() {
    HAS_TIMES.store(true, Ordering::Relaxed);
}

struct StandardError;

impl log::Log for StandardError {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        let mut line = format!("{}: {}\n", record.level().as_str().to_lowercase(), record.args());
        if HAS_TIMES.load(Ordering::Relaxed) {
            let now = tokio::wall_clock().duration_since(UNIX_EPOCH).unwrap_or_default();
            let now = DateTime::from_timestamp_millis(now.as_millis() as i64).unwrap_or_default();
            line = format!("{} {line}", now.to_rfc3339_opts(SecondsFormat::Millis, true));
        }
        _ = io::stderr().write_all(line.as_bytes());
    }

    fn flush(&self) {}
}
