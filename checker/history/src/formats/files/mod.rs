//! The files of one history, as one sequence of mapped records. Each file has its own syntax and header.
//!
//! A [`Place`] cannot name a file, so the lines are numbered through all files, and [`LineNames`] tells them apart.
//!
//! Records without a client belong to one client for each file, and events are ordered by `time`.

mod rewindable;

use std::io::{self, BufRead};
use std::ops::ControlFlow;

use super::detect::detect_syntax;
use super::error::{HistoryError, Place};
use super::options::{RECORDS_FIELD, ReadOptions};
use super::records::mapper::{Adapter, Mapper};
use super::records::naming::Naming;
use super::records::record::Record;
use super::rules::Meaning;
use super::syntax::objects::Objects;
use super::syntax::{Syntax, Visit};
use super::text::json;
use super::text::name::is_same_name;
use crate::import::{LineNames, Note};
use rewindable::Rewindable;

/// Opens the text of the file with this index.
pub type Opener<'s> = Box<dyn FnMut(usize) -> io::Result<Box<dyn BufRead + 's>> + 's>;

pub struct Files<'s> {
    count: usize,
    open: Opener<'s>,
    /// Whether `open` may be called again for the same file, which a pipe does not allow.
    pub can_reopen: bool,
    /// What messages call the files.
    pub names: Vec<String>,
    /// The files that were opened so far; `None` for one that is empty, or that has been imported.
    opened: Vec<Option<OpenFile<'s>>>,
    /// The syntax of the first file that is not empty.
    first: Option<Syntax>,
    /// For each file that the last pass has reached, the number that was added to its lines.
    starts: Vec<u64>,
}

struct OpenFile<'s> {
    text: Rewindable<'s>,
    syntax: Syntax,
}

impl<'s> Files<'s> {
    pub fn new(count: usize, open: Opener<'s>) -> Self {
        Files {
            count,
            open,
            can_reopen: false,
            names: Vec::new(),
            opened: Vec::new(),
            first: None,
            starts: Vec::new(),
        }
    }

    pub(super) fn single(source: &'s mut dyn BufRead) -> Self {
        let mut source = Some(source);
        let open: Opener<'s> = Box::new(move |_| Ok(Box::new(source.take().expect("a file is opened once"))));
        Files::new(1, open)
    }

    pub fn count(&self) -> usize {
        self.count
    }

    pub(super) fn name_lines(&self) -> LineNames {
        let files = self.names.iter().cloned().zip(self.starts.iter().copied());
        LineNames {
            files: files.filter(|_| self.count > 1).collect(),
        }
    }

    /// Returns the name of the file that an error is about, and makes its place one in that file.
    pub fn locate(&self, error: &mut HistoryError) -> Option<String> {
        if let HistoryError::Io(_) = error {
            return self.names.get(self.starts.len().checked_sub(1)?).cloned();
        }
        let names = self.name_lines();
        let line = error.line_mut()?;
        let (file, own_line) = names.locate(*line)?;
        *line = own_line;
        Some(file.to_owned())
    }

    pub(super) fn syntax(&self) -> Option<Syntax> {
        self.first
    }

    /// Reads a lone file of JSON line by line, which is faster, and keeps an error within its line.
    pub(super) fn expect_lines(&mut self) {
        if let [Some(file)] = &mut self.opened[..]
            && self.count == 1
            && file.syntax == Syntax::JsonObjects
        {
            file.syntax = Syntax::JsonLines;
        }
    }

