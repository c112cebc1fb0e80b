//! Describes events as phrases whose subject is the node or client where the event happened.
//!
//! Traces are untrusted: missing data is omitted and control characters are removed.

use super::ingredients::Ingredient;
use crate::timeline::state::ActiveMembers;
use crate::timeline::{Timeline, faults, operations, place};
use serde_json::Value;
use simulator::TraceEvent;
use simulator::trace::events::{Append, Configured, Recovered, StatusChanged, Truncate, TypedEvent};

/// The maximum length of an event's description, in characters.
const TEXT_MAX: usize = 160;

/// Where a message carries its heartbeat round.
pub(crate) const ROUND: &str = "/body/stamp/round";
/// Where an acknowledgement carries the last entry that it covers.
pub(crate) const MATCH_INDEX: &str = "/body/match_index";

/// Returns the number at a JSON pointer in an event's message, without keeping the parsed message in memory.
pub(crate) fn carried(event: &TraceEvent, pointer: &str) -> Option<u64> {
    event.fields.value("message")?.pointer(pointer)?.as_u64()
}

/// Returns whether an event's message has one of these types.
pub(crate) fn is_message(event: &TraceEvent, types: &[&str]) -> bool {
    event.fields.text("type").is_some_and(|name| types.contains(&&*name))
}

/// Makes text a single line of bounded length without control characters.
pub(crate) fn plain(text: &str) -> String {
    let mut out: String = text
        .chars()
        .take(TEXT_MAX)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect();
    if text.chars().nth(TEXT_MAX).is_some() {
        out.push('…');
    }
    out
}

/// Formats a duration in nanoseconds to about three significant digits.
pub fn span(ns: u64) -> String {
    match ns {
        0..1_000 => format!("{ns} ns"),
        1_000..1_000_000 => format!("{}.{} µs", ns / 1_000, ns % 1_000 / 100),
        1_000_000..1_000_000_000 => format!("{}.{} ms", ns / 1_000_000, ns % 1_000_000 / 100_000),
        _ => format!("{}.{:02} s", ns / 1_000_000_000, ns % 1_000_000_000 / 10_000_000),
    }
}

fn text<'e>(event: &'e TraceEvent, field: &str) -> &'e str {
    event.fields.get(field).and_then(Value::as_str).unwrap_or("?")
}

fn number(value: Option<&Value>) -> String {
    value
        .and_then(Value::as_u64)
        .map_or_else(|| "?".to_owned(), |number| number.to_string())
}

