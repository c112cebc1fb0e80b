//! The JSON Schema for the lines of a trace.
//!
//! The world's own events are described in a table here. Vocabulary events are described where they are declared, in
//! [`super::events`].

use super::events::{self, TypedEvent, VOCABULARY, Violated};
use super::format::SCHEMA;
use super::remarks::{LOG, STATE};
use serde_json::{Map, Value, json};

/// Describes a group of world events that share the same fields.
struct WorldEvent {
    kinds: &'static [&'static str],
    about: &'static str,
    fields: &'static [(&'static str, FieldType, &'static str)],
}

/// The type of a field.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FieldType {
    /// An unsigned integer.
    Number,
    /// A signed integer.
    Signed,
    Text,
    /// A node or client name, such as `n0` or `c0`.
    Place,
    /// A list of node or client names.
    Places,
    Flag,
    Anything,
}

use FieldType::{Anything, Flag, Number, Place, Places, Signed, Text};

const FROM: (&str, FieldType, &str) = ("from", Place, "The sender.");
const TO: (&str, FieldType, &str) = ("to", Place, "The intended receiver.");
const SORT: (&str, FieldType, &str) = ("type", Text, "The kind of message.");
const MESSAGE: (&str, FieldType, &str) = ("message", Anything, "The message's content.");
const TARGET: (&str, FieldType, &str) = ("target", Text, "The fault's target.");
const ACTION: (&str, FieldType, &str) = ("action", Anything, "The fault.");
const FILE: (&str, FieldType, &str) = (
    "file",
    Number,
    "The name of the file, or a program's inode; omitted for the main file.",
);
const PATH: (&str, FieldType, &str) = ("path", Text, "The path of a program's or a service's file.");
const TOKEN: (&str, FieldType, &str) = ("token", Number, "The number of the sync on this node.");
const ERROR: (&str, FieldType, &str) = ("error", Text, "The disk error.");

