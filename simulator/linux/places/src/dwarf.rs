//! Source files and lines from a file's own DWARF. Separate debug files are not read: they differ between machines.

use crate::bytes::Cursor;
use crate::image::Image;
use crate::names::Name;
use addr2line::Context;
use elf::abi;
use gimli::{Dwarf, EndianArcSlice, LittleEndian};
use std::sync::{Mutex, PoisonError};

/// Parts of the paths of the sources and headers of standard libraries.
const STANDARD_FOLDERS: [&str; 6] = [
    "/rustc/",
    "/rustlib/",
    "/usr/include/",
    "/include/c++/",
    "/lib/gcc/",
    "/lib/clang/",
];
/// The length of an `Elf64_Chdr`, which precedes the data of a compressed section.
const COMPRESSION_HEADER_LEN: usize = 24;
const SECTION_LEN_MAX: usize = 1 << 31;
/// The sections that give lines and inlined calls. The others describe variables, and can be large.
const SECTIONS: [&str; 10] = [
    ".debug_abbrev",
    ".debug_addr",
    ".debug_aranges",
    ".debug_info",
    ".debug_line",
    ".debug_line_str",
    ".debug_ranges",
    ".debug_rnglists",
    ".debug_str",
    ".debug_str_offsets",
];

pub(crate) struct Lines {
    /// The context parses each compilation unit when it is first asked for it, and is not `Sync`.
    context: Mutex<Context<EndianArcSlice<LittleEndian>>>,
}

pub(crate) struct Position {
    /// The shown name of the function, if it was inlined into another.
    pub(crate) inlined: Option<String>,
    pub(crate) file: String,
    pub(crate) line: u32,
}

impl Lines {
    pub(crate) fn read(image: &Image) -> Option<Self> {
        image.find_section(".debug_info")?;
        let dwarf = Dwarf::load(|id| {
            let bytes = read_section(image, id.name()).unwrap_or_default();
            Ok::<_, ()>(EndianArcSlice::new(bytes.into(), LittleEndian))
        });
        let context = Mutex::new(Context::from_dwarf(dwarf.ok()?).ok()?);
        Some(Self { context })
    }

    /// Returns the innermost position at an address that is not in a standard library, or else the outermost.
    pub(crate) fn find(&self, address: u64) -> Option<Position> {
        let context = self.context.lock().unwrap_or_else(PoisonError::into_inner);
        let mut frames = context.find_frames(address).skip_all_loads().ok()?;
        let mut next = frames.next().ok()?;
        while let Some(frame) = next {
            next = frames.next().ok()?;
            let Some((file, line)) = frame.location.and_then(|it| it.file.zip(it.line)) else {
                continue;
            };
            let is_inlined = next.is_some();
            if is_inlined && STANDARD_FOLDERS.iter().any(|folder| file.contains(folder)) {
                continue;
            }
            let function = frame.function.as_ref().filter(|_| is_inlined);
            let inlined = function.and_then(|it| Some(Name::Symbol(&it.raw_name().ok()?).show()));
            let file = file.to_owned();
            return Some(Position { inlined, file, line });
        }
        None
    }
}

fn read_section(image: &Image, name: &str) -> Option<Vec<u8>> {
    let section = image.find_section(name).filter(|_| SECTIONS.contains(&name))?;
    let bytes = image.read_section(&section.header);
    if section.header.sh_flags & u64::from(abi::SHF_COMPRESSED) == 0 {
        return Some(bytes);
    }
    Cursor::new(&bytes, 0)
        .u32()
        .filter(|&format| format == abi::ELFCOMPRESS_ZLIB)?;
    let compressed = bytes.get(COMPRESSION_HEADER_LEN..)?;
    miniz_oxide::inflate::decompress_to_vec_zlib_with_limit(compressed, SECTION_LEN_MAX).ok()
}
