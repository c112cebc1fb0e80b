//! Retries the failures of earlier nights, using the capsule if there is one and the seed otherwise.
//!
//! A *capsule* is a file with all inputs of one run. The *ledger* remembers each night and each failure, and a failure
//! is *open* until a retry passes.

use crate::campaign::{Entry, FailureStatus, KnownFailure, Retried};
use crate::error::LoadError;
use crate::night::{NightObserver, NightRunner};
use crate::store::{failures, files};
use crate::subject::{Loader, Subject};
use crate::sweep::Group;
use crate::sweep::isolate::{Limits, NOT_STARTED, PROCESS};
use crate::workers;
use serde::Serialize;
use squall_engine::capsule::{Capsule, Outcome, compare};
use squall_engine::divergence;
use squall_engine::expectation;
use squall_engine::run::{RunOptions, guarded};
use squall_engine::system::binding;
use squall_engine::verdict::{Failure, FailureKind};
use squall_engine::watchdog::TIMEOUT;

/// The result of retrying a failure.
#[derive(Debug, Serialize)]
pub struct RetryResult {
    /// The failure's signature.
    pub signature: String,
    /// The current status; null if the failure could not be retried.
    pub now: Option<FailureStatus>,
    /// The command line that replays the failure.
    pub replay: String,
    /// The reason the failure could not be retried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

impl NightRunner<'_> {
    /// Retries every failure of the campaign, including fixed ones, which may regress.
    pub fn retry_all(&mut self, observer: &mut dyn NightObserver) -> Vec<RetryResult> {
        let known_failures = self.ledger_file.ledger.known.clone();
        let mut results = Vec::with_capacity(known_failures.len());
        for known in known_failures {
            if self.is_over() {
                // An open failure must keep the night from passing even so.
                if known.is_open() {
                    results.push(RetryResult {
                        signature: known.failure.signature,
                        now: None,
                        replay: String::new(),
                        why: Some("the night ended first".to_owned()),
                    });
                }
                continue;
            }
            let result = self.retry(&known, observer);
            // A failure that could not be retried keeps its old status.
            if let Some(status) = result.now {
                let retried = Retried {
                    signature: result.signature.clone(),
                    now: status,
                };
                self.ledger_file.add(Entry::Retried(retried), self.notices);
            }
            let was_fixed = !known.is_open();
            let is_still_fixed = was_fixed && result.now == Some(FailureStatus::Passes);
            if !is_still_fixed {
                observer.report_retry(&result, was_fixed);
            }
            results.push(result);
        }
        results
    }

    /// Retries one failure. Also writes the artifacts that are missing because a kill or signal interrupted the night
    /// that found it.
    fn retry(&mut self, known: &KnownFailure, observer: &mut dyn NightObserver) -> RetryResult {
        let mut replay = String::new();
        let mut status = self.run_again(known, &mut replay, observer);
        // If nothing has changed, any other outcome is no fix, but shows that the run is not deterministic.
        if let Ok(status) = &mut status
            && *status != FailureStatus::Fails
            && self.must_recur(known)
        {
            *status = FailureStatus::Flaky;
        }
        RetryResult {
            signature: known.failure.signature.clone(),
            why: status.as_ref().err().map(ToString::to_string),
            now: status.ok(),
            replay,
        }
    }

    /// Returns whether nothing that could have fixed a failure has changed since its run last had it.
    fn must_recur(&self, known: &KnownFailure) -> bool {
        let nights = &self.ledger_file.ledger.nights;
        let is_same_build = nights
            .last()
            .is_some_and(|last| last.night.build == nights[known.shown].night.build);
        // The build is the hash of this binary. It does not cover code that an option names, such as `--program`.
        let mut subjects = self.plan.subjects.iter();
        let has_outside_code = subjects.any(|subject| binding::list_options(&subject.scenario).next().is_some());
        // These also depend on the machine, and on limits that the user may have raised.
        let lacked_resources = known.failure.property == PROCESS
            && [TIMEOUT, NOT_STARTED, "memory", "killed"].contains(&known.failure.rule());
        is_same_build && !has_outside_code && !lacked_resources
    }

