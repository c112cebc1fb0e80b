//! Histories as Jepsen records them: EDN maps of invocations and completions in real-time order.
//!
//! ```clojure
//! [{:process 0, :type :invoke, :f :cas, :value [1 2]}
//!  {:process 0, :type :ok, :f :cas, :value [1 2]}]
//! ```
//!
//! A vector, a list, or one map after another; an event may also be a vector, `[0 :invoke :read nil]`. Without
//! `:process` a completion belongs to the latest invocation in flight that asked for the same. A process is a number or
//! a name; the nemesis is no client, nor is a keyword that invokes none of the operations: what they did is kept as
//! [disturbances](History::disturbances), `:start…` until `:stop…`. `:fail` means that the operation did not happen: it
//! is dropped, a failed `:cas` included. `:info` is an unknown outcome, as is an invocation that the file never
//! completes. A completed read of `nil` says nothing and is dropped; within a transaction it has found what was there
//! at the start, as in Elle. What is dropped is counted in [`History::import`]. There is one key, null, unless the
//! values are `[key value]` ([`Keys`]), and the times are the positions of the events. Other fields (`:time`, `:index`,
//! `:error`) are not looked at.
//!
//! Owns how events stand in a file: `event` has what one of them says, `importer` pairs them up, `values` has what
//! their values mean, and `clients` who is a client. The syntax is in [`edn`](super::edn); events written as JSON come
//! through [`jsonl`].

mod clients;
mod event;
mod importer;
mod values;

use std::io::{BufRead, Read};

use super::edn::{Form, Reader};
use super::format::place_after;
use super::independent::{Evidence, Shape};
use super::jsonl::{self, LINE_BYTES_MAX};
use super::stream::Stream;
use super::{Format, History, HistoryError, Keys, OwnedValue, Place};

use event::{Line, event_of, process_of};
pub(super) use importer::Importer;

/// Reads a history from the bytes of a file, whose beginning tells where the keys are.
///
/// # Errors
///
/// See [`HistoryError`]; reading stops at the first.
pub fn parse(mut bytes: &[u8]) -> Result<History, HistoryError> {
    let shape = shape(bytes, Format::JepsenEdn, Keys::Auto);
    read_shaped(&mut bytes, shape)
}

/// Reads a history without keys, one form in memory at a time.
///
/// # Errors
///
/// See [`HistoryError`]; reading stops at the first.
pub fn read(source: &mut impl BufRead) -> Result<History, HistoryError> {
    read_shaped(source, Shape::default())
}

/// How the values of a file that begins as `head` are put together.
pub(super) fn shape(head: &[u8], format: Format, keys: Keys) -> Shape {
    let mut evidence = Evidence::default();
    // What is wrong with the file is said when it is read.
    let _ = match format {
        Format::JsonLines | Format::JsonArray | Format::Porcupine => Ok(()),
        Format::JsonEvents => {
            jsonl::look(head, &mut evidence);
            Ok(())
        }
        Format::JepsenEdn => look(head, &mut evidence),
        Format::JepsenLog | Format::JepsenText => look_log(head, &mut evidence),
    };
    let shape = evidence.shape();
    Shape {
        has_keys: keys != Keys::None && shape.has_keys || keys == Keys::InValue,
        has_versions: keys != Keys::None && shape.has_versions,
        ..shape
    }
}

fn look(head: &[u8], evidence: &mut Evidence) -> Result<(), HistoryError> {
    let mut reader = Reader::of(valid_text(head), Place::START)?;
    let mut frame = Frame::Before;
    loop {
        match frame.next(&mut reader)? {
            Next::Frame(Frame::Over) => return Ok(()),
            Next::Frame(next) => frame = next,
            Next::Form(_, form) => {
                if look_at(&form, evidence) {
                    return Ok(());
                }
            }
        }
    }
}

/// Looks at one event; whether nothing more has to be looked at.
pub(super) fn look_at(form: &Form<'_>, evidence: &mut Evidence) -> bool {
    match event_of(form) {
        Ok(Line::Client(event)) if event.kind == "invoke" => {
            evidence.invocation(event.function.unwrap_or("txn"), event.value)
        }
        _ => false,
    }
}

