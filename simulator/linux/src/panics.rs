//! Finds panics and uncaught exceptions in what a program has printed.
//!
//! A binary has none of Squall's code in it, so these are known only by the lines that its language prints. Some end
//! one thread or task, and are looked for in all output. Others end the process, and count only if it has ended in
//! their way: a logger may print the same lines for an error that the program has dealt with.

use crate::world::End;
use squall_base::names::portable_path;

const PANICKED: &str = " panicked at ";
const TRACEBACK: &str = "Traceback (most recent call last):";
/// What Python prints before the traceback of a thread, and `asyncio` before that of a task.
const UNCAUGHT_IN_PYTHON: [&str; 4] = [
    "Exception in thread ",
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
/// How many of the last lines are searched for what has aborted a process.
const LAST_LINES: usize = 5;

/// A panic or an uncaught exception of any thread. The program may have survived it, as one with Tokio does.
#[derive(Clone, Debug)]
pub struct Panic {
    /// What it says.
    pub message: String,
    /// The file and the line. C++ prints neither for an exception, so that has its type.
    pub place: String,
    /// Whether a program that catches it, logs it and exits would look the same.
    pub may_be_caught: bool,
}

impl Panic {
    /// Leaves out what differs between machines in the path of a dependency or of Rust's standard library.
    pub fn new(message: String, place: &str) -> Self {
        Self {
            message,
            place: portable_path(place).to_owned(),
            may_be_caught: false,
        }
    }
}

/// Finds lines such as `thread 'main' (7) panicked at src/main.rs:3:5:`, with the message after them.
pub(crate) fn find_of_rust(text: &str) -> Option<Panic> {
    let mut lines = text.lines();
    let first = lines.find(|line| line.starts_with("thread '") && line.contains(PANICKED))?;
    let (_, place) = first.rsplit_once(PANICKED)?;
    let (place, _column) = place.strip_suffix(':')?.rsplit_once(':')?;
    let message = lines.take_while(|line| !["note: ", "stack backtrace:"].iter().any(|end| line.starts_with(end)));
    // Only the first panic of a process ends in a note, so other lines may follow directly.
    let message: Vec<&str> = message.take_while(|line| !line.is_empty()).take(5).collect();
    Some(Panic::new(message.join("\n"), place))
}

/// Finds the first of Go, Java or Python that has ended only a thread or a task.
pub(crate) fn find_survived(text: &str) -> Option<Panic> {
    let lines: Vec<&str> = text.lines().collect();
    (0..lines.len()).find_map(|start| {
        let lines = &lines[start..];
        read_of_go_handler(lines)
            .or_else(|| read_of_java(lines))
            .or_else(|| read_of_python_thread(lines))
    })
}

/// Finds the panic of Go, if that has ended a process which has printed `text`.
pub(crate) fn find_of_go(text: &str, end: &End) -> Option<Panic> {
    // That is the code with which Go's runtime exits.
    if *end != End::Exited(2) {
        return None;
    }
    let lines: Vec<&str> = text.lines().collect();
    lines.iter().enumerate().rev().find_map(|(start, line)| {
        let message = line.strip_prefix("panic: ").or(line.strip_prefix("fatal error: "))?;
        Some(locate_in_go(&lines[start..]).map(|place| Panic::new(message.to_owned(), place)))
    })?
}

/// Cuts `text` after the message of its last panic of Go, if it has one.
pub(crate) fn remove_stacks_of_go(text: &str) -> &str {
    let start = text.rfind("panic: ").max(text.rfind("fatal error: "));
    let end = start.and_then(|start| Some(start + text[start..].find("\ngoroutine ")?));
    &text[..end.unwrap_or(text.len())]
}

/// Finds an exception of Python or C++, or an assertion of C, if that has ended the process.
pub(crate) fn find_fatal_exception(text: &str, end: &End) -> Option<Panic> {
    let lines: Vec<&str> = text.lines().collect();
    match end {
        End::Exited(1) => {
            let start = lines.iter().rposition(|line| *line == TRACEBACK)?;
            let (panic, length) = read_traceback(&lines[start..])?;
            // A traceback begins at the frame that has caught it.
            let is_from_the_top =
                [", in <module>", ", in _run_module_as_main"].map(|end| lines[start + 1].ends_with(end));
            (start + length == lines.len() && is_from_the_top.contains(&true)).then_some(Panic {
                may_be_caught: true,
                ..panic
            })
        }
        End::Killed(libc::SIGABRT) => {
            let mut starts = (0..lines.len()).rev().take(LAST_LINES);
            starts.find_map(|start| read_of_cpp(&lines[start..]).or_else(|| read_assertion(lines[start])))
        }
        _ => None,
    }
}

/// Reads `http: panic serving ADDRESS: MESSAGE`, which Go's server of HTTP prints when it recovers.
fn read_of_go_handler(lines: &[&str]) -> Option<Panic> {
    let (_, rest) = lines[0].split_once(": panic serving ")?;
    let (_address, message) = rest.split_once(": ")?;
    Some(Panic::new(message.to_owned(), locate_in_go(lines)?))
}

/// Returns the first frame of a stack that has not only raised the panic.
fn locate_in_go<'a>(lines: &[&'a str]) -> Option<&'a str> {
    // A frame is a line with the function, and one with its place.
    let frames = lines
        .windows(2)
        .filter_map(|pair| Some((pair[0].to_lowercase(), read_place_in_go(pair[1])?)));
    let all: Vec<(String, &str)> = frames.take(12).collect();
    // Loggers panic for their callers, in functions that say so. What those have called is theirs too.
    let raised = all.iter().rposition(|(function, _)| function.contains("panic"));
    let is_runtimes = |function: &str| function.starts_with("runtime.") || function.starts_with("internal/");
    let mut callers = all[raised.map_or(0, |last| last + 1)..].iter();
    let (_, place) = callers.find(|(function, _)| !is_runtimes(function)).or(all.first())?;
    // The folders above the package's own differ between machines.
    let start = place.rmatch_indices('/').nth(1).map_or(0, |(slash, _)| slash + 1);
    Some(&place[start..])
}

