//! The form of a trace as a JSON Schema of its lines.
//!
//! Owns what the world's own events say, as a table; the vocabulary's is beside its declaration in [`super::events`].

use super::events::{self, VOCABULARY};
use super::format::SCHEMA;
use serde_json::{Map, Value, json};

/// One sort of event of the world: its kinds, what it says, and its fields with what each says.
struct OfWorld {
    kinds: &'static [&'static str],
    about: &'static str,
    fields: &'static [(&'static str, Is, &'static str)],
}

/// What the values of a field are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Is {
    /// A number from 0 on.
    Number,
    /// A number of either sign.
    Signed,
    /// A text.
    Text,
    /// A name of a node or a client, as in `n0` and `c0`.
    Place,
    /// Such names.
    Places,
    /// Yes or no.
    Flag,
    /// Whatever it is.
    Anything,
}

use Is::{Anything, Flag, Number, Place, Places, Signed, Text};

const FROM: (&str, Is, &str) = ("from", Place, "Who sent it.");
const TO: (&str, Is, &str) = ("to", Place, "Who was to get it.");
const SORT: (&str, Is, &str) = ("type", Text, "Which sort of message it is.");
const MESSAGE: (&str, Is, &str) = ("message", Anything, "What it says.");
const TARGET: (&str, Is, &str) = ("target", Text, "Whom the fault was aimed at.");
const ACTION: (&str, Is, &str) = ("action", Anything, "The fault.");
const FILE: (&str, Is, &str) = ("file", Number, "The name of the file; the main one is not named.");
const TOKEN: (&str, Is, &str) = ("token", Number, "The number of the sync on this node.");
const ERROR: (&str, Is, &str) = ("error", Text, "What the disk says.");

