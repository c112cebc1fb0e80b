//! The edits of the shrinking passes. Each function removes or simplifies one aspect of a capsule, and lists the
//! boldest edits first.
//!
//! A capsule is a failing run as data: its scenario, faults, operations and *decisions*, which are the outcomes of
//! random draws such as a message's delay. Its lists are reduced as in delta debugging (Zeller and Hildebrandt,
//! "Simplifying and isolating failure-inducing input", 2002): all of a list, then each half, down to single items.

use super::change::{
    CHAOS_MIN, Edit, MILLISECOND, changed, decisions, edit_each, edits_of, faults, operations, task_lists,
    with_decisions, with_only_client, without_client, without_clients, without_decisions, without_faults, without_node,
    without_operations,
};
use super::remix::FEW_NODES;
use super::settings;
use crate::capsule::{Capsule, ScheduledFault};
use checker::internal::sort;
use simulator::{Duration, FaultAction, Subject, Time};
use squall_base::names::{CATCH_UP, PROGRESS};
use squall_run::setup::Parameters;
use squall_run::verdict::RECOVERS;
use std::sync::Arc;

/// The most items of a list that get edits of their own. Each edit costs a run.
const ITEMS_MAX: usize = 64;
/// A list is divided into about this many chunks at most, if only large ones are wanted.
const LARGE_CHUNKS: usize = 8;

/// Divides a list of `count` items into ever smaller chunks, until there are `chunks_max` or more of one size. Returns
/// the start and the end of each.
pub(super) fn list_chunks(count: usize, chunks_max: usize) -> Vec<(usize, usize)> {
    let mut chunks = Vec::new();
    let mut size = count;
    while size > 0 {
        for start in (0..count).step_by(size) {
            let chunk = (start, count.min(start + size));
            // What is left over at the end may be the last chunk of a larger size too.
            if chunk.1 < count || !chunks.contains(&chunk) {
                chunks.push(chunk);
            }
        }
        if size == 1 || count.div_ceil(size) >= chunks_max {
            break;
        }
        size = size.div_ceil(2);
    }
    chunks
}

/// Leaves the capsule as it is. Other decisions may bring the failure sooner.
pub(super) fn unchanged(_: &Capsule) -> Vec<Edit> {
    vec![Box::new(|capsule| Some(capsule.clone()))]
}

/// Ends the fault phase with the violation. A history is checked only at the end of its run, which may be much later.
pub(super) fn until_failure(capsule: &Capsule) -> Vec<Edit> {
    let violation = capsule.outcome.judged.as_ref();
    let end = violation.map(|judged| judged.time + MILLISECOND);
    let saves_time = |end: &u64| *end < capsule.scenario.time.chaos_ns / 10 * 9;
    edit_each(end.filter(saves_time), end_faults_sooner)
}

/// Ends the fault phase after some sixteenths of its length.
pub(super) fn shorter(capsule: &Capsule) -> Vec<Edit> {
    let chaos = capsule.scenario.time.chaos_ns;
    let ends = [1, 2, 4, 8, 12, 14].map(|part| (chaos / 16 * part).max(CHAOS_MIN));
    edit_each(sort::distinct(ends.into_iter()), end_faults_sooner)
}

/// Drops everything after the time `end`, or returns `None` if the fault phase is over by then.
fn end_faults_sooner(capsule: &Capsule, end: u64) -> Option<Capsule> {
    let end = end.max(CHAOS_MIN);
    (end < capsule.scenario.time.chaos_ns).then(|| changed(capsule, |capsule| capsule.scenario.end_faults_at(end)))
}

/// Removes chunks of the faults, down to single ones.
pub(super) fn fewer_faults(capsule: &Capsule) -> Vec<Edit> {
    cut_faults(capsule, usize::MAX)
}

/// Removes large chunks of the faults.
pub(super) fn far_fewer_faults(capsule: &Capsule) -> Vec<Edit> {
    cut_faults(capsule, LARGE_CHUNKS)
}

fn cut_faults(capsule: &Capsule, chunks_max: usize) -> Vec<Edit> {
    edit_each(list_chunks(faults(capsule), chunks_max), |capsule, (from, to)| {
        Some(without_faults(capsule, from, to))
    })
}

