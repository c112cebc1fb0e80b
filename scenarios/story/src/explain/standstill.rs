//! What a cluster that does not recover does instead: the steps that repeat to the end, and the state that has stopped
//! changing. Nothing here knows what a message or a field means.

use super::causes::is_idle;
use super::changes::read_changes;
use super::novelty::summarize;
use super::past::Past;
use super::phrases;
use super::selection::{Rank, Selection};
use super::steps::listed;
use crate::lookup::LookupMap;
use crate::timeline::Row;
use checker::internal::sort;
use squall_base::text::{counted, grouped};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The least number of times that a step must happen to count as repeating.
const TIMES_LEAST: usize = 3;
/// The least number of times that a field must have changed for its standstill to be worth a word.
const CHANGES_LEAST: usize = 5;
/// The most fields that are named as standing still.
const FIELDS_MAX: usize = 4;

/// The most repetitions of a step whose messages are compared.
const COMPARED_MAX: usize = 8;
/// How many of a node's steps are told after its last message.
const SILENT_STEPS: usize = 2;

/// How much a repeating step falls behind for each other node that is told to do the same.
const SAME_GAP: u32 = 15;

/// Selects the cycle of the stall: the last of each kind of step that has repeated since the faults ended, and still
/// does.
pub(crate) fn select(past: Past<'_>, healed: Option<Row>, selection: &mut Selection) {
    let start = healed.unwrap_or(0);
    let middle = past.event(start).t.midpoint(past.event(past.focus).t);
    let mut kinds: BTreeMap<(String, String, Option<usize>), Vec<Row>> = BTreeMap::new();
    for root in past.roots().filter(|root| *root >= start && !is_idle(past, *root)) {
        let event = past.event(root);
        // A client's own events are its calls that fail. All else that it does shows at the nodes.
        if event.node.is_some() || past.scene.steps.rows(root).any(|row| past.event(row).is_own()) {
            let sender = past.peer_of(root).filter(|_| event.kind == "deliver");
            kinds
                .entry((summarize(past, root), phrases::at(event), sender))
                .or_default()
                .push(root);
        }
    }
    let since = healed.map_or("in the run", |_| "since the faults ended");
    let mut kinds: Vec<_> = kinds.iter().collect();
    // Of the nodes that do the same, the last is told, so that the steps tend to belong to one round.
    sort::by_any_key(&mut kinds, |(_, steps)| Reverse(steps.last().copied()));
    let mut told_alike: LookupMap<&str, u32> = LookupMap::default();
    for ((summary, ..), steps) in kinds {
        let last = steps[steps.len() - 1];
        if steps.len() < TIMES_LEAST || past.event(last).t < middle {
            continue;
        }
        for repeated in &steps[1..] {
            if selection.rank_of(*repeated) > Some(Rank::EVIDENCE) {
                selection.set_rank(*repeated, Rank::ROUTINE);
            }
        }
        let alike = told_alike.entry(summary).or_default();
        selection.add(past, Rank::EVIDENCE.plus(*alike * SAME_GAP), [last]);
        *alike += 1;
        let latest = steps.iter().rev().take(COMPARED_MAX);
        let triggers = sort::distinct(latest.map(|root| phrases::trigger(past.scene.timeline, *root, &[])));
        let variety = if triggers.len() > 1 {
            ", with varying messages"
        } else {
            ""
        };
        let count = grouped(steps.len() as u64);
        selection
            .notes
            .insert(last, format!("{count} such steps {since}{variety}"));
    }
    find_still_fields(past, middle, selection);
    find_silent_nodes(past, middle, selection);
}

/// Names the running nodes that used to send to their peers, and have not done so since the time `middle`.
/// Selects the steps in which each fell silent.
fn find_silent_nodes(past: Past<'_>, middle: u64, selection: &mut Selection) {
    let mut silences = Vec::new();
    for node in past.nodes().filter(|node| past.state(*node).is_up()) {
        let last = past.latest(node, &["send"]).find(|row| !past.is_answer(*row));
        if let Some(last) = last.filter(|row| past.event(*row).t < middle) {
            // It may wait for a reply to its last message, or hang on one of the next that it got.
            let rank = Rank::CAUSE.plus(silences.len() as u32);
            selection.add(past, rank, past.round_trips(past.scene.steps.root(last)));
            let sent = past.latest(node, &["send"]).next().unwrap_or(last);
            let later = (sent..=past.focus).filter(|row| past.node_of(*row) == Some(node));
            let ignored = later.filter(|row| matches!(&*past.event(*row).kind, "deliver" | "request"));
            selection.add(past, rank, ignored.take(SILENT_STEPS));
            let step = past.event(past.scene.steps.root(last)).seq;
            let timers = past.latest(node, &["timer"]).take_while(|row| *row > last).count();
            let timers = counted(timers as u64, "timer");
            silences.push(format!(
                "{} for {} (#{step}, {timers} ago)",
                past.name(node),
                past.age(last)
            ));
        }
    }
    if !silences.is_empty() {
        let silences = listed(&super::folded::abridge(silences, "nodes"));
        selection
            .leads
            .push(format!("no message to a peer has come from {silences}"));
    }
}

/// Names the fields at the top of the nodes' state that used to change, and have not since the time `middle`.
fn find_still_fields(past: Past<'_>, middle: u64, selection: &mut Selection) {
    // For each field, how often it changed and the last step that changed it.
    let mut fields: LookupMap<String, (usize, Row)> = LookupMap::default();
    // The last step of which the trace lacks some changes.
    let mut incomplete = 0;
    for row in 0..=past.focus {
        let changes = read_changes(past.scene.timeline, row);
        if changes.more > 0 {
            incomplete = row;
        }
        for change in &changes.list {
            let name = change.path.split(['.', '[']).next().unwrap_or_default();
            let (count, last) = fields.entry(phrases::plain(name)).or_default();
            *count += 1;
            *last = row;
        }
    }
    fields.retain(|_, (count, last)| *count >= CHANGES_LEAST && *last >= incomplete && past.event(*last).t < middle);
    let mut still = sort::distinct(fields.into_iter());
    // The field that used to change most often is the likeliest measure of progress.
    sort::by_any_key(&mut still, |(_, (count, _))| Reverse(*count));
    let Some((_, (_, last))) = still.first() else { return };
    selection.add(past, Rank::EVIDENCE, [*last]);
    let mut names = Vec::new();
    for (name, (_, last)) in still.into_iter().take(FIELDS_MAX) {
        names.push(format!("{name} for {} (#{})", past.age(last), past.event(last).seq));
    }
    selection
        .leads
        .push(format!("no step of any node has changed {}", listed(&names)));
}
