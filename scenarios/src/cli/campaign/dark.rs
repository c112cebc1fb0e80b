//! A night while it goes on.

use super::book::Book;
use super::night::NightArgs;
use super::shown::{Display, Shown};
use super::told::Weight;
use crate::campaign::choice::{self, Share};
use crate::campaign::{Batch, Entry};
use crate::cli::journal::Header;
use crate::cli::subject::Subject;
use crate::cli::sweep::Kept;
use crate::cli::{Global, artefacts, corpus, isolate, output};
use crate::clock::{self, Stopwatch};
use crate::shrink::Options;
use crate::sweep::journal::Record;
use crate::sweep::{Group, Seeds, Sweep, SweepReport, sweep};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// One seed in so many is run twice.
const VERIFY_EVERY: u64 = 20;
/// Events of a scenario's first runs in a night. The next get twice as many, and so on: in the end most of a night is
/// in long stretches.
const EVENTS_FIRST: u64 = 250_000;
/// The most events in one stretch.
const EVENTS_MAX: u64 = 1 << 28;
/// Runs of a scenario of which nobody knows how long they are.
const RUNS_FIRST: u64 = 4;

/// A night that is under way.
pub struct Dark<'a> {
    /// What was asked for.
    pub args: &'a NightArgs,
    /// How it is to be told.
    pub global: &'a Global,
    subjects: &'a [Subject],
    /// Set by a signal.
    pub interrupted: Arc<AtomicBool>,
    watch: Stopwatch,
    /// How long the night may take by the clock.
    length: Option<Duration>,
    corpus: Vec<corpus::Entry>,
    /// The failures of tonight that the corpus has: signature and file.
    pub in_corpus: BTreeMap<String, String>,
    /// What is remembered.
    pub book: Book,
    /// What came of each stretch, with the place of its scenario.
    pub reports: Vec<(usize, SweepReport)>,
    /// What was kept of failures tonight, by signature, with the seed that it is of.
    kept: BTreeMap<String, (u64, Kept)>,
}

impl<'a> Dark<'a> {
    /// Nothing has run yet.
    pub fn new(
        args: &'a NightArgs,
        global: &'a Global,
        subjects: &'a [Subject],
        interrupted: Arc<AtomicBool>,
        book: Book,
        corpus: Vec<corpus::Entry>,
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
                .map(clock::until)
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

    /// Whether the time is up, or a signal came.
    pub fn is_over(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed) || self.left() == Some(Duration::ZERO)
    }

    /// The time that is left; `None` where only the runs are counted.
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
        // Of each scenario, how long a run is, and how many events the next stretch has.
        let mut lengths = vec![(None, EVENTS_FIRST); places.len()];
        let mut shown = Shown::new(self.global);
        let mut left = self.args.budget.runs.unwrap_or(u64::MAX);
        while left > 0 && !self.is_over() {
            let Some(next) = choice::next(&shares) else { break };
            let (length, events) = lengths[next];
            let count = length
                .map_or(RUNS_FIRST, |length: u64| (events / length.max(1)).max(1))
                .min(left);
            let Some(report) = self.stretch(places[next], count, &mut shown) else {
                break;
            };
            let tally = &report.scenarios[0];
            left -= tally.runs.min(left);
            // What takes no time at all would else be chosen for ever.
            shares[next].events += tally.events.max(1);
            lengths[next] = (Some(tally.events / tally.runs.max(1)), (events * 2).min(EVENTS_MAX));
            self.reports.push((places[next], report));
        }
        shown.finish();
    }

    /// Runs the next seeds of a scenario, writes down what came of them, and keeps what is new. `None` if they cannot
    /// be run.
    fn stretch(&mut self, place: usize, count: u64, shown: &mut Shown) -> Option<SweepReport> {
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
                output::complain(&error);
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
        let (ledger, pen) = self.book.parts();
        let mut display = Display {
            global: self.global,
            subject,
            ledger,
            pen,
            watch: self.watch,
            shown,
        };
        let mut report = sweep(&plan, &self.interrupted, &mut display);
        if report.scenarios[0].runs == 0 {
            // The time was up, or a signal came, before the first run began.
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

    /// Makes what there is to see of a failure, and makes it smaller.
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
        let kept = isolate::kept(self.global, subject, (group, of), out, how);
        if let Some(entry) = known {
            // Later nights and `campaign bisect` run this copy.
            if let Err(error) = artefacts::write_capsule(out, signature, &entry.capsule) {
                output::lost(&error);
            }
            self.in_corpus
                .insert(signature.clone(), entry.path.display().to_string());
        }
        self.kept.insert(group.failure.signature.clone(), (of, kept));
    }

    /// What there is to see of a failure; nothing if that is of another run.
    pub fn kept(&self, subject: &Subject, group: &Group, of: u64) -> Kept {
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
