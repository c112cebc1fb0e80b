//! The words of a failure, such as the name of a lost job, by which a story finds the messages that matter.

use crate::explain::past::Past;
use crate::explain::printed::Printed;
use crate::explain::witnesses::read_written;
use crate::lookup::{LookupMap, LookupSet};
use crate::timeline::operations::TracedOperation;

/// The most words that are followed.
const WORDS_MAX: usize = 48;
/// How many of its last lines say why a program has failed, if it has printed them within so many nanoseconds.
const LINES_MAX: usize = 40;
const LINES_WITHIN: u64 = 1_000_000_000;
/// A shorter word is in many messages by chance.
const DISTINCT_LENGTH_MIN: usize = 3;
/// The fewest digits of a number that is also looked for in the other base. Shorter ones match by chance.
const DIGITS_MIN: usize = 7;
/// A word that several nodes have printed in more lines names one of them, or their cluster.
const MENTIONS_MAX: usize = 12;

/// Returns the words of a text. `job-7`, `10.0.0.1` and `12:30` are one word each, and `jobs:7` is two.
pub(super) fn split_words(text: &str) -> impl Iterator<Item = &str> {
    let is_in_number = |at: usize| {
        let bytes = text.as_bytes();
        at > 0 && bytes[at - 1].is_ascii_digit() && bytes.get(at + 1).is_some_and(u8::is_ascii_digit)
    };
    let mut start = 0;
    let letters = text.char_indices().chain([(text.len(), ' ')]);
    letters.filter_map(move |(at, letter)| {
        if letter.is_alphanumeric() || matches!(letter, '-' | '_') || matches!(letter, '.' | ':') && is_in_number(at) {
            return None;
        }
        let word = text[start..at].trim_matches(['-', '_']);
        start = at + letter.len_utf8();
        Some(word).filter(|word| !word.is_empty())
    })
}

/// Returns whether a word looks like the name of one thing, as `job-7` and `4711` do, and `job` and `7` do not.
pub(super) fn is_identifier(word: &str) -> bool {
    word.len() >= DISTINCT_LENGTH_MIN && word.contains(|it: char| it.is_ascii_digit())
}

/// Returns a long decimal number in hexadecimal, or the other way round. Servers often print an ID in both.
pub(super) fn convert_base(word: &str) -> Option<String> {
    let digits = word.strip_prefix("0x").unwrap_or(word);
    if digits.len() < DIGITS_MIN || !digits.contains(|it: char| it.is_ascii_digit()) {
        return None;
    }
    match word.parse::<u64>() {
        Ok(number) => Some(format!("{number:x}")),
        Err(_) => u64::from_str_radix(digits, 16).ok().map(|number| number.to_string()),
    }
}

/// Returns the names that the nodes have for each other and their cluster, in both bases. Those are in any message.
fn list_member_ids(past: Past<'_>, printed: &[Printed]) -> LookupSet<String> {
    // For each word: how often it was printed, the first lane that did, and whether another has too.
    let mut mentions: LookupMap<&str, (usize, usize, bool)> = LookupMap::default();
    for line in printed.iter().filter(|line| past.nodes().contains(&line.lane)) {
        for word in split_words(&line.text).filter(|word| is_identifier(word)) {
            let (count, first, is_shared) = mentions.entry(word).or_insert((0, line.lane, false));
            *count += 1;
            *is_shared |= *first != line.lane;
        }
    }
    let mut ids = LookupSet::default();
    for (word, (count, _, is_shared)) in mentions {
        if is_shared && count > MENTIONS_MAX {
            ids.insert(word.to_owned());
            ids.extend(convert_base(word));
        }
    }
    ids
}

/// Returns the indices of the lines that the failing program has printed last, latest first.
pub(super) fn list_final_lines(past: Past<'_>, printed: &[Printed]) -> Vec<usize> {
    let scene = past.scene;
    // A history fails by its operations, and a cluster that does not recover has no last words.
    let is_of_operations = scene.violated.as_ref().is_some_and(|it| !it.operations.is_empty());
    let is_of_history = is_of_operations || scene.operations.refusal.is_some();
    if !past.is_failure() || is_of_history || crate::explain::is_liveness(&scene.timeline.footer.verdict) {
        return Vec::new();
    }
    let failure = past.event(scene.steps.root(past.focus));
    let lane = scene.timeline.lane_of(failure);
    // Several programs share a machine. If one has ended, the event says which.
    let mut step = scene
        .steps
        .rows(scene.steps.root(past.focus))
        .map(|row| past.event(row));
    let end = step.find(|event| matches!(&*event.kind, "test-ends" | "process-ends"));
    let ended = end.and_then(|event| event.fields.text("name"));
    let is_own = |line: &Printed| {
        let names = ended.as_ref().zip(line.process.as_ref());
        Some(line.lane) == lane && names.is_none_or(|(ended, name)| ended == name)
    };
    let mut own = (0..printed.len()).rev().filter(|it| is_own(&printed[*it])).peekable();
    let Some(last) = own.peek().map(|index| past.event(printed[*index].row).t) else {
        return Vec::new();
    };
    // A test may clean up for a while after it has said what is wrong. A server that dies says it at once.
    let end = if failure.client.is_some() { last } else { failure.t };
    own.take_while(|index| past.event(printed[*index].row).t.saturating_add(LINES_WITHIN) >= end)
        .take(LINES_MAX)
        .collect()
}

