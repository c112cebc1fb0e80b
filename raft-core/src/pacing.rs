//! How much a leader sends one follower at a time, by [`Options::pace_replication`](crate::Options::pace_replication).
//!
//! The limits in `Config` suit a fast link. On a narrow one they allow seconds of data in flight. Heartbeats wait
//! behind it, and one lost message wastes all that follow. So the leader times each message, and keeps the *window*,
//! the bytes in flight, at what the link delivers in two round trips and a short queue.
//!
//! A late reply is no sign of loss, since a narrow link makes every reply late. A message counts as lost only when the
//! follower has answered a later one without it.
//!
//! This module knows positions, which are indexes of entries or offsets in a snapshot, and sizes. `progress` decides
//! what to send, and when to go back.

use crate::config::Config;
use crate::state_hash::ago;
use crate::types::Time;
use alloc::collections::VecDeque;
use core::hash::{Hash, Hasher};

/// Into how many messages a window is split, if that many may be in flight.
const MESSAGES_PER_WINDOW: usize = 4;
/// The lowest limit on the size of a message, in bytes. Below it, headers would take much of the link.
const MESSAGE_BYTES_MIN: usize = 256;
const WINDOW_MIN: usize = MESSAGES_PER_WINDOW * MESSAGE_BYTES_MIN;
/// A window is at most this many times what the link was seen to carry at once.
const GROWTH_MAX: u64 = 8;
/// After this many slow replies, the round trip is measured again.
const SLOW_REPLIES_MAX: u32 = 16;

/// The window of one follower, and the messages in it.
#[derive(Clone, Debug)]
pub(crate) struct Pacer {
    /// At least `WINDOW_MIN`. The last message may go beyond it.
    window: usize,
    /// How long a message may occupy the link: a third of the shortest election timeout, so that leader and follower
    /// go on hearing each other.
    message_time: u64,
    /// The time for a reply when nothing queues, including the follower's write. A message measures it if it is small,
    /// and alone in flight.
    round_trip: u64,
    /// Whether the next message must be such a one.
    is_measurement_due: bool,
    /// The replies since the last measurement that were too slow to double the window.
    slow_replies: u32,
    /// Oldest first.
    in_flight: VecDeque<Sent>,
    in_flight_bytes: usize,
    /// When the follower last acknowledged a message.
    acknowledged_at: Time,
    /// Whether the follower has answered a later request, and lacks the oldest message in flight.
    is_overtaken: bool,
}

/// A message in flight.
#[derive(Clone, Copy, Debug)]
struct Sent {
    /// The position that acknowledges it.
    end: u64,
    bytes: usize,
    /// The bytes in flight once it was sent. The link delivers them all before its reply.
    flight: usize,
    /// How many messages shared the window.
    parts: u64,
    measures_round_trip: bool,
    at: Time,
    round: u64,
}

impl Pacer {
    pub(crate) fn new(config: &Config, now: Time) -> Self {
        Self {
            window: WINDOW_MIN,
            message_time: config.election_timeout_min / 3,
            round_trip: 0,
            is_measurement_due: true,
            slow_replies: 0,
            in_flight: VecDeque::new(),
            in_flight_bytes: 0,
            acknowledged_at: now,
            is_overtaken: false,
        }
    }

    /// Returns whether there is room for a message, if at most `messages_max` may be in flight.
    pub(crate) fn is_open(&self, messages_max: usize) -> bool {
        let has_room = self.in_flight.len() < messages_max && self.in_flight_bytes < self.window;
        self.in_flight.is_empty() || has_room && !self.is_measurement_due
    }

    /// Returns how many bytes the next message may hold.
    pub(crate) fn message_bytes(&self, messages_max: usize) -> usize {
        if self.is_measurement_due {
            return MESSAGE_BYTES_MIN;
        }
        self.window / messages_max.min(MESSAGES_PER_WINDOW)
    }

    /// Records a message of `bytes` that ends at the position `end`, and is stamped with `round`.
    pub(crate) fn sent(&mut self, end: u64, bytes: usize, messages_max: usize, now: Time, round: u64) {
        // One entry may be larger than any limit, and then no smaller message can measure.
        let is_small = core::mem::take(&mut self.is_measurement_due) || bytes <= MESSAGE_BYTES_MIN;
        let measures_round_trip = is_small && self.in_flight.is_empty();
        self.in_flight_bytes += bytes;
        self.in_flight.push_back(Sent {
            end,
            bytes,
            flight: self.in_flight_bytes,
            parts: messages_max.min(MESSAGES_PER_WINDOW) as u64,
            measures_round_trip,
            at: now,
            round,
        });
    }

