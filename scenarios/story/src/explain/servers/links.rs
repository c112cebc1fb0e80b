//! Finds the exchanges that belong to one of the evidence, although they lack the words of the failure.
//!
//! A queue delivers a job with a receipt, and the acknowledgement has only the receipt. A retry differs from its
//! request in a header. The other side of a race is a write of another connection to the same table, key or path.

use super::clues::{is_identifier, split_words};
use super::traffic::Exchange;
use crate::explain::past::Past;
use crate::lookup::LookupMap;
use crate::timeline::Row;
use checker::internal::sort;
use squall_base::log_lines::to_pattern;
use squall_base::plain;

/// A receipt is in at most so many exchanges. A word in more names a queue, a customer or a day.
const RECEIPT_USES_MAX: usize = 6;
/// A receipt stands at most so many words away from the name of its job.
const RECEIPT_DISTANCE_MAX: usize = 24;
const RECEIPTS_MAX: usize = 2;
/// A shorter number is in other messages by chance.
const DIGITS_MIN: usize = 5;
/// These differ between any two requests, and change nothing.
const CHANGING_HEADERS: [&str; 7] = [
    "date",
    "host",
    "traceparent",
    "tracestate",
    "b3",
    "sentry-trace",
    "baggage",
];
const HEADERS_MAX: usize = 3;
const HEADER_CHARS_MAX: usize = 80;
/// The first words of requests that change nothing.
const READING_VERBS: [&str; 14] = [
    "select", "show", "get", "head", "mget", "hget", "hgetall", "exists", "smembers", "lrange", "llen", "xrange",
    "ttl", "watch",
];

/// For each identifier, the indices of the exchanges that have it.
pub(super) struct Identifiers<'s>(LookupMap<&'s str, Vec<usize>>);

impl<'s> Identifiers<'s> {
    pub(super) fn new(exchanges: &'s [Exchange]) -> Self {
        let mut uses: LookupMap<&str, Vec<usize>> = LookupMap::default();
        for (index, exchange) in exchanges.iter().enumerate() {
            let words = exchange.messages().flat_map(|message| split_words(&message.text));
            for word in words.filter(|word| is_identifier(word)) {
                let indices = uses.entry(word).or_default();
                if indices.last() != Some(&index) {
                    indices.push(index);
                }
            }
        }
        Self(uses)
    }

    /// Returns the rare identifiers that stand beside `name` in an exchange, each with the exchanges that have it.
    pub(super) fn list_receipts(&self, exchange: &'s Exchange, name: &str) -> Vec<(&'s str, &[usize])> {
        let words = Vec::from_iter(exchange.messages().flat_map(|message| split_words(&message.text)));
        let Some(at) = words.iter().position(|word| *word == name) else {
            return Vec::new();
        };
        // Among several jobs, as in a list of all or a batch, nothing says which receipt is whose.
        let alike = words
            .iter()
            .filter(|word| **word != name && word.len() == name.len() && is_identifier(word));
        if names_other(exchange, name) || sort::distinct(alike).len() > RECEIPTS_MAX {
            return Vec::new();
        }
        let mut near = Vec::from_iter((0..words.len()).filter(|place| place.abs_diff(at) <= RECEIPT_DISTANCE_MAX));
        sort::by_any_key(&mut near, |place| place.abs_diff(at));
        let mut receipts: Vec<(&str, &[usize])> = Vec::new();
        for word in near.into_iter().map(|place| words[place]) {
            let is_distinct = word.len() >= DIGITS_MIN || word.contains(char::is_alphabetic);
            let uses = self.0.get(word).filter(|it| (2..=RECEIPT_USES_MAX).contains(&it.len()));
            if word != name && is_distinct && receipts.iter().all(|(known, _)| *known != word) {
                receipts.extend(uses.map(|uses| (word, &uses[..])));
            }
        }
        receipts.truncate(RECEIPTS_MAX);
        receipts
    }
}

/// Returns whether an exchange has the name of another thing of the same kind, as `job-8` is for `job-7`.
pub(super) fn names_other(exchange: &Exchange, name: &str) -> bool {
    let kind = remove_digits(name);
    let mut words = exchange.messages().flat_map(|message| split_words(&message.text));
    // A plain number has no kind.
    !kind.is_empty() && words.any(|word| word != name && is_identifier(word) && remove_digits(word) == kind)
}

fn remove_digits(word: &str) -> String {
    word.replace(|letter: char| letter.is_ascii_digit(), "")
}