/// The world's own events. A field is omitted when it does not apply.
const WORLD: &[WorldEvent] = &[
    WorldEvent {
        kinds: &["boot", "restart"],
        about: "A node boots or restarts; the cause of a restart is the event that stopped the node.",
        fields: &[("bytes", Number, "The number of bytes on its disk.")],
    },
    WorldEvent {
        kinds: &["send"],
        about: "A node or a client sends a message; the cause is the event that it was handling.",
        fields: &[FROM, TO, SORT, MESSAGE],
    },
    WorldEvent {
        kinds: &["deliver", "request", "response"],
        about: "A peer message, a client request or a response arrives; the cause is the send.",
        fields: &[
            FROM,
            TO,
            SORT,
            MESSAGE,
            ("copy", Flag, "Whether it is a copy that the network made."),
        ],
    },
    WorldEvent {
        kinds: &["duplicate"],
        about: "The network duplicates a message; the cause is the send.",
        fields: &[FROM, TO],
    },
    WorldEvent {
        kinds: &["replay"],
        about: "The network sends an old message again; the cause is the original send.",
        fields: &[FROM, TO],
    },
    WorldEvent {
        kinds: &["hold"],
        about: "A link holds a message back; the cause is the send.",
        fields: &[FROM, TO, SORT, ("id", Number, "The number of the hold.")],
    },
    WorldEvent {
        kinds: &["sync-lies"],
        about: "A sync reports success without making its writes durable.",
        fields: &[("writes", Number, "The number of writes that it claims to cover.")],
    },
    WorldEvent {
        kinds: &["misdirected", "rot", "unreadable", "wiped"],
        about: "Durable data is damaged: overwritten by a stray write, corrupted, made unreadable, or erased.",
        fields: &[("offset", Number, "The file offset in bytes."), FILE, PATH],
    },
    WorldEvent {
        kinds: &["drop"],
        about: "A message is dropped; the cause is the send.",
        fields: &[FROM, TO, SORT, MESSAGE, ("reason", Text, "Why it was dropped.")],
    },
    WorldEvent {
        kinds: &["timer"],
        about: "A timer of a node or a client expires; the cause is the event that set it.",
        fields: &[("local", Number, "The time on the node's own clock, in nanoseconds.")],
    },
    WorldEvent {
        kinds: &["write"],
        about: "A node writes to a file.",
        fields: &[
            ("offset", Number, "The file offset in bytes."),
            ("len", Number, "The length in bytes."),
            FILE,
            PATH,
        ],
    },
    WorldEvent {
        kinds: &["squall:change"],
        about: "A program or a service changes a name, or a file's length, room or mode.",
        fields: &[
            (
                "change",
                Text,
                "`create`, `remove`, `rename`, `exchange`, `resize`, `allocate`, `punch` or `chmod`.",
            ),
            ("from", Anything, "The path before; null for a creation."),
            ("to", Anything, "The path after; null for a removal."),
        ],
    },
    WorldEvent {
        kinds: &["squall:no-space"],
        about: "A program or a service finds the disk full.",
        fields: &[PATH],
    },
    WorldEvent {
        kinds: &["discard"],
        about: "A node discards a prefix of a file.",
        fields: &[("before", Number, "The end of the prefix, in bytes."), FILE],
    },
    WorldEvent {
        kinds: &["rename"],
        about: "A node renames a file, replacing any file with that name, or removes it.",
        fields: &[
            ("from", Number, "The old name."),
            ("to", Anything, "The new name; null for a removal."),
        ],
    },
    WorldEvent {
        kinds: &["renames-lost"],
        about: "A crash has undone changes of names that were not synced; the cause is the crash.",
        fields: &[
            ("count", Number, "The number of changes undone."),
            (
                "undone",
                Anything,
                "For a program or a service, the first 50 of them, each with the fields of a `squall:change`.",
            ),
        ],
    },
    WorldEvent {
        kinds: &["sync-start", "sync"],
        about: "A sync starts or completes; the cause of the completion is the start.",
        fields: &[
            TOKEN,
            FILE,
            PATH,
            ("directory", Flag, "Whether it is a sync of the directory."),
        ],
    },
    WorldEvent {
        kinds: &["squall:cache-kept"],
        about: "A process ends and its page cache stays; the cause is the crash or the exit.",
        fields: &[
            ("writes", Number, "The number of unsynced writes in it."),
            ("names", Number, "The number of unsynced changes of names in it."),
        ],
    },
    WorldEvent {
        kinds: &["squall:cache-found"],
        about: "A process starts while the page cache holds data that is not on the disk; the cause is the restart.",
        fields: &[("bytes", Number, "The size of that data.")],
    },
    WorldEvent {
        kinds: &["squall:boot-sync"],
        about: "A process syncs its main file at boot, and reads past the page cache; the cause is the restart.",
        fields: &[
            ("writes", Number, "The number of writes that it syncs."),
            (
                "bytes",
                Number,
                "How many bytes it no longer sees, because their sync had failed.",
            ),
        ],
    },
    WorldEvent {
        kinds: &["squall:phantoms"],
        about: "Writes that a failed sync has lost or torn stay readable; the cause is the failure.",
        fields: &[("writes", Number, "The number of such writes."), FILE, PATH],
    },
    WorldEvent {
        kinds: &["squall:phantoms-gone"],
        about: "Data that was readable after its sync had failed leaves the page cache.",
        fields: &[("bytes", Number, "The size of that data."), FILE, PATH],
    },
    WorldEvent {
        kinds: &["squall:boot-event"],
        about: "Something has happened while real servers booted, before the run's time began.",
        fields: &[(
            "event",
            Anything,
            "That event. Its time counts from the start of the boot.",
        )],
    },
    WorldEvent {
        kinds: &["squall:booted"],
        about: "Real servers have booted.",
        fields: &[("took", Number, "The simulated time of the boot, in nanoseconds.")],
    },
    WorldEvent {
        kinds: &["squall:power-cut"],
        about: "A node loses power while its process is down, and with it the page cache.",
        fields: &[],
    },
    WorldEvent {
        kinds: &["sync-fails", "sync-failed"],
        about: "A sync fails, or the node is notified of the failure.",
        fields: &[TOKEN, ERROR, PATH],
    },
    WorldEvent {
        kinds: &["kept", "lost", "torn"],
        about: "A crash keeps, loses or tears an unsynced write; the cause is the crash.",
        fields: &[
            ("write", Number, "The number of the event that wrote it."),
            ("offset", Number, "The file offset in bytes."),
            ("len", Number, "How many bytes were written."),
            ("survived", Number, "How many of them are left."),
            (
                "zeros",
                Number,
                "How many of the others are zeros, because the file has grown without them.",
            ),
            FILE,
            PATH,
        ],
    },
    WorldEvent {
        kinds: &["crash"],
        about: "A fault kills a node.",
        fields: &[
            ACTION,
            TARGET,
            ("restart_after", Number, "The downtime in nanoseconds."),
        ],
    },
    WorldEvent {
        kinds: &["exit"],
        about: "A node exits voluntarily.",
        fields: &[("restart_after", Number, "The downtime in nanoseconds.")],
    },
    WorldEvent {
        kinds: &["pause"],
        about: "A fault pauses a node.",
        fields: &[
            ACTION,
            TARGET,
            ("resume_after", Number, "The pause in nanoseconds."),
            ("only_threads", Flag, "Whether the node's kernel goes on."),
        ],
    },
    WorldEvent {
        kinds: &["squall:stop"],
        about: "A fault stops or upgrades processes of a real server, whose machine stays up.",
        fields: &[
            ACTION,
            TARGET,
            ("processes", Anything, "Their names."),
            (
                "process",
                Number,
                "The position of the process in the system file, unless all are meant.",
            ),
            ("signal", Text, "`TERM` or `KILL`."),
            ("child", Flag, "Whether the signal goes to one child instead."),
            ("version", Number, "For an upgrade: an odd one has the second command."),
            (
                "restart_after",
                Number,
                "The nanoseconds from the end of a process to its start.",
            ),
        ],
    },
    WorldEvent {
        kinds: &["squall:hold-thread"],
        about: "A fault holds the thread of a real server that has last reached a situation.",
        fields: &[ACTION, TARGET, ("resume_after", Number, "The hold in nanoseconds.")],
    },
    WorldEvent {
        kinds: &["squall:stops-end"],
        about: "The stopped processes of a node are to be started early.",
        fields: &[],
    },
    WorldEvent {
        kinds: &["resume"],
        about: "A paused node resumes.",
        fields: &[],
    },
    WorldEvent {
        kinds: &["clock"],
        about: "A fault steps a node's clock, or changes its drift.",
        fields: &[
            ACTION,
            TARGET,
            ("by", Signed, "The step in nanoseconds."),
            (
                "ppm",
                Signed,
                "The new drift relative to true time, in parts per million.",
            ),
        ],
    },
    WorldEvent {
        kinds: &["cut", "hold-links", "impair-links"],
        about: "A fault cuts links, holds their messages, or makes them lose, delay and queue more than usual.",
        fields: &[
            ("id", Number, "The ID, repeated by the event that ends it."),
            ACTION,
            ("from", Places, "The sending side."),
            ("to", Places, "The receiving side."),
            (
                "one_way",
                Flag,
                "Whether only the direction from `from` to `to` is affected.",
            ),
            (
                "by",
                Anything,
                "The loss, added latency and bandwidth of impaired links.",
            ),
        ],
    },
    WorldEvent {
        kinds: &["mend", "release", "restore"],
        about: "A cut, a hold or an impairment ends.",
        fields: &[("id", Number, "The ID given when it began.")],
    },
    WorldEvent {
        kinds: &["network"],
        about: "The network's loss, delay and duplication settings change.",
        fields: &[ACTION],
    },
    WorldEvent {
        kinds: &["replay-old"],
        about: "The network delivers old messages once more.",
        fields: &[ACTION, ("count", Number, "The number of messages.")],
    },
    WorldEvent {
        kinds: &["disk"],
        about: "A fault is injected into a node's disk.",
        fields: &[
            ACTION,
            TARGET,
            ("fault", Anything, "The disk fault."),
            (
                "file",
                Number,
                "The file that the fault is aimed at; 0 is the main file.",
            ),
            ("region", Text, "The part of the file that it is aimed at."),
        ],
    },
    WorldEvent {
        kinds: &["disk-mended"],
        about: "A disk's temporary faults end; existing damage remains.",
        fields: &[],
    },
    WorldEvent {
        kinds: &["settings"],
        about: "A node that is down gets new settings for its next start.",
        fields: &[ACTION, TARGET],
    },
    WorldEvent {
        kinds: &["work", "worked"],
        about: "Background work starts or completes; the cause of the completion is the start.",
        fields: &[("token", Number, "Its number on this node.")],
    },
    WorldEvent {
        kinds: &["trigger"],
        about: "A situation sets off or ends a fault of the scenario.",
        fields: &[
            ("fault", Number, "The fault's index in the scenario."),
            ("when", Anything, "The situation's name, or null."),
        ],
    },
    WorldEvent {
        kinds: &["heal"],
        about: "All faults end.",
        fields: &[],
    },
    WorldEvent {
        kinds: &["skip"],
        about: "A planned fault is skipped.",
        fields: &[ACTION, ("reason", Text, "Why it was skipped.")],
    },
];

