//! Shortens what `Debug` prints, so that it fits a message.
//!
//! A value that is too long loses the middle of its texts, lists and maps, so that its other fields stay in view.

use super::printed::{Compound, print, sort, split_key};
use std::fmt::Debug;

/// The most characters that a message shows of a value.
const SHOWN_MAX: usize = 120;
/// The same for a whole state, in which the reader must find what is wrong.
const STATE_SHOWN_MAX: usize = 2_000;
/// How many equal characters are shown before two long texts part, and how many in all.
const EXCERPT_LEAD: usize = 16;
const EXCERPT_MAX: usize = 48;

/// How much is kept of each part of a value.
#[derive(Clone, Copy)]
struct Limits {
    characters: usize,
    items: usize,
}

/// The limits that are tried, the widest first.
const LIMITS: [Limits; 4] = [
    Limits {
        characters: 96,
        items: 32,
    },
    Limits {
        characters: 48,
        items: 12,
    },
    Limits {
        characters: 32,
        items: 4,
    },
    Limits {
        characters: 16,
        items: 2,
    },
];

/// Returns what `Debug` prints, at a length that fits a message.
pub(crate) fn show(value: &impl Debug) -> String {
    shorten(&sort(&format!("{value:?}")))
}

/// Like [`show`], for a machine's whole state.
pub(super) fn show_state(machine: &impl Debug) -> String {
    fit(&sort(&format!("{machine:?}")), STATE_SHOWN_MAX)
}

/// Like [`show`], for what is already printed.
pub(super) fn shorten(text: &str) -> String {
    fit(text, SHOWN_MAX)
}

/// Shortens two printed values that differ. Two long texts are shown from a little before the place where they part.
pub(super) fn contrast(one: &str, other: &str) -> (String, String) {
    let is_long = one.chars().count().max(other.chars().count()) > SHOWN_MAX;
    let equal = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
    if !is_long || equal <= EXCERPT_LEAD {
        return (shorten(one), shorten(other));
    }
    let start = equal - EXCERPT_LEAD;
    (excerpt(one, start), excerpt(other, start))
}

fn excerpt(text: &str, start: usize) -> String {
    let rest: String = text.chars().skip(start).collect();
    format!("…{}", cut(&rest, EXCERPT_MAX))
}

fn fit(text: &str, most: usize) -> String {
    let mut fitted = text.to_owned();
    for limits in LIMITS {
        if fitted.chars().count() <= most {
            break;
        }
        fitted = abbreviate(text, limits);
    }
    cut(&fitted, most)
}

fn abbreviate(text: &str, limits: Limits) -> String {
    if let Some((key, value)) = split_key(text) {
        return format!("{}: {}", abbreviate(key, limits), abbreviate(value, limits));
    }
    let Some(Compound { name, bracket, parts }) = Compound::parse(text) else {
        return abbreviate_text(text, limits.characters);
    };
    let mut parts: Vec<String> = parts.into_iter().map(|part| abbreviate(part, limits)).collect();
    // Structs and tuples keep all their fields. A list keeps its last item, which is often the newest.
    let is_collection = bracket == '[' || (bracket == '{' && name.is_empty());
    if is_collection && parts.len() > limits.items {
        let gap = format!("… {} more", parts.len() - limits.items);
        parts.splice(limits.items - 1..parts.len() - 1, [gap]);
    }
    print(name, bracket, &parts)
}

/// Shortens a text in quotes. Names and numbers stay whole.
fn abbreviate_text(text: &str, most: usize) -> String {
    let inner = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let characters: Vec<char> = inner.unwrap_or_default().chars().collect();
    if characters.len() <= most {
        return text.to_owned();
    }
    let head = String::from_iter(&characters[..most / 2]);
    let tail = String::from_iter(&characters[characters.len() - most / 2..]);
    format!("\"{head}…{tail}\" ({} characters)", characters.len())
}

fn cut(text: &str, length: usize) -> String {
    match text.char_indices().nth(length) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_after_a_long_text_or_list_stay_in_view() {
        let command = ("é".repeat(1_000) + "-12", Vec::from_iter(0..5_000), 7);
        let text = format!("\"{}…{}-12\" (1003 characters)", "é".repeat(16), "é".repeat(13));
        assert_eq!(show(&command), format!("({text}, [0, 1, 2, … 4996 more, 4999], 7)"));
    }

    #[test]
    fn two_long_texts_are_shown_where_they_part() {
        let start = "a".repeat(500);
        let (one, other) = contrast(&format!("\"{start}1{}\"", "z".repeat(500)), &format!("\"{start}\""));
        assert_eq!(one, format!("…{}1{}…", "a".repeat(16), "z".repeat(31)));
        assert_eq!(other, format!("…{}\"", "a".repeat(16)));
    }
}
