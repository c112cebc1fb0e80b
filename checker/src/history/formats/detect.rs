//! Detects the format of a history file from its content.

use std::io::{BufRead, Cursor, Read};

use super::independent::KEYS_LOOK_BYTES_MAX;
use super::{jepsen, jsonl, porcupine};
use crate::history::{History, HistoryError, Keys, Place};

/// The maximum number of bytes examined to detect the format. More leading whitespace than this is an error.
const LOOK_BYTES_MAX: usize = 1 << 16;

/// The log levels, which appear at the start of a log line or after its date.
const LEVELS: [&[u8]; 4] = [b"INFO", b"WARN", b"ERROR", b"DEBUG"];

/// A file format of histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// One JSON object per line: [`jsonl`].
    JsonLines,
    /// The same objects in an array, or over several lines each.
    JsonArray,
    /// Jepsen's events as JSON, in an array or one after another.
    JsonEvents,
    /// Jepsen's EDN: [`jepsen`].
    JepsenEdn,
    /// Lines of Jepsen's log: [`jepsen`].
    JepsenLog,
    /// Jepsen's `history.txt`, with a process, type, function and value per line: [`jepsen`].
    JepsenText,
    /// Porcupine's operations, in JSON.
    Porcupine,
}

impl Format {
    /// Returns whether the format stores whole operations, with keys and times, rather than separate events.
    pub fn has_operations(self) -> bool {
        matches!(self, Format::JsonLines | Format::JsonArray | Format::Porcupine)
    }
}

impl History {
    /// Reads a history, detecting the format from its content. The input is streamed one line or form at a time.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered.
    pub fn read(reader: impl BufRead) -> Result<History, HistoryError> {
        History::read_with(reader, Keys::Auto).map(|(history, _)| history)
    }

    /// Like [`read`](Self::read), but also returns the format. `keys` says where a Jepsen file stores its keys; JSON
    /// Lines has a field for them.
    ///
    /// # Errors
    ///
    /// Returns the first [`HistoryError`] encountered.
    pub fn read_with(mut reader: impl BufRead, keys: Keys) -> Result<(History, Format), HistoryError> {
        let mut head = Vec::new();
        let format = loop {
            let length = head.len();
            reader.by_ref().take(256).read_to_end(&mut head)?;
            let ended = head.len() == length;
            match detect(&head, ended)? {
                Some(format) => break format,
                None if ended => return Err(HistoryError::Empty),
                None if head.len() > LOOK_BYTES_MAX => {
                    return Err(HistoryError::TooLarge {
                        place: Place::START,
                        what: "it begins with more than 64 KiB of space",
                    });
                }
                None => {}
            }
        };
        let mut format = format;
        if format == Format::JsonLines || format == Format::JsonArray {
            format = json_format(format, &mut head, &mut reader)?;
        }
        if !format.has_operations() && keys == Keys::Auto {
            let more = KEYS_LOOK_BYTES_MAX.saturating_sub(head.len());
            reader.by_ref().take(more as u64).read_to_end(&mut head)?;
        }
        let shape = jepsen::shape(&head, format, keys);
        let mut whole = Cursor::new(head).chain(reader);
        let history = match format {
            Format::JsonLines => jsonl::read(&mut whole),
            Format::JsonArray => jsonl::read_objects(&mut whole),
            Format::JsonEvents => jsonl::read_events(&mut whole, shape),
            Format::JepsenEdn => jepsen::read_shaped(&mut whole, shape),
            Format::JepsenLog | Format::JepsenText => jepsen::read_log_shaped(&mut whole, shape),
            Format::Porcupine => porcupine::read(&mut whole),
        }?;
        Ok((history, format))
    }
}

/// Determines the format of a JSON file from its first object, reading into `head` until that object is complete.
fn json_format(format: Format, head: &mut Vec<u8>, reader: &mut impl BufRead) -> Result<Format, HistoryError> {
    loop {
        match jsonl::first_object(head) {
            Some(first) if first.is_event => return Ok(Format::JsonEvents),
            Some(first) if first.is_of_porcupine => return Ok(Format::Porcupine),
            Some(first) if first.is_on_one_line => return Ok(format),
            Some(_) => return Ok(Format::JsonArray),
            None => {}
        }
        // The parser will report any error.
        if head.len() > LOOK_BYTES_MAX || reader.by_ref().take(1 << 14).read_to_end(head)? == 0 {
            return Ok(format);
        }
    }
}

