//! The clocks of a node. They stand still while its code runs, unless that code spins on them or works without a pause.

use crate::kernel::Identity;
use simulator::LocalTime;
use squall_tracer::encode_clock_page;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::Duration;

/// Code that reads the clock this often in one event is taken to spin until it moves.
const SPIN_READINGS: u64 = 100_000;
/// The nanoseconds by which each further reading moves it at first. Code that calibrates a counter needs fine steps.
const SPIN_STEP: u64 = 1_000;
/// How far spinning may take a node ahead of the host, before its thread must wait for that.
const LEAD_MAX: u64 = 5_000_000;
/// Nothing that is due after ten years can matter, and sums must not overflow.
const HORIZON: u64 = 10 * 365 * 86_400 * 1_000_000_000;

/// What the simulator's clock of a node shows.
#[derive(Clone, Copy, Debug)]
pub struct Reading {
    /// The reading itself, which the wall clock follows.
    pub local: LocalTime,
    /// The nanoseconds by which steps have moved it. The monotonic clock leaves these out.
    pub stepped: i64,
}

impl Reading {
    fn without_steps(self) -> u64 {
        self.local.0.saturating_add_signed(self.stepped.saturating_neg())
    }
}

/// When a wait or a timer is over.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deadline {
    /// Like all times of the kernel, in nanoseconds since the boot.
    pub at: u64,
    /// Whether it was given as a reading of the wall clock, so that a step moves it.
    follows_wall: bool,
}

impl Deadline {
    pub(crate) fn follow_step(&mut self, step: i64) {
        if self.follows_wall {
            self.at = self.at.saturating_add_signed(step.saturating_neg()).min(HORIZON);
        }
    }
}

/// The clocks on which a thread can wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Timeline {
    Wall,
    Monotonic,
}

#[derive(Clone)]
pub(crate) struct Clock {
    epoch: Duration,
    /// The monotonic clock at the boot.
    origin: Duration,
    /// The time of the current event.
    now: u64,
    /// What `now` stands for.
    reading: Reading,
    /// The time that the programs have seen, which spinning takes beyond `now`.
    seen: u64,
    /// How many readings in a row were those of spinning code.
    spins: u64,
}

impl Clock {
    pub(crate) fn new(identity: &Identity, reading: Reading) -> Self {
        Self {
            epoch: identity.epoch,
            origin: identity.uptime + Duration::from_nanos(reading.without_steps()),
            now: 0,
            reading,
            seen: 0,
            spins: 0,
        }
    }

    /// Follows the node's clock. Returns by how many nanoseconds the wall clock has been stepped since the last call.
    pub(crate) fn follow(&mut self, reading: Reading) -> i64 {
        let before = std::mem::replace(&mut self.reading, reading);
        self.now += reading.without_steps().saturating_sub(before.without_steps());
        if self.now > self.seen {
            self.seen = self.now;
            self.spins = 0;
        }
        reading.stepped.wrapping_sub(before.stepped)
    }

    pub(crate) fn now(&self) -> u64 {
        self.now
    }

    pub(crate) fn local(&self) -> LocalTime {
        self.reading.local
    }

    pub(crate) fn to_local(&self, time: u64) -> LocalTime {
        LocalTime(self.local().0.saturating_add(time.saturating_sub(self.now)))
    }

    pub(crate) fn to_wall(&self, LocalTime(local): LocalTime) -> Duration {
        self.epoch + Duration::from_nanos(local)
    }

    pub(crate) fn read(&self, timeline: Timeline) -> Duration {
        match timeline {
            Timeline::Wall => self.to_wall(LocalTime(self.local().0 + (self.seen - self.now))),
            Timeline::Monotonic => self.origin + Duration::from_nanos(self.seen),
        }
    }

    /// Returns the time that lies `length` after what the programs see.
    pub(crate) fn after(&self, length: Duration) -> Deadline {
        let nanoseconds = u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        Deadline {
            // A wait that is over at once must not depend on how far the node is ahead.
            at: match nanoseconds {
                0 => self.now,
                _ => self.seen.saturating_add(nanoseconds).min(HORIZON),
            },
            follows_wall: false,
        }
    }

    /// Returns the time at which a clock will show `reading`.
    pub(crate) fn when(&self, timeline: Timeline, reading: Duration) -> Deadline {
        Deadline {
            follows_wall: timeline == Timeline::Wall,
            ..self.after(reading.saturating_sub(self.read(timeline)))
        }
    }

    /// Makes a sleep last at least `slack` nanoseconds, unless it is over at once.
    pub(crate) fn add_slack(&self, mut deadline: Deadline, slack: u64) -> Deadline {
        if deadline.at > self.seen {
            deadline.at = deadline.at.max(self.seen + slack);
        }
        deadline
    }

    pub(crate) fn is_due(&self, deadline: Deadline) -> bool {
        deadline.at <= self.now
    }

    pub(crate) fn measure_left(&self, deadline: Deadline) -> Duration {
        Duration::from_nanos(deadline.at.saturating_sub(self.seen))
    }

    /// Lets the programs see that their work has taken time.
    pub(crate) fn advance(&mut self, nanoseconds: u64) {
        self.seen += nanoseconds;
    }

    /// Moves the clocks for code that spins on them, and returns by how many nanoseconds.
    pub(crate) fn spin(&mut self) -> u64 {
        self.spins += 1;
        // The steps grow, so that a long spin takes few of them.
        let step = SPIN_STEP << (self.spins / 2_048).min(10);
        self.seen += step;
        step
    }

    /// Returns the time that the programs have seen, if the host must catch up with it before they go on.
    pub(crate) fn find_excessive_lead(&self) -> Option<u64> {
        (self.seen - self.now > LEAD_MAX).then_some(self.seen)
    }

    /// Shows the time on the page from which the programs read it. All processes of a run share that page.
    pub(crate) fn publish(&self, shared: &File) {
        let readings = if self.spins == 0 { SPIN_READINGS } else { 0 };
        let page = encode_clock_page(self.read(Timeline::Monotonic), self.read(Timeline::Wall), readings);
        shared.write_all_at(&page, 0).expect("the page is in memory");
    }
}
