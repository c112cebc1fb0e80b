//! Which bytes of a file have become durable only recently, and are too young to decay.
//!
//! The simulator's `Settling` keeps one range around all recent writes. In a database that writes its first page and
//! its last, that is the whole file. This keeps the very bytes.

use super::ranges::Ranges;
use simulator::{Duration, Time};
use std::collections::VecDeque;
use std::ops::Range;

/// Into how many periods the age of decay is divided.
const PERIODS: u64 = 8;

/// The recent periods, oldest first.
#[derive(Clone, Default)]
pub(super) struct Fresh(VecDeque<Period>);

#[derive(Clone)]
struct Period {
    /// When its first and its last write became durable.
    first: Time,
    last: Time,
    bytes: Ranges,
}

impl Fresh {
    /// Records that `bytes` have become durable. They can decay after `age`.
    pub fn add(&mut self, bytes: Range<u64>, now: Time, age: Duration) {
        while self.0.pop_front_if(|period| period.last + age <= now).is_some() {}
        let has_ended = |period: &Period| period.first + Duration(age.0 / PERIODS) <= now;
        if self.0.back().is_none_or(has_ended) {
            self.0.push_back(Period {
                first: now,
                last: now,
                bytes: Ranges::default(),
            });
        }
        let period = self.0.back_mut().expect("there is one now");
        period.last = now;
        period.bytes.insert(bytes);
    }

    /// Removes the bytes that are younger than `age` from a set.
    pub fn remove_from(&self, set: &mut Ranges, now: Time, age: Duration) {
        for period in self.0.iter().filter(|period| now < period.last + age) {
            for run in period.bytes.within(0..u64::MAX) {
                set.remove(run);
            }
        }
    }
}
