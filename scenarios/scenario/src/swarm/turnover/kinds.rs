//! The kinds of fault that patterns are made of. None affects the links to clients, who must reach a deposed leader.

use crate::spec::fault::{FaultKind, Split};
use crate::spec::range::DurationRange;
use crate::spec::target::{Side, Target};

/// How often a fault may follow its cue. A system without a leader gives far more cues than there are failovers.
pub(super) const LIMIT: u32 = 40;

pub(super) fn partition(lasts: DurationRange, split: Split) -> FaultKind {
    FaultKind::Partition {
        lasts,
        split,
        clients: false,
        is_around_observed: false,
    }
}

pub(super) fn isolate(target: Target, lasts: DurationRange, keeps: u32) -> FaultKind {
    FaultKind::Isolate {
        target,
        lasts,
        clients: false,
        keeps,
    }
}

pub(super) fn clog(target: Target, lasts: DurationRange, side: Side) -> FaultKind {
    FaultKind::Clog {
        target,
        side,
        lasts,
        clients: false,
    }
}

pub(super) fn hold(side: Side, count: u32, lasts: DurationRange) -> FaultKind {
    FaultKind::Hold {
        target: Target::Observed,
        side,
        message: None,
        skip: 0,
        count,
        lasts,
        reversed: false,
    }
}
