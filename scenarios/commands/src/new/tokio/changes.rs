//! Writes files so that a command that fails leaves them as they were.
//!
//! They cannot be prepared elsewhere: Cargo must see them in place, with their relative paths and its configuration.

use super::document::read_text;
use crate::error::CliError;
use squall_base::atomic_file;
use squall_base::file_error::FileError;
use squall_search::store::draft::Draft;
use std::fs;
use std::path::{Path, PathBuf};

/// Changes to files. Dropping it undoes them, unless [`Changes::keep`] was called.
#[derive(Default)]
pub(super) struct Changes(Vec<Undo>);

enum Undo {
    RemoveFolder(PathBuf),
    RemoveFile(PathBuf),
    Restore(PathBuf, String),
}

impl Changes {
    /// Writes a file, and the folders above it. What Cargo later does to that file is undone too.
    pub(super) fn write(&mut self, path: &Path, text: &str) -> Result<(), CliError> {
        let folder = path.parent().unwrap_or(path);
        if let Some(outermost) = folder.ancestors().take_while(|folder| !folder.exists()).last() {
            atomic_file::create_folder(folder).map_err(|error| FileError::not_creatable(folder, error))?;
            self.0.push(Undo::RemoveFolder(outermost.to_owned()));
        }
        let old = read_text(path)?;
        // A new modification time would make Cargo compile the file again.
        if old.as_deref() != Some(text) {
            replace(path, text)?;
        }
        self.0.push(match old {
            Some(old) => Undo::Restore(path.to_owned(), old),
            None => Undo::RemoveFile(path.to_owned()),
        });
        Ok(())
    }

    /// Makes the changes final.
    pub(super) fn keep(mut self) {
        self.0.clear();
    }
}

impl Drop for Changes {
    fn drop(&mut self) {
        // Errors are ignored, since the user needs the one that has led here.
        while let Some(undo) = self.0.pop() {
            match undo {
                Undo::RemoveFolder(path) => drop(fs::remove_dir_all(path)),
                Undo::RemoveFile(path) => drop(fs::remove_file(path)),
                Undo::Restore(path, text) => drop(replace(&path, &text)),
            }
        }
    }
}

fn replace(path: &Path, text: &str) -> Result<(), CliError> {
    Draft::create(path)?.write(|out| out.write_all(text.as_bytes()))?;
    Ok(())
}
