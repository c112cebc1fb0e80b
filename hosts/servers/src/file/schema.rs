//! Makes the JSON Schema of system files from `keys`, and from the schema of scenarios for the sections of those.
//!
//! It has what an editor can check: keys, types and ranges. Only `read` knows whether a program is installed, or
//! whether two keys contradict each other.

use super::keys::{Form, Key, NAME_BYTES_MAX, RESERVED, SCHEMA, SECTIONS_MAX, TOP};
use serde_json::{Map, Value, json};
use squall_scenario::scenario::{self, KnownNames};

/// Returns the schema. `known` has the settings of `[system]`.
pub(crate) fn json_schema(known: &KnownNames) -> Value {
    let mut schema = describe_table(TOP, &describe_scenario(known));
    schema["$schema"] = "https://json-schema.org/draft/2020-12/schema".into();
    schema["title"] = SCHEMA.into();
    schema
}

/// Returns the schema of each section of a scenario, as far as a system file may set it.
fn describe_scenario(known: &KnownNames) -> Value {
    let mut sections = scenario::json_schema(known)["properties"].take();
    for mut key in scenario::keys(known) {
        let Some((section, name)) = key.path.split_once('.') else {
            continue;
        };
        let Some(Value::Object(properties)) = sections[section].get_mut("properties") else {
            continue;
        };
        if RESERVED.contains(&key.path.as_str()) {
            properties.remove(name);
        } else if section != "system"
            && let Some(property) = properties.get_mut(name)
        {
            // The default of the format would mislead, since the built-in scenarios are fitted to the file.
            key.default.clear();
            property["description"] = key.described().into();
        }
    }
    sections
}

fn describe_table(keys: &[Key], of_scenario: &Value) -> Value {
    let mut properties = Map::new();
    for key in keys {
        properties.insert(key.name.to_owned(), describe_key(key, of_scenario));
    }
    let required = keys.iter().filter(|key| key.is_required && key.unless.is_none());
    let required: Vec<&str> = required.map(|key| key.name).collect();
    let mut table =
        json!({ "type": "object", "additionalProperties": false, "properties": properties, "required": required });
    if let Some((name, other)) = keys.iter().find_map(|key| Some((key.name, key.unless?))) {
        table["anyOf"] = json!([{ "required": [name] }, { "required": [other] }]);
    }
    table
}

fn describe_key(key: &Key, of_scenario: &Value) -> Value {
    let mut schema = match key.form {
        Form::Text | Form::Pattern | Form::Content => json!({ "type": "string" }),
        Form::TextOr(keys) => json!({ "anyOf": [{ "type": "string" }, describe_table(keys, of_scenario)] }),
        Form::Word(words) => json!({ "enum": words }),
        Form::Name => {
            json!({ "type": "string", "pattern": "^[A-Za-z][A-Za-z0-9_-]*$", "maxLength": NAME_BYTES_MAX })
        }
        Form::Variable => json!({ "type": ["string", "integer", "boolean"] }),
        Form::Flag => json!({ "type": "boolean", "default": false }),
        Form::Count(most) => json!({ "type": "integer", "minimum": 1, "maximum": most, "default": 1 }),
        Form::Nodes => {
            json!({ "type": "array", "minItems": 1, "items": { "type": "string", "pattern": "^n(0|[1-9][0-9]*)$" } })
        }
        Form::Names => json!({ "type": "array", "items": { "type": "string" } }),
        Form::Answers => json!({ "type": "array", "items": { "type": ["string", "integer"] } }),
        Form::Entries(each) => json!({ "type": "object", "additionalProperties": describe_key(each, of_scenario) }),
        Form::Section(keys) => describe_table(keys, of_scenario),
        Form::Sections(keys) => {
            json!({ "type": "array", "maxItems": SECTIONS_MAX, "items": describe_table(keys, of_scenario) })
        }
        Form::OfScenario(narrower) => {
            let mut section = of_scenario[key.name].clone();
            for key in narrower {
                section["properties"][key.name] = describe_key(key, of_scenario);
            }
            section
        }
    };
    schema["description"] = match key.form {
        Form::Pattern => format!("a regular expression for {}", key.about).into(),
        _ => key.about.into(),
    };
    schema
}
