//! "Did you mean" suggestions.

/// The most bytes of a name that is suggested. The distance takes quadratic time, and names come from a file.
const NAME_BYTES_MAX: usize = 256;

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
    let slips = |name: &str| {
        if letters(name) == own {
            1
        } else {
            strsim::levenshtein(word, name)
        }
    };
    let near = names
        .filter(|name| name.len() <= NAME_BYTES_MAX)
        .map(|name| (slips(name), name));
    let near = near.filter(|&(distance, _)| distance <= most);
    near.min_by_key(|&(distance, _)| distance).map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn the_nearest_name_is_found_and_no_far_one() {
        let names = ["read", "write", "enqueue"];
        assert_eq!(nearest("enqueu", names.into_iter()), Some("enqueue"));
        assert_eq!(nearest("writes", names.into_iter()), Some("write"));
        assert_eq!(nearest("raed", names.into_iter()), Some("read"));
        assert_eq!(nearest("frobnicate", names.into_iter()), None);
        assert_eq!(nearest("send", names.into_iter()), None, "half of it is another word");
    }
}
