//! Keeps a story to its length: it has the facts of the best ranks that fit.

use super::causes::is_idle;
use super::elections::RIVALS;
use super::past::Past;
use super::selection::{Fact, Form, Rank, Selection};
use super::sentence::Sentence;
use super::telling::{Telling, find_step};
use crate::timeline::Row;
use checker::internal::sort;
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
    /// The number of facts that may matter and did not fit.
    pub left_out: usize,
    /// Whether any step is missing, even one that does not seem to matter.
    pub is_abridged: bool,
    /// The numbers of the sends that it quotes, each with a short text.
    pub messages: Vec<(u64, String)>,
}

/// Returns the steps whose changes of state get only one line. In a story that is longer than usual, there are none.
pub(crate) fn list_terse(selection: &Selection, lines: usize) -> BTreeSet<Row> {
    let is_lesser = |root: &Row| selection.rank_of(*root) > Some(Rank::EVIDENCE) && lines <= LINES;
    selection.roots().filter(is_lesser).collect()
}

/// Tells as many facts as fit in `lines`. Of equal ranks the later step stays, or else the fact that was found first.
pub(crate) fn fit(past: Past<'_>, selection: &Selection, lines: usize) -> Story {
    let mut ranked: Vec<&Fact> = selection.facts.iter().collect();
    sort::by_any_key(&mut ranked, |fact| {
        (fact.rank, Reverse((fact.form == Form::Step).then_some(fact.row)))
    });
    if lines <= LINES {
        ranked.retain(|fact| fact.rank < selection.routine);
    }
    let telling = Telling::new(past, selection);
    let mut first: Vec<&Fact> = ranked.iter().copied().take_while(|fact| fact.rank == 0).collect();
    add_elections(&telling, selection, lines, &mut first);
    ranked.retain(|fact| !has(&first, fact));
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
    let (told, left_out) = ranked.split_at(fitting);
    let roots = sort::distinct(told.iter().map(|fact| find_step(past, fact.row)));
    let messages = told.iter().flat_map(|fact| &fact.messages);
    Story {
        sentences: telling.tell(told),
        left_out: left_out.partition_point(|fact| fact.rank < selection.minor),
        is_abridged: past.roots().any(|root| is_missing(past, root, &roots)),
        messages: Vec::from_iter(messages.map(|(row, text)| (past.event(*row).seq, text.clone()))),
        roots,
    }
}

fn has(facts: &[&Fact], fact: &Fact) -> bool {
    facts.iter().any(|known| std::ptr::eq(*known, fact))
}

/// Adds as many elections to `told` as fit, and then the fault between them. One election alone would explain too
/// little to go before the witnesses, so it adds none unless two fit.
fn add_elections<'s>(telling: &Telling<'_>, selection: &'s Selection, lines: usize, told: &mut Vec<&'s Fact>) {
    // Adds all of these steps or none, and returns whether they fit.
    let mut add_if_fitting = |roots: &[Row]| {
        let steps = roots.iter().filter_map(|root| selection.find_step(*root));
        let longer = Vec::from_iter(told.iter().copied().chain(steps.filter(|step| !has(told, step))));
        let is_fitting = fits(telling, &longer, lines);
        if is_fitting {
            *told = longer;
        }
        is_fitting
    };
    // In a large cluster, many nodes may each believe that they lead.
    let most = selection.elections.len().min(lines);
    for count in (RIVALS..=most).rev() {
        if add_if_fitting(&selection.elections[..count]) {
            add_if_fitting(selection.parting_fault.as_slice());
            return;
        }
    }
}

fn fits(telling: &Telling<'_>, facts: &[&Fact], lines: usize) -> bool {
    let sentences = telling.tell(facts);
    let parts = sentences.iter().flat_map(Sentence::parts);
    parts.map(|part| part.chars().count().div_ceil(ROOM)).sum::<usize>() <= lines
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
