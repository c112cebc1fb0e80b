//! The faults that a search adds to a branch.
//!
//! A *branch* repeats an earlier run up to some moment, and goes on from there with other random choices. A *situation*
//! is a named event that a run can reach, such as the start of an election.

use simulator::{Stream, Time};
use squall_run::situations::Situation;
use squall_scenario::scenario::{
    Direction, DurationRange, Fault, FaultKind, Scenario, Side, Split, Target, Trigger, When,
};
use squall_scenario::swarm::scales::{Scales, around, within};

/// How often an added fault may fire in one run.
const FIRINGS_MAX: u32 = 4;

/// The chance that an added fault fires when its situation is reached, in parts per million.
const FIRING_PPM: u32 = 750_000;

/// A fault that waits for a situation. It names no nodes or durations, so it can be tried in any run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct AddedFault {
    /// The situation, or `None` to fire right after the branch point.
    pub on: Option<Situation>,
    /// The seed of the fault's kind, target, delay and duration.
    pub variant: u64,
}

impl AddedFault {
    /// Returns the fault for a branch at `at`. Unless `allows_any_fault`, it is one that `scenario` already injects at
    /// random times, and `None` if there is no such fault.
    pub(crate) fn fault(self, scenario: &Scenario, allows_any_fault: bool, at: Time) -> Option<Fault> {
        // The scenario's typical durations, such as that of a round trip.
        let scales = Scales::of(scenario);
        // The name only tells this random stream from others. Changing it would change every added fault.
        let stream = &mut Stream::new(self.variant, "ambush", 0);
        // Two in three fire at once, and the others within a round trip.
        let after = within(*stream.pick(&[0, 0, scales.round_trip])?);
        let all_kinds = draw_each_kind(scenario, scales, stream);
        let kind = if allows_any_fault {
            *stream.pick(&all_kinds)?
        } else {
            *stream.pick(&list_own_kinds(scenario, &all_kinds))?
        };
        let when = match self.on {
            None => When::At {
                // Strictly after the branch point, up to which the run must equal the earlier one.
                ns: at.0 + 1 + stream.range(0, after.max_ns),
            },
            Some(situation) => When::Reached(Trigger {
                situation: situation.name(),
                probability_ppm: FIRING_PPM,
                after,
                limit: FIRINGS_MAX,
            }),
        };
        Some(Fault::optional(when, kind))
    }
}

/// Returns the faults that the scenario repeats with no end time, and that are of one of the `allowed` kinds. Those
/// that would hit any node hit the one that reached the situation instead, which is `Target::Observed`.
fn list_own_kinds(scenario: &Scenario, allowed: &[FaultKind]) -> Vec<FaultKind> {
    // `never` lists situations that fail the run. The scenario may avoid them only thanks to the pauses between its
    // faults, so one more fault could cause a false alarm.
    if !scenario.expect.never.is_empty() {
        return Vec::new();
    }
    scenario
        .faults
        .iter()
        .filter(|fault| matches!(fault.when, When::Every(_)) && fault.until.is_none())
        .filter(|fault| allowed.iter().any(|kind| kind.name() == fault.kind.name()))
        .map(|fault| match fault.kind.target() {
            Some(Target::Any) => fault.kind.aimed(Target::Observed),
            _ => fault.kind,
        })
        .collect()
}

/// Draws one of `values`. A value that is listed twice is twice as likely.
fn one_of<T: Copy, const N: usize>(stream: &mut Stream, values: [T; N]) -> T {
    values[stream.below(N as u64) as usize]
}

/// Draws one fault of each kind that destroys no data and changes no clock.
/// They share one duration and one target: the node that reached the situation or, less often, the leader.
fn draw_each_kind(scenario: &Scenario, scales: Scales, stream: &mut Stream) -> [FaultKind; 8] {
    let target = one_of(stream, [Target::Observed, Target::Observed, Target::Leader]);
    let spans = [
        scales.round_trip,
        scales.heartbeat,
        scales.election,
        scales.election,
        2 * scales.election,
    ];
    let lasts: DurationRange = around(one_of(stream, spans));
    // The network faults spare the links to the clients.
    let clients = false;
    let side = one_of(stream, [Side::In, Side::Out]);
    [
        FaultKind::Crash {
            target,
            lasts,
            max_down: None,
        },
        FaultKind::CrashAtDisk {
            target,
            lasts,
            // At one of the next three disk operations, and half of the time in the middle of it.
            within: 3,
            middle_ppm: 500_000,
            max_down: None,
        },
        FaultKind::Pause { target, lasts },
        FaultKind::Isolate {
            target,
            lasts,
            clients,
            // The number of peers that stay connected.
            keeps: one_of(stream, [0, 1]),
        },
        FaultKind::Partition {
            lasts,
            split: Split::Random,
            clients,
            is_around_observed: false,
        },
        FaultKind::OneWay {
            target,
            direction: one_of(stream, [Direction::In, Direction::Out]),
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
            // Holds back up to 100 messages of one kind, and then delivers them in order.
            message: stream.pick(scenario.known.message_kinds).copied(),
            skip: 0,
            count: 100,
            lasts,
            reversed: false,
        },
    ]
}
