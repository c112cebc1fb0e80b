//! The ghost state: a mirror of everything observed so far, shared by all properties.
//!
//! It holds one [`Node`] per node (memory and disk) and the global record of committed entries. Configurations are in
//! `configuration`. The ghost state only records. The properties read it to detect violations, and never modify it.
//!
//! A log is kept as a hash chain, `h(i) = H(h(i - 1), term, digest)`, so two logs agree up to an index exactly when
//! their hashes there are equal (up to collisions of a 64-bit hash), and the comparison costs one load. Memory: 16
//! bytes for each entry of each log, in memory and on disk, and 24 for each committed index.

use xxhash_rust::xxh3::xxh3_64;

use super::configuration::{ConfigurationEntry, ConfigurationId, Configurations, FOUNDING, Members, Membership};
use super::observation::{EntryMark, Role};

/// The maximum number of nodes in a run, including non-voters.
pub const NODES_MAX: u32 = 1024;

/// Hash of the empty log.
const CHAIN_EMPTY: u64 = 0;

/// Extends a hash chain by one entry.
#[inline]
pub fn chain_next(previous: u64, term: u64, digest: u64) -> u64 {
    let mut bytes = [0u8; 24];
    bytes[..8].copy_from_slice(&previous.to_le_bytes());
    bytes[8..16].copy_from_slice(&term.to_le_bytes());
    bytes[16..].copy_from_slice(&digest.to_le_bytes());
    xxh3_64(&bytes)
}

/// A position in a log: the term of the entry there, and the hash of the log up to and including it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LogPosition {
    pub term: u64,
    pub chain: u64,
}

impl LogPosition {
    /// The position before the first entry.
    const ORIGIN: Self = Self {
        term: 0,
        chain: CHAIN_EMPTY,
    };
}

/// A log, stored as a hash chain over the entries after its snapshot.
#[derive(Clone, Debug, Hash)]
pub struct Log {
    /// Index of the last entry that the snapshot covers; 0 without one.
    snapshot: u64,
    /// The position at `snapshot`.
    base: LogPosition,
    /// Entry `i` is at `i - snapshot - 1`: no hole, by construction.
    marks: Vec<LogPosition>,
}

impl Default for Log {
    fn default() -> Self {
        Self {
            snapshot: 0,
            base: LogPosition::ORIGIN,
            marks: Vec::new(),
        }
    }
}

impl Log {
    /// Index of the last entry, or of the snapshot if none follows it.
    pub fn last(&self) -> u64 {
        self.snapshot + self.marks.len() as u64
    }

    /// The position at the end of the log.
    pub fn last_mark(&self) -> LogPosition {
        self.marks.last().copied().unwrap_or(self.base)
    }

    /// The position at `index`; `None` beyond the end and below the snapshot.
    pub fn mark(&self, index: u64) -> Option<LogPosition> {
        if index == self.snapshot {
            return Some(self.base);
        }
        let offset = usize::try_from(index.checked_sub(self.snapshot)?).ok()?;
        self.marks.get(offset - 1).copied()
    }

    /// Returns the position that `entry` would have if it were appended next.
    pub fn mark_next(&self, entry: &EntryMark) -> LogPosition {
        LogPosition {
            term: entry.term,
            chain: chain_next(self.last_mark().chain, entry.term, entry.digest),
        }
    }

    /// Returns whether the log has `mark` at `index`, and therefore the same prefix. Indices below the snapshot always
    /// match, because snapshots cover only committed entries.
    pub fn holds(&self, index: u64, mark: LogPosition) -> bool {
        index < self.snapshot || self.mark(index) == Some(mark)
    }

    pub(super) fn push(&mut self, mark: LogPosition) {
        self.marks.push(mark);
    }

    pub(super) fn truncate(&mut self, from: u64) {
        let keep = from.saturating_sub(self.snapshot + 1);
        self.marks.truncate(usize::try_from(keep).unwrap_or(usize::MAX));
    }

    /// Installs a snapshot up to `index`, where the committed log has `mark`. If the log already holds that position,
    /// it is left unchanged and this returns `true`. Otherwise the snapshot replaces it.
    pub(super) fn install(&mut self, index: u64, mark: LogPosition) -> bool {
        let held = self.holds(index, mark);
        if !held {
            self.restart(index, mark);
        }
        held
    }

    fn restart(&mut self, snapshot: u64, base: LogPosition) {
        self.snapshot = snapshot;
        self.base = base;
        self.marks.clear();
    }
}

/// The term and vote stored on disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct HardState {
    pub term: u64,
    pub voted_for: Option<u32>,
}

