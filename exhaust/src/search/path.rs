//! The run that has broken something: found again from where each state came, made shorter, and told step by step.

use super::{Cause, Change, Search};
use crate::system::System;

/// One step of a path.
pub struct Moment<'p, S: System> {
    /// The node to which something happened.
    pub node: usize,
    /// What it was.
    pub happened: Happened<'p, S>,
    /// The node before it.
    pub before: &'p S::Node,
    /// The node after it.
    pub after: &'p S::Node,
    /// What the node has sent, and to whom.
    pub sent: Vec<&'p (usize, S::Message)>,
    /// What it let be seen.
    pub notes: Option<&'p S::Notes>,
}

/// What happened to a node.
pub enum Happened<'p, S: System> {
    /// Something that is no message.
    Act(S::Act),
    /// This message reached it.
    Arrival(&'p S::Message),
}

impl<S: System> Search<'_, S> {
    /// The run that has broken something, step by step; empty if none has.
    pub fn path(&self) -> Vec<Moment<'_, S>> {
        let mut nodes = self.initial.nodes;
        let moment = |cause: &u32| {
            let node = self.receivers[*cause as usize];
            let before = nodes[node];
            let change = self.changes[&(before, *cause)];
            nodes[node] = change.node;
            Moment {
                node,
                happened: match self.causes.get(*cause) {
                    Cause::Act(_, act) => Happened::Act(*act),
                    Cause::Arrival(message) => Happened::Arrival(&self.messages.get(*message).1),
                },
                before: self.nodes.get(before),
                after: self.nodes.get(change.node),
                sent: self.sent_in(change),
                notes: change.notes.map(|notes| &self.notes.get(notes).1),
            }
        };
        self.path.iter().map(moment).collect()
    }

    fn sent_in(&self, change: Change) -> Vec<&(usize, S::Message)> {
        let messages = self.network.messages(change.sent).iter();
        let message = |cause: &u32| match self.causes.get(*cause) {
            Cause::Arrival(message) => Some(self.messages.get(*message)),
            Cause::Act(..) => None,
        };
        messages.filter_map(message).collect()
    }

    /// Keeps the way to the state `origin` and the step from there that has broken something, without the steps that it
    /// can do without.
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

    /// After how many steps this run breaks something; `None` if it does not, or cannot be.
    fn breaks(&mut self, path: &[u32]) -> Option<usize> {
        let (mut state, mut judge) = (self.initial, self.system.judge());
        self.tell_start(&mut judge).ok()?;
        for (step, cause) in (1..).zip(path) {
            let node = self.receivers[*cause as usize];
            let may_be = match self.causes.get(*cause) {
                Cause::Arrival(_) => self.network.messages(state.under_way).contains(cause),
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
            state.under_way = self.network.after(state.under_way, gone, change.sent);
            let notes = change.notes.map(|notes| &self.notes.get(notes).1);
            if notes.is_some_and(|notes| self.system.hear(&mut judge, step as u64, node, notes).is_err()) {
                return Some(step);
            }
        }
        None
    }

    fn tell_start(&self, judge: &mut S::Judge) -> Result<(), S::Violation> {
        self.started
            .iter()
            .filter_map(|change| change.notes)
            .try_for_each(|notes| {
                let (node, notes) = self.notes.get(notes);
                self.system.hear(judge, 0, *node, notes)
            })
    }

    /// What a judge says who is told of the path and of nothing else: with the numbers of its steps for those of
    /// events.
    pub(super) fn retold(&self) -> Result<(), S::Violation> {
        let mut judge = self.system.judge();
        self.tell_start(&mut judge)?;
        for (step, moment) in (1..).zip(self.path()) {
            if let Some(notes) = moment.notes {
                self.system.hear(&mut judge, step, moment.node, notes)?;
            }
        }
        Ok(())
    }
}
