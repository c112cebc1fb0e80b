//! What a system assumes of the world: the nodes it can lose, the damage its disks may suffer, and its clocks.
//!
//! This module owns the declaration and its lookup by system. `breach` compares it with a scenario or a run. Three
//! places use it: a swarm draws within it (`swarm/within`), a scenario that exceeds it gets a warning (`warnings`), and
//! the engine demands recovery only as far as it promises.

pub(crate) mod breach;
mod fit;
mod restarts;
pub(crate) mod shape;

use crate::parameters::Parameters;
use crate::spec::log;
use crate::spec::range::DurationRange;
use crate::spec::scenario::Scenario;
use crate::spec::setting::SettingValue;
use crate::spec::settings::values_on_all_nodes;
use crate::syntax::warning::Warning;
use shape::SystemShape;
use simulator::{Duration, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{PoisonError, RwLock};

/// A way in which a disk loses data that was reported durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum DataLoss {
    /// `disk-lie`: a sync completes, and the next crash loses its data.
    Lie,
    /// `disk-rot`: durable bits flip, or a sector becomes unreadable.
    Rot,
    /// `disk-misdirect`: a write lands on other durable data.
    Misdirect,
    /// `wipe`: the whole disk is lost.
    Wipe,
}

/// The conditions under which a system promises to be safe and to recover. `System::assumptions` returns them.
///
/// Every system must survive any network, pauses, and syncs that are slow or report an error. It must survive crashes
/// too, unless it is [volatile](SystemShape::volatile).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assumptions {
    /// Groups of nodes, each with the number of them that may be lost.
    groups: Vec<(BTreeSet<NodeId>, usize)>,
    survived: BTreeSet<DataLoss>,
    /// For a loss that is not survived, the change of the scenario after which it would be.
    remedies: BTreeMap<DataLoss, String>,
    /// Whether the system relies on there being no page cache, and whether it syncs its directory.
    needs_no_cache: bool,
    syncs_directory: bool,
    /// Whether the system has left open what a restart does to it.
    is_recovery_unclaimed: bool,
    /// Whether the user has no code in which to declare other assumptions.
    is_fixed: bool,
    clocks: Option<ClockBound>,
    election: Option<DurationRange>,
    /// The system's own requirements that the scenario does not meet.
    unmet: Vec<Warning>,
    shape: SystemShape,
}

/// The most by which the rates of two clocks may differ, and the key that makes the system depend on it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ClockBound {
    ppm: u64,
    key: String,
}

impl Assumptions {
    /// Returns what a system assumes unless it says otherwise: a majority of its voters remains, durable data is never
    /// lost, and clocks matter only if `cluster.lease` is on.
    pub fn usual(scenario: &Scenario) -> Self {
        let leases = values_on_all_nodes(&log::LEASE, &scenario.known, &scenario.settings, &scenario.apart);
        let bounds = leases.filter_map(|lease| match lease {
            SettingValue::Number(ppm) => Some(ppm),
            _ => None,
        });
        Self {
            groups: Vec::new(),
            survived: BTreeSet::new(),
            remedies: BTreeMap::new(),
            needs_no_cache: false,
            syncs_directory: false,
            is_recovery_unclaimed: false,
            is_fixed: false,
            clocks: bounds.min().map(|ppm| ClockBound {
                ppm,
                key: find_lease_key(scenario, ppm),
            }),
            election: None,
            unmet: Vec::new(),
            shape: SystemShape::default(),
        }
    }

    /// Declares that at most `count` of `nodes` may be lost for good, in place of the rule that a majority remains.
    /// Call it once for each group of nodes with a quorum of its own. A node in no group may always be lost.
    #[must_use]
    pub fn lose_at_most(mut self, count: u16, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        self.groups.push((nodes.into_iter().collect(), count.into()));
        self
    }

    /// Declares that the system survives this loss on a minority of its voters.
    #[must_use]
    pub fn survive(mut self, loss: DataLoss) -> Self {
        self.survived.insert(loss);
        self
    }

    /// Like [`survive`](Self::survive), for a loss that is survived only with some setting. `remedy` tells the user
    /// what to write if `is_set` is false.
    #[must_use]
    pub fn survive_if(mut self, loss: DataLoss, is_set: bool, remedy: &str) -> Self {
        if is_set {
            return self.survive(loss);
        }
        self.remedies.insert(loss, remedy.to_owned());
        self
    }

    /// Declares that the system needs whatever it reads at boot to be durable, so that `disk.kill` and `disk.phantom`
    /// must be off. No operating system promises that: the remedy is [`simulator::DiskImage::synced`].
    #[must_use]
    pub fn need_no_page_cache(mut self) -> Self {
        self.needs_no_cache = true;
        self
    }

    /// Declares that the system calls [`simulator::Context::sync_directory`] wherever it depends on a file's name, and
    /// so survives `disk.directory_sync`. Otherwise it assumes that any sync makes names durable.
    #[must_use]
    pub fn survive_directory_sync(mut self) -> Self {
        self.syncs_directory = true;
        self
    }

