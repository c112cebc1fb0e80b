//! Chooses the lines of real servers' logs that a story tells: the failure's own, and those that are rare.

use super::clues::{Clues, is_identifier, split_words};
use super::{Fact, ROUTINE, Teller, UNUSUAL, WARNING, WITNESS};
use crate::explain::past::Past;
use crate::explain::printed::Printed;
use crate::explain::selection::Form;
use crate::explain::{FEW_NODES, Sentence};
use crate::timeline::seconds;
use checker::internal::sort;
use std::collections::{BTreeMap, BTreeSet};

/// How many of each node's last lines are shown.
const LAST_LINES: usize = 3;
/// For so many nanoseconds before a crash, a node's lines say what it was doing then.
const BEFORE_CRASH: u64 = 50_000_000;
/// So many of a node's lines, within so many nanoseconds, say what it has made of a restart or a large transfer.
const SEQUEL_LINES: usize = 5;
const SEQUEL_WITHIN: u64 = 1_000_000_000;
/// Words of up to so many letters, such as `from`, are in any line.
const FILLER_MAX: usize = 4;
/// The most lines that are told for having a name or a number of the failure.
const WITH_CLUE_MAX: usize = 6;

/// Adds lines to the story. `final_lines` are the indices of the failing program's last ones, latest first.
pub(super) fn add(teller: &mut Teller<'_>, printed: &[Printed], final_lines: &[usize], clues: &Clues) {
    let mut ranks = rank_by_rarity(teller, printed);
    for &index in final_lines
        .iter()
        .filter(|it| !teller.past.nodes().contains(&printed[**it].lane))
    {
        // The rest of a test's report is its code and its stack.
        ranks.insert(index, ROUTINE);
    }
    let errors = final_lines
        .iter()
        .filter(|it| printed[**it].is_warning && !printed[**it].text.starts_with("Traceback"));
    // Test runners end with a summary, so the last line is the reason only if none looks like an error.
    let is_whole = |index: &&usize| !printed[**index].text.ends_with("...");
    let reason = errors.clone().find(is_whole).or(final_lines.first()).copied();
    let mut raised: Vec<(usize, u32)> = Vec::new();
    raised.extend(
        errors
            .take(LAST_LINES)
            .chain(final_lines.first())
            .map(|index| (*index, WITNESS)),
    );
    raised.extend(list_before_crashes(teller, printed));
    raised.extend(list_sequels(teller, printed, clues));
    let has_clue =
        |line: &Printed| split_words(&line.text).any(|it| is_identifier(it) && clues.find_word(it).is_some());
    let mut with_clue: Vec<usize> = (0..printed.len())
        .filter(|index| !final_lines.contains(index) && has_clue(&printed[*index]))
        .collect();
    sort::by_any_key(&mut with_clue, |index| teller.measure_distance(printed[*index].row));
    raised.extend(
        with_clue
            .into_iter()
            .take(WITH_CLUE_MAX)
            .zip((WARNING + 2..).step_by(4)),
    );
    for (index, rank) in raised {
        let known = ranks.entry(index).or_insert(rank);
        *known = rank.min(*known);
    }
    for (index, rank) in ranks {
        teller.facts.push(Fact {
            row: printed[index].row,
            rank,
            text: printed[index].describe_with_count(),
            form: Form::Line,
            is_lead: Some(index) == reason,
            ..Fact::default()
        });
    }
}

/// Ranks one line of each kind for each node: the nearest. The rarer its kind is, the better it ranks.
fn rank_by_rarity(teller: &Teller<'_>, printed: &[Printed]) -> BTreeMap<usize, u32> {
    let mut nearest: BTreeMap<(usize, usize), (u64, usize)> = BTreeMap::new();
    for (place, line) in printed.iter().enumerate() {
        let candidate = (teller.measure_distance(line.row), place);
        let known = nearest.entry((line.kind, line.lane)).or_insert(candidate);
        *known = candidate.min(*known);
    }
    let mut chosen: Vec<(u64, usize)> = nearest.into_values().collect();
    sort::ascending(&mut chosen);
    // How many nearer ones there are of each sort, of each kind, and in each step.
    let mut of_sort: BTreeMap<u32, u32> = BTreeMap::new();
    let mut of_kind: BTreeMap<usize, u32> = BTreeMap::new();
    let mut of_step: BTreeMap<usize, u32> = BTreeMap::new();
    let mut ranks: BTreeMap<usize, u32> = BTreeMap::new();
    for (_, place) in chosen {
        let line = &printed[place];
        let first = match line {
            Printed { is_routine: true, .. } => ROUTINE,
            // A client's errors follow from those of the servers.
            Printed { is_warning: true, .. } if teller.past.nodes().contains(&line.lane) => WARNING,
            _ => UNUSUAL,
        };
        let nearer = of_sort.entry(first).or_default();
        let alike = of_kind.entry(line.kind).or_default();
        // A server that starts prints a page at once, which must not push out all other steps.
        let before = of_step.entry(line.row).or_default();
        let crowding = 6 * before.saturating_sub(LAST_LINES as u32 - 1);
        ranks.insert(place, first + *nearer + 4 * line.count.ilog2() + 20 * *alike + crowding);
        *nearer += u32::from(*alike == 0 && crowding == 0);
        *before += u32::from(!line.is_routine);
        *alike += 1;
    }
    ranks
}

