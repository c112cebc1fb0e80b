//! How close together the outages of real servers may come.
//!
//! A server that has been started again needs time before it serves, which a plan does not show. A rolling restart
//! waits for that, and a scenario may leave enough time between its faults. If an edit took that time away, correct
//! servers would fail too. So no more nodes may be out at once than in the given run, where a node counts as out for
//! as long after its restart as that run allowed.

use super::count_most_down;
use crate::shrink::change::MILLISECOND;
use crate::shrink::periods::{KILL_AT_CALL, Period};

/// A rolling restart waits no longer for a server to get ready.
const RECOVERY_MAX: u64 = 15_000 * MILLISECOND;

#[derive(Clone, Copy, Debug)]
pub(super) struct OutageLimit {
    nodes: u16,
    /// How many of them may be out at once.
    most: u16,
    /// For how many nanoseconds a node is still out after its restart.
    recovery: u64,
}

impl OutageLimit {
    /// Returns the tightest limit that admits the `periods` of the given run.
    pub(super) fn of_run(periods: &[Period], nodes: u16) -> Self {
        let mut limit = Self {
            nodes,
            most: count_most_out(periods, 0),
            recovery: 0,
        };
        // A binary search: a longer recovery never lowers the count.
        let mut too_long = RECOVERY_MAX + 1;
        while limit.recovery + 1 < too_long {
            let recovery = limit.recovery.midpoint(too_long);
            if (Self { recovery, ..limit }).admits(periods) {
                limit.recovery = recovery;
            } else {
                too_long = recovery;
            }
        }
        limit
    }

    pub(super) fn admits(&self, periods: &[Period]) -> bool {
        // Targets that the run chooses count as different nodes, even if there are not so many.
        count_most_out(periods, self.recovery).min(self.nodes) <= self.most
    }
}

/// Returns the most nodes that are down, have a stopped process or recover from either, at one time.
fn count_most_out(periods: &[Period], recovery: u64) -> u16 {
    let outages = periods
        .iter()
        .filter(|period| period.is_down || matches!(period.sort, "stop" | KILL_AT_CALL));
    let lengthened = outages.map(|period| Period {
        until: period.until.saturating_add(recovery),
        is_down: true,
        ..*period
    });
    count_most_down(&Vec::from_iter(lengthened))
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::NodeId;

    /// Each stop has its node, and its start and end in milliseconds.
    fn list_stops(stops: &[(u16, u64, u64)]) -> Vec<Period> {
        let periods = stops.iter().map(|&(node, from, until)| Period {
            index: 0,
            sort: "stop",
            node: Some(NodeId(node)),
            from: from * MILLISECOND,
            until: until * MILLISECOND,
            is_down: false,
        });
        periods.collect()
    }

    #[test]
    fn a_node_keeps_the_shortest_time_to_recover_that_the_given_run_had() {
        let limit = OutageLimit::of_run(&list_stops(&[(0, 0, 500), (1, 2_500, 3_000), (0, 4_000, 4_500)]), 2);
        assert!(limit.admits(&list_stops(&[(0, 0, 10), (1, 1_010, 1_020)])));
        assert!(!limit.admits(&list_stops(&[(0, 0, 10), (1, 1_009, 1_020)])));
        assert!(limit.admits(&list_stops(&[(0, 0, 10), (0, 20, 30)])));
    }

    #[test]
    fn outages_may_overlap_as_far_as_they_did() {
        let limit = OutageLimit::of_run(&list_stops(&[(0, 0, 500), (1, 400, 900), (2, 5_000, 5_100)]), 3);
        assert!(limit.admits(&list_stops(&[(0, 0, 10), (2, 0, 10)])));
        assert!(!limit.admits(&list_stops(&[(0, 0, 10), (2, 0, 10), (1, 100, 110)])));
    }
}
