//! One night of a campaign: it retries the failures of earlier nights, then runs new seeds in batches and records them
//! in the ledger. An observer shows the night and saves its failures.
//!
//! A *campaign* tests successive commits night after night, and its *ledger* is the file that remembers the used seeds
//! and the nights. A *batch* is consecutive seeds of one *subject*: a scenario with its overrides. Those of its runs
//! that fail with one *signature*, the name of a failure, form a *group*.
//!
//! More of a night's time goes to scenarios that are new, that failed in the last three nights, or that reach rare
//! situations.

pub mod bisect;
pub mod outcome;
pub mod outlook;
mod retry;
pub mod weight;

use crate::campaign::choice::{self, Share};
use crate::campaign::{Batch, Entry, Found, RunSpec};
use crate::corpus::CorpusEntry;
use crate::error::LoadError;
use crate::findings::retry::RetryResult;
use crate::findings::{self, Findings};
use crate::night::weight::Weight;
use crate::store::failures;
use crate::store::header::{Header, SweepRules, VERIFY_DEFAULT};
use crate::store::ledger::LedgerFile;
use crate::subject::Subject;
use crate::sweep::isolate::GivenLimits;
use crate::sweep::journal::Record;
use crate::sweep::{Group, Seeds, Sweep, SweepObserver, SweepProgress, SweepReport, SweepState, UnfinishedRun, resume};
use squall_base::clock::Stopwatch;
use squall_base::notices::Notices;
use squall_engine::internal::shrink::Options;
use squall_run::run::registry::Info;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The event budget of a scenario's first batch in a night. It doubles with each batch, so most of the night is spent
/// in long batches.
const EVENTS_FIRST: u64 = 250_000;

/// The maximum event budget of a batch.
const EVENTS_MAX: u64 = 1 << 28;

/// The number of runs in a scenario's first batch, when their length is still unknown.
const RUNS_FIRST: u64 = 4;

/// The size of a scenario's next batch.
#[derive(Clone, Copy)]
struct BatchSize {
    runs: u64,
    /// The events that those runs are meant to take.
    events: u64,
}

impl BatchSize {
    const FIRST: Self = Self {
        runs: RUNS_FIRST,
        events: EVENTS_FIRST,
    };

    /// Doubles the budget of events, and fills it with runs of the length that the last batch had.
    fn grow(&mut self, events_per_run: u64) {
        self.events = (self.events * 2).min(EVENTS_MAX);
        self.runs = (self.events / events_per_run.max(1)).max(1);
    }
}

/// What a night runs, and for how long. It ends at the first of its limits.
pub struct NightPlan<'a> {
    /// The campaign's directory.
    pub folder: &'a Path,
    /// The system that runs the scenarios of earlier nights, unless they name one.
    pub system: &'static Info,
    /// Tonight's scenarios.
    pub subjects: &'a [Subject],
    /// Capsules of failures that are not new, and need not be shrunk again.
    pub corpus: &'a [CorpusEntry],
    /// The limit on wall time.
    pub time: Option<Duration>,
    /// The limit on CPU time, summed over all threads.
    pub cpu_time: Option<Duration>,
    /// The limit on runs of new seeds.
    pub runs: Option<u64>,
    /// The first seed of a scenario that is new to the campaign.
    pub first_seed: u64,
    /// The number of threads.
    pub jobs: usize,
    /// The time limit for shrinking each new failure.
    pub shrink_time: Duration,
    /// The per-run limits on the command line, which replace those that a retried failure was found with.
    pub limits: GivenLimits,
    /// Ends the night early when it is set.
    pub interrupted: &'a AtomicBool,
}

/// How far a night's new seeds have come.
#[derive(Clone, Copy, Debug)]
pub struct NightProgress<'a> {
    /// The scenario of the current batch.
    pub scenario: &'a str,
    /// The number of runs.
    pub runs: u64,
    /// The number of failed runs.
    pub failed: u64,
    /// The time since the night began.
    pub elapsed: Duration,
}

/// Shows a night as it happens, and saves its failures.
pub trait NightObserver {
    /// A failure of an earlier night was retried, and it is or was open.
    fn report_retry(&mut self, result: &RetryResult, was_fixed: bool);

