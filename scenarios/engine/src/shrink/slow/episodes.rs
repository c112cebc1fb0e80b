//! Keeps one episode of faults, or a few in a row, with the operations around it, and moves it to the start.
//!
//! An *episode* is the faults that begin at one instant, such as the cuts of a partition. Most failures need only one
//! or two. A wrong guess is cheap, because its run is short.

use super::stretches::Stretches;
use super::{Evidence, holds, noise, timeline};
use crate::capsule::Capsule;
use crate::shrink::change::{Edit, MILLISECOND, changed, rename};
use crate::shrink::periods::{Period, list_periods};
use checker::internal::sort;
use simulator::{ClientId, Endpoint, FaultAction, NodeId};
use squall_run::timetable::Call;
use std::ops::Range;

/// The time that is kept before and after an episode, for some operations to run. In nanoseconds.
const MARGIN: u64 = 300 * MILLISECOND;
/// The numbers of episodes in a row that are kept.
const CHAIN_LENGTHS: [usize; 4] = [1, 2, 3, 5];
const EXCERPTS_MAX: usize = 24;
/// So many of the best excerpts are also tried with their holds.
const EXCERPTS_WITH_HOLDS: usize = 5;
/// So many episodes are aimed at an operation.
const AIMED_EPISODES: usize = 2;

#[derive(Clone)]
pub(super) struct Episode {
    pub periods: Vec<Period>,
    /// From its start until its last fault has ended.
    pub time: Range<u64>,
}

/// Lists the episodes in the order of their starts.
pub(super) fn list_episodes(evidence: &Evidence<'_>) -> Vec<Episode> {
    let periods = list_periods(evidence.capsule, u64::MAX);
    let mut episodes = Vec::new();
    for group in periods.chunk_by(|one, other| one.from == other.from) {
        let ends = group.iter().map(|period| period.until + measure_wait(evidence, period));
        episodes.push(Episode {
            periods: group.to_vec(),
            time: group[0].from..ends.max().unwrap_or(group[0].from),
        });
    }
    episodes
}

/// Returns how long a crash has waited for its disk operation.
pub(super) fn measure_wait(evidence: &Evidence<'_>, period: &Period) -> u64 {
    let action = &evidence.capsule.run_plan.faults[period.index].action;
    let waits = matches!(action, FaultAction::CrashAtDisk { .. });
    let node = period.node.filter(|_| waits);
    let crash = node.and_then(|node| evidence.timetable.find_crash(node, period.from));
    crash.map_or(0, |time| time - period.from)
}

/// A part of a run.
#[derive(Clone)]
struct Excerpt {
    periods: Vec<Period>,
    stretches: Stretches,
    calls: Vec<Call>,
    /// The leader when the first fault struck, and the one at the start of the run, if they differ.
    leaders: Option<(NodeId, NodeId)>,
}

impl Excerpt {
    fn apply(&self, capsule: &Capsule) -> Capsule {
        changed(capsule, |capsule| {
            let has_failed_within = self.stretches.contains(capsule.outcome.end);
            timeline::keep_faults(capsule, &self.periods);
            timeline::keep_time(capsule, &self.stretches, &self.calls);
            if has_failed_within {
                capsule.scenario.time.chaos_ns += MARGIN;
            }
            if let Some((one, other)) = self.leaders {
                swap_nodes(capsule, one, other);
            }
        })
    }
}

/// Returns the excerpts without noise. If the run has holds, the best come first without those and then with them.
pub(in crate::shrink) fn steady_excerpts(evidence: &Evidence<'_>) -> Vec<Edit> {
    let has_holds = holds::count(evidence.capsule) > 0;
    let mut edits: Vec<Edit> = Vec::new();
    for (place, excerpt) in list_excerpts(evidence).into_iter().enumerate() {
        let with_holds = excerpt.clone();
        edits.push(Box::new(move |capsule| {
            Some(holds::without_holds(&make_steady(&excerpt, capsule)))
        }));
        if has_holds && place < EXCERPTS_WITH_HOLDS {
            edits.push(Box::new(move |capsule| Some(make_steady(&with_holds, capsule))));
        }
    }
    edits
}

fn make_steady(excerpt: &Excerpt, capsule: &Capsule) -> Capsule {
    let mut steady = noise::without_noise(&excerpt.apply(capsule));
    noise::lose_unsynced_data(&mut steady);
    steady
}

