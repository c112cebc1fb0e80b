//! Faults as intervals, each from its start event to its end event.
//!
//! A *row* is the index of an event in time order, and a *lane* is the index of a node or a client.

use super::{Row, place, strikes};
use crate::chronicle::{Chronicle, Event};
use crate::lookup::LookupMap;
use serde_json::Value;
use simulator::internal::call::CallEffect;
use simulator::{Duration, Endpoint, HoldFilter, Impairment, Latency, TraceEvent};
use squall_base::names::CALL_STRUCK;
use squall_base::ranges::ranged;

/// The interval during which a fault is active.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Band {
    /// `crash`, `pause`, `cut`, `hold-links`, `impair-links`, `network`, or the event kind of an instantaneous fault.
    pub kind: String,
    /// A short description.
    pub label: String,
    /// The event that started the fault.
    pub row: Row,
    /// The event that ended the fault, or `None` if it outlasts the trace. An instantaneous fault ends with its own
    /// event.
    pub end: Option<Row>,
    /// The start, in nanoseconds of true time.
    pub from: u64,
    /// The end, in nanoseconds of true time. Equals `from` for an instantaneous fault.
    pub to: u64,
    /// The affected lanes. For a cut, these are the smaller side.
    pub lanes: Vec<usize>,
}

impl Band {
    /// Returns whether the fault is active just after an event.
    pub fn is_in_force(&self, row: Row) -> bool {
        self.row <= row && self.end.is_none_or(|end| end > row)
    }
}

/// The event in which a fault stops processes of a real server.
pub(crate) const STOP: &str = "squall:stop";
/// The event in which a fault holds a thread of a real server.
pub(crate) const HOLD_THREAD: &str = "squall:hold-thread";

/// Identifies a lasting fault, so that the event that ends it can find it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum FaultKey {
    Crash {
        node: u16,
    },
    Pause {
        node: u16,
    },
    /// Without a process, it is of all on the node, and lasts until the first is started again.
    Stop {
        node: u16,
        process: Option<u64>,
    },
    Cut {
        id: u64,
    },
    Hold {
        id: u64,
    },
    Impair {
        id: u64,
    },
    Network,
}

/// Returns the lasting fault that an event begins.
/// Here and for its end, a node or an id that a damaged trace lacks counts as the largest number.
fn fault_begun_by(event: &Event) -> Option<FaultKey> {
    let node = event.node.unwrap_or(u16::MAX);
    Some(match &*event.kind {
        "crash" => FaultKey::Crash { node },
        "pause" => FaultKey::Pause { node },
        // The death of a child is over at once.
        STOP if event.fields.value("child").is_none() => FaultKey::Stop {
            node,
            process: event.fields.number("process"),
        },
        "cut" => FaultKey::Cut { id: read_id(event) },
        "hold-links" => FaultKey::Hold { id: read_id(event) },
        "impair-links" => FaultKey::Impair { id: read_id(event) },
        "network" => FaultKey::Network,
        _ => return None,
    })
}

/// Returns the lasting fault that an event ends. A crash ends a pause, and a fault of the network replaces an earlier
/// one with the same id.
fn fault_ended_by(event: &Event) -> Option<FaultKey> {
    let node = event.node.unwrap_or(u16::MAX);
    Some(match &*event.kind {
        "restart" => FaultKey::Crash { node },
        "resume" | "crash" => FaultKey::Pause { node },
        "mend" | "cut" => FaultKey::Cut { id: read_id(event) },
        "release" | "hold-links" => FaultKey::Hold { id: read_id(event) },
        "restore" | "impair-links" => FaultKey::Impair { id: read_id(event) },
        "network" => FaultKey::Network,
        _ => return None,
    })
}

/// Returns whether an event ends a stop: the process starts again, or its whole node crashes.
fn ends_stop(event: &Event, key: FaultKey) -> bool {
    let FaultKey::Stop { node, process } = key else {
        return false;
    };
    let is_its_start =
        event.kind == "process-restarts" && process.is_none_or(|it| event.fields.number("process") == Some(it));
    event.node == Some(node) && (is_its_start || event.kind == "crash")
}

fn read_id(event: &Event) -> u64 {
    event.fields.number("id").unwrap_or(u64::MAX)
}

/// Returns whether an event is an action of the fault plan that took place. Those at time 0 only set the world up.
fn is_fault_action(event: &Event) -> bool {
    let is_idle = matches!(&*event.kind, "skip" | strikes::AWAIT_CALL);
    event.t > 0 && !is_idle && event.cause().is_none() && event.fields.text("action").is_some()
}

