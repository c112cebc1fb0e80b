//! Online safety checks of replicated logs over plain observations.
//!
//! A harness reports what it sees on each node to [`Properties`] as [`Observation`]s. The first one that breaks a
//! property yields a [`Violation`]. The checks do not trust the system: they work from the reported numbers alone,
//! count majorities themselves, and remember the past, so they catch a second leader of a term even if the first is
//! long gone.
//!
//! Each check costs a constant number of loads and comparisons per observation, because a hash chain compares log
//! prefixes in one step. A boot is linear in the length of the recovered log. The steady state does not allocate, apart
//! from the amortized growth of vectors indexed by log index.
//!
//! | property | holds when | source |
//! |---|---|---|
//! | `election-safety` | a term is won at most once, ever | Raft figure 3, §5.2; raft.tla `elections`; etcd `ElectionSafetyInv` |
//! | `leader-append-only` | a leader only appends, and only entries of its own term | Raft figure 3, §5.3; CCF `PermittedLogChangesProp` |
//! | `log-matching` | logs that share an index and term, in memory or on disk, are equal up to there | Raft figure 3, §5.3; etcd, CCF `LogMatchingInv` |
//! | `leader-completeness` | a leader's log holds all that leaders of earlier terms committed | Raft figure 3, §5.4; etcd `LeaderCompletenessInv` |
//! | `state-machine-safety` | every node commits and applies the same entry at each index | Raft figure 3, §5.4.3; etcd, CCF `LogInv` |
//! | `committed-durable` | committed entries are on a majority of disks; no node commits before a leader does | Raft §5.3; etcd `CommittedIsDurableInv`, `QuorumLogInv` |
//! | `commit-own-term` | a leader commits up to an entry of its own term | Raft figure 8, §5.4.2; CCF `NeverCommitEntryPrevTermsProp` |
//! | `one-durable-vote` | a node votes for one candidate in a term, across restarts, and only after the vote is durable | Raft §5.2; thesis §3.8; raft.tla `HandleRequestVoteRequest` |
//! | `election-restriction` | a node votes only for a candidate whose log is at least as up to date as its own | Raft §5.4.1 |
//! | `elected-by-quorum` | a leader has the votes of a quorum of its configuration, given in its term | Raft §5.2; raft.tla `BecomeLeader` |
//! | `monotonic-term` | terms never decrease: in memory, on disk, across a restart, along a log | Raft §5.1; CCF `MonotonicTermProp`, `MonoLogInv` |
//! | `monotonic-commit` | a commit index never decreases while the node is up | Raft figure 2; CCF `MonotonicCommitIndexProp` |
//! | `index-order` | snapshot ≤ applied ≤ commit ≤ last, and logs have no holes | Raft figure 2, §7; etcd's log panics |
//! | `committed-immutable` | a node never removes a committed entry, or loses one in a restart | Raft §5.4.3; CCF `CommittedLogAppendOnlyProp` |
//! | `legal-roles` | follower → pre-candidate → candidate → leader, and back to follower | Raft figure 4; thesis §9.6; CCF `StateTransitionsProp` |
//! | `apply-order` | entries are applied in order, without gap or repetition, and only when committed | Raft figure 2, §5.3; thesis §3.8 |
//! | `state-determinism` | the state machine is the same on all nodes at the same applied index | Raft §2; thesis §3.1 |
//! | `configuration-of-log` | a node acts under the last configuration in its log, committed or not | Raft §6; thesis §4.1 |
//! | `one-change-at-a-time` | a leader appends a configuration only after the previous configuration and an entry of its own term are committed | Raft §6; thesis §4.1, §4.3 |
//! | `quorum-overlap` | the quorums of successive elections and commits intersect | Raft §6; thesis §4.1, §4.3 |
//! | `lease-disjointness` | while a leader's lease lasts, no other node has one and no later leader commits | thesis §6.4.1 |
//! | `read-freshness` | a read sees everything committed anywhere before it was requested | Raft §8; thesis §6.4 |
//! | `exactly-once` | a session's command is executed at one log index, and always gets the same reply | Raft §8; thesis §6.3 |
//! | `no-disruption` | a node with a leader supports no candidate; a candidate has a quorum of pre-votes | thesis §9.6, §4.2.3 |
//! | `leader-progress` | a leader's match indices are accurate and never decrease | Raft figure 2; CCF `MonotonicMatchIndexProp` |
//! | `bounded-catch-up` | a leader backs up when a member rejects an append, and skips a whole term per rejection until their logs match | Raft §5.3 |
//! | `nothing-under-way` | a leader's in-flight and uncommitted counters are zero when nothing is outstanding | etcd's `Inflights`, `uncommittedSize` |
//! | `heartbeat-pause` | an active leader leaves no member without a message for an election timeout | Raft §5.2; thesis §3.4 |
//! | `check-quorum` | a leader that has heard from no quorum for an election timeout steps down | thesis §6.2 |
//! | `leads-until-removed` | a leader that appends its own removal keeps leading until that is committed | thesis §4.2.2 |
//! | `transfer-holds-writes` | a leader appends no commands during a leadership transfer | thesis §3.10 |
//! | `transfer-when-caught-up` | a leader tells a member to campaign only if it holds the leader's whole log | thesis §3.10 |
//! | `quiet-when-settled` | a group goes quiet only when the whole log is committed and on every member's disk | CockroachDB, TiKV |
//! | `acknowledged-durable` | a node acknowledges only its leader's log, once the entries and the term are durable | Raft figure 2, §5.3; thesis §3.8 |
//! | `committed-acknowledged` | a leader commits only what a quorum has acknowledged in its term | Raft figure 2, §5.3; raft.tla `AdvanceCommitIndex` |
//! | `proposal-outcome` | a proposal that is answered as committed is committed, and a refused one never is | Raft §8; thesis §6.3 |
//! | `lease-promise` | a node that has promised to wait does not vote under the lease; no lease follows a transfer | thesis §6.4.1, §3.10 |
//! | `fit-after-loss` | a node neither votes nor acknowledges against what its disk has lost | Alagappan et al. 2018; Michael et al. 2017 |
//!
//! Each property has its own file, which also holds its private state. Shared state is in `ghost` and `configuration`,
//! and `dispatch` routes observations to properties. The properties from `configuration-of-log` onward check only what
//! the harness reports, and hold trivially without configurations, leases, reads or sessions. `no-disruption`,
//! `elected-by-quorum`, `heartbeat-pause` and `check-quorum` need the nodes' settings ([`Properties::timing`]). Those
//! from `acknowledged-durable` onward need [`Fact`]s, which `dispatch_facts` routes, and accuse no node without them.
//!
//! Not checked here: liveness, and what clients see (that is linearizability).
//!
//! ```
//! use checker::properties::{At, Observation, Properties, Role};
//!
//! let mut properties = Properties::new(3);
//! let boot = Observation::Booted { term: 0, voted_for: None, snapshot: 0, entries: &[] };
//! for node in 0..3 {
//!     properties.observe(At { event: 0, time: 0 }, node, &boot).unwrap();
//! }
//! let at = At { event: 1, time: 1_000 };
//! let violation = properties.observe(at, 2, &Observation::Role { role: Role::Leader, term: 0 }).unwrap_err();
//! assert_eq!(violation.signature(), "legal-roles/follower-to-leader");
//! ```

