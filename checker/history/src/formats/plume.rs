//! Imports the text format of Plume, PolySI and AWDIT: `r(key,value,session,transaction)` or `w(…)` on each line.
//!
//! Every key starts as 0, which becomes null. The transaction -1 holds what aborted transactions did. The format has no
//! real time: a session's transactions are in the order of their first lines.

use std::ops::ControlFlow;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::builder::Builder;
use super::builder::clients::Client;
use super::edn::Form;
use super::error::{HistoryError, Place};
use super::files::Files;
use super::options::ReadOptions;
use super::records::naming::Naming;
use super::records::problem::Problem;
use super::records::role::Dialect;
use super::syntax::plume::{Access, parse_access};
use crate::History;
use crate::import::Note;
use crate::op::{Op, Output};
use crate::operation::Operation;
use crate::value::{Atom, Value};

/// The transaction of aborted accesses.
const ABORTED: Form<'static> = Form::Integer(-1);

#[derive(Default)]
struct Transaction {
    client: u32,
    accesses: Vec<Atom>,
    read: Vec<Atom>,
}

pub(super) fn read(files: &mut Files<'_>, options: &ReadOptions) -> Result<History, HistoryError> {
    if options.needs_real_time {
        return Err(Place::START.refuse(
            "this is Plume's format, which has no real time; choose a level that needs none, such as `--consistency \
             read-atomic`, `causal` or `serializable`",
        ).offering("--consistency read-atomic"));
    }
    let mut importer = Importer {
        builder: Builder::new(Dialect::Events, options),
        transactions: Vec::new(),
        places: HashMap::default(),
    };
    let mut count = 0;
    let notes = files.import(Naming::new(None, options), None, &mut |line| {
        let what = "a line of Plume's format is r(key,value,session,transaction) or w(…), with four integers";
        let access = parse_access(line.text).ok_or_else(|| line.place.refuse(what))?;
        importer
            .add(&access)
            .map_err(|problem| line.place.refuse(problem.what))?;

        count += 1;
        // An access is held twice, in lists that may be half empty, and a transaction has an operation to come.
        importer
            .builder
            .limit(80 * count + 256 * importer.transactions.len(), line.place)
            .map(ControlFlow::Continue)
    })?;
    importer.builder.history.import.notes.extend(notes);
    importer.builder.history.import.line_names = files.name_lines();
    importer.finish().map_err(|problem| Place::START.refuse(problem.what))
}

struct Importer<'o> {
    builder: Builder<'o>,
    transactions: Vec<Transaction>,
    /// The index in `transactions` of each session's transactions.
    places: HashMap<(u32, Atom), usize, FxBuildHasher>,
}

impl Importer<'_> {
    fn add(&mut self, access: &Access<'_>) -> Result<(), Problem> {
        let builder = &mut self.builder;
        let client = builder
            .clients
            .number(Client::parse(&access.session).expect("it is an integer"));
        let name = builder.intern_value(Value::Text(if access.is_write { "w" } else { "r" }))?;
        let value = if access.value == Form::Integer(0) {
            &Form::Nil
        } else {
            &access.value
        };
        let parts = [name, builder.intern(&access.key)?, builder.intern(value)?];
        let step = builder.intern_list(&parts[..2 + usize::from(access.is_write)])?;
        if access.transaction == ABORTED {
            let (key, value) = (Atom::Null, builder.intern_list(&[step])?);
            let time = self.transactions.len() as u64;
            builder.history.import.failed.push(Operation {
                client,
                call: time,
                returned: Some(time),
                op: Op::Txn { key, value },
                output: None,
            });
            return Ok(());
        }
        let next = self.transactions.len();
        let place = *self
            .places
            .entry((client, builder.intern(&access.transaction)?))
            .or_insert(next);
        if place == next {
            self.transactions.push(Transaction {
                client,
                ..Transaction::default()
            });
        }
        self.transactions[place].accesses.push(step);
        self.transactions[place]
            .read
            .extend((!access.is_write).then_some(parts[2]));
        Ok(())
    }

    fn finish(mut self) -> Result<History, Problem> {
        for (time, transaction) in (1..).zip(self.transactions) {
            let (key, value) = (Atom::Null, self.builder.intern_list(&transaction.accesses)?);
            let id = self.builder.invoke(transaction.client, time, Op::Txn { key, value })?;
            let read = self.builder.intern_list(&transaction.read)?;
            self.builder.complete(id, time, Output::Value(read));
        }
        let text = "Plume's; the initial value 0 is shown as null, and times count transactions in the file's order";
        self.builder.note(Note::new("format", text));
        Ok(self.builder.finish(&|_| None).expect("it has no unknown fields"))
    }
}
