//! Linux's system calls on paths: what a final `/`, `.` or `..` means, and which of several errors comes first.
//!
//! `squall-files` makes the changes. The lookups that come before them leave nothing in a trace.

use super::failure::Failure;
use squall_files::{Directory, Entry, FileError, Files, Opening, normalize};

const ROOT: Directory = Directory::ROOT;
const NAME_BYTES_MAX: usize = 255;

/// The last name of a path whose directory exists.
struct Last<'a> {
    parent: Directory,
    /// Empty for the root.
    name: &'a str,
    has_slash: bool,
}

impl<'a> Last<'a> {
    async fn walk(files: &Files, path: &'a str) -> Result<Self, Failure> {
        if path.contains('\0') {
            return Err(Failure::Invalid);
        }
        // The parent of `log` is the empty path, and cannot be opened.
        if path.is_empty() {
            return Err(FileError::Missing.into());
        }
        let trimmed = path.trim_end_matches('/');
        let (above, name) = trimmed.rsplit_once('/').unwrap_or(("", trimmed));
        let Entry::Directory(parent) = files.open(ROOT, above, Opening::default()).await? else {
            return Err(FileError::NoDirectory.into());
        };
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

    fn check_length(&self) -> Result<(), Failure> {
        if self.name.len() > NAME_BYTES_MAX {
            return Err(FileError::BadName.into());
        }
        Ok(())
    }

    /// Fails if nothing has this name.
    async fn is_file(&self, files: &Files) -> Result<bool, Failure> {
        self.check_length()?;
        let entry = files.open(self.parent, self.name, Opening::default()).await?;
        Ok(matches!(entry, Entry::File(_)))
    }
}

pub(super) async fn find(files: &Files, path: &str) -> Result<Entry, Failure> {
    open(files, path, Opening::default()).await
}

pub(super) async fn open(files: &Files, path: &str, mut how: Opening) -> Result<Entry, Failure> {
    let last = Last::walk(files, path).await?;
    if how.is_exclusive && last.is_special() {
        return Err(FileError::Exists.into());
    }
    if how.creates && last.has_slash {
        return Err(FileError::IsDirectory.into());
    }
    last.check_length()?;
    how.needs_directory |= last.has_slash;
    Ok(files.open(ROOT, path, how).await?)
}

pub(super) async fn create_directory(files: Files, path: String) -> Result<(), Failure> {
    Last::walk(&files, &path).await?.check_length()?;
    Ok(files.create_directory(ROOT, &path).await?)
}

pub(super) async fn remove_file(files: Files, path: String) -> Result<(), Failure> {
    let last = Last::walk(&files, &path).await?;
    if !last.is_file(&files).await? {
        return Err(FileError::IsDirectory.into());
    }
    if last.has_slash {
        return Err(FileError::NoDirectory.into());
    }
    Ok(files.remove(ROOT, &path, false).await?)
}

pub(super) async fn remove_directory(files: Files, path: String) -> Result<(), Failure> {
    let last = Last::walk(&files, &path).await?;
    last.check_length()?;
    match last.name {
        "" => Err(Failure::Busy),
        "." => Err(Failure::Invalid),
        ".." => Err(FileError::NotEmpty.into()),
        _ => Ok(files.remove(ROOT, &path, true).await?),
    }
}

pub(super) async fn rename(files: Files, from: String, to: String) -> Result<(), Failure> {
    // `std` rejects this before Linux looks at either path.
    if to.contains('\0') {
        return Err(Failure::Invalid);
    }
    let source = Last::walk(&files, &from).await?;
    let target = Last::walk(&files, &to).await?;
    if source.is_special() || target.is_special() {
        return Err(Failure::Busy);
    }
    let is_file = source.is_file(&files).await?;
    target.check_length()?;
    if is_below(&to, &from) {
        return Err(Failure::Invalid);
    }
    if is_below(&from, &to) {
        return Err(FileError::NotEmpty.into());
    }
    if is_file && (source.has_slash || target.has_slash) {
        return Err(FileError::NoDirectory.into());
    }
    Ok(files.rename((ROOT, &from), (ROOT, &to)).await?)
}

fn is_below(path: &str, directory: &str) -> bool {
    let mut names = normalize(path);
    names.pop();
    names.starts_with(&normalize(directory))
}
