//! Cluster configurations: their voters, their quorums, and which one each log makes current.
//!
//! This module interns the configurations of a run, records which are committed, and tracks the configuration entries
//! in each node's log. It counts majorities itself rather than trusting the system under test. The properties decide
//! when a change is allowed.

use std::collections::BTreeMap;

use super::ghost::NODES_MAX;
use super::names::name_members;

/// An index into [`Configurations`]. Equal IDs mean equal members.
pub type ConfigurationId = u32;

/// The initial configuration, with the founding voters and no learners, unless a node reports it in more detail.
pub const FOUNDING: ConfigurationId = 0;

/// Size of the smallest majority of a voter set.
pub fn majority(voters: &[u32]) -> usize {
    voters.len() / 2 + 1
}

/// Voters and learners, each in ascending order. A configuration with outgoing voters is joint, and a decision then
/// needs a majority of both voter sets (Raft §6).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Configuration {
    voters: Vec<u32>,
    outgoing: Vec<u32>,
    learners: Vec<u32>,
}

impl Configuration {
    /// Creates a configuration whose voters are `0..voters`.
    fn of_first(voters: u32) -> Self {
        Self {
            voters: (0..voters).collect(),
            outgoing: Vec::new(),
            learners: Vec::new(),
        }
    }

    fn of(members: Members<'_>) -> Self {
        let sorted = |nodes: &[u32]| {
            let mut nodes = nodes.to_vec();
            nodes.sort_unstable();
            nodes.dedup();
            nodes
        };
        Self {
            voters: sorted(members.voters),
            outgoing: sorted(members.outgoing),
            learners: sorted(members.learners),
        }
    }

    fn consists_of(&self, members: Members<'_>) -> bool {
        are_same_nodes(&self.voters, members.voters)
            && are_same_nodes(&self.outgoing, members.outgoing)
            && are_same_nodes(&self.learners, members.learners)
    }

    /// Returns the voter sets in which a decision needs a majority: one, or two while joint.
    pub fn voter_sets(&self) -> impl Iterator<Item = &[u32]> {
        let outgoing = (!self.outgoing.is_empty()).then_some(self.outgoing.as_slice());
        std::iter::once(self.voters.as_slice()).chain(outgoing)
    }

    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns whether `node` is in any voter set.
    pub fn votes(&self, node: u32) -> bool {
        self.voter_sets().any(|voters| voters.contains(&node))
    }

    /// Returns whether the nodes that satisfy `agrees` form a quorum.
    pub fn decides(&self, agrees: impl Fn(u32) -> bool) -> bool {
        self.voter_sets()
            .all(|voters| voters.iter().filter(|voter| agrees(**voter)).count() >= majority(voters))
    }

    /// Returns whether the majorities of some voter set here always intersect those of some voter set of `other`.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.voter_sets()
            .any(|own| other.voter_sets().any(|others| majorities_meet(own, others)))
    }

    /// Says whose support a decision needs, as in `a quorum of the voters n0, n1 and n2`.
    pub(crate) fn name_quorum(&self) -> String {
        match (&self.voters[..], &self.outgoing[..]) {
            ([only], []) => format!("the support of n{only}, the only voter"),
            _ => format!("a quorum of {}", self.named()),
        }
    }

    /// Formats the members for a message, for example `voters n0 n1 n2`.
    pub fn named(&self) -> String {
        name_members(&self.voters, &self.outgoing, &self.learners)
    }
}

/// Returns whether every majority of `one` intersects every majority of `two`.
fn majorities_meet(one: &[u32], two: &[u32]) -> bool {
    let common = one.iter().filter(|node| two.contains(node)).count();
    // A majority that avoids the other set where it can still needs this many of the common nodes.
    let needs = |voters: &[u32]| majority(voters).saturating_sub(voters.len() - common);
    needs(one) + needs(two) > common
}

/// The members of a configuration as reported by the harness, in any order.
#[derive(Clone, Copy, Debug)]
pub struct Members<'a> {
    pub voters: &'a [u32],
    pub outgoing: &'a [u32],
    pub learners: &'a [u32],
}

/// A configuration and the index of the entry or snapshot that holds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ConfigurationEntry {
    pub index: u64,
    pub id: ConfigurationId,
}

/// Every configuration of a run.
#[derive(Clone, Debug, Hash)]
pub struct Configurations {
    known: Vec<Configuration>,
    /// Keyed by the hash chain up to and including the configuration's entry.
    of_entry: BTreeMap<u64, ConfigurationId>,
    /// The founding configuration, followed by those in the committed log in index order.
    committed: Vec<ConfigurationEntry>,
    /// Whether a node has reported the founding configuration, including its learners.
    founding_told: bool,
}

impl Configurations {
    /// Creates a registry whose founding voters are `0..voters`.
    pub fn new(voters: u32) -> Self {
        Self {
            known: vec![Configuration::of_first(voters)],
            of_entry: BTreeMap::new(),
            committed: vec![ConfigurationEntry { index: 0, id: FOUNDING }],
            founding_told: false,
        }
    }

    pub fn get(&self, id: ConfigurationId) -> &Configuration {
        &self.known[id as usize]
    }

    /// Returns the configuration reported for the log entry with hash `chain`, if any.
    pub fn of_entry(&self, chain: u64) -> Option<ConfigurationId> {
        self.of_entry.get(&chain).copied()
    }

    /// Whether configuration `id` has these members.
    pub fn consists_of(&self, id: ConfigurationId, members: Members<'_>) -> bool {
        self.get(id).consists_of(members)
    }