    /// Shows `visit` at most `each_max` records from the start of each file, until it has seen enough.
    pub fn look(
        &mut self,
        naming: Naming<'_>,
        adapter: Option<&dyn Adapter>,
        each_max: usize,
        visit: &mut dyn FnMut(&Record<'_>) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        let mapper = Mapper::new(naming, adapter, self.count > 1);
        self.show_records(naming.options, mapper, each_max, true, visit)
    }

    /// Shows `visit` the records as they are written, until it has seen enough. That may be all of them, so they are
    /// kept in memory only if the files cannot be opened again.
    pub fn search(
        &mut self,
        options: &ReadOptions,
        visit: &mut dyn FnMut(&Record<'_>) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        let mut literal = options.clone();
        literal.fields.clear();
        literal.rules.clear();
        let mapper = Mapper::new(Naming::new(None, &literal), None, self.count > 1);
        let searched = self.show_records(options, mapper, usize::MAX, !self.can_reopen, visit);
        if self.opened.iter().flatten().any(|file| !file.text.has_start) {
            self.opened.clear();
        }
        searched
    }

    fn show_records(
        &mut self,
        options: &ReadOptions,
        mut mapper: Mapper<'_>,
        each_max: usize,
        is_keeping: bool,
        visit: &mut dyn FnMut(&Record<'_>) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        self.starts = vec![0];
        for index in 0..self.count {
            self.prepare(index, options)?;
            let mut flow = ControlFlow::Continue(());
            let mut seen = 0;
            let looked = self.read_file(index, &mut mapper, is_keeping, &mut |record| {
                if !record.stated.has(Meaning::Skip) {
                    flow = visit(record);
                    seen += 1;
                }
                Ok(if seen == each_max { ControlFlow::Break(()) } else { flow })
            });
            match looked {
                Ok(_) if flow.is_continue() => {}
                // A source need not fail a second time, and a limit would only be reached again.
                Err(
                    error @ (HistoryError::Io(_)
                    | HistoryError::Memory { .. }
                    | HistoryError::Filler { .. }
                    | HistoryError::TooLarge { .. }
                    | HistoryError::LineTooLong { .. }),
                ) => return Err(error),
                // The import itself meets any other error, unless it meets an earlier one.
                _ => break,
            }
        }
        Ok(())
    }

    /// Shows `visit` all records, for the last time. Returns notes on what was skipped or assumed.
    pub(super) fn import(
        &mut self,
        naming: Naming<'_>,
        adapter: Option<&dyn Adapter>,
        visit: &mut Visit<'_>,
    ) -> Result<Vec<Note>, HistoryError> {
        let mut mapper = Mapper::new(naming, adapter, self.count > 1);
        let mut notes = Vec::new();
        self.starts = vec![0];
        for index in 0..self.count {
            self.prepare(index, naming.options)?;
            for mut note in self.read_file(index, &mut mapper, false, visit)? {
                if index > 0 {
                    // Its lines are those of its own file, and must not pass for those of the first.
                    note.text = format!("in file {}, {}", index + 1, note.text);
                }
                notes.push(note);
            }
            if self.opened[index].take().is_none() {
                notes.push(Note::new(
                    "skipped",
                    format!("file {} of {}, which is empty", index + 1, self.count),
                ));
            }
        }
        if let Some(mut last) = adapter.and_then(Adapter::finish) {
            let _ = visit(&mut last)?;
        }
        // All keys would become one, and the verdict would be about another history.
        if let Some(name) = naming
            .options
            .find_field("key")
            .and_then(|name| mapper.find_unseen(name))
            && naming.options.is_complete
            && (mapper.find_unseen("key").is_some() || naming.options.find_field("key") != Some(name))
        {
            return Err(Place::START.refuse(format!(
                "no record has the field `{name}`, which is named as the key; correct the name"
            )));
        }
        notes.extend(mapper.list_notes());
        Ok(notes)
    }

    /// Opens the file `index` unless that has been done, and finds where its records are.
    fn prepare(&mut self, index: usize, options: &ReadOptions) -> Result<(), HistoryError> {
        let start = self.starts[index];
        if index == self.opened.len() {
            let held: usize = self.opened.iter().flatten().map(|file| file.text.kept.len()).sum();
            let text = Rewindable::open((self.open)(index)?, options.bytes_max.saturating_sub(held as u64))?;
            match detect_syntax(&text.kept, options) {
                Ok(syntax) => {
                    self.first.get_or_insert(syntax);
                    self.opened.push(Some(OpenFile { text, syntax }));
                }
                // A client may have done nothing.
                Err(HistoryError::Empty) => self.opened.push(None),
                Err(error) => return Err(error.after_lines(start)),
            }
        }
        if let Some(file) = &mut self.opened[index]
            && let Some(path) = options.find_field(RECORDS_FIELD)
            && !matches!(file.syntax, Syntax::JsonInside(_))
        {
            file.enter_array(path).map_err(|error| error.after_lines(start))?;
        }
        Ok(())
    }

    fn read_file(
        &mut self,
        index: usize,
        mapper: &mut Mapper<'_>,
        is_keeping: bool,
        visit: &mut Visit<'_>,
    ) -> Result<Vec<Note>, HistoryError> {
        let start = self.starts[index];
        let is_last = index + 1 == self.count;
        let mut end = start;
        let mut notes = Vec::new();
        if let Some(file) = &mut self.opened[index] {
            file.text.rewind(is_keeping);
            let naming = mapper.naming;
            // An error about a record has the record's line, to which `start` has been added already.
            let mut to_add = start;
            let read = file.syntax.read(&mut file.text, &naming, &mut |record| {
                record.file = index;
                record.place.line += start;
                if !is_last {
                    end = record.place.after(record.text.as_bytes()).line;
                }
                to_add = 0;
                let flow = if mapper.map(record)? {
                    visit(record)?
                } else {
                    ControlFlow::Continue(())
                };
                to_add = start;
                Ok(flow)
            });
            if read.is_err() && is_keeping && file.text.is_over_limit() {
                let place = Place::START.after(&file.text.kept);
                return Err(HistoryError::Memory { place }.after_lines(start));
            }
            notes = read.map_err(|error| error.after_lines(to_add))?;
        }
        self.starts.extend((!is_last).then_some(end));
        Ok(notes)
    }
}

impl OpenFile<'_> {
    /// Takes the records from the array at `path` in the object with which the file begins.
    fn enter_array(&mut self, path: &str) -> Result<(), HistoryError> {
        let missing = Place::START.refuse(format!(
            "`{path}` is named as the records, but this is no JSON object with such an array; correct the name"
        ));
        if self.syntax != Syntax::JsonObjects {
            return Err(missing);
        }
        self.text.rewind(true);
        let mut objects = Objects::new(&mut self.text);
        let object = objects.next()?.ok_or(HistoryError::Empty)?;
        let offset = find_array(object.text, path).ok_or(missing)?;
        self.syntax = Syntax::JsonInside(object.place.after(&object.text.as_bytes()[..offset]));
        match objects.next()? {
            Some(next) => Err(next.place.refuse(format!(
                "this object follows the one that has `{path}`; give each its own file"
            ))),
            None => Ok(()),
        }
    }
}

fn find_array(text: &str, path: &str) -> Option<usize> {
    if let Some(offset) = json::find_value(text, &|name| is_same_name(name, path)) {
        return text[offset..].starts_with('[').then_some(offset);
    }
    let (outer, rest) = path.split_once('.')?;
    let offset = json::find_value(text, &|name| is_same_name(name, outer))?;
    Some(offset + find_array(&text[offset..], rest)?)
}
