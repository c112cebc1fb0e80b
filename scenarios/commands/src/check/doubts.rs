//! Decides the other readings of a file, each as if it were the file: with its own model and initial value.

use crate::check::args::{AUTO, CheckArgs, Consistency, Initial};
use crate::check::question::{self, Subject};
use crate::check::reading::Source;
use crate::check::start;
use checker::history::{History, Value};
use checker_readings::readings::{Outcome, Variation};

/// Decides `reading`, another history of the file of `source`. Returns `None` if it fits no model.
pub(super) fn decide(
    args: &CheckArgs,
    source: &Source,
    reading: &History,
    variation: Variation,
    should_stop: &dyn Fn() -> bool,
) -> Option<Outcome> {
    let mut args = args.clone();
    if let Some(value) = variation.initial {
        args.initial = Some(Initial::Value {
            text: value.to_string(),
            value,
        });
    }
    if variation.lacks_real_time
        && args.consistency != Consistency::Eventual
        && !checker::internal::kafka::is_kafka(reading)
    {
        args.consistency = Consistency::Sequential;
    }
    // A reading may need an operation that the named model lacks, as a conditional write does.
    if question::needs_relative(&args, reading) {
        AUTO.clone_into(&mut args.model);
    }
    let mut subject = Subject::new(reading, source.format);
    let mut question = question::settle(&args, &mut subject, should_stop).ok()?;
    // Nobody is shown why it fails.
    question.options.core_steps_max = 0;
    let held = source.history.bytes() + reading.bytes() + 2 * subject.bytes();
    if args.initial == Some(Initial::Unknown)
        && let Some((answer, _)) = start::solve(&question, &subject.history, held).ok()?
    {
        return Some(answer.outcome());
    }
    Some(question.decide(&subject.history, held).ok()?.outcome())
}

/// Returns why a pass of the values is not enough, if the file's puts also name versions.
pub(super) fn judge_versions(
    args: &CheckArgs,
    source: &Source,
    should_stop: &dyn Fn() -> bool,
) -> Option<&'static str> {
    let versioned = source.history.with_versions_as_conditions()?;
    let mut args = args.clone();
    "cas-register".clone_into(&mut args.model);
    // A key that starts with a value starts with some version too.
    let is_empty = match &args.initial {
        Some(Initial::Value { value, .. }) => matches!(value.as_value(), Value::Null | Value::Text("")),
        initial => *initial != Some(Initial::Unknown),
    };
    args.initial = Some(if is_empty { Initial::Empty } else { Initial::Unknown });
    match decide(&args, source, &versioned, Variation::default(), should_stop) {
        Some(Outcome::Passes) => None,
        Some(Outcome::Fails) => Some(
            "the values have an order, but the versions have none: a put has won or lost against its version, a get \
             has found a wrong one, or `Version` means something else in this file",
        ),
        _ => Some("the values have an order, but the versions could not be checked"),
    }
}
