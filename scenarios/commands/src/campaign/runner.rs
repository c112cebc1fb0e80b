//! Runs one night of a campaign.

use super::display::{BatchDisplay, NightProgress};
use super::ledger_file::LedgerFile;
use super::night::NightArgs;
use super::result::Weight;
use crate::journal::Header;
use crate::subject::Subject;
use crate::sweep::SavedFailure;
use crate::{Global, artifacts, corpus, isolate, output};
use squall_base::clock::Stopwatch;
use squall_engine::shrink::Options;
use squall_search::campaign::choice::{self, Share};
use squall_search::campaign::{Batch, Entry};
use squall_search::host;
use squall_search::sweep::journal::Record;
use squall_search::sweep::{Group, Seeds, Sweep, SweepReport, sweep};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// One in this many seeds is run twice.
const VERIFY_EVERY: u64 = 20;
/// The event budget of a scenario's first batch in a night. It doubles with each batch, so most of the night is spent
/// in long batches.
const EVENTS_FIRST: u64 = 250_000;
/// The maximum event budget of a batch.
const EVENTS_MAX: u64 = 1 << 28;
/// The number of runs in a scenario's first batch, when their length is still unknown.
const RUNS_FIRST: u64 = 4;

/// The state of a night in progress.
pub struct NightRunner<'a> {
    pub args: &'a NightArgs,
    pub global: &'a Global,
    subjects: &'a [Subject],
    /// Set by a signal.
    pub interrupted: Arc<AtomicBool>,
    watch: Stopwatch,
    /// The wall-clock limit of the night.
    length: Option<Duration>,
    corpus: Vec<corpus::CorpusEntry>,
    /// Tonight's failures that are already in the corpus, as a map from signature to capsule path.
    pub in_corpus: BTreeMap<String, String>,
    /// The campaign's ledger.
    pub book: LedgerFile,
    /// The scenario index and report of each batch.
    pub reports: Vec<(usize, SweepReport)>,
    /// The artifacts saved tonight and the seed they came from, by signature.
    kept: BTreeMap<String, (u64, SavedFailure)>,
}

impl<'a> NightRunner<'a> {
    /// Starts the night's clock without running anything.
    pub fn new(
        args: &'a NightArgs,
        global: &'a Global,
        subjects: &'a [Subject],
        interrupted: Arc<AtomicBool>,
        book: LedgerFile,
        corpus: Vec<corpus::CorpusEntry>,
    ) -> Self {
        Self {
            args,
            global,
            subjects,
            interrupted,
            watch: Stopwatch::start(),
            length: args
                .budget
                .until
                .map(host::until)
                .into_iter()
                .chain(args.budget.time)
                .min(),
            corpus,
            in_corpus: BTreeMap::new(),
            book,
            reports: Vec::new(),
            kept: BTreeMap::new(),
        }
    }