mod acknowledged_durable;
mod apply_order;
mod bounded_catch_up;
mod check_quorum;
mod commit_own_term;
mod committed_acknowledged;
mod committed_durable;
mod committed_immutable;
mod configuration;
mod configuration_of_log;
mod dispatch;
mod dispatch_facts;
mod elected_by_quorum;
mod election_restriction;
mod election_safety;
mod enabled;
mod exactly_once;
mod fact;
mod fit_after_loss;
mod ghost;
mod heartbeat_pause;
mod index_order;
mod leader_append_only;
mod leader_completeness;
mod leader_progress;
mod leads_until_removed;
mod lease_disjointness;
mod lease_promise;
mod legal_roles;
mod log_matching;
mod monotonic_commit;
mod monotonic_term;
mod names;
mod no_disruption;
mod nothing_under_way;
mod observation;
mod one_change_at_a_time;
mod one_durable_vote;
mod proposal_outcome;
mod quiet_when_settled;
mod quorum_overlap;
mod read_freshness;
mod repeats;
mod state_determinism;
mod state_hash;
mod state_machine_safety;
#[cfg(test)]
mod tests;
mod transfer_holds_writes;
mod transfer_when_caught_up;
mod violation;

use serde::Serialize;
use std::hint::cold_path;

use enabled::EnabledProperties;
pub use enabled::UnknownProperty;
pub use fact::{Fact, ProposalOutcome};
use ghost::Ghost;
pub use observation::{At, EntryMark, Observation, Role};
use violation::Step;
pub use violation::{PropertyResult, Violation};

