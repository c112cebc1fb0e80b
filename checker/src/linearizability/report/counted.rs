//! Builds the refusal for a return that counting refuted.
//!
//! The count is the proof, and its culprits are the core. Short searches only try to shrink the core and to show that
//! no earlier return is impossible; if they fail, the refusal does not claim either.

use super::refusal::{self, CutEvidence, Probe, Refusal};
use crate::history::{History, OperationId};
use crate::linearizability::Options;
use crate::linearizability::core::excerpt::Cut;
use crate::linearizability::core::{Core, CoreSearch};
use crate::linearizability::refutation::Refuted;
use crate::models::ModelMismatch;
use checker_core::budget::SharedBudget;
use checker_core::linearizability::search::erased::AnyModel;

/// The step limit of each search in a partition that is already refuted, and its growth with the partition.
const STEPS_MAX: u64 = 100_000;
const STEPS_PER_OPERATION: u64 = 32;

/// Returns the step limit for a search of `ids` that can only improve the explanation.
pub(crate) fn steps_max(ids: &[OperationId]) -> u64 {
    STEPS_MAX + STEPS_PER_OPERATION * ids.len() as u64
}

/// Explains why `ids` are impossible. `prefix` is an order that may explain all earlier returns; without one, it is
/// searched for.
pub(crate) fn explain(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    refuted: &Refuted,
    prefix: Option<&[OperationId]>,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Box<Refusal>, ModelMismatch> {
    let cut = Cut::at(history, refuted.stuck);
    let core = if refuted.culprits.len() == 1 {
        // With its only operation set free nothing is left to explain, so this core is minimal and needs no context.
        Core {
            core: refuted.culprits.clone(),
            context: Vec::new(),
            is_minimal: true,
        }
    } else {
        let core_search = CoreSearch {
            history,
            model,
            ids,
            cut,
            hint: &refuted.culprits,
            is_proven: true,
            trusts_hint: false,
            window: 0,
            steps: 0,
            shrink_steps: options.core_steps_max.min(STEPS_MAX),
            shared_budget,
        };
        core_search.shrink_hint()?
    };
    let prefix = match prefix {
        Some(prefix) => Some(prefix.to_vec()),
        None => search_prefix(history, model, ids, refuted.stuck, options, shared_budget)?,
    };
    let prefix = prefix.filter(|prefix| refusal::explains_before(history, model, ids, prefix, cut));
    let evidence = CutEvidence {
        cut,
        is_first: prefix.is_some(),
        orders: prefix.into_iter().collect(),
    };
    let (stuck, core, evidence) = refusal::at_last_of_core(history, refuted.stuck, core, evidence);
    Ok(Box::new(refusal::refusal(history, model, stuck, core, evidence)))
}

/// Searches briefly for an order that explains every return before that of `stuck`.
fn search_prefix(
    history: &History,
    model: &dyn AnyModel,
    ids: &[OperationId],
    stuck: OperationId,
    options: &Options,
    shared_budget: &SharedBudget<'_>,
) -> Result<Option<Vec<OperationId>>, ModelMismatch> {
    let moment = |id: OperationId| history.returned(id).map(|returned| (returned, id));
    let earlier = ids.iter().filter_map(|&id| moment(id));
    let Some((_, last)) = earlier.filter(|&other| Some(other) < moment(stuck)).max() else {
        return Ok(Some(Vec::new()));
    };
    let brief = Options {
        steps_max: options.steps_max.min(steps_max(ids)),
        ..options.clone()
    };
    let probed = refusal::probe(history, model, ids, Cut::at(history, last), &brief, shared_budget)?;
    Ok(match probed {
        Probe::Possible(order) => Some(order),
        Probe::Impossible(..) | Probe::Exhausted => None,
    })
}
