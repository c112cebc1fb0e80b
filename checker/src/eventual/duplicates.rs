//! The stricter rule for a set that stands for a queue or a log: no read holds an element more often than it was added.
//!
//! An add of unknown outcome counts, so a client that repeats one may find its element twice.

use crate::findings::{Kind, Report, Tally, cite};
use crate::history::{Atom, History, Op, OperationId, Output};
use std::collections::{BTreeMap, BTreeSet};

const DUPLICATED: Kind = Kind::forbidden(
    "duplicated",
    "elements that one read holds more often than they were added",
);

/// Returns the report on a history of sets that breaks the rule, or `None` if it keeps it.
pub fn find_duplicates(history: &History) -> Option<Report> {
    let mut adds: BTreeMap<(Atom, Atom), Vec<OperationId>> = BTreeMap::new();
    for id in history.ids() {
        if let Op::Add { key, value } = history.operation(id).op {
            adds.entry((key, value)).or_default().push(id);
        }
    }
    let mut tally = Tally::new("set", &[DUPLICATED], &["reads"]);
    let mut reported = BTreeSet::new();
    for read in history.ids() {
        let operation = history.operation(read);
        let (Op::Read { key }, Some(Output::Value(list))) = (operation.op, operation.output) else {
            continue;
        };
        tally.add("reads", 1);
        let mut counts: BTreeMap<Atom, usize> = BTreeMap::new();
        for element in history.items(list) {
            *counts.entry(*element).or_default() += 1;
        }
        for (element, count) in counts.into_iter().filter(|(_, count)| *count > 1) {
            let mut sources = adds.get(&(key, element)).cloned().unwrap_or_default();
            sources.retain(|add| Some(history.call(*add)) <= operation.returned);
            if count <= sources.len() || !reported.insert((key, element)) {
                continue;
            }
            tally.record(DUPLICATED, &[&sources[..], &[read]].concat(), || {
                let added = match sources[..] {
                    [add] => format!("only by {}", cite(history, add)),
                    _ => format!("{} times", sources.len()),
                };
                let element = history.value(element);
                format!(
                    "{element} is {count} times in {}, but was added {added}.",
                    cite(history, read)
                )
            });
        }
    }
    (!reported.is_empty()).then(|| tally.finish())
}
