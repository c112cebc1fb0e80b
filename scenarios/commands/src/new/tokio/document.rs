//! Reads and writes Cargo's TOML files as JSON values, the form in which `cargo metadata` also answers.

use serde_json::Value;
use squall_base::file_error::FileError;
use std::io::ErrorKind;
use std::path::Path;

/// Returns the text of a file, or `None` if there is no such file.
pub(super) fn read_text(path: &Path) -> Result<Option<String>, FileError> {
    match std::fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(FileError::unreadable(path, error)),
    }
}

/// Reads a TOML file. A missing one is an empty table.
pub(super) fn read(path: &Path) -> Result<Value, FileError> {
    parse(path, &read_text(path)?.unwrap_or_default())
}

/// Parses `text`, which comes from `path`.
pub(super) fn parse(path: &Path, text: &str) -> Result<Value, FileError> {
    toml::from_str(text).map_err(|error| FileError::bad(path, error.to_string()))
}

/// Returns a string's text. A missing one is empty.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns an array's items. A missing one is empty.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a table's entries, without those that are null. A missing one is empty.
pub(super) fn entries(value: &Value) -> Vec<(&String, &Value)> {
    let Some(table) = value.as_object() else {
        return Vec::new();
    };
    table.iter().filter(|(_, value)| !value.is_null()).collect()
}

/// Adds `item` to an array that may be missing, unless it is there already.
pub(super) fn add(array: &mut Value, item: Value) {
    match array {
        Value::Array(items) if items.contains(&item) => {}
        Value::Array(items) => items.push(item),
        _ => *array = Value::Array(vec![item]),
    }
}

/// Writes a file whose top level has only tables.
pub(super) fn format(document: &Value) -> String {
    let mut text = String::new();
    for (name, table) in entries(document) {
        text += &format_table(&[name], table);
    }
    text
}

/// Writes a table under the header `path`.
pub(super) fn format_table(path: &[&str], table: &Value) -> String {
    let keys: Vec<String> = path.iter().map(|key| format_key(key)).collect();
    format!("\n[{}]\n{}\n", keys.join("."), format_pairs(table).join("\n"))
}

/// Writes each entry of a table as `key = value`.
pub(super) fn format_pairs(table: &Value) -> Vec<String> {
    let mut pairs = Vec::new();
    for (key, value) in entries(table) {
        pairs.push(format!("{} = {}", format_key(key), format_value(value)));
    }
    pairs
}

fn format_key(key: &str) -> String {
    if key.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_') {
        return key.to_owned();
    }
    Value::from(key).to_string()
}

fn format_value(value: &Value) -> String {
    match value {
        Value::Object(_) => format!("{{ {} }}", format_pairs(value).join(", ")),
        Value::Array(items) => format!("[{}]", items.iter().map(format_value).collect::<Vec<_>>().join(", ")),
        // JSON's strings, numbers and booleans are TOML's too.
        _ => value.to_string(),
    }
}
