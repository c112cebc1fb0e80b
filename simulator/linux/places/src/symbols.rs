//! The symbol tables `.symtab` and `.dynsym`. A stripped file has only the second, with the symbols that it exports.

use crate::bytes::Cursor;
use crate::image::Image;
use elf::abi;

/// The size of an `Elf64_Sym`.
const RECORD_LEN: usize = 24;

#[derive(Default)]
pub(crate) struct SymbolTable {
    records: Vec<u8>,
    strings: Vec<u8>,
}

#[derive(Clone, Copy)]
pub(crate) struct Symbol {
    /// The position of its name among the table's strings.
    pub(crate) name: u32,
    /// One of `STT_*`.
    pub(crate) kind: u8,
    pub(crate) is_local: bool,
    is_defined: bool,
    pub(crate) address: u64,
    pub(crate) len: u64,
}

impl SymbolTable {
    /// Reads the section of type `SHT_SYMTAB` or `SHT_DYNSYM`. The table is empty if there is none.
    pub(crate) fn read(image: &Image, kind: u32) -> Self {
        let Some(section) = image.sections.iter().find(|it| it.header.sh_type == kind) else {
            return Self::default();
        };
        let strings = image.sections.get(section.header.sh_link as usize);
        Self {
            records: image.read_section(&section.header),
            strings: strings.map(|it| image.read_section(&it.header)).unwrap_or_default(),
        }
    }

    pub(crate) fn get(&self, index: usize) -> Option<Symbol> {
        let mut record = Cursor::new(&self.records, index.checked_mul(RECORD_LEN)?);
        let name = record.u32()?;
        let info = record.u8()?;
        record.skip(1);
        Some(Symbol {
            name,
            kind: info & 0xf,
            is_local: info >> 4 == abi::STB_LOCAL,
            is_defined: record.u16()? != abi::SHN_UNDEF,
            address: record.u64()?,
            len: record.u64()?,
        })
    }

    /// Returns the symbols that this file defines.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Symbol> {
        (0..).map_while(|index| self.get(index)).filter(|it| it.is_defined)
    }

    pub(crate) fn string(&self, position: u32) -> &str {
        let string = Cursor::new(&self.strings, position as usize).string();
        string.unwrap_or_default()
    }

    /// Returns the name of the first function that contains an address.
    pub(crate) fn find_function(&self, address: u64) -> Option<&str> {
        let mut functions = self.iter().filter(|it| it.kind == abi::STT_FUNC);
        let function = functions.find(|it| address.wrapping_sub(it.address) < it.len)?;
        Some(self.string(function.name))
    }
}
