//! Progress on standard error: a bar on a terminal, or a line every ten seconds elsewhere.

use crate::terminal::options::{Global, OutputFormat, ProgressMode};
use crate::terminal::output::{self, layout};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use squall_base::plain;
use squall_base::seed::format_seed;
use squall_base::text::{counted, grouped, span};
use squall_engine::internal::shrink::{ShrinkObserver, ShrinkProgress, has_real_servers};
use squall_report::cut::UnfinishedRow;
use squall_report::run;
use squall_run::verdict::Failure;
use squall_search::findings::{self, Findings};
use squall_search::store::journal::Journal;
use squall_search::subject::Subject;
use squall_search::sweep::journal::Record;
use squall_search::sweep::{Group, SweepObserver, SweepProgress, UnfinishedRun};
use std::io::IsTerminal as _;
use std::time::Duration;

/// The interval between progress lines when there is no terminal.
pub(crate) const HEARTBEAT: Duration = Duration::from_secs(10);

/// Shows progress and failures as they are found, and keeps the journal.
pub(crate) struct SweepDisplay<'a> {
    global: &'a Global,
    subjects: &'a [Subject],
    journal: Option<&'a mut Journal>,
    /// Where each failure is recorded before it is printed.
    pub(crate) findings: Option<Findings<'a>>,
    bar: Option<ProgressBar>,
    plain: bool,
    last_line: Duration,
    /// The sweep's time limit.
    limit: Option<Duration>,
    /// Describes the earliest run that has been under way for seconds. No later one is counted before it.
    waiting: Option<String>,
    /// The runs that the sweep left unfinished.
    pub(crate) unfinished: Vec<UnfinishedRow>,
}

impl<'a> SweepDisplay<'a> {
    /// Creates a display in the requested style that also writes records to `journal`. `limit` is the sweep's time
    /// limit.
    pub(crate) fn new(
        global: &'a Global,
        subjects: &'a [Subject],
        journal: Option<&'a mut Journal>,
        limit: Option<Duration>,
    ) -> Self {
        let bar = is_drawn(global).then(|| ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(5)));
        Self {
            global,
            subjects,
            journal,
            findings: None,
            bar,
            plain: is_written(global),
            last_line: Duration::ZERO,
            limit,
            waiting: None,
            unfinished: Vec::new(),
        }
    }

    /// Clears the progress bar.
    pub(crate) fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl SweepDisplay<'_> {
    /// Says how long the sweep has to go and which run it waits for, each after `separator`, as far as that is known.
    fn describe_rest(&self, progress: &SweepProgress, separator: &str) -> String {
        let left = remaining(progress, self.limit, self.waiting.is_some()).map(|left| match left {
            Remaining::About(seconds) => format!("about {} to go", format_wait(seconds)),
            Remaining::AtMost(seconds) => format!("at most {} to go", format_wait(seconds)),
        });
        let parts = left.iter().chain(&self.waiting);
        parts.flat_map(|part| [separator, part]).collect()
    }
}

impl SweepObserver for SweepDisplay<'_> {
    fn wait_for(&mut self, runs: &[UnfinishedRun]) {
        self.waiting = runs.first().map(|run| {
            let scenario = plain::line(&self.subjects[run.scenario].scenario.name);
            let (seed, seconds) = (format_seed(run.seed), run.lasted.as_secs());
            format!("waiting {seconds} s for seed {seed} of {scenario}, {}", run.position)
        });
    }

    fn leave(&mut self, runs: &[UnfinishedRun]) {
        self.unfinished.extend(UnfinishedRow::list(runs, self.subjects));
    }

    fn progress(&mut self, progress: &SweepProgress) {
        if let Some(bar) = &self.bar {
            // The bar follows whichever limit will end the sweep.
            let by_runs = progress
                .total
                .filter(|_| !matches!(remaining(progress, self.limit, false), Some(Remaining::AtMost(_))));
            let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
            let (at, end) = match (by_runs, self.limit) {
                (Some(total), _) => (progress.done, total),
                (None, limit) => (millis(progress.elapsed), limit.map_or(u64::MAX, millis)),
            };
            if bar.length() != Some(end) {
                bar.set_style(style(by_runs.is_some()));
                bar.set_length(end);
            }
            bar.set_message(so_far(progress, by_runs.is_none()) + &self.describe_rest(progress, "  "));
            bar.set_position(at);
        } else if self.plain && progress.elapsed >= self.last_line + HEARTBEAT {
            self.last_line = progress.elapsed;
            output::notice(self.global, &(line(progress) + &self.describe_rest(progress, ", ")));
        }
    }

    fn keep(&mut self, record: &Record) {
        if let Some(journal) = &mut self.journal {
            journal.add(record, self.global);
        }
    }

    fn found(&mut self, group: &Group) {
        let subject = &*self.subjects[group.scenario].with_follow_up(group.follow_up.as_ref());
        if let Some((findings, seed)) = self.findings.zip(group.seed) {
            findings.open(&findings::record::Record::new(subject, seed, &group.failure));
        }
        let replay = group
            .seed
            .map_or_else(String::new, |seed| subject.replay_of(seed, &group.failure));
        let tell = || {
            output::found(self.global, group.seed, &subject.scenario.name, &group.failure, &replay);
            output::print_backtrace(&group.failure);
            if self.global.verbose {
                let seed = group.seed.map_or_else(String::new, format_seed);
                let text = run::render_failure(&seed, &subject.scenario.name, &group.failure, layout());
                output::notice(self.global, &text);
            } else if has_real_servers(&subject.scenario) && self.global.format == OutputFormat::Human {
                // The whole report waits for the shrinker, which may take a minute.
                let message = format!("      {}", plain::line(&group.failure.message));
                output::ahead(&format!("{}\n", layout().fit(&message, 6)));
            }
        };
        suspend(self.bar.as_ref(), tell);
    }
}

