//! Imports a file as its options say. The user may have given them, or `names` may have proposed them.
//!
//! The parsers apply names and rules. `shape` reads the other options, and `reshape` applies those, with the help of
//! the remaining modules.

pub(crate) mod folded;
pub(crate) mod previous;
pub(crate) mod remarks;
pub(crate) mod replies;
pub(crate) mod reshape;
pub(crate) mod results;
pub(crate) mod shape;
mod statements;
pub(crate) mod transactions;

use checker_core::history::{Format, History, HistoryError, ReadOptions, TimeUnit};
use checker_core::internal::formats::{Adapter, Dialect, RECORDS_FIELD, find_format, import_files};
pub use checker_core::internal::formats::{Condition, Files, Meaning, Remedy, Rule};

use reshape::Reshaper;
use shape::{Reshape, Source, is_of_shape};

/// What may stand before `=` in `--field`, beside [`ReadOptions::FIELDS`] and `OPERATION.FIELD`.
pub const MORE_FIELDS: [&str; 7] = [
    RECORDS_FIELD,
    "duration",
    "found",
    "transaction",
    "reads",
    "writes",
    "unused",
];

/// Returns whether `ours` may stand before `=` in `--field`.
pub fn is_field(ours: &str) -> bool {
    ReadOptions::FIELDS.contains(&ours)
        || MORE_FIELDS.contains(&ours)
        || Source::parse(ours, "", &ReadOptions::default()).is_some()
}

/// Returns the assumptions that are left for the readings.
pub fn list_readings(assumed: &[(String, String)]) -> Vec<(String, String)> {
    let readings = assumed
        .iter()
        .filter(|(subject, meaning)| !is_of_shape(subject, meaning));
    readings.cloned().collect()
}

/// Imports `files` for a caller that will settle and weigh its readings.
pub fn import(files: &mut Files<'_>, options: &ReadOptions) -> Result<(History, Format), HistoryError> {
    let mut options = options.clone();
    options.weighs_readings = true;
    // The dialect is not known yet, and no field is opened differently for it.
    let unfolder = Reshaper::new(Reshape::parse(&options, Dialect::Operations));
    let format = find_format(files, &options, Some(&unfolder))?.format;
    let dialect = if format.has_operations() {
        Dialect::Operations
    } else {
        Dialect::Events
    };
    let shape = Reshape::parse(&options, dialect);
    if shape.duration.as_ref().is_some_and(|duration| duration.is_in_seconds) {
        // The sums of times and durations are written in seconds.
        options.unit = Some(TimeUnit::Seconds);
    }
    let reshaper = Reshaper::new(shape.clone());
    let adapter: Option<&dyn Adapter> = (shape != Reshape::default()).then_some(&reshaper);
    let mut history = import_files(files, format, &options, adapter)?;
    let evidence = &mut history.import_mut().evidence;
    evidence.has_typed_outcomes &= !shape.has_own_events && !options.has_rule(Meaning::Invoke);
    evidence.has_stated_outcomes = options.has_rule(Meaning::Unknown) || options.has_rule(Meaning::Failed);
    evidence.has_no_times = shape.has_no_times;
    evidence.pops_greatest = shape.pops_greatest;
    evidence.has_guessed_flags = shape.has_guessed_flags;
    Ok((history, format))
}
