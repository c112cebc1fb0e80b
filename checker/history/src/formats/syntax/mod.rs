//! Cuts a file into records with named fields, one record in memory at a time. Nothing here knows what a field means.

mod expanded;
mod forms;
mod json;
pub(super) mod lines;
pub(super) mod log;
pub(super) mod objects;

pub(super) mod plume;
pub(super) mod table;

use std::io::BufRead;
use std::ops::ControlFlow;

use super::error::{HistoryError, Place};
use super::records::naming::Naming;
use super::records::record::{Record, Spelling};
use crate::import::Note;
use lines::Lines;
use objects::Objects;

/// How the records of a file are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Syntax {
    /// A JSON object on each line.
    JsonLines,
    /// JSON objects, in an array or one after another.
    JsonObjects,
    /// JSON objects in the array that begins here, inside an object that describes the test.
    JsonInside(Place),
    Edn,
    /// Jepsen's log, in which few lines are events.
    Log,
    /// Jepsen's `history.txt`.
    Text,
    /// Plume's text. Each line is a record without fields.
    Plume,
    /// CSV or TSV.
    Table(table::Header),
}

/// Takes a record, and says whether it wants more.
pub(super) type Visit<'v> = dyn FnMut(&mut Record<'_>) -> Result<ControlFlow<()>, HistoryError> + 'v;

impl Syntax {
    /// Shows `visit` the records of `source`. Returns notes on what was skipped or assumed.
    pub(super) fn read(
        self,
        source: &mut dyn BufRead,
        naming: &Naming<'_>,
        visit: &mut Visit<'_>,
    ) -> Result<Vec<Note>, HistoryError> {
        match self {
            Syntax::JsonLines => json::read_lines(source, visit).map(|()| Vec::new()),
            Syntax::JsonObjects => json::read_objects(Objects::new(source), visit).map(|()| Vec::new()),
            Syntax::JsonInside(place) => {
                json::read_objects(Objects::inside(source, place)?, visit)?;
                Ok(vec![Note::new(
                    "skipped",
                    format!("the fields around the array in line {}", place.line),
                )])
            }
            Syntax::Plume => read_bare_lines(source, visit).map(|()| Vec::new()),
            Syntax::Edn => forms::read(source, visit).map(|()| Vec::new()),
            Syntax::Log | Syntax::Text => log::read(source, self, visit),
            Syntax::Table(header) => table::read(source, header, naming, visit),
        }
    }
}

fn read_bare_lines(source: &mut dyn BufRead, visit: &mut Visit<'_>) -> Result<(), HistoryError> {
    let mut lines = Lines::new(source);
    let mut filler = Filler::new();
    while let Some(line) = lines.next()? {
        if skip_filler(line.text).is_empty() {
            filler.skip(line.text.len(), line.place)?;
            continue;
        }
        filler.count_record();
        if visit(&mut Record::new(line.text, line.place, Spelling::Table))?.is_break() {
            break;
        }
    }
    Ok(())
}

/// The byte order mark. Joined files have one before each part.
const MARK: char = '\u{feff}';

/// Returns whether `line`, without its leading space, is a comment rather than one of EDN's forms that begin with `#`.
fn is_comment(line: &str) -> bool {
    let Some(rest) = line.strip_prefix('#') else {
        return line.starts_with("//");
    };
    let is_of_tag = |letter: char| letter.is_alphanumeric() || matches!(letter, '.' | '/' | '-' | '_' | ':' | '^');
    let after_tag = rest.trim_start_matches(is_of_tag);
    let has_tag = after_tag.len() < rest.len();
    let opens_form =
        rest.starts_with(['_', '{']) || has_tag && after_tag.trim_start_matches(' ').starts_with(['{', '[', '(']);
    !opens_form
}

/// Skips space, byte order marks and comments.
pub(super) fn skip_filler(mut text: &str) -> &str {
    loop {
        text = text.trim_start_matches(|letter: char| letter.is_whitespace() || letter == MARK);
        if !is_comment(text) {
            return text;
        }
        text = text.split_once('\n').map_or("", |(_, rest)| rest);
    }
}

/// Bounds what a file holds between its records, which takes time to read but no memory.
pub(super) struct Filler {
    /// The bytes that may still be skipped.
    left: u64,
    /// What each record adds to `left`.
    per_record: u64,
}

impl Filler {
    pub(super) fn new() -> Self {
        Filler {
            left: 64 << 20,
            per_record: 256,
        }
    }

    /// A log may have a stack trace for each event.
    fn for_log() -> Self {
        Filler {
            per_record: 32 << 10,
            ..Filler::new()
        }
    }

    pub(super) fn count_record(&mut self) {
        self.left += self.per_record;
    }

    /// Counts a line or a run of space at `place`. A short one takes as long as one of 16 bytes.
    pub(super) fn skip(&mut self, bytes: usize, place: Place) -> Result<(), HistoryError> {
        let left = self.left.checked_sub(bytes.max(16) as u64);
        self.left = left.ok_or(HistoryError::Filler { place })?;
        Ok(())
    }
}
