//! Nodes that answer messages and store nothing, and how they are kept from holding up the healthy ones.
//!
//! A leader may hear a quorum, and still not commit. Its own disk may hang while it reaches only a bare majority, or
//! that of a follower in this majority may. Its heartbeats then keep the others from electing a leader that could
//! commit, so with check-quorum it steps down. It counts time in heartbeat intervals, so that after a pause it does not
//! blame its followers.
//!
//! A voter whose disk hangs can grant pre-votes, but never the votes that they stand for. A node that reaches too few
//! others would start one hopeless election after another with them, and each would depose the leader of the rest.

use crate::leader::Leader;
use crate::progress::Progress;
use crate::server::Server;
use crate::types::Index;

/// For how many of the longest election timeouts a node may store nothing of what it should.
const TIMEOUTS_TO_STALL: u64 = 2;
/// How many times longer a leader waits if it seems that every other leader would stall too.
const LAST_RESORT_FACTOR: u64 = 5;

/// How the leader's own disk keeps up with its log. [`Progress`] has the same for a follower.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct OwnWrites {
    /// The last durable entry at the last tick.
    durable: Index,
    /// The ticks in a row at which entries waited for the disk, and none had become durable.
    ticks_behind: u64,
}

impl Server {
    /// Returns whether a write of term and vote has hung for so long that a new vote would come too late as well.
    pub(crate) fn is_too_slow_to_vote(&self) -> bool {
        let deadline = self.timer.hard_state_awaited_since.after(self.time_to_stall());
        self.storage.is_hard_state_in_flight() && self.now >= deadline
    }

    fn time_to_stall(&self) -> u64 {
        self.config.election_timeout_max.saturating_mul(TIMEOUTS_TO_STALL)
    }
}

impl Leader {
    /// Handles the end of a heartbeat interval. Returns whether the leader cannot commit, and another node might.
    #[inline]
    pub(crate) fn should_make_way(&mut self, server: &Server) -> bool {
        let last_index = server.storage.log().last_index();
        let durable = server.storage.durable_index();
        let own = &mut self.own_writes;
        let keeps_up = durable == last_index || durable > own.durable;
        own.ticks_behind = if keeps_up { 0 } else { own.ticks_behind + 1 };
        own.durable = durable;
        for peer in self.peers.change_all() {
            peer.count_tick_behind(last_index);
        }
        server.committed.index < last_index && self.is_in_the_way(server)
    }

    fn is_in_the_way(&self, server: &Server) -> bool {
        let ticks_to_stall = server.time_to_stall().div_ceil(server.config.heartbeat_interval);
        // A quorum that is only slow gets as long as it needs. A new leader would have to start a snapshot afresh.
        let own_keeps_up = self.own_writes.ticks_behind <= ticks_to_stall;
        if self.is_quorum(server, own_keeps_up, |peer| keeps_up(peer, ticks_to_stall)) {
            return false;
        }
        // Stepping down is of use only if the others can do without this node. It cannot in a cluster of two.
        self.is_quorum(server, false, |peer| may_serve_another(peer, server, ticks_to_stall))
    }

    /// Returns whether the peers for which `counts` holds are a quorum, with this node if `own_counts`.
    fn is_quorum(&self, server: &Server, own_counts: bool, counts: impl Fn(&Progress) -> bool) -> bool {
        self.reached_by_quorum(server, own_counts.into(), |peer| counts(peer).into()) == 1
    }
}

fn keeps_up(peer: &Progress, ticks_to_stall: u64) -> bool {
    !peer.amnesia && peer.ticks_behind <= ticks_to_stall
}

/// Returns whether a follower may be of use to another leader.
fn may_serve_another(peer: &Progress, server: &Server, ticks_to_stall: u64) -> bool {
    if peer.amnesia {
        return false;
    }
    // One that does not answer may be healthy, and only out of this leader's reach.
    let is_silent = server.now >= peer.heard.after(server.config.election_timeout_max);
    // One that answers and stores nothing probably has a slow disk. If all disks are that slow, this leader commits
    // slowly, while no election would end in time. But the link may also pass heartbeats and lose larger messages.
    let is_last_resort = peer.ticks_behind > ticks_to_stall.saturating_mul(LAST_RESORT_FACTOR);
    keeps_up(peer, ticks_to_stall) || is_silent || is_last_resort
}
