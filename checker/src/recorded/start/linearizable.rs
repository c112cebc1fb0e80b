//! Linearizability from an unknown start, key by key, and the verification of a witness.
//!
//! A refusal's core is the union of the cores of the starts that had to be tried, with the operations that rule out all
//! other starts. Most often that is one core and nothing else.

use std::collections::{BTreeMap, BTreeSet};

use super::blame::blame;
use super::candidates::{EMPTY, StartValue, Unknown, list_unknowns, list_values};
use super::rebase::Rebased;
use super::search::Search;
use super::strings::Strings;
use super::touches::{Object, Precedence, Survey};
use super::{Guarantee, Solved, expect_supported};
use crate::history::{History, OperationId, OwnedValue};
use crate::internal::models::{self, Orders, Transactions, VersionedRegister};
use crate::linearizability::one_key::{KeyChecks, restate};
use crate::linearizability::{
    CheckError, Guide, Method, Options, Refusal, Report, Spent, Unfinished, Verdict, Witness, WitnessError,
};
use crate::models::{AppendList, CasRegister, Counter, KeyValue, ModelMismatch, Register, Set};
use checker_core::linearizability::partition::Partitions;
use checker_core::linearizability::search::erased::AnyModel;
use checker_core::linearizability::witness::Replay;

/// A wrong start mostly fails soon, so a start with rivals is first tried on this many operations.
const PROBED: usize = 256;

/// The steps that a failed start costs, apart from its search.
const RETRY_STEPS: u64 = 100;
const RETRY_STEPS_PER_OPERATION: u64 = 4;

/// Like [`crate::linearizability::check_history_guided`], from any start. It ignores `options.initial` and
/// `guide.order`.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
///
/// # Panics
///
/// When the model is not [supported](super::is_supported).
pub fn check_history_guided(
    history: &History,
    model: &str,
    options: &Options,
    guide: Guide<'_>,
) -> Result<Solved<Report>, CheckError> {
    let object = expect_supported(model, Guarantee::Linearizable);
    let survey = Survey {
        history,
        object,
        precedence: Precedence::RealTime,
        memory_max: guide.memory_max.unwrap_or(u64::MAX),
    };
    let mut solver = Solver {
        survey,
        model: models::find(model).expect("a supported model exists").name,
        rebased: Rebased::new(survey),
        checks: KeyChecks::new(options, guide.should_stop),
        should_stop: guide.should_stop,
        steps_max: options.steps_max,
        witness: Witness::default(),
        start: Vec::new(),
        refused: None,
        unfinished: None,
    };
    let partitions = Partitions::new(history);
    let mut methods = BTreeMap::new();
    for index in 0..partitions.len() {
        solver.solve(partitions.get(index))?;
        if let Some(method) = solver.checks.method.take() {
            *methods.entry(method).or_default() += 1;
        }
    }
    let mut report = Report::new(history, solver.model, partitions.len());
    report.steps = options.steps_max - solver.checks.steps;
    report.methods = methods.into_iter().collect();
    report.verdict = match (solver.refused, solver.unfinished) {
        (Some((stuck, failures)), _) => Verdict::NotLinearizable(merge(&survey, model, stuck, failures)),
        (None, Some(unfinished)) => Verdict::Unknown(unfinished),
        (None, None) => Verdict::Linearizable(solver.witness),
    };
    report.is_out_of_memory = solver.checks.has_run_out_of_memory && report.verdict.is_cut_short();
    if !report.is_linearizable() {
        solver.start.clear();
    }
    Ok(Solved {
        answer: report,
        start: solver.start,
    })
}

/// The refusal of one start.
struct Failure {
    refusal: Box<Refusal>,
    /// The operations that extend it to the starts that this one stands for.
    anchors: BTreeSet<OperationId>,
    is_start_empty: bool,
}