/// Returns whether progress is shown at all.
pub(crate) fn is_shown(global: &Global) -> bool {
    !global.quiet && global.progress != ProgressMode::None
}

/// Returns whether progress is drawn as a bar.
fn is_drawn(global: &Global) -> bool {
    !global.quiet && global.progress == ProgressMode::Auto && std::io::stderr().is_terminal()
}

/// Returns whether progress is written as plain lines.
fn is_written(global: &Global) -> bool {
    is_shown(global) && !is_drawn(global)
}

/// Returns a progress bar with this template and no length yet, or `None` if there is no terminal or bars are disabled.
pub(crate) fn bar(global: &Global, template: &'static str) -> Option<ProgressBar> {
    is_drawn(global).then(|| {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(5));
        bar.with_style(ProgressStyle::with_template(template).expect("the template is a constant"))
    })
}

/// Prints something without corrupting the progress bar.
pub(crate) fn suspend(bar: Option<&ProgressBar>, print: impl FnOnce()) {
    match bar {
        Some(bar) => bar.suspend(print),
        None => print(),
    }
}

/// Returns a progress bar for reading `bytes` bytes, or `None` if there is no terminal or bars are disabled.
pub(crate) fn reading(global: &Global, bytes: u64) -> Option<ProgressBar> {
    bar(global, "{wide_bar} {bytes}/{total_bytes}  {bytes_per_sec}  ETA {eta}").inspect(|bar| bar.set_length(bytes))
}

/// Returns a progress bar for an open-ended search if there is a terminal, and whether to print plain lines instead.
pub(crate) fn spinner(global: &Global) -> (Option<ProgressBar>, bool) {
    (bar(global, "{bar:10} {elapsed:>3}  {wide_msg}"), is_written(global))
}

/// Returns the style of a sweep's bar, which tracks runs, or time if that will run out first.
fn style(by_runs: bool) -> ProgressStyle {
    let template = if by_runs {
        "{bar:20} {human_pos}/{human_len} runs  {wide_msg}"
    } else {
        "{bar:20} {wide_msg}"
    };
    ProgressStyle::with_template(template).expect("the template is a constant")
}

/// Formats the message next to the bar.
fn so_far(progress: &SweepProgress, with_runs: bool) -> String {
    let runs = if with_runs {
        format!("{}  ", counted(progress.done, "run"))
    } else {
        String::new()
    };
    format!("{runs}{}/s  {} failed", format_rate(progress), grouped(progress.failed))
}

/// Formats the runs a second. A slow system makes less than one, which must not look like none.
fn format_rate(progress: &SweepProgress) -> String {
    let hundredths = u128::from(progress.done) * 100_000 / progress.elapsed.as_millis().max(1);
    match hundredths {
        1..100 => format!("0.{hundredths:02}"),
        _ => grouped(hundredths / 100),
    }
}

/// Formats whole seconds, or from two minutes on a larger unit.
fn format_wait(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        _ => span(Duration::from_secs(seconds).as_nanos()),
    }
}

/// The seconds that a sweep has to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Remaining {
    /// At the pace of the runs so far.
    About(u64),
    /// Until the time limit.
    AtMost(u64),
}

/// Returns the time until all runs are done or the time limit is reached, whichever comes first. The runs so far tell
/// nothing if there are none, or if the sweep `is_waiting` for a long one.
fn remaining(progress: &SweepProgress, limit: Option<Duration>, is_waiting: bool) -> Option<Remaining> {
    let seconds = progress.elapsed.as_secs().max(1);
    let total = progress.total.filter(|_| !is_waiting);
    let by_runs = total.and_then(|total| {
        (total - progress.done)
            .saturating_mul(seconds)
            .checked_div(progress.done)
    });
    match limit.map(|limit| limit.saturating_sub(progress.elapsed).as_secs()) {
        Some(by_time) if by_runs.is_none_or(|by_runs| by_time < by_runs) => Some(Remaining::AtMost(by_time)),
        _ => by_runs.map(Remaining::About),
    }
}

