//! The trace vocabulary: typed events that the tools understand.
//!
//! This module defines each event's kind and fields, and how it is written ([`TypedEvent::fields`]) and read
//! ([`TypedEvent::read`]). Systems and harnesses should emit these rather than custom equivalents. They are enough for
//! a reader to follow a node's state event by event, without inferring anything. The world's own events (sends,
//! deliveries, faults, disks) are listed in `simulator::trace`.
//!
//! A node's events appear in the order it emitted them. Its state at the end of a step is therefore the state after the
//! last event it emitted before the next step.
//!
//! Log indices start at 1, and 0 is the position before the first entry. Terms start at 0. Times are in nanoseconds.
//! Nodes and clients are identified by number.

use super::TraceEvent;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A typed trace event that the tools understand.
pub trait TypedEvent: Serialize + DeserializeOwned {
    /// The kind of the event.
    const KIND: &'static str;
    /// A one-sentence description.
    const ABOUT: &'static str;

    /// Returns the event's fields as they appear in a trace.
    fn fields(&self) -> Value {
        serde_json::to_value(self).expect("a vocabulary of numbers, texts and lists has a JSON form")
    }

    /// Parses a trace event. Returns `None` if it is of a different kind or incomplete.
    fn read(event: &TraceEvent) -> Option<Self> {
        if event.kind != Self::KIND {
            return None;
        }
        event.fields.read()
    }
}

