//! The reports of the sanitizers of GCC and LLVM, and of Go's race detector. Most of them let the program go on.

use super::{UNKNOWN_PLACE, file_name, remove_column};

const OF_GO: &str = "WARNING: DATA RACE";
/// Go's logger writes these words too, for a panic that it has recovered from, but after a place without a column.
const UNDEFINED: &str = ": runtime error: ";
/// How many lines of a report are shown. AddressSanitizer has the stacks of the access, the `free` and the `malloc`.
const SHOWN_LINES_MAX: usize = 40;
/// What marks a frame as one of the sanitizer or of a standard library, which only acts for its caller.
const NOT_OWN: [&str; 11] = [
    "libsanitizer/",
    "compiler-rt/",
    "__interceptor_",
    "san.so",
    " __asan",
    " __tsan",
    " __libc_",
    "libc.so",
    "sysdeps/",
    "/include/c++/",
    "/runtime/",
];

/// What a sanitizer has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SanitizerReport {
    /// Such as `AddressSanitizer`.
    pub tool: String,
    /// Such as `heap-use-after-free` or `data race`.
    pub error: String,
    /// The file and the line of the program's innermost frame, or else its function.
    pub place: String,
    /// The error with its stacks.
    pub lines: String,
}

pub(super) fn begins(line: &str) -> bool {
    read_first_line(line).is_some()
}

/// Returns the tool and the error.
fn read_first_line(line: &str) -> Option<(&str, &str)> {
    if line == OF_GO {
        return Some(("the race detector", "data race"));
    } else if let Some((place, error)) = line.split_once(UNDEFINED) {
        // The values and the types of this one case follow.
        let error = error.split([':', '\'']).next()?;
        return read_source_place(place).map(|_| ("UndefinedBehaviorSanitizer", error));
    }
    let (before, error) = line.split_once("Sanitizer: ")?;
    let (level, _) = before.rsplit_once(": ")?;
    // ThreadSanitizer warns of the layout of memory before it starts itself again with another.
    if !level.ends_with("ERROR") && !level.ends_with("WARNING") || error.starts_with("memory layout") {
        return None;
    }
    let tool = &line[level.len() + ": ".len()..before.len() + "Sanitizer".len()];
    let error = [" on ", " (", ":"]
        .iter()
        .fold(error, |error, end| error.split(end).next().unwrap_or(error));
    Some((tool, error))
}

/// Reads a report from its first line on. Unless the process `is_quiet`, more lines may be about to come.
pub(super) fn read(lines: &[&str], is_quiet: bool) -> Option<SanitizerReport> {
    let (tool, error) = read_first_line(lines[0])?;
    let undefined = lines[0].split_once(UNDEFINED);
    let length = if undefined.is_some() {
        // It has a stack only on request, and no last line.
        1 + lines[1..].iter().take_while(|line| is_frame(line)).count()
    } else {
        let last = lines
            .iter()
            .position(|line| line.starts_with("SUMMARY: ") || line.starts_with("========"));
        last.map(|last| last + 1).or(is_quiet.then_some(lines.len()))?
    };
    let lines = &lines[..length];
    let of_first_line = undefined.and_then(|(place, _)| read_source_place(place));
    let own_frames = lines[1..]
        .iter()
        .filter(|line| !NOT_OWN.iter().any(|mark| line.contains(mark)));
    let place = of_first_line.or_else(|| own_frames.filter_map(|line| read_frame(line)).next());
    let shown = lines.iter().filter(|line| !line.is_empty()).take(SHOWN_LINES_MAX);
    Some(SanitizerReport {
        tool: tool.to_owned(),
        error: error.trim().to_owned(),
        place: place.unwrap_or(UNKNOWN_PLACE).to_owned(),
        lines: shown.copied().collect::<Vec<&str>>().join("\n"),
    })
}

/// Returns `set.c:55` for a text that ends in `src/set.c:55:70`.
fn read_source_place(text: &str) -> Option<&str> {
    let place = remove_column(file_name(text.rsplit(' ').next()?))?;
    // A time of day has two colons too.
    let is_of_file = remove_column(place)?.contains(char::is_alphabetic) && !place.starts_with(char::is_numeric);
    is_of_file.then_some(place)
}

fn is_frame(line: &str) -> bool {
    line.starts_with("    #")
}

/// Reads `#0 0x55 in add /src/set.c:53:7` or `#0 add set.c:53 (set+0x11fa)`, with whatever of that it has. Go puts the
/// place on a line of its own.
fn read_frame(line: &str) -> Option<&str> {
    if !is_frame(line) && !line.contains(".go:") {
        return None;
    }
    let words: Vec<&str> = line.split_whitespace().collect();
    if let Some(place) = words
        .iter()
        .map(|word| file_name(word))
        .find(|word| remove_column(word).is_some())
    {
        return Some(read_source_place(place).unwrap_or(place));
    }
    let mut names = words
        .iter()
        .filter(|word| !word.starts_with(['#', '0', '<']) && **word != "in");
    // Without symbols there is only the program, and an offset that changes with each build.
    let name = file_name(names.next()?);
    name.trim_start_matches('(').split(['+', '(']).next()
}
