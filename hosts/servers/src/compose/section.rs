//! Writes one section of a system file. Whatever comes from the Compose file is quoted, or confined to its comment.

use crate::file::keep_as_text;
use squall_base::{plain, shell, text};
use std::fmt::Write as _;
use toml::Value;

const COMMENT_COLUMNS: usize = 116;

pub(super) struct Section(pub String);

impl Section {
    /// Begins a `[[kind]]` with its name.
    pub(super) fn new(kind: &str, name: &str) -> Self {
        let mut section = Self(format!("\n[[{kind}]]\n"));
        section.set("name", name);
        section
    }

    pub(super) fn set(&mut self, key: &str, value: impl Into<Value>) {
        _ = writeln!(self.0, "{key} = {}", value.into());
    }

    /// Sets an entry of `env` or `files`.
    pub(super) fn set_entry(&mut self, table: &str, name: &str, text: &str) {
        let is_bare = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
        // A string of JSON is one of TOML too, but for this character. It stays on one line, as a key must.
        let quoted = serde_json::Value::from(name).to_string().replace('\x7f', "\\u007f");
        let key = format!("{table}.{}", if is_bare { name } else { &quoted });
        self.set(&key, keep_as_text(text));
    }

    pub(super) fn comment(&mut self, words: &str) {
        for line in text::wrapped(&plain::line(words), COMMENT_COLUMNS) {
            _ = writeln!(self.0, "# {line}");
        }
    }

    /// Says what the user must do.
    pub(super) fn todo(&mut self, words: &str) {
        self.comment(&format!("TODO: {words}"));
    }
}

/// Returns a command line that splits into these words.
pub(super) fn join(words: &[String]) -> String {
    let quoted: Vec<String> = words
        .iter()
        .map(|word| shell::quote_argument(&keep_as_text(word)))
        .collect();
    quoted.join(" ")
}
