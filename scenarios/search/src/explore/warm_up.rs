//! Decides when a search begins to steer: once plain seeds have stopped reaching new states.
//!
//! Until then they find bugs as soon as a sweep would, and show what is rare.

/// The number of runs over which new states are counted.
const WINDOW: u64 = 250;
/// The fewest new states in a window for which the warm-up goes on.
const NEW_STATES_MIN: usize = 16;

#[derive(Clone, Debug, Default)]
pub(super) struct WarmUp {
    /// The number of runs, if the user has chosen it.
    fixed: Option<u64>,
    runs: u64,
    /// The number of states when the current window began.
    states: usize,
    /// Whether some window has had too few new states.
    has_stalled: bool,
}

impl WarmUp {
    pub(crate) fn of(fixed: Option<u64>) -> Self {
        Self {
            fixed,
            ..Self::default()
        }
    }

    /// Counts a run, before which the search knew this many `states`.
    pub(crate) fn count(&mut self, states: usize) {
        self.runs += 1;
        if self.runs.is_multiple_of(WINDOW) {
            self.has_stalled |= states - self.states < NEW_STATES_MIN;
            self.states = states;
        }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.fixed.map_or(self.has_stalled, |runs| self.runs >= runs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of plain runs if each of the first `fruitful` reaches a new state.
    fn length(fixed: Option<u64>, fruitful: u64) -> u64 {
        let mut warm_up = WarmUp::of(fixed);
        while !warm_up.is_over() {
            warm_up.count(warm_up.runs.min(fruitful) as usize);
        }
        warm_up.runs
    }

    #[test]
    fn plain_seeds_go_on_while_they_reach_new_states() {
        assert_eq!(
            [0, 100, 1_005, 1_100].map(|new| length(None, new)),
            [250, 500, 1_250, 1_500]
        );
    }

    #[test]
    fn a_chosen_length_holds_whatever_they_reach() {
        assert_eq!([0, 8, 600].map(|runs| length(Some(runs), 100)), [0, 8, 600]);
    }
}
