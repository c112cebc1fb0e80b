//! Finds the first event that is equal in two traces but changes its node's state in different ways.
//!
//! That often lies long before the first difference in what the nodes do, and is its cause. It decides no verdict: one
//! trace may be of a release or a build that shows other state, or none.

use simulator::TraceEvent;
use squall_base::text::style::{BAD, GOOD};
use squall_story::timeline::place;
use std::fmt::Write as _;

/// The most changes shown of each side.
const CHANGES_MAX: usize = 5;

#[derive(Default)]
pub(super) struct StateDifference {
    /// Whether each trace has shown any state.
    is_shown: [bool; 2],
    /// The lines that describe the first difference.
    pub(super) text: String,
}

impl StateDifference {
    /// Notes whether a line that both traces have shows any state. Searching the text saves parsing it.
    pub(super) fn take_same(&mut self, line: &str) {
        if self.is_shown != [true; 2] && line.contains("\"squall:state\":") {
            self.is_shown = [true; 2];
        }
    }

    /// Compares the changes of state in two events that are otherwise equal, and describes the first that differ.
    pub(super) fn take(&mut self, events: [&TraceEvent; 2]) {
        if !self.text.is_empty() {
            // The first difference has been found already.
            return;
        }
        let updates = events.map(TraceEvent::state_update);
        self.is_shown[0] |= updates[0].is_some();
        self.is_shown[1] |= updates[1].is_some();
        let [one, other] = updates.map(|update| update.unwrap_or_default().changes);
        // A trace that shows no state at all would differ at every change.
        if self.is_shown != [true; 2] || one == other {
            return;
        }
        let Some(node) = place(events[0]) else {
            return;
        };
        self.text = format!(
            "the state of {node} first changes otherwise in event {}:\n",
            events[0].seq
        );
        for (style, mark, own, others) in [(BAD, '-', &one, &other), (GOOD, '+', &other, &one)] {
            for change in own.iter().filter(|change| !others.contains(change)).take(CHANGES_MAX) {
                let _ = writeln!(self.text, "{style}{mark} {change}{style:#}");
            }
        }
    }
}
