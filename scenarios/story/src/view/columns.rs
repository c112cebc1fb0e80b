//! Encodes the data of a page, and its events as columns of small numbers, which compress well and load quickly.
//!
//! Lanes, kinds and types are table indices. Times and sequence numbers are deltas from the previous row, and a cause
//! is a row offset. `details` has the remaining fields, `remarks` what the system says itself, and `lives` the states
//! of the nodes.
//!
//! A *lane* is a node or a client. An event has three indices: its `row` in its trace, its number (`at`) among the
//! events that the page keeps of that trace, and its `place` on the page, which may interleave two traces.

use super::contents::{Contents, shortened};
use super::details::{DETAIL_MAX, Details};
use super::lives::LifeColumns;
use super::remarks::list_remarks;
use super::side::Side;
use super::streamed::stream;
use crate::chronicle::{Chronicle, Event};
use crate::timeline::Row;
use crate::timeline::operations::OperationStatus;
use checker::internal::sort;
use serde::ser::{Serialize, SerializeMap as _, Serializer};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The maximum size of a fault or operation label, in bytes.
const LABEL_MAX: usize = 200;

/// The suffix for the lanes and labels of a second trace.
const PRIME: &str = "′";

/// The point at which two traces diverge.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct DivergencePoint {
    /// The length of the common prefix, in events.
    pub equal: usize,
    /// The true time of the first differing event, or of the end if there is none, in nanoseconds.
    pub t: u64,
    /// Whether there is a differing event.
    pub differs: bool,
    /// Whether a trace is truncated at this point, which leaves the comparison inconclusive.
    pub is_inconclusive: bool,
}

/// The data of a page. It is encoded as it is serialized, with the keys of each object in alphabetical order.
pub(crate) struct Data<'a> {
    /// One trace, or two that are compared.
    pub sides: Vec<Side<'a>>,
    /// The side of each event on the page. Empty if there is only one side.
    pub order: Vec<u8>,
    /// The position of the event that the page opens at.
    pub focus: Option<usize>,
    /// Where two traces diverge.
    pub divergence: Option<DivergencePoint>,
}

impl Serialize for Data<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let first = self.sides[0].contents;
        let all = || self.sides.iter().map(|side| side.contents);
        let ends = || all().map(|contents| contents.timeline.end());
        let lives = self.sides.iter().flat_map(|side| {
            let lives = side.contents.lives.iter();
            lives.map(move |life| LifeColumns { side, life })
        });
        // Why a history is not linearizable, and which kinds of state the nodes of either trace report.
        let refusal = all().find_map(|contents| contents.operations.refusal.as_ref());
        let tells = all().fold(first.tells, |tells, contents| tells.or(contents.tells));
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("bands", &stream(self.encode_bands()))?;
        if let Some(divergence) = self.divergence {
            let compared = Compared {
                differs: divergence.differs,
                ends: ends().collect(),
                nodes: first.timeline.nodes(),
                parts: divergence.t,
                side: &self.order,
            };
            map.serialize_entry("compared", &compared)?;
        }
        map.serialize_entry("end", &ends().max())?;
        map.serialize_entry("events", &EventColumns(self))?;
        map.serialize_entry("focus", &self.focus)?;
        map.serialize_entry("lanes", &self.name_lanes())?;
        map.serialize_entry("linearizability", &first.operations.verdict)?;
        map.serialize_entry("lives", &stream(lives))?;
        map.serialize_entry("nodes", &all().map(|it| it.timeline.nodes()).sum::<usize>())?;
        map.serialize_entry("operations", &stream(self.encode_operations()))?;
        map.serialize_entry("passed", &!first.timeline.failed())?;
        map.serialize_entry(
            "refusal",
            &refusal.map(|(_, whole)| shortened(whole.clone(), DETAIL_MAX)),
        )?;
        map.serialize_entry("tells", &json!(tells))?;
        map.serialize_entry("total", &all().map(|it| it.timeline.events.len()).sum::<usize>())?;
        map.end()
    }
}

