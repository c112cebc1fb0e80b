//! Turns guesses and remedies into arguments, and arguments into a command line.

use crate::check::args::{self, AUTO, CheckArgs, Consistency, HistoryTimeUnit, Initial, KeysIn, OrderBy};
use checker::history::{Note, ReadOptions};
use checker_readings::mapping::Condition;
use clap::ValueEnum;
use squall_base::{program, shell};

/// The default of `--memory`.
const MEMORY: u64 = 1 << 30;

/// Adds `item` to `list`. Returns `None` if it was there already.
fn push_new<T: PartialEq>(list: &mut Vec<T>, item: T) -> Option<()> {
    (!list.contains(&item)).then(|| list.push(item))
}

fn name_choice(choice: &impl ValueEnum) -> String {
    choice
        .to_possible_value()
        .expect("no choice is hidden")
        .get_name()
        .to_owned()
}

impl CheckArgs {
    /// Takes over the options that the detection has proposed.
    pub(super) fn adopt(&mut self, proposed: ReadOptions) {
        self.has_null_reads = proposed.keeps_nil_reads && self.consistency != Consistency::Eventual;
        let mut units = HistoryTimeUnit::value_variants().iter().copied();
        self.unit = units.find(|&unit| proposed.unit == unit.into()).unwrap_or(self.unit);
        self.field = proposed.fields;
        self.op = proposed.operations;
        self.ignore_op = proposed.ignored_operations;
        self.assume = proposed.assumed;
    }

    /// Returns the arguments that state the guesses of `notes`, and allow no others.
    pub(super) fn stating(&self, notes: &[Note]) -> CheckArgs {
        let mut stated = self.clone();
        stated.keep_nil_reads |= std::mem::take(&mut stated.has_null_reads);
        for note in notes {
            stated = stated.with(&note.options).unwrap_or(stated);
        }
        stated.no_guess = true;
        stated
    }

    /// Adds `options`, which are written as in a message. Returns `None` if one is incomplete, is there
    /// already, or is not about how the history is read.
    pub(super) fn with(&self, options: &str) -> Option<CheckArgs> {
        let mut args = self.clone();
        for option in options.strip_prefix("--")?.split(" --") {
            let (name, value) = option.split_once(' ').unwrap_or((option, ""));
            let unquoted = value.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
            args.set(name, unquoted.unwrap_or(value))?;
        }
        Some(args)
    }

    fn set(&mut self, name: &str, value: &str) -> Option<()> {
        match name {
            "no-guess" => self.no_guess = true,
            "keep-nil-reads" | "drop-nil-reads" => {
                self.keep_nil_reads = name == "keep-nil-reads";
                self.drop_nil_reads = !self.keep_nil_reads;
            }
            _ if value.is_empty() => return None,
            "model" => value.clone_into(&mut self.model),
            "initial" => self.initial = Some(args::initial(value).ok()?),
            "consistency" => {
                self.consistency = args::consistency(value).ok()?;
                self.given.consistency = true;
            }
            "keys" => self.keys = KeysIn::from_str(value, false).ok()?,
            "order" => self.order = OrderBy::from_str(value, false).ok()?,
            "unit" => self.unit = HistoryTimeUnit::from_str(value, false).ok()?,
            "field" => {
                let pair = args::field(value).ok()?;
                // An event may have its argument and its answer in two fields. Any other name replaces a wrong one.
                let is_client = |ours: &str| ours == "client" || ours == "process";
                self.field
                    .retain(|own| own.0 == "value" || own.0 != pair.0 && !(is_client(&own.0) && is_client(&pair.0)));
                push_new(&mut self.field, pair)?;
            }
            "op" => push_new(&mut self.op, args::renaming(value).ok()?)?,
            "assume" => {
                let pair = args::renaming(value).ok()?;
                self.assume.retain(|own| *own != pair);
                self.assume.push(pair);
            }
            "ignore-field" => push_new(&mut self.ignore_field, value.to_owned())?,
            "ignore-op" => push_new(&mut self.ignore_op, value.to_owned())?,
            "skip-if" => push_new(&mut self.skip_if, Condition::parse(value).ok()?)?,
            "invoke-if" => push_new(&mut self.invoke_if, Condition::parse(value).ok()?)?,
            "unknown-if" => push_new(&mut self.unknown_if, Condition::parse(value).ok()?)?,
            "failed-if" => push_new(&mut self.failed_if, Condition::parse(value).ok()?)?,
            "absent-if" => push_new(&mut self.absent_if, Condition::parse(value).ok()?)?,
            "refused-if" => push_new(&mut self.refused_if, Condition::parse(value).ok()?)?,
            _ => return None,
        }
        Some(())
    }

    /// Writes the command that checks so. It leaves out the files that are written, and the witness to verify.
    pub(super) fn command_line(&self) -> String {
        let mut words = vec![program::name().to_owned(), "check".to_owned()];
        for path in &self.paths {
            words.push(if path == "-" { path.clone() } else { shell::quote(path) });
        }
        for (flag, is_set) in [
            ("--no-guess", self.no_guess),
            ("--no-duplicates", self.no_duplicates),
            ("--keep-nil-reads", self.keep_nil_reads),
            ("--drop-nil-reads", self.drop_nil_reads),
        ] {
            words.extend(is_set.then(|| flag.to_owned()));
        }
        for (option, value) in self.list_options() {
            // After a space, such a value would be taken for an option.
            let joint = if value.starts_with('-') { '=' } else { ' ' };
            words.push(format!("{option}{joint}{}", shell::quote_argument(&value)));
        }
        words.join(" ")
    }

    fn list_options(&self) -> Vec<(&'static str, String)> {
        let mut options = vec![
            ("--model", self.model.clone()),
            ("--keys", name_choice(&self.keys)),
            ("--order", name_choice(&self.order)),
            ("--unit", name_choice(&self.unit)),
        ];
        options.retain(|(_, value)| value != AUTO);
        if self.given.consistency || self.consistency != Consistency::Linearizable {
            options.push((
                "--consistency",
                match &self.consistency {
                    Consistency::Linearizable => "linearizable".to_owned(),
                    Consistency::Sequential => "sequential".to_owned(),
                    Consistency::Eventual => "eventual".to_owned(),
                    Consistency::Stale(bound) => format!("stale:{}", bound.text),
                    Consistency::Isolation(level) => level.name().to_owned(),
                },
            ));
        }
        if let Some(initial) = &self.initial {
            options.push((
                "--initial",
                match initial {
                    // JSON has these only as space.
                    Initial::Value { text, .. } => text.replace(['\n', '\r', '\t'], " "),
                    Initial::Empty => "empty".to_owned(),
                    Initial::Unknown => "unknown".to_owned(),
                },
            ));
        }
        for (option, pairs) in [("--field", &self.field), ("--op", &self.op), ("--assume", &self.assume)] {
            options.extend(pairs.iter().map(|(left, right)| (option, format!("{left}={right}"))));
        }
        for (option, names) in [("--ignore-field", &self.ignore_field), ("--ignore-op", &self.ignore_op)] {
            options.extend(names.iter().map(|name| (option, name.clone())));
        }
        for rule in self.rules() {
            options.push((rule.meaning.option(), rule.condition.text));
        }
        options.extend(self.budget.map(|steps| ("--budget", steps.to_string())));
        options.extend(self.time.map(|time| ("--time", format!("{}ms", time.as_millis()))));
        options.extend((self.memory != MEMORY).then(|| ("--memory", format!("{}B", self.memory))));
        options
    }
}
