//! The uncaught exceptions of Erlang's processes.
//!
//! Only those of the classes `error` and `throw` count. `exit` is how a process stops on purpose, and how the end of
//! one spreads to those that are linked to it.

use super::{Panic, UNKNOWN_PLACE, file_name};

/// The emulator reports a plain process like this, and `proc_lib` reports one of OTP with a block under `crasher:`.
const PLAIN: &str = "Error in process <";
const OF_OTP: &str = " crasher:";
const OF_SCRIPT: &str = "escript: exception ";
/// What the emulator says when it halts for an exception.
const SLOGANS: [&str; 3] = [
    "init terminating in do_boot",
    "Kernel pid terminated",
    "Runtime terminating during boot",
];
/// How many lines of a report are read.
const LINES_MAX: usize = 30;
const MESSAGE_BYTES_MAX: usize = 300;
/// The runtime's errors, as terms and in the words of a formatted report. A failed match is none: `ok = file:sync(F)`
/// is how a program chooses to stop at an error.
const RUNTIME_ERRORS: [&str; 14] = [
    "{badarg,",
    "{badarith,",
    "{badfun,",
    "{badkey,",
    "{badmap,",
    "{badrecord,",
    "{function_clause,",
    "{undef,",
    "arithmetic expression",
    "bad argument",
    "bad key",
    "bad map",
    "no function clause",
    "undefined function",
];
/// The modules of OTP in which the mistakes of their callers often show.
const LIBRARY: [&str; 8] = [
    "erl_eval", "escript", "gen", "init.", "lists.", "maps.", "proc_lib", "timer.",
];

pub(super) fn begins(line: &str) -> bool {
    line.contains(PLAIN)
        || line.contains(OF_OTP) && (line.ends_with(OF_OTP) || line.contains("initial call: "))
        || line.starts_with(OF_SCRIPT)
}

/// Reads the report of a process that has ended while the emulator goes on.
pub(super) fn read(lines: &[&str]) -> Option<Panic> {
    let length = lines.iter().take(LINES_MAX).take_while(|line| !line.is_empty()).count();
    let lines = &lines[..length];
    let first = lines.first().filter(|line| begins(line))?;
    // A logger may put the whole report on one line, or its prefix before each.
    if let Some((_, rest)) = first.split_once(PLAIN) {
        let line = if rest.contains('{') { rest } else { lines.get(1)? };
        return Some(make_panic(&line[line.find('{')?..], lines));
    }
    let (start, exception) = (0..length).find_map(|start| Some((start, find_exception(lines[start])?)))?;
    // OTP stops a server like this for a mistake in its callback.
    let is_exit = exception.starts_with("exit:") && !exception.contains("{bad_return");
    (!is_exit).then(|| make_panic(exception, &lines[start..]))
}

/// Returns the rest of a line from the class of an exception on, as in `error: bad argument`.
fn find_exception(line: &str) -> Option<&str> {
    if let Some((_, rest)) = line.split_once(", registered_name: ") {
        return Some(rest.split_once(", ")?.1);
    }
    Some(line.split_once(" exception ")?.1)
}

/// Finds the exception for which the emulator has halted.
pub(super) fn find_halt(lines: &[&str]) -> Option<Panic> {
    let last = &lines[lines.len().saturating_sub(LINES_MAX)..];
    // The first line with the slogan has the whole stack, and the second a shortened one.
    let start = last
        .iter()
        .position(|line| SLOGANS.iter().any(|slogan| line.contains(slogan)))?;
    Some(make_panic(last[start], &last[start..]))
}

fn make_panic(reason: &str, stack: &[&str]) -> Panic {
    // A term has its stack right after the reason.
    let message = reason
        .split_inclusive(",[{")
        .next()
        .unwrap_or(reason)
        .trim_end_matches(['[', '{']);
    let is_of_runtime = RUNTIME_ERRORS.iter().any(|words| message.contains(words));
    let message = message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)].trim_end_matches(',');
    let places: Vec<String> = stack.iter().flat_map(|line| list_places(line)).collect();
    let is_own = |place: &&String| !LIBRARY.iter().any(|module| place.starts_with(module));
    let place = places.iter().find(is_own).or(places.first());
    Panic::new(
        message.to_owned(),
        place.map_or(UNKNOWN_PLACE, String::as_str),
        is_of_runtime,
    )
}

/// Reads each `{file,"a.erl"},{line,4}` and each `(a.erl, line 4)` of a line.
fn list_places(line: &str) -> Vec<String> {
    let mut places = Vec::new();
    for separator in ["\"},{line,", ", line "] {
        for (at, _) in line.match_indices(separator) {
            let file = line[..at].rsplit(['"', '(']).next().unwrap_or_default();
            let after = &line[at + separator.len()..];
            let number = after.split(|it: char| !it.is_ascii_digit()).next().unwrap_or_default();
            places.push(format!("{}:{number}", file_name(file)));
        }
    }
    places
}
