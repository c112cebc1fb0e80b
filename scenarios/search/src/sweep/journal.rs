//! The journal that lets a killed sweep be resumed.
//!
//! Records are deltas: [`Record::Progressed`] holds the results of a range of consecutive jobs, and [`Record::Early`]
//! holds one out-of-order result. Applying them with [`SweepState::add`] restores the sweep's state. Jobs that were in
//! progress run again, and since runs are deterministic, the final report matches that of an uninterrupted sweep.
//!
//! A *job* is one seed of one scenario, and a *tally* is the counters of some runs. A *group* is the runs that failed
//! with one *signature*, the name of a failure.

use super::follow_ups::{FollowUp, FollowUps};
use super::variants::Variant;
use super::{Group, JobOutcome, SweepReport, SweepState, has_reached_max_fail, named_counts};
use serde::{Deserialize, Serialize};
use simulator::{Exposure, FaultClass};
use squall_engine::internal::pairs::Pairs;
use squall_engine::internal::tally::{Recoveries, Tally};
use squall_run::situations::{Situation, Situations};
use squall_run::verdict::Failure;
use std::collections::BTreeMap;

/// One line of a journal.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Record {
    /// The results of a range of consecutive jobs.
    Progressed(Progressed),
    /// A failed job, recorded out of order because it had to wait for earlier jobs.
    Early(Box<Early>),
    /// The sweep finished normally.
    End(Took),
}

impl Record {
    /// Returns whether the record contains a failure that is about to be reported.
    pub fn is_finding(&self) -> bool {
        match self {
            Self::Progressed(range) => !range.first.is_empty(),
            Self::Early(_) => true,
            Self::End(_) => false,
        }
    }

    /// Summarizes a whole sweep in one record. Groups without a seed are omitted: they are findings about the sweep as
    /// a whole, such as a fault that never fired, and follow from the counts.
    pub fn of(report: &SweepReport) -> Self {
        let ran = report.scenarios.iter().enumerate().filter(|(_, tally)| tally.runs > 0);
        let found = Vec::from_iter(report.groups.iter().filter(|group| group.seed.is_some()).cloned());
        let range = UnsavedProgress {
            from: 0,
            tallies: ran.map(|(scenario, tally)| (scenario, tally.clone())).collect(),
            first: found.clone(),
            failed: found,
        };
        range.into_record(report.scenarios.iter().map(|tally| tally.runs).sum(), None)
    }

    /// Drops counters that this version does not know, so that a record from a different version remains usable.
    #[must_use]
    pub fn without_unknown_counters(mut self) -> Self {
        if let Self::Progressed(range) = &mut self {
            for (_, counted) in &mut range.tallies {
                for counts in [&mut counted.faults, &mut counted.runs_with_fault] {
                    counts.retain(|name, _| FaultClass::from_name(name).is_some());
                }
                for counts in [&mut counted.situations, &mut counted.runs_with_situation] {
                    counts.retain(|name, _| Situation::from_name(name).is_some());
                }
            }
        }
        self
    }
}

/// The time that a sweep took since it was started or resumed.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Took {
    /// Wall time, in milliseconds.
    pub wall_ms: u64,
    /// CPU time, in milliseconds; null if the OS does not report it.
    pub cpu_ms: Option<u64>,
    /// Whether the times cover all runs, meaning that the sweep was never resumed.
    pub is_whole: bool,
}

/// The results of a range of consecutive jobs.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Progressed {
    /// The first job in the range.
    from: u64,
    /// The end of the range (exclusive).
    to: u64,
    /// The counters of each scenario that ran, by scenario index.
    tallies: Vec<(usize, Counted)>,
    /// How many runs failed, by signature.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    failed: BTreeMap<String, u64>,
    /// The first failure with each new signature.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    first: Vec<Group>,
    /// The scenario index and the seed of each run that failed, by signature. Releases up to be3b190 lack this.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    seeds: BTreeMap<String, Vec<(usize, u64)>>,
    /// The first run with each small number in the line of its failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    variants: Vec<Variant>,
    /// What decides the further follow-ups at the end of the range, if the sweep makes any. This is no stable format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<serde_json::Value>"))]
    follow_ups: Option<Box<FollowUps>>,
}

/// Accumulates the results of a range of jobs for the next record.
#[derive(Debug, Default)]
pub(super) struct UnsavedProgress {
    from: u64,
    tallies: BTreeMap<usize, Tally>,
    /// The runs of this range that have failed.
    failed: Vec<Group>,
    first: Vec<Group>,
}

impl UnsavedProgress {
    /// Starts an empty range at `job`.
    pub(crate) fn from(job: u64) -> Self {
        Self {
            from: job,
            ..Self::default()
        }
    }

    pub(crate) fn count(&mut self, scenario: usize, tally: &Tally) {
        self.tallies.entry(scenario).or_default().merge(tally);
    }

