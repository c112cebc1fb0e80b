//! An answer in any protocol, and the reply that the workload gets for it.
//!
//! A wrong reply would make a sound server fail its check. So an outcome is unknown unless the protocol or the user's
//! lists say otherwise, and an answer that does not clearly hold its result is the file's mistake.

use super::operations::{Operation, Yield};
use super::request::{Request, spell};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use squall_hosting::workload::protocol::{CRASH, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED};

/// The error code for a request that has certainly had no effect.
const REFUSED: u64 = 11;

const LIST_IT: &str = "correct the request. If it is right, list the answer under `refused` if it means \"no effect\", \
                       under `missing` if it means \"no such key\", or under `mismatch` for a failed comparison";

const NO_MATCH: &str = "the comparison seems to have failed. If so, list the answer under `mismatch`";
const NO_ROW: &str = "a statement has changed no row, so the comparison seems to have failed. If so, list the tag of \
                      that statement under `mismatch`, as in \"UPDATE 0\"";

#[derive(Debug)]
pub(crate) struct Answer {
    /// As the user's lists spell it.
    pub text: String,
    /// Other spellings that they may use.
    pub(super) aliases: Vec<String>,
    /// Whether a part of the request has found no row to change, whatever the other parts have done.
    pub(super) has_missed: bool,
    pub(super) meaning: Meaning,
    /// What the user can do, if the answer suggests a mistake in the system file.
    pub(super) advice: Option<&'static str>,
    pub(super) redirect: Option<Redirect>,
    /// Whether the connection can carry another request.
    pub keeps_connection: bool,
}

/// What the protocol says of a request.
#[derive(Debug, PartialEq)]
pub(super) enum Meaning {
    Done(Content),
    /// It has had no effect.
    Refused,
    /// The protocol does not say, but the user's lists may.
    Failed,
    /// Its outcome is unknown, whatever those lists say.
    Lost,
    /// It was never sent.
    Unsent,
}

