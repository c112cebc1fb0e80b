//! Applies the readings that the file or the user decides, before the history is checked.

use checker_core::history::{History, Note};

use super::sources::{IMPLIED, OTHERS, SETTLING, list_open};
use super::survey::{Shapes, Survey};
use super::{Context, LITERAL, Outcome, Reading};

fn find_reading(history: &History, context: &Context, subject: &str, meaning: &str) -> Option<Reading> {
    let shapes = Shapes::of(history);
    // Some readings are listed only against one outcome.
    [None, Some(Outcome::Fails), Some(Outcome::Passes)]
        .into_iter()
        .find_map(|outcome| {
            let survey = Survey::new(history, context, shapes, outcome);
            let mut open = SETTLING
                .iter()
                .chain(&OTHERS)
                .flat_map(|&source| list_open(&survey, &[source]));
            open.find(|reading| reading.subject == subject && reading.meaning == meaning)
        })
}

/// Applies each reading that the user assumes, in the user's order.
fn adopt_assumed(history: &mut History, context: &mut Context, notes: &mut Vec<Note>) {
    for (subject, meaning) in context.assumed.clone() {
        if context.assumes(&subject, LITERAL) {
            continue;
        }
        // A stated model or start closes some readings, but not one that is stated too.
        let unstated = Context {
            model: None,
            initial: None,
            has_stated_start: false,
            ..context.clone()
        };
        let found = find_reading(history, context, &subject, &meaning)
            .or_else(|| find_reading(history, &unstated, &subject, &meaning));
        notes.extend(found.map(|reading| reading.adopt(history, context)));
    }
}

/// Applies the readings that the file leaves no doubt about, and those that the user assumes. Returns a note on each.
pub fn settle(history: &mut History, context: &mut Context) -> Vec<Note> {
    let mut notes = Vec::new();
    context.is_complete |= context.assumes("*", LITERAL);
    // A client's own order is weighed only after a pass, since it changes how times are shown.
    let settling = if context.is_complete { &IMPLIED[..3] } else { &SETTLING };
    if context.is_complete {
        adopt_assumed(history, context, &mut notes);
    }
    let mut shapes = Shapes::of(history);
    let others = if context.assumed.is_empty() || context.is_complete {
        &[][..]
    } else {
        &OTHERS
    };
    for (index, &source) in settling.iter().chain(others).enumerate() {
        loop {
            let open = list_open(&Survey::new(history, context, shapes, None), &[source]);
            let assumed = open.iter().find(|it| context.assumes(&it.subject, it.meaning));
            let certain = open.iter().find(|it| {
                // The user's meaning for a subject goes before the one that the file suggests.
                let is_overruled = context.assumed.iter().any(|own| own.0 == it.subject);
                it.is_certain && index < settling.len() && !is_overruled && !(it.may_excuse && context.is_cautious)
            });
            let Some(reading) = assumed.or(certain) else { break };
            notes.push(reading.adopt(history, context));
            shapes = Shapes::of(history);
        }
    }
    adopt_assumed(history, context, &mut notes);
    for (subject, meaning) in &context.assumed {
        if !context.assumes(subject, LITERAL) {
            let text = format!("`--assume {subject}={meaning}`, since this file has no such reading");
            notes.push(Note::unused(text));
        }
    }
    notes
}
