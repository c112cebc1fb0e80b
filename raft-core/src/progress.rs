//! A leader's state for one follower (paper, figure 2: `nextIndex` and `matchIndex`), including flow control and
//! heartbeat timing. `paced` has what differs if replication is paced.

mod paced;

use crate::bugs::Planted;
use crate::config::Config;
use crate::options::Options;
use crate::pacing::Pacer;
use crate::state_hash::ago;
use crate::types::{EntryId, Index, NodeId, Snapshot, Time};
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use core::hash::{Hash, Hasher};
use core::hint::cold_path;

/// How a leader brings a follower up to date.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
#[cfg_attr(feature = "serde", serde(rename_all = "kebab-case"))]
pub enum ProgressState {
    /// The leader does not know where the logs agree. It sends one message with entries at a time.
    Probe {
        /// Whether a probe is awaiting its reply.
        sent: bool,
    },
    /// The logs agree up to `next_index - 1`, or will once the messages in flight arrive. The leader sends without
    /// waiting for answers.
    Replicate,
    /// The leader has compacted entries that the follower needs, and sends a snapshot.
    Snapshot {
        /// The last entry that the snapshot covers.
        last: EntryId,
        /// The length of the prefix that the follower has acknowledged, in bytes.
        received: u64,
        /// The length of the prefix sent so far, in bytes.
        sent: u64,
    },
}

/// The limits on in-flight data for one follower.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    pub(crate) messages: usize,
    pub(crate) bytes: usize,
}

/// A leader's view of one follower. Invariant: `match_index < next_index`, and entries are in flight only in the state
/// [`ProgressState::Replicate`].
#[derive(Clone, Debug)]
pub struct Progress {
    /// The id of the follower.
    pub id: NodeId,
    session: u64,
    match_index: Index,
    next_index: Index,
    state: ProgressState,
    /// The snapshot that the follower is receiving.
    snapshot: Option<Arc<Snapshot>>,
    /// Whether the leader has stopped keeping the entries after that snapshot, because the follower was silent.
    is_snapshot_outdated: bool,
    /// The follower may have forgotten its promises, so its acknowledgements do not count. This lasts for the rest of
    /// the session, since older acknowledgements may still arrive.
    pub(crate) amnesia: bool,
    /// The last index and size in bytes of each unacknowledged message with entries, oldest first.
    inflight: VecDeque<(Index, usize)>,
    inflight_bytes: usize,
    /// The latest round of heartbeats that the follower has answered.
    pub(crate) round: u64,
    /// When the follower last answered, or else when the session began.
    pub(crate) heard: Time,
    /// When the leader sent its last message to the follower.
    pub(crate) sent_at: Time,
    /// The number of heartbeats sent since the follower last answered.
    unanswered: u32,
    /// How many heartbeat intervals have passed without progress while something was in flight.
    stalled: u8,
    /// The ticks in a row at which the follower lacked entries, and had come no closer to having them. Unlike
    /// `stalled`, it goes on counting when something is sent again. It is only counted with check-quorum.
    pub(crate) ticks_behind: u64,
    /// Whether the follower has not answered since the leader began to send a snapshot, or last went back in it.
    pub(crate) is_silent: bool,
    /// The highest commit index that the follower can have taken from a request. Only kept if commits are announced.
    pub(crate) commit_told: Index,
    /// The measure of the follower's link, if replication is paced.
    pub(crate) pacer: Option<Box<Pacer>>,
    /// Whether the last heartbeat to a paced follower that had stalled asked for the entries in flight.
    has_asked: bool,
    planted: Planted,
}

impl Progress {
    /// The number of heartbeat intervals without progress after which in-flight messages are considered lost. With
    /// [`Options::pace_replication`], a reply has to show the loss.
    pub const MAX_STALLED: u8 = 3;

