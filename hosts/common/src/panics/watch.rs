//! Searches the output of one process for reports of crashes, as it grows.

use super::output::{Output, to_plain_text};
use super::{Panic, SanitizerReport, may_begin_survived, python, read_survived, sanitizer};

/// A line that seems to begin a report is forgotten after this many nanoseconds, or this many bytes, without one.
const PATIENCE: u64 = 10_000_000_000;
const REPORT_BYTES_MAX: usize = 64 << 10;
/// A report is taken as it is after this many nanoseconds, even if the node is never quiet.
const PRINTED_WITHIN: u64 = 100_000_000;
/// An abort within this many nanoseconds after a report is the end of that report.
const ABORT_WITHIN: u64 = 100_000_000;
/// How many lines that begin a report can wait at once.
const BEGUN_MAX: usize = 64;
/// From this minor version on, the interpreter of Python prints with the module `traceback`.
const PYTHON_PRINTS_AS_PROGRAMS_DO: u32 = 13;

/// A crash that a process has printed, and may have survived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// A panic or an uncaught exception.
    Panic(Panic),
    /// An error that a sanitizer has found.
    Sanitizer(SanitizerReport),
}

/// The search of one process's output. Times are nanoseconds.
#[derive(Clone, Default)]
pub struct Watch {
    /// What the process has printed. [`Self::add`] adds to it.
    pub output: Output,
    /// The offset of the first line that has not been searched.
    searched: usize,
    /// The offsets and times of lines that may begin a report, whose other lines may still come.
    begun: Vec<(usize, u64)>,
    /// The latest traceback of Python whose first line had a write of its own. A logger writes all lines at once.
    traceback: Option<Traceback>,
    /// When it has last printed a report after which its runtime may abort.
    reported_at: Option<u64>,
}

/// A program can catch an exception at its top, print it and exit with 1. The text and the exit code are then those of
/// an uncaught one. Only the writes differ: the interpreter writes each line, and `traceback.print_exc` each frame.
#[derive(Clone)]
struct Traceback {
    offset: usize,
    /// The offset of the first of the tracebacks that are chained to it, or else its own.
    chain_offset: usize,
    minor_version: u32,
    /// How many lines its second write had, which begins the first frame.
    lines_in_frame: Option<usize>,
    is_reported: bool,
}

impl Watch {
    /// Adds the bytes of one write. `list_files` returns the paths that the process has mapped, and is rarely called.
    pub fn add(&mut self, bytes: &[u8], now: u64, list_files: &dyn Fn() -> Vec<String>) {
        let is_traceback = bytes.trim_ascii_end().ends_with(python::TRACEBACK.as_bytes());
        let python = is_traceback.then(|| find_python_version(&list_files())).flatten();
        let lines = bytes.split_inclusive(|byte| *byte == b'\n').count();
        if let Some(minor_version) = python.filter(|_| lines == 1) {
            // The members of a group are inside its border, and belong to its traceback.
            if !bytes.trim_ascii_start().starts_with(b"|") {
                self.traceback = Some(Traceback {
                    offset: self.output.end(),
                    chain_offset: self.find_open_chain().unwrap_or(self.output.end()),
                    minor_version,
                    lines_in_frame: None,
                    is_reported: false,
                });
            }
        } else if let Some(traceback) = &mut self.traceback
            // Without a buffer, the border of a group is written apart from its line.
            && bytes.ends_with(b"\n")
        {
            traceback.lines_in_frame.get_or_insert(lines);
        }
        self.output.add(bytes, now);
    }

    /// Returns where a chain of tracebacks begins, if the output announces a further one.
    fn find_open_chain(&self) -> Option<usize> {
        let offset = self.traceback.as_ref()?.chain_offset;
        python::announces_chained(self.output.bytes_from(offset)).then_some(offset)
    }

    /// Returns whether a report has just been printed after which the runtime may exit or abort.
    pub fn has_just_reported(&self, now: u64) -> bool {
        self.reported_at.is_some_and(|at| now <= at + ABORT_WITHIN)
    }

    /// Returns whether a report may have begun whose other lines have not come yet.
    pub fn is_waiting(&self) -> bool {
        !self.begun.is_empty()
    }

