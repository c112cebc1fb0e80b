//! The real files that a node may read. The kernel reads them for it, so no call of a program can change one.
//!
//! A program needs its libraries, certificates and time zones, so it sees the system's folders, and those that its test
//! declares. It must never find the folder in which the real program keeps its data. So elsewhere it sees only plain
//! files, of which the host is told that they were not declared.

use super::path::{Place, strip_folder};
use super::regular::Content;
use super::{Folder, Node};
use crate::host::Host;
use crate::limits;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

const SYSTEM: [&str; 9] = ["usr", "lib", "lib32", "lib64", "bin", "sbin", "etc", "nix", "gnu"];
/// What lies in these would show the real machine, or is none of a node's business.
const HIDDEN: [&str; 4] = ["proc", "sys", "dev", "run"];
/// path_resolution(7): the most symbolic links in one path.
const LINKS_MAX: u32 = 40;

fn find_top(path: &str) -> &str {
    path.split('/').nth(1).unwrap_or_default()
}

/// Returns whether every node sees this absolute path, without a declaration.
pub fn is_in_system_folder(path: &str) -> bool {
    SYSTEM.contains(&find_top(path))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// It is the system's, or the test has named it or a folder above it.
    Declared,
    /// It is on the way to a declared folder or to a program. A folder seems to hold nothing.
    Above,
    Undeclared,
    Hidden,
}

pub(crate) struct RealFile {
    /// Without links.
    pub path: String,
    pub metadata: Metadata,
    is_declared: bool,
    file: OnceCell<File>,
}

#[derive(Clone, Default)]
pub(crate) struct RealFiles {
    /// Each with whether it is a folder.
    declared: BTreeMap<String, bool>,
    /// The programs that have been started, with all folders and links on the way to them.
    revealed: BTreeSet<String>,
    /// Real inodes differ between machines, so each gets a number when it is first seen.
    inodes: BTreeMap<(u64, u64), u64>,
    /// The files of which the host has been told.
    noted: BTreeSet<String>,
}

impl RealFiles {
    pub(crate) fn declare(&mut self, path: &str) {
        let spelled = format!("/{}", squall_fs::normalize(path).join("/"));
        // Programs follow links themselves, and then look at where those lead.
        let resolved = fs::canonicalize(path).map(|path| path.to_string_lossy().into_owned());
        for path in [spelled].into_iter().chain(resolved) {
            let is_folder = Path::new(&path).is_dir();
            self.declared.insert(path, is_folder);
        }
    }

    /// Lets the node see the way to a program that it starts. Runtimes resolve their own path, one name at a time.
    pub(crate) fn reveal(&mut self, path: &str) {
        let mut links_left = LINKS_MAX;
        let mut paths = vec![PathBuf::from(path)];
        while let Some(path) = paths.pop() {
            for step in path.ancestors() {
                let (Some(parent), Some(name)) = (step.parent(), step.file_name()) else {
                    continue;
                };
                // A program that has followed the links above this name spells it in the second way.
                let resolved = fs::canonicalize(parent).unwrap_or_else(|_| parent.to_owned());
                for spelling in [step, &resolved.join(name)] {
                    let names = squall_fs::normalize(&spelling.to_string_lossy()).join("/");
                    self.revealed.insert(format!("/{names}"));
                }
                if links_left > 0
                    && let Ok(target) = fs::read_link(step)
                {
                    links_left -= 1;
                    paths.push(resolved.join(target));
                }
            }
        }
    }

    pub(crate) fn classify(&self, path: &str) -> Visibility {
        let mut declared = self.declared.iter();
        if HIDDEN.contains(&find_top(path)) {
            Visibility::Hidden
        } else if is_in_system_folder(path) || declared.clone().any(|(it, _)| strip_folder(path, it).is_some()) {
            Visibility::Declared
        } else if self.revealed.contains(path)
            || declared.any(|(it, is_folder)| *is_folder && strip_folder(it, path).is_some())
        {
            Visibility::Above
        } else {
            Visibility::Undeclared
        }
    }