    /// Creates the state for a new session, which starts by probing at `next_index` (paper, section 5.3).
    pub(crate) fn new(id: NodeId, session: u64, next_index: Index, now: Time, planted: Planted) -> Self {
        assert!(next_index > 0, "the first entry has index 1");
        Self {
            id,
            session,
            match_index: 0,
            next_index,
            state: ProgressState::Probe { sent: false },
            snapshot: None,
            is_snapshot_outdated: false,
            amnesia: false,
            inflight: VecDeque::new(),
            inflight_bytes: 0,
            round: 0,
            heard: now,
            sent_at: now,
            unanswered: 0,
            stalled: 0,
            ticks_behind: 0,
            is_silent: false,
            commit_told: 0,
            pacer: None,
            has_asked: false,
            planted,
        }
    }

    /// Returns the number of the replication session. A leader starts a new session when a node joins, even if it was a
    /// member before, and when a node has lost its disk. Replies carry their session, and replies from earlier sessions
    /// are ignored.
    #[must_use]
    pub fn session(&self) -> u64 {
        self.session
    }

    /// The last entry up to which the follower's log is known to agree with the leader's, and to be durable. Never
    /// decreases within a session.
    #[must_use]
    pub fn match_index(&self) -> Index {
        self.match_index
    }

    /// Like [`match_index`](Self::match_index), but 0 for a follower whose acknowledgements do not count.
    pub(crate) fn vouched_for(&self) -> Index {
        if self.amnesia { 0 } else { self.match_index }
    }

    /// The first entry that the next message will hold.
    #[must_use]
    pub fn next_index(&self) -> Index {
        self.next_index
    }

    /// Returns the current replication mode.
    #[must_use]
    pub fn state(&self) -> ProgressState {
        self.state
    }

    /// Returns the number of in-flight messages with entries, and the size of those entries in bytes.
    #[must_use]
    pub fn in_flight(&self) -> (usize, usize) {
        (self.inflight.len(), self.inflight_bytes)
    }

    /// Whether a message with entries may be sent now, when the log ends at `last_index`. One message may exceed the
    /// window in bytes.
    pub(crate) fn may_send(&self, last_index: Index, window: Window) -> bool {
        let is_open = match self.state {
            ProgressState::Probe { sent } => !sent,
            ProgressState::Replicate => {
                self.inflight.len() < window.messages && self.inflight_bytes < window.bytes.max(1)
            }
            ProgressState::Snapshot { .. } => false,
        };
        is_open && self.next_index <= last_index && self.has_room(window.messages)
    }

    /// Records that a message was sent with `bytes` bytes of entries, up to `last_sent`.
    pub(crate) fn sent(&mut self, last_sent: Index, bytes: usize) {
        match &mut self.state {
            ProgressState::Probe { sent } => *sent = true,
            ProgressState::Replicate => {
                self.inflight.push_back((last_sent, bytes));
                self.inflight_bytes += bytes;
                self.next_index = last_sent + 1;
            }
            ProgressState::Snapshot { .. } => unreachable!("no entries are sent while a snapshot is"),
        }
    }

    /// Records that the follower has answered a request of this session.
    pub(crate) fn answered(&mut self, now: Time) {
        self.heard = now;
        self.is_silent = false;
        mutate!(self, BackoffNotCleared, self.unanswered = 0 => ());
    }

