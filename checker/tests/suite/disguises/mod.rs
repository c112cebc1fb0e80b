//! Writes generated histories in every format, damages the files as people do, and reads them back.
//!
//! The verdict must be that of the history itself. Only where a field has another name, or an unknown one may be ours,
//! may the file be refused instead: the error must name the field, and the option for it must bring the verdict back.

mod calls;
mod drivers;
mod meanings;
mod spelling;

use checker::history::{History, OwnedValue, ReadOptions};
use checker::internal::linearizability::check_history;
use checker::linearizability::Options;

use crate::support::draws::Draws;
use spelling::{Cell, Dialect, NULL, Record, Syntax, Times};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Damage {
    Rename,
    /// Only one client's records have the other name.
    RenameInPart,
    UnknownField,
    GroupByClient,
    /// Both events of an operation are written when it ends.
    WriteAtTheEnd,
    OtherTimes,
    AddIndex,
    NullColumns,
    NameClients,
    Comments,
}

const DAMAGES: [Damage; 10] = [
    Damage::Rename,
    Damage::RenameInPart,
    Damage::UnknownField,
    Damage::GroupByClient,
    Damage::WriteAtTheEnd,
    Damage::OtherTimes,
    Damage::AddIndex,
    Damage::NullColumns,
    Damage::NameClients,
    Damage::Comments,
];

fn list_formats(model: &str) -> Vec<(Dialect, Syntax)> {
    let mut formats = Vec::new();
    let tables = [',', '\t', ';'].map(Syntax::Table);
    for syntax in [Syntax::JsonLines, Syntax::JsonArray, Syntax::Edn, Syntax::EdnVector]
        .into_iter()
        .chain(tables)
    {
        formats.extend([Dialect::Operations, Dialect::Events, Dialect::Independent].map(|dialect| (dialect, syntax)));
    }
    let logs = [Syntax::Log("jepsen.print"), Syntax::Log("jepsen.util"), Syntax::Text];
    formats.extend(logs.map(|syntax| (Dialect::Independent, syntax)));
    if model == "kv" {
        formats.extend([Syntax::JsonLines, Syntax::JsonArray].map(|syntax| (Dialect::Porcupine, syntax)));
    }
    formats
}

/// A file in the making.
struct File {
    dialect: Dialect,
    syntax: Syntax,
    records: Vec<Record>,
    times: Times,
    between: &'static str,
    /// The names of which a refusal must mention one, and the options that undo the damage.
    causes: Vec<&'static str>,
    remedy: ReadOptions,
}

impl File {
    fn damage(&mut self, damage: Damage, draws: &mut Draws) {
        let has_names = !matches!(self.syntax, Syntax::Log(_) | Syntax::Text);
        let has_events = matches!(self.dialect, Dialect::Events | Dialect::Independent);
        let is_table = matches!(self.syntax, Syntax::Table(_));
        match damage {
            Damage::Rename if has_names && self.dialect != Dialect::Porcupine => self.rename(draws, None),
            Damage::RenameInPart if has_names && self.dialect != Dialect::Porcupine => {
                let client = self.records[draws.below(self.records.len() as u64) as usize].client;
                self.rename(draws, Some(client));
            }
            Damage::UnknownField if has_names => self.add_unknown_field(draws),
            // Plain text has nothing but its order.
            Damage::GroupByClient if self.syntax != Syntax::Text => self.records.sort_by_key(|record| record.client),
            Damage::WriteAtTheEnd if self.syntax != Syntax::Text => self.records.sort_by_key(|record| record.end),
            Damage::OtherTimes => {
                let all = [
                    Times::Negative,
                    Times::Strings,
                    Times::Fractions,
                    Times::Dates,
                    Times::LocalDates,
                ];
                // A number in EDN is a float.
                let is_edn = matches!(self.syntax, Syntax::Edn | Syntax::EdnVector);
                self.times = if !is_edn && draws.below(6) == 0 {
                    Times::LongFractions
                } else {
                    draws.pick(&all)
                };
            }
            Damage::AddIndex if has_events => {
                for record in &mut self.records {
                    record.fields.push(("index", Cell::Raw((record.time / 10).to_string())));
                }
            }
            Damage::NullColumns if self.dialect == Dialect::Operations && self.causes.is_empty() => {
                for record in &mut self.records {
                    let is_missing = |name: &&str| record.fields.iter().all(|(own, _)| own != name);
                    let missing: Vec<_> = ["value", "from", "to", "output", "ok"]
                        .into_iter()
                        .filter(is_missing)
                        .collect();
                    record.fields.extend(missing.into_iter().map(|name| (name, NULL)));
                }
            }
            Damage::NameClients => {
                let (is_huge, prefix) = (draws.below(2) == 0, draws.pick(&["worker-", "eu/"]));
                for record in &mut self.records {
                    record.fields[0].1 = match is_huge {
                        true => Cell::Raw((u64::MAX - record.client).to_string()),
                        false => Cell::Value(OwnedValue::Text(format!(
                            "{prefix}{}",
                            b"abcd"[record.client as usize] as char
                        ))),
                    };
                }
            }
            Damage::Comments => {
                self.between = draws.pick(&["\r\n", "\n\n \n", "\n# a comment, with \"a quote\n", "\n\u{feff}"]);
                self.between = if is_table && draws.below(4) == 0 {
                    "\r"
                } else {
                    self.between
                };
            }
            _ => {}
        }
    }

