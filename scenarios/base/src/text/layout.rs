//! Text that depends on the width of its destination.

use crate::text::keep_words_whole;
use textwrap::WordSeparator;
use textwrap::core::Word;
use textwrap::wrap_algorithms::wrap_first_fit;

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
        let lines = text.split('\n').map(|line| fold(line, indent, self.width));
        lines.collect::<Vec<_>>().join("\n")
    }

    /// Formats a label followed by items, wrapping with a hanging indent.
    pub fn label(self, label: &str, words: &[String]) -> String {
        const LABEL: usize = 12;
        let mut items: Vec<Word<'_>> = words.iter().map(|word| Word::from(word)).collect();
        for item in &mut items {
            item.whitespace = "  ";
        }
        let mut lines = Vec::new();
        for line in wrap_first_fit(&items, &[self.width.saturating_sub(LABEL) as f64]) {
            lines.push(line.iter().map(|item| item.word).collect::<Vec<_>>().join("  "));
        }
        format!("{label:<LABEL$}{}\n", lines.join(&format!("\n{:LABEL$}", "")))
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
    let (margin, words) = line.split_at(line.len() - line.trim_start().len());
    let indent = " ".repeat(indent);
    let options = keep_words_whole(width)
        .initial_indent(margin)
        .subsequent_indent(&indent)
        .word_separator(WordSeparator::Custom(split_outside_backticks));
    textwrap::fill(words, options)
}

/// Returns the words of a line, each with the spaces that follow it.
fn split_outside_backticks(mut rest: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    Box::new(std::iter::from_fn(move || {
        let mut is_quoted = false;
        let space = rest.find(|c| {
            is_quoted ^= c == '`';
            c == ' ' && !is_quoted
        });
        let after = space.map_or("", |at| rest[at..].trim_start_matches(' '));
        let word = &rest[..rest.len() - after.len()];
        rest = after;
        (!word.is_empty()).then(|| Word::from(word))
    }))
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
        assert_eq!(fold("one  two  three", 2, 8), "one  two\n  three");
        assert_eq!(fold("  --a-long-flag x", 4, 8), "  --a-long-flag\n    x");
        assert_eq!(fold("try `a b c` now", 0, 8), "try\n`a b c`\nnow");
        for whole in ["13 | los = 1 or 2".to_owned(), format!("{BAD}one{BAD:#} two")] {
            assert_eq!(fold(&whole, 2, 8), whole);
        }
    }
}
