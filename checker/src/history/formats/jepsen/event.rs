//! Parses a single Jepsen event, and locates errors within it.

use super::clients::Process;
use crate::history::formats::detect::place_after;
use crate::history::formats::edn::{Form, Reader};
use crate::history::{HistoryError, Place};

/// A client's invocation or completion.
pub(super) struct Event<'f> {
    pub(super) process: Process<'f>,
    pub(super) kind: &'f str,
    pub(super) function: Option<&'f str>,
    pub(super) key: &'f Form<'f>,
    pub(super) value: &'f Form<'f>,
    /// The event's `:index` and its `:time` in nanoseconds, if present.
    pub(super) index: Option<i64>,
    pub(super) time: Option<i64>,
    /// Whether, as in old logs, a failed compare-and-set means a mismatch and a read of `nil` means no value. Otherwise
    /// both are uninformative.
    pub(super) is_exact: bool,
}

/// An event from either a client or the nemesis.
pub(super) enum ParsedEvent<'f> {
    Client(Event<'f>),
    /// A nemesis event, with its `:f` if present.
    Nemesis(Option<&'f str>),
}

/// The fields that define an event.
const FIELDS: [&str; 4] = ["process", "type", "f", "value"];

/// Other standard fields of Jepsen events.
const USUAL: [&str; 3] = ["key", "index", "time"];

/// An error in an event, with its location inside the event.
#[derive(Debug)]
pub(crate) struct Problem {
    what: String,
    /// An index into [`FIELDS`], or `None` for the event as a whole.
    field: Option<usize>,
    /// The indices of nested items within the field's value, outermost first.
    path: Vec<usize>,
    /// The process, if this is a pairing error.
    unpaired: Option<i64>,
}

impl Problem {
    pub(super) fn whole(what: impl Into<String>) -> Self {
        Problem {
            what: what.into(),
            field: None,
            path: Vec::new(),
            unpaired: None,
        }
    }

    pub(super) fn of(field: &str, what: impl Into<String>) -> Self {
        Problem {
            field: FIELDS.iter().position(|name| *name == field),
            ..Problem::whole(what)
        }
    }

    /// Nests the location inside the item at index `place`.
    pub(super) fn inside(mut self, place: usize) -> Self {
        self.path.insert(0, place);
        self
    }

    pub(super) fn pairing(process: i64, what: impl Into<String>) -> Self {
        Problem {
            unpaired: Some(process),
            ..Problem::whole(what)
        }
    }

    /// Builds the error for an event written as a map at `offset`.
    pub(super) fn of_map(self, reader: &Reader<'_>, offset: usize) -> HistoryError {
        let place = self.field.and_then(|field| {
            let mut inside = reader.clone();
            inside.skip_to(offset + reader.text()[offset..].find('{')? + 1);
            loop {
                if inside.peek().ok()?? == '}' {
                    return None;
                }
                let key = inside.read().ok()?;
                inside.peek().ok()?;
                if word(&key) == Some(FIELDS[field]) {
                    return Some(inside.offset());
                }
                inside.read().ok()?;
            }
        });
        self.at(reader, place.unwrap_or(offset))
    }

    /// Builds the error for an event whose fields begin at `offsets`.
    pub(super) fn of_fields(self, reader: &Reader<'_>, offsets: [usize; 4]) -> HistoryError {
        let offset = offsets[self.field.unwrap_or(0)];
        self.at(reader, offset)
    }

    /// Builds the error at `place`, without narrowing the location further.
    fn at_start(self, place: Place) -> HistoryError {
        match self.unpaired {
            Some(process) => HistoryError::Pairing {
                place,
                process,
                what: self.what,
            },
            None => HistoryError::Syntax { place, what: self.what },
        }
    }

    /// Builds the error for an event written as the JSON object `text`, which begins at `start`.
    pub(crate) fn in_json(self, text: &str, start: Place) -> HistoryError {
        let offset = self.field.and_then(|field| {
            let name = format!("\"{}\"", FIELDS[field]);
            let after = text.match_indices(&name).map(|(at, _)| at + name.len());
            let colon = after.filter_map(|at| Some((at, text[at..].trim_start().strip_prefix(':')?)));
            let value = colon.map(|(_, rest)| text.len() - rest.trim_start().len());
            value.min()
        });
        self.at_start(place_after(start, &text.as_bytes()[..offset.unwrap_or(0)]))
    }

    fn at(self, reader: &Reader<'_>, mut offset: usize) -> HistoryError {
        for &item in &self.path {
            match item_at(reader, offset, item) {
                Some(inner) => offset = inner,
                None => break,
            }
        }
        self.at_start(reader.place(offset))
    }
}

/// Returns the offset of item `place` of the sequence at `offset`.
fn item_at(reader: &Reader<'_>, offset: usize, place: usize) -> Option<usize> {
    let mut inside = reader.clone();
    inside.skip_to(offset);
    let begins = inside.peek().ok()??;
    matches!(begins, '[' | '(').then(|| inside.skip_to(inside.offset() + 1))?;
    for _ in 0..place {
        inside.read().ok()?;
    }
    inside.peek().ok()?;
    Some(inside.offset())
}

/// Returns the name of a keyword, or of a string used as one in JSON.
pub(super) fn word<'f>(form: &'f Form<'_>) -> Option<&'f str> {
    match form {
        Form::Keyword(word) => Some(word),
        Form::Text(text) => Some(text.strip_prefix(':').unwrap_or(text)),
        _ => None,
    }
}

fn no_event() -> Problem {
    Problem::whole("an event is a map {:process …, :type …, :f …, :value …}")
}

/// Parses a process. Returns `None` for the nemesis and for forms that cannot name a process.
pub(super) fn process_of<'f>(form: &'f Form<'_>) -> Option<Process<'f>> {
    let named = |name: &'f str| match name.parse() {
        Ok(number) => Process::Number(number),
        Err(_) => Process::Name(name),
    };
    match form {
        Form::Integer(process) => Some(Process::Number(*process)),
        Form::Keyword(name) if !name.contains("nemesis") => Some(Process::Keyword(name)),
        Form::Text(name) if name.contains("nemesis") => None,
        Form::Text(name) => Some(name.strip_prefix(':').map_or_else(|| named(name), Process::Keyword)),
        // Logs write names as symbols.
        Form::Other(name) if name.starts_with(char::is_alphabetic) && !name.contains("nemesis") => Some(named(name)),
        _ => None,
    }
}

