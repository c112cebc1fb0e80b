//! A record is its length, a checksum of its body, a checksum of those two and of its offset, and the body. Numbers are
//! little endian.

use serde::Serialize;
use std::io::{self, Error};

pub(super) const HEADER_BYTES: usize = 12;
/// A power cut may spoil a whole sector that was being written, so no write shares one with an earlier write.
const SECTOR_BYTES: usize = 512;

/// With the offset in it, a record's copy within a client's value does not pass for a record.
fn check_header(header: &[u8], offset: usize) -> [u8; 4] {
    crc32c::crc32c_append(offset as u32, header).to_le_bytes()
}

/// Returns the record that holds `body` at `offset`.
pub(super) fn frame(body: &[u8], offset: usize) -> io::Result<Vec<u8>> {
    let len = u32::try_from(body.len()).map_err(|_| Error::other("a write exceeds 4 GiB"))?;
    let header = [len.to_le_bytes(), crc32c::crc32c(body).to_le_bytes()].concat();
    Ok([&header[..], &check_header(&header, offset), body].concat())
}

/// Returns a record of `value` in postcard, filled with zeros to the end of a sector.
pub(super) fn encode(value: &impl Serialize, offset: usize) -> io::Result<Vec<u8>> {
    let mut body = Vec::with_capacity(SECTOR_BYTES);
    postcard::to_extend(value, &mut body).map_err(Error::other)?;
    let begin = offset + HEADER_BYTES;
    body.resize((begin + body.len()).next_multiple_of(SECTOR_BYTES) - begin, 0);
    frame(&body, offset)
}

/// Returns the body of the record at `offset`, if there is a good one.
pub(super) fn find(bytes: &[u8], offset: usize) -> Option<&[u8]> {
    let (header, rest) = bytes.get(offset..)?.split_first_chunk::<HEADER_BYTES>()?;
    let len = u32::from_le_bytes(*header.first_chunk()?) as usize;
    let body = rest
        .get(..len)
        .filter(|_| len > 0 && header[8..] == check_header(&header[..8], offset))?;
    (header[4..8] == crc32c::crc32c(body).to_le_bytes()).then_some(body)
}

/// The bodies of the good records that follow each other from `offset` on.
pub(super) struct Records<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) offset: usize,
}

impl<'a> Iterator for Records<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        let body = find(self.bytes, self.offset)?;
        self.offset += HEADER_BYTES + body.len();
        Some(body)
    }
}