    /// More runs are done.
    fn report_progress(&mut self, progress: NightProgress<'_>);

    /// A run had a failure that is new to the campaign or has regressed. The ledger has it already.
    fn report_failure(&mut self, subject: &Subject, group: &Group);

    /// A batch cannot be started, so the night ends.
    fn report_error(&mut self, error: LoadError);

    /// Writes the files of a failing seed, and shrinks it if there are options for that.
    fn save_failure(&mut self, subject: &Subject, group: &Group, seed: u64, shrink: Option<Options>);
}

/// The state of a night in progress.
pub struct NightRunner<'a> {
    plan: NightPlan<'a>,
    notices: &'a dyn Notices,
    watch: Stopwatch,
    /// Tonight's failures that are already in the corpus, as a map from signature to capsule path.
    pub in_corpus: BTreeMap<String, String>,
    /// The campaign's ledger.
    pub ledger_file: LedgerFile,
    /// The scenario index and report of each batch.
    pub reports: Vec<(usize, SweepReport)>,
    /// The signatures of the campaign's failures that were open when the night began, and of those that are now.
    open_before: Vec<String>,
    open: Vec<String>,
    /// The runs that the end of the night has cut off. Their scenarios are indices of the plan's subjects.
    pub unfinished: Vec<UnfinishedRun>,
}

impl<'a> NightRunner<'a> {
    /// Starts the night's clock without running anything.
    pub fn new(plan: NightPlan<'a>, ledger_file: LedgerFile, notices: &'a dyn Notices) -> Self {
        Self {
            plan,
            notices,
            watch: Stopwatch::start(),
            in_corpus: BTreeMap::new(),
            ledger_file,
            reports: Vec::new(),
            open_before: Vec::new(),
            open: Vec::new(),
            unfinished: Vec::new(),
        }
    }

    /// Returns whether the time is up or a signal has arrived.
    fn is_over(&self) -> bool {
        self.plan.interrupted.load(Ordering::Relaxed) || self.time_left() == Some(Duration::ZERO)
    }

    /// Returns the remaining time, or `None` if only the number of runs is limited.
    fn time_left(&self) -> Option<Duration> {
        let elapsed = self.watch.elapsed();
        let jobs = self.plan.jobs as u32;
        let by_clock = self.plan.time.map(|length| length.saturating_sub(elapsed));
        // CPU time is converted to wall time, and back if the OS reports none, as if all threads were always busy.
        let by_cpu = self.plan.cpu_time.map(|budget| {
            let used = self.watch.cpu().unwrap_or(elapsed * jobs);
            budget.saturating_sub(used) / jobs
        });
        [by_clock, by_cpu].into_iter().flatten().min()
    }

    /// Runs batches of new seeds until the night is over. `weights` has one entry for each of the plan's subjects. The
    /// next batch always goes to the subject that has had the fewest simulated events for its weight.
    pub fn sweep(&mut self, weights: &[Weight], observer: &mut dyn NightObserver) {
        // The indices of the subjects that take part. `usage` and `sizes` follow this list.
        let active: Vec<usize> = (0..weights.len()).filter(|index| weights[*index].weight > 0).collect();
        let mut usage: Vec<Share> = active
            .iter()
            .map(|&index| Share {
                weight: weights[index].weight,
                events: 0,
                before: self.runs_before(&self.plan.subjects[index].name),
            })
            .collect();
        let mut sizes = vec![BatchSize::FIRST; active.len()];

        let mut runs_left = self.plan.runs.unwrap_or(u64::MAX);
        while runs_left > 0 && !self.is_over() {
            let Some(next) = choice::next(&usage) else { break };
            let count = sizes[next].runs.min(runs_left);
            let Some(report) = self.run_batch(active[next], count, observer) else {
                break;
            };
            let tally = &report.scenarios[0];
            runs_left -= tally.runs.min(runs_left);
            // Count at least one event, or a scenario without any would be chosen forever.
            usage[next].events += tally.events.max(1);
            sizes[next].grow(tally.events / tally.runs.max(1));
            self.reports.push((active[next], report));
        }
    }

