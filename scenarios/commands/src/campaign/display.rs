//! A night's progress output on standard error.

use super::ledger_file::LedgerWriter;
use crate::output::{self, grouped};
use crate::subject::Subject;
use crate::{Global, progress};
use indicatif::ProgressBar;
use squall_base::clock::Stopwatch;
use squall_search::campaign::{Entry, Found, KnownFailure, Ledger, RunSpec};
use squall_search::sweep::{Group, SweepObserver, SweepProgress, Tally};
use std::time::Duration;

/// A night's progress display: a bar on a terminal, or a line every ten seconds elsewhere.
pub struct NightProgress {
    bar: Option<ProgressBar>,
    is_plain: bool,
    /// The number of runs in finished batches.
    runs: u64,
    /// The number of failed runs in finished batches.
    failed: u64,
    /// When the last line was printed.
    last: Duration,
}

impl NightProgress {
    pub fn new(global: &Global) -> Self {
        let (bar, is_plain) = progress::spinner(global);
        Self {
            bar,
            is_plain,
            runs: 0,
            failed: 0,
            last: Duration::ZERO,
        }
    }

    /// Adds a finished batch to the totals.
    pub fn count(&mut self, tally: &Tally) {
        self.runs += tally.runs;
        self.failed += tally.failed;
    }

    /// Clears the progress bar.
    pub fn finish(&self) {
        self.bar.iter().for_each(ProgressBar::finish_and_clear);
    }
}

/// Displays a batch's progress and reports failures that are new to the campaign or have regressed.
pub struct BatchDisplay<'a> {
    pub global: &'a Global,
    pub subject: &'a Subject,
    /// The results of earlier batches and nights.
    pub ledger: &'a Ledger,
    /// Records each failure before it is printed.
    pub writer: &'a mut LedgerWriter,
    /// Measures the time since the night started.
    pub watch: Stopwatch,
    pub shown: &'a mut NightProgress,
}

impl SweepObserver for BatchDisplay<'_> {
    fn progress(&mut self, progress: &SweepProgress) {
        let shown = &mut *self.shown;
        let line = format!(
            "{} runs, {} failed; {}",
            grouped(shown.runs + progress.done),
            grouped(shown.failed + progress.failed),
            self.subject.scenario.name
        );
        if let Some(bar) = &shown.bar {
            bar.set_message(line);
            bar.tick();
        } else if shown.is_plain && self.watch.elapsed() >= shown.last + progress::HEARTBEAT {
            shown.last = self.watch.elapsed();
            output::notice(self.global, &format_args!("{} s: {line}", shown.last.as_secs()));
        }
    }

    fn found(&mut self, group: &Group) {
        if self
            .ledger
            .find(&group.failure.signature)
            .is_some_and(KnownFailure::is_open)
        {
            return;
        }
        let of = group.seed.unwrap_or_default();
        let replay = self.subject.replay_of(of, &group.failure);
        self.writer.write(&Entry::Found(Box::new(Found {
            run: RunSpec {
                scenario: self.subject.name.clone(),
                set: self.subject.set.clone(),
                bug: self.subject.bug.map(|bug| bug.id.to_owned()),
                seed: of,
            },
            failure: group.failure.clone(),
        })));
        let scenario = &self.subject.scenario.name;
        let tell = || output::found(self.global, group.seed, scenario, &group.failure, &replay);
        match &self.shown.bar {
            Some(bar) => bar.suspend(tell),
            None => tell(),
        }
    }
}
