//! Tells all that has one word: operations, requests with their answers, lines of logs, and what is done to files.

use super::{Fact, deed, operations, quotes, traffic};
use crate::explain::past::Past;
use crate::explain::phrases::{name_file, plain};
use crate::explain::printed;
use crate::explain::selection::Form;
use crate::explain::word::{has_word, mentions};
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
            .flat_map(traffic::Message::texts)
            .any(|text| has_word(text, word))
        {
            facts.extend(quotes::describe(past, &exchange, &[], Some(word)));
        }
    }
    let is_of_servers = true;
    for line in printed::list(past, is_of_servers) {
        if has_word(&line.text, word) {
            facts.push(Fact {
                form: Form::Line,
                ..deed(line.row, line.describe())
            });
        }
    }
    for row in 0..=past.focus {
        if past
            .event(row)
            .fields
            .text("path")
            .is_some_and(|path| has_word(&path, word))
        {
            facts.extend(describe_file_event(past, row));
        }
    }
    facts
}

fn describe_file_event(past: Past<'_>, row: Row) -> Option<Fact> {
    let event = past.event(row);
    let file = name_file(&event.restore())?;
    let words = match &*event.kind {
        "write" => format!("writes to {file}"),
        "lost" => format!("loses a write to {file}"),
        "torn" => format!("keeps only a part of a write to {file}"),
        kind => format!("{}: {file}", plain(kind)),
    };
    Some(deed(row, words))
}
