//! Readings of keys and values: which spellings are one value, and which value stands for absence.

use super::edits::Edits;
use super::survey::{EMPTY, INTEGER, LIST, Map, NULL, OTHER, Survey, TEXT, type_of, visit_reads, visit_writes};
use super::{Outcome, Reading, Sign};

use checker_core::history::edn::Form;
use checker_core::history::{Atom, History, Op, Output, OwnedValue, Value};
use checker_core::internal::formats::{Role, number, parse_text, to_value, words};

/// Returns the value that `atom` spells, if that is another one and not null: 1 for `"1"`, `1.0` or `b'1'`.
fn respell(history: &History, atom: Atom) -> Option<OwnedValue> {
    let (Value::Text(text) | Value::Other(text)) = history.value(atom) else {
        return None;
    };
    let outer = parse_text(text);
    let form = match &outer {
        Form::Text(inner) if inner == text => return None,
        Form::Text(inner) => parse_text(inner),
        Form::Other(digits) => number(digits),
        _ => outer.clone(),
    };
    let value = match form {
        Form::Nil => return None,
        // A float of this size stands for many integers.
        Form::Integer(integer) if integer.unsigned_abs() > 1 << 53 && text.contains("e+") => return None,
        Form::Integer(integer) => OwnedValue::Integer(integer),
        _ => to_value(&form).ok()?,
    };
    (value.as_value() != history.value(atom)).then_some(value)
}

fn intern_respelled(history: &mut History, atom: Atom) -> Atom {
    let value = respell(history, atom);
    value
        .and_then(|value| history.intern_value(value.as_value()))
        .unwrap_or(atom)
}

fn read_as_spelled(history: &History, example: Atom) -> Option<Reading> {
    let (text, value) = (history.value(example), respell(history, example)?);
    let reading = Reading::new("values", "spelled", |history| history.map_values(&intern_respelled));
    Some(reading.worded(
        &format!("{text} and {value} are two values"),
        &format!("a value such as {text} is {value}"),
    ))
}

/// A word for null that is read and never written is null, as it would be in a table.
pub(super) fn list_printed_nulls(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    if shapes.all_answers() & TEXT == 0
        || matches!(survey.context.initial, Some(OwnedValue::Text(_)))
        || history.import().evidence.is_of_jepsen()
    {
        return Vec::new();
    }
    // The model of strings has its own rule for the empty one.
    let is_of_strings = (shapes.arguments("write") | shapes.arguments("append") | shapes.arguments("cas")) & TEXT != 0;
    let empty = (!is_of_strings && shapes.all_arguments() != 0).then_some("");
    let words = words::NULLS
        .iter()
        .chain(empty)
        .filter_map(|word| history.atom(Value::Text(word)));
    let readings = words.filter_map(|word| read_as_absent(survey, word).filter(|_| !survey.is_written(word)));
    readings.map(|reading| reading.certain_if(true)).collect()
}

/// In a file without nulls, the one word or negative number that is read and never written may stand for them.
pub(super) fn list_sentinels(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    let has_nulls = shapes.all_answers() & NULL != 0 || history.import().nil_reads > 0;
    let has_own_values = shapes.arguments("add") | shapes.arguments("append") != 0 || shapes.all_arguments() == 0;
    if !survey.has_failed() || has_nulls || has_own_values || survey.context.initial.is_some() {
        return Vec::new();
    }
    let written = checker_core::sort::distinct(survey.flows().numbers.keys().map(|(_, value)| *value));
    let mut found = Vec::new();
    for operation in history.operations() {
        visit_reads(history, &operation, &mut |_, value| {
            let is_like_one = match history.value(value) {
                Value::Integer(number) => number < 0,
                Value::Text(text) | Value::Other(text) => {
                    is_hex_zero(text) || !text.is_empty() && !text.contains(|it: char| it.is_ascii_digit())
                }
                _ => false,
            };
            found.extend((is_like_one && written.binary_search(&value).is_err()).then_some(value));
        });
    }
    let [value] = checker_core::sort::distinct(found.iter().copied())[..] else {
        return Vec::new();
    };
    let is_early = survey.find_reader(value).is_some_and(|id| survey.is_early(id));
    // Jepsen has nil for this, so only a read before any write raises a doubt.
    let is_of_jepsen = history.import().evidence.is_of_jepsen();
    if is_of_jepsen && !is_early {
        return Vec::new();
    }
    // A value that is read once may as well be garbage.
    let is_usual = matches!(history.value(value), Value::Integer(-1) | Value::Other("false"))
        || matches!(history.value(value), Value::Text(text) if is_hex_zero(text));
    let is_certain = found.len() > 1 && (is_early || is_usual) && !is_of_jepsen;
    Vec::from_iter(
        read_as_absent(survey, value)
            .filter(|_| !survey.is_written(value))
            .map(|reading| reading.certain_if(is_certain)),
    )
}

