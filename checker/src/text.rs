//! Text helpers for reports and drawings.

use textwrap::{Options, WordSplitter};

/// Wraps `text` at spaces to `width` columns. The first line starts with `indent`, and later lines with twice that.
pub(crate) fn wrapped(text: &str, width: usize, indent: &str) -> String {
    let options = Options::new(width)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(
        text,
        options.initial_indent(indent).subsequent_indent(&indent.repeat(2)),
    )
}

/// Escapes `text` for XML, replacing control characters, and the two others that XML forbids, with U+FFFD.
#[cfg(feature = "pictures")]
pub(crate) fn escaped(text: &str) -> String {
    let allowed = text.replace(
        |c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}'),
        "\u{fffd}",
    );
    html_escape::encode_double_quoted_attribute(&allowed).into_owned()
}

#[cfg(all(test, feature = "pictures"))]
mod tests {
    #[test]
    fn a_picture_has_no_character_that_xml_forbids() {
        assert_eq!(
            super::escaped("a\0\u{fffe}\u{ffff}]]>"),
            "a\u{fffd}\u{fffd}\u{fffd}]]&gt;"
        );
    }
}
