//! A trace in time order, in a small part of the memory of its text. Explanations and pages are made from it.
//!
//! This module owns event order, lane assignment and causal links. `event` packs one event, and `texts` compresses what
//! is left of its line.
//! Traces are untrusted: numbers may be absurd, causes may be missing, and strings may contain anything.
//!
//! A *row* is the index of an event in time order, and a *lane* is the index of a node or a client.

pub(crate) mod basics;
pub(crate) mod boot;
mod event;
mod first_schema;
pub(crate) mod names;
#[cfg(test)]
mod tests;
mod texts;
pub(crate) mod verdict;

pub(crate) use event::Event;

use crate::lookup::LookupMap;
use basics::Row;
use boot::BootFilter;
use checker::internal::sort;
use event::Packer;
use simulator::internal::trace::events::Violated;
use simulator::internal::trace::format::Trace;
use simulator::trace::format::{TraceFooter, TraceHeader};
use simulator::{ClientId, Endpoint, NodeId, TraceEvent};
use squall_base::recorded_scenario::RecordedScenario;

/// The maximum number of nodes, and of clients, that get a lane just because the header declares them.
const DECLARED_MAX: u16 = 256;

/// A trace in time order, with its lanes.
#[derive(Debug)]
pub struct Chronicle {
    /// The description of the run.
    pub header: TraceHeader,
    /// The run's result, which may be a placeholder.
    pub footer: TraceFooter,
    /// A warning that these events are not the ones that their capsule recorded.
    pub stale: Option<String>,
    /// What the scenario in the header says.
    pub(crate) scenario: RecordedScenario,
    /// The events, sorted by time and then by sequence number.
    pub(crate) events: Vec<Event>,
    /// Nodes first, then clients, each ascending.
    pub(crate) lanes: Vec<Endpoint>,
    /// What runs on each lane of a system file, such as `redis`. Otherwise it is empty.
    pub(crate) programs: Vec<String>,
    /// The TCP connections of a boot whose events are left out, each with the machine that has opened it.
    pub(crate) opened_in_boot: Vec<(u64, Endpoint)>,
    /// For each event, how many rows before it its cause is, or 0.
    cause_distances: Vec<u32>,
    /// The row of each event of the file. Empty if the file is in time order.
    rows_in_file: Vec<Row>,
    violated: Option<Violated>,
}

/// Builds a [`Chronicle`] event by event, so that the trace is never in memory as a whole.
#[derive(Default)]
pub struct ChronicleBuilder {
    packer: Packer,
    events: Vec<Event>,
    boot: BootFilter,
}

impl ChronicleBuilder {
    /// Adds the next event of the trace.
    pub fn push(&mut self, event: &TraceEvent) {
        let Self { packer, events, boot } = self;
        boot.push(event, &mut |event| events.push(packer.pack(event)));
    }

    /// Orders and links the events.
    pub fn finish(self, header: TraceHeader, footer: TraceFooter) -> Chronicle {
        let Self {
            mut packer,
            mut events,
            mut boot,
        } = self;
        boot.flush(&mut |event| events.push(packer.pack(event)));
        events.shrink_to_fit();
        // Whoever the header declares gets a lane, and so does whoever has an event.
        let nodes = (0..header.nodes.min(DECLARED_MAX)).map(|node| Endpoint::Node(NodeId(node)));
        let clients = (0..header.clients.min(DECLARED_MAX)).map(|client| Endpoint::Client(ClientId(client)));
        let mut lanes: Vec<Endpoint> = nodes.chain(clients).chain(packer.finish()).collect();
        sort::by_any_key(&mut lanes, |lane| rank_lane(*lane));
        lanes.dedup();
        let rows_in_file = sort_by_time(&mut events);
        let toml = header.run.as_ref().and_then(|run| run["toml"].as_str());
        let scenario = toml.map(RecordedScenario::read).unwrap_or_default();
        let mut chronicle = Chronicle {
            programs: if scenario.is_of_servers() {
                names::list_programs(&header, &lanes, &events)
            } else {
                vec![String::new(); lanes.len()]
            },
            scenario,
            opened_in_boot: boot.opened,
            header,
            footer,
            stale: None,
            cause_distances: link_causes(&events),
            events,
            lanes,
            rows_in_file,
            violated: None,
        };
        if chronicle.header.is_first_schema() {
            // The oldest format of traces does not link a violation to the event that was judged, so that is inferred.
            if let Some(violation) = chronicle.events.iter().rposition(|event| event.kind == "violation") {
                let judged = first_schema::find_judged(&chronicle, violation);
                chronicle.cause_distances[violation] = measure_distance(violation, judged);
            }
            chronicle.violated = first_schema::read_violation(&chronicle);
        } else {
            chronicle.violated = chronicle.events.iter().rev().find_map(Event::read);
        }
        chronicle
    }
}