/// The mirror of one node: its memory, which is meaningless while it is down, and its disk, which always counts.
#[derive(Clone, Debug, Hash)]
pub struct Node {
    pub up: bool,
    /// Whether the disk has lost durable data since the node last booted.
    pub damaged: bool,
    /// Current term in memory.
    pub term: u64,
    pub role: Role,
    /// The term in which `role` is held. Lags `term` between a term change and the role change that follows.
    pub role_term: u64,
    pub commit: u64,
    pub applied: u64,
    pub log: Log,
    /// The lowest index truncated in memory since boot. Below it, memory and disk never diverged.
    pub truncated_from: u64,
    pub durable: HardState,
    pub durable_log: Log,
    /// The durable log before each time the disk was damaged. A leader may still receive acknowledgements for these
    /// entries.
    pub forfeited: Vec<Log>,
    pub membership: Membership,
    /// Index of the snapshot that the node booted from or installed last; 0 without one.
    pub snapshot: u64,
    /// The highest term since boot in which the node was told to campaign.
    pub transfer: Option<u64>,
}

impl Default for Node {
    fn default() -> Self {
        Self {
            up: false,
            damaged: false,
            term: 0,
            role: Role::Follower,
            role_term: 0,
            commit: 0,
            applied: 0,
            log: Log::default(),
            truncated_from: u64::MAX,
            durable: HardState::default(),
            durable_log: Log::default(),
            forfeited: Vec::new(),
            membership: Membership::default(),
            snapshot: 0,
            transfer: None,
        }
    }
}

impl Node {
    /// Whether the node is up and the leader of some term.
    pub fn leads(&self) -> bool {
        self.up && self.role == Role::Leader
    }

    /// Whether the node leads its current term: it has not entered a later one.
    pub fn leads_now(&self) -> bool {
        self.leads() && self.role_term == self.term
    }
}

/// The first commit of an index, anywhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Committed {
    /// The committed entry, with the whole log before it.
    pub mark: LogPosition,
    /// The term of the leader that first committed the entry. It never decreases with the index, because a later leader
    /// holds everything that an earlier one committed and commits beyond it.
    pub leader_term: u64,
}

/// The mirror of the whole cluster.
#[derive(Clone, Debug, Hash)]
pub struct Ghost {
    pub configurations: Configurations,
    /// The configuration under which the committed log last grew.
    pub decided_under: ConfigurationId,
    nodes: Vec<Node>,
    /// Index `i` is at `i - 1`; contiguous from 1.
    committed: Vec<Committed>,
}

impl Ghost {
    pub fn new(voters: u32) -> Self {
        assert!(
            (1..=NODES_MAX).contains(&voters),
            "a cluster has 1 to {NODES_MAX} voters, this one was said to have {voters}"
        );
        let nodes = vec![Node::default(); voters as usize];
        Self {
            configurations: Configurations::new(voters),
            decided_under: FOUNDING,
            nodes,
            committed: Vec::new(),
        }
    }

    /// Records that the founders start from a snapshot ending at `index` and `term`.
    pub(super) fn found(&mut self, index: u64, term: u64) {
        let mut mark = LogPosition::ORIGIN;
        for _ in 0..index {
            let chain = chain_next(mark.chain, term, 0);
            mark = LogPosition { term, chain };
            self.committed.push(Committed { mark, leader_term: 0 });
        }
    }

    /// Makes room for a node that is not a founding voter.
    #[inline(always)]
    pub fn admit(&mut self, node: u32) {
        if node as usize >= self.nodes.len() {
            self.grow(node);
        }
    }

    #[cold]
    fn grow(&mut self, node: u32) {
        assert!(
            node < NODES_MAX,
            "node numbers are below {NODES_MAX}, observed node {node}"
        );
        self.nodes.resize(node as usize + 1, Node::default());
    }

    pub fn node(&self, node: u32) -> &Node {
        &self.nodes[node as usize]
    }

    pub fn nodes(&self) -> impl Iterator<Item = (u32, &Node)> {
        (0..).zip(&self.nodes)
    }

    pub(super) fn node_mut(&mut self, node: u32) -> &mut Node {
        &mut self.nodes[node as usize]
    }

    /// Highest index that was committed anywhere; 0 before the first.
    pub fn committed_last(&self) -> u64 {
        self.committed.len() as u64
    }

    /// Returns the first commit of `index`, or `None` if it is 0 or no node has committed it.
    pub fn committed(&self, index: u64) -> Option<&Committed> {
        self.committed.get(usize::try_from(index.checked_sub(1)?).ok()?)
    }

    /// The position at `index` in the committed log; at 0 the position before the first entry.
    pub fn committed_mark(&self, index: u64) -> Option<LogPosition> {
        if index == 0 {
            Some(LogPosition::ORIGIN)
        } else {
            self.committed(index).map(|committed| committed.mark)
        }
    }

