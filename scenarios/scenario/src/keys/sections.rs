//! The sections that a file has at most once, each with the functions that declare its keys.

use crate::keys::blank::blank_scenario;
use crate::keys::expect;
use crate::keys::order::{self, AS_DECLARED, KeyOrder, list_names};
use crate::keys::pass::{Described, Keys};
use crate::keys::swarm;
use crate::keys::time;
use crate::keys::weights::NameCache;
use crate::keys::workload;
use crate::keys::world;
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
    pub order_in_files: KeyOrder,
    order_in_errors: KeyOrder,
    names: NameCache,
}

pub(crate) static CLUSTER: SectionKeys = SectionKeys::new("cluster", world::declare_cluster);
pub(crate) static NETWORK: SectionKeys = SectionKeys::new("network", world::declare_network);
pub(crate) static DISK: SectionKeys = SectionKeys::new("disk", world::declare_disk).ordered(order::DISK, order::DISK);
pub(crate) static TIME: SectionKeys = SectionKeys::new("time", time::declare_time);
pub(crate) static EXPECT: SectionKeys =
    SectionKeys::new("expect", expect::declare_expect).ordered(order::EXPECT, order::EXPECT);
pub(crate) static BUDGET: SectionKeys = SectionKeys::new("budget", world::declare_budget);
pub(crate) static CLOCK: SectionKeys = SectionKeys::new("clock", world::declare_clock);
pub(crate) static WORKLOAD: SectionKeys = SectionKeys::new("workload", workload::declare_workload);
pub(crate) static RECOVERY: SectionKeys = SectionKeys::new("recovery", time::declare_recovery);
pub(crate) static SWARM: SectionKeys =
    SectionKeys::new("swarm", swarm::declare_swarm).ordered(order::SWARM_IN_FILES, AS_DECLARED);

/// The keys that are read after all sections. The order of reading is public: it is that of `Scenario::alternatives`
/// and of `scenario::keys`. A new key needs no entry here.
pub(crate) static READ_LAST: [(&SectionKeys, Declare); 7] = [
    (&SWARM, swarm::declare_swarm_extensions),
    (&EXPECT, expect::declare_generic),
    (&WORKLOAD, workload::declare_refusals),
    (&DISK, world::declare_wipe_notice),
    (&EXPECT, expect::declare_promises),
    (&WORKLOAD, workload::declare_unusual_requests),
    (&NETWORK, world::declare_infer_leader),
];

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
            order_in_files: AS_DECLARED,
            order_in_errors: AS_DECLARED,
            names: NameCache::new(),
        }
    }

    const fn ordered(mut self, in_files: KeyOrder, in_errors: KeyOrder) -> Self {
        self.order_in_files = in_files;
        self.order_in_errors = in_errors;
        self
    }

    /// Returns what the paths of the section's keys start with.
    pub(crate) fn prefix(&self) -> String {
        [self.name, "."].concat()
    }

    /// Returns the section's heading in a file.
    pub(crate) fn title(&self) -> String {
        ["[", self.name, "]"].concat()
    }

    /// Declares all keys of the section, including those in [`READ_LAST`].
    pub(crate) fn declare_all(&self, keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
        (self.declare)(keys, scenario)?;
        for (section, declare) in &READ_LAST {
            if section.name == self.name {
                declare(keys, scenario)?;
            }
        }
        Ok(())
    }

    fn names(&'static self, known: &KnownNames) -> &'static [&'static str] {
        // The names are the same for every system, so whichever is read first may supply them.
        self.names.get_or_init(|| {
            let mut blank = blank_scenario(known);
            let described = Keys::describe("", &mut |keys| self.declare_all(keys, &mut blank));
            list_names(described, self.order_in_errors)
        })
    }

    /// Rejects unknown keys, and reads the others into `scenario`, except those in [`READ_LAST`].
    pub(crate) fn read(&'static self, top: &Section<'_>, scenario: &mut Scenario) -> Result<()> {
        let prefix = self.prefix();
        let title = self.title();
        let section = top.child(self.name, &prefix, &title)?;
        section.only(self.names(&scenario.known))?;
        (self.declare)(&mut Keys::reader(section), scenario)
    }

    /// Describes the keys that `declare` declares.
    pub(crate) fn describe_part(&self, declare: Declare, scenario: &mut Scenario) -> Vec<Described> {
        Keys::describe(&self.prefix(), &mut |keys| declare(keys, scenario))
    }

    /// Reads the keys that `declare` declares, and ignores any others.
    pub(crate) fn read_part(&self, top: &Section<'_>, declare: Declare, scenario: &mut Scenario) -> Result<()> {
        let prefix = self.prefix();
        let title = self.title();
        declare(&mut Keys::reader(top.child(self.name, &prefix, &title)?), scenario)
    }
}
