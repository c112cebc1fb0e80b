//! Numbers, words and paragraphs as every report writes them. Nothing here writes to the terminal or asks for its
//! width.

pub mod layout;
pub mod style;
pub mod table;

pub use crate::counts::{counted, grouped, plural};

use crate::plain;
use textwrap::core::display_width;
use textwrap::{Options, WordSplitter};

/// Formats a count in at most six columns: `99999`, `1234k`, `1234M`, or a dot for zero.
pub fn compact(count: u64) -> String {
    match count {
        0 => "·".to_owned(),
        1..100_000 => count.to_string(),
        100_000..100_000_000 => format!("{}k", count / 1_000),
        _ => format!("{}M", count / 1_000_000),
    }
}

/// Formats nanoseconds with one decimal, in the largest unit that gives a value of at least two.
pub fn span(ns: u128) -> String {
    const UNITS: [(u128, &str); 4] = [
        (86_400_000_000_000, "d"),
        (3_600_000_000_000, "h"),
        (60_000_000_000, "min"),
        (1_000_000_000, "s"),
    ];
    let (unit, name) = UNITS
        .into_iter()
        .find(|(unit, _)| ns >= 2 * unit)
        .unwrap_or((1_000_000, "ms"));
    let tenths = ns * 10 / unit;
    format!("{}.{} {name}", grouped(tenths / 10), tenths % 10)
}

/// Indents each non-empty line by `indent` spaces.
pub fn indented(text: &str, indent: usize) -> String {
    text.lines()
        .map(|line| {
            if line.is_empty() {
                "\n".to_owned()
            } else {
                format!("{:indent$}{line}\n", "")
            }
        })
        .collect()
}

/// Wraps text at spaces into lines of at most `width` columns. Longer words are not split.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    let paragraph = plain::fold(text);
    let lines = textwrap::wrap(&paragraph, keep_words_whole(width));
    lines.into_iter().map(String::from).collect()
}

/// Returns the options with which no word is split, not even at a hyphen, so that flags and paths can be copied.
fn keep_words_whole(width: usize) -> Options<'static> {
    Options::new(width)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation)
}

/// Wraps the lines of `text` that are longer than `width`, and indents their continuations. Each line must be a whole
/// paragraph: a paragraph that was wrapped before would be left with stray words.
pub fn hanging(text: &str, width: usize) -> String {
    let fit = |line: &str| {
        if display_width(line) <= width {
            return line.to_owned();
        }
        let indent = &line[..line.len() - line.trim_start().len()];
        let lines = wrapped(line, width.saturating_sub(indent.len() + 2));
        format!("{indent}{}", lines.join(&format!("\n{indent}  ")))
    };
    text.lines().map(fit).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_are_too_long_are_wrapped() {
        assert_eq!(hanging("a  b\n one two three", 10), "a  b\n one two\n   three");
    }

    #[test]
    fn numbers_read_well() {
        assert_eq!(grouped(0_u64), "0");
        assert_eq!(grouped(1_234_567_u64), "1,234,567");
        assert_eq!(grouped(123_u64), "123");
        assert_eq!(
            (compact(0), compact(99_999), compact(100_000)),
            ("·".into(), "99999".into(), "100k".into())
        );
        assert_eq!(compact(u64::MAX), "18446744073709M");
        assert_eq!(span(26_150_000_000), "26.1 s");
        assert_eq!(span(7_200_000_000_000), "2.0 h");
        assert_eq!(span(0), "0.0 ms");
    }
}
