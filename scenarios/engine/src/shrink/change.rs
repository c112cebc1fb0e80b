//! Edits that remove something from a capsule and keep the rest consistent.
//!
//! A capsule is a run as data: a scenario, and a run plan that lists its faults, its operations and its *decisions*,
//! which are the outcomes of random draws such as a message's delay. The scenario leaves nothing to a seed, so
//! `Parameters::new` gives the same sizes for seed 0 as for any other.

use super::periods::find_onset;
use crate::capsule::Capsule;
use simulator::{ClientId, CutId, DecisionScope, Duration, Endpoint, FaultAction, NodeId, Subject};
use squall_run::operation::Operation;
use squall_run::setup::Parameters;
use squall_run::workloads::tasks::Tasks;
use squall_scenario::scenario::{Choice, Damage, raise_progress_bound};
use std::sync::Arc;

/// The shortest fault phase that a scenario may have, in nanoseconds.
pub(super) const CHAOS_MIN: u64 = squall_scenario::scenario::Timing::CHAOS_MIN_NS;

/// A millisecond, in nanoseconds. No pass tries to save less time than that on a fault.
pub(super) const MILLISECOND: u64 = 1_000_000;

/// How much later than recorded a strike may hit, beyond half of its time, and still be within the fault phase.
const STRIKE_SLACK: u64 = 1_000 * MILLISECOND;

/// Makes a candidate from a capsule, or returns `None` if it does not apply. A pass lists many edits and often tries
/// only the first, so the copy is made as late as that.
pub(super) type Edit = Box<dyn Fn(&Capsule) -> Option<Capsule> + Send>;

/// Returns an edit for each of the `items`.
pub(super) fn edit_each<T: Copy + Send + 'static>(
    items: impl IntoIterator<Item = T>,
    apply: fn(&Capsule, T) -> Option<Capsule>,
) -> Vec<Edit> {
    let mut edits: Vec<Edit> = Vec::new();
    for item in items {
        edits.push(Box::new(move |capsule| apply(capsule, item)));
    }
    edits
}

/// Returns edits that give candidates which are already made.
pub(super) fn edits_of(candidates: Vec<Capsule>) -> Vec<Edit> {
    let mut edits: Vec<Edit> = Vec::new();
    for candidate in candidates {
        edits.push(Box::new(move |_| Some(candidate.clone())));
    }
    edits
}

/// Returns a copy of the capsule with `change` applied.
pub(super) fn changed(capsule: &Capsule, change: impl FnOnce(&mut Capsule)) -> Capsule {
    let mut changed = capsule.clone();
    change(&mut changed);
    let least = find_end_of_strikes(&changed).min(capsule.scenario.time.chaos_ns);
    changed.scenario.time.chaos_ns = changed.scenario.time.chaos_ns.max(least);
    raise_progress_bound(&mut changed.scenario);
    changed
}

/// Returns until when the fault phase must last for the strikes at calls, or 0 if there are none.
///
/// A strike hits only during the faults. If those ended right after it, a program that has got a little slower would
/// never meet the strike, and would pass with its bug.
fn find_end_of_strikes(capsule: &Capsule) -> u64 {
    let chaos = capsule.scenario.time.chaos_ns;
    let faults = capsule.run_plan.faults.iter();
    let strikes = faults.filter(|fault| matches!(fault.action, FaultAction::Call(_)) && fault.at.0 <= chaos);
    let last = strikes.map(find_onset).max();
    last.map_or(0, |last| last.saturating_add(last / 2 + STRIKE_SLACK))
}

/// Returns whether a recorded run leaves enough time for its strikes, which may have hit later than an edit guessed.
/// If it has failed within its fault phase, that can still be lengthened, up to `chaos_max`.
pub(super) fn leave_time_for_strikes(capsule: &mut Capsule, chaos_max: u64) -> bool {
    let least = find_end_of_strikes(capsule).min(chaos_max);
    let time = &mut capsule.scenario.time;
    if capsule.outcome.end <= time.chaos_ns {
        time.chaos_ns = time.chaos_ns.max(least);
    }
    // No guess is exact, so a little less will do.
    time.chaos_ns >= least / 8 * 7
}

