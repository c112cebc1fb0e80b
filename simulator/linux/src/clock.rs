//! The clocks of a node. They stand still while its code runs, unless that code spins on them or works without a pause.

use crate::kernel::Identity;
use simulator::LocalTime;
use squall_tracer::{ClockPage, NUDGE_NANOSECONDS, READINGS_PER_NUDGE};
use std::ops::Add;
use std::time::Duration;

/// Code that reads the clock this often in one event is taken to spin until it moves.
const SPIN_READINGS: u64 = 100_000;
/// How far each further reading moves the clock at first. Code that calibrates a counter needs fine steps.
const SPIN_STEP: Duration = Duration::from_micros(1);
/// Code that measures its own work must see that take time. So after this many readings without a call, a *nudge* moves
/// the clock by [`NUDGE_NANOSECONDS`].
const FREE_READINGS: u64 = 24;
/// A nudge may cost a stop, so code that only reads the clock often gets no more than this many in a row.
const NUDGES_MAX: u32 = 64;
/// How far spinning may take a node ahead of the host, before its thread must wait for that.
const LEAD_MAX: Duration = Duration::from_millis(5);
/// Nothing that is due after ten years can matter, and sums must not overflow.
const HORIZON: KernelTime = KernelTime(10 * 365 * 86_400 * 1_000_000_000);

/// An instant, as the time since the node's boot. Steps of the wall clock do not move it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct KernelTime(u64);

impl KernelTime {
    pub(crate) const BOOT: Self = Self(0);

    /// `squall-net` counts in bare nanoseconds, from any origin that its user chooses.
    pub(crate) fn from_nanos(nanoseconds: u64) -> Self {
        Self(nanoseconds)
    }

    pub(crate) fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the time since an earlier instant, or zero if that is later.
    pub(crate) fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

/// The sum saturates, since a program may ask for a timeout of any length.
impl Add<Duration> for KernelTime {
    type Output = Self;

    fn add(self, length: Duration) -> Self {
        Self(
            self.0
                .saturating_add(u64::try_from(length.as_nanos()).unwrap_or(u64::MAX)),
        )
    }
}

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
    pub at: KernelTime,
    /// Whether it was given as a reading of the wall clock, so that a step moves it.
    follows_wall: bool,
}