/// Describes an event's effect, or returns `None` if it adds nothing to the description of its trigger.
pub(crate) fn effect(event: &TraceEvent, about: &[Ingredient]) -> Option<String> {
    let field = |name: &str| number(event.fields.get(name));
    let words = match &*event.kind {
        "role" => {
            let of = if text(event, "role") == "leader" { "of" } else { "in" };
            format!("becomes {} {of} term {}", text(event, "role"), field("term"))
        }
        "stand" => {
            let StatusChanged { word, epoch, .. } = StatusChanged::read(event)?;
            match (word, epoch) {
                (None, _) => "no longer has a status".to_owned(),
                (Some(word), 0) => format!("is now {word}"),
                (Some(word), epoch) => format!("is now {word}, epoch {epoch}"),
            }
        }
        "vote" => {
            let candidate = Timeline::number(event, "candidate");
            let whom = match candidate {
                Some(candidate) if event.node.map(u64::from) == Some(candidate) => "itself".to_owned(),
                Some(candidate) => format!("n{candidate}"),
                None => return Some(format!("forgets its vote of term {}", field("term"))),
            };
            format!("votes for {whom} in term {}", field("term"))
        }
        "append" => appends(&Append::read(event)?),
        "truncate" => {
            let Truncate { last, was } = Truncate::read(event)?;
            match was.saturating_sub(last) {
                1 => format!("removes its entry {was}"),
                _ => format!("removes its entries {} to {was}", last.saturating_add(1)),
            }
        }
        "compact" => format!(
            "discards its entries up to {}, which its snapshot covers",
            field("index")
        ),
        "recovered" => recovers(&Recovered::read(event)?, about)?,
        "configuration" => acts_under(Configured::read(event)?)?,
        "commit" => match (Timeline::number(event, "was"), Timeline::number(event, "index")) {
            (Some(was), Some(index)) if was > index => {
                format!("moves its commit index back from entry {was} to entry {index}")
            }
            _ => format!("commits up to entry {}", field("index")),
        },
        "lease" => match Timeline::number(event, "until") {
            Some(until) => format!("has a lease until {} by its own clock", clock(until)),
            None => "gives up its lease".to_owned(),
        },
        "install" => format!(
            "installs a snapshot up to entry {} (term {})",
            field("index"),
            field("term")
        ),
        "snapshot" => format!("takes a snapshot up to entry {}", field("index")),
        "invoke" => format!("invokes: {}", operation(event)),
        "order" => format!("requests: {}", operation(event)),
        "return" | "ordered" => format!("gets the result: {}", reply(event.fields.get("reply"))),
        "violation" | "verdict" => format!("violates {}", text(event, "property")),
        "torn" => format!(
            "has a torn write: {} of {} bytes survive",
            field("survived"),
            field("len")
        ),
        "kept" if about.contains(&Ingredient::Disks) => format!("keeps an unsynced write of {} bytes", field("len")),
        "lost" => format!("loses an unsynced write of {} bytes", field("len")),
        "sync-fails" => format!("fails to sync its disk ({})", text(event, "error")),
        "sync-lies" => "has a sync falsely reported as durable".to_owned(),
        "rot" => format!("has corrupt data at byte {}", field("offset")),
        "misdirected" => format!("has a write land in the wrong place, at byte {}", field("offset")),
        "wiped" => "loses everything on its disk".to_owned(),
        "send" if text(event, "to").starts_with('c') && event.node.is_some() => {
            format!("answers {}: {}", text(event, "to"), answer(event))
        }
        "send" => sends(event)?,
        _ => return None,
    };
    Some(plain(&words))
}

/// Describes a message between nodes if it carries a decision that no other event reports.
fn sends(event: &TraceEvent) -> Option<String> {
    let to = text(event, "to");
    let body = event.fields.get("message").and_then(|message| message.get("body"));
    let granted = body.and_then(|body| body.get("granted")).and_then(Value::as_bool);
    Some(match (text(event, "type"), granted) {
        ("pre-vote-reply", Some(true)) => format!("grants {to} its pre-vote"),
        ("pre-vote-reply", Some(false)) => format!("refuses {to} its pre-vote"),
        ("vote-reply", Some(false)) => format!("refuses {to} its vote"),
        ("timeout-now", _) => format!("tells {to} to take over"),
        _ => return None,
    })
}

/// Formats a node's local time in seconds.
pub(crate) fn clock(nanoseconds: u64) -> String {
    let (seconds, millis) = (nanoseconds / 1_000_000_000, nanoseconds / 1_000_000 % 1_000);
    format!("{seconds}.{millis:03} s")
}

