//! Named random streams and integer distributions: the only source of randomness in a world.
//!
//! Each stream is ChaCha8 keyed by the BLAKE3 hash of the seed, name and index. Adding a draw to one stream does not
//! shift the others, so seeds survive unrelated changes. The distributions are implemented here in integer arithmetic,
//! so a seed means the same on every platform and with every version of the random crates.
//!
//! Every call of [`Stream::chance`], [`Stream::below`] and similar methods consumes a draw, even for a zero ratio or a
//! single-value range. Disabling one fault therefore does not shift the draws of the others.

mod generator;

#[cfg(test)]
use crate::decision::DecisionIndex;
use crate::decision::{DecisionScope, DecisionSource, Decisions, Subject, Tape, Topic};
use crate::time::Duration;
use blake3::hazmat::{ContextKey, HasherExt as _, hash_derive_key_context};
pub(crate) use generator::Generator;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::hint::cold_path;
use std::sync::LazyLock;

/// Separates the keys of streams from every other use of BLAKE3.
const KEY_CONTEXT: &str = "squall simulator 2026 random streams v1";

/// A probability in parts per million, from 0 to 1,000,000.
///
/// ```
/// use simulator::Ratio;
/// assert_eq!(Ratio::from_ppm(5_000).to_string(), "0.5%");
/// assert_eq!(Ratio::from_percent(1), Ratio::from_ppm(10_000));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u32", into = "u32")]
pub struct Ratio(u32);

/// The error for a ratio above one million parts per million.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a ratio of {0} parts per million is above one: write a number from 0 to 1000000")]
pub struct RatioError(pub u32);

impl Ratio {
    /// Probability 0: never.
    pub const ZERO: Self = Self(0);
    /// Probability 1: always.
    pub const ONE: Self = Self(1_000_000);

    /// Creates a ratio from parts per million, clamped to one million.
    pub const fn from_ppm(ppm: u32) -> Self {
        if ppm > 1_000_000 { Self::ONE } else { Self(ppm) }
    }

    /// Creates a ratio from a percentage, clamped to 100.
    pub const fn from_percent(percent: u32) -> Self {
        Self::from_ppm(percent.saturating_mul(10_000))
    }

    /// Returns the ratio in parts per million.
    pub const fn ppm(self) -> u32 {
        self.0
    }

    /// Returns whether the probability is zero.
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }
}

impl TryFrom<u32> for Ratio {
    type Error = RatioError;

    fn try_from(ppm: u32) -> Result<Self, RatioError> {
        if ppm > Self::ONE.0 {
            Err(RatioError(ppm))
        } else {
            Ok(Self(ppm))
        }
    }
}

impl From<Ratio> for u32 {
    fn from(ratio: Ratio) -> Self {
        ratio.0
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, rest) = (self.0 / 10_000, self.0 % 10_000);
        if rest == 0 {
            return write!(f, "{whole}%");
        }
        let digits = format!("{rest:04}");
        write!(f, "{whole}.{}%", digits.trim_end_matches('0'))
    }
}

/// One named stream of random numbers.
///
/// ```
/// use simulator::Stream;
/// let mut die = Stream::new(42, "die", 0);
/// let roll = die.range(1, 6);
/// assert!((1..=6).contains(&roll));
/// assert_eq!(roll, Stream::new(42, "die", 0).range(1, 6));
/// ```
#[derive(Clone, Debug)]
pub struct Stream {
    generator: Generator,
    tape: Option<Box<Tape>>,
}

impl Stream {
    /// Creates the stream identified by `name` and `index` for `seed`.
    pub fn new(seed: u64, name: &str, index: u64) -> Self {
        static CONTEXT: LazyLock<ContextKey> = LazyLock::new(|| hash_derive_key_context(KEY_CONTEXT));
        let mut hasher = blake3::Hasher::new_from_context_key(&CONTEXT);
        hasher.update([seed, index].map(u64::to_le_bytes).as_flattened());
        hasher.update(name.as_bytes());
        Self {
            generator: Generator::new(*hasher.finalize().as_bytes()),
            tape: None,
        }
    }

    /// Returns the stream's key and how many words it has given, for [`at_position`](Self::at_position). The count
    /// stops at `u32::MAX`, which bounds the time that a stored position can cost.
    #[doc(hidden)]
    pub fn position(&self) -> ([u8; 32], u32) {
        let (key, words) = self.generator.position();
        (key, u32::try_from(words).unwrap_or(u32::MAX))
    }

