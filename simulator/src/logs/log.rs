//! The logger for the `log` crate.
//!
//! A process has one logger and one maximum level. The logger is installed by the first traced event, and the level is
//! raised only while some world listens. A thread-local value decides which trace, if any, a record belongs to.

use crate::trace::{HeldLines, LogLevel};
use log::{Level, LevelFilter, Log, Metadata, Record};
use std::cell::RefCell;
use std::sync::{LazyLock, Mutex, OnceLock, PoisonError};

/// Whether the process's logger is [`Bridge`]. Reading this installs it, if there is none.
static IS_INSTALLED: LazyLock<bool> = LazyLock::new(|| log::set_logger(&Bridge).is_ok());
/// The number of listeners in the process.
static LISTENERS: Mutex<usize> = Mutex::new(0);
/// The user's logger and its level.
static NEXT: OnceLock<(Box<dyn Log>, LevelFilter)> = OnceLock::new();

thread_local! {
    pub(super) static CURRENT: RefCell<Option<HeldLines>> = const { RefCell::new(None) };
}

const NOT_INSTALLED: &str = "records of `log` go to the logger that this program has installed, and not into the \
                             trace; to get both, pass that logger to `squall::logs::forward_to` instead";

/// The error of [`forward_to`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the process has a logger already: call `forward_to` once, and install no logger in another way")]
#[non_exhaustive]
pub struct LoggerTaken;

/// Installs `logger` behind Squall's, so that both it and traces get records. It gets those up to `level`, from all
/// runs. Use this instead of `log::set_logger` or `env_logger::init`, at any time.
///
/// # Errors
///
/// Fails if this was called before, or if another logger is installed.
pub fn forward_to(logger: impl Log + 'static, level: LevelFilter) -> Result<(), LoggerTaken> {
    if !*IS_INSTALLED || NEXT.set((Box::new(logger), level)).is_err() {
        return Err(LoggerTaken);
    }
    count_listeners(0);
    Ok(())
}

/// Adds to the number of listeners, and sets the maximum level to what they and the user's logger need.
fn count_listeners(more: isize) {
    let mut listeners = LISTENERS.lock().unwrap_or_else(PoisonError::into_inner);
    *listeners = listeners.saturating_add_signed(more);
    if *IS_INSTALLED {
        let next = NEXT.get().map_or(LevelFilter::Off, |(_, level)| *level);
        log::set_max_level(if *listeners > 0 { LevelFilter::Trace } else { next });
    }
}

pub(super) struct Listener {
    held: HeldLines,
    is_started: bool,
}

impl Listener {
    pub fn new(held: &HeldLines) -> Self {
        if !*IS_INSTALLED {
            held.add_record(LogLevel::Warn, "squall", NOT_INSTALLED);
        }
        count_listeners(1);
        Self {
            held: held.clone(),
            is_started: false,
        }
    }

    pub fn start(&mut self) {
        CURRENT.set(Some(self.held.clone()));
        self.is_started = true;
    }

    pub fn stop(&mut self) {
        if std::mem::take(&mut self.is_started) {
            let _ = CURRENT.try_with(RefCell::take);
        }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        count_listeners(-1);
    }
}

struct Bridge;

/// Returns a copy, because formatting a record may log again.
pub(super) fn find_current() -> Option<HeldLines> {
    CURRENT.try_with(|current| current.borrow().clone()).ok()?
}

fn find_next(level: Level) -> Option<&'static dyn Log> {
    let (logger, level_max) = NEXT.get()?;
    (level <= *level_max).then_some(&**logger)
}

impl Log for Bridge {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        find_current().is_some() || find_next(metadata.level()).is_some_and(|next| next.enabled(metadata))
    }

    fn log(&self, record: &Record<'_>) {
        // The host of programs runs on wasmtime, whose records say nothing of the program. The built-in client of HTTP
        // runs on ureq_proto, which logs every byte, credentials included.
        let is_of_host = ["wasmtime", "ureq_proto"]
            .iter()
            .any(|name| record.target().starts_with(name));
        if let Some(held) = find_current().filter(|_| !is_of_host) {
            let level = match record.level() {
                Level::Error => LogLevel::Error,
                Level::Warn => LogLevel::Warn,
                Level::Info => LogLevel::Info,
                Level::Debug => LogLevel::Debug,
                Level::Trace => LogLevel::Trace,
            };
            held.add_record(level, record.target(), &record.args().to_string());
        }
        if let Some(next) = find_next(record.level()) {
            next.log(record);
        }
    }

    fn flush(&self) {
        if let Some((next, _)) = NEXT.get() {
            next.flush();
        }
    }
}
