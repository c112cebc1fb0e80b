//! Lets a system add faults to what a seed has drawn from a scenario. No crate re-exports this module.
//!
//! A list in a scenario draws one key. A busy server or a chain of faults is several keys that must agree, and is to be
//! drawn for every built-in scenario alike. The result is an ordinary scenario, as that of a swarm is.

use crate::spec::fault::Fault;
use crate::spec::limits::MAX_FAULTS;
use crate::spec::scenario::Scenario;
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

/// The random streams of added faults are numbered from here, in one block for each group.
const FIRST_STREAM: u32 = 1_000;
const GROUP_STREAMS: u32 = 100;

/// Changes what a seed has drawn, which is the second argument, from the scenario that is the first.
pub type Mixer = dyn Fn(&Scenario, &mut Scenario, u64) + Sync;

static MIXERS: RwLock<BTreeMap<&'static str, &'static Mixer>> = RwLock::new(BTreeMap::new());

/// Gives a system a mixer. A trace stores its result and resolves that again, so the mixer must leave it alone then.
pub fn register_mixer(system: &'static str, mixer: &'static Mixer) {
    MIXERS
        .write()
        .unwrap_or_else(PoisonError::into_inner)
        .insert(system, mixer);
}

pub(crate) fn find_mixer(given: &Scenario) -> Option<&'static Mixer> {
    let mixers = MIXERS.read().unwrap_or_else(PoisonError::into_inner);
    mixers.get(given.known.system).copied()
}

/// Returns whether an override has set the key at a dotted path, even if to the value that it had.
pub fn is_overridden(scenario: &Scenario, path: &str) -> bool {
    scenario.overrides.has(path)
}

/// Adds a fault of a group.
pub fn add_fault(scenario: &mut Scenario, group: Group, fault: Fault) {
    let index = scenario.faults.len();
    if index == MAX_FAULTS {
        return;
    }
    let stream = Some(FIRST_STREAM + group as u32 * GROUP_STREAMS + index as u32);
    scenario.faults.push(Fault { stream, ..fault });
}

/// Returns the position and the group of each fault that a mixer has added.
pub fn list_added(scenario: &Scenario) -> impl Iterator<Item = (usize, Group)> {
    (0..scenario.faults.len()).filter_map(|index| {
        let stream = scenario.faults[index].stream?.checked_sub(FIRST_STREAM)?;
        let group = GROUPS.get((stream / GROUP_STREAMS) as usize)?;
        (stream % GROUP_STREAMS == index as u32).then_some((index, *group))
    })
}

/// What an added fault is a part of.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Group {
    /// Nothing larger. Its class counts it.
    Plain,
    /// A stall of several election timeouts.
    LongStall,
    /// The fault that makes a chain of those before it.
    Chain,
    /// The restart of all nodes before the last checks.
    LastRestart,
}

const GROUPS: [Group; 4] = [Group::Plain, Group::LongStall, Group::Chain, Group::LastRestart];

/// Returns the names under which reports count the added faults. `effective` says which faults have had an effect.
pub fn list_effects(scenario: &Scenario, effective: &[bool]) -> Vec<&'static str> {
    let struck = list_added(scenario).filter(|(index, _)| effective.get(*index) == Some(&true));
    let mut groups: Vec<Group> = struck.map(|(_, group)| group).collect();
    // Each node has a fault of its own for the last restart.
    groups.dedup_by(|one, other| (*one, *other) == (Group::LastRestart, Group::LastRestart));
    let name = |group| match group {
        Group::Plain => None,
        Group::LongStall => Some("long-stall"),
        Group::Chain => Some("chain"),
        Group::LastRestart => Some("last-restart"),
    };
    groups.into_iter().filter_map(name).collect()
}
