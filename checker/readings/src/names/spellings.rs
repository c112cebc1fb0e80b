//! Finds the names in the options that must hit only their own spelling.
//!
//! Letter case usually does not matter, and the files of one history may differ in it. But a record that has both
//! `key` and `Key` has two fields, and an option for one must leave the other alone.

use std::ops::ControlFlow;

use checker_core::history::edn::Form;
use checker_core::history::{HistoryError, ReadOptions};
use checker_core::internal::formats::{Files, is_same_name, word};

use super::sample::RECORDS_MAX;

/// Returns each name in `options` that one of the first records of `files` has in that spelling and in another.
pub fn list_exact_names(files: &mut Files<'_>, options: &ReadOptions) -> Result<Vec<String>, HistoryError> {
    let mut open: Vec<&String> = options.fields.iter().map(|(_, theirs)| theirs).collect();
    open.extend(&options.ignored_fields);
    let mut exact = Vec::new();
    if open.is_empty() {
        return Ok(exact);
    }
    let mut records = 0;
    files.search(options, &mut |record| {
        let mut paths = Vec::new();
        for field in &record.fields.others {
            add_paths(&mut paths, field.name.to_string(), &field.value, &open);
        }
        let has_twin = |name: &mut &String| paths.contains(name) && paths.iter().any(|path| is_twin(path, name));
        exact.extend(open.extract_if(.., has_twin).cloned());
        records += 1;
        if records == RECORDS_MAX {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    })?;
    Ok(exact)
}

fn is_twin(one: &str, other: &str) -> bool {
    one != other && is_same_name(one, other)
}

/// Adds `path`, and the paths below it as deep as any of `names` goes.
fn add_paths(paths: &mut Vec<String>, path: String, value: &Form<'_>, names: &[&String]) {
    if let Form::Map(entries) = value
        && names.iter().any(|name| name.len() > path.len() && name.contains('.'))
    {
        for (name, part) in entries {
            add_paths(paths, format!("{path}.{}", word(name).unwrap_or_default()), part, names);
        }
    }
    paths.push(path);
}
