//! Describes the messages that a step sends, in their order, and which of them were lost.

use super::folded::fold_clauses;
use super::ingredients::Ingredient;
use super::phrases::{self, MATCH_INDEX, carried};
use super::steps::{Steps, listed};
use crate::timeline::Row;
use crate::values::has_text;
use litemap::LiteMap;
use squall_base::ranges::ranged;
use std::collections::BTreeSet;

/// How much a sentence says of the messages that its step sent to other nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Detail {
    /// Only acknowledgements, and only if they matter.
    Acks,
    /// The kind of each message.
    Kinds,
    /// Each message with its content.
    Contents,
}

/// What a sentence knows of the story around it. A sentence that stands alone has none.
pub(crate) struct StoryContext<'c> {
    /// The sends whose arrival is told, with their content.
    pub described: BTreeSet<Row>,
    /// The sends that were lost.
    pub lost: &'c BTreeSet<Row>,
}

/// The sends of a step that read alike.
#[derive(Default)]
struct Batch {
    words: String,
    receivers: Vec<String>,
    /// The receivers that never get it.
    unreached: Vec<String>,
}

impl Batch {
    fn describe(&self) -> String {
        let fate = match &self.unreached[..] {
            [] => String::new(),
            all if all == self.receivers => " (lost)".to_owned(),
            some => format!(" (lost for {})", ranged(some).join(" ")),
        };
        format!("{} to {}{fate}", self.words, ranged(&self.receivers).join(" "))
    }
}

impl Steps<'_> {
    /// Describes a step's messages, except those that are among its effects.
    pub(crate) fn describe_sends(&self, root: Row, detail: Detail, story: Option<&StoryContext<'_>>) -> Vec<String> {
        let has_acks = detail != Detail::Acks || self.ingredients.contains(&Ingredient::Acks);
        let spelled = story
            .filter(|_| detail == Detail::Contents)
            .map(|story| self.choose_spelled(root, story));
        // What a client sends follows from its operation, unless something else happens, such as a cancellation.
        let reports = self.members(root).any(|row| self.timeline.events[row].is_own());
        let mut batches: Vec<Batch> = Vec::new();
        for row in self.members(root) {
            let event = &self.timeline.events[row];
            if event.kind != "send"
                || event.node.is_none() && !reports
                || phrases::effect(&event.restore(), &[]).is_some()
            {
                continue;
            }
            let content = self.describe_content(row);
            let is_spelled = spelled.as_ref().is_none_or(|spelled| spelled.contains(&content));
            let words = match (carried(event, MATCH_INDEX), detail) {
                (Some(index), _) if has_acks => format!("acknowledges entry {index}"),
                (_, Detail::Acks) => continue,
                (_, Detail::Contents) if is_spelled => format!("sends {content}"),
                _ => match phrases::name_type(event).as_str() {
                    kind @ ("heartbeat" | "message") => format!("sends a {kind}"),
                    kind => format!("sends {kind}"),
                },
            };
            let receiver = phrases::plain(&event.fields.text("to").unwrap_or_default());
            // A second message to the same receiver begins another batch, so that it is counted.
            let open = batches
                .iter()
                .position(|batch| batch.words == words && !batch.receivers.contains(&receiver));
            let place = open.unwrap_or(batches.len());
            if open.is_none() {
                batches.push(Batch {
                    words,
                    ..Batch::default()
                });
            }
            if story.is_some_and(|story| story.lost.contains(&row)) {
                batches[place].unreached.push(receiver.clone());
            }
            batches[place].receivers.push(receiver);
        }
        fold_clauses(&Vec::from_iter(batches.iter().map(Batch::describe)))
    }

    /// Describes the message of a send.
    fn describe_content(&self, row: Row) -> String {
        let content = phrases::name_message(&self.timeline.events[row].restore(), &self.ingredients);
        let hidden = self.mention_hidden_values(row, &content);
        content + &hidden
    }

    /// Names the values at fault that an event's message has, and for which its `description` had no room.
    pub(crate) fn mention_hidden_values(&self, row: Row, description: &str) -> String {
        let fields = &self.timeline.events[row].fields;
        let mut hidden = self.values_at_fault.clone();
        hidden.retain(|text| {
            !description.contains(text) && fields.value("message").is_some_and(|it| has_text(&it, text))
        });
        if hidden.is_empty() {
            return String::new();
        }
        phrases::plain(&format!(" (it holds {})", listed(&hidden)))
    }

    /// Returns the messages of a step that a story spells out: the short ones, and the longest of each type unless
    /// the story has one of that type at its receiver.
    fn choose_spelled(&self, root: Row, story: &StoryContext<'_>) -> BTreeSet<String> {
        const SHORT: usize = 60;
        let mut by_type: LiteMap<String, Vec<Row>> = LiteMap::new();
        for row in self.of_kind(root, "send") {
            by_type
                .entry(phrases::name_type(&self.timeline.events[row]))
                .or_default()
                .push(row);
        }
        let mut spelled = BTreeSet::new();
        for sends in by_type.values() {
            let contents: Vec<String> = sends.iter().map(|row| self.describe_content(*row)).collect();
            if !sends.iter().any(|row| story.described.contains(row)) {
                spelled.extend(contents.iter().max_by_key(|content| content.len()).cloned());
            }
            spelled.extend(contents.into_iter().filter(|content| content.len() <= SHORT));
        }
        spelled
    }
}
