//! The election restriction: a node votes only for a candidate whose log is at least as up to date as its own (Raft
//! §5.4.1). Leader completeness depends on it, and it is violated long before a leader lacks an entry.
//!
//! A vote is reported when it is sent, by which time the voter may have accepted entries from another leader of that
//! term. It is therefore checked against the least up-to-date log that the voter has had since entering the term. This
//! never rejects a correct vote, and misses an incorrect one only if the log was truncated earlier. Entries lost by a
//! damaged disk do not count.

use super::PropertyInfo;
use super::ghost::{Ghost, Log};
use super::violation::{PropertyResult, Step};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "election-restriction",
    about: "a node votes only for a candidate whose log is at least as up to date as its own",
    source: "Raft section 5.4.1; raft.tla HandleRequestVoteRequest",
};

/// The end of a log, ordered as in §5.4.1: by the term of the last entry, then by its index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogEnd {
    pub term: u64,
    pub index: u64,
}

impl LogEnd {
    fn of(log: &Log) -> Self {
        Self {
            term: log.last_mark().term,
            index: log.last(),
        }
    }

    pub fn describe(self) -> String {
        match self.index {
            0 => "was empty".to_owned(),
            index => format!("ended with entry {index} of term {}", self.term),
        }
    }
}

/// The ends of one node's log as a voter and as a candidate.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct LogEnds {
    /// The node's term, and the minimum end of its log since it entered that term.
    entered: Option<(u64, LogEnd)>,
    /// The term in which the node last campaigned, and the end of its log at that time.
    stood: Option<(u64, LogEnd)>,
}

/// The ends of all nodes' logs.
#[derive(Clone, Debug, Default, Hash)]
pub struct ElectionRestriction {
    nodes: Vec<LogEnds>,
}

impl ElectionRestriction {
    fn node(&mut self, node: u32) -> &mut LogEnds {
        let node = node as usize;
        if node >= self.nodes.len() {
            self.nodes.resize(node + 1, LogEnds::default());
        }
        &mut self.nodes[node]
    }

    /// Records that the node is in `term`, which it may have just entered.
    pub fn entered(&mut self, ghost: &Ghost, step: Step, term: u64) {
        let ends = self.node(step.node);
        if ends.entered.is_none_or(|(known, _)| known < term) {
            ends.entered = Some((term, LogEnd::of(&ghost.node(step.node).log)));
        }
    }

    /// Records that the node booted in `term`. Entries that its disk lost no longer count.
    pub fn booted(&mut self, ghost: &Ghost, step: Step, term: u64) {
        let end = LogEnd::of(&ghost.node(step.node).log);
        let ends = self.node(step.node);
        ends.entered = match ends.entered {
            Some((known, least)) if known == term => Some((term, least.min(end))),
            _ => Some((term, end)),
        };
    }

    /// Records that the node's log was truncated or replaced.
    pub fn shortened(&mut self, ghost: &Ghost, step: Step) {
        let end = LogEnd::of(&ghost.node(step.node).log);
        if let Some((_, least)) = &mut self.node(step.node).entered {
            *least = end.min(*least);
        }
    }

    /// Records that the node is campaigning in `term`.
    pub fn campaigns(&mut self, ghost: &Ghost, step: Step, term: u64) {
        self.node(step.node).stood = Some((term, LogEnd::of(&ghost.node(step.node).log)));
    }

    /// Returns the end of the log with which `candidate` campaigned in `term`, unless it has campaigned again since.
    pub fn stood(&self, candidate: u32, term: u64) -> Option<LogEnd> {
        let (stood_in, end) = self.nodes.get(candidate as usize)?.stood?;
        (stood_in == term).then_some(end)
    }

    /// Checks a vote that the node sent.
    pub fn voted(&self, step: Step, term: u64, candidate: u32) -> PropertyResult {
        let of = |node: u32| self.nodes.get(node as usize).copied().unwrap_or_default();
        let in_term = |known: Option<(u64, LogEnd)>| known.filter(|(known, _)| *known == term).map(|(_, end)| end);
        let (Some(own), Some(its)) = (in_term(of(step.node).entered), self.stood(candidate, term)) else {
            return Ok(());
        };
        if its >= own {
            return Ok(());
        }
        let message = format!(
            "n{} voted for n{candidate} in term {term}, although the log of n{candidate} {} and its own {}.",
            step.node,
            its.describe(),
            own.describe()
        );
        let violation = step.broken(INFO.name, "vote-for-a-lesser-log", message);
        Err(violation.in_term(term).at_index(own.index).with_nodes([candidate]))
    }
}