    /// Returns the reports that have become complete. Unless the process `is_quiet`, more lines may be about to come.
    pub fn search(&mut self, is_quiet: bool, now: u64) -> Vec<Report> {
        self.note_beginnings(now);
        let mut reports = Vec::new();
        for (offset, since) in std::mem::take(&mut self.begun) {
            let text = self.read_lines(offset);
            let lines: Vec<&str> = text.lines().collect();
            let is_overdue = now > since + PATIENCE || self.searched - offset > REPORT_BYTES_MAX;
            match read_report(&lines, is_quiet || is_overdue || now > since + PRINTED_WITHIN) {
                Some(report) => {
                    if may_abort_after(&report, &lines) {
                        self.reported_at = Some(now);
                    }
                    reports.push(report);
                }
                None if is_overdue || self.begun.len() >= BEGUN_MAX => {}
                None => self.begun.push((offset, since)),
            }
        }
        // Other threads may keep a process alive after the end of its main thread.
        let has_exited = false;
        reports.extend(self.take_uncaught_of_python(has_exited).map(Report::Panic));
        reports
    }

    fn note_beginnings(&mut self, now: u64) {
        let new = self.output.bytes_from(self.searched);
        self.searched = self.output.end() - new.len();
        // A thread may be held up in the middle of a line.
        for bytes in new
            .split_inclusive(|byte| *byte == b'\n')
            .filter(|it| it.ends_with(b"\n"))
        {
            let line = to_plain_text(bytes);
            let line = line.trim_end();
            if may_begin_survived(line) || sanitizer::begins(line) {
                self.begun.push((self.searched, now));
            }
            self.searched += bytes.len();
        }
    }

    /// Returns the whole lines from an offset on, as far as one report can reach.
    fn read_lines(&self, offset: usize) -> String {
        let bytes = self.output.bytes_from(offset);
        let unsearched = self.output.end() - self.searched;
        to_plain_text(&bytes[..bytes.len().saturating_sub(unsearched).min(REPORT_BYTES_MAX)])
    }

    /// Returns the exception of the latest traceback, if it has ended Python's main thread and is new. Some can only be
    /// told from a caught one if the process `has_exited` with the code 1.
    pub fn take_uncaught_of_python(&mut self, has_exited: bool) -> Option<Panic> {
        let traceback = self.traceback.as_ref().filter(|it| !it.is_reported)?;
        let age = self.output.end() - traceback.offset;
        if age > REPORT_BYTES_MAX {
            self.traceback = None;
            return None;
        }
        let text = self.read_lines(traceback.offset);
        let lines: Vec<&str> = text.lines().collect();
        let is_by_lines = traceback.lines_in_frame? == 1;
        // A frame without its source, as of `python -c`, is one line whoever writes it.
        let has_source =
            lines.get(2)?.trim_start_matches([' ', '|']).len() < lines[2].len() && !lines[2].contains("File \"");
        let is_of_interpreter = is_by_lines && has_source;
        let may_be_of_interpreter = is_by_lines || traceback.minor_version >= PYTHON_PRINTS_AS_PROGRAMS_DO;
        let is_uncaught =
            is_of_interpreter || may_be_of_interpreter && has_exited && self.output.is_in_last_burst(traceback.offset);
        let of_main_thread = is_uncaught.then(|| python::read_of_main_thread(&lines)).flatten();
        let panic = of_main_thread.or_else(|| python::read_of_worker(&lines))?;
        let chain = self.read_lines(traceback.chain_offset);
        let panic = python::add_causes(panic, &chain.lines().collect::<Vec<&str>>());
        self.traceback.as_mut()?.is_reported = true;
        Some(panic)
    }
}

/// Returns the minor version of the Python that a process runs, by the name of its interpreter or its library.
fn find_python_version(files: &[String]) -> Option<u32> {
    let named = files.iter().find_map(|path| {
        let (_, version) = path.rsplit_once("python3.")?;
        version.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok()
    });
    // A copy of the interpreter, as `venv --copies` makes, has no version in its name. It counts as a recent one, since
    // an old one's crashes are recognised then too.
    let is_copy = |path: &String| path.ends_with("/python") || path.ends_with("/python3");
    named.or_else(|| files.iter().any(is_copy).then_some(PYTHON_PRINTS_AS_PROGRAMS_DO))
}

fn read_report(lines: &[&str], is_quiet: bool) -> Option<Report> {
    // The first line may have been dropped for lack of room.
    lines.first()?;
    let of_sanitizer = sanitizer::read(lines, is_quiet).map(Report::Sanitizer);
    of_sanitizer.or_else(|| read_survived(lines, is_quiet).map(Report::Panic))
}

/// Sanitizers abort on request, and so does Rust with `panic = "abort"`.
fn may_abort_after(report: &Report, lines: &[&str]) -> bool {
    matches!(report, Report::Sanitizer(_)) || lines[0].starts_with("thread '")
}
