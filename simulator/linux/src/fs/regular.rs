//! Reads, writes and resizes a regular file, wherever its content is.

use super::memory::MemoryFile;
use super::real::RealFile;
use crate::copy::Copier;
use crate::host::Host;
use crate::kernel::Kernel;
use crate::outcome::{Outcome, fail};
use rustix::io::Errno;
use squall_fs::Handle;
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
    pub position: u64,
}

impl Regular {
    /// Follows the renaming of this file, or of a directory above it.
    pub(crate) fn follow_rename(&mut self, from: &str, to: &str) {
        if let Some(rest) = super::path::strip_folder(&self.path, from) {
            self.path = format!("{to}{rest}");
        }
    }
}

impl Kernel {
    pub(crate) fn measure(&self, content: &Content) -> u64 {
        match content {
            Content::Disk(handle) => self.view_files().measure(handle),
            Content::Real(real) => real.metadata.len(),
            Content::Memory(file) => file.len.get(),
            Content::Text(text) => text.len() as u64,
        }
    }

    /// Unlike that of a socket, a read of a file is never cut short: Linux does not do that, and engines rely on it.
    pub(crate) fn read_content(
        &mut self,
        content: &Content,
        start: u64,
        most: usize,
        host: &mut dyn Host,
    ) -> Outcome<Vec<u8>> {
        let len = (most as u64).min(self.measure(content).saturating_sub(start));
        if let Content::Disk(handle) = content {
            self.files.has_used_disk = true;
            self.write_back(handle, host);
        }
        if len == 0 {
            return Ok(Vec::new());
        }
        let (file, offset) = match content {
            Content::Disk(handle) => return self.on_disk(host, async |files| files.read(handle, start, len).await),
            Content::Text(text) => return Ok(text[start as usize..][..len as usize].to_vec()),
            Content::Real(real) => (self.files.real.open(real, host)?, start),
            Content::Memory(file) => (&*self.shared, file.start + start),
        };
        let mut bytes = vec![0; len as usize];
        file.read_exact_at(&mut bytes, offset).or(fail(Errno::IO))?;
        Ok(bytes)
    }

    /// Returns how many bytes were written, which are fewer if the disk is full. For a file of the simulated disk, the
    /// caller must have called [`begin_changing`](Self::begin_changing).
    pub(crate) fn write_content(
        &mut self,
        content: &Content,
        start: u64,
        bytes: Vec<u8>,
        host: &mut dyn Host,
    ) -> Outcome<u64> {
        match content {
            Content::Disk(handle) => {
                let for_mapping = self.is_mapped(handle).then(|| bytes.clone());
                let written = self.on_disk(host, async |files| files.write(handle, Some(start), bytes).await)?;
                let len = written.end - written.start;
                if let Some(bytes) = for_mapping {
                    self.update_mapping(handle, start, &bytes[..len as usize])?;
                }
                Ok(len)
            }
            Content::Memory(file) => file.write(&self.shared, start, &bytes).map(|()| bytes.len() as u64),
            Content::Real(_) | Content::Text(_) => fail(Errno::BADF),
        }
    }

    pub(crate) fn resize(&mut self, content: &Content, len: u64, host: &mut dyn Host) -> Outcome<()> {
        match content {
            Content::Disk(handle) => {
                self.clear_mapping(handle, len..u64::MAX, host);
                self.on_disk(host, async |files| files.resize(handle, len).await)
            }
            Content::Memory(file) => file.resize(&self.shared, len),
            Content::Real(_) | Content::Text(_) => fail(Errno::ACCESS),
        }
    }

    /// Forgets the writes to a file that are readable although their sync has failed. That is how a careful program
    /// learns what is really on its disk. Linux keeps the pages that are mapped.
    pub(crate) fn drop_cache(&mut self, file: &Handle, host: &mut dyn Host) -> Outcome<()> {
        if self.is_mapped(file) {
            return Ok(());
        }
        self.on_disk(host, async |files| files.drop_cache(file).await)
    }
}

impl Content {
    pub(crate) fn copy(&self, copier: &mut Copier<'_>) -> Self {
        match self {
            Self::Disk(handle) => Self::Disk(copier.volume.copy_handle(handle)),
            Self::Memory(file) => Self::Memory(MemoryFile::copy(file, copier)),
            // These never change.
            Self::Real(_) | Self::Text(_) => self.clone(),
        }
    }
}
