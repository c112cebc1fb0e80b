//! Campaigns: nightly sweeps over successive commits that never repeat a seed.
//!
//! This module owns the stored records ([`Entry`]), the state derived from them ([`Ledger`]), the choice of the next
//! scenario ([`choice`]), and estimates of unseen failures ([`risk`]). The CLI handles runs, files and output.
//!
//! Failures are told apart by their *signature*, a name such as `read-freshness/stale-read`. The ledger says what each
//! night has seen of them. Whether one is open is said only by its record in `findings`.

pub mod choice;
pub mod risk;
#[cfg(test)]
mod tests;

use crate::sweep::SweepState;
use crate::sweep::journal::{Record, Took};
use serde::{Deserialize, Serialize};
use squall_base::signatures::was_once;
use squall_engine::internal::tally::Tally;
use squall_run::verdict::Failure;
use std::collections::BTreeMap;

/// One line of a campaign's ledger.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Entry {
    /// A night begins. If the previous night has no end, it was interrupted.
    Night(Night),
    /// A new or previously fixed failure was found. The rest of its batch is still running.
    Found(Box<Found>),
    /// A failure from an earlier night was retried.
    Retried(Retried),
    /// Seeds of one scenario were run.
    Batch(Box<Batch>),
    /// The commit that introduced a failure was identified.
    Bisected(Bisected),
    /// The night is over.
    End(Took),
}

/// The code that a night runs, and when.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Night {
    /// The start time, in UTC and RFC 3339 format.
    pub began: String,
    /// The commit of the code under test, or null if unknown.
    pub commit: Option<String>,
    /// The hash of the binary.
    pub build: String,
    /// The enabled planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<String>,
    /// The host name, if the OS reports one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

/// The inputs that identify a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RunSpec {
    /// The scenario's name as given.
    pub scenario: String,
    /// The overridden settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
    /// The enabled planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<String>,
    /// The seed that reproduces the run.
    pub seed: u64,
}

/// A failure and a run that reproduces it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Found {
    /// The run that failed.
    pub run: RunSpec,
    /// The failure that ended the run.
    pub failure: Failure,
}

/// The result of retrying a known failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Retried {
    /// The failure's signature.
    pub signature: String,
    /// The failure's status after the retry.
    pub now: FailureStatus,
}

/// The current status of a known failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureStatus {
    /// The run still fails in the same way.
    Fails,
    /// The run passes: either the bug was fixed, or the code changed so much that the run no longer triggers it.
    Passes,
    /// The run fails in a different way.
    Otherwise,
    /// The run ended differently on the same build that it failed on, so the system under test is not deterministic.
    Flaky,
}

/// Runs of one scenario over consecutive seeds.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Batch {
    /// The scenario's name as given.
    pub scenario: String,
    /// The overridden settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set: Vec<(String, String)>,
    /// The first seed.
    pub first: u64,
    /// The number of runs.
    pub runs: u64,
    /// The time the runs took.
    pub took: Took,
    /// The results of the runs.
    pub came: Record,
}

/// The commit that introduced a failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Bisected {
    /// The failure's signature.
    pub signature: String,
    /// The first commit with the failure.
    pub commit: String,
}

/// The accumulated state of a campaign.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// All nights, oldest first.
    pub nights: Vec<NightSummary>,
    /// The known failures, one per signature, in order of discovery.
    pub known: Vec<KnownFailure>,
    /// The next unused seed of each scenario.
    next: BTreeMap<String, u64>,
}

/// The summary of one night.
#[derive(Clone, Debug)]
pub struct NightSummary {
    /// The start time and the code under test.
    pub night: Night,
    /// The results of each scenario that ran.
    pub scenarios: BTreeMap<String, Tally>,
    /// The number of failing runs per signature.
    pub failed: BTreeMap<String, u64>,
    /// The wall time of the night's runs, in milliseconds.
    pub wall_ms: u64,
    /// The CPU time of the night's runs, in milliseconds, if the OS reports it.
    pub cpu_ms: Option<u64>,
    /// Whether the night ran to completion.
    pub is_over: bool,
}

