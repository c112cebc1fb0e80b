//! Reads the rows of a CSV or TSV file as records, whose fields the header names.
//!
//! The table may be drawn as an SQL shell does it. A cell has no type, so `grammar` says what it holds.
//!
//! A cell is parsed as JSON or EDN, or as a value printed by Python, Go, Redis or PostgreSQL, and is otherwise a
//! string. An empty cell, `NA`, `\N` and the like are null.

use std::borrow::Cow;
use std::io::BufRead;

use csv_core::{ReadRecordResult, ReaderBuilder};

use super::lines::{LINE_BYTES_MAX, Lines, is_decoration};
use super::{Filler, MARK, Visit, expanded, skip_filler};
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place};
use crate::formats::options::ReadOptions;
use crate::formats::records::naming::Naming;
use crate::formats::records::record::{Record, Spelling};
use crate::formats::records::role::{Dialect, Role};
use crate::formats::text::grammar::parse_text;
use crate::formats::words;
use crate::import::Note;

const DELIMITERS: [u8; 4] = *b",\t;|";

/// The delimiter of a table that is drawn as a box.
const BAR: char = '│';

/// The byte that stands for [`BAR`], since a cell of a box may hold any usual delimiter.
const BOX: u8 = 0x1e;

/// The delimiter that is put between columns which only spaces align.
const COLUMNS: u8 = 0x1f;

/// The header is among this many first lines, since a title may stand above it.
const LINES_BEFORE_MAX: usize = 50;

/// Where a table's header is, and what separates its cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    /// 0 if there is none. The columns are then called 1, 2 and so on.
    line: u64,
    delimiter: u8,
    /// Whether each cell has a line of its own, with its name.
    is_expanded: bool,
}

/// Finds the first line of `head` that names three fields of a history.
pub(crate) fn find_header(head: &str, options: &ReadOptions) -> Option<Header> {
    let namings = [Dialect::Operations, Dialect::Events].map(|dialect| Naming::new(Some(dialect), options));
    let is_field = |cell: &&str| {
        let name = cell.trim_matches(|letter: char| letter == '"' || letter == MARK || letter.is_whitespace());
        namings.iter().any(|naming| naming.role(name).is_some())
            || !name.contains([':', '{'])
                && [
                    Role::Client,
                    Role::Op,
                    Role::Call,
                    Role::Return,
                    Role::Time,
                    Role::Key,
                    Role::Value,
                ]
                .iter()
                .any(|role| role.rank_name(name).is_some())
    };
    (1..).zip(head.lines().take(LINES_BEFORE_MAX)).find_map(|(line, text)| {
        if let Some(delimiter) = expanded::find_separator(text) {
            return Some(Header {
                line,
                delimiter,
                is_expanded: true,
            });
        }
        let text = &*unbox(text);
        let names_fields = |delimiter: &u8| {
            let cells = text.split(char::from(*delimiter));
            // Counting cells costs far less than recognising their names.
            cells.clone().count() >= 3 && cells.filter(is_field).nth(2).is_some()
        };
        // A line of prose has such words too, but not in columns.
        let is_in_columns = text.trim().contains("  ") && !text.contains([':', ';', '{']) && names_fields(&b' ');
        let delimiter = [BOX]
            .into_iter()
            .chain(DELIMITERS)
            .find(names_fields)
            .or(is_in_columns.then_some(COLUMNS))?;
        (!skip_filler(text).is_empty()).then_some(Header {
            line,
            delimiter,
            is_expanded: false,
        })
    })
}

/// Takes `line`, which is at `place`, for a header if it has the four cells that any history needs.
pub(crate) fn first_line_as_header(line: &str, place: Place) -> Option<Header> {
    let count = |delimiter: &u8| line.bytes().filter(|byte| byte == delimiter).count();
    let delimiter = DELIMITERS
        .into_iter()
        .max_by_key(count)
        .filter(|most| count(most) >= 3)?;
    Some(Header {
        line: place.line,
        delimiter,
        is_expanded: false,
    })
}

