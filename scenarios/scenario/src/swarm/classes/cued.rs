//! The parts that the classes of `outlived` and `turns` are made of: faults that wait for a [`Cue`], which every system
//! has, and the means to bring about the exchanges that they disturb.

use crate::spec::cue::{Cue, Kinds};
use crate::spec::fault::{Direction, Fault, FaultKind, Trigger, When};
use crate::spec::log;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::sections::OrderMix;
use crate::spec::setting::{Setting, SettingValue};
use crate::spec::target::{Side, Target};
use crate::swarm::classes::class::order;
use crate::swarm::draws::Draws;
use crate::swarm::kinds;
use crate::swarm::scales::{Scales, around, within};

/// Returns a trigger that fires at once, `percent` of the time.
pub(crate) fn at_cue(cue: Cue, percent: u32, limit: u32) -> Trigger {
    Trigger {
        situation: cue.name(),
        probability_ppm: percent * 10_000,
        after: within(0),
        limit,
    }
}

/// Returns a trigger for a message in the middle of an exchange. `end` says whether its sender or receiver is observed.
pub(super) fn at_message(scenario: &Scenario, draws: &mut Draws, end: fn(Kinds) -> Cue) -> Trigger {
    let kinds = scenario.known.message_kinds;
    match draws.of(&[0, 0, 1, 2]) {
        // Where all kinds are about as frequent, none is rare.
        1 => at_cue(end(Kinds::Any), 1, 2),
        // It is not known how frequent the kind is, so the chance suits a frequent one or a rare one.
        2 if !kinds.is_empty() => at_cue(end(Kinds::Named(draws.of(kinds))), draws.of(&[2, 50]), 4),
        _ => at_cue(end(Kinds::Rare), draws.of(&[15, 40]), 2),
    }
}

pub(crate) fn add(scenario: &mut Scenario, when: When, kind: FaultKind) {
    scenario.faults.push(Fault::new(when, kind));
}

/// Adds a fault that follows its trigger by `after`.
pub(crate) fn add_after(scenario: &mut Scenario, trigger: Trigger, after: DurationRange, kind: FaultKind) {
    add(scenario, When::Reached(Trigger { after, ..trigger }), kind);
}

/// Makes the fault that was added last go on until `linger` after `until`, if the system has that.
pub(crate) fn end_last(scenario: &mut Scenario, until: &'static str, linger: DurationRange) {
    let last = scenario.faults.len() - 1;
    if scenario.known.can_await(until) {
        scenario.faults[last].until = Some(until);
        scenario.faults[last].linger = Some(linger);
    }
}

/// Returns a hold of the messages that set off its trigger: one alone, which a second attempt overtakes, or all.
pub(super) fn hold_observed(draws: &mut Draws, side: Side, lasts: DurationRange) -> FaultKind {
    kinds::hold(side, draws.of(&[1, 1, 3, 100]), lasts)
}

/// Adds a hold of messages in the middle of an exchange, around their sender or their receiver.
pub(super) fn add_hold(scenario: &mut Scenario, draws: &mut Draws, side: Side, lasts: DurationRange) {
    let end = if side == Side::Out { Cue::Sent } else { Cue::Incoming };
    let when = When::Reached(at_message(scenario, draws, end));
    add(scenario, when, hold_observed(draws, side, lasts));
}

/// Returns a cut around the leader that its clients do not notice.
pub(super) fn isolate_leader(lasts: DurationRange) -> FaultKind {
    kinds::isolate(Target::Leader, lasts, 0)
}

/// Draws a fault that lasts about as long as the others need to replace the leader.
pub(super) fn depose(scales: Scales, draws: &mut Draws) -> FaultKind {
    let target = Target::Leader;
    let lasts = around(scales.election);
    draws.of(&[
        isolate_leader(lasts),
        kinds::one_way(target, Direction::Out, lasts),
        FaultKind::Pause { target, lasts },
        // However short the crash, a leader comes back as a follower.
        kinds::crash(target, around(scales.heartbeat)),
    ])
}

/// Has an operator transfer leadership and order campaigns, if the system obeys one.
pub(super) fn provoke_transfers(scenario: &mut Scenario, draws: &mut Draws, campaign: u32) {
    if scenario.known.situations.contains(&"transfer-started") {
        draws.mask.scales = Some(Scales::of(scenario));
        let mix = OrderMix {
            transfer: 2,
            campaign,
            ..OrderMix::NONE
        };
        order(scenario, draws, mix);
    }
}

/// Makes a follower that falls behind need a snapshot of several chunks, if the system has the usual settings.
pub(super) fn provoke_snapshots(scenario: &mut Scenario, draws: &mut Draws) {
    let mut set = |setting: &Setting, value| {
        // One that only shares the name may have other bounds.
        if scenario.known.settings.contains(setting) {
            scenario.set(setting, SettingValue::Number(value));
        }
    };
    set(&log::SNAPSHOT_THRESHOLD, draws.of(&[1, 10, 10]));
    set(&log::SNAPSHOT_TAIL, draws.of(&[0, 2]));
    // Large values in small chunks would not arrive in time.
    let chunk = match scenario.workload.value_bytes.largest() {
        ..=64 => draws.of(&[16, 64]),
        65..=1_024 => 256,
        _ => 4_096,
    };
    if scenario.known.settings.contains(&log::SNAPSHOT_CHUNK) {
        scenario.set(&log::SNAPSHOT_CHUNK, SettingValue::Number(chunk));
    }
}

/// Cuts one backup off now and then, for long enough to fall behind.
pub(super) fn add_laggard(scenario: &mut Scenario, draws: &mut Draws) {
    let scales = Scales::of(scenario);
    let cut = kinds::isolate(Target::Backup, around(scales.timeout), 0);
    add(scenario, When::Every(scales.interval(draws)), cut);
}
