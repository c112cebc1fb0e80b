//! What is known of a registered system without its type: its names, scenarios, properties and planted bugs.

use crate::run::runner::Runner;
use crate::run::sandbox::Sandbox;
use crate::situations::Situation;
use crate::system::hooks::Traits;
use crate::system::runnable::Description;
use crate::system::shorthands::Shorthands;
use crate::system::{NotPlanted, PlantedBug, SHARE_MAX, UnknownBug};
use squall_scenario::scenario::{
    Builtin, CLUSTER_KEYS, FOR_ANY_SYSTEM, FOR_CLAIMED_PROGRESS, KnownNames, Model, Setting, UnknownScenario,
    find_successor, nearest,
};
use std::fmt;

/// The metadata of a registered system.
#[derive(Clone)]
pub struct Info {
    /// The name used by `--system` and in scenario files.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    /// The supported workload models, default first.
    pub models: &'static [Model],
    /// The situations that its runs can reach.
    pub situations: Vec<Situation>,
    /// The replicated-log properties that its observations are checked against.
    pub log_properties: Vec<&'static str>,
    /// The name and description of each custom property.
    pub own_properties: Vec<(&'static str, &'static str)>,
    /// The system's built-in scenarios.
    pub scenarios: Vec<Builtin>,
    /// The planted bugs available in this build.
    pub bugs: &'static [PlantedBug],
    /// The gated bugs on which a search is measured.
    pub ladder: &'static [PlantedBug],
    /// Unlisted switches that are enabled like planted bugs.
    pub drills: &'static [PlantedBug],
    /// Documented bugs that are not planted, and why.
    pub not_planted: &'static [NotPlanted],
    /// The names that its scenarios may use.
    pub known: KnownNames,
    pub(super) runner: &'static dyn Runner,
    /// Where its runs are made, if not on the caller's thread.
    pub(super) sandbox: Option<&'static dyn Sandbox>,
    shares: &'static [(&'static str, u32)],
    /// Its own properties, each with whether it is a conformance check.
    pub(super) conformance: Vec<(&'static str, bool)>,
    pub(super) shorthands: Option<&'static Shorthands>,
    pub(super) traits: &'static Traits,
}

