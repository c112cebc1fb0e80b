//! The coverage goals of a sweep and their rates: everything that `[expect]` lists or that the scenario enables.

use super::Rate;
use simulator::FaultClass;
use squall_run::situations::Situation;
use squall_scenario::scenario::{DiskDefaults, Fault, FaultKind, Fires, Scenario, When};

/// A coverage goal with its expected rate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RatedGoal {
    /// The event that must occur.
    pub what: Goal,
    /// The minimum fraction of runs in which it is expected.
    pub rate: Rate,
}

/// An event that must occur in a sweep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Goal {
    /// A fault of this class fires.
    Class(FaultClass),
    /// This situation is reached.
    Situation(Situation),
    /// The `[[fault]]` at this index has an effect.
    Fault(usize),
}

impl Goal {
    /// Returns the name of the class or situation, or `fault.N` for a fault.
    pub fn name(self) -> String {
        match self {
            Self::Class(class) => class.name().to_owned(),
            Self::Situation(situation) => situation.name().to_owned(),
            Self::Fault(number) => format!("fault.{number}"),
        }
    }
}

/// The rate of a fault that fires on a timer.
pub(crate) const BY_CLOCK: Rate = Rate::one_in(2);
/// The rate of any other fault, such as one that waits for a situation, a disk operation or a kind of message.
pub(crate) const OTHERWISE: Rate = Rate::one_in(10);
/// The divisor for the rate of faults on unsynced writes, which need a crash while such writes exist.
const OF_UNSYNCED: u32 = 20;
/// A fault that is shorter than this may well meet no message.
const BRIEF_NS: u64 = 10_000_000;
/// Upper bounds on the time between two messages and between two syncs while clients are active.
const BETWEEN_MESSAGES_NS: u64 = 100_000_000;
const BETWEEN_SYNCS_NS: u64 = 500_000_000;

/// Returns all coverage goals of a scenario. With `[swarm]`, each seed draws its own faults, so only the goals listed
/// in `[expect]` apply.
pub fn due(scenario: &Scenario) -> Vec<RatedGoal> {
    // The rates in `switched_on` assume that each operation causes messages and syncs. That need not hold for a
    // system that brings its own workload.
    list_goals(scenario, squall_run::run::find_own_workload(scenario).is_none())
}

/// Returns the goals that `[expect]` lists and one for each `[[fault]]`. If `has_switched_on` is set, also returns one
/// for each fault class that another section switches on, such as loss in `[network]`.
pub(super) fn list_goals(scenario: &Scenario, has_switched_on: bool) -> Vec<RatedGoal> {
    let mut all: Vec<RatedGoal> = Vec::new();
    if scenario.has_late_events() {
        // Some fault or command is due after the fault phase, and never happens. The listed goals may depend on it, so
        // only those of the remaining faults apply.
        if scenario.swarm.is_none() {
            all.extend(list_fault_goals(scenario));
        }
        return all;
    }
    let expect = &scenario.expect;
    for expected in expect.fired.iter().flatten() {
        if let Some(class) = FaultClass::from_name(&expected.name) {
            let rate = expected.rate.unwrap_or(Rate::NAMED);
            let what = Goal::Class(class);
            all.push(RatedGoal { what, rate });
        }
    }
    for expected in &expect.reach {
        if let Some(situation) = Situation::from_name(&expected.name) {
            let rate = expected.rate.unwrap_or(Rate::NAMED);
            let what = Goal::Situation(situation);
            all.push(RatedGoal { what, rate });
        }
    }
    // In a swarm each seed draws its own faults and settings, so no more goals can be derived.
    if scenario.swarm.is_some() {
        return all;
    }
    if has_switched_on {
        for (class, rate) in switched_on(scenario) {
            let what = Goal::Class(class);
            // A rate from `[expect]` takes precedence.
            if all.iter().all(|goal| goal.what != what) {
                all.push(RatedGoal { what, rate });
            }
        }
    }
    all.extend(list_fault_goals(scenario));
    all
}

/// Returns a goal for each `[[fault]]` that must have an effect.
fn list_fault_goals(scenario: &Scenario) -> impl Iterator<Item = RatedGoal> {
    // No fault begins once a majority is healed.
    let chaos_ns = scenario.majority_healed_ns().unwrap_or(scenario.time.chaos_ns);
    scenario.faults.iter().enumerate().filter_map(move |(number, fault)| {
        let rate = match fault.fires {
            _ if fault.when.is_late(chaos_ns) => return None,
            Fires::Off => return None,
            Fires::At(rate) => rate,
            Fires::Derived => rate_of(fault, chaos_ns),
        };
        let what = Goal::Fault(number);
        Some(RatedGoal { what, rate })
    })
}

