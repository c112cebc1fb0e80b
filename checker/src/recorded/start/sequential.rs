//! Sequential consistency from an unknown start. It is not local, so the starts of all keys are searched together.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::ops::Range;

use super::candidates::{EMPTY, Unknown, list_unknowns, list_values};
use super::linearizable::check_history_guided;
use super::rebase::Rebased;
use super::search::{Meter, Search};
use super::strings::Strings;
use super::touches::{Object, Precedence, Survey};
use super::{Guarantee, Solved, expect_supported};
use crate::consistency::sequential::order_of_linearizable;
use crate::consistency::{self, Conflict, SequentialOutcome};
use crate::history::{Atom, History, Op, OperationId, OwnedValue};
use crate::linearizability::{CheckError, Guide, Options};
use checker_core::linearizability::partition::Partitions;

/// The most initial values that a reason names.
const VALUES_SHOWN_MAX: usize = 8;

/// Like [`consistency::decide_sequential_history`], from any start. It ignores `options.initial`.
///
/// A conflict says that no start has an order, and gives the reason for the likeliest one, which it names. If the
/// history is linearizable from some start, that start is returned, although one with fewer values might do.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
///
/// # Panics
///
/// When the model is not [supported](super::is_supported).
pub fn decide_sequential_history(
    history: &History,
    model: &str,
    options: &Options,
    memory_max: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<Solved<SequentialOutcome>, CheckError> {
    let object = expect_supported(model, Guarantee::Sequential);
    // Real time leaves far fewer candidates, and lets each key be solved alone.
    let unexplained = Options {
        core_steps_max: 0,
        ..options.clone()
    };
    let guide = Guide {
        should_stop,
        memory_max: Some(memory_max),
        order: None,
    };
    let Solved { answer, start } = check_history_guided(history, model, &unexplained, guide)?;
    if let Some(order) = order_of_linearizable(history, answer.verdict) {
        return Ok(Solved {
            answer: SequentialOutcome::Consistent(order),
            start,
        });
    }
    let survey = Survey {
        history,
        object,
        precedence: Precedence::Program,
        memory_max,
    };
    let mut solver = Solver {
        survey,
        model,
        options,
        meter: Meter::new(options.steps_max, should_stop),
        rebased: Rebased::new(survey),
        strings: BTreeMap::new(),
        unknowns: Vec::new(),
    };
    let answer = solver.solve()?;
    let start = match answer {
        SequentialOutcome::Consistent(_) => list_values(&survey, &solver.unknowns),
        _ => Vec::new(),
    };
    Ok(Solved { answer, start })
}

struct Solver<'a> {
    survey: Survey<'a>,
    model: &'a str,
    options: &'a Options,
    meter: Meter<'a>,
    rebased: Rebased<'a>,
    /// The chosen strings of the keys that cannot be rebased.
    strings: BTreeMap<OwnedValue, String>,
    unknowns: Vec<Unknown>,
}

