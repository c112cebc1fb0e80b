//! `squall corpus verify`: judges each capsule by what its retry has shown, and reports what there was no time for.
//!
//! A pass needs the replay of every capsule, and every failure that is expected. A search for a bug that is marked as
//! fixed only adds to the odds, like the further seeds of a sweep. So if the time cuts it short, the result says that,
//! and may still be a pass.

use super::row::{CorpusRow, Unfinished, table};
use crate::error::{CliError, Done};
use crate::parse;
use crate::shared::args::find_usual_out;
use crate::shared::publish::{Reports, publish};
use crate::terminal::options::Global;
use crate::terminal::output::{self, layout};
use crate::terminal::signals::{self, interruption};
use clap::Args;
use squall_base::clock::WallWatch;
use squall_base::file_error::FileError;
use squall_base::notices::attempt;
use squall_base::seed::parse_seed;
use squall_base::shell::quote;
use squall_base::text::counted;
use squall_base::{deadlines, plain, program};
use squall_engine::internal::capsule::{Capsule, Expectation, compare};
use squall_engine::internal::judge::{Evidence, Policy, judge};
use squall_engine::internal::real_files::FilesRead;
use squall_engine::internal::retry::{Hit, Outcome, Retry};
use squall_engine::internal::shrink::{self, shrink};
use squall_report::artifacts::tell_capsule;
use squall_report::ci::{Case, OUT_OF_TIME, Remark, Suite};
use squall_report::cut::may_be_stuck;
use squall_report::expected::{self, ExpectedOutcome, Miss};
use squall_report::headline::headline;
use squall_run::run::RunOptions;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::PROCESS;
use squall_search::code::Code;
use squall_search::corpus::turns::{Progress, Turns, Verification};
use squall_search::corpus::{CorpusEntry, read_entries};
use squall_search::findings::retry::{Patience, write_captured};
use squall_search::store::failures::set_aside_other_run;
use squall_search::subject::format_command;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How long after `--time` a failure may still get its capsule and its story, which take some more runs.
const OVERTIME_FOR_FAILURES: Duration = Duration::from_secs(10);

/// The longest that one failure is shrunk, however much of `--time` is left.
const SHRINK_TIME_MAX: Duration = Duration::from_secs(60);

/// The options of `squall corpus verify`.
#[derive(Args, Debug)]
pub(super) struct VerifyArgs {
    /// Also fail, with exit code 103, if a capsule is stale: it ends as expected, but its events have changed
    #[arg(long)]
    same: bool,
    /// Stop after this long (60s, 5m): replay every capsule first, then share the rest among the searches near them
    ///
    /// The result names what there was no time for. It is inconclusive if a capsule was not replayed, or if an expected
    /// failure was not found yet. The run under way and the story of a failure get up to ten more seconds. A
    /// failure that a search finds is shrunk in up to half of the time that is left.
    #[arg(long, value_name = "TIME", value_parser = parse::parse_time)]
    time: Option<Duration>,
    #[command(flatten)]
    reports: Reports,
}

/// Runs `squall corpus verify`.
pub(super) fn verify(dir: &Path, args: &VerifyArgs, global: &Global) -> Done {
    let watch = WallWatch::start();
    require_directory(dir)?;
    let drafts = args.reports.drafts(global);
    let entries = read_entries(dir)?;
    if entries.is_empty() {
        return Err(CliError::Nothing(format!(
            "{}: there is no capsule in it",
            dir.display()
        )));
    }
    let interrupted = interruption();
    let patience = Patience {
        time: args.time,
        interrupted: &interrupted,
    };
    let overtime = deadlines::after(OVERTIME_FOR_FAILURES);
    let reporter = Reporter {
        global,
        dir,
        same: args.same,
        time: args.time,
        wants_stories: drafts.quote_stories(global),
        patience: Patience {
            time: args.time.map(|time| time.saturating_add(overtime)),
            ..patience
        },
        watch,
    };
    let mut evidence = Evidence::default();
    let mut results = Vec::new();
    for verification in Turns::new(&entries, patience, watch)? {
        if verification.progress != Progress::Settled && signals::ended_early().is_some() {
            evidence.signal = Some(signals::exit_code());
        } else {
            results.push(reporter.report(&verification, &mut evidence));
        }
    }
    results.sort_by(|one, other| one.row.capsule.cmp(&other.row.capsule));

    let judgement = judge(&evidence, Policy::Particular);
    let summary = summarize(&results);
    let mut rows = Vec::new();
    let mut cases = Vec::new();
    let mut account = String::new();
    for result in results {
        if let Some(signature) = result.row.find_open_failure() {
            let name = plain::line(&result.row.capsule);
            let _ = writeln!(account, "{name} still fails as expected: {}", plain::line(signature));
        }
        rows.push(result.row);
        cases.extend(result.cases);
    }
    if evidence.signal.is_some() {
        cases.push(Case::of_interruption("the rest of the corpus"));
    }
    let suite = Suite {
        name: program::named("squall corpus verify"),
        verdict: format!("{} {summary}", judgement.headline()),
        account,
        of: "capsule",
        code: Code::here(None),
        cases,
    };
    publish(global, drafts, &rows, &suite, || {
        let verdict = layout().fit(&format!("{} {summary}\n", headline(judgement)), 2);
        table(&rows) + &list_searches(&rows) + &verdict
    });
    Ok(judgement.exit_code())
}

