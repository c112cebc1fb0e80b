//! The dependencies that have not come back. They are not under test, so that makes a run inconclusive.
//!
//! The run goes on all the same, since the application may still fail in a way that no dependency can explain.

use crate::endings::place_on;
use simulator::NodeId;
use squall_engine::internal::account::NOT_EXERCISED;
use squall_hosting::endings::quote_output_tail;
use squall_linux::JobId;
use squall_run::verdict::{Failure, FailureKind};
use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(crate) struct Dependencies {
    /// How the run ends unless it fails.
    lost: Option<Failure>,
    /// Those that should be ready by now, but may still recover. Each has the end of a run that it spoils.
    overdue: BTreeMap<(NodeId, JobId), Failure>,
}

impl Dependencies {
    pub(crate) fn lose(&mut self, end: Failure) {
        self.lost.get_or_insert(end);
    }

    pub(crate) fn note_overdue(&mut self, node: NodeId, job: JobId, end: Failure) {
        self.overdue.insert((node, job), end);
    }

    pub(crate) fn note_recovery(&mut self, node: NodeId, job: JobId) {
        self.overdue.remove(&(node, job));
    }

    /// Returns the end of the run if a dependency is missing now, and so may have caused a failure of the application.
    /// The caller drops that failure, so the run can no longer pass, even if the dependency recovers.
    pub(crate) fn take_blame(&mut self) -> Option<&Failure> {
        if self.lost.is_none() {
            self.lost = self.overdue.values().next().cloned();
        }
        self.lost.as_ref()
    }

    pub(crate) fn find_lost(&self) -> Option<&Failure> {
        self.lost.as_ref()
    }
}

/// Returns the end of a run in place of the `failure` that the dependency `name` would have had under test.
pub(crate) fn describe_failure(name: &str, node: NodeId, failure: &Failure) -> Failure {
    describe(name, node, &failure.message, failure.details.clone())
}

/// Returns the end of a run in which a dependency runs, but does not get ready or keeps exiting, as `what` says.
pub(crate) fn describe_unready(name: &str, node: NodeId, what: &str, output_tail: &str) -> Failure {
    describe(
        name,
        node,
        &format!("on {node} it {what}"),
        quote_output_tail(output_tail),
    )
}

fn describe(name: &str, node: NodeId, why: &str, details: String) -> Failure {
    let message = format!("the dependency {name} has not come back, which says nothing about the application: {why}");
    let rule = format!("dependency/{name}");
    let failure = Failure {
        details,
        ..Failure::new(FailureKind::Inconclusive, NOT_EXERCISED, &rule, message)
    };
    place_on(failure, node.into())
}
