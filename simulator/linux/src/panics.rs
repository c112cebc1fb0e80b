//! Finds panics and uncaught exceptions in what a program has printed.
//!
//! A binary has none of Squall's code in it, so these are known only by the lines that its language prints. Some end
//! one thread or task, and are looked for in all output. Others end the process, and count only if it has ended in
//! their way: a logger may print the same lines for an error that the program has dealt with.

use crate::world::End;
use squall_base::names::portable_path;

const PANICKED: &str = " panicked at ";
const TRACEBACK: &str = "Traceback (most recent call last):";
const IN_THREAD: &str = "Exception in thread ";
/// What Python prints before the traceback of a thread, and `asyncio` before that of a task.
const UNCAUGHT_IN_PYTHON: [&str; 4] = [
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
/// How many of the last lines are searched for what has aborted a process.
const LAST_LINES: usize = 5;
/// How many lines Python may need to finish a traceback.
const TRACEBACK_LINES_MAX: usize = 200;
/// How the fatal errors begin whose stack Go leaves out under `GOTRACEBACK=none`. They are listed because programs in
/// other languages print `fatal error: ` too.
const FATAL_IN_GO: [&str; 5] = [
    "all goroutines are asleep",
    "concurrent map ",
    "go of nil func",
    "no goroutines ",
    "sync: ",
];
/// Stands for a place that was not printed, or cannot be read. That is no reason to let the run pass.
const UNKNOWN_PLACE: &str = "unknown";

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
    let (_thread, rest) = first.split_once(PANICKED)?;
    let further = lines.take_while(|line| !["note: ", "stack backtrace:"].iter().any(|end| line.starts_with(end)));
    // Only the first panic of a process ends in a note, so other lines may follow directly.
    let further: Vec<&str> = further.take_while(|line| !line.is_empty()).take(5).collect();
    if let Some(start) = rest.strip_prefix('\'') {
        return Some(read_of_old_rust(start, &further));
    }
    Some(match rest.strip_suffix(':').and_then(remove_column) {
        Some(place) => Panic::new(further.join("\n"), place),
        None => Panic::new(rest.to_owned(), UNKNOWN_PLACE),
    })
}

/// Before 1.73, Rust printed `panicked at 'MESSAGE', src/main.rs:3:5`. The message may go on in `further` lines.
fn read_of_old_rust(start: &str, further: &[&str]) -> Panic {
    let mut message = Vec::new();
    for line in [start].iter().chain(further) {
        if let Some((end, place)) = line
            .rsplit_once("', ")
            .and_then(|(end, it)| Some((end, remove_column(it)?)))
        {
            message.push(end);
            return Panic::new(message.join("\n"), place);
        }
        message.push(line);
    }
    Panic::new(message.join("\n"), UNKNOWN_PLACE)
}