/// Returns a time shortly after the end of the run.
pub(super) fn end_of(capsule: &Capsule) -> u64 {
    (capsule.outcome.end / MILLISECOND + 2) * MILLISECOND
}

/// Ends the fault phase just after the failure, if it would last longer. This does not change the run, but attempts
/// that pass finish sooner.
pub(super) fn trim_fault_phase(capsule: &mut Capsule) {
    let end = end_of(capsule)
        .max(find_chaos_min(capsule))
        .max(find_end_of_strikes(capsule));
    let chaos = end.min(capsule.scenario.time.chaos_ns);
    capsule.scenario.end_faults_at(chaos);
}

/// Returns the nanoseconds in which the cluster is assumed to react to a fault. That is its election timeout, unless
/// the run is too short for that to be true: a program has timeouts of its own, and some failures need no election.
pub(super) fn guess_pace(capsule: &Capsule) -> u64 {
    let scenario = &capsule.scenario;
    scenario.cluster.election.max_ns.min(scenario.time.chaos_ns / 8)
}

/// Returns the shortest fault phase in which the capsule keeps the commands of its operator.
pub(super) fn find_chaos_min(capsule: &Capsule) -> u64 {
    let has_commands = capsule.run_plan.orders.iter().any(|orders| !orders.tasks.is_empty());
    match capsule.scenario.operator {
        // A scenario has no operator unless the fault phase outlasts this, even if an edit has moved the commands up.
        Some(operator) if has_commands => CHAOS_MIN.max(operator.every.min_ns + MILLISECOND),
        _ => CHAOS_MIN,
    }
}

/// Counts the faults, including permanent losses but not actions that only end a fault.
pub(super) fn faults(capsule: &Capsule) -> usize {
    capsule.run_plan.strikes()
}

/// Removes faults `from..to` and the actions that end them. The permanent losses of nodes are
/// numbered after the timed faults.
pub(super) fn without_faults(capsule: &Capsule, from: usize, to: usize) -> Capsule {
    let mut smaller = capsule.clone();
    let run_plan = &mut smaller.run_plan;
    let mut index = 0;
    let mut removed_ids = Vec::new();
    run_plan.faults.retain_mut(|fault| {
        if fault.action.describe().is_end {
            // An end has no number of its own. It goes with the fault whose id it has; one without an id stays.
            // That does no harm: the run skips the restart of a node that is up, and records only what it has applied.
            return cut_id_mut(&mut fault.action).is_none_or(|id| !removed_ids.contains(id));
        }
        let is_removed = (from..to).contains(&index);
        index += 1;
        if is_removed {
            removed_ids.extend(cut_id_mut(&mut fault.action).copied());
        }
        !is_removed
    });
    run_plan.losses.retain(|_| {
        let is_removed = (from..to).contains(&index);
        index += 1;
        !is_removed
    });
    smaller
}

/// Returns the id of the cut, hold or impairment that an action starts or ends.
pub(super) fn cut_id_mut(action: &mut FaultAction) -> Option<&mut CutId> {
    match action {
        FaultAction::Cut { id, .. }
        | FaultAction::Isolate { id, .. }
        | FaultAction::Mend { id }
        | FaultAction::Hold { id, .. }
        | FaultAction::HoldAround { id, .. }
        | FaultAction::Release { id }
        | FaultAction::Impair { id, .. }
        | FaultAction::ImpairAround { id, .. }
        | FaultAction::Restore { id } => Some(id),
        _ => None,
    }
}

/// Counts client operations and operator commands.
pub(super) fn operations(capsule: &Capsule) -> usize {
    capsule.run_plan.operations()
}

/// Removes operations `from..to`, counted through all task lists. With `keeps_pauses`, the next task inherits the
/// pauses of the removed ones, and so starts about when it did. Otherwise it starts sooner.
pub(super) fn without_operations(capsule: &Capsule, from: usize, to: usize, keeps_pauses: bool) -> Capsule {
    let mut smaller = capsule.clone();
    let mut index = 0;
    for list in task_lists(&mut smaller) {
        let mut removed_pauses = Duration::ZERO;
        list.tasks.retain_mut(|task| {
            let is_removed = (from..to).contains(&index);
            index += 1;
            if is_removed {
                removed_pauses = removed_pauses + task.pause;
            } else if keeps_pauses {
                task.pause = task.pause + removed_pauses;
                removed_pauses = Duration::ZERO;
            }
            !is_removed
        });
    }
    smaller
}