/// A failure that the campaign has found.
#[derive(Clone, Debug)]
pub struct KnownFailure {
    /// The failure as first reported.
    pub failure: Failure,
    /// The first run that showed the failure or, after a regression, the first since the fix.
    pub run: RunSpec,
    /// The index of the last night in which `run` failed this way.
    pub shown: usize,
    /// The index of the night that found the failure.
    pub found: usize,
    /// The index of the last night that saw the failure.
    pub last: usize,
    /// How many runs showed it.
    pub runs: u64,
    /// What the last night that hit or retried the failure has seen. Its record may have changed since.
    pub(crate) seen: FailureStatus,
    /// The commit that introduced the failure, if it has been bisected.
    pub since: Option<String>,
}

/// The reason an entry cannot be appended to the ledger.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum LedgerError {
    /// No night has begun.
    #[error("it belongs to a night, but none has begun")]
    NoNight,
    /// The entry refers to an unknown failure.
    #[error("it refers to the unknown failure `{0}`")]
    Unknown(String),
    /// A batch's results cannot be read.
    #[error("its runs: {0}")]
    Runs(String),
}

impl Night {
    /// Returns whether both nights run the same code, so that a seed behaves identically in both.
    pub fn is_same_code(&self, other: &Self) -> bool {
        self.build == other.build && self.bug == other.bug
    }
}

impl NightSummary {
    /// Returns the total number of runs.
    pub fn runs(&self) -> u64 {
        self.scenarios.values().map(|tally| tally.runs).sum()
    }

    /// Returns the combined tally of all scenarios.
    pub fn total(&self) -> Tally {
        let mut total = Tally::default();
        for tally in self.scenarios.values() {
            total.merge(tally);
        }
        total
    }
}

impl Ledger {
    /// Adds an entry.
    ///
    /// # Errors
    /// Fails if the entry is inconsistent with earlier ones. The ledger is then unchanged.
    pub fn add(&mut self, entry: Entry) -> Result<(), LedgerError> {
        match entry {
            Entry::Night(night) => self.nights.push(NightSummary {
                night,
                scenarios: BTreeMap::new(),
                failed: BTreeMap::new(),
                wall_ms: 0,
                // The sum becomes `None` once a batch has no CPU time.
                cpu_ms: Some(0),
                is_over: false,
            }),
            Entry::Found(found) => {
                let night = self.current_night()?;
                let signature = &found.failure.signature;
                let place = self.known.iter().position(|it| it.failure.signature == *signature);
                // The entry of the run's batch will count it.
                let known = self.record_failure(place, &found.run, &found.failure, night);
                // If a fixed failure is back, its old run passes, so later nights must retry the new one.
                known.run = found.run;
                known.shown = night;
            }
            Entry::Retried(retried) => {
                let night = self.current_night()?;
                let known = self.known_mut(&retried.signature)?;
                known.seen = retried.now;
                // `last` moves unless the failure is fixed. `shown` moves only if the run failed in the very same way.
                if retried.now != FailureStatus::Passes {
                    known.last = night;
                }
                if retried.now == FailureStatus::Fails {
                    known.shown = night;
                }
            }
            Entry::Batch(batch) => self.add_batch(*batch)?,
            Entry::Bisected(bisected) => self.known_mut(&bisected.signature)?.since = Some(bisected.commit),
            Entry::End(_) => self.nights.last_mut().ok_or(LedgerError::NoNight)?.is_over = true,
        }
        Ok(())
    }

    fn known_mut(&mut self, signature: &str) -> Result<&mut KnownFailure, LedgerError> {
        let place = self
            .locate(signature)
            .ok_or_else(|| LedgerError::Unknown(signature.to_owned()))?;
        Ok(&mut self.known[place])
    }

    /// Finds a failure by its signature, or by the shorter one that a release has given it, unless it has passed since.
    fn locate(&self, signature: &str) -> Option<usize> {
        let is_renamed =
            |known: &KnownFailure| known.seen != FailureStatus::Passes && was_once(&known.failure.signature, signature);
        let same = self.known.iter().position(|known| known.failure.signature == signature);
        same.or_else(|| self.known.iter().position(is_renamed))
    }

