//! Runs scenarios as property tests. Seeds come from `proptest`. A failure is shrunk and saved as
//! a capsule, a file from which the run replays without its seed. Later test runs replay the saved capsules first.
//!
//! Add `squall` and `proptest` to your dev-dependencies, write a scenario file, and declare the test:
//!
//! ```ignore
//! squall::check! {
//!     /// What must hold, whatever the network does.
//!     survives_partitions(MyRegister, "tests/partitions.toml", cases = 32)
//! }
//! ```
//!
//! `MyRegister` is your [system](crate::system::System), so the test runs your crate's code. If you omit the name,
//! `squall::check!(MyRegister, "tests/partitions.toml", cases = 32);` defines a test called `squall_check`.
//!
//! Capsules are saved in `capsules`, next to `Cargo.toml`. Once the bug is fixed, its capsule stays there and must
//! pass, as must a few runs [near it](Check::kept): commit it as a regression test. As usual, `PROPTEST_CASES`
//! overrides the number of seeds and `PROPTEST_RNG_SEED` the choice of seeds.
//!
//! With the package `squall` and its default features, a failure also prints its story, and writes the story and a page
//! to `capsules/stories`, which Git ignores.
//!
//! The first four seeds, every tenth after them and any that fails are run again. If two runs differ, the test fails
//! with the first event that differs, and saves no capsule: it would not replay.
//!
//! Each run has a thread of its own, which the test's thread watches. A run that stays in one event for 10 s of
//! processor time (`SQUALL_STUCK_AFTER`, [`Check::stuck_after`]) fails the test with its seed. A test's signals are
//! left alone, so a run that takes seconds is named on standard error at once, in case a timeout kills the test.

mod kept;
mod macros;

use crate::capsule::Capsule;
use crate::judge::{Evidence, Judgement, Policy, judge, list_omissions};
use crate::shrink::{Options, ShrinkError, Shrunk, shrink};
use crate::tally::Tally;
use crate::{Registered, account, divergence, expectation};
use squall_base::counts::{counted, grouped};
use squall_base::{program, quantity};
use squall_run::optimisation;
use squall_run::run::{Conformance, RunOptions, RunReport, registry, screen};
use squall_run::system::PlantedBug;
use squall_run::verdict::Failure;
use squall_run::watchdog::{self, Cut, PoolOptions};
use squall_scenario::scenario::{self, Scenario};
use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, slice};

/// The time limit for shrinking a failure. Somebody waits for the test, and the last passes gain little.
const SHRINK_TIME: Duration = Duration::from_secs(6);

/// The extra time for a failure that still has more than [`READABLE_EVENTS`].
const SHRINK_OVERTIME: Duration = Duration::from_secs(24);

/// The size of a run that one can read through.
const READABLE_EVENTS: u64 = 500;

/// This many seeds at the start are run twice, and then one in [`REPEATED_EVERY`].
const REPEATED_FIRST: u64 = 4;
const REPEATED_EVERY: u64 = 10;

/// How long a run takes before it is first named. The time doubles with each notice, so slow tests print few.
const NOTICE_FIRST: Duration = Duration::from_secs(2);

/// The variable that sets the time after which a run is stuck.
const STUCK_AFTER: &str = "SQUALL_STUCK_AFTER";

/// A scenario under test and its capsule directory. Created by [`check!`](crate::check!).
#[derive(Clone, Debug)]
pub struct Check {
    name: String,
    scenario: Arc<Scenario>,
    bug: Option<&'static PlantedBug>,
    folder: PathBuf,
    stuck_after: Duration,
    /// Returns the story of a capsule's file. The engine cannot tell one itself.
    explain: Option<fn(&Path) -> String>,
    /// Whether the system can be given to `squall::main`.
    has_binary: bool,
    policy: Policy,
    memory: Arc<Mutex<Memory>>,
}

/// What a check remembers from one run to the next.
#[derive(Debug)]
struct Memory {
    /// The seeds whose runs were stuck, and must not be run again.
    stuck: BTreeSet<u64>,
    /// The seeds whose runs differed.
    nondeterministic: BTreeSet<u64>,
    /// The number of seeds that have been run.
    seeds: u64,
    /// What those runs have exercised.
    tally: Tally,
    /// For each saved capsule that has passed, what was tried.
    retried: Vec<String>,
    /// How long a run takes before it is named.
    notice_after: Duration,
}

