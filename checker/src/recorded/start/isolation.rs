//! Isolation levels from an unknown start.
//!
//! The ordinary check cannot decide a register whose initial value is also written, since it must know which write each
//! read saw. If only such a start is left to explain an anomaly, the verdict is unknown.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Solved;
use super::candidates::{Unknown, list_unknowns, list_values};
use super::search::{Meter, Search};
use super::touches::{Object, Precedence, Survey};
use crate::history::{Atom, History, Op, OperationId, Output};
use crate::models::ModelMismatch;
use crate::transactions::{self, Anomaly, IsolationReport, IsolationVerdict, Level};

/// Like [`transactions::check_isolation`], from any start.
///
/// The anomalies are those of the likeliest start. One that another start might avoid, at the price of a different
/// anomaly, names the initial values that it assumes.
///
/// # Errors
///
/// When an operation is not a valid transaction.
pub fn check_isolation(
    history: &History,
    level: Level,
    steps: u64,
    memory_max: u64,
    should_stop: Option<&dyn Fn() -> bool>,
) -> Result<Solved<IsolationReport>, ModelMismatch> {
    let precedence = if level.uses_real_time() {
        Precedence::RealTime
    } else {
        Precedence::None
    };
    let survey = Survey {
        history,
        object: Object::Database,
        precedence,
        memory_max,
    };
    let mut solver = Solver {
        survey,
        level,
        meter: Meter::new(steps, should_stop),
        unknowns: Vec::new(),
    };
    let answer = solver.solve()?;
    let start = match answer.verdict {
        IsolationVerdict::Consistent => list_values(&survey, &solver.unknowns),
        _ => Vec::new(),
    };
    Ok(Solved { answer, start })
}

struct Solver<'a> {
    survey: Survey<'a>,
    level: Level,
    meter: Meter<'a>,
    /// Sorted by register.
    unknowns: Vec<Unknown>,
}

