//! Parts for putting a consensus library under test. `squall::kit` says how they fit together.

mod defaults;
mod durable;
mod journal;
mod memory;
#[doc(hidden)]
pub mod provided;
mod service;
mod settings;
#[cfg(test)]
mod tests;

pub use crate::encoding::{decode, encode, encode_into, require};
#[doc(inline)]
pub use crate::{__kit_defaults as defaults, __kit_settings as settings};
pub use defaults::{assume_peers, can_lose, scenarios_with_peers};
pub use durable::DurableLog;
pub use journal::Journal;
pub use memory::{Acknowledgement, Change, HardState, MemoryLog, Storable, Vote};
pub use service::{Request, Response, Service, State};
pub use settings::SNAPSHOT_EVERY;
pub use simulator::trace::events::LogMark;

use crate::system::Cluster;
use simulator::{Context, Duration, Process};
use squall_scenario::scenario::SettingValue;

crate::planted_bugs! {
    /// A usual mistake of a driver, which the kit's parts make when `--bug` names it. A system lists those of the parts
    /// that it uses, with `bugs` in [`defaults!`]. One that no sweep finds shows a gap in the scenarios.
    ///
    /// [`Journal`] makes the first two, [`DurableLog`] the first six, and [`Service`] the last four.
    #[non_exhaustive]
    pub enum Mistake {
        SentBeforeSync = "sent-before-sync", "messages are sent before the state they depend on is durable", breaks "committed-durable";
        SyncFailureIgnored = "sync-failure-ignored", "a sync that fails counts as done", breaks "committed-immutable";
        TermForgotten = "term-forgotten", "term and vote are not written", breaks "monotonic-term";
        VoteForgotten = "vote-forgotten", "the term is written and the vote is not", breaks "one-durable-vote";
        OwnEntriesForgotten = "own-entries-forgotten", "a leader sends its entries and does not write them", breaks "committed-immutable";
        SnapshotNotWritten = "snapshot-not-written", "a leader's snapshot is installed and not written", breaks "committed-immutable";
        AnsweredBeforeCommit = "answered-before-commit", "a write is answered when it is proposed", breaks "linearizable";
        ReadOnLeadersWord = "read-on-leaders-word", "a read is served without asking a quorum", breaks "linearizable";
        ReadBeforeApplied = "read-before-applied", "a read is served before its read index is applied", breaks "linearizable";
        SnapshotWithoutSessions = "snapshot-without-sessions", "a snapshot has the values but not the client sessions", breaks "linearizable";
    }
}

/// What the kit's parts, and most libraries, need to know of a run. It can serve as a [`Process::Config`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The number of founding members, which are the nodes from `n0` on.
    pub founders: u16,
    /// The scenario's interval between heartbeats.
    pub heartbeat: Duration,
    /// The scenario's shortest election timeout.
    pub election_min: Duration,
    /// The scenario's longest election timeout.
    pub election_max: Duration,
    /// The setting [`SNAPSHOT_EVERY`], or 0 if the system does not declare it.
    pub snapshot_every: u64,
    /// The mistake that the parts make in this run.
    pub mistake: Option<Mistake>,
}

impl Options {
    /// Reads the options, in [`System::boot`](crate::system::System::boot).
    pub fn of(cluster: &Cluster<'_>) -> Self {
        let times = &cluster.scenario.cluster;
        // A setting may differ between nodes. If `cluster` names no node, take that of the first.
        let node = cluster.node.map_or(0, |node| node.0);
        Self {
            founders: cluster.founders(),
            heartbeat: Duration(times.heartbeat_ns),
            election_min: Duration(times.election.min_ns),
            election_max: Duration(times.election.max_ns),
            snapshot_every: match cluster.scenario.setting_of(node, SNAPSHOT_EVERY.name) {
                Some(SettingValue::Number(entries)) => entries,
                _ => 0,
            },
            mistake: Mistake::of(cluster),
        }
    }

    /// Draws an election timeout from the node's random stream.
    pub fn draw_election_timeout<P: Process>(&self, ctx: &mut Context<'_, P>) -> Duration {
        Duration(self.election_min.0 + ctx.random() % (self.election_max.0 - self.election_min.0 + 1))
    }
}
