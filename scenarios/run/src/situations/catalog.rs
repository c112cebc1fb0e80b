//! The catalog of situations: their names in scenarios and reports, and when each counts as reached.

use std::fmt;
use std::sync::OnceLock;

/// A noteworthy condition that a run may reach. It is either built in or declared by a system.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Situation(u8);

/// Declares the situations in one table, so that their order, names and descriptions stay in sync.
macro_rules! situations {
    ($($variant:ident $name:literal $about:literal,)*) => {
        /// Assigns each situation its index, in report order.
        #[allow(dead_code, reason = "a place is only counted")]
        enum Place {
            $($variant,)*
        }

        #[expect(non_upper_case_globals, reason = "they are matched like the variants of an enumeration")]
        impl Situation {
            $(#[doc = $about] pub const $variant: Self = Self(Place::$variant as u8);)*

            /// All built-in situations, in report order.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            /// The names of the built-in situations, in the same order.
            pub const NAMES: [&str; Self::ALL.len()] = [$($name),*];

            const ABOUT: [&str; Self::ALL.len()] = [$($about),*];
        }
    };
}

situations! {
    // Elections.
    LeaderElected "leader-elected" "a node became leader",
    LeaderDeposed "leader-deposed" "a leader became follower or candidate",
    ElectionLost "election-lost" "a candidate's term ended and it had not won",
    PreVoteLost "pre-vote-lost" "a node that asked for pre-votes went back to being a follower",
    TwoCandidates "two-candidates" "a second node campaigned in the same term",
    SplitVote "split-vote" "a candidate campaigned again after a contested term produced no leader",
    TwoLeaders "two-leaders" "a node became leader while another still considered itself leader, in a different term",
    VoteGranted "vote-granted" "a node sent a vote for another node",
    DuplicateVote "duplicate-vote" "a vote was delivered a second time",
    LateVote "late-vote" "a vote was delivered when its term was over or its election won",
    StaleAppendRefused "stale-append-refused" "an append or snapshot arrived from the leader of an old term",
    StaleLeaderAppended "stale-leader-appended" "a leader appended an entry while a leader of a later term existed",
    RemovedNodeCampaigned "removed-node-campaigned" "a node outside the latest leader's configuration campaigned",
    TransferStarted "transfer-started" "a leader was asked to hand over",
    TransferReceived "transfer-received" "a node was told by its leader to take over",
    TransferAborted "transfer-aborted" "a leadership transfer timed out and was aborted",
    UpdateHeldUp "update-held-up" "an update was refused because the leadership was being handed over",
    TermNotDurable "term-not-durable" "a node entered a term, perhaps with a vote, that its disk does not have yet",
    // The log.
    TailUncommitted "leader-has-uncommitted-tail" "a leader appended an entry to a fully committed log",
    BetweenAppendAndSync "between-append-and-sync" "a node appended an entry to a fully durable log",
    EarlierEntryAppended "earlier-entry-appended" "a follower appended an entry of an earlier term than its own",
    EntriesTruncated "entries-truncated" "a node removed entries that conflicted with its leader's",
    DurableTruncated "durable-entries-truncated" "a node removed conflicting entries that its disk already had",
    LongDivergence "long-divergence" "a node removed five or more conflicting entries at once",
    InheritedTail "tail-inherited" "a leader was elected with entries of earlier terms that it did not know were committed",
    InheritedTailCommitted "inherited-tail-committed" "a leader committed inherited entries through an entry of its own term",
    FigureEight "figure-eight" "a leader ended with an entry of an earlier term on a majority and uncommitted (Raft paper, figure 8)",
    CommittedBeforeOwnSync "committed-before-own-sync" "a leader committed an entry that its own disk did not have yet",
    // Crashes and restarts.
    LeaderCrashed "leader-crashed" "a leader crashed",
    LeaderCrashedWithTail "leader-crashed-with-tail" "a leader crashed with entries that were not committed",
    CrashedBeforeSync "crashed-before-sync" "a node crashed with entries that its disk did not have yet",
    TornTailRecovered "torn-tail-recovered" "a node found a torn write when it restarted",
    RewrittenLogRecovered "rewritten-log-recovered" "a node restarted from a log file that it had rewritten",
    RewriteCutShort "rewrite-cut-short" "a node rewrote its log file and crashed before the old part was durably discarded",
    RestartedWithTail "restarted-with-tail" "a node started with entries on its disk that no node had committed",
    StaleNodeRejoined "stale-node-rejoined" "a node restarted two or more terms behind",
    MassRestart "mass-restart" "a majority of the nodes restarted within one second",
    WholeClusterDown "whole-cluster-down" "all nodes were down at once",
    QuorumLost "quorum-lost" "too few of the voters were up for a majority",
    QuorumRegained "quorum-regained" "enough of the voters were up again",
    LeaderPaused "leader-paused" "a leader was paused",
    PausedLeaderSuperseded "paused-leader-superseded" "a leader resumed after a pause in which another was elected",
    // Partitions.
    LeaderIsolated "leader-isolated" "a leader was cut off from a majority of the voters and not deposed yet",
    LeaderReachesOne "leader-reaches-one" "a leader of four or more voters had exactly one other left to reach",
    LeaderMute "leader-mute" "a leader could hear a majority of the voters but could not send to a majority",
    LeaderDeaf "leader-deaf" "a leader could send to a majority of the voters but could not hear a majority",
    PartialPartition "partial-partition" "two nodes were cut off from each other and both reached a third",
    ElectedUnderPartition "elected-under-partition" "a node became leader while links between nodes were cut",
    // Snapshots.
    SnapshotBeingSent "snapshot-being-sent" "the first chunk of a leader's snapshot arrived",
    SnapshotInstalled "snapshot-installed" "a node installed a leader's snapshot",
    SnapshotDuringLeaderChange "snapshot-during-leader-change" "a leader was elected while a node was receiving the snapshot of an earlier one",
    SnapshotCutShort "snapshot-cut-short" "a node crashed while it was receiving a snapshot",
    SnapshotUnderPartition "snapshot-under-partition" "a node installed a snapshot while links between nodes were cut",
    SnapshotReplacedTail "snapshot-replaced-tail" "a node installed a snapshot over entries that it had not known to be committed",
    // Membership.
    JointConfiguration "joint-configuration" "a node entered a joint configuration",
    ConfigurationRolledBack "configuration-rolled-back" "a node went back to an earlier configuration, as the later one's entry was removed",
    JointUnderPartition "joint-under-partition" "a leader under a joint configuration was cut off from some of its voters",
    JointLeaderCrashed "joint-leader-crashed" "a leader crashed under a joint configuration",
    JointInherited "joint-inherited" "a node became leader under a joint configuration that an earlier leader had begun",
    LearnerPromoted "learner-promoted" "a learner became a voter",
    VoterDemoted "voter-demoted" "a voter became a learner",
    NodeReturned "node-returned" "a node that had been removed became a member again",
    LeaderRemovedItself "leader-removed-itself" "a leader stepped down because its configuration excludes it",
    ChangeRefused "change-refused" "a membership change was refused",
    // Reads, leases, clients.
    LeaseHeld "lease-held" "a leader acquired a lease",
    LeaseDropped "lease-dropped" "a leader gave up its lease while it led",
    LeaseHalfSpent "lease-half-spent" "half of a leader's lease had passed without renewal",
    LeaseAcrossPause "lease-held-across-pause" "a leader resumed after a pause within the lease that it held before",
    LeaseRanOutInPause "lease-ran-out-in-pause" "a leader resumed after a pause that outlasted its lease",
    ReadForwarded "read-forwarded" "a node forwarded a client's read to the leader",
    ReadRefused "read-refused" "a client's read was refused",
    StaleLeaderRefusedRead "stale-leader-refused-read" "a leader refused a read while a leader of a later term existed",
    CommandRepeated "command-repeated" "a command was recognised as a duplicate",
    StaleCommand "stale-command" "a command arrived after its session had moved on",
    OutcomeUnknown "outcome-unknown" "a client gave up: an operation's outcome is unknown",
}

/// A situation that a system declares: something that should happen sometimes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sometimes {
    /// The name used in scenarios and reports, in kebab-case.
    pub name: &'static str,
    /// A one-line description of when the situation is reached.
    pub about: &'static str,
}

