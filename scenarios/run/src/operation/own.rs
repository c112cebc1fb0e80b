//! A user's own command, as an [`Operation`](super::Operation) holds it, and how it is shown to people.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::sync::Arc;

/// The special keys of values that JSON cannot hold. The engine's module `workload::json` describes them.
pub const MAP: &str = "$map";
/// See [`MAP`].
pub const NUMBER: &str = "$number";
/// See [`MAP`].
pub const SOME: &str = "$some";
/// The only key of an object that has a command in its field `command`. The engine's `workload::objection` writes it.
pub const OBJECTION: &str = "$objection";

/// One of the commands of a system's own workload. `squall::workload::command` returns it as the system's type.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnCommand {
    /// The kind of command, such as `Restock`.
    pub name: Arc<str>,
    /// The whole command.
    pub json: Arc<str>,
}

impl OwnCommand {
    /// Returns what the command says beside its name, if anything, for people to read.
    // Inline, so that this crate need not optimise what only traces and messages use.
    #[inline]
    pub fn find_arguments(&self) -> Option<Value> {
        let whole = show(&self.json);
        // By default serde writes a variant as `"Name"` or `{"Name": arguments}`, and one enum may wrap another.
        let mut inner = &whole;
        while let Some(fields) = inner.as_object().filter(|fields| fields.len() == 1) {
            let (tag, arguments) = fields.iter().next()?;
            if self.is_called(tag) {
                return Some(arguments.clone());
            }
            inner = arguments;
        }
        if inner.as_str().is_some_and(|tag| self.is_called(tag)) {
            return None;
        }
        // With `#[serde(tag)]` the name is the value of a field.
        let Value::Object(mut fields) = whole else {
            return Some(whole);
        };
        let tag = fields
            .iter()
            .find(|(_, value)| value.as_str().is_some_and(|tag| self.is_called(tag)));
        if let Some(field) = tag.map(|(field, _)| field.clone()) {
            fields.remove(&field);
        }
        Some(Value::Object(fields))
    }

    /// Returns whether `tag` is the command's name in any spelling of `#[serde(rename_all)]`.
    #[inline]
    fn is_called(&self, tag: &str) -> bool {
        tag.replace(['_', '-'], "").eq_ignore_ascii_case(&self.name)
    }

    /// Returns the name and the arguments, such as `Restock {"amount":3}`.
    #[inline]
    pub fn describe(&self) -> String {
        match self.find_arguments() {
            Some(arguments) => format!("{} {arguments}", self.name),
            None => self.name.to_string(),
        }
    }
}

/// Returns the JSON of a command or a reply as a value for people to read, without the special keys.
#[inline]
pub fn show(json: &str) -> Value {
    serde_json::from_str(json).map_or_else(|_| json.into(), |value| simplify(&value))
}

#[inline]
fn simplify(value: &Value) -> Value {
    let fields = match value {
        Value::Object(fields) => fields,
        Value::Array(items) => return items.iter().map(simplify).collect(),
        _ => return value.clone(),
    };
    let mut simple = Map::new();
    for (key, inner) in fields {
        match (key.as_str(), inner) {
            (NUMBER, _) => return inner.clone(),
            (OBJECTION, _) => return simplify(&inner["command"]),
            (SOME, _) => _ = simple.insert("Some".to_owned(), simplify(inner)),
            (MAP, Value::Array(pairs)) => {
                for pair in pairs {
                    let key = simplify(&pair[0]);
                    let key = key.as_str().map_or_else(|| key.to_string(), str::to_owned);
                    simple.insert(key, simplify(&pair[1]));
                }
            }
            _ => _ = simple.insert(key.clone(), simplify(inner)),
        }
    }
    Value::Object(simple)
}
