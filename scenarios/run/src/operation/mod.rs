//! The operations and replies shared by all workloads. A system translates an operation into its own request type, and
//! its own response type into a reply.

pub mod objects;
#[doc(hidden)]
pub mod own;
pub(crate) mod record;
mod store;
mod words;

use objects::{Call, CallResult};
pub use own::OwnCommand;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
pub use store::{Command, Store};

/// A key: a small number, shown as `k3`.
pub type Key = u16;

/// A string value. An absent key reads as the empty string.
pub type Value = Arc<str>;

/// A client operation or an operator command.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Operation {
    /// Read the current value of a key.
    Read {
        /// The key to read.
        key: Key,
    },
    /// Set a key.
    Write {
        /// The key to set.
        key: Key,
        /// The new value.
        value: Value,
    },
    /// Set a key if it holds `from`.
    Cas {
        /// The key to compare and set.
        key: Key,
        /// The expected current value.
        from: Value,
        /// The new value.
        to: Value,
    },
    /// Append to the value of a key.
    Append {
        /// The key to append to.
        key: Key,
        /// The suffix to append.
        value: Value,
    },
    /// Call an object other than a string, such as a queue or a lock.
    Call {
        /// The key of the object.
        key: Key,
        /// The method and its arguments.
        call: Call,
    },
    /// A command of the system's own workload.
    Own(OwnCommand),
    /// Operator command: replace the membership.
    Change {
        /// The new voters.
        voters: Vec<u16>,
        /// The new learners.
        learners: Vec<u16>,
    },
    /// Operator command: add a node to the leader's configuration, or change its role there.
    Join {
        /// The node to add.
        node: u16,
        /// Whether the node joins as a learner instead of a voter.
        learner: bool,
    },
    /// Operator command: remove a node from the leader's configuration.
    Leave {
        /// The node to remove.
        node: u16,
    },
    /// Operator command: transfer leadership.
    Transfer {
        /// The node that should become leader.
        to: u16,
    },
    /// Operator command: make the receiving node campaign.
    Campaign,
}

impl Operation {
    /// Returns the command, if this is one of the system's own workload.
    pub fn as_own(&self) -> Option<&OwnCommand> {
        match self {
            Self::Own(command) => Some(command),
            _ => None,
        }
    }

    /// Returns whether this is an operator command rather than a client operation.
    pub fn is_order(&self) -> bool {
        self.changes_members() || matches!(self, Self::Transfer { .. } | Self::Campaign)
    }

    /// Returns whether this is a client operation that may change something.
    #[inline]
    pub(crate) fn is_write(&self) -> bool {
        match self {
            Self::Write { .. } | Self::Cas { .. } | Self::Append { .. } | Self::Own(_) => true,
            Self::Call { call, .. } => !call.is_query(),
            _ => false,
        }
    }

    /// Returns the voters and learners that result from applying this command to the given ones, or `None` if it is not
    /// a membership change.
    pub fn members_after(&self, voters: &[u16], learners: &[u16]) -> Option<(Vec<u16>, Vec<u16>)> {
        let without = |nodes: &[u16], node: &u16| nodes.iter().copied().filter(|member| member != node).collect();
        match self {
            Self::Change { voters, learners } => Some((voters.clone(), learners.clone())),
            Self::Join { node, learner } => {
                // The node may be a member already, in either role.
                let mut voters: Vec<u16> = without(voters, node);
                let mut learners: Vec<u16> = without(learners, node);
                if *learner {
                    learners.push(*node);
                } else {
                    voters.push(*node);
                }
                Some((voters, learners))
            }
            Self::Leave { node } => Some((without(voters, node), without(learners, node))),
            _ => None,
        }
    }

    /// Returns whether this is a membership change.
    pub fn changes_members(&self) -> bool {
        matches!(self, Self::Change { .. } | Self::Join { .. } | Self::Leave { .. })
    }
}

/// The reply to an operation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// The value that was read.
    Value {
        /// Empty for an absent key.
        value: Value,
    },
    /// The write, append or operator command succeeded.
    Done,
    /// The outcome of a compare-and-set.
    Swapped {
        /// Whether the key held the expected value.
        swapped: bool,
    },
    /// The result of an [`Operation::Call`].
    Answer {
        /// The value that the object returned.
        answer: CallResult,
    },
    /// This node cannot serve the request. The attempt has no effect.
    NotLeader {
        /// The current leader, if the node knows one.
        leader: Option<u16>,
    },
    /// The attempt may or may not take effect. Retry with the same sequence number.
    Unknown,
    /// The attempt was refused and has no effect. An operator moves on to its next command; a client retries.
    Refused,
    /// The client's session has expired. The operation may have taken effect, and no retry will tell.
    Expired,
}
