//! Tracks which bytes have settled and may therefore decay. Bytes settle once they have been durable for a while, and a
//! write that the process made knowing this is durable too. That later write *vouches* for them.
//!
//! A process can distinguish decay from a torn write only if intact data shows that the range was once durable. So
//! neither its last write nor recently acknowledged data ever decays.

use crate::time::{Duration, Time};
use std::collections::VecDeque;
use std::ops::Range;

/// The ranges that became durable recently, in a few time buckets.
#[derive(Clone, Debug, Default)]
pub struct Settling {
    buckets: VecDeque<Bucket>,
}

#[derive(Clone, Debug)]
struct Bucket {
    first: Time,
    last: Time,
    /// The smallest range that covers all of the bucket's writes.
    bytes: Range<u64>,
    /// The process's write count when it learned that the whole bucket was durable, or `None` until then.
    notified_at: Option<u64>,
}

impl Settling {
    /// Records that `bytes` became durable. `durable` is the total number of durable writes.
    pub fn add(&mut self, bytes: Range<u64>, now: Time, age: Duration, durable: u64) {
        while self
            .buckets
            .front()
            .is_some_and(|bucket| bucket.has_settled(now, age, durable))
        {
            self.buckets.pop_front();
        }
        match self.buckets.back_mut() {
            Some(bucket) if now < bucket.first + Duration(age.0 / 8) => {
                bucket.bytes = bucket.bytes.start.min(bytes.start)..bucket.bytes.end.max(bytes.end);
                (bucket.last, bucket.notified_at) = (now, None);
            }
            _ => self.buckets.push_back(Bucket {
                first: now,
                last: now,
                bytes,
                notified_at: None,
            }),
        }
    }

    /// Records that unsynced `bytes` survived a crash or a failed sync. They settle as soon as a later write vouches
    /// for them.
    pub fn survived(&mut self, bytes: Range<u64>) {
        self.buckets.push_back(Bucket {
            first: Time::ZERO,
            last: Time::ZERO,
            bytes,
            notified_at: None,
        });
    }

    /// Records that the process, after `made` writes, has been notified of everything that is durable.
    pub fn notified(&mut self, made: u64) {
        let pending = self
            .buckets
            .iter_mut()
            .rev()
            .take_while(|bucket| bucket.notified_at.is_none());
        pending.for_each(|bucket| bucket.notified_at = Some(made));
    }

    /// Records that writes were lost. Only writes after the first `made` can now vouch for durable data.
    pub fn writes_lost(&mut self, made: u64) {
        self.buckets
            .iter_mut()
            .for_each(|bucket| bucket.notified_at = Some(made));
    }

    /// Whether all of these bytes have settled.
    pub fn has(&self, bytes: &Range<u64>, now: Time, age: Duration, durable: u64) -> bool {
        let apart = |bucket: &Bucket| bytes.end <= bucket.bytes.start || bucket.bytes.end <= bytes.start;
        self.buckets
            .iter()
            .all(|bucket| bucket.has_settled(now, age, durable) || apart(bucket))
    }
}

impl Bucket {
    fn has_settled(&self, now: Time, age: Duration, durable: u64) -> bool {
        self.last + age <= now && self.notified_at.is_some_and(|made| made < durable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AGE: Duration = Duration(800);

    #[test]
    fn what_is_durable_settles_with_age_and_with_a_write_that_follows() {
        let mut settling = Settling::default();
        settling.add(0..10, Time(0), AGE, 1);
        let has = |settling: &Settling, now, durable| settling.has(&(5..6), Time(now), AGE, durable);
        assert!(!has(&settling, 5_000, 9), "the process does not know of it");
        settling.notified(1);
        assert!(!has(&settling, 5_000, 1), "nothing was written since");
        assert!(has(&settling, 5_000, 2) && has(&settling, 800, 2));
        assert!(!has(&settling, 799, 2), "it is too young");
        assert!(settling.has(&(10..12), Time(0), AGE, 1), "this was durable long before");
        settling.writes_lost(2);
        assert!(!has(&settling, 5_000, 2) && has(&settling, 5_000, 3));
    }

    #[test]
    fn the_buckets_stay_few() {
        let mut settling = Settling::default();
        for write in 0..10_000 {
            settling.add(write..write + 1, Time(write), AGE, write);
            settling.notified(write);
        }
        assert!(settling.buckets.len() <= 10, "{}", settling.buckets.len());
        assert!(settling.has(&(0..9_000), Time(10_000), AGE, 10_000));
        assert!(!settling.has(&(0..9_990), Time(10_000), AGE, 10_000));
    }
}
