//! Takes typed values out of one table of a system file, and words what is wrong with them.

use regex_lite::{Regex, RegexBuilder};
use squall_base::plain;
use squall_engine::scenario::nearest;
use toml::{Table, Value};

/// The most characters of the user's text that a message repeats.
const SHOWN_MAX: usize = 80;
const NAME_BYTES_MAX: usize = 40;
/// The most memory that a compiled pattern may take.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// What is wrong with the key at a dotted path.
pub(super) struct Mistake {
    pub path: String,
    pub what: String,
    pub remedy: String,
}

pub(super) type Result<T> = std::result::Result<T, Mistake>;

/// Returns the user's text as it can stand in a message.
pub(super) fn shown(text: &str) -> String {
    let mut shown: String = plain::line(text).chars().take(SHOWN_MAX).collect();
    if text.chars().count() > SHOWN_MAX {
        shown.push('…');
    }
    shown
}

/// Returns the absolute form of a path on a node's disk.
pub(super) fn from_root(path: &str) -> String {
    format!("/{}", squall_fs::normalize(path).join("/"))
}

pub(super) struct Section<'a> {
    pub table: &'a Table,
    /// Such as `process.0`, or empty at the top of the file.
    pub path: String,
    /// Such as `[[process]]`.
    pub title: String,
}

impl<'a> Section<'a> {
    pub(super) fn path_of(&self, key: &str) -> String {
        if self.path.is_empty() {
            key.to_owned()
        } else {
            format!("{}.{key}", self.path)
        }
    }

    pub(super) fn refuse<T>(&self, key: &str, what: String, remedy: &str) -> Result<T> {
        Err(Mistake {
            path: self.path_of(key),
            what,
            remedy: remedy.to_owned(),
        })
    }

    pub(super) fn allow_only(&self, known: &'static [&'static str]) -> Result<()> {
        let Some(key) = self.table.keys().find(|key| !known.contains(&key.as_str())) else {
            return Ok(());
        };
        let remedy = match nearest(key, known) {
            Some(meant) => format!("did you mean `{meant}`?"),
            None => format!("its keys are {}", known.join(", ")),
        };
        self.refuse(key, format!("{} has no key `{}`", self.title, shown(key)), &remedy)
    }

    /// Returns a value in the form that `convert` makes. `kind` names that form, and `example` is a valid value.
    pub(super) fn find<T>(
        &self,
        key: &str,
        (kind, example): (&str, &str),
        convert: impl Fn(&'a Value) -> Option<T>,
    ) -> Result<Option<T>> {
        let Some(value) = self.table.get(key) else {
            return Ok(None);
        };
        match convert(value) {
            Some(converted) => Ok(Some(converted)),
            None => {
                let key_shown = shown(key);
                let what = format!("`{key_shown}` must be {kind}, not {}", shown(&value.to_string()));
                self.refuse(key, what, &format!("write it as in {key_shown} = {example}"))
            }
        }
    }

    pub(super) fn find_text(&self, key: &str, example: &str) -> Result<Option<&'a str>> {
        // Linux would end a word at a zero.
        let convert = |value: &'a Value| value.as_str().filter(|text| !text.contains('\0'));
        self.find(key, ("a text", &format!("\"{example}\"")), convert)
    }

    pub(super) fn text(&self, key: &str, example: &str) -> Result<&'a str> {
        match self.find_text(key, example)? {
            Some(text) => Ok(text),
            None => self.refuse(
                key,
                format!("{} lacks `{key}`", self.title),
                &format!("add a line such as {key} = \"{example}\""),
            ),
        }
    }

    pub(super) fn flag(&self, key: &str) -> Result<bool> {
        let flag = self.find(key, ("true or false", "true"), Value::as_bool)?;
        Ok(flag.unwrap_or(false))
    }

    /// Returns a number from 1 to `most`, which is 1 by default.
    pub(super) fn count(&self, key: &str, most: u16) -> Result<u16> {
        let convert = |value: &Value| {
            u16::try_from(value.as_integer()?)
                .ok()
                .filter(|it| (1..=most).contains(it))
        };
        let count = self.find(key, (&format!("one number from 1 to {most}"), "3"), convert)?;
        Ok(count.unwrap_or(1))
    }

    /// Returns the key `name`.
    pub(super) fn name(&self, example: &str) -> Result<String> {
        let name = self.text("name", example)?;
        self.check_name("name", name)?;
        Ok(name.to_owned())
    }

    /// Names become host names, and parts of signatures and of paths.
    pub(super) fn check_name(&self, key: &str, name: &str) -> Result<()> {
        let is_plain = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
        if is_plain && name.len() <= NAME_BYTES_MAX && name.starts_with(|it: char| it.is_ascii_alphabetic()) {
            return Ok(());
        }
        let remedy = format!(
            "write a letter, and then up to {} letters, digits, `-` or `_`",
            NAME_BYTES_MAX - 1
        );
        self.refuse(key, format!("\"{}\" cannot be a name", shown(name)), &remedy)
    }

    pub(super) fn find_pattern(&self, key: &str) -> Result<Option<Regex>> {
        let Some(pattern) = self.find_text(key, "became leader")? else {
            return Ok(None);
        };
        match RegexBuilder::new(pattern).size_limit(PATTERN_BYTES_MAX).build() {
            Ok(regex) => Ok(Some(regex)),
            Err(error) => self.refuse(
                key,
                format!("`{}` is no regular expression: {error}", shown(key)),
                r"to match one of ( ) [ ] { } + * ? . itself, put \ before it, within single quotes: '\+slave'",
            ),
        }
    }

    pub(super) fn find_section(&self, key: &str, example: &str) -> Result<Option<Self>> {
        let table = self.find(key, ("a table", example), Value::as_table)?;
        Ok(table.map(|table| Self {
            table,
            path: self.path_of(key),
            title: format!("[{key}]"),
        }))
    }

    /// Returns each `[[key]]`.
    pub(super) fn list_sections(&self, key: &str, most: usize) -> Result<Vec<Self>> {
        let title = format!("[[{key}]]");
        let tables = match self.table.get(key) {
            None => Some(Vec::new()),
            Some(Value::Array(items)) => items.iter().map(Value::as_table).collect(),
            Some(_) => None,
        };
        let Some(tables) = tables else {
            let what = format!("`{key}` must be a list of tables");
            return self.refuse(key, what, &format!("begin each with {title}, in double brackets"));
        };
        if tables.len() > most {
            let what = format!("there are {} of {title}", tables.len());
            return self.refuse(&format!("{key}.{most}"), what, &format!("keep at most {most}"));
        }
        let sections = tables.into_iter().enumerate().map(|(index, table)| Self {
            table,
            path: format!("{key}.{index}"),
            title: title.clone(),
        });
        Ok(sections.collect())
    }
}
