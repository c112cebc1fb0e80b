//! A TOML document tree with overrides applied and a source location on every key and value.
//!
//! This module parses the text and the override paths. It knows nothing about the scenario format: the reader modules
//! interpret the keys.

use crate::syntax::error::{Place, Problem, ReadError, Result, SKIP_ALSO, ScenarioError, SourceMark, shown};
use std::cell::RefCell;
use std::rc::Rc;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The list to which an override of [`SKIP_ALSO`] adds.
pub(crate) const SKIP: &str = "expect.skip";

/// Collects the paths at which the reader found a list in place of a single value.
pub(crate) type ListPaths = Rc<RefCell<Vec<String>>>;

/// A value and its source location.
#[derive(Debug, Clone)]
pub(crate) struct TomlNode {
    pub mark: SourceMark,
    pub value: TomlValue,
}

/// A TOML value. Non-integer numbers are kept as text, because the format does not use them.
#[derive(Debug, Clone)]
pub(crate) enum TomlValue {
    Text(String),
    Integer(i64),
    Flag(bool),
    List(Vec<TomlNode>),
    Table(TomlTable),
    /// A value of a type that the format never uses: the name of the type and the value's text.
    Unsupported(&'static str, String),
}

/// The entries of a table in source order, followed by the entries that overrides added.
#[derive(Debug, Clone, Default)]
pub(crate) struct TomlTable {
    pub entries: Vec<TomlEntry>,
    /// If set, allows lists in place of single values and records their paths.
    pub lists: Option<ListPaths>,
}

/// A key with its value.
#[derive(Debug, Clone)]
pub(crate) struct TomlEntry {
    pub key: String,
    pub key_mark: SourceMark,
    pub node: TomlNode,
}

impl TomlTable {
    /// The value of `key`.
    pub(crate) fn get(&self, key: &str) -> Option<&TomlNode> {
        self.entries
            .iter()
            .find(|entry| entry.key == key)
            .map(|entry| &entry.node)
    }

