//! The facts that may be told, each with a rank. `narrative` finds them by following causes, and `servers` among the
//! requests and lines of real servers. `length` keeps those that fit, and `telling` makes sentences of them.

use super::past::Past;
use crate::timeline::Row;
use std::collections::BTreeMap;

/// How much a step matters in a story that follows causes. The lowest ranks are told first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Rank(pub u32);

impl Rank {
    /// The explained step, or the end of the faults. It is never left out.
    pub(crate) const ANCHOR: Self = Self(0);
    /// A witness of the failure.
    pub(crate) const WITNESS: Self = Self(4);
    /// The latest fault. Each earlier one ranks a little behind.
    pub(crate) const FAULT: Self = Self(8);
    /// The best rank that a step gets for being in the causal past.
    pub(crate) const CAUSE: Self = Self(12);
    /// A step that moves a value at fault, bears on the violated property, or repeats in a stall.
    pub(crate) const EVIDENCE: Self = Self(18);
    /// From here on, steps are told only if the reader asks for a longer story.
    pub(crate) const ROUTINE: Self = Self(56);

    pub(crate) fn plus(self, more: u32) -> Self {
        Self(self.0.saturating_add(more))
    }
}

/// Something that can be told.
#[derive(Debug, Default)]
pub(crate) struct Fact {
    /// The event that it is about.
    pub row: Row,
    /// The lowest ranks are told first, and rank 0 always.
    pub rank: u32,
    pub form: Form,
    pub text: String,
    /// What follows the text, such as a count of its repetitions. Facts with the same text are told once in a step.
    pub note: String,
    /// Whether "Where to look first" repeats it.
    pub is_lead: bool,
    /// The sends of the messages that it quotes, each with a short text.
    pub messages: Vec<(Row, String)>,
}

/// How a fact gets into the sentence of its step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Form {
    /// Its text is a phrase of ours.
    #[default]
    Deed,
    /// Its text is a line of a log.
    Line,
    /// It is the whole step. It has no text, since its words depend on which other steps are told.
    Step,
}

/// The candidates for a story.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    pub facts: Vec<Fact>,
    /// For each whole step among the facts, its first event and its index there.
    steps: BTreeMap<Row, usize>,
    /// From this rank on, a fact that does not fit is not counted as one that may matter.
    pub minor: u32,
    /// From this rank on, facts are told only if the reader asks for a longer story.
    pub routine: u32,
    /// If the story is about several leaders, the steps in which they won, those that matter most first.
    pub elections: Vec<Row>,
    /// The fault that came between the first two of those.
    pub parting_fault: Option<Row>,
    /// Whether the explained event has a causal chain worth reporting.
    pub has_cause: bool,
    /// Whether the trace is so long that some of its steps were not ranked.
    pub has_gaps: bool,
    /// What to add to the sentences of some steps.
    pub notes: BTreeMap<Row, String>,
    /// Remarks that sum up the evidence among the steps.
    pub remarks: Vec<String>,
    /// Sentences that point to the steps that matter most.
    pub leads: Vec<String>,
}

impl Selection {
    pub(crate) fn new(minor: u32, routine: u32) -> Self {
        Self {
            minor,
            routine,
            ..Self::default()
        }
    }

    /// Selects the whole steps of these events, unless they lie in the future. A step keeps its best rank.
    pub(crate) fn add(&mut self, past: Past<'_>, rank: Rank, events: impl IntoIterator<Item = Row>) {
        let roots = events.into_iter().map(|row| past.scene.steps.root(row));
        for root in roots.filter(|root| *root <= past.focus) {
            self.set_rank(root, self.rank_of(root).map_or(rank, |known| known.min(rank)));
        }
    }

    /// Selects a whole step with this rank, even if it had a better one.
    pub(crate) fn set_rank(&mut self, root: Row, rank: Rank) {
        let index = *self.steps.entry(root).or_insert(self.facts.len());
        if index == self.facts.len() {
            self.facts.push(Fact {
                row: root,
                form: Form::Step,
                ..Fact::default()
            });
        }
        self.facts[index].rank = rank.0;
    }

    /// Returns the fact of a whole step, if that is selected.
    pub(crate) fn find_step(&self, root: Row) -> Option<&Fact> {
        Some(&self.facts[*self.steps.get(&root)?])
    }

    pub(crate) fn rank_of(&self, root: Row) -> Option<Rank> {
        self.find_step(root).map(|fact| Rank(fact.rank))
    }

    /// Returns the first event of each whole step, in order.
    pub(crate) fn roots(&self) -> impl Iterator<Item = Row> {
        self.steps.keys().copied()
    }
}
