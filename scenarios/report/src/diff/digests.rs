//! Compares two lists of digests, run by run. A *digest* is a hash of all events of a run.

use crate::diff::{DETAIL, DiffResult, LISTED, cut};
use simulator::Digest;
use squall_base::text::style::{BAD, GOOD};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The number of digits in a digest that folds many runs together.
const FOLDED: usize = 16;

/// Parses a list of digests, keyed by run. Blank lines and `#` comments are skipped.
///
/// # Errors
/// Names the first line that is malformed.
pub fn parse_digests(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut digests = BTreeMap::new();
    for (index, line) in text.lines().enumerate() {
        let mut words: Vec<&str> = line
            .split_whitespace()
            .take_while(|word| !word.starts_with('#'))
            .collect();
        let Some(digest) = words.pop() else { continue };
        let number = digest.strip_prefix("0x").unwrap_or(digest);
        // The digest of a single run has 128 bits, and had 256 in release 1.
        let is_digest = [FOLDED, 32, 64].contains(&number.len()) && number.bytes().all(|byte| byte.is_ascii_hexdigit());
        if !is_digest || words.is_empty() {
            return Err(format!(
                "line {}: this is neither a trace nor a list whose lines are `SCENARIO SEED DIGEST`",
                index + 1
            ));
        }
        digests.insert(words.join(" "), digest.to_ascii_lowercase());
    }
    Ok(digests)
}

/// Returns whether both lists have a run, with digests by different hash functions.
fn has_mixed_algorithms(one: Option<&String>, other: Option<&String>) -> bool {
    one.zip(other)
        .is_some_and(|(one, other)| Digest::is_of_first_release(one) != Digest::is_of_first_release(other))
}

/// Returns the beginning of a digest, which is enough for a reader to tell two apart.
fn abbreviate(digest: Option<&String>) -> &str {
    digest.map_or("(missing)", |digest| &digest[..16])
}

/// Compares two lists of digests, and returns the result with its text.
pub fn compare_digests(a: &BTreeMap<String, String>, b: &BTreeMap<String, String>) -> (DiffResult, String) {
    let runs: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
    let any_mixed = a.keys().any(|run| has_mixed_algorithms(a.get(run), b.get(run)));
    let mut differing = Vec::new();
    let mut not_compared = 0;
    for &run in &runs {
        let one = a.get(run);
        let other = b.get(run);
        if one == other {
            continue;
        }
        // Digests by different hash functions say nothing about each other. The length of a digest that folds many runs
        // does not show its function, so it is distrusted if any other pair is mixed.
        let is_folded = other.is_some() && one.is_some_and(|one| one.trim_start_matches("0x").len() == FOLDED);
        if has_mixed_algorithms(one, other) || (any_mixed && is_folded) {
            not_compared += 1;
        } else {
            differing.push(run.clone());
        }
    }
    let equal = runs.len() - differing.len() - not_compared;
    // `None` is inconclusive: nothing is known to differ, but not everything could be compared.
    let same = if !differing.is_empty() {
        Some(false)
    } else if not_compared > 0 {
        None
    } else {
        Some(true)
    };
    let mut text = String::new();
    let names: Vec<String> = differing.iter().take(LISTED).map(|run| cut(run, DETAIL)).collect();
    let width = names.iter().map(|run| run.chars().count()).max().unwrap_or(0);
    for (run, name) in differing.iter().zip(&names) {
        let one = abbreviate(a.get(run));
        let other = abbreviate(b.get(run));
        let _ = writeln!(text, "{name:<width$}  {BAD}{one:<16}{BAD:#}  {GOOD}{other}{GOOD:#}");
    }
    if differing.len() > LISTED {
        let _ = writeln!(text, "and {} more", differing.len() - LISTED);
    }
    if any_mixed {
        let _ = writeln!(
            text,
            "{not_compared} not compared, as the hash functions differ: make the list of release 1 again"
        );
    }
    let _ = match same {
        None => writeln!(
            text,
            "{BAD}INCONCLUSIVE{BAD:#} {equal} of {} digests are known to be equal",
            runs.len()
        ),
        Some(true) => writeln!(text, "{GOOD}SAME{GOOD:#} {equal} digests"),
        Some(false) => writeln!(
            text,
            "{BAD}DIFFERENT{BAD:#} {} of {} digests",
            differing.len(),
            runs.len()
        ),
    };
    let result = DiffResult {
        schema: "squall-diff/1",
        same,
        equal,
        events: None,
        differing,
        described: Vec::new(),
        described_left_out: 0,
        cut_short: [None, None],
    };
    (result, text)
}
