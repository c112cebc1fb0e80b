//! What the nodes of a forked run print. It goes to a file, from which a traced run takes each event's lines.
//!
//! The file is in memory, so only its start and its end are kept: the child [trims](trim) it by making a hole between
//! them. Nothing is ever read from where a hole may be, so what is shown does not depend on when that happens.
//!
//! A sweep or a shrinker makes thousands of runs, so the parent shows only the first lines. It shows them on standard
//! error, since standard output may be JSON.

use crate::{labels, lock};
use squall_base::counts::grouped;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Mutex;

/// The variable that chooses an [`Amount`].
const PRINT: &str = "SQUALL_PRINT";
const LINES_SHOWN: usize = 100;
const LINE_BYTES_SHOWN: usize = 2_000;
/// The most bytes that are read as a process's last words.
const LAST_BYTES_MAX: u64 = 1_000;

/// An event that prints more than this has only its first and last [`EVENT_EDGE_BYTES`] in the trace.
const EVENT_BYTES_MAX: u64 = 1 << 20;
const EVENT_EDGE_BYTES: u64 = 2 << 10;
/// Once a trace has this much output, each event adds only its first and last [`LATE_EDGE_BYTES`]. The output does not
/// stop altogether, because the last events are those that explain a failure.
const TRACE_BYTES_MAX: u64 = 16 << 20;
const LATE_EDGE_BYTES: u64 = 128;

/// Set in a child.
static OF_CHILD: Mutex<Option<ChildOutput>> = Mutex::new(None);

/// How much of the output the user wants on standard error.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Amount {
    /// The first lines of all runs together.
    FirstLines,
    /// The lines of all runs, except the middle of a run that prints very much.
    All,
    Unlimited,
}

impl Amount {
    fn from_environment() -> Self {
        match std::env::var_os(PRINT) {
            Some(value) if value == "all" => Self::All,
            Some(value) if value == "unlimited" => Self::Unlimited,
            _ => Self::FirstLines,
        }
    }

    /// Returns how many bytes are kept at each end of a run's output.
    fn edge_bytes(self) -> u64 {
        match self {
            Self::FirstLines => 1 << 20,
            Self::All => 16 << 20,
            Self::Unlimited => u64::MAX,
        }
    }
}

pub(super) struct Output {
    file: File,
    amount: Amount,
}

impl Output {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self {
            file: create_file()?,
            amount: Amount::from_environment(),
        })
    }

    /// Makes this the child's standard output and standard error.
    pub(super) fn redirect(&self) -> io::Result<()> {
        rustix::stdio::dup2_stdout(&self.file)?;
        rustix::stdio::dup2_stderr(&self.file)?;
        let output = Self {
            file: self.file.try_clone()?,
            amount: self.amount,
        };
        *lock(&OF_CHILD) = Some(ChildOutput {
            output,
            event_start: 0,
            traced_bytes: 0,
        });
        labels::begin_marking();
        simulator::logs::read_output_with(read_new);
        Ok(())
    }

    fn len(&self) -> u64 {
        self.file.metadata().map_or(0, |metadata| metadata.len())
    }

    fn read(&self, range: Range<u64>) -> String {
        let mut bytes = vec![0; range.end.saturating_sub(range.start) as usize];
        // The file's own position is where the child writes.
        if self.file.read_exact_at(&mut bytes, range.start).is_err() {
            return String::new();
        }
        // Loggers colour their lines even if they go to a file.
        anstream::adapter::strip_str(&labels::remove(&String::from_utf8_lossy(&bytes))).to_string()
    }

    /// Frees the memory of a range, which then reads as zeros.
    fn discard(&self, range: Range<u64>) {
        #[cfg(target_os = "linux")]
        if !range.is_empty() {
            use rustix::fs::{FallocateFlags, fallocate};
            let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            // Only a file on a disk may not have holes, and that takes no memory.
            _ = fallocate(&self.file, flags, range.start, range.end - range.start);
        }
        #[cfg(not(target_os = "linux"))]
        let _ = range;
    }

    /// Returns the end of what a child has printed before it died.
    pub(super) fn read_output_tail(&self) -> String {
        let end = self.len();
        self.read(end.saturating_sub(LAST_BYTES_MAX)..end)
    }

    /// Copies the output of a finished child to standard error.
    pub(super) fn show(&self) -> io::Result<()> {
        // The limit on lines is for all children together.
        static SHOWN: Mutex<usize> = Mutex::new(0);
        let mut shown = lock(&SHOWN);
        let end = self.len();
        let Some(middle) = find_middle(0..end, self.amount.edge_bytes()) else {
            return self.show_lines(0..end, &mut shown);
        };
        self.show_lines(0..middle.start, &mut shown)?;
        let note = format!("note: {}; {PRINT}=unlimited shows them", describe_gap(&middle));
        self.show_line(&note, &mut shown)?;
        self.show_lines(middle.end..end, &mut shown)
    }

    fn show_lines(&self, range: Range<u64>, shown: &mut usize) -> io::Result<()> {
        (&self.file).seek(io::SeekFrom::Start(range.start))?;
        for line in BufReader::new((&self.file).take(range.end - range.start)).split(b'\n') {
            if !self.show_line(&labels::show(&String::from_utf8_lossy(&line?)), shown)? {
                break;
            }
        }
        Ok(())
    }

    /// Shows a line, unless enough have been `shown`. Returns whether it has.
    fn show_line(&self, line: &str, shown: &mut usize) -> io::Result<bool> {
        if self.amount != Amount::FirstLines {
            return writeln!(io::stderr(), "{line}").map(|()| true);
        }
        *shown += 1;
        if *shown > LINES_SHOWN {
            if *shown == LINES_SHOWN + 1 {
                let note = "what the nodes print from here on is only in stories and traces";
                writeln!(io::stderr(), "note: {note}; {PRINT}=all shows it")?;
            }
            return Ok(false);
        }
        match line.split_at(line.floor_char_boundary(LINE_BYTES_SHOWN)) {
            (whole, "") => writeln!(io::stderr(), "{whole}")?,
            (start, rest) => writeln!(io::stderr(), "{start}… and {} bytes more", grouped(rest.len() as u64))?,
        }
        Ok(true)
    }
}

