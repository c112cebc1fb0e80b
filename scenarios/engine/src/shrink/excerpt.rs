//! Excerpts: the last few faults of a run, moved to its beginning.
//!
//! Most failures need only the faults just before them. But dropping the earlier ones one at a time leaves the run as
//! long as it was, and shortening it rarely keeps the failure. An excerpt does both at once. The random draws in the
//! capsule (the recorded run) no longer fit it, so it is run with new seeds. It can afford many, because it is short.

use super::change::{CHAOS_MIN, Edit, changed, edit_each, guess_pace, with_only_client};
use super::cost::scale_events;
use crate::capsule::Capsule;
use checker::internal::sort;

/// An excerpt begins with one of this many last faults.
const LAST_FAULTS: usize = 5;
/// The most attempts that one excerpt gets while the longest gets one.
const REPEATS_MAX: u64 = 8;

/// The arguments of [`excerpt`], and whether only one client is kept.
#[derive(Clone, Copy)]
struct Choice {
    from: u64,
    lead: u64,
    gap: u64,
    has_one_client: bool,
}

/// Returns the excerpts, shortest first. Each comes with all clients and with one. A short one comes several times,
/// so that all get about the same number of events.
pub(super) fn excerpts(capsule: &Capsule) -> Vec<Edit> {
    let sized = list_choices(capsule);
    let longest = sized.iter().map(|(events, _)| *events).max().unwrap_or(0);
    let mut turns = Vec::new();
    for (events, choice) in sized {
        let spent = (1..=REPEATS_MAX).map(|times| times * events);
        turns.extend(spent.filter(|spent| *spent <= longest).map(|spent| (spent, choice)));
    }
    sort::by_any_key(&mut turns, |(spent, _)| *spent);
    edit_each(turns, |capsule, (_, choice)| {
        let excerpt = excerpt(capsule, choice.from, choice.lead, choice.gap);
        if choice.has_one_client {
            with_only_client(&excerpt, 0)
        } else {
            Some(excerpt)
        }
    })
}

/// Lists the excerpts that are worth trying, each with an estimate of its events.
fn list_choices(capsule: &Capsule) -> Vec<(u64, Choice)> {
    let timeout = guess_pace(capsule);
    let chaos = capsule.scenario.time.chaos_ns;
    let clients = capsule.size().clients;
    let faults = capsule.run_plan.faults.iter();
    let onsets = faults.filter(|fault| !fault.action.describe().is_end);
    let onsets = sort::distinct(onsets.map(|fault| fault.at.0));
    let mut choices = Vec::new();
    for from in onsets.into_iter().rev().take(LAST_FAULTS) {
        let times = list_times(capsule, from);
        // The most time before the first fault and between two faults, in quarters of an election timeout. The tightest
        // pair leaves time for about one election, and the loosest keeps all gaps as they are.
        for (lead, gap) in [(1, 3), (5, 6), (8, 16), (16, u64::MAX)] {
            let lead = (timeout / 4).saturating_mul(lead);
            let gap = (timeout / 4).saturating_mul(gap);
            let saved = chaos.saturating_sub(move_time(chaos, &times, from, lead, gap));
            let choice = Choice {
                from,
                lead,
                gap,
                has_one_client: false,
            };
            // With all its clients, an excerpt is only worth trying if it saves a fifth of the time.
            if saved >= capsule.outcome.end / 5 {
                choices.push((scale_events(capsule, saved, clients), choice));
            }
            if clients > 1 {
                let alone = Choice {
                    has_one_client: true,
                    ..choice
                };
                choices.push((scale_events(capsule, saved, 1), alone));
            }
        }
    }
    choices
}

/// Returns the times of the faults from the time `from` on.
fn list_times(capsule: &Capsule, from: u64) -> Vec<u64> {
    let times = capsule.run_plan.faults.iter().map(|fault| fault.at.0);
    sort::distinct(times.filter(|at| *at >= from))
}

/// Maps a time of the run to its time in an excerpt with faults at `times`, by adding up the shortened gaps before it.
fn move_time(time: u64, times: &[u64], from: u64, lead: u64, gap: u64) -> u64 {
    let mut old = from.min(time);
    let mut new = old.min(lead);
    for &next in times.iter().take_while(|at| **at < time).chain([&time]) {
        new += (next - old).min(gap);
        old = next;
    }
    new
}

/// Keeps the faults from the time `from` on. The first comes at `lead` at the latest, and no two are more than `gap`
/// apart. The commands of the simulated operator (`orders`) come sooner too. Times are in nanoseconds.
pub fn excerpt(capsule: &Capsule, from: u64, lead: u64, gap: u64) -> Capsule {
    let times = list_times(capsule, from);
    let moved = |time: u64| move_time(time, &times, from, lead, gap);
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
