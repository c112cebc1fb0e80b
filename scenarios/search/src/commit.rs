//! Queries Git about the code under test.

use crate::error::LoadError;
use std::path::Path;
use std::process::{Command, Output};

/// Runs a Git command in a directory and returns its trimmed output.
///
/// # Errors
/// Fails if Git is missing or the command fails. The error includes Git's message.
pub fn git(folder: &Path, arguments: &[&str]) -> Result<String, LoadError> {
    let output = run(folder, arguments)?;
    if output.status.success() {
        return Ok(text(&output.stdout));
    }
    let message = text(&output.stderr);
    Err(LoadError::Usage(format!("git {}: {message}", arguments.join(" "))))
}

fn run(folder: &Path, arguments: &[&str]) -> Result<Output, LoadError> {
    let mut command = Command::new("git");
    command.arg("-C").arg(folder).args(arguments);
    command.output().map_err(LoadError::NoProcess)
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).trim().to_owned()
}

/// Returns the current commit, followed by `+` if tracked files are modified, or `None` outside a repository.
pub fn here() -> Option<String> {
    let folder = Path::new(".");
    let commit = git(folder, &["rev-parse", "HEAD"]).ok()?;
    // Git would otherwise rewrite its index, and could get in the way of the user's own commands.
    let changed = git(
        folder,
        &["--no-optional-locks", "status", "--porcelain", "--untracked-files=no"],
    )
    .ok()?;
    Some(if changed.is_empty() { commit } else { commit + "+" })
}

/// Abbreviates a commit hash, and keeps what follows it, such as the `+` of [`here`]. Other names stay as they are.
pub fn short(commit: &str) -> String {
    const DIGITS: usize = 10;
    const FULL_DIGITS: usize = 40;
    let is_hash = commit
        .as_bytes()
        .get(..FULL_DIGITS)
        .is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit));
    if is_hash {
        format!("{}{}", &commit[..DIGITS], &commit[FULL_DIGITS..])
    } else {
        commit.to_owned()
    }
}
