//! Folds what repeats into one occurrence and a count: a cycle of sentences, such as a client's retries, and the
//! clauses of one sentence.

use super::sentence::Sentence;
use crate::lookup::LookupMap;
use crate::timeline::seconds;
use std::collections::BTreeMap;

/// The maximum number of steps in a round, which is one turn of a cycle.
const STEPS_MAX: usize = 8;
/// The minimum number of repetitions for a round to be folded.
const TIMES_LEAST: usize = 3;
/// The same for things that differ in their numbers. Their first and last are both kept, so fewer would save little.
const ALIKE_LEAST: usize = 5;

/// Returns the clause that follows the first repetition of a round. `last` is the true time of its last step.
fn count_round(steps: usize, times: usize, manner: &str, last: u64) -> String {
    let what = match steps {
        1 => "this happens".to_owned(),
        steps => format!("these {steps} steps happen"),
    };
    format!("; {what} {times} times{manner}, the last at {}", seconds(last))
}

/// Returns the length and repeat count of the shortest round at the start of `shapes` that comes `least` times.
fn round(shapes: &[String], least: usize) -> Option<(usize, usize)> {
    let times = |length: usize| {
        let mut rounds = shapes.chunks_exact(length);
        let first = rounds.next();
        1 + rounds.take_while(|round| Some(*round) == first).count()
    };
    let lengths = 1..=STEPS_MAX.min(shapes.len() / least);
    lengths
        .map(|length| (length, times(length)))
        .find(|(_, times)| *times >= least)
}

/// Folds the cycles in a list of sentences. The last sentence always stays.
pub fn fold_repeats(sentences: &[Sentence]) -> Vec<Sentence> {
    let Some((last, sentences)) = sentences.split_last() else {
        return Vec::new();
    };
    let key = |one: &Sentence, mask| format!("{} {}", one.place, blur(&one.to_string(), mask));
    let same: Vec<String> = sentences.iter().map(|one| key(one, Mask::Times)).collect();
    let alike: Vec<String> = sentences.iter().map(|one| key(one, Mask::Numbers)).collect();
    let mut told = Vec::new();
    let mut at = 0;
    while at < sentences.len() {
        let exact = round(&same[at..], TIMES_LEAST);
        let Some((length, times)) = exact.or_else(|| round(&alike[at..], ALIKE_LEAST)) else {
            told.push(sentences[at].clone());
            at += 1;
            continue;
        };
        let end = at + length * times;
        let mut first = sentences[at..at + length].to_vec();
        let manner = if exact.is_some() { "" } else { " with changing numbers" };
        first[length - 1].text += &count_round(length, times, manner, sentences[end - 1].t);
        told.extend(first);
        if exact.is_none() {
            // The last round shows where the changing numbers ended up.
            told.extend_from_slice(&sentences[end - length..end]);
        }
        at = end;
    }
    told.push(last.clone());
    told
}

/// Folds the repeated clauses of a sentence into the first of them.
pub(crate) fn fold_clauses(clauses: &[String]) -> Vec<String> {
    fold_items(clauses, Mask::NumbersAndNames)
}

/// Folds remarks that differ only in their numbers.
pub(crate) fn fold_remarks(remarks: &[String]) -> Vec<String> {
    fold_items(remarks, Mask::Numbers)
}

/// Keeps the first of a list that has an item for each node of a large cluster, and counts the rest.
pub(crate) fn abridge(mut items: Vec<String>, rest: &str) -> Vec<String> {
    const KEPT: usize = 4;
    if items.len() > super::FEW_NODES {
        let more = items.len() - KEPT;
        items.truncate(KEPT);
        items.push(format!("{more} more {rest}"));
    }
    items
}

/// Groups the items that are equal under `mask`. A group of many different texts keeps its first and last item. In any
/// other, each text stays once, with its count. The order is kept.
fn fold_items(items: &[String], mask: Mask) -> Vec<String> {
    let mut groups: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (place, item) in items.iter().enumerate() {
        groups.entry(blur(item, mask)).or_default().push(place);
    }
    let mut folded = BTreeMap::new();
    for places in groups.into_values() {
        // For each text, its first place and its count.
        let mut counts: LookupMap<&String, (usize, usize)> = LookupMap::default();
        for &place in &places {
            counts.entry(&items[place]).or_insert((place, 0)).1 += 1;
        }
        if let [first, between @ .., last] = &places[..]
            && counts.len() >= ALIKE_LEAST
        {
            let text = format!("{} (and {} more like it)", items[*first], between.len());
            folded.insert(*first, text);
            folded.insert(*last, items[*last].clone());
            continue;
        }
        for &place in &places {
            let item = &items[place];
            match counts[item] {
                (first, _) if first != place => {}
                (_, 1) => _ = folded.insert(place, item.clone()),
                (_, count) => _ = folded.insert(place, format!("{item} ({count} times)")),
            }
        }
    }
    folded.into_values().collect()
}

