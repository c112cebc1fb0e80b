//! The uncaught exceptions of Python.

use super::{Origin, Panic, file_name};

pub(super) const TRACEBACK: &str = "Traceback (most recent call last):";
const IN_THREAD: &str = "Exception in thread ";
/// What Python prints before the traceback of a thread, a task, a callback or the handler of a connection.
const UNCAUGHT: [&str; 8] = [
    IN_THREAD,
    "Exception ignored in atexit callback",
    "Exception ignored in thread started by",
    "Exception occurred during processing of request from",
    "Fatal error: protocol.",
    "Task exception was never retrieved",
    "Unhandled exception in client_connected_cb",
    "Exception in callback ",
];
/// A handler of one connection may well end like this. In Go or Rust it would return an error, and not panic.
const BROKEN_CONNECTIONS: [&str; 4] = [
    "BrokenPipeError",
    "ConnectionAbortedError",
    "ConnectionResetError",
    "asyncio.exceptions.IncompleteReadError",
];
/// What the interpreter raises for a mistake of the program.
const RUNTIME_ERRORS: [&str; 9] = [
    "AttributeError",
    "IndexError",
    "KeyError",
    "NameError",
    "OverflowError",
    "RecursionError",
    "TypeError",
    "UnboundLocalError",
    "ZeroDivisionError",
];
/// Libraries wrap an error of the network in classes of their own, and only its text tells what it is.
const OF_NETWORK: [&str; 5] = [
    "connect",
    "http error 5",
    "server error",
    "no route to host",
    "timed out",
];

/// This is true of Java's line too.
pub(super) fn begins_of_thread(line: &str) -> bool {
    // `asyncio` uses a logger, which may put the time and the level first.
    UNCAUGHT.iter().any(|words| line.contains(words))
}

/// Reads an exception that has ended a thread or a task.
pub(super) fn read_of_thread(lines: &[&str]) -> Option<Panic> {
    if !begins_of_thread(lines[0]) {
        return None;
    }
    let start = lines.iter().take(4).position(|line| line.ends_with(TRACEBACK))?;
    let (mut panic, length) = read_any(&lines[start..])?;
    // A program may log these words for an error that it has caught. Its traceback then lacks the thread's first frame.
    let is_from_the_top = lines[..start + length]
        .iter()
        .any(|line| line.ends_with("_bootstrap_inner"));
    if lines[0].contains(IN_THREAD) && !is_from_the_top {
        return None;
    }
    if is_of_connection(&panic) {
        panic.origin = Origin::BrokenConnection;
    }
    (!is_request_to_exit(&panic)).then_some(panic)
}

/// Reads a traceback that has reached the top of the main thread. The program may have caught it there, and printed it.
pub(super) fn read_of_main_thread(lines: &[&str]) -> Option<Panic> {
    // A traceback begins at the frame that has caught it.
    let first_frame = lines.get(1)?;
    if !first_frame.ends_with(", in <module>") && !first_frame.ends_with(", in _run_module_as_main") {
        return None;
    }
    read_of_process(lines)
}

/// Reads the traceback with which `multiprocessing` ends a child.
pub(super) fn read_of_worker(lines: &[&str]) -> Option<Panic> {
    let first_frame = lines.get(1)?;
    let is_of_worker = first_frame.contains("/process.py\"") && first_frame.ends_with(", in _bootstrap");
    is_of_worker.then(|| read_of_process(lines)).flatten()
}

fn read_of_process(lines: &[&str]) -> Option<Panic> {
    let (mut panic, _) = read_any(lines)?;
    let message = panic.message.to_lowercase();
    if message.starts_with("brokenpipeerror") {
        panic.origin = Origin::BrokenPipe;
    } else if panic.origin == Origin::Program && OF_NETWORK.iter().any(|words| message.contains(words)) {
        panic.origin = Origin::FailedConnection;
    }
    (!is_request_to_exit(&panic)).then_some(panic)
}

/// Returns whether an exception only ends the program, as at a signal. That end is judged in its place.
fn is_request_to_exit(panic: &Panic) -> bool {
    matches!(
        panic.message.split(':').next(),
        Some("KeyboardInterrupt" | "SystemExit")
    )
}

/// Finds the traceback with which a process has ended, whoever has printed it.
pub(super) fn find_last(lines: &[&str]) -> Option<Panic> {
    let start = lines.iter().rposition(|line| *line == TRACEBACK)?;
    let (_, length) = read_traceback(&lines[start..])?;
    read_of_main_thread(&lines[start..]).filter(|_| start + length == lines.len())
}

/// Reads the exception in `line`, if the indented lines at the end of `earlier` are the frames of a traceback. The
/// program may have caught and logged it, so the traceback's first line may have any form.
pub fn read_logged<'a>(earlier: impl DoubleEndedIterator<Item = &'a str>, line: &'a str) -> Option<Panic> {
    if line.starts_with(' ') {
        return None;
    }
    let mut lines: Vec<&str> = earlier.rev().take_while(|line| line.starts_with(' ')).collect();
    // Most lines of a log end here, before anything is allocated.
    lines.first()?;
    lines.push(TRACEBACK);
    lines.reverse();
    lines.push(line);
    read_traceback(&lines).map(|(panic, _)| panic)
}