/// What a page of two traces has in addition.
#[derive(serde::Serialize)]
struct Compared<'a> {
    differs: bool,
    /// The time at which each trace ends.
    ends: Vec<u64>,
    /// The number of nodes in the first trace.
    nodes: usize,
    /// The time at which the traces diverge.
    parts: u64,
    /// The trace that each event belongs to.
    side: &'a [u8],
}

/// An event on a page.
#[derive(Clone, Copy)]
struct Shown<'a> {
    /// The number of its side.
    side: usize,
    /// Its number among the kept events of that side.
    at: usize,
    row: Row,
    timeline: &'a Chronicle,
    event: &'a Event,
}

impl<'a> Data<'a> {
    /// Returns the data of one trace, limited to the events flagged in `keep`.
    pub(crate) fn new(contents: &'a Contents<'a>, keep: &[bool]) -> Self {
        let side = Side::new(contents, keep);
        Self {
            focus: contents.focus().map(|row| side.place_row(row)),
            sides: vec![side],
            order: Vec::new(),
            divergence: None,
        }
    }

    /// Returns the events in the order of the page.
    fn list_shown(&self) -> impl Iterator<Item = Shown<'a>> {
        let count = self.sides.iter().map(|side| side.rows.kept.len()).sum();
        // For each side, the number of its next kept event.
        let mut next = [0, 0];
        (0..count).map(move |place: usize| {
            let side = self.order.get(place).map_or(0, |side| usize::from(*side));
            let at = next[side];
            next[side] += 1;
            let timeline = self.sides[side].contents.timeline;
            let row = self.sides[side].rows.kept[at];
            Shown {
                side,
                at,
                row,
                timeline,
                event: &timeline.events[row],
            }
        })
    }

    /// Returns the lane on the page for a lane of one side. The nodes of all sides come first, then their clients.
    fn move_lane(&self, side: usize, lane: usize) -> usize {
        let [first, second] = &self.sides[..] else { return lane };
        let (first, second) = (first.contents.timeline, second.contents.timeline);
        match side {
            0 if lane < first.nodes() => lane,
            0 => lane + second.nodes(),
            _ if lane < second.nodes() => lane + first.nodes(),
            _ => lane + first.lanes.len(),
        }
    }

    /// Returns the lane on the page as a column holds it, with -1 for none.
    fn encode_lane(&self, side: usize, lane: Option<usize>) -> i64 {
        lane.map_or(-1, |lane| self.move_lane(side, lane) as i64)
    }

    /// Returns for each event how many places before it its cause is, or 0 if the page has no cause for it.
    fn encode_causes(&self) -> impl Iterator<Item = usize> {
        self.list_shown().enumerate().map(|(place, shown)| {
            let side = &self.sides[shown.side];
            let cause = shown.timeline.cause(shown.row).and_then(|row| side.rows.exactly(row));
            cause.map_or(0, |at| place - side.place(at))
        })
    }

    /// Returns for each event how much its `value` differs from that of the one before.
    fn encode_deltas(&self, value: fn(&Event) -> u64) -> impl Iterator<Item = i128> {
        let mut previous = 0;
        self.list_shown().map(move |shown| {
            let current = i128::from(value(shown.event));
            current - std::mem::replace(&mut previous, current)
        })
    }

    fn name_lanes(&self) -> Vec<String> {
        let mut names = BTreeMap::new();
        for (number, (side, mark)) in self.sides.iter().zip(["", PRIME]).enumerate() {
            let lanes = side.contents.timeline.lanes.iter().enumerate();
            names.extend(lanes.map(|(lane, name)| (self.move_lane(number, lane), format!("{name}{mark}"))));
        }
        names.into_values().collect()
    }

    /// Encodes the interval (*band*) of each fault whose first event is on the page, in the order of the page.
    fn encode_bands(&self) -> impl Iterator<Item = Value> {
        let mut bands = Vec::new();
        for (number, side) in self.sides.iter().enumerate() {
            let all = side.contents.bands.iter();
            bands.extend(all.filter_map(|band| Some((side.place(side.rows.exactly(band.row)?), number, band))));
        }
        sort::by_any_key(&mut bands, |(place, ..)| *place);
        bands.into_iter().map(|(place, side, band)| {
            let label = shortened(band.label.clone(), LABEL_MAX);
            let label = if side == 0 { label } else { format!("{label} {PRIME}") };
            let lanes = band.lanes.iter().take(LABEL_MAX);
            let lanes: Vec<usize> = lanes.map(|lane| self.move_lane(side, *lane)).collect();
            json!([band.kind, label, place, band.from, band.to, lanes])
        })
    }

    /// Encodes each operation whose call or return is on the page, as a list that `page/data.js` reads by position.
    fn encode_operations(&self) -> impl Iterator<Item = Value> {
        let time = |side: usize, row: Row| self.sides[side].contents.timeline.events[row].t;
        let mut operations = Vec::new();
        for (number, side) in self.sides.iter().enumerate() {
            let is_kept = |row: Row| side.rows.exactly(row).is_some();
            let all = side.contents.operations.list.iter();
            let seen = all.filter(|operation| is_kept(operation.call) || operation.returned.is_some_and(is_kept));
            operations.extend(seen.map(|operation| (number, operation)));
        }
        sort::by_any_key(&mut operations, |(side, operation)| time(*side, operation.call));
        operations.into_iter().map(move |(side, operation)| {
            let outcome = match operation.outcome {
                OperationStatus::Answered => 0,
                OperationStatus::Unknown => 1,
                OperationStatus::Open => 2,
            };
            // The operation's position in the linearization and its time there. Positions count from 1, so 0 is none.
            let (number, point) = operation.point.unwrap_or((0, 0));
            json!([
                self.move_lane(side, operation.lane),
                self.sides[side].place_row(operation.call),
                operation.returned.map(|row| self.sides[side].place_row(row)),
                time(side, operation.call),
                operation.returned.map(|row| time(side, row)),
                shortened(operation.asked.clone(), LABEL_MAX),
                shortened(operation.answer.clone(), LABEL_MAX),
                outcome,
                number,
                point,
                operation.part as u8,
            ])
        })
    }
}

