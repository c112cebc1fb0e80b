//! Decodes a stream of bytes into frames and messages, however the stream was cut into pieces.

use super::Limits;
use super::error::WireError;
use super::frame::{Frame, HEADER_BYTES};
use crate::message::Message;
use bytes::{Buf as _, BytesMut};

/// Reads the frames of one stream. [`Decoder::push`] bytes as they arrive, then take messages until there are none
/// left.
///
/// The decoder buffers bytes that were pushed but not yet taken. If it is drained after each push, that is at most one
/// frame plus one push. After a [fatal](WireError::is_fatal) error the decoder is [broken](Decoder::is_broken) and
/// ignores further input; after any other error, the next message may well be intact.
#[derive(Debug)]
pub struct Decoder {
    limits: Limits,
    buffer: BytesMut,
    /// The position of `buffer` in the stream.
    at: u64,
    broken: bool,
}

impl Decoder {
    /// Creates a decoder for a new stream.
    #[must_use]
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            buffer: BytesMut::new(),
            at: 0,
            broken: false,
        }
    }

    /// Adds the next bytes of the stream. A broken decoder drops them.
    pub fn push(&mut self, bytes: &[u8]) {
        if !self.broken {
            self.buffer.extend_from_slice(bytes);
        }
    }

    /// Returns the next frame of any kind without decoding its body, or `None` if more bytes are needed.
    pub fn next_frame(&mut self) -> Option<Result<Frame, WireError>> {
        if self.broken {
            return None;
        }
        let (length, frame) = Frame::take(&mut self.buffer, self.at, &self.limits);
        self.at += length as u64;
        if let Some(Err(error)) = &frame
            && error.is_fatal()
        {
            self.broken = true;
            self.buffer = BytesMut::new();
        }
        frame
    }

    /// The position of the next frame in the stream, in bytes.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.at
    }

    /// Returns whether the rest of the stream is lost. If so, close the connection.
    #[must_use]
    pub fn is_broken(&self) -> bool {
        self.broken
    }

    /// Checks that no partial frame is left. Call this at the end of the stream.
    ///
    /// # Errors
    /// If the stream ended inside a frame.
    pub fn finish(&self) -> Result<(), WireError> {
        match self.buffer.len() {
            0 => Ok(()),
            have => Err(WireError::Truncated {
                at: self.at,
                needed: HEADER_BYTES.max(have + 1),
                have,
            }),
        }
    }
}

/// Yields the messages of the stream. After `None`, pushing more bytes may yield further messages.
impl Iterator for Decoder {
    type Item = Result<Message, WireError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some((length, message)) = Frame::peek_message(&self.buffer, &self.limits) {
            self.buffer.advance(length);
            self.at += length as u64;
            return Some(Ok(message));
        }
        let frame = self.next_frame()?;
        Some(frame.and_then(|frame| frame.decode(&self.limits)))
    }
}