/// Finds the error with which a script has ended before its first line. That has no traceback.
pub(super) fn find_syntax_error(lines: &[&str]) -> Option<Panic> {
    const LINES_MAX: usize = 5;
    let last = &lines[lines.len().saturating_sub(LINES_MAX)..];
    let is_of_syntax = ["SyntaxError: ", "IndentationError: "]
        .iter()
        .any(|it| last.last().is_some_and(|line| line.starts_with(it)));
    let frame = last
        .iter()
        .rposition(|line| line.starts_with("  File \"") && !line.contains(", in "))?;
    let has_traceback = lines
        .iter()
        .rev()
        .skip(last.len() - frame)
        .find(|it| !it.starts_with(' '))
        == Some(&TRACEBACK);
    let traceback = [&[TRACEBACK], &last[frame..]].concat();
    let (panic, _) = read_traceback(&traceback).filter(|_| is_of_syntax && !has_traceback)?;
    Some(panic)
}

/// Reads an exception or a group of them. Also returns the number of their lines.
fn read_any(lines: &[&str]) -> Option<(Panic, usize)> {
    match lines[0].strip_suffix(TRACEBACK)? {
        // pytest shows the exception of a thread as an indented warning, and passes.
        indent if indent.trim().is_empty() => {
            let lines: Vec<&str> = lines
                .iter()
                .map(|line| line.strip_prefix(indent).unwrap_or(line))
                .collect();
            read_traceback(&lines)
        }
        _ => read_group(lines),
    }
}

/// Reads a group of exceptions, as from a `TaskGroup`. Python draws a border around its traceback and its members.
fn read_group(lines: &[&str]) -> Option<(Panic, usize)> {
    let inside = lines
        .iter()
        .map_while(|line| line.trim_start().strip_prefix(['|', '+']));
    let lines: Vec<&str> = inside.map(|line| line.strip_prefix(' ').unwrap_or(line)).collect();
    // Until the border is closed, a graver member may follow.
    if !lines.last()?.starts_with("-----") {
        return None;
    }
    let starts = (0..lines.len()).filter(|start| lines[*start] == TRACEBACK);
    let members = starts.filter_map(|start| read_traceback(&lines[start..]));
    // Members that were never raised have no traceback, and then that of the group stands for them.
    let gravest = members.min_by_key(|(panic, _)| is_of_connection(panic));
    let (panic, _) = gravest.or_else(|| read_traceback(&lines))?;
    Some((panic, lines.len()))
}

fn is_of_runtime(message: &str) -> bool {
    let class = message.split(':').next().unwrap_or(message);
    RUNTIME_ERRORS.contains(&class)
        || class == "ValueError" && message.contains(" values to unpack")
        || class == "RuntimeError" && message.ends_with(" during iteration")
}

fn is_of_connection(panic: &Panic) -> bool {
    BROKEN_CONNECTIONS.iter().any(|class| panic.message.starts_with(class))
}

/// Reads a traceback with those that are chained to it. Also returns the number of their lines.
fn read_traceback(lines: &[&str]) -> Option<(Panic, usize)> {
    let end = 1 + lines[1..].iter().position(|line| !line.starts_with(' '))?;
    if let Some(next) = find_chained(lines, end) {
        let (mut panic, length) = read_traceback(&lines[next..])?;
        // `raise … from` only wraps a mistake, whereas an ordinary handler may have expected its `KeyError`.
        if lines[next - 2].contains("direct cause") && is_of_runtime(lines[end]) {
            panic.origin = Origin::Runtime;
        }
        return Some((panic, next + length));
    }
    // A frame begins with a line such as `  File "/srv/store.py", line 12, in put`. The innermost is the last.
    let frames = lines[..end].iter().rev().filter_map(|line| {
        let (file, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
        Some((file, rest.split(',').next()?))
    });
    let frames: Vec<(&str, &str)> = frames.collect();
    let (file, line) = frames
        .iter()
        .find(|(file, _)| !is_of_library(file))
        .or(frames.first())?;
    let place = format!("{}:{line}", file_name(file));
    let panic = Panic::new(lines[end].to_owned(), &place, is_of_runtime(lines[end]));
    Some((panic, end + 1))
}

/// Returns whether a file belongs to the standard library, or to the wrapper in which `--program` runs a script.
fn is_of_library(file: &str) -> bool {
    file.contains("/lib/python") && !file.contains("-packages/") || file.starts_with("<squall:")
}

/// Returns where a traceback begins that is chained to the one whose message begins at `message`.
fn find_chained(lines: &[&str], message: usize) -> Option<usize> {
    // A message may have several lines. After it come an empty line, a sentence and one more empty line.
    let next = (message + 1..lines.len()).find(|index| lines[*index] == TRACEBACK)?;
    (next >= message + 4 && lines[next - 2].contains("above exception")).then_some(next)
}
