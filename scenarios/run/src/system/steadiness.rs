//! What a system promises for as long as nothing goes wrong.

use simulator::Duration;

/// The promises that `expect.steady` holds a system to. The default promises nothing.
///
/// Recovery only asks that a cluster serves in the end, so it passes one that never sends a heartbeat, sends each
/// message only when it retransmits, or refuses all that its operator asks.
///
/// ```
/// # extern crate squall_run as squall;
/// use squall::system::Steadiness;
///
/// let promised = Steadiness::default().keep_leader().answer_within(4);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Steadiness {
    pub(crate) keeps_leader: bool,
    pub(crate) round_trips: Option<u32>,
    pub(crate) transfers: bool,
    pub(crate) changes_members: bool,
    pub(crate) syncs_for: Option<Duration>,
    pub(crate) sends_for: Option<Duration>,
}

impl Steadiness {
    /// Promises that the leader stays the leader, even while the clients are idle.
    #[must_use]
    pub fn keep_leader(mut self) -> Self {
        self.keeps_leader = true;
        self
    }

    /// Promises that a node answers or refuses each request within this many round trips, so without waiting for a
    /// timer. A round trip is twice the longest `network.latency` and the longest `disk.sync`. The way back to the
    /// client is allowed on top, and one sync for each client, since their writes may queue.
    #[must_use]
    pub fn answer_within(mut self, round_trips: u32) -> Self {
        self.round_trips = Some(round_trips);
        self
    }

    /// Promises that a settled leader steps down within the longest election timeout, if the operator asks it to hand
    /// over to another voter. A leader is settled if that long has passed since its election and the last command.
    #[must_use]
    pub fn transfer_on_command(mut self) -> Self {
        self.transfers = true;
        self
    }

    /// Promises that a [settled](Self::transfer_on_command) leader answers a change of members with
    /// [`Reply::Done`](crate::operation::Reply::Done) within the longest election timeout, unless it steps down.
    #[must_use]
    pub fn change_members_on_command(mut self) -> Self {
        self.changes_members = true;
        self
    }

    /// Promises that no disk is synced any more once the clients have been idle for this long.
    #[must_use]
    pub fn stop_syncing_after(mut self, idle: Duration) -> Self {
        self.syncs_for = Some(idle);
        self
    }

    /// Promises that no message travels between nodes any more once the clients have been idle for this long.
    #[must_use]
    pub fn stop_sending_after(mut self, idle: Duration) -> Self {
        self.sends_for = Some(idle);
        self
    }
}
