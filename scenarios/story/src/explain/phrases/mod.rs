//! Describes events as phrases whose subject is the node or client where the event happened.
//!
//! `about` lists the topics of the failure, and details on other topics are left out.
//! Traces are untrusted: missing data is omitted and control characters are removed.

mod cache;
mod faults;
mod files;
mod messages;
mod services;

pub(crate) use faults::{describe_disk_fault, rate};
pub(crate) use files::{list_distinct, mention_zeros, name_file, show_path};
pub(crate) use messages::{SERIALS, name_message, name_type};
pub(crate) use services::is_reply_of_service;

use super::ingredients::Ingredient;
use crate::chronicle::{Chronicle, Event};
use crate::timeline::Row;
use crate::timeline::state::ActiveMembers;
use crate::values::{self, operations};
use checker::internal::sort;
use files::mention_file;
use messages::{answer, reply, request};
use serde_json::{Map, Value};
use simulator::TraceEvent;
use simulator::internal::trace::events::{Append, Configured, Recovered, StatusChanged, Truncate};
use simulator::trace::events::TypedEvent;
use squall_base::ranges::ranged;

/// The maximum length of an event's description, in characters.
const TEXT_MAX: usize = 220;

/// No run lasts this many nanoseconds, which are 146 years. A time from here on means "never".
const FOREVER: u64 = 1 << 62;

/// Where a message carries its heartbeat round.
pub(crate) const ROUND: &str = "/body/stamp/round";
/// Where an acknowledgement carries the last entry that it covers.
pub(crate) const MATCH_INDEX: &str = "/body/match_index";

/// Returns the number at a JSON pointer in an event's message.
pub(crate) fn carried(event: &Event, pointer: &str) -> Option<u64> {
    event.fields.value("message")?.pointer(pointer)?.as_u64()
}

/// Returns whether an event's message has one of these types.
pub(crate) fn is_message(event: &Event, types: &[&str]) -> bool {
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
        FOREVER.. => "more than a century".to_owned(),
        _ => format!("{}.{:02} s", ns / 1_000_000_000, ns % 1_000_000_000 / 10_000_000),
    }
}

fn text<'e>(event: &'e TraceEvent, field: &str) -> &'e str {
    event.fields.get(field).and_then(Value::as_str).unwrap_or("?")
}

/// Formats the number of bytes in a field.
fn bytes(event: &TraceEvent, field: &str) -> String {
    let count = event.fields.number(field);
    count.map_or_else(
        || "? bytes".to_owned(),
        |count| squall_base::text::counted(count, "byte"),
    )
}

fn number(value: Option<&Value>) -> String {
    value
        .and_then(Value::as_u64)
        .map_or_else(|| "?".to_owned(), |number| number.to_string())
}

/// Describes an event's effect, or returns `None` if it adds nothing to the description of its trigger.
pub(crate) fn effect(event: &TraceEvent, about: &[Ingredient]) -> Option<String> {
    if let Some(own) = event.to_own() {
        return Some(plain(&report(&own.name, own.fields)));
    }
    // Such a list is bounded by itself, and would lose its end to the limit of other texts.
    if event.kind == "renames-lost"
        && let Some(Value::Array(undone)) = event.fields.get("undone")
    {
        return files::describe_undone(undone);
    }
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
            let candidate = event.fields.number("candidate");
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
        "configuration" => adopts(Configured::read(event)?)?,
        "commit" => match (event.fields.number("was"), event.fields.number("index")) {
            (Some(was), Some(index)) if was > index => {
                format!("moves its commit index back from entry {was} to entry {index}")
            }
            _ => format!("commits up to entry {}", field("index")),
        },
        "lease" => match event.fields.number("until") {
            Some(FOREVER..) => "has a lease without end".to_owned(),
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
        "violation" | "verdict" if squall_base::names::is_conformance(text(event, "property")) => {
            format!("departs from {} (behaviour changed)", text(event, "property"))
        }
        "violation" | "verdict" => format!("violates {}", text(event, "property")),
        "torn" => format!(
            "has a torn write{}: {} of {} {}{}",
            mention_file("to", event),
            field("survived"),
            bytes(event, "len"),
            if field("survived") == "1" {
                "survives"
            } else {
                "survive"
            },
            mention_zeros(event).unwrap_or_default()
        ),
        "kept" if about.contains(&Ingredient::Disks) => format!(
            "keeps an unsynced write of {}{}",
            bytes(event, "len"),
            mention_file("to", event)
        ),
        "lost" => format!(
            "loses an unsynced write of {}{}{}",
            bytes(event, "len"),
            mention_file("to", event),
            mention_zeros(event).unwrap_or_default()
        ),
        "squall:no-space" => format!("finds no space{}", mention_file("for", event)),
        "sync-fails" => {
            let file = name_file(event).unwrap_or_else(|| "its disk".to_owned());
            format!("fails to sync {file} ({})", text(event, "error"))
        }
        "sync-lies" => "has a sync falsely reported as durable".to_owned(),
        "rot" => format!("has corrupt data {}", locate_damage(event)),
        "misdirected" => format!("has a write land in the wrong place, {}", locate_damage(event)),
        "unreadable" => format!("cannot read its disk {}", locate_damage(event)),
        "wiped" => "loses everything on its disk".to_owned(),
        "send" if text(event, "to").starts_with('c') && event.node.is_some() => {
            introduce(format!("answers {}", text(event, "to")), &answer(event))
        }
        "send" => sends(event)?,
        _ => cache::describe(event)?,
    };
    Some(plain(&words))
}

