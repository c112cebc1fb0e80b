//! Takes the numbers and the identifiers out of a path, a URL or a key, so that calls of one kind get one name.

/// What stands for a number or an identifier.
const ANY: char = '#';
/// How many names of a path are kept, from its end.
const DEPTH_MAX: usize = 3;
const BYTES_MAX: usize = 80;
/// The random part of a temporary file's name has at least this many characters, as that of `mkstemp`.
const RANDOM_MIN: usize = 6;

/// Returns the end of a path without its identifiers, such as `wal/#.log` for `/wal/000017.log`.
pub(crate) fn generalize_path(path: &str) -> String {
    let start = path.rmatch_indices('/').nth(DEPTH_MAX - 1).map_or(0, |(at, _)| at);
    match path[start..].trim_start_matches('/') {
        "" => "/".to_owned(),
        end => generalize(end),
    }
}

/// Returns a text on one line, with `#` for each of its identifiers.
pub(crate) fn generalize(text: &str) -> String {
    let mut general = String::with_capacity(text.len());
    let mut rest = &text[..text.floor_char_boundary(4 * BYTES_MAX)];
    while let Some(first) = rest.chars().next() {
        if !first.is_ascii_alphanumeric() {
            general.push(if first.is_control() { ' ' } else { first });
            rest = &rest[first.len_utf8()..];
            continue;
        }
        // Python's random names have underscores too.
        let is_temporary = rest.starts_with("tmp");
        let is_part = |letter: char| letter.is_ascii_alphanumeric() || is_temporary && letter == '_';
        let (word, after) = rest.split_at(rest.find(|letter| !is_part(letter)).unwrap_or(rest.len()));
        let kept = find_fixed_part(word);
        general += kept;
        if kept.len() < word.len() {
            push_any(&mut general);
        }
        rest = after;
    }
    general.truncate(general.floor_char_boundary(BYTES_MAX));
    general
}

/// Appends the mark of an identifier, unless this is a further part of one, as in a UUID or a date.
fn push_any(general: &mut String) {
    match general.strip_suffix(['-', '_', '.', ':']) {
        Some(before) if before.ends_with(ANY) => _ = general.pop(),
        _ => general.push(ANY),
    }
}

/// Returns the beginning of a word that is no identifier.
fn find_fixed_part(word: &str) -> &str {
    let letters = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
    let digits = word.len() - letters.len();
    let is_hexadecimal = word.bytes().all(|byte| byte.is_ascii_hexdigit());
    // A UUID has groups of four, and a few in a hundred of those have no digit.
    let is_word = word.len() < 4 || matches!(word, "added" | "dead" | "face" | "feed");
    if letters == "v" && digits == 1 {
        // The version of an interface.
        word
    } else if word.starts_with("tmp") && word.len() >= "tmp".len() + RANDOM_MIN && !word.starts_with("tmp_") {
        "tmp"
    } else if is_hexadecimal && !is_word || letters.contains(|it: char| it.is_ascii_digit()) || is_random(letters) {
        ""
    } else {
        letters
    }
}

/// Returns whether letters change their case more often than those of `camelCase` do.
fn is_random(letters: &str) -> bool {
    let capitals = letters.bytes().skip(1).filter(u8::is_ascii_uppercase).count();
    let has_small = letters.bytes().any(|byte| byte.is_ascii_lowercase());
    letters.len() >= RANDOM_MIN && has_small && 3 * capitals >= letters.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_identifiers_go_and_words_stay() {
        for (path, general) in [
            ("/settings.json", "settings.json"),
            ("/", "/"),
            (
                "/appendonlydir/temp-appendonly.aof.12.manifest",
                "appendonlydir/temp-appendonly.aof.#.manifest",
            ),
            (
                "/data/member/wal/0000000000000000-00000000000004ad.wal",
                "member/wal/#.wal",
            ),
            (
                "/blocks/01HQ3V5W8XJZ4N6P7R9T2K0M1B.tmp/meta.json",
                "blocks/#.tmp/meta.json",
            ),
            ("/tmp/tmpq_x8kz1w", "tmp/tmp#"),
            ("/jobs/3f2b8c1e-abcd-4e6f-9a0b-deadbeefcafe.json", "jobs/#.json"),
            ("/v1/msg007", "v1/msg#"),
            ("/.state.aZbQkT", ".state.#"),
            ("/currentEpoch", "currentEpoch"),
            ("/MANIFEST-000004", "MANIFEST-#"),
            ("/a\tb\n", "a b "),
        ] {
            assert_eq!(generalize_path(path), general);
        }
    }
}
