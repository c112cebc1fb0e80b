//! The shrinking passes, in the order they run. Each removes or simplifies one aspect of a capsule.

use super::change::{
    decisions, faults, lists, merged_clients, operations, span_of, with_decisions, without_client, without_decisions,
    without_faults, without_node, without_operations,
};
use super::effort::Effort::{self, Coarse, Fine, Medium};
use super::large::{far_fewer_clients, far_fewer_nodes};
use super::settings::{plainer, quieter, sooner_snapshots};
use crate::capsule::{Capsule, ScheduledFault};
use checker::sort;
use simulator::{Duration, FaultAction, Subject, Time};
use squall_run::setup::Parameters;
use squall_run::verdict::RECOVERS;

/// How a pass generates candidates.
#[derive(Clone, Copy)]
pub(super) enum Cuts {
    /// Removes chunks from a list.
    List {
        /// Returns the length of the list.
        items: fn(&Capsule) -> usize,
        /// Removes a half-open range of items.
        without: fn(&Capsule, usize, usize) -> Vec<Capsule>,
        /// Whether fresh decisions are tried too.
        fresh: bool,
        /// Returns the maximum number of chunks.
        pieces: fn(Effort) -> usize,
    },
    /// Tries independent changes in turn.
    Each {
        /// Returns all candidates.
        candidates: fn(&Capsule) -> Vec<Capsule>,
        /// The minimum number of fresh decision sets to try as well, or 0 for none.
        fresh: u64,
        /// An exclusive bound on how much the cost may grow, in tenths of an event. It is 1 for pure simplifications,
        /// and more for changes that enable later passes.
        slack: u64,
    },
    /// Tries changes that remove much at once, the boldest first.
    Leaps(fn(&Capsule) -> Vec<Capsule>),
    /// Redraws the random decisions.
    Fresh,
    /// Keeps only the last faults, and moves them to the beginning.
    Excerpts,
    /// Looks for the failure in short new runs that are made of the capsule's faults.
    Remixes,
}

/// All passes, each with its progress bar label and the least effort at which it runs. Passes that make later attempts
/// cheaper come first.
pub(super) const PASSES: &[(&str, Effort, Cuts)] = &[
    ("time", Coarse, each(shorter, 1)),
    ("crashes", Coarse, with_slack(crashes_at_disk, 1_000)),
    ("excerpts", Coarse, Cuts::Excerpts),
    ("remixes", Coarse, Cuts::Remixes),
    ("chance", Coarse, Cuts::Fresh),
    ("nodes", Coarse, Cuts::Leaps(far_fewer_nodes)),
    ("clients", Coarse, Cuts::Leaps(far_fewer_clients)),
    ("clients", Coarse, each(fewer_clients, 1)),
    ("snapshots", Coarse, each(sooner_snapshots, 16)),
    ("faults", Coarse, list(faults, without_faults, |_| usize::MAX)),
    (
        "operations",
        Coarse,
        list(operations, without_operations, Effort::pieces),
    ),
    ("nodes", Coarse, each(fewer_nodes, 1)),
    ("time", Coarse, each(sooner, 1)),
    ("chance", Coarse, Cuts::Fresh),
    ("decisions", Coarse, each(fewer_topics, 0)),
    ("pauses", Fine, each(shorter_pauses, 0)),
    ("spans", Medium, each(shorter_spans, 0)),
    ("settings", Coarse, with_slack(plainer, 1)),
    ("clients", Coarse, each(merged_clients, 1)),
    ("quiet", Coarse, each(quieter, 0)),
    ("decisions", Medium, each(fewer_subjects, 0)),
    (
        "decisions",
        Fine,
        Cuts::List {
            items: decisions,
            without: without_decisions,
            fresh: false,
            pieces: |_| 128,
        },
    ),
];

/// The passes that come before all others. They have no candidates unless there are many nodes or clients.
pub(super) const LARGE: &[(&str, Cuts)] = &[
    ("nodes", Cuts::Leaps(far_fewer_nodes)),
    ("clients", Cuts::Leaps(far_fewer_clients)),
];

/// The passes that come first if time is short. The first of [`PASSES`] take dozens of attempts that are nearly as long
/// as the capsule, and could use up the time without any gain.
pub(super) const OPENING: &[(&str, Cuts)] = &[
    ("excerpts", Cuts::Excerpts),
    ("time", each(much_shorter, 16)),
    ("remixes", Cuts::Remixes),
];

/// The passes that come first for a stall, and for a system with a workload of its own, whose runs may take a
/// thousand times as long as others.
/// They keep the capsule's decisions and try no long shots, so that they pay within dozens of attempts.
pub(super) const DIRECT: &[(&str, Cuts)] = &[
    ("time", each(shorter, 0)),
    ("clients", each(fewer_clients, 0)),
    ("operations", direct_list(operations, without_operations)),
    ("faults", direct_list(faults, without_faults)),
    ("nodes", each(fewer_nodes, 0)),
];

