//! Integer bounds on the probability that an event with a known rate never occurs.

use squall_scenario::scenario::Rate;

/// A missed coverage goal is a finding if the odds of missing it are below one in this number.
pub const ACCIDENT: u64 = 1_000_000;

/// A probability of 1 in fixed point.
const ONE: u128 = 1_000_000_000_000_000_000;

/// Returns the smallest number of independent runs for which the odds of never seeing an event with this rate are below
/// one in [`ACCIDENT`]. From that number on, a miss is a finding.
pub fn runs_needed(rate: Rate) -> u64 {
    let is_enough = |runs: u64| miss_probability(rate, runs) * u128::from(ACCIDENT) < ONE;
    // A binary search. Its upper end is above the 14 million runs that the lowest rate, one in a million, needs.
    let mut too_few = 0;
    let mut enough = 1 << 24;
    while enough - too_few > 1 {
        let middle = u64::midpoint(too_few, enough);
        if is_enough(middle) {
            enough = middle;
        } else {
            too_few = middle;
        }
    }
    enough
}

/// Returns the probability that an event with this rate never occurs in `runs` runs, scaled by [`ONE`] and rounded up.
fn miss_probability(rate: Rate, runs: u64) -> u128 {
    let times = |one: u128, other: u128| (one * other).div_ceil(ONE);
    let hits = u128::from(rate.of);
    let all = u128::from(rate.runs);
    // (1 - rate) to the power of `runs`, by repeated squaring.
    let mut power = ((all - hits) * ONE).div_ceil(all);
    let mut chance = ONE;
    let mut left = runs;
    while left > 0 {
        if left % 2 == 1 {
            chance = times(chance, power);
        }
        power = times(power, power);
        left /= 2;
    }
    chance
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn so_many_runs_make_silence_less_likely_than_one_in_a_million() {
        // Computed by hand: the smallest n with (1 - rate)^n < 10^-6.
        for (rate, runs) in [
            (Rate::one_in(1), 1),
            (Rate { of: 9, runs: 10 }, 7),
            (Rate::one_in(2), 20),
            (Rate::one_in(10), 132),
            (Rate::one_in(50), 684),
            (Rate::one_in(1_000), 13_809),
            (Rate::one_in(1_000_000), 13_815_504),
        ] {
            assert_eq!(runs_needed(rate), runs, "{rate}");
        }
    }

    #[test]
    fn the_chance_of_silence_is_rounded_up() {
        assert_eq!(miss_probability(Rate::one_in(2), 1), ONE / 2);
        assert_eq!(miss_probability(Rate::one_in(3), 1), ONE / 3 * 2 + 1);
        assert_eq!(miss_probability(Rate::one_in(1), 1), 0);
        assert_eq!(miss_probability(Rate::one_in(7), 0), ONE);
    }
}
