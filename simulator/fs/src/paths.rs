//! Linux's system calls on paths: how links are followed, what a final `/`, `.` or `..` means, and which of several
//! errors comes first. `model` makes the changes.

use crate::model::{FileSystem, Layout, NewFile, Place};
use crate::{Directory, Entry, FileError, Inode, Opening, REGULAR, Renaming, Result};
use simulator::internal::volume::Drive;

const NAME_BYTES_MAX: usize = 255;
const PATH_BYTES_MAX: usize = 4_095;
/// The most symbolic links that one path may lead through.
pub(crate) const LINKS_MAX: usize = 40;

/// Returns the names that lead from the root to `path`, without `.` and `..`. It follows no links.
pub fn normalize(path: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop(),
            _ => names.push(name),
        }
    }
    names
}

/// The last name of a path whose directory exists.
struct Last {
    /// Its name is empty for the root.
    place: Place,
    has_slash: bool,
}

impl Last {
    /// Returns whether it stands for a directory without being that directory's own name.
    fn is_special(&self) -> bool {
        matches!(&*self.place.name, "" | "." | "..")
    }
}

pub(crate) fn check_text(path: &str) -> Result<()> {
    if path.contains('\0') {
        return Err(FileError::Invalid);
    }
    // Linux finds nothing at the empty path, which a program gets as the parent of a bare name such as `log`.
    if path.is_empty() {
        return Err(FileError::NotFound);
    }
    if path.len() > PATH_BYTES_MAX {
        return Err(FileError::NameTooLong);
    }
    Ok(())
}

/// Looking.
impl FileSystem {
    pub(crate) fn expand(&mut self, base: Directory, path: &str, follows: bool) -> Result<Option<String>> {
        let mut expanded: Option<String> = None;
        // Most programs make no links.
        if !self.has_made_links() {
            return Ok(None);
        }
        for _ in 0..=LINKS_MAX {
            match self.replace_link(base, expanded.as_deref().unwrap_or(path), follows) {
                Some(next) => expanded = Some(next),
                None => return Ok(expanded),
            }
        }
        Err(FileError::Loop)
    }

    fn find_start(&self, base: Directory, path: &str) -> Directory {
        if path.starts_with('/') || base == Directory::ROOT {
            self.root
        } else {
            base
        }
    }

    /// Returns the path with its first link replaced, if it leads to one.
    fn replace_link(&mut self, base: Directory, path: &str, follows: bool) -> Option<String> {
        let mut directory = self.find_start(base, path);
        let mut rest = path;
        while !rest.is_empty() {
            let (name, after) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            let inode = self.step(directory, name).ok()?;
            if let Some(target) = self.target_of(inode) {
                if !follows && after.trim_start_matches('/').is_empty() {
                    return None;
                } else if target.starts_with('/') {
                    return Some(format!("{target}{after}"));
                }
                return Some(format!("/{}{target}{after}", self.name_directory(directory)));
            }
            directory = self.to_directory(inode).ok()?;
            rest = after.strip_prefix('/').unwrap_or(after);
        }
        None
    }

    /// Returns what one name leads to.
    pub(crate) fn step(&mut self, directory: Directory, name: &str) -> Result<Inode> {
        self.unfold(directory);
        match name {
            "" | "." => Ok(directory.0),
            ".." => self
                .parent_of(directory)
                .map(|parent| parent.0)
                .ok_or(FileError::NotFound),
            _ if name.len() > NAME_BYTES_MAX => Err(FileError::NameTooLong),
            _ => match self.look_up(directory, name) {
                None if directory == Directory::ROOT && name == "tmp" => Ok(Directory::TMP.0),
                found => found.ok_or(FileError::NotFound),
            },
        }
    }

