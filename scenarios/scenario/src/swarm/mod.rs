//! Swarm testing: each seed of a scenario with `[swarm]` draws a scenario of its own (Groce et al., "Swarm Testing",
//! 2012).
//!
//! A feature that is always on hides bugs that only appear without it. Each seed therefore draws which fault *classes*
//! are enabled (`classes`), their intensity, and *masks* (`masks`): cluster settings and client behaviour that expose
//! bugs which the defaults hide. The result is an ordinary scenario without `[swarm]`. It is printed and stored in the
//! trace, and overrides are applied to it last.
//!
//! A *pairwise* swarm does not leave combinations to chance. Its seeds go through a covering `design` of features and
//! classes (`ingredients`, `pairwise`), and its faults follow the protocol's time `scales`.
//!
//! A seed draws from every class that is `suited` to the system.
//!
//! Bugs that need several changes of leader in a row are rare in such a mix. So some seeds are drawn for a high
//! `turnover` of leaders instead, at a pace that a `probe` of the system has measured.
//!
//! Each class and the masks draw from separate streams, so adding a class does not shift the others. What goes
//! beyond the system's assumptions is taken back (`within`). The exception is removing members without pre-vote, which
//! is safe but need not be live.
//!
//! In a pairwise swarm, a *feature* is a setting that is not at its default (`pre_vote off`), or a kind of cluster,
//! operator or client (`nodes even`). Each seed gets a few features and classes of faults.

mod classes;
mod design;
mod difference;
mod draws;
pub mod ingredients;
mod kinds;
mod masks;
mod pairwise;
pub(crate) mod probe;
pub mod scales;
mod suited;
mod turnover;
mod within;

pub use classes::CLASSES;
pub use difference::difference;

use crate::keys::time::raise_bounds;
use crate::mixing;
use crate::spec::fault::{FaultKind, When};
use crate::spec::flips::{Flip, Flips};
use crate::spec::limits::MAX_FAULTS;
use crate::spec::log;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Operator, Swarm, Verdict};
use crate::spec::setting::SettingValue;
use crate::syntax::error::ScenarioError;
use crate::text::derived::reread;
use classes::apply_classes;
use draws::Draws;
use masks::draw_own_settings;
use simulator::{Ratio, Stream};
use squall_base::names::RECOVERS;
use std::borrow::Cow;

type FindPace = fn(&Scenario) -> probe::SystemPace;

/// Returns the scenario that `seed` runs, by drawing one value from each list of alternatives and expanding `[swarm]`.
///
/// # Errors
/// Fails if an override does not fit the drawn scenario, for example if it refers to a fault that this seed lacks.
pub fn resolve(scenario: &Scenario, seed: u64) -> Result<Cow<'_, Scenario>, ScenarioError> {
    resolve_with(scenario, seed, &[])
}

/// Returns the features and fault classes that [`resolve_with`] gives a seed of a pairwise swarm, as numbers that are
/// the same for all its seeds. Other scenarios have none.
pub fn ingredients_of(scenario: &Scenario, seed: u64, added: &[usize]) -> Vec<usize> {
    let Some(swarm) = scenario.swarm.as_ref().filter(|swarm| swarm.pairwise) else {
        return Vec::new();
    };
    let all = ingredients::all(scenario, swarm);
    let chosen = ingredients::choose(&all, swarm, seed, added);
    (0..all.len())
        .filter(|index| ingredients::has_any(&chosen, &[&all[*index].name]))
        .collect()
}

/// Like [`resolve`], but a pairwise swarm has the `added` ingredients too, as far as they go together.
pub fn resolve_with<'a>(
    scenario: &'a Scenario,
    seed: u64,
    added: &[usize],
) -> Result<Cow<'a, Scenario>, ScenarioError> {
    resolve_at_pace(scenario, seed, added, probe::measure)
}

/// Fails as [`resolve`] does, but runs none of the system's code, which might hang or abort.
pub fn check_overrides(scenario: &Scenario, seed: u64) -> Result<(), ScenarioError> {
    resolve_at_pace(scenario, seed, &[], probe::assume).map(drop)
}

