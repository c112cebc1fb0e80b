//! The result of shrinking, by itself or as a part of a sweep's.

use serde::{Deserialize, Serialize};
use squall_base::file_error::FileError;
use squall_base::text::style::{BAD, DIM, GOOD};
use squall_base::text::table::Table;
use squall_base::text::{counted, grouped, span};
use squall_base::{TOOL, atomic_file};
use squall_engine::internal::capsule::{Capsule, Size};
use squall_engine::internal::shrink::{Shrunk, is_smaller};
use squall_search::store::draft::Draft;
use squall_search::store::failures::SHRUNK_HISTORY;
use squall_search::store::files;
use squall_search::subject::format_command;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The result of shrinking a sweep's failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ShrinkSummary {
    /// The path of the shrunk capsule.
    pub capsule: PathBuf,
    /// The size of the seed's run.
    before: Size,
    /// The size of the shrunk run.
    after: Size,
    /// If the cluster does not recover, the simulated milliseconds from the end of the faults to the verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stall_ms: Option<u64>,
    /// Whether the shrinker ran out of candidates.
    finished: bool,
    /// Wall time, in milliseconds.
    wall_ms: u64,
    /// The command line that replays the capsule.
    replay: String,
    /// Lines on the rules of the file system that the failure needs, if its run has met any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub file_rules: Vec<String>,
}

impl ShrinkSummary {
    /// Updates the paths after the capsule has been copied to `folder`.
    pub fn moved(self, folder: &Path) -> Self {
        let capsule = folder.join(self.capsule.file_name().unwrap_or_default());
        Self {
            replay: replay_line(&capsule),
            capsule,
            ..self
        }
    }

    /// Returns whether the capsule is smaller than the seed's run.
    pub fn has_shrunk(&self) -> bool {
        self.after.is_shrunk_from(&self.before)
    }

    /// Renders the size reduction and the replay command.
    pub fn text(&self) -> String {
        let Self {
            before, after, wall_ms, ..
        } = self;
        let stopped = if self.finished {
            String::new()
        } else {
            let command = format_command("shrink", &self.capsule.display().to_string());
            // The command has a minute by default, which has just been too little.
            let minutes = wall_ms / 15_000;
            let time = if minutes > 2 {
                format!(" --time {minutes}m")
            } else {
                String::new()
            };
            format!("\n        stopped before it was done; continue with: {command}{time}")
        };
        let stall = self
            .stall_ms
            .map_or_else(String::new, |ms| format!("\n        {}", describe_stall(ms)));
        let rules: String = self.file_rules.iter().flat_map(|line| ["\n        ", line]).collect();
        let counts = |of: fn(&Size) -> u64, noun| format!("{} → {}", grouped(of(before)), counted(of(after), noun));
        // The operations that follow the faults are the same in every run, and are not counted.
        let closing = if before.operations > 0 {
            " (plus any recovery probes)"
        } else {
            ""
        };
        format!(
            "{}, {}, {}{closing} in {}.{} s{stall}{rules}\n        {}{stopped}",
            counts(|size| size.events, "event"),
            counts(|size| size.faults as u64, "fault"),
            counts(|size| size.operations as u64, "operation"),
            wall_ms / 1000,
            wall_ms % 1000 / 100,
            self.replay,
        )
    }

    /// Writes a shrunk capsule to `folder`, unless a smaller one with the same signature is already there.
    ///
    /// # Errors
    /// Fails if the capsule cannot be written.
    pub fn keep(shrunk: &Shrunk, folder: &Path) -> Result<Self, FileError> {
        let path = folder.join("capsule.json");
        // One that does not show this failure was set aside before the other files were written.
        let kept = files::read_earlier_capsule(&path).filter(|kept| !is_smaller(&shrunk.capsule, kept));
        let after = kept.as_ref().map_or(shrunk.after, Capsule::size);
        if kept.is_none() {
            // The history of an earlier capsule must not pass for that of the new one.
            let _ = atomic_file::remove(&folder.join(SHRUNK_HISTORY));
            Draft::create(&path)?.write_capsule(&shrunk.capsule)?;
        }
        Ok(ShrinkSummary {
            // The capsule's own replay of the seed may take an event more or less than the seed's run did.
            before: shrunk.capsule.origin.size,
            after,
            stall_ms: measure_stall(kept.as_ref().unwrap_or(&shrunk.capsule)),
            finished: shrunk.finished,
            wall_ms: u64::try_from(shrunk.elapsed.as_millis()).unwrap_or(u64::MAX),
            replay: replay_line(&path),
            file_rules: Vec::new(),
            capsule: path,
        })
    }
}

fn measure_stall(capsule: &Capsule) -> Option<u64> {
    let is_stall = capsule.signature()?.split('/').next() == Some(squall_base::names::RECOVERS);
    is_stall.then(|| capsule.outcome.end.saturating_sub(capsule.scenario.time.chaos_ns) / 1_000_000)
}