/// Returns all faults, ordered by start, by pairing the events that begin and end them.
pub fn list_bands(chronicle: &Chronicle) -> Vec<Band> {
    let mut bands = Vec::new();
    // The indices of the bands that have not ended.
    let mut open: LookupMap<FaultKey, Vec<usize>> = LookupMap::default();
    for (row, event) in chronicle.events.iter().enumerate() {
        if event.kind == "heal" {
            // This ends all faults of the network. Nodes come back by events of their own.
            let healed = open.extract_if(|key, _| {
                !matches!(
                    key,
                    FaultKey::Crash { .. } | FaultKey::Pause { .. } | FaultKey::Stop { .. }
                )
            });
            for (_, indices) in healed {
                end_bands(&mut bands, &indices, row, event.t);
            }
            continue;
        }
        if matches!(&*event.kind, "process-restarts" | "crash") {
            for (_, indices) in open.extract_if(|key, _| ends_stop(event, *key)) {
                end_bands(&mut bands, &indices, row, event.t);
            }
        }
        let ended = fault_ended_by(event);
        if let Some(indices) = ended.and_then(|key| open.remove(&key)) {
            end_bands(&mut bands, &indices, row, event.t);
        }
        if let Some(key) = fault_begun_by(event) {
            open.entry(key).or_default().push(bands.len());
            bands.push(begin_band(chronicle, &event.restore(), row));
        } else if event.kind == HOLD_THREAD {
            bands.push(span_thread_hold(chronicle, event, row));
        } else if let Some(effect) = strikes::read_effect(event) {
            // A power cut has the band of its crash.
            if effect != CallEffect::PowerCut {
                bands.push(span_strike(chronicle, event, row));
            }
        } else if ended.is_none() && is_fault_action(event) {
            // Any other fault, such as the jump of a clock, is over at once.
            bands.push(Band {
                end: Some(row),
                to: event.t,
                ..begin_band(chronicle, &event.restore(), row)
            });
        }
    }
    bands
}

/// Returns the band of a hold of a thread. No event of the world ends it, so its end is the first event after it.
fn span_thread_hold(chronicle: &Chronicle, hold: &Event, row: Row) -> Band {
    let mut band = begin_band(chronicle, &hold.restore(), row);
    let due = hold
        .t
        .saturating_add(hold.fields.number("resume_after").unwrap_or(u64::MAX));
    for (later_row, later) in chronicle.events.iter().enumerate().skip(row + 1) {
        if later.t >= due || later.kind == "heal" || later.kind == "crash" && later.node == hold.node {
            band.end = Some(later_row);
            band.to = later.t.min(due);
            break;
        }
    }
    band
}

fn span_strike(chronicle: &Chronicle, strike: &Event, row: Row) -> Band {
    let mut band = begin_band(chronicle, &strike.restore(), row);
    if let Some((end, at)) = strikes::find_end(chronicle, row) {
        band.end = Some(end);
        band.to = at;
    }
    band
}

/// Ends the bands with these `indices` by the event in `row`, whose time is `at`.
fn end_bands(bands: &mut [Band], indices: &[usize], row: Row, at: u64) {
    for &index in indices {
        bands[index].end = Some(row);
        bands[index].to = at;
    }
}

/// Returns a short description of a fault.
pub(crate) fn label(chronicle: &Chronicle, event: &TraceEvent) -> String {
    begin_band(chronicle, event, 0).label
}

/// Returns the band of the fault that `event` begins, as if it lasted to the end of the run.
fn begin_band(chronicle: &Chronicle, event: &TraceEvent, row: Row) -> Band {
    let own_lane = Vec::from_iter(find_lane(chronicle, event));
    let (label, lanes) = match &*event.kind {
        "cut" => describe_cut(chronicle, event),
        "impair-links" => (describe_impairment(event).to_label(), affected_lanes(chronicle, event)),
        "hold-links" => (describe_hold(event).to_label(), affected_lanes(chronicle, event)),
        "network" => ("network settings changed".to_owned(), Vec::new()),
        "clock" => (describe_clock(event), own_lane),
        STOP => (describe_stop(event), own_lane),
        HOLD_THREAD => (format!("{} thread held", name_node(event)), own_lane),
        CALL_STRUCK => (describe_strike(event), own_lane),
        kind @ ("crash" | "pause") => (format!("{} {kind}", name_node(event)), own_lane),
        kind => {
            let action = event.fields.get("action").and_then(Value::as_str).unwrap_or(kind);
            (format!("{} {action}", name_node(event)), own_lane)
        }
    };
    Band {
        kind: event.kind.to_string(),
        label,
        row,
        end: None,
        from: event.t,
        to: chronicle.end(),
        lanes,
    }
}

