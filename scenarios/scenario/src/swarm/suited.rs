//! Which classes suit a system.
//!
//! A class that the system has no use for, or does not claim to survive, is left out before a seed draws. To take it
//! back afterwards, as `within` does with the rest, would leave many seeds with few faults. That holds for the list in
//! a file too, so that one file suits both the systems that recover from their disks and those that do not.

use crate::assumptions::{Assumptions, DataLoss};
use crate::parameters::Parameters;
use crate::spec::log;
use crate::spec::scenario::Scenario;
use crate::spec::sections::Swarm;
use crate::spec::setting::Setting;
use crate::swarm::classes::CLASSES;
use crate::swarm::classes::class::Class;
use std::sync::LazyLock;

/// The plain restarts and faults of disks. Other classes restart nodes among other things, which `within` takes back.
const OF_RECOVERY: &[&str] = &[
    "crash",
    "power-loss",
    "crash-at-disk",
    "torn-writes",
    "reordered-writes",
    "slow-disk",
    "disk-stall",
    "sync-error",
    "kill",
    "phantom",
    "directory-sync",
];

/// What a system must have for a class to be of use.
#[derive(Clone, Copy)]
enum Need {
    Situation(&'static str),
    Setting(&'static Setting),
    /// The system claims to survive this.
    Loss(DataLoss),
    /// The system claims to survive this part of the disk model.
    Disk(fn(&Assumptions) -> bool),
}

/// The classes with a need. As for a feature, a system is taken to obey an operator's command if it can reach the
/// situation that follows from it.
const NEEDS: &[(&[&str], Need)] = &[
    (
        &["membership", "joint", "past-members"],
        Need::Situation("joint-configuration"),
    ),
    (
        &["transfer", "handover", "past-transfer", "lease-transfer"],
        Need::Situation("transfer-started"),
    ),
    (&["tail"], Need::Situation("tail-inherited")),
    (&["vote", "duel"], Need::Situation("vote-granted")),
    (&["sync"], Need::Situation("between-append-and-sync")),
    (&["lease"], Need::Situation("lease-half-spent")),
    (&["snapshot", "past-snapshot"], Need::Situation("snapshot-being-sent")),
    (&["new-leader", "short-reigns"], Need::Situation("leader-elected")),
    (
        &["truncation", "fresh-write", "tail-rot"],
        Need::Situation("entries-truncated"),
    ),
    (&["recovery"], Need::Situation("restarted-with-tail")),
    (&["upgrade"], Need::Setting(&log::PRE_VOTE)),
    (&["codec"], Need::Setting(&log::CODEC)),
    (&["disk-lie", "aimed-lie"], Need::Loss(DataLoss::Lie)),
    (
        &["disk-rot", "tail-rot", "after-rot", "aimed-rot"],
        Need::Loss(DataLoss::Rot),
    ),
    (&["disk-misdirect"], Need::Loss(DataLoss::Misdirect)),
    (&["wipe", "after-wipe"], Need::Loss(DataLoss::Wipe)),
    (&["kill", "phantom"], Need::Disk(Assumptions::survives_cache)),
    (&["directory-sync"], Need::Disk(Assumptions::survives_directory_sync)),
];

/// Returns the classes that a seed may enable, each with its position in [`CLASSES`].
pub(super) fn list_classes(scenario: &Scenario, swarm: &Swarm) -> Vec<(usize, &'static Class)> {
    let mut classes: Vec<(usize, &Class)> = CLASSES.iter().enumerate().collect();
    if let Some(listed) = &swarm.classes {
        classes.retain(|(_, class)| listed.iter().any(|name| name == class.name));
    }
    if are_classes_demanded(scenario) {
        return classes;
    }
    let assumptions = find_assumptions(scenario);
    let mut is_unsuited = vec![false; CLASSES.len()];
    for (index, need) in &*NEEDS_BY_INDEX {
        is_unsuited[*index] |= !need.is_met(scenario, swarm, &assumptions);
    }
    classes.retain(|(index, _)| !is_unsuited[*index]);
    if !swarm.is_beyond_assumptions && !assumptions.claims_recovery() {
        classes.retain(|(_, class)| !OF_RECOVERY.contains(&class.name));
    }
    classes
}

/// Returns whether no drawn fault may restart a node, because the system has not claimed to recover.
pub(super) fn rules_out_restarts(scenario: &Scenario) -> bool {
    !are_classes_demanded(scenario) && !find_assumptions(scenario).claims_recovery()
}

/// Whoever lists classes in an override knows the system, and wants them drawn.
fn are_classes_demanded(scenario: &Scenario) -> bool {
    scenario.overrides.has("swarm.classes")
}

fn find_assumptions(scenario: &Scenario) -> Assumptions {
    // No seed's own parameters, since all seeds of a pairwise swarm must share one design.
    Assumptions::find(scenario, &Parameters::new(scenario, 0))
}

/// [`NEEDS`] with each class's index in [`CLASSES`], so that no seed has to compare their names.
static NEEDS_BY_INDEX: LazyLock<Vec<(usize, Need)>> = LazyLock::new(|| {
    let mut needs = Vec::new();
    for (index, class) in CLASSES.iter().enumerate() {
        for (_, need) in NEEDS.iter().filter(|(names, _)| names.contains(&class.name)) {
            needs.push((index, *need));
        }
    }
    needs
});

impl Need {
    fn is_met(self, scenario: &Scenario, swarm: &Swarm, assumptions: &Assumptions) -> bool {
        let known = &scenario.known;
        match self {
            // These only guess what the system can do, and the author of a list knows better.
            Self::Situation(_) | Self::Setting(_) if swarm.classes.is_some() => true,
            Self::Situation(name) => known.situations.contains(&name),
            Self::Setting(setting) => known.settings.iter().any(|own| own.name == setting.name),
            Self::Disk(_) | Self::Loss(_) if swarm.is_beyond_assumptions => true,
            Self::Disk(is_survived) => is_survived(assumptions),
            Self::Loss(loss) => assumptions.may_survive(loss),
        }
    }
}