/// Removes all operations. The clients still read every key once the faults have ended.
pub(super) fn without_any_operation(capsule: &Capsule) -> Vec<Edit> {
    cut_operations(capsule, 1)
}

/// Removes chunks of the operations, down to single ones if there are few.
pub(super) fn fewer_operations(capsule: &Capsule) -> Vec<Edit> {
    cut_operations(capsule, ITEMS_MAX)
}

/// Removes large chunks of the operations.
pub(super) fn far_fewer_operations(capsule: &Capsule) -> Vec<Edit> {
    cut_operations(capsule, LARGE_CHUNKS)
}

fn cut_operations(capsule: &Capsule, chunks_max: usize) -> Vec<Edit> {
    let count = operations(capsule);
    let mut cuts = Vec::new();
    for (from, to) in list_chunks(count, chunks_max) {
        // After the last operation there is none that could keep the pauses.
        if to < count {
            cuts.push((from, to, true));
        }
        cuts.push((from, to, false));
    }
    edit_each(cuts, |capsule, (from, to, keeps_pauses)| {
        Some(without_operations(capsule, from, to, keeps_pauses))
    })
}

/// Drops all decisions. No edit can shift those of such a run, so its failure survives far more edits.
pub(super) fn without_any_decision(_: &Capsule) -> Vec<Edit> {
    vec![Box::new(|capsule| {
        let mut neutral = capsule.clone();
        neutral.run_plan.decisions = Arc::default();
        Some(neutral)
    })]
}

/// Drops all decisions of one topic, such as the delays of messages.
pub(super) fn fewer_topics(capsule: &Capsule) -> Vec<Edit> {
    let topics = list_subjects(capsule).into_iter().map(|subject| subject.topic);
    edit_each(sort::distinct(topics), |capsule, topic| {
        Some(with_decisions(capsule, |subject| subject.topic != topic))
    })
}

/// Drops all decisions of one subject: a topic on one link or endpoint.
pub(super) fn fewer_subjects(capsule: &Capsule) -> Vec<Edit> {
    edit_each(list_subjects(capsule).into_iter().take(ITEMS_MAX), |capsule, gone| {
        Some(with_decisions(capsule, |subject| subject != gone))
    })
}

fn list_subjects(capsule: &Capsule) -> Vec<Subject> {
    // Decisions are in the order of their subjects.
    let mut subjects: Vec<Subject> = capsule.run_plan.decisions.iter().map(|(subject, ..)| subject).collect();
    subjects.dedup();
    subjects
}

/// Drops chunks of the decisions.
pub(super) fn fewer_decisions(capsule: &Capsule) -> Vec<Edit> {
    edit_each(list_chunks(decisions(capsule), LARGE_CHUNKS), |capsule, (from, to)| {
        Some(without_decisions(capsule, from, to))
    })
}

/// Removes the last nodes until three are left. A majority of four is as large as one of five, so a failure may survive
/// the removal of two nodes and not of one.
pub(super) fn three_nodes(_: &Capsule) -> Vec<Edit> {
    vec![Box::new(|capsule| {
        let nodes = Parameters::new(&capsule.scenario, 0).all_nodes();
        if nodes <= FEW_NODES {
            return None;
        }
        let mut smaller = without_node(capsule, nodes - 1)?;
        for node in (FEW_NODES..nodes - 1).rev() {
            smaller = without_node(&smaller, node)?;
        }
        to_supported_size(smaller)
    })]
}

/// Removes one node. The last comes first, since its removal renumbers no other.
pub(super) fn fewer_nodes(capsule: &Capsule) -> Vec<Edit> {
    let nodes = Parameters::new(&capsule.scenario, 0).all_nodes();
    edit_each((0..nodes).rev(), |capsule, node| {
        to_supported_size(without_node(capsule, node)?)
    })
}

