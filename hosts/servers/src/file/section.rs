//! Checks one table of a system file against its declared `keys`, words what is wrong, and hands out the values.

use super::keys::{Form, Key, NAME_BYTES_MAX, SECTIONS_MAX, TOP};
use super::pattern::Pattern;
use regex_lite::RegexBuilder;
use squall_base::plain;
use squall_scenario::scenario::nearest;
use toml::{Table, Value};

/// The most characters of the user's text that a message repeats.
const SHOWN_MAX: usize = 80;
/// The most memory that a compiled pattern may take.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// The keys of Compose, systemd and their kin, each with ours.
const SYNONYMS: [(&str, &str); 12] = [
    ("aliases", "hosts"),
    ("healthcheck", "health"),
    ("instances", "replicas"),
    ("scale", "replicas"),
    ("stop_grace_period", "stop_grace"),
    ("cwd", "directory"),
    ("depends_on", "after"),
    ("environment", "env"),
    ("requires", "after"),
    ("restart", "supervised"),
    ("workdir", "directory"),
    ("working_dir", "directory"),
];

/// What is wrong with the key at a dotted path.
pub(super) struct Mistake {
    pub path: String,
    pub what: String,
    pub remedy: String,
}

pub(super) type Result<T> = std::result::Result<T, Mistake>;

/// Returns the user's text as it can stand in a message.
pub(super) fn shown(text: &str) -> String {
    plain::shorten(text, SHOWN_MAX)
}

/// Returns the absolute form of a path on a node's disk.
pub(super) fn from_root(path: &str) -> String {
    format!("/{}", squall_fs::normalize(path).join("/"))
}

/// A table whose values have their declared forms. Asking it for a key that is not declared panics.
pub(super) struct Section<'a> {
    pub table: &'a Table,
    /// The form of the key whose value this is.
    form: Form,
    /// Such as `process.0`, or empty at the top of the file.
    path: String,
    /// Such as `[[process]]`.
    title: String,
}

impl<'a> Section<'a> {
    /// Checks a whole file, and returns its top.
    pub(super) fn top(table: &'a Table) -> Result<Self> {
        let top = Self {
            table,
            form: Form::Section(TOP),
            path: String::new(),
            title: "the top of the file".to_owned(),
        };
        // The other keys of a file in another format would only confuse.
        top.check_key(top.declaration("schema"))?;
        top.check()?;
        Ok(top)
    }

