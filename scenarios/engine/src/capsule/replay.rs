//! Replays a capsule, which is a run stored as data, and compares the result with the recorded outcome.
//!
//! A mark is a truncated digest of the run so far, taken at regular event counts. Two runs of the same plan are
//! identical up to their last common mark.

use super::{Capsule, Recorded, is_same_digest};
use crate::real_files::{self, Differences, FilesRead};
use serde::{Deserialize, Serialize};
use simulator::{Digest, EventLine, TraceSink};
use squall_run::binding::find_declaration;
use squall_run::run::{RunOptions, RunReport};
use squall_run::watchdog;
use squall_scenario::scenario::{SettingValue, to_source};
use std::fmt;
use std::num::NonZeroU64;
use std::sync::{Arc, Mutex, PoisonError};

/// The approximate maximum number of marks per run.
const MARKS: u64 = 2_000;
/// The number of hexadecimal digits per mark.
const DIGITS: usize = 4;

/// How a capsule's run is expected to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expectation {
    /// The run passes.
    Pass,
    /// The run fails with the same signature.
    Fail,
}

/// Truncated digests taken at regular intervals during a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Marks {
    /// The number of events between marks.
    pub every: u64,
    /// Four hexadecimal digits for each mark.
    pub digests: String,
}

impl Marks {
    /// Returns the marks of a run that has taken one at `every` so many events.
    pub(crate) fn of(report: &RunReport, every: u64) -> Self {
        Self {
            every,
            digests: format_marks(report),
        }
    }

    /// Returns whether there are no marks.
    pub fn is_empty(&self) -> bool {
        self.digests.is_empty()
    }
}

/// The outcome of a replay, relative to the recorded one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The replay ended as recorded.
    Reproduced,
    /// The recorded run failed, but the replay passed.
    Gone,
    /// The replay hit a failure that the capsule does not record.
    Another,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Reproduced => "reproduced",
            Self::Gone => "gone",
            Self::Another => "another failure",
        })
    }
}

/// How a run compares with its capsule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Comparison {
    /// How the replay ended.
    pub outcome: Outcome,
    /// Whether the digest differs from the capsule's: the code now behaves differently on this run plan, or the capsule
    /// is of release 1, which had another hash function.
    pub stale: bool,
    /// The digest stored in the capsule.
    pub recorded_digest: String,
    /// The signature stored in the capsule.
    pub recorded_signature: Option<String>,
    /// The tool that created the capsule.
    pub recorded_by: String,
    /// For a stale capsule, the lower and upper bounds on the number of events before the runs diverge.
    pub parts: Option<(u64, u64)>,
    /// The first event of the replay that may differ.
    pub first_difference: Option<String>,
}

impl Capsule {
    /// Runs the capsule twice with marks and stores the outcome, with the hash of each real file that the run read.
    ///
    /// # Errors
    /// Fails if the two runs differ, which indicates nondeterminism.
    pub fn seal(&mut self) -> Result<(), String> {
        let every = space_marks(self.outcome.events);
        let options = RunOptions {
            marks: NonZeroU64::new(every),
            ..RunOptions::default()
        };
        let mut one = self.run(options);
        if let Some(loops) = one.spin_loops.take() {
            // No replay is to depend on the real timer that has found these.
            watchdog::set_loops(&mut self.scenario, &loops);
            one = self.run(options);
        }
        let (other, files_read) = real_files::collect(|| squall_run::run::sandbox::from_nothing(|| self.run(options)));
        if one.digest != other.digest || one.failure != other.failure {
            let one = one.digest.short();
            let other = other.digest.short();
            return Err(format!("two runs of the capsule differ: digests {one} and {other}"));
        }
        self.outcome = Recorded {
            marks: Marks::of(&one, every),
            ..Recorded::of(&one)
        };
        self.real_files = files_read.hash().into();
        self.real_view = files_read.hash_view().map(Into::into);
        Ok(())
    }

    /// Compares what a replay has `read` of the real machine with what the capsule has recorded.
    pub fn find_differences(&self, read: &FilesRead, is_run_same: bool) -> Differences {
        let mut differences =
            real_files::find_differences(&self.real_files, self.real_view.as_deref(), read, is_run_same);
        differences.changed_declaration = self.find_changed_declaration();
        differences
    }

