//! Readings of how fencing tokens, identifiers and the offsets of a log are numbered.
//!
//! The models count without gaps. Numbers that need only rise are therefore replaced by their ranks.

use super::edits::Edits;
use super::numbering::{integer_answer, set_answer};
use super::survey::{INTEGER, Map, Survey};
use super::{Outcome, Reading};
use checker_core::history::{Atom, History, Op, Operation, OperationId, Output};
use checker_core::sort;

/// The tokens or offsets that each key has given out, in order.
type Given = Map<Atom, Vec<i64>>;

pub(super) fn list_tokens(survey: &Survey<'_>) -> Vec<Reading> {
    if survey.shapes.answers("acquire") & INTEGER == 0
        || survey.context.model.is_some()
        || counts_from(&list_given(survey.history), 1)
    {
        return Vec::new();
    }
    let reading = Reading::new("tokens", "rising", rank).worded(
        "tokens are 1, 2, 3 and so on",
        "tokens need only rise, and are shown as 1, 2, 3",
    );
    vec![reading.against(Outcome::Fails).certain_if(true)]
}

/// Identifiers that nearly always rise may come from a sequence, which promises more than that they differ.
pub(super) fn list_sequences(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    if survey.shapes.answers("generate") != INTEGER
        || survey.context.model.is_some()
        || history.import().evidence.is_of_jepsen()
    {
        return Vec::new();
    }
    let issued = sort::distinct(
        history
            .ids()
            .zip(history.operations())
            .filter_map(|(id, it)| Some((history.key_place(id), integer_answer(&it)?, id))),
    );
    let mut falls = Vec::new();
    for of_key in issued.chunk_by(|one, other| one.0 == other.0) {
        let mut earliest_return = u64::MAX;
        for &(_, _, id) in of_key.iter().rev() {
            falls.extend((earliest_return < history.call(id)).then_some(id));
            earliest_return = earliest_return.min(history.returned(id).unwrap_or(u64::MAX));
        }
    }
    // Random identifiers, and those from a range for each node, fall all the time.
    let Some(&first) = falls.first().filter(|_| 4 * falls.len() < issued.len()) else {
        return Vec::new();
    };
    let reading = Reading::new("identifiers", "rising", |history| {
        renumber(history, |given, number| {
            given.partition_point(|&other| other <= number) as i64
        });
        history.edit_with_failed(&|it| {
            it.op = Op::Add {
                key: it.op.key(),
                value: Atom::Integer(1),
            }
        });
    });
    let reading = reading.worded(
        "identifiers need only differ",
        "they must rise, and are shown as a counter",
    );
    vec![reading.at(history, first).against(Outcome::Passes)]
}

/// Offsets may start anywhere, and may have gaps.
pub(super) fn list_offsets(survey: &Survey<'_>) -> Vec<Reading> {
    const LITERAL: &str = "offsets count from 0 without gaps";
    let history = survey.history;
    if survey.shapes.arguments("append") == 0 || survey.shapes.appends_to_strings() || !survey.has_failed() {
        return Vec::new();
    }
    let Some(first) = survey.find(&|it| integer_answer(it).or(find_start(history, it.op)).is_some()) else {
        return Vec::new();
    };
    // The model that the user names says how offsets count.
    let is_assumed = survey.context.assumed.iter().any(|(subject, _)| subject == "offsets");
    if survey.context.model.is_some() && !is_assumed {
        return Vec::new();
    }
    let given = list_given(history);
    if counts_from(&given, 0) {
        return Vec::new();
    }
    let steps = given.values().flat_map(|offsets| offsets.windows(2));
    let gaps = steps.clone().filter(|pair| pair[0] + 1 != pair[1]).count();
    // An append of unknown outcome may fill a gap, and a rare gap may be a lost record.
    let pending = list_untold(history).len();
    let has_own_gaps =
        gaps > pending + 2 && gaps == steps.clone().count() || gaps > pending + 4 && 4 * gaps >= steps.count();

    let shifted = Reading::new("offsets", "shifted", shift).worded(LITERAL, "offsets count from the least one");
    let mut rising =
        Reading::new("offsets", "rising", rank).worded(LITERAL, "offsets need only rise, and are shown as 0, 1, 2");
    rising.is_partial = has_unplaced_records(history) || !list_unseen(history).is_empty();
    rising.is_certain = has_own_gaps && !rising.is_partial;
    let mut readings = vec![shifted.certain_if(counts_from(&given, 1))];
    if is_assumed || survey.shapes.answers("append") & INTEGER != 0 {
        readings.push(rising);
    }
    if survey.shapes.answers("append") & INTEGER == 0 {
        // Readers that are told no offsets can only count, and may never ask for the first record.
        let from_one = |history: &mut History| renumber(history, |_, offset| offset.max(1) - 1);
        readings.push(Reading::new("offsets", "from-one", from_one).worded(LITERAL, "offsets count from 1"));
    }
    for reading in &mut readings {
        reading.line = history.line(first);
        reading.is_last = true;
    }
    readings
}

fn counts_from(given: &Given, first: i64) -> bool {
    given
        .values()
        .all(|numbers| numbers.iter().zip(first..).all(|(number, own)| *number == own))
}

