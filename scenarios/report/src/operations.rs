//! Describes history operations for `squall list operations` and `squall schema history`. The data comes from the
//! checker's own table, plus a valid example line for each operation.

use checker::history::{History, OpInfo, OperationId, OwnedValue};
use checker::internal::history::OPERATIONS;
use checker::internal::models::{MODELS, Visitor, visit};
use checker::models::Model;
use serde_json::{Map, Value, json};

/// The documentation of one operation.
pub struct OperationDoc {
    /// The operation's row in the checker's table.
    pub info: &'static OpInfo,
    /// The models that support the operation.
    pub models: Vec<&'static str>,
    /// An example history line, including the response.
    pub example: String,
}

/// All operations, in the order of the checker's table.
pub fn all() -> Vec<OperationDoc> {
    let doc = |info: &'static OpInfo| {
        let example = example(info);
        OperationDoc {
            info,
            models: supporting_models(info),
            example,
        }
    };
    OPERATIONS.iter().map(doc).collect()
}

impl OperationDoc {
    /// Describes the arguments and possible responses in one line.
    pub fn about(&self) -> String {
        let takes = match self.info.arguments {
            [] => String::new(),
            several => format!("takes {}; ", several.join(", ")),
        };
        let answers = [
            (self.info.answers_value, "a value (`output`)"),
            (self.info.answers_done, "yes or no (`ok`)"),
            (self.info.answers_ok, "an acknowledgement"),
        ];
        let answers: Vec<&str> = answers
            .iter()
            .filter(|(may, _)| *may)
            .map(|(_, answer)| *answer)
            .collect();
        format!(
            "{takes}answered with {}; models: {}",
            answers.join(" or "),
            self.models.join(", ")
        )
    }
}

/// Returns an example JSON line for this operation.
fn example(info: &OpInfo) -> String {
    let output = match info.name {
        "txn" | "fetch" => json!(["a"]),
        "append" => json!(0),
        "acquire" | "pop-min" => json!(1),
        _ => json!("a"),
    };
    answered(info, &output)
}

/// Returns a JSON line for this operation, with `output` as its response if it returns a value.
fn answered(info: &OpInfo, output: &Value) -> String {
    let argument = |name: &str| match (info.name, name) {
        ("txn", _) => json!([["r", 1]]),
        ("transfer", _) => json!(["a", "b", 5]),
        ("reserve", _) => json!(["s", "a", "b", 5]),
        ("confirm" | "cancel", _) => json!("s"),
        ("release" | "guard", _) => json!(1),
        ("fetch", _) => json!(0),
        ("add" | "insert", _) => json!(2),
        ("transition", "from") => json!("placed"),
        ("transition", _) => json!("paid"),
        ("cas", "from") => json!("a"),
        (_, _) => json!("b"),
    };
    let mut line = Map::from_iter([
        ("client".to_owned(), json!(0)),
        ("op".to_owned(), info.name.into()),
        ("key".to_owned(), "x".into()),
    ]);
    line.extend(info.arguments.iter().map(|name| ((*name).to_owned(), argument(name))));
    if info.answers_ok {
        // The return time is the whole response.
    } else if info.answers_value {
        line.insert("output".to_owned(), output.clone());
    } else {
        line.insert("ok".to_owned(), true.into());
    }
    line.extend([("call".to_owned(), json!(1)), ("return".to_owned(), json!(2))]);
    Value::from(line).to_string()
}

