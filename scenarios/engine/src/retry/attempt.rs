//! One run of a retry: a capsule, a run near it, or a seed.

use crate::capsule::Capsule;
use crate::shrink::NearbyRun;
use crate::tally::Tally;
use crate::{divergence, expectation};
use squall_run::run::{RunOptions, RunReport, guarded};
use squall_run::system::PlantedBug;
use squall_run::verdict::Failure;
use squall_scenario::scenario::Scenario;
use std::sync::Arc;

/// A run that a retry wants made. It is cheap to clone, and can be sent to a watched thread.
#[derive(Clone, Debug)]
pub struct Attempt {
    input: Input,
    /// Whether it is made twice, and fails if the two differ.
    is_repeated: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Input {
    Capsule(Arc<Capsule>),
    Nearby(Arc<NearbyRun>),
    Seed {
        name: String,
        scenario: Arc<Scenario>,
        seed: u64,
        bug: Option<&'static PlantedBug>,
    },
}

/// What an [`Attempt`] has come to.
#[derive(Clone, Debug)]
pub struct EndedAttempt {
    /// Why it did not pass.
    pub failure: Option<Failure>,
    pub(crate) digest: String,
    pub(super) tally: Tally,
}

impl EndedAttempt {
    /// Describes a run that has left no report, because it did not end or took its process down.
    pub fn without_events(failure: Failure) -> Self {
        Self {
            failure: Some(failure),
            digest: String::new(),
            tally: Tally {
                runs: 1,
                ..Tally::default()
            },
        }
    }
}

impl Attempt {
    pub(super) fn new(input: Input) -> Self {
        Self {
            input,
            is_repeated: false,
        }
    }

    pub(super) fn twice(self) -> Self {
        Self {
            is_repeated: true,
            ..self
        }
    }

    /// Returns the seed, if this is a run of the original scenario.
    pub fn seed(&self) -> Option<u64> {
        match self.input {
            Input::Seed { seed, .. } => Some(seed),
            Input::Capsule(_) | Input::Nearby(_) => None,
        }
    }

    /// Returns the finding's own capsule, if this is its run.
    pub fn capsule(&self) -> Option<&Capsule> {
        match &self.input {
            Input::Capsule(capsule) => Some(capsule),
            Input::Nearby(_) | Input::Seed { .. } => None,
        }
    }

    /// Names the run in a few words.
    pub fn describe(&self) -> String {
        match &self.input {
            Input::Capsule(_) => "the capsule".to_owned(),
            Input::Nearby(_) => "a run near the capsule".to_owned(),
            Input::Seed { name, seed, .. } => format!("seed {seed:#018x} of {name}"),
        }
    }

    /// Makes the run on this thread.
    pub fn run(&self) -> EndedAttempt {
        let report = self.run_once();
        let failure = report.failure.clone();
        // A capsule records the failure itself, whatever its scenario expects, but that may have become known since. A
        // seed is judged as its sweep did.
        let mut failure = match &self.input {
            Input::Seed { scenario, .. } => expectation::judged(scenario, failure),
            Input::Capsule(capsule) => failure.filter(|failure| !failure.is_known(&capsule.scenario)),
            Input::Nearby(run) => failure.filter(|failure| !failure.is_known(&run.capsule.scenario)),
        };
        if self.is_repeated {
            failure = self.find_difference(&report).or(failure);
        }
        let mut tally = Tally::of(&report);
        tally.verified = u64::from(self.is_repeated);
        EndedAttempt {
            failure,
            digest: report.digest.to_string(),
            tally,
        }
    }

    fn run_once(&self) -> RunReport {
        let options = RunOptions::default();
        match &self.input {
            Input::Capsule(capsule) => capsule.run(options),
            Input::Nearby(run) => run.run(options),
            Input::Seed {
                scenario, seed, bug, ..
            } => guarded(scenario, *seed, RunOptions { bug: *bug, ..options }),
        }
    }

    /// Makes the run again, and returns a failure if it differs from the `first`.
    fn find_difference(&self, first: &RunReport) -> Option<Failure> {
        let second = self.run_once();
        match &self.input {
            Input::Seed { scenario, bug, .. } => divergence::compare_reports(scenario, *bug, first, &second),
            Input::Capsule(capsule) => divergence::compare_replays(capsule, first, &second),
            Input::Nearby(_) => unreachable!("only a finding's own run is repeated"),
        }
    }

    /// Makes the run again, and returns it as a capsule. A run that does not repeat has none.
    pub fn capture(&self) -> Option<Capsule> {
        match &self.input {
            Input::Capsule(capsule) => {
                let mut capsule = Capsule::clone(capsule);
                capsule.seal().ok().map(|()| capsule)
            }
            Input::Nearby(run) => run.capture(),
            Input::Seed {
                name,
                scenario,
                seed,
                bug,
            } => Capsule::of_seed(name, scenario, *seed, *bug).ok(),
        }
    }
}