    /// Declares that no clock jumps or stops, and that no two differ in rate by more than `ppm` parts per million.
    /// `key` is the dotted path of the setting that makes the system depend on this.
    #[must_use]
    pub fn need_clocks_within(mut self, ppm: u64, key: &str) -> Self {
        if self.clocks.as_ref().is_none_or(|bound| ppm < bound.ppm) {
            let key = key.to_owned();
            self.clocks = Some(ClockBound { ppm, key });
        }
        self
    }

    /// Declares the election timeout of a system that does not take it from `cluster.election`. Recovery then leaves
    /// time for it, and the network and the disks must be fast enough for it.
    #[must_use]
    pub fn elect_after(mut self, timeout: RangeInclusive<Duration>) -> Self {
        let min_ns = timeout.start().0;
        let max_ns = timeout.end().0;
        let max_ns = max_ns.max(min_ns).max(1);
        self.election = Some(DurationRange { min_ns, max_ns });
        self
    }

    /// Declares any other assumption, which this scenario meets if `holds`. `key` is the dotted path of the setting
    /// at fault, `assumption` completes the sentence "the system assumes that …", and `remedy` says what to write.
    #[must_use]
    pub fn require(mut self, holds: bool, key: &str, assumption: &str, remedy: &str) -> Self {
        if !holds {
            self.unmet.push(Warning::new(key, assumption, remedy));
        }
        self
    }

    /// Says whether a hosted program claims to recover from its files. If not, a swarm treats it as
    /// [volatile](SystemShape::volatile). A scenario that asks for crashes still holds it to every property.
    #[doc(hidden)]
    #[must_use]
    pub fn claim_recovery(mut self, is_claimed: bool) -> Self {
        self.is_recovery_unclaimed = !is_claimed;
        self
    }

    /// Adds what the system is.
    #[doc(hidden)]
    #[must_use]
    pub fn with_shape(self, shape: SystemShape) -> Self {
        Self { shape, ..self }
    }

    /// Returns the assumptions of the scenario's system in a run with these parameters.
    #[doc(hidden)]
    pub fn find(scenario: &Scenario, parameters: &Parameters) -> Self {
        let declared = DECLARED.read().unwrap_or_else(PoisonError::into_inner);
        let declare = declared.get(scenario.known.system).copied();
        drop(declared);
        declare.map_or_else(|| Self::usual(scenario), |declare| declare(scenario, parameters))
    }

    /// Returns whether the declared groups can do without `lost`, or `None` if no group is declared.
    #[doc(hidden)]
    pub fn allows_loss(&self, lost: &BTreeSet<NodeId>) -> Option<bool> {
        let holds = |(nodes, most): &(BTreeSet<NodeId>, usize)| nodes.intersection(lost).count() <= *most;
        (!self.groups.is_empty()).then(|| self.groups.iter().all(holds))
    }

    /// Returns the system's own election timeout, if it has one.
    #[doc(hidden)]
    pub fn election(&self) -> Option<DurationRange> {
        self.election
    }

    pub(crate) fn survives(&self, loss: DataLoss) -> bool {
        self.survived.contains(&loss)
    }

    /// Declares that the user cannot change these assumptions, so that no remedy asks for that.
    #[doc(hidden)]
    #[must_use]
    pub fn fixed(mut self) -> Self {
        self.is_fixed = true;
        self
    }

    pub(crate) fn is_fixed(&self) -> bool {
        self.is_fixed
    }

    /// Returns whether the loss is survived, or would be with other settings.
    pub(crate) fn may_survive(&self, loss: DataLoss) -> bool {
        self.survives(loss) || self.remedies.contains_key(&loss)
    }

    pub(crate) fn claims_recovery(&self) -> bool {
        !self.is_recovery_unclaimed && !self.shape.is_volatile()
    }

    pub(crate) fn survives_cache(&self) -> bool {
        !self.needs_no_cache
    }

    pub(crate) fn survives_directory_sync(&self) -> bool {
        self.syncs_directory
    }

    pub(crate) fn needs_clocks(&self) -> bool {
        self.clocks.is_some()
    }
}

/// Makes `declare` the source of a system's assumptions.
pub fn register_assumptions(system: &'static str, declare: Declaration) {
    let mut declared = DECLARED.write().unwrap_or_else(PoisonError::into_inner);
    declared.insert(system, declare);
}

impl Scenario {
    /// Returns the shape of the scenario's system.
    #[doc(hidden)]
    pub fn system_shape(&self) -> SystemShape {
        Assumptions::find(self, &Parameters::new(self, 0)).shape
    }
}

/// Returns the key that sets the lease's bound of `ppm`.
fn find_lease_key(scenario: &Scenario, ppm: u64) -> String {
    let mut apart = scenario.apart.iter().flat_map(|apart| &apart.nodes);
    let node = apart.find(|node| scenario.setting_of(**node, log::LEASE.name) == Some(SettingValue::Number(ppm)));
    node.map_or_else(|| log::LEASE.path(), |node| scenario.find_path(*node, &log::LEASE))
}

type Declaration = &'static (dyn Fn(&Scenario, &Parameters) -> Assumptions + Sync);

/// The declarations by the names of their systems. A scenario names its system, and a swarm is drawn from it alone.
static DECLARED: RwLock<BTreeMap<&'static str, Declaration>> = RwLock::new(BTreeMap::new());
