//! Checks one key at a time within a common budget, and restates a refusal for an unknown initial value.
//!
//! Which initial values to try, and which operations rule out the others, is left to `recorded::start`.

use super::core::excerpt::Cut;
use super::report::refusal::{self, OperationLine, Refusal};
use super::report::sentence::{Case, Start};
use super::{AnyModel, Budget, Check, Memory, Method, Options, Replay, SharedBudget, Verdict, Witness};
use crate::history::{History, OperationId};
use crate::models::ModelMismatch;
use crate::sort;

/// The limits that the checks of single keys share.
pub(crate) struct KeyChecks<'a> {
    options: &'a Options,
    should_stop: Option<&'a dyn Fn() -> bool>,
    /// The steps that are left for deciding.
    pub(crate) steps: u64,
    /// The steps that are left for explaining.
    core_steps: u64,
    /// The method that decided the latest check.
    pub(crate) method: Option<Method>,
    pub(crate) has_run_out_of_memory: bool,
}

impl<'a> KeyChecks<'a> {
    pub(crate) fn new(options: &'a Options, should_stop: Option<&'a dyn Fn() -> bool>) -> Self {
        KeyChecks {
            options,
            should_stop,
            steps: options.steps_max,
            core_steps: options.steps_max.saturating_add(options.core_steps_max),
            method: None,
            has_run_out_of_memory: false,
        }
    }

    /// Decides the operations `ids`, which are ascending and have one key.
    pub(crate) fn check(
        &mut self,
        history: &History,
        model: &dyn AnyModel,
        ids: &[OperationId],
        memory_max: u64,
    ) -> Result<Verdict, ModelMismatch> {
        let memory = Memory::new(memory_max);
        let mut check = Check {
            should_stop: self.should_stop,
            history,
            model,
            options: self.options,
            budget: Budget::new(self.steps, self.options.configurations_max, self.should_stop).within(Some(&memory)),
            shared_budget: SharedBudget::new(self.core_steps, self.should_stop, Some(&memory)),
            witness: Witness::default(),
            replay: Replay::new(history, model),
            refused: Vec::new(),
            unfinished: None,
            decided: [0; Method::ALL.len()],
        };
        check.decide(ids)?;
        let refusal = check.first_refusal()?;
        self.steps = check.budget.steps;
        self.core_steps = check.shared_budget.budget(self.core_steps, 0).steps;
        self.method = Method::ALL
            .into_iter()
            .find(|&method| check.decided[method as usize] > 0);
        self.has_run_out_of_memory |= memory.has_run_out();
        Ok(match (refusal, check.unfinished) {
            (Some(refusal), _) => Verdict::NotLinearizable(refusal),
            (None, Some(unfinished)) => Verdict::Unknown(unfinished),
            (None, None) => Verdict::Linearizable(check.witness),
        })
    }
}

/// Turns the `refusal` from one start into that for every start, which `core` rules out by the return of `stuck`.
/// `core` includes the refusal's own. `is_empty_shown` says that the sentence may rely on an empty start.
pub(crate) fn restate(
    history: &History,
    model: &dyn AnyModel,
    refusal: &mut Refusal,
    stuck: OperationId,
    mut core: Vec<OperationId>,
    is_empty_shown: bool,
) {
    if stuck != refusal.stuck.id {
        refusal.is_first = false;
        refusal.states.clear();
        refusal.attempts.clear();
    }
    sort::by_key(&mut core, |&id| (history.call(id), id.index() as u64));
    let context = refusal.context.iter().map(|line| line.id);
    let context: Vec<OperationId> = context.filter(|id| !core.is_empty() && !core.contains(id)).collect();
    refusal.is_core_minimal &= core.len() == refusal.core.len();
    refusal.stuck = OperationLine::new(history, stuck);
    refusal.core = core.iter().map(|&id| OperationLine::new(history, id)).collect();
    refusal.context = context.iter().map(|&id| OperationLine::new(history, id)).collect();
    refusal.disturbances = refusal::disturbances(history, &core, stuck);
    (refusal.event, refusal.events) = refusal::events(history, stuck);

    let cut = Cut::at(history, stuck);
    if let Some(method) = refusal.said_by {
        refusal.sentence = refusal::word_unexplained(history, method, stuck);
        return;
    }
    let mut called = history
        .ids()
        .filter(|&id| cut.was_called(history, id) && history.key_place(id) == history.key_place(stuck))
        .map(|id| cut.known(history.operation(id), id));
    let case = Case {
        history,
        remark: model.remark(history, &history.operation(stuck), &mut called),
        stuck,
        cut,
        core: &core,
        context: &context,
        states: &refusal.states,
        start: Start::new(history, model, stuck),
    };
    refusal.sentence = case.sentence_for_any_start(is_empty_shown);
}
