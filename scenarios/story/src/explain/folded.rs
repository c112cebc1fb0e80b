//! Folds repeated steps, such as failed election attempts, into one occurrence and a count.

use super::steps::Steps;
use crate::timeline::{Row, Timeline};
use std::collections::BTreeMap;

/// The maximum number of steps in a round.
const STEPS_MAX: usize = 4;
/// The minimum number of repetitions for a round to be folded.
const TIMES_LEAST: usize = 3;

/// A repeating sequence of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Round {
    /// The number of steps in one repetition.
    pub steps: usize,
    /// The number of repetitions.
    pub times: usize,
    /// The last step of the last repetition.
    pub last: Row,
}

/// Keeps only the first repetition of each round in an ordered list of steps. Also returns the rounds, keyed by their
/// last retained step.
pub(crate) fn fold(timeline: &Timeline<'_>, units: &Steps<'_, '_>, all: &[Row]) -> (Vec<Row>, BTreeMap<Row, Round>) {
    let mut of_places: BTreeMap<Option<usize>, Vec<Row>> = BTreeMap::new();
    for &root in all {
        let place = timeline.lane_of(timeline.events[root]);
        of_places.entry(place).or_default().push(root);
    }
    let (mut told, mut rounds) = (Vec::new(), BTreeMap::new());
    for steps in of_places.into_values() {
        let shapes: Vec<String> = steps.iter().map(|root| shape(timeline, units, *root)).collect();
        let mut at = 0;
        while at < steps.len() {
            let Some((length, times)) = round(&shapes[at..]) else {
                told.push(steps[at]);
                at += 1;
                continue;
            };
            let end = at + length * times;
            told.extend(&steps[at..at + length]);
            let round = Round {
                steps: length,
                times,
                last: steps[end - 1],
            };
            rounds.insert(steps[at + length - 1], round);
            at = end;
        }
    }
    told.sort_unstable();
    (told, rounds)
}

/// Returns the length and repeat count of the shortest round at the start of `shapes`, if any.
fn round(shapes: &[String]) -> Option<(usize, usize)> {
    let times = |length: usize| {
        let mut rounds = shapes.chunks_exact(length);
        let first = rounds.next();
        1 + rounds.take_while(|round| Some(*round) == first).count()
    };
    let lengths = 1..=STEPS_MAX.min(shapes.len() / TIMES_LEAST);
    lengths
        .map(|length| (length, times(length)))
        .find(|(_, times)| *times >= TIMES_LEAST)
}

/// Summarizes a step without its numbers and names.
fn shape(timeline: &Timeline<'_>, units: &Steps<'_, '_>, root: Row) -> String {
    let rows = std::iter::once(root).chain(units.members(root));
    let told =
        rows.filter(|row| *row == root || matches!(&*timeline.events[*row].kind, "role" | "stand" | "vote" | "crash"));
    let words = told.map(|row| {
        let event = timeline.events[row];
        let field = |name| event.fields.text(name).unwrap_or_default();
        format!("{} {} {} {};", event.kind, field("type"), field("role"), field("word"))
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use super::round;

    #[test]
    fn a_round_comes_at_least_three_times() {
        let of = |text: &str| round(&text.chars().map(String::from).collect::<Vec<_>>());
        assert_eq!(of("ababab"), Some((2, 3)));
        assert_eq!(of("aaaab"), Some((1, 4)));
        assert_eq!(of("abcabcabcabx"), Some((3, 3)));
        assert_eq!(
            (of("abab"), of("ab"), of(""), of("abcdeabcdeabcde")),
            (None, None, None, None)
        );
    }
}
