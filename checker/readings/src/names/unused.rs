//! Takes the options that have nothing to act on out of the detection's way.
//!
//! A `--field` stops the search for that field, and a `--field` or an `--op` takes a file away from Porcupine's
//! importer. One that matches no record must do neither, so the file is searched for its name beforehand. The other
//! options decide nothing until they match, and the importer notes them as it reads.

use std::ops::ControlFlow;

use checker_core::history::edn::Form;
use checker_core::history::{Format, HistoryError, Note, ReadOptions};
use checker_core::internal::formats::{
    FILE_FIELD, Files, Meaning, RECORDS_FIELD, Record, find_format, is_same_name, nearest, path_below, word,
};

use crate::mapping::folded;

/// The most names of a file that are compared with a misspelt one.
const NAMES_MAX: usize = 256;

/// Where Porcupine's importer finds what a user may mean by each of our fields.
const PORCUPINE_FIELDS: [(&str, &str); 9] = [
    ("op", "Input.Op"),
    ("op", "Input.Type"),
    ("f", "Input.Op"),
    ("type", "Input.Op"),
    ("time", "Call"),
    ("key", "Input.Key"),
    ("value", "Input.Value"),
    ("value", "Output.Value"),
    ("output", "Output.Value"),
];

/// The operations for which it takes any code that the user names.
const STORE_OPERATIONS: [&str; 4] = ["read", "write", "append", "delete"];

/// The values of `Input.Op` that it takes for the same operation unless told otherwise.
const PORCUPINE_OPERATIONS: [&[&str]; 3] = [&["0", "get", "read"], &["1", "put", "write"], &["2", "append"]];

/// What [`drop_unused`] has found.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Unused {
    /// One note for each option that was dropped.
    pub notes: Vec<Note>,
    /// Each `--field` that matches no record, whether it was dropped or not.
    pub fields: Vec<UnmatchedField>,
    /// Whether options that would describe the file as any driver's were left to Porcupine's importer, or dropped
    /// because it reads the file in that way by itself.
    pub has_repetitions: bool,
    /// See [`ReadOptions::has_porcupine_codes`].
    pub has_porcupine_codes: bool,
}

/// A `--field OURS=THEIRS` that matches no record.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct UnmatchedField {
    /// What stands before `=`.
    pub ours: String,
    /// The name that no record has.
    pub theirs: String,
    /// The name in the file of which `theirs` may be a misspelling.
    pub meant: Option<String>,
}

/// Removes from `options` each `--field` that matches nothing in `files`, and each `--op` that would only keep
/// Porcupine's importer from reading them. Options that repeat what that importer does go too if `drops_repetitions`.
pub fn drop_unused(
    files: &mut Files<'_>,
    options: &mut ReadOptions,
    drops_repetitions: bool,
) -> Result<Unused, HistoryError> {
    let given = options.clone();
    let Some(missing) = Missing::search(files, &given)? else {
        return Ok(Unused::default());
    };
    let mut unused = Unused::default();
    for (ours, theirs) in &given.fields {
        if missing.find_part(theirs).is_some() {
            unused.fields.push(UnmatchedField {
                ours: ours.clone(),
                theirs: theirs.clone(),
                meant: missing.correct(theirs, &given),
            });
        }
    }
    if missing.has_requests {
        let mut plain = given.clone();
        plain.weighs_readings = true;
        let mut for_porcupine = unused.clone();
        for_porcupine.drop_fields(&mut plain, &missing, &|_| true);
        for_porcupine.drop_operations(&mut plain, &missing);
        if drops_repetitions {
            for_porcupine.drop_repetitions(&mut plain, &missing);
        }
        if find_format(files, &plain, None)?.format == Format::Porcupine {
            options.fields = plain.fields;
            options.operations = plain.operations;
            options.has_porcupine_codes = plain.has_porcupine_codes;
            return Ok(for_porcupine);
        }
    }
    // That a field is missing can be the news: a driver that omits a false flag writes no `ok` at all if every
    // compare-and-set was refused. So an option stays where no detection could take its place.
    let has_stated_events = given.has_rule(Meaning::Invoke);
    let may_drop = |ours: &str| !(given.is_complete || has_stated_events && ours == "ok");
    unused.drop_fields(options, &missing, &may_drop);
    Ok(unused)
}

