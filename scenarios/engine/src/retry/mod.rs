//! Asks whether a bug that was found once is still there. `corpus`, `sweep --failed`, campaigns, `check!` and `Sim`
//! all ask here.
//!
//! Shrinking leaves no slack in a capsule's timing. After any change of the code, the capsule may pass although its bug
//! remains. So a pass counts at once only if the run is, event for event, one that was recorded as passing. Otherwise a
//! retry is a small search: the original seed, and then in turn runs near the capsule and more seeds of the original
//! scenario. It is deterministic, and bounded in runs. A capsule records that scenario for this purpose.
//!
//! A retry tries:
//!
//! 1. The capsule. A finding without one gets it from its trace, if a later release draws another scenario from its
//!    seed. The retry ends here if the capsule fails, or if it is marked as fixed and every event is as recorded.
//!    Otherwise it runs twice more, in case the code is not deterministic.
//! 2. The original seed, in the scenario where it failed. `check!` and `Sim` use the test's current scenario.
//! 3. In turns, 8 to 64 runs near the capsule, with other times, delays and operations, and the next 3 to 128 seeds. A
//!    program gets at most 24 seeds, and the seeds stop after 250,000 events.
//!
//! The search goes on after a run that has the failure of another open finding or of a capsule of the corpus, is
//! inconclusive, or fails only a conformance check. It also goes on if a run near the capsule only misses a recovery
//! deadline. If a run does not end, the search stops, and the old bug stays open. `corpus add` only names a new
//! failure.

mod attempt;
mod search;

pub use attempt::{Attempt, EndedAttempt};
pub use search::Search;

use crate::account::NOT_EXERCISED;
use crate::capsule::{Capsule, is_same_failure};
use crate::tally::Tally;
use attempt::Input;
use squall_base::counts::counted;
use squall_base::seed::parse_seed;
use squall_run::run::activity::KNOWN_OUTAGE;
use squall_run::system::PlantedBug;
use squall_run::verdict::{Failure, FailureKind};
use squall_run::watchdog::Cut;
use squall_scenario::scenario::Scenario;
use std::fmt;
use std::sync::Arc;

/// A failure that was found once, with all that is known of its run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// The failure's name.
    pub signature: String,
    /// Its description, by which a panic is recognised after it has moved to another line.
    pub message: String,
    /// The name of the original scenario, as it was given.
    pub name: String,
    /// The scenario from which the seed was drawn, with its overrides. An older capsule does not record it.
    pub original: Option<Scenario>,
    /// The seed that failed.
    pub seed: u64,
    /// The planted bug.
    pub bug: Option<&'static PlantedBug>,
    /// The run as data, usually shrunk. Some failures have none.
    pub capsule: Option<Capsule>,
    /// Whether the failure shows only when two runs are compared.
    pub needs_two_runs: bool,
    /// Whether the seed comes before the capsule, for a caller that reports failures by their seeds.
    pub begins_with_seed: bool,
}

impl Finding {
    /// Describes the failure of a seed of `original`, which is called `name`.
    pub fn of_seed(name: &str, original: Scenario, seed: u64, bug: Option<&'static PlantedBug>) -> Self {
        Self {
            signature: String::new(),
            message: String::new(),
            name: name.to_owned(),
            original: Some(original),
            seed,
            bug,
            capsule: None,
            needs_two_runs: false,
            begins_with_seed: false,
        }
    }

    /// Describes the failure that a capsule has, or had before it was marked as fixed.
    ///
    /// # Errors
    /// Fails if the capsule records an original scenario that this build cannot run.
    pub fn of_capsule(capsule: Capsule) -> Result<Self, String> {
        let original = capsule.read_original()?;
        // Nothing else reads the seed, so an edited one is no reason to refuse the capsule. Any seed will do.
        let seed = parse_seed(&capsule.origin.seed).unwrap_or(0);
        Ok(Self {
            signature: capsule.signature().unwrap_or_default().to_owned(),
            message: capsule.outcome.message.clone().unwrap_or_default(),
            name: capsule.origin.scenario.clone(),
            original,
            seed,
            bug: capsule.bug,
            capsule: Some(capsule),
            needs_two_runs: false,
            begins_with_seed: false,
        })
    }

    /// Leaves out the properties that `current` does not check, and accepts the failures that it knows. A finding may
    /// be older than either decision.
    pub fn skip_properties_like(&mut self, current: &Scenario) {
        let of_capsule = self.capsule.as_mut().map(|capsule| &mut capsule.scenario);
        for scenario in self.original.as_mut().into_iter().chain(of_capsule) {
            let checked = &current.expect.properties;
            scenario.expect.properties.retain(|name| checked.contains(name));
            scenario
                .expect
                .known_failures
                .clone_from(&current.expect.known_failures);
        }
    }

    /// Returns the run of the capsule, if there is one.
    pub fn attempt_capsule(&self) -> Option<Attempt> {
        let capsule = self.capsule.clone()?;
        Some(Attempt::new(Input::Capsule(Arc::new(capsule))))
    }

