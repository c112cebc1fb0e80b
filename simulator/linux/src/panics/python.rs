//! The uncaught exceptions of Python.

use super::{Origin, Panic, file_name};

pub(crate) const TRACEBACK: &str = "Traceback (most recent call last):";
const IN_THREAD: &str = "Exception in thread ";
/// What Python prints before the traceback of a thread, and `asyncio` before that of a task.
const UNCAUGHT: [&str; 4] = [
    IN_THREAD,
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
/// Libraries wrap the error of `connect` in classes of their own, but keep its text.
const REFUSALS: [&str; 3] = ["Connection refused", "Connect call failed", "No route to host"];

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
    Some(panic)
}

/// Reads a traceback that has reached the top of the main thread. The program may have caught it there, and printed it.
pub(crate) fn read_of_main_thread(lines: &[&str]) -> Option<Panic> {
    // A traceback begins at the frame that has caught it.
    let first_frame = lines.get(1)?;
    if !first_frame.ends_with(", in <module>") && !first_frame.ends_with(", in _run_module_as_main") {
        return None;
    }
    read_of_process(lines)
}

/// Reads the traceback with which `multiprocessing` ends a child.
pub(crate) fn read_of_worker(lines: &[&str]) -> Option<Panic> {
    let first_frame = lines.get(1)?;
    let is_of_worker = first_frame.contains("/process.py\"") && first_frame.ends_with(", in _bootstrap");
    is_of_worker.then(|| read_of_process(lines)).flatten()
}

fn read_of_process(lines: &[&str]) -> Option<Panic> {
    let (mut panic, _) = read_any(lines)?;
    if REFUSALS.iter().any(|words| panic.message.contains(words)) {
        panic.origin = Origin::RefusedConnection;
    }
    // That is how SIGINT ends a script, and the signal is judged in its place.
    (panic.message != "KeyboardInterrupt").then_some(panic)
}

/// Finds the traceback with which a process has ended, whoever has printed it.
pub(crate) fn find_last(lines: &[&str]) -> Option<Panic> {
    let start = lines.iter().rposition(|line| *line == TRACEBACK)?;
    let (_, length) = read_traceback(&lines[start..])?;
    read_of_main_thread(&lines[start..]).filter(|_| start + length == lines.len())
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

fn is_of_connection(panic: &Panic) -> bool {
    BROKEN_CONNECTIONS.iter().any(|class| panic.message.starts_with(class))
}

/// Reads a traceback with those that are chained to it. Also returns the number of their lines.
fn read_traceback(lines: &[&str]) -> Option<(Panic, usize)> {
    let end = 1 + lines[1..].iter().position(|line| !line.starts_with(' '))?;
    // Another follows after an empty line, a sentence about "the above exception", and one more empty line.
    if lines.get(end + 4) == Some(&TRACEBACK) && lines[end + 2].contains("above exception") {
        let (panic, length) = read_traceback(&lines[end + 4..])?;
        return Some((panic, end + 4 + length));
    }
    // A frame begins with a line such as `  File "/srv/store.py", line 12, in put`. The innermost is the last.
    let frames = lines[..end].iter().rev().filter_map(|line| {
        let (file, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
        Some((file, rest.split(',').next()?))
    });
    let frames: Vec<(&str, &str)> = frames.collect();
    let is_of_library = |file: &str| file.contains("/lib/python") && !file.contains("-packages/");
    let (file, line) = frames
        .iter()
        .find(|(file, _)| !is_of_library(file))
        .or(frames.first())?;
    let place = format!("{}:{line}", file_name(file));
    let class = lines[end].split(':').next()?;
    let panic = Panic::new(lines[end].to_owned(), &place, RUNTIME_ERRORS.contains(&class));
    Some((panic, end + 1))
}
