//! What a system promises for as long as nothing goes wrong.

/// The promises that `expect.steady` holds a system to. The default promises nothing.
///
/// Recovery only asks that a cluster serves in the end, so it passes one that never sends a heartbeat, or sends each
/// message only when it retransmits.
///
/// ```
/// # extern crate squall_engine as squall;
/// use squall::system::Steadiness;
///
/// let promised = Steadiness::default().keep_leader().answer_within(4);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Steadiness {
    pub(crate) keeps_leader: bool,
    pub(crate) round_trips: Option<u32>,
}

impl Steadiness {
    /// Promises that the leader stays the leader, even while the clients are idle.
    #[must_use]
    pub fn keep_leader(self) -> Self {
        let keeps_leader = true;
        Self { keeps_leader, ..self }
    }

    /// Promises that a node answers or refuses each request within this many round trips, so without waiting for a
    /// timer. A round trip is twice the longest `network.latency` and the longest `disk.sync`. The way back to the
    /// client is allowed on top, and one sync for each client, since their writes may queue.
    #[must_use]
    pub fn answer_within(self, round_trips: u32) -> Self {
        let round_trips = Some(round_trips);
        Self { round_trips, ..self }
    }
}
