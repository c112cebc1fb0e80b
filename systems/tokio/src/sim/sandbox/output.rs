//! What the nodes of a forked run print. It goes to a file, from which a traced run takes each event's lines.
//!
//! A sweep or a shrinker makes thousands of runs, so the parent shows only the first lines. It shows them on standard
//! error, since standard output may be JSON.

use crate::sim::lock;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, Write};
use std::os::unix::fs::FileExt;
use std::sync::Mutex;

/// If this variable is `all`, no line is left out.
const PRINT: &str = "SQUALL_PRINT";
const LINES_SHOWN: usize = 100;
/// The most bytes that are read for one event, and as a process's last words.
const EVENT_BYTES_MAX: u64 = 1 << 20;
const LAST_BYTES_MAX: u64 = 1_000;

/// Set in a child: its output, and how much of it is in the trace.
static TRACED: Mutex<Option<(Output, u64)>> = Mutex::new(None);

pub(super) struct Output(File);

impl Output {
    pub(super) fn new() -> io::Result<Self> {
        // A file in memory needs no writable folder.
        #[cfg(target_os = "linux")]
        if let Ok(file) = rustix::fs::memfd_create("output", rustix::fs::MemfdFlags::CLOEXEC) {
            return Ok(Self(file.into()));
        }
        tempfile::tempfile().map(Self)
    }

    /// Makes this the child's standard output and standard error.
    pub(super) fn redirect(&self) -> io::Result<()> {
        rustix::stdio::dup2_stdout(&self.0)?;
        rustix::stdio::dup2_stderr(&self.0)?;
        *lock(&TRACED) = Some((Self(self.0.try_clone()?), 0));
        simulator::logs::read_output_with(read_new);
        Ok(())
    }

    fn len(&self) -> u64 {
        self.0.metadata().map_or(0, |metadata| metadata.len())
    }

    fn read(&self, start: u64, end: u64) -> String {
        let mut bytes = vec![0; end.saturating_sub(start) as usize];
        // The file's own position is where the child writes.
        if self.0.read_exact_at(&mut bytes, start).is_err() {
            return String::new();
        }
        // Loggers colour their lines even if they go to a file.
        anstream::adapter::strip_str(&String::from_utf8_lossy(&bytes)).to_string()
    }

    /// Returns the end of what a child has printed before it died.
    pub(super) fn read_last_words(&self) -> String {
        let end = self.len();
        self.read(end.saturating_sub(LAST_BYTES_MAX), end)
    }

    /// Copies the output of a finished child to standard error. The limit on lines is for all children together.
    pub(super) fn show(&self) -> io::Result<()> {
        static SHOWN: Mutex<usize> = Mutex::new(0);
        let shows_all = std::env::var_os(PRINT).is_some_and(|value| value == "all");
        let mut shown = lock(&SHOWN);
        (&self.0).rewind()?;
        for line in BufReader::new(&self.0).split(b'\n') {
            *shown += 1;
            if *shown > LINES_SHOWN && !shows_all {
                if *shown == LINES_SHOWN + 1 {
                    let note = "what the nodes print from here on is only in stories and traces";
                    writeln!(io::stderr(), "note: {note}; {PRINT}=all shows it")?;
                }
                break;
            }
            writeln!(io::stderr(), "{}", String::from_utf8_lossy(&line?))?;
        }
        Ok(())
    }
}

/// Returns what this child has printed since the last call.
fn read_new() -> String {
    let Some((output, position)) = &mut *lock(&TRACED) else {
        return String::new();
    };
    let end = output.len();
    let start = std::mem::replace(position, end);
    output.read(start, end.min(start + EVENT_BYTES_MAX))
}