/// Says which headers of the request at `index` differ from those of the latest like it, and returns the index of that.
/// Both have the identifier `name`, so the later is a retry.
pub(super) fn compare_with_earlier(
    past: Past<'_>,
    exchanges: &[Exchange],
    index: usize,
    name: &str,
) -> Option<(usize, String)> {
    let again = &exchanges[index].first;
    if again.headers.is_empty() || !again.has_word(name) {
        return None;
    }
    // A retry may come from another replica, and go to another.
    let is_alike = |one: usize, other: usize| one == other || super::are_peers(past, one, other);
    let earlier = exchanges[..index].iter().rposition(|exchange| {
        let first = &exchange.first;
        is_alike(first.from, again.from)
            && is_alike(first.to, again.to)
            && first.text.split(' ').take(2).eq(again.text.split(' ').take(2))
            && first.has_word(name)
    })?;
    let first = &exchanges[earlier].first;
    let own = list_other_headers(&again.headers, &first.headers);
    let former = list_other_headers(&first.headers, &again.headers);
    let seq = past.event(past.scene.steps.root(first.row)).seq;
    let words = match (own, former) {
        (None, None) => return None,
        (Some(own), Some(former)) => format!("It has {own}, where #{seq} had {former}"),
        (Some(own), None) => format!("It has {own}, which #{seq} lacked"),
        (None, Some(former)) => format!("It lacks {former}, which #{seq} had"),
    };
    Some((earlier, words))
}

/// Quotes those of `headers` that are not among the `others`.
fn list_other_headers(headers: &[String], others: &[String]) -> Option<String> {
    let is_changing = |header: &str| {
        let name = header.split(':').next().unwrap_or_default().to_ascii_lowercase();
        CHANGING_HEADERS.contains(&name.as_str()) || name.starts_with("x-b3-")
    };
    let differing = headers.iter().filter(|it| !others.contains(it) && !is_changing(it));
    let quoted = Vec::from_iter(differing.take(HEADERS_MAX).map(|header| quote_header(header)));
    (!quoted.is_empty()).then(|| quoted.join(" and "))
}

pub(super) fn quote_header(header: &str) -> String {
    format!("`{}`", plain::line(&plain::shorten(header, HEADER_CHARS_MAX)))
}

/// A write that another connection has made to an object while a connection of the evidence was at work on it.
pub(super) struct Rival<'s> {
    pub index: usize,
    /// The index of the exchange that it has raced with.
    pub victim: usize,
    pub object: &'s str,
}

/// Lists the rivals of `work`, the indices of consecutive requests of one connection. Of each kind it has the first.
pub(super) fn list_rivals<'s>(exchanges: &'s [Exchange], work: &[usize]) -> Vec<Rival<'s>> {
    let (Some(first), Some(last)) = (work.first(), work.last()) else {
        return Vec::new();
    };
    let own = &exchanges[*first];
    let end = find_end(&exchanges[*last]);
    let mut rivals: Vec<Rival<'_>> = Vec::new();
    for (index, other) in exchanges.iter().enumerate().take_while(|(_, it)| it.first.row <= end) {
        let overlaps = other.is_request && find_end(other) >= own.first.row;
        if !overlaps || other.connection == own.connection || other.first.to != own.first.to {
            continue;
        }
        for (_, object) in list_objects(other).filter(|(is_read, _)| !is_read) {
            let touches = |it: &&usize| list_objects(&exchanges[**it]).any(|(_, own)| own == object);
            let kind = to_pattern(&other.first.text);
            if let Some(&victim) = work.iter().find(touches)
                && rivals
                    .iter()
                    .all(|it| to_pattern(&exchanges[it.index].first.text) != kind)
            {
                rivals.push(Rival { index, victim, object });
            }
        }
    }
    rivals
}

fn find_end(exchange: &Exchange) -> Row {
    exchange.answer.as_ref().unwrap_or(&exchange.first).row
}

/// Returns the table, key or path of each command of a request, with whether it is only read.
fn list_objects(exchange: &Exchange) -> impl Iterator<Item = (bool, &str)> {
    exchange.first.text.lines().filter_map(|line| {
        let words = Vec::from_iter(line.split([' ', '(', ';']).filter(|word| !word.is_empty()));
        let is_one_of = |word: &str, names: &[&str]| names.iter().any(|name| word.eq_ignore_ascii_case(name));
        let table = words
            .windows(2)
            .find(|pair| is_one_of(pair[0], &["from", "into", "update"]));
        let object = table.map(|pair| pair[1]).or(words.get(1).copied())?;
        // These are followed by an option, and not by an object.
        let has_none = is_one_of(words[0], &["begin", "start", "rollback", "client"]);
        (!has_none).then_some((is_one_of(words[0], &READING_VERBS), object))
    })
}
