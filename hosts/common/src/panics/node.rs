//! The uncaught exceptions and unhandled rejections of Node.js.
//!
//! Node.js shows the line of the source with a caret below it, then the value that was thrown, and last its version.

use super::{Origin, Panic, UNKNOWN_PLACE, file_name, remove_column};

/// How many of the last lines are searched for the version. Handlers of `exit` and other processes may print after it.
const LAST_LINES: usize = 5;
const RUNTIME_ERRORS: [&str; 3] = ["RangeError", "ReferenceError", "TypeError"];
/// Node.js has one class for all errors of the system, and tells them apart by the property `code`.
const OF_NETWORK: [&str; 9] = [
    "EAI_AGAIN",
    "ECONNREFUSED",
    "ECONNRESET",
    "EHOSTUNREACH",
    "ENETUNREACH",
    "ENOTFOUND",
    "ETIMEDOUT",
    "UND_ERR_CONNECT_TIMEOUT",
    "UND_ERR_SOCKET",
];

/// Finds the exception with which a process has ended.
pub(super) fn find(lines: &[&str]) -> Option<Panic> {
    let end = (0..lines.len())
        .rev()
        .take(LAST_LINES)
        .find(|at| is_version(lines[*at]))?;
    // If a script has run Node.js before, that report is not this one.
    let start = lines[..end]
        .iter()
        .rposition(|line| is_version(line))
        .map_or(0, |at| at + 1);
    let lines = &lines[start..end];
    let Some(caret) = lines.iter().rposition(|line| is_caret(line)) else {
        return Some(Panic::new("uncaught exception".to_owned(), UNKNOWN_PLACE, false));
    };
    let thrown = &lines[caret + 1..];
    let message = thrown
        .iter()
        .find(|line| !line.is_empty())
        .unwrap_or(&"uncaught exception");
    // The source is shown under its place. That is in Node.js itself for a rejection or an event.
    let shown = caret.checked_sub(2).map(|at| lines[at]).filter(|place| is_own(place));
    let place = thrown.iter().find_map(|line| read_frame(line)).or(shown);
    let is_of_runtime = RUNTIME_ERRORS.iter().any(|class| message.starts_with(class));
    let mut panic = Panic::new(
        (*message).to_owned(),
        place.map_or(UNKNOWN_PLACE, file_name),
        is_of_runtime,
    );
    let is_of_library = place.is_some_and(|place| place.contains("/node_modules/"));
    panic.origin = match find_code(thrown) {
        _ if message.starts_with("AssertionError") => Origin::Assertion,
        // `fetch` wraps the error in a `TypeError`.
        Some(code) if OF_NETWORK.contains(&code) => Origin::FailedConnection,
        _ if is_of_runtime => Origin::Runtime,
        Some("EPIPE") => Origin::BrokenPipe,
        Some("MODULE_NOT_FOUND" | "ERR_MODULE_NOT_FOUND") => Origin::MissingModule,
        _ if is_of_library => Origin::Library,
        _ => Origin::Program,
    };
    Some(panic)
}

/// Returns the property `code` of an error, or else that of its `cause`. Properties follow the stack and its ` {`.
fn find_code<'a>(thrown: &[&'a str]) -> Option<&'a str> {
    // A message may quote another error with its stack, so only the last properties count that begin at the margin.
    let close = thrown.iter().rposition(|line| !line.is_empty())?;
    // An error without a stack, such as that of `fetch`, stands in brackets.
    let is_end_of_stack = |line: &&str| line.starts_with("    at ") || line.starts_with('[');
    let open = thrown
        .iter()
        .rposition(|line| is_end_of_stack(line) && line.ends_with(" {"));
    let properties = thrown.get(open.filter(|_| thrown[close] == "}")?..close)?;
    let has_cause = properties.iter().any(|line| line.starts_with("  [cause]: "));
    let read_at = |indent: &str| {
        let mut values = properties
            .iter()
            .filter_map(|line| line.strip_prefix(indent)?.strip_prefix("code: '"));
        values.find_map(|value| value.trim_end_matches(',').strip_suffix('\''))
    };
    read_at("  ").or_else(|| read_at("    ").filter(|_| has_cause))
}

fn is_version(line: &str) -> bool {
    line.strip_prefix("Node.js v")
        .is_some_and(|version| !version.contains(' '))
}

fn is_caret(line: &str) -> bool {
    line.ends_with('^') && line.trim_start().bytes().all(|byte| byte == b'^')
}

fn is_own(place: &str) -> bool {
    !place.starts_with("node:") && remove_column(place).is_some()
}

/// Reads `at put (/srv/app.js:1:22)` or `at /srv/app.js:1:22`, unless that is in Node.js itself.
fn read_frame(line: &str) -> Option<&str> {
    let frame = line.strip_prefix("    at ")?.trim_end_matches([')', ' ', '{']);
    let place = frame.split_once(" (").map_or(frame, |(_function, place)| place);
    remove_column(place).filter(|place| is_own(place))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_fetch_without_a_stack_is_a_failed_connection() {
        let printed = "node:internal/modules/run_main:111
    triggerUncaughtException(
    ^

[TypeError: fetch failed] {
  [cause]: Error: connect ECONNREFUSED 127.0.0.1:39797
      at TCPConnectWrap.afterConnect [as oncomplete] (node:net:2085:16) {
    code: 'ECONNREFUSED',
    port: 39797
  }
}

Node.js v26.15.1";
        let panic = find(&Vec::from_iter(printed.lines())).unwrap();
        assert_eq!(panic.origin, Origin::FailedConnection);
    }
}