    /// Records the reply to a request of `round`. It acknowledges everything up to `position`, which may be nothing.
    pub(crate) fn replied(&mut self, position: u64, now: Time, round: u64) {
        // A follower with amnesia echoes no round.
        let is_round_known = round > 0;
        let mut newest = None;
        while let Some(sent) = self.in_flight.pop_front_if(|sent| sent.end <= position) {
            self.in_flight_bytes -= sent.bytes;
            newest = Some(sent);
        }
        if let Some(sent) = newest {
            self.acknowledged_at = now;
            self.is_overtaken = false;
            // A reply of another round is to an earlier copy or a later heartbeat, and its time says nothing.
            if round == sent.round || !is_round_known {
                self.adjust_window(sent, ago(now, sent.at));
            }
        }
        let Some(&oldest) = self.in_flight.front() else { return };
        if is_round_known {
            self.is_overtaken |= round > oldest.round;
            return;
        }
        // Without rounds, only time can tell. The replies to earlier requests come before that to the message is due,
        // or right after the last acknowledgement.
        let waited = ago(now, oldest.at);
        let is_late = waited > self.target_time(oldest) && ago(now, self.acknowledged_at) > self.message_time;
        if is_late && !self.is_overtaken {
            self.is_overtaken = true;
            // The link may only have become slower, so the next copy gets more time.
            self.round_trip = waited / 2;
        }
    }

    /// Returns whether nothing in flight can still get the follower further.
    pub(crate) fn needs_resend(&self) -> bool {
        self.is_overtaken || self.in_flight.is_empty()
    }

    /// Gives up on the messages in flight.
    pub(crate) fn forget_in_flight(&mut self) {
        self.in_flight.clear();
        self.in_flight_bytes = 0;
        self.is_overtaken = false;
    }

    /// Handles the end of a heartbeat interval.
    pub(crate) fn tick(&mut self, now: Time) {
        let Some(&oldest) = self.in_flight.front() else { return };
        // The follower is gone or its link has changed, and what is known of that link no longer holds.
        if ago(now, oldest.at) / 2 > self.target_time(oldest) {
            self.window = WINDOW_MIN;
            self.is_measurement_due = true;
        }
    }

    /// Returns how long the reply to a message takes when the window has the right size. With one round trip in it the
    /// link would be busy, and the second lets the window grow on a link that is long.
    fn target_time(&self, sent: Sent) -> u64 {
        let queue = self.message_time.saturating_mul(sent.parts);
        self.round_trip.saturating_mul(2).saturating_add(queue)
    }

    /// Learns from a message whose reply `took` so long.
    fn adjust_window(&mut self, sent: Sent, took: u64) {
        if sent.measures_round_trip {
            self.round_trip = took;
            self.slow_replies = 0;
            self.is_measurement_due = false;
        } else {
            self.round_trip = self.round_trip.min(took);
        }
        let target = self.target_time(sent);
        // What the link delivers in the target time, at the rate of this message and those ahead of it.
        let took_at_least = took.max(target / GROWTH_MAX).max(1);
        let deliverable = sent.flight as u128 * u128::from(target) / u128::from(took_at_least);
        let deliverable = usize::try_from(deliverable).unwrap_or(usize::MAX);
        // A prompt reply never shrinks the window: there may just have been little to send.
        let least = if took <= target { self.window } else { WINDOW_MIN };
        self.window = deliverable.max(least);

        // A longer round trip looks just like a queue, and would keep the window small for good.
        if took > target / 2 {
            self.slow_replies += 1;
            if self.slow_replies >= SLOW_REPLIES_MAX {
                self.slow_replies = 0;
                self.is_measurement_due = true;
            }
        }
    }

