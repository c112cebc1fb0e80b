//! The format as data: every key with its type, bounds and default, discovered by instrumenting the reader.
//!
//! The strict reader is the single source of truth for keys. [`keys`] runs it on documents that contain every section
//! and fault kind, and records each access through `section.rs`. The result is therefore exactly the set of keys that
//! are read. [`json_schema`] renders it as a JSON Schema (draft 2020-12) for editors.

use super::error::Problem;
use super::quantity::Family;
use super::read::document::{self, TomlEntry, TomlNode, TomlTable, TomlValue};
use super::{KnownNames, SCHEMA, descriptions, read};
use serde_json::{Map, Value, json};
use std::cell::RefCell;
use std::rc::Rc;

/// Collects the keys that the reader asks for.
pub(super) type KeyRecorder = Rc<RefCell<Vec<SchemaKey>>>;

/// One key of the format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaKey {
    /// The dotted path, such as `cluster.nodes`. Fault keys start with `fault.KIND.`.
    pub path: String,
    /// The type and bounds of the value.
    pub form: Form,
    /// The default, as a value or in words; empty if there is none.
    pub default: String,
    /// Whether the value may be a list from which each seed draws one element.
    pub is_choice: bool,
    /// What the key means. For a fault's `kind`, what that fault does.
    pub about: &'static str,
}

/// The type of a value, with inclusive bounds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Form {
    /// Any string.
    Text,
    /// One of these words.
    Word(Vec<&'static str>),
    /// One of the listed words, or a free-form string like the given example.
    WordOr(Vec<&'static str>, &'static str),
    /// A list of names.
    Names,
    /// A list of names, each alone or with its rate.
    Expected,
    /// A share of the runs, or "off".
    Rate,
    /// `true` or `false`.
    Flag,
    /// A whole number.
    Count {
        /// The inclusive lower bound.
        min: u32,
        /// The inclusive upper bound.
        max: u32,
    },
    /// A number with a unit, or a range of two.
    Quantity {
        /// The accepted units, smallest first.
        units: Vec<&'static str>,
        /// The lower bound, with its unit.
        min: String,
        /// The upper bound, with its unit.
        max: String,
        /// Whether a range is accepted as well as a single value.
        is_range: bool,
        /// Whether "off" is accepted.
        or_off: bool,
    },
}

impl Form {
    pub(super) fn quantity(family: &'static Family, min: String, max: String) -> Self {
        Self::Quantity {
            units: family.unit_spellings(),
            min,
            max,
            is_range: false,
            or_off: false,
        }
    }

    /// Describes the accepted values, such as "1us to 1h, or a range A..B".
    pub fn described(&self) -> String {
        match self {
            Self::Text => "a string".to_owned(),
            Self::Word(words) => words.join(" | "),
            Self::WordOr(words, example) => format!("{} | {example:?}", words.join(" | ")),
            Self::Names => "a list of names".to_owned(),
            Self::Expected => "a list of names, or of { name = ..., rate = \"1/50\" }".to_owned(),
            Self::Rate => "a share of the runs such as \"1/50\" or \"2%\", or \"off\"".to_owned(),
            Self::Flag => "true | false".to_owned(),
            Self::Count { min, max } => format!("{min} to {max}"),
            Self::Quantity {
                min,
                max,
                is_range,
                or_off,
                ..
            } => {
                let range = if *is_range { ", or a range A..B" } else { "" };
                let off = if *or_off { ", or \"off\"" } else { "" };
                format!("{min} to {max}{range}{off}")
            }
        }
    }

    #[inline]
    fn schema(&self) -> Value {
        match self {
            Self::Text => json!({ "type": "string" }),
            Self::Word(words) => json!({ "enum": words }),
            Self::WordOr(words, example) => {
                json!({ "type": "string", "description": self.described(), "examples": words.iter().chain([example]).collect::<Vec<_>>() })
            }
            Self::Names => json!({ "type": "array", "items": { "type": "string" }, "uniqueItems": true }),
            Self::Expected => {
                let with_rate = json!({
                    "type": "object",
                    "additionalProperties": false,
                    "required": ["name"],
                    "properties": { "name": { "type": "string" }, "rate": rate_schema("") },
                });
                json!({ "type": "array", "items": { "anyOf": [{ "type": "string" }, with_rate] } })
            }
            Self::Rate => rate_schema("|off"),
            Self::Flag => json!({ "type": "boolean" }),
            Self::Count { min, max } => json!({ "type": "integer", "minimum": min, "maximum": max }),
            Self::Quantity {
                units,
                is_range,
                or_off,
                ..
            } => {
                let one = format!(" *-?[0-9]+(\\.[0-9]+)? *({}) *", units.join("|"));
                let range = if *is_range {
                    format!("(\\.\\.{one})?")
                } else {
                    String::new()
                };
                let off = if *or_off { "|off" } else { "" };
                json!({ "type": "string", "pattern": format!("^({one}{range}{off})$"), "description": self.described() })
            }
        }
    }
}