    /// Follows `path` up to its last name, as Linux does before it looks at that name. If it `follows` links and that
    /// is one, the result is the last name of its target.
    fn walk(&mut self, base: Directory, path: &str, follows: bool) -> Result<Last> {
        check_text(path)?;
        let expanded = self.expand(base, path, follows)?;
        let path = expanded.as_deref().unwrap_or(path);
        let trimmed = path.trim_end_matches('/');
        let (above, name) = trimmed.rsplit_once('/').unwrap_or(("", trimmed));
        let mut parent = self.find_start(base, path);
        for name in above.split('/').filter(|name| !name.is_empty()) {
            let inode = self.step(parent, name)?;
            parent = self.to_directory(inode)?;
        }
        self.unfold(parent);
        // A directory that was removed while it was open takes no new names.
        if name != "." && self.status(parent.0).links == 0 {
            return Err(FileError::NotFound);
        }
        Ok(Last {
            place: Place::new(parent, name),
            has_slash: path.ends_with('/'),
        })
    }

    /// Returns what has the last name of a path. Unlike `step`, it knows nothing of a `/tmp` that nobody has created.
    fn find_named(&self, last: &Last) -> Result<Option<Inode>> {
        if last.place.name.len() > NAME_BYTES_MAX {
            return Err(FileError::NameTooLong);
        }
        Ok(self.look_up(last.place.directory, &last.place.name))
    }

    pub(crate) fn find(&mut self, base: Directory, path: &str, follows: bool) -> Result<Entry> {
        // A final slash asks for the directory that a link leads to.
        let last = self.walk(base, path, follows || path.ends_with('/'))?;
        let inode = self.step(last.place.directory, &last.place.name)?;
        match self.to_directory(inode) {
            Ok(directory) => Ok(Entry::Directory(directory)),
            Err(error) if last.has_slash => Err(error),
            Err(_) => Ok(Entry::File(self.open_file(inode))),
        }
    }

    pub(crate) fn knows(&mut self, path: &str) -> bool {
        let names = normalize(path).join("/");
        match &*names {
            "tmp" => false,
            // Spelled as `.`, the node's working directory, the root counts once anything was created.
            "" => path.starts_with('.') && self.count_changes() > 0,
            _ => self.has_had_directory(&names) || self.find(Directory::ROOT, &names, false).is_ok(),
        }
    }

    /// Returns whether `inner` is the directory `outer`, or lies in it at any depth.
    fn is_within(&self, inner: Directory, outer: Inode) -> bool {
        self.list_ancestors(inner).any(|directory| directory.0 == outer)
    }
}

/// Changing. The checks are in Linux's order, which decides the error if several apply.
impl FileSystem {
    pub(crate) fn open(&mut self, base: Directory, path: &str, how: Opening, drive: &mut dyn Drive) -> Result<Entry> {
        let is_exclusive = how.creates && how.is_exclusive;
        let follows = !how.stops_at_link && !is_exclusive;
        if how.creates {
            let last = self.walk(base, path, follows && !path.ends_with('/'))?;
            if last.is_special() {
                return Err(if is_exclusive {
                    FileError::Exists
                } else {
                    FileError::IsADirectory
                });
            } else if last.has_slash {
                return Err(FileError::IsADirectory);
            }
            if self.find_named(&last)?.is_none() {
                let new = NewFile::Plain(how.mode.unwrap_or(REGULAR | 0o644));
                let inode = self.create(last.place, new, drive)?;
                return Ok(Entry::File(self.open_file(inode)));
            } else if is_exclusive {
                return Err(FileError::Exists);
            }
        }
        match self.find(base, path, follows)? {
            Entry::File(_) if how.needs_directory => Err(FileError::NotADirectory),
            Entry::Directory(_) if how.creates || how.truncates => Err(FileError::IsADirectory),
            Entry::File(file) if how.truncates && self.target_of(file.inode()).is_none() => {
                // The simulated Linux copies up first, so that a crash can bring the old content back.
                self.copy_up(file.inode(), &[]);
                self.lay_out(file.inode(), Layout::Resize(0), drive)?;
                Ok(Entry::File(file))
            }
            entry => Ok(entry),
        }
    }