fn is_hex_zero(text: &str) -> bool {
    text.trim_end_matches('0') == "0x"
}

/// A table may have the elements of a set in one cell, as in `1;2;3`.
pub(super) fn list_joined(survey: &Survey<'_>) -> Vec<Reading> {
    const SEPARATORS: [char; 4] = [',', ';', '|', ' '];
    let (history, shapes) = (survey.history, survey.shapes);
    let is_joined = |atom| match history.value(atom) {
        Value::Text(text) => text.contains(SEPARATORS) && matches!(parse_text(text), Form::Text(_)),
        _ => false,
    };
    if shapes.arguments("add") == 0
        || shapes.answers("read") & (TEXT | LIST) != TEXT
        || survey.find(&|it| it.op.arguments().any(is_joined)).is_some()
        || survey
            .find(&|it| matches!(it.output, Some(Output::Value(value)) if is_joined(value)))
            .is_none()
    {
        return Vec::new();
    }
    let has_numbers = shapes.arguments("add") & INTEGER != 0;
    let reading = Reading::new("elements", "joined", move |history| {
        for id in history.ids() {
            let operation = history.operation(id);
            let (Op::Read { .. }, Some(Output::Value(value))) = (operation.op, operation.output) else {
                continue;
            };
            let text = match history.value(value) {
                Value::Null => String::new(),
                Value::Text(text) => text.to_owned(),
                value => value.to_string(),
            };
            let items = text
                .split(SEPARATORS)
                .filter(|item| !item.is_empty())
                .map(|item| match item.parse() {
                    Ok(number) if has_numbers => OwnedValue::Integer(number),
                    _ => OwnedValue::Text(item.into()),
                });
            let list = history.intern_value(OwnedValue::List(items.collect()).as_value());
            history.set_outputs(&[id], Some(Output::Value(list.unwrap_or(value))));
        }
    });
    vec![
        reading
            .worded(
                "a read answers one value",
                "a read lists elements, with separators between them",
            )
            .certain_if(true),
    ]
}

fn read_as_absent(survey: &Survey<'_>, value: Atom) -> Option<Reading> {
    let (id, shown) = (survey.find_reader(value)?, survey.history.value(value));
    let reading = Reading::new("blanks", "absent", move |history| {
        history.replace_value(value, Value::Null);
    });
    let reading = reading.worded(&format!("{shown} is a value"), &format!("{shown} stands for no value"));
    Some(reading.at(survey.history, id))
}

/// A client that writes numbers may get all of them back as strings, and a table cannot tell the two apart.
pub(super) fn list_types(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    if history.import().evidence.is_of_jepsen() {
        return Vec::new();
    }
    let mut found = None;
    let mut written = None;
    for operation in history.operations() {
        visit_reads(history, &operation, &mut |_, value| {
            let value = history.items(value).first().copied().unwrap_or(value);
            found = found.or(Some(value).filter(|&value| type_of(value) & (NULL | LIST) == 0 && value != EMPTY));
        });
        visit_writes(history, operation.op, &mut |_, value| written = written.or(Some(value)));
        if found.is_some() && written.is_some() {
            break;
        }
    }
    let (Some(found), Some(written)) = (found, written) else {
        return Vec::new();
    };
    let is_printed = matches!(history.value(found), Value::Text(text) if text.starts_with(['b', '[']))
        && respell(history, found).is_some()
        && respell(history, written).is_none();
    let differ = (shapes.all_arguments() & shapes.answers("read") & !NULL == 0) && type_of(found) != type_of(written);
    // Redis answers an increment with a number, and a read of it with a string.
    let has_spelled_totals = shapes.answers("add") & INTEGER != 0 && shapes.answers("read") & (TEXT | LIST) == TEXT;
    let spelled = history
        .operations()
        .take_while(|_| has_spelled_totals)
        .find_map(|it| match it.output {
            Some(Output::Value(text @ Atom::Text(_))) => Some(text),
            _ => None,
        });
    let found = spelled.unwrap_or(found);
    let is_amount =
        spelled.is_some() || shapes.arguments("add") == TEXT && shapes.all_answers() & (TEXT | LIST) == TEXT;
    if is_printed && !survey.is_written(found) || is_amount || differ && !shapes.appends_to_strings() {
        let reading = read_as_spelled(history, found).or_else(|| read_as_spelled(history, written));
        if let Some(reading) = reading.filter(|_| !survey.context.assumes("values", super::LITERAL)) {
            return vec![reading.certain_if(true)];
        }
    }
    let is_of_strings = shapes.appends_to_strings() || survey.context.model.as_deref() == Some("kv");
    if !is_of_strings || (shapes.all_arguments() | shapes.answers("read")) & (INTEGER | OTHER) == 0 {
        return Vec::new();
    }
    let reading = Reading::new("numbers", "text", spell_numbers);
    let is_certain =
        history.import().evidence.is_table || survey.context.model.is_some() || shapes.answers("read") & !NULL == TEXT;
    vec![
        reading
            .worded("numbers are no strings", "numbers are strings of digits")
            .certain_if(is_certain),
    ]
}