    /// See `state_hash`.
    pub(crate) fn distinguish<H: Hasher>(&self, now: Time, state: &mut H) {
        let Self {
            window,
            message_time: _,
            round_trip,
            is_measurement_due,
            slow_replies,
            in_flight,
            in_flight_bytes: _,
            acknowledged_at,
            is_overtaken,
        } = self;
        (window, round_trip, is_measurement_due, slow_replies, is_overtaken).hash(state);
        (ago(now, *acknowledged_at), in_flight.len()).hash(state);
        for sent in in_flight {
            (sent.end, sent.bytes, sent.flight, sent.measures_round_trip).hash(state);
            (ago(now, sent.at), sent.round).hash(state);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::NodeId;

    const MILLISECOND: u64 = 1_000_000;
    const SECOND: u64 = 1_000 * MILLISECOND;

    /// A sender that always has more to send, over a link that loses nothing.
    struct Transfer {
        pacer: Pacer,
        now: u64,
        sent: u64,
        link_free_at: u64,
        /// The time and the position of each reply to come.
        replies: VecDeque<(u64, u64)>,
    }

    impl Transfer {
        fn new() -> Self {
            Self {
                pacer: Pacer::new(&Config::new(NodeId(1), [NodeId(1)].into(), 0), Time(0)),
                now: 0,
                sent: 0,
                link_free_at: 0,
                replies: VecDeque::new(),
            }
        }

        /// Goes on for five seconds. Returns the percentage of the link that was used, and the longest queue.
        fn run(&mut self, bytes_per_second: u64, round_trip: u64) -> (u64, u64) {
            let (end, sent_before) = (self.now + 5 * SECOND, self.sent);
            let mut queue_max = 0;
            while self.now < end {
                while self.pacer.is_open(16) {
                    let bytes = self.pacer.message_bytes(16);
                    self.sent += bytes as u64;
                    self.pacer.sent(self.sent, bytes, 16, Time(self.now), 1);
                    self.link_free_at = self.link_free_at.max(self.now) + bytes as u64 * SECOND / bytes_per_second;
                    queue_max = queue_max.max(self.link_free_at - self.now);
                    self.replies.push_back((self.link_free_at + round_trip, self.sent));
                }
                let (at, position) = self.replies.pop_front().expect("something is in flight");
                self.now = self.now.max(at);
                self.pacer.replied(position, Time(self.now), 1);
            }
            ((self.sent - sent_before) * 100 / (5 * bytes_per_second), queue_max)
        }
    }

    #[test]
    fn any_link_is_kept_busy_with_a_short_queue() {
        for bytes_per_second in [8_000, 100_000, 100_000_000] {
            for round_trip in [MILLISECOND, 30 * MILLISECOND, 150 * MILLISECOND] {
                let mut transfer = Transfer::new();
                transfer.run(bytes_per_second, round_trip);
                let (used, queue) = transfer.run(bytes_per_second, round_trip);
                let case = (bytes_per_second, round_trip, used, queue);
                assert!(used >= 85, "{case:?}");
                assert!(queue <= 3 * round_trip + 400 * MILLISECOND, "{case:?}");
            }
        }
    }

    #[test]
    fn a_longer_round_trip_is_not_taken_for_a_queue() {
        let mut transfer = Transfer::new();
        transfer.run(100_000, MILLISECOND);
        transfer.run(100_000, 250 * MILLISECOND);
        let (used, _) = transfer.run(100_000, 250 * MILLISECOND);
        assert!(used >= 80, "{used}");
    }

    #[test]
    fn only_the_reply_to_a_later_request_shows_a_loss() {
        let mut pacer = Transfer::new().pacer;
        pacer.sent(100, 100, 16, Time(0), 5);
        pacer.tick(Time(10 * SECOND));
        pacer.replied(0, Time(10 * SECOND), 5);
        assert!(!pacer.needs_resend());
        pacer.replied(0, Time(10 * SECOND), 6);
        assert!(pacer.needs_resend());
    }

    #[test]
    fn without_rounds_a_late_reply_shows_a_loss_and_the_copy_gets_longer() {
        let mut pacer = Transfer::new().pacer;
        pacer.sent(100, 100, 16, Time(0), 5);
        pacer.replied(0, Time(100 * MILLISECOND), 0);
        assert!(!pacer.needs_resend());
        pacer.replied(0, Time(300 * MILLISECOND), 0);
        assert!(pacer.needs_resend());
        pacer.forget_in_flight();
        pacer.sent(100, 100, 16, Time(SECOND), 25);
        pacer.replied(0, Time(SECOND + 300 * MILLISECOND), 0);
        assert!(!pacer.needs_resend());
    }
}
