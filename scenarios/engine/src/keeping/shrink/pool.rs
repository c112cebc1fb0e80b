//! Evaluates candidates in parallel. List order picks the winner, never timing.

use super::Options;
use super::cost::{self, cost};
use crate::capsule::{Capsule, Recorded};
use crate::run::{RunOptions, SizeLimit};
use crate::run_plan::RunPlan;
use crate::scenario;
use simulator::{DecisionSource, Decisions};
use squall_base::clock::Stopwatch;
use squall_base::threads;
use std::collections::BTreeMap;
use std::hash::Hash as _;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use xxhash_rust::xxh3::Xxh3Default;

/// A candidate, and where its decisions come from.
#[derive(Clone, Debug)]
pub(super) struct Variant<'a> {
    capsule: &'a Capsule,
    chance: DecisionSource,
    seed: u64,
}

impl<'a> Variant<'a> {
    /// Runs the capsule exactly as a replay does.
    pub(crate) fn unchanged(capsule: &'a Capsule) -> Self {
        let chance = DecisionSource::Given(Arc::clone(&capsule.run_plan.decisions));
        Self {
            chance,
            ..Self::own(capsule)
        }
    }

    /// Uses the capsule's own decisions, except for faults that an edit has moved into the recovery.
    pub(crate) fn own(capsule: &'a Capsule) -> Self {
        let chance = DecisionSource::Proposed(Arc::clone(&capsule.run_plan.decisions));
        Self {
            capsule,
            chance,
            seed: 0,
        }
    }

    /// Uses the neutral default for every decision.
    pub(crate) fn neutral(capsule: &'a Capsule) -> Self {
        let chance = DecisionSource::Given(Arc::new(Decisions::default()));
        Self {
            capsule,
            chance,
            seed: 0,
        }
    }

    /// Draws new decisions from `seed`.
    pub(crate) fn fresh(capsule: &'a Capsule, seed: u64) -> Self {
        let chance = DecisionSource::Recorded;
        Self { capsule, chance, seed }
    }

    /// Returns a hash of everything that the run depends on.
    fn fingerprint(&self) -> u128 {
        let RunPlan {
            faults,
            losses,
            clients,
            orders,
            damageable,
            flips,
            decisions: _,
        } = &self.capsule.run_plan;
        let mut bytes = self.capsule.scenario.to_toml().into_bytes();
        let inputs = (faults, losses, clients, orders, damageable, flips);
        serde_json::to_writer(&mut bytes, &inputs).expect("a run plan can be written");
        let mut hasher = Xxh3Default::new();
        hasher.update(&bytes);
        (self.seed, std::mem::discriminant(&self.chance)).hash(&mut hasher);
        if let DecisionSource::Given(decisions) | DecisionSource::Proposed(decisions) = &self.chance {
            decisions.iter().for_each(|decision| decision.hash(&mut hasher));
        }
        hasher.digest128()
    }
}

/// Runs a candidate within `limit`, and returns a capsule of only what actually happened.
///
/// # Errors
/// Returns `Err(None)` if the run passes, or the failure message if it aborts or is abandoned.
pub(super) fn evaluate(variant: &Variant<'_>, limit: Option<SizeLimit>) -> Result<Capsule, Option<String>> {
    let options = RunOptions {
        run_plan: true,
        limit,
        ..RunOptions::default()
    };
    let mut report = variant.capsule.run_by(&variant.chance, variant.seed, options);
    let failure = report.failure.as_ref().ok_or(None)?;
    let Some(run_plan) = report.run_plan.take() else {
        return Err(Some(failure.message.clone()));
    };
    Ok(Capsule {
        run_plan: *run_plan,
        outcome: Recorded::of(&report),
        ..variant.capsule.clone()
    })
}

/// The shared context for evaluating candidates.
pub(super) struct Pool<'a> {
    pub signature: &'a str,
    pub options: &'a Options,
    pub interrupted: &'a AtomicBool,
    pub watch: Stopwatch,
    /// The fingerprints of rejected candidates, each with a cost that it did not beat. Rounds repeat many of them.
    pub rejected: Mutex<BTreeMap<u128, u64>>,
}

/// The result of evaluating a list of candidates.
pub(super) struct BatchResult {
    /// The accepted candidate and its index.
    pub taken: Option<(usize, Capsule)>,
    /// The number of attempts charged to the budget.
    pub attempts: u64,
}

