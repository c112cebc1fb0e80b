//! An ELF file: its segments, sections and relocations. Only the headers are read at once.

use crate::bytes::Cursor;
use crate::cache::Version;
use elf::endian::LittleEndian;
use elf::file::Class;
use elf::section::SectionHeader;
use elf::segment::ProgramHeader;
use elf::{ElfStream, abi};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A shorter build ID may have been given by hand, and then stays the same when the code changes.
const BUILD_ID_LEN_MIN: usize = 16;

pub(crate) struct Image {
    /// It stays open, because a rebuild may give the path to another file before all parts are read.
    file: File,
    version: Version,
    pub(crate) entry: u64,
    segments: Vec<Segment>,
    pub(crate) sections: Vec<Section>,
    /// Sorted by address.
    relocations: OnceLock<Vec<Relocation>>,
}

struct Segment {
    header: ProgramHeader,
    /// Read only for an executable segment.
    code: OnceLock<Vec<u8>>,
}

pub(crate) struct Section {
    pub(crate) name: String,
    pub(crate) header: SectionHeader,
}

/// A word that the loader fills in.
struct Relocation {
    address: u64,
    target: Target,
}

/// What a relocated word points to.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    /// An address of this file.
    Local(u64),
    /// The symbol with this index in `.dynsym`.
    #[cfg_attr(not(feature = "decoder"), expect(dead_code))]
    Symbol(usize),
}

impl Segment {
    fn is_loaded(&self) -> bool {
        self.header.p_type == abi::PT_LOAD
    }

    fn is_code(&self) -> bool {
        self.is_loaded() && self.header.p_flags & abi::PF_X != 0
    }

    fn has_offset(&self, offset: u64) -> bool {
        offset.wrapping_sub(self.header.p_offset) < self.header.p_filesz
    }
}

impl Section {
    pub(crate) fn addresses(&self) -> Range<u64> {
        self.header.sh_addr..self.header.sh_addr.saturating_add(self.header.sh_size)
    }

    /// Returns whether the section has the stubs through which functions of other files are called.
    pub(crate) fn is_plt(&self) -> bool {
        self.name.starts_with(".plt") || self.name == ".iplt"
    }
}

impl Image {
    pub(crate) fn open(path: &str) -> Option<Self> {
        let file = File::open(squall_base::spelling::to_path(path)).ok()?;
        let version = Version::of(&file.metadata().ok()?);
        let elf = ElfStream::<LittleEndian, &File>::open_stream(&file).ok()?;
        let header = elf.ehdr;
        let is_linked = matches!(header.e_type, abi::ET_EXEC | abi::ET_DYN);
        if header.class != Class::ELF64 || header.e_machine != abi::EM_X86_64 || !is_linked {
            return None;
        }
        let segments = elf.segments().iter().map(|&header| Segment {
            header,
            code: OnceLock::new(),
        });
        let segments = segments.collect();
        let sections = elf.section_headers().clone();
        let mut image = Self {
            file,
            version,
            entry: header.e_entry,
            segments,
            sections: Vec::new(),
            relocations: OnceLock::new(),
        };
        let names = sections.get(usize::from(header.e_shstrndx));
        let names = names.map(|names| image.read_section(names)).unwrap_or_default();
        for header in sections {
            let name = Cursor::new(&names, header.sh_name as usize).string();
            let name = name.unwrap_or_default().to_owned();
            image.sections.push(Section { name, header });
        }
        Some(image)
    }

    /// Returns nothing if the range is not within the file, or if the file has been overwritten since it was opened.
    pub(crate) fn read(&self, offset: u64, len: u64) -> Vec<u8> {
        if offset.saturating_add(len) > self.version.len {
            return Vec::new();
        }
        let mut bytes = vec![0; len as usize];
        let is_read = self.file.read_exact_at(&mut bytes, offset).is_ok();
        let is_same = self.file.metadata().is_ok_and(|now| Version::of(&now) == self.version);
        if is_read && is_same { bytes } else { Vec::new() }
    }

    pub(crate) fn read_section(&self, section: &SectionHeader) -> Vec<u8> {
        if section.sh_type == abi::SHT_NOBITS {
            return Vec::new();
        }
        self.read(section.sh_offset, section.sh_size)
    }

    /// Reads a section as a process would see it that has loaded the file at its virtual addresses.
    pub(crate) fn read_relocated(&self, section: &Section) -> Vec<u8> {
        let mut bytes = self.read_section(&section.header);
        let addresses = section.addresses();
        let relocations = self.relocations();
        let first = relocations.partition_point(|it| it.address < addresses.start);
        for relocation in relocations[first..].iter().take_while(|it| it.address < addresses.end) {
            let rest = bytes.get_mut((relocation.address - addresses.start) as usize..);
            if let Target::Local(target) = relocation.target
                && let Some(word) = rest.and_then(<[u8]>::first_chunk_mut)
            {
                *word = target.to_le_bytes();
            }
        }
        bytes
    }

    /// Reads `len` bytes at an address, or nothing.
    pub(crate) fn read_at(&self, address: u64, len: u64) -> Vec<u8> {
        let offset = self.to_offset(address);
        offset.map(|offset| self.read(offset, len)).unwrap_or_default()
    }

    pub(crate) fn find_section(&self, name: &str) -> Option<&Section> {
        self.sections.iter().find(|section| section.name == name)
    }

