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
/// The classes that always mean that a connection could not be made, or has failed.
const FAILED_CONNECTIONS: [&str; 13] = [
    "ConnectionAbortedError",
    "ConnectionError",
    "ConnectionRefusedError",
    "ConnectionResetError",
    "http.client.RemoteDisconnected",
    "httpx.ConnectError",
    "httpx.ConnectTimeout",
    "redis.exceptions.ConnectionError",
    "requests.exceptions.ConnectTimeout",
    "requests.exceptions.ConnectionError",
    "socket.gaierror",
    "urllib3.exceptions.MaxRetryError",
    "valkey.exceptions.ConnectionError",
];
/// The classes with which a client gives up on a server that is slow, or that answers that it is not ready yet.
const FAILED_REQUESTS: [&str; 22] = [
    "MySQLdb.OperationalError",
    "TimeoutError",
    "asyncio.exceptions.TimeoutError",
    "asyncpg.exceptions.CannotConnectNowError",
    "httpx.HTTPStatusError",
    "httpx.ReadTimeout",
    "psycopg.OperationalError",
    "psycopg.errors.ConnectionTimeout",
    "psycopg2.OperationalError",
    "pymongo.errors.ServerSelectionTimeoutError",
    "pymysql.err.OperationalError",
    "redis.exceptions.BusyLoadingError",
    "redis.exceptions.TimeoutError",
    "requests.exceptions.HTTPError",
    "requests.exceptions.ReadTimeout",
    "socket.timeout",
    "urllib.error.HTTPError",
    "urllib.error.URLError",
    "urllib3.exceptions.ProtocolError",
    "urllib3.exceptions.ReadTimeoutError",
    "valkey.exceptions.BusyLoadingError",
    "valkey.exceptions.TimeoutError",
];
/// How urllib, requests and httpx begin the message for a status of 4xx. A server that sends one is up.
const CLIENT_ERRORS: [&str; 3] = [
    "HTTPError: HTTP Error 4",
    "HTTPError: 4",
    "HTTPStatusError: Client error",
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
    } else if matches!(
        panic.origin,
        Origin::FailedConnection | Origin::FailedRequest | Origin::Library
    ) {
        // Nothing starts a thread again that has failed to reach a server.
        panic.origin = Origin::Program;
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
    if panic.class.as_deref() == Some("BrokenPipeError") {
        panic.origin = Origin::BrokenPipe;
    }
    (!is_request_to_exit(&panic)).then_some(panic)
}

/// Returns whether the output ends with the sentence that Python prints between two chained tracebacks.
pub(super) fn announces_chained(output: &[u8]) -> bool {
    let output = output.trim_ascii_end();
    output.ends_with(b"another exception occurred:") || output.ends_with(b"direct cause of the following exception:")
}

/// Gives an exception the origin that follows from its causes. `chain` begins with the traceback of the first.
pub(super) fn add_causes(panic: Panic, chain: &[&str]) -> Panic {
    // The first lines may have been dropped for lack of room.
    let whole = (chain.first() == Some(&TRACEBACK))
        .then(|| read_of_process(chain))
        .flatten();
    whole.filter(|whole| whole.message == panic.message).unwrap_or(panic)
}

/// Returns whether an exception only ends the program, as at a signal. That end is judged in its place.
fn is_request_to_exit(panic: &Panic) -> bool {
    matches!(panic.class.as_deref(), Some("KeyboardInterrupt" | "SystemExit"))
}

