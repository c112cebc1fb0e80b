//! The JSON Schema describes what the reader accepts.

use raft_kv::builtin;
use serde_json::Value;
use squall_scenario::scenario::*;

/// Checks a value against the few keywords that our schemas use. This is not a general validator.
fn fits(schema: &Value, value: &Value) -> bool {
    if let Some(options) = schema.get("anyOf").and_then(Value::as_array) {
        return options.iter().any(|option| fits(option, value));
    }
    if let Some(only) = schema.get("const") {
        return only == value;
    }
    if let Some(words) = schema.get("enum").and_then(Value::as_array) {
        return words.contains(value);
    }
    match (schema["type"].as_str(), value) {
        (Some("object"), Value::Object(fields)) => {
            let of = |name: &str| schema["properties"].get(name);
            fields
                .iter()
                .all(|(name, field)| of(name).is_some_and(|schema| fits(schema, field)))
        }
        (Some("array"), Value::Array(items)) => items.iter().all(|item| fits(&schema["items"], item)),
        (Some("integer"), Value::Number(number)) => {
            let within =
                |number: i64| Some(number) >= schema["minimum"].as_i64() && Some(number) <= schema["maximum"].as_i64();
            number.as_i64().is_some_and(within)
        }
        (Some("string"), Value::String(_)) | (Some("boolean"), Value::Bool(_)) => true,
        _ => false,
    }
}

fn document(text: &str) -> Value {
    serde_json::to_value(toml::from_str::<toml::Table>(text).unwrap()).unwrap()
}

#[test]
fn every_built_in_scenario_fits_the_schema_and_a_stray_key_does_not() {
    let schema = json_schema(&raft_kv::known());
    for builtin in builtin() {
        let mut value = document(builtin.text);
        assert!(fits(&schema, &value), "{}", builtin.name);
        value["cluster"]["colour"] = "red".into();
        assert!(!fits(&schema, &value), "{}", builtin.name);
    }
}

#[test]
fn every_key_that_is_written_is_in_the_schema() {
    let schema = json_schema(&raft_kv::known());
    for builtin in builtin() {
        let scenario = parse(builtin.name, builtin.text, &[], &raft_kv::known()).unwrap();
        assert!(fits(&schema, &document(&scenario.to_toml())), "{}", builtin.name);
    }
}

#[test]
fn a_key_says_its_form_its_bounds_and_its_default() {
    let keys = keys(&raft_kv::known());
    let key = |path: &str| {
        keys.iter()
            .find(|key| key.path == path)
            .unwrap_or_else(|| panic!("no {path}"))
    };
    let nodes = key("cluster.nodes");
    assert_eq!(
        (&nodes.form, nodes.default.as_str(), nodes.is_choice),
        (&Form::Count { min: 1, max: 64 }, "3", true)
    );
    assert_eq!(key("network.loss").form.described(), "0% to 100%");
    assert_eq!(key("fault.crash.for").form.described(), "1us to 1h, or a range A..B");
    assert_eq!(key("fault.crash.limit").default, "10");
    assert_eq!(key("fault.crash.for").default, "");
    assert_eq!(key("fault.wipe.fires").form, Form::Rate);
    assert_eq!(key("node.N.pre_vote").default, "as `cluster.pre_vote`");
    assert_eq!(key("fault.clock-drift.drift").form.described(), "1ppm to 10%");
}
