//! A task's view of its node's files. What only looks is answered at once. What changes something, or may meet a fault,
//! goes through the task's [`Device`], and only a sync takes simulated time.

mod routing;

use crate::device::Device;
use crate::model::{FileSystem, Layout, Lenders, LowerFile, LowerTree, NewFile, Volume, find_loan, is_shared, lock};
use crate::mounts::MountTable;
use crate::{
    Directory, Entry, Extent, FileError, FileTime, Handle, Inode, Listed, Opening, REGULAR, Renaming, Result, Status,
};
use routing::Route;
use simulator::LocalTime;
use simulator::internal::volume::Drive;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, MutexGuard};

/// Only a machine's own user gets access to the files of its host, which satisfies programs that guard their keys.
const PLAIN_MODE: u32 = 0o600;
const PROGRAM_MODE: u32 = 0o700;

#[derive(Clone, Debug)]
pub struct Files {
    pub device: Device,
    volume: Volume,
    shared: Option<Volume>,
    lenders: Lenders,
    /// Whether it is that of the host, and of no program.
    is_of_host: bool,
    now: LocalTime,
    is_spared: bool,
    pub(crate) mounts: MountTable,
}

/// Looking.
impl Files {
    pub fn new(volume: &Volume) -> Self {
        Self {
            device: Device::default(),
            volume: volume.clone(),
            now: LocalTime::ZERO,
            is_spared: false,
            shared: None,
            lenders: Lenders::default(),
            is_of_host: false,
            mounts: MountTable::default(),
        }
    }

    /// Makes this view record `now` as the time of its changes.
    #[must_use]
    pub fn at(self, now: LocalTime) -> Self {
        Self { now, ..self }
    }

    /// Makes this the view of a program that `is_spared`: no fault reaches the files that it creates or writes to.
    #[must_use]
    pub fn spared(self, is_spared: bool) -> Self {
        Self { is_spared, ..self }
    }

    /// Makes `root` what [`Directory::ROOT`] and absolute paths mean in this view. See [`Volume::mount`].
    #[must_use]
    pub fn within(self, root: Directory) -> Self {
        self.with_mounts(MountTable::of_root(root))
    }

    /// Gives this view the root and the volumes of another.
    #[must_use]
    pub fn with_mounts(self, mounts: MountTable) -> Self {
        Self { mounts, ..self }
    }

    /// Lets this view reach the [shared](Volume::for_sharing) file system too.
    #[must_use]
    pub fn sharing(self, shared: Option<&Volume>) -> Self {
        let shared = shared.cloned();
        Self { shared, ..self }
    }

    /// Lets this view reach the volumes that nodes have lent.
    #[must_use]
    pub fn borrowing(self, lenders: Lenders) -> Self {
        Self { lenders, ..self }
    }

    /// Makes this the view of the host, whose changes meet no fault, are durable at once, and save no others.
    #[must_use]
    pub fn of_host(self) -> Self {
        Self {
            is_of_host: true,
            ..self
        }
    }

    pub fn mounts(&self) -> &MountTable {
        &self.mounts
    }

    pub(crate) fn find_volume(&self, is_shared: bool, loan: Option<u32>) -> &Volume {
        let lender = loan.and_then(|loan| self.lenders.find(loan));
        self.shared
            .as_ref()
            .filter(|_| is_shared)
            .or(lender)
            .unwrap_or(&self.volume)
    }

    fn find_owner(&self, inode: Inode) -> &Volume {
        self.find_volume(is_shared(inode), find_loan(inode))
    }

    fn is_own(&self, inode: Inode) -> bool {
        Arc::ptr_eq(&self.find_owner(inode).0, &self.volume.0)
    }

    /// Returns whether an extent lies on another disk than its machine's, where all its changes are durable at once.
    pub fn is_remote(&self, extent: &Extent) -> bool {
        !self.is_own(extent.inode())
    }

