//! Keeps a story to its length: it has the steps of the best ranks that fit.

use super::causes::is_idle;
use super::elections::RIVALS;
use super::past::Past;
use super::selection::{Rank, Selection};
use super::sentence::Sentence;
use super::telling::Telling;
use crate::timeline::Row;
use checker::sort;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The default length of a story, in lines of a terminal with 100 columns.
pub const LINES: usize = 60;

/// The characters that such a line has for a sentence, beside its time, number and place, less what wrapping wastes.
const ROOM: usize = 66;

/// A story, and the steps that it tells.
#[derive(Default)]
pub(crate) struct Story {
    pub roots: Vec<Row>,
    pub sentences: Vec<Sentence>,
    /// The number of steps that may matter and did not fit.
    pub left_out: usize,
    /// Whether any step is missing, even one that does not seem to matter.
    pub is_abridged: bool,
}

/// Returns the steps whose changes of state get only one line. In a story that is longer than usual, there are none.
pub(crate) fn list_terse(selection: &Selection, lines: usize) -> BTreeSet<Row> {
    let lesser = selection
        .ranks
        .iter()
        .filter(|(_, rank)| **rank > Rank::EVIDENCE && lines <= LINES);
    lesser.map(|(root, _)| *root).collect()
}

/// Tells as many steps as fit in `lines`. Of equal ranks the later step stays.
pub(crate) fn fit(past: Past<'_>, selection: &Selection, lines: usize) -> Story {
    let ranks = &selection.ranks;
    let mut ranked: Vec<Row> = ranks.keys().copied().collect();
    sort::by_any_key(&mut ranked, |root| (ranks[root], Reverse(*root)));
    if lines <= LINES {
        ranked.retain(|root| ranks[root] < Rank::ROUTINE);
    }
    let telling = Telling::new(past, selection);
    let anchors = ranked.partition_point(|root| ranks[root] == Rank::ANCHOR);
    let mut first = ranked[..anchors].to_vec();
    add_elections(&telling, selection, lines, &mut first);
    ranked.retain(|root| !first.contains(root));
    // The length of a sentence depends on which other steps are told, so whole stories are tried, by bisection.
    let mut fitting = first.len();
    ranked.splice(..0, first);
    let mut too_many = ranked.len().min(lines.saturating_mul(2)) + 1;
    while fitting + 1 < too_many {
        let count = fitting.midpoint(too_many);
        if fits(&telling, &ranked[..count], lines) {
            fitting = count;
        } else {
            too_many = count;
        }
    }
    let mut roots = ranked[..fitting].to_vec();
    roots.sort_unstable();
    Story {
        sentences: telling.tell(&roots),
        left_out: ranked[fitting..].partition_point(|root| ranks[root] < Rank::ROUTINE),
        is_abridged: past.roots().any(|root| is_missing(past, root, &roots)),
        roots,
    }
}

/// Adds as many elections to `told` as fit, and then the fault between them. One election alone would explain too
/// little to go before the witnesses, so it adds none unless two fit.
fn add_elections(telling: &Telling<'_>, selection: &Selection, lines: usize, told: &mut Vec<Row>) {
    // In a large cluster, many nodes may each believe that they lead.
    let most = selection.elections.len().min(lines);
    for count in (RIVALS..=most).rev() {
        if add_if_fitting(telling, &selection.elections[..count], lines, told) {
            add_if_fitting(telling, selection.parting_fault.as_slice(), lines, told);
            return;
        }
    }
}

/// Adds all of `steps` to `told`, or none. Returns whether they fit.
fn add_if_fitting(telling: &Telling<'_>, steps: &[Row], lines: usize, told: &mut Vec<Row>) -> bool {
    let mut longer = told.clone();
    longer.extend(steps.iter().filter(|root| !told.contains(root)));
    let is_fitting = fits(telling, &longer, lines);
    if is_fitting {
        *told = longer;
    }
    is_fitting
}

fn fits(telling: &Telling<'_>, steps: &[Row], lines: usize) -> bool {
    telling.tell(steps).iter().map(count_lines).sum::<usize>() <= lines
}

/// Returns whether something happened in a step, and a story of the sorted steps `told` does not have it.
fn is_missing(past: Past<'_>, root: Row, told: &[Row]) -> bool {
    if is_idle(past, root) || told.binary_search(&root).is_ok() {
        return false;
    }
    // A sync is told in the sentence of its write.
    let writer = past.scene.steps.find_writer(root);
    writer.is_none_or(|writer| told.binary_search(&writer).is_err())
}

pub(crate) fn count_lines(sentence: &Sentence) -> usize {
    let parts = sentence.split_parts().into_iter();
    parts.map(|part| part.chars().count().div_ceil(ROOM)).sum()
}