impl Deadline {
    pub(crate) fn follow_step(&mut self, step: i64) {
        if self.follows_wall {
            self.at = KernelTime(self.at.0.saturating_add_signed(step.saturating_neg())).min(HORIZON);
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
    now: KernelTime,
    /// What `now` stands for.
    reading: Reading,
    /// The time that the programs see. Spinning takes it beyond `now`, and it is earlier while a thread catches up with
    /// its short sleeps.
    seen: KernelTime,
    /// How far that may be set back.
    earliest: KernelTime,
    /// How many readings in a row were those of spinning code.
    spins: u64,
    /// How many more readings of this event the page may answer, and how many of those it has been allowed.
    readings_left: u64,
    readings_allowed: u64,
    /// The readings of any clock in the running thread's stretch, but for the latest of the page.
    stretch_readings: u64,
    /// How many nudges there have been since the last call. `None` if the clock has none.
    nudges: Option<u32>,
}

impl Clock {
    pub(crate) fn new(identity: &Identity, reading: Reading, has_nudges: bool) -> Self {
        Self {
            epoch: identity.epoch,
            origin: identity.uptime + Duration::from_nanos(reading.without_steps()),
            now: KernelTime::BOOT,
            reading,
            seen: KernelTime::BOOT,
            earliest: KernelTime::BOOT,
            spins: 0,
            readings_left: 0,
            readings_allowed: 0,
            stretch_readings: 0,
            nudges: has_nudges.then_some(0),
        }
    }

    /// Follows the node's clock. Returns by how many nanoseconds the wall clock has been stepped since the last call.
    pub(crate) fn follow(&mut self, reading: Reading) -> i64 {
        let before = std::mem::replace(&mut self.reading, reading);
        self.now.0 += reading.without_steps().saturating_sub(before.without_steps());
        // The host has caught up with what the programs have seen, so a spin on the clock is over.
        if self.now > self.seen {
            self.seen = self.now;
            self.spins = 0;
        }
        reading.stepped.wrapping_sub(before.stepped)
    }

    pub(crate) fn now(&self) -> KernelTime {
        self.now
    }

    pub(crate) fn seen(&self) -> KernelTime {
        self.seen
    }

    pub(crate) fn local(&self) -> LocalTime {
        self.reading.local
    }

    pub(crate) fn to_local(&self, time: KernelTime) -> LocalTime {
        LocalTime(self.local().0.saturating_add(time.0.saturating_sub(self.now.0)))
    }

    pub(crate) fn to_wall(&self, LocalTime(local): LocalTime) -> Duration {
        self.epoch + Duration::from_nanos(local)
    }

    pub(crate) fn read(&self, timeline: Timeline) -> Duration {
        match timeline {
            Timeline::Wall => self.to_wall(LocalTime((self.local().0 + self.seen.0).saturating_sub(self.now.0))),
            Timeline::Monotonic => self.origin + self.seen.since(KernelTime::BOOT),
        }
    }

    /// Returns the time that lies `length` after what the programs see.
    pub(crate) fn after(&self, length: Duration) -> Deadline {
        Deadline {
            // A wait that is over at once must not depend on how far the node is ahead.
            at: if length.is_zero() {
                self.now
            } else {
                (self.seen + length).min(HORIZON)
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

    /// Makes a sleep last at least `slack`, unless it is over at once.
    pub(crate) fn add_slack(&self, mut deadline: Deadline, slack: Duration) -> Deadline {
        if deadline.at > self.seen {
            deadline.at = deadline.at.max(self.seen + slack);
        }
        deadline
    }

    pub(crate) fn is_due(&self, deadline: Deadline) -> bool {
        deadline.at <= self.now
    }

    pub(crate) fn measure_left(&self, deadline: Deadline) -> Duration {
        deadline.at.since(self.seen)
    }

    /// Lets the programs see that their work has taken time.
    pub(crate) fn advance(&mut self, length: Duration) {
        self.seen = self.seen + length;
    }

    /// Shows an earlier `time` to the thread whose turn begins, but goes back by `most` at most.
    pub(crate) fn set_back(&mut self, time: KernelTime, most: Duration, page: &ClockPage) {
        let limit = KernelTime(self.now.0.saturating_sub(most.as_nanos() as u64));
        self.seen = self.seen.min(time.max(limit).max(self.earliest));
        self.show(page);
    }

    pub(crate) fn is_set_back(&self) -> bool {
        self.seen < self.now
    }

    /// Moves clocks that have been set back to the end of a sleep, if that is over by now. Returns whether it is.
    pub(crate) fn skip_to(&mut self, end: Deadline, page: &ClockPage) -> bool {
        let is_missed = self.seen < end.at && self.is_due(end);
        if is_missed {
            self.seen = end.at;
            self.show(page);
            self.renew_readings(page);
        }
        is_missed
    }

    /// Undoes what is left of [`set_back`](Self::set_back).
    pub(crate) fn return_to_present(&mut self, page: &ClockPage) {
        if self.is_set_back() {
            self.seen = self.now;
            self.show(page);
        }
    }

    /// Keeps the clocks from being set back before what they show. Call it when that time may have got into memory.
    pub(crate) fn close_past(&mut self) {
        self.earliest = self.seen;
    }

    /// Moves the clocks for code that spins on them, and returns how far.
    pub(crate) fn spin(&mut self, page: &ClockPage) -> Duration {
        self.spins += 1;
        // The steps grow, so that a long spin takes few of them.
        let step = SPIN_STEP * (1 << (self.spins / 2_048).min(10));
        self.advance(step);
        // The page may still answer, as it does after a raw `clock_gettime`, and must not show an earlier time.
        self.show(page);
        step
    }

    /// Returns the time that the programs have seen, if the host must catch up with it before they go on.
    pub(crate) fn find_excessive_lead(&self) -> Option<KernelTime> {
        (self.seen.since(self.now) > LEAD_MAX).then_some(self.seen)
    }

    /// Shows the time on the page from which the programs read it. All processes of a run share that page.
    pub(crate) fn publish(&mut self, page: &ClockPage) {
        self.show(page);
        // While code spins, each reading must be a system call, since only that can move the clock.
        self.readings_left = if self.spins == 0 { SPIN_READINGS } else { 0 };
        self.readings_allowed = 0;
        page.allow_readings(0);
        self.renew_readings(page);
    }

    fn show(&self, page: &ClockPage) {
        page.show(self.read(Timeline::Monotonic), self.read(Timeline::Wall));
    }

    /// Lets the page answer the readings that follow a call.
    pub(crate) fn renew_readings(&mut self, page: &ClockPage) {
        self.nudges = self.nudges.map(|_| 0);
        self.allow_readings(page, self.nudges.map_or(SPIN_READINGS, |_| FREE_READINGS));
    }

    /// Returns the readings that follow a call which a process answers itself.
    pub(crate) fn count_free_readings(&self) -> u32 {
        if self.spins == 0 { FREE_READINGS as u32 } else { 0 }
    }

    /// Lets the page answer at most this many further readings.
    pub(crate) fn allow_readings(&mut self, page: &ClockPage, most: u64) {
        self.stretch_readings = self.count_stretch_readings(page);
        self.readings_left = self.count_readings_left(page);
        self.readings_allowed = most.min(self.readings_left);
        page.allow_readings(self.readings_allowed);
    }

    /// Counts the readings anew. Call it after [`renew_readings`](Self::renew_readings).
    pub(crate) fn begin_stretch(&mut self) {
        self.stretch_readings = 0;
    }

    /// Counts a reading at which a thread has stopped.
    pub(crate) fn note_reading(&mut self) {
        self.stretch_readings += 1;
    }

    pub(crate) fn count_stretch_readings(&self, page: &ClockPage) -> u64 {
        self.stretch_readings + (self.readings_left - self.count_readings_left(page))
    }

    /// Returns how many more readings of this event the page may answer.
    fn count_readings_left(&self, page: &ClockPage) -> u64 {
        // A program can write to the page, so the number there may be any.
        let unused = page.count_readings_left().max(0).cast_unsigned();
        self.readings_left - self.readings_allowed.saturating_sub(unused)
    }

    /// Moves the clocks a little, if that is why the page has refused a reading. Returns whether it is.
    pub(crate) fn nudge(&mut self, page: &ClockPage) -> bool {
        let is_due = page.count_readings_left() < 0 && self.count_readings_left(page) > 0;
        let Some(nudges) = self.nudges.as_mut().filter(|_| is_due) else {
            return false;
        };
        *nudges += 1;
        let most = if *nudges < NUDGES_MAX {
            READINGS_PER_NUDGE
        } else {
            SPIN_READINGS
        };
        self.advance(Duration::from_nanos(NUDGE_NANOSECONDS));
        self.show(page);
        self.allow_readings(page, most);
        true
    }

    /// Lets the thread that is about to run make its [nudges](Self::nudge) without a stop. Returns how many it may.
    pub(crate) fn offer_nudges(&self, page: &ClockPage) -> u64 {
        // The last one allows far more readings, which only the kernel can do.
        let count = self
            .nudges
            .map_or(0, |made| u64::from((NUDGES_MAX - 1).saturating_sub(made)));
        let has_readings = self.readings_left > self.readings_allowed + count * READINGS_PER_NUDGE;
        // The missed sleeps of a thread that catches up may take the rest of the second.
        if has_readings && !self.is_set_back() {
            page.offer_nudges(count)
        } else {
            0
        }
    }

    /// Catches up with the nudges that the thread has made.
    pub(crate) fn withdraw_nudges(&mut self, page: &ClockPage, offered: u64) {
        // A program can write to the page, so the number there may be any.
        let used = offered.saturating_sub(page.withdraw_nudges());
        if used > 0 {
            self.nudges = self.nudges.map(|made| made + used as u32);
            self.advance(Duration::from_nanos(used * NUDGE_NANOSECONDS));
            self.readings_allowed += used * READINGS_PER_NUDGE;
            self.stretch_readings += used;
        }
    }
}
