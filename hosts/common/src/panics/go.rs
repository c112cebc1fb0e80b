//! The panics and fatal errors of Go.

use super::{Exit, Panic, UNKNOWN_PLACE};

const FATAL: &str = "fatal error: ";
const OF_HANDLER: &str = ": panic serving ";
/// How many of the last lines are searched for a stack.
const LAST_LINES: usize = 5;
/// How the fatal errors begin whose stack Go leaves out under `GOTRACEBACK=none`. They are listed because programs in
/// other languages print `fatal error: ` too.
const FATAL_ERRORS: [&str; 5] = [
    "all goroutines are asleep",
    "concurrent map ",
    "go of nil func",
    "no goroutines ",
    "sync: ",
];
/// How the panics begin that the runtime raises.
const RUNTIME_ERRORS: [&str; 8] = [
    "runtime error: ",
    "assignment to entry in nil map",
    "close of closed channel",
    "close of nil channel",
    "interface conversion: ",
    "send on closed channel",
    "sync: negative WaitGroup",
    "sync: WaitGroup ",
];

fn make_panic(message: &str, place: &str, is_fatal_error: bool) -> Panic {
    let is_of_runtime = is_fatal_error || RUNTIME_ERRORS.iter().any(|words| message.starts_with(words));
    Panic::new(message.to_owned(), place, is_of_runtime)
}

pub(super) fn begins_of_handler(line: &str) -> bool {
    line.contains(OF_HANDLER)
}

/// Whether a panic of Go ends a process so. It aborts under `GOTRACEBACK=crash`, as C and C++ always do.
pub(super) fn may_be_of_panic(exit: Exit) -> bool {
    matches!(exit, Exit::Code(2) | Exit::Abort)
}

/// Finds the last panic or fatal error of Go. It counts only if the process has ended as [`may_be_of_panic`] says.
pub(super) fn find(text: &str) -> Option<Panic> {
    let lines: Vec<&str> = text.lines().collect();
    let mut starts = (0..lines.len()).rev();
    let (start, message) = starts.find_map(|start| Some((start, strip_first_words(lines[start])?)))?;
    let lines = &lines[start..];
    if is_logged(lines) {
        return None;
    }
    let place = locate(lines).or(is_without_stack(lines).then_some(UNKNOWN_PLACE))?;
    Some(make_panic(message, place, lines[0].starts_with(FATAL)))
}

/// Whether the only stack is one that the program has asked for, after it has recovered.
fn is_logged(lines: &[&str]) -> bool {
    // A program may also panic again, with such a stack in its message. The runtime's stack follows then.
    let mut starts = lines
        .windows(2)
        .filter(|pair| pair[0].starts_with("goroutine "))
        .peekable();
    starts.peek().is_some() && starts.all(|pair| pair[1].starts_with("runtime/debug.Stack("))
}

/// Under `GOTRACEBACK=none` the message comes last. A program that has only logged such a line goes on.
fn is_without_stack(lines: &[&str]) -> bool {
    let has_words_of_go = match lines[0].strip_prefix(FATAL) {
        Some(message) => FATAL_ERRORS.iter().any(|words| message.starts_with(words)),
        None => true,
    };
    let belongs_to_message = |line: &&str| line.is_empty() || line.starts_with('\t') || line.starts_with("[signal ");
    has_words_of_go && lines[1..].iter().all(belongs_to_message)
}

/// Whether the last thing printed is a stack of Go, or a panic without one.
pub(super) fn ends_as_go_does(text: &str) -> bool {
    let last: Vec<&str> = text.lines().rev().take(LAST_LINES).collect();
    last.iter().any(|line| read_place(line).is_some() || begins(line))
}

/// Returns whether Go's runtime may begin the report of a panic or a fatal error with this line.
pub fn begins(line: &str) -> bool {
    strip_first_words(line).is_some()
}

fn strip_first_words(line: &str) -> Option<&str> {
    line.strip_prefix("panic: ").or(line.strip_prefix(FATAL))
}

/// Cuts `text` after the message of its last panic of Go, if it has one.
pub(super) fn remove_stacks(text: &str) -> &str {
    let start = text.rfind("panic: ").max(text.rfind(FATAL));
    let end = start.and_then(|start| Some(start + text[start..].find("\ngoroutine ")?));
    &text[..end.unwrap_or(text.len())]
}

/// Reads `http: panic serving ADDRESS: MESSAGE`, which Go's server of HTTP prints when it recovers.
pub(super) fn read_of_handler(lines: &[&str]) -> Option<Panic> {
    let (_, rest) = lines[0].split_once(OF_HANDLER)?;
    let (_address, message) = rest.split_once(": ")?;
    // A logger of JSON puts the stack into the same line.
    if let Some((message, stack)) = message.split_once("\\ngoroutine ") {
        let stack = stack.replace("\\t", "\t");
        let place = locate(&stack.split("\\n").collect::<Vec<&str>>());
        return Some(make_panic(message, place.unwrap_or(UNKNOWN_PLACE), false));
    }
    Some(make_panic(message, locate(lines).unwrap_or(UNKNOWN_PLACE), false))
}

/// Returns the first frame of a stack that has not only raised the panic.
fn locate<'a>(lines: &[&'a str]) -> Option<&'a str> {
    // A frame is a line with the function, and one with its place.
    let frames = lines
        .windows(2)
        .filter_map(|pair| Some((pair[0].to_lowercase(), read_place(pair[1])?)));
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
fn read_place(line: &str) -> Option<&str> {
    let place = line.strip_prefix('\t')?;
    let extension = place.rfind(".go:")?;
    let end = place[extension..]
        .find(' ')
        .map_or(place.len(), |space| extension + space);
    Some(&place[..end])
}
