//! Describes the faults that are injected into the network, the disks and the clocks.

use super::{FOREVER, span, text};
use crate::chronicle::{Chronicle, Event};
use crate::timeline::faults::{HOLD_THREAD, STOP, describe_hold, describe_impairment, label, name_stopped};
use crate::timeline::strikes::AWAIT_CALL;
use serde_json::Value;
use simulator::TraceEvent;
use squall_base::names::FUNCTION_ENTERED;

/// Describes the start or the end of a fault, or returns `None` for any other event.
pub(super) fn describe(timeline: &Chronicle, event: &TraceEvent) -> Option<String> {
    Some(match &*event.kind {
        "cut" => format!("the network is cut: {}", label(timeline, event)),
        "mend" => match begun(timeline, event, "cut") {
            Some(cut) => format!("the cut {} ends", label(timeline, &cut)),
            None => "a cut of the network ends".to_owned(),
        },
        "disk" if let Some(wording) = find_wording(text(event, "action")) => wording.to_owned(),
        "disk" => describe_disk_fault(event, None),
        STOP => describe_stop(event),
        HOLD_THREAD => match event.fields.number("resume_after") {
            Some(lasts) => format!("is to hold the thread that has reached a situation for {}", span(lasts)),
            None => "is to hold the thread that has reached a situation".to_owned(),
        },
        FUNCTION_ENTERED => format!(
            "its process {} enters {}",
            text(event, "process"),
            text(event, "function")
        ),
        AWAIT_CALL => "a fault begins to wait for its call".to_owned(),
        "squall:stops-end" => "is told to start its stopped processes".to_owned(),
        "restore" => "impaired links are restored".to_owned(),
        "heal" => "all faults end".to_owned(),
        "skip" => format!(
            "a planned fault does nothing ({})",
            text(event, "reason").replace('-', " ")
        ),
        "release" => match begun(timeline, event, "hold-links") {
            Some(hold) => describe_hold(&hold).with_verb(" no longer"),
            None => "held messages are released".to_owned(),
        },
        "clock" => clock_fault(event),
        "hold-links" => describe_hold(event).with_verb(""),
        "impair-links" => describe_impairment(event).with_verb(""),
        "network" => "the network's loss, delay and duplication change".to_owned(),
        "replay-old" => "the network delivers old messages again".to_owned(),
        "settings" => "gets new settings for its next start".to_owned(),
        _ => find_wording(text(event, "action"))?.to_owned(),
    })
}

/// Returns what the description of an action says of its node.
fn find_wording(action: &str) -> Option<&'static str> {
    simulator::internal::fault::Description::find(action)?.wording
}

/// Describes a fault that signals processes of a node, or a child of one.
fn describe_stop(event: &TraceEvent) -> String {
    let names = name_stopped(event);
    if event.fields.get("child").is_some() {
        return format!("is to lose a child of {}", names.join(" or "));
    }
    let who = match names[..] {
        [one] => format!("its process {one} gets"),
        _ => format!("its processes {} get", names.join(", ")),
    };
    let signal = event.fields.get("signal").and_then(Value::as_str).unwrap_or("TERM");
    match event.fields.number("version") {
        Some(version) if version % 2 == 1 => format!("{who} SIG{signal}, for an upgrade"),
        Some(_) => format!("{who} SIG{signal}, for a rollback"),
        None if event.fields.get("awaits_request").is_some() => {
            format!(
                "is to send {} SIG{signal} once that has read a request",
                names.join(", ")
            )
        }
        None => format!("{who} SIG{signal}"),
    }
}

/// Returns the event that started the fault which `event` ends: the latest earlier one of this kind with the same id.
fn begun(timeline: &Chronicle, event: &TraceEvent, kind: &str) -> Option<TraceEvent> {
    let id = event.fields.number("id")?;
    let is_it = |begun: &&Event| begun.kind == kind && begun.seq < event.seq && begun.fields.number("id") == Some(id);
    timeline.events.iter().rev().find(is_it).map(Event::restore)
}

/// Describes the rate of a clock that drifts by so many parts per million.
pub(crate) fn rate(ppm: i64) -> String {
    let way = if ppm > 0 { "fast" } else { "slow" };
    match ppm.unsigned_abs() {
        0 => "exact".to_owned(),
        size @ ..1_000 => format!("{size} ppm {way}"),
        size => format!("{}.{:02} % {way}", size / 10_000, size % 10_000 / 100),
    }
}

/// Describes a clock fault.
fn clock_fault(event: &TraceEvent) -> String {
    let signed = |field| event.fields.get(field).and_then(Value::as_i64);
    match (text(event, "action"), signed("by"), signed("ppm")) {
        (_, Some(by @ ..0), _) => format!("its clock jumps back by {}", span(by.unsigned_abs())),
        (_, Some(by), _) => format!("its clock jumps ahead by {}", span(by.unsigned_abs())),
        (_, _, Some(0)) => "its clock runs at the true rate".to_owned(),
        (_, _, Some(ppm)) => format!("its clock starts to run {}", rate(ppm)),
        (action, ..) => find_wording(action).unwrap_or("its clock changes").to_owned(),
    }
}

/// Describes the file and the region that a disk fault is aimed at, as the end of a sentence.
fn describe_aim(event: &TraceEvent) -> String {
    let file = event.fields.number("file").map(|file| match file {
        0 => "its main file".to_owned(),
        file => format!("its file {file}"),
    });
    match (file, event.fields.text("region")) {
        (None, None) => String::new(),
        (Some(file), None) => format!(", in {file}"),
        (file, Some(region)) => format!(", at {region} of {}", file.as_deref().unwrap_or("a file")),
    }
}

/// Describes a disk fault, with the nanoseconds that it has `lasted` if it was cut short.
pub(crate) fn describe_disk_fault(event: &TraceEvent, lasted: Option<u64>) -> String {
    let (name, lasts) = match event.fields.get("fault") {
        Some(Value::String(name)) => (name.as_str(), None),
        Some(Value::Object(fault)) => fault.iter().next().map_or(("", None), |(name, how)| {
            (name.as_str(), how.get("lasts").and_then(Value::as_u64))
        }),
        _ => ("", None),
    };
    let what = find_wording(&format!("disk-{name}")).unwrap_or("its disk has a fault");
    let aim = describe_aim(event);
    match lasted.or(lasts) {
        Some(FOREVER..) => format!("{what} from now on{aim}"),
        Some(lasts) => format!("{what} for {}{aim}", span(lasts)),
        None => format!("{what}{aim}"),
    }
}
