//! Words of a POSIX shell, for the command lines that Squall prints.

/// Quotes `word` for a POSIX shell.
///
/// A leading dash gets a `./` prefix, so that a file name is not parsed as a flag.
pub fn quote(word: &str) -> String {
    if word.starts_with('-') {
        return quote_argument(&format!("./{word}"));
    }
    quote_argument(word)
}

/// Quotes a word that may be a flag.
pub fn quote_argument(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_./=:@%+,-".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_the_shell() {
        assert_eq!(quote("a/b.toml"), "a/b.toml");
        assert_eq!(quote("it's"), r"'it'\''s'");
        assert_eq!(quote("$(x)"), "'$(x)'");
        assert_eq!(quote(""), "''");
        assert_eq!([quote("-j1"), quote_argument("-j1")], ["./-j1", "-j1"]);
    }
}
