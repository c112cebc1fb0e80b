//! The election restriction: a node votes only for a candidate whose log is at least as up to date as its own (Raft
//! §5.4.1). It is what leader completeness rests on, and is broken long before a leader lacks an entry.
//!
//! A vote is told when it leaves, which may be late: its node may have taken entries from another leader of that term
//! since. So a vote is held against the least that the node's log has been since it entered the term: no vote that was
//! right is refused, and one that was wrong passes only if the log had been cut short before. What a damaged disk has
//! lost does not count.

use super::PropertyInfo;
use super::ghost::{Ghost, Log};
use super::violation::{Step, Verdict};

pub const INFO: PropertyInfo = PropertyInfo {
    name: "election-restriction",
    about: "a node votes only for a candidate whose log is at least as up to date as its own",
    source: "Raft section 5.4.1; raft.tla HandleRequestVoteRequest",
};

/// The end of a log, in the order of §5.4.1: by the term of the last entry, then by its index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct End {
    term: u64,
    index: u64,
}

impl End {
    fn of(log: &Log) -> Self {
        Self {
            term: log.last_mark().term,
            index: log.last(),
        }
    }
}

/// Ends of logs in the last term in which they matter.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Ends {
    /// The node's term, and the least end of its log since it entered it.
    entered: Option<(u64, End)>,
    /// The term in which it last stood for election, and the end of its log then.
    stood: Option<(u64, End)>,
}

/// The ends of all nodes' logs.
#[derive(Clone, Debug, Default, Hash)]
pub struct ElectionRestriction {
    nodes: Vec<Ends>,
}

impl ElectionRestriction {
    fn node(&mut self, node: u32) -> &mut Ends {
        let node = node as usize;
        if node >= self.nodes.len() {
            self.nodes.resize(node + 1, Ends::default());
        }
        &mut self.nodes[node]
    }

    /// The node of this step is in `term`, and may have just entered it.
    pub fn entered(&mut self, ghost: &Ghost, step: Step, term: u64) {
        let ends = self.node(step.node);
        if ends.entered.is_none_or(|(known, _)| known < term) {
            ends.entered = Some((term, End::of(&ghost.node(step.node).log)));
        }
    }

    /// The node of this step has booted in `term`; what it lost with its disk does not count any more.
    pub fn booted(&mut self, ghost: &Ghost, step: Step, term: u64) {
        let end = End::of(&ghost.node(step.node).log);
        let ends = self.node(step.node);
        ends.entered = match ends.entered {
            Some((known, least)) if known == term => Some((term, least.min(end))),
            _ => Some((term, end)),
        };
    }

    /// The log of this step's node has been cut short, or replaced.
    pub fn shortened(&mut self, ghost: &Ghost, step: Step) {
        let end = End::of(&ghost.node(step.node).log);
        if let Some((_, least)) = &mut self.node(step.node).entered {
            *least = end.min(*least);
        }
    }

    /// The node of this step stands for election in `term`.
    pub fn stands(&mut self, ghost: &Ghost, step: Step, term: u64) {
        self.node(step.node).stood = Some((term, End::of(&ghost.node(step.node).log)));
    }

    /// A vote left the node of this step.
    pub fn voted(&self, step: Step, term: u64, candidate: u32) -> Verdict {
        let of = |node: u32| self.nodes.get(node as usize).copied().unwrap_or_default();
        let in_term = |known: Option<(u64, End)>| known.filter(|(known, _)| *known == term).map(|(_, end)| end);
        let (Some(own), Some(its)) = (in_term(of(step.node).entered), in_term(of(candidate).stood)) else {
            return Ok(());
        };
        if its >= own {
            return Ok(());
        }
        let message = format!(
            "node {} voted in term {term} for node {candidate}, whose log ended with entry {} of term {}; its own ended with entry {} of term {}.",
            step.node, its.index, its.term, own.index, own.term
        );
        let violation = step.broken(INFO.name, "vote-for-a-lesser-log", message);
        Err(violation.in_term(term).at_index(own.index).with_nodes([candidate]))
    }
}