impl Check {
    /// Loads a scenario for `system` from `file`, which is relative to the crate directory `root`.
    ///
    /// # Panics
    ///
    /// Panics if the file cannot be read or is not a valid scenario, or if `SQUALL_STUCK_AFTER` is not a time. The
    /// message gives the location and a fix.
    pub fn new(system: impl Into<Registered>, root: &str, file: &str) -> Self {
        let system = system.into().info();
        let path = Path::new(root).join(file);
        let text = fs::read_to_string(&path).unwrap_or_else(|error| {
            panic!(
                "{}: cannot be read: {error}; paths are relative to the crate's Cargo.toml",
                path.display()
            )
        });
        let scenario = scenario::parse(file, &text, &[], &system.known).unwrap_or_else(|error| panic!("{error}"));
        // The user chose this scenario, so it deserves a warning if its `expect.steady` has nothing to check.
        let is_chosen = true;
        let of_steadiness = squall_run::run::find_steady_warnings(&scenario, is_chosen);
        for warning in scenario::find_warnings(&scenario).into_iter().chain(of_steadiness) {
            // The test harness would hide what `eprintln!` prints in a test that passes.
            let _ = writeln!(std::io::stderr(), "warning: {}", warning.locate(file, &text, &[]));
        }
        Self::of_scenario(file, scenario).keeping_in(Path::new(root).join("capsules"))
    }

    /// Creates a check of a scenario that has no file. `name` stands for it in messages and capsules.
    #[doc(hidden)]
    pub fn of_scenario(name: &str, scenario: Scenario) -> Self {
        // An unoptimised build is slow, so say how to change that.
        if let Some(advice) = optimisation::take_advice() {
            let _ = std::io::stderr().write_all(advice.as_bytes());
        }
        Self {
            name: name.to_owned(),
            scenario: Arc::new(scenario),
            bug: None,
            folder: "capsules".into(),
            has_binary: true,
            policy: Policy::Sweep,
            stuck_after: read_limit(),
            explain: None,
            memory: Arc::new(Mutex::new(Memory {
                stuck: BTreeSet::new(),
                nondeterministic: BTreeSet::new(),
                seeds: 0,
                tally: Tally::default(),
                retried: Vec::new(),
                notice_after: NOTICE_FIRST,
            })),
        }
    }

    /// Enables a planted bug, to confirm that the test can fail.
    ///
    /// # Panics
    ///
    /// Panics if this build has no bug with that name.
    #[must_use]
    pub fn with_bug(mut self, name: &str) -> Self {
        self.bug = Some(
            registry::of(&self.scenario)
                .bug(name)
                .unwrap_or_else(|error| panic!("{error}")),
        );
        self
    }

    /// Leaves a property out, as `skip` in the scenario's `[expect]` does.
    ///
    /// # Panics
    ///
    /// Panics if the system has no such property. The message names the nearest one.
    #[must_use]
    pub fn skip_property(mut self, name: &str) -> Self {
        let skipped = Arc::make_mut(&mut self.scenario).skip_property(name);
        skipped.unwrap_or_else(|error| panic!("{error}"));
        self
    }

    /// Sets the directory in which capsules are saved.
    #[must_use]
    pub fn keeping_in(mut self, folder: impl Into<PathBuf>) -> Self {
        self.folder = folder.into();
        self
    }

    /// Sets the processor time after which a run that stays in one event fails the test.
    #[must_use]
    pub fn stuck_after(mut self, limit: Duration) -> Self {
        self.stuck_after = limit;
        self
    }

    /// Returns a copy that adds what `explain` says of a capsule's file to each failure.
    #[doc(hidden)]
    #[must_use]
    pub fn explained_by(&self, explain: fn(&Path) -> String) -> Self {
        Self {
            explain: Some(explain),
            ..self.clone()
        }
    }

    /// Sets what the runs must have exercised.
    #[doc(hidden)]
    #[must_use]
    pub fn judged_by(mut self, policy: Policy) -> Self {
        self.policy = policy;
        self
    }

