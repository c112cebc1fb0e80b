//! `workload.refusals = "final"`: an operation that was refused must have no effect.
//!
//! The history leaves such operations out, so one whose effect a client sees makes it not linearizable. If the nodes
//! report what they execute, the effect is a failure even if nobody has seen it.

use super::Run;
use crate::operation::record::OperationRecord;
use crate::system::Runnable;
use crate::verdict::{Failure, FailureKind};
use crate::workloads::client::Client;

/// The property's name in a failure.
const REFUSALS: &str = "refusals";

impl<S: Runnable> Run<'_, S> {
    fn list_refused(&self) -> impl Iterator<Item = &OperationRecord> {
        let clients = self.world.clients().filter_map(|id| self.world.client(id).client());
        clients.flat_map(Client::recorded).filter(|record| record.is_refused())
    }

    /// Returns the failure for the first refused operation that a node has executed.
    pub(super) fn find_refusal_with_effect(&self) -> Option<Box<Failure>> {
        let (place, record) = self
            .list_refused()
            .filter_map(|record| Some((self.effects.find_update(record)?, record)))
            .min_by_key(|(place, _)| *place)?;
        let (_, reply) = record.returned.as_ref()?;
        let message = format!(
            "c{} asked once to {} and was told \"{reply}\", yet the operation took effect, as entry {place}",
            record.command.0, record.operation
        );
        Some(Box::new(Failure {
            operations: vec![record.event],
            entries: vec![place],
            ..Failure::new(FailureKind::Safety, REFUSALS, "took-effect", message)
        }))
    }

    /// Says in the failure of a history that refused operations are not part of it, since one of them may be the cause.
    pub(super) fn mention_refusals(&self, mut failure: Failure) -> Box<Failure> {
        if failure.kind == FailureKind::Safety && self.list_refused().next().is_some() {
            failure.message += ", given that refused operations have no effect (`workload.refusals`)";
            if let Some(own) = &self.own_workload {
                self.explain_refusals(&**own, &mut failure);
            }
        }
        Box::new(failure)
    }
}