    /// Runs a failure's capsule, or else its seed. Sets `replay` to the command that does the same, which the user
    /// gets even if the run cannot be started.
    fn run_again(
        &mut self,
        known: &KnownFailure,
        replay: &mut String,
        observer: &mut dyn NightObserver,
    ) -> Result<FailureStatus, LoadError> {
        // The capsule comes first, because a seed may draw another run once the code has changed.
        let path = failures::folder_of(self.plan.folder, &known.failure.signature).join("capsule.json");
        if path.exists() {
            match files::read_capsule(&path) {
                Ok(capsule) => {
                    *replay = crate::subject::format_command("replay", &path.display().to_string());
                    return Ok(retry_capsule(&capsule));
                }
                Err(error) => self.notices.warn(&error),
            }
        }
        let subject = self.load_subject(known)?;
        *replay = subject.replay_of(known.run.seed, &known.failure);
        let status = retry_seed(&subject, known.run.seed, &known.failure)?;
        if status == FailureStatus::Fails {
            // The failure has no readable capsule, so write its files now.
            self.save_failure(&subject, &to_group(known), observer);
        }
        Ok(status)
    }

    /// Loads the scenario of the run that hit the failure, with its original settings and planted bug.
    fn load_subject(&self, known: &KnownFailure) -> Result<Subject, LoadError> {
        let loader = Loader {
            system: self.plan.system,
            set: &known.run.set,
            bug: known.run.bug.as_deref(),
        };
        // A run that killed or hung its process needs one of its own, even if tonight's runs are not isolated.
        let needed_limits = (known.failure.property == PROCESS).then_some(Limits::DEFAULT);
        Ok(Subject {
            isolated: self.plan.isolated.or(needed_limits),
            ..loader.load(&known.run.scenario)?
        })
    }
}

/// Converts a known failure to a sweep's failure group.
fn to_group(known: &KnownFailure) -> Group {
    Group {
        failure: known.failure.clone(),
        count: 1,
        scenario: 0,
        seed: Some(known.run.seed),
    }
}

fn retry_capsule(capsule: &Capsule) -> FailureStatus {
    match compare(capsule, RunOptions::default()).0.outcome {
        Outcome::Reproduced => FailureStatus::Fails,
        Outcome::Gone => FailureStatus::Passes,
        Outcome::Another => FailureStatus::Otherwise,
    }
}

/// Runs a failure's seed again. An isolated run is first tried in a child process, to see whether it crashes or hangs.
fn retry_seed(subject: &Subject, seed: u64, known: &Failure) -> Result<FailureStatus, LoadError> {
    let mut ended = workers::process_failure(subject, seed)?;
    // That finds only crashes and hangs, whose property is `PROCESS`. Any other failure needs a run in this process.
    if ended.is_none() {
        let options = RunOptions {
            bug: subject.bug,
            ..RunOptions::default()
        };
        let report = guarded(&subject.scenario, seed, options);
        if known.kind == FailureKind::NonDeterminism {
            let again = guarded(&subject.scenario, seed, options);
            ended = divergence::compare_reports(&subject.scenario, subject.bug, &report, &again);
        }
        // The sweep that found the failure judged its run by the scenario's `[expect]` too.
        ended = ended.or_else(|| expectation::judged(&subject.scenario, report.failure));
    }
    Ok(match ended {
        None => FailureStatus::Passes,
        Some(failure) if failure.signature == known.signature => FailureStatus::Fails,
        Some(_) => FailureStatus::Otherwise,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_that_still_lacks_the_expected_violation_still_fails() {
        let set = [
            ("time.chaos".to_owned(), "200ms".to_owned()),
            ("expect.verdict".to_owned(), "safety-violation".to_owned()),
        ];
        let loader = Loader {
            set: &set,
            ..Loader::new(raft_kv::info())
        };
        let subject = loader.load("calm").unwrap();
        let known = expectation::judged(&subject.scenario, None).unwrap();
        assert_eq!(retry_seed(&subject, 1, &known).unwrap(), FailureStatus::Fails);
    }
}
