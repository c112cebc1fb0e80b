//! Reads the rows of a CSV or TSV file as records, whose fields the header names.
//!
//! A cell has no type. It is null if it is empty or spells null, what it says if it is JSON or a collection of
//! Clojure, Python or PostgreSQL, and a string otherwise.

use std::borrow::Cow;
use std::io::BufRead;

use csv_core::{ReadRecordResult, ReaderBuilder};

use super::lines::Lines;
use super::{Filler, MARK, Visit, json, skip_filler};
use crate::history::formats::ReadOptions;
use crate::history::formats::edn::{Form, Reader};
use crate::history::formats::records::{Dialect, Naming, Record, Spelling};
use crate::history::jsonl::LINE_BYTES_MAX;
use crate::history::{HistoryError, Note, Place};

const DELIMITERS: [u8; 4] = *b",\t;|";

/// The header is among this many first lines, since a title may stand above it.
const LINES_BEFORE_MAX: usize = 50;

/// How databases and data frames write null.
const NULLS: [&str; 8] = ["null", "nil", "none", "nan", "na", "n/a", "nat", "\\N"];

/// Where a table's header is, and what separates its cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::history) struct Header {
    line: u64,
    delimiter: u8,
}

/// Finds the first line of `head` that names three fields of a history.
pub(in crate::history) fn find_header(head: &str, options: &ReadOptions) -> Option<Header> {
    let namings = [Dialect::Operations, Dialect::Events].map(|dialect| Naming::new(Some(dialect), options));
    let is_field = |cell: &&str| {
        let name = cell.trim_matches(|letter: char| letter == '"' || letter == MARK || letter.is_whitespace());
        namings.iter().any(|naming| naming.role(name).is_some())
    };
    (1..).zip(head.lines().take(LINES_BEFORE_MAX)).find_map(|(line, text)| {
        let names_fields = |delimiter: &u8| text.split(char::from(*delimiter)).filter(is_field).count() >= 3;
        let delimiter = DELIMITERS.into_iter().find(names_fields)?;
        (!skip_filler(text).is_empty()).then_some(Header { line, delimiter })
    })
}

/// Takes `line`, which is at `place`, for a header if it has the four cells that any history needs.
pub(in crate::history) fn first_line_as_header(line: &str, place: Place) -> Option<Header> {
    let count = |delimiter: &u8| line.bytes().filter(|byte| byte == delimiter).count();
    let delimiter = DELIMITERS
        .into_iter()
        .max_by_key(count)
        .filter(|most| count(most) >= 3)?;
    Some(Header {
        line: place.line,
        delimiter,
    })
}

/// The cells of one row, which may span lines.
struct Row {
    parser: csv_core::Reader,
    bytes: Vec<u8>,
    ends: Vec<usize>,
    /// How much of `bytes` and of `ends` is filled.
    length: usize,
    cells: usize,
    has_ended: bool,
}

impl Row {
    fn new(delimiter: u8) -> Self {
        Row {
            parser: ReaderBuilder::new().delimiter(delimiter).build(),
            bytes: Vec::new(),
            ends: Vec::new(),
            length: 0,
            cells: 0,
            has_ended: true,
        }
    }

    /// Adds a line to the row, or begins the next row with it.
    fn add(&mut self, line: &str, place: Place) -> Result<(), HistoryError> {
        if self.has_ended {
            (self.length, self.cells) = (0, 0);
        }
        if self.length + line.len() > LINE_BYTES_MAX {
            return Err(place.refuse("this row is longer than 16 MiB; look for a quote that is not closed"));
        }
        // A line makes at most a byte and a cell for each of its own.
        self.bytes.resize(self.bytes.len().max(self.length + line.len() + 2), 0);
        self.ends.resize(self.ends.len().max(self.cells + line.len() + 2), 0);
        let line = line.trim_end_matches(['\r', '\n']);
        for piece in [line, "\n"].into_iter().filter(|piece| !piece.is_empty()) {
            let (bytes, ends) = (&mut self.bytes[self.length..], &mut self.ends[self.cells..]);
            let (result, _, length, cells) = self.parser.read_record(piece.as_bytes(), bytes, ends);
            self.has_ended = result == ReadRecordResult::Record;
            if self.has_ended && piece != "\n" {
                return Err(place.refuse("this row has a carriage return inside it; remove it, or quote its cell"));
            }
            self.length += length;
            self.cells += cells;
        }
        Ok(())
    }

    fn cells(&self) -> impl Iterator<Item = &str> {
        (0..self.cells).map(|cell| {
            let start = if cell == 0 { 0 } else { self.ends[cell - 1] };
            std::str::from_utf8(&self.bytes[start..self.ends[cell]]).expect("only ASCII was taken out of UTF-8")
        })
    }
}

