//! Reads the top-level forms of an EDN file as records. They may be in a vector, in a list, or bare.
//!
//! The file is read in pieces, so that memory is bounded by the largest form.

use std::borrow::Cow;
use std::io::{BufRead, Read};

use super::{Filler, Visit, skip_filler};
use crate::formats::edn::{FORM_BYTES_MAX, Form, Reader};
use crate::formats::error::{HistoryError, Place, Remedy};
use crate::formats::records::record::{Record, Spelling};

/// The minimum size of a read, in bytes.
const PIECE_BYTES: usize = 1 << 18;

/// The reader's position in the top-level structure of a file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Frame {
    /// At the start of the file.
    Before,
    /// In a sequence of top-level events.
    Bare,
    /// In a vector or list that is closed by this character.
    In(char),
    /// After the closing bracket.
    After,
    /// At the end of the file, or of what the visitor wants.
    Over,
}

/// What comes next in a file.
enum Next<'t> {
    Frame(Frame),
    /// A form and its byte offset.
    Form(usize, Form<'t>),
}

/// The bytes of a file that are read but not yet consumed.
struct Window {
    bytes: Vec<u8>,
    /// The position of `bytes` in the file.
    place: Place,
    /// Whether `bytes` extends to the end of the file.
    is_whole: bool,
    frame: Frame,
    filler: Filler,
}

pub(super) fn read(source: &mut dyn BufRead, visit: &mut Visit<'_>) -> Result<(), HistoryError> {
    let mut window = Window {
        bytes: Vec::new(),
        place: Place::START,
        is_whole: false,
        frame: Frame::Before,
        filler: Filler::new(),
    };
    while window.frame != Frame::Over {
        if window.bytes.len() >= FORM_BYTES_MAX {
            return Err(HistoryError::TooLarge {
                place: window.place,
                what: "a form of an EDN file holds at most 16 MiB",
            });
        }
        // Double the window, so that a long form is not parsed too often.
        let more = window.bytes.len().max(PIECE_BYTES);
        window.is_whole = source.take(more as u64).read_to_end(&mut window.bytes)? < more;
        window.consume_forms(visit)?;
    }
    Ok(())
}

impl Window {
    /// Shows `visit` the complete forms in the window, and drops them.
    fn consume_forms(&mut self, visit: &mut Visit<'_>) -> Result<(), HistoryError> {
        let text = match std::str::from_utf8(&self.bytes) {
            // The rest of the last character is still to be read.
            Err(error) if !self.is_whole && error.error_len().is_none() => &self.bytes[..error.valid_up_to()],
            _ => &self.bytes[..],
        };
        let text = self.place.decode(text)?;
        let mut reader = Reader::of(text, self.place)?;
        // `self.place` follows this offset.
        let mut used = 0;
        while self.frame != Frame::Over {
            let next = self.frame.next(&mut reader);
            // A form that ends with the window may go on, and an error may be due to the window's end.
            let may_go_on = match &next {
                Ok(_) => reader.is_at_end(),
                Err(HistoryError::Truncated { .. }) => true,
                Err(_) => text.len() - used < FORM_BYTES_MAX,
            };
            if may_go_on && !self.is_whole {
                break;
            }
            match next? {
                Next::Frame(frame) => self.frame = frame,
                Next::Form(start, form) => {
                    let place = self.place.after(&text.as_bytes()[used..start]);
                    self.filler.count_record();
                    self.filler.skip(start - used, place)?;
                    if visit(&mut record(form, &text[start..reader.offset()], place)?)?.is_break() {
                        self.frame = Frame::Over;
                    }
                }
            }
            self.place = self.place.after(&text.as_bytes()[used..reader.offset()]);
            used = reader.offset();
        }
        self.bytes.drain(..used);
        Ok(())
    }
}

/// Makes a record of a map, or of an event that is written as `[process type function value]`.
fn record<'t>(form: Form<'t>, text: &'t str, place: Place) -> Result<Record<'t>, HistoryError> {
    match form {
        Form::Map(entries) => {
            let mut record = Record::new(text, place, Spelling::Edn);
            record.fields.others.reserve(entries.len());
            for (name, value) in entries {
                let name = match name {
                    Form::Keyword(name) => Cow::Borrowed(name),
                    Form::Text(name) => name,
                    _ => Cow::Borrowed("(a key of another type)"),
                };
                record.push(name, value);
            }
            Ok(record)
        }
        Form::Sequence(parts)
            if matches!(parts[..], [_, Form::Keyword(_), Form::Keyword(_), ..]) && parts.len() <= 4 =>
        {
            let mut record = Record::new(text, place, Spelling::EdnVector);
            record.push_in_order(parts);
            Ok(record)
        }
        // A row of a table may begin with a bracket, and so pass for EDN.
        _ => Err(place
            .refuse("an event is a map {:process …, :type …, :f …, :value …}")
            .advising(Remedy::LastResort("--assume header=none".to_owned()))),
    }
}

/// Whether `reader` is at a vector that begins with a process.
fn is_vector_event(reader: &Reader<'_>) -> bool {
    let mut inside = reader.clone();
    let is_vector = inside.take('[').is_ok_and(|is_vector| is_vector);
    let next = inside.peek().ok().flatten();
    is_vector && next.is_some_and(|next| next.is_ascii_digit() || matches!(next, ':' | '"'))
}

/// Like [`Reader::peek`], but also skips what EDN does not know: byte order marks, and comments after `#` or `//`.
fn peek(reader: &mut Reader<'_>) -> Result<Option<char>, HistoryError> {
    loop {
        let next = reader.peek()?;
        let rest = &reader.text()[reader.offset()..];
        match rest.len() - skip_filler(rest).len() {
            0 => return Ok(next),
            skipped => reader.skip_to(reader.offset() + skipped),
        }
    }
}

impl Frame {
    fn next<'t>(self, reader: &mut Reader<'t>) -> Result<Next<'t>, HistoryError> {
        let next = peek(reader)?;
        let brackets = [('[', ']'), ('(', ')')];
        Ok(match (self, next) {
            // Do not mistake a vector event, `[0 :invoke :read nil]`, for a vector of events.
            (Frame::Before, Some('[')) if is_vector_event(reader) => Next::Frame(Frame::Bare),
            (Frame::Before, Some(next)) => match brackets.iter().find(|(begin, _)| *begin == next) {
                Some(&(begin, end)) => {
                    reader.take(begin)?;
                    Next::Frame(Frame::In(end))
                }
                None => Next::Frame(Frame::Bare),
            },
            (Frame::In(end), Some(next)) if next == end => {
                reader.take(end)?;
                Next::Frame(Frame::After)
            }
            (Frame::In(_), None) => {
                return Err(HistoryError::Truncated {
                    place: reader.place(reader.offset()),
                    what: "the vector of events",
                });
            }
            (Frame::After, Some(_)) => {
                let what = "something follows the end of the history; remove it";
                return Err(reader.syntax(reader.offset(), what));
            }
            (_, None) => Next::Frame(Frame::Over),
            (_, Some(_)) => Next::Form(reader.offset(), reader.read()?),
        })
    }
}