    /// Records that the follower has the leader's log up to `match_index`. Returns whether the match index advanced.
    #[inline(always)]
    pub(crate) fn accepted(&mut self, match_index: Index) -> bool {
        let progressed = match_index > self.match_index;
        self.match_index = mutate!(self, MatchRegress, self.match_index.max(match_index) => match_index);
        match self.state {
            // This answers a request from before the probe. Rejections of such requests may follow, and would each
            // count as a new loss if the probing ended now.
            ProgressState::Probe { sent: true } if match_index < self.next_index && self.is_still_on_its_way() => {}
            // A reply to a heartbeat, which starts from `match_index`, says nothing about the entries before
            // `next_index`. But it shows that the follower is alive, so probe again.
            ProgressState::Probe { .. } if match_index + 1 < self.next_index => {
                self.state = ProgressState::Probe { sent: false };
                self.forget_paced();
            }
            ProgressState::Probe { .. } => self.enter(ProgressState::Replicate),
            ProgressState::Replicate => {
                while let Some((_, bytes)) = self.inflight.pop_front_if(|(last, _)| *last <= match_index) {
                    self.inflight_bytes -= bytes;
                }
            }
            ProgressState::Snapshot { last, .. } => {
                if mutate!(self, SnapshotAckLost, match_index >= last.index => false) {
                    self.enter(ProgressState::Replicate);
                }
            }
        }
        self.next_index = self.next_index.max(self.match_index + 1);
        if progressed {
            self.stalled = 0;
            self.ticks_behind = 0;
        }
        progressed
    }

    /// Records that the follower rejected the entries after `prev_index`, and that the logs agree at most up to
    /// `bound`. A rejection is stale, and ignored, if the entries have since been acknowledged or the leader is already
    /// probing further back.
    pub(crate) fn rejected(&mut self, prev_index: Index, bound: Index) {
        let is_stale = match self.state {
            ProgressState::Probe { .. } => prev_index <= self.match_index || prev_index >= self.next_index,
            ProgressState::Replicate => prev_index <= self.match_index,
            ProgressState::Snapshot { .. } => true,
        };
        mutate!(self, NoProbeFallback, () => if self.state == ProgressState::Replicate { return });
        if mutate!(self, StaleNackRewinds, !is_stale => true) {
            // The search for where the logs agree has come a step closer. Any other rejection only shows a loss.
            if matches!(self.state, ProgressState::Probe { .. }) {
                self.ticks_behind = 0;
            }
            let last = mutate!(self, NackHintLastIndex, bound.min(prev_index.saturating_sub(1)) => bound);
            self.probe_from(last + 1);
        }
    }

    /// Starts sending `snapshot`, unless the follower is already receiving one.
    pub(crate) fn start_snapshot(&mut self, snapshot: &Arc<Snapshot>) {
        if self.snapshot.is_none() {
            self.enter(ProgressState::Snapshot {
                last: snapshot.last,
                received: 0,
                sent: 0,
            });
            self.snapshot = Some(Arc::clone(snapshot));
            self.is_silent = true;
        }
    }

    /// Abandons any snapshot transfer, which the follower no longer needs, and goes back to sending entries.
    #[inline]
    pub(crate) fn leave_snapshot(&mut self) {
        if matches!(self.state, ProgressState::Snapshot { .. }) {
            cold_path();
            mutate!(self, SnapshotAckLost, self.probe_from(self.match_index + 1) => ());
        }
    }

    /// Records that a silent follower should get the snapshot that ends at `latest`, and not an earlier one.
    pub(crate) fn outdate_snapshot(&mut self, latest: Index) {
        if matches!(self.state, ProgressState::Snapshot { last, .. } if last.index < latest) {
            self.is_snapshot_outdated = true;
            self.is_silent = true;
        }
    }

    /// Gives up the transfer of an outdated snapshot, once the follower has answered. Starting again sooner would send
    /// it a window of each new snapshot, and those may be what delays its answer.
    pub(crate) fn abandon_outdated_snapshot(&mut self) {
        if self.is_snapshot_outdated && !self.is_silent {
            self.probe_from(self.next_index);
        }
    }

    /// The snapshot that the follower is receiving.
    pub(crate) fn snapshot(&self) -> Option<&Arc<Snapshot>> {
        self.snapshot.as_ref()
    }

    /// Records that the first `bytes` bytes of the snapshot were sent.
    pub(crate) fn snapshot_sent(&mut self, bytes: u64) {
        if let ProgressState::Snapshot { sent, .. } = &mut self.state {
            *sent = bytes;
        }
    }

