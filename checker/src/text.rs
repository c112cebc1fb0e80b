//! Text helpers for reports and drawings.

/// Wraps `text` at spaces to `width` columns. The first line starts with `indent`, and later lines with twice that.
pub(crate) fn wrapped(text: &str, width: usize, indent: &str) -> String {
    let mut lines = String::from(indent);
    let mut column = indent.chars().count();
    for (index, word) in text.split(' ').enumerate() {
        let length = word.chars().count();
        if index > 0 && column + 1 + length > width {
            lines.push('\n');
            lines += indent;
            lines += indent;
            column = 2 * indent.chars().count();
        } else if index > 0 {
            lines.push(' ');
            column += 1;
        }
        lines += word;
        column += length;
    }
    lines
}

/// Escapes `text` for XML, replacing control characters, and the two others that XML forbids, with U+FFFD.
#[cfg(feature = "pictures")]
pub(crate) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped += "&amp;",
            '<' => escaped += "&lt;",
            '>' => escaped += "&gt;",
            '"' => escaped += "&quot;",
            '\u{fffe}' | '\u{ffff}' => escaped.push('\u{fffd}'),
            control if control.is_control() => escaped.push('\u{fffd}'),
            other => escaped.push(other),
        }
    }
    escaped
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
