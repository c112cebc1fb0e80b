//! An idle group goes quiet at the first heartbeat at which it may, stays quiet without timers, and wakes at the next
//! request ([`raft_core::Config::quiesce_after`]; CockroachDB, TiKV).

use super::leadership::Leadership;
use super::transfers::Transfers;
use super::{Turn, Verdict};
use raft_core::{Body, Input};

#[derive(Clone, Debug, Default)]
pub struct Quiescence {
    /// When the leader was elected, woken or last asked for something.
    busy_at: u64,
}

impl Quiescence {
    #[inline(always)]
    pub fn check(&mut self, turn: &Turn<'_>, leadership: &Leadership, transfers: &Transfers) -> Verdict {
        let after = turn.after;
        if !turn.led() || turn.wakes() || turn.request().is_some() || matches!(turn.input, Input::Campaign) {
            self.busy_at = turn.now;
        }
        let is_committed = after.commit == after.last_index;
        let is_due = match turn.current() {
            Some(Body::AppendEntries { quiesce, .. }) => *quiesce && is_committed,
            _ if leadership.has_ticked => {
                turn.config
                    .quiesce_after
                    .is_some_and(|idle| turn.now - self.busy_at >= idle)
                    && is_committed
                    && after.reads_pending == 0
                    && !transfers.is_under_way()
                    && leadership.followers.iter().all(|follower| follower.is_settled(turn))
            }
            _ => turn.before.quiet && !turn.wakes(),
        };
        require!(after.quiet || !is_due, "not-quiet", "stays awake in an idle group");
        require!(
            is_due || !after.quiet,
            "not-awake",
            "is quiet although the group is not idle"
        );
        require!(
            !after.quiet || after.reads_pending > 0 || turn.deadline.is_none(),
            "timer-while-quiet",
            "is quiet and has a timer"
        );
        Ok(())
    }
}
