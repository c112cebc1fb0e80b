//! The meanings that a field can have, and their usual names.

use crate::formats::text::name::{plain_name, separate_words, shorten};
use crate::formats::text::nearest::nearest;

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
    fn other_names(self) -> &'static str {
        match self {
            Role::Client => {
                "client thread tid goroutine worker task process proc session conn connection actor caller pid cid \
                 vu fiber coroutine greenlet isolate spid backendpid sess owner holder"
            }
            Role::Op => "op operation f optype function fn cmd command action method verb kind type",
            Role::Key => {
                "key k rowkey register reg object obj entity var variable resource lock mutex queue counter set table tenant \
                 namespace bucket db database keyspace collection"
            }
            Role::Value => {
                "value val v arg args argument arguments params input payload element elem member item amount delta \
                 amt written writevalue writtenvalue ops mops operand"
            }
            Role::From => {
                "from old oldvalue oldval expected expectedvalue expect compare src source fromaccount \
                 fromacct fromstate fromstatus oldstate oldstatus fromvalue payer ifvalue expectedval"
            }
            Role::To => {
                "to new newvalue newval desired dst dest destination toaccount toacct tostate tostatus newstate \
                 newstatus tovalue payee"
            }
            Role::Output => {
                "output result res response resp reply out ret retval returned returnvalue readvalue observed got \
                 results returnedvalue"
            }
            Role::Ok => "ok success succeeded swapped applied acquired granted accepted",
            Role::Call => {
                "call called start started begin began invoke invoked invocation inv sent send issued request req \
                 before t0"
            }
            Role::Return => {
                "return returned ret end ended finish finished complete completed completion done stop response \
                 resp received recv after t1"
            }
            Role::Type => "event kind phase status",
            Role::Time => "time when date",
            Role::Index | Role::Final | Role::Seek => "",
        }
    }

    /// Returns the place of `name` among the usual names for the role.
    pub fn rank_name(self, name: &str) -> Option<usize> {
        let stem = stem(&shorten(name));
        let rank = self
            .other_names()
            .split_ascii_whitespace()
            .position(|other| other == stem)?;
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
    matches!(
        word,
        "t" | "ts" | "time" | "timestamp" | "stamp" | "mono" | "tick" | "at" | "utc" | "unix" | "epoch"
    ) || matches!(
        word,
        "s" | "sec" | "secs" | "seconds" | "ms" | "millis" | "us" | "micros" | "ns" | "nano" | "nanos"
    )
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
        matches!(word, "id" | "name")
            && !["req", "resp", "call", "inv"]
                .iter()
                .any(|start| words.starts_with(start))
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
