//! One table of a document. This module finds its keys, rejects unknown ones, and handles lists in place of values.

use crate::syntax::document::{TomlNode, TomlTable, TomlValue};
use crate::syntax::error::{Problem, ReadError, Result, SourceMark, shown};
use crate::syntax::nearest::nearest;
use crate::syntax::value::{self, wrong_type};

/// The maximum number of values in a list of choices.
pub const MAX_CHOICES: usize = 32;

/// Reads one value. The string is the dotted path of its key, for error messages.
pub(crate) type ReadValue<'a, T> = dyn Fn(&TomlNode, &str) -> Result<T> + 'a;

/// One table with its name and its keys.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Section<'d> {
    /// The prefix of keys in error messages: "network.", "fault.0.", or empty at the top level.
    prefix: &'d str,
    /// The section's name in error messages: "[network]", "the 1st [[fault]]" or "the top of the file".
    title: &'d str,
    /// Where the section starts.
    mark: SourceMark,
    /// `None` for a section that is left out.
    table: Option<&'d TomlTable>,
}

impl<'d> Section<'d> {
    /// The table at the top of the document.
    pub(crate) fn top(table: &'d TomlTable) -> Self {
        Self {
            prefix: "",
            title: "the top of the file",
            mark: SourceMark::Whole,
            table: Some(table),
        }
    }

    /// A section of no document, which only knows the paths of its keys.
    pub(crate) fn empty(prefix: &'d str) -> Self {
        Self {
            prefix,
            title: "",
            mark: SourceMark::Whole,
            table: None,
        }
    }

    /// Wraps `node`, which must be a table. Otherwise the error suggests `example`.
    pub(crate) fn of(node: &'d TomlNode, prefix: &'d str, title: &'d str, example: &str) -> Result<Self> {
        let TomlValue::Table(table) = &node.value else {
            return Err(wrong_type(node, prefix.trim_end_matches('.'), "a section", example));
        };
        Ok(Self {
            prefix,
            title,
            mark: node.mark,
            table: Some(table),
        })
    }

    /// The section called `name`; an empty one if the document leaves it out.
    pub(crate) fn child(&self, name: &str, prefix: &'d str, title: &'d str) -> Result<Self> {
        match self.get(name) {
            Some(node) => Self::of(
                node,
                prefix,
                title,
                &format!("{title} on a line of its own, above its keys"),
            ),
            None => Ok(Self {
                prefix,
                title,
                mark: self.mark,
                table: None,
            }),
        }
    }

