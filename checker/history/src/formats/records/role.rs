//! The meanings that a field can have, and their usual names.

use crate::formats::text::name::{plain_name, separate_words, shorten};
use crate::formats::text::nearest::nearest;
use crate::formats::words::{self, Words};

/// What a record stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// A whole operation, with both of its times.
    Operations,
    /// An invocation or a completion, as in Jepsen.
    Events,
}

/// The meaning of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Client,
    Op,
    Key,
    Value,
    From,
    To,
    Output,
    Ok,
    Call,
    Return,
    Type,
    Index,
    Time,
    /// Marks a read that was made after the system had time to converge.
    Final,
    /// Marks a Kafka `assign` that starts at the first record.
    Seek,
}

impl Role {
    pub(crate) const COUNT: usize = Role::Seek as usize + 1;

    /// Returns the [stems](stem) of the names that recorders often have for the role, the plainest first.
    fn other_names(self) -> Words {
        match self {
            Role::Client => words::CLIENT_FIELDS,
            Role::Op => words::OP_FIELDS,
            Role::Key => words::KEY_FIELDS,
            Role::Value => words::VALUE_FIELDS,
            Role::From => words::FROM_FIELDS,
            Role::To => words::TO_FIELDS,
            Role::Output => words::OUTPUT_FIELDS,
            Role::Ok => words::OK_FIELDS,
            Role::Call => words::CALL_FIELDS,
            Role::Return => words::RETURN_FIELDS,
            Role::Type => words::TYPE_FIELDS,
            Role::Time => words::TIME_FIELDS,
            Role::Index | Role::Final | Role::Seek => Words::NONE,
        }
    }

    /// Returns the place of `name` among the usual names for the role.
    pub fn rank_name(self, name: &str) -> Option<usize> {
        let stem = stem(&shorten(name));
        let rank = self.other_names().iter().position(|other| other == stem)?;
        // A unit makes a time or a duration of any name.
        let is_time = matches!(self, Role::Call | Role::Return | Role::Time);
        let has_unit = separate_words(name).split(' ').any(is_of_time);
        (is_time || !has_unit).then_some(rank)
    }

    /// Returns whether `name` is a usual name for the role, or a slip for its own.
    pub(crate) fn is_suggested_by(self, name: &str, dialect: Dialect) -> bool {
        let is_answer = self == Role::Value && dialect == Dialect::Events && Role::Output.rank_name(name).is_some();
        is_answer
            || self.rank_name(name).is_some()
            || nearest(dialect.name(self), std::iter::once(&*plain_name(name))).is_some()
    }
}

fn is_of_time(word: &str) -> bool {
    words::TIMES.contains(word) || words::TIME_UNITS.contains(word)
}

/// Returns the words of `name` that say what it is: `start` for `startTimeMs`, and `client` for `client_id`.
pub fn stem(name: &str) -> String {
    if let Some((outer, inner)) = name
        .split_once('.')
        .filter(|(_, inner)| !is_of_time(inner) && *inner != "id")
    {
        let is_answer = Role::Output.rank_name(outer).is_some() && Role::Value.rank_name(inner).is_some();
        return if is_answer { "output".to_owned() } else { stem(inner) };
    }
    let words = separate_words(name);
    // The number of a request is not its time.
    let is_id = |word: &str| {
        words::ID_SUFFIXES.contains(word) && !words::REQUEST_PREFIXES.iter().any(|start| words.starts_with(start))
    };
    let stem: String = words
        .split(' ')
        .filter(|word| !is_of_time(word) && !is_id(word))
        .collect();
    if stem.is_empty() && words.split(' ').any(is_of_time) {
        "time".to_owned()
    } else {
        stem
    }
}

impl Dialect {
    #[inline]
    pub(super) fn role(self, name: &str) -> Option<Role> {
        Some(match (self, name) {
            (Dialect::Operations, "client") | (Dialect::Events, "process") => Role::Client,
            (Dialect::Operations, "op") | (Dialect::Events, "f") => Role::Op,
            (_, "key") => Role::Key,
            (_, "value") => Role::Value,
            (Dialect::Operations, "from") => Role::From,
            (Dialect::Operations, "to") => Role::To,
            (Dialect::Operations, "output") => Role::Output,
            (Dialect::Operations, "ok") => Role::Ok,
            (Dialect::Operations, "call") => Role::Call,
            (Dialect::Operations, "return") => Role::Return,
            (Dialect::Events, "type") => Role::Type,
            (Dialect::Events, "index") => Role::Index,
            (Dialect::Events, "time") => Role::Time,
            (_, "final?" | "final") => Role::Final,
            (Dialect::Events, "seek-to-beginning?") => Role::Seek,
            _ => return None,
        })
    }

    /// Returns the name of the field that has `role`.
    pub fn name(self, role: Role) -> &'static str {
        match (self, role) {
            (Dialect::Operations, Role::Client) => "client",
            (Dialect::Events, Role::Client) => "process",
            (Dialect::Operations, Role::Op) => "op",
            (Dialect::Events, Role::Op) => "f",
            (_, Role::Key) => "key",
            // A completion's value is its answer.
            (_, Role::Value) | (Dialect::Events, Role::Output | Role::Ok) => "value",
            (_, Role::From) => "from",
            (_, Role::To) => "to",
            (_, Role::Output) => "output",
            (_, Role::Ok) => "ok",
            (_, Role::Call) => "call",
            (_, Role::Return) => "return",
            (_, Role::Type) => "type",
            (_, Role::Index) => "index",
            (_, Role::Time) => "time",
            (_, Role::Final) => "final?",
            (_, Role::Seek) => "seek-to-beginning?",
        }
    }
}
