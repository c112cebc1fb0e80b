//! The distributions of a swarm: log-uniform rates and times, in integers.

use crate::spec::range::DurationRange;
use crate::swarm::scales::{Scales, around};
use crate::syntax::units::MILLISECOND;
use simulator::{Ratio, Stream};

/// The mask choices that fault classes depend on.
#[derive(Clone, Copy, Default)]
pub(super) struct SwarmMask {
    /// Faults are many and short rather than few and long.
    pub many: bool,
    /// Leaders answer reads from leases.
    pub lease: bool,
    /// The clock drift bound that leases assume, in parts per million.
    pub lease_ppm: u32,
    /// The time scales that faults follow, in place of `many`.
    pub scales: Option<Scales>,
}

/// A sampler for one class or for the masks, with its own stream.
pub(super) struct Draws {
    stream: Stream,
    /// The run-wide choices that the seed drew.
    pub mask: SwarmMask,
}

impl Draws {
    pub(crate) fn new(seed: u64, name: &str, index: u64) -> Self {
        Self {
            stream: Stream::new(seed, name, index),
            mask: SwarmMask::default(),
        }
    }

    /// Picks one of `items` uniformly.
    pub(crate) fn of<T: Copy>(&mut self, items: &[T]) -> T {
        *self.stream.pick(items).expect("a draw is among something")
    }

    pub(crate) fn chance(&mut self, ppm: u32) -> bool {
        self.stream.chance(Ratio::from_ppm(ppm))
    }

    pub(crate) fn flag(&mut self) -> bool {
        self.of(&[false, true])
    }

    /// Draws from `min..=max`, with roughly equal probability per doubling. Both bounds must be positive.
    pub(crate) fn log_uniform(&mut self, min: u64, max: u64) -> u64 {
        let octaves = (max / min.max(1)).ilog2();
        let low = min.max(1) << self.stream.range(0, octaves.into());
        self.stream.range(low, low.saturating_mul(2).min(max))
    }

    /// Draws a log-uniform ratio, in parts per million.
    pub(crate) fn ppm(&mut self, min: u32, max: u32) -> u32 {
        u32::try_from(self.log_uniform(min.into(), max.into())).expect("it lies between two that fit")
    }

    /// Returns a range from zero to a log-uniform upper bound.
    pub(crate) fn up_to(&mut self, min_ms: u64, max_ms: u64) -> DurationRange {
        DurationRange {
            min_ns: 0,
            max_ns: self.log_uniform(min_ms, max_ms) * MILLISECOND,
        }
    }

    /// Draws the interval between injections. Faults are either frequent and short, or rare and long.
    pub(crate) fn every(&mut self) -> DurationRange {
        if let Some(scales) = self.mask.scales {
            return scales.interval(self);
        }
        let (min, max) = if self.mask.many { (300, 1_500) } else { (1_500, 4_000) };
        self.around(min, max)
    }

    /// Draws the duration of a fault.
    pub(crate) fn lasts(&mut self) -> DurationRange {
        if let Some(scales) = self.mask.scales {
            return scales.any(self);
        }
        let (min, max) = if self.mask.many { (20, 400) } else { (400, 2_500) };
        self.around(min, max)
    }

    /// Returns a range from a log-uniform draw to three times that value.
    pub(crate) fn around(&mut self, min_ms: u64, max_ms: u64) -> DurationRange {
        let shortest = self.log_uniform(min_ms, max_ms) * MILLISECOND;
        DurationRange {
            min_ns: shortest,
            max_ns: shortest * 3,
        }
    }
}

impl Scales {
    /// Draws a range around one of the scales. The longest is two elections, after which a leader may be back.
    pub(super) fn any(self, draws: &mut Draws) -> DurationRange {
        let Self {
            round_trip,
            heartbeat,
            timeout,
            election,
            ..
        } = self;
        around(draws.of(&[round_trip, heartbeat, timeout, election, election, 2 * election]))
    }

    /// Draws the interval between injections: a few elections, but short enough that a fault fires in every run.
    pub(super) fn interval(self, draws: &mut Draws) -> DurationRange {
        around((self.election * draws.of(&[1, 2, 3])).min(self.chaos / 2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_doubling_is_about_as_likely_and_both_bounds_can_come_out() {
        let mut draws = Draws::new(1, "test", 0);
        let drawn: Vec<u64> = (0..8_000).map(|_| draws.log_uniform(10, 160)).collect();
        assert_eq!((drawn.iter().min(), drawn.iter().max()), (Some(&10), Some(&160)));
        for low in [10, 20, 40] {
            let count = drawn.iter().filter(|value| (low..2 * low).contains(*value)).count();
            assert!((1_300..=1_900).contains(&count), "{count} of {low} to {}", 2 * low);
        }
    }
}
