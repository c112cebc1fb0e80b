//! What a user must know before the first run of a valid scenario: it goes beyond the system's assumptions, a scripted
//! fault may be skipped, something comes too late, or a run may reach a limit of the harness.
//!
//! `ineffective` owns the other kind of warning, about things that can have no effect.

mod late;
mod overlap;
pub(crate) mod progress;

use crate::assumptions::{Assumptions, DataLoss};
use crate::parameters::Parameters;
use crate::spec::fault::{FaultKind, When};
use crate::spec::log;
use crate::spec::range::{Choice, DurationRange};
use crate::spec::scenario::Scenario;
use crate::spec::sections::Verdict;
use crate::spec::setting::SettingValue;
use crate::syntax::quantity::duration;
use crate::syntax::units::MIB;
use crate::syntax::warning::Warning;
use simulator::DiskConfig;

/// Returns the warnings that apply to any seed of a scenario, at most one for each key.
pub fn find_warnings(scenario: &Scenario) -> Vec<Warning> {
    // Each variant is written and read again, so they are visited only once.
    let mut all = Vec::new();
    let mut others = Vec::new();
    visit_variants(scenario, &mut |variant| {
        add_breaches(&mut all, variant);
        let limits = [check_disk_space(variant), check_steps_back(variant)];
        let of_script = late::find_late(variant)
            .into_iter()
            .chain(progress::find_late_for_healing(variant))
            .chain(progress::find_untestable_progress(variant))
            .chain(progress::find_untestable_catching_up(variant))
            .chain(overlap::find_overlaps(variant));
        add_new(&mut others, of_script.chain(limits.into_iter().flatten()));
    });
    all.extend(warn_of_swarm_beyond_assumptions(scenario));
    all.extend(find_undrawn_classes(scenario));
    add_new(&mut all, others.into_iter());
    all
}

/// Returns only the warnings about the system's assumptions. A scenario that expects a violation means to break them.
pub fn find_breach_warnings(scenario: &Scenario) -> Vec<Warning> {
    let mut all = Vec::new();
    visit_variants(scenario, &mut |variant| add_breaches(&mut all, variant));
    all.extend(warn_of_swarm_beyond_assumptions(scenario));
    all
}

fn expects_failure(scenario: &Scenario) -> bool {
    matches!(
        scenario.expect.verdict,
        Verdict::SafetyViolation | Verdict::LivenessViolation
    )
}

fn add_breaches(all: &mut Vec<Warning>, variant: &Scenario) {
    if !expects_failure(variant) {
        let parameters = Parameters::new(variant, 0);
        let breaches = Assumptions::find(variant, &parameters).find_breaches(variant, &parameters);
        add_new(all, breaches.iter().map(|breach| breach.warning().clone()));
    }
}

fn warn_of_swarm_beyond_assumptions(scenario: &Scenario) -> Option<Warning> {
    let is_beyond = scenario.swarm.as_ref().is_some_and(|swarm| swarm.is_beyond_assumptions);
    (is_beyond && !expects_failure(scenario)).then(|| {
        let what = format!(
            "the swarm may draw what {} does not claim to survive",
            scenario.known.system
        );
        let remedy = "remove `beyond_assumptions`, or expect failures that are no bugs";
        Warning::new("swarm.beyond_assumptions", &what, remedy)
    })
}

fn add_new(all: &mut Vec<Warning>, more: impl Iterator<Item = Warning>) {
    for warning in more {
        if all.iter().all(|known| known.path != warning.path) {
            all.push(warning);
        }
    }
}

/// Returns the scenario with the combinations of its lists, each with every size of the cluster and the heaviest
/// workload.
fn visit_variants(scenario: &Scenario, visit: &mut dyn FnMut(&Scenario)) {
    for mut chosen in scenario.list_combinations() {
        let workload = &mut chosen.workload;
        workload.value_bytes = Choice::one(workload.value_bytes.largest());
        workload.clients = Choice::one(workload.clients.largest());
        workload.operations = Choice::one(workload.operations.largest());
        let mut sizes = chosen.cluster.nodes.options().to_vec();
        sizes.sort_unstable();
        sizes.dedup();
        chosen.cluster.spares = Choice::one(chosen.cluster.spares.largest());
        for nodes in sizes {
            chosen.cluster.nodes = Choice::one(nodes);
            visit(&chosen);
        }
    }
}