#[inline]
fn rate_schema(otherwise: &str) -> Value {
    json!({ "type": "string", "pattern": format!("^( *[0-9]+ */ *[0-9]+ *| *[0-9]+(\\.[0-9]+)? *(ppm|%) *{otherwise})$") })
}

impl SchemaKey {
    /// Describes the key in full: its meaning, the accepted values and the default.
    pub fn described(&self) -> String {
        let mut parts = vec![self.about.to_owned()];
        if self.form != Form::Text {
            parts.push(self.form.described());
        }
        if !self.default.is_empty() {
            parts.push(format!("default {}", self.default));
        }
        parts.join("; ")
    }

    /// Returns the kind of fault and the key's name within it, if this is a key of `[[fault]]`.
    pub fn of_fault(&self) -> Option<(&str, &str)> {
        self.path.strip_prefix("fault.")?.split_once('.')
    }

    /// Adds what the reader does not record: the meaning, and a default that is not a constant.
    fn documented(mut self, known: &KnownNames) -> Self {
        self.about = descriptions::sentence(&self.path).unwrap_or_default();
        if let Some(default) = descriptions::default(&self.path) {
            default.clone_into(&mut self.default);
        }
        for setting in known.settings {
            if self.path == setting.path() {
                self.about = setting.about;
            } else if self.path.strip_prefix(OF_NODE) == Some(setting.name) {
                self.about = setting.about;
                self.default = format!("as `{}`", setting.path());
            }
        }
        self
    }

    fn schema(&self) -> Value {
        let mut schema = match self.form.schema() {
            one if self.is_choice => json!({ "anyOf": [one, { "type": "array", "items": one, "minItems": 1 }] }),
            one => one,
        };
        schema["description"] = self.described().into();
        schema
    }
}

/// Every key, in the order in which they are read.
pub fn keys(known: &KnownNames) -> Vec<SchemaKey> {
    let record = KeyRecorder::default();
    let sections = "[system]\n[cluster]\n[time]\n[network]\n[disk]\n[budget]\n[clock]\n[workload]\nmix = { read = 1 }\n[operator]\n\
                    mix = { transfer = 1 }\n[recovery]\n[swarm]\n[expect]\n";
    let head = format!("schema = \"{SCHEMA}\"\nname = \"all\"\n");
    observe(&format!("{head}{sections}"), known, &record);
    let of_node = KeyRecorder::default();
    observe(&format!("{head}[[node]]\nnodes = [\"n0\"]\n"), known, &of_node);
    renamed(&of_node, "node.0.", OF_NODE, &record);
    for want in [
        "add = \"n1\"",
        "add_learner = \"n1\"",
        "remove = \"n1\"",
        "members = [\"n0\"]",
        "transfer = \"n1\"",
        "campaign = \"n1\"",
    ] {
        scripted(want, &head, known, &record);
    }
    for kind in read::fault::kind_names() {
        fault(kind, &head, known, &record);
    }
    let mut keys: Vec<SchemaKey> = Vec::new();
    for key in record.borrow().iter() {
        if keys.iter().all(|known| known.path != key.path) {
            keys.push(key.clone().documented(known));
        }
    }
    keys
}

/// The path prefix for the keys of a scripted command.
const SCRIPTED: &str = "operator.N.";

/// The path prefix for the keys of `[[node]]`.
const OF_NODE: &str = "node.N.";

/// Records the keys of an `[[operator]]` with a scripted command.
fn scripted(want: &str, head: &str, known: &KnownNames, record: &KeyRecorder) {
    let of_order = KeyRecorder::default();
    observe(&format!("{head}[[operator]]\nat = \"1s\"\n{want}\n"), known, &of_order);
    renamed(&of_order, "operator.0.", SCRIPTED, record);
}

/// Moves the keys with prefix `from` out of `noted` and into `record`, changing the prefix to `to`.
fn renamed(noted: &KeyRecorder, from: &str, to: &str, record: &KeyRecorder) {
    let renamed = noted.take().into_iter().filter_map(|key| {
        let path = format!("{to}{}", key.path.strip_prefix(from)?);
        Some(SchemaKey { path, ..key })
    });
    record.borrow_mut().extend(renamed);
}

