//! The JSON Schema for the lines of a trace.
//!
//! The world writes its own events field by field, so their types are declared only here. The events of the vocabulary
//! are declared in [`super::events`].

use super::format::{SCHEMA, TraceFooter, TraceHeader};
use super::{LogRecord, Outline, StateUpdate, events};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

/// The name of a node or a client, such as `n0` or `c0`.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct Endpoint(#[schemars(pattern("^[nc][0-9]+$"))] String);

/// Declares the fields of each group of kinds, and `list_world_schemas`.
macro_rules! world {
    ($(#[doc = $about:literal] $($kind:literal)|+ { $($field:ident: $type:ty = $said:literal,)* })+) => {
        /// Returns the schema of each kind of the world's own events.
        fn list_world_schemas(generator: &mut SchemaGenerator) -> Vec<(&'static str, Schema)> {
            let mut schemas = Vec::new();
            $({
                #[doc = $about]
                #[derive(JsonSchema)]
                #[allow(dead_code, reason = "only its schema is used")]
                struct Event {
                    $(#[doc = $said] $field: $type,)*
                }
                let mut schema = generator.subschema_for::<Event>();
                // A field is omitted when it does not apply.
                schema.remove("required");
                $(schemas.push(($kind, schema.clone()));)+
            })+
            schemas
        }
    };
}

world! {
    /// A node boots or restarts; the cause of a restart is the event that stopped the node.
    "boot" | "restart" {
        bytes: u64 = "The number of bytes on its disk.",
    }
    /// A node or a client sends a message; the cause is the event that it was handling.
    "send" {
        from: Endpoint = "The sender.",
        to: Endpoint = "The intended receiver.",
        r#type: String = "The kind of message.",
        message: Value = "The message's content.",
    }
    /// A peer message, a client request or a response arrives; the cause is the send.
    "deliver" | "request" | "response" {
        from: Endpoint = "The sender.",
        to: Endpoint = "The intended receiver.",
        r#type: String = "The kind of message.",
        message: Value = "The message's content.",
        copy: bool = "Whether it is a copy that the network made.",
    }
    /// The network duplicates a message; the cause is the send.
    "duplicate" {
        from: Endpoint = "The sender.",
        to: Endpoint = "The intended receiver.",
    }
    /// The network sends an old message again; the cause is the original send.
    "replay" {
        from: Endpoint = "The sender.",
        to: Endpoint = "The intended receiver.",
    }
    /// A link holds a message back; the cause is the send.
    "hold" {
        from: Endpoint = "The sender.",
        to: Endpoint = "The intended receiver.",
        r#type: String = "The kind of message.",
        id: u64 = "The number of the hold.",
    }
    /// A sync reports success without making its writes durable.
    "sync-lies" {
        writes: u64 = "The number of writes that it claims to cover.",
    }
    /// Durable data is damaged: overwritten by a stray write, corrupted, made unreadable, or erased.
    "misdirected" | "rot" | "unreadable" | "wiped" {
        offset: u64 = "The file offset in bytes.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
        path: String = "The path of a program's or a service's file.",
    }
    /// A message is dropped; the cause is the send.
    "drop" {
        from: Endpoint = "The sender.",
        to: Endpoint = "The intended receiver.",
        r#type: String = "The kind of message.",
        message: Value = "The message's content.",
        reason: String = "Why it was dropped.",
    }
    /// A timer of a node or a client expires; the cause is the event that set it.
    "timer" {
        local: u64 = "The time on the node's own clock, in nanoseconds.",
    }
    /// A node writes to a file.
    "write" {
        offset: u64 = "The file offset in bytes.",
        len: u64 = "The length in bytes.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
        path: String = "The path of a program's or a service's file.",
    }
    /// A program or a service changes a name, or a file's length, room or mode.
    "squall:change" {
        change: String = "`create`, `remove`, `rename`, `exchange`, `resize`, `allocate`, `punch` or `chmod`.",
        from: Value = "The path before; null for a creation.",
        to: Value = "The path after; null for a removal.",
    }
    /// A program or a service finds the disk full.
    "squall:no-space" {
        path: String = "The path of a program's or a service's file.",
    }
    /// A node discards a prefix of a file.
    "discard" {
        before: u64 = "The end of the prefix, in bytes.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
    }
    /// A node renames a file, replacing any file with that name, or removes it.
    "rename" {
        from: u64 = "The old name.",
        to: Value = "The new name; null for a removal.",
    }
    /// A crash has undone changes of names that were not synced; the cause is the crash.
    "renames-lost" {
        count: u64 = "The number of changes undone.",
        undone: Value = "For a program or a service, the first 50 of them, each with the fields of a `squall:change`.",
    }
    /// A sync starts or completes; the cause of the completion is the start.
    "sync-start" | "sync" {
        token: u64 = "The number of the sync on this node.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
        path: String = "The path of a program's or a service's file.",
        directory: bool = "Whether it is a sync of the directory.",
    }
    /// A process ends and its page cache stays; the cause is the crash or the exit.
    "squall:cache-kept" {
        writes: u64 = "The number of unsynced writes in it.",
        names: u64 = "The number of unsynced changes of names in it.",
    }
    /// A process starts while the page cache holds data that is not on the disk; the cause is the restart.
    "squall:cache-found" {
        bytes: u64 = "The size of that data.",
    }
    /// A process syncs its main file at boot, and reads past the page cache; the cause is the restart.
    "squall:boot-sync" {
        writes: u64 = "The number of writes that it syncs.",
        bytes: u64 = "How many bytes it no longer sees, because their sync had failed.",
    }
    /// Writes that a failed sync has lost or torn stay readable; the cause is the failure.
    "squall:phantoms" {
        writes: u64 = "The number of such writes.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
        path: String = "The path of a program's or a service's file.",
    }
    /// Data that was readable after its sync had failed leaves the page cache.
    "squall:phantoms-gone" {
        bytes: u64 = "The size of that data.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
        path: String = "The path of a program's or a service's file.",
    }
    /// Something has happened while real servers booted, before the run's time began.
    "squall:boot-event" {
        event: Value = "That event. Its time counts from the start of the boot.",
    }
    /// Real servers have booted.
    "squall:booted" {
        took: u64 = "The simulated time of the boot, in nanoseconds.",
    }
    /// A node loses power while its process is down, and with it the page cache.
    "squall:power-cut" {}
    /// A sync fails, or the node is notified of the failure.
    "sync-fails" | "sync-failed" {
        token: u64 = "The number of the sync on this node.",
        error: String = "The disk error.",
        path: String = "The path of a program's or a service's file.",
    }
    /// A crash keeps, loses or tears an unsynced write; the cause is the crash.
    "kept" | "lost" | "torn" {
        write: u64 = "The number of the event that wrote it.",
        offset: u64 = "The file offset in bytes.",
        len: u64 = "How many bytes were written.",
        survived: u64 = "How many of them are left.",
        zeros: u64 = "How many of the others are zeros, because the file has grown without them.",
        file: u64 = "The name of the file, or a program's inode; omitted for the main file.",
        path: String = "The path of a program's or a service's file.",
    }
    /// A fault kills a node.
    "crash" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
        restart_after: u64 = "The downtime in nanoseconds.",
    }
    /// A node exits voluntarily.
    "exit" {
        restart_after: u64 = "The downtime in nanoseconds.",
    }
    /// A fault pauses a node.
    "pause" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
        resume_after: u64 = "The pause in nanoseconds.",
        only_threads: bool = "Whether the node's kernel goes on.",
    }
    /// A fault stops or upgrades processes of a real server, whose machine stays up.
    "squall:stop" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
        processes: Value = "Their names.",
        process: u64 = "The position of the process in the system file, unless all are meant.",
        signal: String = "`TERM` or `KILL`.",
        child: bool = "Whether the signal goes to one child instead.",
        version: u64 = "For an upgrade: an odd one has the second command.",
        restart_after: u64 = "The nanoseconds from the end of a process to its start.",
    }
    /// A fault holds the thread of a real server that has last reached a situation.
    "squall:hold-thread" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
        process: u64 = "The position of the process in the system file, if the fault names one.",
        resume_after: u64 = "The hold in nanoseconds.",
    }
    /// A fault `call` that was triggered during the run begins to wait for its call.
    "squall:await-call" {
        action: Value = "The fault.",
    }
    /// The stopped processes of a node are to be started early.
    "squall:stops-end" {}
    /// A paused node resumes.
    "resume" {}
    /// A fault steps a node's clock, or changes its drift.
    "clock" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
        by: i64 = "The step in nanoseconds.",
        ppm: i64 = "The new drift relative to true time, in parts per million.",
    }
    /// A fault cuts links, holds their messages, or makes them lose, delay and queue more than usual.
    "cut" | "hold-links" | "impair-links" {
        id: u64 = "The ID, repeated by the event that ends it.",
        action: Value = "The fault.",
        from: Vec<Endpoint> = "The sending side.",
        to: Vec<Endpoint> = "The receiving side.",
        one_way: bool = "Whether only the direction from `from` to `to` is affected.",
        by: Value = "The loss, added latency and bandwidth of impaired links.",
    }
    /// A cut, a hold or an impairment ends.
    "mend" | "release" | "restore" {
        id: u64 = "The ID given when it began.",
    }
    /// The network's loss, delay and duplication settings change.
    "network" {
        action: Value = "The fault.",
    }
    /// The network delivers old messages once more.
    "replay-old" {
        action: Value = "The fault.",
        count: u64 = "The number of messages.",
    }
    /// A fault is injected into a node's disk.
    "disk" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
        fault: Value = "The disk fault.",
        file: u64 = "The file that the fault is aimed at; 0 is the main file.",
        region: String = "The part of the file that it is aimed at.",
    }
    /// A disk's temporary faults end; existing damage remains.
    "disk-mended" {}
    /// A node that is down gets new settings for its next start.
    "settings" {
        action: Value = "The fault.",
        target: String = "The fault's target.",
    }
    /// Background work starts or completes; the cause of the completion is the start.
    "work" | "worked" {
        token: u64 = "Its number on this node.",
    }
    /// A situation sets off or ends a fault of the scenario.
    "trigger" {
        fault: u64 = "The fault's index in the scenario.",
        when: Value = "The situation's name, or null.",
    }
    /// All faults end.
    "heal" {}
    /// A planned fault is skipped.
    "skip" {
        action: Value = "The fault.",
        reason: String = "Why it was skipped.",
    }
}

