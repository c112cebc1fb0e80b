//! Histories as Jepsen records them: EDN maps of invocations and completions in real-time order.
//!
//! ```clojure
//! [{:process 0, :type :invoke, :f :cas, :value [1 2]}
//!  {:process 0, :type :ok, :f :cas, :value [1 2]}]
//! ```
//!
//! The events may be in a vector, in a list, or at the top level. An event may also be a vector,
//! `[0 :invoke :read nil]`. A completion without `:process` belongs to the latest matching invocation in flight. A
//! process is a number or a name. The nemesis is not a client, nor is a keyword process that invokes no known
//! operation: their events become [disturbances](History::disturbances), lasting from `:start…` to `:stop…`.
//!
//! `:fail` means that the operation did not happen, so it is dropped, even if it is a `:cas`. The outcome is unknown
//! for `:info` and for invocations that never complete. A completed read of `nil` is uninformative and is dropped,
//! except within a transaction, where it observes the initial state as in Elle. [`History::import`] counts everything
//! that is dropped.
//!
//! There is a single key, null, unless the values are `[key value]` ([`Keys`]). Times are event positions. Other fields
//! (`:time`, `:index`, `:error`) do not affect the operations.
//!
//! This module finds the events in a file. `event` parses each one, `importer` pairs them up, `values` interprets their
//! values, `clients` numbers the clients, and `nemesis` records the faults. [`edn`](super::edn) handles the syntax, and
//! [`jsonl`] reads events written as JSON.

mod clients;
mod event;
mod importer;
mod nemesis;
mod values;

use std::io::{BufRead, Read};

use super::detect::place_after;
use super::edn::{Form, Reader};
use super::independent::{Shape, ShapeDetector};
use super::jsonl::{self, LINE_BYTES_MAX};
use super::stream::Stream;
use crate::history::{Format, History, HistoryError, Keys, OwnedValue, Place};

use event::{ParsedEvent, event_of, process_of};
pub(super) use importer::Importer;

/// Parses a history from the bytes of a file, detecting the key layout from its start.
///
/// # Errors
///
/// Returns the first [`HistoryError`] encountered.
pub fn parse(mut bytes: &[u8]) -> Result<History, HistoryError> {
    let shape = shape(bytes, Format::JepsenEdn, Keys::Auto);
    read_shaped(&mut bytes, shape)
}

/// Reads a history without keys, one form in memory at a time.
///
/// # Errors
///
/// Returns the first [`HistoryError`] encountered.
pub fn read(source: &mut impl BufRead) -> Result<History, HistoryError> {
    read_shaped(source, Shape::default())
}

/// Detects the value layout of a file that begins with `head`.
pub(super) fn shape(head: &[u8], format: Format, keys: Keys) -> Shape {
    let mut detector = ShapeDetector::default();
    // The parser will report any error.
    let _ = match format {
        Format::JsonLines | Format::JsonArray | Format::Porcupine => Ok(()),
        Format::JsonEvents => {
            jsonl::look(head, &mut detector);
            Ok(())
        }
        Format::JepsenEdn => look(head, &mut detector),
        Format::JepsenLog | Format::JepsenText => look_log(head, &mut detector),
    };
    let shape = detector.shape();
    Shape {
        has_keys: keys != Keys::None && shape.has_keys || keys == Keys::InValue,
        has_versions: keys != Keys::None && shape.has_versions,
        ..shape
    }
}

fn look(head: &[u8], detector: &mut ShapeDetector) -> Result<(), HistoryError> {
    let mut reader = Reader::of(valid_text(head), Place::START)?;
    let mut frame = Frame::Before;
    loop {
        match frame.next(&mut reader)? {
            Next::Frame(Frame::Over) => return Ok(()),
            Next::Frame(next) => frame = next,
            Next::Form(_, form) => {
                if look_at(&form, detector) {
                    return Ok(());
                }
            }
        }
    }
}

