//! Keeps a command's input when one of its outputs has the same path.
//!
//! That may be meant, as when a replay renews an old trace. But a trace or a history can be the only record of a
//! failure, so the command goes on only once there is a copy.

use squall_base::file_error::FileError;
use squall_base::notices::Notices;
use squall_search::subject::Subject;
use std::fs;
use std::path::{Path, PathBuf};

/// Copies `input` if one of `outputs` will replace it. Returns the path at which its contents stay.
pub(crate) fn keep_original(
    input: &Path,
    outputs: &[Option<&Path>],
    notices: &dyn Notices,
) -> Result<PathBuf, FileError> {
    if !outputs.iter().flatten().any(|output| is_same_file(input, output)) {
        return Ok(input.to_owned());
    }
    // A corpus ignores files with this ending. An earlier copy may be the true original, so none is replaced.
    let mut copy = input.with_added_extension("orig");
    let mut number = 1;
    while copy.symlink_metadata().is_ok() {
        number += 1;
        copy = input.with_added_extension(format!("{number}.orig"));
    }
    if let Err(error) = fs::copy(input, &copy) {
        _ = fs::remove_file(&copy);
        return Err(FileError::Unwritable { path: copy, error });
    }
    notices.warn(&format_args!(
        "{} is both read and written; the original is kept as {}",
        input.display(),
        copy.display()
    ));
    Ok(copy)
}

/// Like [`keep_original`], for a scenario if it is a file.
pub(crate) fn keep_scenario(
    subject: &Subject,
    outputs: &[Option<&Path>],
    notices: &dyn Notices,
) -> Result<(), FileError> {
    if let Some(file) = subject.file() {
        keep_original(file.as_ref(), outputs, notices)?;
    }
    Ok(())
}

/// An output replaces the file that its path leads to. It leaves other hard links alone, so paths are enough.
fn is_same_file(input: &Path, output: &Path) -> bool {
    match (fs::canonicalize(input), fs::canonicalize(output)) {
        (Ok(input), Ok(output)) => input == output && input.is_file(),
        _ => false,
    }
}