    /// Returns the file system that has an inode.
    pub(crate) fn look(&self, inode: Inode) -> MutexGuard<'_, FileSystem> {
        let mut files = lock(&self.find_owner(inode).0);
        files.root = self.mounts.root();
        files
    }

    /// Returns what an image has in one of its directories, as a tree of its own.
    pub fn cut_lower(&self, directory: Directory) -> Option<LowerTree> {
        self.look(directory.0).cut_lower(directory)
    }

    /// Returns where the content of a file is, if that is still its image's. Such a file cannot be read or written
    /// here.
    pub fn find_lower(&self, file: &Handle) -> Option<LowerFile> {
        self.look(file.inode()).find_lower(file.inode())
    }

    /// Gives a lower file its content, so that it can be changed. That is no operation of the disk.
    pub fn copy_up(&self, file: &Handle, bytes: &[u8]) {
        self.look(file.inode()).copy_up(file.inode(), bytes);
    }

    /// Returns whether an entry comes from an image, and holds nothing that a program has written.
    pub fn is_pristine(&self, entry: &Entry) -> bool {
        self.look(entry.inode()).is_pristine(entry.inode())
    }

    /// Opens what exists at a path. Unless it `follows` links, that may be one.
    pub fn find(&self, base: Directory, path: &str, follows: bool) -> Result<Entry> {
        if !self.mounts.has_volumes() {
            return self.look(base.0).find(base, path, follows);
        }
        let Route { base, path, .. } = self.route(base, path, follows || path.ends_with('/'))?;
        self.look(base.0).find(base, &path, false)
    }

    /// Returns a path from the root that has no symbolic links of this disk, or `None` if `path` has none either. The
    /// last name stays unless it `follows` links. What the path leads to need not exist.
    pub fn expand(&self, base: Directory, path: &str, follows: bool) -> Result<Option<String>> {
        if self.mounts.has_volumes() {
            return self.expand_across(base, path, follows);
        }
        self.look(base.0).expand(base, path, follows)
    }

    /// Returns the target of a symbolic link.
    pub fn read_link(&self, entry: &Entry) -> Result<String> {
        let files = self.look(entry.inode());
        files
            .target_of(entry.inode())
            .map(str::to_owned)
            .ok_or(FileError::Invalid)
    }

    /// Returns another description of an open file.
    pub fn reopen(&self, file: &Handle) -> Handle {
        self.look(file.inode()).open_file(file.inode())
    }

    pub fn status(&self, entry: &Entry) -> Status {
        self.look(entry.inode()).status(entry.inode())
    }

    pub fn measure(&self, file: &Handle) -> u64 {
        self.look(file.inode()).status(file.inode()).len
    }

    /// Returns the first part of a file that has room on the disk, from `offset` on.
    pub fn find_data(&self, file: &Handle, offset: u64) -> Option<Range<u64>> {
        self.look(file.inode()).content(file.inode())?.find_data(offset)
    }

    /// Calls `visit` with the offset and the bytes of each page that may hold anything but zeros.
    pub fn visit_pages(&self, file: &Handle, visit: impl FnMut(u64, &[u8])) {
        if let Some(content) = self.look(file.inode()).content(file.inode()) {
            content.visit_pages(visit);
        }
    }

    /// Returns the cached pages that overlap `range`, by their offsets, without copying them. The others are zeros.
    pub fn share_pages(&self, file: &Handle, range: &Range<u64>) -> BTreeMap<u64, Arc<crate::Page>> {
        let files = self.look(file.inode());
        let content = files.content(file.inode());
        content.map(|it| it.share_pages(range)).unwrap_or_default()
    }

    /// Returns the first `most` names of a directory that come after the position `after`.
    pub fn list(&self, directory: Directory, after: u64, most: usize) -> Vec<Listed> {
        if self.mounts.has_point_in(directory) {
            return self.list_with_points(directory, after, most);
        }
        self.look(directory.0).list(directory, after, most)
    }

    /// Sets those times that are given.
    pub fn set_times(&self, entry: &Entry, accessed: Option<FileTime>, modified: Option<FileTime>) {
        self.look(entry.inode())
            .set_times(entry.inode(), accessed, modified, self.now);
    }
}