    fn position(&self, key: &str) -> Option<usize> {
        self.entries.iter().position(|entry| entry.key == key)
    }
}

impl TomlNode {
    /// Describes the value for an error message, such as "the integer 5".
    pub(crate) fn described(&self) -> String {
        match &self.value {
            TomlValue::Text(text) => format!("the string \"{}\"", shown(text)),
            TomlValue::Integer(number) => format!("the integer {number}"),
            TomlValue::Flag(flag) => format!("the flag {flag}"),
            TomlValue::List(items) => format!("a list of {}", items.len()),
            TomlValue::Table(_) => "a table".to_owned(),
            TomlValue::Unsupported(noun, spelling) => format!("the {noun} {}", shown(spelling)),
        }
    }
}

/// Parses the text of a document.
pub(crate) fn read(text: &str) -> Result<TomlTable> {
    let document = DeTable::parse(text).map_err(|error| syntax(text, &error))?;
    Ok(table(document.get_ref(), None))
}

/// Converts a parser error, rewording the common ones.
fn syntax(text: &str, error: &toml::de::Error) -> ReadError {
    let Some(span) = error.span() else {
        return ReadError::new(
            SourceMark::Whole,
            Problem::Syntax {
                message: shown(error.message()),
            },
        );
    };
    let mark = SourceMark::Text {
        start: span.start,
        end: span.end,
    };
    let there = text.get(span).unwrap_or_default();
    let problem = match error.message() {
        "duplicate key" => Problem::DuplicateKey { key: shown(there) },
        message if message.starts_with("string values must be quoted") => {
            let message = if there.is_empty() {
                "there is no value here"
            } else {
                "a string must be in double quotes"
            };
            Problem::Syntax {
                message: message.to_owned(),
            }
        }
        message => Problem::Syntax {
            message: shown(message),
        },
    };
    ReadError::new(mark, problem)
}

/// The maximum number of segments in an override path. It exceeds the format's deepest key, yet keeps the tree cheap to
/// build.
const DEEPEST: usize = 8;

/// Sets the value at a dotted path, such as `cluster.nodes` or `fault.0.every`, creating any missing tables. The value
/// is parsed as TOML if possible and treated as a string otherwise.
pub(crate) fn set(document: &mut TomlTable, index: usize, path: &str, value: &str) -> Result<()> {
    if path == SKIP_ALSO {
        return add_word(document, index, SKIP, value);
    }
    let mark = SourceMark::Override(index);
    let unfit = |what: String, remedy: &str| Err(ReadError::unfit(mark, what, remedy));
    let segments: Vec<&str> = path.split('.').map(str::trim).collect();
    if segments.len() > DEEPEST || segments.iter().any(|segment| segment.is_empty()) {
        return unfit(
            format!("\"{}\" is not the path of a key", shown(path)),
            "write KEY=VALUE with a dotted path, such as cluster.nodes=5 or fault.0.every=2s..4s",
        );
    }
    let (last, way) = segments.split_last().expect("splitting a text gives at least one part");
    let mut table = document;
    let mut at = 0;
    while at < way.len() {
        let node = child(table, way[at], mark);
        at += 1;
        let described = node.described();
        table = match &mut node.value {
            TomlValue::Table(table) => {
                // A lone `[[operator]]` is written back as `[operator]`, and must keep its paths.
                at += usize::from(way[..at] == ["operator"] && way.get(at) == Some(&"0"));
                table
            }
            TomlValue::List(items) => {
                let count = items.len();
                let item = way
                    .get(at)
                    .and_then(|digits| digits.parse::<usize>().ok())
                    .and_then(|n| items.get_mut(n));
                let Some(TomlNode {
                    value: TomlValue::Table(table),
                    ..
                }) = item
                else {
                    let list = shown(&way[..at].join("."));
                    return unfit(
                        format!(
                            "`{}` is not in the document: `{list}` is a list of {count}",
                            shown(path)
                        ),
                        &format!("write `{list}.N.KEY` with N counted from 0"),
                    );
                };
                at += 1;
                table
            }
            _ => {
                let parent = shown(&way[..at].join("."));
                return unfit(
                    format!("`{parent}` is {described}, which has no keys"),
                    "write the path of a key that exists, such as cluster.nodes",
                );
            }
        };
    }
    *child(table, last, mark) = override_value(value, mark);
    Ok(())
}

/// Adds `word` to the list at `path`, unless it is there. Anything but a list is left for the reader to refuse.
fn add_word(document: &mut TomlTable, index: usize, path: &str, word: &str) -> Result<()> {
    if find(document, path).is_none() {
        set(document, index, path, "[]")?;
    }
    let is_word = |item: &TomlNode| matches!(&item.value, TomlValue::Text(text) if text == word);
    if let Some(TomlValue::List(items)) = find(document, path).map(|node| &mut node.value)
        && !items.iter().any(is_word)
    {
        items.push(TomlNode {
            mark: SourceMark::Override(index),
            value: TomlValue::Text(word.to_owned()),
        });
    }
    Ok(())
}

/// The value at a dotted path such as `cluster.nodes` or `fault.0.every`, if there is one.
pub(crate) fn find<'t>(document: &'t mut TomlTable, path: &str) -> Option<&'t mut TomlNode> {
    let mut segments = path.split('.');
    let first = segments.next()?;
    let mut node = entry(document, first)?;
    for segment in segments {
        node = match &mut node.value {
            TomlValue::Table(table) => entry(table, segment)?,
            TomlValue::List(items) => items.get_mut(segment.parse::<usize>().ok()?)?,
            _ => return None,
        };
    }
    Some(node)
}

fn entry<'t>(table: &'t mut TomlTable, key: &str) -> Option<&'t mut TomlNode> {
    let place = table.position(key)?;
    Some(&mut table.entries[place].node)
}

/// Returns the value of `key` in `table`, inserting an empty table if the key is missing.
fn child<'t>(table: &'t mut TomlTable, key: &str, mark: SourceMark) -> &'t mut TomlNode {
    let position = table.position(key).unwrap_or_else(|| {
        let node = TomlNode {
            mark,
            value: TomlValue::Table(TomlTable::default()),
        };
        table.entries.push(TomlEntry {
            key: key.to_owned(),
            key_mark: mark,
            node,
        });
        table.entries.len() - 1
    });
    &mut table.entries[position].node
}

fn override_value(text: &str, mark: SourceMark) -> TomlNode {
    match DeValue::parse(text) {
        Ok(value) => node(&value, Some(mark)),
        Err(_) => TomlNode {
            mark,
            value: TomlValue::Text(text.to_owned()),
        },
    }
}

