//! "Did you mean" suggestions: the distance metric, and the cutoff beyond which a guess would mislead.

/// The maximum length of a word that gets a suggestion. The metric is quadratic, and all keys are much shorter.
const MAX_WORD: usize = 64;

/// Returns the entry of `known` closest to `word` by edit distance (insertions, deletions, substitutions and
/// transpositions), ignoring case.
///
/// Ties go to the first entry with the same initial letter, or else to the first entry. Returns `None` if the distance
/// exceeds a third of the longer word's length.
pub fn nearest<'a>(word: &str, known: &[&'a str]) -> Option<&'a str> {
    if word.len() > MAX_WORD {
        return None;
    }
    let word = word.to_lowercase();
    let distance = |candidate: &str| strsim::osa_distance(&word, &candidate.to_lowercase());
    let stranger = |candidate: &str| candidate.to_lowercase().chars().next() != word.chars().next();
    let best = known
        .iter()
        .copied()
        .min_by_key(|candidate| (distance(candidate), stranger(candidate)))?;
    let longer = word.chars().count().max(best.chars().count());
    (distance(best) <= (longer / 3).max(1)).then_some(best)
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn a_typo_is_understood_and_a_stranger_is_not() {
        let known = ["latency", "loss", "duplicate", "tail_max"];
        assert_eq!(nearest("lattency", &known), Some("latency"));
        assert_eq!(nearest("Loss", &known), Some("loss"));
        assert_eq!(nearest("duplciate", &known), Some("duplicate"));
        assert_eq!(nearest("tail-max", &known), Some("tail_max"));
        assert_eq!(nearest("kb", &["B", "KiB"]), Some("KiB"));
        assert_eq!(nearest("bandwidth", &known), None);
        assert_eq!(nearest("", &known), None);
        assert_eq!(nearest("x", &[]), None);
        assert_eq!(nearest(&"latency".repeat(20), &known), None);
    }
}
