//! Linux's system calls on paths: what a final `/`, `.` or `..` means, and which of several errors comes first.
//!
//! [`Files`] makes the changes. The lookups that come before them leave nothing in a trace.

use crate::{Directory, Entry, FileError, Files, Opening};
use std::collections::BTreeSet;

const NAME_BYTES_MAX: usize = 255;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathError {
    Files(FileError),
    Busy,
    Invalid,
}

impl From<FileError> for PathError {
    fn from(error: FileError) -> Self {
        Self::Files(error)
    }
}

/// The last name of a path whose directory exists.
struct Last<'a> {
    parent: Directory,
    /// Empty for the root.
    name: &'a str,
    has_slash: bool,
}

impl<'a> Last<'a> {
    /// Follows `path` up to its last name, as Linux does before it looks at that name.
    async fn walk(files: &Files, base: Directory, path: &'a str) -> Result<Self, PathError> {
        if path.contains('\0') {
            return Err(PathError::Invalid);
        }
        // Linux finds nothing at the empty path, which a program gets as the parent of a bare name such as `log`.
        if path.is_empty() {
            return Err(FileError::Missing.into());
        }
        let trimmed = path.trim_end_matches('/');
        let (above, name) = trimmed.rsplit_once('/').unwrap_or(("", trimmed));
        let Entry::Directory(parent) = files.open(base, above, Opening::default()).await? else {
            return Err(FileError::NoDirectory.into());
        };
        // A directory that was removed while it was open takes no new names.
        if name != "." && !files.has_name(&Entry::Directory(base)).await {
            return Err(FileError::Missing.into());
        }
        Ok(Self {
            parent,
            name,
            has_slash: path.ends_with('/'),
        })
    }

    /// Returns whether it stands for a directory without being that directory's own name.
    fn is_special(&self) -> bool {
        matches!(self.name, "" | "." | "..")
    }

    fn check_length(&self) -> Result<(), PathError> {
        if self.name.len() > NAME_BYTES_MAX {
            return Err(FileError::BadName.into());
        }
        Ok(())
    }

    /// Returns whether `other` is a directory that holds this name, at any depth.
    async fn is_below(&self, files: &Files, other: &Last<'_>) -> bool {
        let Ok(Entry::Directory(outer)) = files.open(other.parent, other.name, Opening::default()).await else {
            return false;
        };
        // Climb to the root, but stop at a repeat: a crash that keeps only some renames could leave a circle.
        let mut above = BTreeSet::new();
        let mut next = Some(self.parent);
        while let Some(directory) = next
            && above.insert(directory)
        {
            next = files.find_parent(directory).await;
        }
        above.contains(&outer)
    }

    /// Fails if nothing has this name.
    async fn is_file(&self, files: &Files) -> Result<bool, PathError> {
        self.check_length()?;
        let entry = files.open(self.parent, self.name, Opening::default()).await?;
        Ok(matches!(entry, Entry::File(_)))
    }
}

pub async fn find(files: &Files, base: Directory, path: &str) -> Result<Entry, PathError> {
    open(files, base, path, Opening::default()).await
}

/// `openat`. The checks are in Linux's order, which decides the error if several apply.
pub async fn open(files: &Files, base: Directory, path: &str, mut how: Opening) -> Result<Entry, PathError> {
    let last = Last::walk(files, base, path).await?;
    if how.is_exclusive && last.is_special() {
        return Err(FileError::Exists.into());
    }
    if how.creates && last.has_slash {
        return Err(FileError::IsDirectory.into());
    }
    last.check_length()?;
    how.needs_directory |= last.has_slash;
    Ok(files.open(base, path, how).await?)
}

pub async fn create_directory(files: &Files, base: Directory, path: &str) -> Result<(), PathError> {
    Last::walk(files, base, path).await?.check_length()?;
    Ok(files.create_directory(base, path).await?)
}

/// `unlinkat`, for a file.
pub async fn remove_file(files: &Files, base: Directory, path: &str) -> Result<(), PathError> {
    let last = Last::walk(files, base, path).await?;
    if !last.is_file(files).await? {
        return Err(FileError::IsDirectory.into());
    }
    if last.has_slash {
        return Err(FileError::NoDirectory.into());
    }
    Ok(files.remove(base, path, false).await?)
}

/// `unlinkat`, for a directory. The root, `.` and `..` each have an error of their own.
pub async fn remove_directory(files: &Files, base: Directory, path: &str) -> Result<(), PathError> {
    let last = Last::walk(files, base, path).await?;
    last.check_length()?;
    match last.name {
        "" => Err(PathError::Busy),
        "." => Err(PathError::Invalid),
        ".." => Err(FileError::NotEmpty.into()),
        _ => Ok(files.remove(base, path, true).await?),
    }
}

/// `renameat`. The checks are in Linux's order, which decides the error if several apply.
pub async fn rename(
    files: &Files,
    from_base: Directory,
    from: &str,
    to_base: Directory,
    to: &str,
) -> Result<(), PathError> {
    // Rust's standard library rejects a zero byte before Linux looks at either path. `walk` checks `from` for one.
    if to.contains('\0') {
        return Err(PathError::Invalid);
    }
    let source = Last::walk(files, from_base, from).await?;
    let target = Last::walk(files, to_base, to).await?;
    if source.is_special() || target.is_special() {
        return Err(PathError::Busy);
    }
    let is_file = source.is_file(files).await?;
    target.check_length()?;
    if is_file && (source.has_slash || target.has_slash) {
        return Err(FileError::NoDirectory.into());
    }
    // A directory cannot move into itself.
    if target.is_below(files, &source).await {
        return Err(PathError::Invalid);
    }
    // Nor can anything replace a directory that holds it.
    if source.is_below(files, &target).await {
        return Err(FileError::NotEmpty.into());
    }
    Ok(files.rename(from_base, from, to_base, to).await?)
}
