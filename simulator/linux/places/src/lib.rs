//! Reads x86-64 ELF programs and shared libraries, stripped ones too, so that the simulated Linux can put breakpoints
//! into them. It traces nothing, and is no stable interface.
//!
//! An [`Executable`] has [functions](Function), and a function has [places](Place): instructions before which a held
//! thread may show a race. The interface counts in offsets of the file, as `/proc/PID/maps` does. The modules count in
//! the file's virtual addresses, as its tables do.
//!
//! A breakpoint in data or in the middle of an instruction would corrupt a correct server. So whatever is in doubt is
//! left out, and a damaged table gives fewer functions, never an error or a panic.
//!
//! | module | what it owns |
//! |---|---|
//! | `executable`, `cache` | the interface, and one copy of each file for the process |
//! | `image`, `bytes` | the ELF file: segments, sections and relocations, read when first needed |
//! | `symbols`, `eh_frame`, `go` | the three tables that know functions |
//! | `functions` | one list, made from those tables |
//! | `names`, `search` | demangling, and finding a function by the name that a user gives |
//! | `runtime` | which functions and files are of a language's runtime |
//! | `instruction`, `decoder` | where a function's instructions begin, and what each does |
//! | `loader` | the dynamic loader that a program names |
//! | `dwarf` | source files and lines |
//!
//! `decoder` and `dwarf` need the feature `decoder`. On other systems than Linux, the crate is empty.

#![cfg(target_os = "linux")]
#![warn(unreachable_pub)]

mod bytes;
mod cache;
#[cfg(feature = "decoder")]
mod decoder;
#[cfg(feature = "decoder")]
mod dwarf;
mod eh_frame;
mod executable;
mod functions;
mod go;
mod image;
mod instruction;
pub mod loader;
mod names;
mod runtime;
mod search;
mod symbols;

pub use executable::Executable;
pub use functions::Function;
pub use instruction::{Flow, Place, PlaceKind, Step};
pub use runtime::is_runtime_library;

/// Returns the offset of the last byte of each `rdrand` and `rdseed` in a file's functions. Without the feature
/// `decoder` there are none. Only the result is cached, and not the file's code.
pub fn list_random_instructions(path: &str) -> Vec<u64> {
    cfg_select! {
        feature = "decoder" => {
            static FOUND: cache::Cache<Vec<u64>> = cache::Cache::new();
            let read = |path: &str| Some(decoder::list_random_instructions(&image::Image::open(path)?));
            FOUND.get_or_read(path, read).map_or_default(|offsets| offsets.to_vec())
        }
        _ => {
            let _ = path;
            Vec::new()
        }
    }
}

/// Decodes the one instruction at the start of `code`, which lies at `address` of a running process. Returns `None` if
/// the instruction is invalid or cut short, and without the feature `decoder`.
pub fn decode_step(code: &[u8], address: u64) -> Option<Step> {
    cfg_select! {
        feature = "decoder" => decoder::decode_step(code, address),
        _ => {
            let _ = (code, address);
            None
        }
    }
}
