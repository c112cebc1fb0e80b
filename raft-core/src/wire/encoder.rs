//! Encodes values as frames, straight into the caller's buffer.

use super::compression::{Compression, Compressor, Method};
use super::convert::Coded;
use super::error::WireError;
use super::frame::{HEADER_BYTES, Header};
use super::{Limits, Wire};
use alloc::vec::Vec;
use prost::Message as _;

/// Writes frames. Keep an encoder for each connection, since it reuses its buffers.
pub struct Encoder {
    limits: Limits,
    compression: Compression,
    compress_from: usize,
    compressor: Compressor,
}

impl Encoder {
    /// The default minimum size of a body to compress, in bytes.
    pub const COMPRESS_FROM: usize = 512;

    /// Creates an encoder without compression.
    #[must_use]
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            compression: Compression::None,
            compress_from: Self::COMPRESS_FROM,
            compressor: Compressor::default(),
        }
    }

    /// Enables compression for bodies of at least `from` bytes.
    #[must_use]
    pub fn compress(self, compression: Compression, from: usize) -> Self {
        Self {
            compression,
            compress_from: from,
            ..self
        }
    }

    /// Appends the frame of `value` to `out`.
    ///
    /// # Errors
    /// If the value exceeds a limit or cannot be compressed. `out` is then unchanged.
    pub fn encode<T: Wire>(&mut self, value: &T, out: &mut Vec<u8>) -> Result<(), WireError> {
        let (start, max) = (out.len(), self.limits.body_bytes_bound());
        if value.items() > self.limits.max_items {
            return Err(WireError::TooManyItems {
                body_at: 0,
                max: self.limits.max_items,
            });
        }
        let begin = |out: &mut Vec<u8>, body_bytes: usize| {
            if body_bytes > max {
                let bytes = body_bytes as u64;
                return Err(WireError::TooLarge { at: 0, bytes, max });
            }
            out.reserve(HEADER_BYTES + body_bytes);
            out.extend_from_slice(&[0; HEADER_BYTES]);
            Ok(())
        };
        if let Some(direct) = value.to_direct() {
            begin(out, direct.encoded_len())?;
            direct.encode(out);
        } else {
            let schema = value.to_schema();
            begin(out, schema.encoded_len())?;
            schema.encode_raw(out);
        }
        let body = start + HEADER_BYTES;
        let method = if out.len() - body < self.compress_from {
            Method::None
        } else {
            self.compressor
                .compress(self.compression, out, body)
                .inspect_err(|_| out.truncate(start))?
        };
        let header = Header {
            kind: <T as Coded>::KIND,
            method,
            body_bytes: out.len() - body,
            body_checksum: crc32c::crc32c(&out[body..]),
        };
        out[start..body].copy_from_slice(&header.to_bytes());
        Ok(())
    }
}
