//! Fault targets: the node, the direction and the messages affected.
//!
//! This module defines their syntax in plans. [`crate::world`] resolves a target to a node when the fault fires.

use crate::id::{Endpoint, NodeId};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The one direction that an isolated node is cut off in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OneWay {
    /// Not one-way: nothing passes either way.
    #[default]
    None,
    /// Blocks incoming messages only.
    In,
    /// Blocks outgoing messages only.
    Out,
}

/// Selects the messages to hold. The default holds all messages and releases them in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct HoldFilter {
    /// Only payloads of this kind, see [`crate::Payload::kind`].
    pub kind: Option<String>,
    /// The number of matching messages to let through first.
    pub skip: u32,
    /// The maximum number of messages to hold.
    pub count: Option<u32>,
    /// Whether the messages are released in reverse order.
    pub reversed: bool,
}

impl HoldFilter {
    /// Whether all messages are held.
    pub fn is_all(&self) -> bool {
        self.kind.is_none() && self.skip == 0 && self.count.is_none()
    }
}

/// The node that a fault targets. Its JSON form is `"n0"`, `"primary"`, `"random"` or `"random-backup"`.
///
/// A node is *live* when it is up and not paused. A target that finds no node is skipped and counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Target {
    /// This node, live or not.
    Node(NodeId),
    /// A live node that says it is the primary; any live node when none does.
    Primary,
    /// Any live node.
    Random,
    /// Any live node that does not say it is the primary.
    RandomBackup,
}

/// An error from parsing a [`Target`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` names no target: write `primary`, `random`, `random-backup`, or a node as in `n0`")]
pub struct TargetError(pub String);

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => node.fmt(f),
            Self::Primary => f.write_str("primary"),
            Self::Random => f.write_str("random"),
            Self::RandomBackup => f.write_str("random-backup"),
        }
    }
}

impl FromStr for Target {
    type Err = TargetError;

    fn from_str(text: &str) -> Result<Self, TargetError> {
        match text {
            "primary" => Ok(Self::Primary),
            "random" => Ok(Self::Random),
            "random-backup" => Ok(Self::RandomBackup),
            _ => match text.parse() {
                Ok(Endpoint::Node(node)) => Ok(Self::Node(node)),
                _ => Err(TargetError(text.chars().take(40).collect())),
            },
        }
    }
}

impl TryFrom<String> for Target {
    type Error = TargetError;

    fn try_from(text: String) -> Result<Self, TargetError> {
        text.parse()
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.to_string()
    }
}
