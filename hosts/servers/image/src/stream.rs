//! Guards against a small archive that unpacks to much.

use crate::compression::BUFFER_BYTES;
use crate::error::{ImageError, Result};
use std::cell::Cell;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;

static ZEROS: [u8; BUFFER_BYTES] = [0; BUFFER_BYTES];

/// Fails once more is read than its owner has allowed. The crate `tar` reads an entry's long name and its extended
/// header into memory, whatever their size.
pub(crate) struct Rationed<'a, R> {
    pub source: R,
    pub allowance: &'a Cell<u64>,
}

impl<R: Read> Read for Rationed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.source.read(buffer)?;
        let Some(left) = self.allowance.get().checked_sub(len as u64) else {
            return Err(io::Error::other("it has too much data that belongs to no file"));
        };
        self.allowance.set(left);
        Ok(len)
    }
}

impl<R: Seek> Seek for Rationed<'_, R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.source.seek(to)
    }
}

/// Copies `part` of an image into a new file of the cache, and returns its length. Zeros become holes.
pub(crate) fn copy_sparsely(source: &mut dyn Read, target: &File, part: &str) -> Result<u64> {
    let mut buffer = Vec::with_capacity(BUFFER_BYTES);
    let mut len = 0;
    loop {
        buffer.clear();
        let read = source.take(BUFFER_BYTES as u64).read_to_end(&mut buffer);
        if read.map_err(|error| ImageError::of_reading(part, &error))? == 0 {
            target.set_len(len).map_err(ImageError::of_cache)?;
            return Ok(len);
        }
        if buffer != ZEROS[..buffer.len()] {
            target.write_all_at(&buffer, len).map_err(ImageError::of_cache)?;
        }
        len += buffer.len() as u64;
    }
}
