//! Decompresses a layer or a whole archive. The first bytes decide, since `manifest.json` has no media types.

use flate2::bufread::MultiGzDecoder;
use squall_base::zstd;
use std::io::{self, BufRead, BufReader, Read};

pub(crate) const BUFFER_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Compression {
    None,
    Gzip,
    Zstd,
}

impl Compression {
    pub(crate) fn detect(start: &[u8]) -> io::Result<Self> {
        let refuse = |name: &str| {
            let what = format!("it is compressed with {name}, and Squall reads only gzip and zstd");
            Err(io::Error::new(io::ErrorKind::Unsupported, what))
        };
        match start {
            [0x1f, 0x8b, ..] => Ok(Self::Gzip),
            // RFC 8878: a stream may also begin with a skippable frame.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Ok(Self::Zstd),
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => refuse("xz"),
            [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => refuse("bzip2"),
            _ => Ok(Self::None),
        }
    }
}

pub(crate) fn decompress<'a>(source: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut source = BufReader::with_capacity(BUFFER_BYTES, source);
    Ok(match Compression::detect(source.fill_buf()?)? {
        Compression::None => Box::new(source),
        // eStargz has one member for each file.
        Compression::Gzip => Box::new(MultiGzDecoder::new(source)),
        Compression::Zstd => Box::new(zstd::Decompressor::new(source)),
    })
}