    /// Creates a stream that draws what another drew after its [`position`](Self::position) was this. It has no tape.
    #[doc(hidden)]
    pub fn at_position(key: [u8; 32], words: u32) -> Self {
        let mut generator = Generator::new(key);
        for _ in 0..words {
            generator.next_u64();
        }
        Self { generator, tape: None }
    }

    /// Sets the source of this stream's decisions and their initial subject.
    pub(crate) fn taped(mut self, chance: &DecisionSource, topic: Topic, scope: DecisionScope) -> Self {
        self.tape = Tape::new(chance, Subject { topic, scope });
        self
    }

    /// Continues with the generator of `other`, and keeps the tape.
    pub(crate) fn draw_from(&mut self, other: Self) {
        self.generator = other.generator;
    }

    /// Sets the subject of subsequent decisions.
    #[inline]
    pub(crate) fn about(&mut self, topic: Topic, scope: impl Into<DecisionScope>) {
        if let Some(tape) = &mut self.tape {
            cold_path();
            tape.about(topic, scope.into());
        }
    }

    /// Moves the stream out. The caller must put it back, and must not use the placeholder in the meantime.
    pub(crate) fn lend(&mut self) -> Self {
        Self {
            generator: self.generator.clone(),
            tape: self.tape.take(),
        }
    }

    /// Runs `draw` under a different topic in the same scope.
    pub fn on<T>(&mut self, topic: Topic, draw: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.tape.as_mut().map(|tape| tape.topic(topic));
        let drawn = draw(self);
        if let (Some(before), Some(tape)) = (before, &mut self.tape) {
            cold_path();
            tape.resume(before);
        }
        drawn
    }

    /// Sets the topic of subsequent decisions, keeping the scope.
    #[inline]
    pub fn topic(&mut self, topic: Topic) {
        if let Some(tape) = &mut self.tape {
            tape.topic(topic);
        }
    }

    /// Makes one decision, calling `draw` unless decisions are supplied. `neutral` is the default for a missing
    /// decision.
    #[inline(always)]
    pub(crate) fn decide(&mut self, neutral: u64, draw: impl FnOnce(&mut Self) -> u64) -> u64 {
        if self.tape.is_none() {
            return draw(self);
        }
        self.decide_on_tape(neutral, draw)
    }

    /// Makes a decision of a `value` that follows from the scenario's faults, which a replay no longer has. It draws
    /// nothing, and its neutral default is 0. This is no stable interface.
    #[doc(hidden)]
    pub fn pin(&mut self, value: u64) -> u64 {
        self.decide(0, |_| value)
    }

    /// Ends the faults among [proposed](DecisionSource::Proposed) decisions.
    pub(crate) fn heal(&mut self) {
        if let Some(tape) = &mut self.tape {
            tape.heal();
        }
    }

    /// Takes back the latest decision, which was a fault, if [`heal`](Self::heal) has ended those.
    pub(crate) fn retract_if_healed(&mut self) -> bool {
        self.tape.as_mut().is_some_and(|tape| tape.retract_if_healed())
    }

    /// Changes the latest decision from `taken` to `possible`, if it was only [proposed](DecisionSource::Proposed).
    /// Returns the one that holds.
    pub(crate) fn overrule(&mut self, neutral: u64, taken: u64, possible: u64) -> u64 {
        match &mut self.tape {
            Some(tape) => tape.overrule(neutral, taken, possible),
            None => taken,
        }
    }

    /// Returns whether decisions are recorded or supplied.
    #[inline]
    pub(crate) fn is_taped(&self) -> bool {
        self.tape.is_some()
    }

    /// Returns the generator, whose draws are neither recorded nor supplied. Use it only if there is no tape, or within
    /// [`decide`](Self::decide).
    #[inline(always)]
    pub(crate) fn generator(&mut self) -> &mut Generator {
        &mut self.generator
    }

    #[cold]
    #[inline(never)]
    fn decide_on_tape(&mut self, neutral: u64, draw: impl FnOnce(&mut Self) -> u64) -> u64 {
        let Some(mut tape) = self.tape.take() else {
            return neutral;
        };
        let value = tape.next(neutral).unwrap_or_else(|key| {
            let value = draw(self);
            if value != neutral {
                tape.record(key, value);
            }
            value
        });
        self.tape = Some(tape);
        value
    }