/// The passes that make a stall cheaper to run. Clients that retry without end cause most of its events.
pub(super) const QUIET: &[(&str, Cuts)] = &[
    ("quiet", Cuts::Leaps(quieter)),
    ("clients", Cuts::Leaps(one_client)),
    ("decisions", each(fewer_topics, 0)),
];

const fn direct_list(items: fn(&Capsule) -> usize, without: fn(&Capsule, usize, usize) -> Vec<Capsule>) -> Cuts {
    Cuts::List {
        items,
        without,
        fresh: false,
        pieces: |_| 8,
    }
}

const fn with_slack(candidates: fn(&Capsule) -> Vec<Capsule>, slack: u64) -> Cuts {
    Cuts::Each {
        candidates,
        fresh: 0,
        slack,
    }
}

const fn each(candidates: fn(&Capsule) -> Vec<Capsule>, fresh: u64) -> Cuts {
    Cuts::Each {
        candidates,
        fresh,
        slack: 0,
    }
}

const fn list(
    items: fn(&Capsule) -> usize,
    without: fn(&Capsule, usize, usize) -> Vec<Capsule>,
    pieces: fn(Effort) -> usize,
) -> Cuts {
    Cuts::List {
        items,
        without,
        fresh: true,
        pieces,
    }
}

pub(super) fn changed(capsule: &Capsule, change: impl FnOnce(&mut Capsule)) -> Capsule {
    let mut changed = capsule.clone();
    change(&mut changed);
    changed
}

/// The shortest fault phase that a scenario may have, in nanoseconds.
pub(super) const CHAOS_MIN: u64 = squall_scenario::scenario::Timing::CHAOS_MIN_NS;

/// Returns a time shortly after the end of the run.
pub(super) fn end_of(capsule: &Capsule) -> u64 {
    (capsule.outcome.end / 1_000_000 + 2) * 1_000_000
}

/// Ends the fault phase earlier, dropping everything after it.
fn shorter(capsule: &Capsule) -> Vec<Capsule> {
    let chaos = capsule.scenario.time.chaos_ns;
    let parts = [1, 2, 4, 6, 8, 10, 12, 14, 15].map(|part| chaos / 16 * part);
    let parts = parts
        .into_iter()
        .map(|shorter| shorter.max(CHAOS_MIN))
        .filter(|shorter| *shorter < chaos);
    let end = |end: u64| changed(capsule, |capsule| capsule.scenario.end_faults_at(end));
    parts.map(end).collect()
}

/// Keeps only the very beginning of the fault phase.
fn much_shorter(capsule: &Capsule) -> Vec<Capsule> {
    shorter(capsule).into_iter().take(1).collect()
}

/// Drops all decisions, or all decisions of one topic.
fn fewer_topics(capsule: &Capsule) -> Vec<Capsule> {
    let decisions = capsule.run_plan.decisions.iter();
    let topics = sort::distinct(decisions.map(|(subject, ..)| subject.topic));
    let all = (!topics.is_empty()).then(|| with_decisions(capsule, |_| false));
    let of = |topic| with_decisions(capsule, |subject| subject.topic != topic);
    all.into_iter().chain(topics.into_iter().map(of)).collect()
}

/// Drops all decisions of one subject: a topic on one link or endpoint.
fn fewer_subjects(capsule: &Capsule) -> Vec<Capsule> {
    // Decisions are in the order of their subjects.
    let mut subjects: Vec<Subject> = capsule.run_plan.decisions.iter().map(|(subject, ..)| subject).collect();
    subjects.dedup();
    let of = |gone| with_decisions(capsule, |subject| subject != gone);
    subjects.into_iter().take(64).map(of).collect()
}

fn fewer_nodes(capsule: &Capsule) -> Vec<Capsule> {
    let nodes = Parameters::new(&capsule.scenario, 0).all_nodes();
    (0..nodes)
        .rev()
        .filter_map(|node| to_supported_size(without_node(capsule, node)?))
        .collect()
}

/// Removes further nodes until the system supports their number. Otherwise the size itself could become the cause of
/// the failure.
fn to_supported_size(mut capsule: Capsule) -> Option<Capsule> {
    let shape = capsule.scenario.system_shape();
    let mut draw = Parameters::new(&capsule.scenario, 0);
    while !shape.supports(draw.nodes.into()) {
        capsule = without_node(&capsule, draw.nodes - 1)?;
        draw = Parameters::new(&capsule.scenario, 0);
    }
    // Many systems serve nobody without a peer and do not say so, which looks like any other failure to recover.
    let is_of_recovery = capsule
        .signature()
        .is_some_and(|signature| signature.starts_with(RECOVERS));
    if is_of_recovery && draw.all_nodes() == 1 && !shape.declares_sizes() {
        return None;
    }
    Some(capsule)
}

/// Removes all clients but one.
fn one_client(capsule: &Capsule) -> Vec<Capsule> {
    let fewer = std::iter::successors(without_client(capsule, 0), |fewer| without_client(fewer, 0));
    Vec::from_iter(fewer.last())
}