/// The name, statement and source of a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct PropertyInfo {
    /// The property's name, in kebab-case.
    pub name: &'static str,
    /// A one-sentence statement of the property.
    pub about: &'static str,
    /// Paper, thesis or specification, with section.
    pub source: &'static str,
}

/// Every property that [`Properties`] checks, in the order of the table above.
pub const PROPERTIES: &[PropertyInfo] = &[
    election_safety::INFO,
    leader_append_only::INFO,
    log_matching::INFO,
    leader_completeness::INFO,
    state_machine_safety::INFO,
    committed_durable::INFO,
    commit_own_term::INFO,
    one_durable_vote::INFO,
    election_restriction::INFO,
    elected_by_quorum::INFO,
    monotonic_term::INFO,
    monotonic_commit::INFO,
    index_order::INFO,
    committed_immutable::INFO,
    legal_roles::INFO,
    apply_order::INFO,
    state_determinism::INFO,
    configuration_of_log::INFO,
    one_change_at_a_time::INFO,
    quorum_overlap::INFO,
    lease_disjointness::INFO,
    read_freshness::INFO,
    exactly_once::INFO,
    no_disruption::INFO,
    leader_progress::INFO,
    bounded_catch_up::INFO,
    nothing_under_way::INFO,
    heartbeat_pause::INFO,
    check_quorum::INFO,
    leads_until_removed::INFO,
    transfer_holds_writes::INFO,
    transfer_when_caught_up::INFO,
    quiet_when_settled::INFO,
    acknowledged_durable::INFO,
    committed_acknowledged::INFO,
    proposal_outcome::INFO,
    lease_promise::INFO,
    fit_after_loss::INFO,
];

/// The node settings that some properties depend on, shared by all nodes. Times are in nanoseconds on a node's own
/// clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    /// The shortest election timeout.
    pub election_timeout_min: u64,
    /// The longest election timeout.
    pub election_timeout_max: u64,
    /// The interval between a leader's heartbeats to each member.
    pub heartbeat_interval: u64,
    /// Whether a leader that does not hear from a quorum steps down (thesis §6.2), and a node that has heard from a
    /// leader within the minimum election timeout ignores candidates (§4.2.3).
    pub check_quorum: bool,
}

/// Checks all properties of one cluster over one run.
///
/// Report every observation through [`observe`](Self::observe), and call [`at_rest`](Self::at_rest) once at the end.
/// The first violation is final: anything after it is meaningless, so every later call returns the same violation.
///
/// If two values hash equally between events ([`event_over`](Self::event_over)), the same future observations yield the
/// same verdicts, so a search over many runs needs to continue from only one of them. The hash omits event numbers that
/// merely identify a location.
#[derive(Clone, Debug, Hash)]
pub struct Properties {
    ghost: Ghost,
    enabled: EnabledProperties,
    /// Whether the ghost state lost track of the nodes because `index-order` was violated while disabled.
    lost: bool,
    election_safety: election_safety::ElectionSafety,
    election_restriction: election_restriction::ElectionRestriction,
    log_matching: log_matching::LogMatching,
    one_durable_vote: one_durable_vote::OneDurableVote,
    legal_roles: legal_roles::LegalRoles,
    state_determinism: state_determinism::StateDeterminism,
    configuration_of_log: configuration_of_log::ConfigurationOfLog,
    one_change_at_a_time: one_change_at_a_time::OneChangeAtATime,
    quorum_overlap: quorum_overlap::QuorumOverlap,
    lease_disjointness: lease_disjointness::LeaseDisjointness,
    read_freshness: read_freshness::ReadFreshness,
    exactly_once: exactly_once::ExactlyOnce,
    no_disruption: no_disruption::NoDisruption,
    check_quorum: check_quorum::CheckQuorum,
    leader_progress: leader_progress::LeaderProgress,
    bounded_catch_up: bounded_catch_up::BoundedCatchUp,
    leads_until_removed: leads_until_removed::LeadsUntilRemoved,
    transfer_holds_writes: transfer_holds_writes::TransferHoldsWrites,
    committed_acknowledged: committed_acknowledged::CommittedAcknowledged,
    proposal_outcome: proposal_outcome::ProposalOutcomes,
    lease_promise: lease_promise::LeasePromise,
    fit_after_loss: fit_after_loss::FitAfterLoss,
    repeats: repeats::Repeats,
    /// Whether violations of the properties over facts wait for the end of the run, and the first that does.
    defers_facts: bool,
    deferred: Option<Box<Violation>>,
    pre_vote: bool,
    timing: Option<Timing>,
    violation: Option<Box<Violation>>,
}

