//! How hard a round of shrinking passes tries. An attempt costs as many events as the capsule (the recorded run) has,
//! so the fine passes wait until the coarse ones have made it as small as they can.

/// The levels of effort, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effort {
    Coarse,
    Medium,
    Fine,
}

impl Effort {
    /// Returns the effort for the round after one that took the cost from `before` to `after`, or `None` if the search
    /// is over.
    pub(crate) fn next(self, before: u64, after: u64) -> Option<Self> {
        match self {
            // After a gain of over a tenth, the cheap passes may find something again.
            _ if after * 10 < before * 9 => Some(Self::Coarse),
            Self::Coarse => Some(Self::Medium),
            Self::Medium => Some(Self::Fine),
            Self::Fine => (after < before).then_some(Self::Fine),
        }
    }

    /// Returns whether a single pass has gained so much that the rest of this round should wait for a coarse one.
    pub(crate) fn is_overtaken(self, before: u64, after: u64) -> bool {
        self > Self::Coarse && after * 4 < before * 3
    }

    /// The number of runs with new random draws that a candidate gets, besides the one with its recorded draws.
    pub(crate) fn fresh(self) -> u64 {
        self.pick([1, 2, 6])
    }

    /// The maximum number of chunks into which the operations are divided.
    pub(crate) fn pieces(self) -> usize {
        self.pick([4, 16, 64])
    }

    /// Returns how many candidates in a row a pass may try in vain, on a capsule of `events`.
    pub(crate) fn patience(self, events: u64) -> usize {
        match self {
            Self::Coarse => (60_000 / events.max(1)).max(6) as usize,
            Self::Medium | Self::Fine => usize::MAX,
        }
    }

    /// Returns how many seeds an excerpt (a run of only the last faults) of about `events` gets. Short ones get more.
    pub(crate) fn excerpt_seeds(self, events: u64) -> u64 {
        let times = self.pick([1, 1, 3]);
        (20_000 * times / events.max(1)).clamp(2, 32 * times)
    }

    /// The number of remixes (new runs made of the same faults) in a row that may be tried in vain.
    pub(crate) fn remixes(self) -> u64 {
        self.pick([384, 1024, 0])
    }

    fn pick<T: Copy>(self, values: [T; 3]) -> T {
        values[self as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::Effort::{Coarse, Fine, Medium};

    #[test]
    fn only_a_fine_round_without_any_gain_ends_the_search() {
        let after = |cost| [Coarse, Medium, Fine].map(|effort| effort.next(100, cost));
        assert_eq!(after(89), [Some(Coarse); 3]);
        assert_eq!(after(99), [Some(Medium), Some(Fine), Some(Fine)]);
        assert_eq!(after(100), [Some(Medium), Some(Fine), None]);
    }
}
