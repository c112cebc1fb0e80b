//! Retries the failures of earlier nights, using the capsule if there is one and the seed otherwise.

use crate::campaign::{Entry, FailureStatus, KnownFailure, Retried};
use crate::error::LoadError;
use crate::night::{NightObserver, NightRunner};
use crate::store::{failures, files};
use crate::subject::{Loader, Subject};
use crate::sweep::Group;
use crate::sweep::isolate::{Limits, PROCESS};
use crate::workers;
use serde::Serialize;
use squall_engine::capsule::{Capsule, Outcome, compare};
use squall_engine::run::{RunOptions, guarded};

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
        let known = self.book.ledger.known.clone();
        let mut tried = Vec::with_capacity(known.len());
        for known in known {
            if self.is_over() {
                break;
            }
            let one = self.retry(&known, observer);
            if let Some(now) = one.now {
                self.book.add(
                    Entry::Retried(Retried {
                        signature: one.signature.clone(),
                        now,
                    }),
                    self.notices,
                );
            }
            if one.now != Some(FailureStatus::Passes) || known.is_open() {
                observer.report_retry(&one, !known.is_open());
            }
            tried.push(one);
        }
        tried
    }

    /// Retries one failure. Also writes the artifacts that are missing because a kill or signal interrupted the night
    /// that found it.
    fn retry(&mut self, known: &KnownFailure, observer: &mut dyn NightObserver) -> RetryResult {
        let path = failures::folder_of(self.plan.folder, &known.failure.signature).join("capsule.json");
        let capsule = path.exists().then(|| files::read_capsule(&path));
        let capsule = capsule.and_then(|capsule| capsule.map_err(|error| self.notices.warn(&error)).ok());
        let (now, replay, why) = match capsule {
            Some(capsule) => (
                Some(retry_capsule(&capsule)),
                crate::subject::format_command("replay", &path.display().to_string()),
                None,
            ),
            None => match self.load_subject(known) {
                Ok(subject) => {
                    let replay = subject.replay_of(known.run.seed, &known.failure);
                    match retry_seed(&subject, known) {
                        Ok(now) => {
                            if now == FailureStatus::Fails {
                                self.keep(&subject, &to_group(known), observer);
                            }
                            (Some(now), replay, None)
                        }
                        Err(error) => (None, replay, Some(error.to_string())),
                    }
                }
                Err(error) => (None, String::new(), Some(error.to_string())),
            },
        };
        let nights = &self.book.ledger.nights;
        let tonight = nights.last().map(|past| &past.night.build);
        // The same run on the same build must have the same outcome.
        let is_flaky =
            now.is_some_and(|now| now != FailureStatus::Fails) && tonight == Some(&nights[known.shown].night.build);
        RetryResult {
            signature: known.failure.signature.clone(),
            now: if is_flaky { Some(FailureStatus::Flaky) } else { now },
            replay,
            why,
        }
    }

    /// Loads the scenario of the run that hit the failure, with its original settings and planted bug.
    fn load_subject(&self, known: &KnownFailure) -> Result<Subject, LoadError> {
        let loader = Loader {
            system: self.plan.system,
            set: &known.run.set,
            bug: known.run.bug.as_deref(),
        };
        let harms = (known.failure.property == PROCESS).then_some(Limits::DEFAULT);
        Ok(Subject {
            isolated: self.plan.isolated.or(harms),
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

fn retry_seed(subject: &Subject, known: &KnownFailure) -> Result<FailureStatus, LoadError> {
    let harm = workers::process_failure(subject, known.run.seed)?;
    let ended = match harm {
        None if known.failure.property != PROCESS => {
            let options = RunOptions {
                bug: subject.bug,
                ..RunOptions::default()
            };
            guarded(&subject.scenario, known.run.seed, options).failure
        }
        harm => harm,
    };
    Ok(match ended {
        None => FailureStatus::Passes,
        Some(failure) if failure.signature == known.failure.signature => FailureStatus::Fails,
        Some(_) => FailureStatus::Otherwise,
    })
}
