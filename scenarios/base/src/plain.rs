//! Sanitizes untrusted text for display. Names and messages in capsules, traces and scenarios may contain anything.
//!
//! Control characters can move the cursor or end a line that another program parses, and bidirectional marks can
//! disguise text, so both are escaped. So is the start of a GitHub workflow command, which the Actions runner would
//! execute.

use std::borrow::Cow;

/// Returns whether `c` is a bidirectional mark or another invisible character that affects how text is displayed.
fn is_deceptive(c: char) -> bool {
    matches!(c,
        '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}'
        | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

fn is_harmful(c: char) -> bool {
    c.is_control() || is_deceptive(c)
}

fn escaped(text: &str, is_harmful: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.chars().any(&is_harmful) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        if is_harmful(c) {
            out.extend(c.escape_default());
        } else {
            out.push(c);
        }
    }
    Cow::Owned(out)
}

/// Sanitizes a single line. Newlines are escaped.
pub fn line(text: &str) -> Cow<'_, str> {
    escaped(text, is_harmful)
}

/// Sanitizes a single line, and puts `…` in place of all that follows its first `bytes_max` bytes.
pub fn shorten(text: &str, bytes_max: usize) -> String {
    let line = line(text);
    let (start, rest) = line.split_at(line.floor_char_boundary(bytes_max));
    format!("{start}{}", if rest.is_empty() { "" } else { "…" })
}

/// Returns the words of a paragraph on one line, with one space between them.
pub fn fold(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    words.join(" ")
}

/// Sanitizes multi-line text, preserving newlines and tabs.
pub fn block(text: &str) -> Cow<'_, str> {
    escaped(text, |c| is_harmful(c) && c != '\n' && c != '\t')
}

/// Sanitizes the program's final output, preserving colour sequences. This catches text that was not sanitized earlier.
pub fn output(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for (number, line) in text.split('\n').enumerate() {
        if number > 0 {
            out.push('\n');
        }
        one_line(line, &mut out);
    }
    out
}

fn one_line(line: &str, out: &mut String) {
    let mut rest = line;
    // Whether the line is blank so far. The runner looks for a command at the first non-blank character.
    let mut is_start = true;
    while let Some(c) = rest.chars().next() {
        if let Some(length) = colour(rest) {
            out.push_str(&rest[..length]);
            rest = &rest[length..];
            continue;
        }
        rest = &rest[c.len_utf8()..];
        let is_command = (is_start && c == ':' && rest.starts_with(':')) || (c == '[' && out.ends_with("##"));
        if is_command {
            out.extend(c.escape_unicode());
        } else if is_harmful(c) && c != '\t' {
            out.extend(c.escape_default());
        } else {
            out.push(c);
        }
        is_start &= c.is_whitespace();
    }
}

/// Returns the length of the colour escape sequence at the start of `text`, if any.
fn colour(text: &str) -> Option<usize> {
    let parameters = text.strip_prefix("\u{1b}[")?;
    let end = parameters.find(|c: char| !(c.is_ascii_digit() || c == ';' || c == ':'))?;
    parameters[end..].starts_with('m').then_some(end + 3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_moves_the_cursor_or_turns_the_text_round_is_shown() {
        assert_eq!(line("größe\n\u{1b}[2J\u{202e}x"), "größe\\n\\u{1b}[2J\\u{202e}x");
        assert_eq!(block("a\n\tb\r"), "a\n\tb\\r");
        assert!(matches!(line("plain: text"), Cow::Borrowed(_)));
    }

    #[test]
    fn a_long_line_is_cut_between_characters() {
        assert_eq!([shorten("größe", 7), shorten("größe", 3)], ["größe", "gr…"]);
        assert_eq!(shorten("a\nbc", 4), "a\\nb…");
    }

    #[test]
    fn colours_stay_and_no_line_is_a_command_of_a_runner() {
        assert_eq!(
            output("\u{1b}[1;31mFAIL\u{1b}[0m a::b"),
            "\u{1b}[1;31mFAIL\u{1b}[0m a::b"
        );
        assert_eq!(output("a\n  ::error::x\n"), "a\n  \\u{3a}:error::x\n");
        assert_eq!(
            output("\u{1b}[1m::stop-commands::x"),
            "\u{1b}[1m\\u{3a}:stop-commands::x"
        );
        assert_eq!(output("x ##[error]y"), "x ##\\u{5b}error]y");
        assert_eq!(output("\u{1b}[2J\u{1b}]0;t\u{7}"), "\\u{1b}[2J\\u{1b}]0;t\\u{7}");
    }
}
