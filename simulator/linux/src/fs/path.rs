//! Finds what a path means: something on the simulated disk, a file that the kernel makes up, or a real one.

use super::real::Visibility;
use super::regular::Content;
use super::{Folder, Found, Node, Vfs, proc};
use crate::outcome::{Effect, Outcome, SyscallError, fail, require};
use rustix::io::Errno;
use squall_fs::{Directory, Entry, FileError, Files, normalize};

pub(crate) use squall_fs::strip_folder;

/// A path, in the forms that each place of files needs.
#[derive(Clone)]
pub(crate) struct Place {
    /// On the simulated disk, `path` starts at this directory.
    pub base: Directory,
    pub path: String,
    /// From the root, as it was spelled. On the real machine, `..` after a link leads elsewhere than in `absolute`.
    pub spelled: String,
    /// From the root, without `.` and `..`.
    pub absolute: String,
    pub is_given_absolute: bool,
}

impl Place {
    /// `folder` is where `path` starts if it is relative.
    pub(crate) fn new(folder: &Folder, path: &str) -> Outcome<Self> {
        // path_resolution(7): an empty path gives `ENOENT`.
        require(!path.is_empty(), Errno::NOENT)?;
        let is_given_absolute = path.starts_with('/');
        let spelled = if is_given_absolute {
            path.to_owned()
        } else {
            format!("{}/{path}", folder.path.trim_end_matches('/'))
        };
        // Start from the folder itself where that is possible, since it may have been removed. `..` cannot lead above.
        let is_below = !is_given_absolute && !path.split('/').any(|name| name == "..");
        let (base, path) = match folder.on_disk.filter(|_| is_below) {
            Some(directory) => (directory, path.to_owned()),
            None => (Directory::ROOT, spelled.clone()),
        };
        Ok(Self {
            base,
            path,
            absolute: if is_normal(&spelled) {
                spelled.clone()
            } else {
                format!("/{}", normalize(&spelled).join("/"))
            },
            spelled,
            is_given_absolute,
        })
    }

    pub(crate) fn parent(&self) -> &str {
        match self.absolute.rsplit_once('/') {
            Some(("", _)) | None => "/",
            Some((parent, _)) => parent,
        }
    }
}

/// Returns whether an absolute path has only names, as most have.
fn is_normal(path: &str) -> bool {
    path.split('/').skip(1).all(|name| !matches!(name, "" | "." | ".."))
}

/// Returns whether a path ends like that of a list of a process's mappings.
pub(crate) fn shows_mappings(path: &str) -> bool {
    path.ends_with("/maps") || path.ends_with("/smaps")
}

impl Found {
    pub(crate) fn on_disk(entry: Entry, place: &Place) -> Self {
        let path = place.absolute.clone();
        let node = match entry {
            Entry::File(handle) => Node::File(Content::Disk(handle)),
            Entry::Directory(directory) => Node::Directory(Folder {
                path: path.clone(),
                on_disk: Some(directory),
            }),
        };
        Self { node, path }
    }
}

