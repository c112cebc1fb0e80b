//! What a follower's progress does differently if it has a [`Pacer`](crate::pacing::Pacer): it sends less at a time,
//! and goes back only when a reply shows a loss. Without one, nothing here has an effect.
//!
//! | lost | shown by |
//! |---|---|
//! | entries | the rejection of later entries, or of a heartbeat that follows on them |
//! | a probe, or a chunk | the reply to a later request |

use super::{Progress, ProgressState};
use crate::types::{EntryId, Index, Time};

/// The number of ticks without progress that make a whole heartbeat interval.
const TICKS_TO_ASK: u8 = 2;

impl Progress {
    /// Returns whether the link has room for a message, if at most `messages_max` may be in flight.
    #[inline]
    pub(crate) fn has_room(&self, messages_max: usize) -> bool {
        self.pacer.as_ref().is_none_or(|pacer| pacer.is_open(messages_max))
    }

    /// Returns how many bytes the next message may hold: `bytes_max`, or less on a narrow link.
    #[inline]
    pub(crate) fn limit_message(&self, bytes_max: usize, messages_max: usize) -> usize {
        match &self.pacer {
            Some(pacer) => pacer.message_bytes(messages_max).min(bytes_max),
            None => bytes_max,
        }
    }

    /// Shows the pacer a reply that accepts the log up to `match_index`.
    #[inline]
    pub(crate) fn pace_by_acceptance(&mut self, match_index: Index, now: Time, round: u64) {
        let Some(pacer) = &mut self.pacer else { return };
        // During a transfer, positions are bytes of the snapshot.
        let position = match self.state {
            ProgressState::Snapshot { last, .. } if match_index >= last.index => u64::MAX,
            ProgressState::Snapshot { .. } => 0,
            ProgressState::Probe { .. } | ProgressState::Replicate => match_index,
        };
        pacer.replied(position, now, round);
    }

    /// Shows the pacer a reply that acknowledges the first `bytes` bytes of the snapshot that ends at `of`.
    pub(crate) fn pace_by_chunks(&mut self, of: EntryId, bytes: u64, now: Time, round: u64) {
        let Some(pacer) = &mut self.pacer else { return };
        let is_current = matches!(self.state, ProgressState::Snapshot { last, .. } if last == of);
        pacer.replied(if is_current { bytes } else { 0 }, now, round);
    }

    /// Returns the entry that the next heartbeat follows on. That is where the logs are known to agree, so that the
    /// follower does not refuse it. But if entries have stalled, the heartbeat follows on them: it asks whether they
    /// have arrived, at less cost than a copy.
    #[inline]
    pub(crate) fn choose_heartbeat_index(&mut self) -> Index {
        if self.pacer.is_none() {
            return self.match_index;
        }
        let has_stalled = self.state == ProgressState::Replicate && self.stalled >= TICKS_TO_ASK;
        // The answer waits for the follower's disk. Every other heartbeat must not, or a slow node would seem dead.
        self.has_asked = has_stalled && !self.has_asked;
        if self.has_asked {
            self.next_index - 1
        } else {
            self.match_index
        }
    }

    /// Returns whether a pacer has no reason to think that what was sent is lost.
    pub(super) fn is_still_on_its_way(&self) -> bool {
        self.pacer.as_ref().is_some_and(|pacer| !pacer.needs_resend())
    }

    pub(super) fn forget_paced(&mut self) {
        if let Some(pacer) = &mut self.pacer {
            pacer.forget_in_flight();
        }
    }

    /// Handles the end of a heartbeat interval, which `stalled` has counted.
    pub(super) fn tick_paced(&mut self, now: Time) {
        if let Some(pacer) = &mut self.pacer {
            pacer.tick(now);
        }
        self.stalled = self.stalled.min(Self::MAX_STALLED);
        // A chunk that was only overtaken gets some time to arrive.
        if self.stalled == Self::MAX_STALLED
            && !self.is_still_on_its_way()
            && let ProgressState::Snapshot { received, sent, .. } = &mut self.state
        {
            *sent = *received;
            self.stalled = 0;
            self.forget_paced();
        }
    }
}