    fn find_changed_declaration(&self) -> Option<&'static str> {
        let known = &self.scenario.known;
        let declaration = find_declaration(known.system)?;
        // A capsule's scenario gets today's hash when it is read. Its source keeps the recorded one.
        let SettingValue::Word(hash) = self.scenario.settings.get(known, "file")? else {
            return None;
        };
        (!self.source.as_ref()?.scenario.contains(hash)).then_some(&declaration.path)
    }

    /// Records that the capsule's bug is fixed: its run must pass from now on, and today's events are the recorded
    /// ones. The capsule goes on naming the failure that it had, which is what a retry looks for.
    ///
    /// # Errors
    /// Fails if the run does not pass, or does not repeat.
    pub fn mark_fixed(&mut self) -> Result<(), String> {
        let before = self.outcome.clone();
        self.seal()?;
        if let Some(signature) = &self.outcome.signature {
            return Err(format!("it fails as {signature}"));
        }
        self.outcome.signature = before.signature;
        self.outcome.message = before.message;
        // If the fix is in the system file, that is now the recorded one. Each later retry would call it changed.
        if self.find_changed_declaration().is_some() {
            self.source = self.read_original()?.map(|original| to_source(&original).into());
        }
        Ok(())
    }
}

/// Returns the number of events between the marks of a run with so many `events`.
pub(crate) fn space_marks(events: u64) -> u64 {
    events.div_ceil(MARKS).max(1)
}

/// The marks of a run as text.
fn format_marks(report: &RunReport) -> String {
    let marks = report.marks.iter().map(|mark| format!("{:0DIGITS$x}", mark.digest));
    marks.collect()
}

/// Replays a capsule. Returns the comparison and the run's report.
pub fn compare(capsule: &Capsule, options: RunOptions) -> (Comparison, RunReport) {
    compare_recorded(capsule, options, None)
}

/// Like [`compare`], but streams the trace to `sink`.
pub fn compare_recorded(
    capsule: &Capsule,
    options: RunOptions,
    sink: Option<Box<dyn TraceSink>>,
) -> (Comparison, RunReport) {
    let marks = NonZeroU64::new(capsule.outcome.marks.every);
    let report = capsule.run_recorded(RunOptions { marks, ..options }, sink);
    let recorded = &capsule.outcome;
    let replayed = Recorded::of(&report);
    let outcome = if replayed.ends_like(recorded) {
        Outcome::Reproduced
    } else if replayed.verdict == Expectation::Pass {
        Outcome::Gone
    } else {
        Outcome::Another
    };
    let stale = !is_same_digest(&replayed.digest, &recorded.digest);
    let parts = stale.then(|| locate_divergence(recorded, &report)).flatten();
    let first_difference = parts.and_then(|(same, _)| first_after(capsule, &report, same));
    let comparison = Comparison {
        outcome,
        stale,
        recorded_digest: recorded.digest.clone(),
        recorded_signature: recorded.signature.clone(),
        recorded_by: capsule.origin.tool.clone(),
        parts,
        first_difference,
    };
    (comparison, report)
}

/// Returns the event counts between which the runs diverge, or `None` if the capsule has no marks that compare with
/// those of this run.
fn locate_divergence(recorded: &Recorded, report: &RunReport) -> Option<(u64, u64)> {
    let Marks { every, digests } = &recorded.marks;
    if *every == 0 || Digest::is_of_first_release(&recorded.digest) {
        return None;
    }
    let replayed = format_marks(report);
    let pairs = digests
        .as_bytes()
        .chunks(DIGITS)
        .zip(replayed.as_bytes().chunks(DIGITS));
    let equal_marks = pairs.take_while(|(old, new)| old == new).count() as u64;
    let comparable_marks = digests.len().min(replayed.len()) / DIGITS;
    let diverged_by = if equal_marks < comparable_marks as u64 {
        (equal_marks + 1) * every
    } else {
        // No mark differs, so the runs diverge between the last of them and the end of the longer run.
        recorded.events.max(report.events)
    };
    Some((equal_marks * every, diverged_by))
}

/// Runs the capsule again with a trace, and returns the line of the event that follows the first `same` events.
fn first_after(capsule: &Capsule, report: &RunReport, same: u64) -> Option<String> {
    let every = capsule.outcome.marks.every;
    // A trace also numbers sends and writes, so `same` is no position in it. The last equal mark has that position.
    // If no mark is equal, the search starts at the beginning.
    let equal_marks = same.checked_div(every).unwrap_or(0) as usize;
    let last_equal = equal_marks.checked_sub(1).and_then(|index| report.marks.get(index));
    let seq = last_equal.map_or(0, |mark| mark.seq);
    let found = Arc::new(Mutex::new(None));
    let after = FirstEventAfter {
        seq,
        found: Arc::clone(&found),
    };
    capsule.run_recorded(RunOptions::default(), Some(Box::new(after)));
    found.lock().unwrap_or_else(PoisonError::into_inner).take()
}

/// Captures the first event after `seq`, skipping sends, which the digest does not cover.
struct FirstEventAfter {
    seq: u64,
    found: Arc<Mutex<Option<String>>>,
}

impl TraceSink for FirstEventAfter {
    fn record(&mut self, event: EventLine<'_>) {
        if event.seq > self.seq && event.kind != "send" {
            let mut found = self.found.lock().unwrap_or_else(PoisonError::into_inner);
            found.get_or_insert_with(|| event.json.to_owned());
        }
    }
}
