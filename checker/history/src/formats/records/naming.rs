//! What the names of fields and of operations mean, with the user's own names.

use super::nearest::nearest;
use super::{separate_words, shorten};
use crate::formats::options::{ReadOptions, is_same_name, plain_name};
use crate::formats::read::Adapter;
use crate::{OPERATIONS, OpInfo};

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
    pub(super) const COUNT: usize = Role::Seek as usize + 1;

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
    pub(super) fn is_suggested_by(self, name: &str, dialect: Dialect) -> bool {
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
    fn role(self, name: &str) -> Option<Role> {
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

/// What an operation's name means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// The operation at this index of [`OPERATIONS`].
    Row(usize),
    /// An addition of this many times the value, or of this much where there is none.
    Step(i64),
    /// Dequeues until the queue is empty.
    Drain,
    /// This operation of Jepsen's Kafka tests.
    Kafka(&'static str),
    /// An operation that changes and shows nothing.
    Ignored,
}

impl Function {
    /// Returns the index in [`OPERATIONS`] of what the function is imported as.
    pub fn row(self) -> usize {
        let name = match self {
            Function::Row(row) => return row,
            Function::Step(_) => "add",
            Function::Drain => "dequeue",
            Function::Kafka(_) => "txn",
            Function::Ignored => "read",
        };
        OpInfo::find(name).expect("the table has it")
    }

    pub fn info(self) -> &'static OpInfo {
        &OPERATIONS[self.row()]
    }

    pub fn txn() -> Self {
        Function::Row(OpInfo::find("txn").expect("the table has it"))
    }

    fn find(name: &str) -> Option<Self> {
        let name = match &*plain_name(name) {
            "get" | "r" => "read",
            "put" | "w" | "set" => "write",
            "compare-and-set" | "compare-and-swap" => "cas",
            "lock" => "acquire",
            "unlock" => "release",
            "broadcast" => "add",
            "del" => "delete",
            "contains?" => "contains",
            "increment" | "inc" | "incr" => return Some(Function::Step(1)),
            "decrement" | "dec" | "decr" => return Some(Function::Step(-1)),
            "drain" => return Some(Function::Drain),
            "debug-topic-partitions" => return Some(Function::Ignored),
            name => {
                let kafka = ["send", "poll", "assign", "subscribe", "crash"]
                    .into_iter()
                    .find(|own| *own == name);
                return kafka
                    .map(Function::Kafka)
                    .or_else(|| OpInfo::find(name).map(Function::Row));
            }
        };
        OpInfo::find(name).map(Function::Row)
    }
}

/// The names of one file.
#[derive(Clone, Copy)]
pub struct Naming<'o> {
    /// Without a dialect, no field has a role.
    pub(super) dialect: Option<Dialect>,
    pub(super) options: &'o ReadOptions,
    has_own_fields: bool,
}

impl<'o> Naming<'o> {
    pub fn new(dialect: Option<Dialect>, options: &'o ReadOptions) -> Self {
        Naming {
            dialect,
            options,
            has_own_fields: !options.fields.is_empty() || !options.ignored_fields.is_empty(),
        }
    }

    /// Returns the role of the field `name`.
    #[inline]
    pub fn role(&self, name: &str) -> Option<Role> {
        let dialect = self.dialect?;
        if self.has_own_fields {
            if self.options.ignores_field(name) {
                return None;
            }
            if let Some(ours) = self.find_renamed(name) {
                if self.options.ignores_field(ours) {
                    return None;
                }
                // Both dialects' names for the client and the operation will do.
                let shared = [Dialect::Operations, Dialect::Events].map(|dialect| dialect.role(ours));
                let mut shared = shared.into_iter().flatten();
                return dialect
                    .role(ours)
                    .or_else(|| shared.find(|role| matches!(role, Role::Client | Role::Op)));
            }
        }
        let is_plain = |byte: u8| byte.is_ascii_lowercase();
        dialect
            .role(name)
            .or_else(|| dialect.role(&(!name.bytes().all(is_plain)).then(|| plain_name(name))?))
    }

    pub(crate) fn adapter(&self) -> Option<&'o dyn Adapter> {
        self.dialect.and(self.options.adapter.as_deref())
    }

    /// Returns our name for a field that the user has named.
    pub(super) fn find_renamed(&self, name: &str) -> Option<&'o str> {
        let pair = self
            .options
            .fields
            .iter()
            .find(|(_, theirs)| is_same_name(theirs, name));
        pair.map(|(ours, _)| &**ours)
    }

    /// Returns what the operation `name` means, or the words for an error.
    #[inline]
    pub fn function(&self, name: &str) -> Result<Function, String> {
        let options = self.options;
        if options
            .ignored_operations
            .iter()
            .any(|ignored| is_same_name(ignored, name))
        {
            return Ok(Function::Ignored);
        }
        let renamed = options.operations.iter().find(|(_, theirs)| is_same_name(theirs, name));
        let name = renamed.map_or(name, |(ours, _)| ours);
        let function = OpInfo::find(name).map(Function::Row).or_else(|| Function::find(name));
        function.ok_or_else(|| self.describe_unknown(name))
    }

    pub fn describe_unknown(&self, name: &str) -> String {
        let near = nearest(name, OPERATIONS.iter().map(|info| info.name));
        let (name, ours) = (shorten(name), near.unwrap_or("OPERATION"));
        let what = if self.dialect == Some(Dialect::Events) {
            let near = near.map_or_else(String::new, |near| format!("; did you mean :{near}?"));
            format!(
                "`:{name}` is not an operation that can be imported: :read, :write, :cas, :append, :add, :enqueue, \
                 :dequeue, :txn and so on (`squall list operations`){near}"
            )
        } else {
            let names: Vec<&str> = OPERATIONS.iter().map(|info| info.name).collect();
            let near = near.map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
            format!("no operation is called `{name}`; there are {}{near}", names.join(", "))
        };
        // Without these, the statements between them would be judged one by one.
        if matches!(&*plain_name(&name), "begin" | "commit" | "rollback") {
            return format!(
                r#"{what}. Write one record for each transaction, with accesses as [["r","x",1],["w","x",2]]"#
            );
        }
        let end = if near.is_some() { "" } else { "." };
        format!(
            "{what}{end} Give `--op {ours}={name}` if it is one of them, or `--ignore-op {name}` if it changes nothing"
        )
    }
}
