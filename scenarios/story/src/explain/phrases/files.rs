//! Names the files of programs and services. The events of other systems have no paths, and so get no names.

use serde_json::Value;
use simulator::TraceEvent;
use squall_base::text::counted;
use std::collections::BTreeSet;

/// The most characters of a path. A longer one loses its beginning.
const PATH_MAX: usize = 60;
/// The most files, or changes of names, in one list.
const LISTED_MAX: usize = 10;
/// From so many undone changes on, those of temporary names are only counted.
const CHANGES_MANY: usize = 6;

/// Shows a path, in quotes unless it is sure to read as one word.
pub(crate) fn show_path(path: &str) -> String {
    let left_out = path.chars().count().saturating_sub(PATH_MAX);
    let end: String = path.chars().skip(left_out).collect();
    let cut = if left_out > 0 { "…" } else { "" };
    let is_word = |letter: char| letter.is_alphanumeric() || "./-_".contains(letter);
    if !end.is_empty() && end.chars().all(is_word) {
        return format!("{cut}{end}");
    }
    // A semicolon and a space begin another part of a sentence, such as a log record.
    format!("{cut}{end:?}").replace("; ", "\\u{3b} ")
}

/// Returns the name of an event's file, or of the directory that it syncs.
pub(crate) fn name_file(event: &TraceEvent) -> Option<String> {
    let path = event.fields.text("path").map(|path| show_path(&path));
    if event.fields.get("directory") == Some(&Value::Bool(true)) {
        return Some(path.map_or_else(|| "the directory".to_owned(), |path| format!("the directory {path}")));
    }
    path
}

/// Returns a space, a preposition and the event's file, or nothing if that has no name.
pub(super) fn mention_file(preposition: &str, event: &TraceEvent) -> String {
    name_file(event).map_or_else(String::new, |name| format!(" {preposition} {name}"))
}

/// Joins the first few different items as `a, b and c`. Unlike names of nodes, they never become ranges.
pub(crate) fn list_distinct(items: impl IntoIterator<Item = String>) -> Option<String> {
    let mut seen = BTreeSet::new();
    let mut listed: Vec<String> = items.into_iter().filter(|item| seen.insert(item.clone())).collect();
    if listed.len() > LISTED_MAX + 1 {
        let more = listed.split_off(LISTED_MAX).len();
        listed.push(format!("{more} more"));
    }
    let last = listed.pop()?;
    if listed.is_empty() {
        return Some(last);
    }
    Some(format!("{} and {last}", listed.join(", ")))
}

/// Describes the changes of names that a crash has undone, if there are any.
pub(super) fn describe_undone(changes: &[Value]) -> Option<String> {
    // A name is temporary if a later change takes it away again.
    let is_temporary = |place: usize| {
        let name = &changes[place]["to"];
        changes.len() >= CHANGES_MANY && name.is_string() && changes[place + 1..].iter().any(|it| it["from"] == *name)
    };
    let (temporary, lasting): (Vec<usize>, Vec<usize>) = (0..changes.len()).partition(|place| is_temporary(*place));
    let described = lasting.into_iter().map(|place| &changes[place]).filter_map(|change| {
        // A file that has lost its last name may still be open.
        let show = |path: &str| {
            if path.is_empty() {
                "a removed file".to_owned()
            } else {
                show_path(path)
            }
        };
        let [from, to] = ["from", "to"].map(|end| change[end].as_str().map(show));
        Some(match (change["change"].as_str(), from, to) {
            (Some("resize"), _, to) => format!("the new length of {}", to?),
            (Some("allocate"), _, to) => format!("the reserving of room in {}", to?),
            (Some("punch"), _, to) => format!("the hole punched in {}", to?),
            (Some("chmod"), _, to) => format!("the new mode of {}", to?),
            (Some("exchange"), from, to) => format!("the exchange of {} and {}", from?, to?),
            (_, Some(from), Some(to)) => format!("the rename of {from} to {to}"),
            (_, Some(from), None) => format!("the removal of {from}"),
            (_, None, to) => format!("the creation of {}", to?),
        })
    });
    let is_of_file = |change: &Value| {
        matches!(
            change["change"].as_str(),
            Some("resize" | "allocate" | "punch" | "chmod")
        )
    };
    let reason = if changes.iter().any(is_of_file) {
        "not synced"
    } else {
        "directory not synced"
    };
    let rest = match temporary.len() {
        0 => String::new(),
        count => format!(", with {} to temporary files", counted(count as u64, "change")),
    };
    Some(format!("undoes {}{rest} ({reason})", list_distinct(described)?))
}

/// Says so if a file has zeros in place of a write that it has lost or torn.
pub(crate) fn mention_zeros(event: &TraceEvent) -> Option<&'static str> {
    let has_zeros = event.fields.number("zeros")? > 0;
    has_zeros.then_some(", but the file has grown and has zeros there")
}
