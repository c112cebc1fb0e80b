//! Decides what some runs amount to. The commands and tests that make runs ask [`judge`], and take their headline,
//! their exit code and their status in reports from the answer.
//!
//! The callers only collect [`Evidence`]. Where they are meant to differ, they name a [`Policy`]. Whether a single run
//! has failed is decided before, by its properties and by [`crate::expectation::judged`].
//!
//! A trace carries the verdict to `explain` and `view`. The commands `check`, `bugs` and `diff` have rules of their
//! own. `squall/tests/cli/verdicts.rs` holds the callers to one table.

use crate::account::{self, Omission};
use crate::expectation;
use crate::tally::Tally;
use simulator::trace::format::TraceFooter;
use squall_base::exit;
use squall_run::run::RunReport;
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::scenario::Scenario;

/// What is known of some runs. The default is that nothing is wrong with them.
#[derive(Clone, Debug, Default)]
pub struct Evidence<'a> {
    /// The scenarios that were to be tested.
    pub scenarios: &'a [Scenario],
    /// The totals of each scenario's runs.
    pub tallies: &'a [Tally],
    /// The kinds of the failures, whether of new runs or of retried ones.
    pub failures: Vec<FailureKind>,
    /// Whether one of those is a cluster that has not booted.
    pub has_failed_boot: bool,
    /// Whether a capsule that must go on failing has not.
    pub has_lost_failure: bool,
    /// The runs that a time limit or a signal has cut off.
    pub unfinished: Vec<CutOff>,
    /// Whether something that had to run has not: a shard, or the retry of an open failure.
    pub is_part_missing: bool,
    /// The exit code of the signal that ended the runs, if one did.
    pub signal: Option<u8>,
}

impl<'a> Evidence<'a> {
    /// Begins with the totals of some scenarios. There is one tally for each.
    pub fn of(scenarios: &'a [Scenario], tallies: &'a [Tally]) -> Self {
        Self {
            scenarios,
            tallies,
            ..Self::default()
        }
    }

    /// Adds the failure of a run.
    pub fn add_failure(&mut self, failure: &Failure) {
        self.failures.push(failure.kind);
        self.has_failed_boot |= failure.is_failed_boot();
    }
}

/// What to think of a run that was cut off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutOff {
    /// It was making progress, like any run that happens to be under way when the time is up.
    Harmless,
    /// It may have been stuck or stalled, and so about to fail.
    Suspect,
}

/// The intended differences between the callers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    /// Every scenario must have run, and must have exercised what it sets out to: `sweep`, `merge`, the queue and
    /// `check!`.
    Sweep,
    /// One part of a sweep. Another part may have exercised what this one has not, so that is left to the merge. A
    /// missed goal still counts, since it is reported only if there were runs enough to tell.
    Shard,
    /// `explore` and a campaign's night choose among the scenarios, and may leave some out.
    Search,
    /// A `Sim` names its faults without rates, and its clients may be done in an instant. So some fault must strike.
    Script,
    /// `run`, `replay` and retries make particular runs. Those are no sample of a scenario, and need cover nothing.
    Particular,
}

/// What some runs amount to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judgement {
    /// Nothing failed, and enough was tested.
    Passed,
    /// Something failed. This is the gravest kind, which is never [`FailureKind::Inconclusive`].
    Failed(FailureKind),
    /// A capsule that must go on failing has not.
    NotReproduced,
    /// Nothing failed, but that proves too little.
    Inconclusive(Doubt),
    /// A signal ended the runs. This is its exit code.
    Interrupted(u8),
}

/// The first reason why runs without a failure are no pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// A run ended without a verdict, for example at a limit, or at something that cannot be simulated.
    RunWithoutVerdict,
    /// The runs have left something out. [`list_omissions`] says what.
    Omission,
    /// A run that was cut off might have failed.
    Unfinished,
    /// Something that had to run has not.
    MissingPart,
    /// A cluster has not booted. That is most likely a mistake in its system file, and has the exit code of one.
    FailedBoot,
}