    fn rename(&mut self, draws: &mut Draws, client: Option<u64>) {
        let record = &self.records[draws.below(self.records.len() as u64) as usize];
        let ours = record.fields[draws.below(record.fields.len() as u64) as usize].0;
        let usual = match ours {
            "value" => "val",
            "output" => "result",
            "key" => "register",
            "time" => "ts",
            "client" | "process" => "thread",
            "call" => "start",
            "return" => "end",
            _ => "zzz",
        };
        let theirs = draws.pick(&[usual, "zzz"]);
        if !ReadOptions::FIELDS.contains(&ours) || self.causes.contains(&theirs) {
            return;
        }
        let records = self
            .records
            .iter_mut()
            .filter(|record| client.is_none_or(|client| client == record.client));
        let fields = records.flat_map(|record| &mut record.fields);
        fields
            .filter(|(name, _)| *name == ours)
            .for_each(|(name, _)| *name = theirs);
        self.causes.push(theirs);
        self.remedy.fields.push((ours.to_owned(), theirs.to_owned()));
    }

    fn add_unknown_field(&mut self, draws: &mut Draws) {
        let kind = draws.below(4);
        for record in &mut self.records {
            let value = match kind {
                0 => "\"same\"".to_owned(),
                1 => format!("\"request-{}\"", record.end),
                2 => format!("\"of-{}\"", record.end / 10 % 2),
                _ => draws.below(1_000).to_string(),
            };
            record.fields.push(("extra", Cell::Raw(value)));
        }
        self.causes.push("extra");
        self.remedy.ignored_fields.push("extra".to_owned());
    }
}

fn is_linearizable(history: &History, model: &str) -> Result<bool, String> {
    let options = Options {
        core_steps_max: 0,
        ..Options::default()
    };
    let report = check_history(history, model, &options).map_err(|error| error.to_string())?;
    assert!(report.is_linearizable() || report.refusal().is_some(), "{report}");
    Ok(report.is_linearizable())
}

#[derive(Debug, Default)]
struct Counts {
    right_histories: u64,
    wrong_histories: u64,
    same_verdict: u64,
    refused_by_name: u64,
}

fn try_seed(seed: u64, counts: &mut Counts) {
    let mut draws = Draws::new(seed);
    let model = draws.pick(&calls::MODELS);
    let reads_late = draws.below(4) == 0;
    let calls = calls::generate(&mut draws, model, reads_late);
    let expected = is_linearizable(&calls::build(&calls), model).expect("the calls fit their model");
    *(if expected {
        &mut counts.right_histories
    } else {
        &mut counts.wrong_histories
    }) += 1;
    for (dialect, syntax) in list_formats(model) {
        let mut options = ReadOptions::default();
        options.keeps_nil_reads = true;
        let mut file = File {
            dialect,
            syntax,
            records: spelling::make_records(&calls, dialect),
            times: Times::Integers,
            between: "\n",
            causes: Vec::new(),
            remedy: options.clone(),
        };
        let mut damages: Vec<Damage> = (0..draws.below(4)).map(|_| draws.pick(&DAMAGES)).collect();
        damages.sort_by_key(|damage| *damage as u8);
        damages.dedup();
        damages.iter().for_each(|damage| file.damage(*damage, &mut draws));
        let text = spelling::write(&file.records, syntax, file.times, file.between);
        let about = format!("seed {seed}, {model}, {dialect:?} in {syntax:?} with {damages:?}:\n{text}");
        let judge = |options: &ReadOptions| {
            let (history, _) = History::read_as(text.as_bytes(), options).map_err(|error| error.to_string())?;
            // Without a read, nothing shows whether a pair has a key.
            let has_reads = calls.iter().any(|call| call.answer.is_some());
            if has_reads {
                is_linearizable(&history, model)
            } else {
                Ok(expected)
            }
        };
        match judge(&options) {
            Ok(verdict) => {
                assert_eq!(verdict, expected, "{about}");
                counts.same_verdict += 1;
            }
            Err(said) => {
                let is_named = file.causes.iter().any(|cause| said.contains(&format!("`{cause}`")));
                assert!(is_named && said.contains("`--"), "{said}\n{about}");
                assert_eq!(judge(&file.remedy), Ok(expected), "with its remedy: {about}");
                counts.refused_by_name += 1;
            }
        }
    }
}

fn try_seeds(seeds: std::ops::Range<u64>) {
    let mut counts = Counts::default();
    seeds.for_each(|seed| try_seed(seed, &mut counts));
    println!("{counts:?}");
    assert!(counts.wrong_histories * 10 > counts.right_histories, "{counts:?}");
    assert!(
        counts.refused_by_name > 0 && counts.same_verdict > 3 * counts.refused_by_name,
        "{counts:?}"
    );
}

#[test]
fn a_damaged_file_gets_the_verdict_of_its_history_or_a_refusal_that_names_the_cause() {
    try_seeds(0..120);
}

#[test]
#[ignore = "it takes minutes: `make fuzz-checker` runs it"]
fn so_do_many_more() {
    try_seeds(1_000_000..1_010_000);
}
