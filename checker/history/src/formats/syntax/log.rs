//! Reads the events in Jepsen's log and in its `history.txt`: a process, type, function and value on a line, and then
//! perhaps an error.
//!
//! In a log, an event follows the name of Jepsen's own logger. What other loggers print is not part of the history,
//! even if it resembles an event.

use std::borrow::Cow;
use std::io::BufRead;

use super::lines::{Line, Lines};
use super::{Filler, Syntax, Visit, skip_filler};
use crate::formats::edn::{Form, Reader};
use crate::formats::error::{HistoryError, Place};
use crate::formats::records::record::{Record, Spelling};
use crate::import::Note;

/// The log levels, which appear at the start of a log line or after its date.
const LEVELS: [&str; 4] = ["INFO", "WARN", "ERROR", "DEBUG"];

/// The loggers of events, since Jepsen 0.3.12 and before.
const LOGGERS: [&str; 2] = ["jepsen.print", "jepsen.util"];

/// An event within a line.
struct Logged<'t> {
    /// The line from the process on.
    event: &'t str,
    time: Option<&'t str>,
    /// Whether the line has the old format, `INFO  jepsen.util - 0 :ok …`.
    is_old: bool,
}

/// Returns whether `line` is a bare event. After a number or between tabs, two keywords make one whatever they say, so
/// that a misspelled type is an error.
pub(crate) fn is_event(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let (Some(process), Some(kind)) = (words.next(), words.next()) else {
        return false;
    };
    let is_process = process.parse::<u64>().is_ok() || line.trim_start()[process.len()..].starts_with('\t');
    let has_keywords = kind.starts_with(':') && words.next().is_some_and(|name| name.starts_with(':'));
    matches!(kind, ":invoke" | ":ok" | ":fail" | ":info") || is_process && has_keywords
}

/// Returns whether `line` begins as the lines of a log do, with a level or with a date and a level.
pub(crate) fn begins_log(line: &str) -> bool {
    LEVELS
        .iter()
        .any(|level| line.starts_with(level) || find_date(line).is_some() && line.contains(level))
}

/// Returns whether `line` is a line of a log with an event.
pub(crate) fn has_event(line: &str) -> bool {
    find_event(line).is_some()
}

/// Returns the date and time that `line` begins with, as in `2025-01-01 00:00:00,001{GMT}`.
fn find_date(line: &str) -> Option<&str> {
    const SHAPE: &[u8] = b"0000-00-00 00:00:00";
    let fits = |(byte, shape): (u8, &u8)| match shape {
        b'0' => byte.is_ascii_digit(),
        b' ' => matches!(byte, b' ' | b'T'),
        _ => byte == *shape,
    };
    line.get(..SHAPE.len())
        .filter(|date| date.bytes().zip(SHAPE).all(fits))?;
    let fraction = line[SHAPE.len()..].strip_prefix([',', '.']);
    let digits = fraction.map_or(0, |rest| 1 + rest.bytes().take_while(u8::is_ascii_digit).count());
    Some(&line[..SHAPE.len() + digits])
}

/// Finds the event in a line. A log has `jepsen.print: 0 :ok …`, and a terminal `- jepsen.print 0 :ok …`.
fn find_event(line: &str) -> Option<Logged<'_>> {
    let is_bare = is_event(line);
    let is_level_and_name = |before: &str| before.split_whitespace().count() <= 2;
    let old = line
        .split_once(" - ")
        .filter(|(before, _)| !is_bare && is_level_and_name(before));
    let event = match old {
        _ if is_bare => line,
        Some((_, event)) => event,
        None => {
            let after = LOGGERS.iter().filter_map(|logger| Some(line.split_once(logger)?.1));
            let event = after.max_by_key(|event| event.len())?;
            event.strip_prefix(':').unwrap_or(event).trim_start()
        }
    };
    // Some logs put the time before the event: `[ 1350999542 ] 2 :invoke :read nil`.
    let is_time = |time: &str| time.trim().bytes().all(|byte| byte.is_ascii_digit());
    let (time, event) = match event.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((time, event)) if is_time(time) => (Some(time.trim()), event),
        _ => (None, event),
    };
    is_event(event).then(|| Logged {
        event,
        time: find_date(line).or(time),
        is_old: old.is_some(),
    })
}

/// Returns the logger of a line that has an event's exact shape although Jepsen's logger did not write it.
fn find_other_logger(line: &str) -> Option<&str> {
    let (before, message) = line.split_once(": ")?;
    (message.contains('\t') && is_event(message)).then(|| before.rsplit(char::is_whitespace).next())?
}

pub(super) fn read(source: &mut dyn BufRead, syntax: Syntax, visit: &mut Visit<'_>) -> Result<Vec<Note>, HistoryError> {
    let (mut lines, mut filler) = (Lines::new(source), Filler::for_log());
    let (mut has_events, mut has_old_events) = (false, false);
    let mut other_logger: Option<(Place, String)> = None;
    // The first line of a `history.txt` that is no event, such as the second line of an error, and their number.
    let mut skipped: Option<(u64, u64)> = None;
    while let Some(line) = lines.next()? {
        let is_filler = skip_filler(line.text).is_empty();
        let Some(logged) = find_event(line.text).filter(|_| !is_filler) else {
            filler.skip(line.text.len(), line.place)?;
            if other_logger.is_none() {
                other_logger = find_other_logger(line.text).map(|name| (line.place, name.chars().take(60).collect()));
            }
            if syntax == Syntax::Text && !is_filler {
                skipped.get_or_insert((line.place.line, 0)).1 += 1;
            }
            continue;
        };
        filler.count_record();
        has_events = true;
        has_old_events |= logged.is_old;
        if visit(&mut record(&line, &logged)?)?.is_break() {
            break;
        }
    }
    let mut notes = Vec::new();
    if let Some((place, logger)) = other_logger {
        if !has_events {
            return Err(place.refuse(format!(
                "this looks like an event, but its logger is `{logger}`, not {}; if these lines are the history, keep \
                 only what follows that name",
                LOGGERS.join(" or ")
            )));
        }
        let text = format!(
            "what `{logger}` logs looks like events, as in line {}, but is not read",
            place.line
        );
        notes.push(Note::new("skipped", text));
    }
    if let Some((first, count)) = skipped {
        let text = format!("lines that are not events: {count}, the first in line {first}");
        notes.push(Note::new("skipped", text));
    }
    if has_old_events {
        let text = "an old log, in which a read of nil found no value, and a :cas that fails without an error another";
        notes.push(Note::new("format", text).guessed());
    }
    Ok(notes)
}

fn record<'t>(line: &Line<'t>, logged: &Logged<'t>) -> Result<Record<'t>, HistoryError> {
    let event = logged.event.trim_start();
    let place = line.place.after(&line.text.as_bytes()[..line.text.len() - event.len()]);
    let mut reader = Reader::of(event, place)?;
    let mut parts = Vec::with_capacity(4);
    while parts.len() < 4 && reader.peek()?.is_some() {
        parts.push(reader.read()?);
    }
    // Any text after the value is an error message, which need not be valid EDN.
    let has_error = !event[reader.offset()..].trim().is_empty();
    let is_exact = logged.is_old && !has_error;
    let mut record = Record::new(event, place, Spelling::Log { is_exact });
    record.push_in_order(parts);
    if let Some(time) = logged.time {
        record.push(Cow::Borrowed("time"), Form::Text(Cow::Borrowed(time)));
    }
    Ok(record)
}
