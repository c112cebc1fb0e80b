//! Looks things up in a table of words and their meanings, such as `[("in", Side::In), ("out", Side::Out)]`.
//!
//! These functions are compiled for each type of meaning, and loops make far less code than iterator adapters.

/// Returns the word that stands for `meaning`, which must be in the table.
pub(crate) fn word_for<T: PartialEq>(words: &[(&'static str, T)], meaning: &T) -> &'static str {
    for (word, other) in words {
        if other == meaning {
            return word;
        }
    }
    unreachable!("every meaning has its word")
}

/// Returns what `word` stands for.
pub(crate) fn meaning_of<T: Copy>(words: &[(&'static str, T)], word: &str) -> Option<T> {
    for (other, meaning) in words {
        if *other == word {
            return Some(*meaning);
        }
    }
    None
}

/// Returns the words without their meanings.
pub(crate) fn list_words<T>(words: &[(&'static str, T)]) -> Vec<&'static str> {
    let mut list = Vec::with_capacity(words.len());
    for (word, _) in words {
        list.push(*word);
    }
    list
}
