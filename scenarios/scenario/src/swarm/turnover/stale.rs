//! Holds a few messages back until the moment at which they could be taken for fresh ones.
//!
//! An old answer does harm only while its receiver waits for a new one of the same kind, which may be for a few
//! milliseconds of a run. A delay of random length nearly always misses that moment.
//!
//! All times are percentages of the failover.

use super::{LIMIT, Turnover};
use crate::spec::cue::Cue;
use crate::spec::target::Side;
use crate::swarm::classes::cued::{add_after, at_cue, end_last};
use crate::swarm::kinds::hold;
use crate::swarm::scales::{around, within};

/// Which messages are held, and until when.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stale {
    /// The hold hits the node on which this is observed, with this chance, and within this time.
    from: Cue,
    percent: u32,
    within: u64,
    side: Side,
    /// How many of its messages are held, as a percentage of the number of its peers.
    peers_percent: u32,
    /// The messages arrive within `linger` of this cue.
    until: Cue,
    is_until_on_target: bool,
    linger: u64,
    /// About how long they are held if that cue does not come.
    lasts: u64,
}

/// Votes arrive in their candidate's next election.
pub(super) const VOTES: Stale = Stale {
    from: Cue::Candidate,
    percent: 40,
    within: 0,
    side: Side::In,
    peers_percent: 50,
    until: Cue::Candidate,
    is_until_on_target: true,
    linger: 1,
    lasts: 1_200,
};
/// A candidate is not heard until a rival stands in the same election.
pub(super) const CAMPAIGNS: Stale = Stale {
    percent: 100,
    side: Side::Out,
    peers_percent: 100,
    is_until_on_target: false,
    lasts: 400,
    ..VOTES
};
/// Acknowledgements arrive when their leader leads again, with another log.
pub(super) const ACKNOWLEDGEMENTS: Stale = Stale {
    from: Cue::NewLeader,
    percent: 100,
    within: 40,
    side: Side::In,
    peers_percent: 75,
    until: Cue::NewLeader,
    is_until_on_target: true,
    linger: 15,
    lasts: 1_200,
};
/// A leader's early messages arrive once it has committed later ones.
pub(super) const ENTRIES: Stale = Stale {
    within: 10,
    side: Side::Out,
    peers_percent: 100,
    until: Cue::Answered,
    linger: 0,
    lasts: 300,
    ..ACKNOWLEDGEMENTS
};

pub(super) const ALL: [Stale; 4] = [VOTES, CAMPAIGNS, ACKNOWLEDGEMENTS, ENTRIES];

impl Turnover<'_> {
    pub(super) fn hold_until_stale(&mut self, stale: Stale) {
        let peers = self.scenario.cluster.nodes.smallest() - 1;
        let count = (peers * stale.peers_percent).div_ceil(100);
        let kind = hold(stale.side, count, around(self.time(stale.lasts)));
        let after = within(self.time(stale.within));
        let linger = within(self.time(stale.linger));
        add_after(self.scenario, at_cue(stale.from, stale.percent, LIMIT), after, kind);
        end_last(self.scenario, stale.until.name(), linger);

        let last = self.scenario.faults.len() - 1;
        self.scenario.faults[last].is_until_on_target = stale.is_until_on_target;
    }
}
