//! Writes generated histories as test drivers do, with extra fields under random names.
//!
//! A field that means something gives the true verdict, or a refusal that names it. The others never cause a refusal.

use checker::history::{OwnedValue, ReadOptions};
use checker_readings::readings::{self, Context, Outcome, Weighed};

use super::calls::{self, Call};
use super::is_linearizable;
use super::spelling::{self, Cell, Dialect, Syntax, Times};
use crate::support::draws::Draws;

/// An extra field: its name, and its value for each call, as JSON.
struct Extra {
    name: &'static str,
    values: Vec<String>,
}

impl Extra {
    fn new(draws: &mut Draws, values: Vec<String>) -> Self {
        let name: String = (0..7).map(|_| char::from(b'a' + draws.below(26) as u8)).collect();
        Extra {
            name: name.leak(),
            values,
        }
    }
}

/// Returns a field that is constant, different in every record, or determined by the known fields.
fn make_noise(draws: &mut Draws, calls: &[Call]) -> Extra {
    let kind = draws.below(10);
    let values = calls.iter().enumerate().map(|(index, call)| match kind {
        0 => "\"blue\"".to_owned(),
        1 => "false".to_owned(),
        2 => index.to_string(),
        3 => format!("\"{index}-{:x}\"", draws.below(1 << 40)),
        4 => format!("{}.{index}1", draws.below(50)),
        5 => (call.end - call.call).to_string(),
        6 => format!("\"10.0.0.{}\"", call.client),
        7 => format!("\"/{}\"", call.key.to_string().replace('"', "")),
        8 => (if call.answer.is_some() { "\"GET\"" } else { "\"POST\"" }).to_owned(),
        _ => (if call.answer == Some(OwnedValue::Null) {
            "404"
        } else {
            "200"
        })
        .to_owned(),
    });
    let values = values.collect();
    Extra::new(draws, values)
}

/// Moves something that `calls` say into a field. Returns that, and the calls as they really were.
fn hide(draws: &mut Draws, calls: &mut [Call], model: &str) -> Option<(Extra, Vec<Call>)> {
    let mut truth = calls.to_vec();
    let values: Vec<String> = match draws.below(3) {
        0 if model != "transactions" => {
            // A key that follows from the client is "determined by the known fields", which only many reads outweigh.
            calls.iter().find(|one| {
                calls
                    .iter()
                    .any(|other| one.client == other.client && one.key != other.key)
            })?;
            let keys = calls
                .iter_mut()
                .map(|call| std::mem::replace(&mut call.key, OwnedValue::Text("x".into())));
            keys.map(|key| key.to_string()).collect()
        }
        1 if model == "cas-register" => {
            let flags = calls.iter_mut().map(|call| match &mut call.answer {
                Some(answer @ OwnedValue::Null) => {
                    *answer = OwnedValue::Integer(0);
                    "false"
                }
                Some(_) => "true",
                None => "null",
            });
            let flags: Vec<_> = flags.map(str::to_owned).collect();
            calls
                .iter()
                .zip(&flags)
                .any(|(call, flag)| call.is_known && flag == "true")
                .then_some(flags)?
        }
        _ => {
            // One write fails, among others of its kind that do not.
            let is_write = |call: &Call| {
                matches!(call.name, "write" | "add" | "enqueue")
                    || call.name == "txn" && call.answer == Some(OwnedValue::List(Vec::new()))
            };
            let writes: Vec<usize> = (0..calls.len())
                .filter(|&index| calls[index].is_known && is_write(&calls[index]))
                .collect();
            let failed = (writes.len() > 2).then(|| draws.pick(&writes))?;
            truth.remove(failed);
            let marks = [
                ["0", "7"],
                ["1", "0"],
                ["true", "false"],
                ["null", "true"],
                ["null", "\"E17\""],
                ["\"kept\"", "\"shed\""],
                ["200", "500"],
            ];
            let marks = draws.pick(&marks);
            (0..calls.len())
                .map(|index| marks[usize::from(index == failed)].to_owned())
                .collect()
        }
    };
    Some((Extra::new(draws, values), truth))
}

fn write(draws: &mut Draws, calls: &[Call], extras: &[Extra]) -> String {
    let mut records = spelling::make_records(calls, draws.pick(&[Dialect::Operations, Dialect::Events]));
    for record in &mut records {
        let index = calls
            .iter()
            .position(|call| call.end == record.end)
            .expect("it is of a call");
        for extra in extras.iter().filter(|extra| extra.values[index] != "null") {
            record.fields.push((extra.name, Cell::Raw(extra.values[index].clone())));
        }
    }
    spelling::write(
        &records,
        draws.pick(&[Syntax::JsonLines, Syntax::Edn, Syntax::Table(',')]),
        Times::Integers,
        "\n",
    )
}

/// Returns whether `text` is linearizable under all of its readings, or else the refusal.
fn judge(text: &str, model: &str) -> Result<bool, String> {
    let mut options = ReadOptions::default();
    options.keeps_nil_reads = true;
    let mut history = super::meanings::read_guessing(text, options).map_err(|error| error.to_string())?;
    let mut context = Context::default();
    context.has_stated_nil_reads = true;
    context.model = Some(model.to_owned());
    context.initial = Some(OwnedValue::Null);
    readings::settle(&mut history, &mut context);
    let outcome = |passes| if passes { Outcome::Passes } else { Outcome::Fails };
    let passes = is_linearizable(&history, model)?;
    match readings::weigh(&history, &mut context, outcome(passes), &|other, _| {
        is_linearizable(other, model).ok().map(outcome)
    }) {
        Weighed::Stands(_) => Ok(passes),
        Weighed::Depends(doubt) => Err(doubt.what),
        Weighed::Replaced(other, _) => is_linearizable(&other, model),
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_extra_field_gives_the_true_verdict_or_is_named_and_only_if_it_means_something() {
    try_seeds(600);
}

#[test]
#[ignore = "it is slow: `make fuzz-checker` runs it"]
fn so_do_many_more() {
    try_seeds(3_000);
}

fn try_seeds(count: u64) {
    let mut wrong = Vec::new();
    let mut refusals = 0;
    for seed in 0..count {
        let mut draws = Draws::new(seed);
        let model = draws.pick(&calls::MODELS);
        let mut calls = calls::generate(&mut draws, model, false);
        // Where every answer is null and nothing is written, any field may hold the true answers.
        if calls.iter().all(|call| call.arguments.is_empty()) {
            continue;
        }
        let hidden = (seed % 2 == 0).then(|| hide(&mut draws, &mut calls, model)).flatten();
        let (meaningful, truth) = hidden.unzip();
        let expected = is_linearizable(&calls::build(truth.as_ref().unwrap_or(&calls)), model).expect("they fit");
        let name = meaningful.as_ref().map(|extra| extra.name);
        let mut extras = Vec::from_iter(meaningful);
        extras.extend((0..2).map(|_| make_noise(&mut draws, &calls)));
        let text = write(&mut draws, &calls, &extras);
        match judge(&text, model) {
            Ok(passes) if passes == expected => {}
            Err(what) if name.is_some_and(|name| what.contains(name)) => refusals += 1,
            found => wrong.push(format!(
                "seed {seed}, {model}, {name:?}: {found:?}, not {expected}\n{text}"
            )),
        }
    }
    assert!(wrong.is_empty(), "{} files:\n{}", wrong.len(), wrong.join("\n"));
    assert!(refusals > count / 10, "only {refusals} fields mattered");
}
