//! The memory of a stopped process, as a debugger reads it from any thread: without the breakpoints of `places` and
//! `loops`, and with the real files of its libraries.

use crate::fs::address_space::{Mapping, list_mappings_of};
use squall_tracer::BREAKPOINT;
use std::cell::OnceCell;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

/// The tag of the entry of a dynamic section into which the loader writes the address of its `r_debug`.
const DT_DEBUG: u64 = 21;
/// A program may have damaged the tables that are walked, so that they have no end.
const ENTRIES_MAX: usize = 4_096;

/// The memory of a process. Make a new one whenever that has run.
pub struct DebuggeeMemory {
    real_id: u32,
    file: File,
    mappings: OnceCell<Vec<Mapping>>,
}

/// An entry of the dynamic loader's list: see `link_map` in dlinfo(3).
pub struct Library {
    /// The address of the entry.
    pub entry: u64,
    /// How far the file's addresses are moved.
    pub bias: u64,
    /// The address of its dynamic section.
    pub dynamic: u64,
    /// The real path of its file, if it has one. The process may know it by another, as in an image.
    pub path: Option<String>,
}

impl DebuggeeMemory {
    /// Opens that of the process with this real ID.
    ///
    /// # Errors
    /// Fails if the process is gone.
    pub fn open(real_id: u32) -> io::Result<Self> {
        Ok(Self {
            real_id,
            file: File::open(format!("/proc/{real_id}/mem"))?,
            mappings: OnceCell::new(),
        })
    }

    /// Fills as much of `bytes` as is mapped from `address` on, and returns how much that is.
    ///
    /// # Errors
    /// Fails if nothing is mapped there.
    pub fn read(&self, address: u64, bytes: &mut [u8]) -> io::Result<usize> {
        let len = self.file.read_at(bytes, address)?;
        let bytes = &mut bytes[..len];
        // GDB would misread a function's prologue, and take each breakpoint for a part of the program.
        if bytes.contains(&BREAKPOINT) {
            for mapping in self.list_mappings().iter().filter(|it| it.is_code_of_file()) {
                restore_code(mapping, address, bytes);
            }
        }
        Ok(len)
    }

    fn list_mappings(&self) -> &[Mapping] {
        self.mappings.get_or_init(|| list_mappings_of(self.real_id))
    }

    fn read_words<const LEN: usize>(&self, address: u64) -> Option<[u64; LEN]> {
        let mut words = [0; LEN];
        let read = self.file.read_exact_at(bytemuck::cast_slice_mut(&mut words), address);
        read.ok().map(|()| words)
    }

    /// Returns the program and then its libraries. There are none if it is static, or before the loader has run.
    pub fn list_libraries(&self, auxiliary_vector: &[[u64; 2]]) -> Vec<Library> {
        let mut libraries = Vec::new();
        let mut next = self.find_first_library(auxiliary_vector).unwrap_or_default();
        while libraries.len() < ENTRIES_MAX
            && let Some([bias, _name, dynamic, after]) = self.read_words(next)
        {
            let mapping = self.list_mappings().iter().find(|it| it.addresses.contains(&dynamic));
            let path = mapping.map(|it| it.path.clone());
            libraries.push(Library {
                entry: next,
                bias,
                dynamic,
                path: path.filter(|it| it.starts_with('/') && !it.starts_with("/memfd:")),
            });
            next = after;
        }
        libraries
    }

    /// Follows the program's headers to its dynamic section, and that to the loader's `r_debug`: see elf(5).
    fn find_first_library(&self, auxiliary_vector: &[[u64; 2]]) -> Option<u64> {
        let look_up = |key: u64| Some(auxiliary_vector.iter().find(|[known, _]| *known == key)?[1]);
        let headers = look_up(libc::AT_PHDR)?;
        let count = look_up(libc::AT_PHNUM)?;
        let find_segment = |kind: u32| {
            let header_bytes = size_of::<libc::Elf64_Phdr>() as u64;
            let mut all = (0..count).filter_map(|index| self.read_words::<3>(headers + index * header_bytes));
            let [_, _offset, address] = all.find(|[kind_and_flags, ..]| *kind_and_flags as u32 == kind)?;
            Some(address)
        };
        let bias = headers.wrapping_sub(find_segment(libc::PT_PHDR)?);
        let dynamic = bias.wrapping_add(find_segment(libc::PT_DYNAMIC)?);
        let entries = (0..ENTRIES_MAX as u64).map_while(|index| self.read_words(dynamic.wrapping_add(16 * index)));
        let [_, r_debug] = entries
            .take_while(|[tag, _]| *tag != 0)
            .find(|[tag, _]| *tag == DT_DEBUG)?;
        let [_version, first] = self.read_words(r_debug)?;
        Some(first)
    }
}

/// Replaces the breakpoints among `bytes`, which were read at `address`, by what the mapping's file has there.
fn restore_code(mapping: &Mapping, address: u64, bytes: &mut [u8]) {
    let start = mapping.addresses.start.max(address);
    let end = mapping.addresses.end.min(address + bytes.len() as u64);
    if start >= end {
        return;
    }
    let mut own = vec![0; (end - start) as usize];
    let offset = mapping.offset + (start - mapping.addresses.start);
    let len = File::open(squall_base::spelling::to_path(&mapping.path)).and_then(|file| file.read_at(&mut own, offset));
    own.truncate(len.unwrap_or_default());
    for (byte, own) in bytes[(start - address) as usize..].iter_mut().zip(own) {
        if *byte == BREAKPOINT {
            *byte = own;
        }
    }
}
