//! What can be said of failures that nobody has seen yet.
//!
//! A failure that one run in thousands shows is like a rare species, and a campaign like a catch. How much of the catch
//! was seen only once tells how much has not been seen at all: the chance that the next run shows something new is
//! about the share of runs whose failure no other run had (I. J. Good, "The population frequencies of species", 1953).
//! How many new ones so many more runs will show follows from how many were seen once, twice and so on (Good and
//! Toulmin 1956), with the weights by which Efron and Thisted (1976) calm that sum.
//!
//! Both take it that the runs to come are drawn as those before were, from the same code.

#![expect(clippy::float_arithmetic, reason = "an estimate is shown, and decides nothing")]

use serde::Serialize;

/// 97.5 % of a normal distribution lie below this.
const Z: f64 = 1.96;
/// The least mean at which fewer than 5 % of Poisson's counts are zero: the rule of three.
const NONE_SEEN: f64 = 2.996;
/// Failures that more runs than this have shown say nothing of those that none has.
const OFTEN: u32 = 10;

/// Runs, and what they showed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Seen {
    /// How many runs there were.
    pub runs: u64,
    /// Of each failure that was seen, how many runs showed it.
    pub counts: Vec<u64>,
}

/// How likely the next run shows a failure that none has shown, in runs: once in so many.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Unseen {
    /// The estimate; null where every failure was seen more than once, or none at all.
    pub one_in: Option<u64>,
    /// With 95 % confidence it is no oftener than once in so many; at least 1.
    pub at_most_one_in: u64,
    /// And no rarer; null where it may be never.
    pub at_least_one_in: Option<u64>,
}

/// How many failures that nobody has seen so many more runs will show.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Forecast {
    /// The runs to come, at most as many as there were.
    pub runs: u64,
    /// The estimate, in tenths of a failure.
    pub tenths: u64,
    /// In 95 of 100 campaigns there are at least so many.
    pub least: u64,
    /// And at most so many.
    pub most: u64,
}

impl Seen {
    /// How many failures just so many runs have shown.
    fn shown_by(&self, runs: u64) -> f64 {
        self.counts.iter().filter(|count| **count == runs).count() as f64
    }

    /// The chance of something new in the next run; `None` if there was no run.
    pub fn unseen(&self) -> Option<Unseen> {
        if self.runs == 0 {
            return None;
        }
        let one_in = |mean: f64| ((self.runs as f64 / mean) as u64).max(1);
        let once = self.shown_by(1);
        let (least, most) = bounds(once);
        Some(Unseen {
            one_in: (once > 0.0).then(|| one_in(once)),
            at_most_one_in: one_in(most),
            at_least_one_in: (least > 0.0).then(|| one_in(least)),
        })
    }

    /// How many new ones so many more runs will show. There is nothing to go by for more runs than there were: it is
    /// then for as many.
    pub fn forecast(&self, runs: u64) -> Forecast {
        let runs = runs.min(self.runs);
        let ratio = runs as f64 / (self.runs as f64).max(1.0);
        let (mut sum, mut variance, mut power) = (0.0, 0.0, -1.0);
        for times in 1..=OFTEN {
            power *= -ratio;
            let weight = power * calmed(times, ratio);
            sum += weight * self.shown_by(times.into());
            variance += weight * weight * self.shown_by(times.into());
        }
        // No more can be new than if nothing were ever seen twice.
        let once = self.shown_by(1);
        let expected = f64::clamp(sum, 0.0, ratio * once);
        // What was seen deviates from its mean, and so will what is to come.
        let width = Z * (variance + expected).max(1.0).sqrt();
        let most = if once > 0.0 {
            expected + width
        } else {
            NONE_SEEN * ratio
        };
        Forecast {
            runs,
            tenths: (expected * 10.0 + 0.5) as u64,
            least: (expected - width).max(0.0).ceil() as u64,
            most: most.ceil() as u64,
        }
    }
}

