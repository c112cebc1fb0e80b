//! The latest bytes that a process, a job or a node has printed.

use super::{Exit, Panic, find_fatal, go, is_abort_of_runtime, java, python};
use squall_base::log_lines;

/// How many of the latest bytes are kept, at least. Go prints the stacks of all goroutines after its message.
const KEPT_BYTES: usize = 128 << 10;
/// How much of them is shown when a process ends.
const LAST_BYTES_MAX: usize = 1_000;
/// Output that follows a pause of this many nanoseconds begins a new burst. A report of a crash is one burst.
const PAUSE_MIN: u64 = 100_000_000;
/// A program stops within this many nanoseconds after it has said why.
const STOP_WITHIN: u64 = 1_000_000_000;
/// How many of the last lines a logged exception of the JVM can take.
const STACK_LINES_MAX: usize = 60;
/// The phrases with which programs say why they stop, the most telling first.
const CAUSES: [&str; 14] = [
    "is not true",
    "guru meditation",
    "assertion",
    "assert failed",
    "check failed",
    "invariant failure",
    "overflowed its stack",
    "stack smashing",
    "buffer overflow",
    "unrecoverable",
    "fatal",
    "panic",
    "corrupted",
    "corruption",
];

/// Which panics of Go in an output can be why a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GoPanics {
    /// The process is not one of Go.
    None,
    /// Only one with which the output ends. Go's tools exit with 2 for a wrong flag too, so a panic that another
    /// process has printed long ago must not count.
    AtTheEnd,
    /// The latest one, since the output is the process's own.
    Any,
}

/// The end of a log. Times are nanoseconds, and an offset counts all bytes that were ever added.
#[derive(Clone, Default)]
pub struct Output {
    latest: Vec<u8>,
    /// The offset of `latest`.
    start: usize,
    /// The offset of the latest burst, and the time of its last bytes.
    burst: usize,
    added_at: u64,
    /// The last panic of Go before bytes were dropped. Its stacks may be longer than what is kept.
    earlier_of_go: Option<Panic>,
}

impl Output {
    /// Adds the bytes of one write.
    pub fn add(&mut self, bytes: &[u8], now: u64) {
        if self.is_full() {
            self.earlier_of_go = go::find(&self.text()).or(self.earlier_of_go.take());
            self.start += self.latest.drain(..self.latest.len() - KEPT_BYTES).len();
        }
        if now >= self.added_at + PAUSE_MIN {
            self.burst = self.end();
        }
        self.added_at = now;
        self.latest.extend(bytes);
    }

    /// Returns whether the next bytes will push out the oldest.
    pub fn is_full(&self) -> bool {
        self.latest.len() > 2 * KEPT_BYTES
    }

    /// Ends an unfinished line.
    pub fn end_line(&mut self) {
        if self.latest.last().is_some_and(|last| *last != b'\n') {
            self.latest.push(b'\n');
        }
    }

    /// Returns how many bytes were ever added.
    pub fn end(&self) -> usize {
        self.start + self.latest.len()
    }

    /// Returns what is left of the bytes from an offset on.
    pub(super) fn bytes_from(&self, offset: usize) -> &[u8] {
        &self.latest[offset.saturating_sub(self.start)..]
    }

    pub(super) fn is_in_last_burst(&self, offset: usize) -> bool {
        offset >= self.burst
    }

    /// Returns all that is kept, without colours.
    pub fn text(&self) -> String {
        to_plain_text(&self.latest)
    }

    /// Finds the panic for which a process with this output has ended in this way. A panic of Go counts only as far as
    /// `go` allows.
    pub fn find_fatal_panic(&self, exit: Exit, go: GoPanics) -> Option<Panic> {
        let text = self.text();
        let of_others = find_fatal(&text.lines().collect::<Vec<&str>>(), exit);
        if of_others.is_some() || go == GoPanics::None || !go::may_be_of_panic(exit) {
            return of_others;
        }
        if go::ends_as_go_does(&text) {
            go::find(&text).or_else(|| self.earlier_of_go.clone())
        } else if go == GoPanics::Any {
            go::find(&text)
        } else {
            None
        }
    }

    /// Finds the exception of Python with which the output ends, if a process that ends so may have ended for it.
    pub fn find_logged_exception(&self, exit: Exit) -> Option<Panic> {
        let text = (exit == Exit::Code(1)).then(|| self.text())?;
        python::find_last(&text.lines().collect::<Vec<&str>>())
    }

