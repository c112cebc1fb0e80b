//! Checks a run's client history against the scenario's model and records the result.
//!
//! This is the only source of that verdict. The failure and the trace carry it; `explain`, the viewer and the exports
//! read it from the trace and do not check again.

use super::LINEARIZABLE;
use crate::scenario::Model;
use crate::verdict::{Failure, FailureKind};
use crate::workloads::history::{self, ClientHistory};
use checker::history::OperationId;
use checker::linearizability::{OperationLine, Options, Refusal, Report, Verdict};
use simulator::trace::events::{HistoryChecked, HistoryVerdict};
use simulator::{ClientOf, Process, World};

/// The width at which a refusal is recorded. Whoever shows it wraps it, for a width that is not known here.
const UNWRAPPED: usize = usize::MAX;

/// The maximum number of search steps.
const STEPS_MAX: u64 = 2_000_000;

/// The result of the linearizability check.
pub(super) struct Judgement<'s> {
    model: Model,
    seen: &'s ClientHistory,
    report: Report,
}

impl<'s> Judgement<'s> {
    /// Checks the client history against `model`.
    pub(crate) fn of(model: Model, seen: &'s ClientHistory) -> Self {
        let options = Options {
            steps_max: STEPS_MAX,
            ..Options::default()
        };
        let report = history::judge(model, seen, &options).expect("the workload's operations fit its model");
        Self { model, seen, report }
    }

    /// Returns the failure, unless the history is linearizable.
    pub(crate) fn failure(&self) -> Option<Failure> {
        match &self.report.verdict {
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

    fn refused(&self, refusal: &Refusal) -> Failure {
        let message = "what the clients saw has no linearization".to_owned();
        let stuck = refusal.stuck.id;
        let others = refusal.core.iter().map(|line| line.id).filter(|id| *id != stuck);
        Failure {
            event: self.seen.end(stuck),
            time: self.seen.history.operation(stuck).returned,
            operations: self.calls(std::iter::once(stuck).chain(others)),
            details: refusal.text(UNWRAPPED),
            ..Failure::new(FailureKind::Safety, LINEARIZABLE, self.model.name(), message)
        }
    }

    /// Records the result in the trace.
    pub(crate) fn tell<P: Process, C: ClientOf<P>>(&self, world: &mut World<P, C>) {
        world.tell(None, None, || self.told());
    }

    fn told(&self) -> HistoryChecked {
        let lines = |lines: &[OperationLine]| self.calls(lines.iter().map(|line| line.id));
        let told = HistoryChecked {
            model: self.model.name().to_owned(),
            verdict: HistoryVerdict::Linearizable,
            operations: self.report.operations as u64,
            objects: self.report.keys as u64,
            orders: Vec::new(),
            stuck: None,
            core: Vec::new(),
            context: Vec::new(),
            sentence: String::new(),
            details: String::new(),
        };
        match &self.report.verdict {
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
