//! A campaign: night after night of sweeps, on one commit after another, that never run a seed twice and remember what
//! they found.
//!
//! Owns what is remembered ([`Entry`]) and what follows from it ([`Ledger`]), which scenario gets the next runs
//! ([`choice`]), and what can be said of failures that nobody has seen yet ([`risk`]). Running, files and words are
//! left to the command line.

pub mod choice;
pub mod risk;
#[cfg(test)]
mod tests;

use crate::sweep::journal::{Record, Took};
use crate::sweep::{Begun, Tally};
use crate::verdict::Failure;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// One line of a campaign's ledger.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Entry {
    /// A night begins. One before it that did not end was cut short.
    Night(Night),
    /// A failure was found, which no night has seen before or somebody has seen mended; the runs around it are still
    /// under way.
    Found(Box<Found>),
    /// A failure of an earlier night was tried again.
    Retried(Retried),
    /// Seeds of one scenario were run.
    Batch(Box<Batch>),
    /// The commit that brought a failure is known.
    Bisected(Bisected),
    /// The night is over.
    End(Took),
}

/// The code that a night runs, and when.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Night {
    /// When it began, in UTC, as RFC 3339 writes it.
    pub began: String,
    /// The commit of the code under test; null where nobody said.
    pub commit: Option<String>,
    /// The hash of the binary.
    pub build: String,
    /// The planted bug that is switched on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<String>,
    /// The machine that ran it, where the system tells.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

/// One run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Run {
    /// The scenario as it was named.
    pub scenario: String,
    /// Its changed settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
    /// The planted bug that is switched on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<String>,
    /// The seed.
    pub seed: u64,
}

/// A failure, and a run that shows it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Found {
    /// The run.
    pub run: Run,
    /// How it ended.
    pub failure: Failure,
}

/// A failure that was tried again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Retried {
    /// Which.
    pub signature: String,
    /// How it ended this time.
    pub now: Now,
}

/// What has become of a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Now {
    /// It fails as it did.
    Fails,
    /// Its run passes: it has been mended, or the code has changed so much that the run does not show it any more.
    Passes,
    /// Its run fails in another way.
    Otherwise,
    /// Its run ended otherwise with the very build that it had failed with: the system under test is not deterministic.
    Flaky,
}

/// Runs of one scenario, of seeds that follow each other.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Batch {
    /// The scenario as it was named.
    pub scenario: String,
    /// Its changed settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
    /// The first seed.
    pub first: u64,
    /// How many runs were made.
    pub runs: u64,
    /// What they took.
    pub took: Took,
    /// What they came to.
    pub came: Record,
}

/// The commit that brought a failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Bisected {
    /// Which failure.
    pub signature: String,
    /// The first commit that has it.
    pub commit: String,
}

/// All that a campaign remembers.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// In the order in which they began.
    pub nights: Vec<Past>,
    /// Failures, one for each signature, in the order in which they were found.
    pub known: Vec<Known>,
    /// The seed after the last that was run, by scenario.
    next: BTreeMap<String, u64>,
}

/// A night as it is remembered.
#[derive(Clone, Debug)]
pub struct Past {
    /// When, and on which code.
    pub night: Night,
    /// What came of each scenario that ran.
    pub scenarios: BTreeMap<String, Tally>,
    /// In how many of its runs each failure was seen.
    pub failed: BTreeMap<String, u64>,
    /// What its runs took, in milliseconds: wall time, and processor time where the system tells it.
    pub wall_ms: u64,
    /// See above.
    pub cpu_ms: Option<u64>,
    /// Whether it came to its end.
    pub is_over: bool,
}

/// A failure that some night has found.
#[derive(Clone, Debug)]
pub struct Known {
    /// As it was when it was found.
    pub failure: Failure,
    /// The run that showed it first; of a failure that was mended and came back, since then.
    pub run: Run,
    /// The last night in which that run failed so.
    pub shown: usize,
    /// The nights that found it and saw it last, as indices.
    pub found: usize,
    /// See above.
    pub last: usize,
    /// How many runs showed it.
    pub runs: u64,
    /// How it ended when it was seen or tried last.
    pub now: Now,
    /// The commit that brought it, if somebody has asked.
    pub since: Option<String>,
}

/// Why an entry cannot follow those before it.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Misfit {
    /// No night has begun.
    #[error("it belongs to a night, and none has begun")]
    NoNight,
    /// A failure that nobody has found.
    #[error("it is about `{0}`, which nobody has found")]
    Unknown(String),
    /// What runs came to cannot be read.
    #[error("its runs: {0}")]
    Runs(String),
}

impl Night {
    /// Whether it runs the same code as another: what one seed does is then the same.
    pub fn is_same_code(&self, other: &Self) -> bool {
        (&self.build, &self.bug) == (&other.build, &other.bug)
    }
}

impl Past {
    /// How many runs it made.
    pub fn runs(&self) -> u64 {
        self.scenarios.values().map(|tally| tally.runs).sum()
    }

    /// All its scenarios together.
    pub fn total(&self) -> Tally {
        let mut total = Tally::default();
        self.scenarios.values().for_each(|tally| total.merge(tally));
        total
    }
}

