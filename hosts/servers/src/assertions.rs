//! Reads the lines that Antithesis's SDKs write to the file which `ANTITHESIS_SDK_LOCAL_OUTPUT` names.
//!
//! An SDK writes only the first pass and the first failure of an assertion in each process.

use crate::loose_json;
use serde_json::Value;
use squall_base::plain::{self, shorten};

/// An ID becomes a signature, and so the name of a folder.
const ID_BYTES_MAX: usize = 100;
const DETAILS_BYTES_MAX: usize = 2_000;
/// How much of an unreadable line a report shows.
const SHOWN_BYTES_MAX: usize = 200;
const ASSERT: &str = "antithesis_assert";

pub(crate) enum Line {
    /// An assertion exists, has been evaluated, or has failed.
    Assertion(Assertion),
    /// The process says that it is ready.
    SetupComplete,
    /// Any other event, with its name.
    Event(String, Value),
    /// It may have held a false assertion. The text describes it: `a line of "ID" that cannot be read: …`.
    Unreadable(String),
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

/// Returns the objects of a line, and whatever follows them. An SDK may write no line feed between two.
pub(crate) fn split(line: &str) -> impl Iterator<Item = &str> {
    // Zeros come from a writer that counts the end of a C string.
    let parts = loose_json::split(line).into_iter();
    let trimmed = parts.map(|part| part.trim_matches(|it: char| it.is_whitespace() || "\0\u{feff},".contains(it)));
    trimmed.filter(|part| !part.is_empty())
}

/// Returns whether an unfinished line ends with a whole object. Its line feed may never come.
pub(crate) fn is_whole(line: &[u8]) -> bool {
    line.ends_with(b"}") && loose_json::split(&String::from_utf8_lossy(line)).last() == Some(&"")
}

/// Reads one of the parts that [`split`] returns.
pub(crate) fn read(text: &str) -> Line {
    let Some(Value::Object(mut fields)) = loose_json::parse(text) else {
        return salvage(text);
    };
    if let Some(value) = fields.remove(ASSERT) {
        return read_assertion(&value).map_or_else(|| salvage(text), Line::Assertion);
    }
    let Some((name, value)) = fields.into_iter().next() else {
        return Line::Ignored;
    };
    match name.as_str() {
        "antithesis_setup" => Line::SetupComplete,
        "antithesis_guidance" | "antithesis_sdk" => Line::Ignored,
        _ => Line::Event(to_id(&name), value),
    }
}

/// Recovers a failed assertion from a broken line. One that seems to hold is not trusted: the line may be the remains
/// of two, of which the other has failed.
fn salvage(text: &str) -> Line {
    let keys = ["id", "message", "assert_type", "hit", "must_hit", "condition"];
    let fields: Value = keys.map(|key| (key, find_field(text, key))).into_iter().collect();
    // In a broken line, a field that is missing says nothing.
    let has_verdict = fields[if fields["assert_type"] == "always" {
        "condition"
    } else {
        "must_hit"
    }]
    .is_boolean();
    match read_assertion(&fields) {
        Some(found) if has_verdict && matches!(found.outcome, Outcome::IsFalse | Outcome::IsUnreachable) => {
            let details = format!("its line is no valid JSON: {}", shorten(text, DETAILS_BYTES_MAX));
            Line::Assertion(Assertion { details, ..found })
        }
        _ => {
            let id = fields["id"].as_str().or(fields["message"].as_str());
            let owner = id.map_or_else(String::new, |id| format!(" of \"{}\"", to_id(id)));
            Line::Unreadable(format!(
                "a line{owner} that cannot be read: {}",
                shorten(text, SHOWN_BYTES_MAX)
            ))
        }
    }
}

/// Returns the value of a key at any depth, or null unless all its occurrences agree. Details may have the same keys.
fn find_field(text: &str, key: &str) -> Value {
    let quoted = format!("\"{key}\"");
    let mut values = text.match_indices(&quoted).filter_map(|(start, _)| {
        let rest = text[start + quoted.len()..].trim_start().strip_prefix(':')?;
        loose_json::list_tokens(rest.trim_start()).next()
    });
    let only = values.next().filter(|first| values.all(|other| other == *first));
    only.and_then(loose_json::parse).unwrap_or_default()
}

fn read_assertion(fields: &Value) -> Option<Assertion> {
    let id = fields["id"].as_str().or(fields["message"].as_str())?;
    let is_wanted = fields["must_hit"] == true;
    let holds = fields["condition"] == true;
    let outcome = match fields["assert_type"].as_str()? {
        _ if !fields["hit"].as_bool()? => Outcome::NotReached,
        "always" if !holds => Outcome::IsFalse,
        "sometimes" if !holds => Outcome::NotReached,
        "reachability" if !is_wanted => Outcome::IsUnreachable,
        "always" | "sometimes" | "reachability" => Outcome::Reached,
        _ => return None,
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
        id: to_id(if id.trim().is_empty() { "unnamed" } else { id }),
        is_wanted,
        outcome,
        details: details.join("\n"),
    })
}

/// Returns the name of an assertion or an event. It is part of stored signatures, so a cut is not marked.
fn to_id(text: &str) -> String {
    let text = plain::line(text);
    text[..text.floor_char_boundary(ID_BYTES_MAX)].to_owned()
}