/// Changing names.
impl Files {
    /// Has `work` done on the file system that has `inode`.
    async fn ask<T: Send + 'static>(
        &self,
        inode: Inode,
        work: impl FnOnce(&mut FileSystem, &mut dyn Drive) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let Self { now, is_spared, .. } = *self;
        if is_shared(inode) {
            let mut files = self.look(inode);
            files.now = now;
            return files.operate_at_once(work);
        } else if self.is_of_host || !self.is_own(inode) {
            let mut files = self.look(inode);
            files.now = now;
            return files.operate_from_outside(is_spared, work);
        }
        let root = self.mounts.root();
        let timed = move |files: &mut FileSystem, drive: &mut dyn Drive| {
            files.now = now;
            files.root = root;
            files.operate(is_spared, drive, work)
        };
        self.device.ask(&self.volume, timed).await
    }

    /// Opens the file or directory at `path`, and creates or truncates a file if `how` says so.
    pub async fn open(&self, base: Directory, path: &str, how: Opening) -> Result<Entry> {
        let has_slash = path.ends_with('/');
        let follows = if how.creates {
            !how.stops_at_link && !how.is_exclusive && !has_slash
        } else {
            !how.stops_at_link || has_slash
        };
        let Route { base, path, .. } = self.route(base, path, follows)?;
        self.ask(base.0, move |files, drive| files.open(base, &path, how, drive))
            .await
    }

    /// Creates a file that has no name, but may be given one on the file system of `directory`.
    pub async fn create_nameless(&self, directory: Directory, mode: u32) -> Result<Handle> {
        self.ask(directory.0, move |files, _| Ok(files.create_nameless(mode)))
            .await
    }

    pub async fn create_directory(&self, base: Directory, path: &str, mode: u32) -> Result<()> {
        self.create(base, path, NewFile::Directory(mode)).await
    }

    pub async fn create_link(&self, base: Directory, path: &str, target: &str) -> Result<()> {
        self.create(base, path, NewFile::Link(target.to_owned())).await
    }

    /// Gives a file a further name.
    pub async fn link(&self, entry: &Entry, base: Directory, path: &str) -> Result<()> {
        self.create(base, path, NewFile::Existing(entry.clone())).await
    }

    async fn create(&self, base: Directory, path: &str, new: NewFile) -> Result<()> {
        let Route { base, path, .. } = self.route(base, path, false)?;
        if let NewFile::Existing(Entry::File(file)) = &new {
            let home = self.look(file.inode()).place_of(file.inode()).map(|it| it.directory);
            self.require_one_mount(home.unwrap_or(base), base)?;
            // A file that has never had a name is in no mount.
            if !Arc::ptr_eq(&self.find_owner(file.inode()).0, &self.find_owner(base.0).0) {
                return Err(FileError::CrossesMounts);
            }
        }
        self.ask(base.0, move |files, drive| files.create_at(base, &path, new, drive))
            .await
    }

    /// Makes each directory of a path that is missing, as if it had always been there. It is for those that a program
    /// sees on the real machine, and so will not sync.
    pub async fn adopt_directories(&self, path: &str) -> Result<()> {
        let (base, missing) = self.find_existing(path);
        self.ask(base.0, move |files, drive| {
            files.adopt_directories(base, &missing, drive)
        })
        .await
    }

    /// Writes a file of the host at an absolute path, with all folders above it. A script becomes executable.
    pub async fn put_file(&self, path: &str, text: &str) -> Result<()> {
        let permissions = if text.starts_with("#!") {
            PROGRAM_MODE
        } else {
            PLAIN_MODE
        };
        let how = Opening {
            creates: true,
            truncates: true,
            mode: Some(REGULAR | permissions),
            ..Opening::default()
        };
        let expanded = self.expand(Directory::ROOT, path, true)?;
        let path = expanded.as_deref().unwrap_or(path);
        let (folder, _) = path.rsplit_once('/').ok_or(FileError::Invalid)?;
        self.adopt_directories(folder).await?;
        let Entry::File(file) = self.open(Directory::ROOT, path, how).await? else {
            return Err(FileError::IsADirectory);
        };
        self.write_all(&file, Some(0), text.into()).await.map(drop)
    }

    pub async fn remove_file(&self, base: Directory, path: &str) -> Result<()> {
        let Route {
            base,
            path,
            is_mount_point,
        } = self.route(base, path, false)?;
        // A mounted directory gets the error of any other.
        if is_mount_point && matches!(self.find(base, &path, false), Ok(Entry::File(_))) {
            return Err(FileError::Busy);
        }
        self.ask(base.0, move |files, drive| files.remove_file(base, &path, drive))
            .await
    }

    pub async fn remove_directory(&self, base: Directory, path: &str) -> Result<()> {
        let Route {
            base,
            path,
            is_mount_point,
        } = self.route(base, path, false)?;
        if is_mount_point {
            return Err(FileError::Busy);
        } else if self.mounts.has_volumes()
            && let Ok(Entry::Directory(directory)) = self.find(base, path.trim_end_matches('/'), false)
            && self.mounts.has_point_in(directory)
        {
            return Err(FileError::NotEmpty);
        }
        self.ask(base.0, move |files, drive| files.remove_directory(base, &path, drive))
            .await
    }

    /// Each end is a directory and a path that starts there.
    pub async fn rename(&self, from: (Directory, &str), to: (Directory, &str), how: Renaming) -> Result<()> {
        let from = self.route(from.0, from.1, false)?;
        let to = self.route(to.0, to.1, false)?;
        if from.is_mount_point || to.is_mount_point {
            return Err(FileError::Busy);
        }
        self.require_one_mount(from.base, to.base)?;
        self.ask(from.base.0, move |files, drive| {
            files.rename((from.base, &from.path), (to.base, &to.path), how, drive)
        })
        .await
    }

    /// Sets the permissions.
    pub async fn set_mode(&self, entry: &Entry, mode: u32) -> Result<()> {
        let entry = entry.clone();
        self.ask(entry.inode(), move |files, drive| {
            files.set_mode(entry.inode(), mode, drive);
            Ok(())
        })
        .await
    }
}

