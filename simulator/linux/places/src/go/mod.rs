//! Go's table of functions, `.gopclntab`, from Go 1.16 on. The runtime needs it, so a stripped program has it too.
//!
//! The formats are those of `pcHeader`, `moduledata` and `_func` in Go's package `runtime`. This file finds the table
//! and its functions, and `lines` reads their positions in the source.

mod lines;

use crate::bytes::Cursor;
use crate::image::{Image, Section};
use std::ops::Range;

/// The first release of Go that writes each format.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Format {
    Go116,
    Go118,
    Go120,
}

pub(crate) struct GoTable {
    /// The table, from its header on.
    bytes: Vec<u8>,
    format: Format,
    count: usize,
    /// The address of `runtime.text`, to which entries are relative. Zero in the oldest format.
    text: u64,
    /// The address of `go:func.*`, to which a function's trees of inlined calls are relative.
    func_data: Option<u64>,
    // The positions of the table's parts.
    names: usize,
    units: usize,
    files: usize,
    values: usize,
    functions: usize,
}

/// The fields of a `_func`, most of which are positions in a part of the table.
struct Record {
    name: u32,
    stack_sizes: u32,
    files: u32,
    lines: u32,
    unit: u32,
    /// How many further tables of values follow the record.
    value_count: u32,
    /// The position of the record's end in the whole table.
    end: usize,
}

impl GoTable {
    /// Returns `None` if the file has no Go code, or a table that does not fit its code.
    pub(crate) fn read(image: &Image) -> Option<Self> {
        if let Some(section) = image.sections.iter().find(|it| it.name.ends_with(".gopclntab")) {
            let bytes = image.read_relocated(section);
            return Self::parse(image, &bytes, section.header.sh_addr);
        }
        // An external linker merges the table of a position-independent program into this section.
        image.find_section(".go.buildinfo")?;
        let section = image.find_section(".data.rel.ro")?;
        let bytes = image.read_relocated(section);
        (0..bytes.len()).step_by(8).find_map(|position| {
            let address = section.header.sh_addr.checked_add(position as u64)?;
            Self::parse(image, &bytes[position..], address)
        })
    }

    fn parse(image: &Image, bytes: &[u8], address: u64) -> Option<Self> {
        // The magic number, and the sizes of the smallest instruction and of a pointer.
        let format = match bytes.first_chunk()? {
            [0xfa, 0xff, 0xff, 0xff, 0, 0, 1, 8] => Format::Go116,
            [0xf0, 0xff, 0xff, 0xff, 0, 0, 1, 8] => Format::Go118,
            [0xf1, 0xff, 0xff, 0xff, 0, 0, 1, 8] => Format::Go120,
            _ => return None,
        };
        let mut header = Cursor::new(bytes, 8);
        let count = header.u64()?;
        let _file_count = header.u64()?;
        let mut text = 0;
        let mut func_data = None;
        if format >= Format::Go118 {
            // Go 1.26 leaves the header's field empty. `.text` is no substitute: with cgo, it begins with C code.
            let module = find_module(image, address, format);
            text = header.u64().filter(|&text| text != 0).or(module.map(|it| it.text))?;
            func_data = module.map(|it| it.func_data);
        }
        let mut next_part = || header.u64().map(|it| it as usize).filter(|&it| it <= bytes.len());
        let table = Self {
            format,
            count: (count as usize).min(bytes.len() / 8),
            text,
            func_data,
            names: next_part()?,
            units: next_part()?,
            files: next_part()?,
            values: next_part()?,
            functions: next_part()?,
            bytes: bytes.to_vec(),
        };
        table.fits_code(image).then_some(table)
    }

    /// Checks the entries against the code. The linker fills the gaps between functions with `int3`, so that byte
    /// precedes nearly every entry. A future format that is read wrongly must not lead to breakpoints.
    fn fits_code(&self, image: &Image) -> bool {
        let entries = (0..self.count).filter_map(|index| self.entry(index));
        let padded = entries.filter(|entry| image.code_at_address(entry.wrapping_sub(1)).first() == Some(&0xcc));
        padded.count() > self.count / 2
    }

    /// Returns the index and the addresses of each function, with the padding that follows it.
    pub(crate) fn list_functions(&self) -> impl Iterator<Item = (usize, Range<u64>)> {
        (0..self.count).filter_map(|index| {
            // Markers of the linker and the C code of cgo have no table of stack sizes, and may contain anything.
            self.record(index).filter(|record| record.stack_sizes != 0)?;
            Some((index, self.entry(index)?..self.entry(index + 1)?))
        })
    }

    pub(crate) fn name(&self, index: usize) -> &str {
        let name = self.record(index).and_then(|record| self.name_at(record.name));
        name.unwrap_or_default()
    }

    fn name_at(&self, position: u32) -> Option<&str> {
        Cursor::new(&self.bytes, self.names + position as usize).string()
    }

    /// Returns a function's entry. The list has one more entry than functions, for the end of the last.
    fn entry(&self, index: usize) -> Option<u64> {
        self.text.checked_add(self.word(2 * index)?)
    }

    /// Reads the list of functions, in which entries alternate with the positions of their records.
    fn word(&self, index: usize) -> Option<u64> {
        let mut cursor = Cursor::new(&self.bytes, self.functions + index * self.word_len());
        match self.format {
            Format::Go116 => cursor.u64(),
            Format::Go118 | Format::Go120 => cursor.u32().map(u64::from),
        }
    }

    fn word_len(&self) -> usize {
        if self.format == Format::Go116 { 8 } else { 4 }
    }

    fn record(&self, index: usize) -> Option<Record> {
        let mut record = Cursor::new(&self.bytes, self.functions);
        record.skip(self.word(2 * index + 1)? as usize);
        record.skip(self.word_len());
        let name = record.u32()?;
        // The size of the arguments, and the place of `deferreturn`.
        record.skip(8);
        Some(Record {
            name,
            stack_sizes: record.u32()?,
            files: record.u32()?,
            lines: record.u32()?,
            value_count: record.u32()?,
            unit: record.u32()?,
            // Since Go 1.20 the function's first line follows, and then four fields of a byte each.
            end: record.position + if self.format == Format::Go120 { 8 } else { 4 },
        })
    }
}

/// The fields `text` and `gofunc` of `moduledata`.
#[derive(Clone, Copy)]
struct Module {
    text: u64,
    func_data: u64,
}

/// Finds the `moduledata` that points to the table at an address.
fn find_module(image: &Image, table: u64, format: Format) -> Option<Module> {
    let section: &Section = image.find_section(".go.module").or(image.find_section(".noptrdata"))?;
    let bytes = image.read_relocated(section);
    (0..bytes.len()).step_by(8).find_map(|start| {
        let field = |index: usize| Cursor::new(&bytes, start + 8 * index).u64();
        field(0).filter(|&header| header == table)?;
        Some(Module {
            // The first function is `runtime.text` itself, so the field `minpc` must agree.
            text: field(22).filter(|&text| field(20) == Some(text))?,
            func_data: field(if format == Format::Go120 { 40 } else { 38 })?,
        })
    })
}