/// Detects the format from `head`, or returns `None` if more input is needed. `ended` means that `head` is the whole
/// file.
fn detect(head: &[u8], ended: bool) -> Result<Option<Format>, HistoryError> {
    let is_space = |byte: &u8| byte.is_ascii_whitespace() || *byte == b',';
    let start = if head.starts_with(b"\xef\xbb\xbf") { 3 } else { 0 };
    let Some(first) = head[start..]
        .iter()
        .position(|byte| !is_space(byte))
        .map(|at| start + at)
    else {
        return Ok(None);
    };
    match head[first] {
        b'[' => {
            let mut after = head[first + 1..].iter().filter(|byte| !is_space(byte));
            match (after.next(), after.next()) {
                (Some(b'{'), Some(b'"')) => Ok(Some(Format::JsonArray)),
                (Some(b'{'), None) | (None, _) if !ended => Ok(None),
                _ => Ok(Some(Format::JepsenEdn)),
            }
        }
        b'(' | b';' | b'#' => Ok(Some(Format::JepsenEdn)),
        b'{' => match head[first + 1..].iter().find(|byte| !is_space(byte)) {
            Some(b':') => Ok(Some(Format::JepsenEdn)),
            Some(_) => Ok(Some(Format::JsonLines)),
            None => Ok(ended.then_some(Format::JsonLines)),
        },
        _ if LEVELS.iter().any(|level| head[first..].starts_with(level)) => Ok(Some(Format::JepsenLog)),
        b'"' | b':' if jepsen::is_event(first_line(&head[first..])) => Ok(Some(Format::JepsenText)),
        name if name.is_ascii_alphabetic() && jepsen::is_event(first_line(&head[first..])) => {
            Ok(Some(Format::JepsenText))
        }
        // Modern logs begin with the date.
        found if found.is_ascii_digit() => match head[first..].iter().position(|&byte| byte == b'\n') {
            Some(end) if is_dated(&head[first..first + end]) => Ok(Some(Format::JepsenLog)),
            _ if jepsen::is_event(first_line(&head[first..])) => Ok(Some(Format::JepsenText)),
            None if !ended && head.len() < LOOK_BYTES_MAX => Ok(None),
            None if is_dated(&head[first..]) => Ok(Some(Format::JepsenLog)),
            _ => Err(HistoryError::UnknownFormat {
                place: place_after(Place::START, &head[..first]),
                found: char::from(found),
            }),
        },
        found if found.is_ascii() && !found.is_ascii_control() => Err(HistoryError::UnknownFormat {
            place: place_after(Place::START, &head[..first]),
            found: char::from(found),
        }),
        found => Err(HistoryError::NotText {
            place: place_after(Place::START, &head[..first]),
            found,
        }),
    }
}

/// Returns the first line of `text`, or an empty string if it is not UTF-8.
fn first_line(text: &[u8]) -> &str {
    let end = text.iter().position(|&byte| byte == b'\n').unwrap_or(text.len());
    std::str::from_utf8(&text[..end]).unwrap_or_default()
}

/// Whether a line begins with a date, as in `2025-01-01 00:00:00,001{GMT}`, a tab and `INFO`.
fn is_dated(line: &[u8]) -> bool {
    let date = line.get(..11).is_some_and(|date| {
        let is_shaped = |(index, byte): (usize, &u8)| match index {
            4 | 7 => *byte == b'-',
            10 => matches!(byte, b' ' | b'T'),
            _ => byte.is_ascii_digit(),
        };
        date.iter().enumerate().all(is_shaped)
    });
    let has = |level: &&[u8]| line.windows(level.len()).any(|window| window == *level);
    date && LEVELS.iter().any(has)
}

/// Returns the position just after `bytes`, which begin at `start`.
pub(super) fn place_after(start: Place, bytes: &[u8]) -> Place {
    let lines = bytes.iter().filter(|&&byte| byte == b'\n').count() as u64;
    let column = match bytes.iter().rposition(|&byte| byte == b'\n') {
        Some(newline) => (bytes.len() - newline) as u64,
        None => start.column + bytes.len() as u64,
    };
    Place {
        line: start.line + lines,
        column,
        byte: start.byte + bytes.len() as u64,
    }
}
