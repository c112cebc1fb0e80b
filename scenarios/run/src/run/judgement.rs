//! Checks a run's client history against the scenario's model and records the result.
//!
//! This is the only source of that verdict. The failure and the trace carry it; `explain`, the viewer and the exports
//! read it from the trace and do not check again.

use super::LINEARIZABLE;
use crate::verdict::{Failure, FailureKind};
use crate::workloads::history::{self, ClientHistory};
use checker::history::OperationId;
use checker::internal::unwritten;
use checker::linearizability::{OperationLine, Options, Refusal, Report, Verdict};
use checker::models::ModelMismatch;
use simulator::internal::trace::events::{HistoryChecked, HistoryVerdict};
use simulator::{ClientOf, Process, World};
use squall_scenario::scenario::Model;

/// The width at which a refusal is recorded. Whoever shows it wraps it, for a width that is not known here.
const UNWRAPPED: usize = usize::MAX;

/// The maximum number of search steps.
const STEPS_MAX: u64 = 2_000_000;

/// The result of the linearizability check.
pub(super) struct Judgement<'s> {
    model: Model,
    seen: &'s ClientHistory,
    /// The workload's operations fit its model, so a mismatch is the fault of an answer.
    report: Result<Report, ModelMismatch>,
}

impl<'s> Judgement<'s> {
    /// Checks the client history against `model`.
    pub(crate) fn of(model: Model, seen: &'s ClientHistory) -> Self {
        let options = Options {
            steps_max: STEPS_MAX,
            ..Options::default()
        };
        let report = history::judge(model, seen, &options);
        Self { model, seen, report }
    }

    /// Returns the failure, unless the history is linearizable.
    pub(crate) fn failure(&self) -> Option<Failure> {
        let report = match &self.report {
            Ok(report) => report,
            Err(mismatch) => return Some(self.blame_answer(mismatch)),
        };
        match &report.verdict {
            Verdict::Linearizable(_) => None,
            Verdict::NotLinearizable(refusal) => Some(self.refused(refusal)),
            Verdict::Unknown(unfinished) => Some(Failure::new(
                FailureKind::Inconclusive,
                LINEARIZABLE,
                "budget",
                unfinished.to_string(),
            )),
        }
    }

    /// Returns the failure for an answer of the wrong kind, such as the result of a swap in reply to a read.
    fn blame_answer(&self, mismatch: &ModelMismatch) -> Failure {
        let ModelMismatch { id, described, .. } = mismatch;
        let message = format!(
            "a client got an answer that its operation cannot have: `{described}`. A node has sent the answer to \
             another request, or `System::answer` translates it wrongly"
        );
        Failure {
            event: self.seen.end(*id),
            time: self.seen.history.operation(*id).returned,
            operations: vec![self.seen.call(*id)],
            ..Failure::new(FailureKind::Safety, LINEARIZABLE, "unfit-answer", message)
        }
    }

    /// Returns the failure of a history that is not linearizable. It lists the operation at which the search was stuck
    /// first, and then the others in the conflict.
    fn refused(&self, refusal: &Refusal) -> Failure {
        let message = "what the clients saw has no linearization".to_owned();
        let stuck = refusal.stuck.id;
        let others = refusal.core.iter().map(|line| line.id).filter(|id| *id != stuck);
        Failure {
            event: self.seen.end(stuck),
            time: self.seen.history.operation(stuck).returned,
            operations: self.calls(std::iter::once(stuck).chain(others)),
            details: refusal.text(UNWRAPPED),
            others: self.find_unwritten_read().into_iter().collect(),
            ..Failure::new(FailureKind::Safety, LINEARIZABLE, self.model.name(), message)
        }
    }

    /// Returns the failure for a value that nobody wrote. It has a signature of its own, so that a known loss of writes
    /// does not hide it.
    fn find_unwritten_read(&self) -> Option<Failure> {
        let read = unwritten::find(&self.seen.history, self.model.name(), None)?;
        Some(Failure {
            event: self.seen.end(read.id),
            time: self.seen.history.operation(read.id).returned,
            operations: vec![self.seen.call(read.id)],
            ..Failure::new(FailureKind::Safety, LINEARIZABLE, unwritten::NAME, read.sentence)
        })
    }

    /// Records the result in the trace.
    pub(crate) fn tell<P: Process, C: ClientOf<P>>(&self, world: &mut World<P, C>) {
        if let Ok(report) = &self.report {
            world.tell(None, None, || self.to_event(report));
        }
    }

    /// Converts the checker's report to a trace event, which names each operation by the event of its call.
    fn to_event(&self, report: &Report) -> HistoryChecked {
        let lines = |lines: &[OperationLine]| self.calls(lines.iter().map(|line| line.id));
        // What all verdicts have in common.
        let told = HistoryChecked {
            model: self.model.name().to_owned(),
            verdict: HistoryVerdict::Linearizable,
            operations: report.operations as u64,
            objects: report.keys as u64,
            orders: Vec::new(),
            stuck: None,
            core: Vec::new(),
            context: Vec::new(),
            sentence: String::new(),
            details: String::new(),
        };
        match &report.verdict {
            Verdict::Linearizable(witness) => HistoryChecked {
                orders: witness
                    .orders()
                    .map(|order| self.calls(order.iter().copied()))
                    .collect(),
                ..told
            },
            Verdict::NotLinearizable(refusal) => HistoryChecked {
                verdict: HistoryVerdict::NotLinearizable,
                orders: vec![self.calls(refusal.legal_prefix.iter().copied())],
                stuck: Some(self.seen.call(refusal.stuck.id)),
                core: lines(&refusal.core),
                context: lines(&refusal.context),
                sentence: refusal.sentence.clone(),
                details: refusal.text(UNWRAPPED),
                ..told
            },
            Verdict::Unknown(unfinished) => HistoryChecked {
                verdict: HistoryVerdict::Undecided,
                sentence: unfinished.to_string(),
                ..told
            },
        }
    }

    fn calls(&self, ids: impl Iterator<Item = OperationId>) -> Vec<u64> {
        ids.map(|id| self.seen.call(id)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::record::OperationRecord;
    use crate::operation::{Operation, Reply};
    use crate::workloads::history::EffectIndexes;
    use simulator::Time;

    #[test]
    fn an_answer_of_the_wrong_kind_is_the_fault_of_the_system() {
        let read = OperationRecord {
            process: 0,
            call: Time(1),
            event: 5,
            operation: Operation::Read { key: 0 },
            returned: Some((Time(2), Reply::Swapped { swapped: true })),
            end: Some(8),
            command: (0, 1),
            applied: None,
        };
        let seen = history::history(vec![&read], &EffectIndexes::default(), 1);
        let failure = Judgement::of(Model::Kv, &seen).failure().unwrap();
        assert_eq!(
            (&*failure.signature, failure.event),
            ("linearizable/unfit-answer", Some(8))
        );
    }
}
