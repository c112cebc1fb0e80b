//! State machines are deterministic: equal applied index, equal state (Raft §2).
//!
//! The first state hash reported for each applied index is kept, at 16 bytes each. `state-machine-safety` checks that
//! the same entries were applied, so any remaining difference comes from the state machine itself.

use super::PropertyInfo;
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "state-determinism",
    about: "all nodes have the same state at the same applied index",
    source: "Raft section 2; thesis section 3.1",
};

/// The first state reported for an applied index.
#[derive(Clone, Copy, Debug, Hash)]
struct FirstState {
    state_hash: u64,
    node: u32,
}

/// The placeholder for an index that a snapshot skipped before any node was seen to apply it.
const NOBODY: FirstState = FirstState {
    state_hash: 0,
    node: u32::MAX,
};

/// The state hash at each applied index.
#[derive(Clone, Debug, Default, Hash)]
pub struct StateDeterminism {
    /// Index `i` is at `i - 1`.
    first: Vec<FirstState>,
}

impl StateDeterminism {
    /// Checks the node's `state_hash` after it applied the committed entry at `index`.
    pub fn applied(&mut self, step: Step, index: u64, state_hash: u64) -> PropertyResult {
        let offset = usize::try_from(index - 1).expect("a log that is held in memory has an index that fits it");
        if offset >= self.first.len() {
            self.first.resize(offset + 1, NOBODY);
        }
        let first = &mut self.first[offset];
        if first.node == NOBODY.node {
            *first = FirstState {
                state_hash,
                node: step.node,
            };
        }
        if first.state_hash == state_hash {
            return Ok(());
        }
        let message = match first.node {
            // The node has applied the entry before, and restarted since.
            same if same == step.node => format!(
                "after applying entry {index} again, n{same} has a different state than the first time (hash \
                 {state_hash:#018x} against {:#018x}).",
                first.state_hash
            ),
            other => format!(
                "after entry {index}, n{} has a different state than n{other} had (hash {state_hash:#018x} against \
                 {:#018x}).",
                step.node, first.state_hash
            ),
        };
        let other = first.node;
        let violation = step.broken(INFO.name, "state-differs", message);
        Err(violation.at_index(index).with_nodes([other]))
    }
}