    /// Records that the follower has the first `bytes` bytes of the snapshot that ends at `of`. If that is less than
    /// before, the follower has crashed or the reply is late. Either way, the leader resends the rest.
    pub(crate) fn snapshot_received(&mut self, of: EntryId, bytes: u64, options: Options) {
        if let ProgressState::Snapshot { last, received, sent } = &mut self.state
            && *last == of
            && bytes != *received
        {
            if bytes > *received {
                *sent = bytes.max(*sent);
                self.ticks_behind = 0;
            } else if !options.resend_chunks_sparingly && !options.pace_replication {
                // If the reply was only late, each of these chunks may cause another late one. A sparing leader
                // leaves it to `tick` to notice that the transfer has stopped.
                *sent = bytes;
            }
            *received = bytes;
            self.stalled = 0;
        }
    }

    /// Records that a heartbeat was sent.
    pub(crate) fn heartbeat_sent(&mut self) {
        self.unanswered = self.unanswered.saturating_add(1);
    }

    /// Handles the end of a heartbeat interval. Anything that has been in flight for too long will be resent.
    pub(crate) fn tick(&mut self, now: Time, options: Options) {
        let is_waiting = !self.inflight.is_empty() || matches!(self.state, ProgressState::Snapshot { .. });
        self.stalled = if is_waiting { self.stalled + 1 } else { 0 };
        if self.pacer.is_some() {
            return self.tick_paced(now);
        }
        if self.stalled < Self::MAX_STALLED {
            return;
        }
        self.stalled = 0;
        match &mut self.state {
            // It may be dead. Heartbeats go on, and the first tick after it answers one sends the chunks again.
            ProgressState::Snapshot { .. } if options.resend_chunks_sparingly && self.is_silent => {
                self.stalled = Self::MAX_STALLED - 1;
            }
            ProgressState::Snapshot { received, sent, .. } => {
                *sent = *received;
                self.is_silent = true;
            }
            _ => self.probe_from(self.match_index + 1),
        }
    }

    /// Counts a tick of a leader whose log ends at `last_index`.
    pub(crate) fn count_tick_behind(&mut self, last_index: Index) {
        let is_behind = self.match_index < last_index;
        self.ticks_behind = if is_behind { self.ticks_behind + 1 } else { 0 };
    }

    /// When the next heartbeat is due: `interval` after the last message. While the follower does not answer, the pause
    /// doubles with each heartbeat, up to `max_interval`.
    pub(crate) fn heartbeat_due(&self, interval: u64, max_interval: u64) -> Time {
        let doublings = self.unanswered.saturating_sub(1).min(16);
        let pause = interval.saturating_mul(1 << doublings);
        let bounded = pause.min(max_interval.max(interval));
        self.sent_at
            .after(mutate!(self, HeartbeatBackoffUncapped, bounded => pause))
    }

    /// See `state_hash`. Rounds matter only if the leader `confirms` reads or a lease with them, and unanswered
    /// heartbeats only if heartbeats back off.
    pub(crate) fn distinguish<H: Hasher>(&self, config: &Config, now: Time, confirms: bool, state: &mut H) {
        let Self {
            id,
            session,
            match_index,
            next_index,
            state: mode,
            snapshot,
            is_snapshot_outdated,
            amnesia,
            inflight,
            inflight_bytes,
            round,
            heard,
            sent_at,
            unanswered,
            stalled,
            ticks_behind,
            is_silent,
            // The leader knows whether its options use this, and `is_silent` otherwise.
            commit_told: _,
            pacer,
            has_asked,
            planted: _,
        } = self;
        if *is_snapshot_outdated {
            is_silent.hash(state);
        }
        if let Some(pacer) = pacer {
            pacer.distinguish(now, state);
            has_asked.hash(state);
        }
        (id, session, match_index, next_index, mode).hash(state);
        (snapshot, amnesia, inflight, inflight_bytes, stalled, ticks_behind).hash(state);
        if confirms {
            round.hash(state);
        }
        if config.check_quorum || config.quiesce_after.is_some() {
            ago(now, *heard).hash(state);
        }
        if config.max_heartbeat_interval() > config.heartbeat_interval {
            (unanswered, ago(now, *sent_at)).hash(state);
        }
    }

