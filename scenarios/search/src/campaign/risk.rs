//! Estimates of failures that have not been seen yet.
//!
//! This is the unseen species problem, with failures as species and the campaign as the sample. The probability that
//! the next run shows a new failure is about the fraction of runs whose failure was seen only once (I. J. Good, "The
//! population frequencies of species", 1953). The number of new failures in further runs follows from how many were
//! seen once, twice and so on (Good and Toulmin 1956), with the smoothing weights of Efron and Thisted (1976).
//!
//! Both estimates assume that future runs are drawn like past ones, from the same code.

#![expect(clippy::float_arithmetic, reason = "an estimate is shown, and decides nothing")]

use serde::Serialize;

/// The 97.5th percentile of the standard normal distribution.
const Z: f64 = 1.96;
/// The smallest Poisson mean for which a count of zero has a probability below 5%: the rule of three.
const NONE_SEEN: f64 = 2.996;
/// Failures seen in more runs than this carry no information about unseen ones.
const OFTEN: u32 = 10;

/// The observed frequencies of failures in a set of runs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Frequencies {
    /// The total number of runs.
    pub runs: u64,
    /// For each distinct failure, the number of runs that showed it.
    pub counts: Vec<u64>,
}

/// The probability that the next run shows a new failure, expressed as one in N runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Unseen {
    /// The point estimate, or null if no failure was seen exactly once.
    pub one_in: Option<u64>,
    /// The highest rate, with 95% confidence. N is at least 1.
    pub at_most_one_in: u64,
    /// The lowest rate, or null if the rate may be zero.
    pub at_least_one_in: Option<u64>,
}

/// A prediction of how many new failures further runs will show.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Forecast {
    /// The number of further runs, capped at the number of past runs.
    pub runs: u64,
    /// The estimate, in tenths of a failure.
    pub tenths: u64,
    /// The lower bound of the 95% prediction interval.
    pub least: u64,
    /// The upper bound of the 95% prediction interval.
    pub most: u64,
}

impl Frequencies {
    /// Returns the number of failures seen in exactly `runs` runs.
    fn shown_by(&self, runs: u64) -> f64 {
        self.counts.iter().filter(|count| **count == runs).count() as f64
    }

    /// Expresses `count` occurrences among all runs as "one in N".
    fn one_in(&self, count: f64) -> u64 {
        ((self.runs as f64 / count) as u64).max(1)
    }

    /// Estimates the probability of a new failure in the next run. Returns `None` if there were no runs.
    pub fn unseen(&self) -> Option<Unseen> {
        if self.runs == 0 {
            return None;
        }
        let once = self.shown_by(1);
        let (least, most) = bounds(once);
        Some(Unseen {
            one_in: (once > 0.0).then(|| self.one_in(once)),
            at_most_one_in: self.one_in(most),
            at_least_one_in: (least > 0.0).then(|| self.one_in(least)),
        })
    }