/// Says where a disk is damaged. A host has data of its own in a named file, so the offset is not the program's.
fn locate_damage(event: &TraceEvent) -> String {
    match name_file(event) {
        Some(file) => format!("in {file}"),
        None => format!("at byte {}", number(event.fields.get("offset"))),
    }
}

/// Returns the name of what the sync was for whose end, failure or lie is in `row`.
pub(crate) fn name_synced(timeline: &Chronicle, row: Row) -> Option<String> {
    name_file(&timeline.events[timeline.cause(row)?].restore())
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
    if nanoseconds >= FOREVER {
        return "the end of time".to_owned();
    }
    let (seconds, millis) = (nanoseconds / 1_000_000_000, nanoseconds / 1_000_000 % 1_000);
    format!("{seconds}.{millis:03} s")
}

/// Returns whether the node of an event has written to a file other than its main one before.
fn has_written_files(timeline: &Chronicle, row: Row) -> bool {
    let mut before = timeline.events[..row].iter().rev();
    before.any(|it| it.node == timeline.events[row].node && it.kind == "write" && it.fields.get("file").is_some())
}

/// Describes the event that starts a step.
pub(crate) fn trigger(timeline: &Chronicle, row: Row, about: &[Ingredient]) -> String {
    let event = &timeline.events[row].restore();
    let from = || text(event, "from");
    let synced = |preposition| name_synced(timeline, row).map_or_else(String::new, |it| format!(" {preposition} {it}"));
    let words = match &*event.kind {
        "boot" => "starts with an empty disk".to_owned(),
        // The event counts only the main file, which a node with other files need not use.
        "restart" if event.fields.number("bytes") == Some(0) && has_written_files(timeline, row) => {
            "restarts from its files".to_owned()
        }
        "restart" => format!("restarts from the {} on its disk", bytes(event, "bytes")),
        "crash" if text(event, "action") == "crash-at-disk" => {
            "crashes at a disk operation of its last step, whose later writes and messages never happen".to_owned()
        }
        "crash" => "crashes".to_owned(),
        "exit" => "exits on its own".to_owned(),
        "pause" if event.fields.get("only_threads").is_some() => {
            "its threads are paused, and its kernel goes on".to_owned()
        }
        "pause" => "is paused".to_owned(),
        "resume" => "resumes".to_owned(),
        "timer" => "its timer expires".to_owned(),
        "deliver" if event.fields.get("copy") == Some(&Value::Bool(true)) => {
            format!(
                "receives a network duplicate of {} from {}",
                name_message(event, about),
                from()
            )
        }
        "deliver" => format!("receives {} from {}", name_message(event, about), from()),
        "request" => introduce(
            format!("receives a request from {}", from()),
            &request(timeline, row, about),
        ),
        "response" => introduce(format!("receives a response from {}", from()), &answer(event)),
        "drop" => format!(
            "never receives {} from {}: lost ({})",
            name_message(event, about),
            from(),
            text(event, "reason")
        ),
        "send" if event.client.is_some() => format!("sends {} to {}", request(timeline, row, about), text(event, "to")),
        "send" => format!("sends {} to {}", name_message(event, about), text(event, "to")),
        "sync" => format!("its disk completes a sync{}", synced("of")),
        "sync-failed" => format!("learns that its disk has failed to write{}", synced("to")),
        "sync-lies" => format!("has a sync{} falsely reported as durable", synced("of")),
        "trigger" => format!("a planned fault is triggered: {} was reached", text(event, "when")),
        "disk-mended" => "its disk works again".to_owned(),
        "worked" => "finishes a piece of background work".to_owned(),
        "hold" => format!("{} from {} is held back", text(event, "type"), from()),
        "replay" => "the network sends an old message again".to_owned(),
        "history" => "the history of the clients is checked".to_owned(),
        _ => faults::describe(timeline, event)
            .or_else(|| effect(event, about))
            .unwrap_or_else(|| report(&event.kind, event.fields.to_map())),
    };
    plain(&words)
}