/// Returns the models that support an operation. Several outputs are tried because, for example, a bank read returns a
/// different type than a counter read.
fn supporting_models(info: &OpInfo) -> Vec<&'static str> {
    let outputs = [json!("a"), json!(1), json!(["a"]), json!([["a", 9], ["b", 9]])];
    let lines = outputs.iter().map(|output| answered(info, output));
    let histories: Vec<History> = lines.filter_map(|line| History::read(line.as_bytes()).ok()).collect();
    let accounts = || {
        let account = |name: &str| OwnedValue::List(vec![OwnedValue::Text(name.to_owned()), OwnedValue::Integer(9)]);
        OwnedValue::List(vec![account("a"), account("b")])
    };
    let knows = |name: &str| {
        let initial = (name == "bank").then(accounts);
        let knows = |history| visit(name, initial.as_ref(), Knows(history)).is_ok_and(|knows| knows);
        histories.iter().any(knows)
    };
    MODELS
        .iter()
        .map(|model| model.name)
        .filter(|name| knows(name))
        .collect()
}

struct Knows<'h>(&'h History);

impl Visitor for Knows<'_> {
    type Output = bool;

    fn visit<M: Model>(self, model: &M) -> bool {
        let all: Vec<OperationId> = self.0.ids().collect();
        model.compile(self.0, &all, &|_| false).is_ok()
    }
}

/// The JSON Schema of each line of a history in JSON Lines.
pub fn json_schema() -> Value {
    let value = || json!({ "$ref": "#/$defs/value" });
    let time = |about: &str| json!({ "type": "integer", "minimum": 0, "description": about });
    let of = |doc: OperationDoc| {
        let arguments: Map<String, Value> = doc
            .info
            .arguments
            .iter()
            .map(|name| ((*name).to_owned(), value()))
            .collect();
        let mut then = json!({ "description": doc.about(), "properties": arguments, "required": doc.info.arguments });
        let answers = [("output", doc.info.answers_value), ("ok", doc.info.answers_done)];
        for (name, _) in answers.into_iter().filter(|(_, may)| !may) {
            then["properties"][name] = false.into();
        }
        then["examples"] = json!([serde_json::from_str::<Value>(&doc.example).unwrap_or_default()]);
        json!({ "if": { "properties": { "op": { "const": doc.info.name } } }, "then": then })
    };
    let names: Vec<&str> = OPERATIONS.iter().map(|info| info.name).collect();
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "One line of a history: one operation of one client",
        "description": "JSON Lines, one operation on each line, in any order. A client has one operation in flight at a time.",
        "type": "object",
        "required": ["client", "op", "key", "call", "return"],
        "properties": {
            "client": { "type": "integer", "minimum": 0, "description": "A number that identifies the client." },
            "op": { "enum": names },
            "key": { "$ref": "#/$defs/value", "description": "The object operated on. Objects are checked \
             independently." },
            "output": { "$ref": "#/$defs/value", "description": "The response, if it is a value." },
            "ok": { "type": "boolean", "description": "The response, if it is yes or no. A rejected operation has no effect." },
            "call": time("The invocation time."),
            "return": {
                "anyOf": [{ "type": "integer", "minimum": 0 }, { "type": "null" }],
                "description": "The response time; null for an unknown outcome, which has no `output` or `ok`.",
            },
        },
        "allOf": all().into_iter().map(of).collect::<Vec<_>>(),
        "$defs": {
            "value": {
                "description": "Any JSON value. An object stands for the list of its entries.",
                "anyOf": [
                    { "type": ["null", "boolean", "number", "string"] },
                    { "type": "object", "additionalProperties": { "$ref": "#/$defs/value" } },
                    { "type": "array", "items": { "$ref": "#/$defs/value" } },
                ],
            },
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_operation_has_a_line_that_the_checker_reads_and_a_model_that_knows_it() {
        for doc in all() {
            let read = History::read(doc.example.as_bytes());
            assert!(read.is_ok(), "{}: {:?}", doc.example, read.err());
            assert!(!doc.models.is_empty(), "{}", doc.example);
        }
        let models = |name: &str| all().into_iter().find(|doc| doc.info.name == name).unwrap().models;
        assert_eq!(models("dequeue"), ["queue"]);
        assert!(
            models("cas").contains(&"cas-register") && !models("cas").contains(&"register"),
            "{:?}",
            models("cas")
        );
        assert!(models("read").len() > 5, "{:?}", models("read"));
    }
}