fn look_log(head: &[u8], evidence: &mut Evidence) -> Result<(), HistoryError> {
    for line in valid_text(head).lines() {
        let mut fields = Reader::of(line, Place::START)?;
        let Some((start, _)) = logged(&fields) else { continue };
        fields.skip_to(start);
        let (process, kind, function) = (fields.read()?, fields.read()?, fields.read()?);
        if let (Some(_), Form::Keyword("invoke"), Form::Keyword(function)) = (process_of(&process), kind, function)
            && fields.peek()?.is_some()
            && evidence.invocation(function, &fields.read()?)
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

/// Whether a line has nothing but an event: process, type, function and value.
pub(super) fn is_event(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.next().is_some() && matches!(words.next(), Some(":invoke" | ":ok" | ":fail" | ":info"))
}

/// What the map `text`, as Jepsen's `results.edn` and `test.edn` hold one, has under the keyword `name`; a map in it is
/// a list of pairs.
pub fn field(text: &str, name: &str) -> Option<OwnedValue> {
    let mut reader = Reader::of(text, Place::START).ok()?;
    let Form::Map(entries) = reader.read().ok()? else {
        return None;
    };
    let (_, value) = entries.iter().find(|(key, _)| *key == Form::Keyword(name))?;
    values::value_of(value).ok()
}

/// Where the event of a line begins, and whether the line is of an old log, `INFO  jepsen.util - 0 :ok …`. Today's have
/// `jepsen.util: 0 :ok …`, or `- jepsen.util 0 :ok …` where it went to a terminal. What else stands in a log is no
/// event, whatever it looks like.
fn logged(line: &Reader<'_>) -> Option<(usize, bool)> {
    // Behind a byte order mark.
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
    // Some write the time before the event: `[ 1350999542 ] 2 :invoke :read nil`.
    let is_time = |time: &str| time.trim().bytes().all(|byte| byte.is_ascii_digit());
    let event = match event.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((time, event)) if is_time(time) => event,
        _ => event,
    };
    is_event(event).then(|| (line.text().len() - event.len(), old.is_some() && !is_event(text)))
}

/// As [`read`], where the values are put together so.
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

/// Imports the forms that are whole in what `stream` has at hand; how many bytes they take.
fn import_pieces<R: BufRead>(
    stream: &Stream<'_, R>,
    frame: &mut Frame,
    import: &mut Importer,
) -> Result<usize, HistoryError> {
    let mut reader = stream.reader()?;
    loop {
        let start = reader.offset();
        let next = frame.next(&mut reader);
        // What ends where the piece does may go on behind, and what is wrong may only be cut.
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

/// Where in a file the reader is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Frame {
    /// Nothing was seen.
    Before,
    /// Among maps that stand one after another.
    Bare,
    /// In a vector or a list that this ends.
    In(char),
    /// Behind that.
    After,
    /// At the end of the file.
    Over,
}

/// What comes next in a file.
enum Next<'t> {
    Frame(Frame),
    /// A form, and at which byte it begins.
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
            // An event that is a vector, `[0 :invoke :read nil]`, is no vector of events.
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

/// Reads a history from a log, one line in memory at a time: lines that end in process, type, function and value, apart
/// by tabs or spaces. Lines without such an event behind the name of who wrote it are skipped. In old logs
/// (`INFO  jepsen.util - 0 :ok …`) a failed compare-and-set without an error has found another value, and a read of
/// `nil` none.
///
/// # Errors
///
/// See [`HistoryError`]; reading stops at the first.
pub fn read_log(source: &mut impl BufRead) -> Result<History, HistoryError> {
    read_log_shaped(source, Shape::default())
}

/// As [`read_log`], where the values are put together so.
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
    // Behind the value stands the error, as it was printed: it need not be a form.
    let has_error = !fields.text()[fields.offset()..].trim().is_empty();
    import
        .log_fields(&forms, is_old && !has_error)
        .map_err(|problem| problem.of_fields(&reader, offsets))
}