    pub(crate) fn failed(&mut self, run: Group) {
        run.add_to(&mut self.failed);
    }

    pub(crate) fn found(&mut self, group: &Group) {
        self.first.push(group.clone());
    }

    /// Returns the record for the jobs before `to` and starts a new range. Returns `None` if the range is empty.
    pub(crate) fn take(&mut self, to: u64, follow_ups: Option<&FollowUps>) -> Option<Record> {
        (to != self.from).then(|| std::mem::replace(self, Self::from(to)).into_record(to, follow_ups))
    }

    fn into_record(self, to: u64, follow_ups: Option<&FollowUps>) -> Record {
        let tallies = self
            .tallies
            .iter()
            .map(|(scenario, tally)| (*scenario, Counted::of(tally)));
        let mut range = Progressed {
            from: self.from,
            to,
            tallies: tallies.collect(),
            failed: BTreeMap::new(),
            first: self.first,
            seeds: BTreeMap::new(),
            variants: Vec::new(),
            follow_ups: follow_ups.cloned().map(Box::new),
        };
        for group in self.failed {
            range.failed.insert(group.failure.signature.clone(), group.count);
            range.variants.extend(group.variants.0);
            if !group.seeds.is_empty() {
                range.seeds.insert(group.failure.signature, group.seeds);
            }
        }
        Record::Progressed(range)
    }
}

/// The result of a job that finished out of order.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Early {
    /// The job number.
    index: u64,
    /// The run's counters.
    tally: Counted,
    /// The run's failure, if any.
    failure: Option<Failure>,
    /// What has run, if it was a follow-up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    follow_up: Option<FollowUp>,
}

impl Early {
    pub(super) fn new(index: u64, outcome: &JobOutcome) -> Self {
        Self {
            index,
            tally: Counted::of(&outcome.tally),
            failure: outcome.failure.clone(),
            follow_up: outcome.follow_up.clone(),
        }
    }

    /// Returns the job number and outcome, or `None` if a counter is unknown to this version.
    pub(super) fn outcome(self) -> Option<(u64, JobOutcome)> {
        let outcome = JobOutcome {
            tally: self.tally.tally()?,
            failure: self.failure,
            follow_up: self.follow_up,
        };
        Some((self.index, outcome))
    }
}

/// The serialized form of a [`Tally`]. Counters are keyed by name, and zeros are omitted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Counted {
    runs: u64,
    failed: u64,
    verified: u64,
    events: u64,
    simulated_ns: u64,
    operations: u64,
    unknown_outcomes: u64,
    committed: u64,
    digests: u64,
    faults: BTreeMap<String, u64>,
    skipped: [u64; 2],
    undetected: [u64; 2],
    situations: BTreeMap<String, u64>,
    slowest: [u64; 4],
    #[serde(default)]
    recoveries: [Recoveries; 4],
    runs_with_fault: BTreeMap<String, u64>,
    runs_with_situation: BTreeMap<String, u64>,
    runs_with_effect: Vec<u64>,
    /// What the runs have exercised beside the classes of faults, such as `tried/cas`.
    #[serde(default)]
    activity: BTreeMap<String, u64>,
    // Older ledgers have a different table under `pairs`, which is ignored.
    #[serde(default, rename = "pair_counts")]
    pairs: Pairs,
}

/// Returns the counts that are not zero, by the name of their class of fault.
fn encode_faults(exposure: &Exposure) -> BTreeMap<String, u64> {
    let fired = exposure.iter().filter(|(_, count)| *count > 0);
    fired.map(|(class, count)| (class.name().to_owned(), count)).collect()
}

/// The inverse of [`encode_faults`]. Returns `None` if this version does not know a name.
fn decode_faults(faults: &BTreeMap<String, u64>, skipped: u64, undetected: u64) -> Option<Exposure> {
    let mut counts = Vec::new();
    for (name, count) in faults {
        counts.push((FaultClass::from_name(name)?, *count));
    }
    Some(Exposure::of(counts, skipped, undetected))
}

/// Returns the counts that are not zero, by the name of their situation.
fn encode_situations(situations: &Situations) -> BTreeMap<String, u64> {
    let reached = situations.iter().filter(|(_, count)| *count > 0);
    reached
        .map(|(situation, count)| (situation.name().to_owned(), count))
        .collect()
}

/// The inverse of [`encode_situations`]. Returns `None` if this version does not know a name.
fn decode_situations(reached: &BTreeMap<String, u64>) -> Option<Situations> {
    let mut situations = Situations::default();
    for (name, count) in reached {
        situations.reached(Situation::from_name(name)?, *count);
    }
    Some(situations)
}