/// Between which means a Poisson distribution's lies that gave this count, with 95 % confidence (Byar's approximation).
fn bounds(count: f64) -> (f64, f64) {
    if count < 1.0 {
        return (0.0, NONE_SEEN);
    }
    let bound = |count: f64, z: f64| {
        let root = 1.0 - 1.0 / (9.0 * count) + z / (3.0 * count.sqrt());
        count * root * root * root
    };
    (bound(count, -Z), bound(count + 1.0, Z))
}

/// The weight of what was seen so often: the chance that at least so many of [`OFTEN`] throws hit, each with a chance
/// of 1 in 1 + `ratio`.
fn calmed(times: u32, ratio: f64) -> f64 {
    let hit = 1.0 / (1.0 + ratio);
    // chances[n]: that of n hits so far.
    let mut chances = [0.0; OFTEN as usize + 1];
    chances[0] = 1.0;
    for throw in 1..=OFTEN as usize {
        for hits in (0..=throw).rev() {
            let before = if hits > 0 { chances[hits - 1] * hit } else { 0.0 };
            chances[hits] = chances[hits] * (1.0 - hit) + before;
        }
    }
    chances[times as usize..].iter().sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::Stream;
    use std::collections::BTreeMap;

    #[test]
    fn runs_without_a_failure_obey_the_rule_of_three() {
        let seen = Seen {
            runs: 2_996_000,
            counts: Vec::new(),
        };
        let unseen = seen.unseen().unwrap();
        assert_eq!((unseen.one_in, unseen.at_least_one_in), (None, None));
        assert!((999_999..=1_000_000).contains(&unseen.at_most_one_in), "{unseen:?}");
        let forecast = seen.forecast(u64::MAX);
        assert_eq!((forecast.runs, forecast.tenths, forecast.least), (2_996_000, 0, 0));
        assert!((3..=4).contains(&forecast.most), "{forecast:?}");
        assert_eq!(Seen::default().unseen(), None);
    }

    #[test]
    fn what_was_seen_once_tells_of_what_was_not_seen() {
        let seen = Seen {
            runs: 1_000,
            counts: vec![1, 1, 1, 1, 300, 12],
        };
        let unseen = seen.unseen().unwrap();
        assert_eq!(unseen.one_in, Some(250));
        // Garwood's exact bounds for 4 are 1.09 and 10.24.
        assert!((96..=98).contains(&unseen.at_most_one_in), "{unseen:?}");
        assert!((900..=930).contains(&unseen.at_least_one_in.unwrap()), "{unseen:?}");
    }

    /// Campaigns over failures of known frequencies: the forecast for the second half against what it shows.
    #[test]
    fn the_interval_holds_in_most_campaigns() {
        let (mut held, mut expected, mut shown) = (0, 0, 0);
        let campaigns = 400;
        for campaign in 0..campaigns {
            let mut stream = Stream::new(campaign, "risk", 0);
            // Sixty failures, the n-th of which one run in 20 n² shows, or so.
            let rates: Vec<u64> = (1..=60).map(|n| 20 * n * n / (1 + campaign % 3)).collect();
            let mut half = || {
                let mut counts: BTreeMap<usize, u64> = BTreeMap::new();
                for _ in 0..2_000 {
                    for (failure, rate) in rates.iter().enumerate() {
                        if stream.below(*rate) == 0 {
                            *counts.entry(failure).or_default() += 1;
                        }
                    }
                }
                counts
            };
            let (first, second) = (half(), half());
            let new = second.keys().filter(|failure| !first.contains_key(failure)).count() as u64;
            let seen = Seen {
                runs: 2_000,
                counts: first.into_values().collect(),
            };
            let forecast = seen.forecast(2_000);
            held += u64::from((forecast.least..=forecast.most).contains(&new));
            (expected, shown) = (expected + forecast.tenths, shown + 10 * new);
        }
        assert!(held * 100 >= campaigns * 93, "{held} of {campaigns}");
        assert!(expected.abs_diff(shown) * 10 < shown, "{expected} {shown}");
    }
}
