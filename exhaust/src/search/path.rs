//! Reconstructs the violating run from each state's predecessor, shortens it, and reports it step by step.

use super::{Cause, Change, Search};
use crate::system::System;

/// One step of a path.
pub struct PathStep<'p, S: System> {
    /// The node that took the step.
    pub node: usize,
    /// The action or message that caused the step.
    pub cause: StepCause<'p, S>,
    /// The node's state before the step.
    pub before: &'p S::Node,
    /// The node's state after the step.
    pub after: &'p S::Node,
    /// The messages sent, each with its recipient.
    pub sent: Vec<&'p (usize, S::Message)>,
    /// The observations passed to the judge.
    pub notes: Option<&'p S::Notes>,
}

/// The cause of a step.
pub enum StepCause<'p, S: System> {
    /// An action other than a message delivery.
    Act(S::Act),
    /// The delivery of a message.
    Arrival(&'p S::Message),
}

impl<S: System> Search<'_, S> {
    /// Returns the steps of the violating run, or an empty list if there is none.
    pub fn path(&self) -> Vec<PathStep<'_, S>> {
        let mut nodes = self.initial.nodes;
        let path_step = |cause: &u32| {
            let node = self.receivers[*cause as usize];
            let before = nodes[node];
            let change = self.changes[&(before, *cause)];
            nodes[node] = change.node;
            PathStep {
                node,
                cause: match self.causes.get(*cause) {
                    Cause::Act(_, act) => StepCause::Act(*act),
                    Cause::Arrival(message) => StepCause::Arrival(&self.messages.get(*message).1),
                },
                before: self.nodes.get(before),
                after: self.nodes.get(change.node),
                sent: self.sent_in(change),
                notes: change.notes.map(|notes| &self.notes.get(notes).1),
            }
        };
        self.path.iter().map(path_step).collect()
    }

    fn sent_in(&self, change: Change) -> Vec<&(usize, S::Message)> {
        let messages = self.network.messages(change.sent).iter();
        let message = |cause: &u32| match self.causes.get(*cause) {
            Cause::Arrival(message) => Some(self.messages.get(*message)),
            Cause::Act(..) => None,
        };
        messages.filter_map(message).collect()
    }

    /// Records the path to state `origin` and the violating step from there, dropping unnecessary steps.
    pub(super) fn find_path(&mut self, mut origin: u32, cause: u32) {
        let mut path = vec![cause];
        while origin != 0 {
            let (before, cause) = self.origins[origin as usize];
            path.push(cause);
            origin = before;
        }
        path.reverse();
        for at in (0..path.len()).rev() {
            let mut shorter = path.clone();
            shorter.remove(at);
            if let Some(steps) = self.breaks(&shorter) {
                shorter.truncate(steps);
                path = shorter;
            }
        }
        self.path = path;
    }

    /// Returns the number of steps after which `path` violates a property, or `None` if it does not or is infeasible.
    fn breaks(&mut self, path: &[u32]) -> Option<usize> {
        let (mut state, mut judge) = (self.initial, self.system.judge());
        self.observe_boot(&mut judge).ok()?;
        for (step, cause) in (1..).zip(path) {
            let node = self.receivers[*cause as usize];
            let may_be = match self.causes.get(*cause) {
                Cause::Arrival(_) => self.network.messages(state.in_flight).contains(cause),
                Cause::Act(..) => self.acts[state.nodes[node] as usize]
                    .iter()
                    .any(|(act, _)| act == cause),
            };
            if !may_be {
                return None;
            }
            let change = self.change(state.nodes[node], *cause);
            let gone = (!self.network.keeps()).then_some(*cause);
            state.nodes[node] = change.node;
            state.in_flight = self.network.after(state.in_flight, gone, change.sent);
            let notes = change.notes.map(|notes| &self.notes.get(notes).1);
            if notes.is_some_and(|notes| self.system.observe(&mut judge, step as u64, node, notes).is_err()) {
                return Some(step);
            }
        }
        None
    }

    fn observe_boot(&self, judge: &mut S::Judge) -> Result<(), S::Violation> {
        self.started
            .iter()
            .filter_map(|change| change.notes)
            .try_for_each(|notes| {
                let (node, notes) = self.notes.get(notes);
                self.system.observe(judge, 0, *node, notes)
            })
    }

    /// Replays the path through a fresh judge, so that the violation uses step numbers as event numbers.
    pub(super) fn recheck_path(&self) -> Result<(), S::Violation> {
        let mut judge = self.system.judge();
        self.observe_boot(&mut judge)?;
        for (step, path_step) in (1..).zip(self.path()) {
            if let Some(notes) = path_step.notes {
                self.system.observe(&mut judge, step, path_step.node, notes)?;
            }
        }
        Ok(())
    }
}
