//! Reads JSON objects as records.

use std::io::BufRead;

use super::lines::Lines;
use super::objects::Objects;
use super::{Filler, Visit, skip_filler};
use crate::formats::error::HistoryError;
use crate::formats::records::record::{Record, Spelling};
use crate::formats::text::json;

/// Reads an object from each line that is not blank or a comment.
pub(super) fn read_lines(source: &mut dyn BufRead, visit: &mut Visit<'_>) -> Result<(), HistoryError> {
    let (mut lines, mut filler) = (Lines::new(source), Filler::new());
    while let Some(line) = lines.next()? {
        if !line.text.starts_with('{') && skip_filler(line.text).is_empty() {
            filler.skip(line.text.len(), line.place)?;
            continue;
        }
        filler.count_record();
        let mut record = Record::new(line.text, line.place, Spelling::Json);
        fill(&mut record)?;
        if visit(&mut record)?.is_break() {
            break;
        }
    }
    Ok(())
}

/// Reads objects that are in an array or follow one another.
pub(super) fn read_objects(mut objects: Objects<'_>, visit: &mut Visit<'_>) -> Result<(), HistoryError> {
    while let Some(object) = objects.next()? {
        let mut record = Record::new(object.text, object.place, Spelling::Json);
        record.is_in_array = object.is_in_array;
        fill(&mut record)?;
        if visit(&mut record)?.is_break() {
            break;
        }
    }
    Ok(())
}

/// Gives `record` the fields of its text.
#[inline]
fn fill(record: &mut Record<'_>) -> Result<(), HistoryError> {
    record.fields.others.reserve(16);
    let parsed = json::object(record.text, |name, value| record.push(name, value));
    parsed.ok_or_else(|| json::explain(record.text, record.place))
}