/// Returns an endpoint's sort key, which puts nodes before clients.
fn rank_lane(endpoint: Endpoint) -> (bool, u16) {
    match endpoint {
        Endpoint::Node(node) => (false, node.0),
        Endpoint::Client(client) => (true, client.0),
    }
}

/// Sorts the events and returns where each went, or nothing if they were in order.
fn sort_by_time(events: &mut [Event]) -> Vec<Row> {
    let key = |event: &Event| (event.t, event.seq);
    if events.is_sorted_by_key(key) {
        return Vec::new();
    }
    let mut positions: Vec<usize> = (0..events.len()).collect();
    sort::by_any_key(&mut positions, |position| key(&events[*position]));
    sort::by_any_key(events, key);
    let mut rows = vec![0; events.len()];
    for (row, position) in positions.into_iter().enumerate() {
        rows[position] = row;
    }
    rows
}

/// Returns for each event how many rows back its cause is, or 0 if it has none. Events name a cause by sequence number.
fn link_causes(events: &[Event]) -> Vec<u32> {
    // Sequence numbers increase with time unless the trace has been tampered with. Only then is an index needed.
    if events.is_sorted_by(|one, other| one.seq < other.seq) {
        return (0..events.len())
            .map(|row| measure_distance(row, find_cause_in_sorted(events, row)))
            .collect();
    }
    let rows: LookupMap<u64, Row> = events.iter().enumerate().map(|(row, event)| (event.seq, row)).collect();
    let causes = events.iter().map(|event| rows.get(&event.cause()?).copied());
    causes
        .enumerate()
        .map(|(row, cause)| measure_distance(row, cause))
        .collect()
}

/// Finds the cause of the event in `row`, among events whose sequence numbers increase.
fn find_cause_in_sorted(events: &[Event], row: Row) -> Option<Row> {
    let seq = events[row].cause()?;
    // The cause is at most as many rows back as numbers, and exactly as many unless the numbers have gaps.
    let numbers_back = events[row].seq.checked_sub(seq)?;
    let first = row.saturating_sub(usize::try_from(numbers_back).unwrap_or(usize::MAX));
    if events[first].seq == seq {
        return Some(first);
    }
    Some(first + events[first..row].binary_search_by_key(&seq, |event| event.seq).ok()?)
}

/// Returns how many rows `cause` is before `row`, or 0 if it is not.
fn measure_distance(row: Row, cause: Option<Row>) -> u32 {
    narrow(cause.map_or(0, |cause| row.saturating_sub(cause)))
}

/// Returns a row, or a count of rows, in the size in which tables of all events hold it.
pub(crate) fn narrow(row: Row) -> u32 {
    u32::try_from(row).expect("story: a trace has fewer than 2^32 events")
}

impl Chronicle {
    /// Builds the chronicle of a trace that is in memory.
    pub fn new(trace: &Trace) -> Self {
        let mut builder = ChronicleBuilder::default();
        builder.events.reserve_exact(trace.events.len());
        trace.events.iter().for_each(|event| builder.push(event));
        builder.finish(trace.header.clone(), trace.footer.clone())
    }