/// Returns the identifier that the failure of an effect is about. It is the first text in quotes of its message, since
/// one that nobody has asked for is in no request.
fn find_identifier_of_effect(past: Past<'_>) -> Option<String> {
    if !past.is_failure() || !past.scene.timeline.footer.verdict.starts_with("effect/") {
        return None;
    }
    Some(past.scene.message()?.split('"').nth(1)?.to_owned())
}

/// The words of a failure, those that it says most directly first.
#[derive(Default)]
pub(super) struct Clues {
    pub words: Vec<String>,
    /// The index of the identifier that the whole failure is about, as that of an effect is.
    pub subject: Option<usize>,
    indices: LookupMap<String, usize>,
    member_ids: LookupSet<String>,
}

impl Clues {
    pub(super) fn find(
        past: Past<'_>,
        involved: &[&TracedOperation],
        final_lines: &[&Printed],
        printed: &[Printed],
    ) -> Self {
        let mut clues = Self::default();
        if let Some(identifier) = find_identifier_of_effect(past) {
            clues.extend(split_words(&identifier));
            clues.subject = (clues.words.len() == 1).then_some(0);
        }
        for operation in involved {
            let asked = past.event(operation.call).fields.value("operation");
            let written = asked.as_ref().and_then(read_written).unwrap_or_default();
            // The requests of an operation are found by their time. This is for the way of its value through servers.
            clues.extend(split_words(&written).filter(|word| word.len() >= DISTINCT_LENGTH_MIN));
        }
        clues.member_ids = list_member_ids(past, printed);
        let has_error = final_lines.iter().any(|line| line.is_warning);
        // The error comes before the lines around it, which are mostly code.
        for is_error in [true, false] {
            for line in final_lines.iter().filter(|line| line.is_warning == is_error) {
                // Before its error, a server has printed its settings or its other work.
                if is_error || !has_error || !past.nodes().contains(&line.lane) {
                    clues.add_line(&line.text);
                }
            }
        }
        // An assertion of an SDK prints nothing, so the failure has all its words.
        if past.is_failure() && past.scene.timeline.footer.verdict.starts_with("assertion/") {
            for text in [past.scene.contradiction(), past.scene.message()].iter().flatten() {
                clues.add_line(text);
            }
        }
        clues
    }

    fn add_line(&mut self, line: &str) {
        let start = line.trim_start();
        if start.starts_with("File \"") || start.starts_with("at ") {
            return;
        }
        // The number in `audit.py:46` is that of a line of code.
        let is_place = |part: &&str| {
            let file = part
                .split_once(':')
                .filter(|(_, rest)| rest.starts_with(|it: char| it.is_ascii_digit()));
            let ending = file.and_then(|(file, _)| file.rsplit_once('.'));
            ending.is_some_and(|(_, ending)| (1..=4).contains(&ending.len()) && ending.chars().all(char::is_alphabetic))
        };
        let words = line.split(' ').filter(|part| !is_place(part)).flat_map(split_words);
        self.extend(words.filter(|word| word.len() >= DISTINCT_LENGTH_MIN));
    }

    fn extend<'w>(&mut self, words: impl Iterator<Item = &'w str>) {
        for word in words {
            if self.words.len() < WORDS_MAX && self.find_word(word).is_none() && !self.member_ids.contains(word) {
                if let Some(other) = convert_base(word) {
                    self.indices.entry(other).or_insert(self.words.len());
                }
                self.indices.insert(word.to_owned(), self.words.len());
                self.words.push(word.to_owned());
            }
        }
    }

    /// Returns the index of a word, if it is one of the failure.
    pub(super) fn find_word(&self, word: &str) -> Option<usize> {
        self.indices.get(word).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_or_a_time_is_one_word_and_a_place_in_code_is_none() {
        let words: Vec<&str> = split_words("GET /käse/job-7?at=12:30:01.5&key=jobs:8 --now").collect();
        assert_eq!(words.join(" "), "GET käse job-7 at 12:30:01.5 key jobs 8 now");
        let mut clues = Clues::default();
        clues.add_line("  File \"/app/audit.py\", line 46, in audit");
        clues.add_line("audit.py:46: order 712 is gone at 33");
        assert_eq!(clues.words, ["order", "712", "gone"]);
    }
}
