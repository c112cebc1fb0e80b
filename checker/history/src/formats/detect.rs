//! Tells the format of a history file from its content: the syntax from its head, and the meaning of its records from
//! the first one.

use super::edn::Form;
use super::error::{HistoryError, Place};
use super::options::{RECORDS_FIELD, ReadOptions};
use super::records::naming::Naming;
use super::records::record::Record;
use super::records::role::{Dialect, Role};
use super::rules::Meaning;
use super::syntax::plume::parse_access;
use super::syntax::{Syntax, log, skip_filler, table};
use super::text::form::word;
use super::text::json;
use super::text::name::is_same_name;

/// The number of bytes from which the syntax is told.
pub(super) const HEAD_BYTES: usize = 1 << 18;

/// The kinds of request in etcd's robustness tests.
pub(super) const ETCD_TYPES: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"];

/// A file format of histories. A file of another syntax has the format whose records mean the same: a table is
/// [`JsonLines`](Self::JsonLines) or [`JsonEvents`](Self::JsonEvents), and Plume's text is
/// [`JepsenText`](Self::JepsenText).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// One JSON object per line: [`jsonl`](super::jsonl).
    JsonLines,
    /// The same objects in an array, or over several lines each.
    JsonArray,
    /// Jepsen's events as JSON, in an array or one after another.
    JsonEvents,
    /// Jepsen's EDN: [`jepsen`](super::jepsen).
    JepsenEdn,
    /// Lines of Jepsen's log: [`jepsen`](super::jepsen).
    JepsenLog,
    /// Jepsen's `history.txt`, with a process, type, function and value per line: [`jepsen`](super::jepsen).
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

/// Tells the syntax from `head`, the first [`HEAD_BYTES`] of a file.
pub(super) fn detect_syntax(head: &[u8], options: &ReadOptions) -> Result<Syntax, HistoryError> {
    let text =
        std::str::from_utf8(head).unwrap_or_else(|_| head.utf8_chunks().next().map_or("", |chunk| chunk.valid()));
    let rest = skip_filler(text);
    let place = Place::START.after(&head[..text.len() - rest.len()]);
    let Some(first) = rest.chars().next() else {
        return Err(match head.get(text.len()) {
            _ if head.len() == HEAD_BYTES && text.len() + 4 > HEAD_BYTES => HistoryError::TooLarge {
                place: Place::START,
                what: "it begins with more than 256 KiB of space and comments",
            },
            Some(&found) => HistoryError::NotText { place, found },
            None => HistoryError::Empty,
        });
    };
    let line = rest.lines().next().unwrap_or_default();
    let inside = skip_filler(&rest[first.len_utf8()..]);
    let opens_json = |inside: &str| inside.trim_start().starts_with('"');
    Ok(match first {
        _ if options.assumes("header", "none") => Syntax::Table(table::without_header(line)),
        '[' if inside.strip_prefix('{').is_some_and(opens_json) => Syntax::JsonObjects,
        // JSON whose records are nested in further arrays.
        '[' if inside
            .trim_start_matches(|it: char| it == '[' || it.is_whitespace())
            .strip_prefix('{')
            .is_some_and(opens_json) =>
        {
            return Err(HistoryError::UnknownFormat { place, found: first });
        }
        '{' if !inside.starts_with([':', ',', ';']) => Syntax::JsonObjects,
        '[' | '{' | '(' => Syntax::Edn,
        // A table may begin with a column that has no name.
        ';' | '#' | ',' => table::find_header(text, options).map_or(Syntax::Edn, Syntax::Table),
        _ if parse_access(line).is_some() => Syntax::Plume,
        _ if log::is_event(line) => Syntax::Text,
        // A logger may put its level before each record.
        _ if line
            .find("{\"")
            .is_some_and(|start| json::form(&line[start..]).is_some())
            && !rest.lines().any(log::has_event)
            && table::find_header(text, options).is_none() =>
        {
            return Err(
                place.refuse("this line has text before its JSON object; remove it, as with `sed 's/^[^{]*//'`")
            );
        }
        _ if log::begins_log(line) => Syntax::Log,
        _ => match table::find_header(text, options) {
            Some(header) => Syntax::Table(header),
            // What a terminal showed may begin with anything.
            None if rest.lines().any(log::has_event) => Syntax::Log,
            None if first.is_control() => {
                return Err(HistoryError::NotText {
                    place,
                    found: rest.as_bytes()[0],
                });
            }
            // The import will name the columns that it misses.
            None => Syntax::Table(
                table::first_line_as_header(line, place).ok_or(HistoryError::UnknownFormat { place, found: first })?,
            ),
        },
    })
}

