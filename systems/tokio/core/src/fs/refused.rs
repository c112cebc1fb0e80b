//! The functions that work only outside a simulation, and the advice that a refusal gives.

use crate::machine::{find_current, refuse_call};
use std::fs::Permissions;
use std::io;
use std::path::Path;

const NO_LINKS: &str = "the simulated disk has no links. Use `fs::rename` or `fs::copy`";
pub(super) const NO_PERMISSIONS: &str =
    "simulated files have no permissions. Give them to `OpenOptions::mode`, which a simulation ignores";
pub(super) const NO_TIMES: &str =
    "a simulated file has only the time of its last change, which cannot be set. Keep other times in its content";
pub(super) const NO_DESCRIPTOR: &str =
    "the operating system does not know a simulated file. Use the methods of `tokio::fs::File`";
#[cfg(unix)]
pub(super) const NO_INODE: &str = "a simulated file has no inode and no owner. Tell files apart by path or content";
pub(super) const REAL_DISK: &str = "it was opened on the real disk. Open it with `tokio::fs`, inside the node";

/// Refuses `call` if this is a simulation.
pub(super) fn require_real(call: &'static str, advice: &str) -> io::Result<()> {
    match find_current() {
        Some(_) => Err(refuse_call(call, advice)),
        None => Ok(()),
    }
}

pub async fn set_permissions(path: impl AsRef<Path>, permissions: Permissions) -> io::Result<()> {
    require_real("fs::set_permissions", NO_PERMISSIONS)?;
    tokio::fs::set_permissions(path, permissions).await
}

pub async fn hard_link(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    require_real("fs::hard_link", NO_LINKS)?;
    tokio::fs::hard_link(original, link).await
}

#[cfg(unix)]
pub async fn symlink(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    require_real("fs::symlink", NO_LINKS)?;
    tokio::fs::symlink(original, link).await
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