impl Properties {
    /// Creates a checker for a cluster whose founding voters are `0..voters`. Nodes with higher numbers (below 1024)
    /// may also be observed, but count toward no quorum until a configuration makes them voters.
    /// [`pre_vote`](Self::pre_vote) is on by default.
    ///
    /// # Panics
    ///
    /// If `voters` is 0 or above 1024.
    pub fn new(voters: u32) -> Self {
        Self {
            ghost: Ghost::new(voters),
            enabled: EnabledProperties::ALL,
            lost: false,
            election_safety: election_safety::ElectionSafety::default(),
            election_restriction: election_restriction::ElectionRestriction::default(),
            log_matching: log_matching::LogMatching::default(),
            one_durable_vote: one_durable_vote::OneDurableVote::default(),
            legal_roles: legal_roles::LegalRoles::new(true),
            state_determinism: state_determinism::StateDeterminism::default(),
            configuration_of_log: configuration_of_log::ConfigurationOfLog::default(),
            one_change_at_a_time: one_change_at_a_time::OneChangeAtATime::default(),
            quorum_overlap: quorum_overlap::QuorumOverlap::default(),
            lease_disjointness: lease_disjointness::LeaseDisjointness::default(),
            read_freshness: read_freshness::ReadFreshness::default(),
            exactly_once: exactly_once::ExactlyOnce::default(),
            no_disruption: no_disruption::NoDisruption::new(true, None),
            check_quorum: check_quorum::CheckQuorum::default(),
            leader_progress: leader_progress::LeaderProgress::default(),
            bounded_catch_up: bounded_catch_up::BoundedCatchUp::default(),
            leads_until_removed: leads_until_removed::LeadsUntilRemoved::default(),
            transfer_holds_writes: transfer_holds_writes::TransferHoldsWrites::default(),
            committed_acknowledged: committed_acknowledged::CommittedAcknowledged::default(),
            proposal_outcome: proposal_outcome::ProposalOutcomes::default(),
            lease_promise: lease_promise::LeasePromise::default(),
            fit_after_loss: fit_after_loss::FitAfterLoss::default(),
            repeats: repeats::Repeats::default(),
            defers_facts: false,
            deferred: None,
            pre_vote: true,
            timing: None,
            violation: None,
        }
    }

    /// Sets whether elections use pre-vote (thesis §9.6). Without it, a follower may become a candidate directly, and a
    /// candidate may campaign again in the next term.
    #[must_use]
    pub fn pre_vote(mut self, on: bool) -> Self {
        self.pre_vote = on;
        self.legal_roles = legal_roles::LegalRoles::new(on);
        self.no_disruption = no_disruption::NoDisruption::new(on, self.timing);
        self
    }

    /// Declares that the founders start from a snapshot whose last entry has this `index` and `term`. The entries it
    /// covers count as committed before there is any leader.
    ///
    /// ```
    /// use checker::properties::{At, Observation, Properties};
    ///
    /// let boot = Observation::Booted { term: 1, voted_for: None, snapshot: 1, entries: &[] };
    /// let found = |mut properties: Properties| properties.observe(At::default(), 0, &boot);
    /// assert!(found(Properties::new(3).founded_at(1, 1)).is_ok());
    /// assert_eq!(found(Properties::new(3)).unwrap_err().signature(), "index-order/snapshot-beyond-commit");
    /// ```
    #[must_use]
    pub fn founded_at(mut self, index: u64, term: u64) -> Self {
        self.ghost.found(index, term);
        let marks = (1..=index).filter_map(|index| self.ghost.committed_mark(index));
        marks.for_each(|mark| self.log_matching.found(mark));
        self
    }

