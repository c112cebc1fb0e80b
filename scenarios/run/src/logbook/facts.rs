//! What a node says to other nodes and to clients: the calls of a [`Logbook`] that report [`Fact`]s.
//!
//! Each group of calls is optional, and the properties that need it accuse no node without it. Return their names from
//! [`System::log_properties`](crate::system::System::log_properties).

use super::{Logbook, Note};
use checker::properties::{Fact, ProposalOutcome};
use simulator::{Duration, LocalTime, NodeId};

impl Logbook {
    /// Records that an acknowledgement of the log up to `index` leaves for `leader`, in a message of `term`.
    ///
    /// Report every one that a leader may count toward a commit, including those of heartbeats and snapshots, after the
    /// [`durable`](Self::durable) that lets it leave. The properties `acknowledged-durable` and
    /// `committed-acknowledged` check them, and so does `fit-after-loss` if votes are reported too.
    pub fn acknowledged(&mut self, leader: NodeId, term: u64, index: u64) {
        let leader = leader.0.into();
        self.state(Fact::Acknowledged { leader, term, index });
    }

    /// Records that the [appended](Self::appended) entry at `index` holds a client's proposal. The node chooses the
    /// number `proposal`, and uses it for no other attempt until it restarts.
    pub fn proposed(&mut self, proposal: u64, index: u64) {
        self.state(Fact::Proposed { proposal, index });
    }

    /// Records what the node tells the client of a [proposal](Self::proposed), after the commit that it may rest on.
    /// The property `proposal-outcome` checks that this is true.
    pub fn answered(&mut self, proposal: u64, outcome: ProposalOutcome) {
        self.state(Fact::Answered { proposal, outcome });
    }

    /// Records that the node has heard from the leader of `term` at `now`, and that the leader's lease relies on it not
    /// to vote for as long as the promise `lasts`. With ticks, that is one tick less than the shortest timeout.
    ///
    /// The property `lease-promise` checks this against [`voted`](Self::voted) and the leases that leaders report.
    pub fn promised(&mut self, term: u64, now: LocalTime, lasts: Duration) {
        let clock = now.0;
        let lasts = lasts.0;
        self.state(Fact::Promised { term, clock, lasts });
    }

    /// Records that a node that makes [promises](Self::promised) votes in `term` at `now`, for itself or for another.
    pub fn voted(&mut self, term: u64, now: LocalTime) {
        self.state(Fact::Voted { term, clock: now.0 });
    }

    fn state(&mut self, fact: Fact) {
        self.notes.push(Note::Fact(fact));
    }
}
