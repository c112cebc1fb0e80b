//! What a page can show of one trace, and which of its events it keeps.

use crate::chronicle::Chronicle;
use crate::explain::{Explanation, LINES, Question, Reported};
use crate::lookup::LookupSet;
use crate::timeline::Row;
use crate::timeline::faults::{self, Band};
use crate::timeline::operations::{self, Operations, RefusalRole};
use crate::timeline::state::life::Life;
use crate::timeline::state::{self, ReportedState};

/// Everything that a page can show about a trace.
#[derive(Debug)]
pub(crate) struct Contents<'a> {
    pub timeline: &'a Chronicle,
    /// Each node's state changes, indexed by lane.
    pub lives: Vec<Life>,
    /// The kinds of state that the nodes report.
    pub tells: ReportedState,
    /// The fault intervals.
    pub bands: Vec<Band>,
    /// The client operations.
    pub operations: Operations,
    /// The failure's story as in `squall explain`, or nothing if the run passed.
    pub story: Option<(Explanation, Reported)>,
}

impl<'a> Contents<'a> {
    /// Derives the contents from a timeline.
    pub(crate) fn new(timeline: &'a Chronicle) -> Self {
        let tell = || timeline.explain_within(Question { at: None, last: 0 }, LINES).ok();
        Self {
            timeline,
            story: if timeline.passed() { None } else { tell() },
            lives: state::list_lives(timeline),
            tells: ReportedState::detect(timeline),
            bands: list_bands(timeline),
            operations: operations::list_operations(timeline),
        }
    }

    /// Returns the numbers of the events that the story of real servers tells or quotes. They may lie anywhere.
    pub(crate) fn list_told(&self) -> LookupSet<u64> {
        let mut told = LookupSet::default();
        if let Some((explanation, reported)) = self.story.as_ref().filter(|_| self.timeline.scenario.is_of_servers()) {
            told.extend(explanation.story.iter().map(|step| step.seq));
            told.extend(reported.messages.iter().map(|(seq, _)| *seq));
        }
        told
    }

    /// Returns the event that the page opens at: the violation, the operation that cannot be linearized, or else the
    /// end. A run that passed has none.
    pub(crate) fn focus(&self) -> Option<Row> {
        let events = &self.timeline.events;
        if let Some(row) = self.timeline.failing() {
            // Prefer a node's violation event if it directly follows the violating step or has the same time.
            let violation = (row..events.len())
                .take_while(|next| *next == row + 1 || events[*next].t == events[row].t)
                .find(|next| events[*next].kind == "violation" && events[*next].node.is_some());
            return Some(violation.unwrap_or(row));
        }
        let mut operations = self.operations.list.iter();
        let stuck = operations.find(|operation| operation.part == RefusalRole::Stuck);
        if let Some(returned) = stuck.and_then(|operation| operation.returned) {
            return Some(returned);
        }
        if self.timeline.passed() {
            return None;
        }
        // These kinds are notes on the result, and nothing that happened in the run.
        events
            .iter()
            .rposition(|event| !matches!(&*event.kind, "verdict" | "history" | "violation"))
    }
}

/// Returns the faults. For real servers, those of disks get the words that the story has for them.
fn list_bands(timeline: &Chronicle) -> Vec<Band> {
    let mut bands = faults::list_bands(timeline);
    if timeline.scenario.is_of_servers() {
        // If such a crash comes, it has a band of its own.
        bands.retain(|band| !faults::is_plan_of_crash(timeline, band));
        for band in bands.iter_mut().filter(|band| band.kind == "disk") {
            band.label = timeline.describe_event(band.row);
        }
    }
    bands
}

/// Truncates text to `limit` bytes and appends the number of bytes omitted.
pub(crate) fn shortened(mut text: String, limit: usize) -> String {
    if text.len() > limit {
        let more = text.len() - limit;
        text.truncate(text.floor_char_boundary(limit));
        text.push_str(&format!("… ({more} bytes more)"));
    }
    text
}

/// Maps timeline rows to their positions among the kept events.
#[derive(Debug)]
pub(crate) struct Rows {
    /// The rows that are kept, ascending.
    pub kept: Vec<Row>,
}

impl Rows {
    /// Keeps the rows flagged in `keep`.
    pub(crate) fn new(keep: &[bool]) -> Self {
        let kept = keep.iter().enumerate().filter(|(_, keep)| **keep);
        Self {
            kept: kept.map(|(row, _)| row).collect(),
        }
    }

    /// Returns an event's position, if it is kept.
    pub(crate) fn exactly(&self, row: Row) -> Option<usize> {
        self.kept.binary_search(&row).ok()
    }

    /// Returns the position of an event, or of the next kept one.
    pub(crate) fn at(&self, row: Row) -> usize {
        self.kept
            .binary_search(&row)
            .unwrap_or_else(|next| next.min(self.kept.len().saturating_sub(1)))
    }
}