    /// Returns the line that says why the program has died of a signal `now`, if one seems to.
    pub fn explain_signal(&self, is_abort: bool, now: u64) -> Option<String> {
        let tail = self.tail();
        if let Some(line) = tail.lines().rev().take(2).find(|line| is_abort_of_runtime(line)) {
            return Some(line.to_owned());
        }
        // A program says why it aborts, but any line may come before an invalid address.
        if is_abort {
            self.find_likely_cause(now)
        } else {
            self.find_cause(now)
        }
    }

    /// Returns the line that says why the program stops `now`, if one of its last burst seems to.
    fn find_cause(&self, now: u64) -> Option<String> {
        if now > self.added_at + STOP_WITHIN {
            return None;
        }
        let text = to_plain_text(self.bytes_from(self.burst));
        let lowercase = text.to_ascii_lowercase();
        let of_phrase = CAUSES.iter().find_map(|phrase| find_phrase(&lowercase, phrase));
        let line = match of_phrase {
            Some(at) => text[text[..at].rfind('\n').map_or(0, |end| end + 1)..].lines().next()?,
            // A server on the JVM logs an exception with its stack, and then only that it exits.
            None => text
                .lines()
                .rev()
                .take(STACK_LINES_MAX)
                .find(|line| java::names_exception(line))?,
        };
        Some(line[..line.floor_char_boundary(LAST_BYTES_MAX)].to_owned())
    }

    /// Returns the line that says why the program stops `now`, or else a recent error, or else a line just printed.
    pub fn find_likely_cause(&self, now: u64) -> Option<String> {
        const LAST_LINES: usize = 5;
        let is_error = |line: &&&str| log_lines::is_warning(line) && !line.to_ascii_lowercase().contains("warn");
        let tail = self.tail();
        let last: Vec<&str> = tail.lines().rev().take(LAST_LINES).collect();
        let line = if now > self.added_at + STOP_WITHIN {
            // A server may drain its connections after it has said why it stops. Any other old line says nothing.
            last.iter().find(is_error)
        } else {
            let in_burst = to_plain_text(self.bytes_from(self.burst)).lines().count();
            last.iter().take(in_burst).find(is_error).or(last.first())
        };
        self.find_cause(now).or(line.map(|line| (*line).to_owned()))
    }

    /// Returns the last lines.
    pub fn tail(&self) -> String {
        take_tail(&self.text())
    }

    /// Returns the tail of a program that has stopped. A long report may have pushed out its cause, so that is added.
    pub fn output_tail(&self, now: u64) -> String {
        let text = self.text();
        // Go's stacks end in `main`, and say less than the lines before them.
        let tail = take_tail(if go::ends_as_go_does(&text) {
            go::remove_stacks(&text)
        } else {
            &text
        });
        match self.find_cause(now) {
            Some(cause) if !tail.contains(&cause) => format!("{cause}\n[…]\n{tail}"),
            _ => tail,
        }
    }
}

/// Loggers colour their lines even if they go to a file.
pub(super) fn to_plain_text(bytes: &[u8]) -> String {
    const ESCAPE: u8 = 0x1b;
    let text = String::from_utf8_lossy(bytes);
    if bytes.contains(&ESCAPE) {
        return anstream::adapter::strip_str(&text).to_string();
    }
    // The parser of escape sequences is slow, and `initdb` writes megabytes. It would only drop these characters.
    let mut plain = Vec::from(text.into_owned());
    plain.retain(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace());
    String::from_utf8(plain).expect("only whole characters were removed")
}

/// Finds a phrase that is no part of a name, such as that of a function in a stack or of a setting.
fn find_phrase(text: &str, phrase: &str) -> Option<usize> {
    let is_of_name = |it: char| it.is_alphanumeric() || "_-+(/".contains(it);
    let mut places = text.match_indices(phrase).map(|(at, _)| at);
    places.find(|at| !text[..*at].ends_with(is_of_name) && !text[at + phrase.len()..].starts_with(is_of_name))
}

fn take_tail(text: &str) -> String {
    let start = text.ceil_char_boundary(text.len().saturating_sub(LAST_BYTES_MAX));
    // Begin with a whole line, if there is one.
    let line = text[start..].trim_end().find('\n').filter(|_| start > 0);
    text[start + line.map_or(0, |end| end + 1)..].trim_end().to_owned()
}
