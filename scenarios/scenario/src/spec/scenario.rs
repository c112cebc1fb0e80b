//! A whole scenario, and access to its settings.

use crate::spec::extensions::Strictness;
use crate::spec::fault::Fault;
use crate::spec::known::KnownNames;
use crate::spec::sections::{
    Budget, Clock, Cluster, Disk, Expect, Network, Operator, Order, Recovery, ScriptedOrder, Swarm, Timing, Workload,
};
use crate::spec::setting::{Setting, SettingValue};
use crate::spec::settings::{NodeOverrides, Settings};
use crate::spec::source::{RealFile, RealView, ScenarioSource};
use simulator::DiskModel;
use std::sync::Arc;

/// The keys that bound how long a cluster may take to recover.
#[doc(hidden)]
pub const DEADLINES: [&str; 5] = [
    "time.settle",
    "recovery.elect",
    "recovery.converge",
    "recovery.serve",
    "recovery.durable",
];

/// A scenario: a cluster, its environment, the client workload, the faults to inject and the properties that must hold.
///
/// A value of this type has passed every check that [`parse`](crate::format::parse) makes, so the bounds stated on the
/// fields hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scenario {
    /// `system.name`: the system under test and the names it defines; default: the program's first system.
    pub known: KnownNames,
    /// `[system]` and `[cluster]`: the values of the settings that the system declares.
    pub settings: Settings,
    /// Kebab-case, 1 to 64 characters.
    pub name: String,
    /// What the scenario is for: one paragraph, at most 2,000 characters, with runs of white space folded into single
    /// spaces. May be empty.
    pub about: String,
    /// `[cluster]`: the nodes and the protocol's settings.
    pub cluster: Cluster,
    /// `[[node]]`: per-node overrides of settings, in file order.
    pub apart: Vec<NodeOverrides>,
    /// `[time]`: how long the two phases last.
    pub time: Timing,
    /// `[network]`: latency, loss, duplication and reordering on every link.
    pub network: Network,
    /// `[disk]`: how long a sync takes, and what a crash does to writes that were not synced.
    pub disk: Disk,
    /// `[budget]`: how much the faults may destroy.
    pub budget: Budget,
    /// `[clock]`: the baseline skew of the nodes' clocks.
    pub clock: Clock,
    /// `[workload]`: what the clients do.
    pub workload: Workload,
    /// `[operator]`: random membership changes and leadership transfers; `None` if the section is absent.
    pub operator: Option<Operator>,
    /// `[[operator]]` with `at`: scripted commands, in file order; at most [`MAX_ORDERS`](crate::format::MAX_ORDERS).
    pub orders: Vec<ScriptedOrder>,
    /// `[[fault]]`, in the order of the file; at most [`MAX_FAULTS`](crate::format::MAX_FAULTS).
    pub faults: Vec<Fault>,
    /// `[recovery]`: the conditions and deadlines of the recovery phase.
    pub recovery: Recovery,
    /// `[expect]`: what must hold.
    pub expect: Expect,
    /// `[swarm]`: if present, each seed derives its own scenario from this one.
    pub swarm: Option<Swarm>,
    /// The lists given in place of single values, in the order they were read. Each corresponding field holds the first
    /// value of its list. See [`Scenario::of_seed`].
    pub alternatives: Vec<Alternatives>,
}

/// A setting and the list of values that seeds draw from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alternatives {
    /// The dotted path of the setting, as used in overrides: `network.queue`, `fault.0.max_down`.
    pub path: String,
    /// The values in TOML syntax, in file order; never empty. A value listed twice is drawn twice as often.
    pub options: Vec<String>,
    /// The parsed `options` if the system declares this setting, and empty otherwise.
    pub(crate) values: Vec<SettingValue>,
}

impl Alternatives {
    /// Returns whether the system declares this setting.
    pub(crate) fn is_system_setting(&self) -> bool {
        !self.values.is_empty()
    }
}

