//! Puts an exchange of real servers into words, with as much of its text as a sentence can hold.

use super::clues::{convert_base, split_words};
use super::holds::HELD;
use super::links::quote_header;
use super::traffic::{Exchange, Message, PROMPT_MAX};
use super::{Fact, deed};
use crate::explain::past::Past;
use crate::explain::phrases::span;
use crate::explain::word::{find_word, has_word};
use checker::internal::sort;
use squall_base::plain;

/// The most characters of a request, of an answer, and of a request that is only recalled with its answer.
pub(super) const REQUEST_MAX: usize = 160;
const ANSWER_MAX: usize = 100;
const RECALLED_MAX: usize = 70;

/// Returns the sentences of an exchange, without their rank. Of a long message they have the part around `word`.
///
/// `twins` are further exchanges of the same step that differ only in their receivers.
pub(super) fn describe(past: Past<'_>, exchange: &Exchange, twins: &[&Exchange], word: Option<&str>) -> Vec<Fact> {
    let Exchange { first, answer, .. } = exchange;
    let tell = |message: &Message, words: String, shown: &[&Message]| Fact {
        messages: Vec::from_iter(shown.iter().map(|it| (it.row, excerpt(&it.text, word, RECALLED_MAX)))),
        ..deed(message.row, words)
    };
    let copies: Vec<&Message> = [first]
        .into_iter()
        .chain(twins.iter().map(|twin| &twin.first))
        .collect();
    let receivers = past
        .scene
        .timeline
        .name_lanes(&sort::distinct(copies.iter().map(|copy| copy.to)));
    let mut sent = format!(
        "sends {receivers} {}{}",
        quote(first, word, REQUEST_MAX),
        describe_fate(past, first)
    );
    if let Some(hang_up) = exchange.hang_up {
        let waited = span(past.event(hang_up).t.saturating_sub(past.event(first.row).t));
        let deed = if exchange.has_died {
            "its process ends"
        } else {
            "closes the connection"
        };
        sent += &format!(", and {waited} later {deed} without an answer");
    } else if answer.is_none() && exchange.is_request && first.arrival.is_some() && !first.is_rejected {
        sent += if exchange.is_recent {
            ", and has no answer yet"
        } else {
            ", and gets no answer"
        };
    }
    let Some(answer) = answer else {
        return vec![tell(first, sent, &copies)];
    };
    let said = quote(answer, word, ANSWER_MAX);
    let took = past.event(answer.row).t.saturating_sub(past.event(first.row).t);
    let is_held = |row| matches!(&*past.event(row).kind, HELD | "pause") && past.node_of(row) == Some(answer.from);
    let is_prompt = took <= PROMPT_MAX && !(first.row..answer.row).any(is_held);
    if is_prompt && !exchange.is_disturbed() {
        return vec![tell(first, format!("{sent}, and gets {said}"), &[first, answer])];
    }
    let when = if is_prompt {
        String::new()
    } else {
        format!(" after {}", span(took))
    };
    let is_one_sentence = is_prompt && !first.is_disturbed() && exchange.hang_up.is_none();
    // Two machines may have several connections, with requests that look alike.
    let number = if is_one_sentence {
        String::new()
    } else {
        format!(" (#{})", past.event(past.scene.steps.root(first.row)).seq)
    };
    let answered = format!(
        "answers {} from {}{number}{when} with {said}{}",
        quote(first, word, RECALLED_MAX),
        past.name(first.from),
        describe_fate(past, answer)
    );
    if is_one_sentence {
        return vec![tell(answer, answered, &[first, answer])];
    }
    vec![tell(first, sent, &[first]), tell(answer, answered, &[answer])]
}

/// Returns whether two exchanges are one message that a step has sent to two receivers, with the same fate.
pub(super) fn are_twins(past: Past<'_>, one: &Exchange, other: &Exchange) -> bool {
    let steps = &past.scene.steps;
    [one, other].iter().all(|it| !it.is_request && it.answer.is_none())
        && steps.root(one.first.row) == steps.root(other.first.row)
        && one.first.text == other.first.text
        && one.first.to != other.first.to
        && describe_fate(past, &one.first) == describe_fate(past, &other.first)
}

