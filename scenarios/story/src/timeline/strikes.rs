//! Strikes at calls, which a host reports in events of its own: what each does, and how long it lasts.

use super::Row;
use crate::chronicle::{Chronicle, Event};
use simulator::internal::call::CallEffect;
use squall_base::names::CALL_STRUCK;

/// The event in which a triggered fault `call` begins to wait. That is no fault yet.
pub(crate) const AWAIT_CALL: &str = "squall:await-call";

/// Returns the effect of a strike, or `None` for any other event.
pub(crate) fn read_effect(event: &Event) -> Option<CallEffect> {
    if event.kind != CALL_STRUCK {
        return None;
    }
    CallEffect::from_name(&event.fields.text("do")?)
}

/// Returns whether an event is a strike that kills a process, and leaves its machine up.
pub(crate) fn is_kill(event: &Event) -> bool {
    read_effect(event).is_some_and(|effect| effect.kills() && effect != CallEffect::PowerCut)
}

/// Returns the strike that has asked for the crash in `row`, if one has.
pub(crate) fn find_power_cut(chronicle: &Chronicle, row: Row) -> Option<Row> {
    let crash = &chronicle.events[row];
    let mut at_once = (0..row).rev().take_while(|it| chronicle.events[*it].t == crash.t);
    at_once.find(|it| {
        let event = &chronicle.events[*it];
        event.node == crash.node && read_effect(event) == Some(CallEffect::PowerCut)
    })
}

/// Returns the event and the time at which the strike in `row` is over, or `None` if it outlasts the trace.
pub(super) fn find_end(chronicle: &Chronicle, row: Row) -> Option<(Row, u64)> {
    let strike = &chronicle.events[row];
    let mut later = chronicle.events.iter().enumerate().skip(row + 1);
    if is_kill(strike) {
        let is_its_start =
            |it: &Event| it.kind == "process-restarts" && it.fields.text("name") == strike.fields.text("name");
        let (end, event) = later.find(|(_, it)| it.node == strike.node && (is_its_start(it) || it.kind == "crash"))?;
        return Some((end, event.t));
    }
    let Some(length) = strike.fields.number("nanoseconds") else {
        return Some((row, strike.t));
    };
    // No event ends a hold or a delay, so its end is the first event after it.
    let due = strike.t.saturating_add(length);
    let (end, event) = later.find(|(_, it)| it.t >= due || it.kind == "crash" && it.node == strike.node)?;
    Some((end, event.t.min(due)))
}