    /// Returns this section as if it had another table, whose values must have their forms too.
    pub(super) fn with_table<'b>(&self, table: &'b Table) -> Section<'b> {
        Section {
            table,
            form: self.form,
            path: self.path.clone(),
            title: self.title.clone(),
        }
    }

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

    /// Returns a text, which is empty by default.
    pub(super) fn text(&self, key: &str) -> &'a str {
        self.find(key).and_then(Value::as_str).unwrap_or_default()
    }

    pub(super) fn flag(&self, key: &str) -> bool {
        self.find(key).and_then(Value::as_bool).unwrap_or(false)
    }

    pub(super) fn count(&self, key: &str) -> u16 {
        self.find(key)
            .and_then(Value::as_integer)
            .map_or(1, |count| count as u16)
    }

    pub(super) fn find_texts(&self, key: &str) -> Option<Vec<&'a str>> {
        self.find(key)?.as_array()?.iter().map(Value::as_str).collect()
    }

    /// Compiles a pattern, which is the only way to check it.
    pub(super) fn find_pattern(&self, key: &str) -> Result<Option<Pattern>> {
        let Some(pattern) = self.find(key).and_then(Value::as_str) else {
            return Ok(None);
        };
        match RegexBuilder::new(pattern).size_limit(PATTERN_BYTES_MAX).build() {
            Ok(regex) => Ok(Some(Pattern::new(regex))),
            Err(error) => self.refuse(
                key,
                format!("`{}` is no regular expression: {error}", shown(key)),
                r"to match one of ( ) [ ] { } + * ? . itself, put \ before it, within single quotes: '\+slave'",
            ),
        }
    }

    pub(super) fn find_section(&self, key: &str) -> Option<Self> {
        Some(Self {
            table: self.find(key)?.as_table()?,
            form: self.declaration(key).form,
            path: self.path_of(key),
            title: format!("[{}]", shown(key)),
        })
    }

    /// Returns each `[[key]]`.
    pub(super) fn list_sections(&self, key: &str) -> Vec<Self> {
        let items = self.find(key).and_then(Value::as_array).into_iter().flatten();
        let sections = items
            .filter_map(Value::as_table)
            .enumerate()
            .map(|(index, table)| Self {
                table,
                form: self.declaration(key).form,
                path: self.path_of(&format!("{key}.{index}")),
                title: format!("[[{key}]]"),
            });
        sections.collect()
    }

    /// Names become host names, and parts of signatures and of paths.
    pub(super) fn check_name(&self, key: &str, name: &str) -> Result<()> {
        let is_plain = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
        if is_plain && name.len() <= NAME_BYTES_MAX && name.starts_with(|it: char| it.is_ascii_alphabetic()) {
            return Ok(());
        }
        let mut remedy = format!(
            "write a letter, and then up to {} letters, digits, `-` or `_`",
            NAME_BYTES_MAX - 1
        );
        if name.contains('.') && self.list_keys().iter().any(|key| key.name == "hosts") {
            remedy += &format!(
                ". To have it answer to that name too, add hosts = [\"{}\"]",
                shown(name)
            );
        }
        self.refuse(key, format!("\"{}\" cannot be a name", shown(name)), &remedy)
    }

    fn find(&self, key: &str) -> Option<&'a Value> {
        self.declaration(key);
        self.table.get(key)
    }

    fn declaration(&self, name: &str) -> &'static Key {
        if let Form::Entries(each) = self.form {
            return each;
        }
        let found = self.list_keys().iter().find(|key| key.name == name);
        found.unwrap_or_else(|| panic!("`{name}` is not declared for {}", self.title))
    }

    fn list_keys(&self) -> &'static [Key] {
        match self.form {
            Form::Section(keys) | Form::Sections(keys) | Form::OfScenario(keys) | Form::TextOr(keys) => keys,
            _ => &[],
        }
    }
}