    /// Returns the highest index first committed by a leader of a term before `term`, or 0 if there is none.
    pub fn committed_before_term(&self, term: u64) -> u64 {
        self.committed.partition_point(|committed| committed.leader_term < term) as u64
    }

    /// Returns whether a quorum of configuration `id` has `mark` at `index` on disk, whether or not those nodes are up.
    pub fn durable_under(&self, id: ConfigurationId, index: u64, mark: LogPosition) -> bool {
        let holds = |voter: u32| self.node(voter).durable_log.holds(index, mark);
        self.configurations.get(id).decides(holds)
    }

    /// Returns a configuration in which `mark` at `index` is durable on a quorum: either the one active on `node` when
    /// `event` began, or its current one. Copies lost by a faulty disk count, because the leader may rely on an earlier
    /// acknowledgement.
    pub fn decides_under(&self, node: u32, event: u64, index: u64, mark: LogPosition) -> Option<ConfigurationId> {
        let membership = &self.node(node).membership;
        let (before, active) = (membership.active_before(event), membership.active());
        let since = (active != before).then_some(active);
        let mut under = std::iter::once(before).chain(since);
        let held = |voter: u32| {
            let node = self.node(voter);
            let forfeited = || node.forfeited.iter().any(|log| log.holds(index, mark));
            node.durable_log.holds(index, mark) || forfeited()
        };
        under.find(|id| self.configurations.get(*id).decides(held))
    }

    /// Records that the node's disk lost durable data.
    pub(super) fn forfeit(&mut self, node: u32) {
        let node = self.node_mut(node);
        let held = std::mem::take(&mut node.durable_log);
        node.forfeited.push(held);
    }

    /// Boots the node from its durable state. [`Ghost::recover_entry`] then adds the entries.
    pub(super) fn boot(&mut self, node: u32, hard_state: HardState, snapshot: u64, base: LogPosition) {
        let configuration = ConfigurationEntry {
            index: snapshot,
            id: self.configurations.committed_at(snapshot),
        };
        let node = self.node_mut(node);
        node.up = true;
        node.term = hard_state.term;
        node.role = Role::Follower;
        node.role_term = hard_state.term;
        node.commit = snapshot;
        node.applied = snapshot;
        node.truncated_from = u64::MAX;
        node.durable = hard_state;
        node.log.restart(snapshot, base);
        node.durable_log.restart(snapshot, base);
        node.membership.restart(configuration);
        node.snapshot = snapshot;
        node.transfer = None;
    }

    /// Adds a recovered entry to the logs of a node that is booting.
    pub(super) fn recover_entry(&mut self, node: u32, mark: LogPosition) {
        let node = &mut self.nodes[node as usize];
        node.log.push(mark);
        node.durable_log.push(mark);
        if let Some(id) = self.configurations.of_entry(mark.chain) {
            let index = node.log.last();
            node.membership.place(ConfigurationEntry { index, id });
        }
    }

    /// Installs in memory a snapshot up to `index`, where the committed log has `mark`.
    pub(super) fn install(&mut self, node: u32, index: u64, mark: LogPosition) {
        let base = ConfigurationEntry {
            index,
            id: self.configurations.committed_at(index),
        };
        let node = self.node_mut(node);
        if !node.log.install(index, mark) {
            node.membership.replace(base);
        }
        node.commit = index;
        node.applied = index;
        node.snapshot = index;
    }

    /// Records that the entry at `index`, with hash `chain`, holds a configuration.
    pub(super) fn place_configuration(&mut self, node: u32, index: u64, chain: u64, members: Members<'_>) {
        let id = self.admit_configuration(members);
        self.configurations.remember_entry(chain, id);
        self.node_mut(node).membership.place(ConfigurationEntry { index, id });
    }

    /// Interns the configuration with these members, and makes room for each of them as a node.
    pub(super) fn admit_configuration(&mut self, members: Members<'_>) -> ConfigurationId {
        if let Some(last) = members.nodes_end().checked_sub(1) {
            self.admit(last);
        }
        self.configurations.admit(members)
    }

    /// Records the node's new commit index, and any entries that it is the first to commit. `under` is the
    /// configuration that committed them.
    pub(super) fn commit(&mut self, node: u32, index: u64, under: ConfigurationId) {
        let before = self.committed_last();
        let node = &mut self.nodes[node as usize];
        node.commit = index;
        if index <= before {
            return;
        }
        for fresh in before + 1..=index {
            let mark = node
                .log
                .mark(fresh)
                .expect("a commit index within the log was checked by index-order");
            self.committed.push(Committed {
                mark,
                leader_term: node.role_term,
            });
        }
        self.configurations.commit(node.membership.placed(), before, index);
        self.decided_under = under;
    }
}
