//! Keeps a story to its length. `narrative` gives each step a weight, and here the lightest are left out.

use super::narrative::Narrative;
use super::sentences::Sentence;
use super::{Row, Scene};
use checker::sort;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The default length of a story, in lines of a terminal with 100 columns.
pub const LINES: usize = 60;

/// The characters that such a line has for a sentence, beside its time, number and place, less what wrapping wastes.
const ROOM: usize = 60;
/// After this many steps that did not fit, no smaller one is looked for.
const MISSES_MAX: usize = 3;

/// Why a step is in a story, the strongest reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Weight {
    /// It is the explained step, or the end of the faults. It is never left out.
    Anchor,
    /// It moves a value at fault, decides the verdict, or directly leads to the explained step.
    Key,
    /// It is a fault, makes a leader, serves an operation at fault, or repeats without progress.
    Setting,
    /// Its shape suggests a mistake.
    Clue,
    /// It says how a node involved got where it is.
    Context,
}

/// Returns the steps whose changes of state get only one line. In a story that is longer than usual, there are none.
pub(crate) fn list_terse(told: &Narrative, lines: usize) -> BTreeSet<Row> {
    let lesser = told
        .steps
        .iter()
        .filter(|(_, weight)| **weight > Weight::Key && lines <= LINES);
    lesser.map(|(root, _)| *root).collect()
}

/// Returns the steps that fit in `lines`, in order. Of equal weights the later step stays.
pub(crate) fn fit(scene: &Scene<'_>, told: &Narrative, focus: Row, lines: usize) -> Vec<Row> {
    let mut ranked: Vec<Row> = told.steps.keys().copied().collect();
    sort::by_any_key(&mut ranked, |root| (told.steps[root], Reverse(*root)));
    let (mut kept, mut used, mut misses) = (BTreeSet::new(), 0, 0);
    let mut syncs = Vec::new();
    for root in ranked {
        let is_anchor = told.steps[&root] == Weight::Anchor;
        if let Some(write) = scene.units.written(root).filter(|_| !is_anchor) {
            syncs.push((root, write));
            continue;
        }
        if misses == MISSES_MAX {
            continue;
        }
        let needed: usize = scene.story(told, &[root], focus).iter().map(count_lines).sum();
        if is_anchor || used + needed <= lines {
            used += needed;
            kept.insert(root);
        } else {
            misses += 1;
        }
    }
    // A sync that does nothing else is a few words in the sentence of its write, or a line of its own.
    for (root, write) in syncs {
        if kept.contains(&write) || misses == 0 && used < lines {
            used += usize::from(!kept.contains(&write));
            kept.insert(root);
        }
    }
    kept.into_iter().collect()
}

fn count_lines(sentence: &Sentence) -> usize {
    let parts = sentence.split_parts().into_iter();
    parts.map(|part| part.chars().count().div_ceil(ROOM)).sum()
}