    /// Declares that the system exists only within its test, so that no failure advises a command.
    #[doc(hidden)]
    #[must_use]
    pub fn without_binary(mut self) -> Self {
        self.has_binary = false;
        self
    }

    /// Calls `test`, which is all that a `#[test]` does, in the system's sandbox if it has one.
    #[doc(hidden)]
    pub fn run_test(&self, test: &dyn Fn() -> Result<(), String>) -> Result<(), String> {
        match squall_run::run::find_sandbox(&self.scenario) {
            Some(sandbox) => sandbox.run_test(test),
            None => test(),
        }
    }

    /// Returns what the seeds so far have exercised.
    #[doc(hidden)]
    pub fn tally(&self) -> Tally {
        self.memory().tally.clone()
    }

    /// Runs one seed and checks that it ends as the scenario expects. Some seeds are run again, and must give the same
    /// run.
    ///
    /// # Errors
    /// Returns a description of the failure.
    pub fn seed(&self, seed: u64) -> Result<(), String> {
        self.seed_with_hint(seed, |_| None)
    }

    /// Like [`seed`](Self::seed), but ends the description with the line that `hint` has for the failure.
    #[doc(hidden)]
    pub fn seed_with_hint(&self, seed: u64, hint: fn(&Failure) -> Option<&'static str>) -> Result<(), String> {
        let number = self.count_seed();
        // Repeats run on a new thread, which reveals what differs between threads. The first seed is repeated twice
        // there, which also reveals state that one run leaves behind for the next.
        let repeats = match number {
            0 => 2,
            _ => usize::from(number < REPEATED_FIRST || number.is_multiple_of(REPEATED_EVERY)),
        };
        let outcome = self.run(seed).and_then(|report| {
            self.memory().tally.merge(&Tally::of(&report));
            let failure = expectation::judged(&self.scenario, report.failure.clone());
            let nondeterminism = self.repeat(report, repeats)?;
            Ok(nondeterminism.or(failure))
        });
        match outcome {
            Ok(None) => Ok(()),
            Ok(Some(failure)) => Err(match hint(&failure) {
                Some(hint) => format!("{}\n{hint}", describe(&failure)),
                None => describe(&failure),
            }),
            Err(stuck) => {
                self.memory().stuck.insert(seed);
                Err(describe(&stuck))
            }
        }
    }

    /// Checks that the seeds so far have earned a pass: there was one, and they have exercised what a sweep demands.
    /// Call it after the last [`seed`](Self::seed). Returns a line that names the kinds of operation and of fault of
    /// which the pass says nothing, and a line on each saved capsule.
    ///
    /// # Errors
    /// Says what was never exercised, and how to get it.
    pub fn conclude(&self) -> Result<String, String> {
        let tally = self.memory().tally.clone();
        if tally.runs == 0 {
            return Err(format!(
                "inconclusive: no seed of {} was run; raise `cases` or PROPTEST_CASES",
                self.name
            ));
        }
        let evidence = Evidence::of(slice::from_ref(&*self.scenario), slice::from_ref(&tally));
        if judge(&evidence, self.policy) != Judgement::Passed {
            let omissions = list_omissions(&evidence, self.policy);
            let texts: Vec<String> = omissions.iter().map(|omission| describe(&omission.failure)).collect();
            return Err(texts.join("\n"));
        }
        let mut line = format!("{} of {} passed", counted(tally.runs, "run"), self.name);
        // A kind that never succeeded and is no omission was tried too seldom to fail the test. Name it anyway.
        for count in account::count_operations(&tally) {
            if count.succeeded == 0 {
                line += &format!("; unchecked: {}, which never succeeded", count.kind);
            }
        }
        if account::ProgressCount::of(&tally.activity).is_some_and(|count| count.tested == 0) {
            line += "; unchecked: progress, which no run has tested";
        }
        let unapplied = account::list_unapplied_faults(&tally);
        if !unapplied.is_empty() {
            line += &format!("; not tested: {}", unapplied.join(", "));
        }
        for retried in &self.memory().retried {
            line += &format!("\n{retried}");
        }
        Ok(line)
    }