    /// Runs the next `count` seeds of the subject at `index`, records the results and saves new failures. Returns
    /// `None` if no seed could be run.
    fn run_batch(&mut self, index: usize, count: u64, observer: &mut dyn NightObserver) -> Option<SweepReport> {
        let subject = &self.plan.subjects[index];
        let first = self
            .ledger_file
            .ledger
            .next_seed(&subject.name)
            .unwrap_or(self.plan.first_seed);
        let seeds = Seeds::Range { first, count };
        // The header describes the batch to worker processes, for runs that are isolated in those.
        let header = Header::new(
            std::slice::from_ref(subject),
            &seeds,
            SweepRules {
                verify_every: VERIFY_DEFAULT,
                // No number of failures ends a batch.
                max_fail: 0,
                isolated: subject.isolated,
            },
        );
        let isolation = match header.isolation() {
            Ok(isolation) => isolation,
            Err(error) => {
                observer.report_error(error);
                return None;
            }
        };
        let plan = Sweep {
            scenarios: std::slice::from_ref(&subject.scenario),
            seeds,
            bug: subject.bug,
            jobs: self.plan.jobs,
            time: self.time_left(),
            max_fail: header.max_fail,
            verify_every: header.verify_every,
            isolation: isolation.as_ref(),
        };
        let earlier = self.reports.iter().map(|(_, report)| &report.scenarios[0]);
        let mut batch_observer = BatchObserver {
            subject,
            ledger_file: &mut self.ledger_file,
            open: &self.open,
            new: Vec::new(),
            watch: self.watch,
            runs_before: earlier.clone().map(|tally| tally.runs).sum(),
            failed_before: earlier.map(|tally| tally.failed).sum(),
            observer: &mut *observer,
            notices: self.notices,
            findings: Findings::at(self.plan.folder, self.notices),
            unfinished: Vec::new(),
        };
        let mut report = resume(&plan, SweepState::new(1), self.plan.interrupted, &mut batch_observer);
        let new = batch_observer.new;
        let left = batch_observer.unfinished;
        self.note_unfinished(index, first.saturating_add(report.scenarios[0].runs), left);
        if report.scenarios[0].runs == 0 {
            // The time ran out or a signal arrived before the first run ended.
            return None;
        }

        // A finding without a seed, such as an expectation that no run met, is judged over the whole night instead.
        report.groups.retain(|group| group.seed.is_some());
        self.record_batch(subject, first, &report);
        for group in report.groups.iter().filter(|it| new.contains(&it.failure.signature)) {
            self.save_failure(subject, group, observer);
        }
        self.open.extend(new);
        Some(report)
    }

    /// Remembers the runs that a batch has `left`. The seeds of its scenario before `next_seed` are done.
    fn note_unfinished(&mut self, scenario: usize, next_seed: u64, left: Vec<UnfinishedRun>) {
        // A limit on CPU time can cut a batch off and still leave time for another, which begins with the same seeds.
        self.unfinished
            .retain(|run| run.scenario != scenario || run.seed >= next_seed);
        for run in left {
            // Of two attempts, the earlier had more time to show a stall.
            if !self
                .unfinished
                .iter()
                .any(|known| known.scenario == scenario && known.seed == run.seed)
            {
                self.unfinished.push(UnfinishedRun { scenario, ..run });
            }
        }
    }

    /// Adds the batch that began at the seed `first` to the ledger.
    fn record_batch(&mut self, subject: &Subject, first: u64, report: &SweepReport) {
        // The ledger is kept for ever, and an open failure may have millions of seeds.
        let counted = SweepReport {
            groups: report.groups.iter().cloned().map(Group::without_seeds).collect(),
            ..report.clone()
        };
        self.ledger_file.add(
            Entry::Batch(Box::new(Batch {
                scenario: subject.name.clone(),
                set: subject.set.clone(),
                first,
                runs: report.scenarios[0].runs,
                took: report.took(),
                came: Record::of(&counted),
            })),
            self.notices,
        );
    }

