//! Mutates fault plans by splitting them into episodes, editing those, and reassembling them.
//!
//! An *episode* is a fault together with its end: a cut and its healing, a hold and its release, an impairment and its
//! removal, or one action that ends by itself. Mutations respect the scenario's limits: they damage only disks that the
//! budget allows, use only clock rates and steps that the scenario drew, and start all faults within `time.chaos`.

use simulator::{CutId, Duration, FaultAction, HoldFilter, NodeId, OneWay, PlannedFault, Stream, Target, Time};

const MILLISECOND: u64 = 1_000_000;
/// A plan with this many episodes grows no further.
const EPISODES_MAX: usize = 256;

/// The limits on a plan's targets and times.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The number of nodes, including spares.
    pub nodes: u16,
    /// The end of the fault phase.
    pub end: Time,
    /// The message kinds that the system declares.
    pub message_kinds: &'static [&'static str],
}

/// The actions that start and end one fault, in time order.
pub type Episode = Vec<PlannedFault>;

/// Splits a plan into episodes. An ending action without a matching start forms its own episode.
pub fn episodes(plan: &[PlannedFault]) -> Vec<Episode> {
    let mut episodes: Vec<Episode> = Vec::new();
    for planned in plan {
        let begun = ends(&planned.action).and_then(|id| {
            episodes
                .iter_mut()
                .rev()
                .find(|episode| begins(&episode[0].action) == Some(id) && episode.len() == 1)
        });
        match begun {
            Some(episode) => episode.push(planned.clone()),
            None => episodes.push(vec![planned.clone()]),
        }
    }
    episodes
}

/// Joins episodes into a plan, giving each cut, hold or impairment a unique id.
pub fn join_episodes(episodes: Vec<Episode>) -> Vec<PlannedFault> {
    let mut plan: Vec<PlannedFault> = Vec::new();
    for (number, mut episode) in episodes.into_iter().enumerate() {
        for planned in &mut episode {
            rename(&mut planned.action, CutId(number as u32 + 1));
        }
        plan.append(&mut episode);
    }
    plan.sort_by_key(|planned| planned.at);
    plan
}

/// Returns the id of the fault that an action starts, if it has one.
pub fn begins(action: &FaultAction) -> Option<CutId> {
    match action {
        FaultAction::Cut { id, .. }
        | FaultAction::Isolate { id, .. }
        | FaultAction::Hold { id, .. }
        | FaultAction::HoldAround { id, .. }
        | FaultAction::Impair { id, .. }
        | FaultAction::ImpairAround { id, .. } => Some(*id),
        _ => None,
    }
}

fn ends(action: &FaultAction) -> Option<CutId> {
    match action {
        FaultAction::Mend { id } | FaultAction::Release { id } | FaultAction::Restore { id } => Some(*id),
        _ => None,
    }
}

fn rename(action: &mut FaultAction, name: CutId) {
    match action {
        FaultAction::Cut { id, .. }
        | FaultAction::Isolate { id, .. }
        | FaultAction::Hold { id, .. }
        | FaultAction::HoldAround { id, .. }
        | FaultAction::Mend { id }
        | FaultAction::Release { id }
        | FaultAction::Impair { id, .. }
        | FaultAction::ImpairAround { id, .. }
        | FaultAction::Restore { id } => *id = name,
        _ => {}
    }
}

/// Returns a copy of the plan with at least one mutation. Each further mutation has probability 1/2.
pub fn mutated(plan: &[PlannedFault], bounds: Bounds, stream: &mut Stream) -> Vec<PlannedFault> {
    let mut episodes = episodes(plan);
    loop {
        mutate(&mut episodes, bounds, stream);
        if stream.below(2) == 0 {
            return join_episodes(episodes);
        }
    }
}

fn mutate(episodes: &mut Vec<Episode>, bounds: Bounds, stream: &mut Stream) {
    // Clock rates set at time zero belong to the scenario and are not mutated.
    let movable: Vec<usize> = (0..episodes.len())
        .filter(|index| episodes[*index][0].at > Time(0))
        .collect();
    let chosen = stream.pick(&movable).copied();
    match (chosen, stream.below(8)) {
        (Some(index), 0) => {
            episodes.remove(index);
        }
        (Some(index), 1 | 2) => shift(&mut episodes[index], bounds, stream),
        (Some(index), 3) => retarget(&mut episodes[index], bounds, stream),
        (Some(index), 4) => stretch(&mut episodes[index], stream),
        (Some(index), 5) if episodes.len() < EPISODES_MAX => {
            let mut copy = episodes[index].clone();
            shift(&mut copy, bounds, stream);
            episodes.push(copy);
        }
        _ if episodes.len() < EPISODES_MAX => episodes.push(fresh(bounds, stream)),
        _ => {}
    }
}

/// Draws a number that is equally likely to fall in each doubling of the range.
fn log_uniform(stream: &mut Stream, min: u64, max: u64) -> u64 {
    let low = min << stream.range(0, u64::from((max / min).ilog2()));
    stream.range(low, (low * 2).min(max))
}

