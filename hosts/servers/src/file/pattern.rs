//! A regular expression for the lines of a log. Each line meets several, and nearly none matches.

use regex_lite::Regex;

#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    regex: Regex,
    /// Each match begins with this. Looking for it is a hundred times as fast as `regex_lite`.
    prefix: String,
}

impl Pattern {
    pub(super) fn new(regex: Regex) -> Self {
        let prefix = find_prefix(regex.as_str()).to_owned();
        Self { regex, prefix }
    }

    pub(crate) fn as_str(&self) -> &str {
        self.regex.as_str()
    }

    pub(crate) fn is_match(&self, line: &str) -> bool {
        line.contains(&self.prefix) && self.regex.is_match(line)
    }
}

/// Returns the plain words with which a pattern begins, unless it may have an alternative without them.
fn find_prefix(pattern: &str) -> &str {
    let rest = pattern.trim_start_matches(|it: char| it.is_ascii_alphanumeric() || it == ' ');
    // Only the alternatives of one plain group are known to lie behind the words.
    let behind_group = match rest.split_once(')') {
        Some((group, behind)) if group.starts_with('(') => behind,
        _ => rest,
    };
    let len = pattern.len() - rest.len();
    if behind_group.contains('|') {
        ""
    } else if rest.starts_with(['?', '*', '{']) {
        &pattern[..len.saturating_sub(1)]
    } else {
        &pattern[..len]
    }
}

#[cfg(test)]
mod tests {
    use super::{Pattern, Regex};

    #[test]
    fn the_prefix_rules_out_no_match() {
        for (pattern, prefix, line) in [
            ("became leader", "became leader", "n0 became leader"),
            ("became (follower|candidate) at", "became ", "became candidate at"),
            ("colours? set", "colour", "colour set"),
            ("ab{0,2}c", "a", "ac"),
            ("ready|listening", "", "listening"),
            ("up (a|b)|down", "", "down"),
            (r"up \(a|b\)", "", "b)"),
            (r"up (a\)|b)|c", "", "c"),
            ("(?i)ready", "", "READY"),
        ] {
            let pattern = Pattern::new(Regex::new(pattern).unwrap());
            assert_eq!(pattern.prefix, prefix);
            assert!(pattern.is_match(line), "{pattern:?}");
        }
    }
}