fn require_directory(dir: &Path) -> Result<(), FileError> {
    if !matches!(dir.try_exists(), Ok(false)) {
        return Ok(());
    }
    let what = "no such directory; name the one with your capsules, as in `squall corpus verify DIR`, or start one \
                with `squall corpus add CAPSULE`";
    Err(FileError::BadFile {
        path: dir.to_owned(),
        what: program::named(what).into_owned(),
    })
}

/// What is reported of one capsule.
struct CapsuleResult {
    row: CorpusRow,
    has_missed: bool,
    /// Whether the time was up before it could meet or miss its expectation.
    is_undecided: bool,
    /// Whether it expects a failure, and neither its replay nor an unfinished search has had one.
    may_be_fixed: bool,
    cases: Vec<Case>,
}

/// The capsule of a run that has failed.
struct FailingCapsule {
    path: PathBuf,
    /// Whether a search has found the run, and shrinking has not been tried or has not ended.
    needs_shrinking: bool,
}

impl FailingCapsule {
    /// Warns that the story may blame the wrong fault, unless the run is shrunk.
    fn advise_shrinking(&self) -> Option<String> {
        let command = format_command("shrink", &self.path.display().to_string());
        self.needs_shrinking.then(|| {
            format!("This run is not shrunk to the end, so its story may blame a harmless fault. Shrink it: {command}")
        })
    }
}

/// Turns retries into results.
struct Reporter<'a> {
    global: &'a Global,
    dir: &'a Path,
    same: bool,
    /// The value of `--time`.
    time: Option<Duration>,
    wants_stories: bool,
    /// The limit of the runs that explain a failure, counted on `watch`.
    patience: Patience<'a>,
    watch: WallWatch,
}

