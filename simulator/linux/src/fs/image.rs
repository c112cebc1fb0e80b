//! The files of a process in a container. Its image is a part of the simulated disk, which has all names and links.
//! Only the content of an unchanged file is real, so that Linux can map and start it like an installed one.

use super::path::{Place, strip_folder};
use super::real::RealFile;
use super::regular::Content;
use super::{Folder, Found, Node, Vfs};
use crate::container::Root;
use crate::host::{End, Limit};
use crate::limits;
use crate::outcome::{Outcome, fail, require};
use rustix::io::Errno;
use simulator::internal::volume::VOLUME_BYTES_MAX;
use squall_base::spelling;
use squall_fs::{Entry, Files, Handle, LowerFile, MountTable, Opening};
use std::fs::{self, Metadata};
use std::rc::Rc;

/// The files of `/etc` that a container's runtime provides. The others are the image's, or missing.
pub const PROVIDED_FILES: [&str; 3] = ["hosts", "hostname", "resolv.conf"];

/// What a real file has if it is the content of an image's file.
pub(crate) struct ImageFile {
    /// The file on the simulated disk.
    pub handle: Handle,
    /// The real path of its copy for `execve`, if it names a loader. A file of a real folder has none.
    pub program: Option<String>,
}

impl Vfs<'_> {
    /// Returns whether something on the disk comes from an image, and holds nothing that a program has written.
    pub(crate) fn is_of_image(&self, node: &Node) -> bool {
        node.entry().is_some_and(|entry| self.view_files().is_pristine(&entry))
    }

    /// Returns the root of the calling process, if that is in a container.
    pub(crate) fn root(&self) -> Option<&Root> {
        self.kernel.processes[self.kernel.threads[self.thread].pid]
            .root
            .as_ref()
    }

    pub(super) fn mounts(&self) -> &MountTable {
        &self.kernel.processes[self.kernel.threads[self.thread].pid].mounts
    }

    /// Returns the files as the calling process sees them, for an operation that takes a path.
    pub(super) fn view_files(&self) -> Files {
        self.kernel.view_files().with_mounts(self.mounts().clone())
    }

    /// Returns whether the caller may see what the real machine has at a path.
    pub(crate) fn sees_real(&self, path: &str) -> bool {
        !self.mounts().is_in_volume(path)
            && self.root().is_none_or(|root| {
                root.shared_folder
                    .as_ref()
                    .is_some_and(|it| strip_folder(path, it).is_some())
            })
    }

    /// Returns whether a path is one that the kernel makes up for other processes, but not in a container.
    pub(super) fn leaves_to_image(&self, place: &Place) -> bool {
        let name = place.absolute.strip_prefix("/etc/");
        self.root().is_some() && name.is_some_and(|name| !PROVIDED_FILES.contains(&name) && name != "mtab")
    }

    /// Finds what a container sees of the real machine: its shared folder, like a bind mount, and the way there.
    pub(super) fn find_shared(&mut self, place: &Place, follows: bool) -> Outcome<Found> {
        let Some(folder) = self.root().and_then(|root| root.shared_folder.clone()) else {
            return fail(Errno::NOENT);
        };
        if strip_folder(&folder, &place.absolute).is_some_and(|rest| !rest.is_empty()) {
            let path = place.absolute.clone();
            let node = Node::Directory(Folder {
                path: path.clone(),
                on_disk: None,
            });
            return Ok(Found { node, path });
        }
        require(self.sees_real(&place.absolute), Errno::NOENT)?;
        // The real machine must see no `..` of the container's, and no real link may lead out of the folder.
        let place = Place::new(&Folder::root(), &place.absolute)?;
        let resolved = self.kernel.files.real.mounts.resolve(&place.absolute, follows);
        require(resolved.ok().is_none_or(|path| self.sees_real(&path)), Errno::NOENT)?;
        self.find_real(&place, follows)
    }

    /// Replaces a file that is still as its image has it by its real content. Returns whether it is one.
    pub(super) fn open_lower(&self, found: &mut Found) -> Outcome<bool> {
        let Node::File(Content::Disk(handle)) = &found.node else {
            return Ok(false);
        };
        let Some(lower) = self.kernel.view_files().find_lower(handle) else {
            return Ok(false);
        };
        let metadata = check_cached(&lower)?;
        let image = ImageFile {
            handle: handle.unpinned(),
            program: lower.program,
        };
        let file = RealFile::of_image(found.path.clone(), lower.content, metadata, image);
        found.node = Node::File(Content::Real(Rc::new(file)));
        Ok(true)
    }

    /// Moves the content of an image's file to the simulated disk, before its first change.
    pub(crate) fn copy_up(&mut self, file: &Handle) -> Outcome<()> {
        let files = self.kernel.view_files();
        let Some(lower) = files.find_lower(file) else {
            return Ok(());
        };
        if lower.len > VOLUME_BYTES_MAX {
            let advice = "it changes a file of its image that is larger than a simulated disk. Use a smaller file";
            return Err(End::Exceeded(Limit::Memory, advice.to_owned()).into());
        }
        check_cached(&lower)?;
        if lower.program.is_none() {
            self.kernel.files.real.note_mounted(&lower.content, self.host);
        }
        let content = fs::read(spelling::to_path(&lower.content)).map_err(limits::pass_on)?;
        files.copy_up(file, &content);
        Ok(())
    }

    /// Gives the disk a copy of a file that the runtime provides, before its first change. Entry scripts add hosts.
    pub(super) fn copy_up_provided(&mut self, place: &Place) -> Outcome<()> {
        let is_provided = place
            .absolute
            .strip_prefix("/etc/")
            .is_some_and(|name| PROVIDED_FILES.contains(&name));
        if self.root().is_none() || !is_provided || !matches!(self.find_on_disk(place), Ok(None)) {
            return Ok(());
        }
        let Node::File(Content::Text(text)) = self.look_beyond_disk(place, true)?.node else {
            return Ok(());
        };
        let how = Opening {
            creates: true,
            ..Opening::default()
        };
        self.change_disk(async |files| match files.open(place.base, &place.path, how).await? {
            Entry::File(file) => files.write_all(&file, Some(0), text.to_vec()).await.map(drop),
            Entry::Directory(_) => Ok(()),
        })
    }

    /// Returns the content that a new mapping must show. That of a real file never changes, so a volume's file is
    /// copied up first for a mapping that `sees_changes`, which another job may make at any time.
    pub(crate) fn find_mapped_content(&mut self, content: Content, sees_changes: bool) -> Outcome<Content> {
        if let Content::Real(real) = &content
            && let Some(image) = &real.image
            && sees_changes
            && self.mounts().is_in_volume(&real.path)
        {
            self.copy_up(&image.handle)?;
        }
        Ok(match self.find_copy(&content) {
            // A reader of a lower file does not keep it alive, but a mapping must.
            Some(Content::Disk(handle)) => Content::Disk(self.reopen(&handle)),
            _ => content,
        })
    }

    /// Returns the file on the simulated disk, if `content` is that of an image, and has been copied up since it was
    /// opened. A reader must see the changes.
    pub(super) fn find_copy(&self, content: &Content) -> Option<Content> {
        let Content::Real(real) = content else { return None };
        let handle = &real.image.as_ref()?.handle;
        let is_copied = self.kernel.view_files().find_lower(handle).is_none();
        is_copied.then(|| Content::Disk(handle.clone()))
    }
}

/// Ends the run if something has removed or cut a file of the cache. The program must not be blamed for that.
fn check_cached(lower: &LowerFile) -> Result<Metadata, End> {
    match fs::metadata(spelling::to_path(&lower.content)) {
        Ok(metadata) if metadata.len() == lower.len => Ok(metadata),
        _ if lower.program.is_none() => Err(End::Unreadable(format!(
            "{} is in `volumes`, and has changed since Squall has started. Leave it alone during a run, or mount less",
            squall_base::plain::line(&lower.content)
        ))),
        _ => Err(End::Unreadable(format!(
            "{} is missing or changed in the cache of images. Remove that cache, and Squall unpacks the image again",
            squall_base::plain::line(&lower.content)
        ))),
    }
}
