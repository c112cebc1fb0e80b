//! Loads a trace or a capsule for `view` and `explain`, packing each event as it comes.

use simulator::{EventLine, TraceEvent, TraceSink};
use squall_base::file_error::FileError;
use squall_base::notices::Notices;
use squall_engine::internal::judge::judge_trace;
use squall_run::run::RunOptions;
use squall_search::error::LoadError;
use squall_search::input::Input;
use squall_search::store::trace::{Length, TraceReader};
use squall_search::store::{files, rerun};
use squall_story::chronicle::{Chronicle, ChronicleBuilder};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

/// Reads a trace file as far as it goes, or runs a capsule. Long messages are abbreviated.
pub(crate) fn read_chronicle(path: &Path, notices: &dyn Notices) -> Result<Chronicle, LoadError> {
    let input = rerun::open_run(path)?;
    let path = input.path().to_owned();
    if files::is_capsule(&input) {
        return run_capsule(input, &path, notices);
    }
    let mut reader = TraceReader::new(input)?.allow_truncated().abbreviating();
    let mut bounded = Bounded::default();
    while bounded.fits()
        && let Some(event) = reader.next_event()?
    {
        bounded.take(&event);
    }
    let builder = bounded.into_builder(&path)?;
    let (header, footer) = reader.ends()?;
    Ok(builder.finish(header, footer))
}

fn run_capsule(input: Input, path: &Path, notices: &dyn Notices) -> Result<Chronicle, LoadError> {
    let capsule = files::parse_capsule(input)?;
    let shared = Arc::new(Mutex::new(Bounded::default()));
    let report = capsule.run_recorded(RunOptions::default(), Some(Box::new(Sink(Arc::clone(&shared)))));
    let bounded = std::mem::take(&mut *shared.lock().unwrap_or_else(PoisonError::into_inner));
    let header = rerun::capsule_header(&capsule, &path.display().to_string());
    let footer = judge_trace(&capsule.scenario, &report);
    let stale = rerun::warn_if_stale(path, &capsule, &footer, notices);
    let mut chronicle = bounded.into_builder(path)?.finish(header, footer);
    chronicle.stale = stale;
    Ok(chronicle)
}

/// A builder that takes no more events once the trace is longer than [`Length::HELD`].
#[derive(Default)]
struct Bounded {
    builder: ChronicleBuilder,
    events: usize,
    bytes: usize,
}

impl Bounded {
    fn fits(&self) -> bool {
        let (events, bytes) = (self.events, self.bytes);
        Length { events, bytes }.is_within(Length::HELD)
    }

    fn take(&mut self, event: &TraceEvent) {
        self.events += 1;
        self.bytes += event.fields.line().map_or(0, str::len);
        if self.fits() {
            self.builder.push(event);
        }
    }

    /// Returns the builder, or an error that names `path` if the events did not fit.
    fn into_builder(self, path: &Path) -> Result<ChronicleBuilder, FileError> {
        if self.fits() {
            return Ok(self.builder);
        }
        Err(Length::HELD.refuse(path))
    }
}

struct Sink(Arc<Mutex<Bounded>>);

impl TraceSink for Sink {
    fn record(&mut self, event: EventLine<'_>) {
        let mut bounded = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        bounded.take(&event.abbreviated());
    }

    fn wants_remarks(&self) -> bool {
        true
    }
}
