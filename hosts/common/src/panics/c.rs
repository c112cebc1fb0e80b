//! The uncaught exceptions of C++, and the assertions of C.

use super::{Panic, file_name};

/// How many of the last lines are searched for what has aborted a process.
const LAST_LINES: usize = 5;
/// What the standard library throws for a mistake of the program.
const RUNTIME_ERRORS: [&str; 3] = ["std::bad_", "std::length_error", "std::out_of_range"];

/// Finds what has aborted a process.
pub(super) fn find(lines: &[&str]) -> Option<Panic> {
    let mut starts = (0..lines.len()).rev().take(LAST_LINES);
    starts.find_map(|start| read_exception(&lines[start..]).or_else(|| read_assertion(lines[start])))
}

fn read_exception(lines: &[&str]) -> Option<Panic> {
    let (_, class) = lines[0].split_once("terminate called after throwing an instance of '")?;
    let class = class.strip_suffix('\'')?;
    let message = match lines.get(1).and_then(|line| line.strip_prefix("  what():")) {
        Some(what) => format!("uncaught exception: {}", what.trim()),
        None => "uncaught exception".to_owned(),
    };
    let is_of_runtime =
        RUNTIME_ERRORS.iter().any(|start| class.starts_with(start)) || message.contains(": basic_string");
    Some(Panic::new(message, class, is_of_runtime))
}

/// Reads ``PROGRAM: FILE:LINE: FUNCTION: Assertion `TEST' failed.``
fn read_assertion(line: &str) -> Option<Panic> {
    let start = line.find("Assertion `").filter(|_| line.ends_with("' failed."))?;
    let place = line[..start].split(": ").nth(1)?;
    Some(Panic::new(line[start..].to_owned(), file_name(place), false))
}
