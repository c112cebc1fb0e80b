//! Checks whether a capsule's run ended as expected, and reports it to CI. Shared by `replay` and `corpus verify`.

use crate::ci::{Case, CaseFailure};
use squall_engine::internal::capsule::{Capsule, Comparison, Expectation, Outcome};
use squall_engine::internal::judge::Evidence;
use squall_run::verdict::{Failure, FailureKind};

/// How a capsule's run must end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExpectedOutcome {
    /// With the capsule's failure.
    Fail,
    /// Without a failure.
    Pass,
    /// With the capsule's digest: every event is the same.
    Same,
}

impl From<Expectation> for ExpectedOutcome {
    fn from(verdict: Expectation) -> Self {
        match verdict {
            Expectation::Fail => Self::Fail,
            Expectation::Pass => Self::Pass,
        }
    }
}

impl ExpectedOutcome {
    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Fail => "fail",
            Self::Pass => "pass",
            Self::Same => "same",
        }
    }

    /// Returns how a run has missed this expectation, or `None` if it met it.
    pub fn missed(self, comparison: &Comparison, ended: Option<&Failure>) -> Option<Miss> {
        match self {
            Self::Pass => ended.cloned().map(Miss::Failed),
            Self::Fail if comparison.outcome == Outcome::Reproduced && ended.is_some() => None,
            Self::Fail => Some(Miss::lost(comparison.recorded_signature.as_deref(), ended)),
            Self::Same if comparison.stale => Some(Miss::stale(comparison.parts)),
            Self::Same => None,
        }
    }
}

/// How a capsule has missed its expectation.
#[derive(Clone, Debug)]
pub enum Miss {
    /// It must not fail, or not change, and has.
    Failed(Failure),
    /// It must go on failing, and has not. The failure says how it ends now.
    Lost(Failure),
}

impl Miss {
    /// Describes a capsule that no longer has the failure that it `recorded`, and has `ended` so.
    pub fn lost(recorded: Option<&str>, ended: Option<&Failure>) -> Self {
        let (kind, place, now) = match ended {
            None => (FailureKind::Inconclusive, "gone", "its run passes now".to_owned()),
            Some(failure) => (failure.kind, "another", format!("now: {}", failure.message)),
        };
        let message = format!("the capsule says {}; {now}", recorded.unwrap_or("pass"));
        Self::Lost(Failure::new(kind, "capsule", place, message))
    }

    /// Describes a capsule whose events have changed. `parts` is as in [`Comparison`].
    pub fn stale(parts: Option<(u64, u64)>) -> Self {
        let from = parts.map_or_else(String::new, |(same, differs)| {
            format!(": the first {same} events are the same, by event {differs} the runs differ")
        });
        let message = format!("the digest is not the capsule's{from}");
        Self::Failed(Failure::new(FailureKind::NonDeterminism, "capsule", "stale", message))
    }

    /// Returns the failure to report.
    pub fn failure(&self) -> &Failure {
        let (Self::Failed(failure) | Self::Lost(failure)) = self;
        failure
    }

    /// Adds the miss to what a command is judged by.
    pub fn add_to(&self, evidence: &mut Evidence<'_>) {
        match self {
            Self::Failed(failure) => evidence.failures.push(failure.kind),
            Self::Lost(_) => evidence.has_lost_failure = true,
        }
    }
}

/// Builds the CI test case for the capsule in `file`. `now` says how it has ended, and `replay` repeats a miss.
pub fn case(capsule: &Capsule, file: &str, now: &str, missed: Option<&Miss>, replay: &str) -> Case {
    let failed = |miss: &Miss| CaseFailure {
        failure: miss.failure().clone(),
        seed: Some(capsule.origin.seed.clone()),
        replay: Some(replay.to_owned()),
        artefacts: None,
        story: None,
    };
    Case {
        scenario: capsule.origin.scenario.clone(),
        file: Some(file.to_owned()),
        extent: format!("{file}: {now}"),
        failed: missed.map(failed),
        ..Case::default()
    }
}
