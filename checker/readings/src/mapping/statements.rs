//! Joins the rows of a table that has one for each statement into transactions.
//!
//! The rows of a transaction are adjacent, and each has the client, the times and the outcome of the whole.

use checker_core::history::HistoryError;
use checker_core::history::edn::Form;
use checker_core::internal::formats::{Naming, Record, Role, Tone, is_circumstance, is_outcome, word};
use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

const REMEDY: &str = r#"write one record for each transaction, with its accesses as [["r","x",1],["w","x",2]]"#;

#[derive(Default)]
pub(crate) struct Statements {
    /// The first row of the transaction that may go on, with the unknown fields of its latest row.
    open: Option<Record<'static>>,
    accesses: Vec<Form<'static>>,
    /// The client and the ID of that transaction, and of all so far.
    latest: Option<[i64; 2]>,
    begun: HashSet<[i64; 2], FxBuildHasher>,
}

impl Statements {
    /// Adds a row. If it begins a transaction, returns the one before.
    pub(crate) fn add(
        &mut self,
        row: Record<'_>,
        id: &str,
        naming: &Naming<'_>,
    ) -> Result<Option<Record<'static>>, HistoryError> {
        let mut row = row.into_owned();
        let number = row.take_other(Some(id)).filter(|number| *number != Form::Nil);
        let Some((number, access)) = number.zip(take_access(&mut row, naming)) else {
            let what = format!("this row is no plain read, write or append with a key and a `{id}`; {REMEDY}");
            return Err(row.place.refuse(what));
        };
        let owner = [row.field(Role::Client).unwrap_or(&Form::Nil), &number].map(|part| Tone::of_value(part).1);
        let mut finished = None;
        if let Some(open) = self.open.as_mut().filter(|_| self.latest == Some(owner)) {
            if let Some(name) = find_difference(open, &row) {
                return Err(row
                    .place
                    .refuse(format!("the rows of this `{id}` differ in `{name}`; {REMEDY}")));
            }
            // A commit that failed shows in the last row.
            if !row.stated.is_empty() {
                open.stated = row.stated;
            }
            open.fields.others = row.fields.others;
        } else if self.begun.insert(owner) {
            finished = self.finish();
            self.open = Some(row);
            self.latest = Some(owner);
        } else {
            return Err(row
                .place
                .refuse(format!("the rows of this `{id}` are apart; sort the file by it")));
        }
        self.accesses.push(access);
        Ok(finished)
    }

    pub(crate) fn finish(&mut self) -> Option<Record<'static>> {
        let mut record = self.open.take()?;
        *record.slot(Role::Op) = Some(Form::Keyword("txn"));
        *record.slot(Role::Value) = Some(Form::Sequence(std::mem::take(&mut self.accesses)));
        Some(record)
    }
}

fn take_access<'t>(row: &mut Record<'t>, naming: &Naming<'_>) -> Option<Form<'t>> {
    let name = naming.function(word(row.given(Role::Op)?)?).ok()?.info().name;
    let [key, value, output] =
        [Role::Key, Role::Value, Role::Output].map(|role| row.slot(role).take().filter(|form| *form != Form::Nil));
    let (kind, value) = match (name, value, output) {
        ("read", found, None) | ("read", None, found) => ("r", found.unwrap_or(Form::Nil)),
        ("write", Some(value), None) => ("w", value),
        ("append", Some(value), None) => ("append", value),
        _ => return None,
    };
    Some(Form::Sequence(vec![Form::Keyword(kind), key?, value]))
}

/// Returns a field that says something of one statement alone, which joining the rows would lose.
fn find_difference<'r>(before: &'r Record<'static>, row: &'r Record<'static>) -> Option<&'r str> {
    for (role, name) in [(Role::Call, "call"), (Role::Return, "return"), (Role::Ok, "ok")] {
        if before.given(role) != row.given(role) {
            return Some(name);
        }
    }
    let fields = before.fields.others.iter().chain(&row.fields.others);
    fields.map(|field| &*field.name).find(|name| {
        let values = [before, row].map(|record| {
            let field = record.fields.others.iter().find(|field| field.name == *name);
            field.map(|field| &field.value)
        });
        match values {
            // The number of the statement, or of the row.
            [Some(Form::Integer(one)), Some(Form::Integer(next))] if one.checked_add(1) == Some(*next) => {
                is_outcome(name)
            }
            [one, next] => one != next && !is_circumstance(name),
        }
    })
}
