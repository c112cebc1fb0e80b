//! Chooses the follow-ups of a default sweep of real servers.
//!
//! A call that a run makes once gets one effect, so the seeds alone leave the rare calls with untried pairs. A
//! [follow-up](squall_run::follow_up) makes the run that has met such a call again, with those pairs in its request.
//! That earlier run is its *source*, and may be a follow-up itself.
//!
//! The schedule has *slots* for follow-ups. Each is filled when the fold reaches a fixed distance before it, from the
//! outcomes up to there. So the follow-ups are the same with any number of threads, and a few can run side by side.
//! A slot for which no pair is left stays empty. The journal has this whole state, so a resumed sweep makes the same.

use super::JobOutcome;
use super::schedule::{Job, Schedule};
use serde::{Deserialize, Serialize};
use squall_engine::internal::tally::CALLS_MAX;
use squall_run::call_table::CallRow;
use squall_run::follow_up::{CallHash, CallPairs};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A slot is filled without the outcomes of this many jobs before it. More would let more follow-ups run side by side,
/// but give each source fewer.
const LAG: u64 = 4;
/// The most calls that a follow-up adds to the request of its source, and the most in a request. These bound the length
/// of a replay line.
const ADDED_CALLS_MAX: usize = 48;
const REQUEST_CALLS_MAX: usize = 96;
const SOURCES_MAX: usize = 64;

/// What a slot runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct FollowUp {
    /// The scenario and the seed.
    pub job: Job,
    /// The value of `system.follow_up`.
    #[cfg_attr(feature = "schema", schemars(with = "String"))]
    pub pairs: CallPairs,
}

