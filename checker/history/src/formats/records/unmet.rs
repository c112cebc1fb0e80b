//! Finds each `--op`, `--ignore-op` and `--ignore-field` that no record of a file gives anything to act on.

use super::naming::Naming;
use super::record::Record;
use super::role::Role;
use crate::formats::options::ReadOptions;
use crate::formats::text::form::spell;
use crate::formats::text::name::is_same_name;
use crate::import::Note;

/// The names in those options that no record has had so far. A record costs nothing once all have been met.
pub(super) struct Unmet<'o> {
    operations: Vec<&'o str>,
    fields: Vec<&'o str>,
    /// Whether an importer takes the records apart itself, as Porcupine's does.
    is_of_fixed_format: bool,
}

impl<'o> Unmet<'o> {
    pub(super) fn new(naming: Naming<'o>) -> Self {
        let options = naming.options;
        let renamed = options.operations.iter().map(|(_, theirs)| theirs);
        let operations = renamed.chain(&options.ignored_operations).map(String::as_str);
        // `--ignore-field time` also drops a field of another name that is read as the time.
        let fields = options.ignored_fields.iter().map(String::as_str);
        let fields = fields.filter(|name| options.fields.iter().all(|(ours, _)| !is_same_name(ours, name)));
        Unmet {
            operations: operations.collect(),
            fields: fields.collect(),
            is_of_fixed_format: naming.dialect.is_none(),
        }
    }

    #[inline]
    pub(super) fn watch(&mut self, record: &Record<'_>) {
        if !self.operations.is_empty() || !self.fields.is_empty() {
            self.cross_off(record);
        }
    }

    fn cross_off(&mut self, record: &Record<'_>) {
        let operation = if self.is_of_fixed_format {
            // Porcupine's importer names the fields inside `Input` and `Output` without their path.
            self.fields.retain(|name| !record.has_name_anywhere(name));
            record.find_porcupine_operation()
        } else {
            self.fields.retain(|name| record.find_path(name).is_none());
            record.given(Role::Op).and_then(spell)
        };
        if let Some(operation) = operation {
            self.operations.retain(|name| !is_same_name(name, &operation));
        }
    }

    pub(super) fn list_notes(&self, options: &ReadOptions) -> Vec<Note> {
        let mut texts = Vec::new();
        for (ours, theirs) in &options.operations {
            if self.is_of_fixed_format && !options.has_porcupine_codes {
                texts.push(format!(
                    "`--op {ours}={theirs}`, since this format has fixed operations"
                ));
            } else if self.operations.contains(&theirs.as_str()) {
                texts.push(format!(
                    "`--op {ours}={theirs}`, since no operation is called `{theirs}`"
                ));
            }
        }
        for name in &options.ignored_operations {
            if self.operations.contains(&name.as_str()) {
                texts.push(format!("`--ignore-op {name}`, since no operation is called `{name}`"));
            }
        }
        for name in &self.fields {
            texts.push(format!("`--ignore-field {name}`, since no record has `{name}`"));
        }
        texts.into_iter().map(Note::unused).collect()
    }
}
