//! Values that leave something to draw: a choice for each seed, or a range for each use.

use crate::syntax::units::MILLISECOND;

/// A count, a flag, a size or a setting that can be "off", for which a scenario gives one value or a list; each seed
/// draws one from the list.
///
/// Never empty, and at most [`MAX_CHOICES`](crate::scenario::MAX_CHOICES) long. A value that is listed twice is drawn
/// twice as often.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice<T> {
    options: Vec<T>,
}

impl<T: Copy + Ord> Choice<T> {
    /// Creates a choice with a single option.
    pub fn one(value: T) -> Self {
        Self { options: vec![value] }
    }

    /// Creates a choice among `options`, or returns `None` if it is empty.
    pub fn among(options: Vec<T>) -> Option<Self> {
        (!options.is_empty()).then_some(Self { options })
    }

    /// Returns the options in file order; never empty.
    pub fn options(&self) -> &[T] {
        &self.options
    }

    /// The option that a uniform draw below `options().len()` selects.
    ///
    /// # Panics
    ///
    /// Panics if `draw` is out of range, which means that it was made for a different choice.
    pub fn pick(&self, draw: usize) -> T {
        assert!(
            draw < self.options.len(),
            "a choice of {} options got draw {draw}",
            self.options.len()
        );
        self.options[draw]
    }

    /// The smallest option.
    pub fn smallest(&self) -> T {
        *self.options.iter().min().expect("a choice is never empty")
    }

    /// The largest option.
    pub fn largest(&self) -> T {
        *self.options.iter().max().expect("a choice is never empty")
    }
}

/// A duration that is drawn per use: nanoseconds, both ends included, `min_ns <= max_ns`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DurationRange {
    /// The lower bound, in nanoseconds.
    pub min_ns: u64,
    /// The upper bound, in nanoseconds; equal to `min_ns` for a fixed duration.
    pub max_ns: u64,
}

/// A shift in time, forward or back, that is drawn per use: nanoseconds, both ends included, `min_ns <= max_ns`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OffsetRange {
    /// The lower bound, in nanoseconds. Negative values shift backwards.
    pub min_ns: i64,
    /// The upper bound, in nanoseconds. Negative values shift backwards.
    pub max_ns: i64,
}

/// Returns the range from `min` to `max` milliseconds.
pub(crate) const fn millis(min: u64, max: u64) -> DurationRange {
    DurationRange {
        min_ns: min * MILLISECOND,
        max_ns: max * MILLISECOND,
    }
}

/// The range that holds only zero.
pub(crate) const NO_TIME: DurationRange = millis(0, 0);