impl FieldType {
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

/// Returns the JSON Schema for a trace line: the header, an event or the footer. Kinds that it does not list are
/// system-specific, and the tools do not interpret them.
// Inline, with its helpers, so that only a program that prints the schema compiles this code.
#[inline]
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
            let mut form = of_kind(kind, about, &fields.collect::<Vec<_>>(), true);
            // This field is optional, and no part of the released struct.
            if *kind == Violated::KIND {
                form["then"]["properties"]["witnesses"] = witnesses_form();
            }
            form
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
                    "tool": described(text(), "The tool that wrote it, with its version."),
                    "scenario": described(text(), "The name of the scenario."),
                    "seed": { "type": "string", "pattern": "^0x[0-9a-f]{16}$" },
                    "nodes": number(),
                    "clients": number(),
                    "clock": { "const": "ns" },
                    "rng": described(text(), "The random generator and the derivation of its streams."),
                    "run": described(json!({}), "The data needed to repeat the run, in the harness's format."),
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
                    "counts": {
                        "type": "object",
                        "description": "How often each fault and situation occurred, and the run's `exit-code`.",
                        "additionalProperties": number(),
                    },
                },
            },
            "event": {
                "type": "object",
                "description": "Something that happened. A kind that is not named here is a system's own, unless it \
                                begins with `squall:`. The prefix `own:` is put before a name that is taken.",
                "required": ["seq", "t", "kind"],
                "properties": {
                    "seq": described(number(), "Its number, ascending."),
                    "t": described(number(), "The true time."),
                    "node": described(number(), "The node at which it occurred, if any."),
                    "client": described(number(), "The client at which it occurred, if any."),
                    "kind": text(),
                    "cause": described(number(), "The event that caused it, if any."),
                    STATE: state_form(),
                    LOG: log_form(),
                },
                "allOf": kinds,
            },
        },
    })
}

