//! The real files that a node may read. The kernel reads them for it, so no call of a program can change one.
//!
//! A program needs its libraries, certificates and time zones, so it sees the system's folders, and those that its test
//! declares. It must never find the folder in which the real program keeps its data. So elsewhere it sees only plain
//! files, of which the host is told that they were not declared. A confined node does not see those either.
//!
//! A path here is the one that the node sees, unless it is called real. `mounts` translates between the two.

use super::image::ImageFile;
use super::mounts::{LINKS_MAX, Mounts, Resolved};
use super::observation::{Fact, Observation, Observed};
use super::path::{Place, strip_folder};
use super::regular::Content;
use super::status::number_path;
use super::{Folder, Node, checkout};
use crate::host::Host;
use crate::limits;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use squall_base::spelling;
use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::rc::Rc;
use std::sync::{Arc, LazyLock};

const SYSTEM: [&str; 9] = ["usr", "lib", "lib32", "lib64", "bin", "sbin", "etc", "nix", "gnu"];
/// What lies in these would show the real machine, or is none of a node's business.
const HIDDEN: [&str; 4] = ["proc", "sys", "dev", "run"];

/// Returns the entry of the user's home folder that a real path lies in, if its name begins with a dot. Keys and tokens
/// are kept in those.
fn find_private(real: &str) -> Option<&str> {
    static HOME: LazyLock<Option<String>> =
        LazyLock::new(|| std::env::home_dir()?.canonicalize().ok().map(spelling::of_path));
    let below = real.strip_prefix(HOME.as_deref()?)?.strip_prefix("/.")?;
    let rest = below.find('/').map_or(0, |end| below.len() - end);
    Some(&real[..real.len() - rest])
}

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
    pub real_path: String,
    pub metadata: Metadata,
    pub image: Option<ImageFile>,
    is_declared: bool,
    file: OnceCell<File>,
}

#[derive(Clone, Default)]
pub(crate) struct RealFiles {
    /// A node without any sees real paths, times and modes.
    pub mounts: Arc<Mounts>,
    /// Whether the node sees nothing that is undeclared.
    pub is_confined: bool,
    /// Real paths, each with whether it is a folder.
    declared: BTreeMap<String, bool>,
    /// The real paths of the programs that have been started, with all folders and links on the way to them.
    revealed: BTreeSet<String>,
    /// Real inodes differ between machines, so each gets a number when it is first seen.
    inodes: BTreeMap<(u64, u64), u64>,
    /// The real paths of the files of which the host has been told, each with the path that the node has used.
    noted: BTreeMap<String, String>,
    observed: Observed,
    /// The system's folders whose paths are known to have no link.
    plain_folders: RefCell<BTreeSet<String>>,
}

impl RealFiles {
    /// Lets the node see a real path, and all below it.
    pub(crate) fn declare(&mut self, path: &str) {
        let spelled = format!("/{}", squall_fs::normalize(path).join("/"));
        // Programs follow links themselves, and then look at where those lead.
        let resolved = fs::canonicalize(spelling::to_path(path)).map(spelling::of_path);
        for path in [spelled].into_iter().chain(resolved) {
            let is_folder = spelling::to_path(&path).is_dir();
            self.declared.insert(path, is_folder);
        }
    }