/// All that decides a sweep's further follow-ups.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct FollowUps {
    /// The pairs that were tried, or that two follow-ups have missed.
    closed: CallPairs,
    /// The pairs that one has missed.
    missed: CallPairs,
    /// The runs that have met a pair which is still open, in job order.
    sources: Vec<Source>,
    /// The slots that are filled and not yet folded.
    filled: Vec<Filled>,
    /// All slots before this job are filled, or stay empty.
    pub decided: u64,
    /// The numbers of follow-ups and of empty slots that have been folded.
    pub made: u64,
    pub empty: u64,
    /// The sums of the runs so far, and of their events.
    runs: u64,
    events: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Source {
    /// Its job number.
    index: u64,
    job: Job,
    /// The pairs of its own request.
    given: CallPairs,
    /// The other pairs that it has met, as far as they are open.
    open: CallPairs,
    events: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Filled {
    /// Its job number.
    index: u64,
    follow_up: FollowUp,
    /// The job number of its source.
    source: u64,
    /// The pairs that it is made for. No other follow-up is made for them meanwhile.
    claimed: CallPairs,
}

impl FollowUps {
    /// Takes the outcome of the next job in order, which is a run of `job`.
    pub(super) fn note(&mut self, index: u64, job: Job, outcome: &JobOutcome, may_be_source: bool) {
        let mut met = CallPairs::default();
        let mut tried = CallPairs::default();
        for row in CallRow::list(&outcome.tally.activity) {
            let call = CallHash::of(&row.name);
            for (effect, count) in row.effects {
                if count > 0 { &mut tried } else { &mut met }.insert(call, effect);
            }
        }
        self.closed.extend(&tried, CALLS_MAX);
        self.runs += 1;
        self.events += outcome.tally.events;
        let has_failed = outcome.failure.is_some();
        let filled = self.filled.extract_if(.., |it| it.index == index).next();
        if let Some(Filled { source, claimed, .. }) = filled {
            self.made += 1;
            let is_in_vain = claimed.intersection(&tried).is_empty();
            if is_in_vain {
                self.closed.extend(&claimed.intersection(&self.missed), CALLS_MAX);
                self.missed.extend(&claimed, CALLS_MAX);
            }
            // The next follow-up of this source would most likely end the same way.
            if is_in_vain || has_failed {
                self.sources.retain(|it| it.index != source);
            }
        }
        if may_be_source && !has_failed {
            let given = outcome.follow_up.as_ref().map(|it| it.pairs.clone());
            let given = given.unwrap_or_default();
            let source = Source {
                index,
                job,
                // To ask again for a pair of its own request would only repeat the run.
                open: met.difference(&given),
                given,
                events: outcome.tally.events,
            };
            self.sources.push(source);
        }
        self.sources.retain_mut(|source| {
            source.open = source.open.difference(&self.closed).difference(&tried);
            !source.open.is_empty()
        });
        if self.sources.len() > SOURCES_MAX {
            // A later run that has met the same pairs adds little.
            let poorest = (0..self.sources.len())
                .rev()
                .min_by_key(|place| self.sources[*place].open.len());
            self.sources.remove(poorest.expect("there are sources"));
        }
    }

    /// Fills the slots whose turn has come, now that the jobs before `next` are folded.
    pub(super) fn fill_slots(&mut self, next: u64, schedule: &Schedule) {
        while self.decided <= next + LAG {
            if schedule.find_job(self.decided).is_none() {
                self.filled.extend(self.choose(self.decided));
            }
            self.decided += 1;
        }
    }

    /// Returns the follow-up of each slot that is filled and not yet folded.
    pub(super) fn list_filled(&self) -> BTreeMap<u64, FollowUp> {
        let filled = self.filled.iter();
        filled.map(|it| (it.index, it.follow_up.clone())).collect()
    }

    /// Returns the scenario of each run that may yet be made again.
    pub(super) fn list_scenarios(&self) -> impl Iterator<Item = usize> {
        let of_filled = self.filled.iter().map(|filled| filled.follow_up.job.scenario);
        of_filled.chain(self.sources.iter().map(|source| source.job.scenario))
    }

    /// Fills the slot `index` from the source with the most open pairs for its cost.
    fn choose(&self, index: u64) -> Option<Filled> {
        let mut taken = CallPairs::default();
        for filled in &self.filled {
            taken.extend(&filled.claimed, usize::MAX);
        }
        // A run costs its events, and a slot besides. Otherwise the shortest runs would take all slots.
        let slot_cost = self.events / self.runs.max(1) + 1;
        let mut candidates = Vec::new();
        for source in &self.sources {
            let mut added = CallPairs::default();
            added.extend(&self.find_aim(source, &taken), ADDED_CALLS_MAX);
            // With the source's own request, the run is the same until the first call with an added pair.
            let mut pairs = source.given.clone();
            pairs.extend(&added, REQUEST_CALLS_MAX);
            let claimed = pairs.intersection(&added);
            if !claimed.is_empty() {
                candidates.push((source, pairs, claimed));
            }
        }
        let (source, mut pairs, claimed) = candidates.into_iter().max_by_key(|(source, _, claimed)| {
            let worth = ((claimed.len() as u64) << 32) / (source.events + slot_cost);
            (worth, Reverse(source.index))
        })?;
        // Once the run has left its source, it may come by the calls that only others have met.
        for other in &self.sources {
            pairs.extend(&other.open.difference(&source.open), ADDED_CALLS_MAX);
        }
        Some(Filled {
            index,
            follow_up: FollowUp { job: source.job, pairs },
            source: source.index,
            claimed,
        })
    }

    /// Returns the pairs for which a follow-up of a source would be made, apart from those that are `taken`.
    fn find_aim(&self, source: &Source, taken: &CallPairs) -> CallPairs {
        let open = source.open.difference(taken);
        let others = self.sources.iter().filter(|other| other.job != source.job);
        let own = others.fold(open.clone(), |own, other| own.difference(&other.open));
        // After the first strike the run is another, and may never get to the calls that only this seed has met. So
        // those go first, unless they are few.
        if 3 * own.len() >= open.len() { own } else { open }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::tests::outcome;
    use simulator::internal::call::CallEffect::{self, Hold, Kill};

    type Calls = Vec<(&'static str, Option<CallEffect>)>;

    /// Folds `jobs` jobs of one scenario. `run` returns the calls of a job, each with the effect that has struck it.
    /// Returns the follow-ups.
    fn sweep(jobs: u64, run: fn(Job, &CallPairs) -> Calls) -> Vec<FollowUp> {
        let schedule = Schedule::new(1, &[50]).with_slots(&[0]);
        let mut state = FollowUps::default();
        let mut made = Vec::new();
        for index in 0..jobs {
            state.fill_slots(index, &schedule);
            let mut outcome = outcome(None);
            outcome.follow_up = state.list_filled().remove(&index);
            let Some(job) = outcome.find_job(index, &schedule) else {
                continue;
            };
            let pairs = outcome.follow_up.as_ref().map(|it| it.pairs.clone());
            for (name, struck) in run(job, &pairs.unwrap_or_default()) {
                let row = CallRow {
                    name: name.to_owned(),
                    made: 1,
                    answers: Vec::new(),
                    effects: Vec::from([Kill, Hold].map(|effect| (effect, u64::from(struck == Some(effect))))),
                };
                row.count(&mut outcome.tally.activity);
            }
            state.note(index, job, &outcome, true);
            made.extend(outcome.follow_up);
        }
        made
    }

    fn find_wanted(pairs: &CallPairs, name: &str) -> Option<CallEffect> {
        let mut effects = [Kill, Hold].into_iter();
        effects.find(|effect| pairs.contains(CallHash::of(name), *effect))
    }

    #[test]
    fn a_call_that_only_a_follow_up_meets_is_followed_up_with_the_strike_that_led_to_it() {
        let made = sweep(90, |job, pairs| match find_wanted(pairs, "save") {
            _ if job.seed_index != 3 => Vec::new(),
            Some(Kill) => vec![("save", Some(Kill)), ("repair", find_wanted(pairs, "repair"))],
            other => vec![("save", other)],
        });
        let mut strikes = Vec::from_iter(
            made.iter()
                .map(|it| ["save", "repair"].map(|name| find_wanted(&it.pairs, name))),
        );
        strikes.sort_unstable();
        let after_kill = [None, Some(Kill), Some(Hold)].map(|repair| [Some(Kill), repair]);
        assert_eq!(
            (&strikes[..3], strikes[3][0], strikes.len()),
            (&after_kill[..], Some(Hold), 4)
        );
        assert!(made.iter().all(|it| it.job.seed_index == 3));
    }

    #[test]
    fn pairs_that_every_run_meets_and_none_can_try_are_given_up() {
        assert_eq!(sweep(300, |_, _| vec![("save", None)]).len(), 2);
    }
}