    /// Returns whether the time is up or a signal has arrived.
    pub fn is_over(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed) || self.left() == Some(Duration::ZERO)
    }

    /// Returns the remaining time, or `None` if only the number of runs is limited.
    fn left(&self) -> Option<Duration> {
        let (elapsed, jobs) = (self.watch.elapsed(), self.args.jobs() as u32);
        let by_cpu = |budget: Duration| budget.saturating_sub(self.watch.cpu().unwrap_or(elapsed * jobs)) / jobs;
        let by_clock = self.length.map(|length| length.saturating_sub(elapsed));
        self.args.budget.cpu_time.map(by_cpu).into_iter().chain(by_clock).min()
    }

    /// Runs new seeds until the night is over.
    pub fn sweep(&mut self, weights: &[Weight]) {
        let places: Vec<usize> = (0..weights.len()).filter(|place| weights[*place].weight > 0).collect();
        let mut shares: Vec<Share> = places
            .iter()
            .map(|place| Share {
                weight: weights[*place].weight,
                events: 0,
                before: self.runs_before(&self.subjects[*place].name),
            })
            .collect();
        // For each scenario: the events per run, and the event budget of the next batch.
        let mut lengths = vec![(None, EVENTS_FIRST); places.len()];
        let mut shown = NightProgress::new(self.global);
        let mut left = self.args.budget.runs.unwrap_or(u64::MAX);
        while left > 0 && !self.is_over() {
            let Some(next) = choice::next(&shares) else { break };
            let (length, events) = lengths[next];
            let count = length
                .map_or(RUNS_FIRST, |length: u64| (events / length.max(1)).max(1))
                .min(left);
            let Some(report) = self.run_batch(places[next], count, &mut shown) else {
                break;
            };
            let tally = &report.scenarios[0];
            left -= tally.runs.min(left);
            // A scenario with no events would otherwise be chosen forever.
            shares[next].events += tally.events.max(1);
            lengths[next] = (Some(tally.events / tally.runs.max(1)), (events * 2).min(EVENTS_MAX));
            self.reports.push((places[next], report));
        }
        shown.finish();
    }

    /// Runs a scenario's next seeds, records the results and saves new failures. Returns `None` if the seeds cannot be
    /// run.
    fn run_batch(&mut self, place: usize, count: u64, shown: &mut NightProgress) -> Option<SweepReport> {
        let subject = &self.subjects[place];
        let first = self
            .book
            .ledger
            .next_seed(&subject.name)
            .unwrap_or(self.args.first_seed);
        let seeds = Seeds::Range { first, count };
        let header = Header::new(
            std::slice::from_ref(subject),
            &seeds,
            (VERIFY_EVERY, 0),
            subject.isolated,
        );
        let isolation = match subject
            .isolated
            .map(|limits| isolate::isolation(&header, limits))
            .transpose()
        {
            Ok(isolation) => isolation,
            Err(error) => {
                output::print_error(&error);
                return None;
            }
        };
        let plan = Sweep {
            scenarios: std::slice::from_ref(&subject.scenario),
            seeds,
            bug: subject.bug,
            jobs: self.args.jobs(),
            time: self.left(),
            max_fail: 0,
            verify_every: VERIFY_EVERY,
            isolation: isolation.as_ref(),
        };
        let (ledger, writer) = self.book.parts();
        let mut display = BatchDisplay {
            global: self.global,
            subject,
            ledger,
            writer,
            watch: self.watch,
            shown,
        };
        let mut report = sweep(&plan, &self.interrupted, &mut display);
        if report.scenarios[0].runs == 0 {
            // The time ran out or a signal arrived before the first run started.
            return None;
        }
        shown.count(&report.scenarios[0]);
        report.groups.retain(|group| group.seed.is_some());
        let is_new = |group: &&Group| {
            self.book
                .ledger
                .find(&group.failure.signature)
                .is_none_or(|known| !known.is_open())
        };
        let new: Vec<Group> = report.groups.iter().filter(is_new).cloned().collect();
        self.book.add(Entry::Batch(Box::new(Batch {
            scenario: subject.name.clone(),
            set: subject.set.clone(),
            first,
            runs: report.scenarios[0].runs,
            took: report.took(),
            came: Record::of(&report),
        })));
        new.iter().for_each(|group| self.keep(subject, group));
        Some(report)
    }

    /// Writes a failure's artifacts and shrinks it.
    pub fn keep(&mut self, subject: &Subject, group: &Group) {
        let shrink = Options {
            jobs: self.args.jobs(),
            time: Some(self.args.shrink_time),
            attempts: u64::MAX,
        };
        let (of, out) = (group.seed.unwrap_or_default(), &self.args.folder);
        let (bug, signature) = (subject.bug.map(|bug| bug.id), &group.failure.signature);
        let known = self.corpus.iter().find(|entry| entry.shows(bug, signature));
        let how = (known.is_none().then_some(&shrink), &*self.interrupted);
        let kept = isolate::save_failure(self.global, subject, (group, of), out, how);
        if let Some(entry) = known {
            // Later nights and `campaign bisect` run this copy.
            if let Err(error) = artifacts::write_capsule(out, signature, &entry.capsule) {
                output::warn(&error);
            }
            self.in_corpus
                .insert(signature.clone(), entry.path.display().to_string());
        }
        self.kept.insert(group.failure.signature.clone(), (of, kept));
    }

    /// Returns a failure's artifacts, unless they came from a different run.
    pub fn kept(&self, subject: &Subject, group: &Group, of: u64) -> SavedFailure {
        let signature = &group.failure.signature;
        if let Some((_, kept)) = self.kept.get(signature).filter(|(seed, _)| *seed == of) {
            return kept.clone();
        }
        let known = self.book.ledger.find(signature);
        let is_its = known.is_some_and(|known| known.run.seed == of && known.run.scenario == subject.name);
        let folder = Some(self.folder(signature)).filter(|folder| is_its && folder.is_dir());
        (folder, None)
    }

    fn runs_before(&self, scenario: &str) -> u64 {
        let nights = self.book.ledger.nights.iter();
        nights.filter_map(|past| Some(past.scenarios.get(scenario)?.runs)).sum()
    }
}