impl Reporter<'_> {
    /// Judges a capsule, and prints a miss at once.
    fn report(&self, verification: &Verification<'_>, evidence: &mut Evidence<'_>) -> CapsuleResult {
        let Verification { entry, progress, .. } = *verification;
        let retry = verification.conclude();
        let file = entry.path.display().to_string();
        for change in describe_differences(verification, &retry) {
            output::notice(self.global, &format_args!("{}: {change}", plain::line(&file)));
        }
        let row = CorpusRow::of_retry(entry, &retry, progress);
        let mut replay = format_command("replay", &file);
        let mut story = None;
        let missed = self.find_miss(entry, &retry, progress);
        let mut undecided = None;
        if let Some(miss) = &missed {
            miss.add_to(evidence);
            let hit = retry.outcome.hit();
            let capsule = hit.and_then(|hit| self.find_capsule(entry, hit));
            if hit.is_some_and(|hit| hit.attempt.capsule().is_none()) {
                replay = match &capsule {
                    Some(capsule) => format_command("replay", &capsule.path.display().to_string()),
                    // The stored capsule passes, but the search is the same each time.
                    None => format_command("corpus verify", &self.dir.display().to_string()),
                };
            }
            let failed_seed = hit.and_then(|hit| hit.attempt.seed());
            let seed = failed_seed.or(parse_seed(&entry.capsule.origin.seed).ok());
            output::found(
                self.global,
                seed,
                &entry.capsule.origin.scenario,
                miss.failure(),
                &replay,
            );
            // The signature alone says neither what was expected nor what to do.
            if let Miss::Lost(lost) = miss {
                let message = format!("{file}: {}", lost.message);
                output::notice(self.global, &plain::line(&message));
            }
            let advice = capsule.as_ref().and_then(FailingCapsule::advise_shrinking);
            story = hit.zip(capsule).and_then(|(hit, capsule)| self.tell(hit, capsule.path));
            if let Some(advice) = advice {
                output::notice(self.global, &advice);
                story = story.map(|story| format!("{advice}\n\n{story}"));
            }
        } else if let Some(message) = self.explain_indecision(verification) {
            evidence.is_part_missing = true;
            output::notice(self.global, &format_args!("{}: {message}", plain::line(&file)));
            let failure = Failure::new(FailureKind::Inconclusive, "capsule", "out-of-time", message);
            undecided = Some(Miss::Failed(failure));
        }

        let shown = missed.as_ref().or(undecided.as_ref());
        let mut case = expected::case(&entry.capsule, &file, &row.describe(), shown, &replay);
        if let Some(failed) = &mut case.failed {
            failed.story = story;
        }
        let mut cases = vec![case];
        if row.unfinished == Some(Unfinished::Search) && undecided.is_none() {
            cases.push(Case {
                scenario: entry.capsule.origin.scenario.clone(),
                extent: format!("{file}: the rest of the search, after {}", retry.tried),
                remark: Some(Remark::OutOfTime),
                ..Case::default()
            });
        }
        let expects_failure = entry.capsule.outcome.verdict == Expectation::Fail;
        CapsuleResult {
            may_be_fixed: expects_failure && undecided.is_some() && row.unfinished == Some(Unfinished::Search),
            row,
            has_missed: missed.is_some(),
            is_undecided: undecided.is_some(),
            cases,
        }
    }

    /// Returns how a capsule has missed what it expects. With `--same`, its events must also be the recorded ones.
    fn find_miss(&self, entry: &CorpusEntry, retry: &Retry, progress: Progress) -> Option<Miss> {
        if let Some(doubt) = retry.find_doubt() {
            return Some(Miss::Failed(doubt));
        }
        let failure = retry.outcome.hit().map(|hit| &hit.failure);
        let missed = match (entry.capsule.outcome.verdict, &retry.outcome) {
            (Expectation::Pass, _) => failure.cloned().map(Miss::Failed),
            (Expectation::Fail, Outcome::Fails(_)) => None,
            // A later run of the search might have found it.
            (Expectation::Fail, _) if progress != Progress::Settled => None,
            (Expectation::Fail, _) => {
                let mut miss = Miss::lost(entry.capsule.signature(), failure);
                if let (Miss::Lost(lost), None) = (&mut miss, failure) {
                    lost.message = format!("{}. {}", lost.message, self.advise_marking_fixed(entry));
                }
                Some(miss)
            }
        };
        if missed.is_some() || !self.same || retry.tried.is_capsule_unchanged != Some(false) {
            return missed;
        }
        // One more replay tells where the events part.
        let capsule = entry.capsule.clone();
        match self.run(move || compare(&capsule, RunOptions::default())) {
            Some((comparison, report)) => ExpectedOutcome::Same.missed(&comparison, report.failure.as_ref()),
            None => Some(Miss::stale(None)),
        }
    }

    /// Returns the capsule of a failing run. One that the search has found is shrunk and saved first.
    fn find_capsule(&self, entry: &CorpusEntry, hit: &Hit) -> Option<FailingCapsule> {
        if hit.attempt.capsule().is_some() {
            return Some(FailingCapsule {
                path: entry.path.clone(),
                needs_shrinking: false,
            });
        }
        // A run that does not end cannot be recorded.
        if hit.failure.property == PROCESS {
            return None;
        }
        let run = hit.attempt.clone();
        let Some(captured) = self.run(move || run.capture()) else {
            output::notice(self.global, &"there was no time to save the run that has failed");
            return None;
        };
        let shrunk = captured.as_ref().and_then(|capsule| self.shrink(capsule));
        let needs_shrinking = shrunk.as_ref().is_none_or(|shrunk| !shrunk.finished);
        let smallest = shrunk.map(|shrunk| shrunk.capsule).or(captured);
        let out = find_usual_out();
        if let Some(capsule) = &smallest {
            attempt(self.global, || {
                set_aside_other_run(&out, &hit.failure.signature, capsule, None)
            });
        }
        let (_, path) = write_captured(&out, hit, smallest, self.global)?;
        Some(FailingCapsule { path, needs_shrinking })
    }

    /// Shrinks a capsule within `--time`. Without that option, no result may depend on the clock, so nothing is shrunk.
    fn shrink(&self, capsule: &Capsule) -> Option<shrink::Shrunk> {
        // The other half is for the story, and for the searches of other capsules.
        let time = self.time?.checked_sub(self.watch.elapsed())? / 2;
        let options = shrink::Options {
            jobs: 1,
            time: Some(time.min(SHRINK_TIME_MAX)),
            attempts: u64::MAX,
        };
        attempt(self.global, || {
            shrink(capsule, &options, self.patience.interrupted, &mut ())
        })
    }

    /// Gives the command that turns a capsule which expects its failure into one that must pass.
    fn advise_marking_fixed(&self, entry: &CorpusEntry) -> String {
        let command = format_command("corpus add --expect-pass", &entry.path.display().to_string());
        let dir = self.dir.display().to_string();
        format!("If the bug is mended, run `{command} --dir {}`", quote(&dir))
    }

    /// Says why a capsule that has missed nothing so far is no pass.
    fn explain_indecision(&self, verification: &Verification<'_>) -> Option<String> {
        let capsule = &verification.entry.capsule;
        match verification.progress {
            Progress::Settled => None,
            Progress::NotReplayed => Some(format!("{OUT_OF_TIME} before its replay had ended")),
            Progress::Searching { .. } if capsule.outcome.verdict == Expectation::Fail => {
                let signature = plain::line(capsule.signature().unwrap_or("its failure"));
                let advice = self.advise_marking_fixed(verification.entry);
                Some(format!(
                    "the capsule passes now, but expects {signature}. {advice}. Otherwise raise --time, which was up \
                     before the search had found the bug in another run"
                ))
            }
            Progress::Searching { .. } => {
                let position = verification.cut_at.filter(may_be_stuck)?;
                Some(format!(
                    "{OUT_OF_TIME} for a run of the search that may be stuck, {position}"
                ))
            }
        }
    }

    /// Returns the story of a failing run, if a report is going to quote it.
    fn tell(&self, hit: &Hit, capsule: PathBuf) -> Option<String> {
        if !self.wants_stories || hit.failure.why_not_recorded().is_some() {
            return None;
        }
        let explain = format_command("explain", &capsule.display().to_string());
        match self.run(move || squall_base::notices::catch_panic(|| tell_capsule(&capsule))) {
            Some(told) => attempt(self.global, || told),
            None => Some(format!("There was no time for it. This tells it: {explain}")),
        }
    }

    /// Makes runs that no retry has asked for. Returns `None` if they were cut off.
    fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        self.patience.after(self.watch.elapsed()).watch(work).ok()
    }
}