fn find_lane(chronicle: &Chronicle, event: &TraceEvent) -> Option<usize> {
    chronicle.lane(place(event)?)
}

fn name_node(event: &TraceEvent) -> String {
    event.node.map_or_else(String::new, |node| format!("n{node}"))
}

/// Returns the names of the processes that a stop hits.
pub(crate) fn name_stopped(event: &TraceEvent) -> Vec<&str> {
    let names = event.fields.get("processes").and_then(Value::as_array);
    names.into_iter().flatten().filter_map(Value::as_str).collect()
}

fn describe_stop(event: &TraceEvent) -> String {
    let what = match (
        event.fields.number("version"),
        event.fields.get("signal").and_then(Value::as_str),
    ) {
        (Some(version), _) if version % 2 == 1 => "upgraded",
        (Some(_), _) => "rolled back",
        _ if event.fields.get("child").is_some() => "loses a child",
        (_, Some("KILL")) => "killed",
        _ => "stopped",
    };
    format!("{} {} {what}", name_node(event), name_stopped(event).join(", "))
}

fn describe_strike(event: &TraceEvent) -> String {
    let place = place(event).map_or_else(String::new, |place| place.to_string());
    let [effect, call] = ["do", "call"].map(|field| event.fields.text(field).unwrap_or_default());
    format!("{place} {effect} at `{call}`")
}

/// Describes the jump of a clock, or the change of its rate.
fn describe_clock(event: &TraceEvent) -> String {
    let jump_ns = event.fields.get("by").and_then(Value::as_i64);
    let drift_ppm = event.fields.get("ppm").and_then(Value::as_i64);
    match (jump_ns, drift_ppm) {
        (Some(by), _) => format!("{} clock {:+} ms", name_node(event), by / 1_000_000),
        (None, Some(ppm)) => format!("{} clock drifts {ppm:+} ppm", name_node(event)),
        (None, None) => format!("{} clock", name_node(event)),
    }
}

/// The endpoints that a field lists.
fn read_side(event: &TraceEvent, field: &str) -> Vec<Endpoint> {
    let names = event.fields.get(field).and_then(Value::as_array);
    names
        .into_iter()
        .flatten()
        .filter_map(|name| name.as_str()?.parse().ok())
        .collect()
}

/// Lists endpoints by name, with consecutive ones as a range.
fn list_names(endpoints: &[Endpoint]) -> String {
    let names: Vec<String> = endpoints.iter().map(ToString::to_string).collect();
    ranged(&names).join(" ")
}

/// What a fault does to links or to their messages, as in `links of n1` and `impaired: 5% lost`.
pub(crate) struct LinkFault {
    subject: String,
    is_singular: bool,
    state: String,
}

impl LinkFault {
    fn to_label(&self) -> String {
        format!("{} {}", self.subject, self.state)
    }

    /// Returns it as a sentence, in which `adverb` follows the verb.
    pub(crate) fn with_verb(&self, adverb: &str) -> String {
        let verb = if self.is_singular { "is" } else { "are" };
        format!("{} {verb}{adverb} {}", self.subject, self.state)
    }
}

/// Describes which messages are held back on which links.
pub(crate) fn describe_hold(event: &TraceEvent) -> LinkFault {
    let chosen = event
        .fields
        .get("chosen")
        .cloned()
        .map(serde_json::from_value::<HoldFilter>);
    let chosen = chosen.and_then(Result::ok).unwrap_or_default();
    let kind = chosen.kind.map_or_else(String::new, |kind| kind + " ");
    let what = match chosen.count {
        None => format!("{kind}messages"),
        Some(1) => format!("one {kind}message"),
        Some(count) => format!("{count} {kind}messages"),
    };
    let one_way = event.fields.get("one_way");
    let links = match (event.node, one_way.and_then(Value::as_str)) {
        (Some(node), Some("in")) => format!("to n{node}"),
        (Some(node), Some("out")) => format!("from n{node}"),
        (Some(node), _) => format!("to and from n{node}"),
        (None, _) => describe_link(event),
    };
    let after = match chosen.skip {
        0 => String::new(),
        skip => format!(", except the first {skip}"),
    };
    let order = if chosen.reversed { ", to arrive in reverse" } else { "" };
    LinkFault {
        subject: format!("{what} {links}"),
        is_singular: chosen.count == Some(1),
        state: format!("held back{after}{order}"),
    }
}