impl Counted {
    /// Converts a tally to its stored form. A tally counts faults twice: `exposure` says how often each occurred, and
    /// `runs_with_fault` in how many runs. `skipped` and `undetected` hold one number from each, in that order.
    fn of(tally: &Tally) -> Self {
        Self {
            runs: tally.runs,
            failed: tally.failed,
            verified: tally.verified,
            events: tally.events,
            simulated_ns: u64::try_from(tally.simulated_ns).unwrap_or(u64::MAX),
            operations: tally.operations,
            unknown_outcomes: tally.unknown_outcomes,
            committed: tally.committed,
            digests: tally.digests,
            faults: encode_faults(&tally.exposure),
            skipped: [tally.exposure.skipped(), tally.runs_with_fault.skipped()],
            undetected: [tally.exposure.undetected(), tally.runs_with_fault.undetected()],
            situations: encode_situations(&tally.situations),
            slowest: tally.slowest,
            recoveries: tally.recoveries,
            runs_with_fault: encode_faults(&tally.runs_with_fault),
            runs_with_situation: encode_situations(&tally.runs_with_situation),
            runs_with_effect: tally.runs_with_effect.clone(),
            activity: named_counts::encode(tally),
            pairs: tally.pairs.clone(),
        }
    }

    /// Restores the tally, or returns `None` if a counter has a name that this version does not know.
    fn tally(&self) -> Option<Tally> {
        let [skipped, runs_with_skipped] = self.skipped;
        let [undetected, runs_with_undetected] = self.undetected;
        let mut tally = Tally {
            runs: self.runs,
            failed: self.failed,
            verified: self.verified,
            events: self.events,
            simulated_ns: self.simulated_ns.into(),
            operations: self.operations,
            unknown_outcomes: self.unknown_outcomes,
            committed: self.committed,
            digests: self.digests,
            exposure: decode_faults(&self.faults, skipped, undetected)?,
            situations: decode_situations(&self.situations)?,
            slowest: self.slowest,
            recoveries: self.recoveries,
            runs_with_fault: decode_faults(&self.runs_with_fault, runs_with_skipped, runs_with_undetected)?,
            runs_with_situation: decode_situations(&self.runs_with_situation)?,
            runs_with_effect: self.runs_with_effect.clone(),
            pairs: self.pairs.clone(),
            ..Tally::default()
        };
        named_counts::decode(&self.activity, &mut tally);
        Some(tally)
    }
}

/// The reason that a record cannot follow the previous ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Gap {
    /// Jobs are missing or duplicated.
    #[error("the record starts at run {from}, but the previous ones end at {next}")]
    Jobs {
        /// The job at which the record starts.
        from: u64,
        /// The job at which it should start.
        next: u64,
    },
    /// The record has an index or name that is unknown to this sweep.
    #[error("the record counts something unknown to this sweep; if it is of another system, use that one's program")]
    Unknown,
}

impl SweepState {
    /// Applies a journal record.
    ///
    /// # Errors
    /// Returns an error if the record does not follow the previous ones.
    pub fn add(&mut self, record: Record) -> Result<(), Gap> {
        match record {
            // It holds only times, which are no part of the state.
            Record::End(_) => Ok(()),
            Record::Early(early) => {
                let (index, outcome) = early.outcome().ok_or(Gap::Unknown)?;
                let job = outcome.find_job(index, &self.schedule).ok_or(Gap::Unknown)?;
                if job.scenario >= self.tallies.len() {
                    return Err(Gap::Unknown);
                }
                // The jobs before `next` have been counted already, as part of a range.
                if index >= self.next {
                    self.early.insert(index, outcome);
                }
                Ok(())
            }
            Record::Progressed(range) => self.add_range(range),
        }
    }

    /// Adds the results of a range of jobs, which must begin where the last range ended.
    fn add_range(&mut self, range: Progressed) -> Result<(), Gap> {
        if range.from != self.next || range.to <= range.from {
            return Err(Gap::Jobs {
                from: range.from,
                next: self.next,
            });
        }
        for (scenario, counted) in &range.tallies {
            let tally = self.tallies.get_mut(*scenario).ok_or(Gap::Unknown)?;
            tally.merge(&counted.tally().ok_or(Gap::Unknown)?);
        }
        let of_seeds = range.seeds.values().flatten().map(|(scenario, _)| *scenario);
        let of_variants = range.variants.iter().map(|variant| variant.scenario);
        let of_groups = range.first.iter().map(|group| group.scenario);
        let mut scenarios = of_seeds.chain(of_variants).chain(of_groups);
        if scenarios.any(|scenario| scenario >= self.tallies.len()) {
            return Err(Gap::Unknown);
        }
        for group in range.first {
            // A release has recorded only the first seed of each signature.
            let first_run = group.to_first_run().filter(|_| range.seeds.is_empty());
            // The next loop counts all failed runs, including this first one.
            self.groups.push(Group {
                count: 0,
                ..first_run.unwrap_or_else(|| group.without_seeds())
            });
        }
        for (signature, count) in range.failed {
            self.find_group(&signature)?.count += count;
        }
        for (signature, seeds) in range.seeds {
            self.find_group(&signature)?.seeds.extend(seeds);
        }
        for variant in range.variants {
            self.find_group(&variant.signature)?.variants.insert(variant);
        }
        if let Some(follow_ups) = range.follow_ups {
            if !follow_ups
                .list_scenarios()
                .all(|it| self.schedule.is_followed(it) && it < self.tallies.len())
            {
                return Err(Gap::Unknown);
            }
            self.follow_ups = *follow_ups;
        }
        self.next = range.to;
        // The range's counts include those of its jobs that were recorded out of order before.
        self.early.retain(|index, _| *index >= range.to);
        Ok(())
    }