    /// Returns the index of the night that began last.
    fn current_night(&self) -> Result<usize, LedgerError> {
        self.nights.len().checked_sub(1).ok_or(LedgerError::NoNight)
    }

    /// Adds a batch's time, counters and failures to the current night, and marks its seeds as used.
    fn add_batch(&mut self, batch: Batch) -> Result<(), LedgerError> {
        let night = self.current_night()?;
        // A batch's results are stored as the journal record of a sweep of one scenario, so they are read by applying
        // that to an empty sweep. Another build may have written it, with counters that this one lacks.
        let mut results = SweepState::new(1);
        let record = batch.came.without_unknown_counters();
        results.add(record).map_err(|gap| LedgerError::Runs(gap.to_string()))?;
        let summary = &mut self.nights[night];
        summary.wall_ms += batch.took.wall_ms;
        summary.cpu_ms = summary.cpu_ms.zip(batch.took.cpu_ms).map(|(all, more)| all + more);
        let tally = summary.scenarios.entry(batch.scenario.clone()).or_default();
        tally.merge(&results.tallies()[0]);
        let bug = summary.night.bug.clone();
        // A group is the runs that failed with one signature, and has the seed of the first.
        for group in results.groups() {
            let failed = &mut self.nights[night].failed;
            *failed.entry(group.failure.signature.clone()).or_default() += group.count;
            let run = RunSpec {
                scenario: batch.scenario.clone(),
                set: batch.set.clone(),
                bug: bug.clone(),
                seed: group.seed.unwrap_or_default(),
            };
            let place = self.locate(&group.failure.signature);
            self.record_failure(place, &run, &group.failure, night).runs += group.count;
        }
        let next = batch.first.wrapping_add(batch.runs);
        self.next.insert(batch.scenario, next);
        Ok(())
    }

    /// Records that `run` had this failure in `night`. `place` is that of the failure, unless it is new.
    fn record_failure(
        &mut self,
        place: Option<usize>,
        run: &RunSpec,
        failure: &Failure,
        night: usize,
    ) -> &mut KnownFailure {
        let place = place.unwrap_or_else(|| {
            self.known.push(KnownFailure {
                failure: failure.clone(),
                run: run.clone(),
                shown: night,
                found: night,
                last: night,
                runs: 0,
                seen: FailureStatus::Fails,
                since: None,
            });
            self.known.len() - 1
        });
        let known = &mut self.known[place];
        known.last = night;
        known.seen = FailureStatus::Fails;
        known
    }

    /// Returns the scenario's first unused seed.
    pub fn next_seed(&self, scenario: &str) -> Option<u64> {
        self.next.get(scenario).copied()
    }

    /// Looks up a failure by its signature.
    pub fn find(&self, signature: &str) -> Option<&KnownFailure> {
        Some(&self.known[self.locate(signature)?])
    }

    /// Counts the runs, in total and per failure, over all nights that ran the same code as the last one.
    pub fn seen(&self) -> risk::Frequencies {
        let mut seen = risk::Frequencies::default();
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

    /// Counts the runs, in total and per situation (a named state of the cluster) that they reached, over all nights
    /// that ran the same code as the last one.
    pub fn situations_seen(&self) -> risk::Frequencies {
        let mut total = Tally::default();
        for past in self.on_last_code() {
            total.merge(&past.total());
        }
        let counts = total.runs_with_situation.iter().map(|(_, runs)| runs);
        risk::Frequencies {
            runs: total.runs,
            counts: counts.filter(|runs| *runs > 0).collect(),
        }
    }

    /// The nights that ran the same code as the last one.
    fn on_last_code(&self) -> impl Iterator<Item = &NightSummary> {
        let last = self.nights.last();
        self.nights
            .iter()
            .filter(move |past| last.is_some_and(|last| past.night.is_same_code(&last.night)))
    }
}
