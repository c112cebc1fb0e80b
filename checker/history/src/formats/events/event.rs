//! Reads a record as one of Jepsen's events.

use crate::formats::builder::clients::Client;
use crate::formats::edn::Form;
use crate::formats::records::problem::Problem;
use crate::formats::records::record::{Record, Spelling};
use crate::formats::records::role::{Dialect, Role};
use crate::formats::text::form::word;
use crate::formats::text::name::is_same_name;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// A client's invocation or completion.
pub(super) struct Event<'f> {
    pub(super) client: Option<Client<'f>>,
    pub(super) kind: Type,
    /// The name of the operation.
    pub(super) name: Option<&'f str>,
    pub(super) value: &'f Form<'f>,
    pub(super) record: &'f Record<'f>,
}

/// An event from either a client or the nemesis.
pub(super) enum Parsed<'f> {
    Client(Event<'f>),
    /// A nemesis event, with its `:f` if present.
    Nemesis(Option<&'f str>),
}

impl Event<'_> {
    /// Whether, as in old logs, a failed compare-and-set means a mismatch and a read of `nil` means no value. Otherwise
    /// both are uninformative.
    pub(super) fn is_exact(&self) -> bool {
        self.record.spelling == Spelling::Log { is_exact: true }
    }
}

pub(super) fn parse<'f>(record: &'f Record<'f>) -> Result<Parsed<'f>, Problem> {
    const TYPES: [(&str, Type); 4] = [
        ("invoke", Type::Invoke),
        ("ok", Type::Ok),
        ("fail", Type::Fail),
        ("info", Type::Info),
    ];
    let no_process = || {
        Problem::in_field(
            Role::Client,
            "`:process` is a number or a name, or a keyword such as :nemesis",
        )
    };
    let client = record
        .given(Role::Client)
        .map(|client| Client::parse(client).ok_or_else(no_process));
    let (client, kind, name) = (client.transpose()?, record.given(Role::Type), record.given(Role::Op));
    match client {
        Some(Client::Keyword(who) | Client::Name(who)) if who.to_ascii_lowercase().contains("nemesis") => {
            return Ok(Parsed::Nemesis(name.and_then(word)));
        }
        // A client's event always has a type.
        Some(Client::Keyword(_)) if kind.is_none() => return Ok(Parsed::Nemesis(name.and_then(word))),
        _ => {}
    }
    let Some(kind) = kind else {
        let roles = [Role::Client, Role::Type];
        let problem = record.describe_missing(&roles[usize::from(client.is_some())..], Dialect::Events);
        return Err(problem.adding("; the type is one of :invoke, :ok, :fail and :info"));
    };
    let kind = word(kind).and_then(|kind| TYPES.iter().find(|(own, _)| kind == *own || is_same_name(kind, own)));
    let no_type = || {
        Problem::in_field(
            Role::Type,
            "`:type` is one of :invoke, :ok, :fail and :info; `--invoke-if`, `--failed-if`, `--unknown-if` and \
             `--skip-if` say what another word means",
        )
    };
    let no_name = || {
        Problem::in_field(
            Role::Op,
            "`:f` is not a keyword; it names the operation, as :read and :cas do",
        )
    };
    Ok(Parsed::Client(Event {
        client,
        kind: kind.ok_or_else(no_type)?.1,
        name: name.map(|name| word(name).ok_or_else(no_name)).transpose()?,
        value: record.field(Role::Value).unwrap_or(&Form::Nil),
        record,
    }))
}