/// The tasks of all clients and of the operator, the simulated administrator whose commands are called `orders`.
pub(super) fn task_lists(capsule: &mut Capsule) -> impl Iterator<Item = &mut Tasks> {
    capsule.run_plan.clients.iter_mut().chain(&mut capsule.run_plan.orders)
}

/// Counts the listed decisions. All others take their neutral default: minimum latency, no loss, no failure.
pub(super) fn decisions(capsule: &Capsule) -> usize {
    capsule.run_plan.decisions.len()
}

/// Resets decisions `from..to` to their neutral defaults.
pub(super) fn without_decisions(capsule: &Capsule, from: usize, to: usize) -> Capsule {
    let mut number = 0;
    with_decisions(capsule, |_| {
        number += 1;
        !(from..to).contains(&(number - 1))
    })
}

/// Keeps only the decisions for which `keep` returns true.
pub(super) fn with_decisions(capsule: &Capsule, mut keep: impl FnMut(Subject) -> bool) -> Capsule {
    let mut smaller = capsule.clone();
    let kept = capsule.run_plan.decisions.iter().filter(|(subject, ..)| keep(*subject));
    smaller.run_plan.decisions = Arc::new(kept.collect());
    smaller
}

/// Removes a client and renumbers the later ones.
pub(super) fn without_client(capsule: &Capsule, client: u16) -> Option<Capsule> {
    without_clients(capsule, &[client])
}

/// Removes the clients in `gone`, which is sorted. Returns `None` if none would be left.
pub(super) fn without_clients(capsule: &Capsule, gone: &[u16]) -> Option<Capsule> {
    let clients = Parameters::new(&capsule.scenario, 0).clients;
    if usize::from(clients) <= gone.len() {
        return None;
    }
    let mut smaller = capsule.clone();
    smaller.scenario.workload.clients = Choice::one(u32::from(clients) - gone.len() as u32);
    // From the back, so that no removal shifts a later one. The plan need not list the last clients if they are idle.
    for &client in gone.iter().rev() {
        if usize::from(client) < smaller.run_plan.clients.len() {
            smaller.run_plan.clients.remove(client.into());
        }
    }
    rename(&mut smaller, |endpoint| match endpoint {
        Endpoint::Client(ClientId(id)) => renumbered(id, gone).map(|id| ClientId(id).into()),
        Endpoint::Node(_) => Some(endpoint),
    });
    Some(smaller)
}

/// Removes all clients but `kept`. Returns `None` if there is no other.
pub(super) fn with_only_client(capsule: &Capsule, kept: u16) -> Option<Capsule> {
    let clients = Parameters::new(&capsule.scenario, 0).clients;
    let gone = Vec::from_iter((0..clients).filter(|client| *client != kept));
    if gone.is_empty() {
        return None;
    }
    without_clients(capsule, &gone)
}

/// Removes a node and renumbers the later ones.
///
/// Returns `None` if the removal itself could cause a failure: when some nodes are lost permanently, or when a majority
/// of the remaining nodes could lose their data.
pub fn without_node(capsule: &Capsule, node: u16) -> Option<Capsule> {
    if !capsule.run_plan.losses.is_empty() {
        return None;
    }
    without_nodes(capsule, &[node])
}