    /// Lets the node see the way to a program that it starts. Runtimes resolve their own path, one name at a time.
    pub(crate) fn reveal(&mut self, path: &str) {
        let mut links_left = LINKS_MAX;
        let real = self.mounts.to_real(path);
        let mut paths = Vec::from_iter(real.map(|real| spelling::to_path(&real).into_owned()));
        while let Some(path) = paths.pop() {
            for step in path.ancestors() {
                let (Some(parent), Some(name)) = (step.parent(), step.file_name()) else {
                    continue;
                };
                // A program that has followed the links above this name spells it in the second way.
                let resolved = fs::canonicalize(parent).unwrap_or_else(|_| parent.to_owned());
                for way in [step, &resolved.join(name)] {
                    let names = squall_fs::normalize(&spelling::of_path(way)).join("/");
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
        let real = self.mounts.to_real(path);
        let visibility = real.map_or(Visibility::Hidden, |real| self.classify_real(path, &real));
        if visibility != Visibility::Declared && self.mounts.is_above_mount(path) {
            return Visibility::Above;
        }
        visibility
    }

    fn classify_real(&self, path: &str, real: &str) -> Visibility {
        // A script in the home folder declares that folder, and does not mean `.ssh`.
        let private = find_private(real).filter(|_| self.is_confined);
        let declared = self.declared.iter();
        let mut declared = declared.filter(|(it, _)| private.is_none_or(|entry| strip_folder(it, entry).is_some()));
        // A project may lie in `/run/media` or `/dev/shm`.
        if HIDDEN.contains(&find_top(real)) && !self.mounts.is_in_mount(path) || self.is_cache(path) {
            Visibility::Hidden
        } else if is_in_system_folder(real) || declared.clone().any(|(it, _)| strip_folder(real, it).is_some()) {
            Visibility::Declared
        } else if self.revealed.contains(real)
            || declared.any(|(it, is_folder)| *is_folder && strip_folder(it, real).is_some())
        {
            Visibility::Above
        } else {
            Visibility::Undeclared
        }
    }

    /// Returns whether the node must not see how this copy of a file differs from others.
    fn is_of_checkout(&self, path: &str) -> bool {
        !self.mounts.is_empty() && !is_in_system_folder(path)
    }

    fn is_cache(&self, path: &str) -> bool {
        self.is_of_checkout(path) && checkout::is_cache(path)
    }

    /// Returns the mode that the node sees.
    pub(super) fn show_mode(&self, path: &str, metadata: &Metadata) -> u32 {
        if self.is_of_checkout(path) {
            return checkout::show_mode(metadata);
        }
        metadata.mode()
    }

    /// Returns the time of a file's last change that the node sees, in seconds since 1970.
    pub(super) fn show_time(&self, path: &str, metadata: &Metadata) -> u64 {
        if self.is_of_checkout(path) {
            return checkout::find_time(path, metadata);
        }
        metadata.mtime().try_into().unwrap_or(0)
    }

    /// Returns the path by which the node knows a real one, such as that of a mapping.
    pub(super) fn show_path(&self, real: &str) -> String {
        let noted = self.noted.get(real).cloned();
        noted
            .or_else(|| self.mounts.to_seen(real))
            .unwrap_or_else(|| real.to_owned())
    }

    /// Returns a path without links, and its real one.
    pub(crate) fn locate(&self, path: &str, follows: bool) -> io::Result<(String, String)> {
        let path = self.resolve(path, follows)?.path;
        let real = self.mounts.to_real(&path).ok_or(Errno::NOENT)?;
        Ok((path, real))
    }

    /// See [`Mounts::resolve`]. An interpreter looks for thousands of files in a few folders of the system as it
    /// starts, so the way to each of those is walked only once.
    fn resolve(&self, path: &str, follows: bool) -> io::Result<Resolved> {
        let Some((folder, name)) = path.rsplit_once('/').filter(|(folder, _)| is_in_system_folder(folder)) else {
            return self.mounts.resolve_below("", path, follows);
        };
        if self.plain_folders.borrow().contains(folder) {
            return self.mounts.resolve_below(folder, name, follows);
        }
        // The final slash demands a folder.
        if self.mounts.resolve(&format!("{folder}/"), true)? == folder {
            self.plain_folders.borrow_mut().insert(folder.to_owned());
        }
        self.mounts.resolve_below("", path, follows)
    }

    fn read_link(&self, path: &str) -> Option<Node> {
        let (path, real) = self.locate(path, false).ok()?;
        if self.is_confined && self.classify(&path) == Visibility::Undeclared {
            return None;
        }
        let target = spelling::of_path(fs::read_link(spelling::to_path(&real)).ok()?);
        Some(Node::Link(self.mounts.show_target(target)))
    }

    /// Returns what a node sees at a place, or `None` if that is a folder which is kept from it.
    pub(super) fn find(
        &self,
        place: &Place,
        visibility: Visibility,
        follows: bool,
        host: &mut dyn Host,
    ) -> Outcome<Option<Node>> {
        require(visibility != Visibility::Hidden, Errno::NOENT)?;
        let is_declared = visibility != Visibility::Undeclared;
        let link = if follows { None } else { self.read_link(&place.spelled) };
        if link.is_some() && is_declared {
            return Ok(link);
        }
        let Resolved { path, metadata } = match self.resolve(&place.spelled, true) {
            Ok(resolved) => resolved,
            Err(error) if is_declared => return Err(error.into()),
            Err(_) => return fail(Errno::NOENT),
        };
        if self.mounts.is_above_mount(&path) {
            return Ok(Some(Node::Directory(Folder { path, on_disk: None })));
        }
        // Links such as `/etc/mtab` and `/var/run` lead to what is hidden.
        let of_target = self.classify(&path);
        require(of_target != Visibility::Hidden, Errno::NOENT)?;
        let real_path = self.mounts.to_real(&path).expect("a path without a real one is hidden");
        let metadata = metadata.map_or_else(|| fs::metadata(spelling::to_path(&real_path)), Ok)?;
        // Where a path ends counts, since a link in a declared folder may lead anywhere.
        let is_refused = self.is_confined && of_target == Visibility::Undeclared;
        if metadata.is_dir() {
            if is_refused && is_declared {
                host.note_refusal(&real_path);
            }
            let is_visible = of_target != Visibility::Undeclared;
            let folder = Folder {
                path: if is_visible { path } else { place.absolute.clone() },
                on_disk: None,
            };
            return Ok((is_declared && !is_refused).then_some(Node::Directory(folder)));
        }
        // Reading a pipe or a device could block for real.
        require(metadata.is_file(), Errno::NOENT)?;
        if is_refused {
            host.note_refusal(&real_path);
            return fail(Errno::NOENT);
        }
        let file = RealFile {
            path,
            real_path,
            metadata,
            image: None,
            is_declared: visibility == Visibility::Declared,
            file: OnceCell::new(),
        };
        Ok(link.or(Some(Node::File(Content::Real(Rc::new(file))))))
    }

    /// Returns the facts of a real folder. One above a mount has none, since they depend on where the mounted one lies.
    pub(super) fn find_folder(&self, path: &str) -> Option<Metadata> {
        if self.classify(path) == Visibility::Hidden || self.mounts.is_above_mount(path) {
            return None;
        }
        let Resolved { path, metadata } = self.resolve(path, true).ok()?;
        metadata.or_else(|| fs::metadata(spelling::to_path(&self.mounts.to_real(&path)?)).ok())
    }

    /// Returns the names in a folder, sorted, each with its inode and its kind as `getdents` gives it.
    pub(super) fn list(&mut self, folder: &str, host: &mut dyn Host) -> Vec<(String, u64, u8)> {
        if self.classify(folder) != Visibility::Declared {
            return Vec::new();
        }
        let Ok((path, real)) = self.locate(folder, true) else {
            return Vec::new();
        };
        // The node can create a folder of its own in the place of a link that leads out.
        if self.is_confined && self.classify(&path) != Visibility::Declared {
            return Vec::new();
        }
        let mut entries = Vec::new();
        for entry in fs::read_dir(spelling::to_path(&real)).into_iter().flatten().flatten() {
            let name = spelling::of_path(entry.file_name());
            let path = [path.trim_end_matches('/'), "/", &name].concat();
            if let Ok(metadata) = entry.metadata()
                && (metadata.is_file() || metadata.is_dir() || metadata.is_symlink())
                && !self.is_cache(&path)
            {
                entries.push((name, path, Box::new(metadata)));
            }
        }
        // The real order depends on the real file system.
        entries.sort_by(|(one, ..), (other, ..)| one.cmp(other));
        let names = entries.iter().map(|(name, ..)| name.clone()).collect();
        self.observe(folder, Fact::Listed(names), host);
        let described = entries.into_iter();
        described
            .map(|(name, path, metadata)| (name, self.number(&path, &metadata), (metadata.mode() >> 12) as u8))
            .collect()
    }

    pub(crate) fn number(&mut self, path: &str, metadata: &Metadata) -> u64 {
        let next = if self.mounts.is_empty() {
            // The C library takes the inode 0 for a removed entry, and 1 is that of the kernel's own files.
            self.inodes.len() as u64 + 2
        } else {
            // A count would change with each unrelated file in a listed folder.
            number_path(path)
        };
        *self.inodes.entry((metadata.dev(), metadata.ino())).or_insert(next)
    }

    /// Opens a file for the kernel, unless that is done, and tells the host if it is new.
    pub(crate) fn open<'a>(&mut self, real: &'a RealFile, host: &mut dyn Host) -> Outcome<&'a File> {
        if let Some(file) = real.file.get() {
            return Ok(file);
        }
        let file = File::open(spelling::to_path(&real.real_path)).map_err(limits::pass_on)?;
        limits::require_spare_descriptors(&file)?;
        if let Some(image) = &real.image {
            if image.program.is_none() {
                self.note_mounted(&real.real_path, host);
            }
            self.name_file_of_image(&real.real_path, &real.path);
        }
        self.note(&real.path, &real.real_path, real.is_declared, host);
        Ok(real.file.get_or_init(|| file))
    }

    /// Records the path by which the node knows a file of the cache of images. The host is not told of such a file,
    /// since the image's digest covers it.
    pub(crate) fn name_file_of_image(&mut self, real: &str, path: &str) {
        self.noted.entry(real.to_owned()).or_insert_with(|| path.to_owned());
    }

    /// Tells the host that a file of a real folder has been read through a volume.
    pub(super) fn note_mounted(&mut self, real: &str, host: &mut dyn Host) {
        if !self.noted.contains_key(real) {
            host.note_real_file(real, true);
            let seen = self.mounts.to_seen(real).unwrap_or_else(|| real.to_owned());
            self.observe(&seen, Fact::Read, host);
        }
    }

    pub(super) fn note(&mut self, path: &str, real: &str, is_declared: bool, host: &mut dyn Host) {
        if !self.noted.contains_key(real) {
            self.noted.insert(real.to_owned(), path.to_owned());
            host.note_real_file(real, is_declared);
            self.observe(path, Fact::Read, host);
        }
    }

    /// Tells the host what the node has found at a path, if anything.
    pub(super) fn observe_node(&mut self, path: &str, node: Option<&Node>, host: &mut dyn Host) {
        let fact = match node {
            Some(Node::File(Content::Real(file))) => Fact::File {
                real: file.real_path.clone(),
                bytes: file.metadata.len(),
                mode: self.show_mode(&file.path, &file.metadata) & !libc::S_IFMT,
                modified: self.show_time(&file.path, &file.metadata),
            },
            Some(Node::Link(target)) => Fact::Link(target.clone()),
            Some(_) => Fact::Folder,
            None => Fact::Missing,
        };
        self.observe(path, fact, host);
    }

    fn observe(&mut self, path: &str, fact: Fact, host: &mut dyn Host) {
        if !self.mounts.is_empty() && self.observed.note(path, &fact) {
            let seen = path.to_owned();
            let real = self.mounts.to_real(path).unwrap_or_else(|| seen.clone());
            host.observe(Observation { seen, real, fact });
        }
    }
}

impl RealFile {
    pub(super) fn of_image(path: String, real_path: String, metadata: Metadata, image: ImageFile) -> Self {
        Self {
            path,
            real_path,
            metadata,
            image: Some(image),
            is_declared: true,
            file: OnceCell::new(),
        }
    }

    /// Returns the executable of which a process is a copy. The host knows of that anyway.
    pub(super) fn of_own_program(path: &str) -> io::Result<Content> {
        Ok(Content::Real(Rc::new(Self {
            path: path.to_owned(),
            real_path: path.to_owned(),
            metadata: fs::metadata(spelling::to_path(path))?,
            image: None,
            is_declared: true,
            file: File::open(spelling::to_path(path))?.into(),
        })))
    }
}