/// Examines one event, and returns whether the layout is now known.
pub(super) fn look_at(form: &Form<'_>, detector: &mut ShapeDetector) -> bool {
    match event_of(form) {
        Ok(ParsedEvent::Client(event)) if event.kind == "invoke" => {
            detector.invocation(event.function.unwrap_or("txn"), event.value)
        }
        _ => false,
    }
}

fn look_log(head: &[u8], detector: &mut ShapeDetector) -> Result<(), HistoryError> {
    for line in valid_text(head).lines() {
        let mut fields = Reader::of(line, Place::START)?;
        let Some((start, _)) = logged(&fields) else { continue };
        fields.skip_to(start);
        let (process, kind, function) = (fields.read()?, fields.read()?, fields.read()?);
        if let (Some(_), Form::Keyword("invoke"), Form::Keyword(function)) = (process_of(&process), kind, function)
            && fields.peek()?.is_some()
            && detector.invocation(function, &fields.read()?)
        {
            break;
        }
    }
    Ok(())
}

fn valid_text(head: &[u8]) -> &str {
    match std::str::from_utf8(head) {
        Ok(text) => text,
        Err(error) => std::str::from_utf8(&head[..error.valid_up_to()]).expect("valid up to there"),
    }
}

/// Returns whether `line` is a bare event: process, type, function and value.
pub(super) fn is_event(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.next().is_some() && matches!(words.next(), Some(":invoke" | ":ok" | ":fail" | ":info"))
}

/// Looks up the keyword `name` in the EDN map `text`, such as Jepsen's `results.edn` or `test.edn`. Nested maps become
/// lists of pairs.
pub fn field(text: &str, name: &str) -> Option<OwnedValue> {
    let mut reader = Reader::of(text, Place::START).ok()?;
    let Form::Map(entries) = reader.read().ok()? else {
        return None;
    };
    let (_, value) = entries.iter().find(|(key, _)| *key == Form::Keyword(name))?;
    values::value_of(value).ok()
}

/// Returns the offset of the event in a log line, and whether the line has the old format,
/// `INFO  jepsen.util - 0 :ok …`. Modern logs have `jepsen.util: 0 :ok …`, or `- jepsen.util 0 :ok …` on a terminal.
/// Other log lines are not events, even if they resemble one.
fn logged(line: &Reader<'_>) -> Option<(usize, bool)> {
    // Skip any byte order mark.
    let text = &line.text()[line.offset()..];
    let is_level_and_name = |before: &str| before.split_whitespace().count() <= 2;
    let old = text.split_once(" - ").filter(|(before, _)| is_level_and_name(before));
    let event = match old {
        _ if is_event(text) => text,
        Some((_, event)) => event,
        None => {
            let (_, event) = text.split_once("jepsen.util")?;
            event.strip_prefix(':').unwrap_or(event).trim_start()
        }
    };
    // Some logs put the time before the event: `[ 1350999542 ] 2 :invoke :read nil`.
    let is_time = |time: &str| time.trim().bytes().all(|byte| byte.is_ascii_digit());
    let event = match event.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((time, event)) if is_time(time) => event,
        _ => event,
    };
    is_event(event).then(|| (line.text().len() - event.len(), old.is_some() && !is_event(text)))
}

/// Like [`read`], but with the given value layout.
pub(super) fn read_shaped(source: &mut impl BufRead, shape: Shape) -> Result<History, HistoryError> {
    let mut stream = Stream::new(source);
    let mut import = Importer::new(shape);
    let mut frame = Frame::Before;
    loop {
        stream.advance(import_pieces(&stream, &mut frame, &mut import)?)?;
        if frame == Frame::Over {
            return import.finish();
        }
    }
}