fn resolve_at_pace<'a>(
    scenario: &'a Scenario,
    seed: u64,
    added: &[usize],
    find_pace: FindPace,
) -> Result<Cow<'a, Scenario>, ScenarioError> {
    let mut drawn = scenario.of_seed(seed)?;
    if let Some(swarm) = &scenario.swarm {
        drawn = Cow::Owned(expand(&drawn, swarm, seed, added, find_pace)?);
    }
    if let Some(mixer) = mixing::find_mixer(scenario) {
        mixer(scenario, drawn.to_mut(), seed);
        raise_bounds(drawn.to_mut());
    }
    Ok(drawn)
}

/// Expands the `[swarm]` of a scenario whose lists have been `chosen` from.
fn expand(
    chosen: &Scenario,
    swarm: &Swarm,
    seed: u64,
    added: &[usize],
    find_pace: FindPace,
) -> Result<Scenario, ScenarioError> {
    let mut drawn = draw(chosen, swarm, seed, added, find_pace);
    if !swarm.overrides.is_empty() {
        fit_min_voters(&mut drawn, chosen, swarm);
        fit_delays(&mut drawn, chosen, swarm);
        drawn = overridden(drawn, swarm, seed)?;
    }
    let is_demanded = is_set(swarm, "expect.properties") || drawn.expect.verdict == Verdict::LivenessViolation;
    if may_be_disrupted_forever(&drawn) && !is_demanded {
        drawn.expect.properties.retain(|property| property != RECOVERS);
    }
    within::withdraw_idle_triggers(&mut drawn);
    if !swarm.is_beyond_assumptions {
        within::cut_back(&mut drawn, chosen, seed);
    }
    raise_bounds(&mut drawn);
    Ok(drawn)
}

/// Returns whether members are removed without pre-vote. A node that missed its removal then raises terms forever.
/// Check-quorum shields only nodes that hear a leader, and a node whose term is already higher hears none. See
/// "Removals without pre-vote" in `docs/reference/limits.md`.
fn may_be_disrupted_forever(drawn: &Scenario) -> bool {
    let removes = |Operator { mix, .. }| mix.change + mix.replace + mix.single > 0;
    drawn.operator.is_some_and(removes) && !drawn.log_rules().pre_vote
}

fn is_set(swarm: &Swarm, path: &str) -> bool {
    swarm.overrides.iter().any(|(set, _)| set == path)
}

/// Lowers a drawn `min_voters` to the size that the cluster has with the overrides, which `given` already includes.
fn fit_min_voters(drawn: &mut Scenario, given: &Scenario, swarm: &Swarm) {
    let cluster = |path| {
        if is_set(swarm, path) {
            &given.cluster
        } else {
            &drawn.cluster
        }
    };
    let size = cluster("cluster.nodes").nodes.smallest() + cluster("cluster.spares").spares.smallest();
    if let Some(operator) = &mut drawn.operator {
        operator.min_voters = operator.min_voters.min(size);
    }
}

/// Keeps each longest delay at or above its usual range if an override sets only one of the two. The drawn one yields.
fn fit_delays(drawn: &mut Scenario, given: &Scenario, swarm: &Swarm) {
    let fit = |paths: [&str; 2], usual: &mut DurationRange, longest: &mut u64, given: (DurationRange, u64)| match paths
        .map(|path| is_set(swarm, path))
    {
        [true, false] => *longest = given.0.max_ns.max(*longest),
        [false, true] if given.1 < usual.max_ns => *usual = given.0,
        _ => {}
    };
    fit(
        ["network.latency", "network.tail_max"],
        &mut drawn.network.latency,
        &mut drawn.network.tail_max_ns,
        (given.network.latency, given.network.tail_max_ns),
    );
    fit(
        ["disk.sync", "disk.slow_max"],
        &mut drawn.disk.sync,
        &mut drawn.disk.slow_max_ns,
        (given.disk.sync, given.disk.slow_max_ns),
    );
}

