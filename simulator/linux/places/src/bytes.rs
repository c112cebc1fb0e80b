//! Reads little-endian numbers and strings from tables that may be damaged. What is out of bounds is `None`.

use std::ffi::CStr;

/// A position in a table.
#[derive(Clone, Copy)]
pub(crate) struct Cursor<'a> {
    bytes: &'a [u8],
    pub(crate) position: usize,
}

impl<'a> Cursor<'a> {
    pub(crate) fn new(bytes: &'a [u8], position: usize) -> Self {
        Self { bytes, position }
    }

    pub(crate) fn skip(&mut self, len: usize) {
        self.position = self.position.saturating_add(len);
    }

    fn array<const LEN: usize>(&mut self) -> Option<[u8; LEN]> {
        let array = *self.bytes.get(self.position..)?.first_chunk()?;
        self.position += LEN;
        Some(array)
    }

    pub(crate) fn u8(&mut self) -> Option<u8> {
        self.array().map(u8::from_le_bytes)
    }

    pub(crate) fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    pub(crate) fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    pub(crate) fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }

    /// Reads an unsigned LEB128, which Go calls a varint.
    pub(crate) fn varint(&mut self) -> Option<u64> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.u8()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }

    /// Reads a string that ends with a zero.
    pub(crate) fn string(&mut self) -> Option<&'a str> {
        let string = CStr::from_bytes_until_nul(self.bytes.get(self.position..)?).ok()?;
        self.position += string.count_bytes() + 1;
        string.to_str().ok()
    }
}
