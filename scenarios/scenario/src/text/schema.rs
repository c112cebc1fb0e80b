//! The format as data: [`keys`] collects the description of every declared key, and [`json_schema`] renders them as a
//! JSON Schema (draft 2020-12) for editors.

use crate::keys::blank::blank_scenario;
use crate::keys::fault::describe_fault;
use crate::keys::form::{Form, SchemaKey};
use crate::keys::operator::{describe_commands, describe_operator};
use crate::keys::pass::{Described, Keys};
use crate::keys::sections::{BUDGET, CLOCK, CLUSTER, DISK, EXPECT, NETWORK, RECOVERY, SWARM, TIME, WORKLOAD};
use crate::keys::system::{declare_nodes, declare_setting, declare_system_name};
use crate::keys::top::declare_top;
use crate::spec::fault::FaultKind;
use crate::spec::known::KnownNames;
use crate::spec::limits::SCHEMA;
use crate::spec::scenario::Scenario;
use crate::spec::setting::Setting;
use serde_json::{Map, Value, json};

impl Form {
    #[inline]
    fn schema(&self) -> Value {
        match self {
            Self::Text => json!({ "type": "string" }),
            Self::Word(words) => {
                let mut values = Vec::from_iter(words.iter().map(|word| Value::from(*word)));
                values.extend(
                    words
                        .iter()
                        .filter_map(|word| word.parse::<u32>().ok().map(Value::from)),
                );
                json!({ "enum": values })
            }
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
            Self::FlagOr(words) => json!({ "anyOf": [{ "type": "boolean" }, { "enum": words }] }),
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
    let blank = &mut blank_scenario(known);
    let mut all = Keys::describe("", &mut |keys| declare_top(keys, blank));
    all.extend(Keys::describe("system.", &mut |keys| {
        declare_system_name(keys, &mut blank.known)
    }));
    for setting in known.settings {
        let prefix = if setting.is_in_cluster() { "cluster." } else { "system." };
        all.push(describe_setting(prefix, setting));
    }
    for section in &[&CLUSTER, &NETWORK, &DISK, &TIME] {
        all.extend(section.describe(blank));
    }
    all.extend(describe_operator());
    for section in &[&EXPECT, &BUDGET, &CLOCK, &WORKLOAD, &RECOVERY, &SWARM] {
        all.extend(section.describe(blank));
    }
    all.extend(describe_node(blank));
    all.extend(describe_commands(SCRIPTED, &blank.cluster));
    for kind in FaultKind::ALL {
        all.extend(describe_fault(kind, blank));
    }

    let mut distinct: Vec<SchemaKey> = Vec::new();
    for (_, key) in all {
        if distinct.iter().all(|earlier| earlier.path != key.path) {
            distinct.push(key);
        }
    }
    distinct
}

fn describe_setting(prefix: &str, setting: &Setting) -> Described {
    let mut described = Keys::describe(prefix, &mut |keys| {
        declare_setting(keys, setting, setting.default()).map(drop)
    });
    described.remove(0)
}

/// Describes the keys of `[[node]]`.
fn describe_node(scenario: &Scenario) -> Vec<Described> {
    let mut all = Keys::describe(OF_NODE, &mut |keys| declare_nodes(keys, &mut Vec::new(), scenario));
    for setting in scenario.known.settings {
        if !setting.is_cluster_wide() {
            let (name, mut key) = describe_setting(OF_NODE, setting);
            key.default = format!("as `{}`", setting.path());
            all.push((name, key));
        }
    }
    all
}

/// The path prefix for the keys of a scripted command.
const SCRIPTED: &str = "operator.N.";

/// The path prefix for the keys of `[[node]]`.
const OF_NODE: &str = "node.N.";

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
    let kinds: Vec<Value> = FaultKind::ALL
        .iter()
        .map(|described| {
            let kind = described.name();
            let about = described.describe().summary;
            let mut schema = object(&keys, &format!("fault.{kind}."));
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
