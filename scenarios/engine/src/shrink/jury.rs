//! Runs a candidate, and decides whether the search may go on from it.
//!
//! A candidate is an edited copy of a capsule, which is a failing run as data. It is *acceptable* if it is cheap
//! enough, is within the [`Limits`], and its failure has the same *signature* (`property/rule`) as the original.
//!
//! Every candidate runs from the start. Going on from a copy of an earlier run would gain little: the slow systems are
//! programs, which cannot be copied in the middle of a run, and the edits that gain most change the beginning.

use super::change::{end_of, leave_time_for_strikes, trim_fault_phase};
use super::cost::{self, Measure};
use super::limits::Limits;
use crate::capsule::{Capsule, Marks, Recorded, ScheduledFault, Size, space_marks};
use simulator::{DecisionSource, FaultAction};
use squall_run::run::{RunOptions, SizeLimit};
use squall_run::timetable::Timetable;
use squall_scenario::scenario::{self, Scenario};
use std::num::NonZeroU64;
use std::sync::Arc;

/// A short run of real servers may get this many events longer, as when its failure moves into the recovery.
const SPARE_EVENTS: u64 = 2_000;

/// A candidate, and where its decisions come from. Those are the outcomes of random draws, such as a message's delay.
#[derive(Clone, Debug)]
pub(super) struct Variant {
    capsule: Capsule,
    source: DecisionSource,
    seed: u64,
}

impl Variant {
    pub(super) fn new(capsule: Capsule, source: DecisionSource, seed: u64) -> Self {
        Self { capsule, source, seed }
    }

    /// Runs the capsule exactly as a replay does.
    pub(super) fn unchanged(capsule: Capsule) -> Self {
        let source = DecisionSource::Given(Arc::clone(&capsule.run_plan.decisions));
        Self::new(capsule, source, 0)
    }

    /// Uses the capsule's own decisions, except for those that an edit has made impossible.
    pub(super) fn own(capsule: Capsule, limits: &Limits) -> Self {
        let source = DecisionSource::Proposed(limits.propose_decisions(&capsule));
        Self::new(capsule, source, 0)
    }

    /// Draws new decisions from `seed`.
    pub(super) fn fresh(capsule: Capsule, seed: u64) -> Self {
        Self::new(capsule, DecisionSource::Recorded, seed)
    }
}

/// One run that the search wants.
pub(super) struct Attempt {
    pub variant: Variant,
    pub cost_to_beat: u64,
    /// The size of the capsule that it was made from.
    pub before: Size,
}

/// The record of a run that has failed.
#[derive(Clone)]
pub(super) struct FailingRun {
    /// It has only what actually happened.
    pub capsule: Capsule,
    pub timetable: Arc<Timetable>,
    /// Whether the digest and the marks are those of a replay. A fault that was skipped is an event of the run, but is
    /// not in the capsule.
    pub is_exact: bool,
}

/// Runs a candidate within `limit`.
///
/// # Errors
/// Returns `Err(None)` if the run passes, or the failure message if it aborts or is abandoned.
pub(super) fn evaluate(variant: Variant, limit: Option<SizeLimit>) -> Result<FailingRun, Option<String>> {
    // There may be no time to run the result again, so each candidate takes its own marks.
    let every = space_marks(variant.capsule.outcome.events);
    let options = RunOptions {
        run_plan: true,
        limit,
        marks: NonZeroU64::new(every),
        ..RunOptions::default()
    };
    let mut report = variant.capsule.run_by(&variant.source, variant.seed, options);
    let Some(failure) = &report.failure else {
        return Err(None);
    };
    let Some(run_plan) = report.run_plan.take() else {
        return Err(Some(failure.message.clone()));
    };
    let end = report.end.0.min(variant.capsule.scenario.time.chaos_ns);
    let due = variant.capsule.run_plan.faults.iter().filter(|fault| fault.at.0 <= end);
    // A strike is no event, so it does not matter from when it has waited.
    let is_event = |fault: &&ScheduledFault| !matches!(fault.action, FaultAction::Call(_));
    Ok(FailingRun {
        is_exact: due.filter(is_event).eq(run_plan.faults.iter().filter(is_event)),
        timetable: Arc::new(std::mem::take(&mut report.timetable)),
        capsule: Capsule {
            run_plan: *run_plan,
            outcome: Recorded {
                marks: Marks::of(&report, every),
                ..Recorded::of(&report)
            },
            ..variant.capsule
        },
    })
}

