//! What a fault class is, and the helpers with which classes add faults and commands to a scenario.

use crate::spec::fault::{Direction, Fault, FaultKind, Trigger, When};
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Operator, OrderMix};
use crate::spec::target::Target;
use crate::swarm::draws::Draws;
use crate::swarm::kinds;
use crate::swarm::scales::around;
use crate::syntax::units::MILLISECOND;

/// A class of faults.
pub struct Class {
    /// The name used in `[swarm] classes`.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    pub(super) apply: fn(&mut Scenario, &mut Draws),
}

pub(super) fn crash(draws: &mut Draws, targets: &[Target]) -> FaultKind {
    kinds::crash(draws.of(targets), draws.lasts())
}

/// Draws a fault that cuts off the node on which a situation was observed, in one or both directions.
pub(super) fn cut(draws: &mut Draws) -> FaultKind {
    let target = Target::Observed;
    let lasts = draws.lasts();
    let clients = draws.flag();
    let both = FaultKind::Isolate {
        target,
        lasts,
        clients,
        keeps: draws.of(&[0, 1]),
    };
    let one_way = FaultKind::OneWay {
        target,
        direction: Direction::Any,
        lasts,
        clients,
    };
    draws.of(&[both, one_way])
}

/// Adds a fault that fires repeatedly.
pub(super) fn add_repeating(scenario: &mut Scenario, draws: &mut Draws, kind: FaultKind) {
    let when = When::Every(draws.every());
    scenario.faults.push(Fault::new(when, kind));
}

/// Adds a fault triggered by `situation`, with a probability drawn around `usual` (parts per million).
pub(super) fn when(scenario: &mut Scenario, draws: &mut Draws, situation: &'static str, usual: u32, kind: FaultKind) {
    let trigger = Trigger {
        situation,
        probability_ppm: draws.ppm(usual / 4, usual * 3),
        after: draws.up_to(1, 50),
        limit: draws.of(&[3, 10, 30]),
    };
    let when = When::Reached(trigger);
    scenario.faults.push(Fault::new(when, kind));
}

/// Adds `mix` to the operator's commands, creating the operator if necessary.
pub(in crate::swarm) fn order(scenario: &mut Scenario, draws: &mut Draws, mix: OrderMix) {
    let (every, timeout_ns) = match draws.mask.scales {
        Some(scales) => (
            // Commands are at least a millisecond apart.
            around(
                draws
                    .of(&[scales.heartbeat, scales.timeout, scales.election])
                    .max(2 * MILLISECOND),
            ),
            scales.timeout,
        ),
        None => (draws.around(200, 1_500), 1_500 * MILLISECOND),
    };
    let all = scenario.cluster.nodes.smallest() + scenario.cluster.spares.smallest();
    // With fewer than three voters there is no minority whose disks may be damaged.
    let min_voters = draws.of(&[1, 1, 3]).min(all);
    let operator = scenario.operator.get_or_insert(Operator {
        every,
        mix,
        min_voters,
        timeout_ns,
    });
    operator.min_voters = operator.min_voters.min(min_voters);
    let so_far = operator.mix;
    if so_far != mix {
        operator.mix = OrderMix {
            change: so_far.change + mix.change,
            replace: so_far.replace + mix.replace,
            transfer: so_far.transfer + mix.transfer,
            campaign: so_far.campaign + mix.campaign,
            single: so_far.single + mix.single,
        };
    }
}