/// Describes the event that starts a step.
pub(crate) fn trigger(timeline: &Timeline<'_>, event: &TraceEvent, about: &[Ingredient]) -> String {
    let from = || text(event, "from");
    let words = match &*event.kind {
        "boot" => "starts with an empty disk".to_owned(),
        "restart" => format!(
            "restarts from the {} bytes on its disk",
            number(event.fields.get("bytes"))
        ),
        "crash" => "crashes".to_owned(),
        "exit" => "exits on its own".to_owned(),
        "pause" => "is paused".to_owned(),
        "resume" => "resumes".to_owned(),
        "timer" => "its timer expires".to_owned(),
        "deliver" if event.fields.get("copy") == Some(&Value::Bool(true)) => {
            format!(
                "receives a network duplicate of {} from {}",
                describe_message(event, about),
                from()
            )
        }
        "deliver" => format!("receives {} from {}", describe_message(event, about), from()),
        "request" => format!("receives a request from {}: {}", from(), describe_message(event, about)),
        "response" => format!("receives a response from {}: {}", from(), answer(event)),
        "drop" => format!(
            "never receives {} from {}: lost ({})",
            describe_message(event, about),
            from(),
            text(event, "reason")
        ),
        "send" => format!("sends {} to {}", describe_message(event, about), text(event, "to")),
        "duplicate" => "the network duplicates its message".to_owned(),
        "sync" => "its disk completes a sync".to_owned(),
        "sync-failed" => "learns that its disk has failed to write".to_owned(),
        "trigger" => format!("a planned fault is triggered: {} was reached", text(event, "when")),
        "discard" => "discards the oldest part of its file".to_owned(),
        "sync-start" => "starts a disk sync".to_owned(),
        "write" => format!("writes {} bytes", number(event.fields.get("len"))),
        "rename" => match event.fields.get("to").filter(|to| !to.is_null()) {
            Some(to) => format!(
                "renames its file {} to {}",
                number(event.fields.get("from")),
                number(Some(to))
            ),
            None => format!("removes its file {}", number(event.fields.get("from"))),
        },
        "renames-lost" => "finds that its file renames were lost".to_owned(),
        "disk-mended" => "its disk works again".to_owned(),
        "apply" => format!("applies entry {}", number(event.fields.get("index"))),
        "cut" => format!("the network is cut: {}", faults::label(timeline, event)),
        "mend" => match begun(timeline, event, "cut") {
            Some(cut) => format!("the cut {} ends", faults::label(timeline, cut)),
            None => "a cut of the network ends".to_owned(),
        },
        "disk" if text(event, "action") == "crash-at-disk" => "is set to lose power during a disk operation".to_owned(),
        "disk" => disk_fault(event.fields.get("fault")),
        "worked" => "finishes a piece of background work".to_owned(),
        "restore" => "impaired links are restored".to_owned(),
        "heal" => "all faults end".to_owned(),
        "skip" => skipped(text(event, "reason")).to_owned(),
        "release" => match begun(timeline, event, "hold-links") {
            Some(hold) => format!("{} no longer", faults::label(timeline, hold)),
            None => "held messages are released".to_owned(),
        },
        "clock" => clock_fault(event),
        "impair-links" | "hold-links" => faults::label(timeline, event),
        _ => effect(event, about).unwrap_or_else(|| other(event)),
    };
    plain(&words)
}

/// Returns the event that started the fault which `event` ends: the latest earlier one of this kind with the same id.
fn begun<'t>(timeline: &'t Timeline<'_>, event: &TraceEvent, kind: &str) -> Option<&'t TraceEvent> {
    let id = Timeline::number(event, "id")?;
    let is_it =
        |begun: &&&TraceEvent| begun.kind == kind && begun.seq < event.seq && Timeline::number(begun, "id") == Some(id);
    timeline.events.iter().rev().find(is_it).copied()
}

/// Describes why a planned fault had no effect.
fn skipped(reason: &str) -> &'static str {
    match reason {
        "no-target" => "a planned fault finds no target",
        "too-many-down" => "a planned fault does nothing, as too many nodes are down",
        "already-so" => "a planned fault changes nothing",
        "nothing-settled" => "a planned fault finds nothing on the disk that may decay",
        _ => "a planned fault does nothing",
    }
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
        ("clock-freeze", ..) => "its clock freezes".to_owned(),
        ("clock-thaw", ..) => "its clock runs again".to_owned(),
        _ => "its clock changes".to_owned(),
    }
}