/// Says what has kept a message from its receiver, as the end of a sentence.
fn describe_fate(past: Past<'_>, message: &Message) -> String {
    let reason = match message.loss.as_deref() {
        None if message.is_rejected => return ", which finds the connection closed".to_owned(),
        None if message.arrival.is_none() => return ", which has not arrived yet".to_owned(),
        None => return String::new(),
        Some("partition") => "the network is cut",
        Some("crash") => "that machine is down",
        Some(_) => "the network loses it",
    };
    match message.arrival.filter(|_| !message.is_rejected) {
        Some(arrival) => {
            let delay = past.event(arrival).t.saturating_sub(past.event(message.row).t);
            format!(", which arrives only {} later ({reason} at first)", span(delay))
        }
        None => format!(", which never arrives ({reason})"),
    }
}

fn quote(message: &Message, word: Option<&str>, length_max: usize) -> String {
    if message.text.is_empty() {
        return "binary data".to_owned();
    }
    let text = excerpt(&message.text, word, length_max);
    // A header is shown if it is the only place that has the word.
    let in_header = word.filter(|word| !has_word(&message.text, word));
    let header = in_header.and_then(|word| message.headers.iter().find(|header| has_word(header, word)));
    let header = header.map_or_else(String::new, |header| format!(" with {}", quote_header(header)));
    match message.partial_write {
        Some((taken, offered)) => format!("`{text}`{header} (a write took only {taken} of {offered} bytes)"),
        None => format!("`{text}`{header}"),
    }
}

/// Returns about `length_max` characters of a message on one line, with `word` among them if it is in the message.
pub(super) fn excerpt(text: &str, word: Option<&str>, length_max: usize) -> String {
    let lines: Vec<&str> = text.lines().collect();
    // A pipeline of Redis is answered by a row of `QUEUED`. But a repeated command may be the very cause.
    let rows = lines.chunk_by(|one, next| one == next).map(|row| match row {
        [line] => (*line).to_owned(),
        _ => format!("{} ({} times)", row[0], row.len()),
    });
    let joined = Vec::from_iter(rows).join(" | ");
    let joined = plain::line(&joined);
    let letters: Vec<char> = joined.chars().collect();
    if letters.len() <= length_max {
        return joined.into_owned();
    }
    let converted = word.and_then(convert_base);
    let found = split_words(&joined).find(|it| Some(*it) == word || Some(*it) == converted.as_deref());
    let found = found.or_else(|| {
        let start = find_word(&joined, word?).next()?;
        Some(&joined[start..start + word?.len()])
    });
    // A part of a message, such as an event that is repeated, is several words.
    let part = word.filter(|word| split_words(word).nth(1).is_some());
    let found = found.or_else(|| joined.matches(part?).next());
    let word_end = found.map_or(0, |found| {
        let offset = found.as_ptr().addr() - joined.as_ptr().addr();
        joined[..offset + found.len()].chars().count()
    });
    if word_end <= length_max {
        return String::from_iter(&letters[..length_max]) + "…";
    }
    // The beginning says what kind of message it is.
    let head = length_max / 3;
    let end = (word_end + length_max / 6).min(letters.len());
    let middle = String::from_iter(&letters[end - (length_max - head)..end]);
    let rest = if end < letters.len() { "…" } else { "" };
    format!("{}…{middle}{rest}", String::from_iter(&letters[..head]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_keeps_its_beginning_and_the_word_of_the_failure() {
        let text = format!("MULTI\nSET {} job-17 job-1 {}", "ä".repeat(90), "b".repeat(90));
        let shown = excerpt(&text, Some("job-1"), 36);
        assert_eq!(shown, "MULTI | SET …äääää job-17 job-1 bbbbb…");
        assert_eq!(excerpt(&text, Some("absent"), 13), "MULTI | SET ä…");
    }

    #[test]
    fn a_repeated_command_is_counted() {
        let shown = excerpt("MULTI\nINCR a\nINCR a\nEXEC", None, 99);
        assert_eq!(shown, "MULTI | INCR a (2 times) | EXEC");
    }
}