fn within(bounds: Bounds, at: u64) -> u64 {
    at.clamp(1, bounds.end.0.saturating_sub(1).max(1))
}

/// Moves an episode earlier or later.
fn shift(episode: &mut Episode, bounds: Bounds, stream: &mut Stream) {
    let by = log_uniform(stream, MILLISECOND, 1_024 * MILLISECOND);
    let first = episode[0].at.0;
    let moved = within(
        bounds,
        if stream.below(2) == 0 {
            first.saturating_sub(by)
        } else {
            first + by
        },
    );
    for planned in episode {
        planned.at = Time(moved + (planned.at.0 - first));
    }
}

/// Moves an episode to a random time in the fault phase.
pub fn place(episode: &mut Episode, bounds: Bounds, stream: &mut Stream) {
    let first = episode[0].at.0;
    let moved = within(bounds, stream.range(1, bounds.end.0.max(1)));
    for planned in episode {
        planned.at = Time(moved + (planned.at.0 - first));
    }
}

/// Draws a new target for an episode, unless its fault is restricted to certain nodes.
fn retarget(episode: &mut Episode, bounds: Bounds, stream: &mut Stream) {
    let aim = aim(bounds, stream);
    match &mut episode[0].action {
        FaultAction::Isolate { target, .. }
        | FaultAction::HoldAround { target, .. }
        | FaultAction::ImpairAround { target, .. }
        | FaultAction::Crash { target, .. }
        | FaultAction::Pause { target, .. }
        | FaultAction::ClockStep { target, .. } => *target = aim,
        _ => {}
    }
}

/// Draws a new duration for an episode.
fn stretch(episode: &mut Episode, stream: &mut Stream) {
    let lasts = log_uniform(stream, MILLISECOND, 2_048 * MILLISECOND);
    let first = episode[0].at;
    match &mut episode[..] {
        [_, end] => end.at = first + Duration(lasts),
        [only] => match &mut only.action {
            FaultAction::Crash {
                restart_after: after, ..
            }
            | FaultAction::Pause {
                resume_after: after, ..
            } => {
                *after = Some(Duration(lasts));
            }
            _ => {}
        },
        _ => {}
    }
}

fn aim(bounds: Bounds, stream: &mut Stream) -> Target {
    match stream.below(4) {
        0 => Target::Primary,
        1 => Target::Random,
        _ => Target::Node(NodeId(stream.below(bounds.nodes.into()) as u16)),
    }
}

/// Draws an episode that is valid in any scenario: a crash, a pause, an isolation, or held messages.
fn fresh(bounds: Bounds, stream: &mut Stream) -> Episode {
    let at = Time(within(bounds, stream.range(1, bounds.end.0.max(1))));
    let target = aim(bounds, stream);
    let lasts = Duration(log_uniform(stream, 4 * MILLISECOND, 2_048 * MILLISECOND));
    let one = |action| vec![PlannedFault { at, action }];
    match stream.below(4) {
        0 => one(FaultAction::Crash {
            target,
            restart_after: Some(lasts),
        }),
        1 => one(FaultAction::Pause {
            target,
            resume_after: Some(lasts),
        }),
        2 => {
            let action = FaultAction::Isolate {
                id: CutId(0),
                target,
                one_way: one_way(stream),
                with_clients: stream.below(2) == 0,
                keeps: stream.below(2) as u16,
            };
            let (at, mend) = (at + lasts, FaultAction::Mend { id: CutId(0) });
            one(action)
                .into_iter()
                .chain([PlannedFault { at, action: mend }])
                .collect()
        }
        _ => held(bounds, stream),
    }
}

fn one_way(stream: &mut Stream) -> OneWay {
    *stream
        .pick(&[OneWay::None, OneWay::In, OneWay::Out])
        .expect("there are three")
}

/// Draws an episode that delays some of a node's messages, of one kind or of any.
pub fn held(bounds: Bounds, stream: &mut Stream) -> Episode {
    let at = Time(within(bounds, stream.range(1, bounds.end.0.max(1))));
    let kind = stream.pick(bounds.message_kinds).filter(|_| stream.below(4) > 0);
    let kind = kind.map(|kind| (*kind).to_owned());
    let action = FaultAction::HoldAround {
        id: CutId(0),
        target: aim(bounds, stream),
        one_way: one_way(stream),
        with_clients: false,
        chosen: HoldFilter {
            kind,
            skip: 0,
            count: Some(1 << stream.below(5)),
            reversed: stream.below(4) == 0,
        },
    };
    let until = at + Duration(log_uniform(stream, 4 * MILLISECOND, 2_048 * MILLISECOND));
    let release = FaultAction::Release { id: CutId(0) };
    vec![
        PlannedFault { at, action },
        PlannedFault {
            at: until,
            action: release,
        },
    ]
}