/// The situations declared by this program's systems, in registration order. Runs read it without a lock.
static DECLARED: [OnceLock<Sometimes>; SITUATIONS_MAX - Situation::ALL.len()] = [const { OnceLock::new() }; _];

/// The maximum number of situations in a program.
pub const SITUATIONS_MAX: usize = 128;

impl Situation {
    /// Registers a situation unless its name is already known. Systems that declare the same name share one situation.
    ///
    /// # Panics
    /// Panics if the program would have more than [`SITUATIONS_MAX`] situations.
    pub(crate) fn declare(sometimes: Sometimes) -> Self {
        Self::try_declare(sometimes).unwrap_or_else(|| {
            panic!(
                "a program has at most {SITUATIONS_MAX} situations, and `{}` is one more",
                sometimes.name
            )
        })
    }

    /// Returns the situation of this name, which is added if it is new. Returns `None` if the table is full.
    fn try_declare(sometimes: Sometimes) -> Option<Self> {
        if let Some(known) = Self::from_name(sometimes.name) {
            return Some(known);
        }
        // Another thread may take the free slot first, for this name or another.
        let has_it = |slot: &OnceLock<Sometimes>| slot.get_or_init(|| sometimes).name == sometimes.name;
        let place = DECLARED.iter().position(has_it)?;
        Some(Self((Self::ALL.len() + place) as u8))
    }

