//! The one way in which a test starts Squall, or a shell that starts it.
//!
//! Of the caller's environment only `PATH` reaches the program, so the result is the same in any terminal, locale, CI
//! service or scheduler. It is also the same on a busy machine, and on any number of cores.

use std::ffi::OsStr;
use std::path::Path;
use std::process::{Command, Stdio};

/// Returns a command for `program` with a fixed environment. A test that is about a variable sets it afterwards.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    // Cargo tells `CARGO_TARGET_TMPDIR` only to the compiler of a test, which lies in
    // `target/PROFILE/build/PACKAGE/HASH/out`.
    let test = std::env::current_exe().expect("a test has a path");
    let scratch = &*test.ancestors().nth(6).expect("Cargo has built the test").join("tmp");
    let mut command = Command::new(program);
    command.env_clear();
    command.env("PATH", std::env::var_os("PATH").expect("tests need a PATH"));
    command.env("HOME", scratch.join("home"));
    command.env("TMPDIR", scratch);
    command.env("TZ", "UTC");

    // Help takes its width from any of the three standard streams that is a terminal.
    command.stdin(Stdio::null());

    // Git reads no configuration, and does not find the checkout from the package's folder or from a test's own.
    let package = std::env::var_os("CARGO_MANIFEST_DIR").expect("Cargo runs the test");
    let above_package = Path::new(&package).with_file_name("");
    let ceilings = std::env::join_paths([scratch, &above_package]).expect("no colon is in the checkout's path");
    command.env("GIT_CEILING_DIRECTORIES", ceilings);
    command.env("GIT_CONFIG_NOSYSTEM", "1");

    command.env("SQUALL_JOBS", "1");
    // A line of progress appears only when a command is slow.
    command.env("SQUALL_PROGRESS", "none");
    // Shrinking and other searches go on to their end, and no report is cut short after a signal.
    command.env("SQUALL_DEADLINES", "off");
    command.env("SQUALL_UNOPTIMISED", "ok");
    command
}
