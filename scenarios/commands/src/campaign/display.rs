//! Shows a night as it happens, and has its failures saved.

use crate::shared::args::ShrinkTime;
use crate::shared::saving::Saver;
use crate::terminal::options::Global;
use crate::terminal::{output, progress};
use indicatif::ProgressBar;
use squall_base::text::grouped;
use squall_engine::internal::shrink::Options;
use squall_report::sweep::stored::SavedFailure;
use squall_search::error::LoadError;
use squall_search::findings::retry::RetryResult;
use squall_search::night::{NightObserver, NightProgress};
use squall_search::subject::Subject;
use squall_search::sweep::Group;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// Shows a night: a bar on a terminal, or a line every ten seconds elsewhere. Also saves its failures.
pub(crate) struct NightDisplay<'a> {
    global: &'a Global,
    folder: &'a Path,
    interrupted: &'a AtomicBool,
    bar: Option<ProgressBar>,
    is_plain: bool,
    /// When the last line was printed.
    last: Duration,
    /// The artifacts saved tonight and the seed they came from, by signature.
    saved: BTreeMap<String, (u64, SavedFailure)>,
}

impl<'a> NightDisplay<'a> {
    /// Creates the display of a night of the campaign in `folder`.
    pub(crate) fn new(global: &'a Global, folder: &'a Path, interrupted: &'a AtomicBool) -> Self {
        let (bar, is_plain) = progress::spinner(global);
        Self {
            global,
            folder,
            interrupted,
            bar,
            is_plain,
            last: Duration::ZERO,
            saved: BTreeMap::new(),
        }
    }

    /// Clears the progress bar.
    pub(crate) fn finish(&self) {
        self.bar.iter().for_each(ProgressBar::finish_and_clear);
    }

    /// Returns the artifacts that were saved tonight for a failure, unless they came from another seed.
    pub(crate) fn find_saved(&self, group: &Group, seed: u64) -> Option<SavedFailure> {
        let (from, saved) = self.saved.get(&group.failure.signature)?;
        (*from == seed).then(|| saved.clone())
    }
}

impl NightObserver for NightDisplay<'_> {
    fn report_retry(&mut self, tried: &RetryResult, was_fixed: bool) {
        output::print_retry(self.global, tried, was_fixed);
    }

    fn report_progress(&mut self, progress: NightProgress<'_>) {
        let line = format!(
            "{} runs, {} failed; {}",
            grouped(progress.runs),
            grouped(progress.failed),
            progress.scenario
        );
        if let Some(bar) = &self.bar {
            bar.set_message(line);
            bar.tick();
        } else if self.is_plain && progress.elapsed >= self.last + progress::HEARTBEAT {
            self.last = progress.elapsed;
            output::notice(self.global, &format_args!("{} s: {line}", self.last.as_secs()));
        }
    }

    fn report_failure(&mut self, subject: &Subject, group: &Group) {
        let replay = subject.replay_of(group.seed.unwrap_or_default(), &group.failure);
        progress::suspend(self.bar.as_ref(), || {
            output::found(self.global, group.seed, &subject.scenario.name, &group.failure, &replay);
        });
    }

    fn report_error(&mut self, error: LoadError) {
        output::print_error(&error.into());
    }

    fn save_failure(&mut self, subject: &Subject, group: &Group, seed: u64, shrink: Option<Options>) {
        let saver = Saver {
            global: self.global,
            out: self.folder,
            shrink: shrink.map(|it| (ShrinkTime::exactly(it.time.unwrap_or(Duration::MAX)), it.jobs)),
            interrupted: self.interrupted,
        };
        let saved = saver.save(subject, group, seed);
        self.saved.insert(group.failure.signature.clone(), (seed, saved));
    }
}
