//! A task's view of its node's files. What only looks is answered at once. What changes something, or may meet a fault,
//! goes through the task's [`Device`], and only a sync takes simulated time.

use crate::device::Device;
use crate::model::{FileSystem, Layout, LowerFile, NewFile, Volume, lock};
use crate::{Directory, Entry, Extent, FileError, FileTime, Handle, Listed, Opening, Renaming, Result, Status};
use simulator::LocalTime;
use simulator::internal::volume::Drive;
use std::ops::Range;
use std::sync::MutexGuard;

#[derive(Clone, Debug)]
pub struct Files {
    pub device: Device,
    volume: Volume,
    now: LocalTime,
    is_spared: bool,
    root: Directory,
}

/// Looking.
impl Files {
    pub fn new(volume: &Volume) -> Self {
        Self {
            device: Device::default(),
            volume: volume.clone(),
            now: LocalTime::ZERO,
            is_spared: false,
            root: Directory::ROOT,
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
        Self { root, ..self }
    }

    fn look(&self) -> MutexGuard<'_, FileSystem> {
        let mut files = lock(&self.volume.0);
        files.root = self.root;
        files
    }

    /// Returns where the content of a file is, if that is still its image's. Such a file cannot be read or written
    /// here.
    pub fn find_lower(&self, file: &Handle) -> Option<LowerFile> {
        self.look().find_lower(file.inode())
    }

    /// Gives a lower file its content, so that it can be changed. That is no operation of the disk.
    pub fn copy_up(&self, file: &Handle, bytes: &[u8]) {
        self.look().copy_up(file.inode(), bytes);
    }

    /// Returns whether an entry comes from an image, and holds nothing that a program has written.
    pub fn is_pristine(&self, entry: &Entry) -> bool {
        self.look().is_pristine(entry.inode())
    }

    /// Opens what exists at a path. Unless it `follows` links, that may be one.
    pub fn find(&self, base: Directory, path: &str, follows: bool) -> Result<Entry> {
        self.look().find(base, path, follows)
    }

    /// Returns a path from the root that has no symbolic links of this disk, or `None` if `path` has none either. The
    /// last name stays unless it `follows` links. What the path leads to need not exist.
    pub fn expand(&self, base: Directory, path: &str, follows: bool) -> Result<Option<String>> {
        self.look().expand(base, path, follows)
    }

    /// Returns the target of a symbolic link.
    pub fn read_link(&self, entry: &Entry) -> Result<String> {
        let files = self.look();
        files
            .target_of(entry.inode())
            .map(str::to_owned)
            .ok_or(FileError::Invalid)
    }

    /// Returns another description of an open file.
    pub fn reopen(&self, file: &Handle) -> Handle {
        self.look().open_file(file.inode())
    }

    pub fn status(&self, entry: &Entry) -> Status {
        self.look().status(entry.inode())
    }

    pub fn measure(&self, file: &Handle) -> u64 {
        self.look().status(file.inode()).len
    }

    /// Returns the first part of a file that has room on the disk, from `offset` on.
    pub fn find_data(&self, file: &Handle, offset: u64) -> Option<Range<u64>> {
        self.look().content(file.inode())?.find_data(offset)
    }

    /// Calls `visit` with the offset and the bytes of each page that may hold anything but zeros.
    pub fn visit_pages(&self, file: &Handle, visit: impl FnMut(u64, &[u8])) {
        if let Some(content) = self.look().content(file.inode()) {
            content.visit_pages(visit);
        }
    }

    /// Returns the first `most` names of a directory that come after the position `after`.
    pub fn list(&self, directory: Directory, after: u64, most: usize) -> Vec<Listed> {
        self.look().list(directory, after, most)
    }

    /// Sets those times that are given.
    pub fn set_times(&self, entry: &Entry, accessed: Option<FileTime>, modified: Option<FileTime>) {
        self.look().set_times(entry.inode(), accessed, modified, self.now);
    }
}

/// Changing names.
impl Files {
    async fn ask<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut FileSystem, &mut dyn Drive) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let Self {
            now, is_spared, root, ..
        } = *self;
        let timed = move |files: &mut FileSystem, drive: &mut dyn Drive| {
            files.now = now;
            files.root = root;
            files.operate(is_spared, drive, work)
        };
        self.device.ask(&self.volume, timed).await
    }

    /// Opens the file or directory at `path`, and creates or truncates a file if `how` says so.
    pub async fn open(&self, base: Directory, path: &str, how: Opening) -> Result<Entry> {
        let path = path.to_owned();
        self.ask(move |files, drive| files.open(base, &path, how, drive)).await
    }

    /// Creates a file that has no name, but may be given one.
    pub async fn create_nameless(&self, mode: u32) -> Result<Handle> {
        self.ask(move |files, _| Ok(files.create_nameless(mode))).await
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
        let path = path.to_owned();
        self.ask(move |files, drive| files.create_at(base, &path, new, drive))
            .await
    }

    /// Makes each directory of a path that is missing, as if it had always been there. It is for those that a program
    /// sees on the real machine, and so will not sync.
    pub async fn adopt_directories(&self, path: &str) -> Result<()> {
        let path = path.to_owned();
        self.ask(move |files, drive| files.adopt_directories(&path, drive))
            .await
    }

    pub async fn remove_file(&self, base: Directory, path: &str) -> Result<()> {
        let path = path.to_owned();
        self.ask(move |files, drive| files.remove_file(base, &path, drive))
            .await
    }

    pub async fn remove_directory(&self, base: Directory, path: &str) -> Result<()> {
        let path = path.to_owned();
        self.ask(move |files, drive| files.remove_directory(base, &path, drive))
            .await
    }

    /// Each end is a directory and a path that starts there.
    pub async fn rename(&self, from: (Directory, &str), to: (Directory, &str), how: Renaming) -> Result<()> {
        let from = (from.0, from.1.to_owned());
        let to = (to.0, to.1.to_owned());
        self.ask(move |files, drive| files.rename((from.0, &from.1), (to.0, &to.1), how, drive))
            .await
    }

    /// Sets the permissions.
    pub async fn set_mode(&self, entry: &Entry, mode: u32) -> Result<()> {
        let entry = entry.clone();
        self.ask(move |files, drive| {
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
        self.ask(move |files, drive| {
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
        self.ask(|files, drive| {
            // A removed file that has just been closed gives its room back.
            files.tidy(drive);
            Ok(files.find_room(drive))
        })
        .await
    }

    /// Waits for a sync. It also reports, once, that another sync of the file has failed since this one was opened.
    pub async fn sync(&self, extent: Extent) -> Result<()> {
        let file = match &extent {
            Extent::Whole(Entry::File(file))
            | Extent::Part(file, _)
            | Extent::PartAndInode(file, _)
            | Extent::WriteOut(file, _) => Some(file.clone()),
            Extent::Whole(Entry::Directory(_)) | Extent::All => None,
        };
        let token = self
            .ask(move |files, drive| Ok(files.start_sync(&extent, drive)))
            .await?;
        let result = self.device.wait_for(token).await;
        match file {
            Some(file) => self.ask(move |files, _| files.take_error(&file).and(result)).await,
            None => result,
        }
    }
}
