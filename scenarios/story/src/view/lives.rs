//! Encodes the states and logs of a node for a page.
//!
//! A page of a large trace keeps only some of its events. A `Side` knows which, and their positions on the page.

use super::side::Side;
use super::streamed::stream;
use crate::timeline::Row;
use crate::timeline::state::life::Life;
use crate::timeline::state::{DisplayStatus, NodeState};
use serde::ser::{Serialize, SerializeMap as _, Serializer};
use serde_json::{Value, json};
use simulator::internal::trace::events::{RetainedLog, TracedRole};
use simulator::trace::events::LogMark;

/// A node's state changes as columns. If several precede the same kept event, the last one wins.
pub(super) struct LifeColumns<'d, 'a> {
    pub side: &'d Side<'a>,
    pub life: &'d Life,
}

impl Serialize for LifeColumns<'_, '_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Changes after the last kept event are left out, and all of them if no event is kept.
        let last = self.side.rows.kept.last().copied();
        let states = last.into_iter().flat_map(|last| self.life.states_until(last));
        let states: Vec<(usize, NodeState)> = place_changes(states, self.side).collect();
        let logs = last.into_iter().flat_map(|last| self.life.logs_until(last));
        // A column has one value for each state. The keys are those that the page's scripts read.
        let column = |value: fn(&NodeState) -> Value| stream(states.iter().map(move |(_, state)| value(state)));
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("applied", &column(|state| state.applied.into()))?;
        map.serialize_entry("commit", &column(|state| state.commit.into()))?;
        map.serialize_entry("epoch", &column(|state| state.epoch().into()))?;
        map.serialize_entry("last", &column(|state| state.last.into()))?;
        map.serialize_entry("leads", &column(|state| u8::from(state.leads()).into()))?;
        map.serialize_entry("logs", &stream(encode_logs(place_changes(logs, self.side))))?;
        map.serialize_entry("paused", &column(|state| u8::from(state.paused).into()))?;
        map.serialize_entry("row", &stream(states.iter().map(|(place, _)| place)))?;
        map.serialize_entry("snapshot", &column(|state| state.snapshot.into()))?;
        map.serialize_entry("stand", &column(|state| status_index(state.stand).into()))?;
        map.serialize_entry("term", &column(|state| state.term.into()))?;
        map.serialize_entry("vote", &column(|state| state.vote.into()))?;
        map.serialize_entry(
            "word",
            &column(|state| state.own.as_ref().map(|own| own.word.as_str()).into()),
        )?;
        map.end()
    }
}

/// Encodes each version of a log as `[row, n, spans]`: the first `n` spans of the previous version, followed by
/// `spans`. Most changes touch only the last span, so this avoids repeating logs with many terms.
fn encode_logs(logs: impl Iterator<Item = (usize, RetainedLog)>) -> impl Iterator<Item = Value> {
    let mut before = Vec::new();
    logs.map(move |(row, log)| {
        let now = spans(&log);
        let same = now
            .iter()
            .zip(&before)
            .take_while(|(now, before)| now == before)
            .count();
        let change = json!([row, same, &now[same..]]);
        before = now;
        change
    })
}

/// Gives each change the position of the first kept event at which it is visible, unless a later change hides it.
fn place_changes<T>(changes: impl Iterator<Item = (Row, T)>, side: &Side<'_>) -> impl Iterator<Item = (usize, T)> {
    let mut placed = changes.map(|(row, change)| (side.place_row(row), change)).peekable();
    std::iter::from_fn(move || {
        let mut change = placed.next()?;
        while let Some(later) = placed.next_if(|(place, _)| *place == change.0) {
            change = later;
        }
        Some(change)
    })
}

/// Returns a log's terms as `[term, last index]`, starting at entry 1. Compacted entries of unknown term get term 0.
fn spans(log: &RetainedLog) -> Vec<(u64, u64)> {
    let LogMark { index, term } = log.start;
    let unknown = (index > 1).then(|| (0, index - 1));
    let start = (index > 0).then_some((term, index));
    unknown
        .into_iter()
        .chain(start)
        .chain(log.terms.iter().copied())
        .collect()
}

/// Returns the position of `status` in the page script's `STANDS`.
fn status_index(status: DisplayStatus) -> u8 {
    match status {
        DisplayStatus::Absent => 0,
        DisplayStatus::Up => 1,
        DisplayStatus::Role(TracedRole::Follower) => 2,
        DisplayStatus::Role(TracedRole::PreCandidate) => 3,
        DisplayStatus::Role(TracedRole::Candidate) => 4,
        DisplayStatus::Role(TracedRole::Leader) => 5,
        DisplayStatus::Crashed => 6,
    }
}