// The checks that follow from the declarations alone.
impl Section<'_> {
    fn check(&self) -> Result<()> {
        match self.form {
            Form::Entries(each) => {
                for (name, value) in self.table {
                    self.check_value(name, each, value)?;
                }
            }
            // The reader of scenarios knows its other keys.
            Form::OfScenario(_) => {}
            _ => self.refuse_unknown()?,
        }
        self.list_keys().iter().try_for_each(|key| self.check_key(key))
    }

    fn refuse_unknown(&self) -> Result<()> {
        let known: Vec<&str> = self.list_keys().iter().map(|key| key.name).collect();
        let Some(key) = self.table.keys().find(|key| !known.contains(&key.as_str())) else {
            return Ok(());
        };
        let synonym = SYNONYMS
            .iter()
            .find(|(other, ours)| other == key && known.contains(ours));
        let remedy = match synonym.map(|(_, ours)| *ours).or_else(|| nearest(key, &known)) {
            Some(meant) => format!("did you mean `{meant}`?"),
            None => format!("its keys are {}", known.join(", ")),
        };
        self.refuse(key, format!("{} has no key `{}`", self.title, shown(key)), &remedy)
    }

    fn check_key(&self, key: &Key) -> Result<()> {
        let Key { name, example, .. } = key;
        match self.table.get(*name) {
            Some(value) => self.check_value(name, key, value),
            None if key.is_required && key.unless.is_none_or(|other| !self.table.contains_key(other)) => {
                let what = format!("{} lacks `{name}`", self.title);
                self.refuse(name, what, &format!("add a line such as {name} = {example}"))
            }
            None => Ok(()),
        }
    }

    /// Checks a value, and all within it. `name` is the key's own, unless the user has named an entry.
    fn check_value(&self, name: &str, key: &Key, value: &Value) -> Result<()> {
        let name_shown = shown(name);
        // Linux would end a word at a zero.
        let text = value.as_str().filter(|text| !text.contains('\0'));
        let expected = match (key.form, text, value) {
            (Form::Name, Some(text), _) => return self.check_name(name, text),
            (Form::Word(words), Some(text), _) if !words.contains(&text) => {
                let what = format!("there is no {name} \"{}\"", shown(text));
                return self.refuse(name, what, &format!("write {}", join_with_or(words)));
            }
            (
                Form::Text | Form::Word(_) | Form::Pattern | Form::TextOr(_) | Form::Variable | Form::Content,
                Some(_),
                _,
            )
            | (Form::Variable, _, Value::Integer(_) | Value::Boolean(_))
            | (Form::Flag, _, Value::Boolean(_)) => return Ok(()),
            // TOML takes `files.app.conf` for a table `app`.
            (Form::Content, _, Value::Table(_)) => {
                let what = format!("the file \"{name_shown}\" has a table in place of a text");
                return self.refuse(name, what, "put a path with a dot in quotes, as in files.\"app.conf\"");
            }
            (Form::Text | Form::Word(_) | Form::Name | Form::Pattern | Form::Variable | Form::Content, None, _) => {
                "a text".to_owned()
            }

            (Form::TextOr(keys), ..) => match self.find_section(name) {
                Some(section) => return section.check(),
                None => {
                    let Key { name, example, .. } = keys[0];
                    format!("a text, or a table such as {{ {name} = {example} }}")
                }
            },

            // Following the usual advice would take the process out of the test.
            (Form::Flag, _, Value::Array(_) | Value::String(_)) if name == "dependency" => {
                let remedy = "to wait for other processes, list them in `after`; `dependency = true` means that this \
                              one is not under test";
                return self.refuse(name, "`dependency` must be true or false".to_owned(), remedy);
            }
            (Form::Flag, ..) => "true or false".to_owned(),

            (Form::Count(most), _, Value::Integer(count)) if (1..=most.into()).contains(count) => return Ok(()),
            (Form::Count(most), ..) => format!("one number from 1 to {most}"),

            (Form::Nodes, _, Value::Array(nodes)) if !nodes.is_empty() && nodes.iter().all(Value::is_str) => {
                return Ok(());
            }
            (Form::Nodes, ..) => "a list of nodes".to_owned(),

            (Form::Names, _, Value::Array(names)) if names.iter().all(Value::is_str) => return Ok(()),
            (Form::Names, ..) => "a list of names".to_owned(),

            (Form::Answers, _, Value::Array(all)) if all.iter().all(|it| it.is_str() || it.is_integer()) => {
                return Ok(());
            }
            (Form::Answers, ..) => "a list of texts or numbers".to_owned(),

            (Form::Entries(_) | Form::Section(_) | Form::OfScenario(_), ..) => match self.find_section(name) {
                Some(section) => return section.check(),
                None => "a table".to_owned(),
            },
            (Form::Sections(_), ..) => return self.check_sections(name, value),
        };
        let what = format!("`{name_shown}` must be {expected}, not {}", shown(&value.to_string()));
        self.refuse(name, what, &format!("write it as in {name_shown} = {}", key.example))
    }

    fn check_sections(&self, key: &str, value: &Value) -> Result<()> {
        if !value.as_array().is_some_and(|items| items.iter().all(Value::is_table)) {
            let what = format!("`{key}` must be a list of tables");
            return self.refuse(key, what, &format!("begin each with [[{key}]], in double brackets"));
        }
        let sections = self.list_sections(key);
        if sections.len() > SECTIONS_MAX {
            let what = format!("there are {} of [[{key}]]", sections.len());
            let first_too_many = format!("{key}.{SECTIONS_MAX}");
            return self.refuse(&first_too_many, what, &format!("keep at most {SECTIONS_MAX}"));
        }
        sections.iter().try_for_each(Self::check)
    }
}

/// Returns a text such as `"a", "b" or "c"`.
fn join_with_or(words: &[&str]) -> String {
    let quoted: Vec<String> = words.iter().map(|word| format!("\"{word}\"")).collect();
    match quoted.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => quoted.concat(),
    }
}