    /// Returns the event that caused an event. It is always an earlier one.
    pub(crate) fn cause(&self, row: Row) -> Option<Row> {
        match self.cause_distances[row] {
            0 => None,
            distance => Some(row - distance as usize),
        }
    }

    /// Returns the row of each event, in the order of the file.
    pub(crate) fn rows_in_file(&self) -> impl Iterator<Item = Row> {
        (0..self.events.len()).map(|position| self.rows_in_file.get(position).copied().unwrap_or(position))
    }

    /// The lane of an endpoint, if it has one.
    pub(crate) fn lane(&self, endpoint: Endpoint) -> Option<usize> {
        // A node's lane is its number, unless an earlier node has none.
        if let Endpoint::Node(NodeId(node)) = endpoint
            && self.lanes.get(usize::from(node)) == Some(&endpoint)
        {
            return Some(node.into());
        }
        let rank = rank_lane(endpoint);
        self.lanes.binary_search_by_key(&rank, |lane| rank_lane(*lane)).ok()
    }

    /// The lane where an event happened.
    pub(crate) fn lane_of(&self, event: &Event) -> Option<usize> {
        self.lane(event.place()?)
    }

    /// Returns the lane at the other end of a message: the receiver of a send, or the sender of an arrival or drop.
    pub(crate) fn peer_of(&self, event: &Event) -> Option<usize> {
        self.lane(event.fields.text(basics::name_peer_field(&event.kind)?)?.parse().ok()?)
    }

    /// Returns whether a fault has crashed a machine of real servers, or has struck one of their processes.
    pub fn has_struck_servers(&self) -> bool {
        let is_blow = |event: &Event| {
            matches!(
                &*event.kind,
                "crash" | "process-killed" | squall_base::names::CALL_STRUCK
            )
        };
        !self.programs.is_empty() && self.events.iter().any(is_blow)
    }

    /// Returns the number of node lanes, which come first.
    pub fn nodes(&self) -> usize {
        self.lanes.partition_point(|lane| lane.node().is_some())
    }

    /// Returns the end of the run or the time of its last event, whichever is later, in nanoseconds of true time.
    pub(crate) fn end(&self) -> u64 {
        let last = self.events.last().map_or(0, |event| event.t);
        last.max(self.footer.end)
    }

    /// Returns the highest number of an event.
    pub fn seq_max(&self) -> Option<u64> {
        self.events.iter().map(|event| event.seq).max()
    }

    /// Returns whether the run is known to have passed, which a truncated trace cannot show.
    pub(crate) fn passed(&self) -> bool {
        self.footer.verdict == "pass"
    }

    /// Returns whether the trace shows that the run failed.
    pub(crate) fn failed(&self) -> bool {
        !self.passed() && (self.cut_short().is_none() || self.violated.is_some())
    }

    /// Returns a sentence saying where the trace ends, if it is truncated.
    pub fn cut_short(&self) -> Option<String> {
        basics::cut_short(&self.footer, self.events.last().map(|event| event.seq))
    }

    /// Returns the violation that the run recorded.
    pub fn violated(&self) -> Option<Violated> {
        self.violated.clone()
    }

    /// Returns the last immediate effect of the violating event, since the property was checked against the node's
    /// state after it. If the violating event is not in the trace, returns the last event before it.
    pub(crate) fn failing(&self) -> Option<Row> {
        let violated = self.violated.as_ref()?;
        let judged = self.events.iter().rposition(|event| event.seq <= violated.event)?;
        if self.events[judged].seq != violated.event {
            return Some(judged);
        }
        let is_immediate_effect = |row: &Row| {
            let event = &self.events[*row];
            // These are not part of what the node did in response, even if they have the same cause and time.
            let is_separate = matches!(
                &*event.kind,
                "timer" | "deliver" | "request" | "response" | "sync" | "worked" | "restart" | "drop" | "violation"
            );
            !is_separate && self.cause(*row) == Some(judged) && event.t == self.events[judged].t
        };
        (judged + 1..self.events.len())
            .take_while(is_immediate_effect)
            .last()
            .or(Some(judged))
    }
}