/// Ranks what a node was doing when it crashed with the crash, however often it does that.
fn list_before_crashes(teller: &Teller<'_>, printed: &[Printed]) -> Vec<(usize, u32)> {
    let past = teller.past;
    let mut ranks = Vec::new();
    for crash in teller.facts.iter().filter(|fact| past.event(fact.row).kind == "crash") {
        let event = past.event(crash.row);
        let lane = past.scene.timeline.lane_of(event);
        let before = (0..printed.partition_point(|line| line.row <= crash.row)).rev();
        let recent = before.take_while(|it| past.event(printed[*it].row).t.saturating_add(BEFORE_CRASH) >= event.t);
        let own = recent.filter(|it| Some(printed[*it].lane) == lane && !printed[*it].is_routine);
        ranks.extend(own.take(LAST_LINES).map(|index| (index, crash.rank + 4)));
    }
    ranks
}

/// Ranks a node's first unusual lines after a restart, or after a large transfer to it, with that. Those that share a
/// word with the failure come first.
fn list_sequels(teller: &Teller<'_>, printed: &[Printed], clues: &Clues) -> Vec<(usize, u32)> {
    let past = teller.past;
    let mut occasions = teller.transfers.clone();
    for restart in teller
        .facts
        .iter()
        .filter(|fact| past.event(fact.row).kind == "restart")
    {
        occasions.extend(
            past.node_of(restart.row)
                .map(|lane| (restart.row, lane, restart.rank + 6)),
        );
    }
    let mut ranks = Vec::new();
    for (row, lane, rank) in occasions {
        let end = past.event(row).t.saturating_add(SEQUEL_WITHIN);
        let after = printed.partition_point(|line| line.row < row)..printed.len();
        let soon = after.take_while(|it| past.event(printed[*it].row).t <= end);
        let own = soon.filter(|it| printed[*it].lane == lane && !printed[*it].is_routine);
        let mut kinds = BTreeSet::new();
        let own = own.filter(|it| kinds.insert(printed[*it].kind));
        let mut own: Vec<usize> = own.take(4 * SEQUEL_LINES).collect();
        sort::by_any_key(&mut own, |index| {
            !split_words(&printed[*index].text).any(|word| word.len() > FILLER_MAX && clues.find_word(word).is_some())
        });
        ranks.extend(own.into_iter().take(SEQUEL_LINES).zip(rank..));
    }
    ranks
}

pub(super) fn list_last(past: Past<'_>, printed: &[Printed]) -> Vec<Sentence> {
    let mut sentences = Vec::new();
    for lane in past.nodes().take(FEW_NODES) {
        let mut last: Vec<&Printed> = Vec::new();
        for line in printed.iter().rev().filter(|line| line.lane == lane) {
            // A server that is stuck says one thing again and again.
            if last.len() < LAST_LINES && last.iter().all(|later| later.kind != line.kind) {
                last.push(line);
            }
        }
        if last.is_empty() {
            // The lines of the boot are no part of the story, and a long trace may lack its beginning.
            let words = format!("has printed nothing since {}", seconds(past.event(0).t));
            sentences.push(Sentence {
                place: past.scene.timeline.lanes[lane].to_string(),
                ..Sentence::at(past.event(past.scene.steps.root(past.focus)), words)
            });
        }
        let lines = last.iter().rev();
        sentences.extend(lines.map(|line| Sentence::at(past.event(line.row), line.describe_with_count())));
    }
    sentences
}
