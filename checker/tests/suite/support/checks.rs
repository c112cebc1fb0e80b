//! The usual options of a check, and a check with the default ones.

use checker::history::{History, OwnedValue};
use checker::internal::linearizability::check_history;
use checker::linearizability::{Options, Report};

pub fn starting_at(initial: Option<OwnedValue>) -> Options {
    Options {
        initial,
        ..Options::default()
    }
}

pub fn within_steps(steps_max: u64) -> Options {
    Options {
        steps_max,
        ..Options::default()
    }
}

/// Checks `history`, whose operations must fit `model`, with the default options.
#[track_caller]
pub fn checked(history: &History, model: &str) -> Report {
    check_history(history, model, &Options::default()).expect("the operations fit the model")
}
