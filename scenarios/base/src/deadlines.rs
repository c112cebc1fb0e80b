//! The time limits that nobody asked for, and the switch with which our own tests turn them off.
//!
//! Squall gives up on some work after a while: shrinking ends after 20 seconds, and reports are written within two
//! seconds of a signal. What it prints then depends on the speed and the load of the machine. With
//! `SQUALL_DEADLINES=off` no such deadline ever comes, so a slow machine only takes longer.
//!
//! A limit that the command line names still holds, and so do those that end a run which would never end. The variable
//! is no stable interface.

use std::sync::LazyLock;
use std::time::Duration;

/// A time that nobody waits for. Unlike `Duration::MAX`, it can be added to another.
pub const NEVER: Duration = Duration::from_secs(10_000 * 60 * 60);

static ARE_OFF: LazyLock<bool> =
    LazyLock::new(|| std::env::var_os("SQUALL_DEADLINES").is_some_and(|value| value == "off"));

/// Returns whether deadlines are off in this process.
pub fn are_off() -> bool {
    *ARE_OFF
}

/// Returns how long to wait before giving up: `usual`, or [`NEVER`] if deadlines are off.
pub fn after(usual: Duration) -> Duration {
    if are_off() { NEVER } else { usual }
}
