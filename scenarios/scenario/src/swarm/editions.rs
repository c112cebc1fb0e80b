//! Which classes a swarm draws from, by its edition and its system.
//!
//! Edition 1 draws the same classes for every system, and takes back what does not fit afterwards (`within`). For a
//! system that is not like Raft, that leaves many seeds with few faults. Edition 2 has more classes, and leaves out
//! beforehand those that the system has no use for. Edition 3 does so even if the file lists its classes, so that one
//! file suits both the systems that recover from their disks and those that do not.

use crate::assumptions::{Assumptions, DataLoss};
use crate::parameters::Parameters;
use crate::spec::log;
use crate::spec::scenario::Scenario;
use crate::spec::sections::Swarm;
use crate::spec::setting::Setting;
use crate::swarm::classes::CLASSES;
use crate::swarm::classes::class::Class;
use std::sync::LazyLock;

/// The classes that came with edition 2. A swarm of edition 1 draws one only if it lists it.
const OF_THE_SECOND: &[&str] = &[
    "past-restart",
    "past-leader",
    "past-exchange",
    "past-transfer",
    "past-snapshot",
    "past-members",
    "mid-exchange",
    "unaware-leader",
    "lease-restart",
    "lease-transfer",
    "after-wipe",
    "after-rot",
    "cue-ambush",
    "final-refusals",
    "kill",
    "phantom",
    "directory-sync",
    "aimed-rot",
    "aimed-lie",
];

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
    /// The system claims to survive one of these.
    Loss(&'static [DataLoss]),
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
    (&["disk-lie", "aimed-lie"], Need::Loss(&[DataLoss::Lie])),
    (
        &["disk-rot", "tail-rot", "after-rot", "aimed-rot"],
        Need::Loss(&[DataLoss::Rot]),
    ),
    (&["disk-misdirect"], Need::Loss(&[DataLoss::Misdirect])),
    (&["wipe", "after-wipe"], Need::Loss(&[DataLoss::Wipe])),
    (&["kill", "phantom"], Need::Disk(Assumptions::survives_cache)),
    (&["directory-sync"], Need::Disk(Assumptions::survives_directory_sync)),
];

impl Class {
    /// Returns the first `swarm.edition` that draws this class without being told to.
    pub fn edition(&self) -> u32 {
        if OF_THE_SECOND.contains(&self.name) { 2 } else { 1 }
    }
}

/// Returns the classes that a seed may enable, each with its position in [`CLASSES`].
pub(super) fn list_classes(scenario: &Scenario, swarm: &Swarm) -> Vec<(usize, &'static Class)> {
    let mut classes: Vec<(usize, &Class)> = CLASSES.iter().enumerate().collect();
    if let Some(listed) = &swarm.classes {
        classes.retain(|(_, class)| listed.iter().any(|name| name == class.name));
    } else if scenario.swarm_edition() == 1 {
        classes.retain(|(_, class)| class.edition() == 1 && (swarm.pairwise || !class.is_opt_in()));
    }
    let follows_claims = match scenario.swarm_edition() {
        1 => false,
        2 => swarm.classes.is_none(),
        _ => true,
    };
    if follows_claims {
        let assumptions = find_assumptions(scenario);
        let mut is_unsuited = vec![false; CLASSES.len()];
        for (index, need) in &*NEEDS_BY_INDEX {
            is_unsuited[*index] |= !need.is_met(scenario, &assumptions);
        }
        classes.retain(|(index, _)| !is_unsuited[*index]);
    }
    if rules_out_restarts(scenario) {
        classes.retain(|(_, class)| !OF_RECOVERY.contains(&class.name));
    }
    classes
}

/// Returns whether the swarm's edition restarts no node, because the system has not claimed to recover.
pub(super) fn rules_out_restarts(scenario: &Scenario) -> bool {
    scenario.swarm_edition() >= 3
        && !scenario.settings.extensions.is_swarm_unbounded
        && !find_assumptions(scenario).claims_recovery()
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
    fn is_met(self, scenario: &Scenario, assumptions: &Assumptions) -> bool {
        match self {
            Self::Situation(name) => scenario.known.situations.contains(&name),
            Self::Setting(setting) => scenario.known.settings.iter().any(|own| own.name == setting.name),
            Self::Disk(is_survived) => scenario.settings.extensions.is_swarm_unbounded || is_survived(assumptions),
            Self::Loss(losses) => {
                scenario.settings.extensions.is_swarm_unbounded
                    || losses.iter().any(|loss| assumptions.may_survive(*loss))
            }
        }
    }
}