impl Solver<'_> {
    fn solve(&mut self) -> Result<SequentialOutcome, CheckError> {
        let partitions = Partitions::new(self.survey.history);
        let mut keys = Vec::new();
        for ids in (0..partitions.len()).map(|index| partitions.get(index)) {
            let Some(unknowns) = list_unknowns(&self.survey, ids) else {
                return Ok(SequentialOutcome::OutOfMemory);
            };
            keys.push((ids, self.unknowns.len()..self.unknowns.len() + unknowns.len()));
            self.unknowns.extend(unknowns);
        }
        let mut search = Search::new();
        loop {
            if self.apply_start(&keys).is_none() {
                return Ok(SequentialOutcome::OutOfMemory);
            }
            let mut conflict = match self.check(&self.rebased.history, self.rebased.memory_left())? {
                SequentialOutcome::Inconsistent(conflict) => conflict,
                outcome => return Ok(outcome),
            };
            let blamed = self.blame(&conflict)?;
            self.restate(&mut conflict, &blamed);
            if let Some(mut conflicts) = search.advance(&mut self.unknowns, conflict, blamed) {
                return Ok(SequentialOutcome::Inconsistent(conflicts.swap_remove(0)));
            }
            if let Err(spent) = self.meter.pay_retry(self.survey.history) {
                return Ok(SequentialOutcome::Unknown(spent));
            }
        }
    }

    fn apply_start(&mut self, keys: &[(&[OperationId], Range<usize>)]) -> Option<()> {
        let history = self.survey.history;
        self.strings.clear();
        for (ids, range) in keys {
            let unknowns = &self.unknowns[range.clone()];
            let mut ops = ids.iter().map(|&id| history.operation(id).op);
            if self.survey.object != Object::String {
                self.rebased.rebase(ids, unknowns, u64::MAX)?;
                continue;
            }
            match unknowns.first().map_or(EMPTY, Unknown::chosen).value(history) {
                OwnedValue::Text(text) if ops.any(|op| matches!(op, Op::Append { .. } | Op::Delete { .. })) => {
                    self.strings.insert(history.value(unknowns[0].key).into(), text);
                }
                OwnedValue::Text(_) => self.rebased.rebase(ids, unknowns, u64::MAX)?,
                // A value that is no string must stay, so that the check reports it.
                _ => self.rebased.rebase(ids, &[], u64::MAX)?,
            }
        }
        Some(())
    }

    fn check(&self, history: &History, memory_max: u64) -> Result<SequentialOutcome, CheckError> {
        let options = Options {
            initial: None,
            steps_max: self.meter.steps(),
            ..*self.options
        };
        let poll: &dyn Fn() -> bool = &|| self.meter.poll();
        let outcome = if self.strings.is_empty() {
            consistency::decide_sequential_history(history, self.model, &options, memory_max, Some(poll))
        } else {
            let model = Strings::ByKey(self.strings.clone());
            consistency::decide_sequential(history, &model, &options, memory_max, Some(poll)).map_err(CheckError::from)
        };
        match outcome {
            Err(CheckError::Mismatch(mismatch)) => Err(self.rebased.restore(&mismatch).into()),
            outcome => outcome,
        }
    }

    /// Returns the unknowns of the keys in `conflict` if these keys have no order on their own, and otherwise all.
    fn blame(&self, conflict: &Conflict) -> Result<BTreeSet<usize>, CheckError> {
        let history = &*self.rebased.history;
        let keys: BTreeSet<Atom> = conflict
            .operations
            .iter()
            .map(|&id| history.operation(id).op.key())
            .collect();
        let mut is_alone = conflict.key.is_some() && keys.len() == 1;
        if !is_alone && let Some(memory_max) = self.rebased.memory_left().checked_sub(history.bytes()) {
            let is_kept: Vec<bool> = history
                .operations()
                .map(|operation| keys.contains(&operation.op.key()))
                .collect();
            let mut part = history.clone();
            part.retain_operations(&is_kept);
            is_alone = part.len() < history.len()
                && matches!(self.check(&part, memory_max)?, SequentialOutcome::Inconsistent(_));
        }
        let all = 0..self.unknowns.len();
        Ok(all
            .filter(|&index| !is_alone || keys.contains(&self.unknowns[index].key))
            .collect())
    }

    /// Shows the operations of `conflict` as they were recorded, and names the start that its reason assumes.
    fn restate(&self, conflict: &mut Conflict, blamed: &BTreeSet<usize>) {
        let mut reason = String::from("no initial values explain this history. For example, from ");
        let values = list_values(&self.survey, blamed.iter().map(|&index| &self.unknowns[index]));
        let shown = values.iter().take(VALUES_SHOWN_MAX).map(|start| match &start.key {
            OwnedValue::Null => start.value.to_string(),
            key => format!("{key} = {}", start.value),
        });
        reason += &shown.collect::<Vec<String>>().join(", ");
        if values.is_empty() {
            reason += "an empty start";
        } else if values.len() > VALUES_SHOWN_MAX {
            let _ = write!(reason, " and {} more", values.len() - VALUES_SHOWN_MAX);
        }
        reason.push(':');
        // A reason lists its operations in their order, each on an indented line.
        let mut ids = conflict.operations.iter();
        for line in conflict.reason.lines() {
            reason.push('\n');
            if line.starts_with("  ")
                && let Some(&id) = ids.next()
            {
                reason += &line.replacen(&self.rebased.history.describe(id), &self.survey.history.describe(id), 1);
            } else {
                reason += line;
            }
        }
        conflict.reason = reason;
    }
}
