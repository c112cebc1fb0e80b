//! What the names of fields and of operations mean, with the user's own names.

use super::role::{Dialect, Role};
use crate::formats::options::ReadOptions;
use crate::formats::rules::Meaning;
use crate::formats::text::name::{is_same_name, plain_name};
use crate::formats::words;
use crate::op::{OPERATIONS, OpInfo};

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
            word if words::READ_ALIASES.contains(word) => "read",
            word if words::WRITE_ALIASES.contains(word) => "write",
            word if words::CAS_ALIASES.contains(word) => "cas",
            "lock" => "acquire",
            "unlock" => "release",
            "broadcast" => "add",
            "del" => "delete",
            "contains?" => "contains",
            word if words::INCREMENT_ALIASES.contains(word) => return Some(Function::Step(1)),
            word if words::DECREMENT_ALIASES.contains(word) => return Some(Function::Step(-1)),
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
    pub(crate) dialect: Option<Dialect>,
    pub(crate) options: &'o ReadOptions,
}

impl<'o> Naming<'o> {
    pub fn new(dialect: Option<Dialect>, options: &'o ReadOptions) -> Self {
        Naming { dialect, options }
    }

    /// Returns the role of the field `name`, or the first if it has several.
    pub fn role(&self, name: &str) -> Option<Role> {
        self.list_named_roles(name).next().or_else(|| self.find_own_role(name))
    }

    /// Returns the role that `ours` stands for in `--field OURS=NAME`.
    pub fn parse_role(&self, ours: &str) -> Option<Role> {
        // Beside `Output`, to ignore `output` is to ignore only the field, and not its role.
        let is_exact = self.options.exact_names.iter().any(|name| name == ours);
        let dialect = self.dialect.filter(|_| is_exact || !self.options.ignores_field(ours))?;
        // Both dialects' names for the client and the operation will do.
        match ours {
            "client" | "process" => Some(Role::Client),
            "op" | "f" => Some(Role::Op),
            _ => dialect.role(ours),
        }
    }

    /// Returns the roles for which the user has named the field `name`.
    pub(super) fn list_named_roles(&self, name: &str) -> impl Iterator<Item = Role> {
        self.list_uses(name).filter_map(|ours| self.parse_role(ours))
    }

    /// Returns the role of a field that has one of our names, unless the user has another use for it.
    pub(super) fn find_own_role(&self, name: &str) -> Option<Role> {
        let dialect = self.dialect.filter(|_| !self.options.ignores_field(name))?;
        let plain = plain_name(name);
        // Events that the user describes are not Jepsen's, and may have the names of operations.
        let role = if self.options.has_rule(Meaning::Invoke) {
            self.parse_role(&plain)?
        } else {
            dialect.role(&plain)?
        };
        // `value` holds arguments even if it holds answers too, and `read.output` is about one operation only.
        let stays = self.list_uses(name).all(|ours| {
            ours.contains('.')
                || role == Role::Value && matches!(ours, "output" | "to") && self.options.find_field("value").is_none()
        });
        stays.then_some(role)
    }

    /// Returns whether no option is about the field `name`.
    pub fn is_untouched(&self, name: &str) -> bool {
        !self.options.ignores_field(name) && self.list_uses(name).next().is_none()
    }

    /// Returns what stands before `=` in each `--field` that has `name` after it.
    pub fn list_uses(&self, name: &str) -> impl Iterator<Item = &'o str> {
        let options = self.options;
        let pairs = options
            .fields
            .iter()
            .filter(move |(_, theirs)| options.hits(theirs, name) && !options.ignores_field(name));
        pairs.map(|(ours, _)| &**ours)
    }

    /// Returns what the operation `name` means, or else the name that is not known.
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
        function.ok_or_else(|| name.to_owned())
    }
}