    /// Returns what a node sees at a place, or `None` if that is a folder which is kept from it.
    pub(super) fn find(&self, place: &Place, visibility: Visibility, follows: bool) -> Outcome<Option<Node>> {
        require(visibility != Visibility::Hidden, Errno::NOENT)?;
        let is_declared = visibility != Visibility::Undeclared;
        let target = fs::read_link(&place.spelled).ok().filter(|_| !follows);
        let link = target.map(|target| Node::Link(target.to_string_lossy().into_owned()));
        if link.is_some() && is_declared {
            return Ok(link);
        }
        let metadata = match fs::metadata(&place.spelled) {
            Ok(metadata) => metadata,
            Err(error) if is_declared => return Err(error.into()),
            Err(_) => return fail(Errno::NOENT),
        };
        // Links such as `/etc/mtab` and `/var/run` lead to what is hidden.
        let path = fs::canonicalize(&place.spelled)?.to_string_lossy().into_owned();
        require(!HIDDEN.contains(&find_top(&path)), Errno::NOENT)?;
        if metadata.is_dir() {
            let is_visible = self.classify(&path) != Visibility::Undeclared;
            let folder = Folder {
                path: if is_visible { path } else { place.absolute.clone() },
                on_disk: None,
            };
            return Ok(is_declared.then_some(Node::Directory(folder)));
        }
        // Reading a pipe or a device could block for real.
        require(metadata.is_file(), Errno::NOENT)?;
        Ok(link.or(Some(Node::File(RealFile::wrap(
            path,
            metadata,
            visibility == Visibility::Declared,
        )))))
    }

    pub(super) fn find_folder(&self, path: &str) -> Option<Metadata> {
        fs::metadata(path)
            .ok()
            .filter(|_| self.classify(path) != Visibility::Hidden)
    }

    /// Returns the names in a folder, sorted, each with its inode and its kind as `getdents` gives it.
    pub(super) fn list(&mut self, folder: &str) -> Vec<(String, u64, u8)> {
        let mut entries = Vec::new();
        if self.classify(folder) != Visibility::Declared {
            return Vec::new();
        }
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            entries.extend(
                entry
                    .metadata()
                    .map(|it| (entry.file_name().to_string_lossy().into_owned(), it)),
            );
        }
        entries.retain(|(_, metadata)| metadata.is_file() || metadata.is_dir() || metadata.is_symlink());
        // The real order depends on the real file system.
        entries.sort_by(|(one, _), (other, _)| one.cmp(other));
        let described = entries.into_iter();
        described
            .map(|(name, metadata)| (name, self.number(&metadata), (metadata.mode() >> 12) as u8))
            .collect()
    }

    pub(crate) fn number(&mut self, metadata: &Metadata) -> u64 {
        // The C library takes the inode 0 for a removed entry, and 1 is that of the files which the kernel makes up.
        let next = self.inodes.len() as u64 + 2;
        *self.inodes.entry((metadata.dev(), metadata.ino())).or_insert(next)
    }

    /// Opens a file for the kernel, unless that is done, and tells the host if it is new.
    pub(crate) fn open<'a>(&mut self, real: &'a RealFile, host: &mut dyn Host) -> Outcome<&'a File> {
        if let Some(file) = real.file.get() {
            return Ok(file);
        }
        let file = File::open(&real.path).map_err(limits::pass_on)?;
        limits::require_spare_descriptors(&file)?;
        self.note(&real.path, real.is_declared, host);
        Ok(real.file.get_or_init(|| file))
    }

    pub(crate) fn note(&mut self, path: &str, is_declared: bool, host: &mut dyn Host) {
        if self.noted.insert(path.to_owned()) {
            host.note_real_file(path, is_declared);
        }
    }
}

impl RealFile {
    fn wrap(path: String, metadata: Metadata, is_declared: bool) -> Content {
        Content::Real(Rc::new(Self {
            path,
            metadata,
            is_declared,
            file: OnceCell::new(),
        }))
    }

    /// Returns the executable of which a process is a copy. The host knows of that anyway.
    pub(super) fn of_own_program(path: &str) -> io::Result<Content> {
        Ok(Content::Real(Rc::new(Self {
            path: path.to_owned(),
            metadata: fs::metadata(path)?,
            is_declared: true,
            file: File::open(path)?.into(),
        })))
    }
}