/// Removes the nodes in `gone`, which is sorted. The permanent losses of other nodes stay in the plan, and a run leaves
/// out those that the smaller cluster cannot afford.
///
/// Returns `None` if no initial member would be left, or if too many of the remaining nodes could lose their data.
pub(super) fn without_nodes(capsule: &Capsule, gone: &[u16]) -> Option<Capsule> {
    let sizes = Parameters::new(&capsule.scenario, 0);
    let left = u32::from(sizes.all_nodes()) - gone.len() as u32;
    // Founders are the initial members, and have the lowest ids. The other nodes are spares, which may join later.
    let founders = u32::from(sizes.nodes) - gone.partition_point(|node| *node < sizes.nodes) as u32;
    if founders == 0 {
        return None;
    }
    let mut smaller = capsule.clone();
    smaller.scenario.cluster.nodes = Choice::one(founders);
    smaller.scenario.cluster.spares = Choice::one(left - founders);
    if let Some(operator) = &mut smaller.scenario.operator {
        operator.min_voters = operator.min_voters.min(left);
    }
    // The scenario names nodes in the operator's scripted commands, and in the overrides of settings (`apart`).
    smaller.scenario.orders.retain_mut(|scripted| {
        let renamed = scripted.order.renamed(|id| renumbered(id, gone));
        renamed.map(|order| scripted.order = order).is_some()
    });
    smaller.scenario.apart.retain_mut(|apart| {
        let others = apart.nodes.iter().filter_map(|id| renumbered(*id, gone));
        apart.nodes = others.collect();
        !apart.nodes.is_empty()
    });
    rename(&mut smaller, |endpoint| match endpoint {
        Endpoint::Node(NodeId(id)) => renumbered(id, gone).map(|id| NodeId(id).into()),
        Endpoint::Client(_) => Some(endpoint),
    });
    let fewest_voters = smaller.scenario.fewest_voters(founders) as usize;
    let exceeds_budget = smaller.scenario.budget.damage == Damage::Minority
        && smaller.run_plan.damageable.iter().count() > (fewest_voters - 1) / 2;
    (!exceeds_budget).then_some(smaller)
}

/// Returns the new value of `id` after `gone` is removed, or `None` if it is among them.
fn renumbered(id: u16, gone: &[u16]) -> Option<u16> {
    let before = gone.binary_search(&id).err()?;
    Some(id - before as u16)
}

/// Renumbers nodes and clients, dropping references to those that map to `None`.
pub(super) fn rename(capsule: &mut Capsule, name: impl Fn(Endpoint) -> Option<Endpoint>) {
    let run_plan = &mut capsule.run_plan;
    let rename_node = |id: NodeId| name(id.into()).and_then(Endpoint::node);
    run_plan
        .faults
        .retain_mut(|fault| rename_action(&mut fault.action, &name).is_some());
    run_plan
        .losses
        .retain_mut(|action| rename_action(action, &name).is_some());
    run_plan.damageable = run_plan.damageable.iter().filter_map(rename_node).collect();
    let decisions = run_plan.decisions.iter();
    let renamed =
        decisions.filter_map(|(subject, number, value)| Some((rename_subject(subject, &name)?, number, value)));
    run_plan.decisions = Arc::new(renamed.collect());
    if let Some(orders) = &mut run_plan.orders {
        let rename_id = |id: &u16| rename_node(NodeId(*id)).map(|node| node.0);
        orders.tasks.retain_mut(|task| match &mut task.operation {
            Operation::Change { voters, learners } => {
                *voters = voters.iter().filter_map(rename_id).collect();
                *learners = learners.iter().filter_map(rename_id).collect();
                !voters.is_empty()
            }
            Operation::Transfer { to } => rename_id(to).map(|id| *to = id).is_some(),
            _ => true,
        });
    }
}

/// Renumbers the endpoint or the link that a decision is about. Returns `None` if it is gone.
fn rename_subject(subject: Subject, name: &impl Fn(Endpoint) -> Option<Endpoint>) -> Option<Subject> {
    let scope = match subject.scope {
        DecisionScope::World => DecisionScope::World,
        DecisionScope::One(endpoint) => DecisionScope::One(name(endpoint)?),
        DecisionScope::Link(from, to) => DecisionScope::Link(name(from)?, name(to)?),
    };
    Some(Subject { scope, ..subject })
}

/// Renumbers an action's endpoints. Returns `None` if it has no target left.
pub(super) fn rename_action(action: &mut FaultAction, name: &impl Fn(Endpoint) -> Option<Endpoint>) -> Option<()> {
    match action {
        FaultAction::Cut { from, to, .. }
        | FaultAction::Hold { from, to, .. }
        | FaultAction::Impair { from, to, .. } => {
            *from = from.iter().filter_map(|endpoint| name(*endpoint)).collect();
            *to = to.iter().filter_map(|endpoint| name(*endpoint)).collect();
            (!from.is_empty() && !to.is_empty()).then_some(())
        }
        _ => {
            // A target that the run chooses, such as the primary, has no number to change.
            if let Some(node) = action.node_mut() {
                *node = name((*node).into())?.node()?;
            }
            Some(())
        }
    }
}