    /// Shrinks a failing seed within the time limit and saves the capsule. Returns a summary with the replay command.
    pub fn keep(&self, seed: u64) -> String {
        if self.memory().stuck.contains(&seed) {
            if !self.has_binary {
                return "not kept: a run that does not end has no capsule".to_owned();
            }
            let name = program::name();
            let bug = self.bug.map(|bug| format!(" --bug {}", bug.id));
            return format!(
                "not kept: a run that does not end has no capsule\nreplay: {name} run {} --seed {seed:#018x}{}\n(for \
                 `{name}`, use a binary of yours that passes this system to `squall::main`; in a test, call \
                 `Check::seed`)",
                self.name,
                bug.unwrap_or_default()
            );
        }
        if self.memory().nondeterministic.contains(&seed) {
            return "not kept: a capsule of runs that differ would not replay".to_owned();
        }
        let report = self.run(seed);
        if let Ok(RunReport {
            failure: Some(failure), ..
        }) = &report
            && let Some(why) = failure.why_not_recorded()
        {
            return format!("not kept: the run {why}");
        }
        // A capsule is of use only if the seed gives the same run each time.
        let not_kept = match report.and_then(|report| self.repeat(report, 2)) {
            Ok(None) => return self.save_seed(seed),
            Ok(Some(difference)) => difference,
            Err(stuck) => *stuck,
        };
        format!("not kept: the seed does not repeat its run\n{}", describe(&not_kept))
    }

    /// Makes the capsule of a failing seed, and saves it.
    fn save_seed(&self, seed: u64) -> String {
        let name = self.name.clone();
        let scenario = Arc::clone(&self.scenario);
        let bug = self.bug;
        let watched = self.watch(&self.describe_seed(seed), move || {
            Capsule::of_seed(&name, &scenario, seed, bug)
        });
        match watched {
            Ok(Ok(capsule)) => self.save(&capsule),
            Ok(Err(error)) => format!("not kept: {error}"),
            Err(stuck) => format!("not kept: {}", stuck.message),
        }
    }

    /// Shrinks a capsule, and writes it to a file named after its failure. Returns what came of that.
    fn save(&self, capsule: &Capsule) -> String {
        self.try_save(capsule)
            .unwrap_or_else(|error| format!("not kept: {error}"))
    }