/// Describes a disk fault.
fn disk_fault(fault: Option<&Value>) -> String {
    let (name, lasts) = match fault {
        Some(Value::String(name)) => (name.as_str(), None),
        Some(Value::Object(fault)) => fault.iter().next().map_or(("", None), |(name, how)| {
            (name.as_str(), how.get("lasts").and_then(Value::as_u64))
        }),
        _ => ("", None),
    };
    let what = match name {
        "error" => "its disk fails every sync",
        "full" => "its disk is full",
        "stall" => "its disk stalls",
        "lie" => "its disk falsely reports writes as durable",
        "rot" => "bits flip on its disk",
        "rot-tail" => "bits flip near the end of its file",
        "unreadable" => "a sector of its disk cannot be read any more",
        "misdirect" => "its disk will put the next write in the wrong place",
        _ => "its disk has a fault",
    };
    match lasts {
        Some(lasts) => format!("{what} for {}", span(lasts)),
        None => what.to_owned(),
    }
}

fn appends(Append { last, was, terms }: &Append) -> String {
    let mut before = *was;
    let spans = terms.iter().map(|(term, last)| {
        let first = std::mem::replace(&mut before, *last).saturating_add(1);
        if first == *last {
            format!("entry {first} (term {term})")
        } else {
            format!("entries {first} to {last} (term {term})")
        }
    });
    let spans: Vec<String> = spans.collect();
    match &spans[..] {
        [] => format!("appends up to entry {last}"),
        spans => format!("appends {}", spans.join(", ")),
    }
}

/// Describes the state a node recovered from disk, unless it was empty and disks do not matter.
fn recovers(recovered: &Recovered, about: &[Ingredient]) -> Option<String> {
    let (term, last, snapshot) = (recovered.term, recovered.log.last(), recovered.snapshot.index);
    (term > 0 || last > 0 || about.contains(&Ingredient::Disks)).then_some(())?;
    let vote = match recovered.vote {
        _ if !about.contains(&Ingredient::Votes) => String::new(),
        Some(vote) => format!(", its vote for n{vote}"),
        None => ", no vote".to_owned(),
    };
    let log = match last {
        0 => "an empty log".to_owned(),
        _ => format!("a log up to entry {last}"),
    };
    let snapshot = match snapshot {
        0 => String::new(),
        _ => format!(" (a snapshot up to {snapshot})"),
    };
    Some(format!("recovers term {term}{vote} and {log}{snapshot}"))
}

/// Describes a node's new configuration, unless it is the initial one.
fn acts_under(configured: Configured) -> Option<String> {
    let members = ActiveMembers::from(configured);
    (members.index > 0).then(|| {
        format!(
            "adopts the configuration of entry {}: {}",
            members.index,
            self::members(&members)
        )
    })
}

/// Lists the members of a configuration.
pub(crate) fn members(members: &ActiveMembers) -> String {
    let names = |nodes: &[u64]| {
        let mut nodes = nodes.to_vec();
        nodes.sort_unstable();
        let names: Vec<String> = nodes.iter().map(|node| format!("n{node}")).collect();
        names.join(" ")
    };
    let mut words = format!("voters {}", names(&members.voters));
    for (what, nodes) in [("outgoing", &members.outgoing), ("learners", &members.learners)] {
        if !nodes.is_empty() {
            words += &format!(", {what} {}", names(nodes));
        }
    }
    words
}

fn other(event: &TraceEvent) -> String {
    let fields: Vec<String> = event
        .fields
        .iter()
        .filter(|(name, _)| *name != "kind")
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    format!("{} {}", event.kind, fields.join(" "))
}

fn operation(event: &TraceEvent) -> String {
    event
        .fields
        .get("operation")
        .map_or_else(|| "?".to_owned(), operations::asked)
}

fn reply(reply: Option<&Value>) -> String {
    match reply.and_then(|reply| reply.get("not-leader")) {
        Some(told) => match told.get("leader").and_then(Value::as_u64) {
            Some(leader) => format!("not the leader, n{leader} is"),
            None => "not the leader".to_owned(),
        },
        None => reply.map_or_else(|| "?".to_owned(), operations::answered),
    }
}

/// Describes the reply in a message to a client.
fn answer(event: &TraceEvent) -> String {
    let message = event.fields.get("message");
    match message.and_then(|message| message.get("reply")) {
        None => said(message.unwrap_or(&Value::Null)),
        told => reply(told),
    }
}