/// Copies the parser's tree. For a value from an override, `within` replaces all source locations.
fn table(source: &DeTable<'_>, within: Option<SourceMark>) -> TomlTable {
    let mut spanned: Vec<_> = source.iter().collect();
    spanned.sort_by_key(|(key, _)| key.span().start);
    let entries = spanned.into_iter().map(|(key, value)| TomlEntry {
        key: key.get_ref().to_string(),
        key_mark: within.unwrap_or(SourceMark::Text {
            start: key.span().start,
            end: key.span().end,
        }),
        node: node(value, within),
    });
    TomlTable {
        entries: entries.collect(),
        lists: None,
    }
}

fn node(source: &Spanned<DeValue<'_>>, within: Option<SourceMark>) -> TomlNode {
    let span = source.span();
    let mark = within.unwrap_or(SourceMark::Text {
        start: span.start,
        end: span.end,
    });
    let value = match source.get_ref() {
        DeValue::String(text) => TomlValue::Text(text.to_string()),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix()).map_or_else(
            |_| TomlValue::Unsupported("integer", number.to_string()),
            TomlValue::Integer,
        ),
        DeValue::Float(number) => TomlValue::Unsupported("decimal number", number.to_string()),
        DeValue::Boolean(flag) => TomlValue::Flag(*flag),
        DeValue::Datetime(moment) => TomlValue::Unsupported("date", moment.to_string()),
        DeValue::Array(items) => TomlValue::List(items.iter().map(|item| node(item, within)).collect()),
        DeValue::Table(entries) => TomlValue::Table(table(entries, within)),
    };
    TomlNode { mark, value }
}

/// Returns the 1-based line of the key at a dotted path, or of the closest section around it that the text has.
pub fn line_of(text: &str, path: &str) -> Option<usize> {
    match mark_of(text, &[], path) {
        SourceMark::Text { start, .. } => Some(text.get(..start)?.matches('\n').count() + 1),
        SourceMark::Override(_) | SourceMark::Whole => None,
    }
}

/// Returns whether a text has a value at a dotted path.
pub fn has_key(text: &str, path: &str) -> bool {
    read(text).is_ok_and(|mut document| find(&mut document, path).is_some())
}

/// Errors in a system file, which is TOML too and has some sections of a scenario.
#[doc(hidden)]
impl ScenarioError {
    /// Returns the error of a text that is not TOML.
    pub fn of_syntax(source_name: &str, text: &str) -> Option<Self> {
        Some(Self::new(source_name, text, &[], read(text).err()?))
    }

    /// Returns an error at the value with a dotted path.
    pub fn at(source_name: &str, text: &str, path: &str, what: String, remedy: &str) -> Self {
        let error = ReadError::unfit(mark_of(text, &[], path), what, remedy);
        Self::new(source_name, text, &[], error)
    }

    /// Moves the error of an override to the line of `text` from which that was made.
    #[must_use]
    pub fn move_to(&self, source_name: &str, text: &str) -> Self {
        let mark = match self.place() {
            Place::Override(given) => mark_of(text, &[], given.split('=').next().unwrap_or_default()),
            Place::Text { .. } | Place::Whole => SourceMark::Whole,
        };
        Self::new(source_name, text, &[], ReadError::new(mark, self.problem().clone()))
    }
}

/// Returns the source location of the value at a dotted path, or of its nearest ancestor if the value is absent.
pub(crate) fn mark_of(text: &str, overrides: &[(String, String)], path: &str) -> SourceMark {
    let Ok(mut document) = read(text) else {
        return SourceMark::Whole;
    };
    for (index, (path, value)) in overrides.iter().enumerate() {
        if set(&mut document, index, path, value).is_err() {
            return SourceMark::Whole;
        }
    }
    let mut mark = SourceMark::Whole;
    let mut table = &document;
    let mut segments = path.split('.');
    loop {
        // The last key may have dots of its own, as the name of a file does.
        if let Some(node) = table.get(&segments.clone().collect::<Vec<_>>().join(".")) {
            return node.mark;
        }
        let Some(node) = segments.next().and_then(|key| table.get(key)) else {
            break;
        };
        mark = node.mark;
        let inner = match &node.value {
            TomlValue::List(items) => segments
                .next()
                .and_then(|digits| digits.parse::<usize>().ok())
                .and_then(|index| items.get(index)),
            _ => Some(node),
        };
        let Some(inner) = inner else { break };
        mark = inner.mark;
        let TomlValue::Table(next) = &inner.value else { break };
        table = next;
    }
    mark
}
