//! Reads and writes the caller's memory. A bad address makes the call fail with `EFAULT`.

use super::Caller;
use crate::abi::{Iovec, PAGE_BYTES, Timespec};
use crate::outcome::{Outcome, fail, require};
use crate::syscall::arguments::{Ptr, Text};
use bytemuck::Pod;
use rustix::io::Errno;
use squall_base::spelling;
use squall_tracer::{Memory, PATH_BYTES};
use std::time::Duration;

/// The most bytes that one call reads or writes. Linux has such a limit too, and callers go on with the rest.
pub(crate) const BYTES_MAX: usize = 64 << 20;
/// The most buffers of a vectored call, as on Linux.
const IOVECS_MAX: usize = 1_024;

impl Caller<'_> {
    pub(crate) fn memory(&self) -> Memory<'_> {
        self.kernel.threads[self.id].tracee.memory()
    }

    pub(crate) fn load<T: Pod>(&self, pointer: Ptr<T>) -> Outcome<T> {
        let mut value = T::zeroed();
        self.memory().read(pointer.0, bytemuck::bytes_of_mut(&mut value))?;
        Ok(value)
    }

    pub(crate) fn load_unless_null<T: Pod>(&self, pointer: Ptr<T>) -> Outcome<Option<T>> {
        if pointer.is_null() {
            return Ok(None);
        }
        self.load(pointer).map(Some)
    }

    pub(crate) fn load_array<T: Pod>(&self, pointer: Ptr<T>, count: usize) -> Outcome<Vec<T>> {
        // The program chooses the count, and must not be able to exhaust our memory with it.
        let mut values = vec![T::zeroed(); count.min(BYTES_MAX / size_of::<T>())];
        self.memory().read(pointer.0, bytemuck::cast_slice_mut(&mut values))?;
        Ok(values)
    }

    pub(crate) fn load_bytes(&self, pointer: Ptr<u8>, len: usize) -> Outcome<Vec<u8>> {
        self.load_array(pointer, len)
    }

    /// Returns 0, the result of most calls that end with this.
    pub(crate) fn store<T: Pod>(&self, pointer: Ptr<T>, value: T) -> Outcome {
        self.store_bytes(pointer.cast(), bytemuck::bytes_of(&value))?;
        Ok(0)
    }

    pub(crate) fn store_unless_null<T: Pod>(&self, pointer: Ptr<T>, value: T) -> Outcome {
        if pointer.is_null() {
            Ok(0)
        } else {
            self.store(pointer, value)
        }
    }

    /// Returns the number of bytes.
    pub(crate) fn store_bytes(&self, pointer: Ptr<u8>, bytes: &[u8]) -> Outcome {
        self.kernel.threads[self.id].tracee.write_output(pointer.0, bytes)?;
        Ok(bytes.len() as i64)
    }

    /// Loads a C string. It fails with `errno` unless that ends within `most` bytes.
    pub(crate) fn load_string(&self, Text(mut address): Text, most: usize, errno: Errno) -> Outcome<Vec<u8>> {
        let mut text = Vec::new();
        while text.len() < most {
            // The next page may not exist.
            let len = (PAGE_BYTES - address % PAGE_BYTES).min(PATH_BYTES) as usize;
            let part = &mut [0; PATH_BYTES as usize][..len.min(most - text.len())];
            self.memory().read(address, part)?;
            if let Some(end) = memchr::memchr(0, part) {
                text.extend(&part[..end]);
                return Ok(text);
            }
            address += part.len() as u64;
            text.extend_from_slice(part);
        }
        fail(errno)
    }

    /// Loads a path or a name.
    pub(crate) fn load_text(&self, text: Text) -> Outcome<String> {
        let bytes = self.load_string(text, libc::PATH_MAX as usize, Errno::NAMETOOLONG)?;
        Ok(spelling::to_text(&bytes))
    }

    pub(crate) fn load_timeout(&self, pointer: Ptr<Timespec>) -> Outcome<Option<Duration>> {
        self.load_unless_null(pointer)?.map(Timespec::to_duration).transpose()
    }

    pub(crate) fn load_iovecs(&self, pointer: Ptr<Iovec>, count: usize) -> Outcome<Vec<Iovec>> {
        // readv(2): too many buffers, or a length that is negative as an `ssize_t`, give `EINVAL`.
        require(count <= IOVECS_MAX, Errno::INVAL)?;
        let iovecs = self.load_array(pointer, count)?;
        require(iovecs.iter().all(|it| isize::try_from(it.len).is_ok()), Errno::INVAL)?;
        Ok(iovecs)
    }

    /// Returns the first `most` bytes of the buffers.
    pub(crate) fn gather(&self, iovecs: &[Iovec], most: usize) -> Outcome<Vec<u8>> {
        let mut bytes = vec![0; measure(iovecs).min(most)];
        let mut rest = &mut bytes[..];
        for iovec in iovecs {
            let (part, after) = rest.split_at_mut(iovec.len.min(rest.len()));
            self.memory().read(iovec.address, part)?;
            rest = after;
        }
        Ok(bytes)
    }

    /// Spreads `bytes` over the buffers as far as they fit, and returns how many have.
    pub(crate) fn scatter(&self, iovecs: &[Iovec], bytes: &[u8]) -> Outcome {
        let mut rest = bytes;
        for iovec in iovecs {
            let (part, after) = rest.split_at(iovec.len.min(rest.len()));
            self.store_bytes(Ptr::new(iovec.address), part)?;
            rest = after;
        }
        Ok((bytes.len() - rest.len()) as i64)
    }
}

pub(crate) fn measure(iovecs: &[Iovec]) -> usize {
    iovecs
        .iter()
        .map(|it| it.len.min(BYTES_MAX))
        .sum::<usize>()
        .min(BYTES_MAX)
}

/// Returns one buffer as a list of them.
pub(crate) fn to_iovecs(buffer: Ptr<u8>, len: usize) -> [Iovec; 1] {
    [Iovec { address: buffer.0, len }]
}
