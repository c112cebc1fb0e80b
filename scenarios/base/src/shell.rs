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

/// Splits a line into the words that [`quote`] was given. Returns `None` if a quote is
/// left open.
pub fn split_quoted(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut is_quoted = false;
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            '\'' => is_quoted = !is_quoted,
            '\\' if !is_quoted => word.push(characters.next()?),
            ' ' if !is_quoted => words.push(std::mem::take(&mut word)),
            _ => word.push(character),
        }
    }
    words.push(word);
    (!is_quoted).then_some(words)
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
