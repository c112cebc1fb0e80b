//! The states of one node over a run, in little memory.
//!
//! Nearly every change moves only an index of the log. So a change holds the indices, and shares the rest with the
//! change before it.

use super::{ActiveMembers, CustomRole, Node, NodeState, at, note};
use crate::chronicle::narrow;
use crate::timeline::Row;
use simulator::internal::trace::events::RetainedLog;

/// The state changes of one node over a run.
#[derive(Clone, Debug, Default)]
pub struct Life {
    states: Vec<StateChange>,
    /// The states that differ from the one before in more than their indices.
    bases: Vec<NodeState>,
    logs: Vec<LogChange>,
    /// The logs that differ from the one before in more than the end of their last term.
    log_bases: Vec<RetainedLog>,
    /// Each configuration, with the event at which it took effect.
    pub members: Vec<(Row, ActiveMembers)>,
}

#[derive(Clone, Copy, Debug)]
struct StateChange {
    row: u32,
    /// A position in `bases`.
    base: u32,
    commit: u64,
    applied: u64,
    last: u64,
}

#[derive(Clone, Copy, Debug)]
struct LogChange {
    row: u32,
    /// A position in `log_bases`.
    base: u32,
    last: u64,
}

impl StateChange {
    fn apply(&self, base: &NodeState) -> NodeState {
        NodeState {
            commit: self.commit,
            applied: self.applied,
            last: self.last,
            ..*base
        }
    }
}

/// Returns whether two logs differ at most in the end of their last term.
fn is_alike(one: &RetainedLog, other: &RetainedLog) -> bool {
    let has_same_terms = match (one.terms.split_last(), other.terms.split_last()) {
        (Some(((term, _), earlier)), Some(((other_term, _), other_earlier))) => {
            term == other_term && earlier == other_earlier
        }
        (None, None) => true,
        _ => false,
    };
    one.start == other.start && has_same_terms
}

impl Life {
    /// Records what a node is after an event, if that is new.
    pub(super) fn note(&mut self, row: Row, node: &Node) {
        self.note_state(narrow(row), &node.state);
        self.note_log(narrow(row), &node.log);
        note(&mut self.members, row, &node.members);
    }

    /// Records a changed state. It shares the latest base if only its indices differ, and otherwise becomes a new base.
    fn note_state(&mut self, row: u32, state: &NodeState) {
        if self.states.last().map(|last| self.expand(last)).unwrap_or_default() == *state {
            return;
        }
        let mut change = StateChange {
            row,
            base: narrow(self.bases.len().saturating_sub(1)),
            commit: state.commit,
            applied: state.applied,
            last: state.last,
        };
        if self.bases.last().is_none_or(|base| change.apply(base) != *state) {
            change.base = narrow(self.bases.len());
            self.bases.push(*state);
        }
        self.states.push(change);
    }

    /// Records a changed log. It shares the latest base if only its end has moved, and otherwise becomes a new base.
    fn note_log(&mut self, row: u32, log: &RetainedLog) {
        match self.logs.last().zip(self.log_bases.last()) {
            Some((change, base)) if is_alike(base, log) && change.last == log.last() => return,
            // Only the end has moved, so the base still serves.
            Some((_, base)) if is_alike(base, log) => {}
            // A log is empty until its first change.
            None if *log == RetainedLog::default() => return,
            _ => self.log_bases.push(log.clone()),
        }
        self.logs.push(LogChange {
            row,
            base: narrow(self.log_bases.len() - 1),
            last: log.last(),
        });
    }

    fn expand(&self, change: &StateChange) -> NodeState {
        change.apply(&self.bases[change.base as usize])
    }

    fn expand_log(&self, change: &LogChange) -> RetainedLog {
        let mut log = self.log_bases[change.base as usize].clone();
        if let Some((_, last)) = log.terms.last_mut() {
            *last = change.last;
        }
        log
    }

    /// Returns each state up to and including an event, with the event at which it took effect.
    pub(crate) fn states_until(&self, row: Row) -> impl DoubleEndedIterator<Item = (Row, NodeState)> {
        let known = &self.states[..self.states.partition_point(|change| change.row as Row <= row)];
        known.iter().map(|change| (change.row as Row, self.expand(change)))
    }

    /// Returns each version of the log up to and including an event, with the event at which it took effect.
    pub(crate) fn logs_until(&self, row: Row) -> impl DoubleEndedIterator<Item = (Row, RetainedLog)> {
        let known = &self.logs[..self.logs.partition_point(|change| change.row as Row <= row)];
        known.iter().map(|change| (change.row as Row, self.expand_log(change)))
    }

    /// Returns the system's own roles that the node had, in order, with repetitions.
    pub(crate) fn own_roles(&self) -> impl Iterator<Item = CustomRole> {
        self.bases.iter().filter_map(|state| state.own)
    }

    /// Returns the node's state just after an event.
    pub fn state_at(&self, row: Row) -> NodeState {
        self.states_until(row).next_back().unwrap_or_default().1
    }

    /// Returns the node's log just after an event.
    pub fn log_at(&self, row: Row) -> Option<RetainedLog> {
        Some(self.logs_until(row).next_back()?.1)
    }

    /// Returns the node's configuration just after an event.
    pub fn members_at(&self, row: Row) -> Option<&ActiveMembers> {
        at(&self.members, row)
    }
}