/// What a successful answer holds.
#[derive(Debug, PartialEq)]
pub(super) enum Content {
    /// Rows and lines are a list, even if there is only one.
    Value(Value),
    /// An empty body.
    Empty,
    /// A statement without rows. `is_skipped` says that it has met a conflict, and inserted nothing.
    Changed { is_skipped: bool },
    /// A statement has found no row to change.
    Unchanged,
    /// What the request should yield is not there, for this reason.
    Absent(&'static str),
}

/// Where a server has sent the client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Redirect {
    /// `None` for the same server.
    pub server: Option<(String, u16)>,
    /// The path and the query of HTTP.
    pub(super) path: String,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Judgement {
    Reply {
        body: Value,
        /// What the user can do if the request never gets a better answer.
        advice: Option<&'static str>,
        /// Where the request can safely be sent again, in place of the reply.
        redirect: Option<Redirect>,
    },
    /// The run cannot go on, and this is the remedy.
    Unreadable(&'static str),
}

/// Returns the reply for a request that was never sent.
pub(crate) fn describe_unsent(why: &str) -> Value {
    json!({ "type": "error", "code": REFUSED, "text": why })
}

/// Returns the reply for a request whose outcome is unknown.
pub(crate) fn describe_unknown(why: &str) -> Value {
    json!({ "type": "error", "code": CRASH, "text": why })
}

/// Returns bytes as text, with `\xff` for a byte that is no UTF-8, so that binary identifiers stay different.
pub(super) fn decode_text(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text += chunk.valid();
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    text
}

/// The reply lacks the answer's text, which may have a secret.
fn make_error(code: u64) -> Value {
    json!({ "type": "error", "code": code })
}

impl Answer {
    pub(super) fn new(text: String, meaning: Meaning) -> Self {
        Self {
            text,
            aliases: Vec::new(),
            has_missed: false,
            keeps_connection: !matches!(meaning, Meaning::Lost | Meaning::Unsent),
            meaning,
            advice: None,
            redirect: None,
        }
    }

    /// Returns the answer for bytes that are not of the protocol.
    pub(super) fn garbled(bytes: &[u8]) -> Self {
        const SHOWN_BYTES_MAX: usize = 1_000;
        let text = String::from_utf8_lossy(&bytes[..bytes.len().min(SHOWN_BYTES_MAX)]).into_owned();
        Self::new(text, Meaning::Lost).advise(
            "that is not the protocol of the `url`: check its scheme and its port. TLS and other protocols need a \
             client program in `command`",
        )
    }

    pub(super) fn advise(self, advice: &'static str) -> Self {
        let advice = Some(advice);
        Self { advice, ..self }
    }

    /// Marks an error as one that a wrong request would get.
    pub(super) fn suspect(self) -> Self {
        self.advise(LIST_IT)
    }

    pub(crate) fn judge(&self, request: &Request, operation: &Operation) -> Judgement {
        let yields = operation.yields;
        let spellings = || std::iter::once(&self.text).chain(&self.aliases);
        let is_open = !matches!(self.meaning, Meaning::Lost | Meaning::Unsent);
        let lists = [
            (&request.refused, REFUSED),
            (&request.missing, KEY_DOES_NOT_EXIST),
            (&request.mismatch, PRECONDITION_FAILED),
        ];
        let listed = lists
            .into_iter()
            .find(|(list, _)| is_open && spellings().any(|text| list.contains(text)))
            .map(|(_, code)| code);
        let result = match (listed, &self.meaning) {
            (Some(KEY_DOES_NOT_EXIST), _) if yields.is_read() => take_result(&Value::Null, request, operation),
            (Some(code), _) => Ok(make_error(code)),
            (None, Meaning::Done(_))
                if yields == Yield::Comparison && self.has_missed && request.mismatch.0.is_empty() =>
            {
                Err(NO_ROW)
            }
            (None, Meaning::Done(content)) => read_content(content, request, operation),
            (None, Meaning::Refused | Meaning::Unsent) => Ok(make_error(REFUSED)),
            // As an unknown outcome, this would hide each lost write.
            (None, Meaning::Failed) if yields == Yield::Register && self.text.starts_with("404 ") => Err(
                "if that means that the key is missing, add missing = [404] to the request. Otherwise correct its path",
            ),
            (None, Meaning::Failed | Meaning::Lost) => Ok(make_error(CRASH)),
        };
        match result {
            Ok(body) => Judgement::Reply {
                advice: self.advice.filter(|_| listed.is_none()),
                // A server may redirect a write that it has passed on already, so only the user can allow a second.
                redirect: self.redirect.clone().filter(|_| match listed {
                    Some(code) => code == REFUSED,
                    None => yields.is_read() || self.meaning == Meaning::Refused,
                }),
                body,
            },
            Err(remedy) => Judgement::Unreadable(remedy),
        }
    }
}

fn read_content(content: &Content, request: &Request, operation: &Operation) -> Result<Value, &'static str> {
    const NO_CHANGE: &str = "it seems to have changed nothing. Write a request that also works on empty data, create \
                             the rows in a test of `setup`, or list the answer under `refused`";
    let done = Ok(json!({ "type": format!("{}_ok", operation.name) }));
    match (operation.yields, content) {
        (_, Content::Absent(why)) => Err(why),
        (Yield::Comparison, Content::Unchanged | Content::Changed { is_skipped: true }) => Err(NO_MATCH),
        (Yield::Comparison, Content::Value(value)) if is_denial(find_single(value)) => Err(NO_MATCH),
        // An element or an identifier that is there already was put there by an earlier attempt.
        (Yield::Nothing, Content::Changed { is_skipped: true }) if matches!(operation.values, ["element" | "id"]) => {
            done
        }
        (Yield::Nothing, Content::Unchanged | Content::Changed { is_skipped: true }) => Err(NO_CHANGE),
        // `nil` is no sign of failure: `SET … GET` answers so for a new key, and so does a script without a result.
        (Yield::Nothing, Content::Value(value)) if is_false(find_single(value)) => Err(NO_CHANGE),
        (Yield::Nothing | Yield::Comparison, _) => done,
        (_, Content::Value(value)) => take_result(value, request, operation),
        (Yield::Elements(_) | Yield::Identifiers, Content::Empty) => take_result(&Value::Null, request, operation),
        (Yield::Text("echo"), Content::Empty) => take_result(&"".into(), request, operation),
        (_, Content::Empty) => Err("it has no value. If that means that there is none, list it under `missing`"),
        (_, Content::Changed { .. } | Content::Unchanged) => Err("it has no rows: write a SELECT, or add RETURNING"),
    }
}

/// Returns whether a value is how some protocol spells "no".
fn is_denial(value: &Value) -> bool {
    value.is_null() || is_false(value) || *value == 0 || *value == "0"
}

fn is_false(value: &Value) -> bool {
    *value == false || *value == "f"
}

/// Returns the only item of a list, and `null` for an empty one.
fn find_single(value: &Value) -> &Value {
    match value.as_array().map(Vec::as_slice) {
        Some([]) => &Value::Null,
        Some([item]) => item,
        _ => value,
    }
}

/// Returns the reply with what the operation yields. `null` stands for a missing key.
fn take_result(value: &Value, request: &Request, operation: &Operation) -> Result<Value, &'static str> {
    const NO_INTEGER: &str = "it must be one integer. Select one column of one row, or pick the value from JSON with \
                              `pointer`. If the answer means that there is no value, list it under `missing`";
    const NO_LIST: &str = "it must be a list of plain values, which for a set are integers. Select one column, or pick \
                           the list from JSON with `pointer`, as in \"/items/*/id\"";
    const NO_TEXT: &str = "it must be one number or text. Select one column of one row, or pick it with `pointer`";
    let to_text = |item: &Value| {
        let text = (item.is_string() || item.is_number()).then(|| spell(item))?;
        if !request.is_base64 {
            return Some(text);
        }
        String::from_utf8(STANDARD.decode(text).ok()?).ok()
    };
    let to_integer = |item: &Value| to_text(item)?.trim().parse::<i64>().ok();
    let single = find_single(value);
    let items = match value {
        Value::Null => Some(&[][..]),
        _ => value.as_array().map(Vec::as_slice),
    };
    let (field, result): (&str, Value) = match operation.yields {
        Yield::Register if single.is_null() => ("value", Value::Null),
        Yield::Sum if single.is_null() => ("value", 0.into()),
        Yield::Register | Yield::Sum => ("value", to_integer(single).ok_or(NO_INTEGER)?.into()),
        Yield::Elements(field) => {
            let elements = items.and_then(|items| items.iter().map(to_integer).collect::<Option<Value>>());
            (field, elements.ok_or(NO_LIST)?)
        }
        Yield::Identifiers => {
            let identifiers = items.and_then(|items| items.iter().map(to_text).collect::<Option<Value>>());
            ("value", identifiers.ok_or(NO_LIST)?)
        }
        Yield::Text(field) => (field, to_text(single).ok_or(NO_TEXT)?.into()),
        Yield::Nothing | Yield::Comparison => unreachable!("a write yields no value"),
    };
    Ok(json!({ "type": format!("{}_ok", operation.name), field: result }))
}
