//! Finds the objects of a JSON file, whether in an array or concatenated, regardless of line breaks. Their contents are
//! left to `json`.

use std::io::{BufRead, Read};

use super::{Filler, skip_filler};
use crate::formats::edn::FORM_BYTES_MAX;
use crate::formats::error::{HistoryError, Place};

/// The minimum size of a read, in bytes.
const PIECE_BYTES: usize = 1 << 18;

/// A streaming reader of JSON objects.
pub(crate) struct Objects<'r> {
    source: &'r mut dyn BufRead,
    /// The read buffer. The bytes before `at` have been consumed.
    bytes: Vec<u8>,
    at: usize,
    /// Where `at` is in the file.
    place: Place,
    is_whole: bool,
    /// Whether the array is a part of something else.
    is_inside: bool,
    frame: Frame,
    filler: Filler,
}

/// The text of an object.
pub(crate) struct Object<'t> {
    pub(crate) text: &'t str,
    pub(crate) place: Place,
    pub(super) is_in_array: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Frame {
    Before,
    Bare,
    In,
    After,
}

impl<'r> Objects<'r> {
    pub(crate) fn new(source: &'r mut dyn BufRead) -> Self {
        Objects {
            source,
            bytes: Vec::new(),
            at: 0,
            place: Place::START,
            is_whole: false,
            is_inside: false,
            frame: Frame::Before,
            filler: Filler::new(),
        }
    }

    /// Reads only the array that begins at `place`.
    pub(super) fn inside(source: &'r mut dyn BufRead, place: Place) -> std::io::Result<Self> {
        std::io::copy(&mut source.take(place.byte), &mut std::io::sink())?;
        Ok(Objects {
            place,
            is_inside: true,
            ..Objects::new(source)
        })
    }

    /// Returns the next object, or `None` at the end of the file.
    pub(crate) fn next(&mut self) -> Result<Option<Object<'_>>, HistoryError> {
        if !self.find_object()? {
            return Ok(None);
        }
        let length = loop {
            match length_of(&self.bytes[self.at..]) {
                Some(length) => break length,
                None if self.is_whole => {
                    self.skip(self.bytes.len() - self.at);
                    return Err(self.truncated("an object"));
                }
                None => self.read_more()?,
            }
        };
        let (place, start) = (self.place, self.at);
        self.skip(length);
        self.filler.count_record();
        Ok(Some(Object {
            text: place.decode(&self.bytes[start..start + length])?,
            place,
            is_in_array: self.frame == Frame::In,
        }))
    }

    /// Moves to the start of the next object, and returns whether there is one.
    fn find_object(&mut self) -> Result<bool, HistoryError> {
        loop {
            let rest = &self.bytes[self.at..];
            let Some(&next) = rest.first() else {
                match self.frame {
                    _ if !self.is_whole => self.read_more()?,
                    Frame::In => return Err(self.truncated("the array of operations")),
                    _ => return Ok(false),
                }
                continue;
            };
            let is_space = |byte: &u8| byte.is_ascii_whitespace() || *byte == b',' && self.frame != Frame::After;
            let length = match (self.frame, next) {
                _ if is_space(&next) => rest.iter().take_while(|byte| is_space(byte)).count(),
                (Frame::Before, b'[') => {
                    self.frame = Frame::In;
                    1
                }
                (Frame::In, b']') if self.is_inside => return Ok(false),
                (Frame::In, b']') => {
                    self.frame = Frame::After;
                    1
                }
                (Frame::Before | Frame::Bare, b'{') => {
                    self.frame = Frame::Bare;
                    return Ok(true);
                }
                (Frame::In, b'{') => return Ok(true),
                _ => self.measure_comment()?,
            };
            self.filler.skip(length, self.place)?;
            self.skip(length);
        }
    }

    /// Returns the length of the comment or byte order mark that must come next.
    fn measure_comment(&mut self) -> Result<usize, HistoryError> {
        loop {
            let rest = &self.bytes[self.at..];
            if rest.starts_with("\u{feff}".as_bytes()) {
                return Ok(3);
            }
            let end = rest.iter().position(|&byte| byte == b'\n');
            if end.is_none() && !self.is_whole {
                self.read_more()?;
                continue;
            }
            let line = &rest[..end.unwrap_or(rest.len())];
            return match self.frame {
                _ if skip_filler(self.place.decode(line)?).is_empty() => Ok(line.len()),
                Frame::After => Err(self.place.refuse("something follows the end of the array; remove it")),
                _ => Err(self
                    .place
                    .refuse("an object is expected here: one for each operation or event")),
            };
        }
    }

    fn skip(&mut self, length: usize) {
        self.place = self.place.after(&self.bytes[self.at..self.at + length]);
        self.at += length;
    }

    fn read_more(&mut self) -> Result<(), HistoryError> {
        self.bytes.drain(..self.at);
        self.at = 0;
        if self.bytes.len() > FORM_BYTES_MAX {
            return Err(HistoryError::TooLarge {
                place: self.place,
                what: "an object holds at most 16 MiB",
            });
        }
        // Double the buffer, so that a long object is not measured too often.
        let more = self
            .bytes
            .len()
            .max(PIECE_BYTES)
            .min(FORM_BYTES_MAX + 1 - self.bytes.len());
        let read = self.source.take(more as u64).read_to_end(&mut self.bytes)?;
        self.is_whole = read < more;
        Ok(())
    }

    fn truncated(&self, what: &'static str) -> HistoryError {
        HistoryError::Truncated {
            place: self.place,
            what,
        }
    }
}

/// Returns the length of the object at the start of `bytes`, or `None` if it is incomplete.
fn length_of(bytes: &[u8]) -> Option<usize> {
    let (mut depth, mut is_text, mut is_escaped) = (0u32, false, false);
    for (at, byte) in bytes.iter().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if is_text => is_escaped = true,
            b'"' => is_text = !is_text,
            _ if is_text => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' => {
                depth = depth.saturating_sub(1);
                if depth == 0 {
                    return Some(at + 1);
                }
            }
            _ => {}
        }
    }
    None
}