    /// Predicts the number of new failures in `runs` more runs. The data supports no prediction beyond the number of
    /// past runs, so `runs` is capped there.
    pub fn forecast(&self, runs: u64) -> Forecast {
        let runs = runs.min(self.runs);
        let ratio = runs as f64 / (self.runs as f64).max(1.0);
        // Good and Toulmin's series is r·f1 − r²·f2 + r³·f3 − …, where r is `ratio` and f2 counts the failures seen
        // twice.
        let mut sum = 0.0;
        let mut variance = 0.0;
        // This becomes r, −r², r³ and so on.
        let mut signed_power = -1.0;
        for times in 1..=OFTEN {
            signed_power *= -ratio;
            let weight = signed_power * smoothing_weight(times, ratio);
            sum += weight * self.shown_by(times.into());
            variance += weight * weight * self.shown_by(times.into());
        }
        // The estimate cannot exceed the case in which no failure is ever seen twice.
        let once = self.shown_by(1);
        let expected = f64::clamp(sum, 0.0, ratio * once);
        // Both the observed counts and the future count vary around their means.
        let width = Z * (variance + expected).max(1.0).sqrt();
        let most = if once > 0.0 {
            expected + width
        } else {
            // The estimate is 0 here, so the upper bound is that for something that has never been seen.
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

/// Returns the 95% confidence interval for a Poisson mean, given an observed count (Byar's approximation).
fn bounds(count: f64) -> (f64, f64) {
    if count < 1.0 {
        return (0.0, NONE_SEEN);
    }
    (byar_bound(count, -Z), byar_bound(count + 1.0, Z))
}

/// Returns one end of that interval. `z` is the quantile of the standard normal distribution.
fn byar_bound(count: f64, z: f64) -> f64 {
    let root = 1.0 - 1.0 / (9.0 * count) + z / (3.0 * count.sqrt());
    count * root * root * root
}

/// Returns the weight of failures seen `times` times: the probability of at least `times` successes in [`OFTEN`]
/// trials, each with probability 1 / (1 + `ratio`).
fn smoothing_weight(times: u32, ratio: f64) -> f64 {
    let hit = 1.0 / (1.0 + ratio);
    // chances[n] is the probability of n successes so far.
    let mut chances = [0.0; OFTEN as usize + 1];
    chances[0] = 1.0;
    for throw in 1..=OFTEN as usize {
        // Downwards, so that `chances[hits - 1]` is still that of the previous trial.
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
        let seen = Frequencies {
            runs: 2_996_000,
            counts: Vec::new(),
        };
        let unseen = seen.unseen().unwrap();
        assert_eq!((unseen.one_in, unseen.at_least_one_in), (None, None));
        assert!((999_999..=1_000_000).contains(&unseen.at_most_one_in), "{unseen:?}");
        let forecast = seen.forecast(u64::MAX);
        assert_eq!((forecast.runs, forecast.tenths, forecast.least), (2_996_000, 0, 0));
        assert!((3..=4).contains(&forecast.most), "{forecast:?}");
        assert_eq!(Frequencies::default().unseen(), None);
    }

    #[test]
    fn what_was_seen_once_tells_of_what_was_not_seen() {
        let seen = Frequencies {
            runs: 1_000,
            counts: vec![1, 1, 1, 1, 300, 12],
        };
        let unseen = seen.unseen().unwrap();
        assert_eq!(unseen.one_in, Some(250));
        // Garwood's exact bounds for 4 are 1.09 and 10.24.
        assert!((96..=98).contains(&unseen.at_most_one_in), "{unseen:?}");
        assert!((900..=930).contains(&unseen.at_least_one_in.unwrap()), "{unseen:?}");
    }

    /// Draws in how many of `runs` runs a failure occurs that has a chance of one in `rate` in each.
    fn count_occurrences(stream: &mut Stream, rate: u64, runs: u64) -> u64 {
        // The number of runs until the next occurrence is geometric, so one draw stands for all runs in between.
        let log_of_miss = (1.0 - 1.0 / rate as f64).ln();
        let mut run = 0;
        let mut count = 0;
        loop {
            let uniform = (1 + stream.below(1 << 32)) as f64 / (1_u64 << 32) as f64;
            run += 1 + (uniform.ln() / log_of_miss) as u64;
            if run > runs {
                return count;
            }
            count += 1;
        }
    }

    /// Simulates campaigns with known failure rates, and compares the forecast for the second half with its result.
    #[test]
    fn the_interval_holds_in_most_campaigns() {
        let (mut held, mut expected, mut shown) = (0, 0, 0);
        let campaigns = 400;
        for campaign in 0..campaigns {
            let mut stream = Stream::new(campaign, "risk", 0);
            // Sixty failures; the n-th occurs in roughly one in 20 n² runs.
            let rates: Vec<u64> = (1..=60).map(|n| 20 * n * n / (1 + campaign % 3)).collect();
            let mut half = || {
                let mut counts: BTreeMap<usize, u64> = BTreeMap::new();
                for (failure, rate) in rates.iter().enumerate() {
                    let count = count_occurrences(&mut stream, *rate, 2_000);
                    if count > 0 {
                        counts.insert(failure, count);
                    }
                }
                counts
            };
            let (first, second) = (half(), half());
            let new = second.keys().filter(|failure| !first.contains_key(failure)).count() as u64;
            let seen = Frequencies {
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