pub(super) fn read(
    source: &mut dyn BufRead,
    header: Header,
    naming: &Naming<'_>,
    visit: &mut Visit<'_>,
) -> Result<Vec<Note>, HistoryError> {
    let (mut lines, mut filler, mut row) = (Lines::new(source), Filler::new(), Row::new(header.delimiter));
    let (mut names, mut notes) = (Vec::<String>::new(), Vec::new());
    let mut place = Place::START;
    while let Some(line) = lines.next()? {
        if row.has_ended {
            place = line.place;
            let is_filler = skip_filler(line.text).is_empty();
            // A row whose first cell begins with `#` is no comment.
            let cells = line.text.split(char::from(header.delimiter)).count();
            let has_space = line.text.trim_start().trim_start_matches(['#', '/']).starts_with(' ');
            let is_row = cells > 1 && (cells == names.len() || !has_space);
            if place.line < header.line && !is_filler && notes.is_empty() {
                notes.push(Note::new(
                    "skipped",
                    format!("the text above the header in line {}", header.line),
                ));
            }
            if place.line < header.line || is_filler && !is_row {
                filler.skip(line.text.len(), place)?;
                continue;
            }
        }
        row.add(line.text, place)?;
        if !row.has_ended {
            continue;
        }
        let cells = || row.cells().map(str::trim);
        if names.is_empty() {
            names = cells().map(str::to_owned).collect();
        } else if cells().all(str::is_empty) || cells().eq(&names) {
            // Joined files repeat their header.
            filler.skip(line.text.len(), place)?;
        } else {
            filler.count_record();
            if visit(&record(&row, &names, place, naming)?)?.is_break() {
                break;
            }
        }
    }
    if !row.has_ended {
        return Err(place.refuse("a quote in this row is never closed; close it, or double a quote inside a cell"));
    }
    Ok(notes)
}

fn record<'t>(
    row: &'t Row,
    names: &'t [String],
    place: Place,
    naming: &Naming<'_>,
) -> Result<Record<'t>, HistoryError> {
    // Some programs end each line with a delimiter.
    let named = names
        .iter()
        .rposition(|name| !name.is_empty())
        .map_or(0, |last| last + 1);
    if row.cells < named || row.cells().skip(names.len()).any(|cell| !cell.trim().is_empty()) {
        return Err(place.refuse(format!(
            "this row has {} cells, but the header has {named}; give every row all cells, and quote a cell that holds \
             the delimiter",
            row.cells
        )));
    }
    let mut record = Record::new("", place, Spelling::Table);
    for (name, cell) in names.iter().zip(row.cells()) {
        record.put(naming, Cow::Borrowed(name), parse_cell(cell))?;
    }
    Ok(record)
}

fn parse_cell(cell: &str) -> Form<'_> {
    let cell = cell.trim();
    let is = |word: &&str| cell.eq_ignore_ascii_case(word);
    let parsed = match cell.as_bytes().first() {
        None => Some(Form::Nil),
        _ if NULLS.iter().any(is) => Some(Form::Nil),
        _ if is(&"true") || is(&"false") => Some(Form::Boolean(is(&"true"))),
        Some(b'-' | b'0'..=b'9') => json::form(cell).ok().map(|number| match cell.parse() {
            Ok(_) => number,
            // As in a JSON object, a fraction keeps its digits.
            Err::<i64, _>(_) => Form::Other(Cow::Borrowed(cell)),
        }),
        Some(b'"') => json::form(cell).ok(),
        Some(b'[' | b'{' | b'(') => json::form(cell)
            .ok()
            .map(json::settle_numbers)
            .or_else(|| parse_collection(cell)),
        Some(b'#') if cell.starts_with("#{") => parse_collection(cell),
        Some(_) => None,
    };
    parsed.unwrap_or(Form::Text(Cow::Borrowed(cell)))
}

/// Parses a collection as Clojure, Python or PostgreSQL prints it. Returns `None` unless all of it is understood.
fn parse_collection(cell: &str) -> Option<Form<'_>> {
    let inside = cell.strip_prefix('{').and_then(|cell| cell.strip_suffix('}'));
    if let Some(inside) = inside.filter(|inside| !inside.contains([':', '{', '[', '"'])) {
        // A set of Python, or an array of PostgreSQL. In a map of Clojure, a space follows each key.
        let items = inside.split(',').map(str::trim);
        if items.clone().all(|item| !item.contains(' ') || item.starts_with('\'')) {
            let items = items.map(|item| match item.strip_prefix('\'') {
                Some(quoted) => quoted.strip_suffix('\'').map(|text| Form::Text(text.into())),
                None => Some(parse_cell(item)),
            });
            return items.collect::<Option<_>>().map(Form::Sequence);
        }
    }
    let mut reader = Reader::of(cell, Place::START).ok()?;
    let mut form = reader.read().ok().filter(|_| reader.is_at_end())?;
    read_as_python(&mut form).then_some(form)
}

/// Gives the symbols in `form` their meaning in Python, and returns whether all have one.
fn read_as_python(form: &mut Form<'_>) -> bool {
    *form = match form {
        Form::Sequence(items) | Form::Set(items) => return items.iter_mut().all(read_as_python),
        Form::Map(entries) => {
            return entries
                .iter_mut()
                .all(|(name, value)| read_as_python(name) && read_as_python(value));
        }
        Form::Other(Cow::Borrowed("None")) => Form::Nil,
        Form::Other(Cow::Borrowed(flag @ ("True" | "False"))) => Form::Boolean(*flag == "True"),
        Form::Other(Cow::Borrowed(symbol)) => {
            match symbol.strip_prefix('\'').and_then(|text| text.strip_suffix('\'')) {
                Some(text) => Form::Text(Cow::Borrowed(text)),
                None => return false,
            }
        }
        _ => return true,
    };
    true
}
