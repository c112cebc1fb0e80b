//! Majority arithmetic, as pure functions (paper, sections 5.2 and 5.3).

use crate::types::Index;

/// Returns the size of a majority of `voters`.
#[must_use]
pub fn majority(voters: usize) -> usize {
    voters / 2 + 1
}

/// The largest value that at least `quorum` of `acknowledged` reach; 0 if there are fewer than `quorum`. Sorts its
/// argument.
///
/// ```
/// use raft_core::quorum::{majority, reached};
/// assert_eq!(reached(&mut [7, 3, 5], majority(3)), 5);
/// assert_eq!(reached(&mut [7, 3, 5, 1], majority(4)), 3);
/// assert_eq!(reached(&mut [9, 0, 8, 1, 7, 2, 6, 3, 5, 4], majority(10)), 4);
/// ```
#[must_use]
#[inline(always)]
pub fn reached(acknowledged: &mut [Index], quorum: usize) -> Index {
    assert!(quorum > 0, "a quorum has at least one member");
    if acknowledged.len() <= FEW_VOTERS {
        sort_few_descending(acknowledged);
    } else {
        acknowledged.sort_unstable();
        acknowledged.reverse();
    }
    acknowledged.get(quorum - 1).copied().unwrap_or(0)
}

/// Up to this many voters, [`sort_few_descending`] beats the library's sort.
const FEW_VOTERS: usize = 8;

/// A selection sort without branches.
#[inline(always)]
fn sort_few_descending(mut rest: &mut [Index]) {
    while let [first, others @ ..] = rest {
        for other in &mut *others {
            (*first, *other) = ((*first).max(*other), (*first).min(*other));
        }
        rest = others;
    }
}

/// The state of an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Vote {
    /// A majority has granted its votes.
    Won,
    /// Too many voters have refused for a majority to be possible.
    Lost,
    /// The result depends on the outstanding votes.
    Pending,
}

impl Vote {
    /// Combines the results for two sets of voters: the election is won if won in both, and lost if lost in either.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Lost, _) | (_, Self::Lost) => Self::Lost,
            (Self::Won, Self::Won) => Self::Won,
            _ => Self::Pending,
        }
    }
}

/// Tallies an election among `voters`, of whom `granted` voted for the candidate and `refused` did not. Winning takes
/// `quorum` votes.
#[must_use]
pub fn tally(voters: usize, quorum: usize, granted: usize, refused: usize) -> Vote {
    if granted >= quorum {
        Vote::Won
    } else if voters < quorum + refused {
        Vote::Lost
    } else {
        Vote::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;
    use proptest::prelude::*;

    #[test]
    fn a_majority_is_more_than_half_also_of_even_clusters() {
        assert_eq!([1, 2, 3, 4, 5, 6, 7].map(majority), [1, 2, 2, 3, 3, 4, 4]);
    }

    #[test]
    fn an_election_is_lost_as_soon_as_no_majority_is_left() {
        assert_eq!(tally(4, 3, 2, 1), Vote::Pending);
        assert_eq!(tally(4, 3, 1, 2), Vote::Lost);
        assert_eq!(tally(4, 3, 3, 1), Vote::Won);
    }

    proptest! {
        #[test]
        fn reached_agrees_with_counting(mut acks in prop::collection::vec(0u64..9, 1..10)) {
            let quorum = majority(acks.len());
            let counted = (0..=9).filter(|i| acks.iter().filter(|a| *a >= i).count() >= quorum).max();
            prop_assert_eq!(Some(reached(&mut acks, quorum)), counted);
        }

        #[test]
        fn any_two_majorities_overlap(n in 1usize..10, a in any::<u16>(), b in any::<u16>()) {
            let members = |mask: u16| (0..n).filter(|i| mask >> i & 1 == 1).collect::<Vec<_>>();
            let (a, b) = (members(a), members(b));
            if a.len() >= majority(n) && b.len() >= majority(n) {
                prop_assert!(a.iter().any(|i| b.contains(i)));
            }
        }
    }
}
