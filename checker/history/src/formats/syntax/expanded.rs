//! Reads a table that an SQL shell has printed with a line for each cell: `\x` in psql, `\G` in MySQL.

use std::borrow::Cow;
use std::io::BufRead;

use super::lines::{LINE_BYTES_MAX, Lines, is_decoration};
use super::{Filler, Visit};
use crate::formats::edn::Form;
use crate::formats::error::{HistoryError, Place};
use crate::formats::records::naming::Naming;
use crate::formats::records::record::{Record, Spelling};
use crate::formats::text::grammar::parse_text;

/// If `line` begins a row, returns what separates the names of its cells from their values.
pub(super) fn find_separator(line: &str) -> Option<u8> {
    if line.starts_with("-[ RECORD ") {
        return Some(b'|');
    }
    (line.starts_with("***") && line.contains(". row ***")).then_some(b':')
}

pub(super) fn read(
    source: &mut dyn BufRead,
    separator: u8,
    naming: &Naming<'_>,
    visit: &mut Visit<'_>,
) -> Result<(), HistoryError> {
    let mut lines = Lines::new(source);
    let mut filler = Filler::new();
    let mut start = None;
    let mut cells = String::new();
    while let Some(line) = lines.next()? {
        if find_separator(line.text).is_some() {
            if let Some(place) = start.replace(line.place)
                && visit(&mut record(&cells, separator, place, naming)?)?.is_break()
            {
                return Ok(());
            }
            filler.count_record();
            cells.clear();
        } else if start.is_none() || is_decoration(line.text, separator) {
            filler.skip(line.text.len(), line.place)?;
        } else if cells.len() + line.text.len() > LINE_BYTES_MAX {
            return Err(line
                .place
                .refuse("this row is longer than 16 MiB; write the table as CSV"));
        } else {
            cells.push_str(line.text);
        }
    }
    match start {
        Some(place) => visit(&mut record(&cells, separator, place, naming)?).map(drop),
        None => Ok(()),
    }
}

fn record<'t>(cells: &'t str, separator: u8, place: Place, naming: &Naming<'_>) -> Result<Record<'t>, HistoryError> {
    let mut record = Record::new("", place, Spelling::Table);
    for line in cells.lines() {
        let cell = line.split_once(char::from(separator));
        let Some((name, text)) = cell.filter(|(name, _)| !name.trim().is_empty()) else {
            return Err(place.refuse("a cell of this row has no name, or spans lines; write the table as CSV"));
        };
        let name = name.trim();
        let value = parse_text(text);
        if value == Form::Nil && !text.trim().is_empty() {
            record
                .null_words
                .extend(naming.role(name).map(|role| (role, text.trim())));
        }
        record.push(Cow::Borrowed(name), value);
    }
    Ok(record)
}
