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
