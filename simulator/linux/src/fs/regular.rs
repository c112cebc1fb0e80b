//! Reads, writes and resizes a regular file, wherever its content is.

use super::Vfs;
use super::memory::{self, MemoryFile};
use super::path::strip_folder;
use super::real::RealFile;
use crate::abi::Siginfo;
use crate::copy::Copier;
use crate::outcome::{Effect, Outcome, fail, require, unsupported};
use rustix::io::Errno;
use squall_fs::{Handle, MountTable};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

#[derive(Clone)]
pub(crate) enum Content {
    Disk(Handle),
    Real(Rc<RealFile>),
    Memory(Rc<MemoryFile>),
    /// Of a file that the kernel has made up.
    Text(Rc<[u8]>),
}

/// An open regular file.
pub(crate) struct Regular {
    pub content: Content,
    /// From the root.
    pub path: String,
    /// The view in which it has that path.
    pub mounts: MountTable,
    pub position: u64,
}

impl Regular {
    /// Follows the renaming of this file, or of a directory above it.
    pub(crate) fn follow_rename(&mut self, from: &str, to: &str) {
        if let Some(rest) = strip_folder(&self.path, from) {
            self.path = format!("{to}{rest}");
        }
    }
}

impl Vfs<'_> {
    pub(crate) fn measure(&self, content: &Content) -> u64 {
        match self.find_copy(content).as_ref().unwrap_or(content) {
            Content::Disk(handle) => self.kernel.view_files().measure(handle),
            Content::Real(real) => real.metadata.len(),
            Content::Memory(file) => file.len.get(),
            Content::Text(text) => text.len() as u64,
        }
    }

    /// Unlike that of a socket, a read of a file is never cut short: Linux does not do that, and engines rely on it.
    pub(crate) fn read_content(&mut self, content: &Content, start: u64, most: usize) -> Outcome<Vec<u8>> {
        let copy = self.find_copy(content);
        let content = copy.as_ref().unwrap_or(content);
        let len = (most as u64).min(self.measure(content).saturating_sub(start));
        if let Content::Disk(handle) = content {
            // Another thread could change the file, so it matters who runs next.
            self.effect.raise_to(Effect::SeenByOthers);
            // A read must see the stores to a shared mapping, since Linux has one page cache for both.
            self.kernel.write_back(handle, self.host);
        }
        if len == 0 {
            return Ok(Vec::new());
        }
        let file = match content {
            Content::Disk(handle) => {
                return self
                    .kernel
                    .on_disk(self.host, async |files| files.read(handle, start, len).await);
            }
            Content::Text(text) => return Ok(text[start as usize..][..len as usize].to_vec()),
            Content::Real(real) => self.kernel.files.real.open(real, self.host)?,
            Content::Memory(file) => file.backing.file(),
        };
        let mut bytes = vec![0; len as usize];
        file.read_exact_at(&mut bytes, start).or(fail(Errno::IO))?;
        Ok(bytes)
    }

    /// Returns how many bytes were written, which are fewer if the disk is full or the file has reached its limit.
    pub(crate) fn write_content(&mut self, content: &Content, start: u64, mut bytes: Vec<u8>) -> Outcome<u64> {
        self.begin_changing();
        // write(2): a write that crosses `RLIMIT_FSIZE` is cut short. Only one that begins at the limit fails.
        if !bytes.is_empty() {
            let limit = self.check_size_limit(start + 1)?;
            bytes.truncate((limit - start) as usize);
        }
        match content {
            Content::Disk(handle) => {
                let for_mapping = self.kernel.is_mapped(handle).then(|| bytes.clone());
                let written = self.change_disk(async |files| files.write(handle, Some(start), bytes).await)?;
                let len = written.end - written.start;
                if let Some(bytes) = for_mapping {
                    self.kernel.update_mapping(handle, start, &bytes[..len as usize])?;
                }
                Ok(len)
            }
            Content::Memory(file) => {
                file.write(start, &bytes)?;
                Ok(bytes.len() as u64)
            }
            Content::Real(_) | Content::Text(_) => fail(Errno::BADF),
        }
    }

    /// Ends the run if a write to this file has taken the node's shared memory beyond its limit.
    pub(crate) fn check_growth(&self, regular: &Regular) -> Outcome<()> {
        if matches!(regular.content, Content::Memory(_)) || strip_folder(&regular.path, memory::FOLDER).is_some() {
            self.kernel.check_shared_memory()?;
        }
        Ok(())
    }

    /// Fails unless the process may make a file this long, and otherwise returns its limit.
    fn check_size_limit(&mut self, len: u64) -> Outcome<u64> {
        let pid = self.kernel.threads[self.thread].pid;
        let limit = self.kernel.processes[pid].limit(libc::RLIMIT_FSIZE);
        if len > limit {
            // getrlimit(2): the process gets `SIGXFSZ`, and sees the error only if it survives that.
            self.kernel
                .signal_thread(self.thread, Siginfo::new(libc::SIGXFSZ, libc::SI_USER, pid.number));
            return fail(Errno::FBIG);
        }
        Ok(limit)
    }

    /// Gives a file another length, as `truncate` does.
    pub(crate) fn truncate(&mut self, content: &Content, path: &str, len: u64) -> Outcome<()> {
        self.begin_changing();
        // A file that is already longer than the limit may still shrink.
        if len > self.measure(content) {
            self.check_size_limit(len)?;
        }
        self.watchers().announce(path, libc::IN_MODIFY);
        self.resize(content, len)
    }

    /// Empties a file for `O_TRUNC`.
    pub(crate) fn truncate_opened(&mut self, content: &Content, path: &str, is_new: bool) -> Outcome<()> {
        if is_new {
            // The file is empty already, so inotify has no change to report.
            return self.resize(content, 0);
        }
        self.truncate(content, path, 0)
    }

    /// Reserves, zeroes or frees a range. `mode` is that of fallocate(2).
    pub(crate) fn allocate(&mut self, content: &Content, path: &str, mode: i32, range: Range<u64>) -> Outcome<()> {
        self.begin_changing();
        let keeps_length = mode & libc::FALLOC_FL_KEEP_SIZE != 0;
        let grows = !keeps_length && range.end > self.measure(content);
        let action = mode & !libc::FALLOC_FL_KEEP_SIZE;
        // fallocate(2): `FALLOC_FL_PUNCH_HOLE` must come with `FALLOC_FL_KEEP_SIZE`.
        require(action != libc::FALLOC_FL_PUNCH_HOLE || keeps_length, Errno::OPNOTSUPP)?;
        let file = match (content, action) {
            (Content::Disk(file), 0 | libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE) => file,
            (Content::Memory(file), 0) => {
                if grows {
                    self.truncate(content, path, range.end)?;
                }
                return Ok(self.kernel.reserve_memory(file, range.end - range.start)?);
            }
            _ => {
                return unsupported(
                    Errno::OPNOTSUPP,
                    "only the simulated disk punches holes, and it does not move a file's data",
                );
            }
        };
        if grows {
            self.check_size_limit(range.end)?;
        }
        // To zero a range is to punch a hole there, and then to allocate it again.
        if action != 0 {
            self.kernel.clear_mapping(file, range.clone(), self.host);
            self.change_disk(async |files| files.punch(file, range.clone()).await)?;
        }
        if action != libc::FALLOC_FL_PUNCH_HOLE {
            self.change_disk(async |files| files.allocate(file, range, keeps_length).await)?;
            self.kernel.extend_mapping(file)?;
        }
        self.watchers().announce(path, libc::IN_MODIFY);
        Ok(())
    }

    /// Returns the next part of a file, from `offset` on, that is no hole.
    pub(crate) fn find_data(&mut self, file: &Handle, offset: u64) -> Option<Range<u64>> {
        // A store to a mapping may have filled a hole.
        self.kernel.write_back(file, self.host);
        self.kernel.view_files().find_data(file, offset)
    }

    fn resize(&mut self, content: &Content, len: u64) -> Outcome<()> {
        match content {
            Content::Disk(handle) => {
                // Stores that are not yet on the disk go there first, in the order in which the program has acted.
                self.kernel.write_back(handle, self.host);
                self.on_disk(async |files| files.resize(handle, len).await)?;
                self.kernel.truncate_mapping(handle, len)
            }
            Content::Memory(file) => file.resize(len),
            Content::Real(_) | Content::Text(_) => fail(Errno::ACCESS),
        }
    }

    /// Forgets the writes to a file that are readable although their sync has failed. That is how a careful program
    /// learns what is really on its disk. Linux keeps the pages that are mapped.
    pub(crate) fn drop_cache(&mut self, file: &Handle) -> Outcome<()> {
        if self.kernel.is_mapped(file) {
            return Ok(());
        }
        self.kernel
            .on_disk(self.host, async |files| files.drop_cache(file).await)
    }
}

impl Content {
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        match self {
            Self::Disk(handle) => Self::Disk(copier.volume.copy_handle(handle)),
            Self::Memory(file) => Self::Memory(MemoryFile::copy(file, copier)),
            // Real files and made-up texts never change, so the copy can share them.
            Self::Real(_) | Self::Text(_) => self.clone(),
        }
    }
}