/// Removes further nodes until the system supports their number. Otherwise the size itself could become the cause of
/// the failure.
fn to_supported_size(mut capsule: Capsule) -> Option<Capsule> {
    let shape = capsule.scenario.system_shape();
    // A capsule's scenario has fixed sizes, so the seed does not matter.
    let mut sizes = Parameters::new(&capsule.scenario, 0);
    while !shape.supports(sizes.nodes.into()) {
        capsule = without_node(&capsule, sizes.nodes - 1)?;
        sizes = Parameters::new(&capsule.scenario, 0);
    }
    // Many systems cannot serve with a single node, and do not declare a minimum size. A lone node of theirs would fail
    // to recover for that reason, which could not be told from the failure that is being shrunk.
    let is_of_recovery = capsule.signature().is_some_and(|signature| {
        [RECOVERS, PROGRESS, CATCH_UP]
            .iter()
            .any(|name| signature.starts_with(name))
    });
    if is_of_recovery && sizes.all_nodes() == 1 && !shape.declares_sizes() {
        return None;
    }
    Some(capsule)
}

/// Removes all clients but one.
pub(super) fn one_client(capsule: &Capsule) -> Vec<Edit> {
    let clients = Parameters::new(&capsule.scenario, 0).clients;
    // With two, `fewer_clients` does the same.
    let kept = (0..clients).rev().take(if clients > 2 { LARGE_CHUNKS } else { 0 });
    edit_each(kept, with_only_client)
}

/// Removes the clients that have no operations: all of them, or else only so many that the others keep their nodes.
///
/// A client first turns to the node whose number is its own, modulo the number of nodes.
pub(super) fn without_idle_clients(capsule: &Capsule) -> Vec<Edit> {
    let sizes = Parameters::new(&capsule.scenario, 0);
    let mut idle = Vec::new();
    let mut spare = Vec::new();
    let mut gap = Vec::new();
    for client in 0..sizes.clients {
        if count_tasks(capsule, client) == 0 {
            idle.push(client);
            gap.push(client);
        } else {
            let rest = gap.len() % usize::from(sizes.all_nodes());
            spare.extend(gap.drain(..).skip(rest));
        }
    }
    // No busy client follows the last gap. If it is all there is, one client stays for the final reads.
    spare.extend(gap.iter().filter(|client| **client > 0));
    let mut choices = vec![idle, spare];
    choices.dedup();
    let mut edits: Vec<Edit> = Vec::new();
    for gone in choices.into_iter().filter(|gone| !gone.is_empty()) {
        edits.push(Box::new(move |capsule| without_clients(capsule, &gone)));
    }
    edits
}

/// Removes one client, trying the idlest first. Among equals that is the last, whose removal renumbers no other.
pub(super) fn fewer_clients(capsule: &Capsule) -> Vec<Edit> {
    let clients = Parameters::new(&capsule.scenario, 0).clients;
    let mut order: Vec<u16> = (0..clients).collect();
    sort::by_any_key(&mut order, |client| (count_tasks(capsule, *client), clients - client));
    edit_each(order, without_client)
}

fn count_tasks(capsule: &Capsule, client: u16) -> usize {
    // The plan need not list the last clients if they are idle.
    let list = capsule.run_plan.clients.get(usize::from(client));
    list.map_or(0, |list| list.tasks.len())
}

/// Moves everything earlier, or only the faults from a given one onward.
pub(super) fn sooner(capsule: &Capsule) -> Vec<Edit> {
    let mut edits = edit_each([(1, 4), (1, 2), (3, 4), (7, 8)], |capsule, (numerator, denominator)| {
        Some(changed(capsule, |capsule| scale_times(capsule, numerator, denominator)))
    });
    let mut moves = Vec::new();
    let mut previous = 0;
    let times = sort::distinct(capsule.run_plan.faults.iter().map(|fault| fault.at.0));
    for at in times.into_iter().take(ITEMS_MAX) {
        // Remove all, half or a quarter of the gap since the previous fault.
        for divisor in [1, 2, 4] {
            let saved = (at - previous) / divisor;
            if saved >= MILLISECOND {
                moves.push((at, saved));
            }
        }
        previous = at;
    }
    edits.extend(edit_each(moves, |capsule, (at, saved)| {
        Some(changed(capsule, |capsule| earlier_from(capsule, at, saved)))
    }));
    edits
}