/// Decides which candidates are acceptable. The threads share it, and may outlive the search.
pub(super) struct Jury {
    pub signature: String,
    pub limits: Arc<Limits>,
    pub measure: Measure,
    /// The events of the given run. A stall may get busier while it is shrunk, but not beyond these.
    pub events_max: u64,
    /// Whether a candidate with fresh decisions first gets a cheaper trial run.
    pub has_trials: bool,
}

impl Jury {
    /// Returns the candidate's recorded run if it is acceptable. The run stops once it cannot beat the cost. `known`
    /// is the scenario of the capsule that it was made from, which reads back from its file.
    pub(super) fn judge(&self, attempt: Attempt, known: &Scenario) -> Option<FailingRun> {
        let mut variant = attempt.variant;
        let cost_to_beat = attempt.cost_to_beat;
        self.limits.keep_deadline(&mut variant.capsule);
        // A run with given decisions records them anyway, and succeeds too often to be made twice.
        if self.has_trials && variant.source == DecisionSource::Recorded && !self.may_fail(&mut variant, cost_to_beat) {
            return None;
        }
        let limit = match self.measure {
            Measure::Events => cost::limit(&variant.capsule, cost_to_beat),
            // Events do not count, but a run that has far more of them is no gain.
            Measure::Plan => SizeLimit {
                events: 2 * attempt.before.events + SPARE_EVENTS,
                per_fault: 0,
            },
        };
        let mut run = evaluate(variant, Some(limit)).ok()?;
        trim_fault_phase(&mut run.capsule);
        if !leave_time_for_strikes(&mut run.capsule, known.time.chaos_ns) {
            return None;
        }
        // Some timers of a run are a share of `time.settle`.
        run.is_exact &= !self.limits.keep_deadline(&mut run.capsule);
        let capsule = &run.capsule;
        let is_acceptable = capsule.signature() == Some(&*self.signature)
            && self.measure.cost(capsule) < cost_to_beat
            && (self.measure == Measure::Events || capsule.size().faults <= attempt.before.faults)
            && (!is_stall(&self.signature) || capsule.size().events <= self.events_max)
            && self.limits.admits(capsule, end_of(capsule))
            && capsule.check().is_ok()
            && (capsule.scenario == *known || parses_back(&capsule.scenario));
        is_acceptable.then_some(run)
    }

    /// Returns whether the candidate fails with the signature if no other property is checked. Most do not, and the
    /// other checks take time and could only end the run sooner. The variant is left as it was.
    fn may_fail(&self, variant: &mut Variant, cost_to_beat: u64) -> bool {
        let Variant { capsule, seed, .. } = variant;
        let property = self.signature.split('/').next();
        let all = std::mem::take(&mut capsule.scenario.expect.properties);
        let alone = all.iter().filter(|name| Some(name.as_str()) == property);
        capsule.scenario.expect.properties = alone.cloned().collect();
        let options = RunOptions {
            limit: Some(cost::limit_unrecorded(capsule, cost_to_beat)),
            ..RunOptions::default()
        };
        // A seed draws the same decisions whether they are recorded or not, so this trial saves the recording.
        let failure = capsule.run_by(&DecisionSource::Drawn, *seed, options).failure;
        capsule.scenario.expect.properties = all;
        failure.is_some_and(|failure| failure.signature == self.signature)
    }
}

/// Returns whether a failure is that the cluster does not recover, makes no progress, or leaves a follower behind.
pub(super) fn is_stall(signature: &str) -> bool {
    use squall_base::names::{CATCH_UP, PROGRESS, RECOVERS};
    matches!(signature.split('/').next(), Some(RECOVERS | PROGRESS | CATCH_UP))
}

/// Returns whether the capsule would parse from its file. Settings constrain each other and the run plan.
pub(super) fn reads_back(capsule: &Capsule) -> bool {
    capsule.check().is_ok() && parses_back(&capsule.scenario)
}

fn parses_back(scenario: &Scenario) -> bool {
    scenario::parse("shrink", &scenario.to_toml(), &[], &scenario.known).is_ok_and(|read| read == *scenario)
}