    /// Rejects keys that are not in `known`.
    pub(crate) fn only(&self, known: &'static [&'static str]) -> Result<()> {
        self.only_and(known, &[])
    }

    /// Rejects keys that are in neither `known` nor `more`. The error lists only `known`.
    pub(crate) fn only_and(&self, known: &'static [&'static str], more: &[&str]) -> Result<()> {
        let entries = self.table.map_or(&[][..], |table| &table.entries);
        let is_stray = |key: &str| !known.contains(&key) && !more.contains(&key);
        let Some(stray) = entries.iter().find(|entry| is_stray(&entry.key)) else {
            return Ok(());
        };
        let problem = Problem::UnknownKey {
            section: self.title.to_owned(),
            key: shown(&stray.key),
            nearest: nearest(&stray.key, known),
            known,
        };
        Err(ReadError::new(stray.key_mark, problem))
    }

    /// Returns the raw value of `key`.
    pub(crate) fn get(&self, key: &str) -> Option<&'d TomlNode> {
        self.table.and_then(|table| table.get(key))
    }

    /// Returns the source location of `key` itself, if present.
    pub(crate) fn key_mark(&self, key: &str) -> Option<SourceMark> {
        self.table?
            .entries
            .iter()
            .find(|entry| entry.key == key)
            .map(|entry| entry.key_mark)
    }

    /// Returns the location to blame for a conflict between `keys`, some of which may be defaulted. Prefers the first
    /// overridden key, then the first key present, then the section itself.
    pub(crate) fn mark_of(&self, keys: &[&str]) -> SourceMark {
        let marks = || keys.iter().filter_map(|key| self.get(key)).map(|node| node.mark);
        marks()
            .find(|mark| matches!(mark, SourceMark::Override(_)))
            .or_else(|| marks().next())
            .unwrap_or(self.mark)
    }

    /// Returns the dotted path of `key`.
    pub(crate) fn path(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
    }

    /// Creates the error for a missing required key. `example` is a valid line.
    pub(crate) fn missing(&self, key: &'static str, example: &'static str) -> ReadError {
        ReadError::new(
            self.mark,
            Problem::Missing {
                section: self.title.to_owned(),
                key,
                example,
            },
        )
    }

    /// Reads a string.
    pub(crate) fn text(&self, key: &str, example: &str) -> Result<Option<(&'d str, SourceMark)>> {
        self.get(key)
            .map(|node| Ok((value::text(node, &self.path(key), example)?, node.mark)))
            .transpose()
    }

    /// Reads a list of distinct strings.
    pub(crate) fn words(&self, key: &str, example: &str) -> Result<Option<Vec<(&'d str, SourceMark)>>> {
        let Some(node) = self.get(key) else { return Ok(None) };
        let path = self.path(key);
        let TomlValue::List(items) = &node.value else {
            return Err(wrong_type(node, &path, "a list of strings", example));
        };
        let mut words: Vec<(&str, SourceMark)> = Vec::with_capacity(items.len());
        for item in items {
            let word = value::text(item, &path, example)?;
            if words.iter().any(|(earlier, _)| *earlier == word) {
                let what = format!("`{path}` lists \"{}\" twice", shown(word));
                return Err(ReadError::unfit(item.mark, what, "name each one once"));
            }
            words.push((word, item.mark));
        }
        Ok(Some(words))
    }

    /// Returns whether a flag that has been read is on. Of a list, the first value counts, as in [`one`](Self::one).
    pub(crate) fn is_on(&self, key: &str) -> bool {
        match self.get(key).map(|node| &node.value) {
            Some(TomlValue::List(items)) => matches!(items[0].value, TomlValue::Flag(true)),
            value => matches!(value, Some(TomlValue::Flag(true))),
        }
    }

    /// Reads a value or a list of values, and returns all of them. The result is never empty.
    pub(crate) fn all<T>(&self, key: &str, default: T, read: &ReadValue<'_, T>) -> Result<Vec<T>> {
        let Some(node) = self.get(key) else {
            return Ok(vec![default]);
        };
        let path = self.path(key);
        match &node.value {
            TomlValue::List(items) => options(node, items, &path, read),
            _ => Ok(vec![read(node, &path)?]),
        }
    }

    /// Reads a single value. If the key holds a list of alternatives and lists are allowed, records its path and
    /// returns the first element.
    pub(crate) fn one<T>(&self, key: &str, default: T, read: &ReadValue<'_, T>) -> Result<T> {
        let Some(node) = self.get(key) else {
            return Ok(default);
        };
        let path = self.path(key);
        let lists = self.table.and_then(|table| table.lists.as_ref());
        match (&node.value, lists) {
            (TomlValue::List(items), Some(lists)) if self.may_be_list() => {
                let first = options(node, items, &path, read)?.swap_remove(0);
                lists.borrow_mut().push(path);
                Ok(first)
            }
            _ => read(node, &path),
        }
    }

    /// Returns whether this section's settings may vary per seed. A sweep's expectations are the same for all seeds.
    pub(crate) fn may_be_list(&self) -> bool {
        !self.prefix.starts_with("expect.") && !self.prefix.starts_with("swarm.")
    }
}

/// Reads a list of values for seeds to draw from.
fn options<T>(node: &TomlNode, items: &[TomlNode], path: &str, read: &ReadValue<'_, T>) -> Result<Vec<T>> {
    check_options(node, items, path)?;
    let mut values = Vec::with_capacity(items.len());
    for item in items {
        values.push(read(item, path)?);
    }
    Ok(values)
}

fn check_options(node: &TomlNode, items: &[TomlNode], path: &str) -> Result<()> {
    if items.is_empty() {
        return Err(ReadError::unfit(
            node.mark,
            format!("`{path}` is an empty list"),
            "list at least one value to draw from",
        ));
    }
    if items.len() > MAX_CHOICES {
        let what = format!("`{path}` lists {} values", items.len());
        return Err(ReadError::unfit(node.mark, what, format!("list at most {MAX_CHOICES}")));
    }
    Ok(())
}

/// Names the repeated section at a 0-based index as a reader would count it: "the 1st \[\[fault\]\]".
pub fn numbered(section: &str, index: usize) -> String {
    let number = index + 1;
    let suffix = match (number % 100, number % 10) {
        (11..=13, _) | (_, 0 | 4..) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
    };
    format!("the {number}{suffix} [[{section}]]")
}