    /// Writes a failure's files, among them its *capsule*: the run with all its inputs, shrunk to what the failure
    /// needs. Shrinking is slow, so if the corpus already has a capsule of this failure, that one is copied instead.
    fn save_failure(&mut self, subject: &Subject, group: &Group, observer: &mut dyn NightObserver) {
        let shrink = Options {
            jobs: self.plan.jobs,
            time: Some(self.plan.shrink_time),
            attempts: u64::MAX,
        };
        let seed = group.seed.unwrap_or_default();
        let bug = subject.bug.map(|bug| bug.id);
        let signature = &group.failure.signature;
        let known = self.plan.corpus.iter().find(|entry| entry.shows(bug, signature));
        observer.save_failure(subject, group, seed, known.is_none().then_some(shrink));
        if let Some(entry) = known {
            // Later nights and `campaign bisect` run this copy.
            if let Err(error) = failures::write_capsule(self.plan.folder, signature, &entry.capsule) {
                self.notices.warn(&error);
            }
            self.in_corpus
                .insert(signature.clone(), entry.path.display().to_string());
        }
    }

    /// Returns the directory that an earlier night filled for a failure, if its files are those of this run.
    pub fn find_earlier_folder(&self, subject: &Subject, group: &Group, seed: u64) -> Option<PathBuf> {
        let signature = &group.failure.signature;
        let known = self.ledger_file.ledger.find(signature)?;
        let is_same_run = known.run.seed == seed && known.run.scenario == subject.name;
        let folder = failures::folder_of(self.plan.folder, signature);
        (is_same_run && folder.is_dir()).then_some(folder)
    }

    /// Returns whether an earlier night has found this failure, and it was not open when this one began.
    pub fn was_closed(&self, signature: &str) -> bool {
        let ledger = &self.ledger_file.ledger;
        let earlier = ledger.find(signature).filter(|it| it.found + 1 < ledger.nights.len());
        earlier.is_some_and(|known| !self.open_before.contains(&known.failure.signature))
    }

    /// Returns the number of runs that the ledger has of a scenario.
    fn runs_before(&self, scenario: &str) -> u64 {
        let nights = self.ledger_file.ledger.nights.iter();
        nights.filter_map(|past| Some(past.scenarios.get(scenario)?.runs)).sum()
    }
}

/// Passes a batch's progress on, and records each failure in the ledger before it is reported.
struct BatchObserver<'a> {
    subject: &'a Subject,
    ledger_file: &'a mut LedgerFile,
    /// The signatures of the failures that were open before this batch, and of the others that it has found.
    open: &'a [String],
    new: Vec<String>,
    /// Measures the time since the night began.
    watch: Stopwatch,
    /// The runs of tonight's earlier batches.
    runs_before: u64,
    failed_before: u64,
    observer: &'a mut dyn NightObserver,
    notices: &'a dyn Notices,
    findings: Findings<'a>,
    unfinished: Vec<UnfinishedRun>,
}

impl SweepObserver for BatchObserver<'_> {
    fn leave(&mut self, runs: &[UnfinishedRun]) {
        self.unfinished = runs.to_vec();
    }

    fn progress(&mut self, progress: &SweepProgress) {
        self.observer.report_progress(NightProgress {
            scenario: &self.subject.scenario.name,
            runs: self.runs_before + progress.done,
            failed: self.failed_before + progress.failed,
            elapsed: self.watch.elapsed(),
        });
    }

    fn found(&mut self, group: &Group) {
        // A failure that is known and not fixed has been reported before. It is only counted, when the batch ends.
        let known = self.ledger_file.ledger.find(&group.failure.signature);
        if known.is_some_and(|known| self.open.contains(&known.failure.signature)) {
            return;
        }
        self.new.push(group.failure.signature.clone());
        let run = RunSpec {
            scenario: self.subject.name.clone(),
            set: self.subject.set.clone(),
            bug: self.subject.bug.map(|bug| bug.id.to_owned()),
            seed: group.seed.unwrap_or_default(),
        };
        let failure = group.failure.clone();
        self.findings
            .open(&findings::record::Record::new(self.subject, run.seed, &failure));
        self.ledger_file
            .add(Entry::Found(Box::new(Found { run, failure })), self.notices);
        self.observer.report_failure(self.subject, group);
    }
}