/// The columns that have one value for each event.
struct EventColumns<'d, 'a>(&'d Data<'a>);

impl Serialize for EventColumns<'_, '_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let data = self.0;
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("cause", &stream(data.encode_causes()))?;

        // Unpacking events is costly, so writing their details also collects their kinds, peers and types of message.
        let mut details: Vec<Details> = data.sides.iter().map(|_| Details::default()).collect();
        let texts = data
            .list_shown()
            .map(|shown| details[shown.side].take(shown.timeline, shown.row));
        map.serialize_entry("detail", &stream(texts))?;
        let collected = || {
            data.list_shown()
                .map(|shown| (shown.side, details[shown.side].found[shown.at]))
        };
        // In the table of names, those of the second trace follow those of the first.
        let name_index = |side: usize, name: u16| i64::from(name) + (side * details[0].names().len()) as i64;

        let kinds = collected().map(|(side, found)| name_index(side, found.kind));
        map.serialize_entry("kind", &stream(kinds))?;
        let lanes = data
            .list_shown()
            .map(|shown| data.encode_lane(shown.side, shown.timeline.lane_of(shown.event)));
        map.serialize_entry("lane", &stream(lanes))?;
        map.serialize_entry("names", &stream(details.iter().flat_map(Details::names)))?;
        let peers = collected().map(|(side, found)| data.encode_lane(side, found.peer.map(|lane| lane as usize)));
        map.serialize_entry("peer", &stream(peers))?;

        // Each side's iterator has one item for each of its kept events.
        let mut remarks_by_side: Vec<_> = data
            .sides
            .iter()
            .map(|side| list_remarks(side.contents.timeline, &side.rows))
            .collect();
        let remarks = data
            .list_shown()
            .map(|shown| remarks_by_side[shown.side].next().flatten());
        map.serialize_entry("remarks", &stream(remarks))?;

        map.serialize_entry("seq", &stream(data.encode_deltas(|event| event.seq)))?;
        // The page calls the type of a message its `sort`. An event without one has -1.
        let types = collected().map(|(side, found)| found.message_type.map_or(-1, |name| name_index(side, name)));
        map.serialize_entry("sort", &stream(types))?;
        map.serialize_entry("t", &stream(data.encode_deltas(|event| event.t)))?;
        map.end()
    }
}
