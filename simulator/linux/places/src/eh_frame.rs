//! Finds functions in `.eh_frame`, the table for unwinding that `strip` leaves in a file.
//!
//! The table has a frame description entry (FDE) with the addresses of each function. Their encoding is in a common
//! information entry (CIE). See "Exception Frames" in the Linux Standard Base. `gimli` reads this too, but it is heavy,
//! and a file's functions must not depend on a feature.

use crate::bytes::Cursor;
use crate::image::Image;
use std::ops::Range;

/// `DW_EH_PE_absptr`, the encoding where a CIE names none.
const ABSOLUTE: u8 = 0x00;
/// `DW_EH_PE_pcrel`: an address is relative to its own position.
const RELATIVE: u8 = 0x10;

/// Returns the addresses of each FDE.
pub(crate) fn list_ranges(image: &Image) -> Vec<Range<u64>> {
    let Some(section) = image.find_section(".eh_frame") else {
        return Vec::new();
    };
    let table = image.read_section(&section.header);
    let mut ranges = Vec::new();
    let mut cursor = Cursor::new(&table, 0);
    // The greatest length announces the 64-bit format, which no compiler for x86-64 writes.
    while let Some(len) = cursor.u32().filter(|&len| len != u32::MAX) {
        // Linkers leave empty records between the parts that they have joined.
        if len > 0 {
            ranges.extend(parse_fde(&table, cursor.position, section.header.sh_addr));
        }
        cursor.skip(len as usize);
    }
    ranges
}

/// Parses the record whose body is at `position`. Returns `None` for a CIE.
fn parse_fde(table: &[u8], position: usize, table_address: u64) -> Option<Range<u64>> {
    let mut fde = Cursor::new(table, position);
    let cie_distance = fde.u32().filter(|&distance| distance != 0)?;
    let encoding = parse_cie(Cursor::new(table, position.checked_sub(cie_distance as usize)?))?;
    let base = match encoding & 0xf0 {
        ABSOLUTE => 0,
        RELATIVE => table_address.wrapping_add(fde.position as u64),
        _ => return None,
    };
    let start = base.wrapping_add(read_encoded(&mut fde, encoding)?);
    let len = read_encoded(&mut fde, encoding)?;
    Some(start..start.checked_add(len)?)
}

/// Returns the encoding of the addresses in the FDEs of a CIE.
fn parse_cie(mut cie: Cursor<'_>) -> Option<u8> {
    cie.skip(4);
    let id = cie.u32()?;
    let _version = cie.u8()?;
    let augmentation = cie.string()?;
    // The FDE of a signal's trampoline ("S") begins one byte early, within the padding before the first instruction.
    if id != 0 || augmentation.contains('S') {
        return None;
    }
    if augmentation.is_empty() {
        return Some(ABSOLUTE);
    }
    // The alignments of code and data, the register of the return address, and the length of what follows.
    for _ in 0..4 {
        cie.varint()?;
    }
    for letter in augmentation.strip_prefix('z')?.bytes() {
        let encoding = cie.u8()?;
        match letter {
            b'R' => return Some(encoding),
            b'P' => _ = read_encoded(&mut cie, encoding)?,
            b'L' => {}
            _ => return None,
        }
    }
    Some(ABSOLUTE)
}

fn read_encoded(cursor: &mut Cursor<'_>, encoding: u8) -> Option<u64> {
    match encoding & 0x0f {
        // `absptr`, `udata8` and `sdata8`.
        0x00 | 0x04 | 0x0c => cursor.u64(),
        // `udata4` and `sdata4`.
        0x03 => cursor.u32().map(u64::from),
        0x0b => cursor.u32().map(|value| value as i32 as u64),
        _ => None,
    }
}
