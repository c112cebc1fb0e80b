//! Excerpts: the last few faults of a run, moved to its beginning.
//!
//! Most failures need only the faults just before them. But dropping the earlier ones one at a time leaves the run as
//! long as it was, and shortening it rarely keeps the failure. An excerpt does both at once. The random draws in the
//! capsule (the recorded run) no longer fit it, so it is run with new seeds. It can afford many, because it is short.

use super::change::without_client;
use super::change::{CHAOS_MIN, changed};
use crate::capsule::{Capsule, ends_a_fault};
use checker::sort;

/// An excerpt begins with one of this many last faults.
const LAST_FAULTS: usize = 5;

/// A candidate, and an estimate of its events up to the failure.
pub(super) struct Excerpt {
    pub capsule: Capsule,
    pub events: u64,
}

/// Returns the excerpts, shortest first. Each comes with all clients and with one.
pub(super) fn excerpts(capsule: &Capsule) -> Vec<Excerpt> {
    let timeout = capsule.scenario.cluster.election.max_ns;
    let size = capsule.size();
    let end = capsule.outcome.end.max(1);
    let faults = capsule.run_plan.faults.iter();
    let onsets = faults.filter(|fault| !ends_a_fault(&fault.action));
    let onsets = sort::distinct(onsets.map(|fault| fault.at.0));
    let quarter_timeouts = |quarters: u64| (timeout / 4).saturating_mul(quarters);
    let mut excerpts = Vec::new();
    for from in onsets.into_iter().rev().take(LAST_FAULTS) {
        // The most time before the first fault and between two faults, in quarters of an election timeout. The tightest
        // pair leaves time for about one election, and the loosest keeps all gaps as they are.
        for (lead, gap) in [(5, 6), (8, 16), (16, u64::MAX)] {
            let excerpt = excerpt(capsule, from, quarter_timeouts(lead), quarter_timeouts(gap));
            let saved = (capsule.scenario.time.chaos_ns).saturating_sub(excerpt.scenario.time.chaos_ns);
            // Assume that events are spread evenly over time.
            let events = (u128::from(size.events) * u128::from(end.saturating_sub(saved)) / u128::from(end)) as u64;
            let alone = (size.clients > 1).then(|| with_one_client(&excerpt));
            // With all its clients, an excerpt is only worth trying if it saves a fifth of the time.
            if saved >= end / 5 {
                let capsule = excerpt;
                excerpts.push(Excerpt { capsule, events });
            }
            // Assume that clients cause two thirds of the events, so that 1/3 + 2/3 / clients of them remain.
            let clients = u64::from(size.clients);
            excerpts.extend(alone.map(|capsule| Excerpt {
                capsule,
                events: events * (clients + 2) / (3 * clients),
            }));
        }
    }
    sort::by_any_key(&mut excerpts, |excerpt| excerpt.events);
    excerpts
}

/// Keeps the faults from the time `from` on. The first comes at `lead` at the latest, and no two are more than `gap`
/// apart. The commands of the simulated operator (`orders`) come sooner too. Times are in nanoseconds.
pub fn excerpt(capsule: &Capsule, from: u64, lead: u64, gap: u64) -> Capsule {
    let times = capsule.run_plan.faults.iter().map(|fault| fault.at.0);
    let times = sort::distinct(times.filter(|at| *at >= from));
    // Maps a time of the run to its time in the excerpt, by adding up the shortened gaps before it.
    let moved = |time: u64| {
        let mut old = from.min(time);
        let mut new = old.min(lead);
        for &next in times.iter().take_while(|at| **at < time).chain([&time]) {
            new += (next - old).min(gap);
            old = next;
        }
        new
    };
    changed(capsule, |capsule| {
        let Capsule { scenario, run_plan, .. } = capsule;
        run_plan.faults.retain(|fault| fault.at.0 >= from);
        for fault in &mut run_plan.faults {
            fault.at.0 = moved(fault.at.0);
        }
        for task in run_plan.orders.iter_mut().flat_map(|orders| &mut orders.tasks) {
            // At least three of the operator's pauses fit into the longest gap.
            task.pause.0 = task.pause.0.min(gap / 3);
        }
        for scripted in &mut scenario.orders {
            scripted.at_ns = moved(scripted.at_ns);
        }
        scenario.end_faults_at(moved(scenario.time.chaos_ns).max(CHAOS_MIN));
    })
}

fn with_one_client(capsule: &Capsule) -> Capsule {
    let fewer = std::iter::successors(Some(capsule.clone()), |capsule| without_client(capsule, 0));
    fewer.last().expect("the capsule itself is the first")
}
