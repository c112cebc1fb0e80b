//! Gives each child process a temporary folder, which is gone when Squall is, however Squall ends.
//!
//! Idle children are kept until the very end, so no destructor could see to that. A shell does: it waits for the end of
//! a pipe that only Squall holds open, and then removes the folder that holds all the others.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use tempfile::TempDir;

/// The path of a fork server's socket, which lies two folders further down, has room for about a hundred bytes.
const PARENT_BYTES_MAX: usize = 64;

/// A child may still be writing at the first attempt. It has three seconds to end.
const SCRIPT: &str = r#"read -r _; rm -rf -- "$1" || { sleep 4; rm -rf -- "$1"; }"#;

struct Root {
    folder: TempDir,
    /// It is held for the pipe to its standard input.
    _remover: Child,
}

fn create_root() -> io::Result<Root> {
    let usual = std::path::absolute(std::env::temp_dir())?;
    let is_short = usual.as_os_str().len() <= PARENT_BYTES_MAX;
    let parent = if is_short { usual } else { PathBuf::from("/tmp") };
    let folder = tempfile::Builder::new()
        .prefix("squall-")
        .permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700))
        .tempdir_in(parent)?;
    let remover = Command::new("/bin/sh")
        .args(["-c", SCRIPT, "squall-scratch"])
        .arg(folder.path())
        .current_dir("/")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        // In Squall's own group, Ctrl-C would end it too.
        .process_group(0)
        .spawn()?;
    Ok(Root {
        folder,
        _remover: remover,
    })
}

pub(in crate::guest) fn create_scratch() -> io::Result<TempDir> {
    static ROOT: LazyLock<io::Result<Root>> = LazyLock::new(create_root);
    match &*ROOT {
        Ok(root) => tempfile::tempdir_in(root.folder.path()),
        Err(error) => Err(io::Error::other(format!("it has no temporary folder: {error}"))),
    }
}