/// Estimates the fraction of runs in which a fault has an effect, for faults that specify no rate. `chaos_ns` is the
/// length of the fault phase.
fn rate_of(fault: &Fault, chaos_ns: u64) -> Rate {
    let is_brief = fault.kind.lasts().is_some_and(|lasts| lasts.max_ns < BRIEF_NS);
    let waits = fault.kind.describe().waits;
    // A timed fault is dependable only if it comes round several times, and lasts long enough to meet a message.
    let usual = match fault.when {
        When::Every(pause) if pause.max_ns.saturating_mul(4) <= chaos_ns && !is_brief && !waits => BY_CLOCK,
        // A trigger with a probability below 100% may get only one chance in a run.
        When::Reached(trigger) if trigger.probability_ppm < 1_000_000 => {
            rarer(OTHERWISE, hit_rate(trigger.probability_ppm, 1))
        }
        When::At { .. } | When::Every(_) | When::Reached(_) => OTHERWISE,
    };
    match fault.kind {
        // A link that is only lossy may happen to drop nothing while the fault lasts.
        FaultKind::Impair { by, lasts, .. } if by.latency.max_ns == 0 && by.bandwidth.is_none() => {
            rarer(usual, hit_rate(by.loss_ppm, lasts.min_ns / BETWEEN_MESSAGES_NS))
        }
        _ => usual,
    }
}

fn rarer(one: Rate, other: Rate) -> Rate {
    let is_rarer = u64::from(one.of) * u64::from(other.runs) < u64::from(other.of) * u64::from(one.runs);
    if is_rarer { one } else { other }
}

/// Converts millionths to a rate, clamped between one in a million and one half.
fn rate_of_millionths(millionths: u64) -> Rate {
    let of = millionths.clamp(1, 500_000) as u32;
    if of == 500_000 {
        return BY_CLOCK;
    }
    Rate { of, runs: 1_000_000 }
}

/// Returns the rate of a fault that hits each of `count` events with probability `ppm`: one half if a run can expect at
/// least one hit, and proportionally less otherwise.
fn hit_rate(ppm: u32, count: u64) -> Rate {
    rate_of_millionths(u64::from(ppm).saturating_mul(count) / 2)
}

/// Returns the fault classes enabled by sections other than `[[fault]]`. Each comes with a low estimate of the share of
/// runs in which it fires.
fn switched_on(scenario: &Scenario) -> Vec<(FaultClass, Rate)> {
    let Scenario {
        network,
        disk,
        clock,
        cluster,
        ..
    } = scenario;
    let links = &network.links;
    let pause = scenario.workload.think.max_ns;
    // Low estimates of how many messages and syncs a run has.
    let messages = scenario.time.chaos_ns / (BETWEEN_MESSAGES_NS + pause);
    let syncs = scenario.time.chaos_ns / (BETWEEN_SYNCS_NS + pause);
    // Each class, with the probability that the scenario gives it, in parts per million.
    let probabilities = [
        (FaultClass::Loss, network.loss_ppm),
        (FaultClass::Duplicate, network.duplicate_ppm),
        (FaultClass::Reorder, network.reorder_ppm),
        (FaultClass::DelayTail, network.tail_ppm),
        (FaultClass::SlowLink, links.slow_ppm),
        (FaultClass::HugeDelay, links.huge_ppm),
        (FaultClass::Corrupt, links.corrupt_ppm),
        (FaultClass::SlowSync, disk.slow_ppm),
        (FaultClass::SyncError, disk.error_ppm),
    ];
    let mut all = Vec::new();
    for (class, ppm) in probabilities {
        if ppm > 0 {
            all.push((class, estimate_rate(class, ppm, messages, syncs)));
        }
    }
    let defaults = DiskDefaults::of(scenario);
    let of_crashes = [
        (FaultClass::TornWrite, disk.torn_ppm, defaults.torn_ppm),
        (FaultClass::ReorderedWrite, disk.reorder_ppm, defaults.reorder_ppm),
    ];
    for (class, ppm, default_ppm) in of_crashes {
        if ppm > 0 && ppm != default_ppm {
            all.push((class, estimate_rate(class, ppm, messages, syncs)));
        }
    }
    if clock.drift_max_ppm > 0 {
        all.push((FaultClass::ClockDrift, BY_CLOCK));
    }
    // These settings have no probability, so they get the default rate of a goal that `[expect]` names.
    let others = [
        (
            FaultClass::FarLatency,
            links.shape != squall_scenario::scenario::Shape::Uniform,
        ),
        (FaultClass::Bandwidth, links.bandwidth.is_some()),
        (FaultClass::ClockOffset, clock.offset_max_ns > 0),
        (FaultClass::SlowApply, cluster.apply.max_ns > 0),
    ];
    for (class, is_on) in others {
        if is_on {
            all.push((class, Rate::NAMED));
        }
    }
    all
}

/// Estimates the share of runs in which a class of probability `ppm` fires, if each has so many `messages` and `syncs`.
/// The divisors are rough allowances for draws that have no effect.
fn estimate_rate(class: FaultClass, ppm: u32, messages: u64, syncs: u64) -> Rate {
    match class {
        // A delayed message counts only if another overtakes it.
        FaultClass::Reorder => hit_rate(ppm, messages / 4),
        // This is drawn for a link, and not for each message.
        FaultClass::SlowLink => rate_of_millionths(u64::from(ppm / 2)),
        FaultClass::SlowSync | FaultClass::SyncError => hit_rate(ppm, syncs),
        // These need a crash while a write is unsynced, and reordering needs several such writes.
        FaultClass::TornWrite => rate_of_millionths(u64::from(ppm / OF_UNSYNCED)),
        FaultClass::ReorderedWrite => rate_of_millionths(u64::from(ppm / 4 / OF_UNSYNCED)),
        // The other classes have one chance with each message.
        _ => hit_rate(ppm, messages),
    }
}
