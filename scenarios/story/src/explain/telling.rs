//! Turns chosen facts into a story, which says each thing once: the facts of a step are one sentence, as is a step that
//! several nodes take alike, and the repetitions of a step are a count.

use super::causes::is_idle;
use super::folded::abridge;
use super::novelty::summarize;
use super::past::Past;
use super::progress;
use super::selection::{Fact, Form, Rank, Selection};
use super::sends::StoryContext;
use super::sentence::Sentence;
use super::steps::listed;
use crate::lookup::LookupMap;
use crate::timeline::Row;
use checker::internal::sort;
use litemap::LiteMap;
use squall_base::text::grouped;
use std::collections::{BTreeMap, BTreeSet};

/// The least number of repetitions that are worth a count.
const REPEATS_LEAST: usize = 5;

/// What is needed to tell any part of a selection.
pub(crate) struct Telling<'s> {
    past: Past<'s>,
    selection: &'s Selection,
    /// The sends of which no copy arrives, and one was lost.
    lost: BTreeSet<Row>,
    /// For each step, the one before it at its node that has the same sender, trigger and reaction.
    repetitions: LookupMap<Row, Row>,
    /// The syncs that do nothing but make a step's write durable, by that step.
    syncs: LookupMap<Row, Row>,
}

impl<'s> Telling<'s> {
    pub(crate) fn new(past: Past<'s>, selection: &'s Selection) -> Self {
        let Past { scene, focus } = past;
        let mut lost = BTreeSet::new();
        let mut arrived = BTreeSet::new();
        let mut syncs = LookupMap::default();
        // A copy of a lost message may still arrive after the explained event.
        for row in 0..scene.timeline.events.len() {
            let cause = scene.timeline.cause(row);
            let Some(cause) = cause.filter(|cause| selection.rank_of(scene.steps.root(*cause)).is_some()) else {
                continue;
            };
            match &*past.event(row).kind {
                "drop" if row <= focus => _ = lost.insert(cause),
                "deliver" | "request" => _ = arrived.insert(cause),
                "sync" if row <= focus => syncs.extend(scene.steps.find_writer(row).map(|write| (write, row))),
                _ => {}
            }
        }
        let mut latest = LookupMap::default();
        let mut repetitions = LookupMap::default();
        // Only some of the idle steps are in the selection, so a count of them would be wrong.
        for root in selection.roots().filter(|root| !is_idle(past, *root)) {
            let Some(lane) = past.node_of(root) else {
                continue;
            };
            // All clients count as one sender.
            let sender = past.peer_of(root).filter(|_| past.event(root).kind != "request");
            if let Some(before) = latest.insert((lane, sender, summarize(past, root)), root) {
                repetitions.insert(root, before);
            }
        }
        for send in &arrived {
            lost.remove(send);
        }
        Self {
            past,
            selection,
            lost,
            repetitions,
            syncs,
        }
    }

    /// Tells these facts of the selection, which may come in any order.
    pub(crate) fn tell(&self, facts: &[&Fact]) -> Vec<Sentence> {
        let (steps, mut worded): (Vec<&Fact>, Vec<&Fact>) = facts.iter().partition(|fact| fact.form == Form::Step);
        let mut story = self.tell_steps(&Vec::from_iter(steps.iter().map(|step| step.row)));
        // The facts of one event keep the order that they have in the selection.
        sort::by_any_key(&mut worded, |fact| (fact.row, std::ptr::from_ref(*fact)));
        let mut by_step: BTreeMap<Row, Vec<&Fact>> = BTreeMap::new();
        for fact in worded {
            by_step.entry(find_step(self.past, fact.row)).or_default().push(fact);
        }
        for (row, facts) in by_step {
            story.entry(row).or_insert_with(|| self.join_facts(row, &facts));
        }
        story.into_values().collect()
    }

    /// Makes one sentence of the deeds and the lines of the step that is told under the event `row`.
    fn join_facts(&self, row: Row, facts: &[&Fact]) -> Sentence {
        let mut deeds: Vec<&Fact> = Vec::new();
        for fact in facts.iter().filter(|fact| fact.form == Form::Deed) {
            match deeds.iter_mut().find(|known| known.text == fact.text) {
                Some(known) if known.note.is_empty() => *known = fact,
                Some(_) => {}
                None => deeds.push(fact),
            }
        }
        let deeds = Vec::from_iter(deeds.iter().map(|deed| format!("{}{}", deed.text, deed.note)));
        let mut lines = facts.iter().filter(|fact| fact.form == Form::Line);
        let text = match deeds.is_empty().then(|| lines.next()).flatten() {
            Some(line) => line.text.clone(),
            None => deeds.join("; "),
        };
        Sentence {
            reported: lines.map(|line| format!("log: {}", line.text)).collect(),
            ..Sentence::at(self.past.event(row), text)
        }
    }