impl fmt::Debug for Info {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Info").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Returns the names of the `[cluster]` settings if `in_cluster` is set, and otherwise of the `[system]` settings.
fn keys(settings: &'static [Setting], in_cluster: bool) -> impl Iterator<Item = &'static str> {
    let here = settings
        .iter()
        .filter(move |setting| setting.is_in_cluster() == in_cluster);
    here.map(|setting| setting.name)
}

/// Keeps names for as long as the process lives, as the registry keeps their system.
fn leak(names: Vec<&'static str>) -> &'static [&'static str] {
    names.leak()
}

/// Returns every model. The default is `kv`, with which a scenario may have any key of `[workload]`.
fn list_all_models() -> &'static [Model] {
    let mut models = vec![Model::Kv];
    models.extend(Model::EVERY.iter().filter(|model| **model != Model::Kv));
    models.leak()
}

/// Returns a system's scenarios. One of its own takes the place of a generic one of the same name, so a system that
/// adds to the generic catalogue keeps its names when the catalogue grows.
fn list_scenarios(system: &Description) -> impl Iterator<Item = (&'static str, &'static str)> {
    let mut all = system.scenarios.clone();
    if system.shape.claims_progress() {
        for claimed in FOR_CLAIMED_PROGRESS {
            if all.iter().all(|(name, _)| *name != claimed.0) {
                all.push(*claimed);
            }
        }
    }
    let own: Vec<_> = all
        .iter()
        .copied()
        .filter(|one| !FOR_ANY_SYSTEM.contains(one))
        .collect();
    all.retain(|one| own.contains(one) || own.iter().all(|(name, _)| *name != one.0));
    all.into_iter()
}

impl Info {
    /// Fits the built-in scenarios to a system's shape: the cluster sizes that it supports, and whether it survives
    /// restarts and has clients. A scenario that cannot be fitted is left out. Each of `own` is the name of a property,
    /// what it is about, and whether it is a conformance check.
    pub(in crate::run) fn of(
        system: &Description,
        own: &[(&'static str, &'static str, bool)],
        runner: &'static dyn Runner,
        sandbox: Option<&'static dyn Sandbox>,
    ) -> Self {
        let mut situations = system.situations.clone();
        // `sometimes` has the situations that the system defines itself.
        situations.extend(system.sometimes.iter().copied().map(Situation::declare));
        let own_properties: Vec<_> = own.iter().map(|&(name, about, _)| (name, about)).collect();
        let shape = &system.shape;
        let has_workload = system.has_own_commands;
        let models = match system.models {
            models if has_workload => models,
            // Every scenario has a model, although no operation of it is drawn here.
            [] if !shape.has_clients() => &[Model::Register],
            [] => panic!(
                "the system `{}` names no model: name one in `models`, or say `without_clients` in `shape`",
                system.name
            ),
            models => models,
        };
        let settings = system.settings;
        let log_properties = system.log_properties.clone();
        let mut properties = log_properties.clone();
        properties.extend(own_properties.iter().map(|(name, _)| *name));
        properties.extend([crate::verdict::LINEARIZABLE, crate::verdict::RECOVERS]);
        // A scenario may name the situations that disks cause, even if the system does not list them.
        let of_disk = simulator::DiskEffect::ALL
            .iter()
            .copied()
            .filter_map(Situation::of_disk);
        let of_disk = of_disk.filter(|situation| !situations.contains(situation));
        let per_node_settings = settings.iter().filter(|setting| !setting.is_cluster_wide());
        let mut node_keys = vec!["nodes"];
        node_keys.extend(per_node_settings.map(|setting| setting.name));
        let known = KnownNames {
            system: system.name,
            systems: |name| super::find(name).ok().map(|info| info.known),
            // The system's own commands take the place of whichever model a scenario names.
            models: if has_workload { list_all_models() } else { models },
            properties: leak(properties),
            fault_classes: leak(simulator::FaultClass::ALL.iter().map(|class| class.name()).collect()),
            situations: leak(situations.iter().copied().chain(of_disk).map(Situation::name).collect()),
            swarm_classes: leak(squall_scenario::swarm::CLASSES.iter().map(|class| class.name).collect()),
            message_kinds: system.message_kinds,
            settings,
            system_keys: leak(std::iter::once("name").chain(keys(settings, false)).collect()),
            node_keys: leak(node_keys),
            cluster_keys: leak(CLUSTER_KEYS.into_iter().chain(keys(settings, true)).collect()),
            client_connections: system.has_client_connections,
            has_files: system.traits.has_files,
            processes: system.traits.processes,
            drivers: system.traits.drivers,
        };
        let mut scenarios = Vec::new();
        for (name, text) in list_scenarios(system) {
            if let Some(fitted) = shape.fit(name, text, &known) {
                scenarios.push(Builtin::new(name, fitted));
            }
        }
        Self {
            name: system.name,
            about: system.about,
            models,
            situations,
            log_properties,
            own_properties,
            scenarios,
            bugs: system.bugs,
            ladder: system.ladder,
            drills: system.drills,
            not_planted: system.not_planted,
            runner,
            sandbox,
            shares: system.shares,
            conformance: own
                .iter()
                .map(|&(name, _, is_conformance)| (name, is_conformance))
                .collect(),
            shorthands: system.shorthands,
            traits: system.traits,
            known,
        }
    }

    /// Returns a scenario's [share](crate::system::System::shares).
    pub fn share_of(&self, scenario: &str) -> u32 {
        let declared = self.shares.iter().find(|(name, _)| *name == scenario);
        declared.map_or(1, |&(_, share)| share.clamp(1, SHARE_MAX))
    }

    /// Returns the properties that were written for this system alone. The others are *generic*: those of replicated
    /// logs, `decided-agrees`, the clients' history and recovery, which any system can have.
    pub fn specific_properties(&self) -> impl Iterator<Item = &'static str> {
        let own = self.own_properties.iter().map(|(name, _)| *name);
        own.filter(|name| *name != crate::decided::DecidedAgrees::NAME)
    }

    /// Looks up a planted bug by ID or name, ignoring case.
    ///
    /// # Errors
    /// Returns an error if this build has no such bug.
    pub fn bug(&self, name: &str) -> Result<&'static PlantedBug, UnknownBug> {
        let found = self
            .bugs
            .iter()
            .chain(self.ladder)
            .chain(self.drills)
            .find(|bug| bug.is_called(name));
        if let Some(bug) = found {
            return Ok(bug);
        }
        let names: Vec<_> = self.bugs.iter().flat_map(|bug| [bug.id, bug.name]).collect();
        let not_planted = self
            .not_planted
            .iter()
            .find(|bug| bug.id.eq_ignore_ascii_case(name) || bug.name.eq_ignore_ascii_case(name));
        Err(UnknownBug {
            name: name.to_owned(),
            system: self.name,
            planted: self.bugs.len() + self.ladder.len(),
            nearest: nearest(name, &names),
            not_planted: not_planted.copied(),
        })
    }

    /// Looks up a built-in scenario by name.
    ///
    /// # Errors
    /// Returns [`UnknownScenario`], with the closest match, if there is no such scenario.
    pub fn scenario(&self, name: &str) -> Result<&Builtin, UnknownScenario> {
        let find = |name: &str| self.scenarios.iter().find(|builtin| builtin.name == name);
        let found = find(name).or_else(|| find(find_successor(name)?));
        found.ok_or_else(|| {
            let names: Vec<&'static str> = self.scenarios.iter().map(|builtin| builtin.name).collect();
            UnknownScenario {
                name: name.chars().take(64).collect(),
                nearest: nearest(name, &names),
            }
        })
    }
}
