//! Checks against a built-in model that is given by its name, as on a command line.
//!
//! These functions compile the check for every built-in model, whichever of them a program uses.

use super::{Guide, Options, Report, Witness, WitnessError, check_guided};
use crate::history::{History, OwnedValue};
use crate::internal::models::{self, ModelError, Visitor};
use crate::models::{Model, ModelMismatch};

/// Why a check did not start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// The model does not exist, or the initial state is invalid for it.
    #[error(transparent)]
    Model(#[from] ModelError),
    /// An operation has no meaning in the model.
    #[error(transparent)]
    Mismatch(#[from] ModelMismatch),
}

/// Checks `history` against the model called `model`, one of [`MODELS`](crate::internal::models::MODELS).
///
/// # Errors
///
/// Fails if the model does not exist, the initial state in `options` is invalid for it, or an operation does not fit
/// it.
pub fn check_history(history: &History, model: &str, options: &Options) -> Result<Report, CheckError> {
    check_history_guided(history, model, options, Guide::default())
}

/// Like [`check_history`], with a [`Guide`] from the caller.
///
/// # Errors
///
/// See [`check_history`].
pub fn check_history_guided(
    history: &History,
    model: &str,
    options: &Options,
    guide: Guide<'_>,
) -> Result<Report, CheckError> {
    struct Check<'a>(&'a History, &'a Options, Guide<'a>);
    impl Visitor for Check<'_> {
        type Output = Result<Report, ModelMismatch>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            check_guided(self.0, model, self.1, self.2)
        }
    }
    Ok(models::visit(
        model,
        options.initial.as_ref(),
        Check(history, options, guide),
    )??)
}

/// Verifies `witness` against `history` and the model named `model`, starting from `initial`. Performs no search.
///
/// # Errors
///
/// The outer result fails if the model does not exist or the initial state is invalid for it. The inner result fails if
/// the witness is wrong.
pub fn verify_history(
    history: &History,
    model: &str,
    initial: Option<&OwnedValue>,
    witness: &Witness,
) -> Result<Result<(), WitnessError>, ModelError> {
    struct Verify<'a>(&'a History, &'a Witness);
    impl Visitor for Verify<'_> {
        type Output = Result<(), WitnessError>;
        fn visit<M: Model>(self, model: &M) -> Self::Output {
            self.1.verify(self.0, model)
        }
    }
    models::visit(model, initial, Verify(history, witness))
}