struct Solver<'a> {
    survey: Survey<'a>,
    model: &'static str,
    rebased: Rebased<'a>,
    checks: KeyChecks<'a>,
    should_stop: Option<&'a dyn Fn() -> bool>,
    steps_max: u64,
    witness: Witness,
    start: Vec<StartValue>,
    /// The earliest return by which every start of some key has failed, with those failures.
    refused: Option<(OperationId, Vec<Failure>)>,
    unfinished: Option<Unfinished>,
}

impl Solver<'_> {
    /// Decides the key of the operations `ids`.
    fn solve(&mut self, ids: &[OperationId]) -> Result<(), ModelMismatch> {
        if let Some(unfinished) = self.try_starts(ids)? {
            self.checks.method = None;
            self.unfinished.get_or_insert(unfinished);
        }
        Ok(())
    }

    fn try_starts(&mut self, ids: &[OperationId]) -> Result<Option<Unfinished>, ModelMismatch> {
        let Some(mut unknowns) = list_unknowns(&self.survey, ids) else {
            return Ok(Some(self.give_up(ids, Spent::Configurations)));
        };
        let probe = choose_probe(self.survey.history, ids, &unknowns);
        let mut search = Search::new();
        loop {
            let (mut checked, end) = probe.as_ref().map_or((ids, u64::MAX), |(first, end)| (first, *end));
            let mut verdict = self.check(checked, &unknowns, end)?;
            if probe.is_some() && !matches!(verdict, Verdict::NotLinearizable(_)) {
                checked = ids;
                verdict = self.check(ids, &unknowns, u64::MAX)?;
            }
            let refusal = match verdict {
                Verdict::NotLinearizable(refusal) => refusal,
                Verdict::Unknown(unfinished) => return Ok(Some(unfinished)),
                Verdict::Linearizable(witness) => {
                    self.witness.push_order(witness.orders().flatten().copied().collect());
                    self.start.extend(list_values(&self.survey, &unknowns));
                    return Ok(None);
                }
            };
            let Some(blame) = blame(&self.survey, checked, &unknowns, &refusal) else {
                return Ok(Some(self.give_up(ids, Spent::Configurations)));
            };
            let is_start_empty = unknowns.iter().all(|unknown| unknown.chosen() == EMPTY);
            let failure = Failure {
                refusal,
                anchors: blame.anchors,
                is_start_empty,
            };
            if let Some(failures) = search.advance(&mut unknowns, failure, blame.unknowns) {
                self.refuse(failures);
                return Ok(None);
            }
            if let Err(spent) = self.pay_retry(checked.len()) {
                return Ok(Some(self.give_up(ids, spent)));
            }
        }
    }

    /// Checks `ids`, as they were known at `end`, from the chosen start.
    fn check(&mut self, ids: &[OperationId], unknowns: &[Unknown], end: u64) -> Result<Verdict, ModelMismatch> {
        let (model, rest) = start_model(&self.survey, self.model, unknowns);
        if self.rebased.rebase(ids, rest, end).is_none() {
            return Ok(Verdict::Unknown(self.give_up(ids, Spent::Configurations)));
        }
        let checked = self
            .checks
            .check(&self.rebased.history, &*model, ids, self.rebased.memory_left());
        checked.map_err(|mismatch| self.rebased.restore(&mismatch))
    }

    /// The fast methods take no steps, so without this nothing would bound the number of starts.
    fn pay_retry(&mut self, operations: usize) -> Result<(), Spent> {
        if self.should_stop.is_some_and(|should_stop| should_stop()) {
            return Err(Spent::Stopped);
        }
        let cost = RETRY_STEPS + RETRY_STEPS_PER_OPERATION * operations as u64;
        self.checks.steps = self.checks.steps.checked_sub(cost).ok_or(Spent::Steps)?;
        Ok(())
    }

    fn give_up(&mut self, ids: &[OperationId], spent: Spent) -> Unfinished {
        self.checks.has_run_out_of_memory |= spent == Spent::Configurations;
        Unfinished::new(self.survey.history, ids, 0, self.steps_max, spent)
    }

    fn refuse(&mut self, failures: Vec<Failure>) {
        let history = self.survey.history;
        // An anchor proves something only once it has returned.
        let needed = failures
            .iter()
            .flat_map(|failure| failure.anchors.iter().chain([&failure.refusal.stuck.id]));
        let stuck = *needed
            .max_by_key(|&&id| (history.returned(id), id))
            .expect("a start was tried");
        if self
            .refused
            .as_ref()
            .is_none_or(|&(other, _)| history.returned(stuck) < history.returned(other))
        {
            self.refused = Some((stuck, failures));
        }
    }
}

