//! Draws what makes the threads and tasks of a hosted program interleave: a busy process, a late task or a late thread.
//!
//! A saved run records each draw. A draw that is missing from it replays with its *neutral* value, here no delay. So
//! shrinking a failed run removes the delays that do not matter.

use crate::decision::{DecisionScope, Subject, Topic};
use crate::random::{Ratio, Stream};

/// A delay is the longest one, halved up to this many times.
const HALVINGS_MAX: u64 = 6;
/// A late task is hit within 2 to the power of this many operations, or wake-ups.
const OPERATION_BITS_MAX: u64 = 5;
const WAKE_BITS_MAX: u64 = 3;
/// Blocking work is late this many times as often as a task, since it is what takes time.
const BLOCKING_FACTOR: u32 = 4;

/// The key under which a saved run records the order of threads. Such a node has no late writes, which also borrow it.
const THREADS: Topic = Topic::Replay;

/// The keys of holds and of slow sites, which only links use otherwise. After the faults, a proposal of these is void.
const HOLDS: Topic = Topic::Copy;
const SLOW_SITES: Topic = Topic::Behind;

/// A delay that has been drawn for whichever task or thread it hits.
#[derive(Clone, Copy, Debug)]
pub struct Delay {
    /// The kind of moment at which it begins.
    pub moment: Moment,
    /// How many such moments come first. It is less than Tokio's budget.
    pub steps: u64,
    /// In nanoseconds.
    pub length: u64,
}

/// Where a task or a thread is held up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Before it runs, also for the first time.
    Wake,
    /// At one of Tokio's operations, or after a system call.
    Operation,
}

/// How often the tasks of a machine are delayed, and by how much.
#[derive(Clone, Copy, Debug)]
pub struct Delays {
    /// The chance that an event has a delay, in parts per million.
    pub ppm: u32,
    /// In nanoseconds.
    pub longest: u64,
}

/// A delay that an event has drawn for its node.
#[derive(Debug)]
pub enum Drawn {
    /// No task runs for this long, while packets keep arriving.
    Busy(u64),
    /// One task is late.
    LateTask(Delay),
}

impl Delays {
    /// Draws the delay of one event, if it has one. Only a packet can find the process busy.
    #[inline]
    pub fn draw_for_event(self, is_packet: bool, stream: &mut Stream) -> Option<Drawn> {
        stream.on(Topic::OwnWork, |stream| {
            let length = self.draw_length(self.ppm, stream)?;
            // One delay in four makes the process busy, and one wakes a task late. The rest hold a task at an await.
            let (moment, bits_max) = match stream.below(4) {
                3 if is_packet => return Some(Drawn::Busy(length)),
                2 => (Moment::Wake, WAKE_BITS_MAX),
                _ => (Moment::Operation, OPERATION_BITS_MAX),
            };
            // `steps` such moments pass before the delay hits. Most events have only a few, so favour small numbers.
            let bits = bits_max - stream.below(bits_max);
            let steps = stream.below(1 << bits);
            Some(Drawn::LateTask(Delay { moment, steps, length }))
        })
    }

    /// Draws how much later than it could a thread with blocking work runs.
    #[inline]
    pub fn draw_for_blocking_work(self, stream: &mut Stream) -> Option<u64> {
        let ppm = (self.ppm * BLOCKING_FACTOR).min(1_000_000);
        stream.on(Topic::OwnWork, |stream| self.draw_length(ppm, stream))
    }

    /// Draws which of `count` ready threads runs next. The neutral one is the first.
    #[inline]
    pub fn draw_place(self, count: usize, stream: &mut Stream) -> usize {
        if count < 2 || !self.draw_switch(stream) {
            return 0;
        }
        1 + stream.on(THREADS, |stream| stream.below(count as u64 - 1)) as usize
    }

    /// Draws whether the order of the threads departs from that in which they became ready.
    #[inline]
    pub fn draw_switch(self, stream: &mut Stream) -> bool {
        self.ppm > 0 && stream.on(THREADS, |stream| stream.chance(Ratio::from_ppm(self.ppm)))
    }

    /// Draws the length of a delay that has a chance of `ppm` in a million, or `None` for no delay.
    ///
    /// The neutral length is the longest, which most surely keeps a race while the rest of a run shrinks.
    #[inline]
    fn draw_length(self, ppm: u32, stream: &mut Stream) -> Option<u64> {
        let is_hit = ppm > 0 && stream.chance(Ratio::from_ppm(ppm));
        is_hit.then(|| (self.longest >> stream.range(0, HALVINGS_MAX)).max(1))
    }
}

/// Draws whether a delay in a process with tasks hits a whole thread, and not one task.
#[inline]
pub fn draw_is_for_thread(stream: &mut Stream) -> bool {
    stream.on(Topic::OwnWork, |stream| stream.below(4) == 3)
}

