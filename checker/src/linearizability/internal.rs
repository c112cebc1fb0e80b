//! What only Squall's own crates use of this check.

use super::{Options, Report, check_any};
use crate::history::{History, OperationId};
use crate::models::{Model, ModelMismatch};

#[cfg(feature = "by-name")]
pub use super::by_name::{CheckError, check_history, check_history_guided, verify_history};
pub use super::precompiled::Precompiled;
#[cfg(feature = "pictures")]
pub use super::report::page::{PAGE_OPERATIONS_MAX, page};
#[cfg(feature = "pictures")]
pub use super::report::picture::{PICTURE_OPERATIONS_MAX, picture};
pub use super::report::{count_keys, has_answers};
pub use checker_core::linearizability::online::in_order::{InOrder, OutOfOrder};

/// Optional inputs to a check besides its [`Options`].
#[derive(Clone, Copy, Default)]
pub struct Guide<'a> {
    /// A candidate order of the operations, such as by the log index at which each was applied. Operations that need
    /// not have happened may be omitted. If the order explains the history, it decides the verdict. Otherwise the other
    /// methods run, and [`Report::order`] says why it failed.
    pub order: Option<&'a [OperationId]>,
    /// Polled every few thousand steps; once it returns `true`, the verdict is unknown. Use it to enforce a wall-clock
    /// deadline.
    pub should_stop: Option<&'a dyn Fn() -> bool>,
    /// About the most bytes to use besides the history. They are counted, not measured, so the verdict is the same on
    /// every run. The count includes the [heap behind states](crate::models::Sequential::heap_bytes), and tables while
    /// they double. A verdict that is unknown for lack of memory says `Spent::Configurations`.
    pub memory_max: Option<u64>,
}

/// Like [`check`](super::check), with a [`Guide`] from the caller.
///
/// # Errors
///
/// Fails if an operation does not fit the model.
pub fn check_guided<M: Model>(
    history: &History,
    model: &M,
    options: &Options,
    guide: Guide<'_>,
) -> Result<Report, ModelMismatch> {
    check_any(history, model, options, guide)
}
