//! The keys of the `[client]`, of an `[[effect]]`, and of the requests that both can have.

use super::command::{COMMAND, with_command};
use super::{Form, Key, optional, required};

/// `url` can take its place.
const PROGRAM: Key = Key {
    is_required: false,
    unless: None,
    ..COMMAND
};

const URL: Key = optional(
    "url",
    Form::Text,
    r#""redis://{node}:6379""#,
    "in place of a command, the server that a built-in client calls: redis://, http:// or postgres://",
);

pub(super) const CLIENT: &[Key] = &with_command::<11>(CLIENT_FIRST, PROGRAM, &[]);

const CLIENT_FIRST: &[Key] = &[
    URL,
    optional(
        "requests",
        Form::Entries(&optional(
            "NAME",
            Form::TextOr(REQUEST),
            r#""SADD set {element}""#,
            "what the built-in client sends for the operation of this name",
        )),
        r#"{ add = "SADD set {element}", read = "SMEMBERS set" }"#,
        "with `url`, a request for each operation of the workload, as a text or a table",
    ),
];

pub(super) const EFFECT: &[Key] = &with_command::<16>(EFFECT_FIRST, PROGRAM, EFFECT_LAST);

const EFFECT_FIRST: &[Key] = &[
    required(
        "name",
        Form::Name,
        r#""shipped""#,
        "the name of the effect in signatures",
    ),
    URL,
    optional(
        "request",
        Form::TextOr(REQUEST),
        r#""SELECT order_id FROM shipments""#,
        "with `url`, the request that lists an identifier each time that the effect has happened",
    ),
];

const EFFECT_LAST: &[Key] = &[
    count("ok", "how often the effect must happen after a success; default 1"),
    count(
        "refused",
        "how often it may happen if every attempt was refused; default 0",
    ),
    count(
        "unknown",
        "how often it may happen after an unknown outcome; default what `ok` and `refused` span",
    ),
    optional(
        "within",
        Form::Text,
        r#""30s""#,
        "how long it may take after the faults; default 30s",
    ),
];

const REQUEST: &[Key] = &[
    required(
        "send",
        Form::Text,
        r#""GET /items/{key}""#,
        "a Redis command, SQL statements, or an HTTP method and path",
    ),
    optional(
        "headers",
        Form::Entries(&optional(
            "NAME",
            Form::Variable,
            r#""{id}""#,
            "the value of the header",
        )),
        r#"{ Idempotency-Key = "{id}" }"#,
        "the headers of an HTTP request",
    ),
    optional(
        "body",
        Form::Text,
        r#"'{"value": {value}}'"#,
        "the body of an HTTP request, whose form chooses a default Content-Type",
    ),
    optional(
        "pointer",
        Form::Text,
        r#""/items/*/id""#,
        "a JSON pointer to the value in an HTTP response, in which * stands for all items",
    ),
    optional(
        "base64",
        Form::Flag,
        "true",
        "whether values are sent and received in Base64",
    ),
    answers("refused", "the answers that mean that the request has had no effect"),
    answers("missing", "the answers that mean that the key does not exist"),
    answers(
        "mismatch",
        "the answers to a `cas` that mean that the key has another value",
    ),
];

const fn count(name: &'static str, about: &'static str) -> Key {
    optional(name, Form::Variable, r#""0..1""#, about)
}

const fn answers(name: &'static str, about: &'static str) -> Key {
    optional(name, Form::Answers, r#"[404, "200 false"]"#, about)
}
