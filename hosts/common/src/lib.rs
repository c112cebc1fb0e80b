//! What the systems that run other people's programs have in common. It is no stable interface.
//!
//! `squall-net` and `squall-linux` know nothing of scenarios and verdicts. This crate joins them to the engine, for
//! `squall-servers`, `squall-program` and `squall-tokio-sim`.
//!
//! | module | what it owns |
//! |---|---|
//! | [`settings`] | the keys of `[system]` for sockets and threads |
//! | [`scenarios`] | the built-in scenarios that use them |
//! | [`network`] | how a run's machines are connected, and what a crash does to their connections |
//! | [`stalls`] | late requests of a client that uses sockets |
//! | [`programs`] | finding a real program, and what it must be able to read |
//! | [`incidents`] | what has gone wrong in a run without failing it |
//! | `workload` | Maelstrom's workloads, with their checks. Only with the feature `workloads` |
//! | [`panics`] | reading the panics of all languages from what a program prints |
//! | `linux` | the host of every kernel. Only on Linux with glibc on x86-64 |
//! | `endings` | the excuse or the failure for a crash, an exit, a gap or a limit. Only where `linux` is |
//! | `hosted` | the traits of a system of real programs, and their adapter. Only there, with the feature `hosted` |

#![warn(unreachable_pub)]

#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
pub mod endings;
#[cfg(all(feature = "hosted", target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
pub mod hosted;
pub mod incidents;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
pub mod linux;
pub mod network;
pub mod panics;
pub mod programs;
pub mod scenarios;
pub mod settings;
pub mod stalls;
#[cfg(feature = "workloads")]
pub mod workload;

use simulator::{DiskError, Duration, LocalTime};
use squall_fs::FileError;

/// How long a supervisor waits before it restarts a process that has stopped.
pub const RESTART_AFTER: Duration = Duration::from_millis(200);
/// A process may stop for this long after an error of its disk.
pub const GRACE: Duration = Duration::from_millis(1_000);

/// Returns whether a disk has just failed. Stopping on purpose is the right answer to that.
pub fn is_recent(failed_at: Option<LocalTime>, now: LocalTime) -> bool {
    failed_at.is_some_and(|at| now.0.abs_diff(at.0) <= GRACE.0)
}

/// Returns what a program is told of a sync that has failed.
pub fn to_file_error(error: DiskError) -> FileError {
    if error == DiskError::NoSpace {
        FileError::NoSpace
    } else {
        FileError::Io
    }
}

/// Adds a heading with indented lines to the details of a failure, unless there are none.
pub fn add_lines(details: &mut String, heading: &str, lines: &[String]) {
    if !lines.is_empty() {
        let gap = if details.is_empty() { "" } else { "\n" };
        *details += &format!("{gap}{heading}:\n  {}", lines.join("\n  "));
    }
}