pub(super) fn spell_numbers(history: &mut History) {
    history.map_values(&|history, atom| {
        let text = match history.value(atom) {
            Value::Integer(number) => number.to_string(),
            Value::Other(text) => text.to_owned(),
            _ => return atom,
        };
        history.intern_value(Value::Text(&text)).unwrap_or(atom)
    });
}

/// To a register, a delete is a write of null. Only the model of strings checks that it found a value.
pub(super) fn list_deletes(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, context) = (survey.history, survey.context);
    let row = Op::Delete { key: () }.index();
    let is_register = survey.shapes.arguments("write") & (INTEGER | OTHER) != 0
        && context.model.is_none()
        && context.initial.is_none();
    if !is_register
        || !history
            .ids()
            .any(|id| history.row(id) == row && history.operation(id).output == Some(Output::Done(true)))
    {
        return Vec::new();
    }
    let reading = Reading::new("deletes", "checked", spell_numbers).worded(
        "a delete may always succeed",
        "a delete succeeds only if it finds a value; numbers are shown as strings",
    );
    vec![reading.against(Outcome::Passes).certain_if(true)]
}

/// Two spellings in one file may be one key, or one value.
pub(super) fn list_spellings(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    let mut readings = Vec::new();
    if let Some(key) = find_twin(history, &mut history.keys().iter().copied())
        && let Some(id) = survey.find(&|operation| operation.op.key() == key)
    {
        let both = format!(
            "{} and {}",
            history.value(key),
            respell(history, key).unwrap_or_default()
        );
        let reading = Reading::new("keys", "spelled", |history| {
            for id in history.ids() {
                let key = intern_respelled(history, history.operation(id).op.key());
                history.set_key(id, key);
            }
        });
        readings.push(
            reading
                .worded(&format!("{both} are two keys"), "they are one")
                .at(history, id),
        );
    }
    if history.import().evidence.is_of_jepsen() {
        return readings;
    }
    // Among values of one type, a second spelling only makes a read find what nobody wrote.
    let types = (shapes.all_arguments() | shapes.all_answers()) & !NULL;
    let is_mixed = !types.is_power_of_two() || types == LIST;
    let mut texts = (0..history.texts() as u32).map(|index| Atom::Text(checker_core::history::TextId::at(index)));
    if (is_mixed || survey.may_be(Outcome::Fails))
        && !shapes.appends_to_strings()
        && texts.any(|text| respell(history, text).is_some())
    {
        let mut first = Map::default();
        for (id, operation) in history.ids().zip(history.operations()) {
            let mut atoms: Vec<Atom> = operation.op.arguments().collect();
            atoms.extend(history.packed()[id.index()].last_argument_and_answer().1);
            while let Some(atom) = atoms.pop() {
                if first.try_insert(atom, id).is_ok() {
                    atoms.extend(history.items(atom));
                }
            }
        }
        if let Some(value) = find_twin(history, &mut first.keys().copied()) {
            readings.extend(read_as_spelled(history, value).map(|reading| reading.at(history, first[&value])));
        }
    }
    readings
}

