//! Puts a capsule into a folder without replacing another. Several processes may be doing that at once.

use super::Capsule;
use squall_base::atomic_file;
use std::io;
use std::path::{Path, PathBuf};

impl Capsule {
    /// Writes the capsule to `folder` as `stem` followed by `ending`, and returns the path.
    ///
    /// If another capsule has that name, this one gets a number. The other is somebody's finding, or the regression
    /// test of an earlier bug, and must stay.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn save_new(&self, folder: &Path, stem: &str, ending: &str) -> io::Result<PathBuf> {
        atomic_file::create_folder(folder)?;
        atomic_file::write_numbered(folder, stem, ending, self.to_json().as_bytes())
    }
}
