//! Has a system's [own workload](crate::system::own_workload) record and judge what its clients saw.
//!
//! Such a workload comes with the system, and takes the place of the scenario's built-in model.

use super::{Checked, Run};
use crate::system::Runnable;
use crate::system::hooks::HostHooks;
use crate::system::own_workload::{FinishedRun, OperationRecord, OrderClue, OwnWorkload};
use crate::verdict::{Failure, FailureKind, LINE_PROTOCOL};
use crate::workloads::client::Client;
use crate::workloads::history::{ClientHistory, EffectIndexes};
use checker::history::History;
use checker::internal::sort;
use simulator::{ClientId, Step};
use std::hint::cold_path;

impl<S: Runnable> Run<'_, S> {
    /// Fails if the response that a client has just got does not fit its request.
    #[inline]
    pub(super) fn check_reply(&self, id: ClientId, step: &Step) -> Checked {
        let Some(client) = self.own_workload.as_ref().and(self.world.client(id).client()) else {
            return Ok(());
        };
        let Some(misfit) = client.misfit() else { return Ok(()) };
        cold_path();
        let request = client.describe_request().unwrap_or_default();
        let message = format!("{id} sent `{request}`, and the answer {misfit}");
        Err(Box::new(Failure {
            event: Some(step.seq),
            time: Some(step.time.0),
            operations: client.in_flight().map(|record| record.event).into_iter().collect(),
            ..Failure::new(FailureKind::Safety, LINE_PROTOCOL, "unfit-answer", message)
        }))
    }

    pub(super) fn list_clients(&self) -> impl Iterator<Item = &Client> {
        self.world.clients().filter_map(|id| self.world.client(id).client())
    }

    /// Returns all operations, in the order of their calls.
    pub(super) fn list_records(&self) -> Vec<OperationRecord> {
        let mut records: Vec<OperationRecord> = self.list_clients().flat_map(Client::history).collect();
        sort::by_any_key(&mut records, |record| record.event);
        records
    }

    /// Returns the operations of the history, in the order of their calls.
    fn list_operations(&self, own: &dyn OwnWorkload) -> Vec<OperationRecord> {
        let mut records = self.list_records();
        records.retain(|record| !record.is_refused() || own.records_refusal(&record.operation));
        records
    }

    /// Asks the host whether a run with a correct history has missed another target, such as availability.
    pub(super) fn grade_own(&self, seen: &ClientHistory) -> Option<Box<Failure>> {
        let node = self.world.nodes().find_map(|id| self.world.process(id))?;
        let run = FinishedRun {
            records: &self.list_records(),
            history: &seen.history,
            situations: self.watcher.situations(),
            activity: &self.count_activity(),
        };
        self.system.host_hooks().grade(node, &run).map(Box::new)
    }

    /// Has the workload say whether the failure of a history shows the effect of an operation that was refused.
    pub(super) fn explain_refusals(&self, own: &dyn OwnWorkload, failure: &mut Failure) {
        let find_code = |record: &OperationRecord| {
            let client = self.list_clients().nth(record.client() as usize)?;
            client.find_error_code(&record.operation)
        };
        own.explain_refusals(&self.list_records(), &find_code, failure);
    }

    /// Has the workload turn the clients' records into a history.
    pub(super) fn record_own(&self, own: &dyn OwnWorkload) -> ClientHistory {
        let records = self.list_operations(own);
        ClientHistory {
            history: self.record_with(own, &records.iter().collect::<Vec<_>>()),
            order: Vec::new(),
            events: records.iter().map(|record| (record.event, record.end)).collect(),
        }
    }

    /// Has the workload turn these records into a history, whose reports name the clients as the trace does.
    pub(super) fn record_with(&self, own: &dyn OwnWorkload, records: &[&OperationRecord]) -> History {
        let mut history = own.record(records);
        history.set_simulated_clients(self.draw.clients);
        history
    }

    /// Has the workload judge the history that [`record_own`](Self::record_own) returned.
    pub(super) fn judge_own(&mut self, own: &dyn OwnWorkload, seen: &ClientHistory) -> Option<Box<Failure>> {
        let records = self.list_operations(own);
        let clues = list_clues(&records, &self.effects, &self.arrivals);
        let (failure, checked) = own.judge_with_clues(&records.iter().collect::<Vec<_>>(), &seen.history, &clues);
        if let Some(checked) = checked {
            self.world.tell(None, None, || checked);
        }
        let mut failure = failure?;
        self.explain_refusals(own, &mut failure);
        Some(Box::new(failure))
    }
}

/// Returns a clue for each record.
fn list_clues(records: &[OperationRecord], effects: &EffectIndexes, arrivals: &[Vec<u64>]) -> Vec<OrderClue> {
    let mut clues = Vec::new();
    for record in records {
        let of_client = arrivals.get(record.client() as usize).map_or(&[][..], Vec::as_slice);
        let later = &of_client[of_client.partition_point(|event| *event < record.event)..];
        let in_flight = &later[..later.partition_point(|event| record.end.is_none_or(|end| *event < end))];
        clues.push(OrderClue {
            place: effects.index(record),
            first_arrival: in_flight.first().copied(),
            last_arrival: in_flight.last().copied(),
        });
    }
    clues
}
