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

    /// Sets an entry of `env` or `files`, whose program gets `text` as it is.
    pub(super) fn set_entry(&mut self, table: &str, name: &str, text: &str) {
        self.set(&entry_key(table, name), keep_as_text(text));
    }

    /// Adds a line that the user can make valid by removing its `#`.
    pub(super) fn suggest(&mut self, key: &str, text: &str) {
        _ = writeln!(self.0, "#   {key} = {}", quote(text));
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

/// Returns the dotted key of an entry in a table.
pub(super) fn entry_key(table: &str, name: &str) -> String {
    if !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it)) {
        format!("{table}.{name}")
    } else {
        format!("{table}.{}", quote(name))
    }
}

/// A string of JSON is one of TOML too, but for one character. It stays on one line, as a key or a comment must.
fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

/// Returns a command line that splits into these words.
pub(super) fn join(words: &[String]) -> String {
    let quoted: Vec<String> = words
        .iter()
        .map(|word| shell::quote_argument(&keep_as_text(word)))
        .collect();
    quoted.join(" ")
}
