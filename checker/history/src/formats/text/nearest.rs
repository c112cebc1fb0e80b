//! "Did you mean" suggestions.

/// Returns the name closest to `word`, if they differ in at most a third of its letters.
pub fn nearest<'n>(word: &str, names: impl Iterator<Item = &'n str>) -> Option<&'n str> {
    let most = word.chars().count() / 3;
    let letters = |word: &str| {
        let mut letters: Vec<u32> = word.chars().map(u32::from).collect();
        letters.sort_unstable();
        letters
    };
    let own = letters(word);
    // Any reordering of letters counts as one typo.
    let slips = |name: &str| if letters(name) == own { 1 } else { distance(word, name) };
    let near = names.map(|name| (slips(name), name));
    let near = near.filter(|&(distance, _)| distance <= most);
    near.min_by_key(|&(distance, _)| distance).map(|(_, name)| name)
}

/// Returns the edit distance (Levenshtein 1965) between the first 32 characters of each word.
fn distance(one: &str, other: &str) -> usize {
    let other: Vec<char> = other.chars().take(32).collect();
    let mut row: Vec<usize> = (0..=other.len()).collect();
    for (place, letter) in one.chars().take(32).enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], place + 1);
        for (column, &with) in other.iter().enumerate() {
            let changed = diagonal + usize::from(letter != with);
            diagonal = row[column + 1];
            row[column + 1] = changed.min(diagonal + 1).min(row[column] + 1);
        }
    }
    row[other.len()]
}

#[cfg(test)]
mod tests {
    use super::{distance, nearest};

    #[test]
    fn the_nearest_name_is_found_and_no_far_one() {
        assert_eq!(distance("kitten", "sitting"), 3);
        let names = ["read", "write", "enqueue"];
        assert_eq!(nearest("enqueu", names.into_iter()), Some("enqueue"));
        assert_eq!(nearest("writes", names.into_iter()), Some("write"));
        assert_eq!(nearest("raed", names.into_iter()), Some("read"));
        assert_eq!(nearest("frobnicate", names.into_iter()), None);
        assert_eq!(nearest("send", names.into_iter()), None, "half of it is another word");
    }
}