    fn attempt_seed(&self, seed: u64) -> Option<Attempt> {
        let attempt = Attempt::new(Input::Seed {
            name: self.name.clone(),
            scenario: Arc::new(self.original.clone()?),
            seed,
            bug: self.bug,
        });
        Some(if self.needs_two_runs { attempt.twice() } else { attempt })
    }

    fn is_own(&self, failure: &Failure) -> bool {
        is_same_failure((&self.signature, &self.message), (&failure.signature, &failure.message))
    }
}

/// A run of a retry that has failed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Hit {
    /// The run.
    pub attempt: Attempt,
    /// Its failure.
    pub failure: Failure,
}

/// What a retry says of a finding.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// The failure is still there.
    Fails(Hit),
    /// The finding's own run fails in another way, which may hide the first.
    FailsOtherwise(Hit),
    /// No run had the failure, but the search has come upon a new one.
    FoundAnother(Hit),
    /// No run failed.
    Passes,
    /// A signal or a time limit ended the retry.
    Unfinished,
}

impl Outcome {
    /// Returns the run that failed, if one did.
    pub fn hit(&self) -> Option<&Hit> {
        match self {
            Self::Fails(hit) | Self::FailsOtherwise(hit) | Self::FoundAnother(hit) => Some(hit),
            Self::Passes | Self::Unfinished => None,
        }
    }
}

/// The runs that a retry has made.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Tried {
    /// Their totals.
    pub tally: Tally,
    /// Whether the capsule's events are the recorded ones, if it ran.
    pub is_capsule_unchanged: Option<bool>,
    has_original_seed: bool,
    nearby: u64,
    more_seeds: u64,
    /// The runs of the search that ended in another way, and so show nothing.
    void: u64,
    /// The signature of the first of those.
    void_signature: Option<String>,
    /// Whether seeds were due, but their scenario is unknown.
    lacks_original: bool,
    /// The runs in which a check was excused, because a known failure kept a server down.
    excused: u64,
}

impl Tried {
    /// Returns whether a known failure has kept most runs from showing anything, so that their pass is no fix.
    pub fn is_mostly_excused(&self) -> bool {
        2 * self.excused > self.tally.runs
    }
}

impl fmt::Display for Tried {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        match self.is_capsule_unchanged {
            Some(true) => parts.push("the capsule, whose run is unchanged".to_owned()),
            Some(false) => parts.push("the capsule".to_owned()),
            None => {}
        }
        if self.has_original_seed {
            parts.push("the original seed".to_owned());
        }
        if self.nearby > 0 {
            parts.push(format!("{} near the capsule", counted(self.nearby, "run")));
        }
        if self.more_seeds > 0 {
            parts.push(counted(self.more_seeds, "more seed"));
        }
        match parts.split_last() {
            None => f.write_str("nothing")?,
            Some((only, [])) => f.write_str(only)?,
            Some((last, others)) => write!(f, "{} and {last}", others.join(", "))?,
        }
        if let Some(signature) = &self.void_signature {
            write!(
                f,
                "; {} of them showed nothing, such as one that ended as {signature}",
                self.void
            )?;
        }
        if self.excused > 0 {
            write!(f, "; in {} a check {KNOWN_OUTAGE}", counted(self.excused, "run"))?;
        }
        if self.lacks_original {
            f.write_str("; no seed, as the capsule does not record its original scenario")?;
        }
        Ok(())
    }
}

/// The result of [`retry`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Retry {
    /// What it says of the finding.
    pub outcome: Outcome,
    /// The runs on which that rests.
    pub tried: Tried,
    /// A new failure that the search has come upon before it found the one that it was looking for.
    pub also: Option<Hit>,
}

impl Retry {
    /// Returns why a retry in which no run has failed is no pass.
    pub fn find_doubt(&self) -> Option<Failure> {
        if !matches!(self.outcome, Outcome::Passes) || !self.tried.is_mostly_excused() {
            return None;
        }
        let message =
            "a failure of `expect.known` may have hidden the capsule's failure in most runs. Fix that one first";
        Some(Failure::new(
            FailureKind::Inconclusive,
            NOT_EXERCISED,
            "known-outage",
            message.to_owned(),
        ))
    }
}

/// Makes one run of a retry. The caller chooses how to guard against a run that does not end.
pub type Runner<'a> = &'a mut dyn FnMut(&Attempt) -> Result<EndedAttempt, Cut>;

/// Looks for the failure of `finding`.
///
/// `open` has the signatures of other failures that are known not to be fixed. The search may well come upon those,
/// and goes on if it does.
pub fn retry(finding: &Finding, open: &[String], runner: Runner<'_>) -> Retry {
    let mut search = Search::new(finding.clone(), open.to_vec());
    while !search.is_settled() {
        if search.advance(runner).is_err() {
            return Retry {
                outcome: Outcome::Unfinished,
                ..search.conclude()
            };
        }
    }
    search.conclude()
}
