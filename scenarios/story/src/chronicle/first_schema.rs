//! Finds the violation in a trace of `squall-trace/1`, which does not say which event was judged.

use super::Chronicle;
use super::basics::Row;
use simulator::internal::trace::events::Violated;

/// Returns the first event of the step (a trigger and its immediate effects) after which a property was found violated.
/// Such a trace has the violation right after that step, without a cause.
pub(crate) fn find_judged(chronicle: &Chronicle, violation: Row) -> Option<Row> {
    let events = &chronicle.events;
    let node = events[violation].node;
    // A violation in what clients saw has no node, and directly follows the response that showed it.
    let mut row = events[..violation]
        .iter()
        .rposition(|event| node.is_none() || event.node == node)?;
    // That is the step's last event. Follow its causes back for as long as they have the same time and place.
    while let Some(cause) = chronicle.cause(row) {
        let event = &events[row];
        // A trigger begins a step even if its own cause has the same time and place.
        let starts_step = matches!(
            &*event.kind,
            "deliver" | "request" | "response" | "restart" | "sync" | "sync-failed" | "worked"
        ) || (event.kind == "timer" && event.node.is_some());
        if starts_step || events[cause].t != event.t || events[cause].place() != event.place() {
            break;
        }
        row = cause;
    }
    Some(row)
}

/// Returns the violation. It names no entries, no operations and no node but the one that was judged.
pub(crate) fn read_violation(chronicle: &Chronicle) -> Option<Violated> {
    let row = chronicle.events.iter().rposition(|event| event.kind == "violation")?;
    let event = &chronicle.events[row];
    let property = event.fields.text("property")?;
    // The footer's verdict is `property/rule`.
    let rule = chronicle.footer.verdict.strip_prefix(&format!("{property}/"));
    Some(Violated {
        // A trace that is cut short has no footer.
        rule: rule.unwrap_or("?").to_owned(),
        property,
        message: event.fields.text("message")?,
        event: chronicle.events[chronicle.cause(row).unwrap_or(row)].seq,
        at: event.t,
        nodes: event.node.map(u64::from).into_iter().collect(),
        entries: Vec::new(),
        operations: Vec::new(),
        witnesses: Vec::new(),
    })
}
