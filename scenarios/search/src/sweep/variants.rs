//! Tells apart the failures of one signature whose lines differ in a small number.
//!
//! A signature has no numbers, since most are times, ports or identifiers. But "sent 0 times" and "sent 2 times" are
//! two bugs. So a sweep keeps the first run for each small number that follows each word. That does not depend on the
//! order in which runs are added, so shards and resumed sweeps agree.

use serde::{Deserialize, Serialize};
use squall_engine::checker::internal::sort;
use squall_run::verdict::Failure;

/// Only so many numbers of a line count.
const NUMBERS_MAX: usize = 8;
/// A word with more numbers than this is rather followed by an identifier or an amount.
const VALUES_MAX: usize = 5;
/// The most variants of one signature that a report lists.
const SHOWN_MAX: usize = 8;
/// The most characters of a line that are kept.
const LINE_CHARS_MAX: usize = 300;

/// The first run in whose failure a number follows a word.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Variant {
    pub(super) signature: String,
    word: String,
    number: i8,
    /// The seed of the run.
    pub seed: u64,
    /// The index of its scenario.
    pub scenario: usize,
    /// The line from which its signature was made.
    pub line: String,
}

impl Variant {
    fn key(&self) -> (&str, i8) {
        (&self.word, self.number)
    }
}

/// The variants of one signature, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Variants(pub(super) Vec<Variant>);

impl Variants {
    /// Notes a run that has failed.
    pub(super) fn add(&mut self, failure: &Failure, scenario: usize, seed: u64) {
        let Some(line) = failure.telling_line() else { return };
        for (word, number) in list_small_numbers(line).into_iter().take(NUMBERS_MAX) {
            self.insert(Variant {
                signature: failure.signature.clone(),
                word: word.to_owned(),
                number,
                seed,
                scenario,
                line: line.chars().take(LINE_CHARS_MAX).collect(),
            });
        }
    }

    pub(super) fn insert(&mut self, variant: Variant) {
        match self.0.binary_search_by(|other| other.key().cmp(&variant.key())) {
            Ok(place) if variant < self.0[place] => self.0[place] = variant,
            Ok(_) => {}
            Err(place) => self.0.insert(place, variant),
        }
    }

    /// Returns runs whose lines differ in a small number, or none if all lines are alike.
    pub(super) fn list(&self) -> Vec<&Variant> {
        let own: Vec<&Variant> = self.0.iter().collect();
        let mut by_word: Vec<&[&Variant]> = own.chunk_by(|one, other| one.word == other.word).collect();
        by_word.retain(|variants| variants.len() > 1);
        // A count has fewer values than an identifier, so it comes first.
        sort::by_key(&mut by_word, |variants| variants.len() as u64);
        let mut shown: Vec<&Variant> = Vec::new();
        for variants in by_word {
            let extremes = [variants[0], variants[variants.len() - 1]];
            let chosen = if variants.len() > VALUES_MAX {
                &extremes
            } else {
                variants
            };
            for variant in chosen {
                if shown.len() < SHOWN_MAX && shown.iter().all(|other| other.line != variant.line) {
                    shown.push(variant);
                }
            }
        }
        // A list of numbers after one word gives several variants of a single line.
        if shown.len() > 1 { shown } else { Vec::new() }
    }
}

/// Returns each integer of one or two digits that stands alone in `line`, with the last word before it.
fn list_small_numbers(line: &str) -> Vec<(&str, i8)> {
    let mut numbers = Vec::new();
    let mut word = "";
    for token in line.split(|it: char| it.is_whitespace() || "=,;()[]{}\"'`".contains(it)) {
        let token = token.trim_matches(['.', ':', '!']);
        match token.parse::<i8>() {
            // A leading zero belongs to a date or an identifier.
            Ok(number @ -99..=99) if number.to_string() == token => numbers.push((word, number)),
            _ if !token.is_empty() && token.chars().all(|it| it.is_alphabetic() || it == '_') => word = token,
            _ => {}
        }
    }
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_run::verdict::FailureKind;

    fn list_lines(runs: impl IntoIterator<Item = (u64, String)>) -> Vec<(u64, String)> {
        let mut variants = Variants::default();
        for (seed, line) in runs {
            let failure = Failure::new(FailureKind::Safety, "test", "audit", String::new());
            variants.add(&failure.with_line(Some(&line)), 0, seed);
        }
        let listed = variants.list().into_iter();
        listed.map(|it| (it.seed, it.line.clone())).collect()
    }

    #[test]
    fn each_count_gets_its_first_run_in_any_order() {
        let run = |seed: u64| (seed, format!("msg{seed:03} was sent {} times", 2 * (seed % 2)));
        assert_eq!(list_lines((0..9).map(run)), [run(0), run(1)]);
        assert_eq!(list_lines((0..9).rev().map(run)), [run(0), run(1)]);
    }

    #[test]
    fn times_ports_and_identifiers_make_no_variants() {
        let line =
            |n| format!("0{n} Jan 00:00:0{n}.5 [40{n}] n{n} 10.0.0.{n}:543{n} lost job-{n} after {n}ms, 2 times");
        assert_eq!(list_lines((0..9).map(|seed| (seed, line(seed)))), []);
    }

    #[test]
    fn a_small_identifier_hides_no_count() {
        let run = |seed: u64| (seed, format!("job {seed}: sent={}", if seed == 17 { 2 } else { 0 }));
        assert_eq!(list_lines((0..40).map(run)), [run(0), run(17), run(39)]);
    }
}
