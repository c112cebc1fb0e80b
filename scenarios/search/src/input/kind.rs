//! Tells from the beginning of a text what it holds. The answer only chooses a reader or an error message: the reader
//! still checks everything.

use serde::de::{Deserializer as _, IgnoredAny, MapAccess, Visitor};
use serde_json::Value;
use std::fmt;

/// What a file holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A run with all its inputs.
    Capsule,
    /// The events of a run.
    Trace,
    /// A scenario in TOML.
    Scenario,
    /// The order that a check has found.
    Witness,
    /// What clients saw, in JSON or EDN. The other formats of histories are of no known kind.
    History,
    /// A sweep's `journal.jsonl`.
    Journal,
    /// A sweep's `results.json`.
    Results,
    /// The log of a measurement of planted bugs.
    Trials,
    /// A campaign's `campaign.jsonl`.
    Ledger,
    /// The JSON output of any other command.
    Output,
    /// An HTML page.
    Page,
}

impl Kind {
    /// Returns the kind's name, with its article.
    pub(super) fn noun(self) -> &'static str {
        match self {
            Self::Capsule => "a capsule",
            Self::Trace => "a trace",
            Self::Scenario => "a scenario",
            Self::Witness => "a witness",
            Self::History => "a history",
            Self::Journal => "a sweep's journal",
            Self::Results => "a sweep's results",
            Self::Trials => "a trial log",
            Self::Ledger => "a campaign's ledger",
            Self::Output => "the JSON output of a command",
            Self::Page => "an HTML page",
        }
    }

    /// Says which command takes such a file.
    pub(super) fn remedy(self) -> &'static str {
        match self {
            Self::Capsule => {
                "`squall replay FILE` runs it (`--history` writes its history), `squall explain FILE` tells its story, \
                 and `squall shrink FILE` makes it smaller"
            }
            Self::Trace => {
                "`squall explain FILE` tells its story, and `squall replay FILE` runs it again (`--capsule` and \
                 `--history` write those)"
            }
            Self::Scenario => "`squall run FILE` runs it (`--trace`, `--capsule` and `--history` write those)",
            Self::Witness => "`squall check HISTORY --verify FILE` verifies it",
            Self::History => "`squall check FILE` checks it",
            Self::Journal => "`squall sweep --resume DIR` and `squall merge DIR` take its directory",
            Self::Results => "`squall explain DIR` takes its directory",
            Self::Trials => "`squall bugs run --resume FILE` continues it",
            Self::Ledger => "`squall campaign report DIR` takes its directory",
            Self::Output => "no command reads it: name the file that it tells of",
            Self::Page => "open it in a browser; if it is a download that failed, fetch the raw file",
        }
    }
}

/// Returns the kind of a text that begins with `head`.
pub(super) fn recognize(head: &[u8]) -> Option<Kind> {
    let text = skip_filler(head);
    let first = text.first()?;
    let next_non_blank = text[1..].trim_ascii_start().first();
    match (first, next_non_blank) {
        (b'{', Some(b'"')) => recognize_object(text),
        // Only a history may be a JSON array. An array of our other objects, such as `jq -s` makes of a trace, must
        // not be taken for one by the next arm.
        (b'[', Some(b'{')) if recognize_object(&text[1..]).is_some_and(|kind| kind != Kind::History) => None,
        // A map in EDN, or a list of maps in EDN or JSON.
        (b'{', Some(b':')) | (b'[' | b'(', Some(b'{')) => Some(Kind::History),
        _ if starts_in_any_case(text, b"<!doctype html") || starts_in_any_case(text, b"<html") => Some(Kind::Page),
        _ => text
            .split(|byte| *byte == b'\n')
            .any(is_scenario_schema)
            .then_some(Kind::Scenario),
    }
}

fn starts_in_any_case(text: &[u8], prefix: &[u8]) -> bool {
    text.get(..prefix.len())
        .is_some_and(|start| start.eq_ignore_ascii_case(prefix))
}

/// Returns what follows the leading white space, byte order marks and `#` comments.
pub(super) fn skip_filler(mut text: &[u8]) -> &[u8] {
    loop {
        text = text.trim_ascii_start();
        if let Some(rest) = text.strip_prefix("\u{feff}".as_bytes()) {
            text = rest;
        } else if text.starts_with(b"#") {
            text = &text[text.iter().position(|byte| *byte == b'\n').unwrap_or(text.len())..];
        } else {
            return text;
        }
    }
}

/// Returns whether a line is `schema = "squall-scenario/…"`, with any spacing and quotes.
fn is_scenario_schema(line: &[u8]) -> bool {
    let bare = line.iter().filter(|byte| !b" \t\"'".contains(byte));
    let wanted = b"schema=squall-scenario/";
    bare.take(wanted.len()).eq(wanted)
}

/// Returns the kind of a text that begins with a JSON object, by its `schema` or else by its keys.
fn recognize_object(text: &[u8]) -> Option<Kind> {
    let mut object = FirstObject::default();
    // The text may end anywhere, so an error only ends the list of keys.
    let _ = serde_json::Deserializer::from_slice(text).deserialize_map(&mut object);
    if let Some(schema) = object
        .schema
        .as_deref()
        .and_then(|schema| schema.strip_prefix("squall-"))
    {
        return Some(match schema.split('/').next()? {
            "capsule" => Kind::Capsule,
            "trace" => Kind::Trace,
            "witness" => Kind::Witness,
            "journal" => Kind::Journal,
            "sweep" => Kind::Results,
            "trials" => Kind::Trials,
            "campaign" => Kind::Ledger,
            // Scenarios are read only as TOML, so no command takes one that was converted to JSON.
            "scenario" => return None,
            _ => Kind::Output,
        });
    }
    // Go by typical keys instead. A history has no schema, and in other files a tool that sorts keys, as `jq -S` does,
    // may have moved it beyond the beginning that `text` holds.
    let has = |key: &str| object.keys.iter().any(|own| own == key);
    if has("op") || has("f") || has("process") {
        Some(Kind::History)
    } else if has("course") && (has("bug") || has("origin")) {
        Some(Kind::Capsule)
    } else {
        (has("rng") && has("run")).then_some(Kind::Trace)
    }
}

/// What is known of a JSON object, as far as it could be read.
#[derive(Default)]
struct FirstObject {
    keys: Vec<String>,
    schema: Option<String>,
}

impl<'de> Visitor<'de> for &mut FirstObject {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(key) = map.next_key::<String>()? {
            let is_schema = key == "schema";
            self.keys.push(key);
            if is_schema {
                self.schema = map.next_value::<Value>()?.as_str().map(str::to_owned);
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        Ok(())
    }
}