impl Known {
    /// Whether it has to be tried again: nobody has seen it mended.
    pub fn is_open(&self) -> bool {
        self.now != Now::Passes
    }
}

impl Ledger {
    /// Adds an entry.
    ///
    /// # Errors
    /// When it cannot follow those before it; nothing has changed then.
    pub fn add(&mut self, entry: Entry) -> Result<(), Misfit> {
        match entry {
            Entry::Night(night) => self.nights.push(Past {
                night,
                scenarios: BTreeMap::new(),
                failed: BTreeMap::new(),
                wall_ms: 0,
                cpu_ms: Some(0),
                is_over: false,
            }),
            Entry::Found(found) => {
                let night = self.nights.len().checked_sub(1).ok_or(Misfit::NoNight)?;
                self.saw(found.run, &found.failure, 0, night);
            }
            Entry::Retried(retried) => {
                let night = self.nights.len().checked_sub(1).ok_or(Misfit::NoNight)?;
                let known = self.known_mut(&retried.signature)?;
                known.now = retried.now;
                if known.is_open() {
                    known.last = night;
                }
                if known.now == Now::Fails {
                    known.shown = night;
                }
            }
            Entry::Batch(batch) => self.count(*batch)?,
            Entry::Bisected(bisected) => self.known_mut(&bisected.signature)?.since = Some(bisected.commit),
            Entry::End(_) => self.nights.last_mut().ok_or(Misfit::NoNight)?.is_over = true,
        }
        Ok(())
    }

    fn known_mut(&mut self, signature: &str) -> Result<&mut Known, Misfit> {
        let mut known = self.known.iter_mut();
        let found = known.find(|known| known.failure.signature == signature);
        found.ok_or_else(|| Misfit::Unknown(signature.to_owned()))
    }

    fn count(&mut self, batch: Batch) -> Result<(), Misfit> {
        let night = self.nights.len().checked_sub(1).ok_or(Misfit::NoNight)?;
        let mut begun = Begun::new(1);
        let came = batch.came.without_strange();
        begun.add(came).map_err(|gap| Misfit::Runs(gap.to_string()))?;
        let past = &mut self.nights[night];
        past.wall_ms += batch.took.wall_ms;
        past.cpu_ms = past.cpu_ms.zip(batch.took.cpu_ms).map(|(all, more)| all + more);
        let tally = past.scenarios.entry(batch.scenario.clone()).or_default();
        tally.merge(&begun.tallies()[0]);
        let bug = past.night.bug.clone();
        for group in begun.groups() {
            let failed = &mut self.nights[night].failed;
            *failed.entry(group.failure.signature.clone()).or_default() += group.count;
            let run = Run {
                scenario: batch.scenario.clone(),
                set: batch.set.clone(),
                bug: bug.clone(),
                seed: group.seed.unwrap_or_default(),
            };
            self.saw(run, &group.failure, group.count, night);
        }
        let next = batch.first.wrapping_add(batch.runs);
        self.next.insert(batch.scenario, next);
        Ok(())
    }

    fn saw(&mut self, run: Run, failure: &Failure, runs: u64, night: usize) {
        if let Ok(known) = self.known_mut(&failure.signature) {
            if !known.is_open() {
                known.run = run;
                known.shown = night;
            }
            known.last = night;
            known.runs += runs;
            known.now = Now::Fails;
            return;
        }
        self.known.push(Known {
            failure: failure.clone(),
            run,
            shown: night,
            found: night,
            last: night,
            runs,
            now: Now::Fails,
            since: None,
        });
    }

    /// The first seed of a scenario that no night has run.
    pub fn next_seed(&self, scenario: &str) -> Option<u64> {
        self.next.get(scenario).copied()
    }

    /// A failure by its signature.
    pub fn find(&self, signature: &str) -> Option<&Known> {
        self.known.iter().find(|known| known.failure.signature == signature)
    }

    /// How many runs this code has had, in all nights on the code of the last, and how many showed each failure.
    pub fn seen(&self) -> risk::Seen {
        let mut seen = risk::Seen::default();
        let mut failed: BTreeMap<&str, u64> = BTreeMap::new();
        for past in self.on_last_code() {
            seen.runs += past.runs();
            for (signature, runs) in &past.failed {
                *failed.entry(signature).or_default() += runs;
            }
        }
        seen.counts = failed.into_values().collect();
        seen
    }

    /// As [`Ledger::seen`], with the runs that reached each situation in place of those that showed each failure.
    pub fn situations_seen(&self) -> risk::Seen {
        let mut total = Tally::default();
        self.on_last_code().for_each(|past| total.merge(&past.total()));
        let counts = total.runs_with_situation.iter().map(|(_, runs)| runs);
        risk::Seen {
            runs: total.runs,
            counts: counts.filter(|runs| *runs > 0).collect(),
        }
    }

    /// The nights that ran the same code as the last one.
    fn on_last_code(&self) -> impl Iterator<Item = &Past> {
        let is_same = |past: &&Past| {
            self.nights
                .last()
                .is_some_and(|last| past.night.is_same_code(&last.night))
        };
        self.nights.iter().filter(is_same)
    }
}
