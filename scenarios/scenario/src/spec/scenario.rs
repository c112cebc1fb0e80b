//! A whole scenario, and access to its settings.

use crate::spec::fault::Fault;
use crate::spec::known::KnownNames;
use crate::spec::named::Roster;
use crate::spec::sections::{
    Budget, Clock, Cluster, Disk, Expect, Network, Operator, Order, Recovery, ScriptedOrder, Swarm, Timing, Workload,
};
use crate::spec::setting::{Setting, SettingValue};
use crate::spec::settings::{NodeOverrides, Settings};
use std::sync::Arc;

/// The keys that bound how long a cluster may take to recover.
pub const DEADLINES: [&str; 5] = [
    "time.settle",
    "recovery.elect",
    "recovery.converge",
    "recovery.serve",
    "recovery.durable",
];

/// A scenario: a cluster, its environment, the client workload, the faults to inject and the properties that must hold.
///
/// A value of this type has passed every check that [`parse`](crate::scenario::parse) makes, so the bounds stated on
/// the fields hold.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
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
    /// `[[operator]]` with `at`: scripted commands, in file order; at most [`MAX_ORDERS`](crate::scenario::MAX_ORDERS).
    pub orders: Vec<ScriptedOrder>,
    /// `[[fault]]`, in the order of the file; at most [`MAX_FAULTS`](crate::scenario::MAX_FAULTS).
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
    pub(crate) overrides: GivenOverrides,
    /// While a swarm draws a seed: the time that the system was seen to need for a new leader, in nanoseconds.
    pub(crate) failover_ns: Option<u64>,
}

/// The overrides with which a scenario was read. They take no part in comparisons, since a scenario that is written as
/// TOML and read again has lost them.
#[derive(Clone, Debug, Default)]
pub(crate) struct GivenOverrides(pub Arc<[(String, String)]>);

impl GivenOverrides {
    /// Returns whether one of them has set the key at a dotted path, even if to the value that it had.
    pub(crate) fn has(&self, path: &str) -> bool {
        self.0.iter().any(|(key, _)| key == path)
    }
}

impl PartialEq for GivenOverrides {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for GivenOverrides {}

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
    pub(crate) fn roster(&self) -> Roster<'_> {
        Roster {
            cluster: &self.cluster,
            processes: self.known.processes.unwrap_or_default(),
        }
    }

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