    /// `mkdirat`, `symlinkat` and `linkat`.
    pub(crate) fn create_at(&mut self, base: Directory, path: &str, new: NewFile, drive: &mut dyn Drive) -> Result<()> {
        if let NewFile::Link(target) = &new {
            check_text(target)?;
        }
        let last = self.walk(base, path, false)?;
        if last.is_special() || self.find_named(&last)?.is_some() {
            return Err(FileError::Exists);
        } else if last.has_slash && !matches!(new, NewFile::Directory(_)) {
            return Err(FileError::NotFound);
        }
        self.create(last.place, new, drive).map(drop)
    }

    pub(crate) fn adopt_directories(&mut self, base: Directory, path: &str, drive: &mut dyn Drive) -> Result<()> {
        let mut directory = base;
        for name in normalize(path) {
            directory = match self.step(directory, name) {
                Err(FileError::NotFound) => self.create_old_directory(&Place::new(directory, name), 0o700, drive),
                found => self.to_directory(found?)?,
            };
        }
        Ok(())
    }

    pub(crate) fn remove_file(&mut self, base: Directory, path: &str, drive: &mut dyn Drive) -> Result<()> {
        let last = self.walk(base, path, false)?;
        let inode = self.step(last.place.directory, &last.place.name)?;
        if self.to_directory(inode).is_ok() {
            return Err(FileError::IsADirectory);
        } else if last.has_slash {
            return Err(FileError::NotADirectory);
        }
        self.remove(last.place, drive);
        Ok(())
    }

    /// The root, `.` and `..` each have an error of their own.
    pub(crate) fn remove_directory(&mut self, base: Directory, path: &str, drive: &mut dyn Drive) -> Result<()> {
        let last = self.walk(base, path, false)?;
        match &*last.place.name {
            "" => return Err(FileError::Busy),
            "." => return Err(FileError::Invalid),
            ".." => return Err(FileError::NotEmpty),
            _ => {}
        }
        let directory = self.to_directory(self.find_named(&last)?.ok_or(FileError::NotFound)?)?;
        if !self.is_empty(directory) {
            return Err(FileError::NotEmpty);
        }
        self.remove(last.place, drive);
        Ok(())
    }

    pub(crate) fn rename(
        &mut self,
        from: (Directory, &str),
        to: (Directory, &str),
        how: Renaming,
        drive: &mut dyn Drive,
    ) -> Result<()> {
        // Rust's standard library rejects a zero byte before Linux looks at either path.
        if to.1.contains('\0') {
            return Err(FileError::Invalid);
        }
        let source = self.walk(from.0, from.1, false)?;
        let target = self.walk(to.0, to.1, false)?;
        if source.is_special() || target.is_special() {
            let is_taken = how == Renaming::Fails && !source.is_special();
            return Err(if is_taken { FileError::Exists } else { FileError::Busy });
        }
        let moved = self.find_named(&source)?.ok_or(FileError::NotFound)?;
        let replaced = self.find_named(&target)?;
        let exchanges = how == Renaming::Exchanges;
        match (how, replaced) {
            (Renaming::Fails, Some(_)) => return Err(FileError::Exists),
            (Renaming::Exchanges, None) => return Err(FileError::NotFound),
            _ => {}
        }
        let is_directory = self.to_directory(moved).is_ok();
        if !is_directory && (source.has_slash || target.has_slash && !exchanges) {
            return Err(FileError::NotADirectory);
        }
        // A directory cannot move into itself.
        if self.is_within(target.place.directory, moved) {
            return Err(FileError::Invalid);
        }
        if let Some(replaced) = replaced {
            // Nor can anything replace a directory that holds it.
            if self.is_within(source.place.directory, replaced) {
                return Err(if exchanges {
                    FileError::Invalid
                } else {
                    FileError::NotEmpty
                });
            }
            // Two names of one file both stay.
            if replaced == moved {
                return Ok(());
            }
            match self.to_directory(replaced) {
                _ if exchanges => {}
                Err(error) if is_directory => return Err(error),
                Ok(_) if !is_directory => return Err(FileError::IsADirectory),
                Ok(directory) if !self.is_empty(directory) => return Err(FileError::NotEmpty),
                _ => {}
            }
        }
        self.move_name(source.place, target.place, exchanges, drive);
        Ok(())
    }
}