    /// Returns the recorded decisions that differ from their neutral default.
    #[cfg(test)]
    pub(crate) fn recorded(&self) -> impl Iterator<Item = (Subject, DecisionIndex, u64)> {
        self.tape.iter().flat_map(|tape| tape.recorded())
    }

    /// Adds the decisions made so far that were not neutral to `decisions`.
    pub(crate) fn add_recorded_to(&self, decisions: &mut Decisions) {
        if let Some(tape) = &self.tape {
            tape.add_recorded_to(decisions);
        }
    }

    /// Returns the next 64 random bits.
    #[inline]
    pub fn next_u64(&mut self) -> u64 {
        match &self.tape {
            None => self.generator.next_u64(),
            Some(tape) => self.decide(tape.neutral_bits(), |stream| stream.generator.next_u64()),
        }
    }

    /// Returns an unbiased uniform number below `bound` (Lemire 2019, "Fast random integer generation in an interval").
    ///
    /// # Panics
    ///
    /// Panics if `bound` is zero.
    #[inline(always)]
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "random: no number is below zero");
        if self.tape.is_some() {
            // A supplied decision may have been recorded with different bounds.
            return self
                .decide_on_tape(0, move |stream| stream.generator.below(bound))
                .min(bound - 1);
        }
        self.generator.below(bound)
    }

    /// Returns a uniform number in `min..=max`.
    ///
    /// # Panics
    ///
    /// Panics if `min > max`.
    #[inline(always)]
    pub fn range(&mut self, min: u64, max: u64) -> u64 {
        assert!(min <= max, "random: the range {min}..={max} is inverted");
        match (max - min).checked_add(1) {
            Some(width) => min + self.below(width),
            None => self.next_u64(),
        }
    }

    /// Returns a uniform duration in `min..=max`.
    ///
    /// # Panics
    ///
    /// Panics if `min > max`.
    #[inline(always)]
    pub fn duration(&mut self, min: Duration, max: Duration) -> Duration {
        Duration(self.range(min.0, max.0))
    }

    /// Returns true with probability `ratio`.
    #[inline(always)]
    pub fn chance(&mut self, ratio: Ratio) -> bool {
        if self.tape.is_some() {
            return self.chance_on_tape(ratio);
        }
        self.generator.chance(ratio)
    }

    #[cold]
    #[inline(never)]
    fn chance_on_tape(&mut self, ratio: Ratio) -> bool {
        let taken = self.decide_on_tape(0, move |stream| stream.chance(ratio).into());
        // After an edit, a proposal may be missing, or may have been meant for another draw. Only a listed loss is
        // sure to be one, and the shrinker keeps those while it sets their rate to zero.
        let is_loss = self
            .tape
            .as_ref()
            .is_some_and(|tape| tape.current_topic() == Topic::Loss);
        let possible = match ratio {
            Ratio::ZERO if !is_loss => 0,
            Ratio::ONE => taken.max(1),
            _ => taken,
        };
        self.overrule(0, taken, possible) != 0
    }

    /// Picks an item uniformly, or returns `None` if `items` is empty.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() {
            None
        } else {
            items.get(self.below(items.len() as u64) as usize)
        }
    }

    /// Shuffles `items` uniformly (Fisher-Yates).
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use rand_chacha::ChaCha8Rng;
    use rand_core::{Rng, SeedableRng};
    use std::sync::Arc;

    #[test]
    fn a_certain_outcome_overrules_a_proposal_and_is_recorded() {
        let subject: Subject = "process n0".parse().unwrap();
        let draw = |source: DecisionSource| {
            let mut stream = Stream::new(0, "test", 0);
            stream.tape = Tape::new(&source, subject);
            let half = Ratio::from_percent(50);
            let outcomes = [Ratio::ZERO, Ratio::ONE, half].map(|ratio| stream.chance(ratio));
            (outcomes, Arc::new(Decisions::from_iter(stream.recorded())))
        };
        let at = |index| DecisionIndex { number: 0, index };
        let decisions = Arc::new(Decisions::from_iter([(subject, at(0), 7), (subject, at(2), 1)]));
        assert_eq!(draw(DecisionSource::Given(decisions.clone())).0, [true, false, true]);
        let (outcomes, recorded) = draw(DecisionSource::Proposed(decisions));
        assert_eq!(outcomes, [false, true, true]);
        assert_eq!(draw(DecisionSource::Given(recorded)).0, outcomes);
    }

    #[test]
    fn chacha8_is_the_generator_that_seeds_were_recorded_with() {
        let mut generator = ChaCha8Rng::seed_from_u64(42);
        let words = [generator.next_u64(), generator.next_u64(), generator.next_u64()];
        assert_eq!(
            words,
            [0xae90_bfb5_395d_5ba1, 0xf345_3fc6_2579_9188, 0x6d71_b708_c5b6_538c]
        );
    }

    #[test]
    fn streams_differ_by_seed_name_and_index_only() {
        let first = |seed, name, index| Stream::new(seed, name, index).next_u64();
        assert_eq!(first(1, "disk", 0), first(1, "disk", 0));
        assert_ne!(first(1, "disk", 0), first(2, "disk", 0));
        assert_ne!(first(1, "disk", 0), first(1, "disk", 1));
        assert_ne!(first(1, "disk", 0), first(1, "network", 0));
    }

    #[test]
    fn every_call_takes_one_draw_whatever_its_bounds() {
        let after = |calls: fn(&mut Stream)| {
            let mut stream = Stream::new(7, "test", 0);
            calls(&mut stream);
            stream.next_u64()
        };
        let one = after(|stream| assert!(stream.next_u64() > 0));
        assert_eq!(one, after(|stream| assert!(!stream.chance(Ratio::ZERO))));
        assert_eq!(one, after(|stream| assert!(stream.chance(Ratio::ONE))));
        assert_eq!(one, after(|stream| assert_eq!(stream.below(1), 0)));
        assert_eq!(one, after(|stream| assert_eq!(stream.range(9, 9), 9)));
        assert_eq!(one, after(|stream| assert!(stream.range(0, u64::MAX) > 0)));
    }

    #[test]
    fn a_range_gives_each_value_as_often() {
        let mut stream = Stream::new(3, "test", 0);
        let mut counts = [0_u32; 6];
        for _ in 0..60_000 {
            counts[stream.below(6) as usize] += 1;
        }
        assert!(counts.iter().all(|count| (9_600..10_400).contains(count)), "{counts:?}");
    }

    #[test]
    fn a_range_of_three_quarters_of_all_numbers_is_not_biased() {
        // Without the rejection of the incomplete stripe half of all draws would be multiples of three.
        let bound = 3_u64 << 62;
        let mut stream = Stream::new(5, "test", 0);
        let multiples = (0..30_000).filter(|_| stream.below(bound).is_multiple_of(3)).count();
        assert!((9_600..10_400).contains(&multiples), "{multiples}");
    }

    #[test]
    fn a_chance_comes_up_as_often_as_its_ratio_says() {
        let mut stream = Stream::new(4, "test", 0);
        let hits = (0..100_000).filter(|_| stream.chance(Ratio::from_percent(30))).count();
        assert!((29_400..30_600).contains(&hits), "{hits}");
    }

    #[test]
    fn ratios_are_shown_exactly_and_refused_above_one() {
        assert_eq!(Ratio::from_ppm(1).to_string(), "0.0001%");
        assert_eq!(Ratio::ONE.to_string(), "100%");
        assert!(serde_json::from_str::<Ratio>("1000001").is_err());
    }

    proptest! {
        #[test]
        fn draws_stay_within_their_bounds(seed: u64, a: u64, b: u64) {
            let (min, max) = (a.min(b), a.max(b));
            let mut stream = Stream::new(seed, "test", 0);
            for _ in 0..8 {
                prop_assert!((min..=max).contains(&stream.range(min, max)));
                prop_assert!(stream.below(max.max(1)) < max.max(1));
            }
        }

        #[test]
        fn a_shuffle_is_a_permutation(seed: u64, size in 0_usize..40) {
            let mut items: Vec<usize> = (0..size).collect();
            Stream::new(seed, "test", 0).shuffle(&mut items);
            items.sort_unstable();
            prop_assert_eq!(items, (0..size).collect::<Vec<_>>());
        }
    }
}
