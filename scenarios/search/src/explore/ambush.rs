//! The faults that a search adds to a branch, and what it has learned about them.

use super::candidate::{CandidateOutcome, Turn};
use simulator::{Stream, Time};
use squall_engine::scenario::{
    Direction, DurationRange, Fault, FaultKind, Fires, Scenario, Side, Split, Target, Trigger, When,
};
use squall_engine::situations::{SITUATIONS_MAX, Situation};
use squall_engine::swarm::scales::{Scales, around, within};
use std::collections::{BTreeMap, VecDeque};

/// How often an ambush may strike.
const STRIKES: u32 = 4;

/// A fault that waits for a situation. It names no nodes or durations, so it can be tried in any run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Ambush {
    /// The situation, or `None` to strike at the branch itself.
    pub on: Option<Situation>,
    /// The seed of the fault's kind, target, delay and duration.
    pub variant: u64,
}

impl Ambush {
    /// Returns the fault for a branch at `at`. Unless `is_free`, it is one that `scenario` already injects at random
    /// times, and `None` if there is no such fault.
    pub(crate) fn fault(self, scenario: &Scenario, is_free: bool, at: Time) -> Option<Fault> {
        let (scales, stream) = (Scales::of(scenario), &mut Stream::new(self.variant, "ambush", 0));
        let after = within(*stream.pick(&[0, 0, scales.round_trip])?);
        let any = any_kinds(scenario, scales, stream);
        let kind = match is_free {
            true => *stream.pick(&any)?,
            false => *stream.pick(&own_kinds(scenario, &any))?,
        };
        let when = match self.on {
            None => When::At {
                ns: at.0 + 1 + stream.range(0, after.max_ns),
            },
            Some(situation) => When::Reached(Trigger {
                situation: situation.name(),
                probability_ppm: 750_000,
                after,
                limit: STRIKES,
            }),
        };
        Some(Fault {
            when,
            kind,
            fires: Fires::Off,
            until: None,
        })
    }
}

/// Returns the scenario's repeating faults that are of one of the `allowed` kinds.
fn own_kinds(scenario: &Scenario, allowed: &[FaultKind]) -> Vec<FaultKind> {
    // What a scenario rules out may depend on the pauses between its faults.
    let faults = scenario.faults.iter().filter(|_| scenario.expect.never.is_empty());
    faults
        .filter(|fault| matches!(fault.when, When::Every(_)) && fault.until.is_none())
        .filter(|fault| allowed.iter().any(|kind| kind.name() == fault.kind.name()))
        .map(|fault| match fault.kind.target() {
            Some(Target::Any) => fault.kind.aimed(Target::Observed),
            _ => fault.kind,
        })
        .collect()
}

/// Draws one fault of each kind that destroys no data and bends no clock.
fn any_kinds(scenario: &Scenario, scales: Scales, stream: &mut Stream) -> [FaultKind; 8] {
    fn of<T: Copy, const N: usize>(stream: &mut Stream, values: [T; N]) -> T {
        values[stream.below(N as u64) as usize]
    }
    let target = of(stream, [Target::Observed, Target::Observed, Target::Leader]);
    let spans = [
        scales.round_trip,
        scales.heartbeat,
        scales.election,
        scales.election,
        2 * scales.election,
    ];
    let (lasts, clients): (DurationRange, _) = (around(of(stream, spans)), false);
    let side = of(stream, [Side::In, Side::Out]);
    [
        FaultKind::Crash {
            target,
            lasts,
            max_down: None,
        },
        FaultKind::CrashAtDisk {
            target,
            lasts,
            within: 3,
            middle_ppm: 500_000,
        },
        FaultKind::Pause { target, lasts },
        FaultKind::Isolate {
            target,
            lasts,
            clients,
            keeps: of(stream, [0, 1]),
        },
        FaultKind::Partition {
            lasts,
            split: Split::Random,
            clients,
        },
        FaultKind::OneWay {
            target,
            direction: of(stream, [Direction::In, Direction::Out]),
            lasts,
            clients,
        },
        FaultKind::Clog {
            target,
            side,
            lasts,
            clients,
        },
        FaultKind::Hold {
            target,
            side,
            message: stream.pick(scenario.known.message_kinds).copied(),
            skip: 0,
            count: 100,
            lasts,
            reversed: false,
        },
    ]
}

/// For each situation, the last ambushes that came shortly before it.
///
/// An ambush that causes a situation is remembered more often than a bystander, is then drawn more often, and so takes
/// over. This learns the rates of faults without estimating any.
#[derive(Clone, Debug, Default)]
pub(super) struct Recipes(BTreeMap<Situation, Recipe>);

#[derive(Clone, Debug, Default)]
struct Recipe {
    /// The number of futures that reached the situation.
    reached: u64,
    ambushes: VecDeque<Ambush>,
}

impl Recipes {
    const REMEMBERED: usize = 24;

    /// Credits each situation after `turn` to the ambushes that were first due at most two elections before it.
    pub(crate) fn credit(&mut self, turn: &Turn, outcome: &CandidateOutcome) {
        let mut first = [None; SITUATIONS_MAX];
        for (situation, at) in outcome.situations().skip_while(|(_, at)| *at <= turn.at) {
            if first[situation.index()].is_some() {
                continue;
            }
            let due = |ambush: &Ambush| ambush.on.map_or(Some(turn.at), |on| first[on.index()]);
            let is_recent = |ambush: &&Ambush| due(ambush).is_some_and(|due| at.0 - due.0 <= 2 * outcome.election.0);
            let Recipe { reached, ambushes } = self.0.entry(situation).or_default();
            *reached += 1;
            ambushes.extend(turn.ambushes.iter().filter(is_recent));
            ambushes.drain(..ambushes.len().saturating_sub(Self::REMEMBERED));
            first[situation.index()] = Some(at);
        }
    }

    /// Draws an ambush that led to a situation, the likelier the rarer that situation is.
    pub(crate) fn draw(&self, stream: &mut Stream) -> Option<Ambush> {
        let all = self.0.iter().filter(|(_, recipe)| !recipe.ambushes.is_empty());
        let recipe = super::weighted(
            all.map(|(_, recipe)| (recipe, (1 << 32) / (recipe.reached + 8))),
            stream,
        )?;
        Some(recipe.ambushes[stream.below(recipe.ambushes.len() as u64) as usize])
    }
}