fn create_file() -> io::Result<File> {
    // A file in memory needs no writable folder.
    #[cfg(target_os = "linux")]
    if let Ok(file) = rustix::fs::memfd_create("output", rustix::fs::MemfdFlags::CLOEXEC) {
        return Ok(file.into());
    }
    tempfile::tempfile()
}

/// Returns what remains of `whole` without `edge_bytes` at each end, if anything does.
fn find_middle(whole: Range<u64>, edge_bytes: u64) -> Option<Range<u64>> {
    let middle = whole.start.saturating_add(edge_bytes)..whole.end.saturating_sub(edge_bytes);
    (!middle.is_empty()).then_some(middle)
}

fn describe_gap(gap: &Range<u64>) -> String {
    format!("{} bytes of output are left out here", grouped(gap.end - gap.start))
}

/// A child's output, and how far its trace has come in it.
struct ChildOutput {
    output: Output,
    /// Where the output of the current event begins. It stays 0 in a run without a trace.
    event_start: u64,
    /// How many bytes the trace has got.
    traced_bytes: u64,
}

/// Returns what this child has printed since the last call, or its start and its end if it is too much for a trace.
fn read_new() -> String {
    let Some(child) = &mut *lock(&OF_CHILD) else {
        return String::new();
    };
    let output = &child.output;
    let end = output.len();
    let start = std::mem::replace(&mut child.event_start, end);
    let middle = if child.traced_bytes >= TRACE_BYTES_MAX {
        find_middle(start..end, LATE_EDGE_BYTES)
    } else if end.saturating_sub(start) > EVENT_BYTES_MAX {
        find_middle(start..end, EVENT_EDGE_BYTES)
    } else {
        None
    };
    let text = match middle {
        Some(middle) => {
            let first = output.read(start..middle.start);
            let last = output.read(middle.end..end);
            format!("{}\n({})\n{last}", first.trim_end(), describe_gap(&middle))
        }
        None => output.read(start..end),
    };
    child.traced_bytes += text.len() as u64;
    text
}

/// Frees the part of this child's output that nobody will read. The run's thread may be printing meanwhile.
pub(super) fn trim() {
    let Some(child) = &*lock(&OF_CHILD) else { return };
    let output = &child.output;
    let Some(middle) = find_middle(0..output.len(), output.amount.edge_bytes()) else {
        return;
    };
    // The trace has yet to read the start of the current event. It reads more only from the end, which is kept anyway.
    let event_kept = child.event_start..child.event_start + EVENT_BYTES_MAX;
    output.discard(middle.start..event_kept.start.min(middle.end));
    output.discard(event_kept.end.max(middle.start)..middle.end);
}
