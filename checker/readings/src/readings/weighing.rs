//! Holds a verdict against the readings that are still open.
//!
//! The readings are checked one at a time. A failing history is also checked with all of them combined.

use checker_core::history::{History, Note};

use super::answers::{list_nil_reads, list_timeouts};
use super::settling::settle;
use super::sources::{IMPLIED, OTHERS, SETTLING, Source, list_fields, list_open};
use super::survey::{Shapes, Survey};
use super::{Context, Doubt, LITERAL, Outcome, Reading, Variation, describe, errors};

/// The most readings that are checked for one verdict.
pub const READINGS_MAX: usize = 32;

/// What the open readings make of a verdict.
#[derive(Debug)]
#[non_exhaustive]
pub enum Weighed {
    /// It holds under all of them, of which there are so many.
    Stands(usize),
    /// It does not hold.
    Depends(Doubt),
    /// It overlooked something that the file records. This history has that, and is to be checked instead.
    Replaced(Box<History>, Note),
}

/// Checks the history of a reading. It returns `None` for one that fits no model, which rules that reading out.
type Check<'c> = dyn Fn(&History, Variation) -> Option<Outcome> + 'c;

/// Holds `outcome`, that of the settled `history`, against each open reading.
pub fn weigh(history: &History, context: &mut Context, outcome: Outcome, check: &Check<'_>) -> Weighed {
    if outcome == Outcome::Passes
        && let Some(before) = context.before_guess.take()
    {
        let (mut plain, mut cautious, refusal) = *before;
        cautious.is_cautious = true;
        settle(&mut plain, &mut cautious);
        if check(&plain, Variation::default()) == Some(Outcome::Fails) {
            return Weighed::Depends(refusal);
        }
    }
    let survey = Survey::new(history, context, Shapes::of(history), Some(outcome));
    let readings = if context.is_complete {
        list_implied(&survey)
    } else {
        list_open(&survey, &[&OTHERS[..], &SETTLING].concat())
    };
    drop(survey);
    let weighed = try_readings(history, context, readings, outcome, check);
    let has_unread = context.is_complete && !context.assumes("*", LITERAL);
    if has_unread && matches!(weighed, Weighed::Stands(_)) {
        return doubt_unread(history, context, outcome, check).map_or(weighed, Weighed::Depends);
    }
    weighed
}

fn try_readings(
    history: &History,
    context: &mut Context,
    mut open: Vec<Reading>,
    outcome: Outcome,
    check: &Check<'_>,
) -> Weighed {
    // What the file means comes before what it may mean, and an exact meaning before an unknown one.
    checker_core::sort::by_key(&mut open, |reading| {
        u64::from(!reading.is_certain) + u64::from(reading.is_partial)
    });
    for (count, trial) in list_trials(&open, outcome).iter().enumerate() {
        if count == READINGS_MAX {
            let [clause, option] = [&trial[0].clauses[0], &trial[0].options[0]];
            return Weighed::Depends(Doubt {
                what: format!(
                    "the file has more than {READINGS_MAX} readings; rule some out, as with `{option}` if {clause}"
                ),
                choices: vec![option.clone()],
            });
        }
        if outcome == Outcome::Passes && trial[0].is_partial {
            return Weighed::Depends(describe(history, trial, [outcome, Outcome::Undecided]));
        }
        let mut other = history.clone();
        let mut variation = Variation::default();
        for reading in trial {
            (reading.edit)(&mut other);
            variation.initial = variation.initial.or_else(|| reading.variation.initial.clone());
            variation.lacks_real_time |= reading.variation.lacks_real_time;
        }
        // Even if both fail, the other doubts are to be weighed in the history that the file means.
        // An initial value would close the other doubts about the start, so it is adopted only if it passes.
        let is_stated = outcome == Outcome::Fails
            && variation.initial.is_none()
            && matches!(trial[..], [reading] if reading.is_certain);
        // What a partial reading leaves may fit no model, which does not rule that reading out.
        let unchecked = matches!(trial[..], [reading] if reading.is_partial).then_some(Outcome::Undecided);
        match (
            check(&other, variation)
                .or(unchecked)
                .filter(|found| *found != outcome || is_stated),
            &trial[..],
        ) {
            (None, _) => {}
            (Some(_), [reading]) if reading.is_certain => {
                other.clone_from(history);
                let note = reading.adopt(&mut other, context);
                return Weighed::Replaced(Box::new(other), note);
            }
            (Some(found), _) => return Weighed::Depends(describe(history, trial, [outcome, found])),
        }
    }
    Weighed::Stands(open.len())
}

/// Lists the readings that are left if the user has said all that the file means.
fn list_implied(survey: &Survey<'_>) -> Vec<Reading> {
    let mut readings = list_open(survey, &IMPLIED);
    readings.retain(|reading| reading.is_certain);
    readings
}

/// Holds a verdict against the fields that the user's options leave unread. A command that was written for a calm run
/// says nothing of a field that only a failed operation fills. It is never read unasked, but no verdict may rest on
/// leaving it out.
fn doubt_unread(history: &History, context: &Context, outcome: Outcome, check: &Check<'_>) -> Option<Doubt> {
    const UNREAD: &[Source] = &[list_nil_reads, list_timeouts, errors::list_effects, list_fields];
    let survey = Survey::new(history, context, Shapes::of(history), Some(outcome));
    let Some(stated) = list_open(&survey, &[errors::list_stated]).pop() else {
        return find_doubt(&survey, UNREAD, outcome, check);
    };
    // An error that is stated in words rules out the other meanings of its field, but may leave its effect open.
    let mut other = history.clone();
    let mut context = context.clone();
    stated.adopt(&mut other, &mut context);
    if let Some(found) = check(&other, Variation::default()).filter(|found| *found != outcome) {
        return Some(describe(history, &[&stated], [outcome, found]));
    }
    let survey = Survey::new(&other, &context, Shapes::of(&other), Some(outcome));
    find_doubt(&survey, UNREAD, outcome, check)
}

/// Tries the readings of `sources` without adopting any.
fn find_doubt(survey: &Survey<'_>, sources: &[Source], outcome: Outcome, check: &Check<'_>) -> Option<Doubt> {
    let mut open = list_open(survey, sources);
    for reading in &mut open {
        reading.is_certain = false;
    }
    match try_readings(survey.history, &mut survey.context.clone(), open, outcome, check) {
        Weighed::Depends(doubt) => Some(doubt),
        _ => None,
    }
}

/// Lists the readings to check, alone and then in combinations, each in the order of its edits.
fn list_trials(open: &[Reading], outcome: Outcome) -> Vec<Vec<&Reading>> {
    let mut trials: Vec<Vec<&Reading>> = open.iter().map(|reading| vec![reading]).collect();
    if outcome != Outcome::Fails {
        return trials;
    }
    // Each of several doubts may explain a part of a failure.
    let (last, mut together): (Vec<&Reading>, Vec<&Reading>) = open.iter().partition(|reading| reading.is_last);
    together.dedup_by_key(|reading| &reading.subject);
    // With the wrong keys, no other reading can explain anything.
    if let Some(key) = together.iter().copied().find(|reading| reading.meaning == "key") {
        let others = last.into_iter().filter(|reading| reading.subject != key.subject);
        trials.extend(others.map(|reading| vec![key, reading]));
    }
    if together.len() > 1 {
        trials.push(together);
    }
    trials
}