impl Pool<'_> {
    pub(crate) fn is_over(&self) -> bool {
        let out_of_time = || self.options.time.is_some_and(|limit| self.watch.elapsed() >= limit);
        self.interrupted.load(Ordering::Relaxed) || out_of_time()
    }

    /// Finds the first candidate that fails with the signature and costs less than `than`.
    pub(crate) fn first(&self, variants: &[Variant<'_>], than: u64, most: u64) -> BatchResult {
        let mut counting = self.all(variants, than, most, true);
        counting.sort_by_key(|(index, _)| *index);
        let taken = counting.into_iter().next();
        let attempts = taken.as_ref().map_or(variants.len(), |(index, _)| index + 1) as u64;
        BatchResult {
            taken,
            attempts: attempts.min(most),
        }
    }

    /// Finds the cheapest acceptable candidate. Ties go to the first.
    pub(crate) fn best(&self, variants: &[Variant<'_>], than: u64, most: u64) -> BatchResult {
        let counting = self.all(variants, than, most, false);
        let taken = counting
            .into_iter()
            .min_by_key(|(index, capsule)| (cost(&capsule.size()), *index));
        BatchResult {
            taken,
            attempts: (variants.len() as u64).min(most),
        }
    }

    /// Returns the acceptable candidates. With `until_first`, those after the first may be skipped.
    fn all(&self, variants: &[Variant<'_>], than: u64, most: u64, until_first: bool) -> Vec<(usize, Capsule)> {
        let variants = &variants[..variants.len().min(usize::try_from(most).unwrap_or(usize::MAX))];
        let (next, first) = (AtomicU64::new(0), AtomicUsize::new(usize::MAX));
        let work = |sender: &SyncSender<(usize, Capsule)>| {
            while !self.is_over() {
                let index = next.fetch_add(1, Ordering::Relaxed) as usize;
                if index >= variants.len() || until_first && index > first.load(Ordering::Relaxed) {
                    return;
                }
                if let Some(capsule) = self.counts(&variants[index], than) {
                    first.fetch_min(index, Ordering::Relaxed);
                    if sender.send((index, capsule)).is_err() {
                        return;
                    }
                }
            }
        };
        let (sender, receiver) = sync_channel(variants.len().max(1));
        let mut counting = Vec::new();
        let jobs = self.options.jobs.min(variants.len()).max(1);
        threads::spread(jobs, sender, &work, || counting.extend(receiver.iter()));
        counting
    }

    /// Returns the candidate's run if it is acceptable.
    fn counts(&self, variant: &Variant<'_>, than: u64) -> Option<Capsule> {
        let fingerprint = variant.fingerprint();
        let rejected = || self.rejected.lock().expect("nothing panics under this lock");
        if rejected().get(&fingerprint).is_some_and(|cost| than <= *cost) {
            return None;
        }
        let accepted = self.tried(variant, than);
        if accepted.is_none() {
            rejected().insert(fingerprint, than);
        }
        accepted
    }

    /// Returns whether the candidate fails with the signature if no other property is checked. Most do not, and the
    /// other checks take time and could only end the run sooner.
    fn may_fail(&self, variant: &Variant<'_>, than: u64) -> bool {
        let mut alone = variant.capsule.clone();
        let property = self.signature.split('/').next();
        let properties = &mut alone.scenario.expect.properties;
        properties.retain(|name| Some(name.as_str()) == property);
        // Fresh decisions are the same whether they are recorded or not.
        let (chance, limit) = match &variant.chance {
            DecisionSource::Recorded => (&DecisionSource::Drawn, cost::limit_unrecorded(&alone, than)),
            given => (given, cost::limit(&alone, than)),
        };
        let options = RunOptions {
            limit: Some(limit),
            ..RunOptions::default()
        };
        let failure = alone.run_by(chance, variant.seed, options).failure;
        failure.is_some_and(|failure| failure.signature == self.signature)
    }

    fn tried(&self, variant: &Variant<'_>, than: u64) -> Option<Capsule> {
        if !self.may_fail(variant, than) {
            return None;
        }
        let capsule = evaluate(variant, Some(cost::limit(variant.capsule, than))).ok()?;
        let counts = capsule.signature() == Some(self.signature) && cost(&capsule.size()) < than;
        (counts && reads_back(&capsule)).then_some(capsule)
    }
}

/// Returns whether the capsule would parse from its file. Settings constrain each other and the run plan.
fn reads_back(capsule: &Capsule) -> bool {
    let scenario = &capsule.scenario;
    capsule.check().is_ok()
        && scenario::parse("shrink", &scenario.to_toml(), &[], &scenario.known).is_ok_and(|read| read == *scenario)
}