    fn try_save(&self, capsule: &Capsule) -> Result<String, Box<dyn std::error::Error>> {
        let shrunk = shrink_until_readable(capsule)?;
        let signature = shrunk.capsule.signature().unwrap_or("failure");
        let stem = signature.replace(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-', "_");
        let path = shrunk.capsule.save_new(&self.folder, &stem, ".capsule.json")?;
        // Show the size of the seed's own run. `shrunk.before` is that of its replay, which may differ by an event.
        let before = shrunk.capsule.origin.size;
        let after = shrunk.after;
        Ok(format!(
            "shrunk: {} → {}, {} → {}, {} → {}\n{}{}",
            grouped(before.events),
            counted(after.events, "event"),
            grouped(before.faults as u64),
            counted(after.faults as u64, "fault"),
            grouped(before.operations as u64),
            counted(after.operations as u64, "operation"),
            self.tell_story(&path),
            self.advise_replay(&path)
        ))
    }

    /// Returns the command that replays a capsule. A test cannot know what the crate calls its binary, or if it has
    /// one.
    fn advise_replay(&self, capsule: &Path) -> String {
        if !self.has_binary {
            return format!(
                "capsule: {}\nThe next `cargo test` replays it first.",
                capsule.display()
            );
        }
        let name = program::name();
        format!(
            "replay: {name} replay {}\n(for `{name}`, use a binary of yours that passes this system to `squall::main`, such as \
             `cargo run --` with the features that it needs; `explain` and `view` take the same file, and the next \
             `cargo test` also replays it)",
            capsule.display()
        )
    }

    fn tell_story(&self, capsule: &Path) -> String {
        self.explain.map_or_else(String::new, |explain| explain(capsule))
    }

    /// Runs a seed on a watched thread. Fails only if the run is stuck.
    fn run(&self, seed: u64) -> Result<RunReport, Box<Failure>> {
        let scenario = Arc::clone(&self.scenario);
        let options = self.options();
        self.watch(&self.describe_seed(seed), move || {
            screen(&scenario, seed, options, Conformance::Checked)
        })
    }

    /// Runs the seed of `first` several `times` more, on one new thread. Returns the first difference, as a failure.
    fn repeat(&self, first: RunReport, times: usize) -> Result<Option<Failure>, Box<Failure>> {
        if times == 0 {
            return Ok(None);
        }
        let scenario = Arc::clone(&self.scenario);
        let options = self.options();
        let seed = first.seed;
        let difference = self.watch(&self.describe_seed(seed), move || {
            let mut others = (0..times).map(|_| screen(&scenario, seed, options, Conformance::Checked));
            others.find_map(|other| divergence::compare_reports(&scenario, options.bug, &first, &other))
        })?;
        if difference.is_some() {
            self.memory().nondeterministic.insert(seed);
        }
        Ok(difference)
    }

    /// Counts a seed, and returns how many came before it.
    fn count_seed(&self) -> u64 {
        let mut memory = self.memory();
        memory.seeds += 1;
        memory.seeds - 1
    }

    /// Does `work`, which runs `what`, on a watched thread. Fails if a run is stuck.
    fn watch<T: Send + 'static>(
        &self,
        what: &str,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Box<Failure>> {
        let never_interrupted = AtomicBool::new(false);
        let options = PoolOptions {
            stuck_after: self.stuck_after,
            ..PoolOptions::new(&never_interrupted)
        };
        let done = watchdog::watch(options, work, |run| {
            let mut memory = self.memory();
            if run.lasted >= memory.notice_after {
                memory.notice_after = run.lasted * 2;
                let seconds = run.lasted.as_secs();
                let position = run.position;
                let line = format!("squall: {what} is still running after {seconds} s, {position}\n");
                // The test harness holds back what `eprintln!` prints, and loses it if it is killed.
                let _ = std::io::stderr().write_all(line.as_bytes());
            }
        });
        done.map_err(|cut| match cut {
            Cut::Stuck(failure) => failure,
            Cut::Stopped(_) => unreachable!("there is neither a time limit nor an interruption"),
        })
    }

    fn describe_seed(&self, seed: u64) -> String {
        format!("seed {seed:#018x} of {}", self.name)
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn options(&self) -> RunOptions {
        RunOptions {
            bug: self.bug,
            ..RunOptions::default()
        }
    }
}

/// Shrinks for a short time, and for longer only if the run is still too long to read.
fn shrink_until_readable(capsule: &Capsule) -> Result<Shrunk, ShrinkError> {
    let shrink_for = |capsule: &Capsule, time| {
        let options = Options {
            jobs: std::thread::available_parallelism().map_or(1, Into::into),
            time: Some(time),
            attempts: u64::MAX,
        };
        // Nothing interrupts a test's shrinking, and nothing shows its progress.
        shrink(capsule, &options, &AtomicBool::new(false), &mut ())
    };
    let first = shrink_for(capsule, SHRINK_TIME)?;
    if first.finished || first.after.events <= READABLE_EVENTS {
        return Ok(first);
    }
    Ok(Shrunk {
        before: first.before,
        ..shrink_for(&first.capsule, SHRINK_OVERTIME)?
    })
}

/// Returns the time after which a run is stuck, unless a test sets its own. The variable holds for shrinking too.
fn read_limit() -> Duration {
    if let Some(text) = std::env::var_os(STUCK_AFTER) {
        match quantity::parse_duration(&text.to_string_lossy()) {
            Ok(Duration::ZERO) => panic!("{STUCK_AFTER}: every event takes some time: write more than 0, as in 10s"),
            Ok(limit) => watchdog::set_limit(limit),
            Err(error) => panic!("{STUCK_AFTER}: {error}"),
        }
    }
    watchdog::limit()
}

/// Returns all that a failure says of itself: a crate that has only tests has no other way to see it.
fn describe(failure: &Failure) -> String {
    let mut text = format!("{failure}\n{}\n{}", failure.message, failure.details);
    // The test fails in either case, but the reader must not take this for a bug.
    if let Judgement::Inconclusive(_) = Judgement::of_run(Some(failure.kind)) {
        text.insert_str(0, "inconclusive: ");
    }
    match squall_run::panics::find_backtrace(failure) {
        Some(backtrace) => format!("{}\n{backtrace}", text.trim_end()),
        None => text.trim_end().to_owned(),
    }
}
