//! Decides the other readings of a file, each as if it were the file: with its own model and initial value.

use crate::check::args::{AUTO, CheckArgs, Consistency, Initial};
use crate::check::question::{self, Subject};
use crate::check::reading::Source;
use crate::check::start;
use checker::history::History;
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
    if variation.lacks_real_time && args.consistency != Consistency::Eventual && !checker::kafka::is_kafka(reading) {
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
