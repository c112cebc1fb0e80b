//! An explicit list of a client's or operator's actions in the fault phase, which its script would otherwise draw.

use crate::operation::{Key, Operation, OwnCommand};
use serde::{Deserialize, Deserializer, Serialize};
use simulator::Duration;

/// One operation, and the pause before it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Task {
    /// The delay after the previous operation completed or was abandoned, in nanoseconds.
    pub pause: Duration,
    /// The operation to invoke.
    #[serde(deserialize_with = "read_stored")]
    pub operation: Operation,
}

/// Older capsules have a user's own command as an append to the last key, which no workload reaches. The text is the
/// command's name, a space, and its JSON.
fn read_stored<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Operation, D::Error> {
    let operation = Operation::deserialize(deserializer)?;
    if let Operation::Append { key: Key::MAX, value } = &operation
        && let Some((name, json)) = value.split_once(' ')
    {
        return Ok(Operation::Own(OwnCommand {
            name: name.into(),
            json: json.into(),
        }));
    }
    Ok(operation)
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_own_command_is_read_in_both_stored_forms() {
        let read = |operation| {
            Task::deserialize(json!({ "pause": 0, "operation": operation }))
                .unwrap()
                .operation
        };
        let command = Operation::Own(OwnCommand {
            name: "Say".into(),
            json: r#"{"Say":"a b"}"#.into(),
        });
        assert_eq!(read(json!(command)), command);
        let append = |key: Key| json!({ "op": "append", "key": key, "value": r#"Say {"Say":"a b"}"# });
        assert_eq!(read(append(65_535)), command);
        assert!(matches!(read(append(3)), Operation::Append { key: 3, .. }));
    }
}
