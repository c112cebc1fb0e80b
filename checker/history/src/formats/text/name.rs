//! The names of fields and operations, and the paths of nested fields.

use crate::value::SHOWN_CHARS_MAX;

/// Returns whether two names differ at most in letter case, outer spaces, a keyword's colon, and `_` for `-`.
pub fn is_same_name(one: &str, other: &str) -> bool {
    let one = trim_name(one);
    let other = trim_name(other);
    one.len() == other.len() && one.chars().map(plain_letter).eq(other.chars().map(plain_letter))
}

/// Returns the spelling that all names share for which [`is_same_name`] holds.
pub(crate) fn plain_name(name: &str) -> String {
    trim_name(name).chars().map(plain_letter).collect()
}

fn trim_name(name: &str) -> &str {
    name.trim().trim_start_matches(':')
}

fn plain_letter(letter: char) -> char {
    if letter == '_' {
        '-'
    } else {
        letter.to_ascii_lowercase()
    }
}

/// Returns the rest of `path` if it leads into the field `name`: `key` for `input.key` and `input`.
pub fn path_below<'p>(path: &'p str, name: &str) -> Option<&'p str> {
    // The name itself may have dots.
    let (dot, _) = path
        .match_indices('.')
        .find(|(dot, _)| is_same_name(&path[..*dot], name))?;
    Some(&path[dot + 1..])
}

/// Returns a name from a file as a message shows it: short, and on one line.
pub fn shorten(name: &str) -> String {
    let letters = name.chars().take(SHOWN_CHARS_MAX);
    letters
        .map(|letter| if letter.is_control() { '\u{fffd}' } else { letter })
        .collect()
}

/// Returns the first words of `text` in lower case, with spaces between them: `ErrNo_key` becomes `err no key`.
pub fn separate_words(text: &str) -> String {
    let mut words = String::with_capacity(64);
    let mut previous = b' ';
    for byte in text.bytes().take(200) {
        if !byte.is_ascii_alphanumeric() || byte.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            words.push(' ');
        }
        if byte.is_ascii_alphanumeric() {
            words.push(byte.to_ascii_lowercase().into());
        }
        previous = byte;
    }
    words
}