/// Scales the planned times by a fraction: those of the operator's commands, the fault phase, the faults, and the
/// pauses between operations.
fn scale_times(capsule: &mut Capsule, numerator: u64, denominator: u64) {
    let scale = |ns: u64| ns / denominator * numerator;
    for scripted in &mut capsule.scenario.orders {
        scripted.at_ns = scale(scripted.at_ns);
    }
    let chaos = scale(capsule.scenario.time.chaos_ns).max(CHAOS_MIN);
    capsule.scenario.end_faults_at(chaos);
    for fault in &mut capsule.run_plan.faults {
        fault.at = Time(scale(fault.at.0));
        if let Some(span) = fault.action.length_mut() {
            *span = Duration(scale(span.0));
        }
    }
    for task in task_lists(capsule).flat_map(|tasks| &mut tasks.tasks) {
        task.pause = Duration(scale(task.pause.0));
    }
}

/// Moves the faults at or after `from` earlier by `by` nanoseconds.
fn earlier_from(capsule: &mut Capsule, from: u64, by: u64) {
    for fault in capsule.run_plan.faults.iter_mut().filter(|fault| fault.at.0 >= from) {
        fault.at.0 -= by;
    }
    let chaos = capsule.scenario.time.chaos_ns.saturating_sub(by).max(CHAOS_MIN);
    capsule.scenario.end_faults_at(chaos);
}

pub(super) fn quieter(capsule: &Capsule) -> Vec<Edit> {
    edits_of(settings::quieter(capsule))
}

pub(super) fn sooner_snapshots(capsule: &Capsule) -> Vec<Edit> {
    edits_of(settings::sooner_snapshots(capsule))
}

pub(super) fn plainer(capsule: &Capsule) -> Vec<Edit> {
    edits_of(settings::plainer(capsule))
}

/// Takes the last crash that was triggered by an event of the run, and ties it to a disk operation instead of a time.
///
/// A capsule pins such a crash to an instant, right after the events that triggered it. Removing anything earlier
/// shifts those events, and the crash misses them. A crash at the next disk operation after a given time behaves as
/// before under small changes, and still hits the same write under large ones.
pub(super) fn crashes_at_disk(capsule: &Capsule) -> Vec<Edit> {
    // `after` counts the events of the same instant that run before the fault.
    let is_triggered_crash =
        |fault: &ScheduledFault| fault.after > 0 && matches!(fault.action, FaultAction::Crash { .. });
    let Some(index) = capsule.run_plan.faults.iter().rposition(is_triggered_crash) else {
        return Vec::new();
    };
    let mut guesses = Vec::new();
    // The right disk operation is unknown, so search for it: arm the crash up to 50 ms early, let `skip` operations
    // through, and let the next one take effect wholly or not at all (`part` is in millionths).
    for early_ns in [50_000_000, 10_000_000, 2_000_000, 200_000, 0] {
        for skip in 0..=8 {
            for part in [1_000_000, 0] {
                guesses.push((index, early_ns, skip, part));
            }
        }
    }
    edit_each(guesses, |capsule, (index, early_ns, skip, part)| {
        Some(changed(capsule, |capsule| {
            let fault = &mut capsule.run_plan.faults[index];
            let at = Time(fault.at.0.saturating_sub(early_ns));
            if let FaultAction::Crash { target, restart_after } = fault.action {
                let action = FaultAction::CrashAtDisk {
                    target,
                    skip,
                    part,
                    restart_after,
                };
                *fault = ScheduledFault { at, after: 0, action };
            }
            sort::by_any_key(&mut capsule.run_plan.faults, |fault| fault.at);
        }))
    })
}

#[cfg(test)]
mod tests {
    use super::list_chunks;

    #[test]
    fn chunks_go_from_the_whole_list_down_to_each_item_without_repeats() {
        let halves = [(0, 5), (0, 3), (3, 5)];
        let smaller = [(0, 2), (2, 4), (4, 5), (0, 1), (1, 2), (2, 3), (3, 4)];
        assert_eq!(list_chunks(5, 2), halves);
        assert_eq!(list_chunks(5, usize::MAX), [&halves[..], &smaller].concat());
        assert_eq!(list_chunks(0, usize::MAX), []);
    }
}