/// Returns the excerpts for fresh decisions.
pub(in crate::shrink) fn excerpts(evidence: &Evidence<'_>) -> Vec<Edit> {
    let mut edits: Vec<Edit> = Vec::new();
    for excerpt in list_excerpts(evidence) {
        edits.push(Box::new(move |capsule| Some(excerpt.apply(capsule))));
    }
    edits
}

/// Keeps only the operations that the failure names, and one episode that has followed the first of them. That episode
/// then strikes while the operation's first, second or third sync is under way.
///
/// Such a window lasts milliseconds, so an excerpt misses it as soon as any delay differs.
pub(in crate::shrink) fn aimed_excerpts(evidence: &Evidence<'_>) -> Vec<Edit> {
    let named = evidence.list_named();
    let Some(call) = named.first() else {
        return Vec::new();
    };
    let mut episodes = list_episodes(evidence);
    if episodes.len() <= 1 && evidence.capsule.run_plan.operations() <= named.len() {
        return Vec::new();
    }
    episodes.retain(|episode| episode.time.start + measure_wait(evidence, &episode.periods[0]) >= call.from);
    // A strike at a call needs no aiming.
    episodes.retain(|episode| !episode.periods[0].is_strike());
    let scenario = &evidence.capsule.scenario;
    let latency = scenario.network.client_latency.min_ns;
    let sync = scenario.disk.sync.max_ns;
    let mut edits: Vec<Edit> = Vec::new();
    for suspect in rank_suspects(evidence.capsule, &episodes, &named)
        .into_iter()
        .take(AIMED_EPISODES)
    {
        let excerpt = Excerpt {
            calls: named.clone(),
            ..cut_chain(evidence, &episodes[suspect..=suspect], &named)
        };
        // A request arrives after three trips if it needs a new connection, and else after one.
        for (trips, syncs) in [(3, 0), (3, 1), (1, 0), (3, 2), (1, 1)] {
            let onset = excerpt.stretches.map(call.from) + trips * latency + syncs * sync + sync / 2;
            let excerpt = excerpt.clone();
            edits.push(Box::new(move |capsule| {
                let mut aimed = holds::without_holds(&make_steady(&excerpt, capsule));
                noise::slow_down_syncs(&mut aimed);
                move_faults(&mut aimed, excerpt.stretches.map(excerpt.periods[0].from), onset);
                Some(aimed)
            }));
        }
    }
    edits
}

/// Moves the faults from the time `from` on so that they begin at `to`. A crash then waits for no disk operation.
fn move_faults(capsule: &mut Capsule, from: u64, to: u64) {
    for fault in capsule.run_plan.faults.iter_mut().filter(|fault| fault.at.0 >= from) {
        fault.at.0 = fault.at.0 - from + to;
        if let FaultAction::CrashAtDisk {
            target, restart_after, ..
        } = fault.action
        {
            fault.action = FaultAction::Crash { target, restart_after };
        }
    }
    sort::by_any_key(&mut capsule.run_plan.faults, |fault| fault.at);
    capsule.scenario.time.chaos_ns += to.saturating_sub(from);
}

/// Lists the excerpts that save much of the run, the most promising first.
fn list_excerpts(evidence: &Evidence<'_>) -> Vec<Excerpt> {
    let capsule = evidence.capsule;
    let named = evidence.list_named();
    let episodes = list_episodes(evidence);
    let suspects = rank_suspects(capsule, &episodes, &named);
    let mut ranked = Vec::new();
    for (rank, &suspect) in suspects.iter().enumerate() {
        for length in CHAIN_LENGTHS.into_iter().filter(|length| *length <= episodes.len()) {
            // The suspect may have been prepared by the episodes before it, or completed by those after it.
            let firsts = [
                (suspect + 1).saturating_sub(length),
                suspect.min(episodes.len() - length),
            ];
            for first in firsts {
                ranked.push(((rank + 1) * length * length, first..first + length));
            }
        }
    }
    sort::by_any_key(&mut ranked, |(rank, _)| *rank);
    let mut chains: Vec<Range<usize>> = Vec::new();
    for (_, chain) in ranked {
        if chains.len() < EXCERPTS_MAX && !chains.contains(&chain) {
            chains.push(chain);
        }
    }
    let mut excerpts = Vec::from_iter(chains.into_iter().map(|it| cut_chain(evidence, &episodes[it], &named)));
    // The failure may need no fault at all. A single episode is removed in place, which is as cheap.
    let is_worth_trying = episodes.len() != 1 || holds::count(capsule) > 0;
    for (place, length) in [(1, MARGIN), (4, 4 * MARGIN)].into_iter().filter(|_| is_worth_trying) {
        let end = capsule.outcome.end.min(capsule.scenario.time.chaos_ns);
        let time = match (named.first(), named.last()) {
            (Some(first), Some(last)) => first.from.saturating_sub(length)..last.until + 1,
            _ => end.saturating_sub(length)..end + 1,
        };
        excerpts.insert(place.min(excerpts.len()), cut_out(evidence, Vec::new(), time, &named));
    }
    let chaos = capsule.scenario.time.chaos_ns;
    excerpts.retain(|excerpt| excerpt.stretches.length() <= chaos / 5 * 4);
    excerpts
}

