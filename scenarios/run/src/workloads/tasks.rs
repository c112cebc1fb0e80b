//! An explicit list of a client's or operator's actions in the fault phase, which its script would otherwise draw.

use crate::operation::Operation;
use serde::{Deserialize, Serialize};
use simulator::Duration;

/// One operation, and the pause before it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// The delay after the previous operation completed or was abandoned, in nanoseconds.
    pub pause: Duration,
    /// The operation to invoke.
    pub operation: Operation,
}

/// Everything that one client or operator does in the fault phase.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tasks {
    /// The tasks in execution order.
    pub tasks: Vec<Task>,
    /// The pause after the last task, in nanoseconds. The actor then waits for the faults to end.
    #[serde(default)]
    pub rest: Duration,
}

impl Tasks {
    /// Pairs each operation with the pause before it. An extra final pause becomes `rest`.
    pub fn new(pauses: &[Duration], operations: impl Iterator<Item = Operation>) -> Self {
        let tasks: Vec<Task> = pauses
            .iter()
            .zip(operations)
            .map(|(pause, operation)| Task {
                pause: *pause,
                operation,
            })
            .collect();
        let rest = pauses.get(tasks.len()).copied().unwrap_or(Duration::ZERO);
        Self { tasks, rest }
    }
}
