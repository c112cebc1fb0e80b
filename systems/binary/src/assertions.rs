//! Reads the lines that Antithesis's SDKs write to the file which `ANTITHESIS_SDK_LOCAL_OUTPUT` names.
//!
//! An SDK writes only the first pass and the first failure of an assertion in each process.

use serde_json::Value;
use squall_base::plain;

/// An ID becomes a signature, and so the name of a folder.
const ID_BYTES_MAX: usize = 100;
const DETAILS_BYTES_MAX: usize = 2_000;

pub(crate) enum Line {
    /// An assertion exists, has been evaluated, or has failed.
    Assertion(Assertion),
    /// The process says that it is ready.
    SetupComplete,
    /// Any other event, with its name.
    Event(String, Value),
    Ignored,
}

pub(crate) struct Assertion {
    pub id: String,
    /// Whether a run is meant to reach it at least sometimes.
    pub is_wanted: bool,
    pub outcome: Outcome,
    /// Its place in the source and the details that it was given, as lines.
    pub details: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// It is only declared, or should hold sometimes and does not now.
    NotReached,
    Reached,
    IsFalse,
    IsUnreachable,
}

pub(crate) fn read(line: &str) -> Line {
    let Ok(Value::Object(fields)) = serde_json::from_str(line) else {
        return Line::Ignored;
    };
    let Some((name, value)) = fields.into_iter().next() else {
        return Line::Ignored;
    };
    match name.as_str() {
        "antithesis_assert" => read_assertion(&value).map_or(Line::Ignored, Line::Assertion),
        "antithesis_setup" => Line::SetupComplete,
        "antithesis_guidance" | "antithesis_sdk" => Line::Ignored,
        _ => Line::Event(shorten(&name, ID_BYTES_MAX), value),
    }
}

fn read_assertion(fields: &Value) -> Option<Assertion> {
    let id = fields["id"].as_str().or(fields["message"].as_str())?;
    let is_wanted = fields["must_hit"] == true;
    let holds = fields["condition"] == true;
    let outcome = match fields["assert_type"].as_str()? {
        _ if fields["hit"] != true => Outcome::NotReached,
        "always" if !holds => Outcome::IsFalse,
        "sometimes" if !holds => Outcome::NotReached,
        "reachability" if !is_wanted => Outcome::IsUnreachable,
        _ => Outcome::Reached,
    };
    let mut details = Vec::new();
    if let Some(file) = fields["location"]["file"].as_str() {
        let line = &fields["location"]["begin_line"];
        details.push(shorten(&format!("at {file}:{line}"), DETAILS_BYTES_MAX));
    }
    if !fields["details"].is_null() && fields["details"] != serde_json::json!({}) {
        details.push(shorten(&format!("details: {}", fields["details"]), DETAILS_BYTES_MAX));
    }
    Some(Assertion {
        id: shorten(if id.trim().is_empty() { "unnamed" } else { id }, ID_BYTES_MAX),
        is_wanted,
        outcome,
        details: details.join("\n"),
    })
}

fn shorten(text: &str, most: usize) -> String {
    let text = plain::line(text);
    text[..text.floor_char_boundary(most)].to_owned()
}
