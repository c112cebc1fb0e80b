//! The sections that a file has at most once, each with the function that declares its keys.

use crate::keys::blank::blank_scenario;
use crate::keys::pass::{Described, Keys, list_names};
use crate::keys::retired::list_retired;
use crate::keys::weights::NameCache;
use crate::keys::{expect, swarm, time, workload, world};
use crate::spec::known::KnownNames;
use crate::spec::scenario::Scenario;
use crate::syntax::error::Result;
use crate::syntax::section::Section;
use std::sync::OnceLock;

type Declare = fn(&mut Keys<'_>, &mut Scenario) -> Result<()>;

/// The keys of a section such as `[network]`.
pub(crate) struct SectionKeys {
    pub name: &'static str,
    pub declare: Declare,
    names: NameCache,
}

pub(crate) static CLUSTER: SectionKeys = SectionKeys::new("cluster", world::declare_cluster);
pub(crate) static NETWORK: SectionKeys = SectionKeys::new("network", world::declare_network);
pub(crate) static DISK: SectionKeys = SectionKeys::new("disk", world::declare_disk);
pub(crate) static TIME: SectionKeys = SectionKeys::new("time", time::declare_time);
pub(crate) static EXPECT: SectionKeys = SectionKeys::new("expect", expect::declare_expect);
pub(crate) static BUDGET: SectionKeys = SectionKeys::new("budget", world::declare_budget);
pub(crate) static CLOCK: SectionKeys = SectionKeys::new("clock", world::declare_clock);
pub(crate) static WORKLOAD: SectionKeys = SectionKeys::new("workload", workload::declare_workload);
pub(crate) static RECOVERY: SectionKeys = SectionKeys::new("recovery", time::declare_recovery);
pub(crate) static SWARM: SectionKeys = SectionKeys::new("swarm", swarm::declare_swarm);

/// Returns the path of a key that was given without its section: `cluster.nodes` for `nodes`.
pub(crate) fn find_path(key: &str, known: &KnownNames) -> Option<&'static str> {
    // An error holds its suggestion as a `&'static str`.
    static PATHS: OnceLock<Vec<(&str, String)>> = OnceLock::new();
    let paths = PATHS.get_or_init(|| {
        let mut paths = Vec::new();
        // If two sections have the key, the first wins: `clients` more often means the workload's than the network's.
        for section in [
            &CLUSTER, &WORKLOAD, &TIME, &NETWORK, &DISK, &CLOCK, &BUDGET, &RECOVERY, &EXPECT, &SWARM,
        ] {
            for name in section.names(known) {
                paths.push((*name, section.prefix() + name));
            }
        }
        paths
    });
    paths
        .iter()
        .find(|(name, _)| *name == key)
        .map(|(_, path)| path.as_str())
}

impl SectionKeys {
    const fn new(name: &'static str, declare: Declare) -> Self {
        Self {
            name,
            declare,
            names: NameCache::new(),
        }
    }

    /// Returns what the paths of the section's keys start with.
    pub(crate) fn prefix(&self) -> String {
        [self.name, "."].concat()
    }

    /// Returns the section's heading in a file.
    pub(crate) fn title(&self) -> String {
        ["[", self.name, "]"].concat()
    }

    fn names(&'static self, known: &KnownNames) -> &'static [&'static str] {
        // The names are the same for every system, so whichever is read first may supply them.
        self.names
            .get_or_init(|| list_names(self.describe(&mut blank_scenario(known))))
    }

    /// Rejects unknown keys, and reads the others into `scenario`.
    pub(crate) fn read(&'static self, top: &Section<'_>, scenario: &mut Scenario) -> Result<()> {
        let prefix = self.prefix();
        let title = self.title();
        let section = top.child(self.name, &prefix, &title)?;
        section.only_and(self.names(&scenario.known), &list_retired(self.name))?;
        (self.declare)(&mut Keys::reader(section), scenario)
    }

    /// Describes the section's keys.
    pub(crate) fn describe(&self, scenario: &mut Scenario) -> Vec<Described> {
        Keys::describe(&self.prefix(), &mut |keys| (self.declare)(keys, scenario))
    }
}
