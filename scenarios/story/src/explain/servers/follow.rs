//! Tells all that has one word: operations, requests with their answers, lines of logs, and what is done to files.

use super::traffic::Message;
use super::{Fact, crashes, deed, operations, quotes, traffic};
use crate::explain::past::Past;
use crate::explain::phrases::{name_file, plain};
use crate::explain::printed::{self, Printed};
use crate::explain::selection::Form;
use crate::explain::word::{find_word, has_word, mentions, names_file};
use crate::timeline::Row;

/// Returns the facts that have `word`, in no order.
pub(in crate::explain) fn list_facts(past: Past<'_>, word: &str) -> Vec<Fact> {
    let mut facts = Vec::new();
    for operation in &past.scene.operations.list {
        // The words of a long result are cut short, so the events are asked.
        let mut rows = [operation.call].into_iter().chain(operation.returned);
        if rows.any(|row| mentions(past.event(row), word)) {
            facts.push(deed(operation.call, operations::describe(past, operation)));
        }
    }
    for exchange in traffic::list_exchanges(past) {
        if exchange
            .messages()
            .flat_map(Message::texts)
            .any(|text| has_word(text, word))
        {
            facts.extend(quotes::describe(past, &exchange, &[], Some(word)));
        }
    }
    for turn in traffic::list_turns(past) {
        facts.extend((0..turn.len()).filter_map(|first| describe_split(past, &turn[first..], word)));
    }
    let is_of_servers = true;
    for line in printed::list(past, is_of_servers) {
        if has_word(&line.text, word) {
            facts.push(Fact {
                form: Form::Line,
                ..deed(line.row, describe_line(&line, word))
            });
        }
    }
    for row in 0..=past.focus {
        if names_file(past.event(row), word) {
            facts.extend(describe_file_event(past, row));
        }
    }
    facts
}

/// Counts the messages of which the trace lacks some bytes, or all.
pub(in crate::explain) fn count_cut_messages(past: Past<'_>) -> u64 {
    let mut count = 0;
    for turn in traffic::list_turns(past) {
        for (index, packet) in turn.iter().enumerate() {
            let ends_in_head = turn.get(index + 1).is_some_and(|next| continues_head(packet, next));
            count += u64::from(packet.text.is_empty() || packet.texts().any(|it| it.contains('…')) || ends_in_head);
        }
    }
    count
}

/// Returns whether a packet ends among the headers of a request of HTTP. The trace may lack the unfinished one.
fn continues_head(packet: &Message, next: &Message) -> bool {
    let announces_body = |header: &String| {
        let name = header.split(':').next().unwrap_or_default();
        name.eq_ignore_ascii_case("content-length") || name.eq_ignore_ascii_case("transfer-encoding")
    };
    traffic::find_request_line(&packet.text).is_some()
        && traffic::find_request_line(&next.text).is_none()
        && !packet.headers.iter().any(announces_body)
}

/// Tells the first of `packets` with the next ones, if `word` begins in it and ends in one of those.
fn describe_split(past: Past<'_>, packets: &[Message], word: &str) -> Option<Fact> {
    // A packet that has the whole word is told with its exchange.
    let (first, later) = packets.split_first().filter(|(first, _)| !first.has_word(word))?;
    // A packet of HTTP ends either with its text or with its last header.
    for start in [&first.text].into_iter().chain(first.headers.last()) {
        let mut joined = start.clone();
        for (index, next) in later.iter().enumerate() {
            if next.text.is_empty() || joined.len() - start.len() >= word.len() {
                break;
            }
            joined += &next.text;
            if find_word(&joined, word).any(|offset| offset < start.len()) {
                let text = quotes::excerpt(&joined, Some(word), quotes::REQUEST_MAX);
                let words = format!("sends {} `{text}` in {} packets", past.name(first.to), index + 2);
                return Some(deed(first.row, words));
            }
        }
    }
    None
}

/// Shows a line as a story does, unless that would cut off or shorten the word.
fn describe_line(line: &Printed, word: &str) -> String {
    let usual = line.describe();
    if has_word(&usual, word) {
        return usual;
    }
    line.attribute(&quotes::excerpt(line.text.trim(), Some(word), printed::SHOWN_MAX))
}

fn describe_file_event(past: Past<'_>, row: Row) -> Option<Fact> {
    let event = past.event(row);
    if event.kind == "squall:change" {
        let ([does, _], paths) = crashes::describe_change(event)?;
        return Some(deed(row, format!("{does} {paths}")));
    }
    let file = name_file(&event.restore())?;
    let words = match &*event.kind {
        "write" => format!("writes to {file}"),
        "lost" => format!("loses a write to {file}"),
        "torn" => format!("keeps only a part of a write to {file}"),
        kind => format!("{}: {file}", plain(kind)),
    };
    Some(deed(row, words))
}