impl Unused {
    fn drop_fields(&mut self, options: &mut ReadOptions, missing: &Missing<'_>, may_drop: &dyn Fn(&str) -> bool) {
        for UnmatchedField { ours, theirs, meant } in self.fields.iter().filter(|field| may_drop(&field.ours)) {
            let part = missing.find_part(theirs).unwrap_or(theirs);
            let mut text = format!("`--field {ours}={theirs}`, since no record has `{part}`");
            if let Some(meant) = meant {
                text += &format!("; did you mean `{meant}`?");
            }
            self.notes.push(Note::unused(text));
            options.fields.retain(|own| own.0 != *ours || own.1 != *theirs);
        }
    }

    fn drop_operations(&mut self, options: &mut ReadOptions, missing: &Missing<'_>) {
        let is_missing = |(_, theirs): &mut (String, String)| missing.operations.contains(&theirs.as_str());
        for (ours, theirs) in options.operations.extract_if(.., is_missing) {
            let text = format!("`--op {ours}={theirs}`, since no operation is called `{theirs}`");
            self.notes.push(Note::unused(text));
        }
    }

    fn drop_repetitions(&mut self, options: &mut ReadOptions, missing: &Missing<'_>) {
        for (ours, theirs) in options.fields.extract_if(.., |own| is_porcupine_field(&own.0, &own.1)) {
            self.has_repetitions = true;
            let text = format!("`--field {ours}={theirs}`, since Porcupine's format says so already");
            self.notes.push(Note::unused(text));
        }
        // Whoever names both the fields and codes of their own describes another format.
        let is_followed = |(ours, theirs): &(String, String)| {
            is_porcupine_operation(ours, theirs) || !self.has_repetitions && STORE_OPERATIONS.contains(&&**ours)
        };
        self.has_porcupine_codes =
            missing.has_codes && !options.operations.is_empty() && options.operations.iter().all(is_followed);
        self.has_repetitions |= self.has_porcupine_codes;
        options.has_porcupine_codes = self.has_porcupine_codes;
    }
}

/// Returns whether `theirs` is where Porcupine's importer finds `ours`, or the object around that.
fn is_porcupine_field(ours: &str, theirs: &str) -> bool {
    PORCUPINE_FIELDS
        .iter()
        .any(|&(own, path)| own == ours && (is_same_name(path, theirs) || path_below(path, theirs).is_some()))
}

fn is_porcupine_operation(ours: &str, theirs: &str) -> bool {
    PORCUPINE_OPERATIONS.iter().any(|names| {
        names.iter().any(|name| is_same_name(name, ours)) && names.iter().any(|name| is_same_name(name, theirs))
    })
}

/// The names in the options that no record has.
struct Missing<'o> {
    /// The names after `=` in `--field`. One that joins several fields is here in parts.
    paths: Vec<&'o str>,
    /// The names after `=` in `--op`, as long as all records are Porcupine's.
    operations: Vec<&'o str>,
    /// Whether a record has an operation where Porcupine's have it.
    has_requests: bool,
    /// Whether that is where a key-value store has it, and not etcd.
    has_codes: bool,
    /// The paths that the records do have.
    names: Vec<String>,
}