/// Using a file's content.
impl Files {
    /// Calls `work` with the inode of a file, which stays open until then.
    async fn use_file<T: Send + 'static>(
        &self,
        file: &Handle,
        work: impl FnOnce(&mut FileSystem, u32, &mut dyn Drive) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let file = file.clone();
        self.ask(file.inode(), move |files, drive| {
            files.follow_file(file.inode());
            work(files, file.inode(), drive)
        })
        .await
    }

    /// Reads up to `len` bytes.
    pub async fn read(&self, file: &Handle, offset: u64, len: u64) -> Result<Vec<u8>> {
        self.use_file(file, move |files, inode, _| files.read(inode, offset, len))
            .await
    }

    /// Writes at `offset`, or else at the end, and returns where the bytes went. They are fewer if the disk is full.
    pub async fn write(&self, file: &Handle, offset: Option<u64>, bytes: Vec<u8>) -> Result<Range<u64>> {
        self.use_file(file, move |files, inode, drive| {
            files.write(inode, offset, &bytes, drive)
        })
        .await
    }

    /// The same, but too few bytes are an error.
    pub async fn write_all(&self, file: &Handle, offset: Option<u64>, bytes: Vec<u8>) -> Result<Range<u64>> {
        self.use_file(file, move |files, inode, drive| {
            let written = files.write(inode, offset, &bytes, drive)?;
            let done = (written.end - written.start) as usize;
            let rest = files.write(inode, Some(written.end), &bytes[done..], drive)?;
            Ok(written.start..rest.end)
        })
        .await
    }

    /// Puts stores to a mapping into the page cache. They are made already, so a full disk cannot refuse them.
    pub async fn store(&self, file: &Handle, offset: u64, bytes: Vec<u8>) -> Result<()> {
        self.use_file(file, move |files, inode, drive| {
            files.put(inode, offset, &bytes, drive);
            Ok(())
        })
        .await
    }

    pub async fn resize(&self, file: &Handle, len: u64) -> Result<()> {
        self.lay_out(file, Layout::Resize(len)).await
    }

    /// Reserves room, and makes the file that long unless it `keeps_length`.
    pub async fn allocate(&self, file: &Handle, range: Range<u64>, keeps_length: bool) -> Result<()> {
        self.lay_out(file, Layout::Allocate { range, keeps_length }).await
    }

    /// Makes a part of a file zeros, and frees its whole pages.
    pub async fn punch(&self, file: &Handle, range: Range<u64>) -> Result<()> {
        self.lay_out(file, Layout::Punch(range)).await
    }

    async fn lay_out(&self, file: &Handle, layout: Layout) -> Result<()> {
        self.use_file(file, move |files, inode, drive| files.lay_out(inode, layout, drive))
            .await
    }

    /// Makes reads show what the disk holds, in place of writes whose sync has failed.
    pub async fn drop_cache(&self, file: &Handle) -> Result<()> {
        self.use_file(file, |files, inode, drive| {
            files.drop_cache(inode, drive);
            Ok(())
        })
        .await
    }

    /// Returns the free bytes if the disk is full, which are those that were freed since it filled up.
    pub async fn find_room(&self) -> Result<Option<u64>> {
        self.ask(Directory::ROOT.0, |files, drive| {
            // A removed file that has just been closed gives its room back.
            files.tidy(drive);
            Ok(files.find_room(drive))
        })
        .await
    }

    /// Waits for a sync. It also reports, once, that another sync of the file has failed since this one was opened.
    pub async fn sync(&self, extent: Extent) -> Result<()> {
        if self.is_remote(&extent) {
            return Ok(());
        }
        let file = match &extent {
            Extent::Whole(Entry::File(file))
            | Extent::Part(file, _)
            | Extent::PartAndInode(file, _)
            | Extent::WriteOut(file, _) => Some(file.clone()),
            Extent::Whole(Entry::Directory(_)) | Extent::All => None,
        };
        let token = self
            .ask(Directory::ROOT.0, move |files, drive| {
                Ok(files.start_sync(&extent, drive))
            })
            .await?;
        let result = self.device.wait_for(token).await;
        match file {
            Some(file) => {
                self.ask(file.inode(), move |files, _| files.take_error(&file).and(result))
                    .await
            }
            None => result,
        }
    }
}