/// Warns of classes that `[swarm]` lists and that no seed draws, because the system does not survive them.
fn find_undrawn_classes(scenario: &Scenario) -> Option<Warning> {
    let swarm = scenario.swarm.as_ref().filter(|swarm| !swarm.is_beyond_assumptions)?;
    let listed = swarm.classes.as_ref()?;
    // A swarm itself sets `disk.distrust` with `disk-lie`, and turns leases off with the clock faults.
    let mut drawn = scenario.clone();
    drawn.disk.distrust = true;
    drawn.set(&log::LEASE, SettingValue::Off);
    let assumptions = Assumptions::find(&drawn, &Parameters::new(&drawn, 0));
    let is_undrawn = |class: &&String| match class.as_str() {
        "disk-lie" => !assumptions.survives(DataLoss::Lie),
        "disk-rot" | "tail-rot" | "after-rot" => !assumptions.survives(DataLoss::Rot),
        "disk-misdirect" => !assumptions.survives(DataLoss::Misdirect),
        "wipe" | "after-wipe" => !assumptions.survives(DataLoss::Wipe),
        name => FaultKind::find(name).is_some_and(FaultKind::breaks_clocks) && assumptions.needs_clocks(),
    };
    let undrawn: Vec<String> = listed
        .iter()
        .filter(is_undrawn)
        .map(|class| format!("`{class}`"))
        .collect();
    let what = format!(
        "the swarm leaves out {}, which {} does not claim to survive",
        undrawn.join(", "),
        scenario.known.system
    );
    let remedy = if assumptions.is_fixed() {
        "shorten `swarm.classes`"
    } else {
        "shorten `swarm.classes`, or declare in `System::assumptions` what the system survives"
    };
    (!undrawn.is_empty()).then(|| Warning::new("swarm.classes", &what, remedy))
}

/// Warns of a workload that, at its usual pace, writes more than a simulated disk holds.
fn check_disk_space(scenario: &Scenario) -> Option<Warning> {
    let Scenario { workload, network, .. } = scenario;
    let compacts = scenario.setting(&log::SNAPSHOT_THRESHOLD) != SettingValue::Number(0);
    if compacts || !workload.model.stores_strings() {
        return None;
    }
    let middle = |range: DurationRange| u64::midpoint(range.min_ns, range.max_ns);
    let each = middle(workload.think) + 2 * middle(network.client_latency) + 2 * middle(network.latency);
    let operations = (scenario.time.chaos_ns / each.max(1)).min(workload.operations.largest().into());
    let all = u64::from(workload.mix.total());
    let reads = u64::from(workload.mix.read);
    let updates = operations * u64::from(workload.clients.largest()) * (all - reads) / all;
    let written = updates * workload.value_bytes.largest();
    let room = DiskConfig::default().max_bytes;
    let what = format!(
        "the clients may write about {} MiB, and a simulated disk holds {} MiB: a run that fills one is inconclusive, \
         and needs several times that much memory",
        written / MIB,
        room / MIB
    );
    let remedy = "lower `workload.value_bytes`, `workload.operations` or `workload.clients`";
    (written > room).then(|| Warning::new("workload.value_bytes", &what, remedy))
}

/// Warns of clocks that may be set back by more than a run has time to wait for.
fn check_steps_back(scenario: &Scenario) -> Option<Warning> {
    let time = &scenario.time;
    // A reading never falls below zero, so a clock cannot be further behind than it has ever been ahead of that.
    let mut back = 0_u64;
    let mut highest = scenario.clock.offset_max_ns + 2 * time.chaos_ns;
    let mut first = None;
    for (index, fault) in scenario.faults.iter().enumerate() {
        let FaultKind::ClockStep { by, .. } = fault.kind else {
            continue;
        };
        let steps = match fault.when {
            When::At { .. } => 1,
            When::Every(pause) => time.chaos_ns / pause.min_ns.max(1),
            When::Reached(trigger) => trigger.limit.into(),
        };
        back = back.saturating_add(by.min_ns.min(0).unsigned_abs().saturating_mul(steps));
        highest = highest.saturating_add(by.max_ns.max(0).unsigned_abs().saturating_mul(steps));
        first = first.or((by.min_ns < 0).then_some(index));
    }
    let behind = back.min(highest);
    let path = format!("fault.{}.by", first?);
    let what = format!(
        "the steps may set a clock back by {} in all (it stops at zero), and its timers wait that long: a run that needs them after \
         `time.max_time` ({}) is inconclusive",
        duration(behind),
        duration(time.max_time_ns)
    );
    let remedy = format!("make `{path}` smaller or the steps fewer, or raise `time.max_time`");
    (behind.saturating_add(time.chaos_ns) > time.max_time_ns).then(|| Warning::new(&path, &what, &remedy))
}
