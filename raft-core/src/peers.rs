//! A leader's followers, and which of them may have changed.
//!
//! Most inputs concern one follower, and the leader should not have to look at all the others. Every mutable borrow of
//! a follower is recorded here, so no other module can forget to report a change.

use crate::progress::Progress;
use crate::types::Index;
use alloc::vec::Vec;
use core::ops::{Deref, Range};

/// The progress of each other member. A *place* is a position in this list.
#[derive(Clone, Debug, Default)]
pub(crate) struct Peers {
    list: Vec<Progress>,
    /// Covers the places that have changed since [`Self::take_unserved`].
    unserved: Range<usize>,
    /// The leader's log at that time.
    served_from: LogBounds,
    /// Covers the places that have changed since [`Self::take_changed`], apart from those in `unserved`.
    changed: Range<usize>,
}

/// What decides, apart from a follower's own progress, whether there is anything to send to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogBounds {
    /// The last compacted entry.
    pub(crate) start: Index,
    pub(crate) last: Index,
    /// The commit index if commits are announced, and 0 otherwise.
    pub(crate) announced: Index,
}

impl Deref for Peers {
    type Target = [Progress];

    #[inline(always)]
    fn deref(&self) -> &[Progress] {
        &self.list
    }
}

impl Peers {
    /// Borrows the follower at `place` to change it.
    #[inline(always)]
    pub(crate) fn change(&mut self, place: usize) -> &mut Progress {
        self.unserved = cover(&self.unserved, &(place..place + 1));
        &mut self.list[place]
    }

    /// Borrows the list to change any follower, or to add or remove some.
    #[inline(always)]
    pub(crate) fn change_all(&mut self) -> &mut Vec<Progress> {
        // The list may grow while it is borrowed.
        self.unserved = 0..usize::MAX;
        &mut self.list
    }

    /// Borrows the followers to which there may be something to send from a log with these `bounds`. The caller must
    /// send all that it can, because they are not returned again until they or the bounds change.
    #[inline(always)]
    pub(crate) fn take_unserved(&mut self, bounds: LogBounds) -> &mut [Progress] {
        if self.served_from != bounds {
            self.served_from = bounds;
            self.unserved = 0..usize::MAX;
        }
        if self.unserved.is_empty() {
            return &mut [];
        }
        let places = core::mem::take(&mut self.unserved);
        self.changed = cover(&self.changed, &places);
        let places = self.clamp(&places);
        &mut self.list[places]
    }

    /// Returns a range of places that covers all changes since the last call.
    #[inline(always)]
    pub(crate) fn take_changed(&mut self) -> Range<usize> {
        let changed = core::mem::take(&mut self.changed);
        self.clamp(&cover(&changed, &self.unserved))
    }

    #[inline(always)]
    fn clamp(&self, places: &Range<usize>) -> Range<usize> {
        places.start.min(self.list.len())..places.end.min(self.list.len())
    }
}

/// Returns the smallest range that contains both.
#[inline(always)]
fn cover(one: &Range<usize>, other: &Range<usize>) -> Range<usize> {
    if one.is_empty() {
        other.clone()
    } else if other.is_empty() {
        one.clone()
    } else {
        one.start.min(other.start)..one.end.max(other.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bugs::Planted;
    use crate::types::{NodeId, Time};

    fn create(count: u64) -> Peers {
        let mut peers = Peers::default();
        for id in 0..count {
            let peer = Progress::new(NodeId(id), 1, 1, Time(0), Planted::default());
            peers.change_all().push(peer);
        }
        peers
    }

    fn serve(peers: &mut Peers, last: Index) -> Vec<u64> {
        let bounds = LogBounds {
            last,
            ..LogBounds::default()
        };
        peers.take_unserved(bounds).iter().map(|peer| peer.id.0).collect()
    }

    #[test]
    fn a_follower_is_served_again_only_when_it_or_the_log_has_changed() {
        let mut peers = create(4);
        assert_eq!(serve(&mut peers, 0), [0, 1, 2, 3]);
        assert!(serve(&mut peers, 0).is_empty());
        peers.change(2);
        assert_eq!(serve(&mut peers, 0), [2]);
        assert_eq!(serve(&mut peers, 1), [0, 1, 2, 3]);
    }

    #[test]
    fn changes_are_reported_whether_or_not_they_were_served() {
        let mut peers = create(5);
        serve(&mut peers, 0);
        assert_eq!(peers.take_changed(), 0..5);
        assert!(peers.take_changed().is_empty());
        peers.change(3);
        serve(&mut peers, 0);
        peers.change(1);
        assert_eq!(peers.take_changed(), 1..4);
        peers.change_all().truncate(2);
        assert_eq!(peers.take_changed(), 0..2);
    }
}