    /// Describes whole steps, and returns each sentence under the first event of its step.
    fn tell_steps(&self, roots: &[Row]) -> BTreeMap<Row, Sentence> {
        let Past { scene, focus } = self.past;
        let syncs = roots.iter().filter_map(|root| self.syncs.get(root));
        let told: BTreeSet<Row> = roots.iter().chain(syncs).copied().collect();
        let context = StoryContext {
            described: told.iter().filter_map(|root| scene.timeline.cause(*root)).collect(),
            lost: &self.lost,
        };
        let sentences = scene
            .steps
            .describe_all(&Vec::from_iter(told.iter().copied()), Some(&context));
        let mut story = BTreeMap::new();
        for (root, mut sentence) in self.join_twins(sentences) {
            if let Some(fate) = scene.steps.describe_fate_of_write(root, focus) {
                sentence.text += &fate;
            }
            let note = self.selection.notes.get(&root).cloned();
            // The steps that matter most only look like their predecessors.
            let is_essential = self.selection.rank_of(root) <= Some(Rank::EVIDENCE);
            let note = note.or_else(|| self.count_repetitions(root, &told).filter(|_| !is_essential));
            for note in progress::note_brief_lead(self.past, root).into_iter().chain(note) {
                sentence.text += &format!("; {note}");
            }
            // A panic is no event. It happened in the last step, which the node was handling.
            if root == scene.steps.root(focus)
                && self.past.is_failure()
                && self.past.event(root).place().is_some()
                && scene.timeline.footer.verdict.starts_with("panic/")
            {
                sentence.text += ", and panics";
            }
            story.insert(root, sentence);
        }
        story
    }

    /// Joins the sentences of nodes that get the same broadcast and do the same with it.
    fn join_twins(&self, sentences: LiteMap<Row, Sentence>) -> LiteMap<Row, Sentence> {
        let scene = self.past.scene;
        let mut joined: LiteMap<Row, Sentence> = LiteMap::new();
        let mut firsts = LookupMap::default();
        let mut twins: LiteMap<Row, Vec<String>> = LiteMap::new();
        for (root, sentence) in sentences {
            let is_witness = self.selection.rank_of(root) <= Some(Rank::WITNESS);
            if self.past.event(root).kind == "deliver"
                && !is_witness
                && let Some(sent) = scene.timeline.cause(root)
            {
                let fate = scene.steps.describe_fate_of_write(root, self.past.focus);
                let first = *firsts
                    .entry((scene.steps.root(sent), sentence.to_string(), fate))
                    .or_insert(root);
                if self.past.node_of(first) != self.past.node_of(root) {
                    twins
                        .entry(first)
                        .or_default()
                        .push(format!("{} (#{})", sentence.place, sentence.seq));
                    continue;
                }
            }
            joined.insert(root, sentence);
        }
        for (first, names) in twins {
            let note = format!("; likewise {}", listed(&abridge(names, "nodes")));
            joined.entry(first).and_modify(|sentence| sentence.text += &note);
        }
        joined
    }

    /// Counts the steps like this one that were left out since the last that is told.
    fn count_repetitions(&self, root: Row, told: &BTreeSet<Row>) -> Option<String> {
        let earlier = std::iter::successors(self.repetitions.get(&root), |later| self.repetitions.get(*later));
        let count = earlier.take_while(|earlier| !told.contains(earlier)).count();
        // Far from the witnesses of a long trace, steps are not in the selection, and so were not counted.
        let bound = if self.selection.has_gaps { "at least " } else { "" };
        (count >= REPEATS_LEAST).then(|| format!("after {bound}{} similar steps", grouped(count as u64)))
    }
}

/// Returns the event under whose number a fact is told: the first of its step.
pub(crate) fn find_step(past: Past<'_>, row: Row) -> Row {
    let root = past.scene.steps.root(row);
    // A change of roles may be noticed in the step of another node.
    let is_there = past.event(root).place() == past.event(row).place();
    if is_there { root } else { row }
}
