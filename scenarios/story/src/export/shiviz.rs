//! Exports a ShiViz log with vector clocks: the line pattern, a blank line, then one line per event.
//!
//! Clocks are derived from causes: an arrival merges the sender's clock at the time of the send. Events that belong to
//! no node or client have no clock and are omitted.

use crate::chronicle::{Chronicle, Event, narrow};
use crate::lookup::LookupMap;
use std::io::{self, Write};

/// The regex that ShiViz applies to each line.
const PATTERN: &str = r"(?<host>\S+) (?<clock>\{[^}]*\}) (?<event>.*)";
/// The maximum length of an event's description, in characters.
const SHOWN: usize = 200;

/// For each lane (a node or a client) that is known to have had events, their number. Sorted by lane.
type VectorClock = Vec<(usize, u64)>;

/// Writes all events with their clocks.
pub fn write(chronicle: &Chronicle, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "{PATTERN}\n")?;
    let mut clocks = vec![VectorClock::new(); chronicle.lanes.len()];
    // To save memory, the clock of a send is kept only until the last event that it causes. This has the index (`row`)
    // of that event for each one, or 0 if it causes none: the first event cannot be an effect.
    let mut last_effects = vec![0; chronicle.events.len()];
    for row in 0..chronicle.events.len() {
        if let Some(cause) = chronicle.cause(row) {
            last_effects[cause] = narrow(row);
        }
    }
    let mut sent: LookupMap<usize, VectorClock> = LookupMap::default();
    for (row, event) in chronicle.events.iter().enumerate() {
        let senders_clock = match chronicle.cause(row) {
            Some(cause) if last_effects[cause] == narrow(row) => sent.remove(&cause),
            cause => cause.and_then(|cause| sent.get(&cause).cloned()),
        };
        let Some(lane) = chronicle.lane_of(event) else { continue };
        if matches!(&*event.kind, "deliver" | "request" | "response") {
            for (other, count) in senders_clock.unwrap_or_default() {
                raise(&mut clocks[lane], other, count);
            }
        }
        tick(&mut clocks[lane], lane);
        if event.kind == "send" && last_effects[row] != 0 {
            sent.insert(row, clocks[lane].clone());
        }
        let clock: Vec<String> = clocks[lane]
            .iter()
            .map(|(lane, count)| format!("\"{}\":{count}", chronicle.lanes[*lane]))
            .collect();
        let text = describe(chronicle, event);
        writeln!(out, "{} {{{}}} {text}", chronicle.lanes[lane], clock.join(","))?;
    }
    Ok(())
}

/// Describes an event on one line, with the system's own name for it, its changes of state and its log records.
fn describe(chronicle: &Chronicle, event: &Event) -> String {
    let message_type = event.fields.text("type").unwrap_or_default();
    let peer = chronicle
        .peer_of(event)
        .map_or_else(String::new, |peer| format!(" {}", chronicle.lanes[peer]));
    let mut parts = vec![format!(
        "{} {message_type}{peer} #{} t={}",
        event.kind, event.seq, event.t
    )];
    if let Some(own) = event.to_own() {
        parts.push(own.to_string());
    }
    let changes = event.state_update().unwrap_or_default().changes;
    parts.extend(changes.iter().map(ToString::to_string));
    parts.extend(event.log_records().iter().map(ToString::to_string));
    let line = parts.join("; ").replace(char::is_control, " ");
    line.chars().take(SHOWN).collect()
}

/// Raises one component of a clock. Clocks are short sorted lists, since most processes hear from few others.
fn raise(clock: &mut VectorClock, lane: usize, count: u64) {
    match clock.binary_search_by_key(&lane, |(lane, _)| *lane) {
        Ok(place) => clock[place].1 = clock[place].1.max(count),
        Err(place) => clock.insert(place, (lane, count)),
    }
}

/// Counts one more event of `lane`.
fn tick(clock: &mut VectorClock, lane: usize) {
    let now = clock
        .iter()
        .find(|(own, _)| *own == lane)
        .map_or(0, |(_, count)| *count);
    raise(clock, lane, now + 1);
}