impl Scenario {
    /// Moves the end of the fault phase to `chaos_ns`. Drops scripted commands that would come too late, and the
    /// operator if it would no longer issue any command.
    pub fn end_faults_at(&mut self, chaos_ns: u64) {
        self.time.chaos_ns = chaos_ns;
        self.operator = self.operator.filter(|operator| operator.every.min_ns < chaos_ns);
        self.orders.retain(|scripted| scripted.at_ns < chaos_ns);
    }

    /// Returns the smallest voter count that a run with `founders` initial members can reach: the operator's minimum,
    /// less one for each scripted command that may remove a voter.
    #[inline]
    pub fn fewest_voters(&self, founders: u32) -> u32 {
        let at_random = self.operator.map_or(u32::MAX, |operator| operator.min_voters);
        let sets = self.orders.iter().filter_map(|scripted| match &scripted.order {
            Order::Members { voters, .. } => Some(voters.len() as u32),
            _ => None,
        });
        let set = sets.fold(at_random.min(founders), u32::min);
        let takes_one = |scripted: &&ScriptedOrder| matches!(scripted.order, Order::Remove(_) | Order::AddLearner(_));
        let taken = self.orders.iter().filter(takes_one).count() as u32;
        set.saturating_sub(taken).max(1)
    }

    /// Says which keys to change for [`fewest_voters`](Self::fewest_voters) to be larger.
    pub(crate) fn advise_more_voters(&self) -> String {
        let has = |is: fn(&Order) -> bool| self.orders.iter().any(|scripted| is(&scripted.order));
        let mut advice = "raise `cluster.nodes`".to_owned();
        if self.operator.is_some() {
            advice += " and `operator.min_voters`";
        }
        if has(|order| matches!(order, Order::Members { .. })) {
            advice += ", and list more voters in each `members` of an [[operator]]";
        }
        if has(|order| matches!(order, Order::Remove(_) | Order::AddLearner(_))) {
            advice += " (each `remove` or `add_learner` counts as a voter less, since an `add` may fail)";
        }
        advice
    }
}

// The system's settings.
impl Scenario {
    /// Returns the scenario that this one was drawn from, if it is a capsule's and that has recorded it.
    #[doc(hidden)]
    pub fn source(&self) -> Option<&ScenarioSource> {
        self.settings.extensions.source.scenario.as_deref()
    }

    /// Sets the [source](Self::source).
    #[doc(hidden)]
    pub fn set_source(&mut self, source: Option<ScenarioSource>) {
        self.settings.extensions.source.scenario = source.map(Arc::new);
    }

    /// Returns the real files that the run read, if this is a capsule's scenario.
    #[doc(hidden)]
    pub fn real_files(&self) -> &[RealFile] {
        self.settings
            .extensions
            .source
            .real_files
            .as_deref()
            .unwrap_or_default()
    }

    /// Sets the [real files](Self::real_files).
    #[doc(hidden)]
    pub fn set_real_files(&mut self, files: Vec<RealFile>) {
        self.settings.extensions.source.real_files = (!files.is_empty()).then(|| files.into());
    }

    /// Returns what the run saw of the real machine, if this is the scenario of a system file's capsule.
    #[doc(hidden)]
    pub fn real_view(&self) -> Option<&RealView> {
        self.settings.extensions.source.real_view.as_deref()
    }

    /// Sets the [view](Self::real_view).
    #[doc(hidden)]
    pub fn set_real_view(&mut self, view: Option<RealView>) {
        self.settings.extensions.source.real_view = view.map(Arc::new);
    }

    /// Returns the value of a setting, or its default if the system does not declare it.
    pub fn setting(&self, setting: &Setting) -> SettingValue {
        let value = self.settings.get(&self.known, setting.name);
        value.unwrap_or(setting.default)
    }

    /// Returns the values that a seed can draw for a setting, in file order. Without a list, there is exactly one.
    pub fn options(&self, setting: &Setting) -> Vec<SettingValue> {
        let path = setting.path();
        match self.alternatives.iter().find(|list| list.path == path) {
            Some(list) => list.values.clone(),
            None => vec![self.setting(setting)],
        }
    }