impl Judgement {
    /// Returns the word that heads the result.
    pub fn headline(self) -> &'static str {
        exit::headline(self.exit_code())
    }

    /// Returns the value of `verdict` in JSON.
    pub fn status(self) -> &'static str {
        match self {
            Self::Passed => "pass",
            Self::Failed(_) | Self::NotReproduced => "fail",
            Self::Inconclusive(_) => "incomplete",
            Self::Interrupted(_) => "interrupted",
        }
    }

    /// Returns the exit code of the process.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Passed => exit::PASSED,
            Self::Failed(kind) => kind.exit_code(),
            Self::NotReproduced => exit::NOT_REPRODUCED,
            Self::Inconclusive(Doubt::FailedBoot) => exit::BAD_FILE,
            Self::Inconclusive(_) => FailureKind::Inconclusive.exit_code(),
            Self::Interrupted(code) => code,
        }
    }

    /// Judges one particular run, given its failure if it has one.
    pub fn of_run(failure: Option<FailureKind>) -> Self {
        let evidence = Evidence {
            failures: failure.into_iter().collect(),
            ..Evidence::default()
        };
        judge(&evidence, Policy::Particular)
    }

    /// Like [`of_run`](Self::of_run), but tells a failed boot from other runs without a verdict.
    pub fn of_failure(failure: Option<&Failure>) -> Self {
        let mut evidence = Evidence::default();
        if let Some(failure) = failure {
            evidence.add_failure(failure);
        }
        judge(&evidence, Policy::Particular)
    }
}

/// Returns the footer for the trace of a run of `scenario`, with the verdict that its story and its page then show.
pub fn judge_trace(scenario: &Scenario, report: &RunReport) -> TraceFooter {
    let failure = expectation::judged(scenario, report.failure.clone());
    write_footer(report, Judgement::of_failure(failure.as_ref()).exit_code())
}

/// Like [`judge_trace`], for a run that has been judged already.
pub fn write_footer(report: &RunReport, exit_code: u8) -> TraceFooter {
    let mut footer = report.trace_footer();
    footer.counts.insert(exit::IN_TRACE.to_owned(), exit_code.into());
    footer
}

/// Decides what the evidence amounts to. The first rule that applies wins.
pub fn judge(evidence: &Evidence<'_>, policy: Policy) -> Judgement {
    // A shell's loop must stop at Ctrl-C, whatever was found until then. The failures are reported all the same.
    if let Some(code) = evidence.signal {
        return Judgement::Interrupted(code);
    }
    match evidence.failures.iter().max() {
        Some(FailureKind::Inconclusive) if evidence.has_failed_boot => {
            return Judgement::Inconclusive(Doubt::FailedBoot);
        }
        Some(FailureKind::Inconclusive) => return Judgement::Inconclusive(Doubt::RunWithoutVerdict),
        Some(gravest) => return Judgement::Failed(*gravest),
        None => {}
    }
    if evidence.has_lost_failure {
        Judgement::NotReproduced
    } else if !list_omissions(evidence, policy).is_empty() {
        Judgement::Inconclusive(Doubt::Omission)
    } else if needs_unfinished_runs(evidence, policy) {
        Judgement::Inconclusive(Doubt::Unfinished)
    } else if evidence.is_part_missing {
        Judgement::Inconclusive(Doubt::MissingPart)
    } else {
        Judgement::Passed
    }
}

/// Returns whether a run that was cut off could change a pass: it is suspect, or it may have been all there was.
fn needs_unfinished_runs(evidence: &Evidence<'_>, policy: Policy) -> bool {
    let mut tallies = evidence.tallies.iter();
    let lacks_runs = match policy {
        Policy::Search => tallies.all(|tally| tally.runs == 0),
        _ => tallies.any(|tally| tally.runs == 0),
    };
    let mut unfinished = evidence.unfinished.iter();
    unfinished.any(|run| *run == CutOff::Suspect || lacks_runs)
}

/// Returns what the runs have left out, although `policy` asks for it and chance does not explain it.
pub fn list_omissions(evidence: &Evidence<'_>, policy: Policy) -> Vec<Omission> {
    if policy == Policy::Particular {
        return Vec::new();
    }
    let Evidence { scenarios, tallies, .. } = *evidence;
    // A failing run ends early, and so exercises less. And a sweep that stops at a failure leaves scenarios out.
    let is_whole = evidence.failures.is_empty() && policy != Policy::Shard;
    let mut omissions = Vec::new();
    if is_whole {
        omissions.extend(account::find_omissions(scenarios, tallies));
    }
    for (index, (scenario, tally)) in scenarios.iter().zip(tallies).enumerate() {
        let missed_goals = expectation::coverage(scenario, tally).findings;
        omissions.extend(missed_goals.into_iter().map(|failure| Omission {
            scenario: index,
            failure,
        }));
    }
    if is_whole && policy == Policy::Script {
        omissions.extend(account::find_unstruck(tallies));
    }
    // A signal or a missing part is the reason why a scenario has had no run, and is reported in its place.
    let was_to_run_all = policy != Policy::Search && evidence.signal.is_none() && !evidence.is_part_missing;
    if is_whole && was_to_run_all {
        omissions.extend(account::find_unrun_scenarios(scenarios, tallies));
    }
    omissions
}