/// Applies the swarm's overrides to what `seed` drew.
fn overridden(mut drawn: Scenario, swarm: &Swarm, seed: u64) -> Result<Scenario, ScenarioError> {
    keep_check_quorum(&mut drawn, &swarm.overrides);
    // Some classes wait for situations that this system never reaches, which the parser would reject.
    drawn.faults.retain(|fault| !fault.waits_in_vain(&drawn.known));
    // A drawn `workload.refusals` yields to clients that may be given datagrams.
    drawn.workload.is_refusal_final &= !is_set(swarm, "network.clients");
    // A drawn fault may always start after the fault phase, which the parser would reject. Clamp its earliest start to
    // the last instant of the phase.
    let last = drawn.time.chaos_ns - 1;
    for fault in &mut drawn.faults {
        if let When::Every(pause) = &mut fault.when {
            pause.min_ns = pause.min_ns.min(last);
        }
    }
    let name = format!("{} as drawn by seed {seed:#018x}", drawn.name);
    let overridden = reread(&name, &drawn, &swarm.overrides)?;
    Ok(overridden.of_seed(seed)?.into_owned())
}

/// Keeps check-quorum on if an override disables pre-vote, which the swarm enables whenever the membership changes.
/// Without either, a node that missed its removal deposes every leader (Raft thesis, section 4.2.3).
fn keep_check_quorum(drawn: &mut Scenario, overrides: &[(String, String)]) {
    let sets_pre_vote = overrides
        .iter()
        .any(|(path, value)| path == "cluster.pre_vote" && value.trim() != "true");
    if !sets_pre_vote || drawn.operator.is_none() {
        return;
    }
    drawn.set(&log::CHECK_QUORUM, SettingValue::Flag(true));
    for fault in &mut drawn.faults {
        if let FaultKind::Upgrade { flips, .. } = &mut fault.kind
            && let Some(others) = Flips::of(|flip| flips.has(flip) && flip != Flip::CheckQuorum)
        {
            *flips = others;
        }
    }
}

fn draw(scenario: &Scenario, swarm: &Swarm, seed: u64, added: &[usize], find_pace: FindPace) -> Scenario {
    let mut drawn = scenario.clone();
    drawn.swarm = None;
    if Stream::new(seed, "swarm-turnover", 0).chance(Ratio::from_ppm(swarm.turnover_ppm)) {
        turnover::draw(&mut drawn, swarm, seed, find_pace(scenario));
    } else if swarm.pairwise {
        pairwise::draw(&mut drawn, swarm, seed, added);
    } else {
        draw_independently(&mut drawn, swarm, seed);
    }
    let nodes = drawn.cluster.nodes.largest() + drawn.cluster.spares.largest();
    drawn.apart.retain_mut(|apart| {
        apart.nodes.retain(|node| u32::from(*node) < nodes);
        !apart.nodes.is_empty()
    });
    within::protect_leases(&mut drawn);
    drawn.expect.is_growth_bounded = true;
    // With a large `share`, there can be more faults than a file may have.
    drawn.faults.truncate(MAX_FAULTS);
    drawn.failover_ns = None;
    drawn
}

/// Draws each class and each setting regardless of the others.
fn draw_independently(drawn: &mut Scenario, swarm: &Swarm, seed: u64) {
    let mut on: Vec<&str> = Vec::new();
    for (index, class) in suited::list_classes(drawn, swarm) {
        if Stream::new(seed, "swarm-class", index as u64).chance(Ratio::from_ppm(swarm.share_ppm)) {
            on.push(class.name);
        }
    }
    let mut draws = Draws::new(seed, "swarm-masks", 0);
    let mask = masks::apply(drawn, &on, &mut draws, &mut Draws::new(seed, "swarm-masks", 1));
    apply_classes(drawn, &on, mask, seed);
    draw_own_settings(drawn, seed);
}
