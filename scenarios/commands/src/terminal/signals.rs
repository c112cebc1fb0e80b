//! Handles SIGINT (Ctrl-C), SIGTERM, SIGHUP and SIGQUIT, and those that schedulers send ahead of a time limit.
//!
//! A command that can stop early with a partial result calls [`interruption`]: the first signal sets the flag, and a
//! further Ctrl-C ends the process immediately. Other commands end at the first signal. Either way, the runs under way
//! are named at once, no partial file is left behind and the exit code identifies the signal. `watchdog` ends a command
//! that does not heed the flag.
//!
//! Schedulers send SIGUSR1, SIGUSR2 or SIGALRM. After a signal, the runs under way get 0.3 s. A second Ctrl-C counts if
//! it comes at least 0.1 s later. After `--time`, runs get one second, or up to ten if they are stalled or have had
//! little CPU time.
//!
//! A command that cannot write its output ends 10 s after a signal.

use crate::terminal::shutdown;
use squall_base::clock::WallWatch;
use squall_base::exit;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The interruption flag, if the command asked for one.
static FLAG: OnceLock<Arc<AtomicBool>> = OnceLock::new();

/// The first signal received, or 0.
static FIRST: AtomicU8 = AtomicU8::new(0);

/// Runs from the first signal.
static SINCE: OnceLock<WallWatch> = OnceLock::new();

/// A Ctrl-C this soon after the first signal is no second one: `timeout` signals the process, and then its group.
const ECHO: Duration = Duration::from_millis(100);

/// Whether a signal leaves the runs under way unnamed.
static IS_SILENT: AtomicBool = AtomicBool::new(false);

/// Whether a child has the terminal, and Ctrl-C is meant for that.
static IS_CTRL_C_OF_CHILD: AtomicBool = AtomicBool::new(false);

/// Returns a flag that the first signal sets.
pub(crate) fn interruption() -> Arc<AtomicBool> {
    Arc::clone(FLAG.get_or_init(Arc::default))
}

/// Returns the exit code after an interruption: 128 plus the signal number.
pub(crate) fn exit_code() -> u8 {
    match FIRST.load(Ordering::Relaxed) {
        0 => exit::INTERRUPTED,
        signal => 128 + signal,
    }
}

/// Returns the exit code if a signal was received.
pub(crate) fn ended_early() -> Option<u8> {
    (FIRST.load(Ordering::Relaxed) != 0).then(exit_code)
}

/// Returns the signal's exit code in place of `code`, if there was one. A run often ends within its grace, and a
/// shell's loop over runs must stop all the same.
pub(crate) fn override_code(code: u8) -> u8 {
    ended_early().unwrap_or(code)
}

/// Returns the time since the first signal, if there was one.
pub(crate) fn elapsed() -> Option<Duration> {
    SINCE.get().map(WallWatch::elapsed)
}

/// Returns the name of the first signal, if there was one.
pub(crate) fn name() -> Option<&'static str> {
    signal_hook::low_level::signal_name(FIRST.load(Ordering::Relaxed).into())
}

/// Leaves it to the parent process to tell the user of a signal.
pub(crate) fn keep_silent() {
    IS_SILENT.store(true, Ordering::Relaxed);
}

/// Ignores Ctrl-C, which the terminal also sends to a child such as GDB, or heeds it again.
pub(crate) fn leave_ctrl_c_to_child(is_left: bool) {
    IS_CTRL_C_OF_CHILD.store(is_left, Ordering::Relaxed);
}

/// Handles a signal.
fn handle_signal(signal: i32) {
    if signal == signal_hook::consts::SIGINT && IS_CTRL_C_OF_CHILD.load(Ordering::Relaxed) {
        return;
    }
    let number = u8::try_from(signal).unwrap_or(2);
    let is_echo = SINCE.get_or_init(WallWatch::start).elapsed() < ECHO;
    let is_first = FIRST
        .compare_exchange(0, number, Ordering::Relaxed, Ordering::Relaxed)
        .is_ok();
    // Look before the flag lets the runs end, and say it before a SIGKILL can follow.
    let runs = shutdown::list_runs();
    if is_first && !runs.is_empty() && !IS_SILENT.load(Ordering::Relaxed) {
        let line = |run| format!("{}: under way: {run}", name().unwrap_or("signal"));
        shutdown::say(runs.iter().map(line).collect::<Vec<_>>().join("\n"));
    }
    match FLAG.get() {
        Some(flag) if is_first || is_echo || signal != signal_hook::consts::SIGINT => {
            flag.store(true, Ordering::Relaxed);
        }
        _ => shutdown::exit_now(128 + number),
    }
}

/// Installs the signal handlers. SIGHUP stays ignored if it was at startup (`nohup`). Exceeding a file size limit fails
/// the write instead of killing the process.
///
/// # Errors
/// Fails if a handler cannot be installed.
#[cfg(unix)]
pub(crate) fn listen() -> io::Result<()> {
    use signal_hook::consts::{SIGALRM, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGXFSZ};
    use signal_hook::iterator::Signals;
    signal_hook::flag::register(SIGXFSZ, Arc::default())?;
    let mut caught = vec![SIGINT, SIGTERM, SIGQUIT];
    caught.extend(
        [SIGHUP, SIGUSR1, SIGUSR2, SIGALRM]
            .into_iter()
            .filter(|signal| !is_ignored(*signal)),
    );
    let mut signals = Signals::new(caught)?;
    std::thread::Builder::new()
        .name("signals".to_owned())
        .spawn(move || signals.forever().for_each(handle_signal))?;
    Ok(())
}

/// Installs the signal handlers.
///
/// # Errors
/// Fails if a handler cannot be installed.
#[cfg(not(unix))]
pub(crate) fn listen() -> io::Result<()> {
    use signal_hook::consts::{SIGINT, SIGTERM};
    for signal in [SIGINT, SIGTERM] {
        let flag = Arc::default();
        signal_hook::flag::register_conditional_shutdown(signal, 128 + signal, Arc::clone(&flag))?;
        signal_hook::flag::register(signal, flag)?;
        signal_hook::flag::register(signal, interruption())?;
    }
    Ok(())
}

/// Returns whether the process was started with this signal ignored, if the platform reports it (proc(5)).
#[cfg(unix)]
fn is_ignored(signal: i32) -> bool {
    let ignored = |status: String| {
        let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"))?;
        u64::from_str_radix(mask.trim(), 16).ok()
    };
    let mask = std::fs::read_to_string("/proc/self/status").ok().and_then(ignored);
    mask.is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}