/// Returns the first operations of a long key with several starts, and the time by which they were called.
fn choose_probe(history: &History, ids: &[OperationId], unknowns: &[Unknown]) -> Option<(Vec<OperationId>, u64)> {
    if ids.len() < 4 * PROBED || !unknowns.iter().any(Unknown::is_open) {
        return None;
    }
    let mut calls: Vec<u64> = ids.iter().map(|&id| history.call(id)).collect();
    let end = *calls.select_nth_unstable(PROBED).1;
    Some((ids.iter().copied().filter(|&id| history.call(id) <= end).collect(), end))
}

/// Returns the model called `name` with the chosen start if it takes one, and otherwise the unknowns to rebase on.
fn start_model<'u>(survey: &Survey<'_>, name: &str, unknowns: &'u [Unknown]) -> (Box<dyn AnyModel>, &'u [Unknown]) {
    let initial = unknowns.first().map_or(EMPTY, Unknown::chosen).value(survey.history);
    match (survey.object, initial) {
        (Object::Register, initial) if name == "register" => (Box::new(Register { initial }), &[]),
        (Object::Register, initial) => (Box::new(CasRegister { initial }), &[]),
        (Object::Order, initial) => (
            Box::new(Orders {
                initial,
                ..Orders::default()
            }),
            &[],
        ),
        (Object::String, OwnedValue::Text(text)) => (Box::new(Strings::Same(text)), &[]),
        (Object::String, _) => (Box::new(KeyValue), &[]),
        (Object::Database, _) => {
            let values = list_values(survey, unknowns).into_iter();
            let pairs = values.map(|start| OwnedValue::List(vec![start.key, start.value]));
            let database = Transactions::new(&OwnedValue::List(pairs.collect()));
            (Box::new(database.expect("each register is one cell")), &[])
        }
        (Object::Counter, _) => (Box::new(Counter), unknowns),
        (Object::Set, _) => (Box::new(Set), unknowns),
        (Object::List, _) => (Box::new(AppendList), unknowns),
        (Object::Versioned, _) => (Box::new(VersionedRegister), unknowns),
    }
}

/// Returns a core for every start, or the method that has refused one of them without a core.
fn unite_cores(history: &History, failures: &[Failure]) -> Result<BTreeSet<OperationId>, Method> {
    let mut core = BTreeSet::new();
    for Failure { refusal, anchors, .. } in failures {
        core.extend(refusal.core.iter().map(|line| line.id));
        core.extend(anchors);
        if let Some(method) = refusal.said_by {
            // All that was called by then is a core too, and a small one if the start has failed at once.
            let of_key = history
                .ids()
                .filter(|&id| history.key_place(id) == history.key_place(refusal.stuck.id));
            let called: Vec<OperationId> = of_key
                .filter(|&id| Some(history.call(id)) <= refusal.stuck.returned)
                .collect();
            if called.len() > PROBED {
                return Err(method);
            }
            core.extend(called);
        }
    }
    Ok(core)
}