impl<'o> Missing<'o> {
    /// Reads `files` until each name has been met. Returns `None` if there is nothing to look for, or no answer.
    fn search(files: &mut Files<'_>, options: &'o ReadOptions) -> Result<Option<Self>, HistoryError> {
        // The importer refuses a wrong name for the records.
        let fields = options.fields.iter().filter(|(ours, _)| ours != RECORDS_FIELD);
        let paths = fields.flat_map(|(_, theirs)| theirs.split('+'));
        let mut missing = Missing {
            paths: paths.filter(|path| *path != FILE_FIELD).collect(),
            operations: options.operations.iter().map(|(_, theirs)| theirs.as_str()).collect(),
            has_requests: false,
            has_codes: false,
            names: Vec::new(),
        };
        if missing.is_empty() {
            return Ok(None);
        }
        let file_count = files.count();
        let mut record_count = 0;
        let mut nested = Vec::new();
        let searched = files.search(options, &mut |record| {
            record_count += 1;
            missing.cross_off(record, options);
            if record_count <= file_count {
                nested.extend(missing.paths.iter().copied().filter(|path| {
                    let outermost = path.split('.').next().unwrap_or(path);
                    record.has_name_anywhere(outermost)
                }));
            }
            if missing.is_empty() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });
        match searched {
            // A pipe is kept in memory meanwhile, and may be too long for that. It can still be imported.
            Err(HistoryError::Memory { .. }) => return Ok(None),
            searched => searched?,
        }
        // Each file may be one object around its records, which the detection has yet to find.
        if record_count <= file_count {
            missing.paths.retain(|path| !nested.contains(path));
        }
        // The importer says why a file has no record that can be read.
        Ok((record_count > 0).then_some(missing))
    }

    fn is_empty(&self) -> bool {
        self.paths.is_empty() && self.operations.is_empty()
    }

    fn cross_off(&mut self, record: &Record<'_>, options: &ReadOptions) {
        match record.find_porcupine_operation() {
            Some(operation) => {
                self.has_requests = true;
                self.has_codes |= record.find_path("Input.Op").is_some();
                self.operations.retain(|name| !is_same_name(name, &operation));
            }
            None => self.operations.clear(),
        }
        self.paths.retain(|path| !has_path(record, path));
        // A file may have `+` in a name of its own.
        for (_, theirs) in &options.fields {
            if theirs.contains('+') && record.find_path(theirs).is_some() {
                self.paths.retain(|path| theirs.split('+').all(|part| part != *path));
            }
        }
        if !self.paths.is_empty() {
            for field in &record.fields.others {
                self.add_names(&field.name, &field.value);
            }
        }
    }

    fn add_names(&mut self, path: &str, value: &Form<'_>) {
        if self.names.len() == NAMES_MAX {
            return;
        }
        if self.names.iter().all(|known| known != path) {
            self.names.push(path.to_owned());
        }
        // Only a name with a dot can be a misspelling of one inside an object.
        if let Form::Map(entries) = value
            && self.paths.iter().any(|path| path.contains('.'))
        {
            for (name, part) in entries {
                if let Some(name) = word(name) {
                    self.add_names(&format!("{path}.{name}"), part);
                }
            }
        }
    }

    /// Returns `theirs`, or the first of the names that it joins, if that is missing.
    fn find_part<'t>(&self, theirs: &'t str) -> Option<&'t str> {
        theirs.split('+').find(|part| self.paths.contains(part))
    }

    /// Replaces each missing part of `theirs` by the nearest name, among those that have no use yet.
    fn correct(&self, theirs: &str, options: &ReadOptions) -> Option<String> {
        let is_joined = theirs.contains('+');
        let mut parts = Vec::new();
        for part in theirs.split('+') {
            if !self.paths.contains(&part) {
                parts.push(part);
                continue;
            }
            // A field with one of our names has its use, unless it is to be a part of something larger.
            let free = self.names.iter().map(String::as_str).filter(|name| {
                (is_joined || !ReadOptions::FIELDS.iter().any(|ours| is_same_name(ours, name)))
                    && !options.fields.iter().any(|(_, named)| is_same_name(named, name))
                    && !options.ignores_field(name)
            });
            parts.push(nearest(part, free)?);
        }
        Some(parts.join("+"))
    }
}

/// Returns whether `record` has `path`, perhaps only once a command or a variant has been taken apart.
fn has_path(record: &Record<'_>, path: &str) -> bool {
    if record.find_path(path).is_some() {
        return true;
    }
    let outer = record.fields.others.iter();
    outer
        .filter(|field| path_below(path, &field.name).is_some())
        .filter_map(|field| folded::split(&field.name, &field.value))
        .flatten()
        .any(|(name, _)| is_same_name(&name, path) || name.contains('.') && path_below(path, &name).is_some())
}