impl Vfs<'_> {
    /// Replaces the symbolic links of the simulated disk in a path, since they may lead to other places of files. The
    /// last name stays unless it `follows` links.
    pub(crate) fn expand(&self, place: Place, follows: bool) -> Outcome<Place> {
        let place = self.unalias(place)?;
        match self.view_files().expand(place.base, &place.path, follows)? {
            Some(path) => self.unalias(Place::new(&Folder::root(), &path)?),
            None => Ok(place),
        }
    }

    /// Replaces the real path of a mounted folder by its fixed one, so that the simulated disk has only that.
    fn unalias(&self, place: Place) -> Outcome<Place> {
        let fixed = self.kernel.files.real.mounts.unalias_spelled(&place.spelled);
        // In a container, that path belongs to the image.
        let Some(path) = fixed.filter(|_| self.root().is_none()) else {
            return Ok(place);
        };
        Ok(Place {
            is_given_absolute: place.is_given_absolute,
            ..Place::new(&Folder::root(), &path)?
        })
    }

    /// Opens an entry of the simulated disk, which may be a link. Returns `None` if there is none.
    pub(crate) fn find_on_disk(&self, place: &Place) -> Outcome<Option<Found>> {
        match self.view_files().find(place.base, &place.path, false) {
            Err(FileError::NotFound) => Ok(None),
            entry => Ok(Some(Found::on_disk(entry?, place))),
        }
    }

    /// Finds what a thread sees at a place. Unless it `follows` links, the last name may be one.
    pub(crate) fn look_up(&mut self, place: &Place, follows: bool) -> Outcome<Found> {
        // path_resolution(7): a final slash makes a link be followed, and demands a directory.
        let place = &self.expand(place.clone(), follows || place.spelled.ends_with('/'))?;
        if let Some(mut found) = self.find_on_disk(place).transpose() {
            let is_lower = found.as_mut().map_or(Ok(false), |found| self.open_lower(found))?;
            // An image's programs and libraries are no more of a scheduling point than installed ones.
            self.effect.raise_to(if is_lower {
                Effect::Private
            } else {
                Effect::SeenByOthers
            });
            return found;
        }
        let found = self.look_beyond_disk(place, follows)?;
        require(
            !place.spelled.ends_with('/') || matches!(found.node, Node::Directory(_)),
            Errno::NOTDIR,
        )?;
        Ok(found)
    }

    /// The same, for a place at which the simulated disk has nothing.
    pub(crate) fn look_beyond_disk(&mut self, place: &Place, follows: bool) -> Outcome<Found> {
        require(!self.leaves_to_image(place), Errno::NOENT)?;
        // A volume hides the real files too.
        require(!self.mounts().is_in_volume(&place.absolute), Errno::NOENT)?;
        if let Some(found) = proc::find(self.kernel, self.thread, &place.absolute, follows) {
            // The C library finds the main thread's stack there. How many mappings there are depends on the machine.
            if found.is_ok() && proc::is_kernels(&place.absolute) && shows_mappings(&place.absolute) {
                self.effect.raise_to(Effect::Private);
            }
            return found;
        }
        if self.root().is_some() {
            return self.find_shared(place, follows);
        }
        self.find_real(place, follows)
    }

    pub(super) fn find_real(&mut self, place: &Place, follows: bool) -> Outcome<Found> {
        let real = &mut self.kernel.files.real;
        let visibility = real.classify(&place.absolute);
        if visibility == Visibility::Undeclared {
            let real_path = real.mounts.to_real(&place.absolute).unwrap_or_default();
            let real_parent = real_path.rsplit_once('/').map_or("", |(parent, _)| parent);
            // A relative path means the node's own files. A folder stays its own even if a crash has undone it.
            let is_own = matches!(place.parent(), "/" | "/tmp")
                || matches!(real_parent, "" | "/tmp")
                || self.kernel.files.volume.knows(place.parent());
            // People put a program's libraries into `/tmp`, too.
            if place.is_given_absolute && real_parent == "/tmp" && real.find_folder(&place.absolute).is_some() {
                self.kernel.gaps.note_hidden(&place.absolute);
            }
            if !place.is_given_absolute || is_own {
                // In another checkout, a file above `{here}` may be there.
                if real_path != place.absolute {
                    real.observe_node(&place.absolute, None, self.host);
                }
                return fail(Errno::NOENT);
            }
        }
        let found = real.find(place, visibility, follows, self.host);
        let node = found.as_ref().ok().and_then(Option::as_ref);
        real.observe_node(&place.absolute, node, self.host);
        let Some(node) = found? else {
            self.kernel.gaps.note_hidden(&place.absolute);
            return fail(Errno::NOENT);
        };
        // How many real files a program looks at depends on the real machine.
        self.effect.raise_to(Effect::Private);
        Ok(Found {
            node,
            path: place.absolute.clone(),
        })
    }

    /// Returns the target of a symbolic link on the simulated disk.
    pub(crate) fn read_link(&self, entry: &Entry) -> Option<String> {
        self.kernel.view_files().read_link(entry).ok()
    }

    /// Gives the disk a folder as if it had always had one there. No crash can undo that.
    pub(crate) fn adopt_folder(&mut self, place: Place) -> Outcome<()> {
        let path = self.expand(place, true)?.absolute;
        self.kernel
            .on_disk(self.host, async |files| files.adopt_directories(&path).await)
    }

    /// Carries out an operation that makes something new at a place. If the node sees its folder, but the simulated
    /// disk lacks that, the disk first gets one of that name.
    pub(crate) fn create_on_disk<T>(
        &mut self,
        place: &Place,
        work: impl AsyncFn(&Files) -> Result<T, FileError>,
    ) -> Outcome<T> {
        match self.change_disk(&work) {
            Err(SyscallError::Failed(Errno::NOENT)) => {}
            result => return result,
        }
        let parent = Place::new(&Folder::root(), place.parent())?;
        // If the disk has the folder after all, something else was missing, such as the source of a link.
        require(self.find_on_disk(&parent)?.is_none(), Errno::NOENT)?;
        let found = self.look_beyond_disk(&parent, true)?;
        require(matches!(found.node, Node::Directory(_)), Errno::NOTDIR)?;
        require(!proc::is_kernels(&parent.absolute), Errno::ACCESS)?;
        self.change_disk(async |files| files.adopt_directories(&parent.absolute).await)?;
        self.change_disk(work)
    }
}