/// Describes the links between two sides.
fn describe_link(event: &TraceEvent) -> String {
    let is_one_way = event.fields.get("one_way") == Some(&Value::Bool(true));
    let arrow = if is_one_way { "→" } else { "–" };
    format!(
        "{} {arrow} {}",
        list_names(&read_side(event, "from")),
        list_names(&read_side(event, "to"))
    )
}

/// Returns the lane of the event's node, or else the lanes at the ends of its links.
fn affected_lanes(chronicle: &Chronicle, event: &TraceEvent) -> Vec<usize> {
    let ends = [read_side(event, "from"), read_side(event, "to")].concat();
    match find_lane(chronicle, event) {
        Some(lane) => vec![lane],
        None => ends.iter().filter_map(|end| chronicle.lane(*end)).collect(),
    }
}

/// Describes which links are impaired and how.
pub(crate) fn describe_impairment(event: &TraceEvent) -> LinkFault {
    let one_way = event.fields.get("one_way");
    let links = match (event.node, one_way.and_then(Value::as_str)) {
        (Some(node), Some("in")) => format!("links to n{node}"),
        (Some(node), Some("out")) => format!("links from n{node}"),
        (Some(node), _) => format!("links of n{node}"),
        (None, _) => format!("link {}", describe_link(event)),
    };
    let by = event
        .fields
        .get("by")
        .cloned()
        .map(serde_json::from_value::<Impairment>);
    let by = by.and_then(Result::ok).unwrap_or_default();
    let latency = match by.latency {
        Latency { min, max, .. } if min == max => format!("{max} later"),
        Latency { min, max, .. } => format!("{min} to {max} later"),
    };
    let effects = [
        (!by.loss.is_zero()).then(|| format!("{} lost", by.loss)),
        (by.latency.max > Duration::ZERO).then_some(latency),
        (by.bandwidth > 0).then(|| format!("{} bytes/s", by.bandwidth)),
    ];
    let effects: Vec<String> = effects.into_iter().flatten().collect();
    LinkFault {
        subject: links,
        is_singular: event.node.is_none(),
        state: format!("impaired: {}", effects.join(", ")),
    }
}

/// Describes a cut and returns the lanes of its smaller side.
fn describe_cut(chronicle: &Chronicle, event: &TraceEvent) -> (String, Vec<usize>) {
    let from = read_side(event, "from");
    let to = read_side(event, "to");
    let one_way = event.fields.get("one_way") == Some(&Value::Bool(true));
    let arrow = if one_way { "⇥" } else { "∥" };
    // Sides are measured in nodes, and the second does not count as smaller if it has only clients.
    let nodes_in_to = nodes_among(&to).len();
    let smaller = if nodes_in_to > 0 && nodes_in_to < nodes_among(&from).len() {
        &to
    } else {
        &from
    };
    let lanes = smaller.iter().filter_map(|end| chronicle.lane(*end)).collect();
    (
        format!("{} {arrow} {}", describe_side(&from), describe_side(&to)),
        lanes,
    )
}

/// Returns whether a band only says that a node is to crash at one of its next disk operations.
pub(crate) fn is_plan_of_crash(chronicle: &Chronicle, band: &Band) -> bool {
    band.kind == "disk" && chronicle.events[band.row].fields.text("action").as_deref() == Some("crash-at-disk")
}

/// Names the sides of the cut in `row` in words, as in `between redis (n0) and web (n1)`.
pub(crate) fn name_cut(chronicle: &Chronicle, row: Row) -> String {
    let event = chronicle.events[row].restore();
    let [from, to] = ["from", "to"].map(|side| {
        let lanes = read_side(&event, side)
            .into_iter()
            .filter_map(|end| chronicle.lane(end));
        chronicle.name_lanes(&checker::internal::sort::distinct(lanes))
    });
    if event.fields.get("one_way") == Some(&Value::Bool(true)) {
        format!("one way, from {from} to {to}")
    } else {
        format!("between {from} and {to}")
    }
}

fn nodes_among(side: &[Endpoint]) -> Vec<Endpoint> {
    side.iter().copied().filter(|end| end.node().is_some()).collect()
}

/// Describes one side of a cut. Beside nodes, clients are only counted: `n0 n2 +3 clients`.
fn describe_side(side: &[Endpoint]) -> String {
    if side.is_empty() {
        return "nobody".to_owned();
    }
    let nodes = nodes_among(side);
    let clients = side.len() - nodes.len();
    if nodes.is_empty() || clients == 0 {
        return list_names(side);
    }
    format!(
        "{} +{}",
        list_names(&nodes),
        squall_base::text::counted(clients as u64, "client")
    )
}
