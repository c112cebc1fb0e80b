//! Faults that take turns (`exclusive = true`), of which one is in force at a time.
//!
//! Two partitions at once seldom leave a majority, and a cluster without one does nothing that could be wrong. So the
//! start of an exclusive fault ends the one before. This module knows which is in force; `trigger` moves the actions.
//!
//! An exclusive fault with `at` or `every` is skipped while another is in force or about to begin. One with `when` ends
//! the fault in force. A cue triggers only the first exclusive fault whose `probability` draw succeeds, and cancels any
//! that still waits for its `after`.

use simulator::{FaultAction, Time};

/// The exclusive faults of one run.
#[derive(Clone, Debug, Default)]
pub(super) struct Exclusive {
    /// The indexes of their `[[fault]]`s.
    faults: Vec<usize>,
    /// The fault that began last, and when. A fault may begin with several actions, which share that time.
    latest: Option<(usize, Time)>,
    /// The actions that have yet to end it.
    ends: Vec<FaultAction>,
    /// The fault that was triggered last, and the node on which its cue was observed.
    triggered: Option<(usize, u32)>,
}

impl Exclusive {
    pub(super) fn new(faults: Vec<usize>) -> Self {
        Self {
            faults,
            ..Self::default()
        }
    }

    pub(super) fn contains(&self, fault: usize) -> bool {
        self.faults.contains(&fault)
    }

    pub(super) fn note_triggered(&mut self, fault: usize, observed: Option<u32>) {
        self.triggered = observed.map(|node| (fault, node));
    }

    /// Returns whether `fault` is in force because of an earlier cue on the same node. To begin it again would use up
    /// its limit, and a partition with other sides would let the node back in.
    pub(super) fn is_repeat(&self, fault: usize, observed: Option<u32>) -> bool {
        let is_in_force = !self.ends.is_empty() && self.latest.is_some_and(|(latest, _)| latest == fault);
        is_in_force && observed.is_some_and(|node| self.triggered == Some((fault, node)))
    }

    /// Returns the actions that end the fault whose place `fault` would take if it began now.
    pub(super) fn list_rival_ends(&self, fault: usize, now: Time) -> &[FaultAction] {
        if self.latest == Some((fault, now)) {
            &[]
        } else {
            &self.ends
        }
    }

    /// Records that an action of an exclusive fault was applied. Returns the actions that end the fault it displaces.
    pub(super) fn note_applied(&mut self, now: Time, fault: usize, action: &FaultAction) -> Vec<FaultAction> {
        // Only faults of links can be exclusive, and their ends depend on no node.
        let Some(end) = action.end(None) else {
            self.ends.retain(|end| end != action);
            return Vec::new();
        };
        let mut displaced = Vec::new();
        if self.latest != Some((fault, now)) {
            displaced = std::mem::take(&mut self.ends);
        }
        self.latest = Some((fault, now));
        self.ends.push(end);
        displaced
    }
}