/// Describes a message of an unknown protocol by its type and its JSON fields.
fn foreign(sort: &str, message: Option<&Value>) -> String {
    let Some(message) = message.filter(|message| !message.is_null()) else {
        return sort.to_owned();
    };
    // A serialized enum wraps its fields in the type name, which would repeat it.
    let inner = match message {
        Value::Object(fields) if fields.len() == 1 => fields.iter().next(),
        _ => None,
    };
    let (sort, fields) = match (inner, message) {
        (Some((name, inner)), _) if *name == sort || sort == "message" => (name.as_str(), inner),
        (_, Value::String(name)) if *name == sort || sort == "message" => (name.as_str(), &Value::Null),
        _ => (sort, message),
    };
    let fields = said(fields);
    // The surrounding sentence already says that this is a request or a response.
    let is_named = !["request", "response", "message"]
        .iter()
        .any(|plain| sort.eq_ignore_ascii_case(plain));
    match fields.is_empty() {
        true => sort.to_owned(),
        false if !is_named => fields,
        false => format!("{sort} ({fields})"),
    }
}

/// The maximum length of a message's description, in bytes.
const SAID_MAX: usize = 100;

/// Formats a JSON value without quotes or outer braces: `key 3, newest {tag 2, value v7}`.
fn said(value: &Value) -> String {
    fn write(value: &Value, out: &mut String, is_outer: bool) {
        if out.len() > SAID_MAX {
            return;
        }
        let list = |out: &mut String, (open, close): (char, char), each: &mut dyn FnMut(&mut String)| {
            if !is_outer {
                out.push(open);
            }
            each(out);
            if !is_outer {
                out.push(close);
            }
        };
        match value {
            Value::Null if is_outer => {}
            Value::Null => out.push('–'),
            Value::String(text) if text.is_empty() => out.push_str("\"\""),
            Value::String(text) => out.push_str(text),
            Value::Object(fields) if fields.get("op").is_some_and(Value::is_string) => {
                out.push_str(&operations::asked(value));
            }
            Value::Object(fields) => list(out, ('{', '}'), &mut |out| {
                // Omit null fields.
                let mut told: Vec<_> = fields.iter().filter(|(_, value)| !value.is_null()).collect();
                // Put nested values last, since the text may be truncated.
                told.sort_by_key(|(_, value)| value.is_object() || value.is_array());
                for (number, (name, value)) in told.into_iter().enumerate() {
                    if number > 0 {
                        out.push_str(", ");
                    }
                    out.push_str(name);
                    out.push(' ');
                    write(value, out, false);
                }
            }),
            Value::Array(items) => list(out, ('[', ']'), &mut |out| {
                for (number, value) in items.iter().enumerate() {
                    if number > 0 {
                        out.push_str(", ");
                    }
                    write(value, out, false);
                }
            }),
            other => out.push_str(&other.to_string()),
        }
    }
    let mut out = String::new();
    write(value, &mut out, true);
    if out.len() > SAID_MAX {
        out.truncate(out.floor_char_boundary(SAID_MAX));
        out.push('…');
    }
    out
}