/// Imports the complete forms buffered in `stream`, and returns the number of bytes consumed.
fn import_pieces<R: BufRead>(
    stream: &Stream<'_, R>,
    frame: &mut Frame,
    import: &mut Importer,
) -> Result<usize, HistoryError> {
    let mut reader = stream.reader()?;
    loop {
        let start = reader.offset();
        let next = frame.next(&mut reader);
        // A form that ends with the buffer may continue in the next chunk, and an error may be due to truncation.
        let may_go_on = match &next {
            Ok(_) => reader.is_at_end(),
            Err(HistoryError::Truncated { .. }) => true,
            Err(_) => !stream.is_full(),
        };
        if may_go_on && !stream.is_whole() {
            return Ok(start);
        }
        match next? {
            Next::Frame(Frame::Over) => {
                *frame = Frame::Over;
                return Ok(reader.offset());
            }
            Next::Frame(next) => *frame = next,
            Next::Form(offset, form) => {
                import.form(&form).map_err(|problem| problem.of_map(&reader, offset))?;
            }
        }
    }
}

/// The parser's position in the top-level structure of a file.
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
    /// At the end of the file.
    Over,
}

/// What comes next in a file.
enum Next<'t> {
    Frame(Frame),
    /// A form and its byte offset.
    Form(usize, Form<'t>),
}

/// Whether `reader` is at a vector that begins with a process.
fn is_vector_event(reader: &Reader<'_>) -> bool {
    let mut inside = reader.clone();
    let is_vector = inside.take('[').is_ok_and(|is_vector| is_vector);
    let next = inside.peek().ok().flatten();
    is_vector && next.is_some_and(|next| next.is_ascii_digit() || matches!(next, ':' | '"'))
}

impl Frame {
    fn next<'t>(self, reader: &mut Reader<'t>) -> Result<Next<'t>, HistoryError> {
        let next = reader.peek()?;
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
            (_, Some(_)) => {
                let offset = reader.offset();
                Next::Form(offset, reader.read()?)
            }
        })
    }
}

/// Reads a history from a log, one line at a time. An event is a process, type, function and value, separated by tabs
/// or spaces, after the logger's name; other lines are skipped. In old logs (`INFO  jepsen.util - 0 :ok …`), a failed
/// compare-and-set without an error means a mismatch, and a read of `nil` means no value.
///
/// # Errors
///
/// Returns the first [`HistoryError`] encountered.
pub fn read_log(source: &mut impl BufRead) -> Result<History, HistoryError> {
    read_log_shaped(source, Shape::default())
}

/// Like [`read_log`], but with the given value layout.
pub(super) fn read_log_shaped(source: &mut impl BufRead, shape: Shape) -> Result<History, HistoryError> {
    let mut import = Importer::new(shape);
    let mut bytes = Vec::new();
    let mut place = Place::START;
    loop {
        bytes.clear();
        source
            .by_ref()
            .take(LINE_BYTES_MAX as u64 + 1)
            .read_until(b'\n', &mut bytes)?;
        if bytes.is_empty() {
            return import.finish();
        }
        if bytes.len() > LINE_BYTES_MAX {
            return Err(HistoryError::LineTooLong {
                line: place.line,
                max: LINE_BYTES_MAX,
            });
        }
        let line = std::str::from_utf8(&bytes).map_err(|error| HistoryError::NotText {
            place: place_after(place, &bytes[..error.valid_up_to()]),
            found: bytes[error.valid_up_to()],
        })?;
        log_line(&mut import, Reader::of(line, place)?)?;
        place = place_after(place, &bytes);
    }
}

fn log_line(import: &mut Importer, mut fields: Reader<'_>) -> Result<(), HistoryError> {
    let Some((start, is_old)) = logged(&fields) else {
        return Ok(());
    };
    fields.skip_to(start);
    let reader = fields.clone();
    let mut offsets = [start; 4];
    let mut forms = [const { Form::Nil }; 4];
    for (offset, form) in offsets.iter_mut().zip(&mut forms) {
        if fields.peek()?.is_some() {
            *offset = fields.offset();
            *form = fields.read()?;
        }
    }
    // Any text after the value is an error message, which need not be valid EDN.
    let has_error = !fields.text()[fields.offset()..].trim().is_empty();
    import
        .log_fields(&forms, is_old && !has_error)
        .map_err(|problem| problem.of_fields(&reader, offsets))
}