fn describe_stall(ms: u64) -> String {
    format!(
        "the events include {}.{} s of waiting for a recovery, which is not shortened",
        ms / 1000,
        ms % 1000 / 100
    )
}

fn replay_line(capsule: &Path) -> String {
    format_command("replay", &capsule.display().to_string())
}

/// The JSON output of `squall shrink`.
#[derive(Debug, Serialize)]
pub struct ShrinkResult<'a> {
    /// `squall-shrink/1`.
    schema: &'static str,
    /// The name and version of the tool that wrote this.
    tool: &'static str,
    /// The failure's signature, which shrinking preserves.
    pub signature: &'a str,
    /// The size of the original run.
    before: Size,
    /// The size of the shrunk run.
    after: Size,
    /// If the cluster does not recover, the simulated milliseconds from the end of the faults to the verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stall_ms: Option<u64>,
    /// Runs tried.
    attempts: u64,
    /// Whether the shrinker ran out of candidates.
    finished: bool,
    /// Whether a signal ended it.
    pub interrupted: bool,
    /// Whether two more runs confirmed the result, for which there may be no time after a signal.
    pub confirmed: bool,
    /// Wall time, in milliseconds.
    wall_ms: u64,
    /// CPU time in milliseconds; null if the platform does not report it.
    cpu_ms: Option<u64>,
    /// The path of the shrunk capsule.
    capsule: &'a Path,
    /// The command line that replays the capsule.
    pub replay: String,
    /// The warnings about the scenario, if a seed was shrunk.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Lines on the rules of the file system that the failure needs, if its run has met any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub file_rules: Vec<String>,
    /// The simulated nanoseconds of the original run and of the shrunk one, if they are to be shown.
    #[serde(skip)]
    pub lengths: Option<(u64, u64)>,
}

impl<'a> ShrinkResult<'a> {
    /// Builds the result of shrinking to the capsule at `path`.
    pub fn new(shrunk: &'a Shrunk, path: &'a Path, interrupted: bool) -> Self {
        let ms = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        Self {
            schema: "squall-shrink/1",
            warnings: Vec::new(),
            file_rules: Vec::new(),
            lengths: None,
            tool: TOOL,
            signature: shrunk.capsule.signature().unwrap_or_default(),
            before: shrunk.before,
            after: shrunk.after,
            stall_ms: measure_stall(&shrunk.capsule),
            attempts: shrunk.attempts,
            finished: shrunk.finished,
            interrupted: interrupted && !shrunk.finished,
            confirmed: true,
            wall_ms: ms(shrunk.elapsed),
            cpu_ms: shrunk.cpu.map(ms),
            capsule: path,
            replay: replay_line(path),
        }
    }

    /// Returns the words that begin the result.
    pub fn verdict(&self) -> &'static str {
        if self.after.is_shrunk_from(&self.before) {
            "shrunk"
        } else {
            "not shrunk"
        }
    }

    /// Renders the result for the terminal.
    pub fn text(&self) -> String {
        let mut text = String::new();
        if self.interrupted {
            let _ = writeln!(
                text,
                "{BAD}INTERRUPTED{BAD:#} after {} attempts",
                grouped(self.attempts)
            );
        }
        let style = if self.after.is_shrunk_from(&self.before) {
            GOOD
        } else {
            DIM
        };
        let _ = writeln!(text, "{style}{}{style:#}  {}", self.verdict(), self.signature);
        let mut table = Table::new(
            1,
            ["", "nodes", "clients", "faults", "operations", "decisions", "events"],
        );
        for (name, size) in [("before", &self.before), ("after", &self.after)] {
            let numbers = [
                size.nodes.into(),
                size.clients.into(),
                size.faults as u64,
                size.operations as u64,
                size.decisions as u64,
                size.events,
            ];
            table.row(std::iter::once(name.to_owned()).chain(numbers.map(grouped)));
        }
        text += &table.text();
        text += "not counted: the clients' recovery probes, and effects of events, such as sends\n";
        if let Some((before, after)) = self.lengths {
            let _ = writeln!(text, "simulated time: {} → {}", span(before.into()), span(after.into()));
        }
        if let Some(ms) = self.stall_ms {
            let _ = writeln!(text, "{}", describe_stall(ms));
        }
        for line in &self.file_rules {
            let _ = writeln!(text, "{line}");
        }
        let confirmed = match self.confirmed {
            true => "confirmed by two more runs",
            false => "not run again",
        };
        let end = match (self.finished, self.interrupted) {
            (true, _) => "nothing more was gained",
            (false, true) => "interrupted: this is the smallest so far",
            (false, false) => "stopped at its limit",
        };
        let _ = writeln!(
            text,
            "{DIM}{} attempts in {}.{} s, {end}; {confirmed}{DIM:#}",
            grouped(self.attempts),
            self.wall_ms / 1000,
            self.wall_ms % 1000 / 100,
        );
        let _ = writeln!(text, "replay      {}", self.replay);
        text
    }
}