/// Reads a tab and `FILE.go:LINE`, which addresses such as ` +0x6c` may follow. The file's path may have spaces too.
fn read_place_in_go(line: &str) -> Option<&str> {
    let place = line.strip_prefix('\t')?;
    let extension = place.rfind(".go:")?;
    let end = place[extension..]
        .find(' ')
        .map_or(place.len(), |space| extension + space);
    Some(&place[..end])
}

/// Reads `Exception in thread "NAME" CLASS: MESSAGE`, with frames such as `at pkg.Store.put(Store.java:12)`.
fn read_of_java(lines: &[&str]) -> Option<Panic> {
    const LIBRARY: [&str; 4] = ["java.", "javax.", "jdk.", "sun."];
    let (_thread, message) = lines[0].strip_prefix("Exception in thread \"")?.split_once("\" ")?;
    // The message may go on in further lines.
    let frames = lines[1..].iter().take(24).filter_map(|line| {
        let (method, place) = line.strip_prefix("\tat ")?.rsplit_once('(')?;
        Some((method, place.strip_suffix(')')?))
    });
    let frames: Vec<(&str, &str)> = frames.collect();
    let mut own = frames
        .iter()
        .filter(|(method, _)| !LIBRARY.iter().any(|it| method.starts_with(it)));
    let place = match own.next().or(frames.first()) {
        // Without information for debuggers, it is `Unknown Source`.
        Some((method, place)) => Some(*place).filter(|it| it.contains(':')).unwrap_or(method),
        None => message.split(':').next()?,
    };
    Some(Panic::new(message.to_owned(), place))
}

fn read_of_python_thread(lines: &[&str]) -> Option<Panic> {
    // `asyncio` uses a logger, which may put the time and the level first.
    UNCAUGHT_IN_PYTHON.iter().find(|words| lines[0].contains(*words))?;
    let start = lines.iter().take(4).position(|line| *line == TRACEBACK)?;
    let (panic, _) = read_traceback(&lines[start..])?;
    let is_of_connection = BROKEN_CONNECTIONS.iter().any(|class| panic.message.starts_with(class));
    (!is_of_connection).then_some(panic)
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
    // The folders differ between machines.
    let place = format!("{}:{line}", file.rsplit('/').next()?);
    Some((Panic::new(lines[end].to_owned(), &place), end + 1))
}

fn read_of_cpp(lines: &[&str]) -> Option<Panic> {
    let (_, class) = lines[0].split_once("terminate called after throwing an instance of '")?;
    let class = class.strip_suffix('\'')?;
    let message = match lines.get(1).and_then(|line| line.strip_prefix("  what():")) {
        Some(what) => format!("uncaught exception: {}", what.trim()),
        None => "uncaught exception".to_owned(),
    };
    Some(Panic::new(message, class))
}

/// Reads ``PROGRAM: FILE:LINE: FUNCTION: Assertion `TEST' failed.``
fn read_assertion(line: &str) -> Option<Panic> {
    let start = line.find("Assertion `").filter(|_| line.ends_with("' failed."))?;
    let place = line[..start].split(": ").nth(1)?;
    Some(Panic::new(line[start..].to_owned(), place.rsplit('/').next()?))
}