    pub(crate) fn to_offset(&self, address: u64) -> Option<u64> {
        let mut loaded = self.segments.iter().filter(|it| it.is_loaded()).map(|it| &it.header);
        let segment = loaded.find(|it| address.wrapping_sub(it.p_vaddr) < it.p_filesz)?;
        segment.p_offset.checked_add(address.wrapping_sub(segment.p_vaddr))
    }

    pub(crate) fn to_address(&self, offset: u64) -> Option<u64> {
        let segment = self
            .segments
            .iter()
            .find(|it| it.is_loaded() && it.has_offset(offset))?;
        let distance = offset.wrapping_sub(segment.header.p_offset);
        segment.header.p_vaddr.checked_add(distance)
    }

    /// Returns the bytes from an offset to the end of its executable segment.
    pub(crate) fn code_at_offset(&self, offset: u64) -> &[u8] {
        let Some(segment) = self.segments.iter().find(|it| it.is_code() && it.has_offset(offset)) else {
            return &[];
        };
        let header = &segment.header;
        let code = segment.code.get_or_init(|| self.read(header.p_offset, header.p_filesz));
        let start = offset.wrapping_sub(header.p_offset) as usize;
        code.get(start..).unwrap_or_default()
    }

    /// Returns the offsets of each executable segment.
    #[cfg(feature = "decoder")]
    pub(crate) fn list_code(&self) -> impl Iterator<Item = Range<u64>> {
        let headers = self.segments.iter().filter(|it| it.is_code()).map(|it| it.header);
        headers.map(|it| it.p_offset..it.p_offset.saturating_add(it.p_filesz).min(self.version.len))
    }

    pub(crate) fn code_at_address(&self, address: u64) -> &[u8] {
        self.to_offset(address)
            .map_or(&[], |offset| self.code_at_offset(offset))
    }

    /// Returns whether no thread can change what lies at an address.
    #[cfg(feature = "decoder")]
    pub(crate) fn is_constant(&self, address: u64) -> bool {
        let is_read_only = self.segments.iter().any(|segment| {
            let header = &segment.header;
            let is_protected = segment.is_loaded() && header.p_flags & abi::PF_W == 0;
            // The loader protects the segment RELRO once it has applied the relocations.
            (is_protected || header.p_type == abi::PT_GNU_RELRO)
                && address.wrapping_sub(header.p_vaddr) < header.p_memsz
        });
        is_read_only || self.is_in_got(address)
    }

    #[cfg(feature = "decoder")]
    pub(crate) fn is_in_got(&self, address: u64) -> bool {
        let mut sections = self.sections.iter();
        sections.any(|it| it.addresses().contains(&address) && it.name.starts_with(".got"))
    }

    /// Returns what the loader writes to the word at an address.
    #[cfg(feature = "decoder")]
    pub(crate) fn find_target(&self, address: u64) -> Option<Target> {
        let relocations = self.relocations();
        match relocations.binary_search_by_key(&address, |it| it.address) {
            Ok(index) => Some(relocations[index].target),
            // With fixed addresses or packed relocations, the word itself has the address.
            Err(_) => Cursor::new(&self.read_at(address, 8), 0).u64().map(Target::Local),
        }
    }

    fn relocations(&self) -> &[Relocation] {
        self.relocations.get_or_init(|| {
            let mut relocations = Vec::new();
            for Section { header, .. } in &self.sections {
                if header.sh_type == abi::SHT_RELA && header.sh_flags & u64::from(abi::SHF_ALLOC) != 0 {
                    let table = self.read_section(header);
                    relocations.extend(table.as_chunks().0.iter().filter_map(parse_relocation));
                }
            }
            relocations.sort_by_key(|it| it.address);
            relocations
        })
    }

    /// Hashes the build ID or else the code, and where the code lies: a tool may move it and keep the ID.
    pub(crate) fn hash_code(&self) -> u64 {
        let note = self.find_section(".note.gnu.build-id");
        let note = note.map(|it| self.read_section(&it.header)).unwrap_or_default();
        // The note's header and the name "GNU" come first.
        let build_id = note.get(16..).filter(|id| id.len() >= BUILD_ID_LEN_MIN);
        let mut hash = 0;
        for Segment { header, .. } in self.segments.iter().filter(|it| it.is_code()) {
            hash = xxh3_64_with_seed(&header.p_offset.to_le_bytes(), hash ^ header.p_filesz);
            hash = xxh3_64_with_seed(build_id.unwrap_or_else(|| self.code_of(header)), hash);
        }
        hash
    }

    /// Returns an executable segment without the ELF header, which `strip` changes.
    fn code_of(&self, segment: &ProgramHeader) -> &[u8] {
        self.code_at_offset(segment.p_offset.max(64))
    }
}

/// Parses an `Elf64_Rela`, if it writes a plain address.
fn parse_relocation(record: &[u8; 24]) -> Option<Relocation> {
    let mut record = Cursor::new(record, 0);
    let address = record.u64()?;
    let kind = record.u32()?;
    let symbol = record.u32()?;
    let target = match kind {
        abi::R_X86_64_RELATIVE => Target::Local(record.u64()?),
        abi::R_X86_64_GLOB_DAT | abi::R_X86_64_JUMP_SLOT => Target::Symbol(symbol as usize),
        _ => return None,
    };
    Some(Relocation { address, target })
}