    /// Returns the latest configuration in the committed log up to `index`.
    pub fn committed_at(&self, index: u64) -> ConfigurationId {
        let at = self.committed.iter().rev().find(|placed| placed.index <= index);
        at.expect("the founding configuration is at index 0").id
    }

    /// Records a node's initial configuration. The first one reported is the founding configuration.
    pub(super) fn found(&mut self, id: ConfigurationId) {
        if !self.founding_told {
            self.founding_told = true;
            self.committed[0].id = id;
        }
    }

    /// Interns the configuration with these members.
    pub(super) fn admit(&mut self, members: Members<'_>) -> ConfigurationId {
        let place = self
            .known
            .iter()
            .position(|known| known.consists_of(members))
            .unwrap_or_else(|| {
                self.known.push(Configuration::of(members));
                self.known.len() - 1
            });
        ConfigurationId::try_from(place).expect("a run has fewer than 2^32 configurations")
    }

    pub(super) fn remember_entry(&mut self, chain: u64, id: ConfigurationId) {
        self.of_entry.insert(chain, id);
    }

    /// Marks as committed those of a node's configurations whose index is above `before` and at most `index`.
    pub(super) fn commit(&mut self, placed: &[ConfigurationEntry], before: u64, index: u64) {
        let fresh = placed
            .iter()
            .filter(|placed| placed.index > before && placed.index <= index);
        self.committed.extend(fresh);
    }
}

impl Members<'_> {
    /// One above the highest node number; 0 without members.
    pub fn nodes_end(self) -> u32 {
        let all = self.voters.iter().chain(self.outgoing).chain(self.learners);
        let highest = all.max().copied();
        highest.map_or(0, |node| {
            assert!(
                node < NODES_MAX,
                "node numbers are below {NODES_MAX}, a configuration has node {node}"
            );
            node + 1
        })
    }
}

/// The configurations in one node's log, and its active one.
#[derive(Clone, Debug)]
pub struct Membership {
    /// In index order. The first is the base, which is the snapshot's or the founding configuration.
    placed: Vec<ConfigurationEntry>,
    /// The active configuration, as reported by the node.
    active: ConfigurationId,
    /// Whether the node has reported `active` since it booted.
    told: bool,
    /// The last event in which `active` changed, and its previous value.
    changed: Option<(u64, ConfigurationId)>,
}

impl Default for Membership {
    fn default() -> Self {
        Self {
            placed: vec![ConfigurationEntry { index: 0, id: FOUNDING }],
            active: FOUNDING,
            told: false,
            changed: None,
        }
    }
}

impl Membership {
    /// Returns the configurations in the log, starting with the base.
    pub fn placed(&self) -> &[ConfigurationEntry] {
        &self.placed
    }

    /// Returns the last configuration in the log, which must be the active one.
    pub fn in_force(&self) -> ConfigurationEntry {
        *self.placed.last().expect("the base configuration is never removed")
    }

    /// Returns the active configuration, if the node has reported it since it booted.
    pub fn told(&self) -> Option<ConfigurationId> {
        self.told.then_some(self.active)
    }

    /// Returns the active configuration, which is the founding one until the node reports otherwise.
    pub fn active(&self) -> ConfigurationId {
        self.active
    }

    /// Returns the configuration that was active when `event` began.
    pub fn active_before(&self, event: u64) -> ConfigurationId {
        match self.changed {
            Some((changed_in, before)) if changed_in == event => before,
            _ => self.active,
        }
    }

    /// Returns the latest configuration at or before `index`, falling back to the base.
    pub fn at(&self, index: u64) -> ConfigurationEntry {
        let at = self.placed.iter().rev().find(|placed| placed.index <= index);
        *at.unwrap_or(&self.placed[0])
    }

    pub(super) fn activate(&mut self, event: u64, id: ConfigurationId) {
        if self.changed.is_none_or(|(changed_in, _)| changed_in != event) {
            self.changed = Some((event, self.active));
        }
        self.active = id;
        self.told = true;
    }

    /// Adds a configuration entry, unless it is already present.
    pub(super) fn place(&mut self, placed: ConfigurationEntry) {
        let before = self.placed.partition_point(|other| other.index < placed.index);
        if before > 0 && self.placed.get(before).is_none_or(|other| other.index != placed.index) {
            self.placed.insert(before, placed);
        }
    }

    pub(super) fn set_base(&mut self, id: ConfigurationId) {
        self.placed[0].id = id;
        if !self.told {
            self.active = id;
        }
    }

    pub(super) fn truncate(&mut self, from: u64) {
        let keep = self.placed.partition_point(|placed| placed.index < from);
        self.placed.truncate(keep.max(1));
    }

    /// Records that a snapshot with the configuration `base` replaced the whole log.
    pub(super) fn replace(&mut self, base: ConfigurationEntry) {
        self.placed.clear();
        self.placed.push(base);
    }

    pub(super) fn restart(&mut self, base: ConfigurationEntry) {
        self.replace(base);
        self.active = FOUNDING;
        self.told = false;
        self.changed = None;
    }
}

/// Returns whether two lists have the same nodes, in any order.
fn are_same_nodes(own: &[u32], told: &[u32]) -> bool {
    // Most nodes are at the same place in both, and need no search.
    let mut pairs = own.iter().zip(told);
    own.len() == told.len() && pairs.all(|(at_place, node)| at_place == node || own.contains(node))
}
