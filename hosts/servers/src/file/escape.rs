//! Keeps a name in braces as text: a program gets `{{}node}` as `{node}`.
//!
//! `{{node}}` could not serve, since it is how a file writes a hash tag of Redis, `{n0}`. Each further `{}` after the
//! opening brace stands for itself, so any text can be written.

use regex_lite::{Captures, Regex};
use std::borrow::Cow;
use std::sync::LazyLock;

/// An opening brace, any number of `{}`, and a name with its closing brace.
static BRACED: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(\$?)\{((?:\{\})*)([\w-]+)\}").expect("it is valid"));

/// Returns what a system file must say for a program to get `text`. Only a name that `is_special` is escaped.
pub(super) fn escape(text: &str, is_special: impl Fn(&str) -> bool) -> Cow<'_, str> {
    BRACED.replace_all(text, |found: &Captures<'_>| {
        let (whole, [dollar, escapes, name]) = found.extract();
        // Nothing replaces a shell's `${name}`.
        if escapes.is_empty() && (dollar == "$" || !is_special(name)) {
            return whole.to_owned();
        }
        format!("{dollar}{{{{}}{escapes}{name}}}")
    })
}

/// Removes one escape from each name. Call it after the names have been replaced.
pub(super) fn unescape(text: &str) -> Cow<'_, str> {
    if !text.contains("{{}") {
        return Cow::Borrowed(text);
    }
    BRACED.replace_all(text, |found: &Captures<'_>| {
        let (_, [dollar, escapes, name]) = found.extract();
        format!("{dollar}{{{}{name}}}", escapes.strip_prefix("{}").unwrap_or_default())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::scenario::NamedChoices;

    #[test]
    fn each_text_comes_through_an_escape_and_the_replacement_of_names() {
        let parts = ["{", "}", "{}", "$", "node", "x"];
        for mut number in 0..parts.len().pow(6) {
            let mut text = String::new();
            for _ in 0..6 {
                text += parts[number % parts.len()];
                number /= parts.len();
            }
            let filled = NamedChoices::replace(&escape(&text, |name| name == "node"), "node", "n0");
            assert_eq!(unescape(&filled), text);
        }
    }

    #[test]
    fn other_braces_stay() {
        let text = "f\"{{}}\" {{n0}} ${node} {x} {{} x}";
        assert_eq!(escape(text, |name| name == "node"), text);
        assert_eq!(unescape(text), text);
    }
}