/// Names what a capsule's replay has found changed on the real machine.
fn describe_differences(verification: &Verification<'_>, retry: &Retry) -> Vec<String> {
    let Some(is_run_same) = retry.tried.is_capsule_unchanged else {
        return Vec::new();
    };
    // What a run has read matters only if it differs.
    let nothing = FilesRead::default();
    let read = if is_run_same {
        &nothing
    } else {
        &verification.files_read
    };
    let capsule = &verification.entry.capsule;
    capsule.find_differences(read, is_run_same).describe()
}

/// Returns the line of the verdict, after its headline.
fn summarize(results: &[CapsuleResult]) -> String {
    let count = |is_counted: fn(&CapsuleResult) -> bool| results.iter().filter(|it| is_counted(it)).count() as u64;
    let mut text = counted(results.len() as u64, "capsule");
    let missed = count(|it| it.has_missed);
    if missed > 0 {
        let _ = write!(text, ", of which {missed} did not end as expected");
    }
    match count(|it| it.may_be_fixed) {
        0 => {}
        1 => text += "; 1 expects a failure, but passes now",
        passing => text += &format!("; {passing} expect a failure, but pass now"),
    }
    let mut left_out = Vec::new();
    let replays = count(|it| it.row.unfinished == Some(Unfinished::Replay));
    if replays > 0 {
        left_out.push(format!("before the replay of {replays}"));
    }
    let searches = count(|it| it.row.unfinished == Some(Unfinished::Search));
    if searches > 0 {
        let capsules = counted(searches, "capsule");
        left_out.push(format!("while other runs were searched for the bug of {capsules}"));
    }
    if !left_out.is_empty() {
        let _ = write!(text, "; {OUT_OF_TIME} {}", left_out.join(" and "));
    }
    let undecided = count(|it| it.is_undecided);
    if undecided > 0 {
        let _ = write!(text, ", which leaves {undecided} undecided");
    }
    text
}

/// Says what was tried for each capsule that needed more than a replay.
fn list_searches(rows: &[CorpusRow]) -> String {
    let mut text = String::new();
    for row in rows {
        if let Some(tried) = &row.tried {
            let rest = row.unfinished.map_or("", |_| "; no time for the rest of the search");
            text += &layout().fit(&format!("{}: tried {tried}{rest}\n", plain::line(&row.capsule)), 2);
        }
    }
    text
}
