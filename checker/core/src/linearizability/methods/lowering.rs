//! The input form that all fast methods share: operations with shifted times, sorted by call, over values that are
//! small integers.
//!
//! Each method defines the effect of an operation on its data type. [`known_at`] reconstructs an operation as it was
//! known at an earlier moment.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::history::{Atom, History, Operation};
use crate::sort;

/// The return of an operation that never returned.
pub const NEVER: u64 = u64::MAX;

/// The sentinel for a missing operation or value.
pub const NONE: u32 = u32::MAX;

/// An operation with its call and return times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timed<W> {
    /// The recorded time plus one, so that 0 precedes everything.
    pub call: u64,
    /// Shifted like `call`. [`NEVER`] if the outcome is unknown, in which case the operation may still have taken
    /// effect.
    pub returned: u64,
    pub what: W,
    /// Index in the partition.
    pub at: u32,
}

impl<W> Timed<W> {
    /// Returns `None` for the largest times, which are reserved as sentinels.
    pub fn new(operation: &Operation, at: usize, what: W) -> Option<Self> {
        let shifted = |time: u64| time.checked_add(1).filter(|&time| time != NEVER);
        Some(Timed {
            call: shifted(operation.call)?,
            returned: match operation.returned {
                Some(returned) => shifted(returned)?,
                None => NEVER,
            },
            what,
            at: at as u32,
        })
    }

    /// Returns the moment of the operation's return.
    pub fn moment(&self) -> Moment {
        (self.returned, self.at)
    }
}

/// The input of a fast method: operations sorted by call.
pub trait Lowered: Sized {
    /// The effect of an operation.
    type Effect: Copy;

    /// Returns the operations, sorted by call.
    fn ops(&self) -> &[Timed<Self::Effect>];

    /// The moments at which operations returned, in the order of their calls.
    fn returns(&self) -> Vec<Moment> {
        let mut returns = Vec::with_capacity(self.ops().len());
        for op in self.ops() {
            if op.returned != NEVER {
                returns.push(op.moment());
            }
        }
        returns
    }
}

/// A return time, and the operation's index to break ties in history order.
pub type Moment = (u64, u32);

/// Returns the operation at `at` as it was known once all returns up to `until` had happened: without an outcome if it
/// was in flight, and `None` if it had not been called. If `until` is `None`, everything is known.
#[inline(always)]
pub fn known_at(mut operation: Operation, at: usize, until: Option<Moment>) -> Option<Operation> {
    if let Some(moment) = until {
        if operation.call >= moment.0 {
            return None;
        }
        if operation
            .returned
            .is_some_and(|returned| (returned.saturating_add(1), at as u32) > moment)
        {
            (operation.returned, operation.output) = (None, None);
        }
    }
    Some(operation)
}

/// The minimum count for which [`by_time`] uses a bucket sort.
const BUCKETS_MIN: u32 = 256;

/// Returns `0..count` sorted by `time`. This bucket sort is fast when times are evenly spread and nearly sorted, as
/// they are in a history: each index goes to the bucket for its time, leaving only neighbours to sort.
pub fn by_time(count: u32, time: impl Fn(u32) -> u64) -> Vec<u32> {
    let ended = (0..count).map(&time).filter(|&time| time != NEVER);
    let (least, greatest) = ended.fold((NEVER, 0), |(least, greatest), time| {
        (least.min(time), greatest.max(time))
    });
    let sort = |indices: &mut [u32]| sort::by_key(indices, |&index| time(index));
    if count < BUCKETS_MIN || least > greatest {
        let mut sorted: Vec<u32> = (0..count).collect();
        sort(&mut sorted);
        return sorted;
    }
    // Use at most one bucket per index, plus one for `NEVER`.
    let span = greatest - least;
    let shift = (u64::BITS - span.leading_zeros()).saturating_sub(count.ilog2());
    let last = (span >> shift) as usize + 1;
    let bucket = |index: u32| match time(index) {
        NEVER => last,
        time => ((time - least) >> shift) as usize,
    };
    // Holds first the size of each bucket, then its next free position, and finally its end.
    let mut ends = vec![0u32; last + 1];
    (0..count).for_each(|index| ends[bucket(index)] += 1);
    let mut start = 0;
    for end in &mut ends {
        start += std::mem::replace(end, start);
    }
    let mut sorted = vec![0; count as usize];
    for index in 0..count {
        let next = &mut ends[bucket(index)];
        sorted[*next as usize] = index;
        *next += 1;
    }
    let mut start = 0;
    for end in ends.into_iter().take(last) {
        if end - start > 1 {
            sort(&mut sorted[start as usize..end as usize]);
        }
        start = end;
    }
    sorted
}

/// Returns the completed operations among `ops`, sorted by return, with ties in history order.
pub fn by_return<W>(ops: &[Timed<W>]) -> Vec<u32> {
    let mut order = by_time(ops.len() as u32, |op| ops[op as usize].returned);
    order.truncate(order.partition_point(|&op| ops[op as usize].returned != NEVER));
    for equal in order.chunk_by_mut(|&one, &other| ops[one as usize].returned == ops[other as usize].returned) {
        sort::by_key(equal, |&op| u64::from(ops[op as usize].at));
    }
    order
}

/// Sorts `ops` by call.
pub fn by_call<W>(mut ops: Vec<Timed<W>>) -> Vec<Timed<W>> {
    sort::by_key(&mut ops, |op| op.call);
    ops
}

/// Maps atoms to small integers, using a table if the atoms are dense and a hash map otherwise.
pub struct ValueIds {
    pub count: u32,
    null: u32,
    /// The IDs of the integers starting at `least`.
    integers: Vec<u32>,
    least: i64,
    texts: Vec<u32>,
    others: HashMap<Atom, u32, FxBuildHasher>,
}

impl ValueIds {
    /// Creates a mapping for the values of `count` operations. Table sizes are at most proportional to `count`.
    pub fn new(history: &History, count: usize, initial: Option<Atom>) -> Self {
        let (mut least, mut greatest) = history.integers().unwrap_or((0, 0));
        if let Some(Atom::Integer(integer)) = initial {
            (least, greatest) = (least.min(integer), greatest.max(integer));
        }
        let room = 4 * count as u64 + 64;
        let table = |size: u64| vec![NONE; if size <= room { size as usize } else { 0 }];
        let span = greatest.abs_diff(least).saturating_add(1);
        let (integers, texts) = (table(span), table(history.texts() as u64));
        // When there are this many values, about every other operation introduces a new one.
        let others = if integers.is_empty() || texts.is_empty() {
            count / 2
        } else {
            0
        };
        ValueIds {
            count: 0,
            null: NONE,
            integers,
            least,
            texts,
            others: HashMap::with_capacity_and_hasher(others, FxBuildHasher),
        }
    }

    pub fn fresh(&mut self) -> u32 {
        self.count += 1;
        self.count - 1
    }

    pub fn name(&mut self, atom: Atom) -> u32 {
        let place = match atom {
            Atom::Null => Some(&mut self.null),
            Atom::Integer(integer) => usize::try_from(integer.wrapping_sub(self.least))
                .ok()
                .and_then(|place| self.integers.get_mut(place)),
            Atom::Text(text) => self.texts.get_mut(text.index()),
            Atom::Other(_) | Atom::List(_) => None,
        };
        let place = match place {
            Some(place) => place,
            None => self.others.entry(atom).or_insert(NONE),
        };
        if *place == NONE {
            *place = self.count;
            self.count += 1;
        }
        *place
    }
}