/// Returns the keys and records of the appends that were told no offset, in order.
fn list_untold(history: &History) -> Vec<(Atom, Atom)> {
    sort::distinct(history.operations().filter_map(|it| match it.op {
        Op::Append { key, value } if integer_answer(&it).is_none() => Some((key, value)),
        _ => None,
    }))
}

/// Returns the offset at which a fetch begins, whether it is of a batch or reads to the end.
fn find_start(history: &History, op: Op<Atom>) -> Option<i64> {
    let Op::Fetch { from, .. } = op else { return None };
    match history.items(from).first().unwrap_or(&from) {
        Atom::Integer(offset) => Some(*offset),
        _ => None,
    }
}

fn list_records<'h>(history: &'h History, operation: &Operation) -> &'h [Atom] {
    match operation.output {
        Some(Output::Value(records)) => history.items(records),
        _ => &[],
    }
}

/// Returns whether a record was read of which nothing tells the offset. Those after it then have no known rank.
fn has_unplaced_records(history: &History) -> bool {
    let untold = list_untold(history);
    history.operations().any(|it| {
        let placed = usize::from(find_start(history, it.op).is_some());
        let mut others = list_records(history, &it).iter().skip(placed);
        others.any(|&record| untold.binary_search(&(it.op.key(), record)).is_ok())
    })
}

/// Lists the completed appends that were told no offset, and whose records nobody has read.
fn list_unseen(history: &History) -> Vec<OperationId> {
    let seen = sort::distinct(history.operations().flat_map(|it| {
        list_records(history, &it)
            .iter()
            .map(move |&record| (it.op.key(), record))
    }));
    let is_unseen = |&id: &OperationId| match history.operation(id) {
        Operation {
            op: Op::Append { key, value },
            output: Some(Output::Ok),
            ..
        } => seen.binary_search(&(key, value)).is_err(),
        _ => false,
    };
    history.ids().filter(is_unseen).collect()
}

fn list_given(history: &History) -> Given {
    let untold = list_untold(history);
    let mut found: Map<(Atom, Atom), i64> = Map::default();
    let mut given = Given::default();
    for operation in history.operations() {
        let key = operation.op.key();
        let number = match (operation.op, operation.output) {
            // The grant of this token may have an unknown outcome.
            (
                Op::Release {
                    value: Atom::Integer(token),
                    ..
                }
                | Op::Guard {
                    value: Atom::Integer(token),
                    ..
                },
                Some(Output::Done(true)),
            ) => Some(token),
            _ => integer_answer(&operation),
        };
        given.entry(key).or_default().extend(number);
        // An append that timed out was told no offset, but a fetch may show it. One that begins in a gap finds the
        // next record, so the greatest start counts.
        if let Some(start) = find_start(history, operation.op)
            && let Some(&record) = list_records(history, &operation).first()
            && untold.binary_search(&(key, record)).is_ok()
        {
            let offset = found.entry((key, record)).or_insert(start);
            *offset = start.max(*offset);
        }
    }
    for ((key, _), offset) in found {
        given.entry(key).or_default().push(offset);
    }
    for numbers in given.values_mut() {
        *numbers = sort::distinct(numbers.iter().copied());
    }
    given
}

fn shift(history: &mut History) {
    renumber(history, |given, offset| {
        offset.saturating_sub(*given.first().unwrap_or(&0)).max(0)
    });
}

/// Replaces each token or offset by its rank among those of its key.
pub(super) fn rank(history: &mut History) {
    history.import_mut().evidence.is_ranked = true;
    if history.operations().any(|it| matches!(it.op, Op::Acquire { .. })) {
        renumber(history, |given, token| {
            given.binary_search(&token).map_or(0, |rank| rank as i64 + 1)
        });
    } else if has_unplaced_records(history) {
        // Only what needs no offset can be checked.
        history.edit_all(&|it| match it.op {
            Op::Append { .. } => it.output = Some(Output::Ok),
            Op::Fetch { from, .. } if from != Atom::Integer(0) => it.output = None,
            _ => {}
        });
    } else {
        // These have no rank, so the log must be free to leave them out.
        let unseen = list_unseen(history);
        history.set_outputs(&unseen, None);
        renumber(history, |given, offset| {
            given.partition_point(|&other| other < offset) as i64
        });
    }
}

fn renumber(history: &mut History, number: fn(&[i64], i64) -> i64) {
    let all = list_given(history);
    for id in history.ids() {
        let mut operation = history.operation(id);
        let given = &all[&operation.op.key()];
        if let Some(answer) = integer_answer(&operation) {
            set_answer(&mut operation, number(given, answer));
        }
        let start = find_start(history, operation.op);
        let is_empty = list_records(history, &operation).is_empty();
        match (&mut operation.op, start) {
            (
                Op::Release {
                    value: Atom::Integer(own),
                    ..
                }
                | Op::Guard {
                    value: Atom::Integer(own),
                    ..
                }
                | Op::Fetch {
                    from: Atom::Integer(own),
                    ..
                },
                _,
            ) => *own = number(given, *own),
            (Op::Fetch { from, .. }, Some(start)) => {
                *from = history
                    .intern_list(&[Atom::Integer(number(given, start))])
                    .unwrap_or(*from);
                // A read of one record may find nothing in a gap, although the log goes on.
                if is_empty && given.binary_search(&start).is_err() {
                    operation.output = None;
                }
            }
            _ => {}
        }
        history.replace_operation(id, &operation);
    }
}
