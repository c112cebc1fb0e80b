//! The contents of a `[[fault]]`: its kind, the kind's settings and its schedule.
//!
//! This module only defines the types. `keys/fault` parses them, and the nemesis turns them into a plan of timed
//! actions for a seed.

use crate::spec::disk_fault::DiskKind;
use crate::spec::flips::Flips;
use crate::spec::impair::{Impaired, Impairment};
use crate::spec::named::{Groups, NamedLinks};
use crate::spec::range::{DurationRange, OffsetRange};
use crate::spec::rate::Rate;
use crate::spec::target::{Side, Target};

/// One `[[fault]]` section. Faults fire only during `time.chaos`, and all of them heal when it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fault {
    /// When the fault fires.
    pub when: When,
    /// The kind of fault and its settings.
    pub kind: FaultKind,
    /// `fires`: the fraction of runs in which the fault is expected to have an effect.
    pub fires: Fires,
    /// `until`: a situation that ends the fault when reached on any node, unless `for` elapses first. Only valid for
    /// kinds that [may end early](FaultKind::may_end_early). It makes `for` optional, in which case the fault can last
    /// for the rest of the fault phase.
    pub until: Option<&'static str>,
}

/// The minimum fraction of a sweep's runs in which a fault is expected to have an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Fires {
    /// The key is omitted, and the rate is derived from the fault's schedule.
    #[default]
    Derived,
    /// `"off"`: the fault need not have an effect.
    Off,
    /// An explicit rate, such as `"1/50"`.
    At(Rate),
}

/// When a fault fires. A `[[fault]]` sets exactly one of `at`, `every` and `when`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// `at = "3s"`: once, this many nanoseconds after the start of the run; less than `time.chaos`.
    At {
        /// Nanoseconds after the start of the run.
        ns: u64,
    },
    /// `every = "2s..4s"`: repeatedly throughout `time.chaos`; 1 ms to 1 h. Each interval, including the first, is
    /// drawn from the range. Intervals run from one injection to the next, so a fault that outlasts its interval
    /// overlaps with itself.
    Every(DurationRange),
    /// `when = "leader-elected"`: whenever a situation is reached during `time.chaos`, subject to the trigger's limits.
    Reached(Trigger),
}

/// A situation that fires a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Trigger {
    /// `when`: the name of the situation, or of a cue such as `sent:rare`.
    pub situation: &'static str,
    /// `probability`: the probability of firing each time (ppm); 1 ppm to 100%; default 100%.
    pub probability_ppm: u32,
    /// `after`: the delay after the situation is reached; up to 1 h; default 0, which fires before any other event.
    pub after: DurationRange,
    /// `limit`: the maximum number of injections per run; 1 to 100,000; default 10.
    pub limit: u32,
}