/// Which numbers of a text are ignored when it is compared with another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mask {
    /// Durations.
    Times,
    /// All but those in the names of nodes.
    Numbers,
    /// All.
    NumbersAndNames,
}

fn trim_punctuation(word: &str) -> &str {
    word.trim_matches(|c: char| !c.is_alphanumeric() && c != '"')
}

/// Returns a key for comparing texts: durations become `#`, and other masked numbers lose their digits.
fn blur(text: &str, mask: Mask) -> String {
    let is_unit = |word: &str| ["ns", "µs", "ms", "s"].contains(&trim_punctuation(word));
    let words: Vec<&str> = text.split(' ').collect();
    let mut blurred = String::with_capacity(text.len());
    for (place, word) in words.iter().enumerate() {
        let is_duration = is_unit(word) || words.get(place + 1).is_some_and(|next| is_unit(next));
        let node_id = trim_punctuation(word).strip_prefix('n');
        let is_node_name = node_id.is_some_and(|id| id.parse::<u16>().is_ok());
        if is_duration {
            blurred.push('#');
        } else if mask == Mask::Times || (mask == Mask::Numbers && is_node_name) {
            blurred += word;
        } else {
            blurred.extend(word.chars().filter(|c| !c.is_ascii_digit()));
        }
        blurred.push(' ');
    }
    blurred
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folded(texts: impl Iterator<Item = String>) -> Vec<String> {
        let sentence = |(seq, text)| Sentence {
            seq,
            t: seq * 1_000_000_000,
            place: "n0".to_owned(),
            text,
            reported: Vec::new(),
            trigger_length: 0,
        };
        let sentences: Vec<Sentence> = (0..).zip(texts.chain(["fails".to_owned()])).map(sentence).collect();
        fold_repeats(&sentences).into_iter().map(|one| one.text).collect()
    }

    #[test]
    fn a_cycle_is_told_once_whatever_its_durations() {
        let cycle = |n| ["asks n1".to_owned(), format!("is refused, sent {n}.5 ms earlier")];
        assert_eq!(
            folded((1..=40).flat_map(cycle)),
            [
                "asks n1",
                "is refused, sent 1.5 ms earlier; these 2 steps happen 40 times, the last at 79.000000000 s",
                "fails"
            ]
        );
    }

    #[test]
    fn of_steps_with_changing_numbers_the_first_and_the_last_stay() {
        let appends = || (0..9).map(|n| format!("appends entry {n}"));
        let first = "appends entry 0; this happens 9 times with changing numbers, the last at 8.000000000 s";
        assert_eq!(folded(appends()), [first, "appends entry 8", "fails"]);
        assert_eq!(folded((0..9).map(|n| format!("asks n{n}"))).len(), 10, "other nodes");
    }

    #[test]
    fn repeated_clauses_are_counted() {
        let answers = (0..7).map(|client| format!("answers c{client}: done"));
        let clauses = answers.chain(["fails to sync", "stops", "fails to sync"].map(String::from));
        assert_eq!(
            fold_clauses(&clauses.collect::<Vec<_>>()),
            [
                "answers c0: done (and 5 more like it)",
                "answers c6: done",
                "fails to sync (2 times)",
                "stops"
            ]
        );
    }

    #[test]
    fn a_round_comes_at_least_three_times() {
        let of = |text: &str| round(&text.chars().map(String::from).collect::<Vec<_>>(), TIMES_LEAST);
        assert_eq!(of("ababab"), Some((2, 3)));
        assert_eq!(of("aaaab"), Some((1, 4)));
        assert_eq!(of("abcabcabcabx"), Some((3, 3)));
        assert_eq!(
            (of("abab"), of("ab"), of(""), of(&"abcdefghi".repeat(3))),
            (None, None, None, None)
        );
    }
}
