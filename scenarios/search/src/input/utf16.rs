//! Reads UTF-16 as UTF-8. Windows PowerShell writes it for every `>`, and Notepad calls it "Unicode".

use std::io::{self, Read};

/// How many bytes are decoded at a time.
const CHUNK_BYTES: usize = 8 << 10;

/// The order of the two bytes of a code unit.
#[derive(Clone, Copy)]
pub(super) enum ByteOrder {
    Little,
    Big,
}

impl ByteOrder {
    /// Returns the order of a file that begins with `head`, or `None` if it is not UTF-16.
    pub(super) fn detect(head: &[u8]) -> Option<Self> {
        let order = match head {
            [0xff, 0xfe, ..] => return Some(Self::Little),
            [0xfe, 0xff, ..] => return Some(Self::Big),
            // Every format of ours begins in ASCII, and none has a zero byte in UTF-8.
            [1..0x80, 0, ..] => Self::Little,
            [0, 1..0x80, ..] => Self::Big,
            _ => return None,
        };
        // Without a mark this is a guess, and a control character shows that the file is binary instead.
        let is_binary = order
            .units(head)
            .any(|unit| unit < 0x20 && !b"\t\n\r".contains(&(unit as u8)));
        (!is_binary).then_some(order)
    }

    fn units(self, bytes: &[u8]) -> impl Iterator<Item = u16> {
        bytes.as_chunks().0.iter().map(move |pair| match self {
            Self::Little => u16::from_le_bytes(*pair),
            Self::Big => u16::from_be_bytes(*pair),
        })
    }
}

/// A reader of the UTF-8 form of UTF-16 text. A byte order mark is decoded like any other character.
pub(super) struct Utf16Reader<R> {
    source: R,
    order: ByteOrder,
    /// Bytes that are read and not yet decoded: part of a character, or all from an invalid one on.
    pending: Vec<u8>,
    /// The place of `pending` in the source.
    offset: u64,
    decoded: io::Cursor<String>,
}

impl<R: Read> Utf16Reader<R> {
    pub(super) fn new(source: R, order: ByteOrder) -> Self {
        Self {
            source,
            order,
            pending: Vec::new(),
            offset: 0,
            decoded: io::Cursor::default(),
        }
    }

    /// Decodes at least one more character, unless the text has ended.
    fn decode(&mut self) -> io::Result<String> {
        loop {
            // Decode up to the first character that is incomplete or invalid.
            let characters = char::decode_utf16(self.order.units(&self.pending));
            let text: String = characters.map_while(Result::ok).collect();
            let used = 2 * text.chars().map(char::len_utf16).sum::<usize>();
            self.pending.drain(..used);
            self.offset += used as u64;
            if !text.is_empty() {
                return Ok(text);
            }
            // No character has more than four bytes, so this one is invalid, and not just incomplete.
            if self.pending.len() >= 4 {
                let what = format!("the file is UTF-16 text, and damaged at byte {}", self.offset);
                return Err(io::Error::new(io::ErrorKind::InvalidData, what));
            }
            let mut chunk = [0; CHUNK_BYTES];
            match self.source.read(&mut chunk)? {
                0 if self.pending.is_empty() => return Ok(text),
                0 => {
                    let what = "the file is UTF-16 text, and ends within a character";
                    return Err(io::Error::new(io::ErrorKind::UnexpectedEof, what));
                }
                length => self.pending.extend_from_slice(&chunk[..length]),
            }
        }
    }
}

impl<R: Read> Read for Utf16Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.decoded.position() == self.decoded.get_ref().len() as u64 {
            self.decoded = io::Cursor::new(self.decode()?);
        }
        self.decoded.read(buffer)
    }
}
