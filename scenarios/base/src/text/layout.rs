//! Text that depends on the width of its destination.

use crate::text::count_columns;
use crate::text::style::strip_str;
use std::fmt::Write as _;

/// The space that text is laid out for.
#[derive(Clone, Copy, Debug)]
pub struct Layout {
    /// The width in columns, at least 60.
    pub width: usize,
    /// Whether overlong lines are broken, as on a terminal. Elsewhere they stay whole, for `grep`.
    pub folds: bool,
}

impl Layout {
    /// The layout of a file or a pipe.
    pub const PLAIN: Self = Self {
        width: 100,
        folds: false,
    };

    /// If this layout folds, breaks overlong lines between words and indents the rest.
    pub fn fit(self, text: &str, indent: usize) -> String {
        if !self.folds {
            return text.to_owned();
        }
        text.split_inclusive('\n')
            .map(|line| fold(line, indent, self.width))
            .collect()
    }

    /// Formats a label followed by items, wrapping with a hanging indent.
    pub fn label(self, label: &str, words: &[String]) -> String {
        const LABEL: usize = 12;
        let mut text = format!("{label:<LABEL$}");
        let mut column = LABEL;
        let most = self.width;
        for (index, word) in words.iter().enumerate() {
            let width = count_columns(word);
            if index > 0 && column + 2 + width > most {
                let _ = write!(text, "\n{:LABEL$}", "");
                column = LABEL;
            } else if index > 0 {
                text.push_str("  ");
                column += 2;
            }
            text.push_str(word);
            column += width;
        }
        text.push('\n');
        text
    }
}

/// Breaks one line at spaces. Text in backticks stays whole so that it can be copied, and so does a quoted source line.
fn fold(line: &str, indent: usize, width: usize) -> String {
    if line
        .trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit())
        .starts_with('|')
    {
        return line.to_owned();
    }
    let visible = |text: &str| count_columns(&strip_str(text).to_string());
    let mut text = String::new();
    let mut column = 0;
    let mut is_quoted = false;
    let words = line.split_inclusive(|c| {
        is_quoted ^= c == '`';
        c == ' ' && !is_quoted
    });
    for word in words {
        let length = visible(word.trim_end());
        if length > 0 && column > indent && column + length > width {
            text.truncate(text.trim_end().len());
            let _ = write!(text, "\n{:indent$}", "");
            column = indent;
        }
        text += word;
        column += visible(word);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::style::BAD;

    #[test]
    fn words_wrap_below_their_label() {
        let words: Vec<String> = (0..30).map(|n| format!("word-{n} {n}")).collect();
        let text = Layout::PLAIN.label("faults", &words);
        assert!(
            text.lines().count() > 2 && text.lines().all(|line| line.chars().count() <= Layout::PLAIN.width),
            "{text}"
        );
        assert!(
            text.lines().skip(1).all(|line| line.starts_with("            word-")),
            "{text}"
        );
    }

    #[test]
    fn long_lines_break_between_words_but_not_in_commands_or_source() {
        assert_eq!(fold("one  two  three\n", 2, 8), "one  two\n  three\n");
        assert_eq!(fold("try `a b c` now", 0, 8), "try\n`a b c`\nnow");
        for whole in ["13 | los = 1 or 2".to_owned(), format!("{BAD}one{BAD:#} two")] {
            assert_eq!(fold(&whole, 2, 8), whole);
        }
    }
}