/// Declares the events of the vocabulary, and the list of all of them.
macro_rules! vocabulary {
    ($(
        $(#[doc = $doc:literal])+
        $name:ident = $kind:literal {
            $($(#[$attribute:meta])+ pub $field:ident: $form:ty,)+
        }
    )+) => {
        $(
            $(#[doc = $doc])+
            #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
            #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
            pub struct $name {
                $($(#[$attribute])+ pub $field: $form,)+
            }

            impl TypedEvent for $name {
                const KIND: &'static str = $kind;
                const ABOUT: &'static str = concat!($($doc),+).trim_ascii();
            }
        )+

        /// Returns the kind and the schema of every event of the vocabulary.
        #[cfg(feature = "schema")]
        pub(super) fn list_schemas(generator: &mut schemars::SchemaGenerator) -> Vec<(&'static str, schemars::Schema)> {
            vec![$(($kind, generator.subschema_for::<$name>())),+]
        }
    };
}

/// A node's role in leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum TracedRole {
    /// Follows a leader, or waits for one.
    Follower,
    /// Asks whether it would win a term that it has not yet entered.
    PreCandidate,
    /// Campaigns in its term.
    Candidate,
    /// Has won the election for its term.
    Leader,
}

/// One position in a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LogMark {
    /// Index of the entry; 0 before the first.
    pub index: u64,
    /// The term of the entry.
    pub term: u64,
}

/// The terms of consecutive entries, as ascending pairs of `(term, last index in that term)`.
pub type TermSpans = Vec<(u64, u64)>;

/// The part of the log that a node retains: the compaction point and the terms of the entries after it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RetainedLog {
    /// The entry just before the first retained one.
    pub start: LogMark,
    /// The terms of the entries after `start`.
    pub terms: TermSpans,
}

impl RetainedLog {
    /// Index of the last entry, or of the start if there is none.
    pub fn last(&self) -> u64 {
        self.terms.last().map_or(self.start.index, |(_, last)| *last)
    }

    /// Creates a log whose entries after `start` have the given terms.
    pub fn new(start: LogMark, terms: impl IntoIterator<Item = u64>) -> Self {
        Self {
            start,
            terms: spans(start.index + 1, terms),
        }
    }
}

/// Groups the terms of consecutive entries, starting at index `first`, into spans.
pub fn spans(first: u64, terms: impl IntoIterator<Item = u64>) -> TermSpans {
    let mut spans = TermSpans::new();
    for (index, term) in (first..).zip(terms) {
        match spans.last_mut() {
            Some((of, last)) if *of == term => *last = index,
            _ => spans.push((term, index)),
        }
    }
    spans
}

vocabulary! {
    /// A node has started and recovered this state from its disk.
    Recovered = "recovered" {
        /// The recovered term.
        pub term: u64,
        /// The node it voted for in that term.
        pub vote: Option<u64>,
        /// The last entry covered by its snapshot; index 0 if it has none.
        pub snapshot: LogMark,
        /// The recovered log.
        pub log: RetainedLog,
        /// The recovered commit index.
        pub commit: u64,
        /// Index of the last entry that its state machine has applied.
        pub applied: u64,
    }

    /// A node changes its role, or enters a new term in the same role.
    RoleChanged = "role" {
        /// The role from now on.
        pub role: TracedRole,
        /// The term from now on.
        pub term: u64,
    }

    /// A node changes its system-defined role, or enters a new epoch in the same role.
    StatusChanged = "stand" {
        /// The system's name for the role; null if the node no longer has one.
        pub word: Option<String>,
        /// The current term, ballot or view; 0 if the system has none.
        pub epoch: u64,
        /// Whether the node believes it is the leader.
        pub primary: bool,
    }

    /// A node casts a vote, or forgets its vote in the current term. A node enters each term without a vote.
    Vote = "vote" {
        /// The term of the vote.
        pub term: u64,
        /// The candidate's node number; null if the vote is forgotten.
        pub candidate: Option<u64>,
    }

    /// A node appends entries to its in-memory log.
    Append = "append" {
        /// Index of the last appended entry.
        pub last: u64,
        /// The previous last index.
        pub was: u64,
        /// The terms of the entries after `was`.
        pub terms: TermSpans,
    }

    /// A node truncates its in-memory log, because the entries conflict with the leader's.
    Truncate = "truncate" {
        /// Index of the last entry that is left.
        pub last: u64,
        /// The previous last index.
        pub was: u64,
    }

    /// A node discards a prefix of its in-memory log that its snapshot covers.
    Compact = "compact" {
        /// Index of the last discarded entry.
        pub index: u64,
        /// The term of that entry.
        pub term: u64,
    }

    /// A node has made a snapshot of its own state.
    Snapshot = "snapshot" {
        /// Index of the last entry that the snapshot covers.
        pub index: u64,
        /// The term of that entry.
        pub term: u64,
        /// The snapshot's size in bytes.
        pub bytes: u64,
    }

    /// A node replaces its state and log with a leader's snapshot. It may keep the entries after the snapshot.
    Install = "install" {
        /// Index of the last entry that the snapshot covers. All entries up to it are committed and applied.
        pub index: u64,
        /// The term of that entry.
        pub term: u64,
        /// The log after the installation.
        pub log: RetainedLog,
    }

    /// A node moves its commit index.
    Commit = "commit" {
        /// The new commit index.
        pub index: u64,
        /// The previous commit index.
        pub was: u64,
    }

    /// A node's state machine applies an entry.
    Apply = "apply" {
        /// Index of the applied entry.
        pub index: u64,
        /// The term of that entry.
        pub term: u64,
    }

    /// A node switches to a different configuration.
    Configured = "configuration" {
        /// Index of the entry or snapshot that holds the configuration; 0 for the initial one.
        pub index: u64,
        /// The voters; while joint, the incoming ones.
        pub voters: Vec<u64>,
        /// While joint, the outgoing voters.
        pub outgoing: Vec<u64>,
        /// The nodes that get the log and do not vote.
        pub learners: Vec<u64>,
    }

    /// A leader gains or loses the right to serve reads locally.
    Lease = "lease" {
        /// The lease's expiry on the node's clock, in nanoseconds; null if the lease is released.
        pub until: Option<u64>,
    }

    /// A client invokes an operation.
    Invoke = "invoke" {
        /// The client's process ID in the history, which changes after each unknown outcome.
        pub process: u64,
        /// The operation: `op`, usually `key`, and any arguments.
        pub operation: Value,
    }

    /// A client's operation ends.
    Return = "return" {
        /// The client's process ID in the history.
        pub process: u64,
        /// The reply; `unknown` if the client timed out.
        pub reply: Value,
    }

    /// An operator issues a command to the cluster.
    Order = "order" {
        /// The command and its arguments.
        pub operation: Value,
    }

    /// An operator's command receives a reply.
    Ordered = "ordered" {
        /// The cluster's reply.
        pub reply: Value,
    }

    /// A property is violated.
    Violated = "violation" {
        /// The name of the property.
        pub property: String,
        /// Which of its rules was broken.
        pub rule: String,
        /// A short description of the violation.
        pub message: String,
        /// Number of the offending event, which may precede the event at which the violation was detected.
        pub event: u64,
        /// True time of that event.
        pub at: u64,
        /// The nodes involved, starting with the one being checked; empty for a violation in the client history.
        pub nodes: Vec<u64>,
        /// Indices of the log entries involved.
        pub entries: Vec<u64>,
        /// The client operations involved, identified by the event numbers of their invocations.
        pub operations: Vec<u64>,
        /// The events that the property names as evidence; omitted if it names none.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub witnesses: Vec<Witness>,
    }

    /// The run failed for a reason that is not tied to a single event.
    Verdict = "verdict" {
        /// The property that does not hold.
        pub property: String,
        /// A short description of the failure.
        pub message: String,
        /// A longer, human-readable explanation.
        pub details: String,
    }

    /// The client history was checked against a model.
    HistoryChecked = "history" {
        /// The name of the model.
        pub model: String,
        /// The result of the check.
        pub verdict: HistoryVerdict,
        /// The number of operations checked.
        pub operations: u64,
        /// The number of objects they accessed.
        pub objects: u64,
        /// A linearization for each object, as event numbers of invocations. It covers all operations that must have
        /// taken effect or, if there is no such order, those up to the one that cannot be placed.
        pub orders: Vec<Vec<u64>>,
        /// The operation that cannot be placed.
        pub stuck: Option<u64>,
        /// The operations that are impossible together.
        pub core: Vec<u64>,
        /// The operations that show why.
        pub context: Vec<u64>,
        /// A short explanation; empty if there is nothing to explain.
        pub sentence: String,
        /// The full explanation, including the operations.
        pub details: String,
    }
}

/// An earlier event that a property names as evidence of its violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Witness {
    /// The number of the event.
    pub seq: u64,
    /// What happened in it.
    pub about: String,
}

/// The result of checking a history against a model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HistoryVerdict {
    /// The history has a linearization.
    Linearizable,
    /// The history has no linearization.
    NotLinearizable,
    /// The budget ran out before the check finished.
    Undecided,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_that_leaves_something_out_says_nothing() {
        let line = r#"{"seq":1,"t":1,"node":0,"kind":"append","last":4,"term":1,"was":3}"#;
        assert_eq!(Append::read(&serde_json::from_str(line).unwrap()), None);
    }
}
