//! Retries the failures of earlier nights, using the capsule if there is one and the seed otherwise.

use super::result::{RetryResult, said};
use super::runner::NightRunner;
use crate::error::CliError;
use crate::output::{self, BAD, GOOD};
use crate::subject::{Changes, Subject, quoted};
use crate::{OutputFormat, artifacts, files, isolate};
use squall_base::program;
use squall_engine::capsule::{Capsule, Outcome, compare};
use squall_engine::run::{RunOptions, guarded};
use squall_search::campaign::{Entry, FailureStatus, KnownFailure, Retried};
use squall_search::sweep::Group;
use squall_search::sweep::isolate::{Limits, PROCESS};
use std::path::PathBuf;

impl NightRunner<'_> {
    /// Retries every failure of the campaign, including fixed ones, which may regress.
    pub fn try_again(&mut self) -> Vec<RetryResult> {
        let known = self.book.ledger.known.clone();
        let mut tried = Vec::with_capacity(known.len());
        for known in known {
            if self.is_over() {
                break;
            }
            let one = self.tried(&known);
            if let Some(now) = one.now {
                self.book.add(Entry::Retried(Retried {
                    signature: one.signature.clone(),
                    now,
                }));
            }
            if one.now != Some(FailureStatus::Passes) || known.is_open() {
                self.tell(&one, !known.is_open());
            }
            tried.push(one);
        }
        tried
    }

    fn tell(&self, tried: &RetryResult, was_fixed: bool) {
        let style = if tried.now == Some(FailureStatus::Passes) {
            GOOD
        } else {
            BAD
        };
        let what = match (tried.now, &tried.why) {
            (Some(FailureStatus::Fails), _) if was_fixed => "fails again".to_owned(),
            (Some(now), _) => said(now).to_owned(),
            (None, why) => format!("could not be tried: {}", why.as_deref().unwrap_or("reason unknown")),
        };
        let text = format!(
            "known {}  {style}{what}{style:#}\n      replay: {}\n",
            tried.signature, tried.replay
        );
        match self.global.format {
            OutputFormat::Human => output::ahead(&text),
            _ => output::notice(self.global, &text.trim_end()),
        }
    }

    /// Retries one failure. Also writes the artifacts that are missing because a kill or signal interrupted the night
    /// that found it.
    fn tried(&mut self, known: &KnownFailure) -> RetryResult {
        let path = self.folder(&known.failure.signature).join("capsule.json");
        let capsule = path.exists().then(|| files::capsule(&path));
        let capsule = capsule.and_then(|capsule| capsule.map_err(|error| output::warn(&error)).ok());
        let (now, replay, why) = match capsule {
            Some(capsule) => (
                Some(of_capsule(&capsule)),
                format!("{} replay {}", program::name(), quoted(&path.display().to_string())),
                None,
            ),
            None => match self.subject(known) {
                Ok(subject) => {
                    let replay = subject.replay_of(known.run.seed, &known.failure);
                    match of_seed(&subject, known) {
                        Ok(now) => {
                            if now == FailureStatus::Fails {
                                self.keep(&subject, &group(known));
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
    fn subject(&self, known: &KnownFailure) -> Result<Subject, CliError> {
        let changes = Changes {
            set: known.run.set.clone(),
            bug: known.run.bug.clone(),
        };
        let harms = (known.failure.property == PROCESS).then_some(Limits::DEFAULT);
        Ok(Subject {
            isolated: self.args.isolate.limits().or(harms),
            ..Subject::load(&known.run.scenario, &changes)?
        })
    }

    /// Returns the directory that holds a failure's artifacts.
    pub fn folder(&self, signature: &str) -> PathBuf {
        self.args
            .folder
            .join("failures")
            .join(artifacts::folder_name(signature))
    }
}

/// Converts a known failure to a sweep's failure group.
fn group(known: &KnownFailure) -> Group {
    Group {
        failure: known.failure.clone(),
        count: 1,
        scenario: 0,
        seed: Some(known.run.seed),
    }
}

fn of_capsule(capsule: &Capsule) -> FailureStatus {
    match compare(capsule, RunOptions::default()).0.outcome {
        Outcome::Reproduced => FailureStatus::Fails,
        Outcome::Gone => FailureStatus::Passes,
        Outcome::Another => FailureStatus::Otherwise,
    }
}

fn of_seed(subject: &Subject, known: &KnownFailure) -> Result<FailureStatus, CliError> {
    let harm = isolate::process_failure(subject, known.run.seed)?;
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