    fn find_group(&mut self, signature: &str) -> Result<&mut Group, Gap> {
        let mut groups = self.groups.iter_mut();
        groups
            .find(|group| group.failure.signature == signature)
            .ok_or(Gap::Unknown)
    }

    /// Returns whether the failure limit has been reached.
    pub fn is_over(&self, max_fail: usize) -> bool {
        has_reached_max_fail(&self.groups, max_fail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::tests::{outcome, plan};
    use crate::sweep::{Seeds, Sweep, SweepObserver, SweepProgress, SweepReport, resume, sweep};
    use raft_kv::find;
    use squall_scenario::scenario::{Scenario, parse};
    use std::sync::atomic::AtomicBool;

    /// Saves records as text.
    #[derive(Default)]
    struct Keeper {
        lines: Vec<String>,
        told: Vec<String>,
    }

    impl SweepObserver for Keeper {
        fn progress(&mut self, _: &SweepProgress) {}
        fn found(&mut self, group: &Group) {
            self.told.push(group.failure.signature.clone());
        }
        fn keep(&mut self, record: &Record) {
            self.lines.push(serde_json::to_string(record).unwrap());
        }
    }

    fn same(one: &SweepReport, other: &SweepReport) {
        assert_eq!(format!("{:?}", one.scenarios), format!("{:?}", other.scenarios));
        assert_eq!(one.groups, other.groups);
        assert_eq!(one.stopped_early, other.stopped_early);
    }

    #[test]
    fn a_sweep_that_goes_on_from_its_records_comes_to_the_same() {
        let load = |name: &str| parse(name, find(name).unwrap().text, &[], &raft_kv::known()).unwrap();
        let scenarios: [Scenario; 2] = [load("calm"), load("leader-isolation")];
        let plan = Sweep {
            bug: Some(raft_kv::bug("L2").unwrap()),
            jobs: 2,
            max_fail: 0,
            verify_every: 10,
            ..plan(&scenarios, Seeds::Range { first: 0, count: 4 })
        };
        let never = AtomicBool::new(false);
        let mut all = Keeper::default();
        let whole = sweep(&plan, &never, &mut all);
        assert!(!whole.groups.is_empty() && all.lines.len() > 1, "{:?}", all.lines);
        for kept in 0..=all.lines.len() {
            let mut begun = SweepState::new(2);
            for line in &all.lines[..kept] {
                begun.add(serde_json::from_str(line).unwrap()).unwrap();
            }
            same(&whole, &resume(&plan, begun, &never, &mut Keeper::default()));
        }
        // Record boundaries depend on the machine, but a later record is never valid on its own.
        let alone = |line: &String| SweepState::new(2).add(serde_json::from_str(line).unwrap());
        let gaps = all
            .lines
            .iter()
            .filter(|line| matches!(alone(line), Err(Gap::Jobs { next: 0, .. })));
        assert!(gaps.count() > 0, "{:#?}", all.lines);
    }

    #[test]
    fn what_is_known_early_is_not_run_again_and_counts_in_its_turn() {
        let scenarios = [parse("calm", find("calm").unwrap().text, &[], &raft_kv::known()).unwrap()];
        let plan = Sweep {
            max_fail: 0,
            ..plan(&scenarios, Seeds::Range { first: 0, count: 6 })
        };
        // This failure is made up, so it can only come from the record.
        let outcome = outcome(Some("q"));
        let mut begun = SweepState::new(1);
        begun.add(Record::Early(Box::new(Early::new(4, &outcome)))).unwrap();
        let never = AtomicBool::new(false);
        let mut keeper = Keeper::default();
        let report = resume(&plan, begun, &never, &mut keeper);
        assert_eq!((report.scenarios[0].runs, report.scenarios[0].failed), (6, 1));
        assert_eq!((report.groups.len(), report.groups[0].seed), (1, Some(4)));
        assert_eq!(keeper.told, Vec::<String>::new(), "somebody was told before");
    }
}