/// The events of the world. A field may be missing where there is nothing to say.
const WORLD: &[OfWorld] = &[
    OfWorld {
        kinds: &["boot", "restart"],
        about: "A node starts, for the first time or again; the cause of a restart is what ended it before.",
        fields: &[("bytes", Number, "How much is on its disk.")],
    },
    OfWorld {
        kinds: &["send"],
        about: "A node or a client sends something; the cause is the event that it was handling.",
        fields: &[FROM, TO, SORT, MESSAGE],
    },
    OfWorld {
        kinds: &["deliver", "request", "response"],
        about: "A message of a node, a client's request or an answer to it arrives; the cause is the send.",
        fields: &[
            FROM,
            TO,
            SORT,
            MESSAGE,
            ("copy", Flag, "Whether it is a copy that the network made."),
        ],
    },
    OfWorld {
        kinds: &["duplicate"],
        about: "The network makes a copy of what was sent; the cause is the send.",
        fields: &[FROM, TO],
    },
    OfWorld {
        kinds: &["drop"],
        about: "What was sent gets lost; the cause is the send.",
        fields: &[FROM, TO, SORT, MESSAGE, ("reason", Text, "Why.")],
    },
    OfWorld {
        kinds: &["timer"],
        about: "A timer of a node or a client expires; the cause is the event that set it.",
        fields: &[("local", Number, "The time on the node's own clock, in nanoseconds.")],
    },
    OfWorld {
        kinds: &["write"],
        about: "A node writes to a file.",
        fields: &[
            ("offset", Number, "Where in the file, in bytes."),
            ("len", Number, "How many bytes."),
            FILE,
        ],
    },
    OfWorld {
        kinds: &["discard"],
        about: "A node gives up the oldest part of a file.",
        fields: &[("before", Number, "Up to here, in bytes."), FILE],
    },
    OfWorld {
        kinds: &["rename"],
        about: "A node gives one of its files another name, in the place of the file that had it; or removes it.",
        fields: &[
            ("from", Number, "The name before."),
            ("to", Anything, "The name from now on; null if it has none."),
        ],
    },
    OfWorld {
        kinds: &["renames-lost"],
        about: "A crash has undone changes of names that were not synced; the cause is the crash.",
        fields: &[("count", Number, "How many.")],
    },
    OfWorld {
        kinds: &["sync-start", "sync"],
        about: "A node asks its disk to make durable what it wrote; the disk has done so, and the cause is that asking.",
        fields: &[TOKEN, FILE],
    },
    OfWorld {
        kinds: &["sync-fails", "sync-failed"],
        about: "A sync will fail; the node is told so.",
        fields: &[TOKEN, ERROR],
    },
    OfWorld {
        kinds: &["kept", "lost", "torn"],
        about: "A crash has left an unsynced write whole, has left nothing of it, or a part; the cause is the crash.",
        fields: &[
            ("write", Number, "The number of the event that wrote it."),
            ("offset", Number, "Where in the file, in bytes."),
            ("len", Number, "How many bytes were written."),
            ("survived", Number, "How many of them are left."),
            FILE,
        ],
    },
    OfWorld {
        kinds: &["crash"],
        about: "A fault kills a node.",
        fields: &[
            ACTION,
            TARGET,
            ("restart_after", Number, "After how many nanoseconds it starts again."),
        ],
    },
    OfWorld {
        kinds: &["exit"],
        about: "A node stops of its own accord.",
        fields: &[("restart_after", Number, "After how many nanoseconds it starts again.")],
    },
    OfWorld {
        kinds: &["pause"],
        about: "A fault holds a node.",
        fields: &[ACTION, TARGET, ("resume_after", Number, "For how many nanoseconds.")],
    },
    OfWorld {
        kinds: &["resume"],
        about: "A node that was held goes on.",
        fields: &[],
    },
    OfWorld {
        kinds: &["clock"],
        about: "A fault steps a node's clock, or lets it drift otherwise.",
        fields: &[
            ACTION,
            TARGET,
            ("by", Signed, "By how many nanoseconds it is stepped."),
            (
                "ppm",
                Signed,
                "How much faster than true time it goes from here on, in millionths.",
            ),
        ],
    },
    OfWorld {
        kinds: &["cut", "hold-links", "impair-links"],
        about: "A fault cuts links, holds what is sent over them, or makes them lose, delay and queue more than usual.",
        fields: &[
            ("id", Number, "Its number, by which its end is told."),
            ACTION,
            ("from", Places, "One side."),
            ("to", Places, "The other."),
            (
                "one_way",
                Flag,
                "Whether only what goes from the one side to the other is struck.",
            ),
            (
                "by",
                Anything,
                "What is lost, added to the latency, and carried by impaired links.",
            ),
        ],
    },
    OfWorld {
        kinds: &["mend", "release", "restore"],
        about: "A cut, a hold or an impairment ends.",
        fields: &[("id", Number, "Its number.")],
    },
    OfWorld {
        kinds: &["network"],
        about: "The network loses, delays and duplicates otherwise from here on.",
        fields: &[ACTION],
    },
    OfWorld {
        kinds: &["replay-old"],
        about: "The network delivers old messages once more.",
        fields: &[ACTION, ("count", Number, "How many.")],
    },
    OfWorld {
        kinds: &["disk"],
        about: "A fault strikes a node's disk.",
        fields: &[ACTION, TARGET, ("fault", Anything, "How.")],
    },
    OfWorld {
        kinds: &["disk-mended"],
        about: "Nothing is wrong with a node's disk any more; what was damaged stays so.",
        fields: &[],
    },
    OfWorld {
        kinds: &["settings"],
        about: "A node that is down has other settings from its next start on.",
        fields: &[ACTION, TARGET],
    },
    OfWorld {
        kinds: &["work", "worked"],
        about: "A node begins a piece of its own work; it is done, and the cause is its beginning.",
        fields: &[("token", Number, "Its number on this node.")],
    },
    OfWorld {
        kinds: &["heal"],
        about: "All faults end.",
        fields: &[],
    },
    OfWorld {
        kinds: &["skip"],
        about: "A planned fault finds nobody to strike.",
        fields: &[ACTION, ("reason", Text, "Why.")],
    },
];

impl Is {
    fn form(self) -> Value {
        match self {
            Number => json!({ "type": "integer", "minimum": 0 }),
            Signed => json!({ "type": "integer" }),
            Text => json!({ "type": "string" }),
            Place => json!({ "type": "string", "pattern": "^[nc][0-9]+$" }),
            Places => json!({ "type": "array", "items": Place.form() }),
            Flag => json!({ "type": "boolean" }),
            Anything => json!({}),
        }
    }
}

