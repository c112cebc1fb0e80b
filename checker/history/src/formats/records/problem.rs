//! What is wrong with a record, before its place in the file is known.

use super::role::{Dialect, Role};
use crate::formats::error::Remedy;
use crate::formats::text::name::{plain_name, shorten};
use crate::formats::text::nearest::nearest;
use crate::formats::words;
use crate::op::OPERATIONS;

/// An error in a record, with its location inside the record.
#[derive(Debug)]
pub(crate) struct Problem {
    pub(crate) what: String,
    /// The field, or `None` for the record as a whole.
    pub(super) field: Option<Role>,
    /// The indices of nested items within the field's value, outermost first.
    pub(super) path: Vec<usize>,
    /// The process, if this is a pairing error.
    pub(super) unpaired: Option<i64>,
    pub(super) remedies: Vec<Remedy>,
}

impl Problem {
    pub(crate) fn whole(what: impl Into<String>) -> Self {
        Problem {
            what: what.into(),
            field: None,
            path: Vec::new(),
            unpaired: None,
            remedies: Vec::new(),
        }
    }

    pub(crate) fn in_field(role: Role, what: impl Into<String>) -> Self {
        Problem::whole(what).at(role)
    }

    pub(crate) fn pairing(process: u32, what: impl Into<String>) -> Self {
        Problem {
            unpaired: Some(process.into()),
            ..Problem::whole(what)
        }
    }

    pub(crate) fn at(mut self, role: Role) -> Self {
        self.field = Some(role);
        self
    }

    /// Nests the location inside the item at index `item`.
    pub(crate) fn inside(mut self, item: usize) -> Self {
        self.path.insert(0, item);
        self
    }

    pub(crate) fn advising(mut self, remedy: Remedy) -> Self {
        self.remedies.push(remedy);
        self
    }

    /// Adds options that the message names.
    pub(crate) fn offering(self, options: impl Into<String>) -> Self {
        self.advising(Remedy::Options(options.into()))
    }

    pub(crate) fn adding(mut self, words: &str) -> Self {
        self.what += words;
        self
    }

    /// Says that no operation is called `name`.
    pub(crate) fn unknown_operation(name: &str, dialect: Dialect) -> Self {
        let near = nearest(name, OPERATIONS.iter().map(|info| info.name));
        let (name, ours) = (shorten(name), near.unwrap_or("OPERATION"));
        let what = if dialect == Dialect::Events {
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
        if words::TRANSACTION_BOUNDS.contains(&plain_name(&name)) {
            let remedy = r#". Write one record for each transaction, with accesses as [["r","x",1],["w","x",2]]"#;
            return Problem::in_field(Role::Op, what + remedy);
        }
        let end = if near.is_some() { "" } else { "." };
        let renaming = format!("--op {ours}={name}");
        let ignoring = format!("--ignore-op {name}");
        let what = format!("{what}{end} Give `{renaming}` if it is one of them, or `{ignoring}` if it changes nothing");
        let mut problem = Problem::in_field(Role::Op, what);
        if near.is_some() {
            problem = problem.offering(renaming);
        }
        problem.offering(ignoring)
    }
}
