//! The functions that work only outside a simulation, and the advice that a refusal gives.

use crate::machine::{find_current, refuse_call};
use std::io;
#[cfg(windows)]
use std::path::Path;

#[cfg(windows)]
const NO_LINKS: &str = "the simulated disk has only the links of Unix. Use `fs::hard_link`";
#[cfg(not(unix))]
pub(super) const NO_PERMISSIONS: &str = "simulated files have only the permissions of Unix";
pub(super) const NO_TIMES: &str = "Tokio's `FileTimes` cannot be read. Use `File::set_modified`";
pub(super) const NO_BIRTH: &str = "a simulated file does not know when it was created. Use `modified`";
pub(super) const NO_DESCRIPTOR: &str =
    "the operating system does not know a simulated file. Use the methods of `tokio::fs::File`";
#[cfg(unix)]
pub(super) const NO_OWNER: &str = "a simulated file has no owner. Look at its mode";
pub(super) const REAL_DISK: &str = "it was opened on the real disk. Open it with `tokio::fs`, inside the node";

/// Refuses `call` if this is a simulation.
pub(super) fn require_real(call: &'static str, advice: &str) -> io::Result<()> {
    match find_current() {
        Some(_) => Err(refuse_call(call, advice)),
        None => Ok(()),
    }
}

#[cfg(windows)]
pub async fn symlink_dir(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    require_real("fs::symlink_dir", NO_LINKS)?;
    tokio::fs::symlink_dir(original, link).await
}

#[cfg(windows)]
pub async fn symlink_file(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    require_real("fs::symlink_file", NO_LINKS)?;
    tokio::fs::symlink_file(original, link).await
}