/// Returns the positions of the episodes, the likeliest cause of the failure first.
pub(super) fn rank_suspects(capsule: &Capsule, episodes: &[Episode], named: &[Call]) -> Vec<usize> {
    // Without any clue, the latest come first: a failure mostly shows soon after its cause.
    let mut nearest = Vec::from_iter((0..episodes.len()).rev());
    sort::by_any_key(&mut nearest, |index| measure_distance(&episodes[*index], named));
    let has_lost_data = !noise::list_losses(capsule).is_empty();
    let mut ranked = Vec::new();
    for (place, &index) in nearest.iter().enumerate() {
        let sort = episodes[index].periods[0].sort;
        // The sorts take turns, so that frequent harmless faults cannot hide a rare one.
        let turn = nearest[..place]
            .iter()
            .filter(|it| episodes[**it].periods[0].sort == sort)
            .count();
        // If a power cut has lost any data, crashes are one turn ahead.
        let is_favoured = has_lost_data && sort == "crash";
        ranked.push((turn + usize::from(!is_favoured), !is_favoured, index));
    }
    sort::by_any_key(&mut ranked, |(turn, is_other, _)| (*turn, *is_other));
    ranked.into_iter().map(|(.., index)| index).collect()
}

/// Returns how far an episode is from the nearest operation that the failure names, in nanoseconds.
fn measure_distance(episode: &Episode, named: &[Call]) -> u64 {
    let distances = named.iter().map(|call| {
        // A write is lost by a fault during it or after it, and seldom by one that has ended before it.
        let since_end = call.from.saturating_sub(episode.time.end);
        4 * since_end + episode.time.start.saturating_sub(call.until)
    });
    distances.min().unwrap_or(0)
}

fn cut_chain(evidence: &Evidence<'_>, chain: &[Episode], named: &[Call]) -> Excerpt {
    let start = chain[0].time.start;
    let end = chain.iter().map(|episode| episode.time.end).max().unwrap_or(start);
    let periods = chain.iter().flat_map(|episode| episode.periods.clone()).collect();
    cut_out(evidence, periods, start.saturating_sub(MARGIN)..end + MARGIN, named)
}

/// Keeps these faults and this time, and the operations that the failure names wherever they are.
fn cut_out(evidence: &Evidence<'_>, periods: Vec<Period>, time: Range<u64>, named: &[Call]) -> Excerpt {
    let timetable = evidence.timetable;
    let of_named = named
        .iter()
        .map(|call| call.from.saturating_sub(MARGIN / 8)..call.until + MARGIN / 8);
    let leader = timetable.find_leader(periods.first().map_or(time.start, |period| period.from));
    let leaders = leader.zip(timetable.find_leader(0));
    Excerpt {
        periods,
        stretches: Stretches::new(evidence.capsule, of_named.chain([time])),
        calls: evidence.list_tasks(),
        leaders: leaders.filter(|(then, first)| then != first && evidence.limits.may_swap_nodes()),
    }
}

/// Lets two nodes trade their parts, and with them the clients that turn to them first. So a fault that has hit the
/// leader still does when it is moved to the start.
fn swap_nodes(capsule: &mut Capsule, one: NodeId, other: NodeId) {
    let size = capsule.size();
    let swap = |id: u16| match NodeId(id) {
        node if node == one => other.0,
        node if node == other => one.0,
        _ => id,
    };
    let swap_client = |id: u16| {
        let partner = id - id % size.nodes + swap(id % size.nodes);
        if partner < size.clients { partner } else { id }
    };
    rename(capsule, |endpoint| {
        Some(match endpoint {
            Endpoint::Node(NodeId(id)) => NodeId(swap(id)).into(),
            Endpoint::Client(ClientId(id)) => ClientId(swap_client(id)).into(),
        })
    });
    let lists = (0..size.clients).map(|client| capsule.run_plan.tasks_of(swap_client(client)));
    capsule.run_plan.clients = lists.collect();
}
