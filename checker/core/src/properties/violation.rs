//! The result of a failed check: which property was violated, where, and why.
//!
//! Grouping, printing and replaying violations is up to the caller.

use serde::Serialize;

use super::observation::At;

/// The result of a check. The violation is boxed because it is large and the success path must stay cheap.
pub type PropertyResult = Result<(), Box<Violation>>;

/// A violation of a property, and where it occurred.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error, Hash)]
#[error("{property} violated on n{node} at event {}: {message}", at.event)]
pub struct Violation {
    /// Name of the property, in kebab-case, as listed in [`PROPERTIES`](super::PROPERTIES).
    pub property: &'static str,
    /// The rule of the property that was broken, in kebab-case. It contains nothing specific to the run.
    pub rule: &'static str,
    /// The event and time of the violation. Deferred checks report later, but still name the offending event.
    pub at: At,
    /// The node that caused the violation.
    pub node: u32,
    /// The term involved, if any.
    pub term: Option<u64>,
    /// The log index involved, if any.
    pub index: Option<u64>,
    /// All nodes involved: [`node`](Self::node) first, then those that it conflicts with or that contributed.
    pub nodes: Vec<u32>,
    /// The indices of all log entries involved, in ascending order.
    pub entries: Vec<u64>,
    /// The client commands involved, as (session, sequence number).
    pub commands: Vec<(u32, u64)>,
    /// A description in one or two sentences, with the concrete numbers.
    pub message: String,
}

impl Violation {
    /// Returns the key for grouping failures of the same kind: the property and rule, with nothing specific to the run.
    /// For example, `election-safety/second-leader`.
    pub fn signature(&self) -> String {
        format!("{}/{}", self.property, self.rule)
    }
}

/// The event and node of the observation being checked. "The node" in a check's documentation means this one.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Step {
    pub at: At,
    pub node: u32,
}

impl Step {
    /// Creates a violation of `property` at this step. The builder methods below add the term, index and other details.
    #[cold]
    pub fn broken(self, property: &'static str, rule: &'static str, message: String) -> Box<Violation> {
        Box::new(Violation {
            property,
            rule,
            at: self.at,
            node: self.node,
            term: None,
            index: None,
            nodes: vec![self.node],
            entries: Vec::new(),
            commands: Vec::new(),
            message,
        })
    }
}

impl Violation {
    pub(super) fn in_term(mut self: Box<Self>, term: u64) -> Box<Self> {
        self.term = Some(term);
        self
    }

    pub(super) fn at_index(mut self: Box<Self>, index: u64) -> Box<Self> {
        self.index = Some(index);
        self.about_entries([index])
    }

    /// Adds to the entries involved, ignoring index 0.
    pub(super) fn about_entries(mut self: Box<Self>, entries: impl IntoIterator<Item = u64>) -> Box<Self> {
        self.entries.extend(entries.into_iter().filter(|entry| *entry > 0));
        self.entries.sort_unstable();
        self.entries.dedup();
        self
    }

    /// Adds to the nodes involved.
    pub(super) fn with_nodes(mut self: Box<Self>, nodes: impl IntoIterator<Item = u32>) -> Box<Self> {
        for node in nodes {
            if !self.nodes.contains(&node) {
                self.nodes.push(node);
            }
        }
        self
    }

    /// Adds to the client commands involved.
    pub(super) fn with_command(mut self: Box<Self>, session: u32, sequence: u64) -> Box<Self> {
        self.commands.push((session, sequence));
        self
    }
}

/// Formats a time or duration given in nanoseconds: `150.000 ms`.
pub fn span(ns: u64) -> String {
    format!("{}.{:03} ms", ns / 1_000_000, ns / 1_000 % 1_000)
}