impl Solver<'_> {
    fn solve(&mut self) -> Result<IsolationReport, ModelMismatch> {
        let history = self.survey.history;
        // The ordinary check gives registers of one name the same initial value in all databases.
        if history.key_places().min() != history.key_places().max() {
            let findings = self.check(history, self.survey.memory_max)?;
            return Ok(doubt(
                findings,
                "initial values are found for one database only".to_owned(),
            ));
        }
        let Some(unknowns) = self.list_unknowns() else {
            // This reports the lack of memory.
            return self.check(history, 0);
        };
        self.unknowns = unknowns;
        let mut search = Search::new();
        loop {
            let mut findings = self.check(history, self.survey.memory_max)?;
            let anomalies = match &mut findings.verdict {
                IsolationVerdict::Inconsistent(anomalies) => anomalies,
                IsolationVerdict::Unknown(why) if self.unknowns.iter().any(|unknown| unknown.choice > 0) => {
                    why.insert_str(
                        0,
                        "the likeliest initial values fail, and others, which count as a first write, are undecided: ",
                    );
                    return Ok(findings);
                }
                _ => return Ok(findings),
            };
            let blamed = self.blame(anomalies)?;
            for anomaly in anomalies {
                self.restate(anomaly, !blamed.is_empty());
            }
            if let Some(mut all) = search.advance(&mut self.unknowns, findings.clone(), blamed) {
                return Ok(all.swap_remove(0));
            }
            if let Err(spent) = self.meter.pay_retry(history) {
                return Ok(doubt(
                    findings,
                    format!("the budget was spent ({spent}) before all initial values were tried"),
                ));
            }
        }
    }

    fn list_unknowns(&self) -> Option<Vec<Unknown>> {
        let original = self.survey.history;
        let mut history = Cow::Borrowed(original);
        // At this level a read may see a failed transaction, even one that the importer has dropped.
        if self.level == Level::ReadUncommitted {
            let refused = original
                .operations()
                .filter(|operation| operation.output == Some(Output::Done(false)));
            let failed = refused.chain(original.import().failed.iter().copied());
            let calls: Vec<(u64, Op<Atom>)> = failed.map(|failed| (failed.call, failed.op)).collect();
            self.survey.memory_max.checked_sub(original.bytes())?;
            history.to_mut().add_pending(&calls);
        }
        let ids: Vec<OperationId> = history.ids().collect();
        list_unknowns(
            &Survey {
                history: &history,
                ..self.survey
            },
            &ids,
        )
    }

    fn check(&self, history: &History, memory_max: u64) -> Result<IsolationReport, ModelMismatch> {
        let values = list_values(&self.survey, &self.unknowns).into_iter();
        let initial: Vec<_> = values.map(|start| (start.key, start.value)).collect();
        transactions::check_isolation(
            history,
            &initial,
            self.level,
            self.meter.steps(),
            memory_max,
            Some(&|| self.meter.poll()),
        )
    }

    /// Returns open unknowns that suffice for a violation. An anomaly may rest on registers that it does not name, so
    /// the proof is a check without the other open registers.
    fn blame(&self, anomalies: &[Anomaly]) -> Result<BTreeSet<usize>, ModelMismatch> {
        let history = self.survey.history;
        let open: BTreeSet<usize> = (0..self.unknowns.len())
            .filter(|&index| self.unknowns[index].is_open())
            .collect();
        let Some(memory_max) = self.survey.memory_max.checked_sub(2 * history.bytes()) else {
            return Ok(open);
        };
        let named = anomalies.iter().map(|anomaly| &self.list_named(anomaly) & &open);
        let fewest = named.min_by_key(BTreeSet::len).filter(|it| !it.is_empty());
        for suspects in std::iter::once(BTreeSet::new()).chain(fewest) {
            let dropped: BTreeSet<Atom> = open
                .difference(&suspects)
                .map(|&index| self.unknowns[index].cell)
                .collect();
            if !dropped.is_empty()
                && let Some(part) = without_registers(history, &dropped)
                && matches!(
                    self.check(&part, memory_max)?.verdict,
                    IsolationVerdict::Inconsistent(_)
                )
            {
                return Ok(suspects);
            }
        }
        Ok(open)
    }

    /// Returns the unknowns of the registers on the cycle of `anomaly`, or else of those that its transactions touch.
    fn list_named(&self, anomaly: &Anomaly) -> BTreeSet<usize> {
        let history = self.survey.history;
        let mut named = BTreeSet::new();
        for steps in anomaly
            .transactions
            .iter()
            .flat_map(|&id| history.operation(id).op.arguments())
        {
            for &step in history.items(steps) {
                let register = history.items(step)[1];
                let name = Some(history.value(register).to_string());
                if anomaly.cycle.is_empty() || anomaly.cycle.iter().any(|link| link.key == name) {
                    named.extend(self.unknowns.binary_search_by_key(&register, |unknown| unknown.cell));
                }
            }
        }
        named
    }

    /// Names the initial values that `anomaly` assumes, unless it holds for the only ones that the reads allow.
    fn restate(&self, anomaly: &mut Anomaly, has_rivals: bool) {
        let history = self.survey.history;
        let named: Vec<&Unknown> = self
            .list_named(anomaly)
            .into_iter()
            .map(|index| &self.unknowns[index])
            .collect();
        // Here the reads may disagree about the start itself.
        let is_disputed = anomaly.cycle.is_empty() && anomaly.name != "internal";
        if !named.is_empty() && (has_rivals || is_disputed || named.iter().any(|unknown| unknown.is_open())) {
            let values: Vec<String> = named
                .iter()
                .map(|unknown| {
                    format!(
                        "key {} starts as {}",
                        history.value(unknown.cell),
                        unknown.chosen().value(history)
                    )
                })
                .collect();
            anomaly.sentence = format!(
                "If {} (every other start fails too): {}",
                values.join(" and "),
                anomaly.sentence
            );
        }
    }
}

/// Withdraws a violation that is known for some starts only.
fn doubt(mut findings: IsolationReport, why: String) -> IsolationReport {
    if matches!(findings.verdict, IsolationVerdict::Inconsistent(_)) {
        findings.verdict = IsolationVerdict::Unknown(why);
        findings.counts.clear();
    }
    findings
}

/// Returns the valid transactions of `history` without their steps on `registers`, or `None` if the copy is full.
fn without_registers(history: &History, registers: &BTreeSet<Atom>) -> Option<History> {
    let mut part = history.clone();
    for id in history.ids() {
        let mut operation = history.operation(id);
        let Op::Txn { value, .. } = &mut operation.op else {
            continue;
        };
        let steps = history.items(*value);
        let mut kept = steps.to_vec();
        kept.retain(|&step| !registers.contains(&history.items(step)[1]));
        if kept.len() == steps.len() {
            continue;
        }
        *value = part.intern_list(&kept)?;
        if let Some(Output::Value(answer)) = &mut operation.output {
            let reads = steps
                .iter()
                .map(|&step| history.items(step))
                .filter(|step| step.len() == 2);
            let kept = reads
                .zip(history.items(*answer))
                .filter(|(read, _)| !registers.contains(&read[1]));
            *answer = part.intern_list(&kept.map(|(_, &value)| value).collect::<Vec<Atom>>())?;
        }
        part.replace_operation(id, &operation);
    }
    Some(part)
}