/// Records the keys of a fault kind under each type of schedule. Required keys are filled in from the examples in the
/// reader's errors.
fn fault(kind: &str, head: &str, known: &KnownNames, record: &KeyRecorder) {
    for strikes in ["at = \"1s\"", "every = \"1s\"", "when = \"leader-elected\""] {
        let mut text = format!("{head}[[fault]]\nkind = \"{kind}\"\n{strikes}\n");
        if kind == "wipe" {
            // The default identity needs a spare, without which the reader stops before the last keys.
            text.push_str("identity = \"old\"\n");
        }
        let of_kind = KeyRecorder::default();
        while let Some(Problem::Missing { example, .. }) = observe(&text, known, &of_kind) {
            let line = example.split(", ").next().unwrap_or(example);
            text.push_str(line);
            text.push('\n');
        }
        renamed(&of_kind, "fault.0.", &format!("fault.{kind}."), record);
    }
}

/// Reads `text` while recording keys, and returns the problem found, if any.
fn observe(text: &str, known: &KnownNames, record: &KeyRecorder) -> Option<Problem> {
    let mut table = document::read(text).expect("it is written here");
    watch(&mut table, record);
    read::scenario(&table, known).err().map(|error| *error.problem)
}

fn watch(table: &mut TomlTable, record: &KeyRecorder) {
    table.record = Some(Rc::clone(record));
    for TomlEntry { node, .. } in &mut table.entries {
        watch_node(node, record);
    }
}

fn watch_node(node: &mut TomlNode, record: &KeyRecorder) {
    match &mut node.value {
        TomlValue::Table(table) => watch(table, record),
        TomlValue::List(items) => items.iter_mut().for_each(|item| watch_node(item, record)),
        _ => {}
    }
}

/// The format as a JSON Schema.
// Inline, with its helpers, so that only a program that prints the schema compiles this code.
#[inline]
pub fn json_schema(known: &KnownNames) -> Value {
    let keys = keys(known);
    let mut top = object(&keys, "");
    let properties = top["properties"].as_object_mut().expect("made as an object");
    properties["schema"]["const"] = SCHEMA.into();
    let sections = [
        "system", "cluster", "time", "network", "disk", "budget", "clock", "workload", "operator", "recovery", "swarm",
        "expect",
    ];
    for section in sections {
        properties.insert(section.to_owned(), section_schema(&keys, section));
    }
    let mut order = object(&keys, SCRIPTED);
    order["required"] = json!(["at"]);
    let at_random = properties["operator"].clone();
    let several = json!({ "type": "array", "items": { "anyOf": [order, at_random] } });
    properties.insert("operator".to_owned(), json!({ "anyOf": [at_random, several] }));
    let mut node = object(&keys, OF_NODE);
    node["required"] = json!(["nodes"]);
    properties.insert("node".to_owned(), json!({ "type": "array", "items": node }));
    let kinds: Vec<Value> = read::fault::kind_names()
        .map(|kind| {
            let mut schema = object(&keys, &format!("fault.{kind}."));
            let about = descriptions::sentence(&format!("fault.{kind}.kind"));
            schema["properties"]["kind"] = json!({ "const": kind, "description": about });
            schema["required"] = json!(["kind"]);
            schema
        })
        .collect();
    properties.insert(
        "fault".to_owned(),
        json!({ "type": "array", "items": { "anyOf": kinds } }),
    );
    top["$schema"] = "https://json-schema.org/draft/2020-12/schema".into();
    top["title"] = SCHEMA.into();
    top["required"] = json!(["schema", "name"]);
    top
}

#[inline]
fn section_schema(keys: &[SchemaKey], section: &str) -> Value {
    let prefix = format!("{section}.");
    let mut schema = object(keys, &prefix);
    let nested: Vec<&str> = keys
        .iter()
        .filter(|key| !key.path.starts_with(SCRIPTED))
        .filter_map(|key| key.path.strip_prefix(&prefix)?.split_once('.'))
        .map(|(nested, _)| nested)
        .collect();
    for nested in nested {
        schema["properties"][nested] = object(keys, &format!("{prefix}{nested}."));
    }
    schema
}

/// Builds an object schema from the keys directly under `prefix`.
#[inline]
fn object(keys: &[SchemaKey], prefix: &str) -> Value {
    let own = keys.iter().filter_map(|key| {
        let name = key.path.strip_prefix(prefix)?;
        (!name.contains('.')).then(|| (name.to_owned(), key.schema()))
    });
    let properties: Map<String, Value> = own.collect();
    json!({ "type": "object", "additionalProperties": false, "properties": properties })
}