fn remove_column(place: &str) -> Option<&str> {
    let (place, column) = place.rsplit_once(':')?;
    column.parse::<u32>().is_ok().then_some(place)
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

/// Returns how many of the last bytes may be an exception of Python whose other lines are still to come.
pub(crate) fn measure_unfinished(bytes: &[u8]) -> usize {
    let mut length = 0;
    for line in bytes
        .split_inclusive(|byte| *byte == b'\n')
        .rev()
        .take(TRACEBACK_LINES_MAX)
    {
        length += line.len();
        if is_uncaught_in_python(&String::from_utf8_lossy(line)) {
            return length;
        }
    }
    0
}

/// Whether a panic of Go ends a process so. It aborts under `GOTRACEBACK=crash`, as C and C++ always do.
pub(crate) fn may_be_of_panic(end: &End) -> bool {
    matches!(end, End::Exited(2) | End::Killed(libc::SIGABRT))
}

/// Finds the last panic or fatal error of Go. It counts only if the process has ended as [`may_be_of_panic`] says.
pub(crate) fn find_of_go(text: &str) -> Option<Panic> {
    let lines: Vec<&str> = text.lines().collect();
    let mut starts = (0..lines.len()).rev();
    let (start, message) = starts.find_map(|start| Some((start, strip_words_of_go(lines[start])?)))?;
    let lines = &lines[start..];
    if is_logged_in_go(lines) {
        return None;
    }
    let place = locate_in_go(lines).or(is_of_go_without_stack(lines).then_some(UNKNOWN_PLACE))?;
    Some(Panic::new(message.to_owned(), place))
}

/// Whether the only stack is one that the program has asked for, after it has recovered.
fn is_logged_in_go(lines: &[&str]) -> bool {
    // A program may also panic again, with such a stack in its message. The runtime's stack follows then.
    let mut starts = lines
        .windows(2)
        .filter(|pair| pair[0].starts_with("goroutine "))
        .peekable();
    starts.peek().is_some() && starts.all(|pair| pair[1].starts_with("runtime/debug.Stack("))
}

/// Under `GOTRACEBACK=none` the message comes last. A program that has only logged such a line goes on.
fn is_of_go_without_stack(lines: &[&str]) -> bool {
    let has_words_of_go = match lines[0].strip_prefix("fatal error: ") {
        Some(message) => FATAL_IN_GO.iter().any(|words| message.starts_with(words)),
        None => true,
    };
    let belongs_to_message = |line: &&str| line.is_empty() || line.starts_with('\t') || line.starts_with("[signal ");
    has_words_of_go && lines[1..].iter().all(belongs_to_message)
}

/// Whether the last thing printed is a stack of Go, or a panic without one.
pub(crate) fn ends_as_go_does(text: &str) -> bool {
    let last: Vec<&str> = text.lines().rev().take(LAST_LINES).collect();
    last.iter()
        .any(|line| read_place_in_go(line).is_some() || strip_words_of_go(line).is_some())
}

fn strip_words_of_go(line: &str) -> Option<&str> {
    line.strip_prefix("panic: ").or(line.strip_prefix("fatal error: "))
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
    // A logger of JSON puts the stack into the same line.
    if let Some((message, stack)) = message.split_once("\\ngoroutine ") {
        let stack = stack.replace("\\t", "\t");
        let place = locate_in_go(&stack.split("\\n").collect::<Vec<&str>>());
        return Some(Panic::new(message.to_owned(), place.unwrap_or(UNKNOWN_PLACE)));
    }
    Some(Panic::new(
        message.to_owned(),
        locate_in_go(lines).unwrap_or(UNKNOWN_PLACE),
    ))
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
    let is_runtimes = |function: &str| {
        ["runtime.", "runtime/", "internal/", "sync."]
            .iter()
            .any(|it| function.starts_with(it))
    };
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

fn is_uncaught_in_python(line: &str) -> bool {
    // `asyncio` uses a logger, which may put the time and the level first.
    UNCAUGHT_IN_PYTHON.iter().any(|words| line.contains(words))
}

fn read_of_python_thread(lines: &[&str]) -> Option<Panic> {
    if !is_uncaught_in_python(lines[0]) {
        return None;
    }
    let start = lines.iter().take(4).position(|line| line.ends_with(TRACEBACK))?;
    // A program may log these words for an error that it has caught. Its traceback then lacks the thread's first frame.
    if lines[0].contains(IN_THREAD) && !lines.iter().any(|line| line.ends_with("_bootstrap_inner")) {
        return None;
    }
    if lines[start] == TRACEBACK {
        read_unless_of_connection(&lines[start..])
    } else {
        read_group(&lines[start..])
    }
}

/// Reads a group of exceptions, as from a `TaskGroup`. Python draws a border around its traceback and its members.
fn read_group(lines: &[&str]) -> Option<Panic> {
    let inside = lines
        .iter()
        .map_while(|line| line.trim_start().strip_prefix(['|', '+']));
    let lines: Vec<&str> = inside.map(|line| line.strip_prefix(' ').unwrap_or(line)).collect();
    let starts: Vec<usize> = (0..lines.len()).filter(|start| lines[*start] == TRACEBACK).collect();
    // Members that were never raised have no traceback. That is known once the border is closed.
    if starts.is_empty() && lines.last()?.starts_with("-----") {
        return read_unless_of_connection(&lines);
    }
    starts
        .iter()
        .find_map(|start| read_unless_of_connection(&lines[*start..]))
}

fn read_unless_of_connection(traceback: &[&str]) -> Option<Panic> {
    let (panic, _) = read_traceback(traceback)?;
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