    /// Returns each system setting's name and JSON value, spelled as in a scenario file.
    #[doc(hidden)]
    pub fn settings_json(&self) -> impl Iterator<Item = (String, serde_json::Value)> {
        let to_json = |setting: &Setting, value| match value {
            SettingValue::Flag(flag) => flag.into(),
            SettingValue::Word(word) => word.into(),
            SettingValue::Number(number) if setting.counts() => number.into(),
            value => setting.written(value).trim_matches('"').into(),
        };
        self.settings
            .each(&self.known)
            .map(move |(_, setting, value)| (setting.name.to_owned(), to_json(setting, value)))
    }

    /// Sets the value of a setting, if the system declares it.
    #[doc(hidden)]
    pub fn set(&mut self, setting: &Setting, value: SettingValue) {
        let at = self.known.settings.iter().position(|own| own.name == setting.name);
        if let Some(at) = at {
            self.settings.set(at, value);
            let path = setting.path();
            self.alternatives.retain(|list| list.path != path);
        }
    }

    /// Returns the dotted path of the key from which `node` takes a setting, which may be in a `[[node]]` section.
    #[doc(hidden)]
    pub fn find_path(&self, node: u16, setting: &Setting) -> String {
        let at = self.known.settings.iter().position(|own| own.name == setting.name);
        let sets_it =
            |apart: &NodeOverrides| apart.nodes.contains(&node) && apart.values.iter().any(|(of, _)| Some(*of) == at);
        match self.apart.iter().position(sets_it) {
            Some(section) => format!("node.{section}.{}", setting.name),
            None => setting.path(),
        }
    }

    /// Returns the value of a setting on `node`, or `None` if the system declares no such setting.
    pub fn setting_of(&self, node: u16, name: &str) -> Option<SettingValue> {
        let at = self.known.settings.iter().position(|own| own.name == name)?;
        let apart = self.apart.iter().find(|apart| apart.nodes.contains(&node));
        let own = apart.and_then(|apart| apart.values.iter().find(|(of, _)| *of == at));
        own.map(|(_, value)| *value)
            .or_else(|| self.settings.get(&self.known, name))
    }
}

// The keys that are kept in `Extensions`.
impl Scenario {
    /// Returns `swarm.edition`: which generation of classes and rules a swarm draws by. A released edition never
    /// changes, so a seed of the same text stays the same run. It is 1 without `[swarm]`, and once a seed has drawn.
    pub fn swarm_edition(&self) -> u32 {
        self.settings.extensions.swarm_edition
    }

    /// Returns `recovery.firm`: those of the [`DEADLINES`] that are never extended.
    #[doc(hidden)]
    pub fn firm_deadlines(&self) -> &[String] {
        &self.settings.extensions.firm_deadlines
    }

    /// Returns `expect.known`: the signatures, or their first parts, of the failures that are accepted.
    #[doc(hidden)]
    pub fn known_failures(&self) -> &[String] {
        &self.settings.extensions.known_failures
    }

    /// Returns what the scenario asks beyond the default.
    #[doc(hidden)]
    #[inline]
    pub fn strictness(&self) -> Strictness {
        self.settings.extensions.strictness
    }

    /// Returns `expect.generic`: the scenario was written for any system, and so cannot know which faults will hit.
    #[doc(hidden)]
    pub fn is_generic(&self) -> bool {
        self.settings.extensions.is_generic
    }

    /// Returns `disk.kill`, `disk.phantom`, `disk.directory_sync`, and the keys for the files of programs.
    pub fn disk_model(&self) -> DiskModel {
        self.settings.extensions.disk_model
    }

    /// Sets the keys that [`disk_model`](Self::disk_model) returns.
    #[doc(hidden)]
    pub fn set_disk_model(&mut self, model: DiskModel) {
        self.settings.extensions.disk_model = model;
    }
}

/// Sets `workload.retry_pause`, in nanoseconds.
pub fn set_retry_pause(scenario: &mut Scenario, pause_ns: u64) {
    scenario.settings.extensions.strictness.retry_pause_ns = pause_ns;
}

/// Accepts the failures that `other` accepts, and no others.
pub fn copy_known_failures(scenario: &mut Scenario, other: &Scenario) {
    scenario.settings.extensions.known_failures = other.known_failures().to_vec();
}
