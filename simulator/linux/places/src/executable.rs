//! The interface to one file. Each of its tables is read when a method first needs it.

use crate::cache::Cache;
use crate::functions::{Function, Functions};
use crate::image::Image;
use crate::instruction::Place;
use crate::names::Name;
use crate::runtime::is_go_runtime;
use crate::search;
use crate::symbols::SymbolTable;
#[cfg(feature = "decoder")]
use crate::{decoder::Places, dwarf::Lines};
use elf::abi;
use std::sync::{Arc, OnceLock};

static CACHE: Cache<Executable> = Cache::new();

/// An x86-64 program or shared library. All offsets are offsets in its file.
pub struct Executable {
    file_name: String,
    image: Image,
    identity: OnceLock<u64>,
    functions: OnceLock<Functions>,
    #[cfg(feature = "decoder")]
    places: OnceLock<Places>,
    #[cfg(feature = "decoder")]
    lines: OnceLock<Option<Lines>>,
}

impl Executable {
    /// Opens a file, or returns `None` if it is no x86-64 ELF file or cannot be read. The result is cached for the
    /// process, until the file's inode, size or time of change is another.
    pub fn open(path: &str) -> Option<Arc<Executable>> {
        CACHE.get_or_read(path, Self::read)
    }

    fn read(path: &str) -> Option<Self> {
        Some(Self {
            file_name: to_file_name(path).to_owned(),
            image: Image::open(path)?,
            identity: OnceLock::new(),
            functions: OnceLock::new(),
            #[cfg(feature = "decoder")]
            places: OnceLock::new(),
            #[cfg(feature = "decoder")]
            lines: OnceLock::new(),
        })
    }

    /// Returns a hash of the build ID, or else of the code. It is the same for a copy at another path, and differs
    /// after a rebuild that changes the code.
    pub fn identity(&self) -> u64 {
        *self.identity.get_or_init(|| self.image.hash_code())
    }

    /// Returns the file's bytes from an offset to the end of its executable segment, and none outside such segments.
    pub fn code_at(&self, offset: u64) -> &[u8] {
        self.image.code_at_offset(offset)
    }

    fn table(&self) -> &Functions {
        self.functions.get_or_init(|| Functions::read(&self.image))
    }

    /// Returns the functions, sorted by offset and without overlaps. Left out are the stubs of the PLT, functions that
    /// begin with `syscall` or `int3`, and what may be data. A file without section headers has none.
    pub fn functions(&self) -> &[Function] {
        &self.table().list
    }

    /// Returns the index of the function that contains an offset.
    pub fn find_function(&self, offset: u64) -> Option<usize> {
        self.table().find(offset)
    }

    /// Returns the instructions of a function before which it is worth holding a thread, sorted by offset. None of them
    /// is `syscall` or `int3`, or repeats itself by the prefix `rep`. Without the feature `decoder` there are none.
    pub fn list_places(&self, function: usize) -> &[Place] {
        cfg_select! {
            feature = "decoder" => {
                let places = self.places.get_or_init(|| Places::new(&self.image, self.table()));
                places.list(&self.image, self.table(), function)
            }
            _ => {
                let _ = function;
                &[]
            }
        }
    }

    /// Describes an offset for a story, as well as the file allows.
    ///
    /// | example | where |
    /// |---|---|
    /// | `main.set (swap.go:34)` | in Go, and in the innermost inlined function that is not of a standard library |
    /// | `serve+0x4b (tickets.c:18)` | with DWARF |
    /// | `serve+0x4b` | with a symbol |
    /// | `tickets+0x12ab` | without a name: the file, and the address for `objdump` or `addr2line` |
    pub fn describe(&self, offset: u64) -> String {
        self.describe_with_function(offset).0
    }

    /// Returns that description, and the name of the function in it if the file has one.
    pub fn describe_with_function(&self, offset: u64) -> (String, Option<String>) {
        let Some(function) = self.find_function(offset) else {
            return (self.name_address(offset), None);
        };
        let distance = offset - self.functions()[function].offset;
        if let Some((description, name)) = self.describe_go(function, distance) {
            return (description, Some(name));
        }
        let symbol = self.table().name(function).map(Name::show);
        let name = match &symbol {
            Some(name) if distance == 0 => name.clone(),
            Some(name) => format!("{name}+{distance:#x}"),
            None => self.name_address(offset),
        };
        #[cfg(feature = "decoder")]
        if let Some(lines) = self.lines.get_or_init(|| Lines::read(&self.image))
            && let Some(position) = self.image.to_address(offset).and_then(|address| lines.find(address))
        {
            let name = position.inlined.as_ref().unwrap_or(&name);
            let description = format!("{name} ({}:{})", to_file_name(&position.file), position.line);
            return (description, position.inlined.or(symbol));
        }
        (name, symbol)
    }

    fn describe_go(&self, function: usize, distance: u64) -> Option<(String, String)> {
        let (go, index) = self.table().find_in_go(function)?;
        let frames = go.list_frames(&self.image, index, distance);
        let root = &self.table().go_root;
        let own = frames.iter().find(|it| !is_go_runtime(it.function, it.file, root));
        let frame = own.or(frames.last())?;
        let name = Name::Go(frame.function).show();
        Some((format!("{name} ({}:{})", to_file_name(frame.file), frame.line), name))
    }

    /// Returns the name of the function at an offset, or else the name of the file and the address of the entry.
    pub fn name_function(&self, offset: u64) -> String {
        let Some(function) = self.find_function(offset) else {
            return self.name_address(offset);
        };
        match self.table().name(function) {
            Some(name) => name.show(),
            None => self.name_address(self.functions()[function].offset),
        }
    }

    fn name_address(&self, offset: u64) -> String {
        let address = self.image.to_address(offset).unwrap_or(offset);
        format!("{}+{address:#x}", self.file_name)
    }

    /// Returns the symbol of the function at an offset, demangled only if it is of Rust. Unlike
    /// [`name_function`](Self::name_function), this reads no code, and does not depend on the feature `decoder`.
    pub fn find_symbol(&self, offset: u64) -> Option<String> {
        let address = self.image.to_address(offset)?;
        [abi::SHT_SYMTAB, abi::SHT_DYNSYM].into_iter().find_map(|kind| {
            let symbols = SymbolTable::read(&self.image, kind);
            // The alternate form leaves out the hash that Rust puts into each symbol.
            Some(format!(
                "{:#}",
                rustc_demangle::demangle(symbols.find_function(address)?)
            ))
        })
    }

    /// Returns the entries of the functions that a user means by a name, sorted.
    ///
    /// That is the whole demangled name, or else its end after a `.`, `::` or `/`: `Save`, `WAL.Save` and `(*WAL).Save`
    /// all mean `go.etcd.io/etcd/wal.(*WAL).Save`. Generic instances, overloads and GCC's clones are included. The
    /// fragments `.cold` and `.part` and Go's ABI wrappers are not. An inlined call passes no entry.
    pub fn find_entries(&self, name: &str) -> Vec<u64> {
        let found = search::find_named(self.table(), name);
        found.into_iter().map(|index| self.functions()[index].offset).collect()
    }

    /// Returns up to five names that are near to this one, best first. Each has a distance, by which the lists of
    /// several files can be merged.
    pub fn list_near_names(&self, name: &str) -> Vec<(usize, String)> {
        search::list_near_names(self.table(), name)
    }

    /// Returns whether any function has a name.
    pub fn has_names(&self) -> bool {
        self.table().list_names().next().is_some()
    }
}

fn to_file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}
