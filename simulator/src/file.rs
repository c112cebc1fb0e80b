//! What a process can do with one of its files.

use crate::disk::{Disk, FileId, SyncToken};
use crate::id::NodeId;
use crate::process::{KernelOf, Process};
use std::ops::Range;

/// A file of a node, lent by [`Context::file`](crate::Context::file).
///
/// Everything is volatile until a sync of this file, called later, has completed: then
/// [`Process::on_sync`](crate::Process::on_sync) gets its token. At a crash the writes to each file have fates of their
/// own, as [`DiskConfig`](crate::DiskConfig) says; between two files no order holds, so a manifest may be kept that
/// names a snapshot which is not.
pub struct File<'a, P: Process> {
    kernel: &'a mut KernelOf<P>,
    node: NodeId,
    file: FileId,
}

impl<'a, P: Process> File<'a, P> {
    pub(crate) fn new(kernel: &'a mut KernelOf<P>, node: NodeId, file: FileId) -> Self {
        Self { kernel, node, file }
    }

    fn disk(&self) -> Option<&Disk> {
        let state = &self.kernel.nodes[self.node.index()];
        match self.file {
            FileId::MAIN => Some(&state.disk),
            file => state.files.get(file),
        }
    }

    /// Whether there is such a file.
    pub fn exists(&self) -> bool {
        self.disk().is_some()
    }

    /// One past its last byte, with what was written and not synced; 0 for a file that does not exist.
    pub fn len(&self) -> u64 {
        self.disk().map_or(0, Disk::end)
    }

    /// Whether it has no bytes, or does not exist.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes from `offset` on, at most `len` of them, as [`Context::read`](crate::Context::read) gives those of the
    /// main file.
    pub fn read(&self, offset: u64, len: usize) -> Vec<u8> {
        self.disk().map_or_else(Vec::new, |disk| disk.read(offset, len))
    }

    /// The ranges of bytes that the disk cannot read, in order, one for each sector.
    pub fn unreadable(&self) -> Vec<Range<u64>> {
        self.disk()
            .map_or_else(Vec::new, |disk| disk.image().unreadable().collect())
    }

    /// Writes to it, and makes it if there is none.
    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        self.kernel.write(self.node, self.file, offset, bytes);
    }

    /// Gives up what lies before `end`, as [`Context::discard`](crate::Context::discard) does in the main file.
    pub fn discard(&mut self, end: u64) {
        self.kernel.discard(self.node, self.file, end);
    }

    /// Starts to make durable all that was written to this file before this call, and all names that were changed
    /// before it.
    pub fn sync(&mut self, token: SyncToken) {
        self.kernel.sync(self.node, self.file, token);
    }

    /// Gives it another name, in the place of the file that had it: a crash leaves the old one or this one under that
    /// name, whole or not as its own writes were synced. Durable with the next sync of any file, as in a file system
    /// with a journal. False if it does not exist.
    ///
    /// # Panics
    ///
    /// When either name is that of the main file.
    pub fn rename(self, to: FileId) -> bool {
        self.kernel.rename(self.node, self.file, Some(to))
    }

    /// Removes it, on the terms of [`File::rename`]. False if it does not exist.
    ///
    /// # Panics
    ///
    /// When it is the main file.
    pub fn remove(self) -> bool {
        self.kernel.rename(self.node, self.file, None)
    }
}