/// Something that happened. A kind that is not named here is a system's own, unless it begins with `squall:`. The
/// prefix `own:` is put before a name that is taken.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct AnyEvent {
    #[serde(flatten)]
    outline: Outline<'static>,
    #[serde(rename = "squall:state")]
    state: Option<StateUpdate>,
    /// What was logged while the event was handled.
    #[serde(rename = "squall:log")]
    log: Option<Vec<LogRecord>>,
}

/// Returns the JSON Schema for a trace line: the header, an event or the footer. Kinds that it does not list are
/// system-specific, and the tools do not interpret them.
pub fn json_schema() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true);
    let mut read = settings.clone().into_generator();
    // The fields of a listed kind are described as they are written: a null is not left out.
    let mut written = settings.for_serialize().into_generator();
    let mut kinds = list_world_schemas(&mut written);
    kinds.extend(events::list_schemas(&mut written));
    let apply_to_kind = |(kind, then)| json!({ "if": { "properties": { "kind": { "const": kind } } }, "then": then });
    let mut event = read.subschema_for::<AnyEvent>();
    event.insert("allOf".to_owned(), kinds.into_iter().map(apply_to_kind).collect());
    json!({
        "$schema": read.settings().meta_schema,
        "title": SCHEMA,
        "description": "One line of a trace: JSON Lines, a header first, a footer last, one event on each line \
                        between. Times are nanoseconds of true time unless it says otherwise; nodes and clients go by \
                        their numbers, log indices count from 1.",
        "anyOf": [{ "$ref": "#/$defs/header" }, { "$ref": "#/$defs/event" }, { "$ref": "#/$defs/footer" }],
        "$defs": {
            "header": read.subschema_for::<TraceHeader>(),
            "footer": read.subschema_for::<TraceFooter>(),
            "event": event,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::{StatusChanged, TypedEvent};

    fn kinds() -> Vec<Value> {
        let schema = json_schema();
        schema["$defs"]["event"]["allOf"].as_array().expect("a list").clone()
    }

    #[test]
    fn each_kind_is_described_once() {
        let kinds = kinds();
        assert!(kinds.iter().all(|kind| kind["then"]["description"].is_string()));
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
        assert_eq!(said["properties"]["word"]["type"][1], "null");
    }
}
