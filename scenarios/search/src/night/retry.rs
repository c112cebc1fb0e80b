//! Retries the failures of earlier nights, and enters the results in the ledger.
//!
//! The *ledger* remembers what each night has seen. The record of a failure says whether it is *open*.

use crate::campaign::{Entry, FailureStatus, Found, KnownFailure, Retried, RunSpec};
use crate::error::LoadError;
use crate::findings::retry::{Patience, RetryRequest, RetryResult};
use crate::findings::{CampaignFinding, Findings};
use crate::night::{NightObserver, NightRunner};
use crate::store::failures;
use crate::sweep::Group;
use crate::sweep::isolate::{NOT_STARTED, PROCESS};
use squall_base::plain;
use squall_run::binding;
use squall_run::watchdog::TIMEOUT;

impl NightRunner<'_> {
    /// Retries every failure of the campaign, including fixed ones, which may regress.
    ///
    /// # Errors
    /// Fails if the record of a finding is damaged.
    pub fn retry_all(&mut self, observer: &mut dyn NightObserver) -> Result<Vec<RetryResult>, LoadError> {
        let findings = Findings::at(self.plan.folder, self.notices);
        let before = findings.list_of_campaign(&self.ledger_file.ledger)?;
        self.note_dropped(&before);
        self.open_before = list_open(&before);
        let open = self.open_before.clone();
        let mut results = Vec::new();
        for CampaignFinding { known, stored } in &before {
            let request = RetryRequest {
                system: self.plan.system,
                limits: self.plan.limits,
                patience: Patience {
                    time: self.time_left(),
                    interrupted: self.plan.interrupted,
                },
                open: &open,
                begins_with_seed: false,
                must_recur: self.must_recur(known),
            };
            let result = findings.retry(stored, request);
            let was_fixed = !stored.record.is_open;
            // Only an open failure keeps the night from passing if there was no time for it.
            if was_fixed && result.now.is_none() && self.is_over() {
                continue;
            }
            self.enter(known, &result, observer);
            let is_still_fixed = was_fixed && result.now == Some(FailureStatus::Passes) && result.failed.is_none();
            if !is_still_fixed {
                observer.report_retry(&result, was_fixed);
            }
            results.push(result);
        }
        self.open = list_open(&findings.list_of_campaign(&self.ledger_file.ledger)?);
        Ok(results)
    }

    /// Tells the user, once, of each failure whose record has gone since a night saw it fail.
    fn note_dropped(&mut self, kept: &[CampaignFinding]) {
        for known in self.ledger_file.ledger.known.clone() {
            let signature = known.failure.signature;
            if known.seen == FailureStatus::Passes || kept.iter().any(|it| it.known.failure.signature == signature) {
                continue;
            }
            let text = format_args!(
                "{} is dropped without a retry: its record is gone",
                plain::line(&signature)
            );
            self.notices.warn(&text);
            let now = FailureStatus::Passes;
            self.ledger_file
                .add(Entry::Retried(Retried { signature, now }), self.notices);
        }
    }

    /// Enters the result of a retry in the ledger. A failure that could not be retried keeps its old status.
    fn enter(&mut self, known: &KnownFailure, result: &RetryResult, observer: &mut dyn NightObserver) {
        if let Some((run, (subject, _))) = result.failed.as_ref().zip(result.ran.as_ref()) {
            if run.is_new {
                let found = Found {
                    run: RunSpec {
                        seed: run.seed,
                        ..known.run.clone()
                    },
                    failure: run.failure.clone(),
                };
                self.ledger_file.add(Entry::Found(Box::new(found)), self.notices);
            }
            // Either the failure is new, or a kill or a signal has interrupted the night that found it.
            let capsule = failures::folder_of(self.plan.folder, &run.failure.signature).join("capsule.json");
            if run.is_seed && !capsule.exists() {
                let group = Group::new(run.failure.clone(), 0, run.seed);
                self.save_failure(subject, &group, observer);
            }
        }
        if let Some(now) = result.now {
            let signature = result.signature.clone();
            self.ledger_file
                .add(Entry::Retried(Retried { signature, now }), self.notices);
        }
    }

    /// Returns whether nothing that could have fixed a failure has changed since its run last had it.
    fn must_recur(&self, known: &KnownFailure) -> bool {
        let nights = &self.ledger_file.ledger.nights;
        let is_same_build = nights
            .last()
            .is_some_and(|last| last.night.build == nights[known.shown].night.build);
        // The hash of a command covers only the files that it names, and the fix may be in any other.
        let mut subjects = self.plan.subjects.iter();
        let has_outside_code = subjects.any(|subject| binding::list_options(&subject.scenario).next().is_some());
        // These also depend on the machine, and on limits that the user may have raised.
        let lacked_resources = known.failure.property == PROCESS
            && [TIMEOUT, NOT_STARTED, "memory", "killed"].contains(&known.failure.rule());
        is_same_build && !has_outside_code && !lacked_resources
    }
}

/// Returns the signatures of those that are open.
fn list_open(findings: &[CampaignFinding]) -> Vec<String> {
    let open = findings.iter().filter(|finding| finding.stored.record.is_open);
    open.map(|finding| finding.known.failure.signature.clone()).collect()
}
