//! Words of a POSIX shell, for the command lines that Squall prints and those that users give it.

/// Quotes `word` for a POSIX shell.
///
/// A leading dash gets a `./` prefix, so that a file name is not parsed as a flag.
pub fn quote(word: &str) -> String {
    if word.starts_with('-') {
        return quote_argument(&format!("./{word}"));
    }
    quote_argument(word)
}

/// Quotes a word that may be a flag. Of `NAME=VALUE` each side is quoted alone, as people write it.
pub fn quote_argument(word: &str) -> String {
    let quoter = shlex::Quoter::new().allow_nul(true);
    let sides = word
        .splitn(2, '=')
        .map(|side| quoter.quote(side).expect("every character is allowed"));
    sides.collect::<Vec<_>>().join("=")
}

/// Returns the command of these `words`, and then each command within it, as in `sh -c 'exec python3 node.py'`. A word
/// for which `is_literal` holds, such as the name of a file, is no command.
pub fn list_commands(words: &[String], is_literal: &dyn Fn(&str) -> bool) -> Vec<Vec<String>> {
    let mut commands = vec![words.to_vec()];
    for word in words.iter().filter(|word| !is_literal(word)) {
        // Splitting leaves a word as it is or gives shorter ones, so this ends.
        if let Some(inner) = shlex::split(word).filter(|inner| inner != std::slice::from_ref(word)) {
            commands.extend(list_commands(&inner, is_literal));
        }
    }
    commands
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_the_shell() {
        assert_eq!(quote("a/b.toml"), "a/b.toml");
        assert_eq!(quote("it's"), r#""it's""#);
        assert_eq!(quote("a.b=1s"), "a.b=1s");
        assert_eq!(quote("a.b=c d=e"), "a.b='c d=e'");
        assert_eq!(quote("$(x)"), "'$(x)'");
        assert_eq!(quote(""), "''");
        assert_eq!([quote("-j1"), quote_argument("-j1")], ["./-j1", "-j1"]);
    }

    #[test]
    fn commands_within_commands_are_listed() {
        let words = shlex::split(r#"sh -c 'env sh -c "run a\ b"' 'my file'"#).unwrap();
        let commands = list_commands(&words, &|word| ["a b", "my file"].contains(&word));
        assert_eq!(commands[0], words);
        assert_eq!(commands[1..], [&["env", "sh", "-c", r"run a\ b"][..], &["run", "a b"]]);
    }
}
