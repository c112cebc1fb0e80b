//! The kinds of fault that swarms add most often. None affects the links to clients, who must reach a deposed leader.

use crate::spec::fault::{Direction, FaultKind, Split};
use crate::spec::range::DurationRange;
use crate::spec::target::{Side, Target};

pub(super) fn crash(target: Target, lasts: DurationRange) -> FaultKind {
    FaultKind::Crash {
        target,
        lasts,
        max_down: None,
    }
}

pub(super) fn one_way(target: Target, direction: Direction, lasts: DurationRange) -> FaultKind {
    FaultKind::OneWay {
        target,
        direction,
        lasts,
        clients: false,
    }
}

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