/// Makes one refusal of `failures`, which rule out every start by the return of `stuck`.
fn merge(survey: &Survey<'_>, model: &str, stuck: OperationId, failures: Vec<Failure>) -> Box<Refusal> {
    let history = survey.history;
    let (core, said_by) = match unite_cores(history, &failures) {
        Ok(core) => (core, None),
        Err(method) => (BTreeSet::new(), Some(method)),
    };
    let is_single = failures.len() == 1;
    let furthest = failures
        .into_iter()
        .max_by_key(|failure| (failure.refusal.stuck.returned, failure.refusal.stuck.id));
    let Failure {
        mut refusal,
        anchors,
        is_start_empty,
    } = furthest.expect("a start was tried");
    let is_settled = is_single
        && anchors
            .iter()
            .all(|&id| history.returned(id) < Some(history.call(stuck)));
    // Otherwise the states are those of one start among several, or of a rebased history.
    if !(is_settled && (is_start_empty || matches!(survey.object, Object::Register | Object::String))) {
        refusal.states.clear();
        refusal.attempts.clear();
    }
    refusal.said_by = said_by;
    let (model, _) = start_model(survey, model, &[]);
    restate(
        history,
        &*model,
        &mut refusal,
        stuck,
        core.into_iter().collect(),
        is_settled && is_start_empty,
    );
    refusal
}

/// Like [`crate::linearizability::verify_history`], from any start whose totals fit into 64 bits.
///
/// # Panics
///
/// When the model is not [supported](super::is_supported).
pub fn verify_history(history: &History, model: &str, witness: &Witness) -> Solved<Result<(), WitnessError>> {
    let object = expect_supported(model, Guarantee::Linearizable);
    let survey = Survey {
        history,
        object,
        precedence: Precedence::Witness,
        memory_max: u64::MAX,
    };
    match verify_orders(&survey, model, witness) {
        Ok(start) => Solved { answer: Ok(()), start },
        Err(error) => Solved {
            answer: Err(error),
            start: Vec::new(),
        },
    }
}

fn verify_orders(survey: &Survey<'_>, model: &str, witness: &Witness) -> Result<Vec<StartValue>, WitnessError> {
    let history = survey.history;
    let mut rebased = Rebased::new(*survey);
    let mut start = Vec::new();
    let mut keys = BTreeSet::new();
    let mut is_placed = vec![false; history.len()];
    for order in witness.orders().filter(|order| !order.is_empty()) {
        if !keys.insert(history.key_place(order[0])) {
            return Err(WitnessError::Misplaced { id: order[0] });
        }
        start.extend(verify_order(survey, model, &mut rebased, order)?);
        for id in order {
            is_placed[id.index()] = true;
        }
    }
    match history
        .ids()
        .find(|&id| !is_placed[id.index()] && history.returned(id).is_some())
    {
        Some(id) => Err(WitnessError::Missing { id }),
        None => Ok(start),
    }
}

/// Needs no budget: in a given order, only comparisons leave a cell more than one candidate.
fn verify_order(
    survey: &Survey<'_>,
    name: &str,
    rebased: &mut Rebased<'_>,
    order: &[OperationId],
) -> Result<Vec<StartValue>, WitnessError> {
    let mut unknowns = list_unknowns(survey, order).unwrap_or_default();
    let mut search = Search::new();
    loop {
        let (model, rest) = start_model(survey, name, &unknowns);
        let replayed = match rebased.rebase(order, rest, u64::MAX) {
            Some(()) => Replay::new(&rebased.history, &*model).order(order),
            None => Err(WitnessError::Refused { id: order[0] }),
        };
        let Err(WitnessError::Refused { id }) = replayed else {
            return replayed.map(|()| list_values(survey, &unknowns));
        };
        let all = (0..unknowns.len()).collect();
        if let Some(refused) = search.advance(&mut unknowns, id, all) {
            let furthest = order.iter().rfind(|id| refused.contains(id));
            return Err(WitnessError::Refused {
                id: *furthest.unwrap_or(&id),
            });
        }
    }
}
