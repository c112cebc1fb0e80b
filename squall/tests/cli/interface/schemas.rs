//! Facts from `squall schema`: each field by its place in a document, so the names of definitions do not matter.

use super::{Facts, start};
use serde_json::Value;
use std::path::Path;

const FORMATS: [&str; 7] = [
    "scenario", "capsule", "trace", "history", "results", "journal", "verdict",
];

pub fn observe(binary: &Path) -> Facts {
    let mut facts = Facts::default();
    for format in FORMATS {
        let output = start(binary).args(["schema", format]).output();
        let root = crate::Called::from(output.expect("the binary starts")).json();
        let mut walk = Walk {
            root: &root,
            entered: Vec::new(),
            facts: &mut facts,
        };
        walk.visit(&root, "schema", format);
    }
    facts
}

struct Walk<'a> {
    root: &'a Value,
    /// The definitions on the way from the root, since one may contain itself.
    entered: Vec<&'a str>,
    facts: &'a mut Facts,
}

impl<'a> Walk<'a> {
    /// Notes what `schema` says of `field` in the object at `parent`, and of everything inside it.
    fn visit(&mut self, schema: &'a Value, parent: &str, field: &str) {
        if let Some(reference) = schema["$ref"]
            .as_str()
            .filter(|reference| !self.entered.contains(reference))
        {
            let definition = self.root.pointer(reference.trim_start_matches('#'));
            self.entered.push(reference);
            self.visit(definition.expect("a schema defines what it refers to"), parent, field);
            self.entered.pop();
        }
        for kind in list(&schema["type"]).iter().filter_map(Value::as_str) {
            self.facts.add(parent, &format!("{field}:{kind}"));
        }
        for value in list(&schema["enum"]).iter().chain(list(&schema["const"])) {
            self.facts.add(parent, &format!("{field}={value}").replace('"', ""));
        }
        for key in ["allOf", "anyOf", "oneOf", "if", "then", "else"] {
            list(&schema[key])
                .iter()
                .for_each(|part| self.visit(part, parent, field));
        }
        for (key, mark) in [("items", "[]"), ("prefixItems", "[]"), ("additionalProperties", "{}")] {
            let parts = list(&schema[key]).iter();
            parts.for_each(|part| self.visit(part, parent, &format!("{field}{mark}")));
        }
        let here = format!("{parent}.{field}");
        for (name, part) in schema["properties"].as_object().into_iter().flatten() {
            self.visit(part, &here, name);
            // A field may allow any value.
            if !self.facts.has(&here, name) {
                self.facts.add(&here, name);
            }
        }
    }
}

/// JSON Schema has one value or an array in many places.
fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        one => std::slice::from_ref(one),
    }
}