/// The JSON Schema of each line of a trace: a header first, a footer last, one event on each line between. Kinds that
/// it does not name are a system's own, and mean nothing to the tools.
pub fn json_schema() -> Value {
    let world = WORLD.iter().flat_map(|sort| {
        let fields = sort
            .fields
            .iter()
            .map(|(name, is, about)| (*name, described(is.form(), about)));
        let fields: Vec<(&str, Value)> = fields.collect();
        sort.kinds
            .iter()
            .map(move |kind| of_kind(kind, sort.about, &fields, false))
    });
    let vocabulary = VOCABULARY
        .iter()
        .zip(events::fields())
        .map(|((kind, about), (_, fields))| {
            let fields = fields
                .into_iter()
                .map(|field| (field.name, described(field.form, field.about)));
            of_kind(kind, about, &fields.collect::<Vec<_>>(), true)
        });
    let kinds: Vec<Value> = world.chain(vocabulary).collect();
    let number = || Number.form();
    let text = || Text.form();
    json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": SCHEMA,
        "description": "One line of a trace: JSON Lines, a header first, a footer last, one event on each line between. Times are nanoseconds \
                        of true time unless it says otherwise; nodes and clients go by their numbers, log indices count from 1.",
        "anyOf": [{ "$ref": "#/$defs/header" }, { "$ref": "#/$defs/event" }, { "$ref": "#/$defs/footer" }],
        "$defs": {
            "header": {
                "type": "object",
                "description": "The first line: what was run.",
                "required": ["schema", "tool", "scenario", "seed", "nodes", "clients", "clock", "rng"],
                "properties": {
                    "schema": { "const": SCHEMA },
                    "tool": described(text(), "What wrote it, with its version."),
                    "scenario": described(text(), "The name of the scenario."),
                    "seed": { "type": "string", "pattern": "^0x[0-9a-f]{16}$" },
                    "nodes": number(),
                    "clients": number(),
                    "clock": { "const": "ns" },
                    "rng": described(text(), "The random generator and the derivation of its streams."),
                    "run": described(json!({}), "What it takes to run this again, in the form of whoever ran it."),
                },
            },
            "footer": {
                "type": "object",
                "description": "The last line: how it ended. A trace without one is cut short.",
                "required": ["verdict", "digest", "events", "end"],
                "properties": {
                    "verdict": described(text(), "`pass`, or the signature of the failure: property/rule."),
                    "digest": described(text(), "The digest of all that happened, in hexadecimal."),
                    "events": described(number(), "How many event lines there are."),
                    "end": described(number(), "The true time at the end."),
                    "counts": { "type": "object", "additionalProperties": number() },
                },
            },
            "event": {
                "type": "object",
                "description": "Something that happened. A kind that is not named here is a system's own.",
                "required": ["seq", "t", "kind"],
                "properties": {
                    "seq": described(number(), "Its number, ascending."),
                    "t": described(number(), "When."),
                    "node": described(number(), "The node where it happened, if it happened at one."),
                    "client": described(number(), "The client where it happened, if it happened at one."),
                    "kind": text(),
                    "cause": described(number(), "The event that made it happen, if that was an event."),
                },
                "allOf": kinds,
            },
        },
    })
}

fn described(mut form: Value, about: &str) -> Value {
    if let Some(form) = form.as_object_mut() {
        form.insert("description".to_owned(), about.into());
    }
    form
}

/// What an event of this kind says, with all of its fields if `whole`.
fn of_kind(kind: &str, about: &str, fields: &[(&str, Value)], whole: bool) -> Value {
    let properties: Map<String, Value> = fields
        .iter()
        .map(|(name, form)| ((*name).to_owned(), form.clone()))
        .collect();
    let mut then = json!({ "description": about, "properties": properties });
    if whole {
        then["required"] = fields.iter().map(|(name, _)| *name).collect::<Vec<_>>().into();
    }
    json!({ "if": { "properties": { "kind": { "const": kind } } }, "then": then })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::events::{Meaning, Stood};

    fn kinds() -> Vec<Value> {
        let schema = json_schema();
        schema["$defs"]["event"]["allOf"].as_array().expect("a list").clone()
    }

    #[test]
    fn each_kind_is_described_once() {
        let kinds = kinds();
        let mut names: Vec<&str> = kinds
            .iter()
            .filter_map(|kind| kind["if"]["properties"]["kind"]["const"].as_str())
            .collect();
        assert_eq!(names.len(), kinds.len());
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), kinds.len(), "{names:?}");
    }

    #[test]
    fn what_is_declared_is_what_is_written() {
        let stood = Stood {
            word: Some("primary".to_owned()),
            epoch: 3,
            primary: true,
        };
        let is_stand = |kind: &&Value| kind["if"]["properties"]["kind"]["const"] == Stood::KIND;
        let kinds = kinds();
        let said = &kinds.iter().find(is_stand).expect("it is declared")["then"];
        let mut declared: Vec<&str> = said["required"]
            .as_array()
            .unwrap()
            .iter()
            .filter_map(Value::as_str)
            .collect();
        declared.sort_unstable();
        let written = stood.fields();
        let written: Vec<&String> = written.as_object().unwrap().keys().collect();
        assert_eq!(declared, written);
        assert_eq!(said["properties"]["word"]["anyOf"][1]["type"], "null");
    }
}