/// A kind of fault and its settings. Durations are drawn for each injection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// `partition`: splits the nodes at random into the topology given by `split`. Has no effect on a single node.
    Partition {
        /// `for`: until the links heal; 1 us to 1 h.
        lasts: DurationRange,
        /// `split`: the topology of the partition; default `random`.
        split: Split,
        /// `clients`: whether each client is also assigned to a random group; default false (clients reach every node).
        clients: bool,
    },
    /// `cut-clients`: cuts a random non-empty subset of the clients off from a random non-empty subset of the nodes.
    CutClients {
        /// `for`: until the links heal; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `cut-links`: cuts the named links.
    CutLinks {
        /// `links`: the links and directions to cut.
        links: NamedLinks,
        /// `for`: until the links heal; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `isolate`: cuts one node off from the others in both directions.
    Isolate {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: until the links heal; 1 us to 1 h.
        lasts: DurationRange,
        /// `clients`: whether the node is cut from the clients too; default false.
        clients: bool,
        /// `keeps`: the number of peers that stay connected in both directions, drawn when the fault fires; 0 to 63;
        /// default 0.
        keeps: u32,
    },
    /// `one-way`: one node is cut in one direction only.
    OneWay {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `direction`: which way is cut; default `any`.
        direction: Direction,
        /// `for`: until the links heal; 1 us to 1 h.
        lasts: DurationRange,
        /// `clients`: whether the same direction is cut between the node and the clients; default false.
        clients: bool,
    },
    /// `impair`: links lose, delay and queue more messages than usual.
    Impair {
        /// `target`, `between` or `links`: which links.
        links: Impaired,
        /// `loss`, `latency` and `bandwidth`: how the links are degraded.
        by: Impairment,
        /// `for`: until the links are restored; 1 us to 1 h. Delayed messages then arrive immediately.
        lasts: DurationRange,
    },
    /// `clog`: holds back messages from or to one node, and delivers them all when the fault ends.
    Clog {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `side`: the direction to clog; default `both`.
        side: Side,
        /// `for`: until the messages arrive; 1 us to 1 h.
        lasts: DurationRange,
        /// `clients`: whether messages between the node and the clients are clogged too; default false.
        clients: bool,
    },
    /// `clog-link`: clogs one direction of a link between two nodes, drawn for each injection.
    ClogLink {
        /// `for`: until the messages arrive; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `swizzle-clog`: clogs a random set of nodes one by one, then unclogs them in a different order.
    SwizzleClog {
        /// `for`: from the last clogging to the first unclogging; 1 us to 1 h.
        lasts: DurationRange,
        /// `gap`: from one clogging or unclogging to the next; up to 1 h; default 10 ms to 200 ms.
        gap: DurationRange,
    },
    /// `hold`: chosen messages from or to one node are held, and delivered later.
    Hold {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `side`: whether to hold outgoing messages, incoming messages or both; default `out`.
        side: Side,
        /// `message`: only messages of this kind, one of
        /// [`KnownNames::message_kinds`](crate::format::KnownNames::message_kinds); default: every kind.
        message: Option<&'static str>,
        /// `skip`: the number of matching messages to let through first, 0 to 1,000,000; default 0.
        skip: u32,
        /// `count`: the maximum number of messages to hold, 1 to 1,000,000; default 1.
        count: u32,
        /// `for`: until they are delivered; 1 us to 1 h.
        lasts: DurationRange,
        /// `reversed`: whether they are delivered in the opposite order; default false.
        reversed: bool,
    },
    /// `replay-old`: redelivers earlier messages, from a sample of 256 recent and old ones.
    ReplayOld {
        /// `messages`: the number of messages per injection, 1 to 1,000; default 5.
        messages: u32,
    },
    /// `crash`: one node stops immediately and later restarts from its disk. `[disk]` determines what happens to its
    /// unsynced writes.
    Crash {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: time until the restart; 1 us to 1 h.
        lasts: DurationRange,
        /// `max_down`: a crash is skipped if it would leave more than this many nodes down; 1 to 64. The largest
        /// limit of any fault applies to all, and `power-loss` and `recovery.lasting` lift it. For `None`, see
        /// [`FaultKind::max_down_of`].
        max_down: Option<u32>,
    },
    /// `pause`: suspends one node while its clock keeps running. On resuming, it handles everything that arrived
    /// meanwhile.
    Pause {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: until it resumes; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `clock-step`: the clock of one node jumps.
    ClockStep {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `by`: how far, forward or back; at most 1 h either way.
        by: OffsetRange,
    },
    /// `clock-drift`: the clock of one node runs fast or slow for a while.
    ClockDrift {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `drift`: the maximum drift in either direction (ppm); 1 ppm to 10%. The actual rate is drawn within that
        /// bound.
        drift_max_ppm: u32,
        /// `for`: until the node's baseline drift is restored; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `rolling-restart`: crashes and restarts each node in turn, in ID order.
    RollingRestart {
        /// `for`: how long each is down; 1 us to 1 h.
        lasts: DurationRange,
        /// `gap`: from one node's restart to the next one's crash; up to 1 h; default 200 ms to 1 s.
        gap: DurationRange,
    },
    /// `power-loss`: all nodes crash at the same instant.
    PowerLoss {
        /// `for`: time until the restart, drawn for each node; 1 us to 1 h.
        lasts: DurationRange,
    },
    /// `crash-at-disk`: one node crashes just before or during one of its next disk operations.
    CrashAtDisk {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: time until the restart; 1 us to 1 h.
        lasts: DurationRange,
        /// `within`: the crash hits one of this many upcoming operations, chosen uniformly; 1 to 100,000; default 20.
        /// Writes, sync starts and sync completions each count as an operation.
        within: u32,
        /// `middle`: the probability of crashing mid-operation (ppm), leaving a partial write, an in-flight sync or an
        /// unreported completion; default 50%.
        middle_ppm: u32,
    },
    /// `crash-loop`: one node crashes, and crashes again after each restart.
    CrashLoop {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: the downtime per cycle, drawn for each injection; 1 us to 1 h.
        lasts: DurationRange,
        /// `up`: the uptime per cycle, drawn for each injection; up to 1 h; default 0 ms to 100 ms.
        up: DurationRange,
        /// `times`: the number of crashes per injection, 2 to 1,000; default 5.
        times: u32,
    },
    /// `wipe`: a node within the damage budget loses its disk and goes down.
    Wipe {
        /// `for`: until the disk is replaced; 1 us to 1 h.
        lasts: DurationRange,
        /// `identity`: the identity with which the node returns; default `new`.
        identity: Identity,
    },
    /// `upgrade`: restarts each node in turn with some of the `[cluster]` settings flipped. The next injection restores
    /// the original settings.
    Upgrade {
        /// `for`: how long each is down; 1 us to 1 h.
        lasts: DurationRange,
        /// `gap`: from one node's start to the next one's stop; up to 1 h; default 200 ms to 1 s.
        gap: DurationRange,
        /// `flips`: the settings to flip; default all.
        flips: Flips,
    },
    /// `clock-freeze`: stops the clock of one node.
    ClockFreeze {
        /// `target`: the affected node; default `any`.
        target: Target,
        /// `for`: until the clock resumes; 1 us to 1 h.
        lasts: DurationRange,
        /// `then`: how the clock resumes; default `any`.
        then: Thaw,
    },
    /// `disk-...`: a fault on the disk of one node.
    Disk(DiskKind),
}

impl FaultKind {
    /// The kind's name in a scenario file.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Partition { .. } => "partition",
            Self::CutClients { .. } => "cut-clients",
            Self::CutLinks { .. } => "cut-links",
            Self::Isolate { .. } => "isolate",
            Self::OneWay { .. } => "one-way",
            Self::Impair { .. } => "impair",
            Self::Clog { .. } => "clog",
            Self::ClogLink { .. } => "clog-link",
            Self::SwizzleClog { .. } => "swizzle-clog",
            Self::Hold { .. } => "hold",
            Self::ReplayOld { .. } => "replay-old",
            Self::Crash { .. } => "crash",
            Self::Pause { .. } => "pause",
            Self::ClockStep { .. } => "clock-step",
            Self::ClockDrift { .. } => "clock-drift",
            Self::RollingRestart { .. } => "rolling-restart",
            Self::PowerLoss { .. } => "power-loss",
            Self::CrashAtDisk { .. } => "crash-at-disk",
            Self::CrashLoop { .. } => "crash-loop",
            Self::Wipe { .. } => "wipe",
            Self::Upgrade { .. } => "upgrade",
            Self::ClockFreeze { .. } => "clock-freeze",
            Self::Disk(kind) => kind.name(),
        }
    }

    /// Returns the target, for kinds that hit a single node.
    pub fn target(&self) -> Option<Target> {
        let mut copy = *self;
        copy.target_mut().copied()
    }

    /// Returns the fault with its target replaced, if it has one.
    #[must_use]
    pub fn aimed(mut self, at: Target) -> Self {
        if let Some(target) = self.target_mut() {
            *target = at;
        }
        self
    }

    fn target_mut(&mut self) -> Option<&mut Target> {
        match self {
            Self::Isolate { target, .. }
            | Self::OneWay { target, .. }
            | Self::Impair {
                links: Impaired::Around { target, .. },
                ..
            }
            | Self::Clog { target, .. }
            | Self::Hold { target, .. }
            | Self::Crash { target, .. }
            | Self::Pause { target, .. }
            | Self::ClockStep { target, .. }
            | Self::ClockDrift { target, .. }
            | Self::CrashAtDisk { target, .. }
            | Self::CrashLoop { target, .. }
            | Self::ClockFreeze { target, .. } => Some(target),
            Self::Disk(kind) => kind.target_mut(),
            Self::Partition { .. }
            | Self::CutClients { .. }
            | Self::CutLinks { .. }
            | Self::Impair { .. }
            | Self::ClogLink { .. }
            | Self::SwizzleClog { .. }
            | Self::ReplayOld { .. }
            | Self::RollingRestart { .. }
            | Self::Wipe { .. }
            | Self::Upgrade { .. }
            | Self::PowerLoss { .. } => None,
        }
    }

    /// Returns the smallest cluster size that includes every node the fault names.
    pub fn fewest_nodes(&self) -> u32 {
        match self {
            Self::Partition {
                split: Split::Named(groups),
                ..
            }
            | Self::Impair {
                links: Impaired::Between(groups),
                ..
            } => groups.fewest(),
            Self::CutLinks { links, .. }
            | Self::Impair {
                links: Impaired::Links(links),
                ..
            } => links.fewest(),
            kind => match kind.target() {
                Some(Target::Node(node)) => node + 1,
                _ => 0,
            },
        }
    }

    /// Returns the duration, or `None` for faults that are never undone, such as a clock step.
    pub fn lasts(&self) -> Option<DurationRange> {
        let mut copy = *self;
        copy.lasts_mut().copied()
    }

    pub(crate) fn lasts_mut(&mut self) -> Option<&mut DurationRange> {
        match self {
            Self::Partition { lasts, .. }
            | Self::CutClients { lasts }
            | Self::CutLinks { lasts, .. }
            | Self::Isolate { lasts, .. }
            | Self::OneWay { lasts, .. }
            | Self::Impair { lasts, .. }
            | Self::Clog { lasts, .. }
            | Self::ClogLink { lasts }
            | Self::SwizzleClog { lasts, .. }
            | Self::Hold { lasts, .. }
            | Self::Crash { lasts, .. }
            | Self::Pause { lasts, .. }
            | Self::ClockDrift { lasts, .. }
            | Self::RollingRestart { lasts, .. }
            | Self::CrashAtDisk { lasts, .. }
            | Self::CrashLoop { lasts, .. }
            | Self::Wipe { lasts, .. }
            | Self::Upgrade { lasts, .. }
            | Self::ClockFreeze { lasts, .. }
            | Self::PowerLoss { lasts } => Some(lasts),
            Self::Disk(kind) => kind.lasts_mut(),
            Self::ClockStep { .. } | Self::ReplayOld { .. } => None,
        }
    }

    /// Returns whether a situation can end the fault. That requires a single ongoing condition, not a sequence of
    /// actions.
    pub fn may_end_early(&self) -> bool {
        match self {
            Self::SwizzleClog { .. }
            | Self::RollingRestart { .. }
            | Self::PowerLoss { .. }
            | Self::CrashAtDisk { .. }
            | Self::CrashLoop { .. }
            | Self::Wipe { .. }
            | Self::Upgrade { .. } => false,
            kind => kind.lasts().is_some(),
        }
    }

    /// Returns how many of `nodes` nodes a `crash` may leave down at once. The default is half, rounded down, but at
    /// least one. (With 4 nodes, this temporarily loses the quorum.)
    pub fn max_down_of(max_down: Option<u32>, nodes: u32) -> u32 {
        max_down.unwrap_or((nodes / 2).max(1))
    }
}

/// How a `partition` divides the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "faults are `Copy`, and a scenario has few")]
pub enum Split {
    /// `random`: the size of one group is drawn from 1 to all but one.
    Random,
    /// `even`: the groups differ by at most one node. With an even node count, neither side has a majority.
    Even,
    /// `minority`: one group has fewer than half of the nodes, at least one; the other has a majority.
    Minority,
    /// `thirds`: three groups whose sizes differ by at most one node.
    Thirds,
    /// `ring`: each node reaches only its two neighbours in a ring.
    Ring,
    /// `bridge`: two groups that differ by at most one node, and one node that belongs to both.
    Bridge,
    /// `n0 n1 | n2`: explicit groups, the same for every injection.
    Named(Groups),
}

/// Which way a `one-way` fault cuts its node off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// `in`: the node can send but not receive.
    In,
    /// `out`: the node can receive but not send.
    Out,
    /// `any`: either direction, drawn for each injection.
    Any,
}

/// The identity with which a wiped node returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Identity {
    /// `new`: the operator removes the wiped node and adds a spare in its place. The old identity never returns.
    New,
    /// `old`: the node keeps its identity and knows that its disk is new. It receives the log but never votes again.
    Old,
}

/// How a frozen clock resumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Thaw {
    /// `any`: either way, drawn for each injection.
    Any,
    /// `leap`: jumps to the time it would show had it not frozen.
    Leap,
    /// `on`: continues from where it stopped.
    On,
}
