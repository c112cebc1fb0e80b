//! Shows two traces on one page, with stacked lanes and a shared time axis, starting where they diverge.
//!
//! This module merges the events of both. The second trace's lanes and labels get a prime, and its events have side 1.
//! Identical events run in parallel, and the page opens at the first difference.

use super::columns::{Data, DivergencePoint};
use super::contents::{Contents, shortened};
use super::side::Side;
use crate::chronicle::{Chronicle, Event};
use serde_json::{Value, json};

/// Finds the point at which two traces diverge.
pub(crate) fn divergence(a: &Chronicle, b: &Chronicle) -> DivergencePoint {
    let equal = list_in_file(a)
        .zip(list_in_file(b))
        .take_while(|(a, b)| a.restore() == b.restore())
        .count();
    // The earlier of the two events after the common prefix. Either trace may have ended there.
    let next_events = [a, b].into_iter().filter_map(|trace| list_in_file(trace).nth(equal));
    let t = next_events.map(|event| event.t).min();
    let end = list_in_file(a).last().map_or(0, |event| event.t);
    // A trace without a footer is truncated, and might have gone on just like the other.
    let is_inconclusive = [a, b]
        .iter()
        .any(|trace| trace.footer.is_missing() && trace.events.len() == equal);
    DivergencePoint {
        equal,
        t: t.unwrap_or(end),
        differs: t.is_some() && !is_inconclusive,
        is_inconclusive,
    }
}

/// Returns a trace's events in the order of its file.
fn list_in_file(trace: &Chronicle) -> impl Iterator<Item = &Event> {
    trace.rows_in_file().map(|row| &trace.events[row])
}

/// Returns the page data for both traces, limited to the events flagged in `keep`.
pub(crate) fn data<'a>(contents: &'a [Contents<'a>; 2], keep: [&[bool]; 2], divergence: DivergencePoint) -> Data<'a> {
    let mut sides = [0, 1].map(|side| Side::new(&contents[side], keep[side]));
    let order = merge(&mut sides);
    Data {
        focus: focus(&sides, divergence),
        sides: sides.into(),
        order,
        divergence: Some(divergence),
    }
}

/// Places the events of both sides in time order, and returns the side of each. On ties, the first trace comes first.
fn merge(sides: &mut [Side<'_>; 2]) -> Vec<u8> {
    // A side has one place for each event that has been merged, so their count is the index of its next event.
    let next_time = |side: &Side<'_>| Some(side.contents.timeline.events[*side.rows.kept.get(side.places.len())?].t);
    let mut order = Vec::new();
    loop {
        let side = match sides.each_ref().map(next_time) {
            [None, None] => return order,
            [Some(first), second] if second.is_none_or(|second| first <= second) => 0,
            _ => 1,
        };
        sides[usize::from(side)].places.push(order.len());
        order.push(side);
    }
}

/// Returns the first differing event, or else the failure. The first trace takes precedence in both cases.
fn focus(sides: &[Side<'_>; 2], divergence: DivergencePoint) -> Option<usize> {
    let shown = || sides.iter().filter(|side| !side.rows.kept.is_empty());
    let first_difference = |side: &Side<'_>| {
        let timeline = side.contents.timeline;
        let event = list_in_file(timeline).nth(divergence.equal)?;
        Some(side.place_row(timeline.events.iter().position(|one| one.seq == event.seq)?))
    };
    let failed = |side: &Side<'_>| Some(side.place_row(side.contents.focus()?));
    shown().find_map(first_difference).or_else(|| shown().find_map(failed))
}

/// Returns the page header's data about the two traces and their divergence.
pub(crate) fn head(a: &Chronicle, b: &Chronicle, divergence: DivergencePoint) -> Value {
    let first_differing = [a, b]
        .into_iter()
        .find_map(|trace| list_in_file(trace).nth(divergence.equal));
    // A trace is untrusted, so its texts may have any length.
    let short = |text: &str| shortened(text.to_owned(), 200);
    let verdict = |trace: &Chronicle| {
        format!(
            "{} of {} {}",
            trace.footer.verdict, trace.header.scenario, trace.header.seed
        )
    };
    json!({
        "a": short(&verdict(a)),
        "b": short(&verdict(b)),
        "equal": divergence.equal,
        "differs": divergence.differs,
        "open": divergence.is_inconclusive,
        "t": divergence.t,
        "seq": first_differing.map(|event| event.seq),
    })
}