/// A hold at an instruction. It is stored as one decision, so that shrinking keeps or removes all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HoldDecision {
    /// A part of the hash of the instruction's file, below 2 to the power of [`Self::TAG_BITS`].
    pub tag: u64,
    /// The instruction's place in that file, below 2 to the power of [`Self::OFFSET_BITS`].
    pub offset: u64,
    /// The hits to let pass, below 2 to the power of [`Self::SKIP_BITS`].
    pub skip: u64,
    /// The length of the hold, in units of [`Self::UNIT_NS`].
    pub units: u64,
}

impl HoldDecision {
    /// The width of `tag`, which has the highest bits. The other fields follow in their order.
    pub const TAG_BITS: u32 = 16;
    /// The width of `offset`.
    pub const OFFSET_BITS: u32 = 30;
    /// The width of `skip`.
    pub const SKIP_BITS: u32 = 3;
    const LENGTH_BITS: u32 = 15;
    /// The nanoseconds of one of the `units`.
    pub const UNIT_NS: u64 = 10_000;

    /// Returns the decision.
    pub fn encode(self) -> u64 {
        let place = self.tag << Self::OFFSET_BITS | self.offset;
        (place << Self::SKIP_BITS | self.skip) << Self::LENGTH_BITS | self.units
    }

    /// Reads a decision.
    pub fn decode(decision: u64) -> Self {
        let field = |below: u32, bits: u32| decision >> below & ((1 << bits) - 1);
        Self {
            tag: decision >> (Self::OFFSET_BITS + Self::SKIP_BITS + Self::LENGTH_BITS),
            offset: field(Self::SKIP_BITS + Self::LENGTH_BITS, Self::OFFSET_BITS),
            skip: field(Self::LENGTH_BITS, Self::SKIP_BITS),
            units: field(0, Self::LENGTH_BITS),
        }
    }

    /// Returns the length in nanoseconds.
    pub fn length_ns(self) -> u64 {
        self.units * Self::UNIT_NS
    }
}

/// A system call at one place that returns late every time, likewise as one decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlowSiteDecision {
    /// The call and its place, below 2 to the power of [`Self::SITE_BITS`].
    pub site: u64,
    /// The delay in microseconds.
    pub micros: u64,
}

impl SlowSiteDecision {
    const DELAY_BITS: u32 = 18;
    /// The width of `site`, which has the highest bits.
    pub const SITE_BITS: u32 = u64::BITS - Self::DELAY_BITS;

    /// Returns the decision.
    pub fn encode(self) -> u64 {
        self.site << Self::DELAY_BITS | self.micros
    }

    /// Reads a decision.
    pub fn decode(decision: u64) -> Self {
        Self {
            site: decision >> Self::DELAY_BITS,
            micros: decision % (1 << Self::DELAY_BITS),
        }
    }
}

/// Returns the nanoseconds of the hold or of the slow site that a decision stands for, if it is one of the two.
pub fn find_hold_length(subject: Subject, decision: u64) -> Option<u64> {
    match (subject.topic, subject.scope) {
        (HOLDS, DecisionScope::One(_)) => Some(HoldDecision::decode(decision).length_ns()),
        (SLOW_SITES, DecisionScope::One(_)) => Some(SlowSiteDecision::decode(decision).micros * 1_000),
        _ => None,
    }
}

/// Decides on a hold at an instruction, as one number above 0. Only that is recorded, and not the draws that lead to
/// it. So it keeps its meaning when shrinking changes what there is to draw from.
pub fn decide_hold(stream: &mut Stream, draw: &mut dyn FnMut(&mut Stream) -> Option<u64>) -> Option<u64> {
    decide_whole(stream, HOLDS, draw)
}

/// The same for a slow site.
pub fn decide_slow_site(stream: &mut Stream, draw: &mut dyn FnMut(&mut Stream) -> Option<u64>) -> Option<u64> {
    decide_whole(stream, SLOW_SITES, draw)
}

/// Returns the nanoseconds between a machine's draws of holds, or of slow sites, if `subject` is one of the two. A
/// decision's number therefore tells about when it was drawn.
pub fn find_hold_interval(subject: Subject) -> Option<u64> {
    match (subject.topic, subject.scope) {
        // The kernel has a tick of 25 ms. It draws four holds at each, and a slow site at every twentieth.
        (HOLDS, DecisionScope::One(_)) => Some(6_250_000),
        (SLOW_SITES, DecisionScope::One(_)) => Some(500_000_000),
        _ => None,
    }
}

fn decide_whole(stream: &mut Stream, topic: Topic, draw: &mut dyn FnMut(&mut Stream) -> Option<u64>) -> Option<u64> {
    let decision = stream.on(topic, |stream| stream.decide(0, |stream| draw(stream).unwrap_or(0)));
    (decision > 0).then_some(decision)
}
