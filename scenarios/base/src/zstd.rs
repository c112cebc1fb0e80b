//! Zstandard streams on top of `ruzstd`, which handles one frame at a time and needs no C compiler.
//!
//! The crate `zstd` has streams of its own, but takes 13 CPU-seconds to build without optimisation, where `ruzstd`
//! takes one. That would add about 6 % to the first build of a user's crate.
//!
//! The compressor of `ruzstd` is generic, so it is compiled with this module, which is why this crate is optimised.

use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use std::io::{self, BufRead, Read, Write};

/// The first bytes of every frame.
pub const MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// The most uncompressed bytes in a frame that [`Compressor`] writes.
const FRAME_BYTES: usize = 1 << 20;

/// The largest window that [`Decompressor`] keeps in memory. It is the limit of `zstd -d` too, and enough for every
/// level of compression and for a plain `--long`.
const WINDOW_BYTES_MAX: u64 = 128 << 20;

/// An empty last block, and room for a checksum (RFC 8878, section 3.1.1.2).
const END_OF_FRAME: [u8; 7] = [1, 0, 0, 0, 0, 0, 0];

/// Returns `bytes` as one checksummed frame.
pub fn compress(bytes: &[u8]) -> Vec<u8> {
    compress_to_vec(bytes, CompressionLevel::Fastest)
}

/// Writes a sequence of frames. The last one is written by [`finish`](Self::finish).
pub struct Compressor<W> {
    out: W,
    pending: Vec<u8>,
}

impl<W: Write> Compressor<W> {
    /// Starts a stream that is written to `out`.
    pub fn new(out: W) -> Self {
        let pending = Vec::new();
        Self { out, pending }
    }

    /// Writes the last frame and returns the destination.
    pub fn finish(mut self) -> io::Result<W> {
        self.write_frame()?;
        Ok(self.out)
    }

    fn write_frame(&mut self) -> io::Result<()> {
        self.out.write_all(&compress(&self.pending))?;
        self.pending.clear();
        Ok(())
    }
}

impl<W: Write> Write for Compressor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.pending.len() == FRAME_BYTES {
            self.write_frame()?;
        }
        let taken = bytes.len().min(FRAME_BYTES - self.pending.len());
        self.pending.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        if !self.pending.is_empty() {
            self.write_frame()?;
        }
        self.out.flush()
    }
}

/// Reads a sequence of frames and verifies their checksums. A truncated stream yields all its complete blocks, and then
/// [`io::ErrorKind::UnexpectedEof`].
pub struct Decompressor<R> {
    source: R,
    frame: FrameDecoder,
    is_truncated: bool,
}

impl<R: BufRead> Decompressor<R> {
    /// Starts reading the stream in `source`.
    pub fn new(source: R) -> Self {
        let mut frame = FrameDecoder::new();
        frame.set_max_window_size(WINDOW_BYTES_MAX);
        Self {
            source,
            frame,
            is_truncated: false,
        }
    }

    /// Decodes the next block or frame header. Returns `false` at the end of the stream.
    fn advance(&mut self) -> io::Result<bool> {
        const ONE_BLOCK: BlockDecodingStrategy = BlockDecodingStrategy::UptoBlocks(1);
        if self.is_truncated {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "incomplete frame"));
        }
        let decoded = if self.frame.is_finished() {
            // Between two frames: verify the last one, if it has a checksum, and read the header of the next.
            let stored = self.frame.get_checksum_from_data();
            if stored.is_some() && stored != self.frame.get_calculated_checksum() {
                return Err(io::Error::other("wrong checksum"));
            }
            if self.source.fill_buf()?.is_empty() {
                return Ok(false);
            }
            self.frame.reset(&mut self.source)
        } else {
            self.frame.decode_blocks(&mut self.source, ONE_BLOCK).map(drop)
        };
        match decoded {
            Ok(()) => {}
            // A skippable frame holds only metadata. `ruzstd` reports it as an error, and leaves the skipping to us.
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                let length = u64::from(length);
                let skipped = io::copy(&mut self.source.by_ref().take(length), &mut io::sink())?;
                self.is_truncated = skipped < length;
            }
            Err(FrameDecoderError::WindowSizeTooBig { requested, .. }) => {
                let what = format!(
                    "its zstd window has {requested} bytes, and at most {WINDOW_BYTES_MAX} are allowed; if you trust \
                     the file, unpack it with `zstd -d --long=31`"
                );
                return Err(io::Error::new(io::ErrorKind::Unsupported, what));
            }
            // The input ends within a frame. The next call reports that, once the complete blocks have been read.
            Err(_) if self.source.fill_buf()?.is_empty() => {
                self.is_truncated = true;
                // The decoder holds back a window of output until its frame ends, so feed it an end.
                if !self.frame.is_finished() {
                    let ended = self.frame.decode_blocks(&END_OF_FRAME[..], ONE_BLOCK);
                    ended.map_err(io::Error::other)?;
                }
            }
            Err(error) => return Err(io::Error::other(error)),
        }
        Ok(true)
    }
}

impl<R: BufRead> Read for Decompressor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 && self.advance()? {}
        self.frame.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(count: u64) -> Vec<u8> {
        (0..count)
            .flat_map(|n| format!("event {}\n", n * n).into_bytes())
            .collect()
    }

    fn read(packed: &[u8]) -> (Vec<u8>, Result<(), io::ErrorKind>) {
        let mut plain = Vec::new();
        let end = Decompressor::new(packed).read_to_end(&mut plain);
        (plain, end.map(drop).map_err(|error| error.kind()))
    }

    #[test]
    fn streams_agree_with_the_reference_implementation() {
        let long = lines(80_000);
        for plain in [&[][..], &long[..FRAME_BYTES], &long] {
            let mut compressor = Compressor::new(Vec::new());
            compressor.write_all(plain).unwrap();
            let ours = compressor.finish().unwrap();
            assert!(zstd::decode_all(&ours[..]).unwrap() == plain);
            let skippable = vec![0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7];
            let joined = [ours, skippable, zstd::encode_all(plain, 3).unwrap()].concat();
            assert!(read(&joined) == (plain.repeat(2), Ok(())));
        }
    }

    #[test]
    fn a_truncated_stream_is_read_as_far_as_it_goes() {
        let plain = lines(40_000);
        let packed = zstd::encode_all(&plain[..], 3).unwrap();
        let (prefix, end) = read(&packed[..packed.len() * 3 / 4]);
        assert_eq!(end, Err(io::ErrorKind::UnexpectedEof));
        assert!(prefix.len() > plain.len() / 2 && plain.starts_with(&prefix));
        let packed = compress(&lines(20));
        for cut in 1..packed.len() {
            assert_eq!(read(&packed[..cut]).1, Err(io::ErrorKind::UnexpectedEof), "{cut}");
        }
    }

    #[test]
    fn damage_is_never_read_as_other_data() {
        let plain = lines(100);
        let packed = compress(&plain);
        for bit in 0..packed.len() * 8 {
            let mut damaged = packed.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let (found, end) = read(&damaged);
            assert!(end.is_err() || found == plain, "bit {bit}");
        }
    }
}