/// What the first record of a file shows.
#[derive(Clone, Copy)]
pub(super) struct FirstRecord {
    pub(super) dialect: Option<Dialect>,
    /// Whether it has too little of an operation to tell anything.
    pub(super) is_title: bool,
    is_of_porcupine: bool,
    is_alone_on_its_line: bool,
}

/// Examines a record none of whose fields has been given a role.
pub(super) fn first_record(record: &Record<'_>, options: &ReadOptions) -> FirstRecord {
    let fields = &record.fields.others;
    let find = |dialect, role| {
        let naming = Naming::new(Some(dialect), options);
        let field = fields.iter().find(|field| naming.role(&field.name) == Some(role));
        field.map(|field| &field.value)
    };
    let count = |dialect, roles: &[Role]| roles.iter().filter(|&&role| find(dialect, role).is_some()).count();
    let is_step = |form: &Form<'_>| word(form).is_some_and(|word| is_same_name(word, "invoke"));
    let of_operations = count(Dialect::Operations, &[Role::Client, Role::Op, Role::Call, Role::Return]);
    let of_events = count(Dialect::Events, &[Role::Client, Role::Op, Role::Type]);
    let has_times = count(Dialect::Operations, &[Role::Call, Role::Return]) == 2;
    let is_invocation = fields.iter().any(|field| is_step(&field.value));
    let has = |name: &str| fields.iter().any(|field| is_same_name(&field.name, name));
    FirstRecord {
        dialect: match of_events.cmp(&of_operations) {
            // What the user says comes first.
            _ if options.has_rule(Meaning::Invoke) => Some(Dialect::Events),
            _ if has_times
                || options.find_field("call").is_some()
                    && count(Dialect::Operations, &[Role::Call]) == 1
                    && !is_invocation
                    && options.find_field("type").is_none() =>
            {
                Some(Dialect::Operations)
            }
            _ if is_invocation
                || options.find_field("type").is_some() && find(Dialect::Events, Role::Type).is_some() =>
            {
                Some(Dialect::Events)
            }
            std::cmp::Ordering::Greater => Some(Dialect::Events),
            std::cmp::Ordering::Less => Some(Dialect::Operations),
            std::cmp::Ordering::Equal => None,
        },
        is_of_porcupine: (has("Input") && has("Call") && is_left_to_porcupine(record, options)
            || has("Kind") && has("Id") && has("Value") && options.fields.is_empty() && options.rules.is_empty())
            && find(Dialect::Operations, Role::Op).is_none(),
        is_title: of_operations.max(of_events) < 2 && !is_invocation && !has("Input"),
        is_alone_on_its_line: !record.is_in_array && !record.text.contains('\n'),
    }
}

/// Returns whether Porcupine's importer is to read a record that has `Input` and `Call`. It knows two kinds of input,
/// and no other names for them.
fn is_left_to_porcupine(record: &Record<'_>, options: &ReadOptions) -> bool {
    let kind = record.find_path("Input.Type").and_then(word);
    let is_of_etcd = kind.is_some_and(|kind| ETCD_TYPES.contains(&kind));
    let is_described = !options.operations.is_empty() && !is_of_etcd && !options.has_porcupine_codes
        || options
            .rules
            .iter()
            .any(|rule| !matches!(rule.meaning, Meaning::Skip | Meaning::Unknown | Meaning::Failed))
        || options.fields.iter().any(|(ours, theirs)| {
            ours != RECORDS_FIELD && !is_same_name(ours, theirs) && !is_same_name(theirs, "ClientId")
        });
    let is_known = record.find_path("Return").is_some() && (is_of_etcd || record.find_path("Input.Op").is_some());
    // Without a detection of names, that importer can best say what is missing.
    !is_described && (is_known || !options.weighs_readings)
}

/// Returns the format of a file with this syntax and first record. If that could not be read, the import says why.
pub(super) fn format(syntax: Syntax, first: Option<FirstRecord>) -> Format {
    let dialect = first.and_then(|first| first.dialect);
    match syntax {
        Syntax::Log => Format::JepsenLog,
        Syntax::Text | Syntax::Plume => Format::JepsenText,
        Syntax::Edn if dialect == Some(Dialect::Operations) => Format::JsonArray,
        Syntax::Edn => Format::JepsenEdn,
        Syntax::Table(_) if dialect == Some(Dialect::Events) => Format::JsonEvents,
        Syntax::Table(_) => Format::JsonLines,
        Syntax::JsonLines | Syntax::JsonObjects | Syntax::JsonInside(_) => match first {
            Some(first) if first.is_of_porcupine => Format::Porcupine,
            _ if dialect == Some(Dialect::Events) => Format::JsonEvents,
            Some(first) if first.is_alone_on_its_line => Format::JsonLines,
            _ => Format::JsonArray,
        },
    }
}