    fn probe_from(&mut self, next_index: Index) {
        self.enter(ProgressState::Probe { sent: false });
        self.next_index = mutate!(self, StaleNackRewinds, next_index.max(self.match_index + 1) => next_index);
    }

    /// Changes state, which always clears the record of in-flight messages.
    fn enter(&mut self, state: ProgressState) {
        self.state = state;
        self.snapshot = None;
        self.is_snapshot_outdated = false;
        self.inflight.clear();
        mutate!(self, InflightLeak, self.inflight_bytes = 0 => ());
        self.stalled = 0;
        self.forget_paced();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Window = Window {
        messages: 2,
        bytes: 100,
    };

    fn probing(next_index: Index) -> Progress {
        Progress::new(NodeId(2), 1, next_index, Time(0), Planted::default())
    }

    #[test]
    fn a_probe_is_one_message_at_a_time() {
        let mut peer = probing(5);
        assert!(peer.may_send(7, WINDOW));
        peer.sent(7, 1);
        assert!(!peer.may_send(7, WINDOW));
        assert_eq!(peer.next_index, 5, "a probe does not move on before it is answered");
    }

    #[test]
    fn an_accepted_probe_opens_the_window_in_messages_and_bytes() {
        let mut peer = probing(5);
        peer.sent(7, 1);
        assert!(peer.accepted(7));
        assert_eq!(
            (peer.state, peer.match_index, peer.next_index),
            (ProgressState::Replicate, 7, 8)
        );
        peer.sent(8, 10);
        peer.sent(9, 10);
        assert!(!peer.may_send(10, WINDOW), "two messages fill a window of two");
        peer.accepted(9);
        assert!(peer.may_send(10, WINDOW), "an acknowledgement covers all before it");
        peer.sent(10, 100);
        assert!(!peer.may_send(11, WINDOW), "100 bytes fill a window of 100");
        peer.rejected(10, 9);
        assert_eq!(peer.in_flight(), (0, 0), "a change of state forgets what was in flight");
    }

    #[test]
    fn an_answered_heartbeat_does_not_end_probing() {
        let mut peer = probing(5);
        peer.sent(7, 1);
        assert!(!peer.accepted(0));
        assert_eq!(peer.state, ProgressState::Probe { sent: false });
    }

    #[test]
    fn stale_refusals_change_nothing() {
        let mut peer = probing(5);
        peer.rejected(9, 2);
        assert_eq!(peer.next_index, 5, "not the probe that is in flight");
        peer.accepted(6);
        peer.rejected(4, 1);
        assert_eq!(
            (peer.state, peer.next_index),
            (ProgressState::Replicate, 7),
            "acknowledged meanwhile"
        );
    }

    #[test]
    fn a_refusal_backs_up_but_never_below_what_is_acknowledged() {
        let mut peer = probing(9);
        peer.rejected(8, 20);
        assert_eq!(peer.next_index, 8, "every refusal backs up by one at least");
        peer.accepted(7);
        peer.sent(12, 1);
        peer.rejected(12, 3);
        assert_eq!((peer.state, peer.next_index), (ProgressState::Probe { sent: false }, 8));
    }

    #[test]
    fn unanswered_entries_are_sent_again() {
        let mut peer = probing(1);
        peer.accepted(0);
        assert_eq!(peer.state, ProgressState::Replicate);
        peer.sent(3, 1);
        for _ in 0..Progress::MAX_STALLED {
            peer.tick(Time(0), Options::none());
        }
        assert_eq!((peer.state, peer.next_index), (ProgressState::Probe { sent: false }, 1));
    }

    #[test]
    fn progress_shows_that_nothing_is_lost() {
        let mut peer = probing(1);
        peer.accepted(0);
        for last in 1..=4 {
            peer.sent(last, 10);
            peer.tick(Time(0), Options::none());
            peer.tick(Time(0), Options::none());
            peer.accepted(last);
            assert_eq!((peer.state, peer.in_flight()), (ProgressState::Replicate, (0, 0)));
        }
    }

    #[test]
    fn a_receiver_that_has_less_than_before_gets_the_rest_again_at_once() {
        let last = EntryId { term: 1, index: 9 };
        let mut peer = probing(3);
        peer.state = ProgressState::Snapshot {
            last,
            received: 200,
            sent: 400,
        };
        peer.snapshot_received(last, 100, Options::none());
        let (received, sent) = (100, 100);
        assert_eq!(peer.state, ProgressState::Snapshot { last, received, sent });
        peer.snapshot_received(last, 300, Options::none());
        let (received, sent) = (300, 300);
        assert_eq!(peer.state, ProgressState::Snapshot { last, received, sent });
    }

    #[test]
    fn a_sparing_leader_sends_chunks_again_only_when_the_transfer_has_stopped() {
        let (options, last) = (Options::recommended(), EntryId { term: 1, index: 9 });
        let state = |received, sent| ProgressState::Snapshot { last, received, sent };
        let mut peer = probing(3);
        peer.state = state(200, 400);
        peer.snapshot_received(last, 100, options);
        assert_eq!(peer.state, state(100, 400));
        for _ in 0..Progress::MAX_STALLED {
            peer.tick(Time(0), options);
        }
        assert_eq!(peer.state, state(100, 100));
    }

    #[test]
    fn a_snapshot_resumes_where_it_got_stuck_and_ends_with_an_acknowledgement() {
        let last = EntryId { term: 1, index: 9 };
        let mut peer = probing(3);
        let configuration = crate::Configuration::default();
        peer.start_snapshot(&Arc::new(Snapshot {
            last,
            configuration,
            data: [].as_slice().into(),
        }));
        peer.state = ProgressState::Snapshot {
            last,
            received: 0,
            sent: 300,
        };
        peer.snapshot_received(last, 100, Options::none());
        peer.snapshot_received(EntryId { term: 1, index: 8 }, 200, Options::none());
        for _ in 0..Progress::MAX_STALLED {
            peer.tick(Time(0), Options::none());
        }
        assert_eq!(
            peer.state,
            ProgressState::Snapshot {
                last,
                received: 100,
                sent: 100
            }
        );
        peer.accepted(4);
        assert!(
            matches!(peer.state, ProgressState::Snapshot { .. }),
            "an old acknowledgement"
        );
        peer.accepted(9);
        assert_eq!((peer.state, peer.next_index), (ProgressState::Replicate, 10));
    }

    #[test]
    fn a_follower_that_needs_no_snapshot_any_more_gets_entries_again() {
        let last = EntryId { term: 1, index: 9 };
        let mut peer = probing(3);
        peer.start_snapshot(&Arc::new(Snapshot {
            last,
            configuration: crate::Configuration::default(),
            data: [].as_slice().into(),
        }));
        peer.accepted(5);
        assert!(!peer.may_send(9, WINDOW));
        peer.leave_snapshot();
        assert!(peer.may_send(9, WINDOW));
        assert_eq!(peer.next_index, 6);
    }

    #[test]
    fn heartbeats_to_a_silent_follower_back_off_up_to_a_bound_and_return_at_its_first_answer() {
        let mut peer = probing(1);
        let mut due = Vec::new();
        for _ in 0..4 {
            due.push(peer.heartbeat_due(50, 150).0);
            peer.heartbeat_sent();
        }
        assert_eq!(due, [50, 50, 100, 150]);
        peer.answered(Time(1));
        assert_eq!(peer.heartbeat_due(50, 150).0, 50);
    }

    use alloc::vec::Vec;
}