    /// Provides the nodes' settings, without which `no-disruption`, `elected-by-quorum`, `heartbeat-pause` and
    /// `check-quorum` check nothing. The harness must then report the votes of each winner and, if pre-vote is on, the
    /// pre-votes of each candidate.
    #[must_use]
    pub fn timing(mut self, timing: Timing) -> Self {
        self.timing = Some(timing);
        self.no_disruption = no_disruption::NoDisruption::new(self.pre_vote, self.timing);
        self
    }

    /// Enforces only the named properties. The others are tracked, but their violations are ignored. The first
    /// violation of an enabled property is still final. An ignored violation may go on to break other properties, so
    /// enable the ones that the run is meant to test.
    ///
    /// If `index-order` is disabled and a log gets a hole, a commit beyond its end, or a snapshot of uncommitted
    /// entries, the nodes can no longer be tracked and the rest of the run is not checked.
    ///
    /// # Errors
    ///
    /// When a name is not in [`PROPERTIES`].
    ///
    /// ```
    /// use checker::properties::Properties;
    ///
    /// assert!(Properties::new(3).only(&["election-safety", "one-durable-vote"]).is_ok());
    /// let unknown = Properties::new(3).only(&["election-safty"]).unwrap_err();
    /// assert!(unknown.to_string().starts_with("no property is called `election-safty`"));
    /// ```
    pub fn only(mut self, names: &[&str]) -> Result<Self, UnknownProperty> {
        self.enabled = EnabledProperties::of(names)?;
        Ok(self)
    }

    /// Highest log index that was committed on any node so far; 0 before the first commit.
    pub fn committed(&self) -> u64 {
        self.ghost.committed_last()
    }

    /// Records and checks one observation of `node`.
    ///
    /// # Errors
    ///
    /// Returns the first violation, as does every later call.
    ///
    /// # Panics
    ///
    /// If `node` is 1024 or above.
    pub fn observe(&mut self, at: At, node: u32, observation: &Observation<'_>) -> PropertyResult {
        if let Some(violation) = &self.violation {
            cold_path();
            return Err(violation.clone());
        }
        if self.lost {
            return Ok(());
        }
        self.ghost.admit(node);
        let step = Step { at, node };
        // With `and_then`, the checks would stay in a function of their own.
        let verdict = match self.settle(at.event) {
            Ok(()) => self.check(step, observation),
            broken => broken,
        };
        let Err(violation) = verdict else { return Ok(()) };
        if !self.enabled.holds(violation.property) {
            self.lost = true;
            return Ok(());
        }
        self.violation = Some(violation.clone());
        Err(violation)
    }

    /// Ends the current event and runs the checks it deferred. A violation names that event and its node.
    ///
    /// Deferred checks also run at the first observation of the next event. Calling this after each event lets a
    /// harness learn of a violation before anything else happens.
    ///
    /// # Errors
    ///
    /// See [`observe`](Self::observe).
    #[inline(always)]
    pub fn event_over(&mut self) -> PropertyResult {
        if let Some(violation) = &self.violation {
            cold_path();
            return Err(violation.clone());
        }
        if self.lost {
            return Ok(());
        }
        let verdict = self.settle(u64::MAX);
        if let Err(violation) = &verdict {
            self.violation = Some(violation.clone());
        }
        verdict
    }

    /// Runs the final checks of a run: those deferred by the last event, and that the committed log is still on a
    /// majority of disks. The latter must always hold, but is too expensive to check each time.
    ///
    /// # Errors
    ///
    /// The first violation of the run, or the one found now.
    pub fn at_rest(&self, at: At) -> PropertyResult {
        if let Some(violation) = &self.violation {
            return Err(violation.clone());
        }
        if !self.lost {
            self.enabled.pass(self.configuration_of_log.at_rest(&self.ghost))?;
            self.enabled.pass(self.one_change_at_a_time.at_rest(&self.ghost))?;
            self.enabled.pass(self.transfer_holds_writes.at_rest())?;
            self.enabled.pass(committed_durable::at_rest(&self.ghost, at))?;
        }
        self.deferred.clone().map_or(Ok(()), Err)
    }
}