#[inline]
fn state_form() -> Value {
    let change = json!({
        "type": "object",
        "required": ["path"],
        "properties": {
            "path": { "type": "array", "items": Text.form() },
            "before": described(json!({}), "The old value; omitted for an insertion."),
            "after": described(json!({}), "The new value; omitted for a removal."),
        },
    });
    json!({
        "type": "object",
        "description": "What handling the event did to the state that its node shows.",
        "properties": {
            "changes": { "type": "array", "items": change },
            "more": described(Number.form(), "How many further changes are left out."),
            "fresh": described(Flag.form(), "Whether it is the first state since the node started."),
            "whole": described(json!({}), "The state after the event."),
            "gap": described(Flag.form(), "Whether the state is unknown until the next `whole`."),
        },
    })
}

#[inline]
fn witnesses_form() -> Value {
    json!({
        "type": "array",
        "description": "The events that the property names as evidence; omitted if it names none.",
        "items": {
            "type": "object",
            "required": ["seq", "about"],
            "properties": {
                "seq": described(Number.form(), "The number of the event."),
                "about": described(Text.form(), "What happened in it."),
            },
        },
    })
}

#[inline]
fn log_form() -> Value {
    let level = json!({ "enum": ["error", "warn", "info", "debug", "trace"] });
    json!({
        "type": "array",
        "description": "What was logged while the event was handled.",
        "items": {
            "type": "object",
            "required": ["level", "target", "text"],
            "properties": { "level": level, "target": Text.form(), "text": Text.form() },
        },
    })
}

#[inline]
fn described(mut form: Value, about: &str) -> Value {
    if let Some(form) = form.as_object_mut() {
        form.insert("description".to_owned(), about.into());
    }
    form
}

/// Returns the schema for one kind of event. If `whole` is set, all fields are required.
#[inline]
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
    use crate::events::StatusChanged;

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
        let stood = StatusChanged {
            word: Some("primary".to_owned()),
            epoch: 3,
            primary: true,
        };
        let is_stand = |kind: &&Value| kind["if"]["properties"]["kind"]["const"] == StatusChanged::KIND;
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