/// Removes one client, trying the idlest first.
fn fewer_clients(capsule: &Capsule) -> Vec<Capsule> {
    let clients = Parameters::new(&capsule.scenario, 0).clients;
    let mut order: Vec<u16> = (0..clients).collect();
    sort::by_any_key(&mut order, |client| capsule.run_plan.tasks_of(*client).tasks.len());
    order
        .into_iter()
        .filter_map(|client| without_client(capsule, client))
        .collect()
}

/// Moves everything earlier, or only the faults from a given one onward.
fn sooner(capsule: &Capsule) -> Vec<Capsule> {
    let part = |ns: u64, of: (u64, u64)| ns / of.1 * of.0;
    let scaled = |by: (u64, u64)| {
        changed(capsule, |capsule| {
            for scripted in &mut capsule.scenario.orders {
                scripted.at_ns = part(scripted.at_ns, by);
            }
            let chaos = part(capsule.scenario.time.chaos_ns, by).max(CHAOS_MIN);
            capsule.scenario.end_faults_at(chaos);
            for strike in &mut capsule.run_plan.faults {
                strike.at = Time(part(strike.at.0, by));
                if let Some(span) = span_of(&mut strike.action) {
                    *span = Duration(part(span.0, by));
                }
            }
            for task in lists(capsule).flat_map(|tasks| &mut tasks.tasks) {
                task.pause = Duration(part(task.pause.0, by));
            }
        })
    };
    let mut candidates: Vec<Capsule> = [(1, 4), (1, 2), (3, 4), (7, 8)].map(scaled).into();
    let mut before = 0;
    let times = sort::distinct(capsule.run_plan.faults.iter().map(|strike| strike.at.0));
    for at in times.into_iter().take(64) {
        for by in [(1, 1), (1, 2), (1, 4)] {
            let less = part(at - before, by);
            if less >= 1_000_000 {
                candidates.push(changed(capsule, |capsule| earlier_from(capsule, at, less)));
            }
        }
        before = at;
    }
    candidates
}

/// Moves the faults at or after `from` earlier by `by` nanoseconds.
fn earlier_from(capsule: &mut Capsule, from: u64, by: u64) {
    for strike in capsule.run_plan.faults.iter_mut().filter(|strike| strike.at.0 >= from) {
        strike.at.0 -= by;
    }
    let chaos = capsule.scenario.time.chaos_ns.saturating_sub(by).max(CHAOS_MIN);
    capsule.scenario.end_faults_at(chaos);
}

/// Shortens the pauses between operations.
fn shorter_pauses(capsule: &Capsule) -> Vec<Capsule> {
    let with = |change: &dyn Fn(usize, &mut Duration)| {
        changed(capsule, |capsule| {
            let tasks = lists(capsule).flat_map(|tasks| &mut tasks.tasks);
            tasks
                .enumerate()
                .for_each(|(number, task)| change(number, &mut task.pause));
        })
    };
    let mut candidates = vec![
        with(&|_, pause| *pause = Duration::ZERO),
        with(&|_, pause| pause.0 /= 2),
    ];
    for one in 0..operations(capsule).min(64) {
        candidates.push(with(&|number, pause| pause.0 *= u64::from(number != one)));
        candidates.push(with(&|number, pause| pause.0 /= 1 + u64::from(number == one)));
    }
    candidates
}

/// Shortens crashes, pauses and disk faults.
fn shorter_spans(capsule: &Capsule) -> Vec<Capsule> {
    let mut candidates = Vec::new();
    for one in 0..capsule.run_plan.faults.len().min(64) {
        for part in [16, 2] {
            let mut shorter = capsule.clone();
            if let Some(span) = span_of(&mut shorter.run_plan.faults[one].action)
                && span.0 >= 1_000_000
            {
                span.0 /= part;
                candidates.push(shorter);
            }
        }
    }
    candidates
}

/// Ties a situation-triggered crash to a disk operation instead of a time.
///
/// A capsule pins such a crash to an instant, right after the events that triggered it. Removing anything earlier
/// shifts those events, and the crash misses them. A crash at the next disk operation after a given time behaves as
/// before under small changes, and still hits the same write under large ones.
fn crashes_at_disk(capsule: &Capsule) -> Vec<Capsule> {
    let is_exact = |strike: &ScheduledFault| strike.after > 0 && matches!(strike.action, FaultAction::Crash { .. });
    let Some(index) = capsule.run_plan.faults.iter().rposition(is_exact) else {
        return Vec::new();
    };
    let mut candidates = Vec::new();
    for sooner in [50_000_000, 10_000_000, 2_000_000, 200_000, 0] {
        for skip in 0..=8 {
            for part in [1_000_000, 0] {
                candidates.push(changed(capsule, |capsule| {
                    let strike = &mut capsule.run_plan.faults[index];
                    let at = Time(strike.at.0.saturating_sub(sooner));
                    if let FaultAction::Crash { target, restart_after } = strike.action {
                        let action = FaultAction::CrashAtDisk {
                            target,
                            skip,
                            part,
                            restart_after,
                        };
                        *strike = ScheduledFault { at, after: 0, action };
                    }
                    sort::by_any_key(&mut capsule.run_plan.faults, |strike| strike.at);
                }));
            }
        }
    }
    candidates
}