    /// Returns the situation that counts an effect of the disk model. Every system has these, but a report lists them
    /// only once they are reached, since most scenarios leave the model off. A system whose own situations leave no
    /// room goes without.
    pub(crate) fn of_disk(effect: simulator::DiskEffect) -> Option<Self> {
        let name = effect.name();
        let about = effect.about();
        Self::try_declare(Sometimes { name, about })
    }

    fn declared(self) -> Option<&'static Sometimes> {
        DECLARED.get(self.index().checked_sub(Self::ALL.len())?)?.get()
    }

    /// Returns the index among all situations.
    #[doc(hidden)]
    pub fn index(self) -> usize {
        self.0.into()
    }

    /// Returns this situation's bit in a set of situations.
    #[doc(hidden)]
    pub fn bit(self) -> u128 {
        1 << self.0
    }

    /// Returns all built-in and declared situations, in report order.
    pub fn all() -> impl Iterator<Item = Self> {
        let declared = DECLARED.iter().map_while(OnceLock::get).count();
        (0..Self::ALL.len() + declared).map(|place| Self(place as u8))
    }

    /// Returns the name used in scenarios and reports.
    pub fn name(self) -> &'static str {
        let named = Self::NAMES.get(self.index()).copied();
        named.or_else(|| Some(self.declared()?.name)).unwrap_or("?")
    }

    /// Returns a one-line description of when the situation is reached.
    pub fn about(self) -> &'static str {
        let told = Self::ABOUT.get(self.index()).copied();
        told.or_else(|| Some(self.declared()?.about)).unwrap_or("?")
    }

    /// Returns the situations that can be detected for any system, without observations from its nodes.
    pub fn of_the_world() -> impl Iterator<Item = Self> {
        [
            Self::MassRestart,
            Self::WholeClusterDown,
            Self::QuorumLost,
            Self::QuorumRegained,
            Self::PartialPartition,
            Self::OutcomeUnknown,
        ]
        .into_iter()
    }

    /// Looks up a situation by name.
    pub fn from_name(name: &str) -> Option<Self> {
        // Nodes report their declared situations by name during a run, so those are searched first.
        let mut declared = DECLARED.iter().map_while(OnceLock::get);
        let place = match declared.position(|known| known.name == name) {
            Some(place) => Self::ALL.len() + place,
            None => Self::NAMES.iter().position(|known| *known == name)?,
        };
        Some(Self(place as u8))
    }
}

impl fmt::Debug for Situation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