/// Describes a message briefly.
pub(crate) fn describe_message(event: &TraceEvent, about: &[Ingredient]) -> String {
    let message = event.fields.get("message");
    if let Some(asked) = message.and_then(|message| message.get("operation")) {
        return plain(&operations::asked(asked));
    }
    if message.is_some_and(|message| message.get("reply").is_some()) {
        return plain(&answer(event));
    }
    let body = message.and_then(|message| message.get("body"));
    // For other protocols, only the message's JSON is available.
    if body.is_none() || message.and_then(|message| message.get("term")).is_none() {
        return plain(&foreign(text(event, "type"), message));
    }
    let field = |name: &str| body.and_then(|body| body.get(name));
    let (sort, term) = (
        text(event, "type"),
        number(message.and_then(|message| message.get("term"))),
    );
    let index = |mark: &str| number(field(mark).and_then(|mark| mark.get("index")));
    let words = match sort {
        "heartbeat" => format!("a heartbeat of term {term}"),
        "append-accepted" => format!(
            "append-accepted of term {term} up to entry {}",
            number(field("match_index"))
        ),
        "vote-reply" | "pre-vote-reply" => match field("granted").and_then(Value::as_bool) {
            Some(true) => format!("a granted {sort} of term {term}"),
            _ => format!("a refused {sort} of term {term}"),
        },
        "install-snapshot" => format!("install-snapshot of term {term} up to entry {}", index("last")),
        _ => format!("{sort} of term {term}"),
    };
    match details(sort, body.unwrap_or(&Value::Null), about).join(", ") {
        details if details.is_empty() => plain(&words),
        details => plain(&format!("{words} ({details})")),
    }
}

/// Lists the fields of a Raft message that matter to the failure.
fn details(sort: &str, body: &Value, about: &[Ingredient]) -> Vec<String> {
    let entry = |name: &str| match (body[name]["index"].as_u64()?, body[name]["term"].as_u64()) {
        (0, _) => Some("entry 0".to_owned()),
        (index, Some(term)) => Some(format!("T{term}:{index}")),
        (index, None) => Some(format!("entry {index}")),
    };
    let labelled = |label: &str, value: &Value| Some(format!("{label} {}", value.as_u64()?));
    let flag = |name: &str, words: &str| (body[name] == true).then(|| words.to_owned());
    let has_logs = about.contains(&Ingredient::Logs);
    let mut details = match sort {
        "append-entries" | "heartbeat" => vec![
            (sort != "heartbeat").then(|| entries(body.get("entries"))),
            entry("prev").filter(|_| has_logs).map(|prev| format!("after {prev}")),
            labelled("commit", &body["commit"]).filter(|_| has_logs),
            flag("quiesce", "going quiet"),
        ],
        "append-accepted" => vec![flag("amnesia", "not to be counted")],
        "append-rejected" => vec![
            labelled("for entries after", &body["prev_index"]),
            entry("hint").map(|hint| format!("hinting at {hint}")),
            flag("lost", "reporting lost entries"),
        ],
        "request-vote" | "pre-vote" => vec![
            match body["last"]["index"] == 0 {
                true => Some("empty log".to_owned()),
                false => entry("last").map(|last| format!("log up to {last}")),
            },
            flag("transfer", "for a transfer"),
        ],
        "read-index-reply" => vec![labelled("read index", &body["index"])],
        _ => Vec::new(),
    };
    if about.contains(&Ingredient::Leases) {
        details.push(labelled("round", &body["stamp"]["round"]));
    }
    details.into_iter().flatten().collect()
}

fn entries(entries: Option<&Value>) -> String {
    let marks: Vec<u64> = entries
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(|entry| entry.get("index")?.as_u64())
        .collect();
    indices(&marks)
}

/// Describes log entries by their indices, with consecutive ones as ranges.
pub(crate) fn indices(marks: &[u64]) -> String {
    let runs = marks.chunk_by(|one, next| one.checked_add(1) == Some(*next));
    let runs: Vec<String> = runs
        .map(|run| match run {
            [first, .., last] => format!("{first} to {last}"),
            _ => run[0].to_string(),
        })
        .collect();
    match marks.len() {
        0 => "no entries".to_owned(),
        1 => format!("entry {}", runs[0]),
        _ => format!("entries {}", runs.join(", ")),
    }
}

/// Where an event happened: a node, a client, or the world.
pub(crate) fn at(event: &TraceEvent) -> String {
    match &*event.kind {
        "cut" | "mend" | "hold-links" | "release" | "impair-links" | "restore" | "heal" | "network" | "skip"
        | "verdict" | "history" => "world".to_owned(),
        _ => place(event).map_or_else(|| "world".to_owned(), |place| place.to_string()),
    }
}