/// Returns whether `python -m` reports in this line that it lacks `module`, or the package that has it.
pub(super) fn reports_missing_main(module: &str, line: &str) -> bool {
    line.split_once(": ").is_some_and(|(interpreter, report)| {
        let lacks_package = report.starts_with(&format!("Error while finding module specification for '{module}' "));
        file_name(interpreter).starts_with("python") && (lacks_package || report == format!("No module named {module}"))
    })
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

/// Returns the class in a line such as `redis.exceptions.TimeoutError: Timeout reading from socket`.
fn read_class(line: &str) -> &str {
    line.split(':').next().unwrap_or(line)
}

/// Returns the origin of the exception in `line`, which was raised in the file `innermost`.
fn find_origin(line: &str, innermost: &str) -> Origin {
    let class = read_class(line);
    if is_of_runtime(line) {
        Origin::Runtime
    } else if class == "AssertionError" {
        Origin::Assertion
    } else if class == "ModuleNotFoundError" {
        Origin::MissingModule
    } else if FAILED_CONNECTIONS.contains(&class) {
        Origin::FailedConnection
    } else if CLIENT_ERRORS.iter().any(|words| line.contains(words)) {
        Origin::Program
    } else if FAILED_REQUESTS.contains(&class) {
        Origin::FailedRequest
    } else if class == "OSError" || class.contains('.') && innermost.contains("-packages/") {
        // `EHOSTUNREACH` has no class of its own.
        Origin::Library
    } else {
        Origin::Program
    }
}

fn is_of_runtime(message: &str) -> bool {
    let class = read_class(message);
    RUNTIME_ERRORS.contains(&class)
        || class == "ValueError" && message.contains(" values to unpack")
        || class == "RuntimeError" && message.ends_with(" during iteration")
}

fn is_of_connection(panic: &Panic) -> bool {
    let class = panic.class.as_deref();
    class.is_some_and(|class| BROKEN_CONNECTIONS.contains(&class))
}

/// Reads a traceback with those that are chained to it. Also returns the number of their lines.
fn read_traceback(lines: &[&str]) -> Option<(Panic, usize)> {
    let mut start = 0;
    let mut cause: Option<(Origin, Frame<'_>)> = None;
    loop {
        let end = start + 1 + lines[start + 1..].iter().position(|line| !line.starts_with(' '))?;
        let frames: Vec<Frame<'_>> = lines[start..end].iter().filter_map(|line| Frame::read(line)).collect();
        let innermost = frames.last()?;
        let mut origin = find_origin(lines[end], innermost.file);
        if let Some((of_cause, catcher)) = cause {
            let is_direct = lines[start - 2].contains("direct cause");
            // What a handler calls may fail for a reason of its own.
            let is_of_handler = catcher.file == innermost.file && catcher.function == innermost.function;
            origin = match (of_cause, origin) {
                // `raise … from` only wraps a mistake, whereas an ordinary handler may have expected its `KeyError`.
                (Origin::Runtime, _) if is_direct => Origin::Runtime,
                (Origin::FailedConnection | Origin::FailedRequest, Origin::Library) => of_cause,
                (Origin::FailedConnection | Origin::FailedRequest, Origin::Program) if is_direct || is_of_handler => {
                    of_cause
                }
                _ => origin,
            };
        }
        if let Some(next) = find_chained(lines, end) {
            start = next;
            // A traceback begins at the frame that has caught it.
            cause = Some((origin, frames[0]));
            continue;
        }
        let own = frames
            .iter()
            .rfind(|frame| !is_of_library(frame.file))
            .unwrap_or(innermost);
        let panic = Panic {
            message: lines[end].to_owned(),
            place: format!("{}:{}", file_name(own.file), own.line),
            class: Some(read_class(lines[end]).to_owned()),
            origin,
            is_of_thread: false,
        };
        return Some((panic, end + 1));
    }
}

#[derive(Clone, Copy)]
struct Frame<'a> {
    file: &'a str,
    line: &'a str,
    function: &'a str,
}

impl<'a> Frame<'a> {
    /// Reads a line such as `  File "/srv/store.py", line 12, in put`. That of a syntax error has no function.
    fn read(text: &'a str) -> Option<Self> {
        let (file, rest) = text.strip_prefix("  File \"")?.split_once("\", line ")?;
        let (line, function) = rest.split_once(',').unwrap_or((rest, ""));
        Some(Self { file, line, function })
    }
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