/// Describes a table whose first row is `line`.
pub(crate) fn without_header(line: &str) -> Header {
    let count = |delimiter: &u8| line.bytes().filter(|byte| byte == delimiter).count();
    let delimiter = DELIMITERS.into_iter().max_by_key(count).filter(|most| count(most) >= 2);
    Header {
        line: 0,
        delimiter: delimiter.unwrap_or(b' '),
        is_expanded: false,
    }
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
    delimiter: u8,
    /// The cells that are in quotes, which the parser does not tell.
    quoted: Vec<usize>,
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
            delimiter,
            quoted: Vec::new(),
        }
    }

    /// Adds a line to the row, or begins the next row with it.
    fn add(&mut self, line: &str, place: Place) -> Result<(), HistoryError> {
        if self.has_ended {
            (self.length, self.cells) = (0, 0);
            self.quoted.clear();
        }
        if self.length + line.len() > LINE_BYTES_MAX {
            return Err(place.refuse("this row is longer than 16 MiB; look for a quote that is not closed"));
        }
        // A line makes at most a byte and a cell for each of its own.
        self.bytes.resize(self.bytes.len().max(self.length + line.len() + 2), 0);
        self.ends.resize(self.ends.len().max(self.cells + line.len() + 2), 0);
        let line = line.trim_end_matches(['\r', '\n']);
        // A line with quotes is fed cell by cell, to see which begin with one.
        let has_quotes = line.contains('"');
        let delimiter = char::from(self.delimiter);
        let mut begins_cell = self.has_ended;
        let mut rest = Some(line);
        while let Some(text) = rest {
            let end = has_quotes
                .then(|| text.find(delimiter))
                .flatten()
                .map_or(text.len(), |at| at + 1);
            let piece = if text.is_empty() { "\n" } else { &text[..end] };
            rest = (!text.is_empty()).then(|| &text[end..]);
            if begins_cell && piece.starts_with('"') {
                self.quoted.push(self.cells);
            }
            let (bytes, ends) = (&mut self.bytes[self.length..], &mut self.ends[self.cells..]);
            let (result, _, length, cells) = self.parser.read_record(piece.as_bytes(), bytes, ends);
            self.has_ended = result == ReadRecordResult::Record;
            if self.has_ended && piece != "\n" {
                return Err(place.refuse("this row has a carriage return inside it; remove it, or quote its cell"));
            }
            self.length += length;
            self.cells += cells;
            begins_cell = cells > 0;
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
    if header.is_expanded {
        return expanded::read(source, header.delimiter, naming, visit).map(|()| Vec::new());
    }
    let (mut lines, mut filler, mut row) = (Lines::new(source), Filler::new(), Row::new(header.delimiter));
    let (mut names, mut notes) = (Vec::<String>::new(), Vec::new());
    let is_ragged = header.line == 0 || naming.options.assumes("rows", "ragged");
    let mut starts = Vec::new();
    let mut place = Place::START;
    while let Some(line) = lines.next()? {
        if row.has_ended {
            place = line.place;
            if is_decoration(line.text, header.delimiter) {
                filler.skip(line.text.len(), place)?;
                continue;
            }
            let is_filler = skip_filler(line.text).is_empty();
            // A row whose first cell begins with `#` is no comment.
            let cells = line.text.split(char::from(header.delimiter)).count();
            let has_space = line.text.trim_start().trim_start_matches(['#', '/']).starts_with(' ');
            let is_row = cells > 1 && header.line > 0 && (cells == names.len() || !has_space);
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
        if header.delimiter == COLUMNS {
            row.add(&delimit(line.text, &mut starts, place)?, place)?;
        } else if header.delimiter == b' ' {
            row.add(&squeeze_spaces(line.text), place)?;
        } else if header.delimiter == BOX {
            row.add(&unbox(line.text), place)?;
        } else {
            row.add(line.text, place)?;
        }
        if !row.has_ended {
            continue;
        }
        let cells = || row.cells().map(str::trim);
        if header.line == 0 || is_ragged && !names.is_empty() {
            names.extend((names.len() + 1..=row.cells).map(|column| column.to_string()));
        }
        if names.is_empty() {
            names = cells().map(str::to_owned).collect();
        } else if cells().all(str::is_empty)
            || header.line > 0 && cells().eq(&names)
            || place.line == header.line + 1 && cells().all(is_sql_type)
        {
            // Joined files repeat their header, and DuckDB prints the types below it.
            filler.skip(line.text.len(), place)?;
        } else if matches!(header.delimiter, BOX | b'|')
            && row.cells > 6
            && cells().filter(|cell| !cell.is_empty()).count() == 1
        {
            return Err(place.refuse("this line only continues a cell of the row above; write the table as CSV"));
        } else {
            filler.count_record();
            let own_names = if is_ragged { &names[..row.cells] } else { &names };
            if visit(&mut record(&row, own_names, place, naming)?)?.is_break() {
                break;
            }
        }
    }
    if !row.has_ended {
        return Err(place.refuse("a quote in this row is never closed; close it, or double a quote inside a cell"));
    }
    Ok(notes)
}

/// Leaves one space between the cells of `line`.
fn squeeze_spaces(line: &str) -> String {
    let mut squeezed = String::new();
    let mut is_quoted = false;
    for letter in line.trim().chars() {
        is_quoted ^= letter == '"';
        if is_quoted || !letter.is_ascii_whitespace() {
            squeezed.push(letter);
        } else if !squeezed.ends_with(' ') {
            squeezed.push(' ');
        }
    }
    squeezed
}

fn unbox(line: &str) -> String {
    line.replace(BAR, &char::from(BOX).to_string())
}

/// Returns whether `cell` is the type of a column, or the empty edge of a frame.
fn is_sql_type(cell: &str) -> bool {
    cell.is_empty() || words::COLUMN_TYPES.iter().any(|name| cell.starts_with(name))
}

/// Puts [`COLUMNS`] between the cells of `line`, which begin where the names do. The header sets `starts`.
fn delimit(line: &str, starts: &mut Vec<usize>, place: Place) -> Result<String, HistoryError> {
    let letters: Vec<char> = line.trim_end().chars().collect();
    if starts.is_empty() {
        starts.extend((1..letters.len()).filter(|&at| letters[at - 1] == ' ' && letters[at] != ' '));
    }
    let mut cells = Vec::new();
    let mut from = 0;
    for &start in starts.iter().chain([&usize::MAX]) {
        if letters.get(start - 1).is_some_and(|&letter| letter != ' ') {
            return Err(place.refuse("this row is not aligned with the header; write the table as CSV"));
        }
        let end = start.min(letters.len());
        cells.push(String::from_iter(&letters[from..end]).trim().to_owned());
        from = end;
    }
    Ok(cells.join(&char::from(COLUMNS).to_string()))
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
             the delimiter, or give `--assume rows=ragged` if rows differ in length",
            row.cells
        )).offering("--assume rows=ragged"));
    }
    let mut record = Record::new("", place, Spelling::Table);
    record.fields.others.reserve(names.len());
    for (index, (name, cell)) in names.iter().zip(row.cells()).enumerate() {
        let mut value = parse_text(cell);
        let trimmed = cell.trim_ascii();
        let is_quoted = !row.quoted.is_empty() && row.quoted.contains(&index);
        if trimmed.len() < cell.len()
            && matches!(
                naming.role(name),
                Some(Role::Value | Role::From | Role::To | Role::Output)
            )
        {
            // Spaces belong to a string, unless they align the row. Then its other cells have them too.
            let is_aligned = names.iter().zip(row.cells()).any(|(name, cell)| {
                cell.trim() != cell
                    && !matches!(
                        naming.role(name),
                        Some(Role::Value | Role::From | Role::To | Role::Output)
                    )
            });
            if is_quoted || !is_aligned && matches!(&value, Form::Text(text) if text == trimmed) {
                value = Form::Text(Cow::Borrowed(cell));
            }
        }
        if matches!(value, Form::Nil) && (is_quoted || !trimmed.is_empty()) {
            record.null_words.extend(naming.role(name).map(|role| (role, trimmed)));
        }
        record.push(Cow::Borrowed(name), value);
    }
    Ok(record)
}