/// Parses an event written as `[process type function value]`.
fn vector_event<'f>(fields: &'f [Form<'f>]) -> Result<ParsedEvent<'f>, Problem> {
    match fields {
        [process, Form::Keyword(kind), Form::Keyword(function), value @ ..]
            if value.len() <= 1 && process_of(process).is_some() =>
        {
            Ok(ParsedEvent::Client(Event {
                process: process_of(process).expect("it is one"),
                kind,
                function: Some(function),
                key: &Form::Nil,
                value: value.first().unwrap_or(&Form::Nil),
                index: None,
                time: None,
                is_exact: false,
            }))
        }
        [Form::Keyword(_), Form::Keyword(_), Form::Keyword(function), ..] => Ok(ParsedEvent::Nemesis(Some(function))),
        _ => Err(no_event()),
    }
}

/// Parses an event written as a map or a vector.
pub(super) fn event_of<'f>(form: &'f Form<'f>) -> Result<ParsedEvent<'f>, Problem> {
    let entries = match form {
        Form::Map(entries) => entries,
        Form::Sequence(fields) => return vector_event(fields),
        _ => return Err(no_event()),
    };
    let field = |name: &str| {
        entries
            .iter()
            .find(|(key, _)| word(key) == Some(name))
            .map(|(_, value)| value)
    };
    let process = match field("process").unwrap_or(&Form::Nil) {
        Form::Nil if field("type").is_some() => Process::Unnamed,
        Form::Nil => return Err(Problem::whole("`:process` is missing")),
        process => match process_of(process) {
            // Client events always have a `:type`.
            Some(Process::Keyword(_)) if field("type").is_none() => {
                return Ok(ParsedEvent::Nemesis(field("f").and_then(word)));
            }
            Some(process) => process,
            None if matches!(process, Form::Keyword(_) | Form::Text(_)) => {
                return Ok(ParsedEvent::Nemesis(field("f").and_then(word)));
            }
            None => {
                let what = "`:process` is a number or a name, or a keyword such as :nemesis";
                return Err(Problem::of("process", what));
            }
        },
    };
    let kind = match field("type") {
        None => {
            return Err(Problem::whole(
                "`:type` is missing; it is one of :invoke, :ok, :fail and :info",
            ));
        }
        Some(kind) => word(kind).ok_or_else(|| {
            Problem::of(
                "type",
                "`:type` is not a keyword; it is one of :invoke, :ok, :fail and :info",
            )
        })?,
    };
    let function = match field("f") {
        None | Some(Form::Nil) => None,
        Some(function) => Some(word(function).ok_or_else(|| {
            Problem::of(
                "f",
                "`:f` is not a keyword; it names the operation, as :read, :write and :cas do",
            )
        })?),
    };
    let number = |name| match field(name) {
        Some(Form::Integer(number)) => Some(*number),
        _ => None,
    };
    Ok(ParsedEvent::Client(Event {
        process,
        kind,
        function,
        key: field("key").unwrap_or(&Form::Nil),
        value: field("value").unwrap_or(&Form::Nil),
        index: number("index"),
        time: number("time"),
        is_exact: false,
    }))
}

/// Calls `pass` with the name of each ignored field.
pub(super) fn ignored_fields(form: &Form<'_>, mut pass: impl FnMut(&str)) {
    if let Form::Map(entries) = form {
        for (key, _) in entries {
            match word(key) {
                Some(name) if FIELDS.contains(&name) || USUAL.contains(&name) => {}
                Some(name) => pass(name),
                None => pass("(a key that is not a keyword)"),
            }
        }
    }
}