/// Returns one of `atoms` that spells another of them.
fn find_twin(history: &History, atoms: &mut dyn Iterator<Item = Atom>) -> Option<Atom> {
    let atoms = checker_core::sort::distinct(atoms);
    atoms.iter().copied().find(|&atom| {
        let twin = respell(history, atom).and_then(|value| history.atom(value.as_value()));
        twin.is_some_and(|twin| atoms.binary_search(&twin).is_ok())
    })
}

/// A word such as `NA` is null in a table, but one that is written or names a key may be text.
pub(super) fn list_null_words(survey: &Survey<'_>) -> Vec<Reading> {
    let history = survey.history;
    let evidence = &history.import().evidence;
    let mut cells = Vec::new();
    for &(id, sign) in &evidence.signs {
        if let Sign::NullWord(role, word) = sign
            && !evidence.fillers.contains(&word)
        {
            cells.push((id, role, word));
        }
    }
    let written = cells
        .iter()
        .filter(|(_, role, _)| matches!(role, Role::Key | Role::Value | Role::To));
    let words = checker_core::sort::distinct(written.map(|(.., word)| *word));
    cells.retain(|(.., word)| words.contains(word));
    let Some(&(first, _, word)) = cells.first() else {
        return Vec::new();
    };
    let reading = Reading::new("nulls", "text", move |history| {
        for &(id, role, word) in &cells {
            let place = match role {
                Role::Key => 0,
                Role::Value | Role::From => 1,
                Role::To => 2,
                _ => {
                    history.set_outputs(&[id], Some(Output::Value(word)));
                    continue;
                }
            };
            let mut places = 0..;
            history.edit(id, |it| {
                it.op = it.op.map(|atom| if places.next() == Some(place) { word } else { atom });
            });
        }
    });
    vec![
        reading
            .worded(&format!("the cell {} is null", history.value(word)), "it is text")
            .at(history, first),
    ]
}

/// A driver may write a value where it found none, and the model of strings takes the empty one for none.
pub(super) fn list_absences(survey: &Survey<'_>) -> Vec<Reading> {
    let (history, shapes) = (survey.history, survey.shapes);
    let mut readings = Vec::new();
    let has_nulls = shapes.all_answers() & NULL != 0;
    if shapes.arguments("write") & TEXT != 0
        && survey.context.model.is_none()
        && let Some(id) = survey.find(&|operation| matches!(operation.op, Op::Write { value: EMPTY, .. }))
        && (has_nulls || survey.may_be(Outcome::Fails))
    {
        // A zero byte stands in for it, except in keys with appends, where it would stay in the string.
        let reading = Reading::new("empty", "value", |history| {
            let appended = history.operations().filter(|it| matches!(it.op, Op::Append { .. }));
            let appended = checker_core::sort::distinct(appended.map(|it| it.op.key()));
            let stand_in = history.intern_value(Value::Text("\0")).unwrap_or(EMPTY);
            let replace = |atom| if atom == EMPTY { stand_in } else { atom };
            history.edit_all(&|it| {
                if appended.binary_search(&it.op.key()).is_err() {
                    it.op = it.op.map(replace);
                    it.output = it.output.map(|output| output.map(replace));
                }
            });
        });
        readings.push(
            reading
                .worded("\"\" is the same as no value", "it is a value")
                .at(history, id),
        );
    }
    if !survey.may_be(Outcome::Fails) || shapes.all_answers() & (INTEGER | TEXT | OTHER) == 0 || shapes.is_counter() {
        return readings;
    }

    if !has_nulls
        && !history.import().evidence.is_of_jepsen()
        && history.import().nil_reads == 0
        && survey.context.initial.is_none()
    {
        let blanks = [Value::Text(""), Value::Integer(0)];
        let is_blank = |&blank: &Atom| match blank {
            EMPTY => survey.is_written(blank),
            // A register that starts at 0 has a reading of its own.
            Atom::Integer(0)
                if shapes.answers("read") != 0
                    && survey
                        .find(&|it| matches!(it.op, Op::Delete { .. } | Op::Cas { from: Atom::Null, .. }))
                        .is_none() =>
            {
                false
            }
            _ => !survey.is_written(blank),
        };
        let blanks = blanks.into_iter().filter_map(|blank| history.atom(blank));
        let found = blanks
            .filter(|&blank| survey.find_reader(blank).is_some())
            .filter(is_blank);
        readings.extend(found.filter_map(|blank| read_as_absent(survey, blank)));
    }

    readings
}