fn line(progress: &SweepProgress) -> String {
    let runs = match progress.total {
        Some(total) => format!("{} of {}", grouped(progress.done), counted(total, "run")),
        None => counted(progress.done, "run"),
    };
    format!(
        "{} s: {runs}, {} runs/s, {} failed",
        progress.elapsed.as_secs(),
        format_rate(progress),
        grouped(progress.failed)
    )
}

/// Displays the shrinker's progress.
pub(crate) struct ShrinkDisplay<'a> {
    global: &'a Global,
    bar: Option<ProgressBar>,
    plain: bool,
    last_line: Duration,
    /// The failures of the runs that were stuck.
    pub(crate) stuck: Vec<Failure>,
    /// Whether the result was run again.
    pub(crate) is_verified: bool,
}

impl<'a> ShrinkDisplay<'a> {
    /// Creates a display in the requested style.
    pub(crate) fn new(global: &'a Global) -> Self {
        let (bar, plain) = spinner(global);
        Self {
            global,
            bar,
            plain,
            last_line: Duration::ZERO,
            stuck: Vec::new(),
            is_verified: true,
        }
    }

    /// Clears the progress bar.
    pub(crate) fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }

    /// Warns of the candidates that were stuck.
    pub(crate) fn warn_of_stuck(&self) {
        for failure in &self.stuck {
            output::warn(&format_args!("a smaller run was given up: {}", failure.message));
        }
    }
}

impl ShrinkObserver for ShrinkDisplay<'_> {
    fn note_stuck(&mut self, failure: &Failure) {
        self.stuck.push(failure.clone());
    }

    fn note_unverified(&mut self) {
        self.is_verified = false;
    }

    fn progress(&mut self, progress: &ShrinkProgress) {
        let ShrinkProgress {
            pass,
            before,
            now,
            attempts,
            elapsed,
        } = progress;
        let line = || {
            format!(
                "{} → {} events, {} → {} faults, {} → {} operations  ({pass}, {} attempts)",
                grouped(before.events),
                grouped(now.events),
                before.faults,
                now.faults,
                before.operations,
                now.operations,
                grouped(*attempts),
            )
        };
        if let Some(bar) = &self.bar {
            let gone = before.events.saturating_sub(now.events);
            bar.set_length(before.events.max(1));
            bar.set_position(gone);
            bar.set_message(line());
        } else if self.plain && *elapsed >= self.last_line + HEARTBEAT {
            self.last_line = *elapsed;
            output::notice(self.global, &format_args!("{} s: {}", elapsed.as_secs(), line()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_below_one_has_decimals() {
        let rates = [0, 1, 16, 30_000].map(|done| {
            format_rate(&SweepProgress {
                done,
                total: None,
                failed: 0,
                elapsed: Duration::from_secs(20),
            })
        });
        assert_eq!(rates, ["0", "0.05", "0.80", "1,500"]);
    }

    #[test]
    fn a_long_wait_is_in_minutes_or_hours() {
        let waits = [0, 119, 150, 54_995].map(format_wait);
        assert_eq!(waits, ["0 s", "119 s", "2.5 min", "15.2 h"]);
    }

    #[test]
    fn the_nearer_limit_gives_the_remaining_time() {
        let left = |total, limit: Option<u64>| {
            let progress = SweepProgress {
                done: 100,
                total,
                failed: 0,
                elapsed: Duration::from_secs(10),
            };
            remaining(&progress, limit.map(Duration::from_secs), false)
        };
        assert_eq!(left(None, Some(60)), Some(Remaining::AtMost(50)));
        assert_eq!(left(Some(u64::MAX - 1), Some(60)), Some(Remaining::AtMost(50)));
        assert_eq!(left(Some(300), Some(60)), Some(Remaining::About(20)));
        assert_eq!(left(None, None), None);
    }

    #[test]
    fn there_is_no_estimate_before_the_first_run_or_behind_a_long_one() {
        let progress = |done| SweepProgress {
            done,
            total: Some(22),
            failed: 0,
            elapsed: Duration::from_secs(10),
        };
        assert_eq!(remaining(&progress(0), None, false), None);
        assert_eq!(remaining(&progress(21), None, true), None);
        let limit = Some(Duration::from_secs(60));
        assert_eq!(remaining(&progress(21), limit, true), Some(Remaining::AtMost(50)));
    }
}