fn appends(Append { last, was, terms }: &Append) -> String {
    let mut first = was.saturating_add(1);
    let mut spans = Vec::new();
    // Each term comes with the index of its last entry.
    for &(term, end) in terms {
        if first == end {
            spans.push(format!("entry {first} (term {term})"));
        } else {
            spans.push(format!("entries {first} to {end} (term {term})"));
        }
        first = end.saturating_add(1);
    }
    match &spans[..] {
        [] => format!("appends up to entry {last}"),
        spans => format!("appends {}", spans.join(", ")),
    }
}

/// Describes the state a node recovered from disk, unless it was empty and disks do not matter.
fn recovers(recovered: &Recovered, about: &[Ingredient]) -> Option<String> {
    let term = recovered.term;
    let last = recovered.log.last();
    if term == 0 && last == 0 && !about.contains(&Ingredient::Disks) {
        return None;
    }
    let vote = match recovered.vote {
        _ if !about.contains(&Ingredient::Votes) => String::new(),
        Some(vote) => format!(", its vote for n{vote}"),
        None => ", no vote".to_owned(),
    };
    let log = match last {
        0 => "an empty log".to_owned(),
        _ => format!("a log up to entry {last}"),
    };
    let snapshot = match recovered.snapshot.index {
        0 => String::new(),
        index => format!(" (a snapshot up to {index})"),
    };
    Some(format!("recovers term {term}{vote} and {log}{snapshot}"))
}

/// Describes a node's new configuration, unless it is the initial one.
fn adopts(configured: Configured) -> Option<String> {
    let index = configured.index;
    let members = members(&configured.into());
    (index > 0).then(|| format!("adopts the configuration of entry {index}: {members}"))
}

/// Lists the members of a configuration.
pub(crate) fn members(members: &ActiveMembers) -> String {
    let names = |nodes: &[u64]| {
        let mut nodes = nodes.to_vec();
        sort::ascending(&mut nodes);
        let names: Vec<String> = nodes.iter().map(|node| format!("n{node}")).collect();
        ranged(&names).join(" ")
    };
    let mut words = format!("voters {}", names(&members.voters));
    for (what, nodes) in [("outgoing", &members.outgoing), ("learners", &members.learners)] {
        if !nodes.is_empty() {
            words += &format!(", {what} {}", names(nodes));
        }
    }
    words
}

/// Describes an event that has no meaning here by its name and its fields.
fn report(name: &str, fields: Map<String, Value>) -> String {
    // A host that disturbs its program, for example by delaying a task, says so in words of its own.
    if let Some(Value::String(words)) = fields.get(squall_base::names::DISTURBANCE) {
        return words.clone();
    }
    if let Some(words) = services::describe(name, &fields) {
        return words;
    }
    // The trace wraps a value that is no struct in a field called `value`.
    let bare = fields.get("value").filter(|_| fields.len() == 1).cloned();
    match values::describe_parts(&bare.unwrap_or(Value::Object(fields)), TEXT_MAX / 2) {
        parts if parts.is_empty() => format!("reports {name}"),
        parts => format!("reports {name} ({parts})"),
    }
}

/// Puts `content` after `words` and a colon, unless there is none.
fn introduce(words: String, content: &str) -> String {
    if content.is_empty() {
        words
    } else {
        format!("{words}: {content}")
    }
}

fn operation(event: &TraceEvent) -> String {
    event
        .fields
        .get("operation")
        .map_or_else(|| "?".to_owned(), operations::asked)
}

/// Describes log entries by their indices, with consecutive ones as ranges.
pub(crate) fn indices(entries: &[u64]) -> String {
    let runs = entries.chunk_by(|one, next| one.checked_add(1) == Some(*next));
    let runs: Vec<String> = runs
        .map(|run| match run {
            [first, .., last] => format!("{first} to {last}"),
            _ => run[0].to_string(),
        })
        .collect();
    match entries.len() {
        0 => "no entries".to_owned(),
        1 => format!("entry {}", runs[0]),
        _ => format!("entries {}", runs.join(", ")),
    }
}

/// Where an event happened: a node, a client, or the world.
pub(crate) fn at(event: &Event) -> String {
    match &*event.kind {
        "cut" | "mend" | "hold-links" | "release" | "impair-links" | "restore" | "heal" | "network" | "skip"
        | "verdict" | "history" => "world".to_owned(),
        _ => event
            .place()
            .map_or_else(|| "world".to_owned(), |place| place.to_string()),
    }
}
